"""The type vector<T, n>. Encodings and error messages are those of Cassandra 5.0.9."""
import json
import pathlib
import struct
import subprocess
import time

import pytest

import console_client
import thrift_client
import wire
from conftest import Node, require_program

MARSHAL = 'org.apache.cassandra.db.marshal.'
INVALID = 0x2200


@pytest.fixture(scope='module')
def node():
    n = Node(require_program(), config='user_defined_functions_enabled: true\nmaterialized_views_enabled: true\n'
             'vector_dimensions_warn_threshold: 10000\n')
    try:
        console_client.create_keyspace(n.start(), 'v')
        run(n, 'CREATE TYPE point (x int, near vector<float, 2>)',
            'CREATE TABLE t (k int PRIMARY KEY, e vector<float, 3>, words vector<text, 2>, l list<vector<int, 1>>)',
            'INSERT INTO t (k, e) VALUES (1, [0.5, 0.5, 0])')
        yield n
        n.verify()
        assert n.stop() == 0, n.log()
    finally:
        n.remove()


def run(node, *statements):
    """The rows of the last statement, as the dashboard's console shows them."""
    return [console_client.run(node, s, keyspace='v') for s in statements][-1].get('rows')


def column(node, statement):
    return [row[0] for row in run(node, statement)]


def send(node, statement, *values, version=4):
    """The opcode and the body of the response to a statement with bound bytes."""
    with wire.Connection(node, startup=False) as c:
        c.send(wire.frame(wire.STARTUP, wire.HELLO, version=version) + wire.query('USE v', version=version))
        assert (c.answer()[0], c.answer()[0]) == (wire.READY, wire.RESULT)
        text = statement.encode()
        c.send(wire.frame(wire.QUERY, struct.pack('>I', len(text)) + text + struct.pack('>HBH', 1, 1, len(values)) +
                          b''.join(struct.pack('>i', len(v)) + v for v in values), version=version))
        return c.answer()[::2]


def error(node, statement, *values):
    opcode, body = send(node, statement, *values)
    assert opcode == wire.ERROR, body
    code, length = struct.unpack_from('>IH', body)
    return code, body[6:6 + length].decode()


def tool(node, name, *arguments, **options):
    return subprocess.run([node.path.parents[1] / 'tools' / name, *map(str, arguments)], capture_output=True, text=True,
                          timeout=120, stdin=subprocess.DEVNULL, **options)


def flush(node):
    assert tool(node, 'nodetool', '-h', node.host, '-p', node.admin_port, 'flush', 'v').returncode == 0


ENCODINGS = [
    ('vector<float, 3>', '[0.5, 0.5, 0.0]', '3f000000 3f000000 00000000'),
    ('vector<boolean, 2>', '[true, false]', '01 00'),
    ('vector<text, 2>', "['', 'bcd']", '00 03 626364'),
    ('vector<text, 1>', f"['{'a' * 200}']", '80c8' + '61' * 200),
    ('vector<smallint, 2>', '[1, 2]', '02 0001 02 0002'),
    ('vector<date, 2>', "['1970-01-01', '1970-01-02']", '04 80000000 04 80000001'),
    ('vector<duration, 1>', '[1mo]', '03 020000'),
    ('vector<list<int>, 2>', '[[], [2]]', '04 00000000 0c 00000001 00000004 00000002'),
    ('vector<point, 1>', '[{x: 1, near: null}]', '0c 00000004 00000001 ffffffff'),
    ('vector<vector<int, 2>, 2>', '[[1, 2], [3, 4]]', '00000001 00000002 00000003 00000004'),
    ('vector<vector<tinyint, 1>, 2>', '[[1], [2]]', '02 01 01 02 01 02'),
    ('frozen<tuple<vector<list<int>, 1>>>', '([[]])', '00000005 04 00000000'),
    ('map<vector<int, 1>, vector<text, 1>>', "{[7]: ['a']}", '00000001 00000004 00000007 00000002 01 61'),
]


