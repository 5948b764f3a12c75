"""System keyspaces, traces, and what becomes of grants. test_permission_matrix.py has each operation's needs."""
import contextlib
import re
import struct
import threading
import uuid

import pytest

import thrift_client
import wire
from conftest import Node, require_program
from driver import connected
from role_client import CONFIG, PASSWORD, Refused, RoleClient

from cassandra import Unauthorized  # noqa: E402
from cassandra.auth import PlainTextAuthProvider  # noqa: E402

REPLICATION = "WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}"
BODY = "CALLED ON NULL INPUT RETURNS int LANGUAGE java AS 'return 1;'"
PROMOTE = "UPDATE system_auth.roles SET is_superuser = true WHERE role = 'nobody'"
PUBLIC = re.compile(r'system_schema\.|system_virtual_schema\.|system_distributed\.cdc_|'
                    r'system\.(local|peers|peers_v2|\w+_estimates|schema_\w+)$')


@contextlib.contextmanager
def started(config):
    made = Node(require_program(), config=config)
    try:
        yield made.start()
    finally:
        made.remove()


@pytest.fixture(scope='module')
def node():
    with started(CONFIG) as made:
        yield made


@pytest.fixture(scope='module')
def admin(node):
    with RoleClient(node, 'cassandra', 'cassandra') as client:
        yield client


@pytest.fixture(scope='module')
def session(node):
    with connected(node, auth_provider=PlainTextAuthProvider('cassandra', 'cassandra')) as made:
        yield made


@pytest.fixture
def role(node, admin):
    """role(name, *grants): a connection of a new role."""
    with contextlib.ExitStack() as stack:
        def make(name, *grants):
            admin.create_login(name)
            for grant in grants:
                admin.execute(f'GRANT {grant} TO {name}')
            return stack.enter_context(RoleClient(node, name))
        yield make


@contextlib.contextmanager
def thrift_as(node, name, keyspace, password=PASSWORD):
    _, t = thrift_client.generated()
    with thrift_client.connected(node) as client:
        client.login(t.AuthenticationRequest({'username': name, 'password': password}))
        client.set_keyspace(keyspace)
        yield client


def thrift_refusal(call, *arguments):
    with pytest.raises(thrift_client.generated()[1].InvalidRequestException) as refused:
        call(*arguments)
    return refused.value.why


def granted(session, name):
    return {(row.resource, row.permission) for row in session.execute(f"LIST ALL OF '{name}'")}


def resources(session, name):
    return {resource for resource, _ in granted(session, name)}


def system_tables(session):
    return [(row.keyspace_name, row.table_name) for schema in ('system_schema', 'system_virtual_schema')
            for row in session.execute(f'SELECT keyspace_name, table_name FROM {schema}.tables')
            if row.keyspace_name.startswith('system')]


# ---- system keyspaces ----

def test_all_keyspaces_does_not_cover_system_keyspaces(session, role):
    etl = role('etl', 'ALL ON ALL KEYSPACES')
    tables = [f'{keyspace}.{table}' for keyspace, table in system_tables(session)]
    assert {'system_auth.roles', 'system.batches', 'system.paxos', 'system_views.clients'} <= set(tables)
    for table in tables:
        quoted = table.replace('.', '."') + '"'
        assert bool(etl.refusal(f'SELECT * FROM {quoted} LIMIT 1')) != bool(PUBLIC.match(table)), table
        for statement in ('TRUNCATE {}', 'DROP TABLE {}', "ALTER TABLE {} WITH comment = ''", 'CREATE INDEX ON {} (x)',
                          'GRANT SELECT ON {} TO etl'):
            assert etl.refusal(statement.format(quoted)), statement.format(table)
    for statement in (PROMOTE, f'BEGIN BATCH {PROMOTE} APPLY BATCH', f'{PROMOTE} IF EXISTS',
                      f'ALTER KEYSPACE system_auth {REPLICATION}', 'CREATE TABLE system_auth.t (k int PRIMARY KEY)'):
        assert re.match(r'User etl has no \w+ permission on <.*system_auth', etl.refusal(statement))
    with pytest.raises(Refused, match='no MODIFY permission on <table system_auth.roles>'):
        etl.execute_in_batch(PROMOTE)


