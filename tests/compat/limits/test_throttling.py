"""The pauses of throttled writes to one partition do not add up."""
import os

import pytest

from driver import connected, keyspace_of
from rings import nodetool

from cassandra.concurrent import execute_concurrent


@pytest.mark.rings
def test_writes_pause_before_they_lock_their_partition(make_node):
    node = make_node(config='materialized_views_enabled: true\nconcurrent_compactors: 1\ncompaction_throughput: 1KiB/s\n')
    with connected(node) as session:
        keyspace_of(session, 'ks')
        for name, kind in ('behind', 'blob'), ('counted', 'counter'), ('viewed', 'int'), ('guarded', 'int'):
            session.execute(f'CREATE TABLE {name} (k int, c int, v {kind}, PRIMARY KEY (k, c))')
        session.execute('CREATE MATERIALIZED VIEW w AS SELECT * FROM viewed WHERE k IS NOT NULL AND c IS NOT NULL '
                        'PRIMARY KEY (c, k)')
        insert = session.prepare('INSERT INTO behind (k, c, v) VALUES (?, 0, ?)')
        for k in range(44):
            session.execute(insert, (k, os.urandom(500_000)))
            nodetool(node, 'flush', 'ks', 'behind')
        assert 'writes are throttled' in node.log()
        for text in ('UPDATE counted SET v = v + 1 WHERE k = 0 AND c = %s', 'UPDATE viewed SET v = 1 WHERE k = 0 AND c = %s',
                     'INSERT INTO guarded (k, c) VALUES (0, %s) IF NOT EXISTS'):
            assert all(ok for ok, _ in execute_concurrent(session, [(text, (c,)) for c in range(100)]))
