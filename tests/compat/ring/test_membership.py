"""Nodes that leave the ring, are removed from it, and move in it, with data and under clients."""
import contextlib
import os
import queue
import re
import shutil
import signal
import time

import pytest

from hinted_rings import own_rows, write
from rings import PATIENCE_S, Ring

cassandra = pytest.importorskip('cassandra', reason='python3-cassandra is not installed')
from cassandra import ConsistencyLevel as CL  # noqa: E402
from ring_changes import CONFIG, ROWS, begin, host_id, make, refusal  # noqa: E402
from waiting import eventually  # noqa: E402


@contextlib.contextmanager
def a_ring(n, tokens=16, more=''):
    r = Ring(n, config=CONFIG + more)
    for node in r.nodes:
        node.properties.append('-Dcassandra.ring_delay_ms=5000')
        yaml = f'{node.dir}/conf/cassandra.yaml'
        text = re.sub(r'(?m)^num_tokens: .*$', f'num_tokens: {tokens}', open(yaml).read())
        open(yaml, 'w').write(text)
    try:
        r.start()
        yield r
    finally:
        r.remove()


def removed_nodes(cluster):
    told = queue.Queue()
    cluster.control_connection._connection.register_watcher(
        'TOPOLOGY_CHANGE', lambda event: told.put((event['change_type'], event['address'][0])))
    return told


def test_a_node_leaves():
    """Each row has one copy, so what is not handed over is lost. The first time the node dies in the
    middle, the second time one that gains stands still for a while."""
    with a_ring(3, more='stream_throughput_outbound: 1MiB/s\n') as ring:
        first, second, third = ring.nodes
        with ring.cluster(first) as c:
            session = c.connect()
            make(session, 1)
            session.execute('CREATE TABLE ks.wide (k int PRIMARY KEY, v blob)')
            write(session, range(300), CL.ONE, 'ks.wide', b'x' * 20000)
            told = removed_nodes(c)
            ring.nodetool(third, 'setstreamthroughput', '1')  # keeps it leaving until it is killed
            leaving = begin(third, 'decommission')
            eventually(lambda: first.log_lines('leaves: begins'))
            ring.wait_states({'UN': 2, 'UL': 1}, [first])
            assert 'Mode: LEAVING' in ring.nodetool(third, 'netstats')
            third.kill()
            assert leaving.wait(PATIENCE_S) == 1
            third.start()
            ring.wait_states({'UN': 3})
            leaving = begin(third, 'decommission')
            eventually(lambda: len(first.log_lines('leaves: begins')) == 2)
            second.signal(signal.SIGSTOP)
            write(session, range(ROWS, ROWS + 100), CL.ANY, 'ks.t')
            time.sleep(1)
            second.signal(signal.SIGCONT)
            assert leaving.wait(2 * PATIENCE_S) == 0, leaving.stderr.read()
            assert told.get(timeout=PATIENCE_S) == ('REMOVED_NODE', third.host)
        assert 'Mode: DECOMMISSIONED' in ring.nodetool(third, 'netstats')
        ring.wait_states({'UN': 2}, [first, second])
        eventually(lambda: own_rows(ring, first, 'ks.t') == set(range(ROWS + 100)))
        assert own_rows(ring, second, 'ks.wide') == set(range(300))
        third.stop()
        third.launch()
        assert third.process.wait(PATIENCE_S) == 1
        assert 'This node was decommissioned and will not rejoin the ring' in third.log()
        assert 'more than one token and cannot be moved' in refusal(ring, first, 'move', '5')
        ring.nodetool(second, 'decommission')
        assert own_rows(ring, first, 'ks.t') == set(range(ROWS + 100))
        assert 'no other normal nodes in the ring' in refusal(ring, first, 'decommission')


def test_a_dead_node_is_removed():
    with a_ring(4) as ring:
        first, second, third, dead = ring.nodes
        with ring.cluster(first) as c:
            session = c.connect()
            make(session, 3)
            session.execute('CREATE TABLE ks.wide (k int PRIMARY KEY, v blob)')
            write(session, range(300), CL.ALL, 'ks.wide', os.urandom(20000))
        ids = [host_id(ring, node) for node in ring.nodes]
        assert 'is alive and owns this ID' in refusal(ring, first, 'removenode', ids[3])
        assert 'Host ID not found' in refusal(ring, first, 'removenode', ids[3][:-4] + '0000')
        assert 'Cannot remove self' in refusal(ring, first, 'removenode', ids[0])
        dead.kill()
        ring.wait_states({'UN': 3, 'DN': 1}, [first, second, third])
        with ring.cluster(second) as c:
            write(c.connect(), range(ROWS, ROWS + 100), CL.QUORUM, 'ks.t')
        # Who leads it dies in the middle: another one ends it, and begins anew.
        for node in first, second, third:  # keeps the removal running until then
            ring.nodetool(node, 'setstreamthroughput', '1')
        removal = begin(first, 'removenode', ids[3])
        eventually(lambda: all(node.log_lines('is removed: begins') for node in (second, third)))
        assert '/127.0.0.4' in ring.nodetool(second, 'removenode', 'status')
        assert 'A topology change is already in progress' in refusal(ring, third, 'decommission', '-f')
        first.kill()
        for node in second, third:
            ring.nodetool(node, 'setstreamthroughput', '0')
        assert removal.wait(PATIENCE_S) == 1
        first.start()
        eventually(lambda: 'No token removals' in ring.nodetool(second, 'removenode', 'status'))
        if second.log_lines('is removed: is cancelled'):
            ring.nodetool(second, 'removenode', ids[3])
        ring.wait_states({'UN': 3}, [first, second, third])
        for node in first, second, third:
            assert own_rows(ring, node, 'ks.t') == set(range(ROWS + 100))
        dead.launch()
        assert dead.process.wait(PATIENCE_S) == 1
        assert 'This node was removed from the ring and will not rejoin' in dead.log()
        for part in 'data', 'commitlog', 'saved_caches':
            shutil.rmtree(f'{dead.dir}/{part}', ignore_errors=True)
        dead.start()  # another one in its place
        ring.wait_states({'UN': 4})
        assert own_rows(ring, dead, 'ks.t') == set(range(ROWS + 100))


def test_a_node_moves():
    with a_ring(3, tokens=1) as ring:
        first, _, third = ring.nodes
        with ring.cluster(first) as c:
            make(c.connect(), 1)
        taken = ring.nodetool(third, 'info')
        taken = re.search(r'(?m)^Token +: (-?\d+)$', taken)[1]
        assert 'is already owned by another node' in refusal(ring, first, 'move', taken)
        ring.nodetool(third, 'move', '\\-77')
        ring.wait_states({'UN': 3})
        assert re.search(r'(?m)^Token +: -77$', ring.nodetool(third, 'info'))
        for node in ring.nodes:
            ring.nodetool(node, 'cleanup')
        third.restart()
        ring.wait_states({'UN': 3})
        for node in ring.nodes:
            assert own_rows(ring, node, 'ks.t') == set(range(ROWS))
            assert re.search(rf'(?m)^{re.escape(third.host)} .* -77 *$', ring.nodetool(node, 'ring'))