def test_thrift_and_cql2_cannot_reach_system_keyspaces(node, role):
    _, t = thrift_client.generated()
    role('legacy', 'ALL ON ALL KEYSPACES')
    one, column = t.ConsistencyLevel.ONE, t.Column(b'\0\x0cis_superuser\0', b'\1', 1 << 62)
    with thrift_as(node, 'legacy', 'system_auth') as c:
        for call in ((c.insert, b'legacy', t.ColumnParent('roles'), column, one),
                     (c.batch_mutate, {b'legacy': {'roles': [t.Mutation(t.ColumnOrSuperColumn(column))]}}, one),
                     (c.remove, b'cassandra', t.ColumnPath('roles'), 1 << 62, one),
                     (c.get_paged_slice, 'roles', t.KeyRange(b'', b''), b'', one),
                     (c.truncate, 'roles'),
                     (c.execute_cql_query, b"DELETE FROM roles WHERE KEY = 'cassandra'", t.Compression.NONE),
                     (c.execute_cql_query, b'SELECT * FROM system_auth.roles', t.Compression.NONE)):
            assert re.match(r'User legacy has no \w+ permission on <table system_auth.roles>', thrift_refusal(*call))


@pytest.mark.parametrize('keyspace, table', [('system', 'ilion_state'), ('system_schema', 'keyspaces')])
def test_thrift_cannot_write_local_tables_even_as_superuser(node, keyspace, table):
    _, t = thrift_client.generated()
    with thrift_as(node, 'cassandra', keyspace, 'cassandra') as c:
        why = thrift_refusal(c.remove, b'nothing', t.ColumnPath(table), 1, t.ConsistencyLevel.ONE)
    assert why == f'{keyspace} keyspace is not user-modifiable.'


def test_system_keyspaces_take_only_select_and_alter(admin, role):
    operator = role('operator')
    for resource in ('KEYSPACE system_auth', 'ALL TABLES IN KEYSPACE system_traces', 'system.batches', 'KEYSPACE system_schema',
                     'KEYSPACE system_distributed'):
        for permission in ('ALL', 'MODIFY', 'DROP', 'AUTHORIZE', 'SELECT, MODIFY'):
            assert 'strictly limited' in admin.refusal(f'GRANT {permission} ON {resource} TO operator')
        admin.execute(f'REVOKE ALL ON {resource} FROM operator')
        admin.execute(f'GRANT SELECT, ALTER ON {resource} TO operator')
    admin.execute('GRANT ALL ON KEYSPACE system_views TO operator')
    for statement in ('SELECT * FROM system_auth.roles', 'SELECT * FROM system_traces.events', 'SELECT * FROM system_views.clients',
                      f'ALTER KEYSPACE system_auth {REPLICATION}'):
        assert not operator.refusal(statement)
    assert operator.refusal(PROMOTE) and operator.refusal('ALTER TABLE system_auth.roles ADD x int')


@pytest.mark.parametrize('statement', ['GRANT EXECUTE ON {} TO cassandra', 'REVOKE ALL ON {} FROM cassandra'])
def test_permissions_on_builtin_functions_cannot_change(admin, statement):
    for resource in 'ALL FUNCTIONS IN KEYSPACE system', 'FUNCTION system.intasblob(int)':
        with pytest.raises(Refused, match='Altering permissions on builtin functions is not supported'):
            admin.execute(statement.format(resource))


def test_settings_open_system_keyspaces_and_traces():
    with started(CONFIG + 'protect_system_keyspaces: false\nprotect_traces: false\n') as node:
        with RoleClient(node, 'cassandra', 'cassandra') as admin:
            admin.create_login('etl')
            with RoleClient(node, 'etl') as etl:
                assert not etl.refusal('SELECT * FROM system_traces.events')
                assert etl.refusal(PROMOTE)
                admin.execute('GRANT MODIFY ON ALL KEYSPACES TO etl')
                assert not etl.refusal(PROMOTE)
            admin.execute('GRANT ALL ON KEYSPACE system_auth TO etl')


# ---- traces ----

