"""What DESCRIBE prints recreates the same schema and runs nothing else, whatever names and texts hold."""
import pathlib
import random
import re
import subprocess

import pytest

import thrift_client
from conftest import ROOT, TOOLS
from driver import connected, keyspace_of

CQLSH, CLI, NODETOOL = (TOOLS / name for name in ('cqlsh', 'cassandra-cli', 'nodetool'))
pytestmark = pytest.mark.skipif(not CQLSH.is_file(), reason='cqlsh is not built')

KEYWORDS = re.findall(r"'([a-z]+)'(?= \{ return TK_| \| ')", (ROOT / 'cql/parse/lexer.re').read_text())
TYPE_WORDS = 'int text uuid map tuple frozen varchar empty date time duration byte enum table schema'.split()
ATTACK = '; DROP TABLE canary.t; --'
PIECES = ["'", "''", '"', '$$', '$', '\\', '/*', '*/', '--', '//', ';', ')', '(', ',', '<', '>', '.', ' ', '\n', '\r',
          '\t', '\x1b[2J', '\xa0', '\u202e', 'é', '漢', '%s', 'A', 'P1D', '0x1', '1', 'keys(', ATTACK]
SOURCES = 'keyspaces tables columns types functions aggregates indexes views'.split()


def name(text):
    return '"' + text.replace('"', '""') + '"'


def literal(text):
    return "'" + text.replace("'", "''") + "'"


def cqlsh(node, *arguments, script=b''):
    done = subprocess.run([CQLSH, node.host, str(node.native_port), *arguments], input=script, capture_output=True,
                          timeout=120)
    assert (done.returncode, done.stderr) == (0, b''), script.decode()
    return done.stdout


@pytest.fixture(scope='module')
def session(node):
    with connected(node, schema_metadata_enabled=False, max_schema_agreement_wait=0) as s:
        keyspace_of(s, 'canary')
        s.execute('CREATE TABLE t (k int PRIMARY KEY)')
        yield s
        s.execute('DROP KEYSPACE canary')
        s.execute('DROP KEYSPACE IF EXISTS replay')


def stored(session, keyspace):
    """The rows of system_schema, without the ids that each CREATE draws, and an option whose default is spelt out."""
    return {table: [{k: v for k, v in row._asdict().items() if k not in ('id', 'base_table_id', 'memtable')}
                    for row in session.execute(f"SELECT * FROM system_schema.{table} WHERE keyspace_name = '{keyspace}'")]
            for table in SOURCES}


def check_replay(node, session):
    before = stored(session, 'replay')
    dump = cqlsh(node, '-e', 'DESCRIBE KEYSPACE replay')
    session.execute('DROP KEYSPACE replay')
    cqlsh(node, script=dump)
    assert stored(session, 'replay') == before
    session.execute('SELECT * FROM canary.t')


def hostile_schema(seed):
    draw, used = random.Random(seed), set()

    def text():
        return ''.join(draw.choices(PIECES, k=draw.randint(1, 4)))

    def fresh():
        while (word := draw.choice([text(), text(), draw.choice(KEYWORDS + TYPE_WORDS)])) in used:
            pass
        used.add(word)
        return name(word)

    udt, field, k, c, v, m, u, other, function, argument, aggregate = (fresh() for _ in range(11))
    table, view, index = (name(word) for word in draw.sample(KEYWORDS, 3))
    body = 'return b; // ' + re.sub('[\r\n]', '', text())
    state = f'tuple<text, frozen<{udt}>, map<text, int>>'
    return [
        f'CREATE TYPE {udt} ({field} text)',
        f'CREATE TABLE {table} ({k} text, {c} text, {v} int, {m} map<text, int>, {u} frozen<{udt}>, {other} text, '
        f'PRIMARY KEY ({k}, {c})) WITH CLUSTERING ORDER BY ({c} DESC) AND comment = {literal(text())} '
        f'AND bloom_filter_fp_chance = {draw.uniform(0.001, 1)}',
        f'CREATE INDEX {index} ON {table} ({draw.choice(["keys", "values", "entries"])}({m}))',
        f'CREATE INDEX ON {table} ({v})',
        f"CREATE CUSTOM INDEX ON {table} ({other}) USING 'sasi' WITH OPTIONS = {{{literal(text())}: {literal(text())}}}",
        f'CREATE MATERIALIZED VIEW {view} AS SELECT {v}, {k}, {c} FROM {table} WHERE {v} IS NOT NULL AND '
        f'{k} IN ({literal(text())}, {literal(text())}) AND {c} > {literal(text())} PRIMARY KEY ({v}, {k}, {c}) '
        f'WITH comment = {literal(text())}',
        f'ALTER TABLE {table} RENAME {c} TO {fresh()}',
        f'CREATE FUNCTION {function}(b {state}, {argument} frozen<{udt}>) CALLED ON NULL INPUT RETURNS {state} '
        f'LANGUAGE java AS {literal(body)}',
        f'CREATE AGGREGATE {aggregate}(frozen<{udt}>) SFUNC {function} STYPE {state} '
        f'INITCOND ({literal(text())}, {{{field}: {literal(text())}}}, {{{literal(text())}: - -1}})',
    ]


