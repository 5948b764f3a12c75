"""What drivers make of a ring of three: discovery, events, routing by token, failover."""
import itertools
import json
import queue
import re
import struct
import subprocess
import threading
import time
import urllib.request

import pytest

import clients
from cassandra import ConsistencyLevel as CL  # noqa: F401
from cassandra.cluster import Cluster, ExecutionProfile, EXEC_PROFILE_DEFAULT  # noqa: F401
from rings import PATIENCE_S, a_ring  # noqa: F401
from waiting import eventually

from cassandra.policies import (ConstantReconnectionPolicy, DCAwareRoundRobinPolicy, HostStateListener,
                                TokenAwarePolicy)

KEYS = 40


@pytest.fixture(scope='module')
def ring():
    with a_ring() as r:
        yield r


def addresses(ring):
    return [n.host for n in ring.nodes]


def owners(ring, keyspace):
    """Of the keys 0, 1, ... of table t, as nodetool has it."""
    return [sorted(ring.nodetool(ring.nodes[0], 'getendpoints', keyspace, 't', str(k)).split()) for k in range(KEYS)]


def tables(keyspace, factor):
    return [f"CREATE KEYSPACE {keyspace} WITH replication = {{'class': 'SimpleStrategy', 'replication_factor': {factor}}}",
            f'CREATE TABLE {keyspace}.t (k int PRIMARY KEY, v int)']


# ---- python3-cassandra ----

class Listener(HostStateListener):
    def __init__(self):
        self.seen = queue.Queue()

    def on_up(self, host):
        self.seen.put(('up', host.address))

    def on_down(self, host):
        self.seen.put(('down', host.address))

    def on_add(self, host):
        self.seen.put(('add', host.address))

    def on_remove(self, host):
        self.seen.put(('remove', host.address))

    def wait(self, event):
        while self.seen.get(timeout=PATIENCE_S) != event:
            pass


@pytest.fixture
def python(ring):
    profile = ExecutionProfile(load_balancing_policy=TokenAwarePolicy(DCAwareRoundRobinPolicy('datacenter1')),
                               request_timeout=30)
    with Cluster([ring.nodes[0].host], port=ring.nodes[0].native_port, protocol_version=4,
                 reconnection_policy=ConstantReconnectionPolicy(0.2, None),
                 execution_profiles={EXEC_PROFILE_DEFAULT: profile}, **clients.PATIENT) as cluster:
        yield cluster


def test_python_discovers_and_routes(ring, python):
    s = python.connect(wait_for_all_pools=True)
    assert sorted(h.address for h in python.metadata.all_hosts()) == addresses(ring)
    for text in tables('py', 1):
        s.execute(text)
    insert, select = s.prepare('INSERT INTO py.t (k, v) VALUES (?, ?)'), s.prepare('SELECT v FROM py.t WHERE k = ?')
    for k, holders in enumerate(owners(ring, 'py')):
        assert [h.address for h in python.metadata.get_replicas('py', struct.pack('>i', k))] == holders
        s.execute(insert, (k, k))
        future = s.execute_async(select, (k,))
        assert future.result().one().v == k
        assert future.coordinator_host.address == holders[0]


def test_python_hears_of_schema_changes(ring, python):
    s = python.connect()
    with ring.cluster(ring.nodes[2]) as other:  # the control connection is on the first
        elsewhere = other.connect()
        keyspace, table = tables('py_events', 3)
        elsewhere.execute(keyspace)
        eventually(lambda: 'py_events' in python.metadata.keyspaces)  # the driver takes in two at once in any order
        elsewhere.execute(table)
        eventually(lambda: 't' in python.metadata.keyspaces['py_events'].tables)
        elsewhere.execute('ALTER TABLE py_events.t ADD more text')
        eventually(lambda: 'more' in python.metadata.keyspaces['py_events'].tables['t'].columns)
        elsewhere.execute('DROP KEYSPACE py_events')
        eventually(lambda: 'py_events' not in python.metadata.keyspaces)
    assert s.execute('SELECT key FROM system.local').one().key == 'local'


