"""Long computations end at a timeout or when their client has left, but not when it has only closed its sending side.

Each of the endless requests would take far longer than CPU_MAX_S.
The tests bound the node's processor time, never the wall clock."""
import select
import signal
import socket
import struct
import time

import pytest

import thrift_client
import wire
from conftest import Node, require_program
from large_requests import CONFIG, ROW, Client, batch, batch_frame, bound, decimal, each, function, integers
from waiting import eventually

CPU_MAX_S = 10
WRITE_TIMEOUT, READ_TIMEOUT = 0x1100, 0x1200
SLOW = r"text CHECK REGEXP() = '(?:\p{L}{60000}|.)*+'"
ENDLESS = ('a' * 59000 + '0') * 10
# Its match must stay well below the node's limit of 300 ms of processor time. It takes 60 ms on a slow, shared core.
BRIEF = 'a' * 4000
INSERT = f"INSERT INTO slow (k, v) VALUES (1, '{ENDLESS}')"
PRODUCTS = f'SELECT {each(500, "max(i * i / i)")} FROM t WHERE k = 0'


@pytest.fixture(scope='module')
def client():
    node = Node(require_program(), config=CONFIG + 'batch_size_fail_threshold: 100MiB\nwrite_request_timeout: 300ms\n')
    try:
        made = Client(node.start())
        for step in (f"CREATE TABLE slow (k int PRIMARY KEY, v {SLOW}) WITH transactional_mode = 'mixed_reads'",
                     f'CREATE TABLE old (key text PRIMARY KEY, v {SLOW}) WITH COMPACT STORAGE',
                     function('spin', 'a int', 'int', 'int s = 0; for (int i = 0; i < 200000; i++) s += i; return s;'),
                     *(bound(f'INSERT INTO t (k, c, i, x) VALUES (0, {c}, ?, ?)', b'\x17' * 15000, b'a' * 30000)
                       for c in range(300)),
                     bound('INSERT INTO t (k, c, i, l) VALUES (1, 0, ?, ?)', b'\x17' * 250000, integers(1000))):
            assert made.run(step) is None
        yield made
    finally:
        node.remove()


def error_of(client, request):
    before = client.node.cpu_s()
    client.connection.send(wire.query(request) if isinstance(request, str) else request)
    error = client.connection.error()
    assert client.node.cpu_s() - before < CPU_MAX_S
    return error


def compute_for(node, seconds, waiting):
    """Returns when the node has used that processor time. The socket must get no answer meanwhile."""
    end = node.cpu_s() + seconds
    while node.cpu_s() < end:
        assert not select.select([waiting], [], [], 0.01)[0]


def assert_goes_idle(node):
    first = node.cpu_s()
    while True:
        before = node.cpu_s()
        time.sleep(0.3)
        if node.cpu_s() - before < 0.015:
            return
        assert node.cpu_s() - first < CPU_MAX_S


# ---- timeouts ----

@pytest.mark.parametrize('statement', [
    INSERT + ' USING TIMEOUT 50ms', INSERT + ' IF NOT EXISTS USING TIMEOUT 50ms',
    f'BEGIN BATCH USING TIMEOUT 50ms {INSERT} APPLY BATCH', INSERT, f'BEGIN TRANSACTION {INSERT}; COMMIT TRANSACTION',
    batch_frame(1, INSERT),
    bound(f'UPDATE t USING TIMEOUT 50ms SET ds = {{{each(3000, "(decimal) :a / (decimal) :a")}}} {ROW}',
          decimal(30000, 3), names='a'),
], ids=['insert', 'conditional', 'batch', 'configured', 'transaction', 'batch frame', 'arithmetic'])
def test_a_write_times_out(client, statement):
    assert error_of(client, statement)[0] == WRITE_TIMEOUT
    assert client.connection.ask('SELECT k FROM slow').endswith(bytes(4))


def test_a_conditional_write_times_out_at_any_step(client):
    """Some of these deadlines pass while the node's own replica works."""
    for ms in [0, 1, 2, 3] * 10:
        error = error_of(client, f'{INSERT} IF NOT EXISTS USING TIMEOUT {ms}ms')
        assert error[0] == WRITE_TIMEOUT, error


