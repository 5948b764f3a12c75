"""Counts the work of reads, and fills the tables for that."""
import contextlib
import pathlib
import re

from admin_client import ask
from backup_clusters import started
from cassandra.query import SimpleStatement


@contextlib.contextmanager
def cluster_with_keyspace(nodes, config=''):
    """A BackupCluster whose session uses the keyspace ks, with two replicas if there are several nodes."""
    with started(nodes, None, 'auto_snapshot: false\n' + config) as cluster:
        cluster.execute("CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', "
                        f"'replication_factor': {min(nodes, 2)}}}; USE ks")
        yield cluster


def write_all(cluster, statements, at_once=250):
    for i in range(0, len(statements), at_once):
        cluster.session.execute('BEGIN UNLOGGED BATCH ' + ' '.join(statements[i:i + at_once]) + ' APPLY BATCH')


def pages(cluster, text, size):
    """The rows of each page that has any."""
    result = cluster.session.execute(SimpleStatement(text, fetch_size=size))
    while True:
        if result.current_rows:
            yield [tuple(row) for row in result.current_rows]
        if not result.has_more_pages:
            return
        result.fetch_next_page()


def local_reads(cluster, table):
    """How often all nodes together have read a table of ks from storage."""
    pattern = rf'(?m)^ilion_table_reads_total{{keyspace="ks",table="{table}"}} (\d+)'
    return sum(int(n) for node in cluster.nodes for n in re.findall(pattern, ask(node, 'GET /metrics').text))


def rows_scanned(cluster, table):
    """The rows that replicas have returned for all statements on a table."""
    rows = cluster.execute('SELECT table_name, rows_scanned FROM system_views.statement_stats')
    return sum(n for name, n in rows if name == table)


def bytes_read(nodes):
    """What the nodes have read from files and sockets so far."""
    return sum(int(pathlib.Path(f'/proc/{node.process.pid}/io').read_text().split()[1]) for node in nodes)
