"""Requests in which one construct repeats or grows, for test_large_requests.py and bench/request_costs.py.

A case maps a size n to steps. The last step is the request in question, and those before it prepare it.
A step is the text of a statement, a whole frame, or a function that is given a Thrift client.
"""
import json
import struct

import thrift_client
import wire

CONFIG = 'worker_threads: 1\n'
SCHEMA = [
    "CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}",
    'USE ks',
    'CREATE TABLE t (k int, c int, v int, x text, b blob, d decimal, i varint, l list<int>, s set<int>, m map<int, int>, '
    'ds set<decimal>, f frozen<set<int>>, st set<int> static, PRIMARY KEY (k, c))',
    'CREATE TABLE two (k int, a int, b int, v int, PRIMARY KEY (k, a, b))',
    'CREATE TABLE counts (k int, c int, n counter, PRIMARY KEY (k, c))',
    'CREATE TABLE wide (key blob, name blob, value blob, PRIMARY KEY (key, name)) WITH COMPACT STORAGE',
]
ROW = 'WHERE k = 0 AND c = 0'
CASES = {}


def case(name, size, steps):
    CASES[name] = size, steps


def each(n, pattern, between=', '):
    """The pattern for each of 0..n-1, in no particular order, with the number in place of #."""
    step = next(p for p in (7919, 104729) if n % p)
    return between.join(pattern.replace('#', str(i * step % n)) for i in range(n))


def sized(data):
    return struct.pack('>I', len(data)) + data


def integer(i):
    return struct.pack('>i', i)


def collection(items):
    return integer(len(items)) + b''.join(map(sized, items))


def integers(n):
    return collection([integer(i * 7919 % n) for i in range(n)])


def bound(text, *values, names=()):
    """A QUERY frame with values."""
    if names:
        body = b''.join(struct.pack('>H', len(name)) + name.encode() + sized(v) for name, v in zip(names, values))
    else:
        body = b''.join(map(sized, values))
    return wire.frame(wire.QUERY, sized(text.encode()) + struct.pack('>HBH', 1, 0x41 if names else 0x01, len(values)) + body)


def batch(n, pattern):
    return f'BEGIN UNLOGGED BATCH {each(n, pattern, "; ")} APPLY BATCH'


def batch_frame(n, pattern):
    entries = b''.join(b'\0' + sized(pattern.replace('#', str(i)).encode()) + b'\0\0' for i in range(n))
    return wire.frame(wire.BATCH, struct.pack('>BH', 1, n) + entries + struct.pack('>HB', 1, 0))


def update(assignments):
    return f'UPDATE t SET {assignments} {ROW}'


def full(n):
    return update(f'l = [{each(n, "#")}], s = {{{each(n, "#")}}}, m = {{{each(n, "#: #")}}}, f = {{{each(n, "#")}}}')


def rows(n):
    return batch(n, 'INSERT INTO t (k, c, v) VALUES (0, #, #)')


def decimal(size, scale):
    return integer(scale) + b'\x17' * size


def function(name, arguments, returns, body):
    return f'CREATE FUNCTION {name}({arguments}) CALLED ON NULL INPUT RETURNS {returns} LANGUAGE java AS $${body}$$'


def udt(n):
    return [f'CREATE TYPE u ({each(n, "f# int")})', 'CREATE TABLE us (k int PRIMARY KEY, u u)']


def table(n, kind='int'):
    return f'CREATE TABLE w (k int PRIMARY KEY, {each(n, "c# " + kind)})'


def table_row(n):
    return f'INSERT INTO w (k, {each(n, "c#")}) VALUES (0, {each(n, "#")})'


# ---- literals and bound values ----
case('list literal', 50_000, lambda n: [update(f'l = [{each(n, "#")}]')])
case('set literal', 50_000, lambda n: [update(f's = {{{each(n, "#")}}}')])
case('map literal', 25_000, lambda n: [update(f'm = {{{each(n, "#: #")}}}')])
case('list of sums', 1_000, lambda n: [update(f'l = [{each(n, "# + 1")}]')])
case('set of decimals', 10_000, lambda n: [update(f'ds = {{{each(n, "#.5e-#")}}}')])
case('bound set', 50_000, lambda n: [bound(update('s = ?'), integers(n))])
case('text literal', 1_000_000, lambda n: [update(f"x = '{'a' * n}'")])
case('blob literal', 1_000_000, lambda n: [update(f'b = 0x{"ab" * n}')])
case('comments', 200_000, lambda n: [update('v = 1') + ' /* x */' * n])
case('syntax error at the end', 50_000, lambda n: [update(f'l = [{each(n, "#")}] oops')])
case('named markers', 6_000, lambda n: [bound(update(f'l = [{each(n, ":v#")}]'), *map(integer, range(n)),
                                              names=[f'v{i}' for i in range(n)])])
