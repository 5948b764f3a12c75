"""Backups in a ring that is being upgraded, and those of an earlier release."""
from backup_clusters import CONTINUOUS, BackupCluster, moment, started
from releases import with_release
from rings import change_config


@with_release('0.1.0', '0.3.0')
def test_a_backup_waits_for_the_upgrade(earlier, tmp_path):
    cluster = BackupCluster(2, tmp_path.as_uri())
    old, new = cluster.nodes
    setting = f'backup_destination: "{tmp_path.as_uri()}"\n'
    old.path = earlier
    change_config(old, setting, '# later\n')
    try:
        cluster.start()
        cluster.execute('''CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1};
            CREATE TABLE ks.t (k int PRIMARY KEY)''')
        cluster.execute(';'.join(f'INSERT INTO ks.t (k) VALUES ({k})' for k in range(50)))
        assert 'node 127.0.0.1: it runs an earlier release' in cluster.refusal('backup', node=1)
        old.path = new.path
        cluster.restart(0)
        assert 'node 127.0.0.1: backup_destination is not set' in cluster.refusal('backup', node=1)
        change_config(old, '# later\n', setting)
        cluster.restart(0)
        cluster.tool('backup', '--name', 'b', node=1)
        cluster.tool('restore', 'b', '--table', 'ks.t', '--as', 'copy')
        assert cluster.execute('SELECT count(*) FROM ks.copy') == [(50,)]
    finally:
        cluster.disconnect()
        cluster.remove()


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
        cluster.nodes[1].path = current
        cluster.restart(1)
        for leader in 0, 1:
            cluster.tool('backup', '--name', f'mixed{leader}', node=leader)
            write(1 + leader)
            assert 'require all nodes to be upgraded' in cluster.refusal('restore', '--at', moment(), '--replace', node=leader)
        cluster.nodes[0].path = current
        cluster.restart(0)
        write(3)
        cluster.tool('backup', '--name', 'new')
        assert all(backup['own'] for backup in cluster.backups().values())
        for i, at in enumerate(moments):
            for start in [], ['old']:
                cluster.tool('restore', *start, '--at', at, '--table', 'ks.t', '--as', 'copy', '--replace')
                assert cluster.rows('SELECT * FROM ks.copy') == [(k,) for k in range(i + 1)]
    finally:
        cluster.disconnect()
        cluster.remove()
