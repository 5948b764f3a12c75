"""The replication of keyspaces for which nobody has named a factor."""
import pytest

from identity import QUICK_CHANGES
from rings import Ring, change_config
from role_client import CONFIG, RoleClient
from waiting import eventually

pytestmark = pytest.mark.rings


def count_replicas(ring):
    return len(ring.nodetool(ring.nodes[0], 'getendpoints', 'system_auth', 'roles', '1').split())


def test_a_keyspace_gets_up_to_three_replicas():
    def create(name, strategy):
        with ring.cluster(first, schema_metadata_enabled=False) as cluster:
            session = cluster.connect()
            session.execute(f"CREATE KEYSPACE {name} WITH replication = {{'class': '{strategy}'}}")
            return dict(session.execute(f"SELECT replication FROM system_schema.keyspaces WHERE keyspace_name = '{name}'").one()[0])

    ring = Ring(4, QUICK_CHANGES)
    first = ring.nodes[0]
    try:
        for n, node in enumerate(ring.nodes, 1):
            node.start()
            ring.wait_states({'UN': n}, [first])
            assert ring.nodetool(first, 'getdefaultrf') == f'{min(n, 3)}\n'
        assert create('simple', 'SimpleStrategy')['replication_factor'] == '3'
        assert create('by_dc', 'NetworkTopologyStrategy')['datacenter1'] == '3'
        ring.nodetool(first, 'setdefaultrf', '1')
        assert create('single', 'NetworkTopologyStrategy')['datacenter1'] == '1'
    finally:
        ring.remove()


def test_the_roles_follow_a_renamed_data_center():
    ring = Ring(2, QUICK_CHANGES + CONFIG)
    first, second = ring.nodes
    try:
        ring.start()
        assert count_replicas(ring) == 2
        with RoleClient(first, 'cassandra', 'cassandra') as admin:
            admin.create_login('app')
        for node in ring.nodes:
            node.stop()
            change_config(node, 'authenticator:', 'endpoint_snitch: GossipingPropertyFileSnitch\nauthenticator:')
            with open(f'{node.dir}/conf/cassandra-rackdc.properties', 'w') as file:
                file.write('dc=east\nrack=rack1\n')
            node.properties.append('-Dcassandra.ignore_dc=true')
        ring.start()
        eventually(lambda: count_replicas(ring) == 2 and 'east=2' in ring.nodetool(first, 'describecluster'))
        second.kill()
        RoleClient(first, 'app').close()
    finally:
        ring.remove()
