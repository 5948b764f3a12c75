"""After the renaming of a data center, its keyspaces have no replica, and no command may report success for them."""
import pathlib
import re

import pytest

from backup_clusters import started
from monitor_client import reasons
from waiting import eventually


@pytest.fixture
def renamed(tmp_path):
    """Its backup `before` has the old name."""
    config = 'backup_retention: 1\nbackup_retention_includes_manual: true\n'
    with started(1, f'file://{tmp_path}', config, datacenter='old') as cluster:
        node = cluster.nodes[0]
        cluster.execute("""CREATE KEYSPACE shop WITH replication = {'class': 'NetworkTopologyStrategy', 'old': 1};
            CREATE TABLE shop.t (k int PRIMARY KEY); INSERT INTO shop.t (k) VALUES (1)""")
        cluster.tool('backup', '--name', 'before')
        pathlib.Path(node.dir, 'conf/cassandra-rackdc.properties').write_text('dc=new\nrack=r\n')
        node.properties.append('-Dcassandra.ignore_dc=true')
        cluster.restart(0)
        yield cluster


def test_the_verdict_has_the_remedy(renamed):
    reason = reasons(renamed.nodes[0])['no_quorum']
    assert reason['level'] == 'critical' and reason['keyspaces'] == ['shop']
    renamed.execute(re.search('ALTER KEYSPACE .*}', reason['advice'])[0])
    eventually(lambda: 'no_quorum' not in reasons(renamed.nodes[0]))
    renamed.execute("CREATE KEYSPACE nowhere WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 0}")
    assert reasons(renamed.nodes[0])['no_quorum']['keyspaces'] == ['nowhere']


def test_a_repair_fails(renamed):
    assert 'shop has no replica on any node' in renamed.refusal('repair', 'shop')


def test_a_backup_is_incomplete_and_displaces_no_other(renamed):
    assert 'had no replica on any node' in renamed.refusal('backup', '--name', 'after')
    assert set(renamed.backups()) == {'before', 'after'}
    assert 'shop.t' in renamed.refusal('verifybackup', 'after')
    assert '--allow-missing' in renamed.refusal('restore', 'after', '--keyspace', 'shop', '--as', 'copy')
