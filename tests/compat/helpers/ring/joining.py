"""Rings that grow, and nodes that lose their disks or are refused."""
import os
import shutil
import subprocess

import pytest

from hinted_rings import own_rows, write
from rings import LONG_TIMEOUT, SOON_SURE, Ring
from waiting import eventually

from cassandra import ConsistencyLevel as CL

ROWS = 5000
SCHEMA = (
    "CREATE KEYSPACE one WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}",
    'CREATE TABLE one.t (k int PRIMARY KEY, v int)',
    'CREATE TABLE one.wide (k int, c int, s int static, v text, PRIMARY KEY (k, c))')


@pytest.fixture
def growing():
    """Two nodes with data, of which each row has one copy, and one that is not started yet."""
    r = Ring(config=SOON_SURE + 'stream_throughput_outbound: 1MiB/s\nwrite_request_timeout: 500ms\n'
                                'counter_write_request_timeout: 500ms\n')
    try:
        for node in r.nodes[:2]:
            node.start()
        r.wait_states({'UN': 2}, r.nodes[:2])
        with r.cluster(r.nodes[0]) as c:
            session = c.connect()
            for statement in SCHEMA:
                session.execute(statement)
            write(session, range(ROWS), CL.ONE, 'one.t')
            session.execute(f'INSERT INTO one.wide (k, s) VALUES (1, 7) {LONG_TIMEOUT}')
            wide = session.prepare(f'INSERT INTO one.wide (k, c, v) VALUES (?, ?, ?) {LONG_TIMEOUT}')
            for i in range(600):
                session.execute(wide, (i % 30, i, 'x' * 10000))  # enough partitions that some move
        yield r
    finally:
        r.remove()


def wait_for_line(node, *words):
    eventually(lambda: node.log_lines(*words), node.log)


def refusal(ring, node, *args):
    with pytest.raises(subprocess.CalledProcessError) as refused:
        ring.nodetool(node, *args)
    return refused.value.stderr


def configure(node, more):
    with open(os.path.join(node.dir, 'conf', 'cassandra.yaml'), 'a') as yaml:
        yaml.write(more)


def lose_disk(node):
    node.kill()
    for name in os.listdir(node.dir):
        if name not in ('conf', 'output', '.cassandra'):
            shutil.rmtree(os.path.join(node.dir, name), ignore_errors=True)


def check(ring, keys=range(ROWS + 100)):
    wait_for_line(ring.nodes[2], 'can now run nodetool cleanup')
    check_after_cleanup(ring, keys)


def check_after_cleanup(ring, keys):
    """Every row is still readable after the former owners have run cleanup."""
    for node in ring.nodes[:2]:
        ring.nodetool(node, 'cleanup')
    for node in ring.nodes:
        assert own_rows(ring, node, 'one.t') == set(keys)
        with ring.cluster(node) as c:
            rows = list(c.connect().execute('SELECT k, c, s, v FROM one.wide'))
            assert sorted(row.c for row in rows) == list(range(600))
            assert {row.s for row in rows if row.k == 1} == {7}
