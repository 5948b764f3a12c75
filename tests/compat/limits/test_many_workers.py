"""A node with far more workers than this machine has cores."""
import contextlib
import pathlib
import re
import struct

import pytest

import wire
from memory_load import MIB, BulkConnection, create_schema, noise, query, segment_sizes
from monitor_client import eventually
from test_ring import a_ring

WORKERS, LOG_MIB = 128, 64


def execute(connection, text, *values):
    connection.send(query(text, values))
    opcode, *_, body = connection.answer()
    assert opcode == wire.RESULT, body
    return body


@pytest.mark.parametrize('sync', ['periodic', 'batch'])
def test_the_commit_log_stays_within_its_space(make_node, sync):
    node = make_node(config=f'worker_threads: {WORKERS}\ncommitlog_total_space: {LOG_MIB}MiB\ncommitlog_sync: {sync}\n')
    keys = iter(range(10_000))

    def insert(connection, value):
        execute(connection, 'INSERT INTO ks.t (k, v) VALUES (?, ?)', struct.pack('>i', next(keys)), value)

    with contextlib.ExitStack() as stack:
        connections = [stack.enter_context(BulkConnection(node)) for _ in range(WORKERS)]
        execute(connections[0], "CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}")
        execute(connections[0], 'CREATE TABLE ks.t (k int PRIMARY KEY, v blob)')
        for connection in connections:
            insert(connection, b'small')
        assert len(segment_sizes(node)) >= WORKERS - 1, 'each connection has its own worker, and so its own segment'
        assert sum(segment_sizes(node)) <= LOG_MIB * MIB / 2

        value = noise(100_000)
        for connection in connections * 8:
            insert(connection, value)
        assert eventually(lambda: sum(segment_sizes(node)) <= LOG_MIB * MIB)
        insert(connections[1], noise(8 * MIB))  # far larger than a segment
    node.kill()
    with BulkConnection(node.start()) as connection:
        assert execute(connection, 'SELECT count(*) FROM ks.t').endswith(struct.pack('>q', next(keys)))


def waits_of_workers(node):
    """How often each worker has gone to sleep, which it does after each single request."""
    threads = [path.read_text() for path in pathlib.Path(f'/proc/{node.process.pid}/task').glob('*/status')]
    return {re.search(r'(?m)^Pid:.*', text)[0]: int(re.search(r'(?m)^voluntary_ctxt_switches:\s+(\d+)', text)[1])
            for text in threads if re.match(r'Name:\s+(iliond|ilion-\d+)\n', text)}


@pytest.mark.rings
def test_a_coordinator_keeps_every_worker_of_its_replicas_busy():
    workers, rounds = 8, 200
    with a_ring(f'worker_threads: {workers}\n') as ring, contextlib.ExitStack() as stack:
        coordinator, *replicas = ring.nodes
        create_schema(coordinator, replicas=3)
        connections = [stack.enter_context(BulkConnection(coordinator)) for _ in range(workers)]
        before = [waits_of_workers(node) for node in replicas]
        for k, connection in enumerate(connections * rounds):
            connection.send(query(f'INSERT INTO m.small (k) VALUES ({k})', consistency=5))
            assert connection.answer()[0] == wire.RESULT
        for node, then in zip(replicas, before):
            waits = [n - then.get(thread, 0) for thread, n in waits_of_workers(node).items()]
            assert sum(n > rounds / 2 for n in waits) == workers, waits
