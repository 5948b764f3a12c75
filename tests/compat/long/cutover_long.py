"""The procedure of docs/start/migration.md, from a real Cassandra 5.0 to Ilion and back, under load.

    ZDM_PROXY          the program of DataStax's ZDM Proxy; without it, only a client writes to both clusters
    CUTOVER_CASSANDRA  the address of a running Cassandra with SETTINGS; default: one from its Maven artifact
"""
import collections
import contextlib
import os
import random
import socket
import subprocess
import threading
import time
import types

import pytest

import conftest
import real_cassandra
import migration_drift
from cassandra import AuthenticationFailed
from cassandra.cluster import NoHostAvailable
from migration_pairs import AUTH, login, make_pair

SETTINGS = ('num_tokens: 1\nauthenticator: PasswordAuthenticator\nauthorizer: CassandraAuthorizer\n'
            'materialized_views_enabled: true\nuser_defined_functions_enabled: true\ndynamic_data_masking_enabled: true\n')
SCHEMA = ['CREATE TABLE @.orders (k int, c int, total int STATIC, v text, tags set<int>, PRIMARY KEY (k, c))',
          'CREATE TABLE @.events (k int PRIMARY KEY, l list<int>)', 'CREATE TABLE @.hits (k int PRIMARY KEY, n counter)',
          'CREATE TABLE @.locks (k int PRIMARY KEY, version int)', 'CREATE INDEX ON @.orders (v)']
WORKERS, KEYS, PHASE_REQUESTS = 4, 40, 500


def await_login(node):
    """Cassandra creates its first role some time after it listens."""
    for _ in range(300):
        with contextlib.suppress(NoHostAvailable, AuthenticationFailed), login(node):
            return
        time.sleep(1)
    pytest.fail('cannot log in')


@pytest.fixture(scope='module')
def servers():
    ilion = conftest.Node(conftest.require_program(), config=AUTH)
    try:
        with real_cassandra.running(os.environ.get('CUTOVER_CASSANDRA'), '5.0.9', SETTINGS) as (host, port):
            cassandra = types.SimpleNamespace(host=host, native_port=port)
            await_login(cassandra)
            with login(cassandra) as first, login(ilion.start()) as second:
                yield (cassandra, first), (ilion, second)
    finally:
        ilion.remove()


def pair_of(source, target, keyspace, tmp_path):
    for _, session in source, target:
        session.execute(f'DROP KEYSPACE IF EXISTS {keyspace}')
    return make_pair(source[0], target[0], source[1], target[1], keyspace, tmp_path)


@pytest.mark.parametrize('order', [1, -1], ids=['to_ilion', 'to_cassandra'])
def test_every_drift_is_repaired(servers, tmp_path, order):
    migration_drift.drift_and_repair(pair_of(*servers[::order], 'drifts', tmp_path))


def test_copy_to_cassandra(servers, tmp_path):
    pair = pair_of(*servers[::-1], 'back', tmp_path)
    pair.target('DROP ROLE IF EXISTS clerk', 'DROP ROLE IF EXISTS staff')
    pair.source(
        'CREATE TYPE @.point (x int, y int)',
        'CREATE TABLE @.t (k int, c int, s int STATIC, v text MASKED WITH DEFAULT, l list<int>, m map<int, int>, u point,'
        ' e vector<float, 2>, PRIMARY KEY (k, c))', "CREATE INDEX ON @.t (e) USING 'sai'",
        'CREATE TABLE @.base (k int PRIMARY KEY, v int)', 'CREATE INDEX ON @.base (v)', 'INSERT INTO @.base (k, v) VALUES (1, 2)',
        'CREATE MATERIALIZED VIEW @.by_v AS SELECT * FROM @.base WHERE k IS NOT NULL AND v IS NOT NULL PRIMARY KEY (v, k)',
        "CREATE FUNCTION @.twice (n int) CALLED ON NULL INPUT RETURNS int LANGUAGE java AS 'return 2 * n;'",
        'CREATE TABLE @.plain (k int PRIMARY KEY, v int) WITH COMPACT STORAGE', 'INSERT INTO @.plain (k, v) VALUES (1, 2)',
        'CREATE TABLE @.n (k int PRIMARY KEY, n counter)', 'UPDATE @.n SET n = n + 7 WHERE k = 1',
        "INSERT INTO @.t (k, c, s, v, l, m, u, e) VALUES (1, 1, 1, 'a', [1], {1: 1}, {x: 1}, [1, 0]) USING TIMESTAMP 10",
        'UPDATE @.t USING TIMESTAMP 20 AND TTL 9000 SET l = l + [2], m[2] = 2, u.y = 2 WHERE k = 1 AND c = 1',
        "CREATE ROLE clerk WITH LOGIN = true AND PASSWORD = 'secret'", 'CREATE ROLE staff', 'GRANT staff TO clerk',
        'GRANT SELECT ON @.t TO staff', 'GRANT EXECUTE ON FUNCTION @.twice(int) TO staff')
    assert 'accepts 10 of 10' in pair.run('check')
    for _ in range(2):
        pair.run('copy')
    assert 'No differences. Compared' in pair.run('verify')
    query = 'SELECT writetime(v), l, writetime(l), writetime(m), writetime(u) FROM @.t'
    assert pair.target(query) == [(10, [1, 2], [10, 20], [10, 20], [10, 20])]
    assert pair.target('SELECT v, k FROM @.by_v') == [(2, 1)] and pair.target('SELECT n FROM @.n') == [(7,)]
    with login(pair.new, 'clerk', 'secret') as session:
        assert session.execute('SELECT v, back.twice(s) FROM back.t').one() == ('****', 2)

    # What only Ilion has is named, and the operator's own table is used instead.
    pair.source("CREATE TABLE @.logged (k int PRIMARY KEY) WITH cdc = {'enabled': true}", 'INSERT INTO @.logged (k) VALUES (1)')
    assert '(option cdc)' in pair.run('check', status=1)
    pair.target('CREATE TABLE @.logged (k int PRIMARY KEY)')
    assert 'back.logged: copied 1 rows' in pair.copy()
    assert not [name for name, in pair.target('SELECT keyspace_name FROM system_schema.keyspaces') if 'check' in name]


