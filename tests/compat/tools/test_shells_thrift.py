"""The Thrift client of cassandra-cli and cqlsh: bad replies of a mock server, and TLS."""
import socket
import struct
import subprocess

import pytest

from conftest import CASSANDRA_CLI as PROGRAM
from certificates import for_clients, make_certificate

STRING = b'\x0b\x00\x00'  # the field that holds the result
MALFORMED = 'is truncated or malformed'
BODIES = {
    'no end': STRING + struct.pack('>i', 2) + b'ok',
    'long string': STRING + struct.pack('>i', 2**31 - 1) + b'ok\0',
    'negative length': STRING + struct.pack('>i', -1) + b'\0',
    'long list': b'\x0f\x00\x63\x08' + struct.pack('>i', 2**31 - 1) + b'\0',
    'deep': b'\x0c\x00\x63' * 100000,
    'field twice': (STRING + struct.pack('>i', 2) + b'ok') * 2 + b'\0',
}


def run(tmp_path, shell, body, missing=0):
    """Answers the shell's first call with this body, less the last bytes, and closes."""
    with socket.create_server(('127.0.0.1', 0)) as server:
        server.settimeout(60)
        port = str(server.getsockname()[1])
        command = {'cli': [PROGRAM, '-h', '127.0.0.1', '-p', port],
                   'unframed': [PROGRAM, '--unframed', '-h', '127.0.0.1', '-p', port],
                   'cqlsh': [PROGRAM.with_name('cqlsh'), '--thrift', '--connect-timeout', '60',
                             '127.0.0.1', port]}[shell]
        process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                                   stderr=subprocess.PIPE, text=True, env={'HOME': str(tmp_path)})
        try:
            with server.accept()[0] as peer, peer.makefile('rb') as call:
                peer.settimeout(60)
                framed = shell != 'unframed'
                length, = struct.unpack('>i', call.read(12 if framed else 8)[-4:])
                name_and_seqid = call.read(length + 5)[:-1]  # the call has no arguments
                reply = struct.pack('>Ii', 0x80010002, length) + name_and_seqid + body
                reply = struct.pack('>i', len(reply)) + reply if framed else reply
                peer.sendall(reply[:len(reply) - missing])
            out, err = process.communicate(timeout=60)
        finally:
            process.kill()
    assert process.returncode == (1 if shell == 'cqlsh' else 0), err
    return out, err


@pytest.mark.parametrize('shell', ['cli', 'cqlsh'])
@pytest.mark.parametrize('body', BODIES)
def test_malformed_frame(tmp_path, shell, body):
    _, err = run(tmp_path, shell, BODIES[body])
    assert MALFORMED in err and err.count('\n') == 1


@pytest.mark.parametrize('shell', ['cli', 'unframed', 'cqlsh'])
def test_connection_ends_within_a_reply(tmp_path, shell):
    _, err = run(tmp_path, shell, BODIES['no end'] + b'\0', missing=2)
    assert 'the server closed the connection' in err


def test_unframed(tmp_path):
    out, _ = run(tmp_path, 'unframed', BODIES['no end'] + b'\0')
    assert 'Connected to: "ok"' in out
    _, err = run(tmp_path, 'unframed', BODIES['field twice'])
    assert MALFORMED in err


def test_tls(make_node, tmp_path):
    for name in 'node', 'other':
        make_certificate(tmp_path, name)
    node = make_node(config=for_clients(tmp_path, 'node.store'))

    def output(*command):
        done = subprocess.run(list(map(str, command)), input='', capture_output=True, text=True, timeout=60,
                              env={'HOME': str(tmp_path), 'SSL_CERTFILE': str(tmp_path / 'node.pem')})
        return done.stdout + done.stderr

    cli = PROGRAM, '-h', node.host, '-p', node.rpc_port, '-tf', 'SSLTransportFactory', '-ts'
    assert 'Connected to' in output(*cli, tmp_path / 'node.pem')
    assert 'Connected to' in output(*cli, tmp_path / 'node.pem', '--unframed')
    assert 'is not trusted' in output(*cli, tmp_path / 'other.pem')
    assert '(1 rows)' in output(PROGRAM.with_name('cqlsh'), '--thrift', '--ssl', node.host, node.rpc_port,
                                '-e', 'SELECT key FROM system.local')
