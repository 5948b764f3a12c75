"""Rings of processes on 127.0.0.1, 127.0.0.2 and so on."""
import contextlib
import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
import urllib.request
from collections import Counter

import clients
from conftest import TOOLS, Node, free_ports, require_program
from waiting import eventually

from cassandra import ConsistencyLevel as CL
from cassandra.cluster import Cluster, ExecutionProfile, EXEC_PROFILE_DEFAULT, NoHostAvailable
from cassandra.policies import RoundRobinPolicy, WhiteListRoundRobinPolicy
from cassandra.query import SimpleStatement

NODETOOL = TOOLS / 'nodetool'
RING = 2**64  # tokens
SOON_SURE = 'phi_convict_threshold: 5\n'
PATIENCE_S = 60  # for what must come; a machine may have much else to do
# Requests must outlast a stall of the machine. A ring change waits for the configured write timeout, so only a ring
# that does not change can have LONG_TIMEOUTS. In other rings, statements have a LONG_TIMEOUT of their own.
LONG_TIMEOUTS = ''.join(f'{kind}_timeout: 20s\n'
                        for kind in ('read_request', 'write_request', 'counter_write_request', 'cas_contention'))
LONG_TIMEOUT = 'USING TIMEOUT 20s'


class RingNode(Node):
    """One of several: an address of its own, the same ports as the others."""

    def __init__(self, path, number, ports, config=SOON_SURE):
        super().__init__(path, config=config,
                         properties=['-Dcassandra.fd_initial_value_ms=1100'])  # sooner sure of a death
        self.host = f'127.0.0.{number}'
        self.rpc_port, self.native_port, self.storage_port, self.admin_port = ports
        yaml = os.path.join(self.dir, 'conf', 'cassandra.yaml')
        text = open(yaml).read()
        text = re.sub(r'(?m)^(listen_address|rpc_address): .*$', rf'\1: {self.host}', text)
        for key, port in (('rpc_port', self.rpc_port), ('native_transport_port', self.native_port),
                          ('storage_port', self.storage_port)):
            text = re.sub(rf'(?m)^{key}: .*$', f'{key}: {port}', text)
        text = re.sub(r'(?m)^num_tokens: .*$', 'num_tokens: 256', text)
        open(yaml, 'w').write(text)

    def signal(self, how):
        """A thread can still answer requests after SIGSTOP was sent, so this waits until all have stopped."""
        self.process.send_signal(how)
        if how == signal.SIGSTOP:
            eventually(lambda: not self.running or self.thread_states() <= set('TtZX'))

    def thread_states(self):
        states = set()
        for path in pathlib.Path(f'/proc/{self.process.pid}/task').glob('*/stat'):
            with contextlib.suppress(OSError):  # the thread has ended
                states.add(path.read_text().rpartition(')')[2].split()[0])
        return states

    def log_lines(self, *words):
        """Those of the whole log that have all the words."""
        with open(self.output, errors='replace') as log:
            return [line.rstrip() for line in log if all(word in line for word in words)]


class Ring:
    def __init__(self, n=3, config=SOON_SURE):
        path = require_program()
        ports = free_ports(3 + n)  # management has a port of its own on each node
        self.nodes = [RingNode(path, i + 1, (*ports[:3], ports[3 + i]), config) for i in range(n)]

    def start(self):
        for node in self.nodes:
            node.start()
        self.wait_states({'UN': len(self.nodes)})

    def nodetool(self, node, *args):
        return subprocess.run([NODETOOL, '-h', node.host, '-p', str(node.admin_port), *args], check=True,
                              capture_output=True, text=True).stdout

    def netstats(self, node):
        """Pending, completed, dropped of commands and of responses; reads that found a mismatch."""
        with urllib.request.urlopen(f'http://{node.host}:{node.admin_port}/api/v1/netstats') as answer:
            told = json.load(answer)
        return {name: tuple(told[name][k] for k in ('pending', 'completed', 'dropped'))
                for name in ('commands', 'responses')} | {
                    'mismatches': told['read_repair']['mismatch_blocking']}

    def states(self, node):
        return re.findall(r'(?m)^([UD][NLJM])  (\S+)', self.nodetool(node, 'status'))

    def wait_states(self, want, nodes=None):
        """want: {'UN': 3}; seen by every node given."""
        seen = {}

        def is_reached():
            seen.update({n.host: self.states(n) for n in nodes or self.nodes})
            return all(Counter(state for state, _ in states) == +Counter(want) for states in seen.values())

        eventually(is_reached, lambda: seen)

    def cluster(self, node=None, **options):
        """Through one node only, or all."""
        hosts = [node.host] if node else [n.host for n in self.nodes]
        policy = WhiteListRoundRobinPolicy(hosts) if node else RoundRobinPolicy()
        profile = ExecutionProfile(load_balancing_policy=policy, request_timeout=30, retry_policy=None)
        # A node that is down keeps its old schema version in peers: no reason to wait long.
        options.setdefault('max_schema_agreement_wait', 2)
        options.setdefault('protocol_version', 4)
        return Cluster(hosts, port=self.nodes[0].native_port,
                       execution_profiles={EXEC_PROFILE_DEFAULT: profile}, **clients.PATIENT, **options)

    def remove(self):
        for node in self.nodes:
            if node.running:
                node.signal(signal.SIGCONT)
            node.remove()


@contextlib.contextmanager
def a_ring(config=SOON_SURE):
    r = Ring(config=config)
    try:
        r.start()
        yield r
    finally:
        r.remove()


def make_table(session):
    session.execute("CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 3}")
    session.execute('CREATE TABLE ks.t (k int PRIMARY KEY, v int)')


def change_config(node, old, new):
    yaml = os.path.join(node.dir, 'conf', 'cassandra.yaml')
    text = open(yaml).read()
    assert old in text
    open(yaml, 'w').write(text.replace(old, new))


def quorum(text):
    return SimpleStatement(text, consistency_level=CL.QUORUM)


def of_host(error):
    """The error that the only contacted node has returned. The driver may record it after raising NoHostAvailable."""
    return eventually(lambda: list(error.errors.values()))[0] if isinstance(error, NoHostAvailable) else error


def execute(ring, node, *statements):
    with ring.cluster(node, max_schema_agreement_wait=0.01) as c:
        session = c.connect()
        for statement in statements:
            session.execute(SimpleStatement(statement, consistency_level=CL.ONE))


def copy_directories(source, target):
    for part in 'data', 'commitlog':
        shutil.rmtree(os.path.join(target, part), ignore_errors=True)
        shutil.copytree(os.path.join(source, part), os.path.join(target, part))


def wait_log(node, *words):
    eventually(lambda: node.log_lines(*words), node.log)


def nodetool(node, *command):
    program = node.path.parents[1] / 'tools' / 'nodetool'
    return subprocess.run([program, '-h', node.host, '-p', str(node.admin_port), *command],
                          check=True, capture_output=True, text=True, timeout=300).stdout
