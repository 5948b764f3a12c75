"""Encrypted connections: clients of both protocols, the tools, and nodes among themselves."""
import contextlib
import os
import shutil
import socket
import ssl
import subprocess

import pytest

import thrift_client
import wire
from certificates import CQLSH, NODETOOL, PASSWORD, for_clients, keys, make_certificate, trusting  # noqa: F401
from conftest import Node, free_ports, require_program
from driver import connected
from rings import RingNode

from cassandra.cluster import NoHostAvailable  # noqa: E402


def one_row(node, **options):
    with connected(node, **options) as session:
        return session.execute('SELECT key FROM system.local').one().key


def test_clients(make_node, keys, tmp_path):  # noqa: F811
    node = make_node(config=for_clients(keys))
    for version in 4, 5:
        assert one_row(node, protocol_version=version, ssl_context=trusting(keys)) == 'local'
    with pytest.raises(NoHostAvailable):
        one_row(node, ssl_context=trusting(keys, 'other'))
    with wire.Connection(node, startup=False) as plain:
        plain.send(wire.frame(wire.STARTUP, wire.HELLO))
        assert plain.closed()
    with connected(node, ssl_context=trusting(keys)) as session:  # more than a record and more than a buffer, both ways
        session.execute("CREATE KEYSPACE t WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}")
        session.execute('CREATE TABLE t.t (k int PRIMARY KEY, v blob)')
        insert = session.prepare('INSERT INTO t.t (k, v) VALUES (?, ?)')
        values = [os.urandom(n) for n in (1, 16384, 200_000, 3_000_000)]
        for future in [session.execute_async(insert, (i, v)) for i, v in enumerate(values)]:
            future.result()
        assert {r.k: r.v for r in session.execute('SELECT * FROM t.t')} == dict(enumerate(values))
        client = session.execute('SELECT * FROM system_views.clients').one()
        assert client.ssl_enabled and client.ssl_protocol == 'TLSv1.3' and client.ssl_cipher_suite.startswith('TLS_')
        said = subprocess.run([NODETOOL, '-h', node.host, '-p', str(node.admin_port), 'clientstats', '--all'],
                              capture_output=True, text=True, timeout=30).stdout
        assert 'TLSv1.3' in said and 'TLS_' in said
    shell = [CQLSH, node.host, str(node.native_port), '--ssl', '-e', 'SELECT key FROM system.local']
    environment = dict(os.environ, HOME=str(tmp_path), SSL_CERTFILE=str(keys / 'node.pem'))
    assert 'local' in subprocess.run(shell, capture_output=True, text=True, timeout=30, env=environment).stdout


def test_thrift_by_tls(make_node, keys):  # noqa: F811
    from thrift.protocol.TBinaryProtocol import TBinaryProtocol
    from thrift.transport import TTransport
    from thrift.transport.TSocket import TSocket
    node = make_node(config=for_clients(keys))

    class Encrypted(TSocket):
        def open(self):
            super().open()
            self.handle = trusting(keys).wrap_socket(self.handle, server_hostname='127.0.0.1')

    service, _ = thrift_client.generated()
    transport = TTransport.TFramedTransport(Encrypted(node.host, node.rpc_port))
    transport.open()
    assert service.Client(TBinaryProtocol(transport)).describe_cluster_name()
    transport.close()


def test_clients_that_have_to_show_a_certificate(make_node, keys):  # noqa: F811
    node = make_node(config=for_clients(keys, 'node.store', require_client_auth='true', truststore=keys / 'trusted.p12',
                                        truststore_password=PASSWORD, accepted_protocols='[TLSv1.2]',
                                        cipher_suites='[TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256, TLS_UNKNOWN]'))
    assert one_row(node, ssl_context=trusting(keys, client='client')) == 'local'
    for client in None, 'other':
        with pytest.raises(NoHostAvailable):
            one_row(node, ssl_context=trusting(keys, client=client))
    with connected(node, ssl_context=trusting(keys, client='client')) as session:
        client = session.execute('SELECT * FROM system_views.clients').one()
        assert (client.ssl_protocol, client.ssl_cipher_suite) == ('TLSv1.2', 'TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256')
    assert 'A client could not connect by TLS' in node.log()


@pytest.mark.parametrize('protocol', ('TLSv1.2', 'TLSv1.3'))
def test_a_client_with_a_certificate_resumes_its_session(make_node, keys, protocol):  # noqa: F811
    """As Java does with each connection but the first."""
    node = make_node(config=for_clients(keys, require_client_auth='true', truststore=keys / 'trusted.p12',
                                        truststore_password=PASSWORD, accepted_protocols=f'[{protocol}]'))
    context, session, resumed = trusting(keys, client='client'), None, []
    for _ in range(2):
        plain = socket.create_connection((node.host, node.native_port))
        with context.wrap_socket(plain, server_hostname=node.host, session=session) as s:
            s.sendall(wire.frame(wire.OPTIONS, b''))
            assert s.recv(9)[4] == wire.SUPPORTED
            session = s.session
            resumed.append(s.session_reused)
    assert resumed == [False, True]


def test_optional(make_node, keys):  # noqa: F811
    node = make_node(config=for_clients(keys, optional='true'))
    assert one_row(node) == one_row(node, ssl_context=trusting(keys)) == 'local'
    with contextlib.closing(thrift_client.connect(node)) as client:
        assert client.describe_cluster_name()


