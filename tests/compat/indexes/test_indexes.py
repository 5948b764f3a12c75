"""Secondary indexes: whatever is written, deleted and restarted, a query by an index gives the rows
that a look at all rows gives, in their order, page by page."""
import pathlib
import random
import runpy
import subprocess

if __name__ == '__main__':  # conftest.py puts the helpers on the path
    runpy.run_path(pathlib.Path(__file__).resolve().parents[1] / 'conftest.py')

import pytest

import thrift_client
from driver import connected, keyspace_of

from cassandra.query import SimpleStatement  # noqa: E402

TABLE = """CREATE TABLE t (a int, b int, c int, s int static, v int, w text, l list<int>,
           e set<int>, m map<text, int>, f frozen<list<int>>, PRIMARY KEY ((a, b), c))"""
COLUMNS = 'a b c s v w l e m f'.split()
INDEXES = {'v': 'v', 'w': 'w', 's': 's', 'a': 'a', 'c': 'c', 'l': 'l', 'e': 'e', 'k': 'KEYS(m)',
           'mv': 'VALUES(m)', 'me': 'ENTRIES(m)', 'f': 'FULL(f)'}
TEXTS = ['', 'x', 'long' * 1000]  # the last is cut in the index

# What to ask by each index, with a value, and what a row must have for it.
QUERIES = {
    'v': ('v = %s', lambda r, x: r['v'] == x, range(4)),
    'w': ('w = %s', lambda r, x: r['w'] == x, TEXTS),
    's': ('s = %s', lambda r, x: r['s'] == x, range(3)),
    'a': ('a = %s', lambda r, x: r['a'] == x, range(3)),
    'c': ('c = %s', lambda r, x: r['c'] == x, range(5)),
    'l': ('l CONTAINS %s', lambda r, x: x in (r['l'] or ()), range(4)),
    'e': ('e CONTAINS %s', lambda r, x: x in (r['e'] or ()), range(4)),
    'k': ('m CONTAINS KEY %s', lambda r, x: x in (r['m'] or ()), 'pq'),
    'mv': ('m CONTAINS %s', lambda r, x: x in dict(r['m'] or {}).values(), range(3)),
    'me': ("m['p'] = %s", lambda r, x: dict(r['m'] or {}).get('p') == x, range(3)),
    'f': ('f = %s', lambda r, x: r['f'] == x, ([0], [1, 2])),
}


