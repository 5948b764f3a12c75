"""The PROXY protocol, from HAProxy and from headers that the tests write."""
import contextlib
import os
import re
import shutil
import socket
import struct
import subprocess
import types

import pytest

import audit_files
import thrift_client
import wire
from admin_client import ask, nodetool
from certificates import for_clients, keys, make_certificate, trusting  # noqa: F401
from conftest import ROOT, Node, free_ports, require_program
from driver import connected
from logins import whole_log
from monitor_client import get, metrics
from role_client import AUTH_RESPONSE, CONFIG, RoleClient
from rings import Ring
from waiting import eventually

BALANCER = '127.0.0.9'
REFUSED = 'ilion_proxy_connections_refused_total'
STARTUP = wire.frame(wire.STARTUP, wire.HELLO)
SIGNATURE = b'\r\n\r\n\0\r\nQUIT\n'
KEYS = 'native_transport_port_proxy_protocol', 'rpc_port_proxy_protocol', 'native_transport_port_ssl_proxy_protocol'
NETWORKS = "proxy_protocol_trusted_networks: ['2001:db8::/32', 127.0.0.8/31, 127.0.0.12]\n"
OPEN = 'authenticator: AllowAllAuthenticator\n'


def v1(ip, port=4000):
    return (f'PROXY TCP6 {ip} ::2 {port} 9042\r\n' if ':' in ip else f'PROXY TCP4 {ip} 192.0.2.1 {port} 9042\r\n').encode()


def binary(command, protocol, body=b''):
    return SIGNATURE + struct.pack('>BBH', command, protocol, len(body)) + body


def v2(ip, port=4000, extensions=b''):
    address = socket.inet_pton(socket.AF_INET6 if ':' in ip else socket.AF_INET, ip)
    return binary(0x21, 0x21 if ':' in ip else 0x11, address + bytes(len(address)) + struct.pack('>HH', port, 9042) + extensions)


@contextlib.contextmanager
def proxied_node(config='', n_ports=2, access=OPEN):
    ports = free_ports(n_ports)
    config += ''.join(f'{key}: {port}\n' for key, port in zip(KEYS, ports)) + NETWORKS + access
    node = Node(require_program(), config=config)
    node.proxy_cql, node.proxy_thrift, node.proxy_tls = (*ports, None)[:3]
    try:
        yield node.start()
        assert node.stop() == 0, node.log()
    finally:
        node.remove()


@pytest.fixture(scope='module')
def node(keys):  # noqa: F811
    with proxied_node(for_clients(keys, optional='true') + 'proxy_protocol_header_timeout: 10m\n', 3) as started:
        yield started


def dial(node, data, port=None, source=BALANCER):
    c = wire.Connection(node, port or node.proxy_cql, startup=False, source=source)
    with contextlib.suppress(ConnectionError):  # the node has refused it already
        c.send(data)
    return c


def seen(node):
    return [f"{c['address']} {c['port']}" for c in get(node, 'clients')['clients']]


def own_address(c):
    return '{} {}'.format(*c.socket.getsockname())


@contextlib.contextmanager
def haproxy(directory, config, address):
    program = shutil.which('haproxy', path=os.environ['PATH'] + ':/usr/sbin') or pytest.skip('haproxy is not installed')
    (directory / 'haproxy.cfg').write_text('global\n maxconn 100\n nbthread 1\n' + config)
    process = subprocess.Popen([program, '-db', '-f', directory / 'haproxy.cfg'],
                               stdin=subprocess.DEVNULL)

    def listens():
        assert process.poll() is None
        with socket.socket() as s:
            return s.connect_ex(address) == 0

    try:
        eventually(listens)
        yield
    finally:
        process.kill()
        process.wait()


