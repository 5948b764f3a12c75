"""A restore is made of ordinary statements, with their permissions and checks."""
import itertools
import re

import pytest

import thrift_client
from admin_client import PERMISSIONS, ROOT_LOGIN, ask
from audit_files import ENABLED, entries_of
from backup_clusters import failing_load, started
from waiting import eventually

SETTINGS = PERMISSIONS + ENABLED + 'dynamic_data_masking_enabled: true\nauth_bcrypt_cost: 4\nauto_snapshot: false\n'
ONE = "WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}"
HIDE = "CREATE OR REPLACE FUNCTION {}.hide(x text) CALLED ON NULL INPUT RETURNS {} LANGUAGE java AS 'return {};'"
numbers = itertools.count()


@pytest.fixture(scope='module')
def node(tmp_path_factory):
    with started(1, tmp_path_factory.mktemp('backups').as_uri(), SETTINGS) as cluster:
        yield cluster


@pytest.fixture
def cluster(node):
    """With the keyspaces `shop` and `mine`, and the roles `app` and `op`. `op` may restore and owns `mine`."""
    for keyspace in node.keyspaces():
        node.execute(f'DROP KEYSPACE "{keyspace}"')
    for role, in node.rows('SELECT role FROM system_auth.roles'):
        if role != 'cassandra':
            node.session.execute('DROP ROLE %s', [role])
    node.execute(f'''CREATE KEYSPACE shop {ONE}; CREATE KEYSPACE mine {ONE}; CREATE ROLE app;
        CREATE ROLE op WITH PASSWORD = 'a' AND LOGIN = true; GRANT EXECUTE ON MBEAN 'restore' TO op;
        GRANT ALL ON KEYSPACE mine TO op; GRANT CREATE, MODIFY ON KEYSPACE shop TO op''')
    return node


def backup(cluster):
    cluster.last = f'b{next(numbers)}'
    cluster.tool('backup', '--name', cluster.last)


def restore(cluster, query='', login=('op', 'a')):
    """The error of a restore of the last backup, or else its lines."""
    job = ask(cluster.nodes[0], f'POST /api/v1/backups/restore?name={cluster.last}&{query}', login).json
    return job['error'] or '\n'.join(job['lines'])


def schema(cluster):
    return cluster.execute('DESCRIBE SCHEMA WITH INTERNALS')


def grants(cluster, role):
    return {(resource, permission) for _, _, resource, permission in cluster.execute(f'LIST ALL OF {role}')}


def auth(cluster):
    return {table: cluster.rows(f'SELECT * FROM system_auth.{table}') for table in (
        'roles', 'role_members', 'role_permissions', 'resource_role_permissons_index', 'identity_to_role')}


# ---- types and functions ----

@pytest.mark.parametrize('fields', ['city text, street text, zip int', 'city text, street text', 'street int', 'city text'])
def test_a_type_that_differs_is_refused(cluster, fields):
    cluster.execute(f'''CREATE TYPE shop.addr (street text, city text); CREATE TYPE mine.addr ({fields});
        CREATE TABLE mine.z (k int PRIMARY KEY, a list<frozen<addr>>)''')
    backup(cluster)
    before = schema(cluster)
    for options in 'dry_run=true', 'mode=replace':
        assert re.search('type shop.addr has other fields.*Nothing was changed',
                         restore(cluster, f'table=mine.z&as=shop.z&{options}', ROOT_LOGIN))
    assert schema(cluster) == before


def test_a_type_gains_fields_only_with_alter(cluster):
    cluster.execute('''CREATE TYPE shop.addr (road text); CREATE TYPE mine.addr (street text, zip int);
        CREATE TABLE mine.z (k int PRIMARY KEY, a addr); INSERT INTO mine.z (k, a) VALUES (1, {street: 'Main', zip: 7})''')
    backup(cluster)
    assert re.search('no ALTER permission.*ALTER TYPE shop.addr ADD zip int.*Nothing was changed',
                     restore(cluster, 'table=mine.z&as=shop.z'))
    cluster.execute('GRANT ALTER ON KEYSPACE shop TO op')
    assert 'is complete' in restore(cluster, 'table=mine.z&as=shop.z')
    assert cluster.execute('SELECT a.road, a.zip FROM shop.z') == [('Main', 7)]


