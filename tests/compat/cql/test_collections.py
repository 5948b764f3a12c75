"""Sets, maps and lists whose elements are cells: keys come back as they were written, and operations see what is there."""
import decimal
import json

import pytest

from driver import connected, keyspace_of
from table_files import data_files, directory, tool
from nodetool_runs import ok


@pytest.fixture
def session(node):
    with connected(node) as s:
        keyspace_of(s, 'elements')
        yield s


def test_keys_of_a_map_keep_their_scale(node, session):
    session.execute('CREATE TABLE prices (k int PRIMARY KEY, m map<decimal, text>) WITH gc_grace_seconds = 0')
    session.execute('CREATE INDEX ON prices (KEYS(m))')

    def after(change):
        session.execute(change)
        seen = []
        for command in ('status', 'flush', 'compact'):
            ok(node, command)
            row = session.execute('SELECT m FROM prices WHERE k = 1').one()
            seen.append([(str(k), v) for k, v in row.m.items()] if row else None)
        assert seen[0] == seen[1] == seen[2]
        return seen[0]

    assert after("UPDATE prices SET m = {10.00: 'a', 100: 'b', 0.5: 'c'} WHERE k = 1") == \
        [('0.5', 'c'), ('10.00', 'a'), ('100', 'b')]
    assert after("UPDATE prices SET m[10.0] = 'd', m[1E+2] = 'e' WHERE k = 1") == [('0.5', 'c'), ('10.0', 'd'), ('1E+2', 'e')]
    assert [r.k for r in session.execute('SELECT k FROM prices WHERE m CONTAINS KEY %s', [decimal.Decimal(10)])] == [1]
    ok(node, 'verify', '-e', 'elements')
    path = directory(node, 'elements', 'prices')
    cells = json.loads(tool('sstabledump', path / data_files(path)[0]))[0]['rows'][0]['cells']
    assert [c['path'] for c in cells if 'path' in c] == [['0.5'], ['10.0'], ['1E+2']]
    assert after('UPDATE prices SET m = m - {0.50, 10, 100} WHERE k = 1') is None


def test_keys_with_their_scale_are_no_tombstones(make_node):
    with connected(make_node(config='tombstone_failure_threshold: 100\n')) as session:
        keyspace_of(session, 'elements')
        session.execute('CREATE TABLE prices (k int PRIMARY KEY, m map<decimal, int>)')
        written = {decimal.Decimal(f'{i}.00'): i for i in range(500)}
        session.execute('INSERT INTO prices (k, m) VALUES (1, %s)', [written])
        assert [str(k) for k in session.execute('SELECT m FROM prices').one().m] == [str(k) for k in written]


def test_long_collections_in_any_order(session):
    session.execute('CREATE TABLE big (k int PRIMARY KEY, a set<int>, b map<int, int>)')
    down = range(100000, 0, -1)
    elements, entries = ', '.join(map(str, down)), ', '.join(f'{i}: {-i}' for i in down)
    session.execute(f'INSERT INTO big (k, a, b) VALUES (1, {{{elements}, 5}}, {{{entries}, 5: 0}})')
    row = session.execute('SELECT a, b FROM big').one()
    assert list(row.a) == sorted(down)
    assert list(row.b.items()) == [(i, 0 if i == 5 else -i) for i in sorted(down)]


def test_lists_of_several_rows_by_place_and_value(session):
    session.execute('CREATE TABLE lists (k int, c int, l list<int>, s list<int> STATIC, PRIMARY KEY (k, c))')
    for k, c, items in ((1, 1, [1, 2, 3]), (1, 2, [3, 2]), (1, 3, [2, 2]), (2, 1, [4]), (2, 2, [2, 5])):
        session.execute('INSERT INTO lists (k, c, l, s) VALUES (%s, %s, %s, %s)', (k, c, items, [k, 2, 9]))
    session.execute('UPDATE lists SET l = l - [2], s = s - [2] WHERE k IN (1, 2, 3) AND c IN (1, 2)')
    session.execute('UPDATE lists SET l[0] = 0 WHERE k IN (1, 2) AND c = 1')
    session.execute('DELETE l[0] FROM lists WHERE k = 1 AND c IN (1, 3)')
    assert sorted(map(tuple, session.execute('SELECT k, c, l, s FROM lists'))) == \
        [(1, 1, [3], [1, 9]), (1, 2, [3], [1, 9]), (1, 3, [2], [1, 9]), (2, 1, [0], [9]), (2, 2, [5], [9])]


def test_places_of_a_list_that_was_dropped_do_not_count(session):
    session.execute('CREATE TABLE again (k int PRIMARY KEY, l list<int>)')
    session.execute('INSERT INTO again (k, l) VALUES (1, [1, 2])')
    session.execute('ALTER TABLE again DROP l')
    session.execute('ALTER TABLE again ADD l list<int>')
    session.execute('UPDATE again SET l = l + [3, 4] WHERE k = 1')
    session.execute('UPDATE again SET l[0] = 5 WHERE k = 1')
    assert session.execute('SELECT l FROM again').one().l == [5, 4]
