"""A rolling upgrade: nodes of the previous release become this build, one after the other, on their own
data, while clients write and read; and one goes back for a while.
"""
import contextlib
import itertools
import random
import signal
import subprocess
import threading
import time

import pytest

from conftest import require_program
from releases import PREVIOUS, with_release
from hinted_rings import own_rows
from ring_changes import CONFIG, ROWS, host_id, make
from rings import LONG_TIMEOUTS, PATIENCE_S, Ring

pytest.importorskip('cassandra', reason='python3-cassandra is not installed')
from cassandra import ConsistencyLevel as CL  # noqa: E402
from cassandra.query import SimpleStatement  # noqa: E402

SCHEMA = """\
CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 3}
CREATE KEYSPACE one WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}
CREATE TABLE ks.t (k int, c int, s int static, v text, m map<int, text>, PRIMARY KEY (k, c)) \
WITH CLUSTERING ORDER BY (c DESC)
CREATE TABLE ks.counted (k int PRIMARY KEY, n counter)
CREATE TABLE ks.emptied (k int PRIMARY KEY, v int)
CREATE TABLE ks.pages (k int, c int, v text, PRIMARY KEY (k, c))
CREATE TABLE one.pages (k int, c int, v text, PRIMARY KEY (k, c))
""".splitlines()
PATIENT = 'phi_convict_threshold: 16\n'  # a machine that has much else to do does not make a node dead
PAGED = {(k, c, f'{k}-{c}') for k in range(60) for c in range(5)}


def at(level, text, **options):
    return SimpleStatement(text, consistency_level=level, **options)


class Client(threading.Thread):
    """Changes partitions that only it knows, at QUORUM, and reads them back, until it is told to stop.
    Nothing it asks for may fail, but for what the driver tries again at another node by itself."""

    def __init__(self, session, keys):
        super().__init__()
        self.session, self.chance, self.failure = session, random.Random(keys[0]), None
        self.known = {k: (None, {}) for k in keys}  # the static column, and by clustering value and map
        self.done, self.stopping, self.turn = 0, threading.Event(), threading.Lock()
        self.insert, self.static, self.element, self.row, self.rows, self.partition, self.select = (
            self.prepared(text) for text in (
                'INSERT INTO ks.t (k, c, v, m) VALUES (?, ?, ?, ?)', 'UPDATE ks.t SET s = ? WHERE k = ?',
                'UPDATE ks.t SET m[?] = ? WHERE k = ? AND c = ?', 'DELETE FROM ks.t WHERE k = ? AND c = ?',
                'DELETE FROM ks.t WHERE k = ? AND c >= ? AND c < ?', 'DELETE FROM ks.t WHERE k = ?',
                'SELECT s, c, v, m FROM ks.t WHERE k = ?'))

    def prepared(self, text):
        statement = self.session.prepare(text)
        statement.consistency_level = CL.QUORUM
        statement.is_idempotent = True
        return statement

    def run(self):
        try:
            while not self.stopping.is_set():
                with self.turn:
                    self.change(self.chance.choice(list(self.known)))
                    self.check(self.chance.choice(list(self.known)))
                    self.done += 1
        except Exception as e:  # whatever it is, the test tells it
            self.failure = e

    def change(self, k):
        static, rows = self.known[k]
        c, what = self.chance.randrange(20), self.chance.randrange(20)
        if what == 0:
            self.session.execute(self.partition, (k,))
            static, rows = None, {}
        elif what == 1:
            self.session.execute(self.rows, (k, c, c + 5))
            rows = {at: row for at, row in rows.items() if not c <= at < c + 5}
        elif what == 2:
            self.session.execute(self.row, (k, c))
            rows = {at: row for at, row in rows.items() if at != c}
        elif what < 5:
            static = self.chance.randrange(1000)
            self.session.execute(self.static, (static, k))
        elif what < 8 and c in rows:
            self.session.execute(self.element, (what, str(self.done), k, c))
            rows = rows | {c: (rows[c][0], rows[c][1] | {what: str(self.done)})}
        else:
            row = (f'{self.done} ' * self.chance.randrange(1, 50), {1: 'one'})
            self.session.execute(self.insert, (k, c, *row))
            rows = rows | {c: row}
        self.known[k] = static, rows

    def check(self, k):
        static, rows = self.known[k]
        expected = [(static, c, *rows[c]) for c in sorted(rows, reverse=True)]
        if static is not None and not rows:
            expected = [(static, None, None, None)]
        found = [(r.s, r.c, r.v, dict(r.m) if r.m else None) for r in self.session.execute(self.select, (k,))]
        assert found == expected, (k, found, expected)


