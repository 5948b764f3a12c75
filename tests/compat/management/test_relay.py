"""Management requests that one node relays to another. The tests share a ring and run in order."""
import contextlib
import os
import pathlib
import select
import signal
import socket
import struct
import threading

import pytest

from admin_client import PERMISSIONS, ROOT_LOGIN, ask
from audit_files import entries_of
from driver import connected, keyspace_of
from monitor_client import configure, entry, get, reasons, relayed, repair
from admin_roles import create_role
from internode_wire import PREVIOUS, frame, greeting, take_frame, take_greeting, text
from rings import Ring
from waiting import eventually

from cassandra.auth import PlainTextAuthProvider  # noqa: E402

OPERATOR, VIEWER = ('operator', 'a'), ('viewer', 'a')
MANAGEMENT, CALL, FETCH, ANSWER = 113, 0, 1, 2
REPLY, ERROR = 1, 2


@pytest.fixture(scope='module')
def nodes():
    """The first refuses relayed requests, and the second requires a login of every caller."""
    ring = Ring(config=PERMISSIONS + 'auto_bootstrap: false\naudit_logging_options:\n  enabled: true\n')
    try:
        first, second, third = ring.nodes
        configure(first, 'admin_relay: never\n')
        configure(second, 'admin_login: always\n')
        with connected(first.start(), auth_provider=PlainTextAuthProvider(*ROOT_LOGIN)) as session:
            keyspace_of(session, 'shop')
            for table in 'orders', 'secrets':
                session.execute(f'CREATE TABLE {table} (id int PRIMARY KEY)')
            create_role(session, 'operator')
            create_role(session, 'viewer')
            for grant in ('ALL ON ALL MBEANS TO operator', 'SELECT ON shop.orders TO operator',
                          'SELECT ON ALL MBEANS TO viewer'):
                session.execute(f'GRANT {grant}')
            session.execute("ALTER KEYSPACE system_auth WITH replication = "
                            "{'class': 'SimpleStrategy', 'replication_factor': 3}")
        second.start()
        third.start()
        eventually(lambda: list(map(len, get(first, 'cluster')['schema_versions'].values())) == [3])
        eventually(lambda: repair(first, first, 'system_auth') == 'completed')
        eventually(lambda: all(ask(n, 'GET /api/v1/status', OPERATOR).text.count('"Up"') == 3 for n in ring.nodes))
        yield ring.nodes
    finally:
        ring.remove()


def test_the_answer_is_the_targets(nodes):
    first, _, third = nodes
    host_id = get(third, 'info')['host_id']
    assert relayed(first, third, 'GET info').json['host_id'] == host_id
    assert eventually(lambda: ask(first, f'GET /api/v1/info?node={host_id}').json.get('host_id')) == host_id
    assert relayed(first, first, 'GET info').json['host_id'] != host_id
    assert relayed(first, third, 'POST snapshot?tag=a%26b&keyspace=shop').status == 200
    assert {s['tag'] for s in get(third, 'snapshots')['snapshots']} == {'a&b'}
    assert get(first, 'snapshots')['snapshots'] == []
    for request in 'POST snapshot?tag=a%26b&keyspace=shop', 'POST flush?keyspace=none', 'GET timeout?type=x':
        direct, through = ask(third, request.replace(' ', ' /api/v1/')), relayed(first, third, request)
        assert (through.status, through.json) == (direct.status, direct.json) and direct.status >= 400


@pytest.mark.parametrize('request_, status', [
    ('GET /api/v1/info?node=127.0.0.9', 404), ('GET /api/v1/info?node=', 404), ('GET /health?node=127.0.0.3', 400),
    ('GET /api/v1/info?node=127.0.0.2&node=127.0.0.3', 400)])
def test_wrong_targets(nodes, request_, status):
    assert ask(nodes[0], request_).status == status


def test_the_callers_permissions_apply(nodes):
    first, second, _ = nodes
    assert relayed(first, second, 'GET info').status == 401
    assert relayed(first, second, 'GET info', VIEWER).status == 200
    assert relayed(first, second, 'POST flush', VIEWER).status == 403
    assert relayed(first, second, 'GET sstables?keyspace=shop&table=orders&key=1', OPERATOR).status == 200
    assert relayed(first, second, 'GET sstables?keyspace=shop&table=secrets&key=1', OPERATOR).status == 403


def test_both_audit_logs_name_the_caller(nodes):
    first, second, _ = nodes
    assert relayed(first, second, 'POST flush?keyspace=shop', OPERATOR).status == 200
    for node, rest in (first, f' node={second.host}'), (second, ''):
        found = eventually(lambda: [e for e in entries_of(node)
                                    if e['operation'] == 'POST /api/v1/flush keyspace=shop' + rest])
        assert found[0]['user'] == 'operator'


def test_what_is_not_relayed(nodes):
    first, _, third = nodes
    for request in 'POST audit/disable', 'POST audit/enable', 'POST load?keyspace=shop&table=orders&directory=/':
        answer = relayed(first, third, request, ROOT_LOGIN)
        assert answer.status == 403 and 'cannot be relayed' in answer.text
    answer = relayed(third, first, 'GET info', ROOT_LOGIN)
    assert answer.status == 403 and 'admin_relay' in answer.text


def test_figures_are_collected_from_all(nodes):
    eventually(lambda: all(entry(nodes[2], node)['contact'] == 'ok' for node in nodes))
    eventually(lambda: 'default_password' in reasons(nodes[2]))


def test_a_request_outlasts_the_time_to_start(nodes):
    assert relayed(nodes[0], nodes[2], 'POST samples?duration_ms=3500').json


