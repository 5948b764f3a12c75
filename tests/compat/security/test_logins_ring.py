"""Logins in a ring of two data centers: the default role, the network authorizer, and outages of system_auth."""
import base64
import contextlib
import signal
import urllib.request

import pytest
from cassandra import AuthenticationFailed
from cassandra.auth import PlainTextAuthProvider
from cassandra.cluster import NoHostAvailable

import thrift_client
from admin_client import ask
from conftest import free_ports, require_program
from driver import connected
from role_client import RoleClient
from logins import BAD_CREDENTIALS, INVALID, LOCAL, NETWORK, NO_ACCESS, SYNTAX, login, refused, rows, thrift_login, whole_log
from rings import RingNode, change_config, nodetool
from waiting import eventually

CONFIG = NETWORK + 'endpoint_snitch: GossipingPropertyFileSnitch\nphi_convict_threshold: 5\nauto_bootstrap: false\n'
DEFAULT_ROLE_TOKEN = 356242581507269238
SECRETS = 'SELECT * FROM system_views.clients'


def http_status(node, name, password):
    request = urllib.request.Request(f'http://{node.host}:{node.admin_port}/api/v1/netstats', headers={
        'Authorization': 'Basic ' + base64.b64encode(f'{name}:{password}'.encode()).decode()})
    try:
        with urllib.request.urlopen(request, timeout=60) as answer:
            return answer.status
    except urllib.error.HTTPError as error:
        return error.code


@contextlib.contextmanager
def nodes_in(*data_centers, config=''):
    """Not started yet. They join without streaming."""
    ports = free_ports(3 + len(data_centers))
    nodes = [RingNode(require_program(), i + 1, (*ports[:3], ports[3 + i]), CONFIG + config)
             for i in range(len(data_centers))]
    try:
        for node, name in zip(nodes, data_centers):
            with open(f'{node.dir}/conf/cassandra-rackdc.properties', 'w') as f:
                f.write(f'dc={name}\nrack=r\n')
        yield nodes
    finally:
        for node in nodes:
            node.remove()


def place_roles(client, **factors):
    options = ''.join(f", '{dc}': {n}" for dc, n in factors.items())
    client.execute(f"ALTER KEYSPACE system_auth WITH replication = {{'class': 'NetworkTopologyStrategy'{options}}}")


def test_a_dropped_default_role_never_returns():
    with nodes_in('east', 'west', 'north') as (east, west, north):
        change_config(east, 'auto_bootstrap', 'initial_superuser_password: first\nauto_bootstrap')
        for node in east, west:
            node.start()
        for node in east, west:
            eventually(lambda: login(node, 'cassandra', 'first') is None)
            assert login(node, 'cassandra', 'cassandra')
        with RoleClient(east, 'cassandra', 'first') as first:
            place_roles(first, east=1)
            first.execute("CREATE ROLE boss WITH LOGIN = true AND SUPERUSER = true AND PASSWORD = 'a'")
        with RoleClient(east, 'boss', 'a') as boss:
            boss.execute('DROP ROLE cassandra')
            place_roles(boss, west=1)  # a node that has never been a replica of `boss`, or of the drop
        north.start()
        west.restart()
        for node in east, west, north:
            for password in 'first', 'cassandra':
                eventually(lambda: 'are incorrect' in login(node, 'cassandra', password)[1])
        assert sum(whole_log(node).count('Created default superuser') for node in (east, west, north)) == 1


def test_the_default_role_reaches_an_owner_that_has_not_streamed():
    """The new owner has no trace of it, and other roles exist."""
    with nodes_in('east', 'east') as (first, second):
        for node, token in (first, DEFAULT_ROLE_TOKEN - 1), (second, DEFAULT_ROLE_TOKEN):
            change_config(node, 'num_tokens: 256', f'num_tokens: 1\ninitial_token: {token}')
        first.start()
        with RoleClient(first, 'cassandra', 'cassandra') as admin:
            admin.execute('CREATE ROLE app')
            admin.execute("ALTER ROLE cassandra WITH PASSWORD = 'changed'")
            second.start()
            for node in first, second:
                eventually(lambda: nodetool(node, 'status').count('UN ') == 2)
            admin.execute('CREATE ROLE other')
        for node in first, second:
            assert login(node, 'cassandra', 'changed') is None
            assert login(node, 'cassandra', 'cassandra')


