"""A read sees a write to a partition whole or not at all, however large the partition is."""
import concurrent.futures
import itertools
import threading

import pytest

from driver import connected, keyspace_of

from cassandra.query import SimpleStatement  # noqa: E402

ROWS = 12000
# Each write changes these rows. Every query below reads at least two of them.
CHANGED = (0, 2500, ROWS - 2500, ROWS - 1)
WRITERS = 4


@pytest.fixture(scope='module')
def session(node):
    with connected(node) as s:
        keyspace_of(s, 'isolation')
        s.execute('CREATE TABLE t (p int, c int, v int, PRIMARY KEY (p, c))')
        s.execute('UPDATE t USING TIMESTAMP 1 SET v = 0 WHERE p = 0 AND c IN %s' % (tuple(range(ROWS)),))
        yield s
        s.execute('DROP KEYSPACE isolation')


def write(node, stop, first):
    """Its own connection, so that some writer runs on another worker than the reader."""
    with connected(node, 'isolation') as s:
        update = s.prepare(f'UPDATE t SET v = ? WHERE p = 0 AND c IN {CHANGED}')
        value = first
        while not stop.is_set():
            for future in [s.execute_async(update, (value + WRITERS * i,)) for i in range(32)]:
                future.result()
            value += WRITERS * 32


@pytest.fixture(scope='module')
def writers(node, session):
    stop = threading.Event()
    with concurrent.futures.ThreadPoolExecutor(WRITERS) as pool:
        running = [pool.submit(write, node, stop, i) for i in range(WRITERS)]
        yield
        stop.set()
        for writer in running:
            writer.result()


@pytest.mark.parametrize('rest, expected', [
    ('', range(ROWS)),
    ('WHERE p = 0', range(ROWS)),
    ('WHERE p = 0 LIMIT 3000', range(3000)),
    ('WHERE p = 0 ORDER BY c DESC LIMIT 3000', range(ROWS - 1, ROWS - 3001, -1)),
    ('WHERE p = 0 AND c >= 2500 AND c <= 9500', range(2500, 9501)),
    (f'WHERE p = 0 AND c IN {CHANGED}', CHANGED),
])
def test_a_write_is_seen_whole(session, writers, rest, expected):
    query = SimpleStatement(f'SELECT c, v FROM t {rest}', fetch_size=None)
    for _ in range(8):
        rows = list(session.execute(query))
        assert [r.c for r in rows] == list(expected)
        assert len({r.v for r in rows if r.c in CHANGED}) == 1


def test_an_index_finds_the_rows_that_a_batch_deletes_and_writes_again(make_node):
    n, node, stop = 300, make_node(config='worker_threads: 4\n'), threading.Event()
    replace = f"""BEGIN UNLOGGED BATCH DELETE FROM t USING TIMESTAMP ? WHERE p = 0 AND c >= 0;
                  UPDATE t USING TIMESTAMP ? SET v = 1 WHERE p = 0 AND c IN {tuple(range(n))}; APPLY BATCH"""

    def keep_replacing():
        with connected(node, 'replaced') as s:
            prepared = s.prepare(replace)
            for i in itertools.takewhile(lambda _: not stop.is_set(), itertools.count(1)):
                s.execute(prepared, (2 * i, 2 * i + 1))

    with connected(node) as s, concurrent.futures.ThreadPoolExecutor(1) as pool:
        keyspace_of(s, 'replaced')
        s.execute('CREATE TABLE t (p int, c int, v int, PRIMARY KEY (p, c))')
        s.execute("CREATE INDEX ON t (v) USING 'sai'")
        s.execute(s.prepare(replace), (0, 1))
        count = s.prepare('SELECT count(*) FROM t WHERE p = 0 AND v = 1')
        writer = pool.submit(keep_replacing)
        try:
            found = {future.result().one()[0] for _ in range(60) for future in [s.execute_async(count) for _ in range(32)]}
        finally:
            stop.set()
        writer.result()
    assert found == {n}