@pytest.mark.parametrize('number', [0, 2])  # the one with the control connection; another
def test_python_fails_over(ring, python, number):
    listener, dead = Listener(), ring.nodes[number]
    s = python.connect()
    eventually(lambda: all(h.is_up for h in python.metadata.all_hosts()))
    python.register_listener(listener)
    keyspace = f'py_over{number}'
    for text in tables(keyspace, 3):
        s.execute(text)
    insert = s.prepare(f'INSERT INTO {keyspace}.t (k, v) VALUES (?, ?)')
    insert.consistency_level, insert.is_idempotent = CL.QUORUM, True
    dead.kill()
    for k in range(KEYS):
        s.execute(insert, (k, k))
    listener.wait(('down', dead.host))
    dead.start()
    listener.wait(('up', dead.host))
    eventually(lambda: all(h.is_up for h in python.metadata.all_hosts()))
    ring.wait_states({'UN': 3})
    select = s.prepare(f'SELECT v FROM {keyspace}.t WHERE k = ?')
    select.consistency_level = CL.QUORUM
    asked = set()
    for k in range(KEYS):
        future = s.execute_async(select, (k,))
        assert future.result().one().v == k
        asked.add(future.coordinator_host.address)
    assert asked == set(addresses(ring))


class Worker(threading.Thread):
    """Writes rows and reads them back until told to stop."""

    def __init__(self, session, keyspace, number):
        super().__init__()
        self.session, self.keys, self.failures = session, itertools.count(number, WORKERS), []
        self.over = threading.Event()
        self.insert = session.prepare(f'INSERT INTO {keyspace}.t (k, v) VALUES (?, ?)')
        self.select = session.prepare(f'SELECT v FROM {keyspace}.t WHERE k = ?')
        for statement in self.insert, self.select:
            statement.consistency_level, statement.is_idempotent = CL.QUORUM, True
        self.start()

    def run(self):
        while not self.over.is_set():
            k = next(self.keys)
            try:
                self.session.execute(self.insert, (k, k))
                assert self.session.execute(self.select, (k,)).one() == (k,)
            except Exception as e:
                self.failures.append(e)


WORKERS = 4


def restart_all(ring, how):
    """One after the other, each when the others are up."""
    for node in ring.nodes:
        if how == 'drain':
            ring.nodetool(node, 'drain')
            time.sleep(0.3)  # there still, and no use to anybody
        node.kill() if how == 'kill' else node.stop()
        node.start()
        ring.wait_states({'UN': 3})
        yield node


@pytest.mark.parametrize('how', ['stop', 'drain', 'kill'])
def test_no_request_fails_while_all_restart(ring, python, how):
    s = python.connect()
    for text in tables(how, 3):
        s.execute(text)
    workers = [Worker(s, how, i) for i in range(WORKERS)]
    try:
        for _ in restart_all(ring, how):
            eventually(lambda: all(h.is_up for h in python.metadata.all_hosts()))
    finally:
        for w in workers:
            w.over.set()
        for w in workers:
            w.join()
    assert not sum((w.failures for w in workers), [])
    assert all(next(w.keys) > 20 * WORKERS for w in workers)


# ---- drivers of other languages ----

def requests(node):
    """Of CQL clients, since its start."""
    with urllib.request.urlopen(f'http://{node.host}:{node.admin_port}/metrics') as answer:
        return int(re.search(r'(?m)^ilion_requests_total{protocol="cql"} (\d+)', answer.read().decode())[1])


ROLLING = {'java': lambda: clients.java_program('Rolling'),
           'gocql': lambda: [clients.go_program('rolling', clients.GOCQL[1])],
           'npm': lambda: ['env', f"NODE_PATH={clients.npm('cassandra-driver@4') / 'node_modules'}", 'node',
                           clients.PROGRAMS / 'rolling.js']}