@contextlib.contextmanager
def balanced(node, directory, options, client):
    """The node as clients reach it through HAProxy, which gives them the address `client`."""
    cql, thrift, tls = free_ports(3)
    config = 'defaults\n mode tcp\n timeout connect 60s\n timeout client 60s\n timeout server 60s\n' + ''.join(
        f'listen p{front}\n bind 127.0.0.1:{front}\n tcp-request connection set-src str({client})\n'
        f' server n 127.0.0.1:{back} source {BALANCER} {options}\n'
        for front, back in ((tls, node.proxy_tls), (thrift, node.proxy_thrift), (cql, node.proxy_cql)) if back)
    with haproxy(directory, config, ('127.0.0.1', cql)):
        yield types.SimpleNamespace(host='127.0.0.1', native_port=cql, rpc_port=thrift, tls_port=tls)


# ---- HAProxy ----

@pytest.mark.parametrize('options, client', [('send-proxy', '192.0.2.7'), ('send-proxy', '2001:db8::7'),
                                             ('send-proxy-v2', '2001:db8::8'),
                                             ('send-proxy-v2 proxy-v2-options crc32c,unique-id', '192.0.2.8')])
def test_clients_behind_haproxy(node, keys, tmp_path, options, client):  # noqa: F811
    refused = metrics(node)[REFUSED]
    with balanced(node, tmp_path, f'{options} check inter 20ms fall 1000', client) as front:
        secure = types.SimpleNamespace(host=front.host, native_port=front.tls_port)
        for at, context in (front, None), (front, trusting(keys)), (secure, trusting(keys)):
            with connected(at, ssl_context=context) as session:
                rows = session.execute('SELECT address, ssl_enabled FROM system_views.clients')
                assert (client, bool(context)) in map(tuple, rows)
        for framed in True, False:
            with thrift_client.connected(front, framed=framed) as c:
                assert c.describe_cluster_name() == 'Compat'
        with wire.Connection(front, front.rpc_port):
            assert client in nodetool(node, 'clientstats', '--all').stdout
    assert metrics(node)[REFUSED] == refused and 'could not connect by TLS' not in whole_log(node)


def test_cidr_rules_and_the_audit_log_use_the_client(tmp_path):
    def log_in(header):
        with dial(node, header + STARTUP) as c:
            c.answer()
            c.send(wire.frame(AUTH_RESPONSE, b'\0\0\0\7\0shop\0a'))
            return c.answer()[0] != wire.ERROR

    config = CONFIG + audit_files.ENABLED + ('initial_superuser_password: a\nauth_bcrypt_cost: 4\ncidr_authorizer:\n'
                                             '  class_name: CassandraCIDRAuthorizer\n'
                                             '  parameters: {cidr_authorizer_mode: ENFORCE}\n')
    with proxied_node(config, access='') as node:
        assert nodetool(node, 'updatecidrgroup', 'office', '192.0.2.0/28', '2001:db8::/64', '127.0.0.1/32').returncode == 0
        with RoleClient(node, 'cassandra') as admin:
            admin.execute("CREATE ROLE shop WITH LOGIN = true AND PASSWORD = 'a' AND ACCESS FROM CIDRS {'office'}")
        assert log_in(v1('192.0.2.7')) and log_in(v2('2001:db8::7'))
        assert not any(map(log_in, [v1('192.0.2.77'), v2('127.0.0.1'), v2('::ffff:127.0.0.1'), binary(0x20, 0)]))
        _, generated = thrift_client.generated()
        login = generated.AuthenticationRequest({'username': 'shop', 'password': 'a'})
        with balanced(node, tmp_path, 'send-proxy-v2', '192.0.2.9') as front, thrift_client.connected(front) as c:
            c.login(login)
        with balanced(node, tmp_path, 'send-proxy', '192.0.2.99') as front, thrift_client.connected(front) as c:
            with pytest.raises(generated.AuthenticationException, match='192.0.2.99'):
                c.login(login)
        sources = {'192.0.2.7', '2001:db8::7', '192.0.2.77', BALANCER, '192.0.2.9', '192.0.2.99'}
        eventually(lambda: sources <= {entry.get('source') for entry in audit_files.entries_of(node)},
                   lambda: audit_files.entries_of(node))


