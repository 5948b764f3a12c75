"""Shards as users see them: the options of UnifiedCompactionStrategy, and a table of very many SSTables."""
import os

from cassandra.concurrent import execute_concurrent_with_args

from driver import cluster_of, keyspace_of
from nodetool_runs import files, ok, pytestmark  # noqa: F401
from waiting import eventually


def write(session, table, rows, size):
    insert = session.prepare(f'INSERT INTO {table} (k, v) VALUES (?, ?)')
    execute_concurrent_with_args(session, insert, ((k, os.urandom(size)) for k in range(rows)), concurrency=20)


def keys(session, table):
    return sorted(row.k for row in session.execute(f'SELECT k FROM {table}'))


def test_unified_options_choose_the_shards(make_node):
    node = make_node()
    with cluster_of(node) as cluster:
        session = cluster.connect()
        keyspace_of(session, 'ks')
        session.execute('CREATE TABLE ks.t (k int PRIMARY KEY, v blob)')
        write(session, 'ks.t', 1600, 10_000)
        for options, count in (({}, 1),
                               ({'min_sstable_size': '6MiB'}, 2),
                               ({'target_sstable_size': '1MiB', 'sstable_growth': 0}, 16),
                               ({'target_sstable_size': '1MiB', 'sstable_growth': '50%'}, 8),
                               ({}, 1),
                               ({'min_sstable_size': '1MiB', 'base_shard_count': 6}, 6)):
            session.execute(f"ALTER TABLE ks.t WITH compaction = { {'class': 'UnifiedCompactionStrategy', **options} }")
            ok(node, 'compact', 'ks', 't')
            assert files(node, 'ks.t') == count, options
        assert keys(session, 'ks.t') == list(range(1600))


def test_the_default_strategy_divides_large_merges(make_node):
    node = make_node()
    with cluster_of(node) as cluster:
        session = cluster.connect()
        keyspace_of(session, 'ks')
        session.execute('CREATE TABLE ks.t (k int PRIMARY KEY, v blob)')
        write(session, 'ks.t', 800, 100_000)
        ok(node, 'compact', 'ks', 't')
        assert files(node, 'ks.t') >= 8 and keys(session, 'ks.t') == list(range(800))


def test_many_sstables_keep_few_descriptors(make_node):
    node = make_node(config='compaction_shard_size: 2KiB\nmax_open_sstables: 50\n')
    with cluster_of(node) as cluster:
        session = cluster.connect()
        keyspace_of(session, 'ks')
        session.execute('CREATE TABLE ks.t (k int PRIMARY KEY, v blob)')
        write(session, 'ks.t', 2000, 500)
        ok(node, 'flush', 'ks')
    node.restart()
    with cluster_of(node) as cluster:
        session = cluster.connect()
        assert keys(session, 'ks.t') == list(range(2000))
        assert all(session.execute(f'SELECT k FROM ks.t WHERE k = {k}').one() for k in range(0, 2000, 7))
        assert files(node, 'ks.t') > 500 and len(os.listdir(f'/proc/{node.process.pid}/fd')) < 150
        node.verify()
        session.execute('TRUNCATE ks.t')
        eventually(lambda: files(node, 'ks.t') == 0, node.log)