@pytest.mark.filterwarnings('ignore:ResultSet indexing')  # the driver's own use
def test_a_role_reads_only_its_own_traces(node, admin, role):
    role('alice')
    bob = role('bob', 'SELECT ON ALL KEYSPACES')
    with connected(node, auth_provider=PlainTextAuthProvider('alice', PASSWORD)) as alice:
        trace = alice.execute("SELECT * FROM system.local WHERE key = 'secret'", trace=True).get_query_trace(60)
        assert 'secret' in trace.parameters['query'] and trace.events
        with connected(node, auth_provider=PlainTextAuthProvider('bob', PASSWORD)) as other:
            foreign = other.execute('SELECT * FROM system.local', trace=True).get_query_trace(60).trace_id
        by_list = alice.prepare('SELECT * FROM system_traces.events WHERE session_id IN ?')
        assert list(alice.execute(by_list, [[trace.trace_id]]))
        with pytest.raises(Unauthorized):
            alice.execute(by_list, [[trace.trace_id, foreign]])
    for table in ('sessions', 'events'):
        for where in ('', f'WHERE session_id = {trace.trace_id}', f'WHERE session_id IN ({foreign}, {trace.trace_id})',
                      f'WHERE token(session_id) >= token({foreign})', f'WHERE session_id > {foreign} ALLOW FILTERING'):
            assert f'no SELECT permission on <table system_traces.{table}>' in bob.refusal(
                f'SELECT * FROM system_traces.{table} {where}')
    admin.execute('GRANT SELECT ON KEYSPACE system_traces TO bob')
    assert b'secret' in bob.execute(f'SELECT * FROM system_traces.sessions WHERE session_id = {trace.trace_id}')


def test_a_role_reads_the_trace_of_its_thrift_call(node, role):
    tracer, other = role('tracer'), role('onlooker')
    with thrift_as(node, 'tracer', 'system') as c:
        select = f'SELECT * FROM system_traces.events WHERE session_id = {uuid.UUID(bytes=c.trace_next_query())}'
    assert not tracer.refusal(select) and other.refusal(select)


def test_a_dropped_role_does_not_act_as_a_new_role_of_its_name(node, admin, role):
    old = role('again')
    admin.execute('DROP ROLE again')
    role('again')
    with thrift_as(node, 'again', 'system') as c:
        assert old.is_shut_out(f'SELECT * FROM system_traces.events WHERE session_id = {uuid.UUID(bytes=c.trace_next_query())}')
    assert old.is_shut_out("ALTER ROLE again WITH PASSWORD = 'b'")


# ---- grants follow their resources ----

def test_dropping_a_role_keeps_grants_on_similar_names(admin, session):
    for name in ('team', 'team/x', 'team/', 'boss'):
        admin.execute(f"CREATE ROLE '{name}'")
    for name in ('team', 'team/x', 'team/'):
        admin.execute(f"GRANT ALTER ON ROLE '{name}' TO boss")
    admin.execute('DROP ROLE team')
    assert resources(session, 'boss') == {'<role team/x>', '<role team/>'}


def test_a_role_is_no_parent_of_a_longer_name(admin, role):
    admin.execute("CREATE ROLE crew")
    admin.execute("CREATE ROLE 'crew/x'")
    assert role('captain', 'DROP ON ROLE crew').refusal("DROP ROLE 'crew/x'")


def test_creators_get_grants_that_go_with_the_object(session, role):
    maker = role('maker', 'CREATE ON ALL KEYSPACES')
    for statement in (f'CREATE KEYSPACE made {REPLICATION}', 'CREATE TABLE made.t (k int PRIMARY KEY)',
                      'CREATE TYPE made.t (a int)', f'CREATE FUNCTION made.f(a int, b int) {BODY}',
                      f'CREATE FUNCTION made.f(a frozen<t>) {BODY}', 'CREATE AGGREGATE made.g(int) SFUNC f STYPE int'):
        maker.execute(statement)
    left = {'<all keyspaces>', '<keyspace made>', '<all functions in made>', '<table made.t>', '<function made.f(int, int)>',
            '<function made.f(frozen<t>)>', '<function made.g(int)>'}
    assert resources(session, 'maker') == left
    assert {p for r, p in granted(session, 'maker') if r == '<function made.g(int)>'} == {'ALTER', 'DROP', 'AUTHORIZE', 'EXECUTE'}
    for statement, gone in (('DROP AGGREGATE made.g', '<function made.g(int)>'),
                            ('DROP FUNCTION made.f(frozen<t>)', '<function made.f(frozen<t>)>'),
                            ('DROP TYPE made.t', None), ('DROP TABLE made.t', '<table made.t>')):
        maker.execute(statement)
        left.discard(gone)
        assert resources(session, 'maker') == left
    maker.execute('DROP KEYSPACE made')
    assert resources(session, 'maker') == {'<all keyspaces>'}