case('JSON array', 50_000, lambda n: [f"INSERT INTO t JSON '{json.dumps({'k': 0, 'c': 0, 's': list(range(n, 0, -1))})}'"])
case('JSON object', 25_000, lambda n: [update(f"m = fromJson('{json.dumps({i: i for i in range(n, 0, -1)})}')")])
case('tuple literal', 3_000, lambda n: [f'CREATE TABLE w (k int PRIMARY KEY, t tuple<{each(n, "int")}>)',
                                        f'UPDATE w SET t = ({each(n, "#")}) WHERE k = 0'])

# ---- assignments ----
case('l = l - [...]', 5_000, lambda n: [full(n), update(f'l = l - [{each(n, "#")}]')])
case('many l = l - [i]', 5_000, lambda n: [full(n), update(each(n, 'l = l - [#]'))])
case('many l = l + [i]', 5_000, lambda n: [update(each(n, 'l = l + [#]'))])
case('many l[i] = ...', 5_000, lambda n: [full(n), update(each(n, 'l[#] = #'))])
case('many DELETE l[0]', 5_000, lambda n: [full(n), f'DELETE {each(n, "l[0]")} FROM t {ROW}'])
case('many m[i] = ...', 5_000, lambda n: [update(each(n, 'm[#] = #'))])
case('many DELETE m[i], v', 5_000, lambda n: [f'DELETE {each(n, "m[#]")}, {each(n, "v")} FROM t {ROW}'])
case('many v = v + 1', 5_000, lambda n: [update('v = 0'), update(each(n, 'v = v + 1')) + ' IF EXISTS'])
case('many counter increments', 5_000, lambda n: [f'UPDATE counts SET {each(n, "n = n + 1")} {ROW}'])

# ---- relations and conditions ----
case('many CONTAINS', 5_000, lambda n: [full(n), f'SELECT k FROM t WHERE {each(n, "s CONTAINS #", " AND ")} ALLOW FILTERING'])
case('many m[i] = ... relations', 5_000,
     lambda n: [full(n), f'SELECT k FROM t WHERE {each(n, "m[#] = #", " AND ")} ALLOW FILTERING'])
case('IN filter over rows', 3_000, lambda n: [rows(n), f'SELECT count(*) FROM t WHERE v IN ({each(n, "#")}) ALLOW FILTERING'])
case('IN of partitions', 6_000, lambda n: [f'SELECT v FROM t WHERE k IN ({each(n, "#")})'])
case('IN of rows', 6_000, lambda n: [rows(n), f'SELECT v FROM t WHERE k = 0 AND c IN ({each(n, "#")})'])
case('IN of tuples', 6_000, lambda n: [f'SELECT v FROM two WHERE k = 0 AND (a, b) IN ({each(n, "(#, #)")})'])
case('bound IN', 6_000, lambda n: [bound('DELETE FROM two WHERE k = 0 AND a IN ?', integers(n))])
case('many IF m[i] = ...', 5_000, lambda n: [full(n), update('v = 1') + ' IF ' + each(n, 'm[#] = #', ' AND ')])
case('many IF l[i] != ...', 5_000, lambda n: [full(n), update('v = 1') + ' IF ' + each(n, 'l[#] != -1', ' AND ')])
case('many IF f CONTAINS', 5_000, lambda n: [full(n), update('v = 1') + ' IF ' + each(n, 'f CONTAINS #', ' AND ')])
case('IF v IN', 20_000, lambda n: [update('v = 1') + f' IF v IN ({each(n, "#")})'])
case('LIKE pattern', 6_000, lambda n: [
    "CREATE CUSTOM INDEX ON t (x) USING 'org.apache.cassandra.index.sasi.SASIIndex' WITH OPTIONS = {'mode': 'CONTAINS'}",
    update(f"x = '{'a' * n}'"), f"SELECT k FROM t WHERE x LIKE '%{'a' * (n // 2)}b%'"])

