"""CDC on a ring: shared Paxos rounds, late writes, and ScyllaDB's Rust library."""
import collections
import json
import signal
import time

import pytest
from cassandra import ConsistencyLevel as CL, InvalidRequest
from cassandra.concurrent import execute_concurrent_with_args
from cassandra.query import SimpleStatement
from cassandra.util import unix_time_from_uuid1

import clients
from cdc_tool import ON, command, following
from rings import a_ring

KEYSPACE = "CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 2}"


@pytest.fixture(scope='module')
def ring():
    with a_ring('write_request_timeout: 30s\ncas_contention_timeout: 30s\n') as r:
        yield r


@pytest.fixture(scope='module')
def session(ring):
    with ring.cluster(ring.nodes[0]) as cluster:
        s = cluster.connect()
        s.execute(KEYSPACE)
        s.set_keyspace('ks')
        yield s


def at_quorum(session, text):
    return session.execute(SimpleStatement(text, consistency_level=CL.QUORUM))


@pytest.mark.rings
def test_each_transaction_of_a_shared_round_is_logged_with_its_images(session):
    session.execute("CREATE TABLE shared (k int PRIMARY KEY, v int, w int) WITH cdc = {'enabled': true, 'preimage': true}")
    at_quorum(session, 'UPDATE shared SET v = 0 WHERE k = 1')
    update = session.prepare('UPDATE shared SET v = ? WHERE k = 1 IF w = null')
    execute_concurrent_with_args(session, update, [(v,) for v in range(1, 200)], concurrency=50)
    log = [tuple(row) for row in at_quorum(session, 'SELECT "cdc$operation", v FROM shared_scylla_cdc_log')]
    written = [v for operation, v in log if operation == 1]
    assert set(written) == set(range(200))
    if len(written) == 200:  # else the machine was so slow that some were logged again
        assert [v for operation, v in log if operation == 0] == written[:-1]


@pytest.mark.rings
def test_transactions_are_logged(session):
    session.execute("CREATE TABLE moved (k int PRIMARY KEY, v int CHECK v >= 0) WITH transactional_mode = 'full' "
                    "AND cdc = {'enabled': true, 'preimage': true}")
    for k in 1, 2:
        at_quorum(session, f'INSERT INTO moved (k, v) VALUES ({k}, 5)')
    for _ in range(2):
        at_quorum(session, 'BEGIN TRANSACTION LET a = (SELECT v FROM moved WHERE k = 1); IF a.v = 5 THEN '
                  'UPDATE moved SET v -= 5 WHERE k = 1; UPDATE moved SET v += 5 WHERE k = 2; END IF COMMIT TRANSACTION')
    with pytest.raises(InvalidRequest):
        at_quorum(session, 'UPDATE moved SET v = -1 WHERE k = 1')
    log = at_quorum(session, 'SELECT k, "cdc$operation", v, "cdc$timestamp" FROM moved_scylla_cdc_log')
    assert sorted(row[:3] for row in set(map(tuple, log))) == [(1, 0, 5), (1, 1, 0), (1, 2, 5), (2, 0, 5), (2, 1, 10), (2, 2, 5)]


@pytest.mark.rings
def test_a_slow_write_is_logged_again_ahead_of_readers(ring, session):
    session.execute(f'CREATE TABLE slow (k int PRIMARY KEY) {ON}')
    for node in ring.nodes[1:]:
        node.signal(signal.SIGSTOP)
    write = session.execute_async(SimpleStatement('INSERT INTO slow (k) VALUES (1)', consistency_level=CL.QUORUM))
    time.sleep(3.5)
    resumed = time.time()
    for node in ring.nodes[1:]:
        node.signal(signal.SIGCONT)
    write.result()
    times = [unix_time_from_uuid1(row[0]) for row in at_quorum(session, 'SELECT "cdc$time" FROM slow_scylla_cdc_log')]
    assert max(times) > resumed - 2


@pytest.mark.rings
def test_the_tool_follows_all_keys_in_order(ring, session):
    session.execute(f'CREATE TABLE ordered (k int PRIMARY KEY, v int) {ON}')
    seen = collections.defaultdict(list)
    with following(command(ring.nodes[1], 'ks.ordered')) as (_, next_line):
        for v in range(3):
            for k in range(100):
                at_quorum(session, f'UPDATE ordered SET v = {v} WHERE k = {k}')
        while sum(len(set(values)) for values in seen.values()) < 300:
            line = json.loads(next_line())
            seen[line['key']['k']].append(line['columns']['v'])
    assert all(values == sorted(values) for values in seen.values())


@pytest.mark.drivers
def test_the_rust_library_follows_a_table(ring, session):
    program, start_ms = clients.rust_program('follow'), int(time.time() * 1000) - 1000
    session.execute(f'CREATE TABLE rust (k int, c int, v text, s set<int>, PRIMARY KEY (k, c)) {ON}')
    node, expected = ring.nodes[0], set()
    with following([program, f'{node.host}:{node.native_port}', 'ks', 'rust', str(start_ms)]) as (_, next_line):
        for k in range(60):
            at_quorum(session, f"INSERT INTO rust (k, c, v) VALUES ({k}, 1, 'a') USING TTL 500 AND TIMESTAMP 1")
            at_quorum(session, f'UPDATE rust SET v = null, s = s - {{7}} WHERE k = {k} AND c = 1 IF EXISTS')
            at_quorum(session, f'DELETE FROM rust WHERE k = {k}')
            expected |= {f'RowInsert k=Some({k}) c=Some(1) v=Some("a") deleted=false removed=[] ttl=Some(500) end=true\n',
                         f'RowUpdate k=Some({k}) c=Some(1) v=None deleted=true removed=[Int(7)] ttl=None end=true\n',
                         f'PartitionDelete k=Some({k}) c=None v=None deleted=false removed=[] ttl=None end=true\n'}
        seen = set()
        while seen != expected:
            seen.add(next_line())
            assert seen <= expected
