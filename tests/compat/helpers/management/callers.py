"""Callers of the management port that are another user, or on another machine."""
import contextlib
import ctypes
import http.client
import os
import socket

import pytest

from admin_client import Answer, basic

NOBODY, DAEMON, STRANGER = 65534, 1, 54321  # the user `daemon` is in the group of the same number
needs_root = pytest.mark.skipif(os.geteuid() != 0, reason='only root can act as another user')


def socket_of(user, node, source=None):
    """A connection to the management port whose socket belongs to that user."""
    s = socket.create_connection((node.host, node.admin_port), 300, source and (source, 0))
    os.fchown(s.fileno(), user, -1)
    return s


def ask_as(user, node, request, login=None, source=None):
    with contextlib.closing(http.client.HTTPConnection(node.host, node.admin_port)) as c:
        c.sock = socket_of(user, node, source)
        c.request(*request.split(), None, {'Authorization': basic(*login)} if login else {})
        r = c.getresponse()
        return Answer(r.status, r.headers, r.read().decode())


@contextlib.contextmanager
def on_machine(prefix):
    """This thread's new sockets are those of the machine that other_machine has yielded."""
    def enter(namespace):
        assert ctypes.CDLL(None).setns(namespace.fileno(), 0) == 0

    with open('/proc/thread-self/ns/net') as own, open(f'/proc/{prefix[prefix.index("--target") + 1]}/ns/net') as other:
        enter(other)
        try:
            yield
        finally:
            enter(own)