# ---- routes: how the application reaches the clusters ----

CLOCK = threading.local()


@contextlib.contextmanager
def route_to(*nodes, versions=(4, 5)):
    """A function that sends a write to all nodes with one timestamp, and returns the first node's answer."""
    with contextlib.ExitStack() as stack:
        sessions = [[stack.enter_context(login(node, keyspace='shop', protocol_version=version,
                                               timestamp_generator=lambda: getattr(CLOCK, 'now_us', 0)))
                     for node in nodes] for version in versions]
        prepared = {}

        def run(worker, text, *values):
            CLOCK.now_us = time.time_ns() // 1000
            answers = []
            for session in sessions[worker % 2][:1 if text.startswith('SELECT') else None]:
                if (session, text) not in prepared:
                    prepared[session, text] = session.prepare(text)
                    prepared[session, text].fetch_size = 2
                answers.append([tuple(row) for row in session.execute(prepared[session, text], values)])
            return answers[0]
        yield run


def through_client(old, new, primary, _):
    return route_to(primary, new if primary is old else old)


@contextlib.contextmanager
def through_zdm(old, new, primary, tmp_path):
    port, metrics_port = conftest.free_ports(2)
    settings = {'PRIMARY_CLUSTER': 'ORIGIN' if primary is old else 'TARGET', 'PROXY_LISTEN_ADDRESS': '127.0.0.1',
                'PROXY_LISTEN_PORT': port, 'METRICS_ADDRESS': '127.0.0.1', 'METRICS_PORT': metrics_port,
                'PROXY_REQUEST_TIMEOUT_MS': 30000, 'LOG_LEVEL': 'WARN'}
    for side, node in ('ORIGIN', old), ('TARGET', new):
        settings |= {f'{side}_CONTACT_POINTS': node.host, f'{side}_PORT': node.native_port, f'{side}_USERNAME': 'cassandra',
                     f'{side}_PASSWORD': 'cassandra'}
    log = tmp_path / f'zdm-{port}.log'
    with log.open('w') as out, subprocess.Popen([os.environ['ZDM_PROXY']], stdout=out, stderr=out,
                                                env={f'ZDM_{key}': str(value) for key, value in settings.items()}) as process:
        try:
            for _ in range(600):
                with socket.socket() as probe:
                    if process.poll() is not None or probe.connect_ex(('127.0.0.1', port)) == 0:
                        break
                time.sleep(0.1)
            # With version 5, this driver misreads the proxy's frames, also if Cassandra is on both sides.
            with route_to(types.SimpleNamespace(host='127.0.0.1', native_port=port), versions=(3, 4)) as run:
                yield run
        finally:
            process.terminate()
            print(log.read_text()[-3000:])


# ---- the application ----

