"""The ring with leftovers and index files that make_old_leftovers.py stores and test_old_leftovers.py opens."""
import contextlib
import json
import pathlib
import subprocess

from backup_clusters import BackupCluster
from conftest import TOOLS

FOLDER = pathlib.Path(__file__).parents[2] / 'stored/leftovers'
CONFIG = '''commitlog_segment_size: 1MiB
hinted_handoff_enabled: false
auto_repair:
  enabled: false
'''
# Each keyspace has a table t, and is named after the state of its leftovers in release 0.6.0. Later releases have
# only two states, copied and kept.
STATES = {'copied': 16, 'unshared': 128, 'orphaned': 128, 'stray': 128}
KEYS = set(range(40))


@contextlib.contextmanager
def ring(config=''):
    """Two nodes that are not started yet, each in a data center of its own."""
    cluster = BackupCluster(2, None, CONFIG + config, datacenter='near')
    pathlib.Path(cluster.nodes[1].dir, 'conf/cassandra-rackdc.properties').write_text('dc=far\nrack=r\n')
    try:
        yield cluster
    finally:
        cluster.disconnect()
        cluster.remove()


def sstables(node, keyspace, folder='.'):
    return sorted(pathlib.Path(node.dir, 'data', keyspace).glob(f't-*/{folder}/*-Data.ldb'))


def keys_in(files):
    dumps = (subprocess.check_output([TOOLS / 'sstabledump', file]) for file in files)
    return {int(partition['partition']['key'][0]) for dump in dumps for partition in json.loads(dump)}


def index_files(node):
    files = pathlib.Path(node.dir).glob('data/indexed/t-*/*')
    return {path.name: (path.stat().st_mtime_ns, path.read_bytes()) for path in files if path.suffix in ('.idx', '.vec')}
