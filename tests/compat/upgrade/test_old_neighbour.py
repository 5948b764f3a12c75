"""A neighbour that speaks nothing but version 1 of the protocol between nodes, byte by byte as
docs/internals/formats.md, "internode", has it: whatever newer versions there are, it is understood."""
import contextlib
import socket
import struct

import pytest

from conftest import Node, require_program
from internode_wire import frame, greeting, take_frame, take_greeting, text

HELLO, ANSWER = 1, 2
GOSSIP_SYN, ECHO, SCHEMA_PULL = 1, 5, 33
ME = '127.0.0.91'  # no other test has a node there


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
