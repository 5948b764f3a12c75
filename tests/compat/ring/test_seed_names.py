"""Seeds that are host names: they resolve late, to several addresses, or to new ones."""

import pytest

from private_hosts import Hosts
from hinted_rings import own_rows, write
from cassandra import ConsistencyLevel as CL
from rings import PATIENCE_S, SOON_SURE, Ring, change_config, copy_directories, execute, wait_log

ROWS = set(range(20))


@pytest.fixture
def hosts(tmp_path):
    return Hosts(tmp_path)


@pytest.fixture
def ring(hosts):
    r = Ring(4, SOON_SURE + 'write_request_timeout: 500ms\ncounter_write_request_timeout: 500ms\n')
    for node in r.nodes:
        hosts.attach(node)
    yield r
    r.remove()


def name_seeds(nodes, seeds):
    for node in nodes:
        change_config(node, 'seeds: "127.0.0.1"', f'seeds: "{seeds}"')


def test_a_name_resolves_late_and_then_to_new_addresses(ring, hosts):
    seed, other, seed_moved, other_moved = ring.nodes
    name_seeds(ring.nodes, 'seed.test')
    for node in seed, other:
        node.launch()
    for node in seed, other:
        wait_log(node, 'Cannot resolve seed seed.test')
        assert not node.answers(node.native_port)
    hosts.write(f'{seed.host} seed.test')
    for node in seed, other:
        wait_log(node, 'Startup complete')
    ring.wait_states({'UN': 2}, [seed, other])

    for old, new in (seed, seed_moved), (other, other_moved):
        old.stop()
        copy_directories(old.dir, new.dir)
    for node in seed_moved, other_moved:
        node.launch()
    for node in seed_moved, other_moved:
        wait_log(node, 'Startup complete')
    hosts.write(f'{seed_moved.host} seed.test')
    ring.wait_states({'UN': 2}, [seed_moved, other_moved])
    assert ring.nodetool(other_moved, 'getseeds').endswith(f' /{seed_moved.host}:{seed.storage_port}\n')


def test_a_name_of_all_nodes_does_not_keep_a_new_one_from_streaming(ring, hosts):
    first, second = ring.nodes[:2]
    name_seeds(ring.nodes, 'all.test')
    hosts.write(f'{second.host} all.test', f'{first.host} all.test')
    first.start()
    execute(ring, first, "CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 2}",
            'CREATE TABLE ks.t (k int PRIMARY KEY, v int)')
    with ring.cluster(first) as cluster:
        write(cluster.connect(), ROWS, CL.ONE, 'ks.t')
    second.start()
    assert second.log_lines('Bootstrap completed')
    assert own_rows(ring, second, 'ks.t') == ROWS


def test_only_the_first_seed_founds_a_cluster_while_a_name_is_missing(ring, hosts):
    first, second, third = ring.nodes[:3]
    name_seeds([first], f'{first.host},missing.test')
    name_seeds([second], f'missing.test,{second.host}')
    name_seeds([third], 'missing.test')
    for node in first, second, third:
        node.properties.append('-Dcassandra.ring_delay_ms=300')
        node.launch()
    for node in second, third:
        assert node.process.wait(PATIENCE_S) == 1
        assert node.log_lines('iliond: ', 'the name missing.test does not resolve')
    wait_log(first, 'Startup complete')


def test_a_node_that_waits_for_a_name_can_be_stopped(ring):
    node = ring.nodes[0]
    name_seeds([node], 'missing.test')
    node.launch()
    wait_log(node, 'Cannot resolve seed')
    assert node.stop() == 0


def test_a_node_comes_back_at_the_address_of_a_stopped_one(ring, hosts):
    first, second, third, _ = ring.nodes
    first.start()
    second.start()
    ring.wait_states({'UN': 2}, [first, second])
    second.stop()
    first.stop()
    copy_directories(second.dir, third.dir)
    copy_directories(first.dir, second.dir)
    second.start()
    ring.wait_states({'UN': 1, 'DN': 1}, [second])
    change_config(third, 'seeds: "', f'seeds: "{second.host},')
    third.start()
    ring.wait_states({'UN': 2}, [second, third])


@pytest.mark.parametrize('value', ['', 'test-host'])
def test_a_listen_address_that_resolves_to_loopback(ring, hosts, value):
    node = ring.nodes[0]
    hosts.write('127.0.1.1 test-host')
    change_config(node, 'listen_address: 127.0.0.1', f'listen_address: {value}')
    node.launch()
    wait_log(node, 'WARN', 'listen_address', 'loopback address 127.0.1.1')