# ---- selections ----
case('selectors with aliases', 5_000, lambda n: [update('v = 1'), f'SELECT {each(n, "v AS a#")} FROM t'])
case('JSON selectors', 5_000, lambda n: [update('v = 1'), f'SELECT JSON {each(n, "v AS a#")} FROM t'])
case('aggregates', 5_000, lambda n: [update('v = 1'), f'SELECT {each(n, "sum(v)")} FROM t'])
case('many m[i] selectors', 3_000, lambda n: [full(n), f'SELECT {each(n, "m[#]")} FROM t'])
case('ORDER BY', 20_000, lambda n: [f'SELECT v FROM t WHERE k = 0 ORDER BY {each(n, "c")}'])
case('GROUP BY over rows', 3_000, lambda n: [rows(n), 'SELECT c, count(*) FROM t GROUP BY k, c'])
case('collection read', 25_000, lambda n: [update(f's = {{{each(n, "#")}}}'), 'SELECT s FROM t'])

# ---- batches ----
case('batch on one row', 2_000, lambda n: [batch(n, update('s = s + {#}'))])
case('batch on the static row', 2_000, lambda n: [batch(n, 'UPDATE t SET st = st + {#} WHERE k = 0')])
case('batch of rows', 6_000, lambda n: [rows(n)])
case('batch of partitions', 6_000, lambda n: [batch(n, 'INSERT INTO t (k, c) VALUES (#, 0)')])
case('batch frame', 2_000, lambda n: [batch_frame(n, 'INSERT INTO t (k, c) VALUES (0, #)')])
case('batch of conditions', 2_000, lambda n: [batch(n, 'INSERT INTO t (k, c) VALUES (0, #) IF NOT EXISTS')])
case('conditional batch on one row', 2_000, lambda n: [batch(n, update('s = s + {#}') + ' IF v = null')])
case('batch of counters', 1_000,
     lambda n: [f'BEGIN COUNTER BATCH {each(n, "UPDATE counts SET n = n + 1 WHERE k = 0 AND c = #", "; ")} APPLY BATCH'])
case('batch of list changes', 2_000, lambda n: [full(n), batch(n, update('l[#] = 1'))])
case('overlapping range tombstones', 2_000, lambda n: [
    f'BEGIN BATCH {each(n, "DELETE FROM two USING TIMESTAMP 9# WHERE k = 0 AND a = #", "; ")}; '
    f'{each(n, "DELETE FROM two USING TIMESTAMP 1 WHERE k = 0 AND a > -#", "; ")} APPLY BATCH'])
case('batch on an indexed table', 2_000, lambda n: ['CREATE INDEX ON t (s)', batch(n, update('s = s + {#}'))])
case('indexed set', 5_000, lambda n: ['CREATE INDEX ON t (s)', update(f's = {{{each(n, "#")}}}')])
case('batch on a table with a view', 1_000, lambda n: [
    'CREATE MATERIALIZED VIEW mv AS SELECT * FROM two WHERE k IS NOT NULL AND a IS NOT NULL AND b IS NOT NULL '
    'AND v IS NOT NULL PRIMARY KEY (v, k, a, b)', batch(n, 'INSERT INTO two (k, a, b, v) VALUES (0, #, 0, #)')])

# ---- numbers ----
case('comparing decimals', 20_000, lambda n: [bound(update('d = ?'), decimal(n, 0)),
                                              bound('SELECT k FROM t WHERE d > ? ALLOW FILTERING', decimal(n + 1, 2))])
case('decimal in a set', 20_000, lambda n: [bound(update('ds = ?'), collection([decimal(n, 0)]))])
case('parsing a varint', 6_000, lambda n: [update(f'i = {"7" * n}')])
case('printing a varint', 3_000, lambda n: [bound(update('i = ?'), b'\x17' * n), 'SELECT toJson(i), CAST(i AS text) FROM t'])
case('casting a decimal', 20_000,
     lambda n: [bound(update('d = ?'), decimal(n, n)), 'SELECT CAST(d AS int), CAST(d AS double), sum(d), avg(d) FROM t'])
case('arithmetic on decimals', 3_000, lambda n: [bound(update('d = ?'), decimal(n, 5)), 'SELECT d * d, d / 7.0, d % 7.0 FROM t'])
case('large exponents', 9_000, lambda n: [update(f'd = 1e{n}'), 'SELECT d + d * d, d / 7.0, d % 7.0, CAST(d AS varint) FROM t'])

