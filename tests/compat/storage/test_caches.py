"""The key cache and the row cache as users and operators see them."""
import re
import time

import pytest

from conftest import Node, require_program
from driver import cluster_of, keyspace_of
from nodetool_runs import get, ok, refused, pytestmark  # noqa: F401

CONFIG = ('row_cache_size_in_mb: 16\nrow_cache_save_period: 3600\nrow_cache_keys_to_save: 100\n'
          'key_cache_size_in_mb:\nkey_cache_save_period: 14400\n')


@pytest.fixture(scope='module')
def node():
    n = Node(require_program(), config=CONFIG)
    try:
        yield n.start()
        assert n.running and n.stop() == 0, n.log()
    finally:
        n.remove()


@pytest.fixture
def session(node):
    with cluster_of(node) as cluster:
        s = cluster.connect()
        keyspace_of(s, 'ks')
        yield s


def rows(node):
    return get(node, 'info')['row_cache']


def hit(node, session, query):
    """The rows, and whether the row cache had them."""
    before = rows(node)['hits']
    found = [tuple(r) for r in session.execute(query)]
    return found, rows(node)['hits'] > before


def test_rows_are_cached_and_never_stale(node, session):
    session.execute("CREATE TABLE ks.t (k int, c int, v text, PRIMARY KEY (k, c)) "
                    "WITH caching = {'keys': 'ALL', 'rows_per_partition': 'ALL'}")
    for c in range(5):
        session.execute(f"INSERT INTO ks.t (k, c, v) VALUES (1, {c}, 'v{c}')")
    ok(node, 'flush', 'ks', 't')
    everything = 'SELECT c, v FROM ks.t WHERE k = 1'
    expected = [(c, f'v{c}') for c in range(5)]
    assert hit(node, session, everything) == (expected, False)
    assert hit(node, session, everything) == (expected, True)
    session.execute("UPDATE ks.t SET v = 'new' WHERE k = 1 AND c = 2")
    session.execute('DELETE FROM ks.t WHERE k = 1 AND c = 0')
    expected[2] = (2, 'new')
    assert hit(node, session, everything) == (expected[1:], True)
    ok(node, 'flush', 'ks', 't')
    assert hit(node, session, everything) == (expected[1:], False)
    assert hit(node, session, 'SELECT v FROM ks.t WHERE k = 1 AND c = 2') == ([('new',)], True)
    ok(node, 'compact', 'ks', 't')
    assert hit(node, session, everything)[0] == expected[1:]
    session.execute('TRUNCATE ks.t')
    assert hit(node, session, everything)[0] == []


def test_expired_rows_are_not_told(node, session):
    session.execute("CREATE TABLE ks.e (k int PRIMARY KEY, v text) "
                    "WITH caching = {'rows_per_partition': 'ALL'}")
    session.execute("INSERT INTO ks.e (k, v) VALUES (1, 'x') USING TTL 2")
    ok(node, 'flush', 'ks', 'e')
    written = session.execute('SELECT v, ttl(v) FROM ks.e WHERE k = 1').one()
    assert written is None or written.v == 'x'
    for _ in range(100):
        if not list(session.execute('SELECT v FROM ks.e WHERE k = 1')):
            break
        time.sleep(0.1)
    assert hit(node, session, 'SELECT v FROM ks.e WHERE k = 1') == ([], True)


def test_the_first_rows_answer_limits(node, session):
    session.execute("CREATE TABLE ks.h (k int, c int, PRIMARY KEY (k, c)) "
                    "WITH CLUSTERING ORDER BY (c DESC) AND caching = {'rows_per_partition': '3'}")
    for c in range(10):
        session.execute(f'INSERT INTO ks.h (k, c) VALUES (1, {c})')
    ok(node, 'flush', 'ks', 'h')
    newest = 'SELECT c FROM ks.h WHERE k = 1 LIMIT '
    assert hit(node, session, newest + '3') == ([(9,), (8,), (7,)], False)
    assert hit(node, session, newest + '3') == ([(9,), (8,), (7,)], True)
    assert hit(node, session, newest + '5') == ([(9,), (8,), (7,), (6,), (5,)], False)
    session.execute('DELETE FROM ks.h WHERE k = 1 AND c > 7')
    assert hit(node, session, newest + '3')[0] == [(7,), (6,), (5,)]


def test_nodetool_tells_and_sets(node, session):
    session.execute("CREATE TABLE ks.n (k int PRIMARY KEY, v int) "
                    "WITH caching = {'rows_per_partition': 'ALL'}")
    session.execute('INSERT INTO ks.n (k, v) VALUES (1, 2)')
    ok(node, 'flush', 'ks', 'n')
    assert [hit(node, session, 'SELECT v FROM ks.n WHERE k = 1')[1] for _ in range(2)] == [False, True]
    line = re.compile(r'^Row Cache +: entries (\d+), size [\d.]+ \w+, capacity 16 MiB, (\d+) hits, '
                      r'(\d+) requests, [\d.]+ recent hit rate, 3600 save period in seconds$', re.M)
    entries, hits, requests = map(int, line.search(ok(node, 'info')).groups())
    assert entries > 0 and 0 < hits < requests
    assert 0 < rows(node)['size_bytes'] < rows(node)['capacity_bytes'] == 16 << 20
    assert re.search(r'^Key Cache .*capacity 8 MiB, .*14400 save period', ok(node, 'info'), re.M)
    assert ok(node, 'invalidaterowcache') == ok(node, 'invalidatekeycache') == ''
    assert rows(node)['entries'] == 0 and rows(node)['size_bytes'] == 0
    assert ok(node, 'setcachecapacity', '20', '32', '0') == ''
    assert rows(node)['capacity_bytes'] == 32 << 20
    assert get(node, 'info')['key_cache']['capacity_bytes'] == 20 << 20
    assert 'number' in refused(node, 'setcachecapacity', '20', 'much', '0')
    assert ok(node, 'setcachekeystosave', '0', '50', '0') == ''


def test_a_restart_finds_them_warm(node, session):
    for t in 'a', 'b':
        session.execute(f'CREATE TABLE ks.w{t} (k int PRIMARY KEY, v int) '
                        "WITH caching = {'rows_per_partition': 'ALL'}")
        session.execute(f'INSERT INTO ks.w{t} (k, v) VALUES (1, 2)')
    ok(node, 'flush')
    for t in 'a', 'b':
        assert hit(node, session, f'SELECT v FROM ks.w{t} WHERE k = 1') == ([(2,)], False)
    cached = rows(node)['entries']
    session.cluster.shutdown()
    node.restart()
    for _ in range(300):
        if rows(node)['entries'] >= cached:
            break
        time.sleep(0.1)
    with cluster_of(node) as cluster:
        s = cluster.connect()
        for t in 'a', 'b':
            assert hit(node, s, f'SELECT v FROM ks.w{t} WHERE k = 1') == ([(2,)], True)
