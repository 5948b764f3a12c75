"""Materialized views: whatever is written and deleted, and whichever nodes are down meanwhile, a view has the rows of
its table that it is to have, by its own key."""
import random
import re
import subprocess
import time

import pytest

from driver import connected, keyspace_of
from rings import PATIENCE_S, Ring

from cassandra import ConsistencyLevel, InvalidRequest  # noqa: E402
from cassandra.query import SimpleStatement  # noqa: E402

TABLE = """CREATE TABLE t (a int, b text, c int, s int static, v int, w text, m map<text, int>, f frozen<list<int>>,
           PRIMARY KEY ((a, b), c))"""

# Each with the columns that it shows and what a row must have to be in it.
VIEWS = {
    'by_v': ('SELECT a, b, c, v, w, m FROM t WHERE v IS NOT NULL AND a IS NOT NULL AND b IS NOT NULL AND c IS NOT NULL '
             'PRIMARY KEY (v, a, b, c)', 'a b c v w m', lambda r: r['v'] is not None),
    'by_c': ('SELECT a, b, c, f FROM t WHERE a IS NOT NULL AND b IS NOT NULL AND c IS NOT NULL PRIMARY KEY (c, b, a) '
             'WITH CLUSTERING ORDER BY (b DESC, a ASC)', 'a b c f', lambda r: r['c'] is not None),
    'some': ("SELECT a, b, c, w FROM t WHERE a > 0 AND b IN ('x', 'z') AND c IS NOT NULL AND w IS NOT NULL "
             'PRIMARY KEY ((b, w), c, a)', 'a b c w',
             lambda r: r['w'] is not None and r['a'] > 0 and r['b'] in ('x', 'z') and r['c'] is not None),
}


class Play:
    """A table with views, and random changes to it."""

    def __init__(self, session, seed, level=ConsistencyLevel.ONE):
        self.session, self.level, self.r = session, level, random.Random(seed)
        self.run(TABLE)
        self.views = set()
        for name in VIEWS:
            self.create(name)

    def run(self, text, *values, level=None):
        rows = self.session.execute(SimpleStatement(text, consistency_level=level or self.level), values or None)
        return [r._asdict() for r in rows] if rows.column_names else None

    def create(self, name):
        self.run(f'CREATE MATERIALIZED VIEW {name} AS {VIEWS[name][0]}')
        self.views.add(name)

    def key(self):
        return self.r.randrange(3), self.r.choice('xyz'), self.r.randrange(4)

    def insert(self):
        number = self.r.choice((None, 0, 1, 2))
        ttl = self.r.choice(('', '', ' USING TTL 900'))
        return ('INSERT INTO t (a, b, c, v, w, m, f) VALUES (%s, %s, %s, %s, %s, %s, %s)' + ttl,
                [*self.key(), number, self.r.choice('pq'), {'k': 1}, [1, 2]])

    def update(self):
        set_, value = self.r.choice((('v = %s', self.r.choice((None, 0, 1, 2))), ('w = %s', self.r.choice((None, 'p', 'q'))),
                                     ('m = m + %s', {self.r.choice('kl'): 2}), ('m = m - %s', {'k'}), ('m = %s', {'n': 3}),
                                     ('f = %s', [3])))
        return f'UPDATE t SET {set_} WHERE a = %s AND b = %s AND c = %s', [value, *self.key()]

    def delete(self):
        a, b, c = self.key()
        what, where = self.r.choice((('', f' AND c = {c}'), ('v', f' AND c = {c}'), ('w, f', f' AND c = {c}'), ('', ''),
                                     ('', f' AND c > {c}'), ('', f' AND c <= {c}')))
        return f'DELETE {what} FROM t WHERE a = %s AND b = %s{where}', [a, b]

    def static(self):
        return 'UPDATE t SET s = 1 WHERE a = %s AND b = %s', list(self.key()[:2])

    def change(self):
        return self.r.choices((self.insert, self.update, self.delete, self.static), (40, 40, 12, 4))[0]()

    def step(self):
        if self.r.random() < 0.9:
            text, values = self.change()
            self.run(text, *values)
            return
        changes = [self.change() for _ in range(self.r.randrange(1, 5))]
        self.run('BEGIN BATCH ' + ' '.join(text for text, _ in changes) + ' APPLY BATCH',
                 *(value for _, values in changes for value in values))

    def differences(self, level=None):
        rows = self.run('SELECT * FROM t', level=level)
        found = []
        for name in self.views:
            columns = VIEWS[name][1].split()
            want = sorted(repr([r[c] for c in columns]) for r in rows if VIEWS[name][2](r))
            have = sorted(repr([r[c] for c in columns]) for r in self.run(f'SELECT * FROM {name}', level=level))
            if want != have:
                found.append((name, [x for x in want if x not in have], [x for x in have if x not in want]))
        return found


