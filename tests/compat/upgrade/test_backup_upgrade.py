"""A backup in a ring that is being upgraded."""
from backup_clusters import BackupCluster
from releases import with_release
from test_ring import change_config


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
