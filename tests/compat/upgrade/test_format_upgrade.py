"""max_sstable_format holds a node at an older format, or takes it back, also in a ring of two releases."""
import random

import pytest

from conftest import require_program
from releases import PREVIOUS, with_release
from rings import SOON_SURE, Ring, change_config, quorum, wait_log
from table_files import directory, formats, tool

ROWS = 3000
CHANGED = 'New SSTables have format 3'
HOLD_BACK = 'max_sstable_format: 2\n'
DICTIONARY = "ALTER TABLE ks.t WITH compression = {'class': 'ZstdWithDictsCompressor'}"


def sentence(k):
    draw = random.Random(k)
    return ' '.join(f'word{draw.randrange(500)}' for _ in range(20))


def fill(session, value=sentence):
    session.execute("CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}")
    session.execute('CREATE TABLE ks.t (k int PRIMARY KEY, v text)')
    insert = session.prepare('INSERT INTO ks.t (k, v) VALUES (?, ?)')
    for first in range(0, ROWS, 100):
        for write in [session.execute_async(insert, (k, value(k))) for k in range(first, first + 100)]:
            write.result()


def check_rows(ring, *nodes, value=sentence):
    ring.wait_states({'UN': len(nodes)}, nodes)
    with ring.cluster(nodes[0]) as cluster:
        assert dict(map(tuple, cluster.connect().execute('SELECT k, v FROM ks.t'))) == {k: value(k) for k in range(ROWS)}


def dictionary_warning(ring, node):
    with ring.cluster(node) as cluster:
        session = cluster.connect()
        host = cluster.metadata.get_host(node.host, node.native_port)
        warning, = session.execute(DICTIONARY, host=host).response_future.warnings
        return warning


def replace(node, path):
    assert node.stop() == 0
    node.path = path
    node.start()


@pytest.fixture
def ring():
    made = Ring(n=3, config=SOON_SURE)
    for node in made.nodes:
        node.properties.append('-Dcassandra.ring_delay_ms=2000')
    yield made
    made.remove()


@with_release(PREVIOUS)
def test_the_setting_holds_the_format_through_an_upgrade(ring, earlier):
    old, new, joins = ring.nodes
    for node in old, new:
        change_config(node, SOON_SURE, SOON_SURE + HOLD_BACK)
        node.path = earlier
        node.start()
    ring.wait_states({'UN': 2}, [old, new])
    with ring.cluster(new) as cluster:
        fill(cluster.connect())
    for node in new, old:
        replace(node, require_program())
        check_rows(ring, new, old)
    for node in old, new:
        ring.nodetool(node, 'upgradesstables', '-a')
        assert formats(node) == {2} and not node.log_lines(CHANGED)
    assert 'max_sstable_format' in dictionary_warning(ring, new)
    change_config(new, HOLD_BACK, '')
    new.restart()
    wait_log(new, CHANGED)
    ring.nodetool(new, 'upgradesstables')
    assert formats(new) == {3}
    joins.start()
    check_rows(ring, old, new, joins)


@with_release(PREVIOUS)
def test_a_node_goes_back_with_files_of_either_format(ring, earlier):
    dense, rewritten, joins = ring.nodes
    for node in dense, rewritten:
        node.start()
    ring.wait_states({'UN': 2}, [dense, rewritten])
    with ring.cluster(dense) as cluster:
        session = cluster.connect()
        fill(session)
        assert not session.execute(DICTIONARY).response_future.warnings
    for node in dense, rewritten:
        ring.nodetool(node, 'flush')
        assert formats(node, 'ks') == {3}
    change_config(rewritten, SOON_SURE, SOON_SURE + HOLD_BACK)
    rewritten.restart()
    ring.nodetool(rewritten, 'upgradesstables')
    assert formats(rewritten) == {2}
    replace(rewritten, earlier)
    change_config(joins, SOON_SURE, SOON_SURE + HOLD_BACK)
    joins.path = earlier
    joins.start()
    replace(dense, earlier)
    check_rows(ring, dense, rewritten, joins)
    assert formats(joins) == {2} and formats(dense, 'ks') == {3}


@with_release(PREVIOUS)
def test_the_previous_release_streams_and_reads_zstandard_without_a_dictionary(ring, earlier):
    new, joins, _ = ring.nodes
    rows = {k: random.Random(k).randbytes(200).hex() for k in range(ROWS)}
    new.start()
    with ring.cluster(new) as cluster:
        fill(cluster.connect(), rows.get)
    ring.nodetool(new, 'flush')
    light, = directory(new, 'ks', 't').glob('*-Data.ldb')
    light_size = light.stat().st_size
    ring.nodetool(new, 'compact', 'ks')
    dense, = directory(new, 'ks', 't').glob('*-Data.ldb')
    assert dense.stat().st_size < 0.6 * light_size and 'dictionary' not in tool('sstablemetadata', dense)
    assert 'Block compression: Zstandard' in tool('sstablemetadata', dense)
    joins.path = earlier
    joins.start()
    check_rows(ring, new, joins, value=rows.get)
    replace(new, earlier)
    check_rows(ring, new, joins, value=rows.get)


@with_release(PREVIOUS)
def test_format_4_waits_for_the_ring_and_is_taken_back(ring, earlier):
    new, old, joins = ring.nodes
    bodies = {k: random.Random(k).randbytes(100_000) for k in range(30)}

    def check_files(*nodes):
        ring.wait_states({'UN': len(nodes)}, nodes)
        for node in nodes:
            with ring.cluster(node) as cluster:
                session = cluster.connect()
                assert {row.k for row in session.execute(quorum('SELECT k FROM ks.t'))} == set(bodies)
                assert dict(map(tuple, session.execute(quorum('SELECT k, v FROM ks.t')))) == bodies

    new.path = old.path = joins.path = earlier
    for node in new, old:
        node.start()
    ring.wait_states({'UN': 2}, [new, old])
    replace(new, require_program())
    ring.wait_states({'UN': 2}, [new, old])
    with ring.cluster(new) as cluster:
        session = cluster.connect()
        session.execute("CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 2}")
        session.execute('CREATE TABLE ks.t (k int PRIMARY KEY, v blob)')
        insert = session.prepare('INSERT INTO ks.t (k, v) VALUES (?, ?)')
        for row in bodies.items():
            session.execute(insert, row)
    check_files(new, old)
    ring.nodetool(new, 'flush')
    assert formats(new, 'ks') == {3}
    replace(old, require_program())
    for node in new, old:
        wait_log(node, 'have format 4')
        ring.nodetool(node, 'flush')
        ring.nodetool(node, 'upgradesstables', '-a', 'ks')
        assert formats(node, 'ks') == {4}
    ring.wait_states({'UN': 2}, [new, old])
    joins.start()
    check_files(new, old, joins)
    assert formats(joins, 'ks') == {3}
    change_config(old, SOON_SURE, SOON_SURE + 'max_sstable_format: 3\n')
    old.restart()
    ring.nodetool(old, 'upgradesstables')
    assert formats(old) == {3}
    replace(old, earlier)
    check_files(new, old, joins)