def test_certificates_are_replaced_while_it_runs(make_node, keys, tmp_path):  # noqa: F811
    shutil.copy(keys / 'node.store', tmp_path / 'store')
    node = make_node(config=for_clients(tmp_path, 'store'))
    nodetool = [NODETOOL, '-h', node.host, '-p', str(node.admin_port), 'reloadssl']
    with connected(node, ssl_context=trusting(keys)) as before:
        (tmp_path / 'store').write_text('nothing')
        refused = subprocess.run(nodetool, capture_output=True, text=True, timeout=30)
        assert refused.returncode and f'{tmp_path}/store: it contains no key with a certificate' in refused.stderr
        assert one_row(node, ssl_context=trusting(keys)) == 'local'
        shutil.copy(keys / 'other.store', tmp_path / 'store')
        assert subprocess.run(nodetool, timeout=30).returncode == 0
        assert one_row(node, ssl_context=trusting(keys, 'other')) == 'local'
        assert before.execute('SELECT key FROM system.local').one().key == 'local'


@pytest.mark.drivers
@pytest.mark.skipif(not shutil.which('keytool'), reason='no Java')
@pytest.mark.parametrize('kind, key', [('PKCS12', 'EC'), ('JKS', 'EC'), ('JKS', 'RSA')])
def test_stores_of_java(make_node, keys, tmp_path, kind, key):  # noqa: F811
    def keytool(action, store, *more):
        subprocess.run(['keytool', action, '-keystore', tmp_path / store, '-storetype', kind, '-storepass', PASSWORD, *more],
                       check=True, capture_output=True)
    keytool('-genkeypair', 'store', '-keyalg', key, '-alias', 'node', '-dname', 'CN=node', '-ext', 'SAN=ip:127.0.0.1',
            '-keypass', PASSWORD)
    keytool('-exportcert', 'store', '-rfc', '-alias', 'node', '-file', tmp_path / 'node.pem')
    for name in 'other', 'client':
        keytool('-importcert', 'trusted', '-noprompt', '-alias', name, '-file', keys / f'{name}.pem')
    options = {'require_client_auth': 'true', 'truststore': tmp_path / 'trusted', 'truststore_password': PASSWORD}
    node = make_node(config=for_clients(tmp_path, 'store', **options))
    context = trusting(tmp_path)
    with pytest.raises(NoHostAvailable):
        one_row(node, ssl_context=context)
    context.load_cert_chain(keys / 'client.pem', keys / 'client.key')
    assert one_row(node, ssl_context=context) == 'local'
    whole = (tmp_path / 'store').read_bytes()
    for content, password in (whole, 'wrong'), (whole[:-9], PASSWORD), (whole[:9], PASSWORD):
        (tmp_path / 'bad').write_bytes(content)
        with pytest.raises(RuntimeError, match=f'{tmp_path}/bad: (it|the password is wrong)'):
            make_node(config=for_clients(tmp_path, 'bad', keystore_password=password))


@pytest.mark.parametrize('options, said', [
    ({'keystore': 'none'}, 'none: No such file or directory'),
    ({'keystore_password': 'wrong'}, 'node.p12: the password is wrong'),
    ({'keystore': 'trusted.p12'}, 'trusted.p12: it contains no key with a certificate'),
    ({'cipher_suites': '[NONE]'}, 'NONE: the accepted protocols support neither this cipher suite'),
    ({'accepted_protocols': '[SSLv3]'}, 'SSLv3: TLSv1.2 and TLSv1.3 are supported'),
])
def test_what_stops_the_start(keys, options, said):  # noqa: F811
    if 'keystore' in options:
        options = {'keystore': keys / options['keystore']}
    node = Node(require_program(), config=for_clients(keys, **options))
    try:
        with pytest.raises(RuntimeError) as refused:
            node.start()
        assert said in str(refused.value)
    finally:
        node.remove()


def for_peers(keys, number, **more):  # noqa: F811
    options = {'internode_encryption': 'all', 'keystore': keys / f'n{number}.store', 'truststore': keys / 'all.pem',
               'require_client_auth': 'true', 'require_endpoint_verification': 'true', **more}
    return ('phi_convict_threshold: 5\nserver_encryption_options:\n' + ''.join(f'  {k}: {v}\n' for k, v in options.items()))


def test_nodes_among_themselves(keys):  # noqa: F811
    for number in 1, 2, 3:
        make_certificate(keys, f'n{number}', f'127.0.0.{number}')
    (keys / 'all.pem').write_text(''.join((keys / f'n{i}.pem').read_text() for i in (1, 2)))
    ports = free_ports(4)
    nodes = [RingNode(require_program(), i, ports, config=for_peers(keys, i)) for i in (1, 2)]
    try:
        for n in nodes:
            n.start()
        with connected(nodes[0]) as session:
            session.execute("CREATE KEYSPACE t WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 2}")
            session.execute('CREATE TABLE t.t (k int PRIMARY KEY, v blob)')
            from cassandra import ConsistencyLevel
            insert = session.prepare('INSERT INTO t.t (k, v) VALUES (?, ?) USING TIMEOUT 30s')
            insert.consistency_level = ConsistencyLevel.ALL
            value = os.urandom(300_000)
            for i in range(20):
                session.execute(insert, (i, value))
            assert len(session.execute('SELECT k FROM t.t').all()) == 20
        with socket.create_connection((nodes[0].host, ports[2])) as plain:  # who does not speak TLS is sent away
            plain.sendall(b'\0' * 64)
            assert not plain.recv(64) or plain.recv(64) == b''
        stranger = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        stranger.load_verify_locations(keys / 'n1.pem')
        with pytest.raises((ssl.SSLError, ConnectionError)), socket.create_connection((nodes[0].host, ports[2])) as s:
            with stranger.wrap_socket(s, server_hostname=nodes[0].host) as encrypted:
                encrypted.sendall(b'\0' * 64)
                encrypted.recv(64)  # TLS 1.3 tells only now that a certificate is missing
    finally:
        for n in nodes:
            n.remove()
