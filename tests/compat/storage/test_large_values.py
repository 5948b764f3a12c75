"""A query does not read the large values that it does not select."""
import json
import random

import pytest
from cassandra import ConsistencyLevel
from cassandra.query import SimpleStatement

import driver
import loading
from backup_clusters import started
from nodetool_runs import ok
from read_cost import bytes_read
from rings import SOON_SURE, a_ring
from table_files import directory, formats, tool
from waiting import eventually

MIB = 1 << 20
UNCACHED = 'file_cache_size: 0MiB\nhinted_handoff_enabled: false\n'
TABLE = """CREATE TABLE ks.files (folder int, id int, name text, body blob, cover blob STATIC, PRIMARY KEY (folder, id))
    WITH compaction = {'class': 'SizeTieredCompactionStrategy', 'enabled': false}"""


def body(i, size):
    return random.Random(i).randbytes(size)


def create(session, factor=1):
    session.execute(f"CREATE KEYSPACE ks WITH replication = {{'class': 'SimpleStrategy', 'replication_factor': {factor}}}")
    session.execute(TABLE)
    session.execute("CREATE INDEX ON ks.files (name) USING 'sai'")


def fill(session, ids, size, level=ConsistencyLevel.ALL):
    insert = session.prepare('INSERT INTO ks.files (folder, id, name, body) VALUES (1, ?, ?, ?) USING TIMESTAMP 7')
    insert.consistency_level = level
    for i in ids:
        session.execute(insert, (i, f'name{i}', body(i, size)))


def rows(session, query, level=ConsistencyLevel.ONE, **options):
    return [tuple(row) for row in session.execute(SimpleStatement(query, consistency_level=level, **options))]


def measure(nodes, work):
    """Returns the result, and the bytes that the nodes have read from files and sockets."""
    before = bytes_read(nodes)
    result = work()
    return result, bytes_read(nodes) - before


def listings(n):
    names = [(f'name{i}',) for i in range(n)]
    return {
        'SELECT name FROM ks.files WHERE folder = 1': names,
        'SELECT name FROM ks.files WHERE folder = 1 AND id = 3': names[3:4],
        'SELECT name FROM ks.files WHERE folder = 1 AND id IN (3, 5)': [names[3], names[5]],
        'SELECT name FROM ks.files WHERE folder = 1 AND id >= 2 AND id < 9': names[2:9],
        'SELECT name FROM ks.files WHERE folder = 1 ORDER BY id DESC': names[::-1],
        'SELECT name FROM ks.files': names,
        "SELECT id FROM ks.files WHERE name LIKE '%e4' AND id < 9 ALLOW FILTERING": [(4,)],
        "SELECT id FROM ks.files WHERE name IN ('name4', 'name7')": [(4,), (7,)],
        "SELECT name FROM ks.files WHERE folder = 1 AND name > 'a' ORDER BY id DESC": names[::-1],
        'SELECT count(*) FROM ks.files': [(n,)],
        'SELECT DISTINCT folder FROM ks.files': [(1,)],
        'SELECT writetime(name), ttl(name) FROM ks.files LIMIT 2': [(7, None)] * 2,
        'SELECT writetime(body), maxwritetime(body) FROM ks.files': [(7, 7)] * n,
        'SELECT writetime(body), ttl(body) FROM ks.files WHERE folder = 1 AND id = 3': [(7, None)],
        'SELECT name FROM ks.files WHERE body IS NOT NULL ALLOW FILTERING': names,
    }


@pytest.mark.parametrize('n, size', [(60, MIB), (200, 100_000)])
def test_listing_rows_skips_their_large_values(make_node, n, size):
    node = make_node(config=UNCACHED)
    with driver.connected(node) as session:
        create(session)
        fill(session, range(n), size)
        session.execute(session.prepare('UPDATE ks.files SET cover = ? WHERE folder = 1'), (body(-1, size),))
        ok(node, 'flush')
        assert formats(node, 'ks') == {4} and formats(node, 'system_schema') == {3}
        for query, expected in listings(n).items():
            found, read = measure([node], lambda: rows(session, query))
            assert found == expected and read < 100_000, query
        found, read = measure([node], lambda: rows(session, 'SELECT id FROM ks.files', fetch_size=25))
        assert len(found) == n and read < 200_000
        found, read = measure([node], lambda: rows(session, 'SELECT body FROM ks.files WHERE folder = 1 AND id = 3'))
        assert found == [(body(3, size),)] and read < 1.1 * size + 20_000


