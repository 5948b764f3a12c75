"""examples/spark-copy.py copies each value exactly, or stops before it writes. Spark comes from PyPI and Maven.

    SPARK_SOURCE  HOST:PORT of a Cassandra 5.0 to copy from; default: a second node
"""
import os
import re
import subprocess
import sys
import types

import pytest

import clients
import cql_session
from role_client import CONFIG, PASSWORD, RoleClient

SCRIPT = clients.HERE.parents[2] / 'examples' / 'spark-copy.py'
PYSPARK = 'pyspark==3.5.3'
JARS = 'com.datastax.spark:spark-cassandra-connector-assembly_2.12:3.5.1', 'com.github.jnr:jnr-posix:3.1.15'
SCHEMA = ['DROP KEYSPACE IF EXISTS spark',
          "CREATE KEYSPACE spark WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}", 'USE spark',
          'CREATE TYPE mixed (f float, t text, s frozen<set<int>>, d date)',
          'CREATE TYPE holder (n int, t tuple<int>, m frozen<mixed>, l frozen<list<int>>)',
          'CREATE TYPE wide (v varint, d decimal, p duration)']
MANY = '{' + ', '.join(map(str, range(-20, 20))) + '}'
MANY_PAIRS = '{' + ', '.join(f'{n}: {n}' for n in range(-20, 20)) + '}'
DAYS = ['0001-01-01', '0099-12-31', '1582-10-15', '1892-07-04', '1899-12-31', '1969-12-31', '2011-12-30', '9999-12-31']
FLOATS = ['NaN', 'Infinity', '-Infinity', '-0.0', '1e-45']
EXACT = {
    'ascii': ["''", 'blobAsAscii(0x007f)'], 'text': ["''", "' é\U0001f600\ufffd '", 'blobAsText(0x00)'], 'blob': ['0x', '0x00ff'],
    'boolean': ['true', 'false'], 'tinyint': ['-128'], 'smallint': ['-32768'], 'int': ['0', '-2147483648'],
    'bigint': ['9223372036854775807', '-9223372036854775808'],
    'float': FLOATS + ['blobAsFloat(0xffc00000)', 'blobAsFloat(0x7f800001)'],
    'double': FLOATS + ['blobAsDouble(0xfff8000000000000)', 'blobAsDouble(0x7ff0000000000001)'],
    'date': [f"'{day}'" for day in DAYS],
    'timestamp': [f"'{day} {time}+0000'" for day in DAYS for time in ('00:00:00.000', '23:59:59.999')],
    'time': ["'00:00:00'", "'23:59:59.999999999'"], 'inet': ["'0.0.0.0'", "'::'", "'::1.2.3.4'", "'fe80::1'"],
    'uuid': ['ffffffff-ffff-ffff-ffff-ffffffffffff'], 'timeuuid': ['00000000-0000-1000-8080-808080808080'],
    'set<int>': [MANY], 'set<text>': ["{'', 'a'}"], 'map<int, int>': [MANY_PAIRS], 'frozen<set<int>>': ['{}', MANY],
    'frozen<list<int>>': ['[]', '[2, 1, 2]'], 'frozen<map<int, int>>': ['{}', MANY_PAIRS],
    'frozen<list<double>>': ['[NaN, -0.0, 0.0]'], 'set<double>': ['{NaN, 0.0, 1, 2, 3}'],
    'map<float, float>': ['{NaN: NaN, 0.0: -0.0}'], 'set<blob>': ['{0x, 0x01}'],
    'map<date, timestamp>': ["{'2011-12-30': '1582-10-15+0000'}"], 'map<time, inet>': ["{'01:02:03.000000004': '::1'}"],
    'map<int, frozen<set<int>>>': [f'{{1: {MANY}, 2: {{}}}}'], 'set<frozen<map<int, int>>>': [f'{{{MANY_PAIRS}}}'],
    'tuple<int, text, frozen<list<int>>>': ['(null, null, [1])', "(0, '', [])"],
    'frozen<mixed>': [f"{{f: NaN, t: '', s: {MANY}, d: '2011-12-30'}}", '{s: {}}'], 'mixed': ['{s: {}}'],
    'frozen<holder>': ['{n: 1, t: (1), l: []}', '{t: (null), m: {s: {}}, l: []}'],
    'tuple<tuple<int>, frozen<mixed>>': ['((1), null)'],
    'frozen<wide>': [f'{{v: {10 ** 38 - 1}}}', '{v: -1}'], 'vector<float, 2>': ['[NaN, -0.0]'],
}
CHANGED = [
    *((kind, f'blobAs{kind}(0x)') for kind in 'bigint boolean double float inet int timestamp timeuuid uuid'.split()),
    *(('date', value) for value in ("'1582-10-10'", "'1582-10-14'", "'1500-03-10'", '0', '4294967295')),
    *(('timestamp', value) for value in ("'1582-10-10+0000'", "'1500-03-10+0000'", str(2 ** 63 - 1), str(-2 ** 63))),
    ('boolean', 'blobAsBoolean(0x02)'), ('inet', 'blobAsInet(0x00000000000000000000ffff01020304)'),
    ('set<date>', "{'1582-10-10'}"), ('map<int, float>', '{1: blobAsFloat(0x)}'), ('frozen<list<int>>', 'null'),
    ('set<frozen<list<int>>>', '{[blobAsInt(0x)]}'), ('set<double>', '{-0.0, 0.0}'), ('map<float, int>', '{-0.0: 1, 0.0: 2}'),
    ('mixed', '{f: 1}'),
    ('tuple<int, int>', '(1, blobAsInt(0x))'), ('mixed', '{f: blobAsFloat(0x), s: {}}'),
    ('set<frozen<mixed>>', "{{d: '1582-10-10', s: {}}}"),
    ('frozen<wide>', f'{{v: {10 ** 38}}}'), ('frozen<wide>', '{d: 1.5}'),
    ('frozen<wide>', '{d: 1e-30}'), ('frozen<wide>', '{p: 1ns}'),
]


