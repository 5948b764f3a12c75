"""What new nodes do by default: they allocate tokens, and the others clean up after them."""
import os
import re

import pytest

from ring_groups import a_ring, ownership, start_together, stopped_ring
from hinted_rings import own_rows
from joining import configure
from ring_changes import ROWS, make
from rings import SOON_SURE
from waiting import eventually

pytestmark = pytest.mark.rings

QUICK = SOON_SURE + ''.join(f'{kind}_request_timeout: 2s\n' for kind in ('read', 'range', 'write', 'counter_write'))
COMPLETED = 'Automatic cleanup completed'


def tokens(ring, node):
    return re.findall(r'(?m)^Token +: (\S+)$', ring.nodetool(node, 'info', '-T'))


def test_seeds_and_other_nodes_that_start_together_are_balanced():
    with stopped_ring(6) as ring:
        for node in ring.nodes:
            yaml = os.path.join(node.dir, 'conf', 'cassandra.yaml')
            text, found = re.subn(r'(?m)(- seeds:).*$', r'\1 "127.0.0.1,127.0.0.2,127.0.0.3"', open(yaml).read())
            assert found
            open(yaml, 'w').write(text)
        random = ring.nodes.pop()
        try:
            start_together(ring.nodes)
            ring.wait_states({'UN': 5})
            with ring.cluster(ring.nodes[0]) as c:
                make(c.connect(), 3)
            assert all(54 <= share <= 66 for share in ownership(ring)), ownership(ring)
            configure(random, 'allocate_tokens_for_local_replication_factor: 0\nauto_bootstrap: false\n')
            random.start()
            before = tokens(ring, random)
            yaml = os.path.join(random.dir, 'conf', 'cassandra.yaml')
            text = open(yaml).read().replace('\nallocate_tokens_for_local_replication_factor: 0', '')
            open(yaml, 'w').write(text)
            random.restart()
            assert len(before) == 16 and tokens(ring, random) == before and not random.log_lines('Chose 16 tokens')
        finally:
            ring.nodes.append(random)


def stored(ring, node, table='ks.t'):
    ring.nodetool(node, 'flush')
    return int(re.search(r'Number of partitions \(estimate\): (\d+)', ring.nodetool(node, 'tablestats', table))[1])


def test_cleanup_runs_by_itself_after_a_restart_and_a_following_change():
    with a_ring(2, 4, factor=1, config=QUICK) as ring:
        first, off, third, fourth = ring.nodes
        configure(off, 'auto_cleanup: false\n')
        off.restart()
        ring.wait_states({'UN': 2}, [first, off])
        before = stored(ring, first), stored(ring, off)
        ring.nodetool(first, 'disableautocompaction')  # which also pauses the cleanup
        start_together([third, fourth])
        eventually(lambda: first.log_lines('Starting automatic cleanup'))
        ring.nodetool(fourth, 'decommission')  # some of the lost ranges come back
        assert not first.log_lines(COMPLETED)
        first.restart()
        eventually(lambda: first.log_lines(COMPLETED), first.log)
        ring.nodetool(first, 'compact', 'ks')
        assert stored(ring, first) < 0.9 * before[0] and stored(ring, off) >= before[1]
        assert not off.log_lines('automatic cleanup')
        ring.wait_states({'UN': 3}, [third])
        assert own_rows(ring, third, 'ks.t') == set(range(ROWS))


def test_cleanup_spares_the_rows_of_a_node_that_joined_without_streaming():
    with a_ring(1, 3, factor=1, config=QUICK) as ring:
        first, unstreamed, third = ring.nodes
        configure(unstreamed, 'auto_bootstrap: false\n')
        unstreamed.start()
        ring.wait_states({'UN': 2}, [first, unstreamed])
        third.start()
        eventually(lambda: first.log_lines('Skipping automatic cleanup', unstreamed.host), first.log)
        for node in unstreamed, third:
            ring.nodetool(node, 'decommission')
        assert own_rows(ring, first, 'ks.t') == set(range(ROWS)) and not first.log_lines(COMPLETED)
