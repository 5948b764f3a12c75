"""A ring that a release left in the middle of a recovery. make_old_recovery.py made the files in stored/recoveries."""
import json
import time

import pytest

import stored_cluster
import stored_recovery
from monitor_client import get
from preloading import preloaded
from stored_recovery import PARTS, ROWS
from waiting import eventually


@pytest.mark.rings
@pytest.mark.parametrize('path', sorted(stored_recovery.FOLDER.glob('*.json')), ids=lambda path: path.stem)
def test_the_recovery_continues(own_allocator, path, tmp_path):
    """Events expire, so the nodes' clocks continue from the time of the files."""
    expected = json.loads(path.read_text())
    behind_s = int(time.time() - expected['until_ms'] / 1000) - 60
    past = preloaded('past_clock.c', tmp_path) | {'CLOCK_BEHIND_S': str(behind_s)}
    stored_cluster.unpack(path.with_suffix('.tar.xz'), tmp_path)
    with stored_recovery.ring() as cluster:
        stored_cluster.give_data(tmp_path, cluster, PARTS)
        first, second, third = cluster.nodes
        for node in cluster.nodes:
            node.environment |= past
        first.start()
        third.start()
        cluster.wait_states({'UN': 2, 'DN': 1}, [first, third])
        assert get(third, 'netstats')['owed']
        assert stored_recovery.records(cluster) == expected['records']
        found = stored_recovery.events(first, expected['until_ms'])
        assert [event for event in expected['events'] if event not in found] == []

        second.start()
        eventually(lambda: not get(third, 'netstats')['owed'])
        cluster.disconnect()
        first.stop()
        second.stop()
        keys = stored_recovery.execute(cluster.connect(node=third), 'SELECT k FROM kept.rows', 'ONE')
        assert sorted(keys) == [[k] for k in range(ROWS)]
