"""A node that was paused during a ring change keeps QUORUM's guarantees. The simulator's `outdated-ring` has more cases."""
import signal
import time

import pytest
from cassandra import CoordinationFailure, Timeout, Unavailable
from cassandra.cluster import NoHostAvailable

from rings import LONG_TIMEOUT, SOON_SURE, Ring, make_table, quorum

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