@pytest.mark.parametrize('n', range(len(ENCODINGS)))
def test_literals_bound_values_and_json_agree(node, n):
    name, literal, encoded = ENCODINGS[n]
    value = bytes.fromhex(encoded)
    run(node, f'CREATE TABLE e{n} (k int PRIMARY KEY, v {name})', f'INSERT INTO e{n} (k, v) VALUES (1, {literal})')
    assert send(node, f'INSERT INTO e{n} (k, v) VALUES (2, ?)', value)[0] == wire.RESULT
    as_json, = column(node, f'SELECT toJson(v) FROM e{n} WHERE k = 1')
    assert send(node, f'INSERT INTO e{n} JSON ?', f'{{"k": 3, "v": {as_json}}}'.encode())[0] == wire.RESULT
    assert send(node, f'SELECT v FROM e{n}')[1].endswith((struct.pack('>i', len(value)) + value) * 3)
    assert column(node, f'SELECT v FROM e{n} WHERE k = 2') == [literal]
    assert column(node, f"SELECT type FROM system_schema.columns WHERE keyspace_name = 'v' AND table_name = 'e{n}'"
                  " AND column_name = 'v'") == [name]
    assert f'v {name}\n' in run(node, f'DESCRIBE TABLE e{n}')[0][-1]


@pytest.mark.parametrize('version', [3, 4])
def test_metadata_has_the_class_name(node, version):
    name = f'{MARSHAL}VectorType({MARSHAL}FloatType , 3)'.encode()
    assert struct.pack('>HH', 0, len(name)) + name in send(node, 'SELECT e FROM t', version=version)[1]


def test_other_spellings(node):
    run(node, 'CREATE TYPE vector (a int)', f"CREATE TABLE vector (vector vector, a frozen<VECTOR<FLOAT,2>> PRIMARY KEY,"
        f" b '{MARSHAL}VectorType(FloatType,2)')")
    assert column(node, "SELECT type FROM system_schema.columns WHERE keyspace_name = 'v' AND table_name = 'vector'") == [
        'vector<float, 2>', 'vector<float, 2>', 'vector']
    assert run(node, 'SELECT (vector<int, 2>)[k, 5] FROM t WHERE k = 1') == [['[1, 5]']]


REFUSED = [
    ('ALTER TABLE t ADD z vector<float, 0>', 'vectors may only have positive dimensions; given 0'),
    ('ALTER TABLE t ADD z vector<counter, 1>', 'Counters are not allowed inside vectors: vector<counter, 1>'),
    ('UPDATE t SET e = [1, 2]', 'Invalid vector literal for e of type vector<float, 3>; expected 3 elements, but given 2'),
    ('UPDATE t SET e = [1, null, 3]', 'null is not supported inside vectors'),
    ('UPDATE t SET e = [1, blobAsFloat(0x), 3]', 'null is not supported inside vectors'),
    ("UPDATE t SET e = ['a', 'b', 'c']", "Invalid vector literal for e: value 'a' is not of type float"),
    ('UPDATE t SET e = {1, 2, 3}', 'Invalid set literal for e of type vector<float, 3>'),
    ("UPDATE t SET e = 'twelve bytes'", 'Invalid STRING constant (twelve bytes) for "e" of type vector<float, 3>'),
    ('UPDATE t SET l = [[1, 2]]', 'Invalid list literal for l: value [1, 2] is not of type vector<int, 1>'),
    ('UPDATE t SET e[0] = 1', 'Invalid operation (e[0] = 1) for non collection column e'),
    ('UPDATE t SET e = e + [1]', 'Invalid operation (e = e + [1]) for non counter column e'),
    ('DELETE e[0] FROM t WHERE k = 2', 'Invalid deletion operation for non collection column e'),
    ('SELECT e[0] FROM t', 'Invalid element selection: e is of type vector<float, 3> is not a collection'),
    ('''INSERT INTO t JSON '{"k": 2, "e": [0,1]}' ''',
     'Error decoding JSON value for e: List had incorrect size: expected 3 but given 2; [0, 1]'),
    ('''INSERT INTO t JSON '{"k": 2, "e": [0, null, 1]}' ''', 'Error decoding JSON value for e: Invalid null element in list'),
    ('UPDATE t SET e = ?', 'Invalid empty vector value', b''),
    ('UPDATE t SET e = ?', 'Not enough bytes to read a vector<float, 3>', bytes(11)),
    ('UPDATE t SET e = ?', 'Unexpected 4 extraneous bytes after vector<float, 3> value', bytes(16)),
    ('UPDATE t SET e = [1, ?, 3]', 'null is not supported inside vectors', b''),
    ('UPDATE t SET words = ?', 'Not enough bytes to read a vector<text, 2>', b'\1a' + b'\xff' * 9),
    ('UPDATE t SET words = ?', 'Unexpected 1 extraneous bytes after vector<text, 2> value', b'\1a\0\0'),
    ('UPDATE t SET words = ?', "String didn't validate.", b'\1a\1\xff'),
    ('UPDATE t SET l = ?', 'Invalid empty vector value', struct.pack('>ii', 1, 0)),
]


