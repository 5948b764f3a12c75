"""The native functions that Cassandra 5.0 added. Values, names and messages are those of 5.0.9."""
import decimal
import hashlib
import json
import random
import re
from decimal import Decimal

import pytest

from driver import connected, keyspace_of
from rings import SOON_SURE, Ring

from cassandra import ConsistencyLevel, InvalidRequest  # noqa: E402
from cassandra.query import SimpleStatement, tuple_factory  # noqa: E402

SETUP = """CREATE TYPE u (a int, b text)
CREATE TABLE t (k int PRIMARY KEY, i int, b bigint, ti tinyint, v varint, f float, d decimal, t text, a ascii, n text, \
ts timestamp, id timeuuid, l list<int>, s set<text>, m map<text, int>, fl frozen<list<int>>, fm frozen<map<text, int>>, \
mm map<decimal, frozen<map<int, int>>>, u u, fu frozen<u>, e vector<float, 3>, none list<int>)
INSERT INTO t (k, i, b, ti, v, f, d, t, a, ts, l, s, m, fl, fm, mm, fu, e) VALUES (1, -7, 100, -128, 1000, 1e20, 2.50, \
'hello', 'abc', 86400000, [3, 1, 3], {'a', 'b'}, {'a': 1, 'b': 2}, [], {'a': 1}, {1.0: {2: 3}, 2.0: {}}, {a: 1}, \
[0.5, 0.5, 0]) USING TIMESTAMP 10
UPDATE t USING TIMESTAMP 20 AND TTL 100000 SET m['c'] = 3 WHERE k = 1
UPDATE t USING TIMESTAMP 30 SET m['bb'] = null WHERE k = 1
UPDATE t USING TIMESTAMP 5 SET u.b = 'x' WHERE k = 1"""

