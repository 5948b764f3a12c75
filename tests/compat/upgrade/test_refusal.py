"""A ring mixes only with the previous release: what happens beside a mock peer of the one before it."""
import contextlib
import hashlib
import pathlib

import pytest

import stored_data
from admin_client import nodetool
from conftest import ROOT, require_program
from mock_peer import NO_COMMON_VERSION, MockPeer
from releases import PREVIOUS, REFUSED, REVISIONS, with_release
from rings import Ring, change_config
from waiting import eventually

from cassandra import ConsistencyLevel as CL
from cassandra.query import SimpleStatement

WAYS = 'each release in turn, or stop all nodes and start them on'
STORED_PEERS = '127.0.0.202', '127.0.0.203'  # of make_old_data.py
STRANGER = '127.0.0.92'  # no other test has a node there


@pytest.fixture
def ring(earlier):
    """Three nodes of the previous release, not yet started."""
    ring = Ring()
    for node in ring.nodes:
        node.path = earlier
    yield ring
    ring.remove()


@contextlib.contextmanager
def stored_ring(release):
    """Its only node, not yet started, has the data of a member of that release. The two other members are down."""
    ring = Ring(1, stored_data.CONFIG)
    try:
        node, = ring.nodes
        change_config(node, 'num_tokens: 256', 'num_tokens: 4')
        stored_data.unpack(ROOT / f'tests/compat/stored/{REVISIONS[release]}-ring.tar.xz', node)
        yield ring
    finally:
        ring.remove()


def run(ring, node, *statements, level=CL.QUORUM):
    """The rows of the last statement."""
    with ring.cluster(node, schema_metadata_enabled=False) as cluster:
        session = cluster.connect()
        return [sorted(session.execute(SimpleStatement(text, consistency_level=level))) for text in statements][-1]


def start(ring, *nodes):
    for node in nodes:
        node.start()
    ring.wait_states({'UN': len(nodes)}, nodes)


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


@with_release(PREVIOUS)
def test_a_refused_node_changes_nothing(ring, earlier):
    """Its only seed is itself, so it finds the peer in its saved list, which after a crash is in the commit log."""
    seed, peer, _ = ring.nodes
    start(ring, seed, peer)
    run(ring, seed, "CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 2}",
        'CREATE TABLE ks.t (k int PRIMARY KEY)', 'INSERT INTO ks.t (k) VALUES (1)')
    peer.stop()
    for end in seed.kill, seed.stop:
        end()
        before = files_of(seed)
        with MockPeer(REFUSED, peer.host, seed).running() as old:
            assert_refuses(seed, old)
        assert files_of(seed) == before
        seed.path = earlier
        seed.start()
        assert run(ring, seed, 'SELECT k FROM ks.t', level=CL.ONE) == [(1,)]


@pytest.mark.upgrade
def test_an_old_node_returns_to_an_upgraded_one():
    """All nodes were stopped for the upgrade, so the saved peer list still names the old release."""
    with stored_ring(REFUSED) as ring:
        node, = ring.nodes
        node.start()
        old = MockPeer(REFUSED, STORED_PEERS[0], node)
        with old.connected(node) as (_, verdict, answer):
            assert verdict == NO_COMMON_VERSION and WAYS.encode() in answer
        eventually(lambda: node.log_lines('Refused the connection', f'/{old.host} runs Ilion {REFUSED}', WAYS))
        with old.running():
            for end in node.kill, node.stop:  # the old node does not keep an upgraded one from starting
                end()
                node.start()
            for command in 'disablegossip', 'enablegossip':  # nor after a new generation
                ring.nodetool(node, command)
            node.restart()
            ring.wait_states({'UN': 1, 'DN': 2})
            assert f'{old.host} last ran Ilion {REFUSED}' in nodetool(node, 'diagnose').stdout


@pytest.mark.upgrade
def test_an_old_member_that_is_down_stops_the_next_rolling_upgrade():
    """It could return through the node of the previous release."""
    with stored_ring(REFUSED) as ring:
        node, = ring.nodes
        previous, old = (MockPeer(release, host, node) for release, host in zip((PREVIOUS, REFUSED), STORED_PEERS))
        before = files_of(node)
        with previous.running():
            assert_refuses(node, old, 'is down and last ran', f'Upgrade it to {PREVIOUS} or remove it')
            assert files_of(node) == before
            with MockPeer(PREVIOUS, old.host, node).running():
                node.start()


@with_release(PREVIOUS)
def test_an_old_node_that_has_left_is_no_obstacle(ring):
    """It still runs, and is still the seed."""
    left, one, two = ring.nodes
    ring.start()
    ring.nodetool(left, 'decommission', '--force')
    ring.wait_states({'UN': 2}, [one, two])
    left.stop()
    with MockPeer(REFUSED, left.host, left).running():
        for node in one, two:
            upgrade(node, require_program())
            ring.wait_states({'UN': 2}, [one, two])


@with_release(PREVIOUS)
def test_an_old_node_that_only_gossip_names_stops_an_upgrade_and_a_join(ring, earlier):
    """It is a coordinator-only node, so no saved peer list has it."""
    seed, member, new = ring.nodes
    start(ring, seed, member)
    member.stop()
    with MockPeer(REFUSED, STRANGER, seed).running() as old:
        for node in member, new:
            old.announce(seed)
            eventually(lambda: old.host in ring.nodetool(seed, 'gossipinfo'))
            assert_refuses(node, old)
    assert f'/{new.host}\n' not in ring.nodetool(seed, 'gossipinfo')
    upgrade(member, earlier)
    ring.wait_states({'UN': 2}, [seed, member])