def test_a_driver_reaches_every_node_through_the_balancer_of_the_manual(tmp_path):
    defaults, listen = re.search(r'(?s)```\n(defaults.*?)(listen .*?)```',
                                 (ROOT / 'docs/operate/load-balancers.md').read_text()).groups()
    port, = free_ports(1)
    ring = Ring(2, f'{KEYS[0]}: {port}\nproxy_protocol_trusted_networks: [127.0.0.0/24]\n' + OPEN)
    config, native_port = defaults, ring.nodes[0].native_port
    for i, n in enumerate(ring.nodes, 1):
        n.properties.append(f'-Dcassandra.settings.broadcast_rpc_address=127.0.1.{i}')
        config += (listen.replace('node1', f'node{i}').replace('192.0.2.1:9042', f'127.0.1.{i}:{native_port}')
                   .replace('10.0.0.1:9043', f'{n.host}:{port}') + '    tcp-request connection set-src str(192.0.2.7)\n')
    try:
        ring.start()
        with haproxy(tmp_path, config, ('127.0.1.2', native_port)):
            with connected(types.SimpleNamespace(host='127.0.1.1', native_port=native_port)) as session:
                session.execute('SELECT key FROM system.local')
                for n in ring.nodes:
                    eventually(lambda: {client.split()[0] for client in seen(n)} == {'192.0.2.7'}, lambda: seen(n))
    finally:
        ring.remove()


# ---- headers ----

@pytest.mark.parametrize('header, client', [
    (v1('192.0.2.7', 65535), '192.0.2.7 65535'), (v1('2001:DB8:0::7', 0), '2001:db8::7 0'),
    (v1('::ffff:192.0.2.7'), '192.0.2.7 4000'), (v2('::ffff:192.0.2.8'), '192.0.2.8 4000'),
    (v2('2001:db8::7', 1), '2001:db8::7 1'), (v2('127.0.0.77'), '127.0.0.77 4000'),
    (v2('192.0.2.9', extensions=b'\xea\xff\xf0' + bytes(0xfff0)), '192.0.2.9 4000'),
    *((header, None) for header in (
        b'PROXY UNKNOWN\r\n', b'PROXY UNKNOWN '.ljust(105, b'x') + b'\r\n', binary(0x20, 0), binary(0x20, 0x11, b'abc'),
        binary(0x21, 0), binary(0x21, 0x31, bytes(216)), binary(0x21, 0x12, bytes(range(1, 13))),
        v1('127.0.0.1'), v2('::1'), v2('::ffff:127.0.0.1'), v1('0.0.0.0'), v2('::')))],
    ids=lambda value: 'header' if isinstance(value, bytes) else value)
def test_what_a_header_names(node, header, client):
    with dial(node, header + STARTUP) as c:
        assert c.answer()[0] == wire.READY
        assert (client or own_address(c)) in seen(node)


def test_a_node_without_an_authenticator_refuses_the_balancers_clients():
    with proxied_node(access='') as node, dial(node, v1('192.0.2.10') + STARTUP) as c:
        assert 'AllowAllAuthenticator' in str(c.answer())


@pytest.mark.parametrize('header', [v1('192.0.2.10'), v2('192.0.2.10', extensions=b'\4\0\1x')], ids=['v1', 'v2'])
def test_a_header_arrives_byte_by_byte(node, header):
    with dial(node, b'') as c, wire.Connection(node) as other:
        for byte in header + STARTUP:
            c.send(bytes([byte]))
            other.ask('SELECT key FROM system.local')  # lets the node read the byte alone
        assert c.answer()[0] == wire.READY and '192.0.2.10 4000' in seen(node)


@pytest.mark.parametrize('header', [v1('192.0.2.11'), v2('192.0.2.11', extensions=b'\4\0\1x')], ids=['v1', 'v2'])
def test_a_header_shares_its_packet_with_the_tls_handshake(node, keys, header):  # noqa: F811
    c = dial(node, b'', node.proxy_tls)
    c.socket.send(header, socket.MSG_MORE)
    c.socket = trusting(keys).wrap_socket(c.socket, server_hostname=node.host)
    with c:
        c.send(STARTUP)
        assert c.answer()[0] == wire.READY and '192.0.2.11 4000' in seen(node)


