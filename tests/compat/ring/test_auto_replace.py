"""With node_name and auto_replace, a node that has lost its disk replaces itself, unless that could lose rows."""
import pytest
from cassandra import ConsistencyLevel as CL

from hinted_rings import write
from identity import ROWS, exit_message, host_id, make_rows, read_rows, ring_with_rows, set_address
from joining import lose_disk
from rings import copy_directories, execute, wait_log
from waiting import eventually

pytestmark = pytest.mark.rings


@pytest.fixture
def ring():
    with ring_with_rows(3, spare=1, named=True) as r:
        yield r


def read_alone(ring, node):
    for other in ring.nodes:
        if other is not node and other.running:
            other.stop()
    return read_rows(ring, node, level=CL.ONE)


@pytest.mark.parametrize('moves', [False, True])
def test_a_node_replaces_itself_and_its_old_disk_is_refused(ring, moves, tmp_path):
    seed, second, third, spare = ring.nodes
    old_id = host_id(seed)
    seed.stop()
    copy_directories(seed.dir, tmp_path)
    lose_disk(seed)
    if moves:
        set_address(seed, spare.host)
    seed.start()
    ring.wait_states({'UN': 3}, [seed, second, third])
    assert old_id not in ring.nodetool(second, 'status')

    copy_directories(tmp_path, spare.dir)
    set_address(spare, '127.0.0.5')
    spare.launch()
    assert 'removed from the ring' in exit_message(spare)
    assert read_alone(ring, seed) == ROWS


def test_a_wiped_seed_that_starts_first_gets_the_writes_of_all_survivors(ring):
    """One survivor has missed writes that only the lost node and the other survivor have."""
    seed, second, third, _ = ring.nodes
    ring.nodetool(second, 'disablehandoff')
    third.stop()
    with ring.cluster(second) as cluster:
        write(cluster.connect(), range(1000, 1200), CL.QUORUM, 'ks.t')
    second.stop()
    lose_disk(seed)
    seed.start()
    third.launch()
    second.start()
    wait_log(seed, 'Bootstrap completed')
    eventually(lambda: seed.answers(seed.native_port))
    ring.wait_states({'UN': 3}, [seed, second, third])
    assert read_alone(ring, seed) == ROWS | set(range(1000, 1200))


def test_a_live_member_is_not_replaced(ring):
    *members, spare = ring.nodes
    spare.properties.append('-Dcassandra.settings.node_name=db-1')
    spare.launch()
    assert 'Cannot replace a live node' in exit_message(spare)
    spare.properties.append('-Dcassandra.settings.auto_replace=false')
    spare.launch()
    assert 'set auto_replace: true' in exit_message(spare)
    spare.properties.append('-Dcassandra.settings.node_name=db-3')
    spare.start()
    ring.wait_states({'UN': 4})
    assert read_rows(ring, members[0], level=CL.ALL) == ROWS


def test_a_predecessor_that_the_first_seed_has_missed_is_replaced(ring):
    outdated, *others, node = ring.nodes
    outdated.stop()
    node.properties.append('-Dcassandra.ring_delay_ms=2000')
    node.start()
    old_id = host_id(node)
    lose_disk(node)
    for other in others:
        other.stop()
    outdated.start()
    node.launch()
    wait_log(node, 'JOINING: waiting:')
    for other in others:
        other.start()
    wait_log(node, 'will replace')
    eventually(lambda: node.answers(node.native_port))
    ring.wait_states({'UN': 4})
    assert old_id not in ring.nodetool(outdated, 'status')


@pytest.mark.parametrize('reason', ['the only one of rows of keyspace one', 'too few replicas of keyspace'])
def test_a_wrongly_mounted_volume_destroys_nothing(ring, reason, tmp_path):
    first, second, node, _ = ring.nodes
    make_rows(ring, first, 'one', factor=1 if 'only' in reason else 3)
    node.stop()
    if 'too few' in reason:
        second.stop()
    copy_directories(node.dir, tmp_path)
    lose_disk(node)
    node.launch()
    assert reason in exit_message(node)
    copy_directories(tmp_path, node.dir)
    node.start()
    if not second.running:
        second.start()
    ring.wait_states({'UN': 3}, [first, second, node])
    assert read_rows(ring, first, 'one', CL.ALL) == ROWS


def test_the_operator_can_accept_a_loss_that_was_refused(ring):
    first, second, node, _ = ring.nodes
    make_rows(ring, first, 'one', factor=1)
    lose_disk(node)
    node.launch()
    assert 'too few replicas remain' in exit_message(node)
    node.properties.append(f'-Dcassandra.replace_address_first_boot={node.host}')
    node.start()
    ring.wait_states({'UN': 3}, [first, second, node])
    assert read_alone(ring, node) == ROWS


def test_replicas_that_lack_rows_are_no_survivors(ring):
    first, _, node, _ = ring.nodes
    for member in ring.nodes[:3]:
        member.properties.append('-Dcassandra.settings.auto_replication_change=false')
        member.restart()
    make_rows(ring, first, 'one', factor=1)
    execute(ring, first, "ALTER KEYSPACE one WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 3}")
    lose_disk(node)
    node.launch()
    assert 'lacks rows that it may have had' in exit_message(node)
