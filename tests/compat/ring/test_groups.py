"""Several nodes that join or leave in one change, and a ring that has lost its majority."""
import re

import pytest

from hinted_rings import own_rows, write
from ring_changes import CONFIG, ROWS, begin, host_id, refusal
from rings import PATIENCE_S

cassandra = pytest.importorskip('cassandra', reason='python3-cassandra is not installed')
from cassandra import ConsistencyLevel as CL  # noqa: E402
from ring_groups import a_ring, ownership, start_together  # noqa: E402
from waiting import eventually  # noqa: E402

pytestmark = pytest.mark.rings


def changes(node, verb):
    """The addresses of each completed change that the node has seen."""
    found = {}
    for line in node.log_lines(f'{verb}: is done'):
        epoch, address = re.search(r'Ring change (\d+): /(\S+)', line).groups()
        found.setdefault(epoch, []).append(address)
    return list(found.values())


def test_three_nodes_join_in_one_change_and_leave_in_one():
    with a_ring(3, 6) as ring:
        old, new = ring.nodes[:3], ring.nodes[3:]
        start_together(new)
        ring.wait_states({'UN': 6})
        assert [sorted(hosts) for hosts in changes(old[0], 'joins')] == [[node.host for node in new]]
        assert [len(node.log_lines('Streamed ks.t')) for node in ring.nodes] == [0, 0, 0, 1, 1, 1]
        assert all(45 <= share <= 55 for share in ownership(ring)), ownership(ring)
        with ring.cluster(new[0]) as c:
            write(c.connect(), range(ROWS, ROWS + 100), CL.ALL, 'ks.t')
        # A fourth would leave fewer nodes than replicas, whichever it is.
        leaving = {node: begin(node, 'decommission') for node in ring.nodes[:4]}
        refused = [node for node, command in leaving.items() if command.wait(2 * PATIENCE_S)]
        assert len(refused) == 1
        assert 'Not enough live nodes to maintain replication factor' in leaving[refused[0]].stderr.read()
        assert [len(hosts) for hosts in changes(new[2], 'leaves')] == [3]
        remaining = refused + ring.nodes[4:]
        ring.wait_states({'UN': 3}, remaining)
        with ring.cluster(new[2]) as c:
            rows = c.connect().execute(cassandra.query.SimpleStatement('SELECT k FROM ks.t', consistency_level=CL.QUORUM))
            assert {row.k for row in rows} == set(range(ROWS + 100))


def test_a_late_decommission_waits_for_the_next_change():
    with a_ring(3, 3, factor=1, config=CONFIG) as ring:
        first, second, third = ring.nodes
        with ring.cluster(first) as c:
            session = c.connect()
            session.execute('CREATE TABLE ks.wide (k int PRIMARY KEY, v blob)')
            write(session, range(300), CL.ONE, 'ks.wide', b'x' * 20000)
        ring.nodetool(third, 'setstreamthroughput', '1')
        early = begin(third, 'decommission')
        eventually(lambda: 'Sending' in ring.nodetool(third, 'netstats') or early.poll() is not None)
        late = begin(second, 'decommission')
        eventually(lambda: second.log_lines('LEAVING: the ring is changing'))
        ring.nodetool(third, 'setstreamthroughput', '0')
        assert (early.wait(PATIENCE_S), late.wait(PATIENCE_S)) == (0, 0)
        assert len(changes(first, 'leaves')) == 2
        assert own_rows(ring, first, 'ks.t') == set(range(ROWS))


def test_a_join_goes_on_without_a_node_that_dies():
    with a_ring(1, 3, factor=1) as ring:
        first, *new = ring.nodes
        for node in new:
            node.launch()
        eventually(lambda: all(first.log_lines(f'/{node.host} joins: begins') for node in new))
        companion = re.search(r'/(\S+) joins', first.log_lines('joins: begins')[-1])[1]
        dead, survivor = sorted(new, key=lambda node: node.host != companion)
        dead.kill()
        eventually(lambda: survivor.log_lines('Startup complete'), survivor.log)
        assert changes(first, 'joins') == [[survivor.host]]
        assert own_rows(ring, survivor, 'ks.t') == set(range(ROWS))


def test_the_messages_name_the_way_out_after_losing_a_majority():
    with a_ring(2, 3, config=CONFIG) as ring:
        first, second, third = ring.nodes
        third.start()  # the newest change names it
        ring.wait_states({'UN': 3})
        ids = {node.host: host_id(ring, node) for node in (second, third)}
        second.kill()
        third.kill()
        ring.wait_states({'UN': 1, 'DN': 2}, [first])
        assert 'nodetool assassinate' in refusal(ring, first, 'removenode', 'force')
        message = refusal(ring, first, 'removenode', ids[second.host])
        assert 'a majority is required' in message and 'assassinate for 1 of them' in message
        address = re.search(r'such as: nodetool assassinate ([\d.]+)', message)[1]
        ring.nodetool(first, 'assassinate', address)
        del ids[address]
        ring.nodetool(first, 'removenode', *ids.values())
        ring.wait_states({'UN': 1}, [first])
        assert own_rows(ring, first, 'ks.t') == set(range(ROWS))