@pytest.mark.parametrize('seed', range(12))
def test_hostile_names_and_literals(node, session, seed):
    keyspace_of(session, 'replay')
    for statement in hostile_schema(seed):
        session.execute(statement)
    check_replay(node, session)


def test_every_keyword_as_a_name(node, session):
    keyspace_of(session, 'replay')
    words = [name(word) for word in sorted(set(KEYWORDS + TYPE_WORDS))]
    for word in words:
        session.execute(f'CREATE TYPE {word} ({word} int)')
    session.execute(f'CREATE TABLE t (k int PRIMARY KEY, {", ".join(f"{w} {w}" for w in words)})')
    assert '"int"' in [column['type'] for column in stored(session, 'replay')['columns']]
    check_replay(node, session)


def test_schema_has_every_keyspace_of_users(node, session):
    keyspace_of(session, 'system_of_ours')
    dump = cqlsh(node, '-e', 'DESCRIBE SCHEMA').decode()
    session.execute('DROP KEYSPACE system_of_ours')
    assert re.findall(r'CREATE KEYSPACE (system\w*)', dump) == ['system_of_ours']


def test_initial_condition_keeps_its_quote(session):
    keyspace_of(session, 'replay')
    session.execute('CREATE TABLE t (k text PRIMARY KEY)')
    session.execute("CREATE FUNCTION f(a text, b text) CALLED ON NULL INPUT RETURNS text LANGUAGE java AS 'return a;'")
    session.execute("CREATE AGGREGATE g(text) SFUNC f STYPE text INITCOND 'it''s'")
    assert session.execute('SELECT g(k) FROM t').one()[0] == "it's"


@pytest.mark.parametrize('option', ['target', 'class_name'])
def test_index_options_do_not_replace_the_target(session, option):
    keyspace_of(session, 'replay')
    session.execute('CREATE TABLE t (k int PRIMARY KEY, v text)')
    with pytest.raises(Exception, match=f'Cannot specify {option} as a CUSTOM option'):
        session.execute(f"CREATE CUSTOM INDEX ON t (v) USING 'sai' WITH OPTIONS = {{'{option}': 'v){ATTACK}'}}")


def test_schema_of_a_snapshot(node, session):
    keyspace_of(session, 'replay')
    for statement in hostile_schema(100)[:5]:
        session.execute(statement)
    before = stored(session, 'replay')
    subprocess.run([NODETOOL, '-h', node.host, '-p', str(node.admin_port), 'snapshot', '-t', 'hostile', 'replay'],
                   check=True, capture_output=True)
    script = max((p.read_bytes() for p in pathlib.Path(node.dir).glob('data/replay/*/snapshots/hostile/schema.cql')))
    keyspace_of(session, 'replay')
    cqlsh(node, script=script)
    assert stored(session, 'replay') == before


def test_definitions_made_over_thrift(node, session):
    _, t = thrift_client.generated()
    keyspace_of(session, 'replay')
    hostile = ''.join(PIECES)
    columns = [t.ColumnDef(word.encode(), 'UTF8Type', t.IndexType.KEYS) for word in ('select', 'a b', 'a.b', hostile)]
    with thrift_client.connected(node, 'replay') as client:
        client.system_add_column_family(
            t.CfDef('replay', 'cf', comparator_type='UTF8Type', comment=hostile, column_metadata=columns))
        before = client.describe_keyspace('replay').cf_defs[0]
        dump = cqlsh(node, '-e', 'DESCRIBE KEYSPACE replay')
        cli = [CLI, '-h', node.host, '-p', str(node.rpc_port)]
        script = subprocess.run(cli, input=b'show schema replay;', capture_output=True, check=True).stdout
        assert b'\x1b' not in script
        session.execute('DROP KEYSPACE replay')
        subprocess.run(cli, input=script[script.index(b'create keyspace'):], capture_output=True, check=True)
        after = client.describe_keyspace('replay').cf_defs[0]
    assert (after.comment, after.column_metadata) == (hostile, before.column_metadata)
    session.execute('DROP KEYSPACE replay')
    cqlsh(node, script=dump)
    assert len(stored(session, 'replay')['indexes']) == len(columns)