def test_a_mask_function_is_replaced_only_with_its_permissions(cluster):
    cluster.session.execute(HIDE.format('shop', 'text', '"hidden"'))
    cluster.session.execute(HIDE.format('mine', 'text', 'x'))
    cluster.execute('''CREATE TABLE shop.cards (k int PRIMARY KEY, v text MASKED WITH shop.hide());
        INSERT INTO shop.cards (k, v) VALUES (1, 'secret'); GRANT SELECT, DROP ON KEYSPACE shop TO op''')
    backup(cluster)
    session = cluster.connect(('op', 'a'))
    assert 'hide(text) differs' in restore(cluster, 'keyspace=mine&as=shop')
    for resource, grant in ('function shop.hide', 'FUNCTION shop.hide(text)'), ('table shop.cards', 'shop.cards'):
        assert f'no ALTER permission on <{resource}' in restore(cluster, 'keyspace=mine&as=shop&mode=replace')
        assert session.execute('SELECT v FROM shop.cards').one().v == 'hidden'
        cluster.execute(f'GRANT ALTER ON {grant} TO op')
    assert 'is complete' in restore(cluster, 'keyspace=mine&as=shop&mode=replace')
    assert session.execute('SELECT v FROM shop.cards').one().v == 'secret'


def test_a_mask_needs_a_function_of_its_type(cluster):
    cluster.session.execute(HIDE.format('shop', 'text', '"hidden"'))
    cluster.execute('CREATE TABLE shop.cards (k int PRIMARY KEY, v text MASKED WITH shop.hide())')
    backup(cluster)
    cluster.execute('DROP TABLE shop.cards; DROP FUNCTION shop.hide')
    cluster.session.execute(HIDE.format('shop', 'int', '1'))
    assert 'masked by function hide' in restore(cluster, 'table=shop.cards', ROOT_LOGIN)
    assert 'is complete' in restore(cluster, 'keyspace=shop&mode=replace', ROOT_LOGIN)


def test_the_creator_of_a_keyspace_may_fill_it(cluster):
    cluster.session.execute(HIDE.format('mine', 'text', 'x'))
    cluster.execute("CREATE AGGREGATE mine.same() SFUNC hide STYPE text INITCOND 'it''s'")
    backup(cluster)
    assert 'no CREATE permission on <all functions in shop>' in restore(cluster, 'keyspace=mine&as=shop')
    cluster.execute('GRANT CREATE, MODIFY ON ALL KEYSPACES TO op')
    assert 'is complete' in restore(cluster, 'keyspace=mine&as=fresh')
    assert {('<keyspace fresh>', 'DROP'), ('<function fresh.same()>', 'EXECUTE')} <= grants(cluster, 'op')


def test_an_aggregate_that_is_no_longer_valid_blocks_no_rows(cluster):
    cluster.execute('CREATE TYPE shop.u (a int); CREATE TABLE shop.t (k int PRIMARY KEY); INSERT INTO shop.t (k) VALUES (1)')
    cluster.session.execute("CREATE FUNCTION shop.f(x u) CALLED ON NULL INPUT RETURNS u LANGUAGE java AS 'return x;'")
    cluster.execute('CREATE AGGREGATE shop.g() SFUNC f STYPE u INITCOND {a: 1}; ALTER TYPE shop.u RENAME a TO b')
    backup(cluster)
    assert 'Left out: CREATE AGGREGATE copy.g()' in restore(cluster, 'keyspace=shop&as=copy', ROOT_LOGIN)
    assert cluster.execute('SELECT k FROM copy.t') == [(1,)]


# ---- tables ----

TABLE = '''CREATE TABLE shop.t (k int PRIMARY KEY, v int, gone int) WITH transactional_mode = 'full'; ALTER TABLE shop.t DROP gone;
    CREATE TABLE shop.u (k int, c int, v int, PRIMARY KEY (k, c)); CREATE INDEX ON shop.u (v);
    INSERT INTO shop.u (k, c, v) VALUES (1, 1, 2); CREATE MATERIALIZED VIEW shop.by_v AS SELECT * FROM shop.u
        WHERE k IS NOT NULL AND c > 0 AND v IS NOT NULL PRIMARY KEY (v, k, c); ALTER TABLE shop.u ADD s int static;
    GRANT SELECT, UNMASK ON KEYSPACE shop TO op'''


