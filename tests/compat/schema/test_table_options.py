"""The table options of Cassandra 5.0, CREATE TABLE ... LIKE, and the version that a node reports."""
import json
import pathlib
import urllib.request

import pytest

import driver
import thrift_client
from cassandra import AlreadyExists, InvalidRequest
from cassandra.protocol import ConfigurationException, SyntaxException
from conftest import Node, require_program
from option_checks import described, refused, stored, warnings
from rings import PATIENCE_S, nodetool
from waiting import eventually

CONFIG = """\
auto_snapshot_ttl: 30d
incremental_backups: true
memtable:
  configurations:
    trie: {class_name: TrieMemtable}
"""
UNIFIED = 'org.apache.cassandra.db.compaction.UnifiedCompactionStrategy'
REPLICATION = "WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}"


@pytest.fixture(scope='module')
def node():
    n = Node(require_program(), config=CONFIG)
    try:
        yield n.start()
        assert n.stop() == 0, n.log()
    finally:
        n.remove()


@pytest.fixture(scope='module')
def connection(node):
    with driver.connected(node, schema_metadata_enabled=False) as s:
        yield s


@pytest.fixture
def session(connection, request):
    """Uses an empty keyspace with the test's name."""
    driver.keyspace_of(connection, request.node.originalname[5:50])
    return connection


def unified(**options):
    return f"compaction = { {'class': 'UnifiedCompactionStrategy', **options} }"


def table_figures(node, keyspace):
    url = f'http://{node.host}:{node.admin_port}/api/v1/tables?keyspace={keyspace}'
    with urllib.request.urlopen(url, timeout=PATIENCE_S) as answer:
        return json.load(answer)['keyspaces'][0]['tables'][0]


# ---- UnifiedCompactionStrategy ----

def test_unified_shows_only_what_was_given(session):
    given = {'scaling_parameters': 'T4, L10', 'target_sstable_size': '1.5 GB', 'min_sstable_size': '100MiB'}
    assert not warnings(session, f'CREATE TABLE t (k int PRIMARY KEY) WITH {unified(**given)}')
    assert stored(session, 't', 'compaction') == {'class': UNIFIED, **given}
    assert stored(session, 't', 'bloom_filter_fp_chance') == 0.01
    statement, = described(session, 't')
    session.execute('DROP TABLE t')
    session.execute(statement)
    assert not warnings(session, f"ALTER TABLE t WITH {unified(base_shard_count='8', sstable_growth='50%')}")
    assert warnings(session, f"ALTER TABLE t WITH {unified(flush_size_override='8MiB')}") == [
        'flush_size_override has no effect in Ilion']


def test_unified_takes_the_description_of_an_earlier_release(session):
    shown = {'class': UNIFIED, 'max_threshold': '32', 'min_threshold': '4', 'scaling_parameters': 'T8'}
    assert warnings(session, f'CREATE TABLE t (k int PRIMARY KEY) WITH compaction = {shown}') == [
        'max_threshold has no effect in Ilion, min_threshold has no effect in Ilion']
    assert stored(session, 't', 'compaction') == {'class': UNIFIED, 'scaling_parameters': 'T8'}


def test_unified_refuses_bad_options(session):
    for options, message in (
            ({'min_threshold': '4', 'max_threshold': '32'}, '[max_threshold, min_threshold] are not understood by Unified'),
            ({'bucket_low': '0.4'}, '[bucket_low] are not understood'),
            ({'scaling_parameters': 'T4,X4'}, 'Scaling parameter X4 must match N|L[0-9]+|T[0-9]+|[+-]?[0-9]+'),
            ({'scaling_parameters': ''}, 'Scaling parameter  must match'),
            ({'scaling_parameters': 'T99999999999'}, 'must match'),
            ({'scaling_parameters': 'L1'}, 'Fan factor cannot be lower than 2 in L1'),
            ({'target_sstable_size': '100'}, 'target_sstable_size 100 is not a valid size in bytes'),
            ({'target_sstable_size': '1e99GiB'}, 'is not a valid size in bytes'),
            ({'target_sstable_size': '100KiB'}, 'size must be at least 1.000MiB'),
            ({'min_sstable_size': '800MiB'}, 'should be less than 70% of the targetSSTableSize'),
            ({'base_shard_count': '0'}, 'base_shard_count should be positive: 0'),
            ({'sstable_growth': '2'}, 'sstable_growth 2 must be between 0 and 1'),
            ({'overlap_inclusion_method': 'x'}, 'Invalid overlap inclusion method x')):
        assert message in refused(session, f'CREATE TABLE t (k int PRIMARY KEY) WITH {unified(**options)}',
                                  ConfigurationException)


