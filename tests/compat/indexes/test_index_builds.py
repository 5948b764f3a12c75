"""Queries while an index is built. A tiny compaction_throughput holds the builds."""
import concurrent.futures
import functools
import pathlib
import random
import types

import pytest
from cassandra import ConsistencyLevel, ReadFailure
from cassandra.query import SimpleStatement

from admin_client import ask, nodetool
from read_cost import cluster_with_keyspace, local_reads, write_all
from waiting import eventually

CONFIG = 'batch_size_fail_threshold: 16MiB\ncompaction_throughput: 1KiB/s\n'
NO_COMPACTION = "compaction = {'class': 'SizeTieredCompactionStrategy', 'enabled': false}"
ROWS = 6000


def fill(cluster, rows=ROWS, filler_bytes=250):
    dice = random.Random(1)
    cluster.execute(f'CREATE TABLE t (k int PRIMARY KEY, v int, filler text) WITH {NO_COMPACTION}')
    write_all(cluster, [f"INSERT INTO t (k, v, filler) VALUES ({k}, {k}, '{dice.randbytes(filler_bytes).hex()}')"
                        for k in range(rows)])
    for number in range(len(cluster.nodes)):
        cluster.tool('flush', node=number)


def look_up(cluster, values):
    return [cluster.session.execute_async(f'SELECT k FROM t WHERE v = {value}', timeout=120) for value in values]


def build_state(node):
    return ask(node, 'GET /api/v1/compactionstats').json


def finish_builds(cluster, number=0):
    cluster.tool('setcompactionthroughput', '0', node=number)
    eventually(lambda: 'unbuilt_index' not in build_state(cluster.nodes[number]))


def test_scans_continue_with_the_file_once_it_is_built():
    with cluster_with_keyspace(1, CONFIG + 'range_request_timeout: 120s\n') as cluster:
        fill(cluster)
        cluster.execute('CREATE INDEX ON t (v)')
        assert cluster.rows('SELECT k FROM t WHERE v = 7') == [(7,)]
        assert build_state(cluster.nodes[0])['unbuilt_index']['index'] == 't_v_idx'
        keys = range(0, ROWS, 30)
        futures = look_up(cluster, keys)
        assert cluster.rows('SELECT v FROM t WHERE k = 7') == [(7,)]
        finish_builds(cluster)
        assert [[row.k for row in future.result()] for future in futures] == [[k] for k in keys]


def test_waiting_scans_do_not_fill_their_connection():
    """A connection has at most 1,024 requests in flight."""
    with cluster_with_keyspace(1, CONFIG + 'range_request_timeout: 120s\n') as cluster:
        fill(cluster, 10 * ROWS, 10)
        cluster.execute('CREATE INDEX ON t (v)')
        futures = look_up(cluster, range(1500))
        assert cluster.rows('SELECT v FROM t WHERE k = 7') == [(7,)]
        finish_builds(cluster)
        refused = 0
        for k, future in enumerate(futures):
            try:
                assert [row.k for row in future.result()] == [k]
            except ReadFailure:
                refused += 1
        assert 0 < refused <= 1500 - 256
        assert cluster.rows('SELECT k FROM t WHERE v = 7') == [(7,)]


def test_a_stopped_rebuild_says_so_and_keeps_the_old_files():
    with cluster_with_keyspace(1, CONFIG) as cluster, concurrent.futures.ThreadPoolExecutor() as pool:
        node = cluster.nodes[0]
        fill(cluster)
        cluster.execute('CREATE INDEX ON t (v)')
        finish_builds(cluster)
        files = set(pathlib.Path(node.dir).glob('data/ks/t-*/*-Terms.idx'))
        cluster.restart(0)
        rebuild = pool.submit(nodetool, node, 'rebuild_index', 'ks', 't', 't_v_idx')
        eventually(lambda: build_state(node)['active'])
        cluster.tool('stop', 'INDEX_BUILD')
        done = rebuild.result()
        assert done.returncode == 2 and 'stopped' in done.stdout + done.stderr, done
        assert 'unbuilt_index' not in build_state(node) and all(file.exists() for file in files)
        assert cluster.rows('SELECT k FROM ks.t WHERE v = 7') == [(7,)]


@pytest.mark.rings
@pytest.mark.parametrize('nodes', [2, 3])
def test_coordinators_prefer_the_replicas_that_have_the_files(nodes):
    with cluster_with_keyspace(nodes, CONFIG) as cluster:
        fill(cluster)
        cluster.execute("ALTER TABLE t WITH speculative_retry = 'NONE'; CREATE INDEX ON t (v)")
        for number in range(1, nodes):
            finish_builds(cluster, number)
        building = types.SimpleNamespace(nodes=cluster.nodes[:1])

        def spares_building_node(session):
            before = local_reads(building, 't')
            for k in range(20):
                statement = SimpleStatement(f'SELECT k FROM ks.t WHERE v = {k}', consistency_level=ConsistencyLevel.ONE)
                assert [row.k for row in session.execute(statement)] == [k]
            return local_reads(building, 't') == before

        for node in cluster.nodes:
            eventually(functools.partial(spares_building_node, cluster.connect(node=node)))  # gossip takes a moment
        assert 'unbuilt_index' in build_state(cluster.nodes[0])
        assert cluster.rows('SELECT k FROM t WHERE v = 7') == [(7,)]
