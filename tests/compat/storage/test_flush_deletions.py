"""A flush leaves out the rows that the deletions in its memtable cover, and changes no answer."""
import os

import pytest

from nodetool_runs import ok, pytestmark, stats  # noqa: F401
from driver import cluster_of, keyspace_of

ROWS, VALUE_BYTES = 20, 5000


@pytest.fixture(scope='module')
def session(node):
    with cluster_of(node) as cluster:
        s = cluster.connect()
        keyspace_of(s, 'flushed')
        s.set_keyspace('flushed')
        yield s


def flush_keeps(node, session, *queries):
    """The rows of the queries, which a flush has not changed."""
    def answers():
        return [[tuple(row) for row in session.execute(q)] for q in queries]

    before = answers()
    ok(node, 'flush', 'flushed')
    assert answers() == before
    return before


@pytest.mark.parametrize('name, condition', [('refilled', ''), ('trimmed', 'AND c < {}')])
def test_covered_rows_are_not_written(node, session, name, condition):
    session.execute(f'CREATE TABLE {name} (k int, c int, tag int, v blob, PRIMARY KEY (k, c))')
    session.execute(f'CREATE INDEX ON {name} (tag)')
    insert = session.prepare(f'INSERT INTO {name} (k, c, tag, v) VALUES (?, ?, 7, ?)')
    for first in range(0, 10 * ROWS, ROWS):
        session.execute(f'DELETE FROM {name} WHERE k = 1 {condition.format(first)}')
        for c in range(first, first + ROWS):
            session.execute(insert, (1, c, os.urandom(VALUE_BYTES)))
    for k in (0, 2):  # older than the deletions of their neighbor
        session.execute(f'INSERT INTO {name} (k, c, tag) VALUES ({k}, 0, 7) USING TIMESTAMP 1')
    found = flush_keeps(node, session, f'SELECT * FROM {name}', f'SELECT * FROM {name} WHERE tag = 7')
    assert [len(rows) for rows in found] == [ROWS + 2] * 2
    assert stats(node, f'flushed.{name}')['live_bytes'] < 2 * ROWS * VALUE_BYTES


def test_newer_cells_and_tombstones_stay(node, session):
    session.execute('CREATE TABLE mixed (k int, c int, s int STATIC, a int, b int, PRIMARY KEY (k, c))')
    for k in (1, 2):
        session.execute(f'INSERT INTO mixed (k, c, a) VALUES ({k}, 9, 9) USING TIMESTAMP 1')
    ok(node, 'flush', 'flushed', 'mixed')
    for k in (1, 2):
        session.execute(f'INSERT INTO mixed (k, c, s, a) VALUES ({k}, 1, 1, 1) USING TIMESTAMP 5')
        session.execute(f'UPDATE mixed USING TIMESTAMP 6 SET b = 2 WHERE k = {k} AND c = 1')
        session.execute(f'DELETE FROM mixed USING TIMESTAMP 5 WHERE k = {k} AND c > 0')
    session.execute('DELETE FROM mixed USING TIMESTAMP 5 WHERE k = 1')
    assert flush_keeps(node, session, 'SELECT k, c, s, a, b FROM mixed WHERE k IN (1, 2)') == [
        [(1, 1, None, None, 2), (2, 1, 1, None, 2)]]


def test_counters(node, session):
    session.execute('CREATE TABLE counts (k int, c int, n counter, PRIMARY KEY (k, c))')
    for k, condition in ((1, ''), (2, 'AND c < 2')):
        for c in range(3):
            session.execute(f'UPDATE counts SET n = n + 5 WHERE k = {k} AND c = {c}')
        session.execute(f'DELETE FROM counts WHERE k = {k} {condition}')
        session.execute(f'UPDATE counts SET n = n + 1 WHERE k = {k} AND c = 1')
    rows, = flush_keeps(node, session, 'SELECT k, c, n FROM counts')
    assert (2, 2, 5) in rows and not any(c == 0 for _, c, _ in rows)