# selector | type | value in JSON
ANSWERS = """to_date(ts) | date | "1970-01-02"
to_date(b) | date | "1970-01-01"
to_unix_timestamp(to_timestamp(max_timeuuid(ts))) | bigint | 86400000
blob_as_varchar(text_as_blob(t)) | varchar | "hello"
to_json(l) | varchar | "[3, 1, 3]"
to_json(n) | varchar | "null"
toJson(dateOf(minTimeuuid(ts))) | varchar | "\\"1970-01-02 00:00:00.000Z\\""
t + '' | varchar | "hello"
to_json('' + '') | varchar | "\\"\\""
min_timeuuid(blob_as_timestamp(0x)) | timeuuid | null
abs(i) | int | 7
abs(ti) | tinyint | -128
abs(-d) | decimal | 2.50
abs(-0.0) | double | 0.0
abs(blob_as_int(0x)) | int | null
exp(1) | int | 2
exp(i) | int | 0
exp(b) | bigint | 9223372036854775807
exp((tinyint) 5) | tinyint | -108
exp((varint) 100) | varint | 26881171418161354484126255515800000000000000
log(b) | bigint | 4
log(0) | int | -2147483648
log(i) | int | 0
double_as_blob(log(-2.5)) | blob | "0x7ff8000000000000"
log(v) | varint | 6
log10(v) | varint | 3
round(2.5) | double | 3.0
round(-2.5) | double | -2.0
round(0.49999999999999994) | double | 0.0
round(1e300) | double | 9.223372036854776E18
cast(round(f) as bigint) | bigint | 2147483648
round(9007199254740993) | bigint | 9007199254740993
exp(d) | decimal | 12.182493960703473438070175951168
exp((decimal) 0) | decimal | 1
exp((decimal) 1e-2000000000) | decimal | 1.0000000000000000000000000000000
log(d) | decimal | 0.91629073187415506518352721176801
log((decimal) 1.00) | decimal | 0
log10(d) | decimal | 0.39794000867203760957252221055101
log10((decimal) 1e2000000000) | decimal | 2000000000
round(d) | decimal | 3
round(-d) | decimal | -3
round((decimal) 1e3) | decimal | 1000
round((decimal) 1e-2000000000) | decimal | 0
map_keys(m) | set<varchar> | ["a", "b", "c"]
map_values(m) | list<int> | [1, 2, 3]
map_keys({'é': 1}) | set<varchar> | ["é"]
collection_count(m) | int | 3
collection_count(fl) | int | 0
collection_count(none) | int | null
collection_min(l) | int | 1
collection_max(map_keys(m)) | varchar | "c"
collection_max(fl) | int | null
collection_max([1, 2.5]) | double | 2.5
collection_sum((list<tinyint>) [100, 100]) | tinyint | -56
collection_avg((list<tinyint>) [100, 100]) | tinyint | 100
collection_avg(l) | int | 2
collection_avg(fl) | int | 0
collection_avg((list<decimal>) [1.0, 2, 4]) | decimal | 2.3
max(l) | list<int> | [3, 1, 3]
min(fm) | map<varchar, int> | {"a": 1}
sum(collection_count(l)) | int | 3
collection_count(max(l)) | int | 3
writetime(m) | list<bigint> | [10, 10, 20]
writetime(l) | list<bigint> | [10, 10, 10]
writetime(none) | list<bigint> | null
writetime(fm) | bigint | 10
writetime(m['c']) | bigint | 20
writetime(m['bb']) | bigint | null
writetime(s['a']) | bigint | 10
writetime(m['b'..]) | list<bigint> | [10, 20]
writetime(m[..'b']['b'..]) | list<bigint> | [10]
writetime(m['z'..]) | list<bigint> | null
writetime(fm['a']) | bigint | 10
writetime(fm['z']) | bigint | null
writetime(fm['z'..]) | bigint | null
writetime(mm) | list<bigint> | [10, 10]
writetime(mm[1][2]) | bigint | 10
writetime(mm[1][3]) | bigint | null
writetime(u.b) | bigint | 5
writetime(u.a) | bigint | null
writetime(fu.a) | bigint | 10
writetime(fu.b) | bigint | null
ttl(m['a']) | int | null
maxwritetime(m) | bigint | 20
maxwritetime(m['a'..'b']) | bigint | 10
maxwritetime(i) | bigint | 10
to_json(writetime(u)) | varchar | "[null, 5]"
to_json(ttl(s)) | varchar | "[null, null]"
collection_min(writetime(u)) | bigint | 5
collection_count(ttl(m)) | int | 3
mask_null(t) | varchar | null
mask_default(n) | varchar | "****"
mask_default(d) | decimal | 0
mask_default(l) | list<int> | []
mask_default((i, t)) | frozen<tuple<int, varchar>> | [0, "****"]
to_json(mask_default(id)) | varchar | "\\"13814000-1dd2-11b2-8080-808080808080\\""
to_json(mask_default(e)) | varchar | "[0.0, 0.0, 0.0]"
mask_replace(n, 'x') | varchar | "x"
mask_replace(l, fl) | list<int> | []
mask_inner(t, 1, 1) | varchar | "h***o"
mask_inner(t, 1, null, '#') | varchar | "h####"
mask_inner(t, 2147483647, 2147483647) | varchar | "hello"
mask_inner(n, 1, 1) | varchar | null
mask_inner('ö😀ü€', 1, 1, 'é') | varchar | "öéé€"
mask_inner(a, 1, 1, 'é') | ascii | "a?c"
mask_outer(t, 1, 2) | varchar | "*el**"
mask_outer(t, -1, 9) | varchar | "*****"
mask_hash(n) | blob | null
similarity_cosine(e, [1, 0, 0]) | float | 0.8535534
similarity_dot_product([1, 0, 0], e) | float | 0.75
similarity_euclidean([0.5, 0.5], [1, 0]) | float | 0.6666667
similarity_cosine(e, null) | float | null"""

REFUSALS = """to_timestamp(b) | system.to_timestamp : (timeuuid) -> timestamp, system.to_timestamp : (date) -> timestamp)
blob_as_int(0x00) | In call to function system.blob_as_int, value 0x00 is not
cast_as_counter(i) | Unknown function 'cast_as_counter'
count_rows(i) | system.count_rows: 0 required but 1 provided
from_json('1') | from_json() cannot be used in the selection clause
round(d, 2) | Invalid call to function round, none of its type signatures match
abs(t) | Invalid call to function abs, none of its type signatures match
log((decimal) 0) | Natural log of number zero or less
log10(-v) | Log10 of number zero or less
exp((decimal) 1e10) | Overflow
exp((decimal) 9e9) | Overflow
exp((decimal) -1e2000000000) | Underflow
exp((varint) 1000000000) | the result has too many digits
map_keys(l) | Function system.map_keys requires a map argument, but found argument l of type list<int>
map_keys(nope) | Undefined column name nope
collection_count(i) | requires a collection argument
collection_min(m) | requires a set or list argument
collection_sum(s) | requires a numeric set/list argument
collection_count(?) | Cannot infer type of argument ? in call to function system.collection_count(collection): use type
maxwritetime(k) | Cannot use selection function maxwritetime on PRIMARY KEY part k
writetime(abs(i)) | it takes a column, or an element, slice or field of a column
writetime(l[0]) | Element selection is only allowed on sets and maps
mask_hash(n, 'nope') | Hash algorithm not found: nope
mask_inner(i, 1, 1) | requires an argument of type [text|varchar|ascii], but found argument i of type int
mask_inner(t, b, 1) | requires an argument of type int, but found argument b of type bigint
mask_inner(t, 1) | Invalid number of arguments for function system.mask_inner([text|varchar|ascii], int, int, [text])
mask_inner(t, 1, 1, 'ab') | should be single-character, but 'ab' has 2 characters.
mask_replace(i, 'x') | Type error: 'x' cannot be passed as argument 1 of function system.mask_replace of type int
similarity_cosine(e, [0, 0, 0]) | Function system.similarity_cosine doesn't support all-zero vectors.
similarity_cosine(e, [1, 0]) | All arguments must have the same vector dimensions
similarity_cosine(e, l) | requires a float vector argument, but found argument l of type list<int>
similarity_cosine(?, ?) | Cannot infer type of argument ?"""


