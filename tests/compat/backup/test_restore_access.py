"""A restore gives nobody more access than the lost cluster, or this one, did."""
import pytest

from admin_client import PERMISSIONS, ROOT_LOGIN, ask
from backup_clusters import started

SECURED = PERMISSIONS + 'dynamic_data_masking_enabled: true\n'
DATA = '''CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1};
    CREATE TABLE ks.t (k int PRIMARY KEY, v text); INSERT INTO ks.t (k, v) VALUES (1, 'secret');
    CREATE ROLE reader WITH PASSWORD = 'a' AND LOGIN = true; GRANT SELECT ON ks.t TO reader'''
ADMIN = ('admin', 'a')


@pytest.mark.parametrize('removal', ['DROP ROLE cassandra', 'ALTER ROLE cassandra WITH LOGIN = false'])
def test_the_default_login_of_a_new_cluster_ends(tmp_path, removal):
    with started(1, tmp_path.as_uri(), SECURED) as lost:
        lost.execute(DATA + "; CREATE ROLE admin WITH PASSWORD = 'a' AND LOGIN = true AND SUPERUSER = true")
        lost.connect(ADMIN).execute(removal)
        lost.tool('backup', '--name', 'b')
    with started(1, tmp_path.as_uri(), SECURED) as cluster:
        assert ask(cluster.nodes[0], 'GET /health', ROOT_LOGIN).status == 200
        cluster.tool('-u', 'cassandra', '-pw', 'cassandra', 'restore', 'b')
        for _ in range(2):
            assert [ask(cluster.nodes[0], 'GET /health', login).status for login in (ROOT_LOGIN, ADMIN)] == [401, 200]
            cluster.nodes[0].stop()
            cluster.nodes[0].start()


def test_a_replaced_table_keeps_a_newer_mask(tmp_path):
    with started(1, tmp_path.as_uri(), SECURED) as cluster:
        cluster.execute(DATA)
        cluster.tool('backup', '--name', 'b')
        cluster.execute("ALTER TABLE ks.t ALTER v MASKED WITH mask_replace('hidden')")
        assert 'keeps its mask' in cluster.tool('restore', 'b', '--table', 'ks.t', '--replace')
        assert cluster.connect(('reader', 'a')).execute('SELECT v FROM ks.t').one().v == 'hidden'
        assert cluster.execute('SELECT v FROM ks.t') == [('secret',)]


def test_only_its_requester_and_superusers_see_the_plan_of_a_restore(tmp_path):
    with started(1, tmp_path.as_uri(), SECURED) as cluster:
        cluster.execute(DATA + "; CREATE ROLE watcher WITH PASSWORD = 'a' AND LOGIN = true; GRANT SELECT ON ALL MBEANS TO watcher")
        cluster.tool('backup', '--name', 'b')
        cluster.execute('DROP ROLE reader')
        cluster.tool('restore', 'b', '--replace', '--dry-run')
        own, other = (ask(cluster.nodes[0], 'GET /api/v1/backups/status', login) for login in (ROOT_LOGIN, ('watcher', 'a')))
        assert 'reader' in own.text and 'reader' not in other.text and other.json['jobs'][0]['kind'] == 'restore'


def test_a_restore_says_what_will_keep_roles_out(tmp_path):
    with started(1, tmp_path.as_uri(), SECURED + 'network_authorizer: CassandraNetworkAuthorizer\n', datacenter='old') as lost:
        lost.execute(DATA + "; ALTER ROLE reader WITH ACCESS TO DATACENTERS {'old'}")
        lost.tool('backup', '--name', 'b')
    with started(1, tmp_path.as_uri(), SECURED + 'network_authorizer: CassandraNetworkAuthorizer\n', datacenter='new') as cluster:
        assert "role reader has access only to the data centers {'old'}" in cluster.tool('restore', 'b', '--dry-run')


@pytest.mark.parametrize('dropped, scope', [('TABLE ks.t', 'KEYSPACE ks'), ('KEYSPACE ks', 'ALL KEYSPACES')])
def test_a_namesake_gives_no_right_to_a_dropped_table(tmp_path, dropped, scope):
    with started(1, tmp_path.as_uri(), SECURED) as cluster:
        cluster.execute(DATA + f"""; CREATE ROLE maker WITH PASSWORD = 'a' AND LOGIN = true;
            GRANT EXECUTE ON MBEAN 'restore' TO maker; GRANT CREATE, MODIFY ON {scope} TO maker""")
        cluster.tool('backup', '--name', 'b')
        cluster.execute(f'DROP {dropped}')
        maker = cluster.connect(('maker', 'a'))
        for statement in DATA.split(';')[dropped.startswith('TABLE'):2]:
            maker.execute(statement)

        def restore():
            return ask(cluster.nodes[0], 'POST /api/v1/backups/restore?name=b&table=ks.t&mode=merge', ('maker', 'a')).json
        assert 'had no SELECT on it' in restore()['error'] and not cluster.execute('SELECT * FROM ks.t')
        cluster.execute(f'GRANT SELECT, UNMASK ON {scope} TO maker')
        assert restore()['state'] == 'succeeded'