@pytest.mark.parametrize('how', ['stop', 'kill'])
@pytest.mark.parametrize('client', clients.cases(ROLLING))
def test_no_request_of_others_fails_while_all_restart(ring, client, how):
    command, keyspace = ROLLING[client](), f'{client}_{how}'
    with ring.cluster(ring.nodes[0]) as c:
        for text in tables(keyspace, 3):
            c.connect().execute(text)
    with subprocess.Popen([*command, ring.nodes[0].host, str(ring.nodes[0].native_port), keyspace],
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as program:
        try:
            assert program.stdout.readline() == 'ready\n'
            for node in restart_all(ring, how):
                eventually(lambda: requests(node) > 50)  # the driver has come back
            said = json.loads(program.communicate(timeout=PATIENCE_S)[0])
        finally:
            program.kill()
    assert said['failures'] == [] and said['done'] > 100


# ---- npm's cassandra-driver ----

class Js:
    """ring.js, driven line by line."""

    def __init__(self, ring, home):
        self.process = subprocess.Popen(
            ['node', clients.PROGRAMS / 'ring.js', str(ring.nodes[0].native_port), ring.nodes[0].host],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True,
            env=dict(clients.os.environ, NODE_PATH=str(home / 'node_modules')))
        self.answers, self.events = queue.Queue(), queue.Queue()
        threading.Thread(target=self.read, daemon=True).start()

    def read(self):
        for line in self.process.stdout:
            document = json.loads(line)
            (self.events if 'event' in document else self.answers).put(document)

    def __call__(self, what, **options):
        self.process.stdin.write(json.dumps({'do': what, **options}) + '\n')
        self.process.stdin.flush()
        answer = self.answers.get(timeout=PATIENCE_S)
        assert 'answer' in answer, answer
        return answer['answer']

    def wait(self, event, host):
        while self.events.get(timeout=PATIENCE_S) != {'event': event, 'host': host}:
            pass

    def close(self):
        try:
            self('shutdown')
            assert self.process.wait(PATIENCE_S) == 0
        finally:
            self.process.kill()


@pytest.fixture
def js(ring):
    j = Js(ring, clients.npm('cassandra-driver@4'))
    yield j
    j.close()


def test_npm_discovers_and_routes(ring, js):
    assert js('connect') == addresses(ring)
    for text in tables('js', 1):
        js('query', text=text)
    for k, holders in enumerate(owners(ring, 'js')):
        assert js('replicas', keyspace='js', key=struct.pack('>i', k).hex()) == holders
        done = js('query', text='INSERT INTO js.t (k, v) VALUES (?, ?)', params=[k, k])
        assert done['host'] == holders[0]
        done = js('query', text='SELECT v FROM js.t WHERE k = ?', params=[k])
        assert (done['rows'], done['host']) == ([[k]], holders[0])


def test_npm_hears_of_schema_changes(ring, js):
    js('connect')
    with ring.cluster(ring.nodes[2]) as other:
        elsewhere = other.connect()
        for text in tables('js_events', 3):
            elsewhere.execute(text)
        eventually(lambda: 'js_events' in js('keyspaces'))
        elsewhere.execute('DROP KEYSPACE js_events')
        eventually(lambda: 'js_events' not in js('keyspaces'))


@pytest.mark.parametrize('number', [0, 2])
def test_npm_fails_over(ring, js, number):
    dead, keyspace = ring.nodes[number], f'js_over{number}'
    js('connect')
    for text in tables(keyspace, 3):
        js('query', text=text)
    for k in range(KEYS):  # all hosts have connections
        js('query', text=f'INSERT INTO {keyspace}.t (k, v) VALUES (?, ?)', params=[k, 0], consistency='quorum')
    dead.kill()
    for k in range(KEYS):
        js('query', text=f'INSERT INTO {keyspace}.t (k, v) VALUES (?, ?)', params=[k, k], consistency='quorum')
    js.wait('hostDown', dead.host)
    assert js('up') == [a for a in addresses(ring) if a != dead.host]
    dead.start()
    js.wait('hostUp', dead.host)
    ring.wait_states({'UN': 3})
    for k in range(KEYS):
        assert js('query', text=f'SELECT v FROM {keyspace}.t WHERE k = ?', params=[k], consistency='quorum')['rows'] == [[k]]
    # For its first minute the driver asks a host that came back only once in twelve times.
    eventually(lambda: js('query', text=f'SELECT v FROM {keyspace}.t WHERE k = ?', params=[0])['host'] == dead.host)
