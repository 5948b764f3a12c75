"""A ring mixes only with the previous release: what happens beside the one before it."""
import hashlib
import pathlib

import pytest

from admin_client import nodetool
from conftest import require_program
from releases import PREVIOUS, REFUSED, program, with_release
from rings import Ring
from waiting import eventually

from cassandra import ConsistencyLevel as CL
from cassandra.query import SimpleStatement

WAYS = 'each release in turn, or stop all nodes and start them on'


@pytest.fixture
def ring(earlier):
    """Three nodes of the older release, not yet started."""
    ring = Ring()
    for node in ring.nodes:
        node.path = earlier
    yield ring
    ring.remove()


def run(ring, node, *statements, level=CL.QUORUM):
    """The rows of the last statement."""
    with ring.cluster(node, schema_metadata_enabled=False) as cluster:
        session = cluster.connect()
        return [sorted(session.execute(SimpleStatement(text, consistency_level=level))) for text in statements][-1]


def start_and_fill(ring):
    ring.start()
    run(ring, ring.nodes[0], "CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 3}",
        'CREATE TABLE ks.t (k int PRIMARY KEY)', 'INSERT INTO ks.t (k) VALUES (1)', level=CL.ALL)


def upgrade(node, path):
    node.stop()
    node.path = path
    node.start()


def files_of(node):
    """All but the logs."""
    return {path: path.is_file() and hashlib.sha256(path.read_bytes()).digest() for folder in pathlib.Path(node.dir).iterdir()
            if folder.is_dir() for path in folder.rglob('*')}


def assert_refuses(node, peer, state='runs', advice=WAYS):
    node.path = require_program()
    node.launch()
    assert node.process.wait(60) == 1
    assert node.log_lines('Cannot join the ring', f'/{peer.host} {state} Ilion {REFUSED}', advice), node.log()


@with_release(REFUSED)
def test_a_refused_node_changes_nothing(ring, earlier):
    """Its only seed is itself, so it finds the peer in its saved list, which after a crash is in the commit log."""
    seed, peer, down = ring.nodes
    start_and_fill(ring)
    down.stop()
    for end in seed.kill, seed.stop:
        end()
        before, restarts = files_of(seed), peer.log_lines(seed.host, 'has restarted')
        assert_refuses(seed, peer)
        assert files_of(seed) == before and peer.log_lines(seed.host, 'has restarted') == restarts
        seed.path = earlier
        seed.start()
        ring.wait_states({'UN': 2, 'DN': 1}, [seed, peer])
        assert run(ring, seed, 'SELECT k FROM ks.t') == [(1,)]


@with_release(REFUSED)
def test_an_old_node_returns_to_upgraded_ones(ring):
    one, two, old = ring.nodes
    start_and_fill(ring)
    for node in ring.nodes:
        node.stop()
    for node in one, two:
        node.path = require_program()
        node.start()
    old.start()
    eventually(lambda: one.log_lines('Refused the connection', f'/{old.host} runs Ilion {REFUSED}', WAYS))
    eventually(lambda: old.log_lines('refuses this node', WAYS))
    for end in two.kill, two.stop:  # the old node does not keep an upgraded one from starting
        end()
        two.start()
    for command in 'disablegossip', 'enablegossip':  # nor after a new generation
        ring.nodetool(two, command)
    two.stop()
    two.start()
    ring.wait_states({'UN': 2, 'DN': 1}, [one, two])
    ring.wait_states({'UN': 1, 'DN': 2}, [old])
    assert f'{old.host} last ran Ilion {REFUSED}' in nodetool(one, 'diagnose').stdout
    run(ring, one, 'INSERT INTO ks.t (k) VALUES (2)')
    upgrade(old, require_program())
    ring.wait_states({'UN': 3})
    assert run(ring, old, 'SELECT k FROM ks.t', level=CL.ALL) == [(1,), (2,)]


@with_release(REFUSED)
def test_a_new_node_refuses_an_old_member_that_its_seed_names(ring):
    seed, old, new = ring.nodes
    seed.path = program(PREVIOUS)
    seed.start()
    old.start()
    ring.wait_states({'UN': 2}, [seed, old])
    assert_refuses(new, old)
    assert new.host not in ring.nodetool(seed, 'gossipinfo')


@with_release(REFUSED)
def test_an_old_member_that_is_down_stops_the_next_rolling_upgrade(ring):
    """It could return through the node of the previous release."""
    one, two, old = ring.nodes
    start_and_fill(ring)
    old.stop()
    for node in one, two:
        upgrade(node, program(PREVIOUS))
    one.stop()
    before = files_of(one)
    assert_refuses(one, old, 'is down and last ran', f'Upgrade it to {PREVIOUS} or remove it')
    assert files_of(one) == before
    for node in one, old:
        upgrade(node, program(PREVIOUS))
    ring.wait_states({'UN': 3})
    upgrade(one, require_program())
    ring.wait_states({'UN': 3})
    assert run(ring, one, 'SELECT k FROM ks.t') == [(1,)]


@with_release(REFUSED)
def test_an_old_node_that_has_left_is_no_obstacle(ring):
    """It still runs, and is still the seed."""
    left, one, two = ring.nodes
    ring.start()
    ring.nodetool(left, 'decommission', '--force')
    ring.wait_states({'UN': 2}, [one, two])
    for path in program(PREVIOUS), require_program():
        for node in one, two:
            upgrade(node, path)
            ring.wait_states({'UN': 2}, [one, two])
    assert left.running


@with_release(REFUSED)
def test_an_old_coordinator_stops_a_rolling_upgrade(ring):
    """The saved peer list does not have it."""
    seed, member, coordinator = ring.nodes
    for node in seed, member:
        node.path = program(PREVIOUS)
        node.start()
    coordinator.properties.append('-Dcassandra.join_ring=false')
    coordinator.start()
    eventually(lambda: coordinator.host in ring.nodetool(seed, 'gossipinfo'))
    member.stop()
    assert_refuses(member, coordinator)
    upgrade(member, program(PREVIOUS))
    ring.wait_states({'UN': 2}, [seed, member])
