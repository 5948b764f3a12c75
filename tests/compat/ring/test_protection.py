"""Rate limits and USING TIMEOUT across nodes, and traces of forwarded writes."""
import contextlib
import signal
import time

import pytest

import wire
from rate_limiting import admitted_each_second, is_refused, limit
from rings import Ring, a_ring, make_table, quorum
from waiting import eventually

pytestmark = pytest.mark.rings
ALL, READ_TIMEOUT, WRITE_TIMEOUT = 5, 0x1200, 0x1100
# A worker may open its first connection to a node that is paused.
NEVER_DOWN = 'phi_convict_threshold: 16\ninternode_tcp_connect_timeout: 60s\n'


def test_limit_is_shared_by_coordinators_and_survives_a_restart():
    with a_ring() as ring, contextlib.ExitStack() as stack:
        with ring.cluster() as cluster:
            session = cluster.connect()
            session.execute("CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}")
            session.execute(f'CREATE TABLE ks.t (k int PRIMARY KEY, v int) WITH {limit(reads=12, writes=0)}')
        ring.nodes[1].restart()
        ring.wait_states({'UN': 3})
        connections = [stack.enter_context(wire.Connection(node)) for node in ring.nodes]
        assert all(is_refused(c, 'DELETE FROM ks.t WHERE k = 1') for c in connections)

        def is_shared():  # a report that is late admits more
            time.sleep(1 - time.time() % 1)
            admitted, seconds = admitted_each_second(connections, 'SELECT * FROM ks.t WHERE k = 1', 90)
            assert admitted >= 12
            return seconds == 1 and admitted <= 18
        eventually(is_shared)


@pytest.mark.parametrize('configured_ms, timeout', [(500, '2m'), (120000, '200ms')])
def test_timeout_replaces_the_configured_one(configured_ms, timeout):
    statements = [(f'SELECT * FROM ks.t WHERE k = 1 USING TIMEOUT {timeout}', READ_TIMEOUT),
                  (f'SELECT * FROM ks.t USING TIMEOUT {timeout}', READ_TIMEOUT),
                  (f'UPDATE ks.t USING TIMEOUT {timeout} SET v = 1 WHERE k = 2', WRITE_TIMEOUT),
                  (f'UPDATE ks.c USING TIMEOUT {timeout} SET n = n + 1 WHERE k = 2', WRITE_TIMEOUT),
                  (f'BEGIN BATCH USING TIMEOUT {timeout} DELETE FROM ks.t WHERE k = 3 DELETE FROM ks.t WHERE k = 4 APPLY BATCH',
                   WRITE_TIMEOUT)]
    with a_ring(NEVER_DOWN) as ring, contextlib.ExitStack() as stack:
        with ring.cluster() as cluster:
            make_table(cluster.connect())
            cluster.connect().execute('CREATE TABLE ks.c (k int PRIMARY KEY, n counter)')
        for kind in 'read', 'range', 'write', 'counterwrite':
            ring.nodetool(ring.nodes[0], 'settimeout', kind, str(configured_ms))
        usual, *connections = [stack.enter_context(wire.Connection(ring.nodes[0])) for _ in range(len(statements) + 1)]
        ring.nodes[2].signal(signal.SIGSTOP)
        for c, (text, _) in zip(connections, statements):
            c.send(wire.query(text, consistency=ALL))
        if timeout == '200ms':
            assert [c.error()[0] for c in connections] == [code for _, code in statements]
            return
        for _ in range(2):
            usual.send(wire.query('DELETE FROM ks.t WHERE k = 5', consistency=ALL))
            assert usual.error()[0] == WRITE_TIMEOUT
        ring.nodes[2].signal(signal.SIGCONT)
        assert [c.answer()[0] for c in connections] == [wire.RESULT] * len(statements)


def test_trace_shows_one_message_to_a_remote_data_center():
    ring = Ring(config='endpoint_snitch: GossipingPropertyFileSnitch\n')
    try:
        for node, dc in zip(ring.nodes, ('east', 'west', 'west')):
            with open(f'{node.dir}/conf/cassandra-rackdc.properties', 'w') as f:
                f.write(f'dc={dc}\nrack=r1\n')
        ring.start()
        with ring.cluster(ring.nodes[0]) as cluster:
            session = cluster.connect()
            session.execute("CREATE KEYSPACE ks WITH replication = {'class': 'NetworkTopologyStrategy', 'west': 2}")
            session.execute('CREATE TABLE ks.t (k int PRIMARY KEY)')
            # The driver reads a trace at LOCAL_ONE, so each needs a replica in the east.
            session.execute("ALTER KEYSPACE system_traces WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 3}")
            assert not list(session.execute('SELECT * FROM system_traces.sessions'))  # LOCAL_ONE works at once
            # This waits for the ring change, whose steps make a coordinator send a write again.
            ring.nodetool(ring.nodes[0], 'repair', 'system_traces')

            def forwarded():
                trace = session.execute(quorum('INSERT INTO ks.t (k) VALUES (1)'), trace=True).get_query_trace(60)
                events = [(e.source, e.description) for e in trace.events]
                return any('forwarded' in text for _, text in events) and events
            events = eventually(forwarded)
        (first, other), = ((source, text.rpartition('/')[2]) for source, text in events if 'forwarded' in text)
        assert {first, other} == {'127.0.0.2', '127.0.0.3'}
        assert [text for source, text in events if source == '127.0.0.1' and 'MUTATION' in text][:2] == [
            f'Sending MUTATION message to /{first}', f'Asking /{first} to forward the MUTATION message to /{other}']
    finally:
        ring.remove()
