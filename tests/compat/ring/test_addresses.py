"""A node is its host id: members take each other's addresses, and the ring stays whole."""
import signal
import urllib.error
import urllib.request

import pytest
from cassandra import ConsistencyLevel as CL

from identity import ROWS, exit_message, host_id, read_rows, ring_with_rows, set_address
from waiting import eventually

pytestmark = pytest.mark.rings


@pytest.fixture
def ring():
    with ring_with_rows(3, spare=1) as r:
        yield r


def is_ready(node):
    try:
        urllib.request.urlopen(f'http://{node.host}:{node.admin_port}/health').close()
    except urllib.error.HTTPError:
        return False
    return True


def test_each_node_takes_the_address_that_the_last_one_left(ring):
    *members, spare = ring.nodes
    free = spare.host
    for node in members:
        node.stop()
        left = node.host
        set_address(node, free)
        free = left
        node.start()
        assert is_ready(node)
        for peer in members:
            assert sorted(ring.states(peer)) == sorted(('UN', n.host) for n in members)
    assert read_rows(ring, members[0], level=CL.ALL) == ROWS


@pytest.mark.parametrize('survivors', [0, 1])
def test_killed_nodes_return_at_each_others_addresses(ring, survivors):
    members = ring.nodes[:3]
    moving = members[survivors:]
    ids = [host_id(node) for node in members]
    addresses = [node.host for node in moving]
    for node, address in zip(moving, addresses[1:] + addresses[:1]):
        node.kill()
        set_address(node, address)
    moving[0].start()
    for node in members[:survivors + 1]:
        eventually(lambda: '100::' in ring.nodetool(node, 'status'))  # before that, a killed node may still count as up
        ring.wait_states({'UN': survivors + 1, 'DN': 2 - survivors}, [node])
        status = ring.nodetool(node, 'status')
        assert all(status.count(i) == 1 for i in ids) and '100::' in status
    for node in moving[1:]:
        node.start()
    ring.wait_states({'UN': 3}, members)
    assert [host_id(node) for node in members] == ids
    assert read_rows(ring, members[0], level=CL.ALL) == ROWS


def test_a_removed_node_does_not_return_at_another_address(ring):
    first, second, removed, spare = ring.nodes
    removed_id = host_id(removed)
    removed.stop()
    ring.nodetool(first, 'removenode', removed_id)
    set_address(removed, spare.host)
    removed.launch()
    assert 'removed from the ring' in exit_message(removed)
    ring.wait_states({'UN': 2}, [first, second])


@pytest.mark.parametrize('command', ['decommission', 'removenode'])
def test_an_override_lets_it_rejoin_there(ring, command):
    first, second, node, spare = ring.nodes
    its_id = host_id(node)
    if command == 'decommission':
        ring.nodetool(node, 'decommission', '--force')
    node.stop()
    if command == 'removenode':
        ring.nodetool(first, 'removenode', its_id)
    set_address(node, spare.host)
    node.properties.append('-Dcassandra.override_decommission=true')
    node.start()
    ring.wait_states({'UN': 3}, [first, second, node])
    assert is_ready(node) and read_rows(ring, node, level=CL.ALL) == ROWS


@pytest.mark.parametrize('command', ['removenode', 'assassinate'])
def test_auto_rejoin_admits_only_a_decommissioned_node(ring, command):
    first, second, node = ring.nodes[:3]
    its_id = host_id(node)
    ring.nodetool(node, 'decommission', '--force')
    node.stop()
    node.properties.append('-Dcassandra.settings.auto_rejoin=true')
    node.start()
    ring.wait_states({'UN': 3}, [first, second, node])
    node.stop()
    ring.wait_states({'UN': 2, 'DN': 1}, [first, second])
    ring.nodetool(first, command, its_id if command == 'removenode' else node.host)
    for overrides in 'false', str(command == 'assassinate').lower():  # the record of its join is still the newest
        node.properties.append(f'-Dcassandra.override_decommission={overrides}')
        node.launch()
        assert 'removed from the ring' in exit_message(node)


def test_a_node_whose_peers_are_silent_is_not_ready(ring):
    node, *peers = ring.nodes[:3]
    node.stop()
    for peer in peers:
        peer.signal(signal.SIGSTOP)
    node.start()
    assert not is_ready(node)
    for peer in peers:
        peer.signal(signal.SIGCONT)
    eventually(lambda: is_ready(node))
    for other in ring.nodes[:3]:
        other.stop()
    node.start()
    assert is_ready(node)
