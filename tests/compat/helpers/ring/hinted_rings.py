"""Rings whose nodes miss writes: rows of single replicas, and waits for nodes and hints."""

from rings import LONG_TIMEOUT, SOON_SURE
from waiting import eventually

from cassandra import ConsistencyLevel as CL
from cassandra.concurrent import execute_concurrent_with_args
from cassandra.query import SimpleStatement

# Otherwise own_rows could read a faster replica. A scan asks a second replica after 1/20 of its timeout.
OWN_READS = SOON_SURE + 'dynamic_snitch: false\nrange_request_timeout: 600s\n'
QUICK = OWN_READS + 'hints_flush_period: 100ms\n'
NO_HINTS = OWN_READS + 'hinted_handoff_enabled: false\n'


def write(session, keys, level, table, value=None):
    timeout = '' if level == CL.ANY else LONG_TIMEOUT  # at ANY, a write that times out succeeds with a hint
    statement = session.prepare(f'INSERT INTO {table} (k, v) VALUES (?, ?) {timeout}')
    statement.consistency_level = level
    for success, result in execute_concurrent_with_args(session, statement, [(k, value or k) for k in keys],
                                                        concurrency=200):
        assert success, result


def own_rows(ring, node, table):
    """What the node itself has: it is the first that it asks."""
    with ring.cluster(node) as c:
        rows = c.connect().execute(SimpleStatement(f'SELECT k FROM {table}', fetch_size=5000,
                                                   consistency_level=CL.ONE))
        return {row.k for row in rows}


def wait_for_rows(ring, node, want, table):
    eventually(lambda: own_rows(ring, node, table) == want)


def wait_owed(ring, node, some):
    """Until the node keeps hints on its disk, or none."""
    eventually(lambda: ('Host ID' in ring.nodetool(node, 'listpendinghints')) == some)


def down(ring, node):
    node.kill()
    others = [n for n in ring.nodes if n is not node]
    ring.wait_states({'UN': 2, 'DN': 1}, others)
    return others


def up(ring, node):
    node.start()
    ring.wait_states({'UN': 3})


def make(session, keyspace, factor, columns='k int PRIMARY KEY, v int'):
    session.execute(f"CREATE KEYSPACE {keyspace} WITH replication = "
                    f"{{'class': 'SimpleStrategy', 'replication_factor': {factor}}}")
    session.execute(f'CREATE TABLE {keyspace}.t ({columns})')
