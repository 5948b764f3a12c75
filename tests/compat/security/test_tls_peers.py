"""TLS with peers that misbehave, what stores trust and send, and which nodes may connect."""
import contextlib
import hashlib
import hmac
import os
import pathlib
import re
import select
import shutil
import socket
import ssl
import struct
import subprocess
import textwrap
import zlib

import pytest

import wire
from conftest import Node, free_ports, require_program
from driver import connected
from handoffs import Handoffs, costly_reads
from rings import RingNode
from certificates import CQLSH, NODETOOL, PASSWORD, for_clients, make_certificate, openssl, trusting
from waiting import eventually

PATIENCE_S = 60
WELCOME, NEEDS_TLS, WRONG_CERTIFICATE = 0, 7, 8


def issue(path, name, issuer, address='127.0.0.1', days=2, ca=False):
    openssl('req', '-x509', '-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:prime256v1', '-nodes', '-days', days, '-subj',
            f'/CN={name}', '-addext', f'subjectAltName=IP:{address}', '-addext', f'basicConstraints=CA:{str(ca).upper()}',
            '-CA', path / f'{issuer}.pem', '-CAkey', path / f'{issuer}.key', '-keyout', path / f'{name}.key', '-out',
            path / f'{name}.pem')
    join(path, f'{name}.store', f'{name}.key', f'{name}.pem')


def join(path, name, *parts):
    (path / name).write_text(''.join((path / part).read_text() for part in parts))
    return path / name


def pkcs12(path, name, *options):
    openssl('pkcs12', '-export', '-in', path / 'leaf.store', '-certfile', path / 'others.pem', '-out', path / name,
            '-passout', f'pass:{PASSWORD}', *options)


@pytest.fixture(scope='module')
def keys(tmp_path_factory):
    """root signs middle, which signs leaf; root also signs n1 to n3, sibling and lasting."""
    path = tmp_path_factory.mktemp('keys')
    for name in 'root', 'node', 'other':
        make_certificate(path, name)
    issue(path, 'middle', 'root', ca=True)
    issue(path, 'leaf', 'middle')
    issue(path, 'sibling', 'root')
    issue(path, 'lasting', 'root', days=400)
    for number in 1, 2, 3:
        issue(path, f'n{number}', 'root', f'127.0.0.{number}')
    join(path, 'others.pem', 'other.pem', 'root.pem', 'middle.pem')
    join(path, 'shuffled.store', 'others.pem', 'leaf.store')
    pkcs12(path, 'leaf.p12')
    pkcs12(path, 'no-mac.p12', '-nomac')
    pkcs12(path, 'rc2.p12', '-legacy')
    return path


def whole_log(node):
    return pathlib.Path(node.output).read_text()


def encrypted(node, context, port=None):
    return context.wrap_socket(socket.create_connection((node.host, port or node.native_port), PATIENCE_S),
                               server_hostname=node.host)


def is_served(node, context):
    with contextlib.suppress(ssl.SSLError, ConnectionError), encrypted(node, context) as s:
        s.sendall(wire.frame(wire.OPTIONS))
        return s.recv(9)[4:5] == bytes([wire.SUPPORTED])
    return False


def is_closed(s):
    with contextlib.suppress(ConnectionError, ssl.SSLError):
        while s.recv(1 << 16):
            pass
    return True


# ---- clients that misbehave ----

@pytest.fixture(scope='module')
def large(keys):
    """A node with an answer that no socket buffer holds. It must stop when asked: no worker is stuck."""
    node = Node(require_program(), config=for_clients(keys, 'node.store') + 'worker_threads: 1\n')
    try:
        with connected(node.start(), ssl_context=trusting(keys)) as session:
            session.execute("CREATE KEYSPACE t WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}")
            session.execute('CREATE TABLE t.t (k int PRIMARY KEY, v blob)')
            insert = session.prepare('INSERT INTO t.t (k, v) VALUES (?, ?)')
            for k in range(12):
                session.execute(insert, (k, bytes(1 << 20)))
        yield node
        assert node.stop() == 0
    finally:
        node.remove()


def open_sockets(node):
    count = 0
    for fd in pathlib.Path(f'/proc/{node.process.pid}/fd').iterdir():
        with contextlib.suppress(OSError):
            count += str(fd.readlink()).startswith('socket:')
    return count