MALFORMED = [b'', b'\x16\3\1\2\0', b'proxy TCP4 1.2.3.4 1.2.3.5 1 2\r\n', b'PROXY \r\n', b'PROXY \n', b'PROXY TCP4\r\n',
             b'PROXY UNKNOWN '.ljust(106, b'x') + b'\r\n', b'PROXY UNKNOWNS\r\n', b'PROXY TCP4 1.2.3.4 1.2.3.5 1 2\n',
             *(b'PROXY %s\r\n' % fields for fields in (
                 b'TCP5 1.2.3.4 1.2.3.5 1 2', b'TCP4 ::2 ::3 1 2', b'TCP6 1.2.3.4 1.2.3.5 1 2', b'TCP4 1.2.3.4 host 1 2',
                 b'TCP4 1.2.3.4 1.2.3.5 65536 2', b'TCP4 1.2.3.4 1.2.3.5 -1 2', b'TCP4 1.2.3.4 1.2.3.5 01 2',
                 b'TCP4 1.2.3.4 1.2.3.5 1', b'TCP4 1.2.3.4 1.2.3.5 1 2 3', b'TCP4  1.2.3.4 1.2.3.5 1 2',
                 b'TCP4 1.2.3.4 1.2.3.5 1 2\0 3')),
             binary(0x11, 0x11, bytes(12)), binary(0x22, 0x11, bytes(12)), binary(0x21, 0x41, bytes(12)),
             binary(0x21, 0x13, bytes(12)), binary(0x21, 0x11, bytes(11)), binary(0x21, 0x21, bytes(35))]


def test_malformed_headers_and_other_networks_are_refused():
    with proxied_node() as node:
        for source in '127.0.0.1', '127.0.0.10':
            with dial(node, v1('192.0.2.7') + STARTUP, source=source) as c:
                assert c.answer() is None
        for header in MALFORMED:
            with dial(node, header + STARTUP) as c:
                assert c.answer() is None, header
        assert metrics(node)[REFUSED] == 2 + len(MALFORMED)
        lines = re.findall(r'Refused (\S+):\d+ on a PROXY port .*?: (.*)', whole_log(node))
        assert len(lines) == 16 and lines[1] == ('127.0.0.10', 'it is not in proxy_protocol_trusted_networks')
        assert lines[2][1].startswith('it sent no PROXY header')
        with dial(node, v1('192.0.2.7') + STARTUP, source='127.0.0.12') as c:
            assert c.answer()[0] == wire.READY


def test_only_the_first_header_on_a_proxy_port_counts(node):
    for port, data in ((node.native_port, b''), (node.rpc_port, b''), (node.proxy_cql, v2('192.0.2.7'))):
        with dial(node, data + v1('192.0.2.66') + STARTUP, port) as c:
            assert (c.answer() or [None])[0] != wire.READY and '192.0.2.66 4000' not in seen(node)


def test_a_header_times_out():
    with proxied_node('proxy_protocol_header_timeout: 50ms\n') as node:
        for part in b'', b'PROXY TCP4', v2('192.0.2.7')[:20], v2('192.0.2.7', extensions=bytes(9))[:-1]:
            with dial(node, part) as c:
                assert c.closed()
        assert whole_log(node).count('within proxy_protocol_header_timeout') == 4


# ---- TLS, limits and stops ----

def test_required_tls_verifies_the_forwarded_address(keys):  # noqa: F811
    def is_served(port, ip):
        with dial(node, v2(ip), port) as c, contextlib.suppress(OSError):
            c.socket = trusting(keys, client='far').wrap_socket(c.socket, server_hostname=node.host)
            c.send(STARTUP)
            return c.answer() is not None

    make_certificate(keys, 'far', '192.0.2.7')
    with proxied_node(for_clients(keys, require_client_auth='true', require_endpoint_verification='true',
                                  truststore=keys / 'far.pem'), 3) as node:
        for port in node.proxy_cql, node.proxy_thrift, node.proxy_tls:
            assert is_served(port, '192.0.2.7') and not is_served(port, '192.0.2.8')
            with dial(node, v2('192.0.2.7') + STARTUP, port) as plain:
                assert (plain.answer() or [None])[0] != wire.READY


