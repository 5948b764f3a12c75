"""A ring with leftovers and index files that a release left. make_old_leftovers.py made the files in stored/leftovers."""
import pytest

import stored_cluster
import stored_leftovers
from stored_leftovers import KEYS, index_files, keys_in, sstables
from stored_recovery import execute
from waiting import eventually

pytestmark = pytest.mark.rings
NOT_STREAMED = 'unshared', 'orphaned', 'stray'


@pytest.fixture(params=sorted(stored_leftovers.FOLDER.glob('*.tar.xz')), ids=lambda path: path.name.partition('.')[0])
def ring(request, tmp_path):
    """The nodes have their files, and are not started yet."""
    stored_cluster.unpack(request.param, tmp_path)
    with stored_leftovers.ring() as cluster:
        stored_cluster.give_data(tmp_path, cluster)
        yield cluster


def test_the_index_files_are_used_as_they_are(ring):
    node = ring.nodes[0]
    stored = index_files(node)
    node.start()
    session = ring.connect()
    for condition, keys in (('WHERE legacy = 3', [3, 13, 23, 33]), ('WHERE sai > 37', [38, 39]),
                            ("WHERE sasi LIKE 'row 2%'", [2, *range(20, 30)]), ('ORDER BY place ANN OF [1, 5] LIMIT 1', [5])):
        assert sorted(execute(session, f'SELECT k FROM indexed.t {condition}', 'ONE')) == [[k] for k in keys]
    assert len(execute(session, '''SELECT index_name FROM system."IndexInfo" WHERE table_name = 'indexed' ''', 'ONE')) == 4
    ring.tool('verify', '-e', 'indexed')
    ring.disconnect()
    assert node.stop() == 0
    assert len(stored) == 4 and index_files(node) == stored


def test_only_leftovers_that_were_streamed_are_cleaned_automatically(ring):
    first, second = ring.nodes
    first.start()
    first.restart()  # with the record as this release writes it
    for keyspace in stored_leftovers.STATES:
        assert keys_in(sstables(first, keyspace)) == KEYS

    second.start()
    eventually(lambda: first.log_lines('Automatic cleanup completed'))
    ring.tool('flush', node=1)
    stay, moved = (keys_in(sstables(node, 'copied')) for node in ring.nodes)
    assert stay and moved and stay == KEYS - moved
    for keyspace in NOT_STREAMED:
        assert keys_in(sstables(first, keyspace)) == KEYS and not sstables(second, keyspace)

    ring.tool('cleanup')
    for keyspace, owned in zip(NOT_STREAMED, (stay, set(), stay)):
        assert keys_in(sstables(first, keyspace)) == owned
        assert keys_in(sstables(first, keyspace, 'snapshots/cleanup-*')) >= KEYS - owned