def test_replace_keeps_the_present_grants_and_is_audited(cluster):
    cluster.execute(f'{TABLE}; GRANT MODIFY ON shop.u TO app; GRANT DROP ON KEYSPACE shop TO op')
    backup(cluster)
    cluster.execute('REVOKE MODIFY ON shop.u FROM app; GRANT SELECT ON shop.u TO app')
    assert 'is complete' in restore(cluster, 'keyspace=shop&mode=replace')
    assert grants(cluster, 'app') == {('<table shop.u>', 'SELECT')}
    assert cluster.execute('SELECT k FROM shop.by_v') == cluster.execute('SELECT k FROM shop.u WHERE v = 2') == [(1,)]
    expected = {('DROP_TABLE', 't'), ('CREATE_TABLE', 't'), ('DROP_VIEW', 'by_v'), ('CREATE_VIEW', 'by_v')}
    eventually(lambda: expected <= {(e['type'], e.get('scope')) for e in entries_of(cluster.nodes[0]) if e['user'] == 'op'})


def test_a_dry_run_prints_the_plan_and_changes_nothing(cluster):
    cluster.execute(f'{TABLE}; GRANT SELECT ON shop.t TO app')
    backup(cluster)
    cluster.execute("DROP TABLE shop.t; DROP ROLE op; CREATE TABLE shop.t (k int PRIMARY KEY, v int)")
    before = schema(cluster), auth(cluster)
    plan = cluster.tool('restore', cluster.last, '--replace', '--dry-run')
    for line in ('DROP MATERIALIZED VIEW shop.by_v;', 'DROP TABLE shop.t;', 'Load the rows of shop.u into shop.u',
                 "CREATE TABLE shop.t ( k int PRIMARY KEY, v int ) WITH transactional_mode = 'full'", "CREATE ROLE 'op'",
                 "GRANT SELECT ON TABLE shop.t TO 'app';"):
        assert f'\n{line}' in f'\n{plan}'
    assert '$2a$' not in plan and 'is complete' not in plan
    plan = cluster.tool('restore', cluster.last, '--merge', '--dry-run')
    assert 'shop.u can revive deleted rows' in plan and 'ALTER TABLE shop.t DROP IF EXISTS (gone);' in plan
    assert 'already has rows' in cluster.refusal('restore', cluster.last, '--dry-run')
    assert (schema(cluster), auth(cluster)) == before
    cluster.tool('restore', cluster.last, '--merge')
    assert cluster.rows('SELECT column_name FROM system_schema.dropped_columns') == [('gone',)]


@pytest.mark.parametrize('guardrail, on, off', [
    ('tables_threshold', ['4', '4'], ['-1', '-1']), ('secondary_indexes_enabled', ['false'], ['true'])])
def test_guardrails_count_the_whole_plan(cluster, guardrail, on, off):
    cluster.execute(TABLE)
    backup(cluster)
    before = schema(cluster)
    cluster.tool('setguardrailsconfig', guardrail, *on)
    try:
        assert re.search('Guardrail.*Nothing was changed', restore(cluster, 'keyspace=shop&as=mine'))
        assert schema(cluster) == before
        assert 'is complete' in restore(cluster, 'keyspace=shop&as=mine', ROOT_LOGIN)
    finally:
        cluster.tool('setguardrailsconfig', guardrail, *off)


def test_column_families_of_thrift_keep_their_definitions(cluster):
    _, t = thrift_client.generated()
    one = (1).to_bytes(8, 'big')
    indexed = t.ColumnDef(one, 'UTF8Type', t.IndexType.KEYS)
    families = {'longs': dict(comparator_type='LongType', column_metadata=[indexed], read_repair_chance=0.5),
                'supers': dict(column_type='Super', column_metadata=[t.ColumnDef(one, 'UTF8Type')]),
                'dynamic': dict(comparator_type='DynamicCompositeType(a=>UTF8Type)'),
                'parts': dict(comparator_type='CompositeType(LongType, UTF8Type)', key_validation_class='UTF8Type'),
                'binary': dict(column_metadata=[t.ColumnDef(b'\0\xff"', 'UTF8Type', t.IndexType.KEYS)])}
    with thrift_client.connected(cluster.nodes[0]) as client:
        client.login(t.AuthenticationRequest({'username': 'cassandra', 'password': 'cassandra'}))
        client.set_keyspace('shop')
        for name, options in families.items():
            client.system_add_column_family(t.CfDef('shop', name, **options))
        for parent in t.ColumnParent('longs'), t.ColumnParent('supers', b's'):
            client.insert(b'k', parent, t.Column(one, b'value', 1), t.ConsistencyLevel.ONE)

        def state():
            keys = t.KeyRange(b'', b'', count=9)
            everything = t.SlicePredicate(slice_range=t.SliceRange(b'', b'', False, 9))
            return (re.sub(r'id=\d+', '', repr(client.describe_keyspace('shop'))),
                    cluster.rows("SELECT table_name, flags, extensions FROM system_schema.tables WHERE keyspace_name = 'shop'"),
                    [client.get_range_slices(t.ColumnParent(name), everything, keys, t.ConsistencyLevel.ONE) for name in families])
        before = state()
        backup(cluster)
        cluster.execute('DROP KEYSPACE shop')
        assert 'is complete' in restore(cluster, 'keyspace=shop', ROOT_LOGIN)
        assert state() == before


