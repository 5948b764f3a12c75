"""A node that was paused during a ring change keeps QUORUM's guarantees. The simulator's `outdated-ring` has more cases."""
import signal
import time

import pytest
from cassandra import ConsistencyLevel, CoordinationFailure, Timeout, Unavailable
from cassandra.cluster import NoHostAvailable

from admin_client import ask
from hinted_rings import NO_HINTS, down, make, own_rows, write
from rings import LONG_TIMEOUT, SOON_SURE, Ring, a_ring, make_table, quorum, wait_log
from waiting import eventually

pytestmark = pytest.mark.rings
KEYS = range(600)


def outcome(future):
    """The value that a read returned, or None if it failed."""
    try:
        return future.result().one().v
    except (CoordinationFailure, Timeout, Unavailable, NoHostAvailable):
        return None


@pytest.fixture
def four():
    ring = Ring(4, SOON_SURE + 'hinted_handoff_enabled: false\nwrite_request_timeout: 2s\n')
    yield ring
    ring.remove()


def test_reads_that_waited_for_a_paused_node_are_not_stale(four):
    first, second, sleeper, joiner = four.nodes
    joiner.START_S = 180  # it first waits for the paused replica
    for node in first, second, sleeper:
        node.start()
    four.wait_states({'UN': 3}, [first, second, sleeper])
    with four.cluster(first) as awake, four.cluster(sleeper, idle_heartbeat_interval=0) as asleep:
        writer, reader = awake.connect(), asleep.connect()
        make_table(writer)
        for k in KEYS:
            writer.execute(quorum(f'INSERT INTO ks.t (k, v) VALUES ({k}, 1) {LONG_TIMEOUT}'))
        assert {reader.execute(quorum(f'SELECT v FROM ks.t WHERE k = {k}')).one().v for k in KEYS} == {1}
        sleeper.signal(signal.SIGSTOP)
        four.wait_states({'UN': 2, 'DN': 1}, [first, second])
        joiner.start()
        four.wait_states({'UN': 3, 'DN': 1}, [first, second, joiner])
        for k in KEYS:
            writer.execute(quorum(f'INSERT INTO ks.t (k, v) VALUES ({k}, 2) {LONG_TIMEOUT}'))
        reads = [reader.execute_async(quorum(f'SELECT v FROM ks.t WHERE k = {k}')) for k in KEYS]
        time.sleep(1)  # the driver sends in the background
        sleeper.signal(signal.SIGCONT)
        assert set(map(outcome, reads)) <= {2, None}
        four.wait_states({'UN': 4})
        assert {reader.execute(quorum(f'SELECT v FROM ks.t WHERE k = {k}')).one().v for k in KEYS} == {2}


def test_a_node_that_owes_ranges_says_so():
    with a_ring(NO_HINTS) as ring:
        first, second, third = ring.nodes
        with ring.cluster(first, max_schema_agreement_wait=0.01) as c:
            session = c.connect()
            make(session, 'ks', 2)
            write(session, KEYS, ConsistencyLevel.ALL, 'ks.t')
            down(ring, third)
            session.execute("ALTER KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 3}")
        wait_log(first, 'keyspace ks changes its replication: is done')
        second.stop()
        third.start()
        eventually(lambda: f'Note: /{third.host} is fetching rows that it lacks' in ring.nodetool(first, 'status'))
        assert ask(third, 'GET /health').status == 200
        for node in first, third:
            refusal = ask(node, 'GET /safe-to-stop')
            assert refusal.status == 503 and second.host in refusal.text
        second.start()
        eventually(lambda: ask(first, 'GET /safe-to-stop').status == 200)
        assert own_rows(ring, third, 'ks.t') == set(KEYS)