def test_refusals(node):
    for statement, message, *values in REFUSED:
        assert error(node, statement + ' WHERE k = 2' * statement.startswith('UPDATE'), *values) == (INVALID, message)


def test_huge_dimensions(node):
    """The element of `wraps` has 2 ** 32 bytes, and that of `deep` 2 ** 64."""
    answer = console_client.run(
        node, 'CREATE TABLE v.huge (k int PRIMARY KEY, sets vector<set<int>, 2147483647>,'
        ' wraps vector<vector<int, 1073741824>, 1>, deep vector<vector<vector<uuid, 1073741824>, 1073741824>, 1>)')
    assert 'Column sets has a vector of 2147483647 dimensions, this exceeds the warning threshold of 10000.' in str(answer)
    for name in 'sets', 'wraps', 'deep':
        assert error(node, f'UPDATE huge SET {name} = ? WHERE k = 1', b'\0')[1].startswith('Not enough bytes to read')
    assert 'from 1 to 2147483647' in error(node, 'ALTER TABLE huge ADD z vector<int, 4294967297>')[1]


def test_class_name_must_fit_the_metadata(node):
    run(node, f'CREATE TYPE wide ({", ".join(f"f{i} int" for i in range(500))})', 'CREATE TYPE holder (w frozen<wide>)',
        'CREATE TABLE wide (k int PRIMARY KEY, v vector<holder, 1>)')
    assert b'Int32Type))) , 1)' in send(node, 'SELECT v FROM wide')[1]
    for statement in 'ALTER TYPE holder ADD more frozen<wide>', 'ALTER TABLE wide ADD w vector<tuple<wide, wide>, 1>':
        assert 'would have too many fields' in error(node, statement)[1]


def test_guardrails(make_node):
    node = make_node(config='vector_dimensions_fail_threshold: 2\n')
    console_client.create_keyspace(node, 'v')
    run(node, 'CREATE TYPE u (a vector<int, 2>)', 'CREATE TABLE t (k int PRIMARY KEY)')
    for statement, what in ('ALTER TYPE u ADD b vector<int, 3>', 'Field b'), ('ALTER TABLE t ADD c list<vector<u, 3>>', 'Column c'):
        assert error(node, statement)[1] == (f'Guardrail vector_dimensions violated: {what} has a vector of 3 dimensions,'
                                             ' this exceeds the failure threshold of 2.')
    node = make_node(config='vector_type_enabled: false\n')
    console_client.create_keyspace(node, 'v')
    assert 'usage of the vector type is not allowed' in error(node, 'CREATE TABLE s (k vector<int, 1> PRIMARY KEY)')[1]


def test_keys_views_indexes_and_conditions(node):
    ordered = ['[1.0, 0.0]', '[0.5, 2.0]', '[0.5, -2.0]', '[-1.0, 9.0]']
    run(node, 'CREATE TABLE keyed (k vector<text, 1>, c vector<float, 2>, s vector<int, 1> static, PRIMARY KEY (k, c))'
        ' WITH CLUSTERING ORDER BY (c DESC)', *(f"INSERT INTO keyed (k, c, s) VALUES (['a'], {c}, [1])" for c in sorted(ordered)),
        'CREATE TABLE base (k int PRIMARY KEY, v vector<text, 1>)', 'CREATE INDEX ON base (v)',
        'CREATE MATERIALIZED VIEW by_v AS SELECT * FROM base WHERE k IS NOT NULL AND v IS NOT NULL PRIMARY KEY (k, v)',
        "INSERT INTO base (k, v) VALUES (1, ['b'])", "INSERT INTO base (k, v) VALUES (2, ['aa'])")
    for _ in 'memtable', 'SSTable':
        assert column(node, "SELECT c FROM keyed WHERE k = ['a']") == ordered
        assert run(node, "SELECT c, s FROM keyed WHERE k IN (['a'], ['b']) AND c > [0.5, -2] AND c < [1, 0]") == [
            [ordered[1], '[1]']]
        assert column(node, "SELECT k FROM base WHERE v > ['ab'] ALLOW FILTERING") == ['1']
        flush(node)
    assert run(node, "UPDATE base SET v = ['c'] WHERE k = 1 IF v = ['aa']") == [['false', "['b']"]]
    assert run(node, "UPDATE base SET v = ['c'] WHERE k = 1 IF v > ['aa']") == [['true']]
    assert eventually(node, "SELECT k FROM base WHERE v = ['c']") == [['1']]
    assert eventually(node, "SELECT k FROM by_v WHERE k = 1 AND v = ['c']") == [['1']]


