"""Names, passwords and permissions: what each user may do, by CQL, by Thrift and through the tools."""
import contextlib
import os
import subprocess
import time

import pytest

import thrift_client
import wire
from conftest import TOOLS, free_ports, require_program
from driver import cluster_of
from rings import RingNode
from waiting import eventually

from cassandra import InvalidRequest, Unauthorized  # noqa: E402
from cassandra.auth import PlainTextAuthProvider  # noqa: E402
from cassandra.cluster import NoHostAvailable  # noqa: E402
from cassandra.policies import WhiteListRoundRobinPolicy  # noqa: E402

CONFIG = 'authenticator: PasswordAuthenticator\nauthorizer: CassandraAuthorizer\n'
CQLSH, NODETOOL = (TOOLS / name for name in ('cqlsh', 'nodetool'))

# Who says what, and a part of the answer: None: it is done.
DENIED = 'User anna has no {} permission on <{}> or any of its parents'
PRIVILEGE = 'User anna does not have sufficient privileges'
STATEMENTS = [
    ('cassandra', "CREATE KEYSPACE shop WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}", None),
    ('cassandra', 'CREATE TABLE shop.orders (id int PRIMARY KEY, what text)', None),
    ('cassandra', 'CREATE TABLE shop.secrets (id int PRIMARY KEY, what text)', None),
    ('cassandra', "CREATE ROLE anna WITH PASSWORD = 'a' AND LOGIN = true", None),
    ('cassandra', "CREATE ROLE anna WITH PASSWORD = 'a' AND LOGIN = true", 'anna already exists'),
    ('cassandra', "CREATE ROLE x WITH PASSWORD = 'a' AND PASSWORD = 'b'", "Multiple definition for property 'PASSWORD'"),
    ('cassandra', 'CREATE ROLE sellers', None),
    # What tools need is open to all; the rest is not.
    ('anna', 'SELECT * FROM system.local', None),
    ('anna', 'SELECT * FROM system_schema.tables', None),
    ('anna', 'SELECT * FROM system_auth.roles', DENIED.format('SELECT', 'table system_auth.roles')),
    ('anna', 'SELECT * FROM system_views.clients', DENIED.format('SELECT', 'table system_views.clients')),
    ('anna', 'SELECT * FROM shop.orders', DENIED.format('SELECT', 'table shop.orders')),
    ('anna', "INSERT INTO shop.orders (id, what) VALUES (1, 'tea')", DENIED.format('MODIFY', 'table shop.orders')),
    ('anna', 'BEGIN BATCH DELETE FROM shop.orders WHERE id = 1 APPLY BATCH',
     DENIED.format('MODIFY', 'table shop.orders')),
    ('anna', 'TRUNCATE shop.orders', DENIED.format('MODIFY', 'table shop.orders')),
    ('anna', 'CREATE TABLE shop.own (id int PRIMARY KEY)', DENIED.format('CREATE', 'all tables in shop')),
    ('anna', 'ALTER TABLE shop.orders ADD more int', DENIED.format('ALTER', 'table shop.orders')),
    ('anna', 'CREATE INDEX ON shop.orders (what)', DENIED.format('ALTER', 'table shop.orders')),
    ('anna', 'DROP TABLE shop.orders', DENIED.format('DROP', 'table shop.orders')),
    ('anna', 'DROP KEYSPACE shop', DENIED.format('DROP', 'keyspace shop')),
    ('anna', "CREATE ROLE friend WITH PASSWORD = 'a'", PRIVILEGE),
    ('anna', "ALTER ROLE cassandra WITH PASSWORD = 'mine'", PRIVILEGE),
    ('anna', 'ALTER ROLE anna WITH SUPERUSER = true', "You aren't allowed to alter your own superuser status"),
    ('anna', 'GRANT sellers TO anna', PRIVILEGE),
    ('anna', 'GRANT SELECT ON shop.orders TO anna', DENIED.format('AUTHORIZE', 'table shop.orders')),
    ('anna', 'LIST ALL PERMISSIONS', "You are not authorized to view everyone's permissions"),
    # By a role of the role, at once.
    ('cassandra', 'GRANT SELECT, MODIFY ON shop.orders TO sellers', None),
    ('cassandra', 'GRANT sellers TO anna', None),
    ('cassandra', 'GRANT anna TO sellers', 'anna is a member of sellers'),
    ('anna', "INSERT INTO shop.orders (id, what) VALUES (1, 'tea')", None),
    ('anna', 'SELECT * FROM shop.orders', None),
    ('anna', 'SELECT * FROM shop.secrets', DENIED.format('SELECT', 'table shop.secrets')),
    # A condition tells what is there.
    ('cassandra', 'GRANT MODIFY ON shop.secrets TO anna', None),
    ('anna', "UPDATE shop.secrets SET what = 'x' WHERE id = 1 IF what = 'y'", DENIED.format('SELECT', 'table shop.secrets')),
    ('cassandra', 'REVOKE MODIFY ON shop.secrets FROM anna', None),
    ('anna', "INSERT INTO shop.secrets (id, what) VALUES (1, 'x')", DENIED.format('MODIFY', 'table shop.secrets')),
    # Who makes a table may do all with it and with its views, and give that away.
    ('cassandra', 'GRANT CREATE ON KEYSPACE shop TO anna', None),
    ('anna', 'CREATE TABLE shop.own (id int PRIMARY KEY, what text)', None),
    ('anna', 'CREATE MATERIALIZED VIEW shop.by_what AS SELECT * FROM shop.own WHERE id IS NOT NULL AND what IS NOT NULL '
             'PRIMARY KEY (what, id)', None),
    ('anna', "INSERT INTO shop.own (id, what) VALUES (1, 'x')", None),
    ('anna', 'SELECT * FROM shop.by_what', None),
    ('anna', 'GRANT SELECT ON shop.own TO sellers', None),
    ('anna', 'DROP MATERIALIZED VIEW shop.by_what', None),
    ('anna', 'DROP TABLE shop.own', None),
    ('anna', 'DROP TABLE shop.orders', DENIED.format('DROP', 'table shop.orders')),
    ('cassandra', 'CREATE FUNCTION shop.twice(a int) CALLED ON NULL INPUT RETURNS int LANGUAGE java AS '
                  "'return a + a;'", None),
    ('anna', 'SELECT shop.twice(id) FROM shop.orders', DENIED.format('EXECUTE', 'function shop.twice(int)')),
    ('cassandra', 'GRANT EXECUTE ON FUNCTION shop.twice(text) TO anna', "Resource <function shop.twice(text)> doesn't exist"),
    ('cassandra', 'GRANT EXECUTE ON FUNCTION shop.twice(int) TO anna', None),
    ('anna', 'SELECT shop.twice(id) FROM shop.orders', None),
    ('anna', 'DROP FUNCTION shop.twice', DENIED.format('DROP', 'function shop.twice(int)')),
    ('cassandra', 'DROP FUNCTION shop.twice', None),
    ('cassandra', 'GRANT EXECUTE ON shop.orders TO anna', 'does not support any of the requested permissions'),
    ('cassandra', 'GRANT SELECT ON shop.none TO anna', "Resource <table shop.none> doesn't exist"),
    ('cassandra', 'GRANT SELECT ON shop.orders TO nobody', "Role nobody doesn't exist"),
    ('cassandra', 'DROP ROLE cassandra', 'Cannot DROP primary role for current login'),
]


