"""Queries with several indexed conditions, addresses and tuples."""
import pytest

from backup_clusters import BackupCluster
from conftest import require_program
from read_cost import cluster_with_keyspace, local_reads, write_all
from releases import PREVIOUS, with_release

from cassandra import ConsistencyLevel, InvalidRequest  # noqa: E402
from cassandra.query import SimpleStatement  # noqa: E402

ROWS = 2000
ORDERS = "status = 'active' AND email = 'e7'", "email = 'e7' AND status = 'active'"


@pytest.fixture(scope='module')
def single():
    with cluster_with_keyspace(1) as cluster:
        yield cluster


def ask(session, text, level=ConsistencyLevel.ONE):
    return sorted(tuple(row) for row in session.execute(SimpleStatement(text, consistency_level=level)))


def create_users(cluster):
    cluster.execute('CREATE TABLE users (p int, c int, status text, email text, PRIMARY KEY (p, c));'
                    'CREATE INDEX ON users (status); CREATE INDEX ON users (email)')
    write_all(cluster, [f"INSERT INTO users (p, c, status, email) VALUES ({i % 2}, {i}, 'active', 'e{i}')"
                        for i in range(ROWS)])


def test_a_trace_shows_the_plan(single):
    single.execute("CREATE TABLE traced (k int PRIMARY KEY, a int, b int); CREATE INDEX ON traced (a) USING 'sai';"
                   "CREATE INDEX ON traced (b) USING 'sai'")
    write_all(single, [f'INSERT INTO traced (k, a, b) VALUES ({k}, {int(k < 50)}, {int(k >= 49)})' for k in range(500)])
    single.tool('flush')
    result = single.session.execute('SELECT k FROM traced WHERE b = 1 AND a = 1', trace=True)
    assert [row.k for row in result.current_rows] == [49]
    events = [event.description for event in result.get_query_trace().events if 'traced_' in event.description]
    assert events[0].startswith('Index candidates: traced_a_idx about 50, traced_b_idx ')
    assert events[1:] == ['Scanning with traced_a_idx.', 'Intersecting with traced_b_idx.']


def test_a_pattern_is_preferred_to_a_range_of_all_rows(single):
    single.execute("CREATE TABLE urls (k int PRIMARY KEY, url text, at int); CREATE INDEX ON urls (url) USING 'sai';"
                   "CREATE INDEX ON urls (at) USING 'sai'")
    write_all(single, [f"INSERT INTO urls (k, url, at) VALUES ({k}, 'page{k}', {k})" for k in range(ROWS)])
    for _ in 'in the memtable', 'in an SSTable':
        before = local_reads(single, 'urls')
        assert ask(single.session, "SELECT k FROM urls WHERE url LIKE '%e777' AND at > 100") == [(777,)]
        assert local_reads(single, 'urls') - before < 10
        single.tool('flush')


@pytest.mark.rings
def test_neither_the_order_nor_the_coordinator_changes_the_cost():
    """With two replicas on three nodes, one coordinator is no replica of the partition."""
    with cluster_with_keyspace(3) as cluster:
        create_users(cluster)
        for node in cluster.nodes:
            session = cluster.connect(node=node)
            for level in ConsistencyLevel.ONE, ConsistencyLevel.ALL:
                for where in *ORDERS, *(f'p = 1 AND {order}' for order in ORDERS):
                    before = local_reads(cluster, 'users')
                    assert ask(session, f'SELECT c FROM ks.users WHERE {where} ALLOW FILTERING', level) == [(7,)]
                    assert local_reads(cluster, 'users') - before < 10, (node.address, level, where)


@pytest.mark.rings
def test_a_row_is_found_whose_conditions_hold_on_different_replicas():
    with cluster_with_keyspace(2, 'hinted_handoff_enabled: false\n') as cluster:
        cluster.execute("CREATE TABLE t (k int PRIMARY KEY, a int, b int) WITH read_repair = 'NONE';"
                        "CREATE INDEX ON t (a) USING 'sai'; CREATE INDEX ON t (b) USING 'sai'")
        for alone, other, column in (*cluster.nodes, 'a'), (*reversed(cluster.nodes), 'b'):
            other.stop()
            session = cluster.connect(node=alone)
            for k in range(20):
                ask(session, f'UPDATE ks.t SET {column} = 1 WHERE k = {k}')
            other.start()
            cluster.wait_states({'UN': 2})
        for node in cluster.nodes:
            found = ask(cluster.connect(node=node), 'SELECT k FROM ks.t WHERE a = 1 AND b = 1', ConsistencyLevel.ALL)
            assert found == [(k,) for k in range(20)]


