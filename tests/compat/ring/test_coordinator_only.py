"""Nodes with join_ring=false, and the events that clients get when the ring changes."""
import contextlib
import json
import queue
import subprocess
import urllib.request

import pytest

from joining import configure, lose_disk, refusal, wait_for_line
from rings import NODETOOL, PATIENCE_S, SOON_SURE, Ring, change_config, of_host
from waiting import eventually

cassandra = pytest.importorskip('cassandra', reason='python3-cassandra is not installed')
from cassandra import ConsistencyLevel as CL  # noqa: E402
from cassandra.auth import PlainTextAuthProvider  # noqa: E402
from cassandra.cluster import NoHostAvailable  # noqa: E402
from cassandra.query import SimpleStatement  # noqa: E402

OUTSIDE = '-Dcassandra.join_ring=false'
QUICK = SOON_SURE + 'write_request_timeout: 1s\ncounter_write_request_timeout: 1s\n'
KEYSPACE = "CREATE KEYSPACE ks WITH replication = {'class': 'NetworkTopologyStrategy', 'datacenter1': %d}"


@contextlib.contextmanager
def nodes(n, config=QUICK):
    ring = Ring(n, config=config)
    try:
        yield ring
    finally:
        ring.remove()


def at(consistency, statement):
    return SimpleStatement(statement, consistency_level=consistency)


def keys(session, statement='SELECT k FROM ks.t'):
    return {row.k for row in session.execute(at(CL.ALL, statement))}


def events(cluster):
    """A queue of the topology and status events of a connection that the driver does not act on."""
    told = queue.Queue()
    connection = cluster.connection_factory(cluster.control_connection._connection.endpoint)
    for kind in 'TOPOLOGY_CHANGE', 'STATUS_CHANGE':
        connection.register_watcher(kind, lambda event: told.put((event['change_type'], event['address'][0])))
    return told


def expect(told, node, *changes):
    assert [told.get(timeout=PATIENCE_S) for _ in changes] == [(change, node.host) for change in changes]


def test_a_coordinator_serves_while_the_ring_changes_and_then_joins():
    login = {'auth_provider': PlainTextAuthProvider('cassandra', 'cassandra')}
    with nodes(3, QUICK + 'authenticator: PasswordAuthenticator\n') as ring:
        first, second, coordinator = ring.nodes
        first.start()
        coordinator.properties.append(OUTSIDE)
        with ring.cluster(first, **login) as on_member:
            member, told = on_member.connect(), events(on_member)
            member.execute(KEYSPACE % 1)
            member.execute('CREATE TABLE ks.t (k int PRIMARY KEY, v int)')
            coordinator.start()
            lose_disk(coordinator)  # it holds nothing that the ring needs
            coordinator.start()
            ring.wait_states({'UN': 1}, [coordinator])
            for kind in 'write', 'counterwrite', 'cascontention':  # ring changes still wait for those of QUICK
                ring.nodetool(coordinator, 'settimeout', kind, '20000')
            with ring.cluster(coordinator, **login) as on_coordinator:
                session, told_here = on_coordinator.connect(), events(on_coordinator)
                session.execute('CREATE INDEX ON ks.t (v)')
                session.execute('BEGIN BATCH INSERT INTO ks.t (k, v) VALUES (0, 7); '
                                'INSERT INTO ks.t (k, v) VALUES (1, 7); APPLY BATCH')
                assert session.execute('INSERT INTO ks.t (k, v) VALUES (2, 7) IF NOT EXISTS').was_applied
                assert keys(member, 'SELECT k FROM ks.t WHERE v = 7') == {0, 1, 2}
                member.execute('CREATE TABLE ks.c (k int PRIMARY KEY, n counter)')
                session.execute('UPDATE ks.c SET n = n + 2 WHERE k = 1')
                assert member.execute('SELECT n FROM ks.c').one().n == 2
                assert not list(member.execute('SELECT peer FROM system.peers'))
                assert ring.states(coordinator) == ring.states(first) == [('UN', first.host)]
                assert 'Node in STARTING state' in refusal(ring, coordinator, 'decommission')
                for path in '/health', f'/api/v1/info?node={first.host}', '/api/v1/overview':
                    assert json.load(urllib.request.urlopen(f'http://{coordinator.host}:{coordinator.admin_port}{path}'))

                def write_until(done, k):
                    while not done():
                        session.execute('INSERT INTO ks.t (k, v) VALUES (%s, 7)', [k])
                        k += 1
                    return k

                second.launch()
                n = write_until(lambda: second.answers(second.native_port), 3)
                assert keys(member) == set(range(n))
                with subprocess.Popen([NODETOOL, '-h', coordinator.host, '-p', str(coordinator.admin_port), 'join']) as join:
                    n = write_until(lambda: join.poll() is not None, n)
                assert join.returncode == 0
                ring.wait_states({'UN': 3})
                assert keys(member) == keys(session, 'SELECT k FROM ks.t WHERE v = 7') == set(range(n))
                for heard in told, told_here:
                    expect(heard, second, 'NEW_NODE', 'UP')
                    expect(heard, coordinator, 'NEW_NODE')
                expect(told, coordinator, 'UP')