class Upgrade:
    """The ring, its clients, and how much was counted and made so far."""

    def __init__(self, earlier):
        self.new, self.earlier = require_program(), earlier
        self.ring, self.clients, self.cluster = Ring(config=PATIENT + LONG_TIMEOUTS), [], None
        self.count = self.tables = 0
        for node in self.ring.nodes:
            node.path = self.earlier

    def begin(self):
        self.ring.start()
        self.cluster = self.ring.cluster()
        session = self.cluster.connect()
        for statement in SCHEMA:
            session.execute(statement)
        for keyspace in 'ks', 'one':
            insert = session.prepare(f'INSERT INTO {keyspace}.pages (k, c, v) VALUES (?, ?, ?)')
            for row in PAGED:
                session.execute(insert, row)
        self.clients = [Client(session, range(first, first + 20)) for first in range(0, 80, 20)]
        for client in self.clients:
            client.start()

    def replace(self, node, path, how=signal.SIGTERM):
        node._end(how)
        self.tables += 1
        self.cluster.connect().execute(f'CREATE TABLE ks.made_meanwhile{self.tables} (k int PRIMARY KEY)')
        node.path = path
        node.start()
        self.ring.wait_states({'UN': 3})
        self.knows(node, f'made_meanwhile{self.tables}')
        self.went_on()

    def knows(self, node, table):
        """Soon, as its neighbours tell it."""
        end = time.monotonic() + PATIENCE_S
        with self.ring.cluster(node) as c:
            session = c.connect()
            while not list(session.execute("SELECT id FROM system_schema.tables WHERE keyspace_name = 'ks' "
                                           f"AND table_name = '{table}'")):
                assert time.monotonic() < end
                time.sleep(0.05)

    def went_on(self):
        """Clients speak to all nodes, each did something since, and nothing failed."""
        before, end = [c.done for c in self.clients], time.monotonic() + PATIENCE_S
        while not (all(c.done > n + 10 for c, n in zip(self.clients, before)) and
                   all(host.is_up for host in self.cluster.metadata.all_hosts())):
            for client in self.clients:
                if client.failure:
                    raise client.failure
            assert time.monotonic() < end
            time.sleep(0.01)

    def check(self):
        """What nodes do for each other, asked of each."""
        self.status()
        clusters = [self.ring.cluster(node) for node in self.ring.nodes]
        try:
            sessions = [c.connect() for c in clusters]
            self.schema(sessions)
            self.counters(sessions)
            self.batches(sessions)
            self.truncate(sessions)
            self.paging(sessions)
            self.agreement(sessions)
        finally:
            for cluster in clusters:
                cluster.shutdown()
        self.went_on()

    def status(self):
        """Of each node by the tools of both."""
        for node, path in itertools.product(self.ring.nodes, (self.earlier, self.new)):
            told = subprocess.run([path.parents[1] / 'tools' / 'nodetool', '-h', node.host, '-p',
                                   str(node.admin_port), 'status'], check=True, capture_output=True, text=True).stdout
            assert told.count('\nUN  127.0.0.') == 3, told

    def schema(self, sessions):
        """Made by one, changed by the next, dropped by the third; all of them know it at once."""
        for one, two, three in itertools.permutations(sessions, 3):
            one.execute('CREATE TYPE ks.pair (a int, b text)')
            one.execute('CREATE TABLE ks.made (k int PRIMARY KEY, v frozen<pair>)')
            two.execute('ALTER TABLE ks.made ADD w set<int>')
            three.execute(at(CL.ALL, "INSERT INTO ks.made (k, v, w) VALUES (1, {a: 1, b: 'x'}, {2, 1})"))
            row = one.execute(at(CL.ALL, 'SELECT v, w FROM ks.made')).one()
            assert tuple(row.v) == (1, 'x') and set(row.w) == {1, 2}
            three.execute('DROP TABLE ks.made')
            two.execute('DROP TYPE ks.pair')

    def counters(self, sessions):
        for session in sessions * 5:
            session.execute(at(CL.QUORUM, 'UPDATE ks.counted SET n = n + 3 WHERE k = 1'))
            self.count += 3
        for session in sessions:
            assert session.execute(at(CL.ALL, 'SELECT n FROM ks.counted')).one().n == self.count

    def batches(self, sessions):
        for i, session in enumerate(sessions):
            session.execute(at(CL.QUORUM, f"""BEGIN BATCH INSERT INTO ks.emptied (k, v) VALUES ({i}, {i})
                INSERT INTO ks.emptied (k, v) VALUES ({i + 10}, {i}) APPLY BATCH"""))
        for session in sessions:
            rows = session.execute(at(CL.QUORUM, 'SELECT k, v FROM ks.emptied'))
            assert sorted((r.k, r.v) for r in rows) == [(0, 0), (1, 1), (2, 2), (10, 0), (11, 1), (12, 2)]
            end = time.monotonic() + PATIENCE_S
            while list(session.execute('SELECT id FROM system.batches')):
                assert time.monotonic() < end
                time.sleep(0.05)

    def truncate(self, sessions):
        for session in sessions:
            session.execute(at(CL.ALL, 'INSERT INTO ks.emptied (k, v) VALUES (1, 1)'))
            session.execute('TRUNCATE ks.emptied')
            assert not list(session.execute(at(CL.ALL, 'SELECT * FROM ks.emptied')))

    def paging(self, sessions):
        """Each page by another node than the one before."""
        for table, (level, text) in itertools.product(('ks.pages', 'one.pages'),
                                                      ((CL.QUORUM, 'SELECT k, c, v FROM {}'),
                                                       (CL.ALL, 'SELECT k, c, v FROM {} LIMIT 1000'))):
            found, state = [], None
            for session in itertools.cycle(sessions):
                page = session.execute(at(level, text.format(table), fetch_size=37), paging_state=state)
                found += [tuple(row) for row in page.current_rows]
                state = page.paging_state
                if not state:
                    break
            assert len(found) == len(PAGED) and set(found) == PAGED

    def agreement(self, sessions):
        """Once replicas have the same, their digests are equal, whoever computes them."""
        def read_all():
            for session, client in itertools.product(sessions, self.clients):
                for k in client.known:
                    session.execute(at(CL.ALL, f'SELECT * FROM ks.t WHERE k = {k}'))
            return [self.ring.netstats(node)['mismatches'] for node in self.ring.nodes]

        with contextlib.ExitStack() as quiet:
            for client in self.clients:
                quiet.enter_context(client.turn)
            assert read_all() == read_all()

    def end(self):
        """Nothing was lost: all replicas together have what each client knows, and so has every node."""
        for client in self.clients:
            client.stopping.set()
            client.join(PATIENCE_S)
            assert not client.is_alive() and not client.failure, client.failure
        for client in self.clients:
            client.select.consistency_level = CL.ALL
            for k in client.known:
                client.check(k)
        for node in self.ring.nodes:
            assert not node.log_lines('ERROR'), node.log()
            node.verify()

    def remove(self):
        for client in self.clients:
            client.stopping.set()
        if self.cluster:
            self.cluster.shutdown()
        self.ring.remove()