class Users:
    """Sessions of one node by their users."""

    def __init__(self, node):
        self.node, self.passwords, self.clusters = node, {'cassandra': 'cassandra'}, {}

    def session(self, user):
        if user not in self.clusters:
            cluster = cluster_of(self.node, load_balancing=WhiteListRoundRobinPolicy([self.node.host]),
                                 auth_provider=PlainTextAuthProvider(user, self.passwords.get(user, 'a')))
            self.clusters[user] = cluster, cluster.connect()
        return self.clusters[user][1]

    def close(self):
        for cluster, _ in self.clusters.values():
            cluster.shutdown()


@pytest.fixture(scope='module')
def own_node():
    from conftest import Node
    node = Node(require_program(), config=CONFIG)
    try:
        yield node.start()
    finally:
        node.remove()


@pytest.fixture
def users(own_node):
    users = Users(own_node)
    yield users
    users.close()


def refusal(user, statement, users):
    try:
        users.session(user).execute(statement)
        return None
    except Exception as why:
        return str(why)


def test_permissions(users):
    for user, statement, said in STATEMENTS:
        answer = refusal(user, statement, users)
        assert answer is None if said is None else answer and said in answer, (user, statement, answer)
    rows = users.session('cassandra').execute('LIST ALL PERMISSIONS OF anna')
    assert sorted((r.role, r.resource, r.permission) for r in rows) == [
        ('anna', '<keyspace shop>', 'CREATE'), ('sellers', '<table shop.orders>', 'MODIFY'),
        ('sellers', '<table shop.orders>', 'SELECT')]
    told = users.session('cassandra').execute('GRANT SELECT ON shop.orders TO sellers').response_future.warnings
    assert told == ["Role 'sellers' was already granted SELECT on <table shop.orders>"]
    assert [r.role for r in users.session('anna').execute('LIST ROLES')] == ['anna', 'sellers']
    assert [r.name for r in users.session('cassandra').execute('LIST USERS')] == ['anna', 'cassandra']