def test_unified_runs_as_the_nearest_strategy(node, session):
    session.execute('CREATE TABLE t (k int PRIMARY KEY)')
    for scaling, threshold in ('T8', 8), ('N', 2), ('L2', 2), ('+3', 5), ('L10, T40', 40), ('T4, L10', None), ('-3', None):
        session.execute(f'ALTER TABLE t WITH {unified(scaling_parameters=scaling)}')
        figures = table_figures(node, session.keyspace)
        leveled = any('level' in name for name in figures)
        assert (None if leveled else figures['min_threshold']) == threshold, scaling
    session.execute(f"ALTER TABLE t WITH {unified(scaling_parameters='T2')}")
    for k in range(2):  # size-tiered compaction would wait for four
        session.execute(f'INSERT INTO t (k) VALUES ({k})')
        nodetool(node, 'flush', session.keyspace)
    eventually(lambda: table_figures(node, session.keyspace)['sstables'] == 1)


def test_unified_survives_a_thrift_update(node, session):
    session.execute(f"CREATE TABLE t (key text PRIMARY KEY, v text) WITH COMPACT STORAGE AND {unified(scaling_parameters='T6')}"
                    ' AND allow_auto_snapshot = false')
    with thrift_client.connected(node, session.keyspace) as client:
        definition, = client.describe_keyspace(session.keyspace).cf_defs
        definition.comment = 'changed'
        client.system_update_column_family(definition)
    assert stored(session, 't', 'compaction') == {'class': UNIFIED, 'scaling_parameters': 'T6'}
    assert stored(session, 't', 'allow_auto_snapshot') is False


# ---- other options ----

def test_memtable_and_cdc(session):
    assert not warnings(session, "CREATE TABLE t (k int PRIMARY KEY) WITH memtable = 'default' AND cdc = false")
    assert stored(session, 't', 'memtable') is None
    assert warnings(session, "ALTER TABLE t WITH memtable = 'trie'") == ['memtable has no effect in Ilion']
    assert stored(session, 't', 'memtable') == 'trie'
    assert 'Memtable configuration "skiplist" not found.' in refused(session, "ALTER TABLE t WITH memtable = 'skiplist'",
                                                                     ConfigurationException)
    session.execute("ALTER TABLE t WITH memtable = 'default'")
    assert stored(session, 't', 'memtable') is None
    assert warnings(session, 'ALTER TABLE t WITH cdc = true') == [
        "cdc has no effect in Ilion as cdc = true (to capture changes, use cdc = {'enabled': true})"]


def test_allow_auto_snapshot(session):
    session.execute('CREATE TABLE never (k int PRIMARY KEY) WITH allow_auto_snapshot = false')
    session.execute('CREATE TABLE again LIKE never')
    session.execute('ALTER TABLE again WITH allow_auto_snapshot = true')
    assert 'allow_auto_snapshot = false' in described(session, 'never')[0]
    for table in 'never', 'again':
        for statement in 'TRUNCATE', 'DROP TABLE':
            session.execute(f'INSERT INTO {table} (k) VALUES (1)')
            session.execute(f'{statement} {table}')
    taken = [s for s in session.execute('SELECT * FROM system_views.snapshots') if s.keyspace_name == session.keyspace]
    assert sorted((s.name.split('-')[0], s.table_name) for s in taken) == [('dropped', 'again'), ('truncated', 'again')]
    for s in taken:
        assert round((s.expires_at - s.created_at).total_seconds() / 86400) == 30 and s.size_on_disk > 0


