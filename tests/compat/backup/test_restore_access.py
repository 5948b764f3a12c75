"""A restore gives nobody more access than the lost cluster, or this one, did."""
import contextlib
import re
import time

import pytest

from admin_client import PERMISSIONS, ROOT_LOGIN, ask
from backup_clusters import CONTINUOUS, moment, started
from rings import change_config
from role_client import RoleClient
from waiting import eventually

SECURED = PERMISSIONS + 'dynamic_data_masking_enabled: true\nauth_bcrypt_cost: 4\n'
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


def test_a_point_in_time_gives_no_grants_to_namesakes(tmp_path):
    def data(keyspace):
        return ';'.join(DATA.split(';')[:2]).replace('ks', keyspace).replace('keyspace', 'KEYSPACE')

    def resources(cluster):
        return {resource for _, _, resource, _ in cluster.execute('LIST ALL OF reader')}

    with started(1, tmp_path.as_uri(), SECURED + CONTINUOUS) as lost:
        lost.execute(f"""{DATA}; {data('again')}; {data('kept')}; GRANT SELECT ON KEYSPACE again TO reader;
            GRANT SELECT ON KEYSPACE kept TO reader; GRANT SELECT ON kept.t TO reader""")
        lost.tool('backup', '--name', 'b')
        lost.execute(f"""DROP TABLE ks.t; {DATA.split(';')[1]}; DROP KEYSPACE again; {data('again')};
            DROP TABLE kept.t; ALTER KEYSPACE kept WITH replication = {{'class': 'NetworkTopologyStrategy', 'datacenter1': 1}}""")
        at = lost.uploaded_moment(0)
        lost.execute('DROP TABLE ks.t; DROP KEYSPACE again')
        lost.tool('restore', '--at', at, '--table', 'ks.t')
        lost.tool('restore', '--at', at, '--keyspace', 'again')
        assert resources(lost) == {'<keyspace kept>'}
    with started(1, tmp_path.as_uri(), SECURED) as cluster:
        cluster.tool('restore', 'b', '--at', at)
        assert resources(cluster) == {'<keyspace kept>'}


def test_the_grants_of_a_backup_do_not_cover_later_rows(tmp_path):
    with started(1, tmp_path.as_uri(), SECURED + CONTINUOUS) as cluster:
        cluster.execute(DATA + """; GRANT UNMASK ON ks.t TO reader; GRANT EXECUTE ON MBEAN 'restore' TO reader;
            GRANT CREATE, MODIFY ON KEYSPACE ks TO reader""")
        cluster.tool('backup', '--name', 'b')
        cluster.execute("REVOKE ALL ON ks.t FROM reader; INSERT INTO ks.t (k, v) VALUES (2, 'later')")
        at = cluster.uploaded_moment(0).replace('+00:00', 'Z')
        cluster.execute('DROP TABLE ks.t')
        cluster.connect(('reader', 'a')).execute(DATA.split(';')[1])
        request = 'POST /api/v1/backups/restore?name=b&table=ks.t&as=copy'
        assert 'was dropped or replaced' in ask(cluster.nodes[0], f'{request}&at={at}', ('reader', 'a')).json['error']
        assert ask(cluster.nodes[0], request, ('reader', 'a')).json['state'] == 'succeeded'


def test_an_older_role_of_another_cluster_is_a_namesake(tmp_path):
    with started(1, tmp_path.as_uri(), SECURED) as cluster:
        cluster.execute('CREATE ROLE ops WITH SUPERUSER = true')
        with started(1, tmp_path.as_uri(), SECURED) as lost:
            lost.execute(DATA + '; CREATE ROLE ops; GRANT ops TO reader')
            lost.tool('backup', '--name', 'b')
        assert 'Left out: the membership of role reader in ops' in cluster.tool('restore', 'b')
        assert [row[0] for row in cluster.execute('LIST ROLES OF reader')] == ['reader']


OPERATOR = """CREATE ROLE op WITH PASSWORD = 'a' AND LOGIN = true; GRANT EXECUTE ON MBEAN 'restore' TO op;
    GRANT ALL ON ALL KEYSPACES TO op; CREATE ROLE maker WITH PASSWORD = 'a' AND LOGIN = true"""


def restore_as_operator(cluster, query):
    return ask(cluster.nodes[0], f'POST /api/v1/backups/restore?name=b&{query}', ('op', 'a')).json


