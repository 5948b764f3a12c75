"""Schema changes that race on real nodes (docs/develop/schema-changes.md)."""
import concurrent.futures
import contextlib
import os
import struct
import uuid
import zlib

import pytest

import wire
from rings import SOON_SURE, Ring
from waiting import eventually

pytest.importorskip('cassandra', reason='python3-cassandra is not installed')
from cassandra import ConsistencyLevel as CL  # noqa: E402
from cassandra.query import SimpleStatement  # noqa: E402

KEYSPACE = "CREATE KEYSPACE {} WITH replication = {{'class': 'SimpleStrategy', 'replication_factor': {}}}"


@pytest.fixture(scope='module')
def ring():
    r = Ring(2, SOON_SURE + 'dynamic_data_masking_enabled: true\n')
    try:
        for node in r.nodes:
            node.start()
        eventually(lambda: all(n.log_lines('is now UP') for n in r.nodes))
        yield r
    finally:
        for node in r.nodes:
            node.remove()


def run(node, *statements):
    with wire.Connection(node) as c:
        for text in statements:
            c.ask(text)


def succeeds(node, text, consistency=CL.ONE):
    with wire.Connection(node) as c:
        c.send(wire.query(text, consistency=consistency))
        return c.answer()[0] == wire.RESULT


def race(ring, *statements):
    with concurrent.futures.ThreadPoolExecutor() as pool:
        return list(pool.map(succeeds, ring.nodes, statements))


@contextlib.contextmanager
def reader(ring):
    with ring.cluster(ring.nodes[0], schema_metadata_enabled=False) as cluster:
        session = cluster.connect()
        yield lambda text: list(session.execute(SimpleStatement(text, consistency_level=CL.ALL)))


def test_racing_statements_take_effect_one_after_the_other(ring):
    a, b = ring.nodes
    run(a, KEYSPACE.format('healthy', 2))
    with reader(ring) as read:
        for i, other in enumerate(['ALTER TABLE {} ADD x int', 'CREATE INDEX ON {} (w)'] * 3):
            t = f'healthy.t{i}'
            assert sorted(race(ring, *[f'CREATE TABLE {t} (k int PRIMARY KEY)'] * 2)) == [False, True]
            assert sorted(race(ring, f'ALTER TABLE {t} ADD w text', f'ALTER TABLE {t} ADD w int')) == [False, True]
            assert race(ring, f'DROP TABLE {t}', other.format(t))[0]
            assert not succeeds(a, f'SELECT * FROM {t}') and not succeeds(b, f'SELECT * FROM {t}')
            assert race(ring, *[f'CREATE TABLE IF NOT EXISTS {t} (k int PRIMARY KEY)'] * 2) == [True, True]
            run(a, f'INSERT INTO {t} (k) VALUES (1)')
            run(b, f'INSERT INTO {t} (k) VALUES (2)')
            assert sorted(row.k for row in read(f'SELECT k FROM {t}')) == [1, 2]