class Worker(threading.Thread):
    """Owns some keys, so it knows the right answer to each of its requests."""

    def __init__(self, number, route):
        super().__init__()
        self.number, self.route, self.rng = number, route, random.Random(number)
        self.lock, self.requests, self.failures = threading.Lock(), 0, []
        self.keys = range(number * KEYS, (number + 1) * KEYS)
        self.orders, self.events = collections.defaultdict(dict), collections.defaultdict(list)
        self.hits, self.locks = {}, {}

    def ask(self, text, *values):
        self.requests += 1
        return self.route(self.number, text, *values)

    def order(self, k):
        c, n, choice = self.rng.randrange(4), self.requests, self.rng.random()
        if choice < 0.1:
            self.ask('DELETE FROM orders WHERE k = ?', k)
            self.orders[k] = {}
        elif choice < 0.3:
            self.ask('DELETE FROM orders WHERE k = ? AND c = ?', k, c)
            self.orders[k].pop(c, None)
        elif choice < 0.6 and c in self.orders[k]:
            self.ask('UPDATE orders USING TTL 90000 SET tags = tags + ? WHERE k = ? AND c = ?', {n}, k, c)
            self.orders[k][c][1].add(n)
        else:
            self.ask('BEGIN BATCH INSERT INTO orders (k, c, v, tags) VALUES (?, ?, ?, ?);'
                     ' UPDATE orders SET total = ? WHERE k = ? APPLY BATCH', k, c, str(n), {n}, n, k)
            self.orders[k][c] = str(n), {n}

    def event(self, k):
        n = self.requests
        self.ask('UPDATE events SET l = l + ? WHERE k = ?', [n], k)
        self.events[k].append(n)

    def hit(self, k):
        self.ask('UPDATE hits SET n = n + 1 WHERE k = ?', k)
        self.hits[k] = self.hits.get(k, 0) + 1

    def take_lock(self, k):
        if k not in self.locks:
            answer = self.ask('INSERT INTO locks (k, version) VALUES (?, 0) IF NOT EXISTS', k)
            self.locks[k] = 0
        elif self.rng.random() < 0.3:
            answer = self.ask('DELETE FROM locks WHERE k = ? IF version = ?', k, self.locks.pop(k))
        else:
            answer = self.ask('UPDATE locks SET version = ? WHERE k = ? IF version = ?', self.locks[k] + 1, k, self.locks[k])
            self.locks[k] += 1
        assert answer[0][0], f'lock {k}: {answer}'

    def read(self, k):
        rows = self.ask('SELECT c, v, tags FROM orders WHERE k = ?', k)
        assert {c: (v, set(tags)) for c, v, tags in rows if c is not None} == self.orders[k], k
        assert self.ask('SELECT l FROM events WHERE k = ?', k) == [(self.events[k],)] * bool(self.events[k]), k
        assert self.ask('SELECT n FROM hits WHERE k = ?', k) == [(self.hits.get(k),)] * (k in self.hits), k
        assert self.ask('SELECT version FROM locks WHERE k = ?', k) == [(self.locks.get(k),)] * (k in self.locks), k

    def run(self):
        while self.route and not self.failures and self.requests < 100 * PHASE_REQUESTS:
            with self.lock:
                try:
                    if self.route:
                        self.rng.choice([self.order, self.order, self.event, self.hit, self.take_lock, self.read])(
                            self.rng.choice(self.keys))
                except Exception as e:
                    self.failures.append(repr(e))
            time.sleep(0.02)


class Application:
    def __init__(self, route):
        self.workers = [Worker(n, route) for n in range(WORKERS)]
        for worker in self.workers:
            worker.start()

    def requests(self):
        assert not [failure for worker in self.workers for failure in worker.failures]
        assert all(worker.is_alive() for worker in self.workers)
        return sum(worker.requests for worker in self.workers)

    def work(self):
        end = self.requests() + PHASE_REQUESTS
        while self.requests() < end:
            time.sleep(0.1)

    def move(self, route):
        """One worker after the other takes the route, and reads all its keys through it."""
        for worker in self.workers:
            with worker.lock:
                worker.route = route
                for k in worker.keys:
                    worker.read(k)
        self.work()

    def stop(self):
        for worker in self.workers:
            with worker.lock:
                worker.route = None
            worker.join()


def make_equal(pair, **sides):
    """Steps 4 and 5. Each cluster gives a conditional write its own timestamp."""
    pair.copy(**sides)
    output = ''
    for options, tables in ((), ('orders', 'events', 'hits')), (('--values-only',), ('locks',)):
        for _ in range(10):
            latest = pair.run('verify', '--repair', '--settle', '1000', '--max-changes', '100', *options, status=None,
                              names=[f'shop.{table}' for table in tables], **sides)
            output += latest
            if 'No differences' in latest:
                break
        else:
            pytest.fail(output)
    print(*(line for line in output.splitlines() if not line.startswith('Repaired shop')), sep='\n')
    return output


@pytest.mark.parametrize('through', [through_client, through_zdm])
def test_cutover_and_back(servers, tmp_path, through):
    if through is through_zdm and 'ZDM_PROXY' not in os.environ:
        pytest.skip('ZDM_PROXY does not name the program')
    pair = pair_of(*servers, 'shop', tmp_path)
    old, new = pair.old, pair.new
    pair.source(*SCHEMA)
    with contextlib.ExitStack() as stack:
        only_old = stack.enter_context(route_to(old))
        application = Application(only_old)
        try:
            application.work()
            pair.run('check')
            pair.run('copy', '--no-rows')
            old_first, new_first = (stack.enter_context(through(old, new, primary, tmp_path)) for primary in (old, new))
            application.move(old_first)
            make_equal(pair)
            application.move(new_first)
            application.move(old_first)  # the way back while both get all writes
            application.move(new_first)
            application.move(stack.enter_context(route_to(new)))

            application.move(new_first)  # the way back after Cassandra has missed writes
            assert 'only on the target' in make_equal(pair, sides=(new, old))
            application.move(old_first)
            print(application.requests(), 'requests')
        finally:
            application.stop()
    assert not [failure for worker in application.workers for failure in worker.failures]
    pair.run('verify', '--values-only')
    pair.run('verify', names=['shop.orders'], sides=(new, old))
