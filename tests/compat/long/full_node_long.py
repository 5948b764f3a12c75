"""No write is refused while the live data takes 80 % of a small file system. ILION_SPACE_SEED chooses the writes."""
import os
import time

import pytest

from full_nodes import ROW_BYTES, STRATEGIES, full_node
from rings import nodetool

SEED = int(os.environ.get('ILION_SPACE_SEED', 1))
MIB = 120


def overwrite(load, times):
    before, n = load.compacted_bytes(), int(times * len(load.rows))
    for _ in range(n // 500):
        assert not load.put(load.sample(500))
    print(f'Compaction wrote {(load.compacted_bytes() - before) / n / ROW_BYTES:.1f} bytes for each one')


@pytest.mark.parametrize('strategy', STRATEGIES)
def test_overwrites(strategy):
    with full_node(MIB, SEED) as load:
        load.create('t', strategy)
        assert not load.put([('t', k, 0) for k in range(load.count(0.85))])
        overwrite(load, 1)
        load.check()


def test_one_table_shrinks_as_another_grows():
    with full_node(MIB, SEED) as load:
        load.create('a')
        load.create('b')
        assert not load.put([('a', k, 0) for k in range(load.count(0.84))])
        for first in range(0, load.count(0.8), 200):
            load.delete(load.sample(200, ['a']))
            assert not load.put([('b', k, 0) for k in range(first, first + 200)])
        load.check()


def test_a_hot_partition():
    with full_node(MIB, SEED) as load:
        load.create('t')
        hot = [('t', -1, c) for c in range(load.count(0.1))]
        assert not load.put(hot + [('t', k, 0) for k in range(load.count(0.7))])
        for _ in range(40):
            assert not load.put(load.random.sample(hot, 400) + load.sample(100))
        load.check()


def test_rows_expire():
    with full_node(MIB, SEED) as load:
        load.create('t')
        assert not load.put([('t', k, 0) for k in range(load.count(0.72))])
        for _ in range(12):
            assert not load.put([('t', load.number + k, 1) for k in range(load.count(0.05))], ttl=2)
            time.sleep(2)
        load.check()


def test_everything():
    with full_node(MIB, SEED) as load:
        pick = load.random
        for i in range(300):
            load.create(f't{i}', pick.choice(list(STRATEGIES)))
        for i in range(0, 300, 10):
            load.session.execute(f'CREATE INDEX ON t{i} (n)')
            load.session.execute(f'CREATE MATERIALIZED VIEW v{i} AS SELECT n, k, c FROM t{i} '
                                 'WHERE n IS NOT NULL AND k IS NOT NULL AND c IS NOT NULL PRIMARY KEY (n, k, c)')

        def new_rows(n):
            return [(pick.choice(load.tables if i % 2 else load.tables[:3]), load.number + i, 0) for i in range(n)]
        assert not load.put(new_rows(load.count(0.76)))
        for step in range(100):
            load.delete(load.sample(100))
            errors = load.put(new_rows(100) + load.sample(200)) + load.put(new_rows(20), ttl=1)
            assert all('no space left' in error for error in errors) if 5 < step % 25 <= 8 else not errors
            if step % 25 == 5:
                nodetool(load.node, 'snapshot', '-t', 'brief', 'full_node')
            elif step % 25 == 8:
                nodetool(load.node, 'clearsnapshot', '-t', 'brief')
        assert 'no space left' in load.fill_up('t1')
        load.node.kill()
        load.node.start()
        load.connect()
        load.delete(load.sample(len(load.rows) // 5))
        load.await_space('t1')
        load.check()
        for i in range(0, 300, 10):
            rows = {(n, k, c) for (table, k, c), n in load.rows.items() if table == f't{i}'}
            assert set(map(tuple, load.session.execute(f'SELECT n, k, c FROM v{i}'))) == rows
            for n, k, _ in sorted(rows)[:5]:
                assert [row.k for row in load.session.execute(f'SELECT k FROM t{i} WHERE n = {n}')] == [k]
