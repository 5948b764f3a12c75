"""The shortcuts of reads, hot rows and a few columns out of many, against a model under flushes and compactions."""
import itertools
import random
import shutil

import pytest
from admin_client import nodetool
from backup_clusters import started
from driver import connected
from table_files import directory
from waiting import eventually

from cassandra import ConsistencyLevel as CL
from cassandra.query import SimpleStatement

COLUMNS = [f'c{i}' for i in range(40)]


@pytest.mark.parametrize('seed', range(2))
def test_reads_agree_with_a_model(node, seed):
    rng, rows = random.Random(seed), {}  # (k, c) -> column -> value; '' is the marker of an INSERT
    with connected(node) as session:
        run = session.execute
        run(f"CREATE KEYSPACE hot{seed} WITH replication = {{'class': 'SimpleStrategy', 'replication_factor': 1}}")
        run(f'USE hot{seed}')
        run(f'CREATE TABLE t (k int, c int, {" int, ".join(COLUMNS)} int, PRIMARY KEY (k, c))')

        def change(k, c, step):
            names, kind = rng.sample(COLUMNS[:6] if step % 2 else COLUMNS, rng.choice([1, 2, 6])), rng.randrange(12)
            where = f'WHERE k = {k} AND c = {c}'
            if kind < 3:
                run(f'INSERT INTO t (k, c, {", ".join(names)}) VALUES ({k}, {c}{f", {step}" * len(names)})')
                rows.setdefault((k, c), {}).update(dict.fromkeys(['', *names], step))
            elif kind < 7:
                run(f'UPDATE t SET {", ".join(f"{n} = {step}" for n in names)} {where}')
                rows.setdefault((k, c), {}).update(dict.fromkeys(names, step))
            elif kind < 9:
                run(f'DELETE {", ".join(names)} FROM t {where}')
                rows[k, c] = {n: v for n, v in rows.get((k, c), {}).items() if n not in names}
            else:
                bound, gone = [(f' AND c = {c}', [c]), (f' AND c >= {c}', range(c, 3)), ('', range(3))][kind - 9]
                run(f'DELETE FROM t WHERE k = {k}{bound}')
                rows.update({(k, g): {} for g in gone})

        for step in range(300):
            change(rng.randrange(8), rng.randrange(3), step)
            if step % 25 == 24:
                assert nodetool(node, 'compact' if step % 100 == 99 else 'flush', f'hot{seed}').returncode == 0
            if step == 160:
                run('TRUNCATE t')
                rows.clear()
            for _ in range(3):
                k, c, name = rng.randrange(8), rng.randrange(3), rng.choice(COLUMNS[:6])
                expected = [(x, rows[k, x].get(name)) for x in range(3) if rows.get((k, x))]
                assert list(run(f'SELECT c, {name} FROM t WHERE k = {k} AND c = {c}')) == [e for e in expected if e[0] == c]
            assert list(run(f'SELECT c, {name} FROM t WHERE k = {k} LIMIT 2')) == expected[:2]


def test_a_cached_row_follows_a_compaction_that_turns_its_value_into_a_tombstone(node):
    """The tombstone wins against a value of the same timestamp, which the expired value does not."""
    with connected(node) as session:
        run = session.execute
        run("CREATE KEYSPACE expired WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}")
        run('CREATE TABLE expired.t (k int PRIMARY KEY, v int)')
        run('INSERT INTO expired.t (k, v) VALUES (1, 1) USING TIMESTAMP 5 AND TTL 1')
        assert nodetool(node, 'flush', 'expired').returncode == 0
        eventually(lambda: not list(run('SELECT v FROM expired.t WHERE k = 1')))
        assert nodetool(node, 'compact', 'expired').returncode == 0
        run('INSERT INTO expired.t (k, v) VALUES (1, 2) USING TIMESTAMP 5 AND TTL 1000')
        assert list(run('SELECT v FROM expired.t WHERE k = 1')) == list(run('SELECT v FROM expired.t'))


def draw_write(rng, table):
    """Timestamps repeat and go back, so that a write often loses against what is cached."""
    k, c, value, using = rng.randrange(6), rng.randrange(3), rng.randrange(99), f'USING TIMESTAMP {rng.randrange(1, 200)}'
    where = f'WHERE k = {k}' + f' AND c = {c}' * (table == 'wide')
    updates = [f'UPDATE hot.{table} {using} SET {change} {where}'
               for change in (f'v = {value}', f'c2 = {value}', f'm[{value % 3}] = {value}', f'm = {{{value % 3}: 0}}', 'v = null')]
    deletions = [f'DELETE FROM hot.{table} {using} {rows}' for rows in (where, f'WHERE k = {k}', where.replace('c =', 'c >'))]
    static = [f'UPDATE hot.wide {using} SET s = {value} WHERE k = {k}'] * (k == 0)
    return rng.choice(8 * updates + deletions + 4 * static)


@pytest.mark.parametrize('seed', range(2))
def test_cached_reads_agree_with_scans_when_files_change(tmp_path, tmp_path_factory, seed):
    """A scan never uses the hot rows. Imports into one replica give repair and rebuild something to stream."""
    rng, columns, saved = random.Random(seed), 'v, c2, m, writetime(v)', tmp_path_factory.mktemp('saved')
    with started(2, f'file://{tmp_path}') as ring:
        ring.execute("""CREATE KEYSPACE hot WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 2};
            CREATE TABLE hot.flat (k int PRIMARY KEY, v int, c2 int, m map<int, int>) WITH gc_grace_seconds = 0;
            CREATE TABLE hot.wide (k int, c int, v int, c2 int, m map<int, int>, s int STATIC, PRIMARY KEY (k, c))""")
        sessions = [ring.connect(node=node) for node in ring.nodes]

        def compare():
            for session, (table, key, more) in itertools.product(sessions, (('flat', ['k'], ''), ('wide', ['k', 'c'], ', s'))):
                def read(where, session=session, select=f'SELECT {", ".join(key)}, {columns}{more} FROM hot.{table}'):
                    return [tuple(row) for row in session.execute(SimpleStatement(select + where, consistency_level=CL.ONE))]

                scanned = read('')
                for values in itertools.product(*[range(6), range(3)][:len(key)]):
                    where = ' WHERE ' + ' AND '.join(f'{name} = {value}' for name, value in zip(key, values))
                    assert read(where) == [row for row in scanned if row[:len(key)] == values]

        def write():
            ring.execute(';'.join(draw_write(rng, rng.choice(['flat', 'wide'])) for _ in range(25)))

        def load(node):
            for table in 'flat', 'wide':
                ring.tool('import', '--copy-data', 'hot', table, str(saved / table), node=node)

        write()
        write()
        ring.tool('snapshot', '-t', 'saved', 'hot')
        ring.tool('backup', '--name', 'saved')
        for table in 'flat', 'wide':
            shutil.copytree(directory(ring.nodes[0], 'hot', table) / 'snapshots/saved', saved / table)
        changes = [[('compact', 'hot')], [('garbagecollect', 'hot')], ['load', ('repair', '--full', 'hot')],
                   ['load', ('rebuild', '-ks', 'hot')], [('restore', 'saved', '--keyspace', 'hot', '--merge')]]
        for steps in rng.sample(changes, len(changes)):
            ring.execute('TRUNCATE hot.flat; TRUNCATE hot.wide')
            compare()
            for _ in range(2):
                write()
                compare()
                for node in 0, 1:
                    ring.tool('flush', 'hot', node=node)
                compare()
            for step in steps:
                load(0) if step == 'load' else ring.tool(*step, node=1)
                compare()