@pytest.fixture(scope='module')
def submit():
    home = clients.CACHE / 'spark'
    if not (home / 'done').is_file():
        subprocess.run([sys.executable, '-m', 'pip', 'install', '-q', '--target', home, PYSPARK], check=True, timeout=1200)
        for jar in JARS:
            subprocess.run(['mvn', '-q', 'dependency:copy', '-DoutputDirectory=.', f'-Dartifact={jar}'], check=True, cwd=home)
        (home / 'done').touch()
    # That time zone has no 2011-12-30.
    env = dict(os.environ, SPARK_HOME=str(home / 'pyspark'), PYSPARK_PYTHON=sys.executable, SPARK_LOCAL_IP='127.0.0.1',
               TZ='Pacific/Apia')

    def run(source, target, *arguments):
        return subprocess.run([home / 'pyspark/bin/spark-submit', '--master', 'local[1]', '--conf', 'spark.ui.enabled=false',
                               '--driver-java-options', '-XX:TieredStopAtLevel=1', '--jars', ','.join(map(str, home.glob('*.jar'))),
                               SCRIPT, '--source', f'{source.host}:{source.native_port}',
                               '--target', f'{target.host}:{target.native_port}', *arguments],
                              env=env, capture_output=True, text=True, timeout=1200)
    return run


@pytest.fixture
def sides(node, make_node):
    """The source and the target, each with a session."""
    host, _, port = os.environ.get('SPARK_SOURCE', '').partition(':')
    source = types.SimpleNamespace(host=host, native_port=int(port)) if host else make_node()
    with cql_session.connect(source) as first, cql_session.connect(node) as second:
        source.session, node.session = first.connect(), second.connect()
        everywhere((source, node), *SCHEMA)
        yield source, node


def everywhere(sides, *statements):
    for side in sides:
        for statement in statements:
            side.session.execute(statement)


