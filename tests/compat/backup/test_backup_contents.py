"""What a purge must keep, and what a restore must leave out."""
import time

from backup_clusters import BackupCluster, flipped, objects, started

TABLE = '''CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': %d};
    CREATE TABLE ks.t (k int PRIMARY KEY) WITH gc_grace_seconds = 0'''


def test_retention_keeps_its_count(tmp_path):
    with started(1, tmp_path.as_uri(), 'backup_retention: 2\nbackup_retention_includes_manual: true\n') as cluster:
        for name in 'a', 'b', 'c':
            cluster.tool('backup', '--name', name)
        assert list(cluster.backups()) == ['b', 'c']


def test_a_purge_keeps_the_sstables_of_a_part_that_it_cannot_read(tmp_path):
    with started(1, tmp_path.as_uri()) as cluster:
        cluster.execute(f'{TABLE % 1}; INSERT INTO ks.t (k) VALUES (1)')
        cluster.tool('backup', '--name', 'kept')
        cluster.tool('backup', '--name', 'deleted')
        part, = objects(tmp_path, 'backups/kept/*-*.*-*')
        with flipped(part):
            output = cluster.tool('deletebackup', 'deleted', '--now')
        cluster.tool('restore', 'kept', '--keyspace', 'ks', '--as', 'restored')
        assert cluster.rows('SELECT * FROM restored.t') == [(1,)]
        assert 'no SSTables are deleted while backup kept cannot be read' in output


def test_a_node_outside_the_ring_takes_no_backup_without_a_member(tmp_path):
    """It cannot know which keyspaces the backup would lack."""
    cluster = BackupCluster(2, tmp_path.as_uri())
    try:
        member, outsider = cluster.nodes
        outsider.properties.append('-Dcassandra.join_ring=false')
        member.start()
        outsider.start()
        member.kill()
        cluster.wait_states({'DN': 1}, [outsider])
        assert 'no member of the ring' in cluster.refusal('backup', node=1)
    finally:
        cluster.remove()


def test_a_restore_waits_for_a_change_of_replication(tmp_path):
    with started(2, tmp_path.as_uri()) as cluster:
        cluster.execute(TABLE % 1 + ''.join(f'; INSERT INTO ks.t (k) VALUES ({k})' for k in range(10)))
        cluster.tool('backup', '--name', 'first')
        cluster.execute("ALTER KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 2}")
        cluster.tool('restore', 'first', '--keyspace', 'ks', '--as', 'restored')
        assert cluster.rows('SELECT count(*) FROM restored.t') == [(10,)]


def test_rows_outside_the_ranges_of_a_node_are_not_restored(tmp_path):
    """After the replication factor is lowered, each node has rows whose deletion it does not get."""
    with started(2, tmp_path.as_uri(), 'auto_cleanup: false\nauto_replication_change: false\n') as cluster:
        cluster.execute(TABLE % 2 + ''.join(f'; INSERT INTO ks.t (k) VALUES ({k})' for k in range(10)))
        cluster.execute("""ALTER KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1};
            DELETE FROM ks.t WHERE k IN (1, 2, 3, 4, 5, 6, 7, 8, 9)""")
        time.sleep(1.1)  # a tombstone can be purged from the next second on
        for node in 0, 1:
            cluster.tool('flush', 'ks', node=node)
            cluster.tool('compact', 'ks', node=node)
        cluster.tool('backup', '--name', 'first')
        cluster.tool('restore', 'first', '--keyspace', 'ks', '--as', 'restored')
        assert cluster.rows('SELECT * FROM restored.t') == [(0,)]