def test_incremental_backups(node, session):
    for table, on in ('kept', True), ('skipped', False):
        session.execute(f'CREATE TABLE {table} (k int PRIMARY KEY) WITH incremental_backups = {on}')
        session.execute(f'INSERT INTO {table} (k) VALUES (1)')
    nodetool(node, 'flush', session.keyspace)
    backups = pathlib.Path(node.dir, 'data', session.keyspace).glob('*/backups/*')
    assert {path.parents[1].name.split('-')[0] for path in backups} == {'kept'}
    assert stored(session, 'skipped', 'incremental_backups') is False


# ---- CREATE TABLE ... LIKE ----

def test_like_copies_the_definition(session):
    session.execute("CREATE TABLE source (k int, c int, s int STATIC, v text, gone int, m map<int, int>, PRIMARY KEY (k, c)) "
                    "WITH CLUSTERING ORDER BY (c DESC) AND comment = 'hi' AND bloom_filter_fp_chance = 0.2")
    session.execute('ALTER TABLE source DROP gone')
    session.execute('CREATE INDEX ON source (v)')
    session.execute('INSERT INTO source (k, c) VALUES (1, 1)')
    session.execute('CREATE TABLE copy LIKE source')
    assert described(session, 'copy') == [described(session, 'source')[0].replace('source', 'copy')]
    assert not list(session.execute('SELECT * FROM copy'))
    session.execute('ALTER TABLE copy ADD gone text')
    session.execute("CREATE TABLE other LIKE source WITH comment = 'own'")
    assert stored(session, 'other', 'comment') == 'own' and stored(session, 'other', 'bloom_filter_fp_chance') == 0.2
    session.execute('CREATE TABLE IF NOT EXISTS other LIKE source')
    refused(session, 'CREATE TABLE other LIKE source', AlreadyExists)


def test_like_keeps_compact_and_counter_tables(session):
    for i, definition in enumerate(('(k int PRIMARY KEY, n counter)', '(k int PRIMARY KEY, a text) WITH COMPACT STORAGE',
                                    '(k int, c int, PRIMARY KEY (k, c)) WITH COMPACT STORAGE')):
        session.execute(f'CREATE TABLE source{i} {definition}')
        session.execute(f'CREATE TABLE copy{i} LIKE source{i}')
        assert described(session, f'copy{i}') == [described(session, f'source{i}')[0].replace('source', 'copy')]
    assert 'counters' in refused(session, 'CREATE TABLE t LIKE source0 WITH default_time_to_live = 5')


def test_like_with_indexes(session):
    session.execute('CREATE TABLE t (k int PRIMARY KEY, v int, w text, x text, m map<int, int>)')
    for index in ('INDEX ON t (v)', 'INDEX ON t (keys(m))', 'INDEX ON t (values(m))',
                  "INDEX named ON t (w) USING 'sai' WITH OPTIONS = {'case_sensitive': 'false'}",
                  "CUSTOM INDEX old ON t (x) USING 'org.apache.cassandra.index.sasi.SASIIndex'"):
        session.execute(f'CREATE {index}')
    warning, = warnings(session, 'CREATE TABLE u LIKE t WITH gc_grace_seconds = 5 AND INDEXES')
    assert warning.endswith('These indexes were not copied: [old]')
    names = session.execute("SELECT index_name FROM system_schema.indexes WHERE keyspace_name = %s AND table_name = 'u'",
                            [session.keyspace])
    assert [row[0] for row in names] == ['named_1', 'u_m_idx', 'u_m_idx_1', 'u_v_idx']
    session.execute("INSERT INTO u (k, v, w, m) VALUES (1, 2, 'Word', {3: 4})")
    built = 'SELECT * FROM system."IndexInfo" WHERE table_name = %s'
    eventually(lambda: len(list(session.execute(built, [session.keyspace]))) == 9)
    for condition in 'v = 2', "w = 'WORD'", 'm CONTAINS KEY 3', 'm CONTAINS 4':
        assert [row.k for row in session.execute(f'SELECT k FROM u WHERE {condition}')] == [1]
        assert not list(session.execute(f'SELECT k FROM t WHERE {condition}'))


