"""A block of an SSTable goes bad under a running node: what clients see, and what
disk_failure_policy makes of it."""
import pathlib
import re
import socket

import pytest

import conftest
import driver
import wire
from cassandra import ReadFailure
from nodetool_runs import TOOL, ask, ok
from waiting import eventually

pytestmark = pytest.mark.skipif(not TOOL.is_file(), reason='nodetool is not built')
ROWS = 300


def fill(node, session):
    driver.keyspace_of(session, 'bad')
    session.execute('CREATE TABLE bad.t (k int PRIMARY KEY, v text)')
    for k in range(ROWS):
        session.execute('INSERT INTO bad.t (k, v) VALUES (%s, %s)', (k, f'{k}' * 100))
    assert ok(node, 'flush', 'bad') == ''


def corrupt(node):
    """One bit in the middle."""
    path, = pathlib.Path(node.dir, 'data', 'bad').glob('t-*/*-Data.ldb')
    with path.open('r+b') as f:
        f.seek(path.stat().st_size // 2)
        byte = f.read(1)[0]
        f.seek(-1, 1)
        f.write(bytes([byte ^ 8]))
    return path


def read_all(session):
    """Keys read, keys refused."""
    there, refused = [], []
    for k in range(ROWS):
        try:
            row = session.execute('SELECT v FROM bad.t WHERE k = %s', (k,)).one()
            assert row.v == f'{k}' * 100
            there.append(k)
        except ReadFailure:
            refused.append(k)
    return there, refused


def running(make_node, policy):
    node = make_node(config=f'disk_failure_policy: {policy}\n')
    return node, driver.cluster_of(node)


def test_only_what_is_in_the_block_is_lost(make_node):
    node, cluster = running(make_node, 'stop')
    session = cluster.connect()
    fill(node, session)
    path = corrupt(node)
    there, refused = read_all(session)
    assert refused and len(there) > len(refused)
    with pytest.raises(ReadFailure):
        list(session.execute('SELECT * FROM bad.t'))
    assert re.search(r'^ilion_storage_corrupt_blocks 1$', ask(node, 'GET', '/metrics')[2], re.M)
    told = [line for line in pathlib.Path(node.output).read_text().splitlines()
            if line.startswith('ERROR') and f'{path} is corrupt between offsets' in line]
    assert len(told) == 1
    cluster.shutdown()


def test_stop_paranoid_turns_clients_away(make_node):
    node, cluster = running(make_node, 'stop_paranoid')
    session = cluster.connect()
    fill(node, session)
    corrupt(node)
    with pytest.raises(Exception):
        for k in range(ROWS):
            session.execute('SELECT v FROM bad.t WHERE k = %s', (k,))
        list(session.execute('SELECT * FROM bad.t'))
    eventually(lambda: not node.answers(node.native_port) and not node.answers(node.rpc_port))
    assert ok(node, 'statusbinary') == 'not running\n'
    eventually(lambda: ok(node, 'statusgossip') == 'not running\n')  # once the last client is gone
    assert 'Stopping gossip and client listeners' in node.log()
    cluster.shutdown()


def test_die_ends_the_process(make_node):
    node, cluster = running(make_node, 'die')
    session = cluster.connect()
    fill(node, session)
    corrupt(node)
    with pytest.raises(Exception):
        list(session.execute('SELECT * FROM bad.t'))
    assert node.process.wait(60) == 100
    cluster.shutdown()


@pytest.fixture
def short_of_files():
    """A node that may open 400 files."""
    node = conftest.Node(conftest.require_program(), config='commitlog_segment_size: 1MiB\n')
    command = node.command()
    node.command = lambda: ['prlimit', '--nofile=400:400', *command]
    yield node.start()
    node.remove()


def test_connections_leave_files_to_the_storage(short_of_files):
    """Else a node without descriptors takes its disk for a failed one, and ends its service."""
    node = short_of_files
    with wire.Connection(node) as c:
        c.ask("CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}")
        c.ask('CREATE TABLE ks.t (k int PRIMARY KEY, v text)')
        idle = []
        for _ in range(500):
            s = socket.socket()
            s.setblocking(False)
            s.connect_ex((node.host, node.native_port))
            idle.append(s)
        for i in range(40):  # several segments, then a file
            c.ask(f"INSERT INTO ks.t (k, v) VALUES ({i}, '{'x' * 100000}')")
        assert ok(node, 'flush', 'ks') == ''
        for s in idle:
            s.close()
    with wire.Connection(node) as c:
        assert b'\x00\x00\x00\x28' in c.ask('SELECT count(*) FROM ks.t')
    assert 'A disk has failed' not in node.log()
