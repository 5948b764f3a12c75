"""Values of every type, there and back through python3-cassandra."""
import datetime
import decimal
import math
import uuid

import pytest

import driver
import cassandra
from cassandra.query import UNSET_VALUE
from cassandra.util import Date, Duration, OrderedMapSerializedKey, SortedSet, Time

D = decimal.Decimal
TIMEUUID_MIN = uuid.UUID('00000000-0000-1000-8080-808080808080')
TIMEUUID_MAX = uuid.UUID('ffffffff-ffff-1fff-bf7f-7f7f7f7f7f7f')
NATIVE = {
    'ascii': ['', 'plain', ''.join(map(chr, range(128)))],
    'bigint': [-2**63, -1, 0, 2**63 - 1],
    'blob': [b'', b'\0', bytes(range(256)) * 10],
    'boolean': [True, False],
    'date': [Date(-2**31), Date(0), Date(2**31 - 1), Date('2024-02-29')],
    'decimal': [D('0'), D('-0.1'), D('1E+30'), D('1E-100'), D('1.000'), D(10**60) + D('0.5'),
                D('-170141183460469231731687303715884105728')],
    'double': [0.0, -0.0, 5e-324, 1.7976931348623157e308, -math.inf, math.inf, math.pi],
    'duration': [Duration(0, 0, 0), Duration(1, 2, 3), Duration(-1, -2, -3),
                 Duration(2**31 - 1, 2**31 - 1, 2**63 - 1),
                 Duration(-2**31 + 1, -2**31 + 1, -2**63 + 1)],
    'float': [0.0, 1.5, -math.inf, math.inf, 3.4028234663852886e38, 1.401298464324817e-45],
    'inet': ['0.0.0.0', '255.255.255.255', '::', '::1', '2001:db8::ff00:42:8329'],
    'int': [-2**31, -1, 0, 2**31 - 1],
    'smallint': [-2**15, 0, 2**15 - 1],
    'text': ['', 'Zoë 日本 🙂', 'x' * 200_000, "it's", '\0'],
    'time': [Time(0), Time(86_399_999_999_999), Time('12:34:56.789')],
    'timestamp': [datetime.datetime(1970, 1, 1), datetime.datetime(1, 1, 1),
                  datetime.datetime(9999, 12, 31, 23, 59, 59)],  # no fraction: it passes a double
    'timeuuid': [uuid.uuid1(), TIMEUUID_MIN, TIMEUUID_MAX],
    'tinyint': [-128, 0, 127],
    'uuid': [uuid.UUID(int=0), uuid.UUID(int=2**128 - 1), uuid.uuid4()],
    'varchar': ['same as text'],
    'varint': [0, -1, 127, 128, -128, -129, 2**64, -2**64, 10**100, -10**100],
}


@pytest.fixture(scope='module')
def session(node):
    cluster = driver.cluster_of(node)
    s = cluster.connect()
    driver.keyspace_of(s, 'driver_types')
    yield s
    cluster.shutdown()


def same(a, b):
    if isinstance(a, float) and isinstance(b, float):
        return a == b and math.copysign(1, a) == math.copysign(1, b) or a != a and b != b
    if isinstance(a, D):
        return a.as_tuple() == b.as_tuple() if b != 0 else a == b
    return a == b


@pytest.mark.parametrize('type_name', NATIVE)
def test_native(session, type_name):
    table = f't_{type_name}'
    session.execute(f'CREATE TABLE {table} (k int PRIMARY KEY, v {type_name})')
    insert = session.prepare(f'INSERT INTO {table} (k, v) VALUES (?, ?)')
    values = NATIVE[type_name] + [None]
    for k, value in enumerate(values):
        session.execute(insert, (k, value))
    rows = {row.k: row.v for row in session.execute(f'SELECT k, v FROM {table}')}
    assert len(rows) == len(values)
    for k, value in enumerate(values):
        assert same(rows[k], value), (value, rows[k])


