"""The marker of a view's row decides whether its cells are seen, and may lie in another SSTable than they do."""
import random
import re
import time

import pytest

from driver import connected, keyspace_of
from rings import nodetool


class View:
    def __init__(self, node, session):
        self.node, self.run = node, session.execute
        keyspace_of(session, 'ks')
        self.run('CREATE TABLE t (k int PRIMARY KEY, g int, v blob)')
        self.run('CREATE MATERIALIZED VIEW mv AS SELECT * FROM t WHERE k IS NOT NULL AND g IS NOT NULL '
                 'PRIMARY KEY (g, k) WITH gc_grace_seconds = 1')
        nodetool(node, 'disableautocompaction')

    def update(self, *changes):
        for change in changes:
            self.run(f'UPDATE t {change} WHERE k = 1')

    def flush(self):
        nodetool(self.node, 'flush', 'ks')

    def collect(self, granularity):
        """Returns the rows that are left."""
        for _ in range(3):
            nodetool(self.node, 'garbagecollect', '-g', granularity, 'ks')
        return list(self.run('SELECT g, v FROM mv'))


@pytest.fixture
def view(make_node):
    node = make_node(config='materialized_views_enabled: true\n')
    with connected(node) as session:
        yield View(node, session)


@pytest.mark.parametrize('ttl', [0, 3600])
def test_a_row_stays_hidden_whose_cell_is_newer_than_its_marker(view, ttl):
    view.update('USING TIMESTAMP 10 SET g = 1', f'USING TIMESTAMP 30 AND TTL {ttl} SET v = 0x07')
    view.flush()
    view.update('USING TIMESTAMP 20 SET g = 2')
    view.flush()
    assert view.collect('CELL') == [(2, b'\7')]


def test_a_renewed_row_keeps_its_cells(view):
    view.update('SET v = 0x07', 'USING TTL 2 SET g = 1')
    view.flush()
    view.update('SET g = 1')
    view.flush()
    time.sleep(4)
    assert view.collect('ROW') == [(1, b'\7')]


def test_hidden_cells_are_garbage_after_the_grace_period(view):
    view.update('USING TIMESTAMP 10 SET g = 1, v = 0x07')
    view.flush()
    view.update('USING TIMESTAMP 20 SET g = null')
    view.flush()
    assert not view.collect('CELL')
    assert 'SSTable count: 0' in nodetool(view.node, 'tablestats', 'ks.mv')


@pytest.mark.parametrize('granularity', ['ROW', 'CELL'])
def test_a_deletion_frees_the_cells_within_the_grace_period(view, granularity):
    view.run('ALTER MATERIALIZED VIEW mv WITH gc_grace_seconds = 864000')
    view.update(f'SET g = 1, v = 0x{random.Random(1).randbytes(100_000).hex()}')
    view.flush()
    view.run('DELETE FROM t WHERE k = 1')
    view.flush()
    assert not view.collect(granularity)
    assert int(re.search(r'Space used \(live\): (\d+)', nodetool(view.node, 'tablestats', 'ks.mv'))[1]) < 10_000
    view.update('SET g = 1')
    assert view.collect(granularity) == [(1, None)]