def test_prepared_statements_and_batches_are_held_against_permissions_too(users):
    cassandra = users.session('cassandra')
    cassandra.execute("CREATE KEYSPACE p WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}")
    cassandra.execute('CREATE TABLE p.t (k int PRIMARY KEY)')
    cassandra.execute("CREATE ROLE otto WITH PASSWORD = 'a' AND LOGIN = true")
    from cassandra.query import BatchStatement
    session = users.session('otto')
    insert = session.prepare('INSERT INTO p.t (k) VALUES (?)')
    batch = BatchStatement()
    batch.add(insert, (1,))
    for what in (insert.bind((1,)), batch):
        with pytest.raises(Unauthorized, match='has no MODIFY permission on <table p.t>'):
            session.execute(what)
    cassandra.execute('GRANT MODIFY ON KEYSPACE p TO otto')
    session.execute(insert, (1,))
    session.execute(batch)
    cassandra.execute('DROP ROLE otto')
    with pytest.raises((Unauthorized, NoHostAvailable)):  # until its connections are closed, and after
        session.execute(insert, (2,))
    assert not list(cassandra.execute("SELECT * FROM system_auth.role_permissions WHERE role = 'otto'"))


@pytest.mark.parametrize('version', [3, 4, 5])
def test_logins(own_node, version):
    def login(user, password):
        cluster = cluster_of(own_node, protocol_version=version, auth_provider=PlainTextAuthProvider(user, password))
        with contextlib.closing(cluster):
            cluster.close = cluster.shutdown
            return cluster.connect().execute('SELECT key FROM system.local').one().key

    assert login('cassandra', 'cassandra') == 'local'
    for user, password, said in (('cassandra', 'wrong', 'Provided username cassandra and/or password are incorrect'),
                                 ('nobody', 'x', 'Provided username nobody and/or password are incorrect'),
                                 ('cassandra', '', 'Password must not be null')):
        with pytest.raises(NoHostAvailable, match=said):
            login(user, password)


def test_nothing_before_the_login(own_node):
    with wire.Connection(own_node, startup=False) as connection:
        connection.send(wire.frame(wire.STARTUP, wire.HELLO))
        assert connection.answer()[0] == 3  # AUTHENTICATE
        connection.send(wire.query('SELECT key FROM system.local'))
        assert connection.error() == (0x0A, 'Unexpected message QUERY, expecting AUTH_RESPONSE')


def test_a_role_that_may_not_log_in(users):
    cassandra = users.session('cassandra')
    cassandra.execute("CREATE ROLE idle WITH PASSWORD = 'a'")
    with pytest.raises(NoHostAvailable, match='idle is not permitted to log in'):
        users.session('idle')
    cassandra.execute("ALTER ROLE idle WITH LOGIN = true AND PASSWORD = 'b'")
    users.passwords['idle'] = 'b'
    assert users.session('idle').execute('SELECT key FROM system.local').one().key == 'local'
    with pytest.raises(InvalidRequest, match='Invalid hashed password'):
        cassandra.execute("ALTER ROLE idle WITH HASHED PASSWORD = 'b'")