@pytest.mark.parametrize('type_name', [t for t in NATIVE if t not in ('duration',)])
def test_as_primary_key(session, type_name):
    """The same values as partition keys and, in order, as clustering."""
    table = f'p_{type_name}'
    session.execute(f'CREATE TABLE {table} (k {type_name} PRIMARY KEY, n int)')
    session.execute(f'CREATE TABLE {table}_c (k int, c {type_name}, n int, PRIMARY KEY (k, c))')
    key = session.prepare(f'INSERT INTO {table} (k, n) VALUES (?, ?)')
    get = session.prepare(f'SELECT k, n FROM {table} WHERE k = ?')
    clustering = session.prepare(f'INSERT INTO {table}_c (k, c, n) VALUES (0, ?, ?)')
    get_clustering = session.prepare(f'SELECT c, n FROM {table}_c WHERE k = 0 AND c = ?')
    values = NATIVE[type_name]
    for n, value in enumerate(values):
        if value in ('', b'') or isinstance(value, str) and len(value) > 65535:
            with pytest.raises(cassandra.InvalidRequest):
                session.execute(key, (value, n))
            if value:
                with pytest.raises(cassandra.InvalidRequest):
                    session.execute(clustering, (value, n))
                continue
        session.execute(clustering, (value, n))
        row = session.execute(get_clustering, (value,)).one()
        assert row.c == value and row.n == n, value
        if not value and isinstance(value, (str, bytes)):
            continue
        session.execute(key, (value, n))
        row = session.execute(get, (value,)).one()
        assert same(row.k, value) and row.n == n, value
    ordered = [r.c for r in session.execute(f'SELECT c FROM {table}_c WHERE k = 0')]
    values = [v for v in values if not isinstance(v, str) or len(v) <= 65535]
    assert len(ordered) == len(values)
    if type_name in ('bigint', 'int', 'smallint', 'tinyint', 'varint', 'decimal', 'ascii', 'blob',
                     'date', 'time', 'timestamp', 'boolean', 'double', 'float'):
        assert ordered == sorted(values)
    if type_name in ('text', 'varchar'):
        assert ordered == sorted(values, key=str.encode)


def scales(session, query='SELECT c FROM scales'):
    return [str(r.c) for r in session.execute(query)]


def test_decimal_clustering_keeps_its_scale(session):
    session.execute('CREATE TABLE scales (k int, c decimal, v int, s int STATIC, PRIMARY KEY (k, c))')
    session.execute('INSERT INTO scales (k, c, v) VALUES (0, 1.000, 7)')
    assert scales(session) == ['1.000']
    assert scales(session, 'SELECT c FROM scales WHERE k = 0 AND c = 1') == ['1.000']
    assert scales(session, 'SELECT c FROM scales WHERE k = 0 AND c >= 1.0 ORDER BY c DESC') == ['1.000']
    insert = session.prepare('INSERT INTO scales (k, c, v) VALUES (?, ?, ?)')
    session.execute(insert, (0, D('1.00'), 8))  # the same row; the newest writing counts
    assert scales(session) == ['1.00']
    assert session.execute('SELECT v FROM scales WHERE k = 0 AND c = 1.0').one().v == 8
    session.execute('UPDATE scales SET v = 1 WHERE k = 0 AND c IN (2.50, 2.0, 1E+3)')
    assert scales(session) == ['1.00', '2.0', '2.50', '1E+3']
    assert scales(session, 'SELECT c FROM scales WHERE c > 1.9 ALLOW FILTERING')[0] == '2.0'
    assert not session.execute('INSERT INTO scales (k, c) VALUES (0, 2.000) IF NOT EXISTS').was_applied
    refused = session.execute('INSERT INTO scales (k, c) VALUES (0, 2.000) IF NOT EXISTS').one()
    assert str(refused.c) == '2.0'


def test_a_kept_clustering_makes_no_row(session):
    session.execute('CREATE TABLE no_rows (k int, c decimal, v int, PRIMARY KEY (k, c))')
    session.execute('UPDATE no_rows SET v = null WHERE k = 0 AND c = 1.000')
    session.execute('UPDATE no_rows SET v = 1 WHERE k = 0 AND c = 2.000')
    session.execute('DELETE v FROM no_rows WHERE k = 0 AND c = 2.000')
    assert session.execute('SELECT COUNT(*) FROM no_rows').one().count == 0
    assert not list(session.execute('SELECT * FROM no_rows WHERE k = 0 LIMIT 1'))


