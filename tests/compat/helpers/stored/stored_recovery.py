"""The ring in the middle of a recovery that make_old_recovery.py stores and test_old_recovery.py opens."""
import contextlib
import pathlib

from backup_clusters import BackupCluster
from monitor_client import get

from cassandra import ConsistencyLevel
from cassandra.query import SimpleStatement

FOLDER = pathlib.Path(__file__).parents[2] / 'stored/recoveries'
PARTS = 'data', 'commitlog', 'saved_caches'
CONFIG = 'commitlog_segment_size: 1MiB\nhinted_handoff_enabled: false\nauto_repair:\n  enabled: false\n'
ROWS = 40
NEWER_TABLE = 'ilion_service_levels'  # the stored releases lack it
QUERIES = ['SELECT object_type, table_name, column_name, comment FROM system_views.schema_comments',
           'SELECT object_type, table_name, column_name, security_label FROM system_views.schema_security_labels',
           'SELECT k FROM kept.rows WHERE tags CONTAINS 3']


@contextlib.contextmanager
def ring():
    """Three nodes that are not started yet. Only the repair of owed ranges moves rows between them."""
    cluster = BackupCluster(3, None, CONFIG)
    try:
        yield cluster
    finally:
        cluster.disconnect()
        cluster.remove()


def execute(session, text, level):
    return [list(row) for row in session.execute(SimpleStatement(text, consistency_level=getattr(ConsistencyLevel, level)))]


def records(cluster):
    """What the first node knows of the schema and of past repairs."""
    session = cluster.connect()
    described = '\n'.join(row[-1] for row in execute(session, 'DESCRIBE KEYSPACE kept', 'ONE'))
    return {'schema': [line for line in described.splitlines() if line],
            'repaired': get(cluster.nodes[0], 'repaired?keyspace=kept')['tables'],
            **{query: sorted((row for row in execute(session, query, 'ONE') if NEWER_TABLE not in row), key=repr)
               for query in QUERIES}}


def events(node, until_ms):
    return [[event['kind'], event['text']] for event in get(node, f'events?to_ms={until_ms}')['events']]