@pytest.mark.rings
@with_release(PREVIOUS)
def test_a_ring_of_two_releases_answers_several_conditions(earlier):
    ring = BackupCluster(2, None)
    try:
        for node in ring.nodes:
            node.path = earlier
        ring.start()
        ring.execute("CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}; USE ks;"
                     "CREATE TABLE hosts (k int PRIMARY KEY, ip inet); CREATE INDEX ON hosts (ip) USING 'sai'")
        create_users(ring)
        write_all(ring, [f"INSERT INTO hosts (k, ip) VALUES ({k}, '42.0.0.{k}')" for k in range(20)])
        for number in 0, 1:
            ring.tool('flush', node=number)
        for number in 0, 1:
            ring.nodes[number].path = require_program()
            ring.restart(number)
            for node in ring.nodes:
                session = ring.connect(node=node)
                for where in ORDERS:
                    assert ask(session, f'SELECT c FROM ks.users WHERE {where} ALLOW FILTERING') == [(7,)]
                assert ask(session, "SELECT k FROM ks.hosts WHERE ip = '42.0.0.7'") == [(7,)]
                assert len(ask(session, "SELECT k FROM ks.hosts WHERE ip > '42.0.0.4' AND ip <= '42.0.0.15'")) == 11
    finally:
        ring.disconnect()
        ring.remove()


@pytest.mark.rings
@with_release(PREVIOUS)
def test_replicas_of_either_release_choose_the_selective_index(earlier):
    ring = BackupCluster(2, None)
    try:
        ring.nodes[1].path = earlier
        ring.start()
        ring.execute("CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}; USE ks")
        create_users(ring)
        write_all(ring, [f"INSERT INTO users (p, c, status, email) VALUES ({2 + i % 20}, {i}, 'active', 'e{i // 20}')"
                         for i in range(ROWS)])
        session = ring.connect(node=ring.nodes[0])
        for p in range(2, 22):
            before = local_reads(ring, 'users')
            assert len(ask(session, f'SELECT c FROM ks.users WHERE p = {p} AND {ORDERS[0]} ALLOW FILTERING')) == 1
            assert local_reads(ring, 'users') - before < 10, p
    finally:
        ring.disconnect()
        ring.remove()


def test_sai_keeps_the_families_of_addresses_apart(single):
    single.execute("CREATE TABLE hosts (k int PRIMARY KEY, ip inet, v int); CREATE INDEX ON hosts (ip) USING 'sai';"
                   "CREATE INDEX ON hosts (v) USING 'sai'")
    addresses = '::1', '42.1.2.3', '200.1.1.1', '2001:db8::1', '2a02:db8::1'  # in the order of SAI
    write_all(single, [f"INSERT INTO hosts (k, ip, v) VALUES ({k}, '{ip}', 1)" for k, ip in enumerate(addresses)])
    for _ in 'in the memtable', 'in an SSTable':
        for where, keys in (("ip >= '42.0.0.0' AND ip <= '42.255.255.255'", [1]), ("ip > '42.1.2.3'", [2, 3, 4]),
                            ("ip <= '42.1.2.3'", [0, 1]), ("ip > '2001::'", [3, 4]), ("ip = '42.1.2.3'", [1])):
            for more in '', 'AND v = 1':
                assert ask(single.session, f'SELECT k FROM hosts WHERE {where} {more}') == [(k,) for k in keys], where
            assert [k for k in range(5) if ask(single.session, f'SELECT k FROM hosts WHERE k = {k} AND {where}')] == keys
        single.tool('flush')


def test_sai_answers_one_tuple_of_clustering_columns(single):
    single.execute('CREATE TABLE tuples (k int, a int, b int, c int, d int, v int, PRIMARY KEY (k, a, b, c, d));' +
                   ';'.join(f"CREATE INDEX ON tuples ({column}) USING 'sai'" for column in 'abcv'))
    write_all(single, [f'INSERT INTO tuples (k, a, b, c, d, v) VALUES (1, {a}, {b}, {c}, 0, {c})'
                       for a in range(3) for b in range(3) for c in range(3)])
    for where, rows in (('(a, b) = (1, 2)', 3), ('(a, b) IN ((1, 2))', 3), ('(a, b) = (1, 2) AND v = 0', 1),
                        ('(a) IN ((1))', 9), ('(b, c) = (2, 1)', 3), ('k = 1 AND (b, c) = (2, 1)', 3)):
        assert len(ask(single.session, f'SELECT a FROM tuples WHERE {where}')) == rows, where
    assert len(list(single.session.execute(single.session.prepare('SELECT a FROM tuples WHERE (b, c) = ?'), [(2, 1)]))) == 3
    assert len(ask(single.session, 'SELECT a FROM tuples WHERE k IN (1, 2) AND (b, c) = (2, 1) ALLOW FILTERING')) == 3
    filtered = single.session.execute('SELECT a FROM tuples WHERE (a, b) = (1, 2) ALLOW FILTERING', trace=True)
    assert not [event for event in filtered.get_query_trace().events if 'tuples_a_idx' in event.description]
    for where in '(a, b) IN ((1, 2), (1, 1))', '(c, d) = (1, 0)':
        with pytest.raises(InvalidRequest, match='ALLOW FILTERING'):
            ask(single.session, f'SELECT a FROM tuples WHERE {where}')