@pytest.mark.parametrize('mode', ['merge', 'replace'])
def test_only_a_superuser_gives_rows_to_the_creator_of_a_namesake(tmp_path, mode):
    with started(1, tmp_path.as_uri(), SECURED) as cluster:
        cluster.execute(f'{DATA}; {OPERATOR}; GRANT CREATE ON KEYSPACE ks TO maker; GRANT CREATE ON KEYSPACE ks TO reader')
        cluster.tool('backup', '--name', 'b')
        for creator in 'reader', 'maker':
            cluster.execute('DROP TABLE ks.t')
            cluster.connect((creator, 'a')).execute(DATA.split(';')[1])
            job = restore_as_operator(cluster, f'table=ks.t&mode={mode}')
            assert (job['state'] == 'succeeded') == bool(cluster.execute('SELECT * FROM ks.t')) == (creator == 'reader')
            assert 'Roles that can read' not in str(job['lines'])
        assert 'role maker had no SELECT' in job['error']
        assert re.search('Roles that can read ks.t: .*maker', cluster.tool('restore', 'b', '--table', 'ks.t', f'--{mode}'))


def test_only_a_superuser_gives_rows_to_the_creator_of_a_namesake_keyspace(tmp_path):
    with started(1, tmp_path.as_uri(), SECURED) as cluster:
        cluster.execute(f'{DATA}; {OPERATOR}; GRANT CREATE ON ALL KEYSPACES TO maker')
        cluster.tool('backup', '--name', 'b')
        cluster.execute('DROP KEYSPACE ks; CREATE ROLE friend')
        for statement in *DATA.split(';')[:2], 'GRANT SELECT ON ks.t TO friend':
            cluster.connect(('maker', 'a')).execute(statement)
            assert 'role maker' in restore_as_operator(cluster, 'keyspace=ks')['error']
        cluster.execute('REVOKE ALL ON KEYSPACE ks FROM maker; REVOKE ALL ON ks.t FROM maker')
        assert restore_as_operator(cluster, 'keyspace=ks&dry_run=true')['state'] == 'succeeded'
        assert re.search('Roles that can read ks.t: .*friend', cluster.tool('restore', 'b', '--keyspace', 'ks'))


def test_a_replaced_namesake_role_loses_its_members(tmp_path):
    with started(1, tmp_path.as_uri(), SECURED) as cluster:
        cluster.execute(DATA + '; CREATE ROLE staff; GRANT SELECT ON ks.t TO staff')
        cluster.tool('backup', '--name', 'b')
        cluster.execute("""DROP ROLE reader; CREATE ROLE reader; CREATE ROLE guest; GRANT reader TO guest; GRANT staff TO guest;
            GRANT ALTER ON ROLE reader TO guest""")
        assert 'Role guest loses its membership in role reader' in cluster.tool('restore', 'b', '--replace')
        assert cluster.rows('SELECT * FROM system_auth.role_members') == [('staff', 'guest')]
        assert not cluster.execute('LIST ALL ON ROLE reader OF guest')


def test_a_dropped_default_role_stays_dropped(tmp_path):
    with started(1, tmp_path.as_uri(), SECURED) as cluster:
        cluster.execute(DATA + "; CREATE ROLE admin WITH PASSWORD = 'a' AND LOGIN = true AND SUPERUSER = true")
        cluster.tool('backup', '--name', 'b')
        log_in(cluster, ADMIN)
        cluster.execute('DROP ROLE cassandra; DROP ROLE reader')
        assert 'role reader can log in' in cluster.tool('restore', 'b', '--merge')
        assert cluster.rows('SELECT role FROM system_auth.roles') == [('admin',), ('reader',)]


def test_other_tables_weaken_no_mask(tmp_path):
    with started(1, tmp_path.as_uri(), SECURED) as cluster:
        cluster.execute(DATA + '; ALTER TABLE ks.t ALTER v MASKED WITH mask_inner(1, 1)')
        cluster.tool('backup', '--name', 'b')
        restore = 'restore', 'b', '--table', 'ks.t'
        cluster.tool(*restore, '--as', 'ks.copy')
        cluster.execute('TRUNCATE ks.copy; ALTER TABLE ks.copy ALTER v DROP MASKED')
        assert 'has no mask' in cluster.refusal(*restore, '--as', 'ks.copy')
        cluster.execute('DROP TABLE ks.t; CREATE TABLE ks.t (k int PRIMARY KEY, v text MASKED WITH mask_inner(9, 9))')
        cluster.execute('GRANT SELECT ON ks.t TO reader')
        assert 'Column v of ks.t gets the default mask' in cluster.tool(*restore, '--replace')
        assert cluster.connect(('reader', 'a')).execute('SELECT v FROM ks.t').one().v == '****'
        cluster.execute('DROP TABLE ks.t; CREATE TABLE ks.t (k int PRIMARY KEY, v text)')
        cluster.execute('ALTER TABLE ks.t ALTER v MASKED WITH mask_null()')
        assert 'keeps its mask' in cluster.tool(*restore, '--replace')


