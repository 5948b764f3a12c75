"""A node starts without its data disk, or without a part of its commit log."""
import contextlib
import pathlib
import shutil

import pytest

from clients import PATIENT
from conftest import Node, require_program
from console_client import get
from hinted_rings import own_rows, write
from rings import PATIENCE_S, Ring, execute, nodetool

from cassandra import ConsistencyLevel as CL
from cassandra.cluster import Cluster

ROWS = set(range(100))
KEPT = 'is kept and not replayed'


def schema(factor):
    return (f"CREATE KEYSPACE ks WITH replication = {{'class': 'SimpleStrategy', 'replication_factor': {factor}}}",
            'CREATE TABLE ks.t (k int PRIMARY KEY, v int)')


@contextlib.contextmanager
def unmounted(node, directory='data'):
    """The directory is an empty mount point. Mounting the disk hides what was written there."""
    data = pathlib.Path(node.dir, directory)
    disk = data.rename(data.with_name('disk'))
    data.mkdir()
    yield
    shutil.rmtree(data)
    disk.rename(data)


def log_files(node):
    return {path.name: path.read_bytes() for path in pathlib.Path(node.dir, 'commitlog').iterdir() if path.is_file()}


@contextlib.contextmanager
def session_of(node):
    with Cluster([node.host], port=node.native_port, protocol_version=4, **PATIENT) as cluster:
        yield cluster.connect()


def fill(node, keys):
    with session_of(node) as session:
        for statement in schema(1):
            session.execute(statement)
        write(session, keys, CL.ONE, 'ks.t')


def keys_of(node):
    with session_of(node) as session:
        return {row.k for row in session.execute('SELECT k FROM ks.t')}


def warnings_of_kept_logs(node):
    return pathlib.Path(node.output).read_text().count(KEPT)


@pytest.fixture
def killed():
    """A single node whose rows are only in its commit log."""
    node = Node(require_program())
    try:
        fill(node.start(), ROWS)
        node.kill()
        yield node
    finally:
        node.remove()


@pytest.mark.parametrize('end', [Node.stop, Node.kill])
@pytest.mark.parametrize('has_ids', [True, False], ids=['named', 'of_an_earlier_release'])
def test_a_single_node_has_its_rows_with_the_right_disk(killed, end, has_ids):
    for pattern in [] if has_ids else ['data/ID-*', 'commitlog/OWNER-*']:
        next(pathlib.Path(killed.dir).glob(pattern)).unlink()
    with unmounted(killed):
        fill(killed.start(), {1000})
        end(killed)
        assert keys_of(killed.start()) == {1000}
        end(killed)
        assert warnings_of_kept_logs(killed) == 2
    assert keys_of(killed.start()) == ROWS
    killed.kill()
    assert keys_of(killed.start()) == ROWS


def test_a_node_whose_data_was_deleted_on_purpose_starts_empty(killed):
    shutil.rmtree(pathlib.Path(killed.dir, 'data'))
    fill(killed.start(), {1000})
    killed.kill()
    kept, = pathlib.Path(killed.dir, 'commitlog').glob('kept-*')
    shutil.rmtree(kept)
    assert keys_of(killed.start()) == {1000}
    assert warnings_of_kept_logs(killed) == 1


def test_a_single_node_reports_a_lost_segment(killed):
    nodetool(killed.start(), 'flush')
    with session_of(killed) as session:
        write(session, {1000}, CL.ONE, 'ks.t')
    nodetool(killed, 'flush', 'system')  # which syncs the log
    killed.kill()
    segments = list(pathlib.Path(killed.dir, 'commitlog').glob('CommitLog-*.log'))
    for segment in segments:
        segment.write_bytes(segment.read_bytes()[:24] + bytes(24) + segment.read_bytes()[48:])
    killed.launch()
    assert killed.process.wait(PATIENCE_S) == 1 and 'commit log segment' in killed.log()
    for segment in segments:
        segment.unlink()
    assert keys_of(killed.start()) == ROWS
    assert [r['keyspaces'] for r in get(killed, 'diagnosis')['reasons'] if r['kind'] == 'rows_lost'] == [['ks']]


def test_a_log_that_returns_gives_the_untouched_tables_their_rows(killed):
    killed.start()
    nodetool(killed, 'flush')
    with session_of(killed) as session:
        write(session, {1000}, CL.ONE, 'ks.t')
    killed.kill()
    with unmounted(killed, 'commitlog'):
        assert keys_of(killed.start()) == ROWS
        killed.stop()
    assert keys_of(killed.start()) == ROWS | {1000}
    assert 'has returned after this node had run without it' in pathlib.Path(killed.output).read_text()


def test_copied_sstables_take_over_the_log(killed):
    """This is the way out of a damaged manifest."""
    nodetool(killed.start(), 'flush')
    with session_of(killed) as session:
        write(session, {1000}, CL.ONE, 'ks.t')
    killed.kill()
    data = pathlib.Path(killed.dir, 'data')
    for path in list(data.rglob('*')):
        if path.is_file() and not path.name.endswith('-Data.ldb'):
            path.unlink()
    assert keys_of(killed.start()) == ROWS | {1000}
    assert not warnings_of_kept_logs(killed)


@pytest.mark.parametrize('member', [0, 1], ids=['the_seed', 'another'])
def test_a_refused_start_leaves_the_commit_log_as_it_was(member):
    ring = Ring(2)
    try:
        ring.start()
        node = ring.nodes[member]
        execute(ring, node, *schema(1))
        with ring.cluster(node) as cluster:
            write(cluster.connect(), ROWS, CL.ONE, 'ks.t')
        node.kill()
        before = log_files(node)
        with unmounted(node):
            for _ in range(2):
                node.launch()
                assert node.process.wait(PATIENCE_S) == 1
                assert 'already exists, cancelling join' in node.log_lines('iliond: ')[-1]
                assert member == 0 or log_files(node) == before  # a seed first starts a cluster of its own
        node.start()
        ring.wait_states({'UN': 2})
        assert own_rows(ring, node, 'ks.t') == ROWS
    finally:
        ring.remove()
