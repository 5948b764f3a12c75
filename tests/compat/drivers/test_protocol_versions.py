"""Clients negotiate the version of the native protocol."""
import clients
from operator_nodes import tool
from cassandra.cluster import Cluster


def test_clients_fall_back_to_the_highest_allowed_protocol_version(make_node):
    node = make_node(config='native_transport_max_negotiable_protocol_version: 4\n')
    with Cluster([node.host], port=node.native_port, **clients.PATIENT) as cluster:
        cluster.connect()
        assert cluster.protocol_version == 4
    assert 'Native protocol v4' in tool('cqlsh', node.host, node.native_port, '-e', 'SHOW VERSION').stdout