def test_thrift(own_node, users):
    _, types = thrift_client.generated()
    users.session('cassandra').execute("CREATE ROLE theo WITH PASSWORD = 'a' AND LOGIN = true")
    client = thrift_client.connect(own_node)
    column = types.Column(name=b'c', value=b'v', timestamp=1)
    with pytest.raises(types.InvalidRequestException) as refused:
        client.describe_keyspaces()
    assert refused.value.why == 'You have not logged in'
    with pytest.raises(types.AuthenticationException):
        client.login(types.AuthenticationRequest({'username': 'theo', 'password': 'wrong'}))
    client.login(types.AuthenticationRequest({'username': 'theo', 'password': 'a'}))
    with pytest.raises(types.InvalidRequestException) as refused:
        client.system_add_keyspace(types.KsDef('th', 'SimpleStrategy', {'replication_factor': '1'}, cf_defs=[]))
    assert 'theo has no CREATE permission on <all keyspaces>' in refused.value.why
    users.session('cassandra').execute('GRANT CREATE ON ALL KEYSPACES TO theo')
    client.system_add_keyspace(types.KsDef('th', 'SimpleStrategy', {'replication_factor': '1'}, cf_defs=[]))
    client.set_keyspace('th')
    client.system_add_column_family(types.CfDef('th', 'cf'))
    client.insert(b'k', types.ColumnParent('cf'), column, types.ConsistencyLevel.ONE)
    other = thrift_client.connect(own_node)
    other.login(types.AuthenticationRequest({'username': 'cassandra', 'password': 'cassandra'}))
    other.set_keyspace('th')
    other.system_add_column_family(types.CfDef('th', 'closed'))
    users.session('cassandra').execute('REVOKE ALL ON KEYSPACE th FROM theo')
    for call in (lambda: client.get_count(b'k', types.ColumnParent('closed'), types.SlicePredicate(column_names=[b'c']),
                                          types.ConsistencyLevel.ONE),
                 lambda: client.batch_mutate({b'k': {'closed': [types.Mutation(types.ColumnOrSuperColumn(column))]}},
                                             types.ConsistencyLevel.ONE),
                 lambda: client.truncate('closed'), lambda: client.system_drop_column_family('closed')):
        with pytest.raises(types.InvalidRequestException) as refused:
            call()
        assert 'User theo has no' in refused.value.why and '<table th.closed>' in refused.value.why
    client.close()
    other.close()


def test_tools(own_node, users, tmp_path):
    def cqlsh(*options):
        return subprocess.run([str(CQLSH), own_node.host, str(own_node.native_port), '-e', 'LIST ROLES', *options],
                              capture_output=True, text=True, timeout=30, env=dict(os.environ, HOME=str(tmp_path)))

    assert 'cassandra' in cqlsh('-u', 'cassandra', '-p', 'cassandra').stdout
    refused = cqlsh('-u', 'cassandra', '-p', 'wrong')
    assert refused.returncode and 'Provided username cassandra and/or password are incorrect' in refused.stderr
    users.session('cassandra')
    nodetool = [str(NODETOOL), '-h', own_node.host, '-p', str(own_node.admin_port)]

    def listed_users():
        said = subprocess.run([*nodetool, 'clientstats'], capture_output=True, text=True, timeout=30).stdout
        return [line.split()[0] for line in said.splitlines()[3:]]

    eventually(lambda: listed_users() == ['cassandra'], listed_users)  # once the node has seen the others leave
    assert subprocess.run([*nodetool, 'invalidatepermissionscache'], timeout=30).returncode == 0
    assert users.session('cassandra').execute('SELECT username FROM system_views.clients').one().username == 'cassandra'


def test_rings_share_their_roles_and_outlive_their_replicas():
    """What one node grants and revokes holds on another two seconds later; one that cannot read it goes on as before."""
    ports = free_ports(4)
    nodes = [RingNode(require_program(), i, ports, config=CONFIG + 'phi_convict_threshold: 5\n') for i in (1, 2)]
    sessions = []
    try:
        sessions = [Users(n) for n in nodes]
        nodes[0].start()
        first = sessions[0].session('cassandra')
        for i in range(20):
            first.execute(f'CREATE ROLE early{i}')
        nodes[1].start()  # takes its share of them, though there is no table yet
        assert len(list(first.execute('LIST ROLES'))) == 21
        first.execute("CREATE KEYSPACE r WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 2}")
        first.execute('CREATE TABLE r.t (k int PRIMARY KEY)')
        names = [f'rita{i}' for i in range(6)]
        for name in names:
            first.execute(f"CREATE ROLE {name} WITH PASSWORD = 'a' AND LOGIN = true")
            first.execute(f'GRANT SELECT ON r.t TO {name}')
            sessions[1].session(name).execute('SELECT * FROM r.t')
        for change, allowed in (('REVOKE SELECT ON r.t FROM rita0', False), ('GRANT SELECT ON r.t TO rita0', True)):
            first.execute(change)
            eventually(lambda: (refusal('rita0', 'SELECT * FROM r.t', sessions[1]) is None) == allowed, lambda: change)
        nodes[0].kill()
        time.sleep(2.5)  # what is known of roles is too old now, and half of their rows cannot be read
        for name in names:
            sessions[1].session(name).execute('SELECT * FROM r.t')
    finally:
        for s in sessions:
            s.close()
        for n in nodes:
            n.remove()