def test_a_scan_reads_no_value_behind_its_end(make_node):
    n, ranges = 6, 64
    node = make_node(config=UNCACHED)
    with driver.connected(node) as session:
        create(session)
        insert = session.prepare('INSERT INTO ks.files (folder, id, body) VALUES (?, ?, ?)')
        for i in range(n):
            session.execute(insert, (i // 2, i % 2, body(i, MIB)))
        ok(node, 'flush')
        bounds = [-2**63 + i * 2**64 // ranges for i in range(ranges)] + [2**63 - 1]
        export = session.prepare('SELECT body FROM ks.files WHERE token(folder) > ? AND token(folder) <= ?')
        pairs = list(zip(bounds, bounds[1:]))
        found, read = measure([node], lambda: [row.body for pair in pairs for row in session.execute(export, pair)])
        assert sorted(found) == sorted(body(i, MIB) for i in range(n)) and read < 1.1 * n * MIB
        for rest in 'LIMIT 1', 'AND id < 1':
            found, read = measure([node], lambda: rows(session, f'SELECT body FROM ks.files WHERE folder = 0 {rest}'))
            assert found == [(body(0, MIB),)] and read < 1.1 * MIB


def test_finding_overwritten_values_reads_them_a_few_times(make_node):
    node = make_node(config=UNCACHED)
    with driver.connected(node) as session:
        create(session)
        for _ in range(3):
            fill(session, range(2), 2 * MIB)
            ok(node, 'flush')

        def merge():
            session.execute("ALTER TABLE ks.files WITH compaction = {'class': 'SizeTieredCompactionStrategy'}")
            eventually(lambda: len(list(directory(node, 'ks', 'files').glob('*-Data.ldb'))) == 1)

        assert measure([node], merge)[1] < 10 * 12 * MIB


def test_what_needs_the_values_gets_them(make_node):
    n, size = 6, 100_000
    node = make_node()
    whole = [(1, i, None, body(i, size), f'name{i}') for i in range(n)]
    with driver.connected(node) as session:
        create(session)
        fill(session, range(n), size)
        session.execute(session.prepare('INSERT INTO ks.files (folder, id) VALUES (?, ?)'), (1, 0))
        ok(node, 'flush')
        assert rows(session, 'SELECT name FROM ks.files WHERE folder = 1 AND id = 2') == [('name2',)]
        assert rows(session, 'SELECT * FROM ks.files WHERE folder = 1 AND id = 2') == whole[2:3]
        by_body = session.prepare('SELECT id FROM ks.files WHERE body = ? ALLOW FILTERING')
        assert [row.id for row in session.execute(by_body, (body(4, size),))] == [4]
        assert rows(session, 'SELECT octet_length(body), writetime(body) FROM ks.files') == [(size, 7)] * n
        as_json, = rows(session, 'SELECT JSON body FROM ks.files LIMIT 1')
        assert json.loads(as_json[0]) == {'body': '0x' + body(0, size).hex()}
        rename = session.prepare("UPDATE ks.files SET name = 'name1' WHERE folder = 1 AND id = 1 IF body = ?")
        assert session.execute(rename, (body(1, size),)).was_applied
        assert rows(session, "SELECT id FROM ks.files WHERE name = 'name5'") == [(5,)]
        assert rows(session, "SELECT body FROM ks.files WHERE name = 'name5'") == [(body(5, size),)]
        for command in ('flush',), ('compact',), ('scrub',), ('verify', '-e', '--check-version'):
            ok(node, *command, 'ks')
        file, = directory(node, 'ks', 'files').glob('*-Data.ldb')
        assert 'Format version: 4' in tool('sstablemetadata', file)
        assert body(3, size).hex() in tool('sstabledump', file)
        tool('sstableverify', '-e', file)
        ok(node, 'snapshot', '-t', 'kept', 'ks')
        session.execute('TRUNCATE ks.files')
        loading.must_run(node, file.parent / 'snapshots' / 'kept')
        assert rows(session, 'SELECT * FROM ks.files') == whole


def test_replicas_agree_in_files_and_memtables_and_are_repaired_with_values():
    n, size, everywhere = 12, 200_000, ConsistencyLevel.ALL
    with a_ring(SOON_SURE + UNCACHED) as ring:
        first, second, last = ring.nodes
        with ring.cluster(first) as cluster:
            session = cluster.connect()
            create(session, 3)
            fill(session, range(n), size)
            for node in first, second:
                ring.nodetool(node, 'flush')
            assert [formats(node, 'ks') for node in ring.nodes] == [{4}, {4}, set()]
            mismatches = ring.netstats(first)['mismatches']
            for query, expected in listings(n).items():
                found, read = measure([first, last], lambda: rows(session, query, everywhere))
                assert found == expected and read < size, query
            assert ring.netstats(first)['mismatches'] == mismatches

            assert last.stop() == 0
            ring.wait_states({'UN': 2, 'DN': 1}, [first])
            rows(session, "UPDATE ks.files SET name = 'new' WHERE folder = 1 AND id = 0", ConsistencyLevel.QUORUM)
            fill(session, [n, n + 1], size, ConsistencyLevel.QUORUM)
            ring.nodetool(first, 'flush')
            last.start()
            ring.wait_states({'UN': 3})
            for expected in 1, 0:  # the repair of a small value needs no large one
                mismatches = ring.netstats(first)['mismatches']
                query = 'SELECT name FROM ks.files WHERE folder = 1 AND id < 2'
                found, read = measure([first], lambda: rows(session, query, everywhere))
                assert found == [('new',), ('name1',)] and read < size / 2
                assert ring.netstats(first)['mismatches'] == mismatches + expected
            assert rows(session, f"SELECT id FROM ks.files WHERE name = 'name{n}'", everywhere) == [(n,)]
            assert len(rows(session, 'SELECT name FROM ks.files WHERE folder = 1', everywhere)) == n + 2
            mismatches = ring.netstats(first)['mismatches']
            assert rows(session, 'SELECT body FROM ks.files', everywhere) == [(body(i, size),) for i in range(n + 2)]
            assert ring.netstats(first)['mismatches'] == mismatches


def test_a_backup_is_restored_with_its_values(tmp_path):
    n, size = 20, 100_000
    with started(2, tmp_path.as_uri()) as cluster:
        session = cluster.connect()
        create(session)
        insert = session.prepare('INSERT INTO ks.files (folder, id, body) VALUES (?, 0, ?)')
        for i in range(n):
            session.execute(insert, (i, body(i, size)))
        cluster.tool('backup', '--name', 'first')
        cluster.tool('restore', 'first', '--keyspace', 'ks', '--as', 'restored')
        assert set().union(*(formats(node, 'restored') for node in cluster.nodes)) == {4}
        assert dict(cluster.rows('SELECT folder, body FROM restored.files')) == {i: body(i, size) for i in range(n)}
