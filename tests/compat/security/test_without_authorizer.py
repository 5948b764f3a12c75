"""With passwords and AllowAllAuthorizer, a role has everything except the roles and their hashes."""
import contextlib

import pytest

import thrift_client
from admin_client import ask
from conftest import Node, require_program
from console_client import attempt
from driver import connected
from logins import LOGINS, login, refused, rows
from role_client import CHEAP_HASH, PASSWORD, UNAUTHORIZED, RoleClient

from cassandra import Unauthorized  # noqa: E402
from cassandra.auth import PlainTextAuthProvider  # noqa: E402

REPLICATION = "WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}"
PROMOTE = "UPDATE system_auth.roles SET is_superuser = true WHERE role = 'app'"
READ, WRITE = 'SELECT * FROM shop.t', 'INSERT INTO shop.t (k, v) VALUES (1, 1)'


@pytest.fixture(scope='module')
def node():
    made = Node(require_program(), config=LOGINS)
    try:
        yield made.start()
    finally:
        made.remove()


@pytest.fixture(scope='module')
def admin(node):
    with RoleClient(node, 'cassandra', 'cassandra') as client:
        for role in 'app', 'other':
            client.create_login(role)
        for statement in (f'CREATE KEYSPACE shop {REPLICATION}', 'CREATE TABLE shop.t (k int PRIMARY KEY, v int)',
                          'CREATE ROLE team', 'GRANT team TO other', "ADD IDENTITY 'bound' TO ROLE other",
                          'CREATE SERVICE LEVEL slow', 'ATTACH SERVICE LEVEL slow TO app'):
            client.execute(statement)
        yield client


@pytest.fixture
def app(node, admin):
    with RoleClient(node, 'app') as client:
        yield client


def session_of(node, role, password=PASSWORD):
    return connected(node, auth_provider=PlainTextAuthProvider(role, password))


@pytest.mark.parametrize('statement', [
    'SELECT * FROM system_auth.roles', 'SELECT * FROM system_auth.ilion_paging_keys', PROMOTE, f'{PROMOTE} IF EXISTS',
    f'BEGIN BATCH {WRITE}; {PROMOTE} APPLY BATCH', 'TRUNCATE system_auth.role_members',
    f'ALTER KEYSPACE system_auth {REPLICATION}', 'CREATE INDEX ON system_auth.roles (salted_hash)',
    "ALTER TABLE system_auth.roles WITH cdc = {'enabled': true}", 'CREATE TABLE shop.copy LIKE system_auth.roles',
    'CREATE MATERIALIZED VIEW system_auth.v AS SELECT * FROM system_auth.roles WHERE role IS NOT NULL PRIMARY KEY (role)',
    'SELECT * FROM system.paxos', 'SELECT * FROM system.batches',
    'CREATE ROLE mine WITH LOGIN = true', 'CREATE ROLE mine WITH SUPERUSER = true', "ALTER ROLE cassandra WITH PASSWORD = 'x'",
    "ALTER USER other WITH PASSWORD 'x'", 'ALTER ROLE team WITH LOGIN = true', 'ALTER ROLE app WITH SUPERUSER = true',
    'GRANT cassandra TO app', 'REVOKE team FROM other', 'DROP ROLE other', "ADD IDENTITY 'mine' TO ROLE other",
    "ADD IDENTITY IF NOT EXISTS 'mine' TO ROLE app", "DROP IDENTITY IF EXISTS 'bound'", 'LIST ROLES OF other', 'LIST SUPERUSERS',
    'DETACH SERVICE LEVEL FROM app', 'ALTER SERVICE LEVEL slow WITH shares = 1000'])
def test_only_superusers_run(app, statement):
    assert refused(app, statement)[0] == UNAUTHORIZED


def test_other_ways_to_system_auth(node, app):
    for run in app.execute_prepared, app.execute_in_batch:
        with pytest.raises(Exception, match='only superusers have MODIFY permission on <table system_auth.roles>'):
            run(PROMOTE)
    assert 'only superusers' in attempt(node, 'SELECT * FROM system_auth.roles', ('app', PASSWORD)).text
    assert ask(node, 'GET /api/v1/sstables?keyspace=system_auth&table=roles&key=app', ('app', PASSWORD)).status == 403
    assert [row[0] for row in rows(app, 'LIST ROLES')] == [b'app']
    _, t = thrift_client.generated()
    with contextlib.closing(thrift_client.connect(node)) as c:
        c.login(t.AuthenticationRequest({'username': 'app', 'password': PASSWORD}))
        c.set_keyspace('system_auth')
        for call, *args in ((c.get_paged_slice, 'roles', t.KeyRange(b'', b''), b'', t.ConsistencyLevel.ONE),
                            (c.truncate, 'roles'), (c.execute_cql_query, b'SELECT * FROM roles', t.Compression.NONE)):
            with pytest.raises(t.InvalidRequestException) as refusal:
                call(*args)
            assert 'only superusers' in refusal.value.why


def test_no_readable_table_has_a_hash(node, admin):
    update = "UPDATE system_auth.roles SET salted_hash = {} WHERE role = 'other'"
    with session_of(node, 'cassandra', 'cassandra') as session:
        for statement in (f"ALTER ROLE other WITH HASHED PASSWORD = '{CHEAP_HASH}'", 'SELECT * FROM system_auth.roles',
                          update.format(repr(CHEAP_HASH)) + ' IF EXISTS'):
            session.execute(statement, trace=True).get_query_trace()
        session.execute(session.prepare(update.format('?')), [CHEAP_HASH], trace=True).get_query_trace()
    closed = set()
    with session_of(node, 'app') as session:
        for keyspace, table in [row for schema in ('system_schema', 'system_virtual_schema')
                                for row in session.execute(f'SELECT keyspace_name, table_name FROM {schema}.tables')]:
            try:
                found = repr(list(session.execute(f'SELECT * FROM {keyspace}."{table}"')))
                assert CHEAP_HASH[7:] not in found and CHEAP_HASH.encode().hex() not in found, table
            except Unauthorized:
                closed.add(table if keyspace == 'system' else keyspace)
        assert session.execute(READ, trace=True).get_query_trace().events
    assert closed == {'system_auth', 'paxos', 'batches'}


def test_a_role_keeps_everything_else(node, app):
    for statement in (f'CREATE KEYSPACE own {REPLICATION}', 'CREATE TABLE own.t (k int PRIMARY KEY, v int)',
                      'CREATE INDEX ON own.t (v)', 'CREATE TYPE own.u (a int)', 'TRUNCATE own.t', 'DROP KEYSPACE own',
                      READ, WRITE, f'{WRITE} IF NOT EXISTS', 'DESCRIBE SCHEMA', 'LIST ATTACHED SERVICE LEVEL OF app',
                      f"ALTER ROLE app WITH PASSWORD = '{PASSWORD}'"):
        app.execute(statement)
    assert login(node, 'app', PASSWORD) is None


def test_a_dropped_role_loses_its_connections_rights(node, admin):
    admin.create_login('gone')
    with RoleClient(node, 'gone') as gone:
        gone.execute(READ)
        for change in lambda: admin.execute('DROP ROLE gone'), lambda: admin.create_login('gone'):
            change()
            for statement in READ, WRITE, 'DROP TABLE shop.t':
                assert gone.is_shut_out(statement)
    with RoleClient(node, 'gone') as new:
        new.execute(READ)
