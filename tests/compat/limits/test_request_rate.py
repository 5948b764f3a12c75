"""native_transport_max_requests_per_second."""
import concurrent.futures
import time

import pytest

from admin_client import ask, nodetool
from handoffs import WORKERS, handed_off, handoffs, metric, pipeline, warm_up  # noqa: F401: a fixture
from memory_load import OVERLOADED, startup
from monitor_client import metrics
from waiting import eventually
from wire import ERROR, HEADER, OPTIONS, READY, RESULT, SUPPORTED, WARNING, Connection, frame, query

WRITE, READ = 'INSERT INTO r.t (k) VALUES (1)', 'SELECT * FROM r.t WHERE k = 1'
DELAYED, REFUSED = 'ilion_request_rate_delayed_total', 'ilion_request_rate_refused_total'


def change(node, name, value):
    return ask(node, f'POST /api/v1/settings/set?name=native_transport_{name}&value={value}').status


def start_limited(make_node, per_second, config):
    node = make_node(config='native_transport_rate_limiting_enabled: true\n'
                     f'native_transport_max_requests_per_second: {per_second}\n{config}')
    with Connection(node) as c:
        c.ask("CREATE KEYSPACE r WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}")
        c.ask('CREATE TABLE r.t (k int PRIMARY KEY)')
    return node


@pytest.fixture
def limited(make_node):
    return start_limited(make_node, 1, '')


def test_a_client_that_prefers_errors_gets_them_only_for_user_tables(limited):
    with Connection(limited, startup=False) as c:
        assert startup(c, THROW_ON_OVERLOAD='1') == READY
        c.send(b''.join(query(text, i) for i, text in enumerate([WRITE, READ, f'BEGIN BATCH {WRITE} APPLY BATCH'] * 30)))
        errors = [body for opcode, _, body in (c.answer() for _ in range(90)) if opcode == ERROR]
        assert 60 < len(errors) < 90 and metric(limited, REFUSED) == len(errors) and metric(limited, DELAYED) == 0
        assert {(int.from_bytes(body[:4], 'big'), body[6:].decode()) for body in errors} == {(
            OVERLOADED, 'Request breached global limit of 1 requests/second. Server is currently in an overloaded state '
            'and cannot accept more requests.')}
        for text in ['SELECT * FROM system.local', 'USE r', 'CREATE TABLE IF NOT EXISTS u (k int PRIMARY KEY)'] * 3:
            c.ask(text)
        assert change(limited, 'max_requests_per_second', 0) == 400
        assert change(limited, 'rate_limiting_enabled', 'false') == 200
        for _ in range(5):
            c.ask(WRITE)


def test_paused_statements_let_heartbeats_pass_and_never_time_out(make_node):
    limited = start_limited(make_node, 1, 'native_transport_timeout: 1500ms\n')  # less than two pauses
    n = 600  # ten minutes at that rate
    with Connection(limited) as c:
        c.send(b''.join(query((WRITE, READ)[i % 2], i) for i in range(n)) + frame(OPTIONS, stream=n))
        opcodes, warnings = [], []
        while SUPPORTED not in opcodes or len(warnings) < 2:
            _, flags, _, opcode, length = HEADER.unpack(c.receive(HEADER.size))
            body = c.receive(length)
            opcodes.append(opcode)
            warnings += [body] if flags & WARNING else []
        assert len(opcodes) < n / 10
        assert b'Request breached global limit of 1 requests/second and triggered backpressure.' in warnings[0]
        with Connection(limited) as other:
            other.ask('SELECT * FROM system.local')
        assert change(limited, 'rate_limiting_enabled', 'false') == 200
        opcodes += [c.answer()[0] for _ in range(n + 1 - len(opcodes))]
    assert opcodes.count(RESULT) == n
    assert metric(limited, DELAYED) >= 2 and metric(limited, REFUSED) == 0


def test_a_new_rate_and_a_stop_end_long_pauses(limited):
    def pause_all():
        before = metric(limited, DELAYED)
        for c in clients:
            c.send(query(WRITE))
        eventually(lambda: metric(limited, DELAYED) - before > len(clients) * 0.8)

    clients = [Connection(limited) for _ in range(200)]  # the last waits for longer than its socket does
    pause_all()
    assert change(limited, 'max_requests_per_second', 1000) == 200
    assert {c.answer()[0] for c in reversed(clients)} == {RESULT}
    assert change(limited, 'max_requests_per_second', 1) == 200
    pause_all()
    assert limited.stop() == 0
    assert clients[-1].error()[0] == OVERLOADED
    for c in clients:
        c.close()


def test_statements_of_a_client_that_has_left_are_no_errors(limited):
    with Connection(limited) as c:
        c.send(b''.join(query((WRITE, READ)[i % 2], i) for i in range(600)))
        eventually(lambda: metric(limited, DELAYED))
    eventually(lambda: metric(limited, 'ilion_connections') == 0)
    assert metric(limited, REFUSED) == metrics(limited)['ilion_client_errors_total{kind="overloaded"}'] == 0


def test_diagnose_gives_notice_of_pauses(make_node):
    def diagnosis():
        for _ in range(60):
            c.ask(WRITE)
        return nodetool(node, 'diagnose').stdout

    node = start_limited(make_node, 50, '')
    assert 'requests_paused' not in nodetool(node, 'diagnose').stdout
    with Connection(node) as c:
        eventually(lambda: 'NOTICE (requests_paused)' in diagnosis())
        assert change(node, 'rate_limiting_enabled', 'false') == 200
        eventually(lambda: 'requests_paused' not in diagnosis())


def test_all_workers_share_the_rate(make_node, handoffs):  # noqa: F811
    node = start_limited(make_node, 400, handoffs.config)
    read = f'SELECT * FROM r.t WHERE k IN {tuple(range(60))}'
    for _ in handoffs.rounds():
        with warm_up(Connection(node)) as c, handoffs.counting(node):
            began = time.monotonic()
            answers = pipeline(c, [query(read, i) for i in range(600)])
            assert len(answers) <= 400 * (1.1 + time.monotonic() - began)  # a slow machine only helps
        assert {opcode for opcode, _ in answers.values()} == {RESULT}


def test_handoffs_resume_after_a_pause_although_writes_keep_arriving(make_node):
    node = start_limited(make_node, 1, f'worker_threads: {WORKERS}\n')
    batch = 'BEGIN UNLOGGED BATCH ' + f'{WRITE}; ' * 40 + 'APPLY BATCH'
    with Connection(node) as c, concurrent.futures.ThreadPoolExecutor() as pool:
        answers = pool.submit(pipeline, c, [query(batch, i) for i in range(4000)])
        eventually(lambda: metric(node, DELAYED))
        before = handed_off(node)
        assert change(node, 'rate_limiting_enabled', 'false') == 200
        assert {opcode for opcode, _ in answers.result().values()} == {RESULT}
    assert handed_off(node) > before