class Play:
    """A table, its indexes, and random changes to it."""

    def __init__(self, node, session, seed):
        self.node, self.session, self.r = node, session, random.Random(seed)
        self.run(TABLE)
        self.indexes = set()
        for name in INDEXES:
            self.create(name)

    def run(self, text, *values, page=5000):
        rows = self.session.execute(SimpleStatement(text, fetch_size=page), values or None)
        return [tuple(r) for r in rows] if rows.column_names else None

    def create(self, name):
        self.run(f'CREATE INDEX i_{name} ON t ({INDEXES[name]})')
        self.indexes.add(name)

    def drop(self, name):
        self.run(f'DROP INDEX i_{name}')
        self.indexes.remove(name)

    def key(self):
        return self.r.randrange(3), self.r.randrange(2), self.r.randrange(5)

    def number(self):
        return self.r.choice((None, 0, 1, 2, 3))

    def insert(self):
        pick, ttl = self.r.choice, self.r.choice(('', '', '', ' USING TTL 1'))
        self.run('INSERT INTO t (a, b, c, v, w, l, e, m, f) VALUES '
                 '(%s, %s, %s, %s, %s, %s, %s, %s, %s)' + ttl, *self.key(), self.number(),
                 pick(TEXTS), [pick(range(4)) for _ in range(pick(range(3)))],
                 {pick(range(4))}, {k: pick(range(3)) for k in pick(('', 'p', 'pq'))},
                 pick(([0], [1, 2], None)))

    def update(self):
        set_, value = self.r.choice((
            ('v = %s', self.number()), ('w = %s', self.r.choice(TEXTS)), ('l = l + %s', [1]),
            ('l = l - %s', [1]), ('e = e + %s', {2}), ('e = e - %s', {2}), ("m['p'] = %s", 2),
            ('m = m - %s', {'p'}), ('f = %s', [0])))
        self.run(f'UPDATE t SET {set_} WHERE a = %s AND b = %s AND c = %s', value, *self.key())

    def update_static(self):
        self.run('UPDATE t SET s = %s WHERE a = %s AND b = %s', self.r.choice((None, 0, 1, 2)),
                 *self.key()[:2])

    def delete(self):
        a, b, c = self.key()
        what, where = self.r.choice((('', ' AND c = %s' % c), ('v', ' AND c = %s' % c),
                                     ('m', ' AND c = %s' % c), ('s', ''), ('', ''),
                                     ('', ' AND c > %s' % c), ('', ' AND c <= %s' % c)))
        self.run(f'DELETE {what} FROM t WHERE a = %s AND b = %s' + where, a, b)

    def flush(self):
        nodetool = self.node.path.parents[1] / 'tools' / 'nodetool'
        subprocess.run([nodetool, '-h', self.node.host, '-p', str(self.node.admin_port),
                        self.r.choice(('flush', 'compact'))], check=True, capture_output=True)

    def rebuild(self):
        if self.indexes and self.r.random() < 0.5:
            self.drop(self.r.choice(sorted(self.indexes)))
        for name in sorted(INDEXES.keys() - self.indexes):
            self.create(name)

    def step(self):
        self.r.choices((self.insert, self.update, self.update_static, self.delete, self.flush,
                        self.rebuild), (40, 40, 10, 20, 1, 2))[0]()

    def check(self):
        """Rows with a TTL may end in between: then all is asked again."""
        for name in sorted(self.indexes):
            where, has, values = QUERIES[name]
            for x in values:
                for again in range(9):
                    before = self.run('SELECT * FROM t')
                    found = self.run(f'SELECT {", ".join(COLUMNS)} FROM t WHERE ' + where, x,
                                     page=self.r.choice((1, 2, 3, 5000)))
                    if before == self.run('SELECT * FROM t'):
                        break
                order = self.columns
                rows = [dict(zip(order, row)) for row in before]
                assert found == [tuple(r[c] for c in COLUMNS) for r in rows if has(r, x)], \
                    (name, x)

    @property
    def columns(self):
        return list(self.session.execute('SELECT * FROM t LIMIT 1').column_names)


def play(node, session, seed, rounds, steps):
    p = Play(node, session, seed)
    for _ in range(rounds):
        for _ in range(steps):
            p.step()
        p.check()
    return p


def test_agrees_with_all_rows(node):
    with connected(node) as session:
        keyspace_of(session, 'indexed')
        p = play(node, session, 1, rounds=2, steps=80)
        p.run('TRUNCATE t')
        p.check()
        p.insert()
        p.check()


def test_survives_a_crash(make_node):
    node = make_node()
    with connected(node) as session:
        keyspace_of(session, 'indexed')
        p = play(node, session, 2, rounds=0, steps=0)
        for _ in range(120):
            p.step()
    node.kill()
    node.start()
    with connected(node, 'indexed') as session:
        p.session = session
        p.check()


def test_rows_that_were_there(node):
    """Of an index that is new: also the first query has them all."""
    with connected(node) as session:
        keyspace_of(session, 'indexed')
        session.execute('CREATE TABLE old (k int PRIMARY KEY, v int)')
        for k in range(500):
            session.execute('INSERT INTO old (k, v) VALUES (%s, %s)', (k, k % 5))
        session.execute('CREATE INDEX ON old (v)')
        for v in range(5):
            assert len(list(session.execute('SELECT k FROM old WHERE v = %s', (v,)))) == 100