def test_what_a_replaced_table_loses(tmp_path):
    with started(1, tmp_path.as_uri(), SECURED + 'materialized_views_enabled: true\n') as cluster:
        cluster.execute(DATA)
        cluster.tool('backup', '--name', 'b')
        cluster.execute("""ALTER TABLE ks.t ADD ssn text MASKED WITH DEFAULT; CREATE MATERIALIZED VIEW ks.w AS SELECT * FROM ks.t
            WHERE k IS NOT NULL AND v IS NOT NULL PRIMARY KEY (v, k); GRANT SELECT ON ks.w TO reader""")
        assert 'loses column ssn with its mask' in cluster.tool('restore', 'b', '--table', 'ks.t', '--replace')
        assert [row[2] for row in cluster.execute('LIST ALL OF reader')] == ['<table ks.t>']


def test_a_keyspace_that_was_created_first_gets_its_grants(tmp_path):
    with started(1, tmp_path.as_uri(), SECURED) as lost:
        lost.execute(DATA + '; GRANT MODIFY ON KEYSPACE ks TO reader')
        lost.tool('backup', '--name', 'b')
    with started(1, tmp_path.as_uri(), SECURED) as cluster:
        cluster.execute(DATA.split(';')[0])
        assert 'Left out' not in cluster.tool('restore', 'b') and len(cluster.execute('LIST ALL OF reader')) == 2


def test_an_older_backup_leaves_no_default_login(tmp_path):
    with started(1, tmp_path.as_uri(), SECURED) as lost:
        lost.execute(DATA + "; CREATE ROLE admin WITH PASSWORD = 'a' AND LOGIN = true AND SUPERUSER = true")
        lost.tool('backup', '--name', 'older')
        lost.connect(ADMIN).execute('DROP ROLE cassandra')
        lost.tool('backup', '--name', 'newer')
    with started(1, tmp_path.as_uri(), SECURED) as cluster:
        cluster.tool('restore', 'older')
        for arguments in ('newer', '--replace'), ('older', '--merge'):
            cluster.tool('restore', *arguments)
            assert ask(cluster.nodes[0], 'GET /health', ROOT_LOGIN).status == 401


def access(cluster):
    return [cluster.rows(f'SELECT * FROM system_auth.{name}') for name in ('roles', 'role_members', 'identity_to_role')] + [
        [row for row in cluster.rows('SELECT * FROM system_auth.role_permissions') if row[0] != 'cassandra']]


def log_in(cluster, login):
    cluster.disconnect()
    cluster.login = login


@pytest.mark.parametrize('n', [1, pytest.param(3, marks=pytest.mark.backups)])
def test_a_point_in_time_has_its_roles(tmp_path, n):
    with started(n, tmp_path.as_uri(), SECURED + CONTINUOUS) as lost:
        lost.execute(DATA + """; CREATE ROLE system; CREATE ROLE team; CREATE ROLE again WITH SUPERUSER = true;
            GRANT team TO reader; GRANT team TO again; GRANT SELECT, MODIFY ON KEYSPACE ks TO team""")
        lost.tool('backup', '--name', 'b')
        lost.execute("CREATE ROLE admin WITH PASSWORD = 'a' AND LOGIN = true AND SUPERUSER = true")
        log_in(lost, ADMIN)
        lost.execute(f"""DROP ROLE cassandra; ALTER ROLE reader WITH PASSWORD = 'b'; REVOKE team FROM reader;
            GRANT system TO reader; REVOKE MODIFY ON KEYSPACE ks FROM team; DROP ROLE again; CREATE ROLE again;
            ADD IDENTITY 'spiffe://a/b' TO ROLE 'reader'; GRANT MODIFY ON ks.t TO team;
            DROP TABLE ks.t; {DATA.split(';')[1]}; GRANT SELECT ON ks.t TO again""")
        at, expected = lost.uploaded_moment(*range(n)), access(lost)
        lost.execute(f"DROP TABLE ks.t; {DATA.split(';')[1]}; GRANT ALL ON ks.t TO reader; CREATE ROLE late")
        lost.uploaded_moment(*range(n))
    with started(min(n, 2), tmp_path.as_uri(), SECURED) as cluster:
        assert 'Warning' not in cluster.tool('restore', 'b', '--at', at)
        assert ask(cluster.nodes[0], 'GET /health', ROOT_LOGIN).status == 401
        log_in(cluster, ADMIN)
        assert access(cluster) == expected


