"""ScyllaDB's drivers take a node for ScyllaDB when it offers their rate limit error."""
import subprocess

import pytest

import clients
import wire
from conftest import free_ports
from rings import SOON_SURE, Ring, change_config

SCHEMA = """
    CREATE KEYSPACE shop WITH replication = {'class': 'NetworkTopologyStrategy', 'datacenter1': 2}
    CREATE TYPE shop.address (city text, phones list<text>)
    CREATE TABLE shop.users (id int PRIMARY KEY, name text, home frozen<address>, tags map<text, frozen<tuple<int, text>>>)
    CREATE INDEX by_home ON shop.users (home)
    CREATE MATERIALIZED VIEW shop.by_name AS SELECT * FROM users WHERE name IS NOT NULL AND id IS NOT NULL PRIMARY KEY (name, id)
    CREATE TABLE shop.parcels (id int PRIMARY KEY, state text) WITH cdc = {'enabled': true, 'ttl': 600}
    CREATE TABLE shop.limited (k int PRIMARY KEY) WITH per_partition_rate_limit = {'max_reads_per_second': 0}
    CREATE FUNCTION shop.plus(a int, b int) CALLED ON NULL INPUT RETURNS int LANGUAGE java AS 'return a + b;'
    CREATE AGGREGATE shop.total(int) SFUNC plus STYPE int INITCOND 0"""
SEEN_BY_BOTH = {'nodes 2', 'table users id', 'table parcels id', 'table parcels_scylla_cdc_log cdc$stream_id', 'table limited k',
                'table later k', 'view by_name users', 'type address 2', 'rate limit reached'}
DRIVERS = {
    'gocql': (lambda: clients.go_program('metadata', clients.SCYLLA_GOCQL),
              SEEN_BY_BOTH | {'cdc parcels true 600', 'index by_home users'}),
    'rust': (lambda: clients.rust_program('metadata'), SEEN_BY_BOTH),
}


@pytest.fixture
def pair():
    ring = Ring(2, SOON_SURE + 'user_defined_functions_enabled: true\nmaterialized_views_enabled: true\n')
    yield ring
    ring.remove()


def offers_rate_limit_error(node):
    with wire.Connection(node, startup=False) as c:
        c.send(wire.frame(wire.OPTIONS))
        return b'SCYLLA' in c.answer()[2]


@pytest.mark.drivers
@pytest.mark.parametrize('driver', DRIVERS)
def test_schema_metadata_and_rate_limit_error(pair, driver):
    build, expected = DRIVERS[driver]
    program, node = build(), pair.nodes[0]
    pair.start()
    with pair.cluster(node) as cluster:
        session = cluster.connect()
        for statement in SCHEMA.strip().splitlines():
            session.execute(statement)
    done = subprocess.run([program, node.host, str(node.native_port)], capture_output=True, text=True, timeout=180)
    assert (done.returncode, done.stderr) == (0, '')
    assert set(done.stdout.splitlines()) == expected


@pytest.mark.rings
def test_nodes_with_different_ports_do_not_pass_for_scylla(pair):
    """gocql would not read the ports from system.peers_v2."""
    first, second = pair.nodes
    second.native_port, = free_ports(1)
    change_config(second, f'native_transport_port: {first.native_port}', f'native_transport_port: {second.native_port}')
    assert offers_rate_limit_error(first.start())
    second.start()
    pair.wait_states({'UN': 2})
    assert not offers_rate_limit_error(first) and not offers_rate_limit_error(second)