@pytest.mark.parametrize('protocol', ('TLSv1_2', 'TLSv1_3'))
@pytest.mark.parametrize('notify, half_close', [(True, False), (True, True), (False, True), (False, False)])
def test_a_client_leaves_during_a_large_answer(large, keys, protocol, notify, half_close):
    context = trusting(keys)
    context.maximum_version = getattr(ssl.TLSVersion, protocol)
    before = open_sockets(large)
    with encrypted(large, context) as s:
        s.sendall(wire.frame(wire.STARTUP, wire.HELLO))
        s.recv(9)
        s.sendall(wire.query('SELECT * FROM t.t'))
        s.recv(9)
        s.setblocking(False)
        if notify:
            with contextlib.suppress(ssl.SSLError):
                s.unwrap()
        if half_close:
            socket.socket.shutdown(s, socket.SHUT_WR)
        assert is_served(large, context)
    assert is_served(large, context)
    eventually(lambda: open_sockets(large) <= before)


class Records:
    """Writes the records of a TLS 1.3 connection itself, to send what OpenSSL's client does not."""

    def __init__(self, node, keys, tmp_path):
        self.cipher = pytest.importorskip('cryptography.hazmat.primitives.ciphers.aead').AESGCM
        context = trusting(keys)
        context.keylog_filename = str(tmp_path / 'secrets')
        self.socket = encrypted(node, context)
        assert self.socket.cipher()[0] == 'TLS_AES_256_GCM_SHA384'
        self.secret = bytes.fromhex(re.search(r'CLIENT_TRAFFIC_SECRET_0 \w+ (\w+)', (tmp_path / 'secrets').read_text())[1])
        self.number = 0

    def derive(self, label, n):
        label = b'tls13 ' + label
        return hmac.new(self.secret, struct.pack('>HB', n, len(label)) + label + b'\0\1', hashlib.sha384).digest()[:n]

    def record(self, kind, data):
        head = struct.pack('>BHH', 23, 0x303, len(data) + 17)
        nonce = (int.from_bytes(self.derive(b'iv', 12), 'big') ^ self.number).to_bytes(12, 'big')
        self.number += 1
        return head + self.cipher(self.derive(b'key', 32)).encrypt(nonce, data + bytes([kind]), head)

    def key_update(self):
        record = self.record(22, b'\x18\0\0\1\0')
        self.secret, self.number = self.derive(b'traffic upd', 48), 0
        return record

    def send(self, *records):
        socket.socket.sendall(self.socket, b''.join(records))


@pytest.mark.parametrize('updates, served', [(3, True), (100, False)])
def test_key_updates(large, keys, tmp_path, updates, served):
    client, answer = Records(large, keys, tmp_path), b''
    with client.socket, contextlib.suppress(ConnectionError, ssl.SSLError):
        client.send(*[client.key_update() for _ in range(updates)], client.record(23, wire.frame(wire.OPTIONS)))
        answer = client.socket.recv(9)
    assert bool(answer) == served


def test_key_updates_while_other_workers_run_the_requests(make_node, keys, tmp_path):
    handoffs = Handoffs(True)
    node = make_node(config=for_clients(keys, 'node.store') + handoffs.config)
    for attempt in handoffs.rounds():
        (tmp_path / str(attempt)).mkdir()
        client = Records(node, keys, tmp_path / str(attempt))
        with client.socket, client.socket.makefile('rb') as answers, handoffs.counting(node):
            messages = [wire.frame(wire.STARTUP, wire.HELLO), *costly_reads(300)]
            client.send(*(record for message in messages for record in (client.key_update(), client.record(23, message))))
            for _ in messages:
                *_, opcode, length = wire.HEADER.unpack(answers.read(wire.HEADER.size))
                assert opcode != wire.ERROR and len(answers.read(length)) == length
            client.send(*[client.record(23, message) for message in messages[1:]], *[client.key_update() for _ in range(100)])
            assert is_closed(client.socket)


def test_an_unfinished_key_update_ends_the_connection(large, keys, tmp_path):
    client = Records(large, keys, tmp_path)
    client.send(client.record(23, wire.frame(wire.STARTUP, wire.HELLO)))
    client.socket.recv(9)
    client.send(client.record(23, wire.query('SELECT * FROM t.t')), client.record(22, b'\x18\0\0\1'))
    with client.socket:
        assert is_closed(client.socket)


def test_stalled_handshakes_displace_each_other(large, keys):
    announce_128_kib = bytes([22, 3, 1, 0, 4, 1, 2, 0, 0])
    with contextlib.ExitStack() as stack:
        stalled = [stack.enter_context(socket.create_connection((large.host, large.native_port), PATIENCE_S))
                   for _ in range(200)]
        for s in stalled:
            s.sendall(announce_128_kib)
        # Until the node has seen them all, it could take the next client for an older one.
        eventually(lambda: len(select.select(stalled, [], [], 0)[0]) >= 200 - 128)
        assert is_served(large, trusting(keys))
        assert is_closed(stalled[0])
    eventually(lambda: 'oldest of 128 unfinished' in whole_log(large))


