"""A ring that repairs automatically, and what its repairs read."""
import os
import pathlib
import time

import pytest

from hinted_rings import NO_HINTS
from cassandra import ConsistencyLevel as CL
from nodetool_runs import stats
from rings import LONG_TIMEOUTS, Ring
from waiting import eventually

from cassandra.concurrent import execute_concurrent_with_args

ROWS = 4000
CONFIG = '''file_cache_size: 8MiB
auto_repair: {enabled: false, initial_scheduler_delay: 0s, max_repair_interval: 4s, core_share: 1}
'''


def write(ring, keys, level, using=''):
    with ring.cluster(ring.nodes[0]) as cluster:
        session = cluster.connect()
        insert = session.prepare(f'INSERT INTO ks.t (k, v) VALUES (?, ?) {using}')
        insert.consistency_level = level
        execute_concurrent_with_args(session, insert, ((k, os.urandom(8000)) for k in keys), concurrency=10)


@pytest.fixture
def ring():
    r = Ring(config=NO_HINTS + LONG_TIMEOUTS + CONFIG)
    try:
        r.start()
        with r.cluster(r.nodes[0]) as cluster:
            session = cluster.connect()
            session.execute("CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 3}")
            session.execute('CREATE TABLE ks.t (k int PRIMARY KEY, v blob)')
        write(r, range(ROWS), CL.ALL)
        yield r
    finally:
        r.remove()


def repair_automatically(ring):
    """Until all ranges were repaired once more."""
    began_ms = int(time.time() * 1000)
    for node in ring.nodes:
        ring.nodetool(node, 'setautorepairconfig', 'enabled', 'true')
    eventually(lambda: (stats(ring.nodes[0], 'ks.t')['repaired_ms'] or 0) >= began_ms)
    for node in ring.nodes:
        ring.nodetool(node, 'setautorepairconfig', 'enabled', 'false')


def bytes_read(ring, work):
    def so_far():
        return sum(int(pathlib.Path(f'/proc/{node.process.pid}/io').read_text().split()[1]) for node in ring.nodes)

    before = so_far()
    work()
    return so_far() - before