# ---- schema ----
case('fields of a type', 3_000, lambda n: udt(n)[:1])
case('renamed fields', 3_000, lambda n: udt(n)[:1] + [f'ALTER TYPE u RENAME {each(n, "f# TO g#", " AND ")}'])
case('user type literal', 3_000, lambda n: udt(n) + [f'UPDATE us SET u = {{{each(n, "f#: #")}}} WHERE k = 0'])
case('user type in JSON', 3_000, lambda n: udt(n) + [f"""UPDATE us SET u = fromJson('{{{each(n, '"f#": #')}}}') WHERE k = 0"""])
case('many u.f = ...', 3_000, lambda n: udt(n) + [f'UPDATE us SET {each(n, "u.f# = #")} WHERE k = 0'])
case('many u.f selectors', 1_000,
     lambda n: udt(n) + ['UPDATE us SET u.f0 = 0 WHERE k = 0', f'SELECT {each(n, "u.f#")} FROM us'])
case('columns of a table', 3_000, lambda n: [table(n)])
case('added columns', 3_000, lambda n: [table(1), f'ALTER TABLE w ADD ({each(n, "d# int")})'])
case('dropped columns', 3_000, lambda n: [table(n), f'ALTER TABLE w DROP ({each(n, "c#")})'])
case('key columns', 100, lambda n: [f'CREATE TABLE w ({each(n, "c# int")}, PRIMARY KEY ({each(n, "c#")}))'])
case('INSERT into a wide table', 3_000, lambda n: [table(n), table_row(n)])
case('collections of a wide table', 3_000,
     lambda n: [table(n, 'set<int>'), f'UPDATE w SET {each(n, "c# = {#}")} WHERE k = 0'])
case('SELECT of a wide table', 3_000, lambda n: [table(n), table_row(n), f'SELECT {each(n, "c#")} FROM w'])
case('conditions on a wide table', 3_000,
     lambda n: [table(n), table_row(n), f'UPDATE w SET c0 = 1 WHERE k = 0 IF {each(n, "c# = -1", " AND ")}'])
case('DESCRIBE of a wide table', 3_000, lambda n: [table(n), 'DESCRIBE TABLE w'])
case('legacy schema of a wide table', 3_000, lambda n: [table(n, 'set<int>'), 'SELECT * FROM system.schema_columnfamilies'])
case('view of a wide table', 2_000, lambda n: [
    table(n), f'CREATE MATERIALIZED VIEW mv AS SELECT * FROM w WHERE k IS NOT NULL AND {each(n, "c0 IS NOT NULL", " AND ")} '
    'PRIMARY KEY (c0, k)'])
case('options map', 5_000, lambda n: [f"""ALTER TABLE t WITH extensions = {{{each(n, "'e#': 0x00")}}}"""])
case('data centers', 5_000, lambda n: [
    f"""CREATE KEYSPACE other WITH replication = {{'class': 'NetworkTopologyStrategy', {each(n, "'dc#': 1")}}}"""])
case('function arguments', 5_000, lambda n: [function('f', each(n, 'a# int'), 'int', 'return 1;')])

# ---- functions ----
case('calls of a long body', 300,
     lambda n: [function('f', 'a int', 'int', 'if (a > 0) return a; ' + 'a++; ' * n + 'return a;'),
                update('v = 1'), f'SELECT {each(n, "f(v)")} FROM t'])
case('nested calls of overloads', 3, lambda n: [
    *(function('f', f'a {kind}', kind, 'return a;') for kind in ('int', 'bigint', 'text')), update('v = 1'),
    f'SELECT {"f(" * n}v{")" * n} FROM t'])
case('new HashSet(list)', 20_000, lambda n: [
    function('f', 'l list<int>', 'int', 'return new HashSet<>(l).size();'), bound(update('v = f(?)'), integers(n))])
case('filling and emptying a map', 10_000, lambda n: [
    function('f', 'n int', 'int', 'Map<Integer, Integer> m = new HashMap<>(); for (int i = 0; i < n; i++) m.put(i, i); '
             'for (int i = 0; i < n; i++) m.remove(i); return m.size();'), update(f'v = f({n})')])


# ---- Thrift and CQL 2 ----

def types():
    return thrift_client.generated()[1]


def names(n):
    return [integer(i * 7919 % n) for i in range(n)]


def addition(name):
    return types().Mutation(column_or_supercolumn=types().ColumnOrSuperColumn(column=types().Column(name, b'', 1)))


def removal(start, finish, timestamp):
    predicate = types().SlicePredicate(slice_range=types().SliceRange(start, finish, False, 1))
    return types().Mutation(deletion=types().Deletion(timestamp=timestamp, predicate=predicate))


