"""What another machine can do on the management port, and with the default password. test_admin_users.py runs this file."""
import contextlib
import pathlib

import pytest

import wire
from admin_client import PERMISSIONS, ROOT_LOGIN, ask
from callers import ask_as, on_machine
from conftest import Node, require_program
from logins import BAD_CREDENTIALS, thrift_login, whole_log
from other_machine import HERE, THERE, ip, other_machine
from role_client import Refused, RoleClient
from waiting import eventually

VERSION, FLUSH = 'GET /api/v1/version', 'POST /api/v1/flush'
OPEN = 'authenticator: AllowAllAuthenticator\n'
ADVICE = "works only on a node's own machine"


@pytest.fixture(scope='module')
def there():
    with other_machine() as prefix:
        yield prefix


@contextlib.contextmanager
def running(config, address=HERE):
    node = Node(require_program(), config=config)
    yaml = pathlib.Path(node.dir, 'conf/cassandra.yaml')
    yaml.write_text(yaml.read_text().replace('"127.0.0.1"', HERE).replace('127.0.0.1', address)
                    .replace(f'storage_port: {node.storage_port}', 'storage_port: 7000'))
    node.host = address
    try:
        yield node.start()
    finally:
        node.remove()


def refusals(node, password):
    """On the three ports; None where the login succeeds."""
    cql = None
    try:
        RoleClient(node, 'cassandra', password).socket.close()
    except Refused as why:
        assert why.code == BAD_CREDENTIALS
        cql = why.text
    return [cql, thrift_login(node, 'cassandra', password), ask(node, VERSION, ('cassandra', password)).json.get('error')]


def test_the_default_password_works_only_on_the_nodes_machine(there):
    with running(PERMISSIONS) as node:
        for _ in 'before it is cached', 'after':
            with on_machine(there):
                while_valid = refusals(node, 'cassandra')
                assert all(ADVICE in text for text in while_valid)
                assert not any(ADVICE in text for text in refusals(node, 'guess'))
            assert refusals(node, 'cassandra') == [None] * 3
        assert 'It has the default password' in whole_log(node)
        with RoleClient(node, 'cassandra', 'cassandra') as admin:
            admin.execute('ALTER ROLE cassandra WITH LOGIN = true')
            with on_machine(there):
                assert refusals(node, 'cassandra') == while_valid
            admin.execute("ALTER ROLE cassandra WITH PASSWORD = 'other'")
            with on_machine(there):  # a guesser cannot tell the two states apart
                assert refusals(node, 'cassandra') == while_valid and refusals(node, 'other') == [None] * 3
            admin.execute("ALTER ROLE cassandra WITH PASSWORD = 'cassandra'")
        with on_machine(there):
            assert refusals(node, 'cassandra') == [None] * 3


def test_a_named_default_password_works_everywhere(there):
    with running(PERMISSIONS + 'initial_superuser_password: cassandra\n') as node:
        with on_machine(there):
            assert refusals(node, 'cassandra') == [None] * 3


def test_a_proxy_header_decides_whether_the_client_is_local(there):
    def outcome(client):
        with wire.Connection(node, 9043, startup=False) as c:
            c.send(f'PROXY TCP4 {client} {HERE} 4000 9042\r\n'.encode() + wire.frame(wire.STARTUP, wire.HELLO))
            c.answer()
            c.send(wire.frame(15, b'\0\0\0\x14\0cassandra\0cassandra'))
            return c.answer()[0] != wire.ERROR

    with running(PERMISSIONS + f'native_transport_port_proxy_protocol: 9043\nproxy_protocol_trusted_networks: [{HERE}]\n') as node:
        assert (outcome(HERE), outcome(THERE)) == (True, False)


def test_a_sidecar_is_not_local_but_other_addresses_of_the_machine_are(there):
    ip('address', 'add', '10.77.0.3/24', 'dev', 'here')
    with running(PERMISSIONS) as node:
        assert [ask_as(0, node, FLUSH, source=source).status for source in ('127.0.0.6', '10.77.0.3')] == [401, 200]
        assert ask_as(0, node, FLUSH, ROOT_LOGIN, '127.0.0.6').status == 401
        node.host = '127.0.0.1'
        assert ask_as(0, node, FLUSH, source='127.0.0.6').status == 200


def test_without_passwords_other_machines_only_look_and_operators_manage_the_ring(there):
    with running(OPEN + 'admin_login: never\n') as first, contextlib.ExitStack() as stack:
        with on_machine(there):
            second = stack.enter_context(running(OPEN, THERE))
            assert ask(first, FLUSH).status == 200
            eventually(lambda: ask(second, f'{FLUSH}?node={HERE}').status == 200)
        eventually(lambda: ask(first, f'{FLUSH}?node={THERE}').status == 200)
        assert ask(second, VERSION).status == ask(second, f'{VERSION}?node={HERE}').status == 200
        for request in FLUSH, f'{FLUSH}?node={HERE}', 'POST /api/v1/cql', 'POST /api/v1/cluster/restart', 'GET /api/v1/log':
            answer = ask(second, request)
            assert answer.status == 403 and 'Do it there' in answer.json['error'], request
        with on_machine(there):  # the first node's admin_login does not open the second
            assert [ask(first, f'{request}?node={THERE}').status for request in (VERSION, FLUSH)] == [200, 403]
