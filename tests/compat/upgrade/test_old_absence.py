"""A ring that a release left with writes that replicas have missed. make_old_absence.py made the files in stored/absences."""
import time

import pytest

import stored_absence
import stored_cluster
from preloading import preloaded
from stored_absence import KEYS, REPORTED
from stored_leftovers import keys_in, sstables
from waiting import eventually


@pytest.mark.rings
@pytest.mark.parametrize('path', sorted(stored_absence.FOLDER.glob('*.tar.xz')), ids=lambda path: path.name.partition('.')[0])
def test_the_replicas_fetch_what_they_have_missed(own_allocator, path, tmp_path):
    """The nodes' clocks continue from the time of the files, because a long absence is a reason of its own to fetch."""
    def stored_keys(number):
        cluster.tool('flush', node=number)
        return keys_in(sstables(cluster.nodes[number], 'missed'))

    stored_cluster.unpack(path, tmp_path)
    behind_s = int(time.time() - max(file.stat().st_mtime for file in tmp_path.glob('node*/data/**/*.ldb'))) - 60
    past = preloaded('past_clock.c', tmp_path) | {'CLOCK_BEHIND_S': str(behind_s)}
    with stored_absence.ring() as cluster:
        stored_cluster.give_data(tmp_path, cluster)
        _, second, third = cluster.nodes
        assert [keys_in(sstables(node, 'missed')) for node in (second, third)] == [set(KEYS[::2]), set(KEYS[1::2])]
        for node in cluster.nodes:
            node.environment |= past
        cluster.start()
        eventually(lambda: stored_keys(1) == stored_keys(2) == set(KEYS))
        assert second.log_lines(REPORTED) and not third.log_lines(REPORTED)