@pytest.fixture(scope='module')
def session(node):
    with connected(node, row_factory=tuple_factory) as s:
        keyspace_of(s, 'native')
        for statement in SETUP.splitlines():
            s.execute(statement)
        yield s


def value(session, selector, *bound):
    return session.execute(session.prepare(f'SELECT {selector} FROM t WHERE k = 1'), bound).one()[0]


def test_values_and_types(session):
    for selector, kind, wanted in (line.split(' | ') for line in ANSWERS.splitlines()):
        result = session.execute(f'SELECT {selector} FROM t WHERE k = 1')
        assert result.column_types[0].cql_parameterized_type() == kind, selector
        assert value(session, f'JSON {selector} AS x') == f'{{"x": {wanted}}}', selector


def test_refusals(session):
    for selector, message in (line.split(' | ') for line in REFUSALS.splitlines()):
        with pytest.raises(InvalidRequest, match=re.escape(message)):
            value(session, selector)


def test_column_names(session):
    names = {'to_date(ts)': 'system.to_date(ts)', 'toDate(ts)': 'system.todate(ts)', 'system.abs(i)': 'system.abs(i)',
             'count_rows()': 'count', 'cast_as_text(i)': 'cast(i as text)', "writetime(m['b'..])": "writetime(m['b'..])",
             'ttl(u.b)': 'ttl(u.b)', 'mask_inner(t,1,null)': 'system.mask_inner(t, 1, NULL)'}
    assert session.execute(f'SELECT {", ".join(names)} FROM t').column_names == list(names.values())


def test_functions_in_writes_and_conditions(session):
    session.execute('CREATE TABLE w (k int PRIMARY KEY, s set<text>, l list<int>, t text, b bigint)')
    insert = session.prepare("INSERT INTO w (k, s, l, t, b) VALUES (from_json(?), map_keys({'a': 1}), "
                             'map_values((map<int, int>) ?), mask_inner(?, ?, 0), abs(?))')
    session.execute(insert, ['2', {2: 5, 1: 6}, 'secret', 2, -2**40])
    session.execute("UPDATE w SET l = l + map_values({'a': 7}) WHERE k = collection_count([8, 9]) "
                    "IF t = mask_inner('second', 2, 0)")
    assert session.execute('SELECT s, l, t, b FROM w WHERE k = abs(-2)').one() == ({'a'}, [6, 5, 7], 'se****', 2**40)
    session.execute('UPDATE w SET t = to_json(1) + cast_as_text(2) WHERE k = 2')
    assert session.execute('SELECT t FROM w').one() == ('12',)
    with pytest.raises(InvalidRequest, match=r'system.mask_default \(type int\) to b \(type bigint\)'):
        session.execute('UPDATE w SET b = mask_default(1) WHERE k = 2')


def test_counters(session):
    session.execute('CREATE TABLE c (k int PRIMARY KEY, n counter)')
    session.execute('UPDATE c SET n = n - 30 WHERE k = 1')
    assert session.execute('SELECT abs(n), exp(abs(n)), mask_default(n) FROM c').one() == (30, 10686474581524, 0)


def test_hashes(session):
    assert value(session, 'mask_hash(t)') == hashlib.sha256(b'hello').digest()
    long = bytes(range(256)) * 200
    for name, known_as in ('MD5', 'md5'), ('sha-1', 'sha1'), ('SHA-512', 'sha512'), ('SHA3-256', 'sha3_256'):
        assert value(session, 'mask_hash((blob) ?, ?)', long, name) == hashlib.new(known_as, long).digest()