def eventually(node, statement):
    """The first rows of an index or a view that may still be being built."""
    deadline = time.monotonic() + 120
    while not (rows := console_client.attempt(node, statement, keyspace='v').json.get('rows')):
        assert time.monotonic() < deadline
        time.sleep(0.05)
    return rows


def test_dropped_columns_and_grown_types(node):
    run(node, 'CREATE TYPE grows (a int)', 'CREATE TABLE altered (k int PRIMARY KEY, i vector<int, 2>, u vector<grows, 1>)',
        'INSERT INTO altered (k, i, u) VALUES (1, [1, 2], [{a: 1}])', 'ALTER TYPE grows ADD b text')
    assert column(node, 'SELECT u FROM altered') == ['[{a: 1, b: null}]']
    assert error(node, 'DROP TYPE grows')[0] == INVALID
    run(node, 'ALTER TABLE altered DROP (i, u)')
    for other in 'vector<int, 3>', 'vector<float, 2>', 'vector<varint, 2>', 'frozen<list<int>>':
        assert 'incompatible' in error(node, f'ALTER TABLE altered ADD i {other}')[1]
    assert run(node, 'ALTER TABLE altered ADD (i vector<int, 2>, u vector<grows, 1>)', 'SELECT i, u FROM altered') == [[None, None]]


def test_similarity_functions(node):
    scores = run(node, 'SELECT similarity_cosine(e, [1, 0, 0]), similarity_dot_product([1, 0, 0], e),'
                 ' similarity_euclidean(e, [1, 0, 0]), similarity_cosine(e, null) FROM t WHERE k = 1')
    assert scores == [['0.8535534', '0.75', '0.6666667', None]]
    assert error(node, 'SELECT similarity_cosine(e, ?) FROM t', struct.pack('>3f', 0, -0.0, 0)) == (
        INVALID, "Function system.similarity_cosine doesn't support all-zero vectors.")


def test_user_defined_functions_see_lists(node):
    run(node, 'CREATE FUNCTION head (v vector<float, 3>, n int) RETURNS NULL ON NULL INPUT RETURNS vector<float, 2> LANGUAGE java'
        " AS 'List<Float> r = new ArrayList<>(); for (int i = 0; i < n; i++) r.add(2 * v.get(i)); return r;'")
    assert run(node, 'SELECT head(e, 2), head([1, 2, 3], 2) FROM t WHERE k = 1') == [['[1.0, 1.0]', '[2.0, 4.0]']]
    assert 'A list of 3 elements is not a vector<float, 2>' in error(node, 'SELECT head(e, 3) FROM t')[1]


def test_cql_over_thrift(node):
    _, t = thrift_client.generated()
    value = struct.pack('>3f', 0.5, 0.5, 0)
    with thrift_client.connected(node, 'v') as c:
        prepared = c.prepare_cql3_query(b'SELECT e FROM t WHERE e = ? ALLOW FILTERING', t.Compression.NONE)
        assert prepared.variable_types == [f'{MARSHAL}VectorType({MARSHAL}FloatType , 3)']
        result = c.execute_prepared_cql3_query(prepared.itemId, [value], t.ConsistencyLevel.ONE)
        assert [row.columns[0].value for row in result.rows] == [value]


def test_cqlsh_and_sstable_tools(node, tmp_path):
    def cqlsh(text):
        return tool(node, 'cqlsh', node.host, node.native_port, '-k', 'v', '-e', text, cwd=tmp_path, env={'HOME': tmp_path})

    run(node, 'CREATE TABLE copied (k vector<int, 1> PRIMARY KEY, e vector<float, 2>, w list<vector<text, 2>>)',
        "INSERT INTO copied (k, e, w) VALUES ([1], [0.123456789, -1e-20], [['a, b]', '']])")
    before = run(node, 'SELECT * FROM copied')
    assert "[1] | [0.123457, -1e-20] | [['a, b]', '']]" in cqlsh('SELECT * FROM copied').stdout
    assert cqlsh("COPY copied TO 'rows.csv'; TRUNCATE copied; COPY copied FROM 'rows.csv'").returncode == 0
    assert run(node, 'SELECT * FROM copied') == before
    (tmp_path / 'short.csv').write_text('[2],[1],\n')
    assert '1 values for a vector of 2' in cqlsh("COPY copied FROM 'short.csv'").stderr
    flush(node)
    file, = pathlib.Path(node.dir).glob('data/v/copied-*/*-Data.*')
    dump = tool(node, 'sstabledump', file)
    assert dump.returncode == 0, dump.stderr
    assert json.loads(dump.stdout)[0]['rows'][0]['cells'][0]['value'] == [0.12345679, -1e-20]
