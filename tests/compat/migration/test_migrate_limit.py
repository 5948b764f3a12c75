"""The safeguards of ilion-migrate stop a mistake, and neither an ordinary repair nor a script for release 0.5.0."""
import os
import re
import subprocess

import pytest

from migration_drift import REPAIR
from migration_pairs import nodes, pair  # noqa: F401: fixtures

# flake8: noqa: F811


def batch(text, keys):
    return f"BEGIN UNLOGGED BATCH {''.join(text.replace('#', str(k)) + ';' for k in keys)} APPLY BATCH"


def test_equal_and_missing_values_do_not_count(pair):
    """Each cluster assigns its own timestamp to a conditional write."""
    pair.source(*(f'CREATE TABLE @.{t} (k int, c int, v int, PRIMARY KEY (k, c))' for t in ('conditional', 'expiring', 'sparse')))
    pair.copy()
    for side, ttl, v in (pair.source, 9000, 1), (pair.target, 0, 'null'):
        side(*(batch(f'INSERT INTO @.{table} (k, c, v) VALUES (0, #, {rest}', range(110)) for table, rest in [
            ('conditional', '1) IF NOT EXISTS'), ('expiring', f'1) USING TTL {ttl}'), ('sparse', f'{v})')]))
    for command, status in (('verify', '--max-differences', '1'), 1), (REPAIR, 0):
        output = pair.run(*command, status=status)
        assert re.search(r'Note: \w+\.conditional: .*--no-write-times', output) and not re.search(r'Note: \w+\.sparse', output)
    assert 'Repaired rows: 330.' in output and '--no-write-times' not in pair.run('verify')


@pytest.mark.parametrize('column, first, second', [
    ('set<int>', '{2}', '{1}'), ('map<int, int>', '{2: 0}', '{1: 0}'), ('list<int>', '[2]', '[1]'), ('counter', '2', '1')
], ids=['set', 'map', 'list', 'counter'])
def test_missing_parts_do_not_count(pair, column, first, second):
    """The same ones on the target do."""
    def add(side, operand):
        statements = batch(f'UPDATE @.t SET v = v + {operand} WHERE k = 0 AND c = #', range(110))
        side(statements.replace('UNLOGGED', 'COUNTER') if column == 'counter' else statements)

    pair.source(f'CREATE TABLE @.t (k int, c int, v {column}, PRIMARY KEY (k, c))')
    add(pair.source, first)
    pair.copy()
    add(pair.source, second)
    assert 'Repaired rows: 110.' in pair.run(*REPAIR)
    add(pair.target, second.replace('1', '3'))
    assert 'would delete 0 and overwrite 110' in pair.run(*REPAIR, status=1)


@pytest.mark.parametrize('column, wanted, present', [
    ('int', '1', '1'), ('int STATIC', '1', '1'), ('map<int, int>', '{1: 0, 2: 0}', '{2: 0}'), ('list<int>', '[1, 2]', '[2]')
], ids=['cell', 'static', 'map', 'list'])
def test_a_shorter_ttl_counts(pair, column, wanted, present):
    """A longer or a new one does not, nor does one within the tolerance."""
    ttls = {'shorter': (300, 90000), 'new': (300, 0), 'longer': (90000, 300), 'removed': (0, 300), 'close': (9000, 9020)}
    pair.source(*(f'CREATE TABLE @.{table} (k int, c int, v {column}, PRIMARY KEY (k, c))' for table in ttls))
    pair.copy()
    row = '' if 'STATIC' in column else 'AND c = 0'
    for table, (source_ttl, target_ttl) in ttls.items():
        for side, ttl, value in (pair.source, source_ttl, wanted), (pair.target, target_ttl, present):
            side(batch(f'UPDATE @.{table} USING TTL {ttl} SET v = {value} WHERE k = # {row}', range(110)))
    output = pair.run(*REPAIR, status=1)
    assert set(re.findall(r'Cannot verify all of \w+\.(\w+): the repair would delete 0 and overwrite 110', output)) == {'shorter'}
    assert 'Repaired rows: 440.' in output
    if column == 'int':
        assert min(pair.target('SELECT ttl(v) FROM @.shorter')) > (80000,)
        pair.run(*REPAIR, '--values-only')
        assert 'Repaired rows: 110.' in pair.run(*REPAIR, '--max-changes', '100')


