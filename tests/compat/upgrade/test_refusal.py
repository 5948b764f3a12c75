"""A ring mixes only with the previous release: what happens beside the one before it."""
import hashlib
import pathlib

import pytest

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


def files_of(node):
    """All but the logs."""
    return {path: path.is_file() and hashlib.sha256(path.read_bytes()).digest() for folder in pathlib.Path(node.dir).iterdir()
            if folder.is_dir() for path in folder.rglob('*')}


def assert_refuses(node, peer):
    node.path = require_program()
    node.launch()
    assert node.process.wait(60) == 1
    assert node.log_lines('Cannot join the ring', f'/{peer.host} runs Ilion {REFUSED}', WAYS), node.log()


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
    ring.wait_states({'UN': 2, 'DN': 1}, [one, two])
    ring.wait_states({'UN': 1, 'DN': 2}, [old])
    run(ring, one, 'INSERT INTO ks.t (k) VALUES (2)')
    old.stop()
    old.path = require_program()
    old.start()
    ring.wait_states({'UN': 3})
    assert run(ring, old, 'SELECT k FROM ks.t', level=CL.ALL) == [(1,), (2,)]


@with_release(REFUSED)
def test_a_new_node_refuses_an_old_member_that_its_seed_names(ring):
    seed, old, new = ring.nodes
    seed.path = program(PREVIOUS)
    seed.start()
    old.start()
    assert_refuses(new, old)
    assert new.host not in ring.nodetool(seed, 'gossipinfo')
