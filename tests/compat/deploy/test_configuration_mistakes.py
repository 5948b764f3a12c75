"""What a node reports about common mistakes in its configuration."""
import pathlib

import pytest

import operator_nodes
from operator_nodes import nodetool
from joining import configure
from rings import PATIENCE_S, Ring, change_config

alone = operator_nodes.alone
fresh = operator_nodes.fresh


@pytest.mark.parametrize('old, new, reason', [("'Compat'", "'Other'", 'is of cluster "Other"'),
                                              ('Murmur3Partitioner', 'RandomPartitioner', "does not use this node's partitioner")])
def test_a_rejected_node_exits_with_the_reason(alone, old, new, reason):
    ring = Ring()
    node = ring.nodes[2]
    try:
        change_config(node, f'storage_port: {node.storage_port}', f'storage_port: {alone.storage_port}')
        change_config(node, 'seeds: "127.0.0.1"', f'seeds: "{alone.host},{node.host}"')
        change_config(node, old, new)
        node.properties.append('-Dcassandra.ring_delay_ms=3600000')
        if 'Other' in new:
            change_config(node, f',{node.host}"', '"')
        node.launch()
        assert node.process.wait(PATIENCE_S) == 1
        assert node.log_lines('iliond: ', alone.host, reason)
    finally:
        ring.remove()


def test_an_empty_node_does_not_join_a_cluster_with_another_tag():
    """A node without a tag joins, as during the upgrade that introduces one."""
    ring = Ring()
    seed, untagged, other = ring.nodes
    try:
        configure(seed, 'cluster_tag: shop\n')
        configure(other, 'cluster_tag: blog\n')
        seed.start()
        other.launch()
        assert other.process.wait(PATIENCE_S) == 1 and other.log_lines('iliond: ', 'differ in their cluster_tag')
        untagged.start()
        change_config(other, 'cluster_tag: blog', 'cluster_tag: shop')
        other.start()
        ring.wait_states({'UN': 3})
    finally:
        ring.remove()


def test_comments_and_curly_quotes_in_names_are_reported_and_kept(fresh):
    change_config(fresh, "'Compat'", '‘Compat’')
    configure(fresh, 'endpoint_snitch: GossipingPropertyFileSnitch\n')
    pathlib.Path(fresh.dir, 'conf', 'cassandra-rackdc.properties').write_text(
        'dc=EASTUS  # east\nrack=“r1”\nprefer_local=yes\n')
    fresh.start()
    for words in ('cassandra.yaml:1: cluster_name: the curly quotes', "properties:1: dc: '#' starts a comment only",
                  'properties:2: rack: the curly quotes', "prefer_local is 'yes'"):
        assert words in pathlib.Path(fresh.output).read_text()
    assert 'EASTUS  # east' in nodetool(fresh, 'status').stdout


def test_several_data_directories(fresh):
    data = f'    - {fresh.dir}/data\n'
    change_config(fresh, data, f'    - {fresh.dir}/data[2]\n' + data)
    fresh.start().stop()
    assert 'only the first of data_file_directories is used' in pathlib.Path(fresh.output).read_text()
    change_config(fresh, f'    - {fresh.dir}/data[2]\n' + data, data + f'    - {fresh.dir}/data[2]\n')
    fresh.launch()
    assert fresh.process.wait(PATIENCE_S) == 1 and 'data[2] holds SSTables' in fresh.log()
