"""A slow disk does not prolong the pause of transactions that a backup needs."""
from concurrent.futures import ThreadPoolExecutor

import pytest

from backup_clusters import started
from preloading import preloaded
from waiting import eventually

pytestmark = pytest.mark.backups
TABLE = '''CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1};
    CREATE TABLE ks.t (k int PRIMARY KEY) WITH transactional_mode = 'full' '''
WRITE = 'INSERT INTO ks.t (k) VALUES (%d)'


@pytest.mark.parametrize('changes_schema', [False, True])
def test_transactions_go_on_while_a_backup_waits_for_the_disk(tmp_path, changes_schema):
    """A change of the schema makes the node flush during the pause. The backup then begins again."""
    gates = tmp_path / 'gates'
    environment = preloaded('held_sstables.c', tmp_path) | {'HOLD_SSTABLES': str(gates)}
    with started(1, (tmp_path / 'backups').as_uri(), environment=environment) as cluster, ThreadPoolExecutor() as pool:
        cluster.execute(f'{TABLE}; {WRITE % 1}; SELECT * FROM ks.t')
        gates.mkdir()
        backup = pool.submit(cluster.tool, 'backup', '--name', 'b')
        try:
            first, = eventually(lambda: list(gates.iterdir()))
            cluster.execute(WRITE % 2)
            if changes_schema:
                cluster.execute('CREATE TYPE ks.u (a int)')
            first.unlink()
            eventually(lambda: list(gates.iterdir()))
            cluster.execute(WRITE % 3)
        finally:
            gates.rename(tmp_path / 'open')
        backup.result()
        cluster.tool('restore', 'b', '--table', 'ks.t', '--as', 'copy')
        assert cluster.rows('SELECT k FROM ks.copy') == [(1,), (2,), (3,)][:2 + changes_schema]