def test_a_coordinator_without_a_ring_stores_nothing():
    with nodes(1) as ring:
        alone, = ring.nodes
        alone.properties.append(OUTSIDE)
        alone.start()
        with ring.cluster(alone) as cluster:
            session = cluster.connect()
            session.execute(KEYSPACE % 1)
            session.execute('CREATE TABLE ks.t (k int PRIMARY KEY)')
            for statement in 'INSERT INTO ks.t (k) VALUES (1)', 'SELECT * FROM ks.t':
                with pytest.raises((cassandra.Unavailable, NoHostAvailable)) as e:
                    session.execute(statement)
                assert 'Cannot achieve consistency level' in str(of_host(e.value))
            ring.nodetool(alone, 'join')
            session.execute('INSERT INTO ks.t (k) VALUES (2)')
            assert keys(session) == {2}


def test_a_join_can_fail_and_does_not_delay_a_stop():
    with nodes(2) as ring:
        first, coordinator = ring.nodes
        for node in ring.nodes:
            node.properties.append('-Dcassandra.ring_delay_ms=2000')
        first.start()
        with ring.cluster(first) as cluster:
            session = cluster.connect()
            session.execute(KEYSPACE % 1)
            coordinator.properties.append(OUTSIDE)
            configure(coordinator, 'allocate_tokens_for_keyspace: missing\n')
            coordinator.start()
        assert 'there is no keyspace missing' in refusal(ring, coordinator, 'join')
        assert 'Mode: STARTING' in ring.nodetool(coordinator, 'netstats')
        ring.wait_states({'UN': 1})
        first.stop()
        with subprocess.Popen([NODETOOL, '-h', coordinator.host, '-p', str(coordinator.admin_port), 'join']) as join:
            eventually(lambda: len(coordinator.log_lines('JOINING: waiting for ring information')) == 2)
            assert coordinator.stop() == 0
        assert join.returncode != 0


def test_events_of_a_move_a_hibernation_and_a_decommission():
    with nodes(2, QUICK + 'hinted_handoff_enabled: false\n') as ring:
        first, second = ring.nodes
        for node in ring.nodes:
            change_config(node, 'num_tokens: 256', 'num_tokens: 1')
        ring.start()
        with ring.cluster(first) as cluster:
            session = cluster.connect()
            session.execute(KEYSPACE % 2)
            session.execute('CREATE TABLE ks.t (k int PRIMARY KEY)')
            told = events(cluster)
            with ring.cluster(second) as on_second:
                on_second.connect()
                told_there = events(on_second)
                ring.nodetool(second, 'move', '123')
                expect(told, second, 'MOVED_NODE')
                expect(told_there, second, 'MOVED_NODE')
            assert session.execute('SELECT tokens FROM system.peers').one().tokens == {'123'}

            second.stop()
            expect(told, second, 'DOWN')
            session.execute('INSERT INTO ks.t (k) VALUES (1)')
            second.properties.append(OUTSIDE)
            second.start()
            wait_for_line(second, 'Not joining ring as requested')
            eventually(lambda: ('UN', first.host) in ring.states(second))
            with ring.cluster(second) as on_second:
                assert keys(on_second.connect(), 'SELECT k FROM ks.t WHERE k = 2') == set()
            assert 'Repair completed successfully' in ring.nodetool(second, 'repair', 'ks')
            assert ('DN', second.host) in ring.states(first) and told.empty()
            ring.nodetool(second, 'join')
            expect(told, second, 'UP')

            ring.nodetool(second, 'decommission', '-f')
            expect(told, second, 'REMOVED_NODE', 'DOWN')
            assert told.empty()
