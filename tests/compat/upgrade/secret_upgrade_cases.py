"""The cases of security/test_closed_ports.py that begin with the previous release."""
import subprocess
import threading

import pytest

import clients
from conftest import require_program
from machine_nodes import OPEN, PASSWORDS, machine_nodes
from other_machine import HERE, THERE
from releases import PREVIOUS, program
from rings import LONG_TIMEOUTS
from waiting import eventually

from cassandra import ConsistencyLevel as CL
from cassandra.auth import PlainTextAuthProvider
from cassandra.cluster import Cluster

CONFIG = PASSWORDS + LONG_TIMEOUTS + 'phi_convict_threshold: 16\n'
REPLICATION = "{'class': 'SimpleStrategy', 'replication_factor': 3}"


@pytest.fixture
def make():
    with machine_nodes() as make:
        yield make


def is_whole(nodes):
    return all(node.nodetool('status').stdout.count('UN ') == len(nodes) for node in nodes)


class Writer(threading.Thread):
    def __init__(self, session):
        super().__init__()
        self.session, self.done, self.failure, self.stopping = session, 0, None, threading.Event()
        self.insert = session.prepare('INSERT INTO ks.t (k) VALUES (?)')
        self.insert.consistency_level, self.insert.is_idempotent = CL.QUORUM, True

    def run(self):
        try:
            while not self.stopping.wait(0.005):
                self.session.execute(self.insert, (self.done,))
                self.done += 1
        except Exception as e:
            self.failure = e


def replace(node, path, nodes, cluster):
    node.stop()
    node.path = path
    node.start()
    eventually(lambda: is_whole(nodes) and all(host.is_up for host in cluster.metadata.all_hosts()))


def test_a_ring_with_passwords_closes_by_itself_and_can_go_back(make):
    nodes = [make(host, CONFIG, program(PREVIOUS)).start() for host in (HERE, THERE, '10.77.0.3')]
    eventually(lambda: is_whole(nodes))
    with Cluster([HERE], auth_provider=PlainTextAuthProvider('cassandra', 'cassandra'), protocol_version=4,
                 **clients.PATIENT) as cluster:
        session = cluster.connect()
        session.execute(f'CREATE KEYSPACE ks WITH replication = {REPLICATION}')
        session.execute('CREATE TABLE ks.t (k int PRIMARY KEY)')
        session.execute(f'ALTER KEYSPACE system_auth WITH replication = {REPLICATION}')
        eventually(lambda: 'system_auth' not in nodes[0].nodetool('operations').stdout)
        writer = Writer(session)
        writer.start()
        try:
            for node in nodes[:2]:
                replace(node, require_program(), nodes, cluster)
            eventually(lambda: 'can join without a password' in nodes[0].nodetool('diagnose').stdout)
            assert 'not agreed on a secret' in nodes[0].nodetool('getclustersecret').stderr
            replace(nodes[2], require_program(), nodes, cluster)
            eventually(lambda: all('admits no other' in node.whole_log() for node in nodes))
            before = writer.done
            eventually(lambda: writer.failure or writer.done > before + 50)
        finally:
            writer.stopping.set()
            writer.join()
        assert writer.failure is None
        secret, = {node.nodetool('getclustersecret').stdout for node in nodes}
        for path in program(PREVIOUS), require_program():
            assert 'nodetool getclustersecret' in make('10.77.0.4', CONFIG, path).refusal()
        for node in nodes:
            node.configure(CONFIG + 'internode_authenticator: AllowAllInternodeAuthenticator\n')
            replace(node, require_program(), nodes, cluster)
        replace(nodes[0], program(PREVIOUS), nodes, cluster)
        for node in nodes[1:] + nodes[:1]:
            node.configure(CONFIG)
            replace(node, require_program(), nodes, cluster)
    nodes.append(make('10.77.0.4', CONFIG + 'cluster_secret: ' + secret).start())
    eventually(lambda: is_whole(nodes))


def test_a_new_node_joins_a_ring_of_the_previous_release(make):
    """The first password may have been retired, so it does not become the secret."""
    config = PASSWORDS + 'initial_superuser_password: changeme\n'
    nodes = [make(HERE, config, program(PREVIOUS)).start(), make(THERE, config).start()]
    eventually(lambda: is_whole(nodes))
    nodes[0].path = require_program()
    nodes[0].restart()
    eventually(lambda: all('admits no other' in node.whole_log() for node in nodes))
    assert 'nodetool getclustersecret' in make('10.77.0.3', config).refusal()


def test_the_check_of_an_upgrade_asks_for_an_authenticator(make):
    node = make(HERE, '', program(PREVIOUS)).start()
    node.path = require_program()
    checked = subprocess.run(node.command() + ['--check-config'], capture_output=True, text=True)
    assert checked.returncode == 1 and 'first add authenticator: AllowAllAuthenticator' in checked.stderr
    node.configure(OPEN)
    subprocess.run(node.command() + ['--check-config'], check=True)
    assert node.running