# ---- grants and roles ----

def test_what_was_dropped_gets_its_grants_back(cluster):
    cluster.execute(f'{TABLE}; CREATE ROLE gone; GRANT SELECT ON shop.u TO gone; GRANT MODIFY ON shop.u TO app; '
                    'GRANT SELECT ON KEYSPACE shop TO app; GRANT SELECT ON KEYSPACE mine TO app')
    backup(cluster)
    cluster.execute('REVOKE SELECT ON KEYSPACE mine FROM app; DROP ROLE gone')
    before = grants(cluster, 'app')
    cluster.execute('DROP MATERIALIZED VIEW shop.by_v; DROP TABLE shop.u')
    assert 'Left out: SELECT on <table shop.u> for role gone' in restore(cluster, 'table=shop.u')
    assert 'is complete' in restore(cluster, 'table=shop.u&as=shop.copy') and grants(cluster, 'app') == before
    for query in 'keyspace=shop', '':
        cluster.execute('DROP KEYSPACE shop')
        assert 'is complete' in restore(cluster, query, ROOT_LOGIN) and grants(cluster, 'app') == before


def test_a_resumed_restore_completes_its_tables(cluster):
    """The statements take away what an earlier interruption would not have reached."""
    cluster.execute(f'{TABLE}; GRANT MODIFY ON shop.u TO app')
    backup(cluster)
    cluster.execute('DROP KEYSPACE shop')
    with failing_load(cluster, 'shop'):
        assert 'again to resume' in restore(cluster, 'keyspace=shop', ROOT_LOGIN)
    cluster.execute('DROP INDEX shop.u_v_idx; DROP MATERIALIZED VIEW shop.by_v; REVOKE MODIFY ON shop.u FROM app')
    assert 'Resuming' in restore(cluster, 'keyspace=shop', ROOT_LOGIN)
    assert cluster.execute('SELECT k FROM shop.by_v') == cluster.execute('SELECT k FROM shop.u WHERE v = 2') == [(1,)]
    assert grants(cluster, 'app') == {('<table shop.u>', 'MODIFY')}


def test_a_resumed_replacement_revives_no_grant(cluster):
    """The second run cannot tell whether the first has dropped a table, and kept its present grants."""
    cluster.execute(f'{TABLE}; GRANT SELECT ON shop.t TO app; GRANT SELECT ON shop.u TO app')
    backup(cluster)
    cluster.execute('REVOKE SELECT ON shop.t FROM app; REVOKE SELECT ON shop.u FROM app; DROP KEYSPACE shop')
    with failing_load(cluster, 'shop'):
        assert 'again to resume' in restore(cluster, 'keyspace=shop&mode=replace', ROOT_LOGIN)
    cluster.execute('DROP TABLE shop.t')
    output = restore(cluster, 'keyspace=shop&mode=replace', ROOT_LOGIN)
    assert 'Resuming' in output and "\nGRANT SELECT ON TABLE shop.t TO 'app';" in output and not grants(cluster, 'app')