def test_decimals_are_correctly_rounded(session):
    r = random.Random(1)
    exact = decimal.Context(prec=32, Emax=decimal.MAX_EMAX, Emin=decimal.MIN_EMIN)
    ask = session.prepare('SELECT log((decimal) ?), log10((decimal) ?), exp((decimal) ?) FROM t WHERE k = 1')
    edges = ['0.' + '9' * 90, '1.' + '0' * 90 + '7', '3.3333', '3.3334', '0.3333', '7e2000000000', '7e-2000000000', '7' * 3000]
    for x in edges + [f'{r.randrange(1, 10**r.randint(1, 70))}e{r.randint(-90, 30)}' for _ in range(100)]:
        x, power = Decimal(x), Decimal(f'{r.randrange(-10**40, 10**40)}e{r.randint(-110, -31)}')
        assert session.execute(ask, [x, x, power]).one() == (exact.ln(x), exact.log10(x), exact.exp(power)), (x, power)
    with pytest.raises(InvalidRequest, match='too many digits'):
        value(session, 'log((varint) ?)', 1 << 300000)
    assert value(session, 'log((decimal) 1e2000000000) - log(round((decimal) 1e2000000000))') == 0


def test_deeply_nested_calls(session):
    """Resolving each level twice would take 2^30 steps."""
    assert value(session, 'mask_replace(i, ' * 30 + '1' + ')' * 30) == 1
    with pytest.raises(InvalidRequest, match='Undefined column name nope'):
        value(session, 'mask_replace(i, ' * 30 + 'nope' + ')' * 30)


def test_a_users_function_keeps_a_name_that_became_native(session):
    for name in 'abs', 'to_date', 'mask_null', 'cast_as_text', 'count_rows', 'todate':
        session.execute(f"CREATE FUNCTION {name} (x bigint) CALLED ON NULL INPUT RETURNS bigint LANGUAGE java AS 'return 42L;'")
    try:
        for call in 'abs(b)', 'abs(-1)', 'to_date(b)', 'mask_null(b)', 'cast_as_text(b)', 'count_rows(b)', 'native.todate(b)':
            assert value(session, call) == 42, call
        assert session.execute('SELECT abs(b) FROM t').column_names == ['native.abs(b)']
        assert value(session, 'system.abs(b)') == 100
        assert value(session, 'abs(d)') == Decimal('2.50')
        assert str(value(session, 'todate(b)')) == '1970-01-01'
    finally:
        for name in 'abs', 'to_date', 'mask_null', 'cast_as_text', 'count_rows', 'todate':
            session.execute(f'DROP FUNCTION {name}')


def test_remaining_ttl_of_elements(session):
    a, b, c = json.loads(value(session, 'to_json(ttl(m))'))
    assert a is None and b is None and 90000 < c <= 100000
    assert 90000 < value(session, 'ttl(m[?])', 'c') <= c


def test_write_times_in_pages_and_groups(session):
    session.execute('CREATE TYPE pair (a int, b int)')
    session.execute('CREATE TABLE p (k int, c int, s set<int> STATIC, u pair, PRIMARY KEY (k, c))')
    for c, at in enumerate((3, 9, 5), 1):
        session.execute(f'UPDATE p USING TIMESTAMP {at} SET s = s + {{{c}}}, u.b = 0 WHERE k = 1 AND c = {c}')
    paged = SimpleStatement('SELECT writetime(s), writetime(u.b) FROM p', fetch_size=1)
    assert list(session.execute(paged)) == [([3, 9, 5], at) for at in (3, 9, 5)]
    assert session.execute('SELECT DISTINCT k, writetime(s[2..]) FROM p').one() == (1, [9, 5])
    grouped = 'SELECT to_json(max(writetime(u))), sum(writetime(u.b)) FROM p GROUP BY k'
    assert session.execute(grouped).one() == ('[null, 9]', 17)


def test_write_times_are_merged_from_replicas():
    ring = Ring(2, SOON_SURE + 'hinted_handoff_enabled: false\n')
    try:
        ring.start()
        with connected(ring.nodes[0]) as s:
            s.execute("CREATE KEYSPACE two WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 2}")
            s.execute('CREATE TABLE two.t (k int PRIMARY KEY, m map<int, int>)')
            s.execute(SimpleStatement('UPDATE two.t USING TIMESTAMP 1 SET m = m + {1: 1, 2: 2, 3: 3} WHERE k = 1',
                                      consistency_level=ConsistencyLevel.ALL))
        ring.nodes[0].stop()
        with ring.cluster(ring.nodes[1]) as cluster:
            cluster.connect().execute('UPDATE two.t USING TIMESTAMP 2 SET m[2] = 2, m[3] = null WHERE k = 1')
        ring.nodes[0].start()
        ring.wait_states({'UN': 2})
        with ring.cluster(ring.nodes[0]) as cluster:
            read = SimpleStatement('SELECT writetime(m) FROM two.t WHERE k = 1', consistency_level=ConsistencyLevel.ALL)
            assert cluster.connect().execute(read).one()[0] == [1, 2]
    finally:
        ring.remove()
