"""Queries while an index is built: after CREATE INDEX, and after an upgrade. A tiny compaction_throughput holds the builds."""
import concurrent.futures
import contextlib
import functools
import pathlib
import random
import types

import pytest
from cassandra import ConsistencyLevel, ReadFailure
from cassandra.query import SimpleStatement

from admin_client import ask, nodetool
from backup_clusters import BackupCluster
from conftest import require_program
from read_cost import cluster_with_keyspace, local_reads, write_all
from releases import with_release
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


# ---- After an upgrade from the index tables of 0.5.0 ----

OLD_SCHEMA = f"""CREATE KEYSPACE ks WITH replication = {{'class': 'SimpleStrategy', 'replication_factor': 1}}; USE ks;
    CREATE TABLE t (p int, q int, c int, s int static, email text, city int, price int, name text, tags list<int>, filler text,
        PRIMARY KEY ((p, q), c)) WITH {NO_COMPACTION};
    CREATE INDEX ON t (email); CREATE INDEX ON t (city); CREATE INDEX ON t (tags); CREATE INDEX ON t (s); CREATE INDEX ON t (q);
    CREATE INDEX ON t (c); CREATE INDEX ON t (price) USING 'sai'; CREATE INDEX ON t (name) USING 'sai'"""
CONDITIONS = {
    "email = 'e77'": lambda r: r.email == 'e77', "email = 'e5'": lambda r: r.email == 'e5', 'city = 2': lambda r: r.city == 2,
    'tags CONTAINS 7': lambda r: 7 in (r.tags or []), 's = 3': lambda r: r.s == 3, 'q = 4': lambda r: r.q == 4,
    'c = 9': lambda r: r.c == 9, 'price = 256': lambda r: r.price == 256, "name = 'n12'": lambda r: r.name == 'n12',
    'price > 100 AND price <= 300': lambda r: 100 < r.price <= 300, 'price < 3': lambda r: r.price < 3,
    "name LIKE 'n49%'": lambda r: r.name.startswith('n49'), "name LIKE '%49'": lambda r: r.name.endswith('49'),
    'p = 3 AND q = 3 AND city = 1': lambda r: (r.p, r.q, r.city) == (3, 3, 1),
    'p = 3 AND q = 3 AND c >= 30 AND city = 0': lambda r: (r.p, r.q, r.city) == (3, 3, 0) and r.c >= 30,
    'city = 1 AND price < 500 ALLOW FILTERING': lambda r: r.city == 1 and r.price < 500}


def put_old_rows(cluster, numbers, version):
    dice = random.Random(version)
    write_all(cluster, [
        f"INSERT INTO t (p, q, c, s, email, city, price, name, tags, filler) VALUES ({i // 60}, {i // 60 % 10}, {i % 60}, "
        f"{(i // 60 + version) % 20}, 'e{i + version}', {(i + version) % 3}, {dice.randrange(1000)}, 'n{dice.randrange(500)}', "
        f"[{i % 50}, {i % 50}, {i % 70}], '{dice.randbytes(250).hex()}')" for i in numbers])


def check_conditions(cluster):
    everything = list(cluster.session.execute('SELECT p, q, c, s, email, city, price, name, tags FROM t'))
    for where, holds in CONDITIONS.items():
        found = cluster.session.execute(SimpleStatement(f'SELECT p, c FROM t WHERE {where}', fetch_size=97))
        assert [tuple(row) for row in found] == [(row.p, row.c) for row in everything if holds(row)], where


def read_bytes(node):
    return int(pathlib.Path(f'/proc/{node.process.pid}/io').read_text().split()[1])


@with_release('0.5.0')
def test_the_old_tables_serve_until_the_files_exist(earlier):
    with contextlib.ExitStack() as ends:
        cluster = BackupCluster(1, None, CONFIG.replace('1KiB/s', '64MiB/s'))
        node = cluster.nodes[0]
        ends.callback(cluster.remove)
        ends.callback(cluster.disconnect)
        node.path = earlier
        cluster.start()
        cluster.execute(OLD_SCHEMA)
        eventually(lambda: len(cluster.rows('SELECT * FROM system."IndexInfo"')) == 8)
        put_old_rows(cluster, range(ROWS), 0)
        cluster.tool('flush')
        put_old_rows(cluster, range(0, ROWS, 500), 1)
        node.path = require_program()
        config = pathlib.Path(node.dir, 'conf/cassandra.yaml')
        config.write_text(config.read_text().replace('compaction_throughput: 64MiB/s', 'compaction_throughput: 1KiB/s'))
        cluster.restart(0)
        cluster.execute('USE ks')
        before = read_bytes(node)
        assert cluster.rows("SELECT p, c FROM t WHERE email = 'e77'") == [(1, 17)]
        assert read_bytes(node) - before < 2_000_000  # the table has 3 MB, and a step of the build reads 1 MB
        put_old_rows(cluster, range(3, ROWS, 40), 2)
        cluster.execute('DELETE FROM t WHERE p = 4 AND q = 4')
        check_conditions(cluster)
        old_files = lambda: {file.parent.name for file in pathlib.Path(node.dir).glob('data/ks/t.*/*.ldb')}  # noqa: E731
        assert len(old_files()) == 8
        cluster.execute('DROP INDEX t_c_idx')
        eventually(lambda: len(old_files()) == 7)
        cluster.execute('CREATE INDEX ON t (c)')
        cluster.tool('setcompactionthroughput', '0')
        check_conditions(cluster)
        eventually(lambda: not old_files())
        check_conditions(cluster)