def test_follow_their_table(node):
    with connected(node) as session:
        keyspace_of(session, 'viewed')
        p = Play(session, 1)
        for round in range(8):
            for _ in range(60):
                p.step()
            assert not p.differences()
            if round == 4:
                node_tool = [node.path.parents[1] / 'tools' / 'nodetool', '-h', node.host, '-p', str(node.admin_port)]
                subprocess.run([*node_tool, 'compact', 'viewed'], check=True, timeout=60)
        rows = p.run('SELECT a, b, c, v FROM by_v WHERE v = 1 ORDER BY a DESC')
        assert [r['a'] for r in rows] == sorted((r['a'] for r in rows), reverse=True)
        p.run('TRUNCATE t')
        assert not p.differences() and not p.run('SELECT * FROM by_c')
        p.run(*p.insert()[:1], 1, 'x', 1, 1, 'p', {}, [1])
        assert not p.differences()


def build_status(node, *view):
    done = subprocess.run([node.path.parents[1] / 'tools' / 'nodetool', '-h', node.host, '-p', str(node.admin_port),
                           'viewbuildstatus', *view], capture_output=True, text=True, timeout=60)
    return done.returncode, done.stdout, done.stderr


def wait_built(p, node, *names):
    end = time.monotonic() + PATIENCE_S
    for name in names:
        while build_status(node, 'viewed', name) != (0, f'viewed.{name} has finished building\n', ''):
            assert time.monotonic() < end
            time.sleep(0.01)
    assert {r['view_name'] for r in p.run('SELECT * FROM system.built_views')} == set(names)


def test_rows_that_were_there(make_node):
    """Of a view that is new; also when a crash cuts its making short."""
    node = make_node()
    with connected(node) as session:
        keyspace_of(session, 'viewed')
        p = Play(session, 2)
        for name in sorted(p.views):
            p.run(f'DROP MATERIALIZED VIEW {name}')
        p.views.clear()
        for _ in range(300):
            p.step()
        for name in VIEWS:
            p.create(name)
        for _ in range(50):
            p.step()
        wait_built(p, node, *VIEWS)
        assert not p.differences()
        assert build_status(node, 'viewed.nosuch')[0] == 2
        p.run('DROP MATERIALIZED VIEW by_v')
        p.create('by_v')
    node.kill()
    node.start()
    with connected(node, 'viewed') as session:
        p.session = session
        wait_built(p, node, *VIEWS)
        assert not p.differences()
        for _ in range(50):
            p.step()
        assert not p.differences()


@pytest.fixture(scope='module', params=[1, 2])
def ring(request):
    """With fewer copies than nodes a view's row lies elsewhere than its table's."""
    r = Ring()
    try:
        r.start()
        r.copies = request.param
        yield r
    finally:
        for node in r.nodes:
            node.remove()