def test_the_printed_statements_grant_all_that_is_left_out(cluster):
    cluster.session.execute(HIDE.format('shop', 'text', 'x').replace('hide', '"Hide"'))
    cluster.execute('''CREATE TABLE shop."select" (k int PRIMARY KEY); CREATE ROLE "it's"; GRANT app TO "it's";
        GRANT SELECT, UNMASK ON shop."select" TO "it's"; GRANT MODIFY ON ALL TABLES IN KEYSPACE shop TO "it's";
        GRANT EXECUTE ON FUNCTION shop."Hide"(text) TO "it's"; GRANT DROP ON ALL FUNCTIONS IN KEYSPACE shop TO "it's";
        GRANT ALTER ON KEYSPACE mine TO "it's"; GRANT CREATE ON ALL KEYSPACES TO "it's"; GRANT ALTER ON ROLE op TO "it's";
        GRANT DESCRIBE ON ALL ROLES TO "it's"; GRANT EXECUTE ON MBEAN 'backup' TO "it's"; GRANT SELECT ON ALL MBEANS TO "it's";
        GRANT ALTER ON ALL FUNCTIONS TO "it's"; ADD IDENTITY 'spiffe://a' TO ROLE "it's"''')
    backup(cluster)
    saved = auth(cluster)
    cluster.execute('''DROP ROLE "it's"; CREATE ROLE "it's"''')
    output = restore(cluster, 'mode=merge', ROOT_LOGIN)
    assert not grants(cluster, '''"it's"''')
    for statement in re.findall('(?m)^.*;$', output):
        cluster.session.execute(statement)
    assert auth(cluster) == saved


def test_a_later_restore_ends_an_interrupted_one(cluster):
    cluster.execute(TABLE)
    backup(cluster)
    cluster.execute('DROP KEYSPACE shop')
    with failing_load(cluster, 'shop'):
        assert 'again to resume' in restore(cluster, 'keyspace=shop', ROOT_LOGIN)
    assert 'is complete' in restore(cluster, 'table=shop.u&mode=replace', ROOT_LOGIN)
    cluster.execute('TRUNCATE shop.u; INSERT INTO shop.u (k, c) VALUES (7, 7)')
    assert 'existing data would be changed' in restore(cluster, 'keyspace=shop', ROOT_LOGIN)
    assert cluster.execute('SELECT k FROM shop.u') == [(7,)]


def test_an_interrupted_restore_is_not_resumed_into_other_tables(cluster):
    cluster.execute(TABLE)
    backup(cluster)
    cluster.execute('DROP KEYSPACE shop')
    with failing_load(cluster, 'shop'):
        assert 'again to resume' in restore(cluster, 'keyspace=shop', ROOT_LOGIN)
    cluster.execute(f"""DROP KEYSPACE shop; CREATE KEYSPACE shop {ONE};
        CREATE TABLE shop.u (k int, c int, v int, s int static, PRIMARY KEY (k, c)); INSERT INTO shop.u (k, c) VALUES (7, 7)""")
    assert 'existing data would be changed' in restore(cluster, 'keyspace=shop', ROOT_LOGIN)
    assert cluster.execute('SELECT k FROM shop.u') == [(7,)]


@pytest.mark.parametrize('old, new', [(" WITH PASSWORD = 'old'", " WITH PASSWORD = 'new'"), ('', '')])
def test_a_new_role_gets_no_grants_of_its_namesake(cluster, old, new):
    cluster.execute(f'CREATE TABLE shop.t (k int PRIMARY KEY); CREATE ROLE clerk{old}; GRANT SELECT, UNMASK ON shop.t TO clerk')
    backup(cluster)
    cluster.execute(f'DROP TABLE shop.t; DROP ROLE clerk; CREATE ROLE clerk{new}; GRANT clerk TO op')
    cluster.connect(('op', 'a')).execute('CREATE TABLE shop.t (k int PRIMARY KEY)')
    assert 'had no SELECT on it' in restore(cluster, 'table=shop.t&as=mine.t')
    cluster.execute('DROP TABLE shop.t')
    assert 'another role of that name' in restore(cluster, 'table=shop.t', ROOT_LOGIN) and not grants(cluster, 'clerk')