def test_group_by_takes_equal_values_together(session):
    session.execute('CREATE TABLE grouped_scales (k int, c decimal, d int, PRIMARY KEY (k, c, d))')
    for c, d in (('1.0', 1), ('1.000', 2), ('2', 3)):
        session.execute(f'INSERT INTO grouped_scales (k, c, d) VALUES (0, {c}, {d})')
    rows = session.execute('SELECT c, COUNT(*) AS n FROM grouped_scales GROUP BY k, c')
    assert [(str(r.c), r.n) for r in rows] == [('1.0', 2), ('2', 1)]


def test_counters_keep_their_clustering(session):
    session.execute('CREATE TABLE counted_scales (k int, c decimal, n counter, PRIMARY KEY (k, c))')
    for c in ('1.000', '1.000', '1.00'):
        session.execute(f'UPDATE counted_scales SET n = n + 1 WHERE k = 0 AND c = {c}')
    assert [(str(r.c), r.n) for r in session.execute('SELECT c, n FROM counted_scales')] == [('1.00', 3)]


def test_sets_keep_what_equals(session):
    session.execute('CREATE TABLE set_scales (k int PRIMARY KEY, s set<decimal>, '
                    't set<frozen<tuple<decimal, int>>>)')
    session.execute('INSERT INTO set_scales (k, s, t) VALUES (0, {1.00, 2.5}, {(3.0, 1)})')
    row = session.execute('SELECT s, t FROM set_scales').one()
    assert [str(x) for x in row.s] == ['1.00', '2.5'] and [str(x[0]) for x in row.t] == ['3.0']


def test_unset_leaves_and_null_deletes(session):
    session.execute('CREATE TABLE unset_null (k int PRIMARY KEY, a int, b text)')
    insert = session.prepare('INSERT INTO unset_null (k, a, b) VALUES (?, ?, ?)')
    read = session.prepare('SELECT a, b FROM unset_null WHERE k = ?')
    session.execute(insert, (1, 10, 'ten'))
    session.execute(insert, (1, UNSET_VALUE, UNSET_VALUE))
    assert tuple(session.execute(read, (1,)).one()) == (10, 'ten')
    session.execute(insert, (1, None, UNSET_VALUE))
    assert tuple(session.execute(read, (1,)).one()) == (None, 'ten')
    session.execute(insert, (1, 5))  # fewer values than markers: the rest is unset
    assert tuple(session.execute(read, (1,)).one()) == (5, 'ten')
    session.execute(insert, (1, None, None))
    assert tuple(session.execute(read, (1,)).one()) == (None, None)
    with pytest.raises(cassandra.InvalidRequest):
        session.execute(read, (None,))


COLLECTIONS = {
    'list<int>': [[1], [3, 1, 2, 1], list(range(1000))],
    'set<text>': [SortedSet(['a']), SortedSet(['z', 'a', 'ö'])],
    'map<text, int>': [{'a': 1}, {str(i): i for i in range(100)}],
    'frozen<list<int>>': [[], [2, 1]],
    'frozen<set<int>>': [SortedSet(), SortedSet([2, 1])],
    'frozen<map<int, text>>': [{}, {1: 'a', 0: 'b'}],
    'list<frozen<list<int>>>': [[[1], [], [2, 3]]],
    'map<uuid, frozen<set<text>>>': [{uuid.UUID(int=1): SortedSet(['x'])}],
    'set<frozen<tuple<int, text>>>': [SortedSet([(1, 'a'), (1, 'b')])],
    'tuple<int, text, boolean>': [(1, 'a', True), (None, 'a', None), (None, None, None)],
    'frozen<tuple<int, frozen<list<int>>>>': [(1, [1, 2])],
    'list<timestamp>': [[datetime.datetime(2020, 1, 1)]],
    'list<inet>': [['127.0.0.1', '::1']],
    'map<timeuuid, duration>': [{TIMEUUID_MIN: Duration(1, 2, 3)}],
}