def test_a_failed_reload_keeps_connections_and_changes_are_noticed(make_node, keys, tmp_path):
    shutil.copy(keys / 'node.store', tmp_path / 'store')
    node = make_node(config=for_clients(tmp_path, 'store') + 'worker_threads: 1\ntls_reload_interval: 100ms\n')
    with encrypted(node, trusting(keys)) as before:
        (tmp_path / 'store').write_bytes((keys / 'leaf.p12').read_bytes()[:-50])
        eventually(lambda: 'the old ones stay in use' in whole_log(node))
        assert subprocess.run([NODETOOL, '-p', str(node.admin_port), 'reloadssl'], capture_output=True).returncode
        assert is_served(node, trusting(keys))
        shutil.copy(keys / 'other.store', tmp_path / 'store')
        eventually(lambda: is_served(node, trusting(keys, 'other')))
        before.sendall(wire.frame(wire.OPTIONS))
        assert before.recv(9)[4] == wire.SUPPORTED
    assert node.stop() == 0


# ---- stores and options ----

@pytest.mark.parametrize('store', ('leaf.p12', 'no-mac.p12', 'rc2.p12', 'shuffled.store'))
def test_only_the_own_chain_is_sent(make_node, keys, store):
    node = make_node(config=for_clients(keys, store))
    shown = subprocess.run(['openssl', 's_client', '-connect', f'{node.host}:{node.native_port}'], input='', text=True,
                           capture_output=True, timeout=PATIENCE_S).stdout
    assert re.findall(r'(?m)^ *\d+ s:CN ?= ?(\w+)', shown) == ['leaf', 'middle', 'root']


def clients_served(node, keys, *names):
    return [name for name in names if is_served(node, trusting(keys, client=name))]


def with_truststore(keys, truststore, **more):
    return for_clients(keys, 'node.store', require_client_auth='true', truststore=truststore, truststore_password=PASSWORD, **more)


def test_the_chain_of_a_key_is_not_trusted(make_node, keys):
    node = make_node(config=with_truststore(keys, keys / 'leaf.p12'))
    assert clients_served(node, keys, 'leaf', 'sibling', 'other') == ['leaf']


@pytest.mark.drivers
@pytest.mark.skipif(not shutil.which('keytool'), reason='no Java')
@pytest.mark.parametrize('kind', ('JKS', 'PKCS12'))
def test_keytool_marks_what_is_trusted(make_node, keys, tmp_path, kind):
    def keytool(*arguments):
        subprocess.run(['keytool', '-J-XX:TieredStopAtLevel=1', '-noprompt', *arguments], check=True, capture_output=True)
    keytool('-importkeystore', '-srckeystore', keys / 'leaf.p12', '-srcstorepass', PASSWORD, '-destkeystore', tmp_path / 'store',
            '-deststoretype', kind, '-deststorepass', PASSWORD)
    keytool('-importcert', '-keystore', tmp_path / 'store', '-storepass', PASSWORD, '-alias', 'x', '-file', keys / 'other.pem')
    node = make_node(config=with_truststore(keys, tmp_path / 'store'))
    assert clients_served(node, keys, 'leaf', 'sibling', 'other') == ['leaf', 'other']


def test_inline_pem_validity_period_and_misspelt_names(make_node, keys):
    def block(name):
        return '|\n' + textwrap.indent((keys / name).read_text(), ' ' * 8)
    node = make_node(config=f'''
client_encryption_options:
  enabled: true
  require_client_auth: true
  max_certificate_validity_period: 365d
  accepted_protocols: [TLSv1.3, TLSv1.4]
  cipher_suites: [TLS_AES_128_GCM_SHA256, TLS_AES_256_GCM_SHA348]
  ssl_context_factory:
    class_name: org.apache.cassandra.security.PEMBasedSslContextFactory
    parameters:
      private_key: {block('node.store')}
      trusted_certificates: {block('root.pem')}
''')
    assert clients_served(node, keys, 'sibling', 'lasting', 'other') == ['sibling']
    for said in 'longer than max_certificate_validity_period', 'TLSv1.4 has no effect', 'SHA348 has no effect':
        eventually(lambda: said in whole_log(node), node.log)  # a refusal is logged after the client has seen it


@pytest.mark.parametrize('store, offered', [('node.store', True), ('missing', False)])
def test_optional_without_enabled(make_node, keys, store, offered):
    node = make_node(config=for_clients(keys, store, enabled='false', optional='true'))
    assert is_served(node, trusting(keys)) == offered
    assert ('clients are not offered TLS' in whole_log(node)) != offered
    wire.Connection(node).close()


# ---- between nodes ----

def for_nodes(keys, number=1, **more):
    options = {'internode_encryption': 'all', 'keystore': keys / f'n{number}.store', 'truststore': keys / 'root.pem',
               'require_client_auth': 'true', **more}
    return 'server_encryption_options:\n' + ''.join(f'  {k}: {v}\n' for k, v in options.items())


