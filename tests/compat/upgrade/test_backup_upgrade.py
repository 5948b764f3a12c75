"""The backups and the shipped commit logs of release 0.4.0, which has no cluster ids, go on after an upgrade."""
from backup_clusters import CONTINUOUS, BackupCluster, started
from releases import with_release


@with_release('0.4.0')
def test_a_cluster_keeps_its_backups_and_its_log(earlier, tmp_path):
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