def test_limits_count_clients_and_not_the_balancer():
    def is_admitted(ip):
        held.append(dial(node, v2(ip) + STARTUP))
        return held[-1].answer() is not None

    held = []
    with proxied_node('native_transport_max_concurrent_connections: 4\nproxy_protocol_header_timeout: 10m\n'
                      'native_transport_max_concurrent_connections_per_ip: 1\n') as node:
        eventually(lambda: metrics(node)['ilion_connections'] == 0)
        assert all(map(is_admitted, ['192.0.2.1', '192.0.2.2', '192.0.2.3'])) and not is_admitted('192.0.2.2')
        silent = dial(node, b'')
        eventually(lambda: metrics(node)['ilion_connections'] == 4)
        assert not is_admitted('192.0.2.4')
        silent.close()
        eventually(lambda: is_admitted('192.0.2.4'))
    for c in held:
        c.close()


def test_the_ports_close_and_open_with_the_ordinary_ones(keys):  # noqa: F811
    def open_ports():
        return [node.answers(port) for port in (node.native_port, node.proxy_cql, node.proxy_tls, node.proxy_thrift)]

    def run(command):
        assert nodetool(node, command).returncode == 0

    with proxied_node(for_clients(keys, optional='true') + 'proxy_protocol_header_timeout: 10m\n', 3) as node:
        with dial(node, v1('192.0.2.7') + STARTUP, node.proxy_tls) as plain:
            assert (plain.answer() or [None])[0] != wire.READY
        with dial(node, b'PROXY') as slow, dial(node, v1('192.0.2.7') + STARTUP) as served:
            assert served.answer()[0] == wire.READY
            run('disablebinary')
            assert slow.closed() and served.closed() and open_ports() == [False, False, False, True]
        with socket.create_server((node.host, node.proxy_tls)):
            assert 'already in use' in nodetool(node, 'enablebinary').stderr
        assert open_ports() == [False, False, False, True]
        run('enablebinary')
        run('disablethrift')
        assert open_ports() == [True, True, True, False]
        run('enablethrift')
        with dial(node, b'', node.proxy_thrift) as slow:
            run('drain')
            assert slow.closed() and open_ports() == [False] * 4


def test_a_requested_restart_keeps_the_ports():
    with proxied_node() as node:
        assert ask(node, 'POST /api/v1/restart').status == 200
        eventually(lambda: whole_log(node).count('Accepting Thrift clients by the PROXY protocol') == 2)
        with dial(node, v1('192.0.2.7') + STARTUP) as c:
            assert c.answer()[0] == wire.READY


@pytest.mark.parametrize('config, status, message', [
    (f'{KEYS[1]}: {{free}}\n', 1, 'requires proxy_protocol_trusted_networks'),
    (f'{KEYS[2]}: {{free}}\n{NETWORKS}', 1, 'requires enabled: true in client_encryption_options'),
    (f'{KEYS[0]}: {{free}}\n{KEYS[1]}: {{free}}\n{NETWORKS}', 1, f'is also the {KEYS[0]}'),
    (f'{KEYS[0]}: {{free}}\nproxy_protocol_trusted_networks: [10.0.0.0/33]\n', 1, "'10.0.0.0/33' is not an IP address"),
    (NETWORKS, 0, 'have no effect without a port')])
def test_mistakes_in_the_configuration(config, status, message):
    node = Node(require_program(), config=config.format(free=free_ports(1)[0]))
    try:
        done = subprocess.run([*node.command(), '--check-config'], capture_output=True, text=True, timeout=60)
        assert done.returncode == status and message in done.stdout + done.stderr
    finally:
        node.remove()