@pytest.mark.parametrize('is_interrupted', [False, True])
def test_a_restored_role_gets_nothing_on_namesakes(cluster, is_interrupted):
    def create(keyspace):
        cluster.execute(f'CREATE KEYSPACE IF NOT EXISTS {keyspace} {ONE}; CREATE TABLE {keyspace}.t (k int PRIMARY KEY)')
        cluster.session.execute(HIDE.format(keyspace, 'text', 'x'))

    cluster.execute('CREATE ROLE ops; CREATE ROLE eve; GRANT ops TO eve; GRANT app TO eve; GRANT ALTER ON ROLE ops TO eve')
    for name in 'shop', 'mine', 'gone':
        create(name)
        cluster.execute(f"""GRANT SELECT ON KEYSPACE {name} TO eve; GRANT SELECT ON {name}.t TO eve;
            GRANT MODIFY ON ALL TABLES IN KEYSPACE {name} TO eve; GRANT EXECUTE ON FUNCTION {name}.hide(text) TO eve""")
    cluster.execute('INSERT INTO gone.t (k) VALUES (1)')
    backup(cluster)
    kept = {grant for grant in grants(cluster, 'eve') if not re.search('shop|ops', grant[0])}
    cluster.execute('DROP ROLE eve; DROP ROLE ops; DROP KEYSPACE shop; DROP KEYSPACE gone; CREATE ROLE ops WITH SUPERUSER = true')
    create('shop')
    if is_interrupted:
        with failing_load(cluster, 'gone'):
            assert 'again to resume' in restore(cluster, 'mode=merge', ROOT_LOGIN)
    output = restore(cluster, 'mode=merge', ROOT_LOGIN)
    assert 'Left out: the membership of role eve in ops' in output and 'Left out: SELECT on <table shop.t>' in output
    assert grants(cluster, 'eve') == kept and {row[0] for row in cluster.execute('LIST ROLES OF eve')} == {'eve', 'app'}


def test_merge_leaves_a_role_alone_and_replace_makes_it_the_backups(cluster):
    cluster.session.execute(HIDE.format('shop', 'text', 'x'))
    cluster.execute('''CREATE ROLE "it's"; CREATE ROLE later; GRANT "it's" TO op; GRANT app TO op; GRANT "it's" TO app;
        GRANT SELECT ON KEYSPACE shop TO app; GRANT EXECUTE ON FUNCTION shop.hide(text) TO app; GRANT ALTER ON ROLE "it's" TO app;
        GRANT SELECT ON system_views.clients TO app; ADD IDENTITY 'spiffe://a' TO ROLE app; DROP ROLE later''')
    backup(cluster)
    saved = auth(cluster)
    cluster.execute('''REVOKE "it's" FROM op; REVOKE "it's" FROM app; GRANT op TO "it's"; REVOKE ALL ON KEYSPACE shop FROM app;
        GRANT MODIFY ON ALL KEYSPACES TO app; REVOKE EXECUTE ON FUNCTION shop.hide(text) FROM app; DROP IDENTITY 'spiffe://a';
        REVOKE ALTER ON ROLE "it's" FROM app; REVOKE SELECT ON system_views.clients FROM app; ADD IDENTITY 'spiffe://a' TO ROLE op;
        ALTER ROLE app WITH PASSWORD = 'new' AND LOGIN = true; ALTER ROLE op WITH SUPERUSER = true''')
    changed = auth(cluster)
    assert 'is complete' in restore(cluster, 'mode=merge') and auth(cluster) == changed
    output = restore(cluster, 'mode=replace')  # by `op`, which it demotes
    assert 'is complete' in output and 'Left out' not in output and auth(cluster) == saved


def test_a_restore_names_the_identities_that_return(cluster):
    cluster.execute('''CREATE ROLE ann WITH LOGIN = true; CREATE ROLE bob WITH LOGIN = true; CREATE ROLE cy WITH LOGIN = true;
        ADD IDENTITY 'ldap:ann' TO ROLE ann; ADD IDENTITY 'cn:kept' TO ROLE bob; ADD IDENTITY 'cn:dropped' TO ROLE bob''')
    backup(cluster)
    saved = auth(cluster)
    cluster.execute("DROP ROLE ann; DROP IDENTITY 'cn:dropped'; ALTER ROLE cy WITH PASSWORD = 'a'")
    output = restore(cluster, 'mode=replace', ROOT_LOGIN)
    assert set(re.findall('Warning: the identity (.*) is bound to role (.*) again', output)) == {
        ('ldap:ann', 'ann'), ('cn:dropped', 'bob')}
    assert 'Warning: role ann can log in with its identities again' in output and 'Role cy loses its password' in output
    assert "backup's password" not in output and auth(cluster) == saved


