"""Runs a test with and without request handoff, and proves that requests were handed off."""
import contextlib
import re
import threading
import urllib.request

import pytest

import wire

WORKERS = 8
ATTEMPTS = 20


def metric(node, name):
    with urllib.request.urlopen(f'http://{node.host}:{node.admin_port}/metrics') as page:
        return float(re.search(rf'(?m)^{name} (\S+)$', page.read().decode())[1])


def handed_off(node):
    return metric(node, 'ilion_requests_handed_off_total')


def pipeline(connection, messages):
    """The answers by stream. They are read meanwhile, or the node would stop reading."""
    sender = threading.Thread(target=connection.send, args=(b''.join(messages),))
    sender.start()
    answers = {stream: (opcode, body) for opcode, stream, body in (connection.answer() for _ in messages)}
    sender.join()
    assert len(answers) == len(messages)
    return answers


def costly_reads(n, first_stream=0):
    """Requests with small answers that take long enough for a short backlog to be handed off, in any build."""
    keys = ', '.join(f"'{k}'" for k in range(60))
    return [wire.query(f'SELECT key FROM system.local WHERE key IN ({keys})', first_stream + i) for i in range(n)]


def warm_up(connection):
    """The node estimates the cost of requests from earlier ones, and hands off none of a connection's first."""
    for message in costly_reads(130):
        connection.send(message)
        assert connection.answer()[0] == wire.RESULT
    return connection


class Handoffs:
    """Whether a node hands requests off depends on timing, so a test repeats its scenario until it has:

        for _ in handoffs.rounds():
            connection = warm_up(Connection(node))
            with handoffs.counting(node):
                ...
    """

    def __init__(self, enabled):
        self.enabled, self.count = enabled, 0
        self.config = f'worker_threads: {WORKERS}\nrequest_handoff: {str(enabled).lower()}\n'

    @contextlib.contextmanager
    def counting(self, node):
        before = handed_off(node)
        yield
        self.count = handed_off(node) - before

    def rounds(self):
        for attempt in range(ATTEMPTS):
            self.count = 0
            yield attempt
            if bool(self.count) == self.enabled:
                return
            assert self.enabled, 'requests were handed off although request_handoff is false'
        pytest.fail('no request was handed off')


@pytest.fixture(scope='module', params=[False, True], ids=['own worker', 'handoff'])
def handoffs(request):
    return Handoffs(request.param)