def test_builds_go_on_and_again(make_node):
    """One that a crash has cut short goes on with the next start; one that is built can be built anew."""
    node = make_node()
    with connected(node) as session:
        keyspace_of(session, 'indexed')
        session.execute('CREATE TABLE old (k int PRIMARY KEY, v int)')
        for k in range(300):
            session.execute('INSERT INTO old (k, v) VALUES (%s, %s)', (k, k % 3))
        session.execute('CREATE INDEX half ON old (v)')
    node.kill()
    node.start()
    nodetool = [node.path.parents[1] / 'tools' / 'nodetool', '-h', node.host, '-p', str(node.admin_port), 'rebuild_index']

    def found(session):
        return [len(list(session.execute('SELECT k FROM old WHERE v = %s', (v,)))) for v in range(4)]
    with connected(node, 'indexed') as session:
        assert found(session) == [100, 100, 100, 0]
        session.execute('UPDATE old SET v = 3 WHERE k = 0')
        subprocess.run([*nodetool, 'indexed', 'old', 'half'], check=True, timeout=60)
        assert found(session) == [99, 100, 100, 1]
    wrong = subprocess.run([*nodetool, 'indexed', 'old', 'nosuch'], capture_output=True, text=True, timeout=60)
    assert wrong.returncode and 'nosuch' in wrong.stderr + wrong.stdout


SASI = 'org.apache.cassandra.index.sasi.SASIIndex'
NAMES = ['Achilles', 'Hector', 'hecuba', 'Helen', 'Paris', 'Priam', 'ajax the great', 'Ajax', '']


@pytest.mark.parametrize('using', [f"CUSTOM INDEX {{}} USING '{SASI}'",
                                   "CUSTOM INDEX {} USING 'StorageAttachedIndex'",
                                   "INDEX {} USING 'sai'"])
def test_ranges_and_like(node, using):
    with connected(node) as session:
        keyspace_of(session, 'ordered')
        session.execute('CREATE TABLE t (k int PRIMARY KEY, n int, name text, word text, low text)')
        for what in ('ON t (n)', 'ON t (name)'):
            session.execute('CREATE ' + using.format(what))
        session.execute('CREATE ' + using.format('ON t (low)')
                        + " WITH OPTIONS = {'case_sensitive': 'false', 'mode': 'CONTAINS'}")
        session.execute(f"CREATE CUSTOM INDEX ON t (word) USING '{SASI}' WITH OPTIONS = {{'mode': "
                        "'CONTAINS', 'analyzer_class': "
                        "'org.apache.cassandra.index.sasi.analyzer.StandardAnalyzer'}")
        for k in range(100):
            name = NAMES[k % len(NAMES)]
            session.execute('INSERT INTO t (k, n, name, word, low) VALUES (%s, %s, %s, %s, %s)',
                            (k, k - 50, name, name, name))
        every = [tuple(r) for r in session.execute('SELECT k, n, name FROM t')]

        def check(where, has):
            for page in (7, 5000):
                query = SimpleStatement('SELECT k, n, name FROM t WHERE ' + where, fetch_size=page)
                assert [tuple(r) for r in session.execute(query)] == \
                    [(k, n, name) for k, n, name in every if has(n, name)], where

        check('n > -3', lambda n, _: n > -3)
        check('n >= -3 AND n < 30', lambda n, _: -3 <= n < 30)
        check('n <= -40', lambda n, _: n <= -40)
        check('n = 17', lambda n, _: n == 17)
        check("name = 'Ajax'", lambda _, name: name == 'Ajax')
        check("name LIKE 'He%'", lambda _, name: name.startswith('He'))
        check("name LIKE '%s'", lambda _, name: name.endswith('s'))
        check("name LIKE '%ri%'", lambda _, name: 'ri' in name)
        check("name LIKE 'Hector'", lambda _, name: name == 'Hector')
        check("low LIKE 'HE%'", lambda _, name: name.lower().startswith('he'))
        check("low = 'AJAX'", lambda _, name: name.lower() == 'ajax')
        check("word LIKE 'great'", lambda _, name: 'great' in name)
        check("word LIKE 'aj%'", lambda _, name: name.lower().startswith('aj'))
        check("name LIKE 'He%' AND n > 0 ALLOW FILTERING",
              lambda n, name: name.startswith('He') and n > 0)