def test_an_identity_stays_with_a_role_that_the_restore_leaves_alone(cluster):
    cluster.execute("CREATE ROLE ann WITH LOGIN = true; ADD IDENTITY 'ldap:ann' TO ROLE ann")
    backup(cluster)
    cluster.execute("DROP ROLE ann; CREATE ROLE later; ADD IDENTITY 'ldap:ann' TO ROLE later")
    output = restore(cluster, 'mode=replace', ROOT_LOGIN)
    assert 'is complete' in output and 'is bound to role ann again' not in output
    assert 'ldap:ann already exists' in output
    assert cluster.execute('SELECT identity, role FROM system_auth.identity_to_role') == [('ldap:ann', 'later')]


def test_a_role_that_a_restore_left_unfinished_is_completed(cluster):
    backup(cluster)
    before = grants(cluster, 'op')
    cluster.execute('''DROP ROLE op; INSERT INTO system_auth.roles (role, can_login, is_superuser, salted_hash)
        VALUES ('op', false, false, 'unfinished restore'); GRANT CREATE ON KEYSPACE shop TO op''')
    assert 'Restored 1 role\n' in restore(cluster, '', ROOT_LOGIN) and grants(cluster, 'op') == before
    assert 'is complete' in restore(cluster, 'keyspace=mine')


@pytest.mark.backups
def test_system_auth_gets_its_replication(tmp_path):
    replication = "SELECT replication FROM system_schema.keyspaces WHERE keyspace_name = 'system_auth'"
    with started(1, tmp_path.as_uri(), SETTINGS + 'network_authorizer: CassandraNetworkAuthorizer\n', 'east') as source:
        source.execute("""CREATE ROLE app WITH PASSWORD = 'a' AND LOGIN = true AND ACCESS TO DATACENTERS {'east'};
            GRANT SELECT ON ALL KEYSPACES TO app""")
        source.tool('updatecidrgroup', 'office', '10.0.0.0/8')
        source.execute("ALTER ROLE app WITH ACCESS FROM CIDRS {'office'}")
        queries = [f'SELECT * FROM system_auth.{table}' for table in (
            'roles', 'role_permissions', 'network_permissions', 'cidr_groups', 'cidr_permissions')]
        saved = [source.rows(query) for query in queries]
        source.execute("ALTER KEYSPACE system_auth WITH replication = {'class': 'NetworkTopologyStrategy', 'east': 3}")
        source.tool('backup', '--name', 'b')
    with started(2, tmp_path.as_uri(), datacenter='west') as target:  # without an authenticator
        target.tool('restore', 'b')
        assert target.execute(replication)[0][0]['west'] == '2'
        assert [target.rows(query) for query in queries] == saved
        eventually(lambda: len(target.tool('getendpoints', 'system_auth', 'roles', 'app').split()) == 2)


# ---- masks ----

CARDS = """CREATE TABLE shop.cards (k int, c text, v text {}, PRIMARY KEY (k, c)); GRANT SELECT ON KEYSPACE shop TO op;
    INSERT INTO shop.cards (k, c, v) VALUES (1, 'secret', 'secret')"""
MASK = 'ALTER TABLE shop.{} ALTER {} MASKED WITH DEFAULT'.format


def seen(cluster, table='cards'):
    return tuple(cluster.connect(('op', 'a')).execute(f'SELECT c, v FROM shop.{table}').one())


@pytest.mark.parametrize('saved', ['', 'MASKED WITH mask_inner(4, 1)'])
@pytest.mark.parametrize('query, table', [('mode=replace', 'cards'), ('as=copy', 'copy')])
def test_a_restored_table_gets_the_present_masks(cluster, saved, query, table):
    cluster.execute(CARDS.format(saved))
    backup(cluster)
    cluster.execute(f"{MASK('cards', 'c')}; {MASK('cards', 'v')}; ALTER TABLE shop.cards RENAME c TO renamed")
    assert restore(cluster, f'table=shop.cards&{query}', ROOT_LOGIN).count('keeps its mask') == 2
    assert seen(cluster, table) == ('****', '****')


def test_two_present_masks_must_agree(cluster):
    cluster.execute(CARDS.format('MASKED WITH mask_inner(4, 1)'))
    backup(cluster)
    assert 'is complete' in restore(cluster, 'table=shop.cards&as=copy', ROOT_LOGIN)
    cluster.execute(MASK('cards', 'v'))
    assert 'different masks' in restore(cluster, 'table=shop.cards&as=copy&mode=replace', ROOT_LOGIN)
    cluster.execute(MASK('copy', 'v'))
    assert 'is complete' in restore(cluster, 'table=shop.cards&as=copy&mode=replace', ROOT_LOGIN)