def verdict(node, address, context=None):
    """The answer to the hello of a node with that address."""
    cluster = re.search(r"cluster_name: '?([^'\n]*)", pathlib.Path(node.dir, 'conf', 'cassandra.yaml').read_text()).group(1)
    body = bytes([len(cluster)]) + cluster.encode() + bytes([0, len(address)]) + address.encode() + struct.pack('>i', 1)
    head = b'ILIN' + struct.pack('>4BI', 1, 1, 255, 0, len(body))
    with (encrypted(node, context, node.storage_port) if context
          else socket.create_connection((node.host, node.storage_port), PATIENCE_S)) as s:
        s.sendall(head + struct.pack('>I', zlib.crc32(head + body)) + body)
        return s.recv(16)[7]


def test_a_node_needs_a_certificate_for_its_address(make_node, keys):
    node = make_node(config=for_nodes(keys, require_endpoint_verification='true'))
    context = trusting(keys, 'root', 'n2')
    assert (verdict(node, '127.0.0.2', context), verdict(node, '127.0.0.3', context)) == (WELCOME, WRONG_CERTIFICATE)


def test_silent_connections_do_not_lock_nodes_out(make_node):
    node = make_node(config='worker_threads: 1\n')
    with contextlib.ExitStack() as stack:
        silent = [stack.enter_context(socket.create_connection((node.host, node.storage_port), 5)) for _ in range(520)]
        assert verdict(node, '127.0.0.2') == WELCOME
        assert is_closed(silent[0])


def test_between_data_centers(keys):
    """Node 2 is near node 1, node 3 is not; node 3 connects with its outbound_keystore."""
    ports = free_ports(6)
    nodes = []
    try:
        for number, dc in (1, 'a'), (2, 'a'), (3, 'b'):
            more = {'outbound_keystore': keys / 'sibling.store'} if number == 3 else {}
            node = RingNode(require_program(), number, (*ports[:3], ports[2 + number]),
                            for_nodes(keys, number, internode_encryption='dc', **more) +
                            'endpoint_snitch: GossipingPropertyFileSnitch\nauto_bootstrap: false\nnum_tokens: 4\n')
            pathlib.Path(node.dir, 'conf', 'cassandra-rackdc.properties').write_text(f'dc={dc}\nrack=r\n')
            nodes.append(node)
            node.start()
        for node in nodes:
            status = [NODETOOL, '-h', node.host, '-p', str(node.admin_port), 'status']
            eventually(lambda: subprocess.run(status, capture_output=True, text=True).stdout.count('\nUN ') == 3)
        assert [verdict(nodes[0], f'127.0.0.{i}') for i in (2, 3, 9)] == [WELCOME, NEEDS_TLS, NEEDS_TLS]
        assert verdict(nodes[0], '127.0.0.3', trusting(keys, 'root', 'n3')) == WELCOME
    finally:
        for node in nodes:
            node.remove()


def test_optional_accepts_plain_nodes(make_node, keys):
    assert verdict(make_node(config=for_nodes(keys, internode_encryption='dc', optional='true')), '127.0.0.9') == WELCOME


@pytest.mark.parametrize('options, weakness', [
    ({'internode_encryption': 'none'}, 'internode_encryption is none'),
    ({'internode_encryption': 'rack'}, 'accepts plain connections'),
    ({'optional': 'true'}, 'is optional'),
    ({'require_client_auth': 'false'}, 'require_client_auth is false'),
    ({}, None),
])
def test_an_open_storage_port_is_reported(make_node, keys, options, weakness):
    node = make_node(config=for_nodes(keys, **options) + 'authenticator: PasswordAuthenticator\n'
                     'internode_authenticator: AllowAllInternodeAuthenticator\n')
    said = re.findall(r'does not authenticate nodes \((.*?)\)', whole_log(node))
    assert len(said) == bool(weakness) and all(weakness in line for line in said)
    assert 'send their passwords' not in whole_log(node)


def test_cqlsh_survives_a_node_that_has_gone(make_node, keys, tmp_path):
    node = make_node(config=for_clients(keys, 'node.store'))
    environment = dict(os.environ, HOME=str(tmp_path), SSL_CERTFILE=str(keys / 'node.pem'))
    with subprocess.Popen([CQLSH, node.host, str(node.native_port), '--ssl'], env=environment, text=True, stdin=subprocess.PIPE,
                          stdout=subprocess.DEVNULL, stderr=subprocess.PIPE) as shell:
        shell.stdin.write('SELECT * FROM system.nothing;\n')
        shell.stdin.flush()
        assert 'nothing' in shell.stderr.readline()
        node.stop()
        said = shell.communicate(f"SELECT * FROM system.local WHERE key = '{'x' * 1_000_000}';\n", PATIENCE_S)[1]
    assert said and shell.returncode > 0
