"""The connections of a login that is taken away are closed."""
import contextlib

import pytest

import thrift_client
from admin_client import ask
from driver import connected
from logins import BAD_CREDENTIALS, LOCAL, PERMISSIONS, login, whole_log
from role_client import RoleClient
from waiting import eventually

from cassandra.auth import PlainTextAuthProvider
from cassandra.cluster import NoHostAvailable
from cassandra.policies import ConstantReconnectionPolicy

REGISTER = 11
REMOVALS = {
    'dropped': ['DROP ROLE dropped'],
    'barred': ['ALTER ROLE barred WITH LOGIN = false'],
    'again': ['DROP ROLE again', "CREATE ROLE again WITH LOGIN = true AND PASSWORD = 'a'"],
}


def count_errors(node):
    lines = ask(node, 'GET /metrics').text.splitlines()
    return sum(int(line.split()[-1]) for line in lines if line.startswith('ilion_client_errors_total'))


def over_thrift(node, name):
    client = thrift_client.connect(node, timeout_s=120)
    client.login(thrift_client.generated()[1].AuthenticationRequest({'username': name, 'password': 'a'}))
    return contextlib.closing(client)


def test_idle_connections_and_listeners_are_closed(make_node):
    node = make_node(config=PERMISSIONS)
    with contextlib.ExitStack() as stack:
        admin = stack.enter_context(RoleClient(node, 'cassandra', 'cassandra'))
        clients = {}
        for name in *REMOVALS, 'kept':
            admin.create_login(name)
            opened = RoleClient(node, name), RoleClient(node, name), over_thrift(node, name)
            clients[name] = [stack.enter_context(c) for c in opened]
            clients[name][1].request(REGISTER, b'\0\1\0\x0dSTATUS_CHANGE')
        admin.execute("ALTER ROLE kept WITH PASSWORD = 'b'")
        for statement in sum(REMOVALS.values(), []):
            admin.execute(statement)
        renewed = stack.enter_context(RoleClient(node, 'again'))
        assert ask(node, 'GET /api/v1/session', ('barred', 'a')).status == 401
        admin.execute('ALTER ROLE cassandra WITH LOGIN = false')  # it still gets its answer
        assert admin.closed()
        for name in REMOVALS:
            idle, listener, thrift = clients[name]
            assert idle.closed() and listener.closed()
            with pytest.raises(thrift_client.TTransport.TTransportException):
                thrift.describe_version()
        for client in renewed, *clients['kept'][:2]:
            client.execute(LOCAL)
        clients['kept'][2].describe_version()
    assert whole_log(node).count("Closing connections of role 'dropped', because the role was dropped") == 1
    assert login(node, 'dropped', 'a')[0] == BAD_CREDENTIALS
    assert node.stop() == 0


def test_a_driver_logs_in_again_when_its_role_is_back(make_node):
    def is_served():
        with contextlib.suppress(NoHostAvailable):
            return bool(session.execute(LOCAL))

    node = make_node(config=PERMISSIONS)
    with RoleClient(node, 'cassandra', 'cassandra') as admin:
        admin.create_login('shop')
        with connected(node, auth_provider=PlainTextAuthProvider('shop', 'a'),
                       reconnection_policy=ConstantReconnectionPolicy(0.1, None)) as session:
            admin.execute('DROP ROLE shop')
            eventually(lambda: not is_served())
            before = count_errors(node)
            eventually(lambda: count_errors(node) >= before + 3)  # it goes on trying after a refusal
            admin.create_login('shop')
            eventually(is_served)