def test_a_later_grant_does_not_reach_an_earlier_table(tmp_path):
    with started(1, tmp_path.as_uri(), SECURED + CONTINUOUS) as lost:
        lost.execute(DATA)
        (first,), = lost.execute("SELECT id FROM system_schema.tables WHERE keyspace_name = 'ks'")
        lost.tool('backup', '--name', 'b')
        lost.execute(f"DROP TABLE ks.t; {DATA.split(';')[1]}; GRANT MODIFY ON ks.t TO reader")
        at = lost.uploaded_moment(0)
    with started(1, tmp_path.as_uri(), SECURED) as cluster:
        cluster.execute(';'.join(DATA.split(';')[:2]) + f' WITH ID = {first}')
        assert 'Left out: MODIFY on <table ks.t> for role reader' in cluster.tool('restore', 'b', '--at', at)
        assert not cluster.execute('LIST ALL OF reader')


@pytest.mark.parametrize('change, warning', [
    ("UPDATE system_auth.roles USING TIMESTAMP 5 SET is_superuser = true WHERE role = 'reader'", 'timestamps before the backup'),
    ("INSERT INTO system_auth.roles (role) VALUES ('gone') USING TIMESTAMP 5", 'timestamps before the backup'),
    ('TRUNCATE system_auth.identity_to_role', 'Repeat their later changes')], ids=['overwritten', 'deleted', 'truncated'])
def test_a_point_in_time_warns_of_unproven_roles(tmp_path, change, warning):
    """An old timestamp stands for a hint that arrives late."""
    with started(1, tmp_path.as_uri(), SECURED + CONTINUOUS) as cluster:
        cluster.execute(DATA + '; CREATE ROLE gone; DROP ROLE gone')
        time.sleep(1.1)  # the replay begins a second before the backup
        cluster.tool('backup', '--name', 'b')
        cluster.execute(change)
        expected = access(cluster)
        assert warning in cluster.tool('restore', '--at', cluster.uploaded_moment(0), '--replace')
        assert access(cluster) == expected


def test_a_change_before_the_backup_causes_no_warning(tmp_path):
    """One worker's segment with the GRANT is uploaded before the backup, and another's with the earlier REVOKE after it."""
    settings = 'backup_continuous: true\nbackup_continuous_interval: 60s\ncommitlog_segment_size: 1MiB\nworker_threads: 8\n'
    with started(1, tmp_path.as_uri(), SECURED + settings) as cluster, contextlib.ExitStack() as clients:
        cluster.execute(DATA)
        first, second = (clients.enter_context(RoleClient(cluster.nodes[0], *ROOT_LOGIN)) for _ in range(2))
        eventually(lambda: cluster.status()['log_until_ms'])
        uploaded = set(tmp_path.glob('log/*/0*'))
        first.execute('REVOKE SELECT ON ks.t FROM reader')
        second.execute('GRANT SELECT ON ks.t TO reader')
        for _ in range(4):
            second.execute(f"INSERT INTO ks.t (k, v) VALUES (2, '{300_000 * 'x'}')")
        eventually(lambda: set(tmp_path.glob('log/*/0*')) > uploaded)
        cluster.tool('backup', '--name', 'b')
        expected = access(cluster)
        assert 'Warning' not in cluster.tool('restore', '--at', moment(), '--replace')
        assert access(cluster) == expected


