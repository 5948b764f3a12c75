"""A neighbor that speaks the protocol of an earlier release, byte by byte as docs/internals/formats.md, "internode", has it.
That of the previous release is understood, and older ones are refused."""
import contextlib
import pathlib
import socket
import ssl
import struct
import uuid

import pytest

from certificates import make_certificate
from conftest import Node, require_program
from internode_wire import PREVIOUS, frame, greeting, take_frame, take_greeting, text
from mock_peer import ANSWER, ECHO, HELLO, NO_COMMON_VERSION, PROTOCOLS, MockPeer, is_extended
from nodetool_runs import get

GOSSIP_SYN, SCHEMA_FETCH = 1, 100
OLDER = {release: protocol for release, protocol in PROTOCOLS.items() if protocol < PREVIOUS}
ME = '127.0.0.91'  # no other test has a node there


@pytest.fixture
def listener():
    """Where the node looks for its neighbour."""
    with contextlib.closing(socket.socket()) as s:
        s.settimeout(60)
        yield s


def test_asks_a_node(make_node):
    node = make_node()
    host_id = uuid.UUID(get(node, 'info')['host_id'])
    with socket.create_connection((node.host, node.storage_port), 60) as c:
        c.sendall(greeting(HELLO, (1, PREVIOUS, 0), text('Compat') + b'\0' + text(ME) + struct.pack('>3I', 1, 0, 1)))
        kind, (version, again, verdict), body = take_greeting(c)
        assert (kind, version, again, verdict) == (ANSWER, PREVIOUS, PREVIOUS, 0)
        assert body.startswith(text(node.host)) and body.endswith(text('') + b'\0' + host_id.bytes)
        c.sendall(frame(ECHO, 7))
        assert take_frame(c) == (ECHO, 7, 1, b'')
        c.sendall(frame(SCHEMA_FETCH, 8))
        verb, number, flags, body = take_frame(c)
        assert (verb, number, flags) == (SCHEMA_FETCH, 8, 1) and len(body) > 16
        c.sendall(frame(99, 9))
        assert take_frame(c)[:3] == (99, 9, 3)  # an error, and the connection goes on
        c.sendall(frame(ECHO, 10))
        assert take_frame(c) == (ECHO, 10, 1, b'')


@pytest.mark.parametrize('release', OLDER)
def test_an_older_node_is_refused(make_node, release):
    node = make_node()
    with MockPeer(release, ME, node).connected(node) as (_, verdict, body):
        assert verdict == NO_COMMON_VERSION and f'/{ME} runs Ilion {release}'.encode() in body and b'each release in turn' in body


@contextlib.contextmanager
def new_node(listener, settings=''):
    """A node that is starting, with the neighbor as a seed."""
    node = Node(require_program(), config=settings)
    listener.bind((ME, node.storage_port))
    listener.listen()
    config = pathlib.Path(node.dir, 'conf/cassandra.yaml')
    config.write_text(config.read_text().replace('seeds: "127.0.0.1"', f'seeds: "127.0.0.1,{ME}"'))
    try:
        node.launch()
        yield node
    finally:
        node.remove()


@pytest.fixture
def seeded(listener):
    with new_node(listener) as node:
        yield node


@contextlib.contextmanager
def welcomed(listener, node, version, more=b'', tls=None):
    """The node's next connection."""
    accepted, _ = listener.accept()
    with tls.wrap_socket(accepted, server_side=True) if tls else accepted as c:
        c.settimeout(60)
        kind, (lowest, highest, purpose), body = take_greeting(c)
        assert (kind, purpose) == (HELLO, 0) and lowest <= version <= highest
        assert body.startswith(text('Compat') + b'\0' + text(node.host))
        c.sendall(greeting(ANSWER, (version, version, 0), text(ME) + struct.pack('>I', 1) + text('') + more))
        yield c


def test_is_asked_by_a_node(listener, seeded):
    with welcomed(listener, seeded, PREVIOUS, b'\1') as probe:  # it grants compression
        assert probe.recv(1) == b''
    with welcomed(listener, seeded, PREVIOUS) as c:
        verb, _, _, body = take_frame(c)
        assert (verb, body[:1]) == (GOSSIP_SYN, b'\0')  # it asks for everything


@pytest.mark.parametrize('release', OLDER)
def test_a_new_node_refuses_an_older_seed(listener, seeded, release):
    with welcomed(listener, seeded, OLDER[release], b'\1' * is_extended(release)) as probe:
        assert probe.recv(1) == b''
    assert seeded.process.wait(60) == 1 and f'Cannot join the ring: /{ME} runs Ilion {release}' in seeded.log()
    assert not pathlib.Path(seeded.dir, 'data').exists()


def test_an_older_seed_is_recognized_through_tls(listener, tmp_path):
    make_certificate(tmp_path, 'node')
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(tmp_path / 'node.store')
    options = f'internode_encryption: all, keystore: {tmp_path}/node.store, truststore: {tmp_path}/node.pem'
    with new_node(listener, f'server_encryption_options: {{{options}}}\n') as node:
        with welcomed(listener, node, OLDER['0.3.0'], tls=tls):
            assert node.process.wait(60) == 1 and f'/{ME} runs Ilion 0.3.0' in node.log()