@pytest.mark.parametrize('command', [REPAIR, ('copy', '--no-roles')], ids=['repair', 'copy'])
def test_later_tables_get_no_allowance(pair, command):
    sizes = {'a': 110, 'b': 60}
    pair.source(*(f'CREATE TABLE @.{table} (k int, c int, l list<int>, PRIMARY KEY (k, c))' for table in sizes))
    pair.copy()
    for side, v in (pair.source, 1), (pair.target, 2):
        side(*(batch(f'UPDATE @.{table} SET l = [{v}] WHERE k = 0 AND c = #', range(n)) for table, n in sizes.items()))
    assert '2 tables are incomplete' in pair.run(*command, status=1).splitlines()[-1]
    assert pair.target('SELECT l FROM @.b') == [([2],)] * 60
    pair.run(*command, *([] if command == REPAIR else ['--state', 'again']), names=[f'{pair.keyspace}.b'])
    assert pair.target('SELECT l FROM @.b') == [([1],)] * 60


@pytest.mark.parametrize('rows, on_source', [(5, 0), (60, 35)])
def test_a_few_rows_are_deleted(pair, rows, on_source):
    pair.source('CREATE TABLE @.t (k int, c int, PRIMARY KEY (k, c))', batch('INSERT INTO @.t (k, c) VALUES (0, #)', range(rows)))
    pair.source('CREATE TABLE @.u (k int PRIMARY KEY)', 'INSERT INTO @.u (k) VALUES (1)')
    pair.copy()
    pair.source(f'DELETE FROM @.t WHERE k = 0 AND c >= {on_source}')
    pair.run(*REPAIR)
    assert pair.target('SELECT count(*) FROM @.t') == [(on_source,)]


@pytest.mark.parametrize('command', [REPAIR, ('copy', '--no-roles')], ids=['repair', 'copy'])
def test_the_other_tables_follow(pair, command):
    pair.source('CREATE TABLE @.a (k int, c int, l list<int>, PRIMARY KEY (k, c))', 'CREATE TABLE @.b (k int PRIMARY KEY)')
    pair.copy()
    for side, v in (pair.source, 1), (pair.target, 2):
        side(batch(f'UPDATE @.a SET l = [{v}] WHERE k = 0 AND c = #', range(110)))
    pair.source('INSERT INTO @.b (k) VALUES (1)')
    output = pair.run(*command, status=1)
    assert '--max-changes' in output and '1 tables are incomplete' in output.splitlines()[-1]
    assert pair.target('SELECT l FROM @.a WHERE k = 0 AND c = 109') == [([2],)] and pair.target('SELECT k FROM @.b') == [(1,)]
    assert command == REPAIR or '\nRun the same command again to resume.\n' in output


@pytest.mark.parametrize('words, option', [(REPAIR, None), (REPAIR, '--repair-log'), (('copy', '--no-roles'), '--state')],
                         ids=['temporary', 'log', 'state'])
def test_a_read_only_folder(pair, tmp_path, words, option):
    """Not even root can create a file in /proc."""
    pair.source('CREATE TABLE @.t (k int PRIMARY KEY, n counter)', 'UPDATE @.t SET n = n + 1 WHERE k = 1')
    pair.copy()
    pair.source('UPDATE @.t SET n = n + 1 WHERE k = 1')
    command = pair.command(*words, *([option, tmp_path / 'file'] if option else []))
    command.update(args=[tmp_path / word if word == 'password' else word for word in command['args']], cwd='/proc',
                   env=dict(os.environ, TMPDIR='/proc' if option else str(tmp_path)))
    named = subprocess.run(**dict(command, args=[*command['args'], '--undo-file', 'named']))
    assert named.returncode == 1 and pair.target('SELECT n FROM @.t') == [(1,)]
    done = subprocess.run(**command)
    assert done.returncode == 0 and pair.target('SELECT n FROM @.t') == [(2,)], done.stdout
    [path] = tmp_path.glob('*.undo')
    assert f'--undo-file {path} ' in done.stdout


def test_the_last_line_has_the_verdict_and_the_counts(pair):
    pair.source('CREATE TABLE @.t (k int PRIMARY KEY)')
    assert pair.copy().splitlines()[-1].startswith('The copy is complete. Copied 0 rows')
    assert pair.run('verify').splitlines()[-1].startswith('No differences. Compared 0 rows of 1 tables')
