"""Automatic repair reads what has changed, and still finds what a replica has missed or lost."""
import os
import pathlib
import re

import pytest

from table_files import tool
from test_hints import down, own_rows, up, wait_for
from test_repair import NO_HINTS
from test_ring import CL, Ring

from cassandra.concurrent import execute_concurrent_with_args  # noqa: E402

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
    r = Ring(config=NO_HINTS + CONFIG)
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
    def last_repair():
        return re.findall(r'Last repaired whole: .*', ring.nodetool(ring.nodes[0], 'tablestats', 'ks.t'))

    before = last_repair()
    for node in ring.nodes:
        ring.nodetool(node, 'setautorepairconfig', 'enabled', 'true')
    wait_for(lambda: last_repair() != before)
    for node in ring.nodes:
        ring.nodetool(node, 'setautorepairconfig', 'enabled', 'false')


def bytes_read(ring, work):
    def so_far():
        return sum(int(pathlib.Path(f'/proc/{node.process.pid}/io').read_text().split()[1]) for node in ring.nodes)

    before = so_far()
    work()
    return so_far() - before


def test_it_reads_what_has_changed(ring):
    full = bytes_read(ring, lambda: ring.nodetool(ring.nodes[0], 'repair', '--full', 'ks'))
    assert full > 2 * ROWS * 8000
    write(ring, range(0, ROWS, 100), CL.ALL)
    assert bytes_read(ring, lambda: repair_automatically(ring)) < full / 20

    third = ring.nodes[2]
    down(ring, third)
    write(ring, range(ROWS, ROWS + 10), CL.QUORUM, 'USING TIMESTAMP 1')
    up(ring, third)
    assert bytes_read(ring, lambda: repair_automatically(ring)) < full / 4
    wait_for(lambda: repair_automatically(ring) or own_rows(ring, third, 'ks.t') == set(range(ROWS + 10)))


def test_a_replica_that_has_lost_its_files(ring):
    ring.nodetool(ring.nodes[0], 'repair', 'ks')
    third = ring.nodes[2]
    down(ring, third)
    directory, = pathlib.Path(third.dir).glob('data/ks/t-*')
    for path in directory.glob('*-Data.ldb'):
        path.unlink()
    tool('sstablescrub', directory)
    up(ring, third)
    assert not own_rows(ring, third, 'ks.t')
    wait_for(lambda: repair_automatically(ring) or own_rows(ring, third, 'ks.t') == set(range(ROWS)))