def test_thrift(node):
    """The set-up of an old application: a column family with a KEYS index, asked by it."""
    types = thrift_client.generated()[1]
    e, parent = types.IndexExpression, types.ColumnParent('people')
    ops = types.IndexOperator
    with connected(node) as session:
        keyspace_of(session, 'thrifty')
    with thrift_client.connected(node, 'thrifty') as c:
        c.system_add_column_family(types.CfDef(
            'thrifty', 'people', comparator_type='UTF8Type', key_validation_class='UTF8Type',
            default_validation_class='UTF8Type', column_metadata=[
                types.ColumnDef(b'town', 'UTF8Type', types.IndexType.KEYS, 'by_town'),
                types.ColumnDef(b'age', 'Int32Type')]))
        metadata = {m.name: m for m in c.describe_keyspace('thrifty').cf_defs[0].column_metadata}
        assert metadata[b'town'].index_name == 'by_town' and metadata[b'age'].index_name is None
        for i in range(30):
            for name, value in ((b'town', b'Troy' if i % 3 else b'Argos'),
                                (b'age', i.to_bytes(4, 'big')), (b'x', b'%d' % i)):
                c.insert(b'k%02d' % i, parent, types.Column(name, value, 1), 1)
        every = types.SlicePredicate(slice_range=types.SliceRange(b'', b'', False, 10))
        argos, old = e(b'town', ops.EQ, b'Argos'), e(b'age', ops.GTE, (20).to_bytes(4, 'big'))

        def keys(*expressions, start=b'', count=100):
            clause = types.IndexClause(list(expressions), start, count)
            found = c.get_indexed_slices(parent, clause, every, 1)
            assert all([x.column.name for x in f.columns] == [b'age', b'town', b'x'] for f in found)
            return [f.key for f in found]

        everybody = keys(argos)
        assert sorted(everybody) == [b'k%02d' % i for i in range(0, 30, 3)]
        assert sorted(keys(argos, old)) == [b'k21', b'k24', b'k27']
        assert keys(argos, start=everybody[4], count=3) == everybody[4:7]
        with pytest.raises(types.InvalidRequestException, match='No indexed columns'):
            keys(old)
        filtered = types.KeyRange(b'', b'', count=4, row_filter=[old])
        found = c.get_range_slices(parent, every, filtered, 1)
        assert len(found) == 4 and all(f.key >= b'k20' for f in found)
        c.insert(b'k00', parent, types.Column(b'town', b'Troy', 2), 1)
        assert b'k00' not in keys(argos)


if __name__ == '__main__':
    pytest.main([__file__, '-x'])


def test_one_filter_beside_a_key_with_an_index(node):
    with connected(node) as session:
        keyspace_of(session, 'indexed')
        session.execute('CREATE TABLE t (a int, b int, v int, w int, PRIMARY KEY ((a, b)))')
        session.execute('INSERT INTO t (a, b, v, w) VALUES (1, 2, 3, 4)')
        session.execute('CREATE INDEX ON t (b)')
        ask = 'SELECT w FROM t WHERE a = 1 AND b = 2 AND v = '
        assert [[r.w for r in session.execute(f'{ask}{v}')] for v in (3, 4)] == [[4], []]
        with pytest.raises(Exception, match='ALLOW FILTERING'):
            session.execute(f'{ask}3 AND w = 4')
        session.execute('CREATE TABLE u (k int, c int, v int, PRIMARY KEY (k, c))')
        session.execute('INSERT INTO u (k, c, v) VALUES (1, 2, 3)')
        ask = 'SELECT v FROM u WHERE k = 1 AND c = 2 AND v > 0 AND v < '
        with pytest.raises(Exception, match='ALLOW FILTERING'):
            session.execute(f'{ask}4')
        session.execute('CREATE INDEX ON u (c)')
        assert [[r.v for r in session.execute(f'{ask}{v}')] for v in (3, 4)] == [[], [3]]


def test_the_one_filter_may_be_on_a_clustering_column(node):
    with connected(node) as session:
        keyspace_of(session, 'indexed')
        session.execute('CREATE TABLE w (a int, b int, c int, d int, e int, PRIMARY KEY ((a, b), c, d, e))')
        session.execute('INSERT INTO w (a, b, c, d, e) VALUES (1, 2, 3, 4, 5)')
        session.execute('CREATE INDEX ON w (b)')
        ask = 'SELECT c FROM w WHERE a = 1 AND b = 2 AND e = '
        assert [[r.c for r in session.execute(f'{ask}{e}')] for e in (5, 6)] == [[3], []]
        with pytest.raises(Exception, match='cannot be restricted'):
            session.execute(f'{ask}5 AND c = 3')