@pytest.mark.parametrize('statement', [
    PRODUCTS, f'SELECT {each(500, "max(mask_hash(x))")} FROM t', f'SELECT {each(100, "spin(c)")} FROM t',
    f'SELECT JSON {each(500, "i AS a#")} FROM t WHERE k = 1', f'SELECT {each(500, "CAST(i AS text)")} FROM t WHERE k = 1',
], ids=['arithmetic', 'hash', 'function', 'json', 'cast'])
def test_a_read_times_out(client, statement):
    assert error_of(client, statement + ' USING TIMEOUT 50ms')[0] == READ_TIMEOUT


def test_thrift_times_out(client):
    types = thrift_client.generated()[1]
    value = types.Column(b'v', ENDLESS.encode(), 1)
    with thrift_client.connected(client.node, 'ks', timeout_s=120) as c:
        for call in (lambda: c.insert(b'k', types.ColumnParent('old'), value, 1),
                     lambda: c.execute_cql_query(f"UPDATE old SET v = '{ENDLESS}' WHERE KEY = 'k'".encode(),
                                                 types.Compression.NONE),
                     lambda: c.execute_cql3_query(f'{INSERT} USING TIMEOUT 50ms'.encode(), types.Compression.NONE, 1)):
            with pytest.raises(types.TimedOutException):
                call()


def test_a_large_batch_gets_time_for_its_size(make_node):
    client = Client(make_node(config='batch_size_fail_threshold: 100MiB\nwrite_request_timeout: 1ms\n'))
    assert client.run(batch(30_000, 'UPDATE t SET v = #, s = s + {#} WHERE k = 0 AND c = #')) is None


def test_a_pause_of_the_node_is_no_computation(client):
    with wire.Connection(client.node) as c:
        c.send(wire.query(f"INSERT INTO ks.old (key, v) VALUES ('k', '{BRIEF}')"))
        while not select.select([c.socket], [], [], 0.01)[0]:
            client.node.process.send_signal(signal.SIGSTOP)
            time.sleep(0.35)
            client.node.process.send_signal(signal.SIGCONT)
        answer = c.answer()
        assert answer[0] == wire.RESULT, answer


# ---- clients that close ----

def connect(node, version):
    """A connection in the keyspace, and a function that sends a statement on it."""
    c = wire.CheckedConnection(node) if version == 5 else wire.Connection(node)

    def send(text):
        c.send(wire.checked_parts(wire.query(text, version=5)) if version == 5 else wire.query(text))

    send('USE ks')
    assert c.answer()[0] == wire.RESULT
    return c, send


@pytest.mark.parametrize('version, statement', [(4, INSERT), (5, INSERT), (4, PRODUCTS)], ids=['write', 'v5', 'read'])
def test_work_ends_when_its_client_has_left(client, version, statement):
    c, send = connect(client.node, version)
    send(statement + ' USING TIMEOUT 1h')
    compute_for(client.node, 0.1, c.socket)
    c.close()
    assert_goes_idle(client.node)


def test_thrift_work_ends_at_a_reset(client):
    with thrift_client.connected(client.node, 'ks') as c:
        c.send_execute_cql3_query(f'{PRODUCTS} USING TIMEOUT 1h'.encode(), thrift_client.generated()[1].Compression.NONE, 1)
        raw = c._oprot.trans._TFramedTransport__trans.handle
        compute_for(client.node, 0.1, raw)
        raw.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack('ii', 1, 0))
    assert_goes_idle(client.node)


@pytest.mark.parametrize('version', [4, 5])
def test_a_half_closed_client_gets_its_answers(client, version):
    c, send = connect(client.node, version)
    with c:
        send('SELECT count(i * i / i) FROM t WHERE k = 0 USING TIMEOUT 1h')
        c.socket.shutdown(socket.SHUT_WR)
        opcode, _, body = c.answer()
        assert opcode == wire.RESULT and body.endswith(struct.pack('>iq', 8, 300))
        assert c.answer() is None


def test_a_write_is_applied_although_its_client_did_not_wait(client):
    with connect(client.node, 4)[0] as c:
        c.send(wire.query(f"INSERT INTO old (key, v) VALUES ('left', '{BRIEF}')"))
    assert eventually(lambda: client.connection.ask("SELECT key FROM old WHERE key = 'left'").endswith(b'left'))