@pytest.fixture
def upgrade(earlier):
    u = Upgrade(earlier)
    try:
        u.begin()
        yield u
    finally:
        u.remove()


@with_release(PREVIOUS)
def test_rolling_upgrade(upgrade):
    one, two, three = upgrade.ring.nodes
    upgrade.replace(one, upgrade.new)
    upgrade.check()
    upgrade.replace(two, upgrade.new)
    upgrade.check()
    upgrade.replace(one, upgrade.earlier)  # its operator has doubts
    upgrade.check()
    upgrade.replace(one, upgrade.new)
    upgrade.replace(three, upgrade.new, signal.SIGKILL)
    upgrade.check()
    upgrade.end()


@with_release(PREVIOUS)
def test_the_ring_changes_while_it_is_upgraded(earlier):
    """Nodes of both releases join, leave, die and are removed, led by one of the other release."""
    ring = Ring(n=6, config=CONFIG)
    old, leaves, new, joins, joins_late, replaces = ring.nodes
    for node in ring.nodes:
        node.properties.append('-Dcassandra.ring_delay_ms=5000')
    for node in old, leaves, joins:
        node.path = earlier

    def check(*nodes):
        ring.wait_states({'UN': len(nodes)}, nodes)
        for node in nodes:
            assert own_rows(ring, node, 'ks.t') == set(range(ROWS))

    try:
        for node in old, leaves, new:
            node.start()
        ring.wait_states({'UN': 3}, [old, leaves, new])
        with ring.cluster(old) as c:
            make(c.connect(), 2)
        joins_late.start()
        joins.start()
        check(old, leaves, new, joins, joins_late)
        ring.nodetool(leaves, 'decommission')
        check(old, new, joins, joins_late)
        dead = host_id(ring, joins)
        joins.kill()
        ring.wait_states({'UN': 3, 'DN': 1}, [old, new, joins_late])
        ring.nodetool(new, 'removenode', dead)
        check(old, new, joins_late)
        new.kill()
        ring.wait_states({'UN': 2, 'DN': 1}, [old, joins_late])
        replaces.properties.append(f'-Dcassandra.replace_address_first_boot={new.host}')
        replaces.start()
        check(old, joins_late, replaces)
        ring.nodetool(joins_late, 'decommission')
        check(old, replaces)
    finally:
        ring.remove()