@pytest.mark.backups
@pytest.mark.parametrize('factor', [1, 3])
def test_the_roles_advance_as_far_as_the_logs_of_their_replicas(tmp_path, factor):
    with started(3, tmp_path.as_uri(), SECURED + CONTINUOUS) as lost:
        lost.execute(f"ALTER KEYSPACE system_auth WITH replication = {{'class': 'SimpleStrategy', 'replication_factor': {factor}}}")
        lost.execute(DATA.replace(': 1}', ': 3}'))
        lost.tool('backup', '--name', 'first')
        lost.tool('restore', 'first', '--keyspace', 'ks', '--as', 'copy')  # waits for the change of replication
        lost.tool('backup', '--name', 'b')
        lost.execute('CREATE ROLE early; CREATE TABLE ks.u (k int PRIMARY KEY); GRANT SELECT ON ks.u TO reader')
        lost.uploaded_moment(0, 1, 2)
        change_config(lost.nodes[2], 'backup_continuous: true', 'backup_continuous: false')
        lost.restart(2)
        lost.execute(f"""CREATE ROLE late; DROP TABLE ks.t; {DATA.split(';')[1]};
            DROP TABLE ks.u; CREATE TABLE ks.u (k int PRIMARY KEY)""")
        at = lost.uploaded_moment(0, 1)
    with started(1, tmp_path.as_uri(), SECURED) as cluster:
        assert ('Repeat their later changes' in cluster.tool('restore', 'b', '--at', at)) == (factor == 1)
        roles = {row[0] for row in cluster.execute('LIST ROLES')}
        assert 'early' in roles and ('late' in roles) == (factor == 3) and not cluster.execute('LIST ALL OF reader')


def test_a_keyspace_of_a_restored_cluster_can_advance_to_a_later_time(tmp_path):
    with started(1, tmp_path.as_uri(), SECURED + CONTINUOUS) as lost:
        lost.execute(DATA + '; CREATE ROLE team; GRANT ALL ON ks.t TO team; GRANT ALL ON ks.t TO reader')
        lost.tool('backup', '--name', 'b')
        earlier = lost.uploaded_moment(0)
        lost.execute('INSERT INTO ks.t (k) VALUES (2)')
        later = lost.uploaded_moment(0)
    with started(1, tmp_path.as_uri(), SECURED + CONTINUOUS) as cluster:
        cluster.tool('restore', 'b', '--at', earlier)
        cluster.tool('restore', 'b', '--at', later, '--keyspace', 'ks', '--replace')
        assert sorted(cluster.connect(('reader', 'a')).execute('SELECT k FROM ks.t')) == [(1,), (2,)]


def test_a_restore_warns_that_no_authorizer_protects_its_rows(tmp_path):
    with started(1, tmp_path.as_uri(), SECURED) as lost:
        lost.execute(DATA)
        lost.tool('backup', '--name', 'b')
    with started(1, tmp_path.as_uri()) as cluster:
        for options in ['--table', 'ks.t', '--dry-run'], []:
            assert cluster.tool('restore', 'b', *options).count('grants and masks have no effect') == 1


def test_a_merge_reports_an_index_that_another_has_replaced(tmp_path):
    with started(1, tmp_path.as_uri(), SECURED) as cluster:
        cluster.execute(DATA + '; ALTER TABLE ks.t ADD (a int, b int); CREATE INDEX by_a ON ks.t (a)')
        cluster.tool('backup', '--name', 'b')
        merge = 'restore', 'b', '--table', 'ks.t', '--merge'
        assert 'Left out: the indexes' not in cluster.tool(*merge)
        cluster.execute('DROP INDEX ks.by_a; CREATE INDEX by_b ON ks.t (b)')
        assert 'Left out: the indexes' in cluster.tool(*merge)


def test_a_merge_reports_a_view_whose_name_belongs_to_another_table(tmp_path):
    with started(1, tmp_path.as_uri(), 'materialized_views_enabled: true\n') as cluster:
        cluster.execute("""CREATE KEYSPACE viewed WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1};
            CREATE TABLE viewed.t (k int PRIMARY KEY, v int); CREATE TABLE viewed.other (k int PRIMARY KEY, v int);
            CREATE MATERIALIZED VIEW viewed.by_v AS SELECT * FROM viewed.t WHERE k IS NOT NULL AND v IS NOT NULL
            PRIMARY KEY (v, k)""")
        cluster.tool('backup', '--name', 'b')
        merge = 'restore', 'b', '--table', 'viewed.t', '--merge'
        assert 'Left out: the indexes' not in cluster.tool(*merge)
        assert 'Left out: the indexes' in cluster.tool(*merge, '--as', 'viewed.other')