def test_changes_of_nodes_that_were_apart_merge(ring):
    a, b = ring.nodes
    reused = f'CREATE TABLE ks.reused (k int PRIMARY KEY) WITH ID = {uuid.uuid4()}'
    run(a, KEYSPACE.format('ks', 2), reused, 'CREATE TYPE ks.u (a int)',
        *(f'CREATE TABLE ks.{t} (k int PRIMARY KEY)' for t in ('dropped', 'added')),
        'CREATE TABLE ks.typed (k int PRIMARY KEY, v frozen<u>)',
        'CREATE TABLE ks.masks (k int PRIMARY KEY, hidden int, shown int MASKED WITH DEFAULT)')

    def alone(node, key, kind, value, *more):
        run(node, *more,
            'CREATE TABLE IF NOT EXISTS ks.same (k int PRIMARY KEY)', f'INSERT INTO ks.same (k) VALUES ({key})',
            f'CREATE TABLE ks.other (k int PRIMARY KEY, v {kind})',
            f'INSERT INTO ks.other (k, v) VALUES ({key}, {value})',
            f'ALTER TABLE ks.added ADD (w {kind}, equal int)',
            f'INSERT INTO ks.added (k, w, equal) VALUES ({key}, {value}, {key})',
            f'ALTER TYPE ks.u ADD b {kind}', f'INSERT INTO ks.typed (k, v) VALUES ({key}, {{a: {key}, b: {value}}})')

    b.kill()
    alone(a, 1, 'text', "'abcd'", 'DROP TABLE ks.dropped', 'DROP TABLE ks.reused',
          'ALTER TABLE ks.masks ALTER hidden MASKED WITH DEFAULT', 'ALTER TABLE ks.masks ALTER shown DROP MASKED')
    assert not succeeds(a, reused)
    a.kill()
    b.start()
    alone(b, 2, 'int', 7, 'ALTER TABLE ks.dropped ADD x int', 'CREATE INDEX ON ks.dropped (x)',
          'ALTER TABLE ks.masks ADD later int MASKED WITH DEFAULT')
    a.start()
    eventually(lambda: all(succeeds(n, 'SELECT * FROM ks.same', CL.ALL) for n in ring.nodes))
    eventually(lambda: succeeds(b, reused))  # which needs one schema on all nodes

    assert not succeeds(a, 'SELECT * FROM ks.dropped') and not succeeds(b, 'SELECT * FROM ks.dropped')
    with reader(ring) as read:
        assert sorted(row.k for row in read('SELECT * FROM ks.same')) == [1, 2]
        names = [row.table_name for row in read("SELECT * FROM system_schema.tables WHERE keyspace_name = 'ks'")]
        loser, = (name for name in names if name.startswith('other_conflict_'))
        assert read('SELECT * FROM ks.other') == [(1, 'abcd')]
        assert read(f'SELECT * FROM ks.{loser}') == [(2, 7)]
        added = sorted(read('SELECT * FROM ks.added'))
        assert added[0]._fields[:3] == ('k', 'equal', 'w') and added[0]._fields[3].startswith('w_conflict_')
        assert added in ([(1, 1, 'abcd', None), (2, 2, None, 7)], [(1, 1, None, 'abcd'), (2, 2, 7, None)])
        assert sorted(read('SELECT v.a, v.b FROM ks.typed')) == [(1, b'abcd'), (2, struct.pack('>i', 7))]
        assert read("SELECT column_name FROM system_schema.column_masks WHERE keyspace_name = 'ks'") == [('hidden',), ('later',)]

        described = read('DESCRIBE TABLE ks.added')[0].create_statement
        run(a, described.replace('ks.added', 'ks.copy'))
        assert "'id:w': " in described
        assert read('DESCRIBE TABLE ks.copy')[0].create_statement == described.replace('ks.added', 'ks.copy')
    assert a.log_lines('Concurrent schema changes conflict') + b.log_lines('Concurrent schema changes conflict')


def test_live_table_under_a_dropped_id_takes_writes_after_a_start(make_node):
    """Earlier releases left tables in this state when a DROP raced another statement."""
    node, table = make_node(), uuid.uuid4()
    run(node, KEYSPACE.format('ks', 1), f'CREATE TABLE ks.t (k int PRIMARY KEY, v text) WITH ID = {table}')
    node.stop()
    edit = b'\x05' + table.bytes
    size = struct.pack('>I', len(edit))
    with open(os.path.join(node.dir, 'data', 'MANIFEST'), 'ab') as manifest:
        manifest.write(size + struct.pack('>II', zlib.crc32(size), zlib.crc32(edit)) + edit)
    node.start()
    assert 'id of a dropped table' in node.log()
    run(node, "INSERT INTO ks.t (k, v) VALUES (1, 'kept')")
    node.kill()
    node.start()
    with wire.Connection(node) as c:
        assert b'kept' in c.ask('SELECT v FROM ks.t')
