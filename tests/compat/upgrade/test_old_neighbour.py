"""A neighbour that speaks nothing but version 1 of the protocol between nodes, byte by byte as
docs/internals/formats.md, "internode", has it: whatever newer versions there are, it is understood."""
import contextlib
import socket
import struct
import zlib

import pytest

from conftest import Node, require_program

HELLO, ANSWER = 1, 2
GOSSIP_SYN, ECHO, SCHEMA_PULL = 1, 5, 33
ME = '127.0.0.91'  # no other test has a node there


def greeting(kind, three, body):
    head = b'ILIN' + bytes([kind, *three]) + struct.pack('>I', len(body))
    return head + struct.pack('>I', zlib.crc32(head + body)) + body


def text(value):
    return bytes([len(value)]) + value.encode()


def frame(verb, number, body=b'', flags=0):
    head = struct.pack('>IHBBQII', len(body), verb, flags, 0, number, 5000, zlib.crc32(body))
    return head + struct.pack('>I', zlib.crc32(head)) + body


def take(connection, n):
    got = b''
    while len(got) < n:
        more = connection.recv(n - len(got))
        assert more, f'closed after {got!r}'
        got += more
    return got


def take_greeting(connection):
    head = take(connection, 16)
    body = take(connection, struct.unpack_from('>I', head, 8)[0])
    assert head[:4] == b'ILIN' and zlib.crc32(head[:12] + body) == struct.unpack_from('>I', head, 12)[0]
    return head[4], tuple(head[5:8]), body


def take_frame(connection):
    head = take(connection, 28)
    n, verb, flags, zero, number, _, body_check, check = struct.unpack('>IHBBQIII', head)
    body = take(connection, n)
    assert (zlib.crc32(head[:24]), zlib.crc32(body), zero) == (check, body_check, 0)
    return verb, number, flags, body


@pytest.fixture
def listener():
    """Where the node looks for its neighbour."""
    with contextlib.closing(socket.socket()) as s:
        s.settimeout(60)
        yield s


def test_asks_a_node(make_node):
    node = make_node()
    with socket.create_connection((node.host, node.storage_port), 60) as c:
        c.sendall(greeting(HELLO, (1, 1, 0), text('Compat') + b'\0' + text(ME) + struct.pack('>I', 1)))
        kind, (version, again, verdict), body = take_greeting(c)
        assert (kind, version, again, verdict) == (ANSWER, 1, 1, 0)
        assert body.startswith(text(node.host)) and body.endswith(text(''))
        c.sendall(frame(ECHO, 7))
        assert take_frame(c) == (ECHO, 7, 1, b'')
        c.sendall(frame(SCHEMA_PULL, 8))
        verb, number, flags, body = take_frame(c)
        assert (verb, number, flags) == (SCHEMA_PULL, 8, 1) and len(body) > 16
        c.sendall(frame(99, 9))
        assert take_frame(c)[:3] == (99, 9, 3)  # an error, and the connection goes on
        c.sendall(frame(ECHO, 10))
        assert take_frame(c) == (ECHO, 10, 1, b'')


def test_is_asked_by_a_node(listener):
    node = Node(require_program())
    listener.bind((ME, node.storage_port))
    listener.listen()
    with open(f'{node.dir}/conf/cassandra.yaml', 'r+') as f:
        config = f.read().replace('seeds: "127.0.0.1"', f'seeds: "127.0.0.1,{ME}"')
        f.seek(0)
        f.write(config)
    try:
        node.launch()
        c, _ = listener.accept()
        with c:
            c.settimeout(60)
            kind, (lowest, highest, purpose), body = take_greeting(c)
            assert (kind, lowest, purpose) == (HELLO, 1, 0) and highest >= 1
            assert body.startswith(text('Compat') + b'\0' + text(node.host))
            c.sendall(greeting(ANSWER, (1, 1, 0), text(ME) + struct.pack('>I', 1) + text('')))
            verb, _, _, body = take_frame(c)
            assert (verb, body[:1]) == (GOSSIP_SYN, b'\0')  # it asks for everything
    finally:
        node.remove()
