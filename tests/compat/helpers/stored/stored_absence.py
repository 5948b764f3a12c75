"""The ring with missed writes that make_old_absence.py stores and test_old_absence.py opens."""
import contextlib
import pathlib

from backup_clusters import BackupCluster

FOLDER = pathlib.Path(__file__).parents[2] / 'stored/absences'
# Missed writes are fetched only if automatic repair is on. No scheduled repair begins during the test.
CONFIG = 'commitlog_segment_size: 1MiB\nmax_hint_window: 1ms\nauto_repair: {initial_scheduler_delay: 1d}\n'
KEYS = range(40)
REPORTED = 'This node has missed writes'


@contextlib.contextmanager
def ring():
    """Three nodes that are not started yet: a coordinator, and two replicas in another data center."""
    cluster = BackupCluster(3, None, CONFIG, datacenter='far')
    pathlib.Path(cluster.nodes[0].dir, 'conf/cassandra-rackdc.properties').write_text('dc=near\nrack=r\n')
    try:
        yield cluster
    finally:
        cluster.disconnect()
        cluster.remove()
