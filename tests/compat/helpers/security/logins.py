"""Logins over CQL and Thrift, and their errors."""
import contextlib
import pathlib
import socket
import struct

import pytest

import thrift_client
import wire
from role_client import Refused

AUTHENTICATE, AUTH_RESPONSE, AUTH_SUCCESS = 3, 15, 16
BAD_CREDENTIALS, OVERLOADED, SYNTAX, INVALID = 0x0100, 0x1001, 0x2000, 0x2200
LOGINS = 'authenticator: PasswordAuthenticator\nauth_bcrypt_cost: 4\n'
PERMISSIONS = LOGINS + 'authorizer: CassandraAuthorizer\n'
NETWORK = PERMISSIONS + 'network_authorizer: CassandraNetworkAuthorizer\n'
LOCAL = 'SELECT key FROM system.local'
NO_ACCESS = 'You do not have access to this datacenter'


def whole_log(node):
    return pathlib.Path(node.output).read_text()


def rows(client, text):
    """The cells of a result as bytes; all columns are of simple types, or maps of them."""
    body = client.execute(text)
    _, flags, width = struct.unpack_from('>III', body)
    at = 12

    def skip_string():
        nonlocal at
        at += 2 + struct.unpack_from('>H', body, at)[0]

    for column in range(width):
        for _ in range(1 if flags & 1 and column else 3):
            skip_string()
        at += 6 if struct.unpack_from('>H', body, at)[0] == 0x21 else 2
    count, cells = struct.unpack_from('>I', body, at)[0], []
    at += 4
    for _ in range(count * width):
        n = max(struct.unpack_from('>i', body, at)[0], 0)
        cells.append(body[at + 4:at + 4 + n])
        at += 4 + n
    return [tuple(cells[i:i + width]) for i in range(0, len(cells), width)]


class Greeted(wire.Connection):
    """A connection that has been asked to log in."""

    def __init__(self, node, source='127.0.0.1'):
        self.socket = socket.create_connection((node.host, node.native_port), 60, (source, 0))
        self.send(wire.frame(wire.STARTUP, wire.HELLO))
        assert self.answer()[0] == AUTHENTICATE

    def offer(self, name, password, times=1):
        token = b'\0' + b'\0'.join(x if isinstance(x, bytes) else x.encode() for x in (name, password))
        self.send(b''.join(wire.frame(AUTH_RESPONSE, struct.pack('>I', len(token)) + token, i) for i in range(times)))
        return self

    def outcome(self):
        """None for success, or (code, text)."""
        opcode, _, body = self.answer()
        if opcode == AUTH_SUCCESS:
            return None
        code, n = struct.unpack_from('>IH', body)
        return code, body[6:6 + n].decode()

    def is_answered(self):
        self.socket.setblocking(False)
        try:
            return bool(self.socket.recv(1, socket.MSG_PEEK))
        except BlockingIOError:
            return False
        finally:
            self.socket.settimeout(60)


def login(node, name, password):
    with Greeted(node) as c:
        return c.offer(name, password).outcome()


def thrift_login(node, name, password):
    """None for success, or the text of the AuthenticationException."""
    _, types = thrift_client.generated()
    with contextlib.closing(thrift_client.connect(node)) as client:
        try:
            client.login(types.AuthenticationRequest({'username': name, 'password': password}))
        except types.AuthenticationException as refused:
            return refused.why
    return None


def refused(client, text):
    with pytest.raises(Refused) as why:
        client.execute(text)
    return why.value.code, why.value.text
