"""Requests on different keys share no written cache line, apart from those in SHARED.

scripts/test-sanitizers runs this file with the node of tests/sharing, which counts the moves of each line between
threads. Clients take turns, each on its own worker, so a line that all requests write moves once for each request.
Run it with -s to see the lines that move most.
"""
import collections
import contextlib
import functools
import itertools
import os
import struct
import subprocess
import time

import pytest

import wire
from conftest import require_program
from rings import Ring

WORKERS, REQUESTS, QUORUM = 16, 320, 4
# A line of a striped lock stays far below this.
MOVES_PER_REQUEST_MAX = 0.4
CONTROL = 'count_in_planted_counter'
# The functions that may move a line more often. docs/internals/performance.md gives the reasons.
SAMPLES = {'recent_counts_add', 'add_recent', 'sample_client', 'traffic_count_response'}
# A line is named after its last writer, which may be the node's periodic check as it locks the samples to read them.
SAMPLES |= {'rank', 'traffic_rank_partitions', 'statement_stats_rank_clients', 'recent_counts_rank'}
SAME_PAGE_OR_BLOCK = {'page_pin', 'page_release', 'lru_cache_get', 'cached_unref'}
SHARED = {
    'insert without a timestamp': {'cql_next_timestamp'},
    'conditional update': {'cql_next_timestamp', 'tick'},
    'select of flushed rows': SAME_PAGE_OR_BLOCK,
    'select of a flushed partition': SAME_PAGE_OR_BLOCK,
}
SCHEMA = """\
CREATE KEYSPACE ks WITH replication = {{'class': 'SimpleStrategy', 'replication_factor': {nodes}}}
CREATE TABLE ks.t (k int PRIMARY KEY, v int)
CREATE TABLE ks.flushed (k int PRIMARY KEY, v int)
CREATE TABLE ks.wide (k int, c int, v int, PRIMARY KEY (k, c))
CREATE TABLE ks.indexed (k int PRIMARY KEY, v int)
CREATE INDEX ON ks.indexed (v)
CREATE TABLE ks.counted (k int PRIMARY KEY, n counter)
"""
# Every marker is bound to the key. Each load follows the ones that it reads.
Load = collections.namedtuple('Load', 'text prepared has_timestamp', defaults=(True, True))
INSERT = 'INSERT INTO ks.t (k, v) VALUES (?, ?)'
LOADS = {
    'insert': Load(INSERT),
    'insert without a timestamp': Load(INSERT, has_timestamp=False),
    'unprepared insert': Load(INSERT, prepared=False),
    'select': Load('SELECT v FROM ks.t WHERE k = ?'),
    'select of flushed rows': Load('SELECT v FROM ks.flushed WHERE k = ?'),
    'select of a flushed partition': Load('SELECT v FROM ks.wide WHERE k = ?'),
    'insert with an index': Load('INSERT INTO ks.indexed (k, v) VALUES (?, ?)'),
    'batch': Load('BEGIN BATCH INSERT INTO ks.wide (k, c) VALUES (?, 2) INSERT INTO ks.wide (k, c) VALUES (?, 3) APPLY BATCH'),
    'counter': Load('UPDATE ks.counted SET n = n + 1 WHERE k = ?'),
    'conditional update': Load('UPDATE ks.t SET v = 1 WHERE k = ? IF EXISTS'),
}


def message(opcode, statement, load, key):
    markers = load.text.count('?')
    options = struct.pack('>HBH', QUORUM, 0x21 if load.has_timestamp else 1, markers) + struct.pack('>Ii', 4, key) * markers
    return wire.frame(opcode, statement + options + (struct.pack('>q', 1) if load.has_timestamp else b''))


def run(connections, load, keys):
    opcode, statement = wire.QUERY, struct.pack('>I', len(load.text)) + load.text.encode()
    if load.prepared:
        connections[0].send(wire.frame(wire.PREPARE, statement))
        opcode, statement = wire.EXECUTE, connections[0].answer()[2][4:22]
    for connection, key in zip(itertools.cycle(connections), keys):
        connection.send(message(opcode, statement, load, key))
        answer = connection.answer()
        assert answer[0] == wire.RESULT, answer


@functools.cache
def function_at(offset):
    """The innermost function there that is not inlined from a header of base/."""
    said = subprocess.run(['addr2line', '-fi', '-e', require_program(), offset], check=True, capture_output=True,
                          text=True).stdout.splitlines()
    return next((name for name, place in zip(said[::2], said[1::2]) if '/base/' not in place), said[-2])


def take_report(node):
    with open(node.environment['ILION_SHARING_FIFO']) as report:
        return [(int(moves), writer) for moves, writer in map(str.split, report)]


def shared_lines(report, idle_moves=0):
    """Function: the moves for each request of its line that moves most."""
    rates = [((moves - idle_moves) / REQUESTS, writer) for moves, writer in sorted(report)]
    return {function_at(writer): round(rate, 2) for rate, writer in rates if rate > MOVES_PER_REQUEST_MAX}


def count_idle_moves(nodes, seconds):
    """Periodic work moves lines too, and the more the longer a busy machine takes for the requests."""
    time.sleep(seconds)
    return [max(take_report(node), default=(0,))[0] for node in nodes]


@pytest.fixture(scope='module', params=[1, 3], ids=['one node', 'ring'])
def cluster(request):
    ring = Ring(request.param, config=f'worker_threads: {WORKERS}\nauto_bootstrap: false\nphi_convict_threshold: 16\n')
    with contextlib.ExitStack() as stack:
        stack.callback(ring.remove)
        for node in ring.nodes:
            node.environment['ILION_SHARING_FIFO'] = os.path.join(node.dir, 'report')
            os.mkfifo(node.environment['ILION_SHARING_FIFO'])
        ring.start()
        connections = [stack.enter_context(wire.Connection(ring.nodes[0])) for _ in range(WORKERS)]
        for statement in SCHEMA.format(nodes=request.param).splitlines():
            connections[0].ask(statement)
        run(connections, Load('INSERT INTO ks.flushed (k, v) VALUES (?, ?)'), range(2 * REQUESTS))
        run(connections, Load('INSERT INTO ks.wide (k, c, v) VALUES (?, 1, ?)'), range(2 * REQUESTS))
        for node in ring.nodes:
            ring.nodetool(node, 'flush', 'ks')
        yield ring.nodes, connections


@pytest.mark.parametrize('name', LOADS)
def test_requests_share_no_line(cluster, name):
    (nodes, connections), load = cluster, LOADS[name]
    run(connections, load, range(REQUESTS, REQUESTS + 4 * WORKERS))  # each worker's first request sets up its caches
    for node in nodes:
        take_report(node)
    began = time.monotonic()
    run(connections, load, range(REQUESTS))
    reports = [take_report(node) for node in nodes]
    idle_moves = count_idle_moves(nodes, time.monotonic() - began)
    found = list(map(shared_lines, reports, idle_moves))
    print(name, idle_moves, *found, sep='\n    ')
    assert shared_lines(reports[0])[CONTROL] > 0.9
    assert [lines for lines in found if lines.keys() - {CONTROL} - SAMPLES - SHARED.get(name, set())] == []