def without_stack(done):
    return re.sub(r'(?m)^\tat .*\n', '', done.stdout)[-3000:]


def stored(side, table, column):
    return {k: value for k, value in side.session.execute(f'SELECT k, (blob) {column} FROM {table}')}


def test_values_arrive_exactly(submit, sides):
    source, target = sides
    everywhere(sides, f"CREATE TABLE t (k int PRIMARY KEY, {', '.join(f'c{i} {kind}' for i, kind in enumerate(EXACT))})")
    for i, (kind, values) in enumerate(EXACT.items()):
        if re.match('frozen<(list|set|map)', kind):  # null would stop the job
            values = values + values[:1] * (len(EXACT['timestamp']) - len(values))
        for k, value in enumerate(values):
            source.session.execute(f'INSERT INTO t (k, c{i}) VALUES ({k}, {value})')
    done = submit(source, target, 'spark', 't')
    assert done.returncode == 0, without_stack(done)
    differences = {}
    for i, kind in enumerate(EXACT):
        was, now = (stored(side, 't', f'c{i}') for side in sides)
        differences.update({(kind, k): (was[k], now.get(k)) for k in was if was[k] != now.get(k)})
    assert not differences, '\n'.join(map(str, differences.items()))
    times = [sorted(side.session.execute('SELECT k, writetime(c0), writetime(c1) FROM t')) for side in sides]
    assert times[0] == times[1]


def test_values_that_spark_would_change_stop_the_job(submit, sides):
    source, target = sides
    columns = ', '.join(f'c{i} {kind}' for i, (kind, _) in enumerate(CHANGED))
    everywhere(sides, f'CREATE TABLE t (k date, "Odd ""name" int, p tuple<int, int>, fine int, {columns}, '
                      'PRIMARY KEY ((k, p), "Odd ""name"))')
    insert = 'INSERT INTO t (p, k, "Odd ""name", {}) VALUES ((1), {}, {}, {})'
    source.session.execute(insert.format('fine', "'1582-10-10'", 'blobAsInt(0x)', 1))
    for i, (_, value) in enumerate(CHANGED):
        source.session.execute(insert.format(f'c{i}', "'2000-01-01'", i, value))
    done = submit(source, target, 'spark', 't')
    output = done.stdout + done.stderr
    named = set(re.findall(r'^column (.*): Spark would change', output, re.M))
    assert (done.returncode, named) == (1, {'k', 'p', 'Odd "name', *(f'c{i}' for i in range(len(CHANGED)))}), without_stack(done)
    assert 'column k: Spark would change 0x7ffdd788 in the row with Odd "name = 0x, k = 0x7ffdd788' in output
    assert not list(target.session.execute('SELECT k FROM t'))


def test_masks_are_not_copied_as_values(submit, make_node, tmp_path):
    source = make_node(config=CONFIG + 'dynamic_data_masking_enabled: true\n')
    target = make_node()
    login = tmp_path / 'login'
    login.write_text(f'reader\n{PASSWORD}\n')
    with RoleClient(source, 'cassandra', 'cassandra') as admin, cql_session.connect(target) as cluster:
        session = cluster.connect()
        for side, mask in (admin, 'MASKED WITH DEFAULT'), (session, ''):
            side.execute(SCHEMA[1])
            side.execute(f'CREATE TABLE spark.t (k int PRIMARY KEY, v text {mask})')
        admin.create_login('reader')
        admin.execute('GRANT SELECT ON spark.t TO reader')
        admin.execute("INSERT INTO spark.t (k, v) VALUES (1, 'clear')")
        done = submit(source, target, '--source-login', login, 'spark', 't')
        assert done.returncode == 2 and 'grant UNMASK' in done.stdout + done.stderr, without_stack(done)
        admin.execute('GRANT UNMASK ON spark.t TO reader')
        done = submit(source, target, '--source-login', login, 'spark', 't')
        assert cql_session.rows(session.execute('SELECT v FROM spark.t')) == [('clear',)], without_stack(done)