def test_on_other_nodes(ring):
    with connected(ring.nodes[0]) as session:
        session.execute("CREATE KEYSPACE viewed WITH replication = "
                        "{'class': 'SimpleStrategy', 'replication_factor': %d}" % ring.copies)
        session.set_keyspace('viewed')
        p = Play(session, 3, ConsistencyLevel.QUORUM)
        for _ in range(4):
            for _ in range(60):
                p.step()
            assert not p.differences()  # at once, at the level of the writes


def test_while_a_node_is_down(ring):
    """What it has missed reaches it later, and views with it."""
    if ring.copies < 2:
        pytest.skip('with one copy nothing can be written then')
    with connected(ring.nodes[0], 'viewed') as session:
        p = Play.__new__(Play)
        p.session, p.level, p.r, p.views = session, ConsistencyLevel.ONE, random.Random(4), set(VIEWS)
        ring.nodes[2].kill()
        ring.wait_states({'UN': 2, 'DN': 1}, ring.nodes[:2])
        for _ in range(150):
            p.step()
        ring.nodes[2].start()
        ring.wait_states({'UN': 3})
        end = time.monotonic() + PATIENCE_S
        while p.differences(ConsistencyLevel.ALL):
            assert time.monotonic() < end, p.differences(ConsistencyLevel.ALL)
            time.sleep(0.2)


def test_definitions(node):
    with connected(node) as session:
        keyspace_of(session, 'viewed')
        p = Play(session, 5)

        def refused(text, why):
            with pytest.raises(InvalidRequest, match=re.escape(why)):
                p.run(text)

        refused('INSERT INTO by_v (v, a, b, c) VALUES (1, 1, %s, 1)' % "'x'", 'Cannot directly modify a materialized view')
        refused('TRUNCATE by_v', 'must truncate base table instead')
        refused('DROP TABLE t', 'materialized views still depend on it')
        refused('DROP TABLE by_v', 'Please use DROP MATERIALIZED VIEW instead')
        refused('ALTER TABLE by_v ADD x int', 'use ALTER MATERIALIZED VIEW instead')
        refused('ALTER TABLE t DROP w', 'Cannot drop column w on base table t with materialized views')
        refused('CREATE INDEX ON by_v (w)', "Secondary indexes on materialized views aren't supported")
        refused('CREATE MATERIALIZED VIEW x AS SELECT * FROM t WHERE v IS NOT NULL PRIMARY KEY (v)', "static column 's'")
        refused('CREATE MATERIALIZED VIEW x AS SELECT a, b, c, v FROM t WHERE v IS NOT NULL PRIMARY KEY (v)',
                "without primary key columns a, b, c from base table 't'")
        p.run('ALTER TABLE t RENAME a TO "A a"')
        p.run('INSERT INTO t ("A a", b, c, v, w) VALUES (%s, %s, %s, %s, %s)', 1, 'x', 1, 1, 'p')
        p.run('INSERT INTO t ("A a", b, c, v, w) VALUES (%s, %s, %s, %s, %s)', 0, 'x', 1, 1, 'p')
        assert len(p.run('SELECT "A a" FROM some')) == 1 and len(p.run('SELECT "A a" FROM by_v')) == 2
        texts = {r['name']: r['create_statement'] for r in p.run('DESCRIBE KEYSPACE viewed') if r['type'] == 'materialized_view'}
        assert set(texts) == set(VIEWS)
        for name, text in texts.items():
            p.run(f'DROP MATERIALIZED VIEW {name}')
            p.run(text)
            assert p.run(f'DESCRIBE MATERIALIZED VIEW {name}')[0]['create_statement'] == text
        p.run('CREATE TABLE all_of (k int PRIMARY KEY, v int)')
        p.run('CREATE MATERIALIZED VIEW grows AS SELECT * FROM all_of WHERE k IS NOT NULL AND v IS NOT NULL PRIMARY KEY (v, k)')
        p.run('ALTER TABLE all_of ADD later text')
        p.run("INSERT INTO all_of (k, v, later) VALUES (1, 2, 'x')")
        assert p.run('SELECT * FROM grows') == [{'v': 2, 'k': 1, 'later': 'x'}]