@pytest.fixture(scope='module')
def shop(admin):
    admin.execute(f'CREATE KEYSPACE shop {REPLICATION}')
    admin.execute('CREATE TABLE shop.t (k int PRIMARY KEY, v int)')
    admin.execute(f'CREATE FUNCTION shop.f(a int) {BODY}')
    admin.execute(f'CREATE FUNCTION shop.step(a int, b int) {BODY}')
    admin.execute('CREATE AGGREGATE shop.g(int) SFUNC step STYPE int INITCOND shop.f(1)')


@pytest.mark.usefixtures('shop')
def test_creating_gives_no_grant_on_an_existing_object(session, role):
    thief = role('thief', 'CREATE ON ALL FUNCTIONS', 'CREATE ON KEYSPACE shop', 'EXECUTE ON FUNCTION shop.step(int, int)')
    before = granted(session, 'thief')
    with pytest.raises(Refused, match="Aggregate 'f' cannot replace a function"):
        thief.execute('CREATE AGGREGATE shop.f(int) SFUNC step STYPE int')
    with pytest.raises(Refused, match="Function 'g' cannot replace an aggregate"):
        thief.execute(f'CREATE FUNCTION shop.g(a int) {BODY}')
    thief.execute(f'CREATE FUNCTION IF NOT EXISTS shop.f(a int) {BODY}')
    thief.execute('CREATE TABLE IF NOT EXISTS shop.t (k int PRIMARY KEY)')
    assert granted(session, 'thief') == before


@pytest.mark.usefixtures('shop')
def test_a_function_in_initcond_needs_execute(role):
    caller = role('caller', 'SELECT ON shop.t', 'EXECUTE ON FUNCTION shop.g(int)', 'EXECUTE ON FUNCTION shop.step(int, int)')
    assert 'no EXECUTE permission on <function shop.f(int)>' in caller.refusal('SELECT shop.g(v) FROM shop.t')


@pytest.mark.usefixtures('shop')
def test_a_view_needs_alter_on_the_base_table_in_its_own_keyspace(admin, role):
    admin.execute(f'CREATE KEYSPACE mine {REPLICATION}')
    viewer = role('viewer', 'ALL ON KEYSPACE mine')
    viewer.execute('USE mine')
    assert 'no ALTER permission on <table shop.t>' in viewer.refusal(
        'CREATE MATERIALIZED VIEW shop.v AS SELECT * FROM t WHERE k IS NOT NULL AND v IS NOT NULL PRIMARY KEY (v, k)')


@pytest.mark.usefixtures('shop')
def test_a_drop_checked_before_the_object_existed_does_not_drop_it(admin, role):
    """DROP ... IF EXISTS of a missing object needs no permission, and waits behind the change that creates it."""
    racer, done = role('racer'), threading.Event()

    def race():
        while not done.is_set():
            racer.send(wire.query('DROP FUNCTION IF EXISTS shop.raced') * 4)
            for _ in range(4):
                racer.answer()

    thread = threading.Thread(target=race)
    thread.start()
    try:
        for _ in range(30):
            admin.execute(f'CREATE FUNCTION shop.raced(a int) {BODY}')
            admin.execute('DROP FUNCTION shop.raced')
    finally:
        done.set()
        thread.join()


@pytest.mark.usefixtures('shop')
def test_a_refused_type_change_shows_keys_only_with_select(node, admin, role):
    _, t = thrift_client.generated()
    admin.execute('CREATE TABLE shop.cf (key int PRIMARY KEY, a blob) WITH COMPACT STORAGE')
    admin.execute('INSERT INTO shop.cf (key, a) VALUES (77, 0x01)')
    role('editor', 'ALTER ON shop.cf')
    change, key = (b'ALTER COLUMNFAMILY cf ALTER a TYPE uuid', t.Compression.NONE), struct.pack('>i', 77).hex()
    with thrift_as(node, 'editor', 'shop') as c:
        assert thrift_refusal(c.execute_cql_query, *change) == 'A stored value does not fit the new definition'
        admin.execute('GRANT SELECT ON shop.cf TO editor')
        assert key in thrift_refusal(c.execute_cql_query, *change)
