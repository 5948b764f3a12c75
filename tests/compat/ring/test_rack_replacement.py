"""Both nodes of a lost rack are replaced under load, although some roles have two of their three replicas there."""
import contextlib
import itertools
import pathlib
import threading

import pytest

from admin_client import PERMISSIONS
from identity import QUICK_CHANGES, rewrite_config
from nodetool_runs import get
from rings import LONG_TIMEOUT, Ring, quorum
from waiting import eventually

from cassandra import ConsistencyLevel as CL
from cassandra.auth import PlainTextAuthProvider
from cassandra.query import SimpleStatement

pytestmark = pytest.mark.rings

RACKS = 'aabbcccc'  # the last two nodes replace the two before them
TOKENS = 16
ROLES = {f'role{i}' for i in range(40)}


@pytest.fixture
def ring():
    ring = Ring(len(RACKS), QUICK_CHANGES + PERMISSIONS + 'endpoint_snitch: GossipingPropertyFileSnitch\n')
    try:
        for node, rack in zip(ring.nodes, RACKS):
            pathlib.Path(node.dir, 'conf/cassandra-rackdc.properties').write_text(f'dc=dc\nrack={rack}\n')
            rewrite_config(node, 'num_tokens: 256', f'num_tokens: {TOKENS}')
            node.properties.append('-Dcassandra.ring_delay_ms=4000')
        for node in ring.nodes[:6]:
            node.start()
        ring.wait_states({'UN': 6}, ring.nodes[:6])
        yield ring
    finally:
        ring.remove()


@contextlib.contextmanager
def application(session):
    """Writes rows at QUORUM, and reads earlier ones. Yields the acknowledged keys. No request may fail."""
    keys, failures, stop = set(), [], threading.Event()

    def work():
        try:
            for key in itertools.takewhile(lambda _: not stop.wait(0.02), itertools.count()):
                session.execute(quorum(f'INSERT INTO ks.t (k) VALUES ({key}) {LONG_TIMEOUT}'))
                keys.add(key)
                assert session.execute(quorum(f'SELECT k FROM ks.t WHERE k = {key // 2} {LONG_TIMEOUT}')).one(), key // 2
        except Exception as error:
            failures.append(error)

    thread = threading.Thread(target=work)
    thread.start()
    try:
        eventually(lambda: len(keys) > 100 or failures)
        yield keys
    finally:
        stop.set()
        thread.join()
    assert not failures


def await_replacement(node):
    eventually(lambda: node.log_lines('Bootstrap completed') or not node.running, node.log, patience_s=300)
    assert node.running, node.log()


def problems(node):
    return [reason for reason in get(node, 'diagnosis')['reasons'] if reason['kind'] != 'default_password']


def read_all(session, text):
    return {row[0] for row in session.execute(SimpleStatement(text, consistency_level=CL.ALL))}


@pytest.mark.parametrize('together', [False, True], ids=['in_turn', 'together'])
def test_a_lost_rack_is_replaced(ring, together):
    first, lost, new = ring.nodes[0], ring.nodes[4:6], ring.nodes[6:]
    with ring.cluster(first, auth_provider=PlainTextAuthProvider('cassandra', 'cassandra')) as cluster:
        session = cluster.connect()
        session.execute("ALTER KEYSPACE system_auth WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 3}")
        session.execute("CREATE KEYSPACE ks WITH replication = {'class': 'NetworkTopologyStrategy', 'dc': 3}")
        session.execute('CREATE TABLE ks.t (k int PRIMARY KEY)')
        ring.nodetool(first, 'repair', 'system_auth')  # it waits for the new replication
        for node in ring.nodes[:6]:  # or the former replicas would keep their rows once the new ones are lost
            ring.nodetool(node, 'cleanup', 'system_auth')
        for role in ROLES:
            session.execute(f'CREATE ROLE {role}')
        for node in lost:
            node.kill()
        ring.wait_states({'UN': 4, 'DN': 2}, ring.nodes[:4])
        with application(session) as keys:
            for node, old in zip(new, lost):
                node.properties.append(f'-Dcassandra.replace_address_first_boot={old.host}')
                node.launch()
                if not together:
                    await_replacement(node)
            for node in new:
                await_replacement(node)
            ring.wait_states({'UN': 6}, ring.nodes[:4])
        eventually(lambda: not problems(first), lambda: problems(first))
        assert read_all(session, 'SELECT role FROM system_auth.roles') == ROLES | {'cassandra'}
        assert read_all(session, 'SELECT k FROM ks.t') == keys
    assert any(node.log_lines('The topology change is waiting', f'/{other.host}, which is down', 'keyspace system_auth')
               for node, other in zip(new, reversed(lost)))
    for node, old in zip(new, lost):
        assert not node.log_lines('The topology change is waiting', f'/{old.host}')