@pytest.mark.parametrize('type_name', COLLECTIONS)
def test_collections(session, type_name):
    table = 'c_%d' % list(COLLECTIONS).index(type_name)
    session.execute(f'CREATE TABLE {table} (k int PRIMARY KEY, v {type_name})')
    insert = session.prepare(f'INSERT INTO {table} (k, v) VALUES (?, ?)')
    for k, value in enumerate(COLLECTIONS[type_name]):
        session.execute(insert, (k, value))
        back = session.execute(f'SELECT v FROM {table} WHERE k = {k}').one().v
        if isinstance(back, OrderedMapSerializedKey):
            back = dict(back)
        assert back == value, value
    # Empty and null are the same thing in a collection that is not frozen.
    if 'frozen' not in type_name.split('<')[0] and not type_name.startswith('tuple'):
        for value in (type(COLLECTIONS[type_name][0])(), None):
            session.execute(insert, (0, value))
            assert session.execute(f'SELECT v FROM {table} WHERE k = 0').one().v is None


def test_collection_updates(session):
    session.execute('CREATE TABLE updates (k int PRIMARY KEY, l list<int>, s set<int>, '
                    'm map<int, text>)')
    run = session.execute
    run("INSERT INTO updates (k, l, s, m) VALUES (0, [1, 2], {1, 2}, {1: 'a', 2: 'b'})")
    for text, values in (
            ('UPDATE updates SET l = l + ? WHERE k = 0', ([3],)),
            ('UPDATE updates SET l = ? + l WHERE k = 0', ([0],)),
            ('UPDATE updates SET l[?] = ? WHERE k = 0', (1, 9)),
            ('UPDATE updates SET l = l - ? WHERE k = 0', ([2],)),
            ('UPDATE updates SET s = s + ?, m = m + ? WHERE k = 0', ({3}, {3: 'c'})),
            ('UPDATE updates SET s = s - ?, m = m - ? WHERE k = 0', ({1}, {1})),
            ('UPDATE updates SET m[?] = ? WHERE k = 0', (2, 'z')),
            ('DELETE m[?], s[?] FROM updates WHERE k = 0', (3, 2))):
        run(session.prepare(text), values)
    row = run('SELECT l, s, m FROM updates').one()
    assert row.l == [0, 9, 3] and set(row.s) == {3} and dict(row.m) == {2: 'z'}


def test_user_types(session):
    run = session.execute
    run('CREATE TYPE street (name text, number int)')
    run('CREATE TYPE address (street frozen<street>, city text, phones frozen<set<text>>)')
    run('CREATE TABLE people (k int PRIMARY KEY, home frozen<address>, other address, '
        'past list<frozen<address>>)')
    table = session.cluster.metadata.keyspaces['driver_types']
    assert table.user_types['street'].field_names == ['name', 'number']

    class Street:
        def __init__(self, name, number):
            self.name, self.number = name, number

        def __eq__(self, other):
            return (self.name, self.number) == (other.name, other.number)

    session.cluster.register_user_type('driver_types', 'street', Street)
    insert = session.prepare('INSERT INTO people (k, home, other, past) VALUES (?, ?, ?, ?)')
    home = (Street('Main', 1), 'Town', {'1', '2'})
    run(insert, (1, home, home, [home, (None, None, None)]))
    row = run('SELECT * FROM people').one()
    assert tuple(row.home) == home
    assert tuple(row.other) == home
    assert [tuple(p) for p in row.past] == [home, (None, None, None)]
    run("UPDATE people SET other.city = 'City' WHERE k = 1")
    row = run('SELECT other.city AS c, home.street.number AS n, other FROM people').one()
    assert (row.c, row.n) == ('City', 1) and row.other.street == home[0]
    run('ALTER TYPE address ADD zip int')
    assert run('SELECT home FROM people').one().home.zip is None


def test_large_values(session):
    session.execute('CREATE TABLE large (k int PRIMARY KEY, v blob)')
    insert = session.prepare('INSERT INTO large (k, v) VALUES (?, ?)')
    for megabytes in (1, 10):
        value = bytes(range(256)) * 4096 * megabytes
        session.execute(insert, (megabytes, value))
        back = session.execute('SELECT v FROM large WHERE k = %s', (megabytes,)).one().v
        assert back == value


def test_counters(session):
    session.execute('CREATE TABLE counters (k int PRIMARY KEY, n counter)')
    add = session.prepare('UPDATE counters SET n = n + ? WHERE k = 0')
    session.execute(add, (5,))
    session.execute(add, (-2,))
    assert session.execute('SELECT n FROM counters').one().n == 3
