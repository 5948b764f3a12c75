"""A change of backup_destination costs only the points in time whose commit logs went elsewhere."""
import shutil

import pytest

from backup_clusters import CONTINUOUS, started
from rings import change_config
from waiting import eventually

pytestmark = pytest.mark.backups
TABLE = '''CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1};
    CREATE TABLE ks.t (k int PRIMARY KEY)'''
GAP = 'discarded segments, sent them elsewhere, or had no backup_continuous'


def write(cluster, k):
    """Returns a later time that is uploaded."""
    cluster.execute(f'INSERT INTO ks.t (k) VALUES ({k})')
    return cluster.uploaded_moment(0)


def begin(cluster):
    cluster.execute(TABLE)
    cluster.tool('backup', '--name', 'first')
    return write(cluster, 1)


def listed_periods(cluster):
    """The listing has whole seconds, so it omits a period until that includes one."""
    return cluster.tool('listbackups').count('Points in time from')


def change(cluster, old, new):
    change_config(cluster.nodes[0], str(old), str(new))
    cluster.restart(0)


def restored(cluster, at):
    cluster.tool('restore', '--at', at, '--table', 'ks.t', '--as', 'again', '--replace')
    return [k for k, in cluster.rows('SELECT k FROM ks.again')]


def test_the_same_place_by_another_text(tmp_path):
    """Also after a kill, and after a mistake that names a place to which nothing can be written."""
    a, link, missing = tmp_path / 'a', tmp_path / 'link', tmp_path / 'no/such'
    a.mkdir()
    link.symlink_to(a)
    with started(1, a.as_uri(), CONTINUOUS) as cluster:
        before = begin(cluster)
        cluster.nodes[0].kill()
        change(cluster, a, f'{a}/')
        write(cluster, 2)
        assert restored(cluster, before) == [1]
        change(cluster, f'{a}/', missing)
        cluster.execute('INSERT INTO ks.t (k) VALUES (3)')
        cluster.nodes[0].kill()
        change(cluster, missing, link)
        assert restored(cluster, write(cluster, 4)) == [1, 2, 3, 4] and restored(cluster, before) == [1]


def test_a_detour_to_another_directory(tmp_path):
    """Each directory keeps its own periods, and neither takes the node for a copy."""
    a, b = tmp_path / 'a', tmp_path / 'b'
    a.mkdir(), b.mkdir()
    with started(1, a.as_uri(), CONTINUOUS) as cluster:
        before = begin(cluster)
        eventually(lambda: listed_periods(cluster) == 1)
        change(cluster, a, b)
        cluster.tool('backup')
        elsewhere = write(cluster, 2)
        change(cluster, b, a)
        after = write(cluster, 3)
        assert cluster.nodes[0].log_lines("lacks this node's commit log")
        cluster.restart(0)
        for at in elsewhere, after:
            assert GAP in cluster.refusal('restore', '--at', at, '--replace')
        cluster.tool('backup')
        assert restored(cluster, write(cluster, 4)) == [1, 2, 3, 4] and restored(cluster, before) == [1]
        eventually(lambda: listed_periods(cluster) == 2)
        change(cluster, a, b)
        write(cluster, 5)
        assert restored(cluster, elsewhere) == [1, 2]


def test_a_move_to_a_copy_that_lacks_the_last_segments(tmp_path):
    """The copy has the claim and the token of the node's last run."""
    a, b = tmp_path / 'a', tmp_path / 'b'
    a.mkdir()
    with started(1, a.as_uri(), CONTINUOUS) as cluster:
        before = begin(cluster)
        shutil.copytree(a, b, ignore=shutil.ignore_patterns('*.tmp'))
        write(cluster, 2)
        change(cluster, a, b)
        refusal = cluster.refusal('restore', '--at', write(cluster, 3), '--replace')
        assert GAP in refusal or 'is missing from the destination' in refusal
        assert restored(cluster, before) == [1]


def test_a_run_without_continuous_backup(tmp_path):
    with started(1, tmp_path.as_uri(), CONTINUOUS) as cluster:
        before = begin(cluster)
        change(cluster, 'backup_continuous: true', 'backup_continuous: false')
        cluster.execute('INSERT INTO ks.t (k) VALUES (2)')
        change(cluster, 'backup_continuous: false', 'backup_continuous: true')
        assert GAP in cluster.refusal('restore', '--at', write(cluster, 3), '--replace')
        assert restored(cluster, before) == [1]


def test_segments_that_are_discarded_during_a_mistake(tmp_path):
    """The node has never read, in that run, how far its log reaches."""
    a, missing = tmp_path / 'a', tmp_path / 'no/such'
    a.mkdir()
    with started(1, a.as_uri(), CONTINUOUS + 'backup_continuous_max_backlog: 1MiB\ncommitlog_segment_size: 1MiB\n') as cluster:
        before = begin(cluster)
        change(cluster, a, missing)
        cluster.execute('CREATE TABLE ks.large (k int PRIMARY KEY, v blob)')
        for k in range(40):
            cluster.session.execute('INSERT INTO ks.large (k, v) VALUES (%s, %s)', (k, bytes(100000)))
        eventually(lambda: cluster.nodes[0].log_lines('Discarding commit log segments'))
        cluster.nodes[0].kill()
        change(cluster, missing, a)
        assert GAP in cluster.refusal('restore', '--at', write(cluster, 2), '--replace')
        assert restored(cluster, before) == [1]