def test_a_get_starts_no_sampling(nodes):
    first, _, third = nodes
    for request in 'GET /api/v1/samples', 'HEAD /api/v1/samples', f'GET /api/v1/samples?node={third.host}':
        answer = ask(first, request)
        assert (answer.status, answer.headers['Allow']) == (405, 'POST')


@pytest.mark.parametrize('through', [0, 2])
def test_a_sampling_ends_when_its_caller_leaves(nodes, through):
    via, third = nodes[through], nodes[2]

    def is_busy():
        return ask(third, 'POST /api/v1/samples?duration_ms=1').status != 200

    def holds_the_sampler():  # the check itself samples, and may get there first
        with socket.create_connection((via.host, via.admin_port)) as caller:
            caller.sendall(f'POST /api/v1/samples?duration_ms=86400000&node={third.host} HTTP/1.1\r\n\r\n'.encode())
            eventually(lambda: select.select([caller], [], [], 0)[0] or is_busy())
            return is_busy()

    eventually(holds_the_sampler)
    eventually(lambda: not is_busy())


def test_a_request_that_did_not_start_never_runs(nodes):
    first, _, third = nodes
    third.signal(signal.SIGSTOP)
    eventually(lambda: pathlib.Path(f'/proc/{third.process.pid}/stat').read_text().rpartition(')')[2].split()[0] == 'T')
    answer = ask(first, f'POST /api/v1/snapshot?tag=late&keyspace=shop&node={third.host}')
    third.signal(signal.SIGCONT)
    assert answer.status in (503, 504) and 'The request was not run' in answer.text
    assert 'late' not in relayed(first, third, 'GET snapshots').text


def test_drain_and_stop(nodes):
    first, _, third = nodes
    assert relayed(first, third, 'POST drain').status == 200
    assert relayed(first, third, 'GET netstats').json['mode'] == 'DRAINED'
    eventually(lambda: third.host in reasons(first).get('not_serving', {}).get('nodes', []))
    assert relayed(first, third, 'POST stop').status == 200
    assert third.process.wait(60) == 0
    assert ask(first, f'POST /api/v1/flush?node={third.host}').status in (503, 504)


# ---- a mock at the address of the stopped node ----

class Mock:
    """Speaks MANAGEMENT with one node, and ignores all other messages."""

    def __init__(self, address, node):
        self.address, self.node, self.requests, self.answers = address, node, {}, {}
        self.listener = socket.create_server((address, node.storage_port))
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self.serve, args=[self.listener.accept()[0]], daemon=True).start()

    def serve(self, c):
        with c, contextlib.suppress(OSError, AssertionError):
            take_greeting(c)
            c.sendall(greeting(2, (PREVIOUS, PREVIOUS, 0), text(self.address) + bytes(4) + text('')))
            while True:
                verb, number, _, body = take_frame(c)
                if verb == MANAGEMENT and body[0] == FETCH:
                    c.sendall(frame(verb, number, self.requests[body[1:9]], REPLY))
                elif verb == MANAGEMENT and body[0] == ANSWER:
                    self.answers[body[1:9]] = body[9:]
                    c.sendall(frame(verb, number, b'', REPLY))

    def send(self, body, address=None):
        """The flags of the reply."""
        with socket.create_connection((self.node.host, self.node.storage_port), 60) as c:
            hello = text('Compat') + b'\0' + text(address or self.address) + struct.pack('>3I', 0, 0, 1)
            c.sendall(greeting(1, (1, PREVIOUS, 0), hello))
            take_greeting(c)
            c.sendall(frame(MANAGEMENT, 1, body))
            return take_frame(c)[2]

    def relay(self, request):
        """The node's answer to a request."""
        ticket = os.urandom(8)
        self.requests[ticket] = request
        return eventually(lambda: self.send(bytes([CALL]) + ticket) == REPLY and self.answers.get(ticket))

    def close(self):
        self.listener.shutdown(socket.SHUT_RDWR)
        self.listener.close()


def request_of(path='/api/v1/version', client='10.0.0.1:1', role='cassandra', params=b'\0', method='GET'):
    return text(method) + text(path) + text(client) + b'\0' + bytes([len(role) + 1]) + role.encode() + b'\0' + params


def test_peers_are_not_believed(nodes):
    _, second, third = nodes
    eventually(lambda: second.log_lines(third.host, 'DOWN'))
    with contextlib.closing(Mock(third.host, second)) as mock:
        for body in b'', b'\0', b'\x09' + bytes(8), bytes([FETCH]) + bytes(8), bytes([ANSWER]) + bytes(11):
            assert mock.send(body) == REPLY | ERROR
        assert mock.send(bytes([CALL]) + bytes(8), '127.0.0.9') == REPLY | ERROR  # not a member
        assert mock.relay(request_of('report'))[0] == 0
        assert mock.relay(request_of('/api/v1/samples', params=b'\1' + text('duration_ms') + text('1'), method='POST'))[0] == 0
        for request, why in ((b'', b'malformed'), (request_of('/api/v1/samples'), b'no endpoint'),
                             (request_of(client=''), b'malformed'),
                             (request_of(role='\0'), b'malformed'), (request_of(params=b'\x7f'), b'malformed'),
                             (request_of('/metrics'), b'no endpoint'),
                             (request_of(params=b'\1' + text('node') + text('127.0.0.1')), b'unknown parameter'),
                             (request_of('samples', params=b'\1' + text('points') + text('1001')), b'1 to 1000')):
            answer = mock.relay(request)
            assert answer[0] == 1 and why in answer, request
    assert second.stop() == 0
