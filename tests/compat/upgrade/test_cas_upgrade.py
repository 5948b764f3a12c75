"""Contended lightweight transactions in a ring of two releases, and while its nodes are upgraded."""
import concurrent.futures
import contextlib
import itertools
import threading
import time

import cassandra
from cassandra import ConsistencyLevel as CL
from cassandra.cluster import NoHostAvailable
from cassandra.query import SimpleStatement

from conftest import require_program
from releases import PREVIOUS, with_release
from rings import Ring

CLIENTS, APPLIED = 12, 150  # increments for each state of the ring
UNKNOWN = cassandra.Timeout, cassandra.Unavailable, cassandra.CoordinationFailure, cassandra.OperationTimedOut, NoHostAvailable


def increment(session, enough):
    """Returns (begin, end, applied, the value that the statement left) of each answered statement."""
    history, n = [], 0
    while not enough.is_set():
        statement = SimpleStatement(f'UPDATE ks.t SET n = {n + 1} WHERE k = 0 IF n = {n}', consistency_level=CL.QUORUM)
        begin = time.monotonic()
        with contextlib.suppress(*UNKNOWN):
            row = session.execute(statement).one()
            n = n + 1 if row.applied else row.n
            history.append((begin, time.monotonic(), row.applied, n))
    return history


def read(session):
    while True:
        with contextlib.suppress(*UNKNOWN):
            return session.execute(SimpleStatement('SELECT n FROM ks.t WHERE k = 0', consistency_level=CL.QUORUM)).one().n


def contend(ring):
    with contextlib.ExitStack() as ends, concurrent.futures.ThreadPoolExecutor(CLIENTS) as pool:
        sessions = [ends.enter_context(ring.cluster(node)).connect() for node in ring.nodes]
        enough, goal = threading.Event(), read(sessions[0]) + APPLIED
        clients = [pool.submit(increment, sessions[i % len(sessions)], enough) for i in range(CLIENTS)]
        while read(sessions[0]) < goal and not any(c.done() for c in clients):
            time.sleep(0.05)
        enough.set()
        return [op for c in clients for op in c.result()]


def check_linearizable(history):
    """The value only grows, so the order is that of the values; a write precedes the statements that saw it."""
    written = [n for _, _, applied, n in history if applied]
    assert len(written) == len(set(written)) >= APPLIED
    ordered = sorted(history, key=lambda op: (op[3], not op[2], op[0]))
    latest_begins = itertools.accumulate((op[0] for op in ordered), max)
    assert [op for op, begin in zip(ordered, latest_begins) if op[1] < begin] == []


@with_release(PREVIOUS)
def test_increments_are_linearizable(earlier):
    ring = Ring()
    for node in ring.nodes[1:]:
        node.path = earlier
    try:
        ring.start()
        with ring.cluster(ring.nodes[0]) as cluster:
            session = cluster.connect()
            session.execute("CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 3}")
            session.execute('CREATE TABLE ks.t (k int PRIMARY KEY, n int)')
            session.execute(SimpleStatement('INSERT INTO ks.t (k, n) VALUES (0, 0)', consistency_level=CL.ALL))
        history = contend(ring)
        for node in ring.nodes[1:]:
            node.stop()
            node.path = require_program()
            node.start()
            ring.wait_states({'UN': 3})
            history += contend(ring)
        check_linearizable(history)
    finally:
        ring.remove()
