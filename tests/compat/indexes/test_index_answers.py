"""A query that an index answers equals the same query answered by filtering a twin table without indexes.

For more seeds: INDEX_SEEDS=200 pytest tests/compat/indexes/test_index_answers.py
"""
import os

import pytest

from driver import connected, keyspace_of
from nodetool_runs import ok
from read_cost import cluster_with_keyspace
from twin_tables import KINDS, SHAPES, Twins

from cassandra import ConsistencyLevel  # noqa: E402

SEEDS = int(os.environ.get('INDEX_SEEDS', 10))


@pytest.fixture(scope='module')
def session(node):
    with connected(node, schema_metadata_enabled=False) as s:
        yield s


@pytest.mark.parametrize('seed', range(SEEDS))
def test_index_equals_filter(node, session, seed):
    kind, shape = list(KINDS)[seed % len(KINDS)], list(SHAPES)[seed % len(SHAPES)]
    keyspace_of(session, 'twins')
    twins, found = Twins(session, kind, shape, seed), 0
    for half in 0, 1:  # the second half of the indexes is built from existing rows
        twins.create_indexes(twins.targets[half::2])
        for _ in range(70):
            twins.change()
    for tool in 'flush', 'compact', None:
        found += twins.check(60)
        if tool:
            ok(node, tool, 'twins')
            for _ in range(40):
                twins.change()
    assert found > 5


@pytest.mark.rings
@pytest.mark.parametrize('seed', range(SEEDS // 3))
def test_index_equals_filter_on_diverged_replicas(seed):
    """Each of two replicas misses some writes, and nothing repairs them."""
    with cluster_with_keyspace(2, 'hinted_handoff_enabled: false\n') as cluster:
        twins = Twins(cluster.session, ('sai', 'mixed')[seed % 2], list(SHAPES)[seed % len(SHAPES)], seed)
        twins.create_indexes(twins.targets)
        cluster.execute("ALTER TABLE indexed WITH read_repair = 'NONE'; ALTER TABLE plain WITH read_repair = 'NONE'")
        twins.level = ConsistencyLevel.ALL
        for _ in range(60):
            twins.change()
        twins.level = ConsistencyLevel.ONE
        for alone, other in cluster.nodes, reversed(cluster.nodes):
            other.stop()
            twins.session = cluster.connect(node=alone)
            twins.session.execute('USE ks')
            for _ in range(60):
                twins.change()
            other.start()
            cluster.wait_states({'UN': 2})
        twins.level = ConsistencyLevel.QUORUM
        assert twins.check(250) > 20