def test_masked_values_are_not_loaded_into_an_unmasked_column(cluster):
    cluster.execute(CARDS.format('MASKED WITH DEFAULT'))
    backup(cluster)
    cluster.execute('ALTER TABLE shop.cards ALTER v DROP MASKED')
    assert 'is complete' in restore(cluster, 'table=shop.cards&mode=merge', ROOT_LOGIN)
    cluster.execute('DROP TABLE shop.cards; ' + CARDS.format('').split(';')[0])
    assert re.search('has no mask.*Nothing was changed', restore(cluster, 'table=shop.cards', ROOT_LOGIN))
    cluster.execute(MASK('cards', 'v'))
    assert 'is complete' in restore(cluster, 'table=shop.cards', ROOT_LOGIN) and seen(cluster) == ('secret', '****')


def test_a_resumed_restore_knows_the_masks_of_the_tables_that_it_dropped(cluster):
    """The DROP takes away what an earlier interruption would not have reached."""
    cluster.execute(CARDS.format('') + '; CREATE TABLE mine.z (k int PRIMARY KEY); INSERT INTO mine.z (k) VALUES (1)')
    backup(cluster)
    cluster.execute(MASK('cards', 'v') + '; DROP KEYSPACE mine')
    for _ in range(2):
        with failing_load(cluster, 'mine'):
            assert 'again to resume' in restore(cluster, 'mode=replace', ROOT_LOGIN)
        cluster.execute('DROP TABLE shop.cards')
    assert 'Resuming' in restore(cluster, 'mode=replace', ROOT_LOGIN) and seen(cluster) == ('secret', '****')


# ---- counters ----

@pytest.mark.backups
def test_a_merge_invents_no_counter(tmp_path):
    with started(2, tmp_path.as_uri()) as cluster:
        def count(table):
            return cluster.execute(f'SELECT n FROM ks.{table}')[0][0]

        def merge(table):
            return 'restore', 'b', '--table', 'ks.c', '--as', table, '--merge'

        cluster.execute("""CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 2};
            CREATE TABLE ks.c (k int PRIMARY KEY, n counter); CREATE TABLE ks.other (k int PRIMARY KEY, n counter)""")
        add = 'UPDATE ks.{} SET n = n + {} WHERE k = 1'.format
        cluster.execute(f"{add('c', 100)}; {add('other', 7)}")
        cluster.connect(node=cluster.nodes[1]).execute(add('c', 200))
        cluster.tool('backup', '--name', 'b')
        for table in 'c', 'copy', 'copy':
            cluster.tool(*merge(table))
            assert count(table) == 300
        cluster.execute(add('c', 5))
        assert 'ks.c is not loaded' in cluster.tool(*merge('c')) and count('c') == 305
        cluster.execute(f"TRUNCATE ks.c; {add('c', 1)}; DELETE FROM ks.copy WHERE k = 1; {add('copy', 1)}")
        for table in 'c', 'copy', 'other':
            value = count(table)
            for dry in [], ['--dry-run']:
                assert re.search('values that they never had.*Nothing was changed', cluster.refusal(*merge(table), *dry))
            assert count(table) == value
        cluster.execute('TRUNCATE ks.c')
        cluster.tool(*merge('c'))
        assert count('c') == 300


def test_what_an_existing_table_would_hide_or_lack(tmp_path):
    with started(1, tmp_path.as_uri()) as cluster:
        cluster.execute("""CREATE KEYSPACE later WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1};
            CREATE TABLE later.t (k int PRIMARY KEY, v int); CREATE INDEX i ON later.t (v);
            INSERT INTO later.t (k, v) VALUES (1, 1)""")
        cluster.tool('backup', '--name', 'b')
        cluster.execute('DROP INDEX later.i; ALTER TABLE later.t DROP v; ALTER TABLE later.t ADD v int; TRUNCATE later.t')
        assert 'hides the values of column v' in cluster.refusal('restore', 'b')
        merged = cluster.tool('restore', 'b', '--merge')
        assert 'hides the values of column v' in merged and 'Left out: the indexes' in merged
        cluster.tool('restore', 'b', '--replace')
        assert cluster.rows('SELECT * FROM later.t') == [(1, 1)]