@pytest.fixture(scope='module')
def two():
    """All roles are stored in the east. Rights are cached until a statement on the same node expires them."""
    with nodes_in('east', 'west', config='permissions_validity: 1h\nroles_validity: 1h\n') as nodes:
        for node in nodes:
            node.start()
        for node in nodes:
            eventually(lambda: login(node, 'cassandra', 'cassandra') is None)
        with RoleClient(nodes[0], 'cassandra', 'cassandra') as east, RoleClient(nodes[1], 'cassandra', 'cassandra') as west:
            place_roles(east, east=1)
            for node in nodes:  # until then, the west reads some roles from its own copy
                eventually(lambda: node.log_lines('keyspace system_auth changes its replication: is done'))
            yield *nodes, east, west


def expire_rights(admin):
    admin.execute('ALTER ROLE cassandra WITH LOGIN = true')


def test_a_role_created_again_through_another_node(two):
    _, west, east_admin, west_admin = two
    east_admin.execute("CREATE ROLE again WITH LOGIN = true AND PASSWORD = 'a'")
    with RoleClient(west, 'again', 'a') as old:
        east_admin.execute('DROP ROLE again')
        east_admin.execute("CREATE ROLE again WITH LOGIN = true AND SUPERUSER = true AND PASSWORD = 'a'")
        assert old.is_shut_out("ALTER ROLE again WITH PASSWORD = 'mine'")
        with RoleClient(west, 'again', 'a') as new:
            for _ in range(2):
                assert old.is_shut_out(SECRETS) and not new.refusal(SECRETS)
                expire_rights(west_admin)
            assert old.closed() and not new.refusal(SECRETS)


def test_a_creator_has_its_permissions_on_every_node(two):
    """A refusal is cached as in Cassandra, so repeating a forbidden statement causes no more reads."""
    east, west, admin, west_admin = two
    admin.create_login('maker')
    admin.execute('GRANT CREATE ON ALL KEYSPACES TO maker')
    with RoleClient(east, 'maker') as maker, RoleClient(west, 'maker') as elsewhere:
        assert elsewhere.refusal(SECRETS)
        maker.execute("CREATE KEYSPACE made WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}")
        maker.execute('CREATE TABLE made.t (k int PRIMARY KEY)')
        eventually(lambda: not west_admin.refusal('SELECT * FROM made.t'))
        assert not elsewhere.refusal('SELECT * FROM made.t')

        assert elsewhere.refusal(SECRETS)
        admin.execute('GRANT SELECT ON system_views.clients TO maker')
        assert elsewhere.refusal(SECRETS)
        expire_rights(west_admin)
        assert not elsewhere.refusal(SECRETS)
    admin.execute('DROP KEYSPACE made')


def test_the_network_authorizer(two):
    east, west, admin, west_admin = two
    _, types = thrift_client.generated()

    def datacenters(name):
        return {row[0].decode(): row[-1].decode() for row in rows(admin, 'LIST ROLES')}[name]

    admin.execute("CREATE ROLE near WITH LOGIN = true AND PASSWORD = 'a' AND ACCESS TO DATACENTERS {'west', 'east'}")
    admin.execute('GRANT SELECT ON ALL MBEANS TO near')
    assert datacenters('near') == 'east, west'
    assert rows(admin, "SELECT role FROM system_auth.network_permissions WHERE role = 'roles/near'")
    assert refused(admin, "ALTER ROLE near WITH ACCESS TO DATACENTERS {'moon'}")[0] == INVALID
    assert refused(admin, "ALTER ROLE near WITH ACCESS TO DATACENTERS {'east'} AND ACCESS TO ALL DATACENTERS")[0] == SYNTAX
    with RoleClient(west, 'near', 'a') as far, RoleClient(east, 'near', 'a') as close, \
            contextlib.closing(thrift_client.connect(west)) as thrift:
        thrift.login(types.AuthenticationRequest({'username': 'near', 'password': 'a'}))
        assert not far.refusal(LOCAL) and http_status(west, 'near', 'a') == 200
        west_admin.execute("ALTER ROLE near WITH ACCESS TO DATACENTERS {'east'}")
        assert far.refusal(LOCAL) == far.refusal('USE system') == f'{NO_ACCESS} (west)'
        with pytest.raises(types.InvalidRequestException) as why:
            thrift.describe_keyspaces()
        assert NO_ACCESS in why.value.why and NO_ACCESS in thrift_login(west, 'near', 'a')
        assert (http_status(west, 'near', 'a'), http_status(east, 'near', 'a')) == (403, 200)
        assert not close.refusal(LOCAL) and datacenters('near') == 'east'

        west_admin.execute('GRANT cassandra TO near')
        assert not far.refusal(LOCAL) and datacenters('near') == 'ALL'
        west_admin.execute('REVOKE cassandra FROM near')
        assert far.refusal(LOCAL)
        west_admin.execute('ALTER ROLE near WITH ACCESS TO ALL DATACENTERS')
        assert not far.refusal(LOCAL) and datacenters('near') == 'ALL'
        west_admin.execute('ALTER ROLE near WITH LOGIN = false')
        assert far.closed() and close.closed() and datacenters('near') == 'n/a'
        admin.execute('DROP ROLE near')
    assert not rows(admin, "SELECT role FROM system_auth.network_permissions WHERE role = 'roles/near'")