def mutate(family, mutations, key=b'k'):
    return lambda client: client.batch_mutate({key: {family: mutations}}, 1)


def set_element(i):
    return b''.join(struct.pack('>H', len(part)) + part + b'\0' for part in (integer(0), b's', integer(i)))


def cf_def(n, name='cf'):
    return types().CfDef('ks', name, comparator_type='UTF8Type',
                         column_metadata=[types().ColumnDef(f'c{i}'.encode(), 'BytesType') for i in range(n)])


def add_family(n):
    return lambda client: client.system_add_column_family(cf_def(n))


def cql2(text):
    return [lambda client: client.set_cql_version('2.0.0'), lambda client: client.execute_cql_query(text.encode(), 2)]


case('batch_mutate of columns', 5_000, lambda n: [mutate('wide', [addition(name) for name in names(n)])])
case('batch_mutate of rows', 3_000,
     lambda n: [lambda client: client.batch_mutate({key: {'wide': [addition(b'c')]} for key in names(n)}, 1)])
case('batch_mutate on one CQL row', 2_000, lambda n: [mutate('t', [addition(set_element(i)) for i in range(n)], integer(0))])
case('batch_mutate of ranges', 1_000, lambda n: [
    mutate('wide', [removal(name, name, 9) for name in names(n)] + [removal(name, b'', 1) for name in names(n)])])
case('column_names predicate', 3_000, lambda n: [
    mutate('wide', [addition(name) for name in names(n)]),
    lambda client: client.get_slice(b'k', types().ColumnParent('wide'), types().SlicePredicate(column_names=names(n)), 1)])
case('multiget_slice keys', 3_000, lambda n: [
    lambda client: client.multiget_slice(names(n), types().ColumnParent('wide'), types().SlicePredicate(column_names=[b'c']), 1)])
case('get_multi_slice of declared columns', 1_000, lambda n: [add_family(n), lambda client: client.get_multi_slice(
    types().MultiSliceRequest(b'k', types().ColumnParent('cf'), [types().ColumnSlice(b'c', b'd')] * n, False, 1, 1))])
case('column_metadata', 3_000, lambda n: [add_family(n)])
case('updated column_metadata', 1_000, lambda n: [add_family(n), lambda client: client.system_update_column_family(cf_def(2 * n))])
case('cf_defs', 100, lambda n: [lambda client: client.system_add_keyspace(types().KsDef(
    'other', 'SimpleStrategy', {'replication_factor': '1'}, cf_defs=[types().CfDef('other', f'cf{i}') for i in range(n)]))])
case('CQL 2 assignments', 5_000, lambda n: [add_family(0), *cql2(f"UPDATE cf SET {each(n, 'c# = 00')} WHERE KEY = 00")])
case('CQL 2 batch', 3_000, lambda n: [
    add_family(0), *cql2(f"BEGIN BATCH {each(n, 'UPDATE cf SET c# = 00 WHERE KEY = 00', '; ')} APPLY BATCH")])
case('CQL 2 columns', 3_000, lambda n: [add_family(0), *cql2(f"UPDATE cf SET {each(n, 'c# = 00')} WHERE KEY = 00"),
                                        *cql2(f"SELECT {each(n, 'c#')} FROM cf WHERE KEY = 00")])
case('CQL 2 column family', 2_000,
     lambda n: cql2(f"CREATE COLUMNFAMILY cf (KEY blob PRIMARY KEY, {each(n, 'c# text')})"))


class Client:
    """Runs steps in a keyspace of SCHEMA."""

    def __init__(self, node, timeout_s=120):
        self.node, self.timeout_s = node, timeout_s
        self.connection = wire.Connection(node, timeout_s=timeout_s)
        self.thrift = None
        self.connection.ask('DROP KEYSPACE IF EXISTS ks')
        for statement in SCHEMA:
            self.connection.ask(statement)

    def run(self, step):
        """The text of the error, or None."""
        if callable(step):
            self.thrift = self.thrift or thrift_client.connect(self.node, 'ks', timeout_s=self.timeout_s)
            try:
                step(self.thrift)
            except types().InvalidRequestException as refused:
                return refused.why
            return None
        self.connection.send(wire.query(step) if isinstance(step, str) else step)
        opcode, _, body = self.connection.answer()
        return body[6:6 + struct.unpack_from('>H', body, 4)[0]].decode() if opcode == wire.ERROR else None

    def close(self):
        self.connection.close()
        if self.thrift:
            self.thrift.close()