def test_like_in_another_keyspace(session):
    session.execute(f'CREATE KEYSPACE there {REPLICATION}')
    session.execute('CREATE TYPE part (a int)')
    session.execute('CREATE TYPE whole (p frozen<part>)')
    session.execute('CREATE TABLE t (k int PRIMARY KEY, l list<frozen<whole>>)')
    copy = 'CREATE TABLE there.t LIKE t'
    assert "UDTs part, whole do not exist in target keyspace 'there'." in refused(session, copy)
    session.execute('CREATE TYPE there.part (b int)')
    session.execute('CREATE TYPE there.whole (p frozen<part>)')
    assert "has same UDT name 'part'" in refused(session, copy)
    session.execute('ALTER TYPE there.part RENAME b TO a')
    session.execute(copy)
    session.execute(f'DROP KEYSPACE {session.keyspace}')
    session.execute('INSERT INTO there.t (k, l) VALUES (1, [{p: {a: 7}}])')
    assert session.execute('SELECT JSON l FROM there.t').one()[0] == '{"l": [{"p": {"a": 7}}]}'


def test_like_refusals(session):
    session.execute('CREATE TABLE t (k int, c int, PRIMARY KEY (k, c))')
    session.execute('CREATE MATERIALIZED VIEW v AS SELECT * FROM t WHERE k IS NOT NULL AND c IS NOT NULL PRIMARY KEY (c, k)')
    for statement, error, message in (
            ('IF NOT EXISTS t LIKE nope', InvalidRequest, f"Source Table '{session.keyspace}.nope' doesn't exist"),
            ('u LIKE nope.t', InvalidRequest, "Source Keyspace 'nope' doesn't exist"),
            ('nope.u LIKE t', InvalidRequest, "Target Keyspace 'nope' doesn't exist"),
            ('u LIKE v', InvalidRequest, 'Cannot use CREATE TABLE LIKE on a materialized view'),
            ('"a b" LIKE t', ConfigurationException, 'Table name must not be empty'),
            ('u LIKE t WITH id = 5a1c395e-b41f-11e5-9f22-ba0be0483c18', ConfigurationException, 'Cannot alter table id.'),
            ('u LIKE t WITH CLUSTERING ORDER BY (c DESC)', SyntaxException, ''),
            ('u LIKE t WITH nope', SyntaxException, '')):
        assert message in refused(session, f'CREATE TABLE {statement}', error)


def test_like_passes_the_guardrails(make_node):
    node = make_node()
    with driver.connected(node, schema_metadata_enabled=False) as session:
        driver.keyspace_of(session, 'ks')
        session.execute('CREATE TABLE wide (k int PRIMARY KEY, a int, b int)')
        session.execute("CREATE TABLE plain (k int PRIMARY KEY) WITH compression = {'enabled': false}")
        session.execute('CREATE TABLE indexed (k int PRIMARY KEY, a int)')
        session.execute('CREATE INDEX ON indexed (a)')
    node.properties += [f'-Dcassandra.settings.{setting}' for setting in (
        'columns_per_table_fail_threshold=2', 'uncompressed_tables_enabled=false', 'secondary_indexes_enabled=false')]
    with driver.connected(node.restart(), 'ks', schema_metadata_enabled=False) as session:
        for source in 'wide', 'plain', 'indexed WITH INDEXES':
            assert 'Guardrail' in refused(session, f'CREATE TABLE t LIKE {source}')
        session.execute("CREATE TABLE t LIKE plain WITH compression = {'class': 'LZ4Compressor'}")


# ---- versions ----

def test_versions(node):
    for asked in None, '3.4.6':  # cqlsh of Cassandra 4.1 asks for the second with --cqlversion
        with driver.connected(node, cql_version=asked, schema_metadata_enabled=False) as session:
            assert session.execute('SELECT release_version, cql_version FROM system.local').one() == ('5.0.9', '3.4.7')


def test_release_version_is_a_setting(make_node):
    assert nodetool(make_node(config='release_version: 4.1.3\n'), 'version') == 'ReleaseVersion: 4.1.3\n'
    with pytest.raises(RuntimeError, match="'5' is not a version"):
        make_node(config='release_version: 5\n')