def test_permissions_follow_the_schema_while_a_replica_is_down():
    with nodes_in('dc', 'dc') as (first, second):
        for node in first, second:
            node.start()
        with RoleClient(first, 'cassandra', 'cassandra') as admin:
            admin.create_login('maker')
            admin.execute('GRANT CREATE ON ALL KEYSPACES TO maker')
            eventually(lambda: len(nodetool(first, 'getendpoints', 'system_auth', 'roles', 'maker').split()) == 2)
            eventually(lambda: 'system_auth' not in nodetool(first, 'operations'))
            assert second.stop() == 0
            eventually(lambda: 'DN' in nodetool(first, 'status'))
            with RoleClient(first, 'maker') as maker:
                maker.execute("CREATE KEYSPACE made WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 2}")
                maker.execute('CREATE TABLE made.t (k int PRIMARY KEY)')
            assert 'made.t' in str(admin.execute('LIST ALL PERMISSIONS OF maker'))
            admin.execute('DROP KEYSPACE made')
            assert 'made' not in str(admin.execute('LIST ALL PERMISSIONS OF maker'))


def test_cached_logins_outlive_system_auth(two):
    east, west, _, admin = two
    for name in 'cached', 'changed', 'dropped', 'stranger':
        admin.execute(f"CREATE ROLE {name} WITH LOGIN = true AND PASSWORD = 'a'")
        admin.execute(f'GRANT SELECT ON system_views.clients TO {name}')
    admin.execute('GRANT SELECT ON ALL MBEANS TO cached')
    assert login(west, 'cached', 'a') is None and login(west, 'changed', 'a') is None
    with RoleClient(west, 'dropped', 'a') as dropped, RoleClient(west, 'cached', 'a') as kept:
        admin.execute("ALTER ROLE changed WITH PASSWORD = 'b'")
        admin.execute('DROP ROLE dropped')
        assert ask(west, 'POST /api/v1/timeout/set?type=read&ms=2000').status == 200
        east.signal(signal.SIGSTOP)  # first silent, then known to be down
        assert login(west, 'cached', 'a') is None
        east.kill()
        eventually(lambda: 'Cannot achieve' in login(west, 'stranger', 'a')[1])
        assert dropped.is_shut_out(SECRETS) and not kept.refusal(SECRETS)
    for _ in range(8):  # on every worker
        with RoleClient(west, 'cached', 'a') as client:
            assert not client.refusal(SECRETS) and client.refusal('SELECT * FROM system_auth.roles')
    assert thrift_login(west, 'cached', 'a') is None and http_status(west, 'cached', 'a') == 200
    assert 'are incorrect' in login(west, 'cached', 'wrong')[1]
    for name in 'stranger', 'changed', 'dropped':
        code, text = login(west, name, 'a')
        assert code == BAD_CREDENTIALS and text.startswith('Unable to perform authentication')
        assert thrift_login(west, name, 'a') == text
    with pytest.raises(NoHostAvailable) as failure, connected(west, auth_provider=PlainTextAuthProvider('stranger', 'a')):
        pass
    error, = failure.value.errors.values()  # the driver would give the node up after an AuthenticationFailed
    assert 'Unable to perform authentication' in str(error) and not isinstance(error, AuthenticationFailed)
    assert west.stop() == 0
