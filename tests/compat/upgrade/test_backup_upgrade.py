"""Backups and restores during and after an upgrade."""
import pytest

from backup_clusters import CONTINUOUS, BackupCluster, failing_load, started
from cassandra import InvalidRequest
from releases import PREVIOUS, with_release
from rings import change_config


@with_release('0.4.0')
def test_a_cluster_keeps_its_backups_and_its_log(earlier, tmp_path):
    """Release 0.4.0 has no cluster ids."""
    def write(k):
        cluster.execute(f'INSERT INTO ks.t (k) VALUES ({k}) IF NOT EXISTS')
        moments.append(cluster.uploaded_moment(0, 1))

    cluster, moments = BackupCluster(2, tmp_path.as_uri(), CONTINUOUS), []
    current = cluster.nodes[0].path
    try:
        for node in cluster.nodes:
            node.path = earlier
        cluster.start()
        cluster.execute("""CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 2};
            CREATE TABLE ks.t (k int PRIMARY KEY)""")
        cluster.tool('backup', '--name', 'old')
        write(0)
        with started(1, tmp_path.as_uri()) as other:
            assert 'belongs to another cluster (see its backup old)' in other.refusal('backup')
            other.tool('restore', 'old', '--at', moments[0])
            assert other.rows('SELECT * FROM ks.t') == [(0,)]
        for node in cluster.nodes:
            node.path = current
        cluster.restart(0, 1)
        write(1)
        cluster.tool('backup', '--name', 'new')
        assert all(backup['own'] for backup in cluster.backups().values())
        for i, at in enumerate(moments):
            for start in [], ['old']:
                cluster.tool('restore', *start, '--at', at, '--table', 'ks.t', '--as', 'copy', '--replace')
                assert cluster.rows('SELECT * FROM ks.copy') == [(k,) for k in range(i + 1)]
    finally:
        cluster.disconnect()
        cluster.remove()


@with_release(PREVIOUS)
def test_either_release_resumes_a_restore_in_a_mixed_ring(earlier, tmp_path):
    """The earlier release ignores that a table is closed, but must neither open it nor leave it closed."""
    cluster = BackupCluster(2, tmp_path.as_uri())
    cluster.nodes[1].path = earlier
    try:
        cluster.start()
        cluster.execute("""CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 2};
            CREATE TABLE ks.t (k int PRIMARY KEY); INSERT INTO ks.t (k) VALUES (1)""")
        cluster.tool('backup', '--name', 'b')
        old = cluster.connect(node=cluster.nodes[1])
        for leader in 0, 1:
            cluster.execute('DROP KEYSPACE ks')
            with failing_load(cluster, 'ks'):
                assert 'Keep the clients stopped' in cluster.refusal('restore', 'b')
            old.execute("ALTER TABLE ks.t WITH extensions = {} AND comment = 'altered'")
            old.execute('CREATE TABLE ks.u LIKE ks.t')
            assert cluster.rows('SELECT * FROM ks.u') == []
            with pytest.raises(InvalidRequest, match='a restore is running'):
                cluster.rows('SELECT * FROM ks.t')
            cluster.tool('restore', 'b', node=leader)
            assert cluster.rows('SELECT * FROM ks.t') == old.execute('SELECT * FROM ks.t').all() == [(1,)]
            assert len({s.execute('SELECT schema_version FROM system.local').one() for s in (old, cluster.session)}) == 1
        assert not any(node.log_lines('invalid part of the schema') for node in cluster.nodes)
    finally:
        cluster.disconnect()
        cluster.remove()


@with_release(PREVIOUS)
def test_a_backup_with_format_4_is_not_restored_to_the_earlier_release(earlier, tmp_path):
    with started(1, tmp_path.as_uri()) as source:
        source.execute(f"""CREATE KEYSPACE ks WITH replication = {{'class': 'SimpleStrategy', 'replication_factor': 1}};
            CREATE TABLE ks.t (k int PRIMARY KEY, v text); INSERT INTO ks.t (k, v) VALUES (1, '{'v' * 100_000}')""")
        source.tool('backup', '--name', 'b')
    cluster = BackupCluster(2, tmp_path.as_uri())
    cluster.nodes[1].path = earlier
    try:
        cluster.start()
        assert 'Upgrade that node first' in cluster.refusal('restore', 'b')
        assert cluster.keyspaces() == []
    finally:
        cluster.disconnect()
        cluster.remove()


@with_release('0.7.0')
def test_an_earlier_release_takes_part_in_a_detour(earlier, tmp_path):
    """It continues the log, but leaves no receipt for the segments that it then sends elsewhere."""
    def run(path, old, new, k):
        node.path = path
        change_config(node, str(old), str(new))
        cluster.restart(0)
        cluster.execute(f'INSERT INTO ks.t (k) VALUES ({k})')
        return cluster.uploaded_moment(0)

    a, b = tmp_path / 'a', tmp_path / 'b'
    a.mkdir(), b.mkdir()
    cluster = BackupCluster(1, a.as_uri(), CONTINUOUS)
    node = cluster.nodes[0]
    current, node.path = node.path, earlier
    try:
        cluster.start()
        cluster.execute("""CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1};
            CREATE TABLE ks.t (k int PRIMARY KEY)""")
        cluster.tool('backup', '--name', 'first')
        run(current, a, a, 1)
        before = run(earlier, a, a, 2)
        run(earlier, a, b, 3)
        node.path = current
        change_config(node, str(b), str(a))
        cluster.restart(0)
        cluster.tool('backup', '--take-over')  # that release has forgotten its token
        after = cluster.uploaded_moment(0)
        node.stop()
        node.path = earlier
        change_config(node, 'backup_continuous: true', 'backup_continuous: false')  # it only reads the status
        cluster.restart(0)
        assert 'it discarded segments' in cluster.refusal('restore', 'first', '--at', after, '--replace')
        cluster.tool('restore', '--at', before, '--replace')
        assert cluster.rows('SELECT * FROM ks.t') == [(1,), (2,)]
    finally:
        cluster.disconnect()
        cluster.remove()
