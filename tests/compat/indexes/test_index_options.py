"""The options of SAI and SASI indexes, several conditions at once, and indexes that an earlier release built.

    tests/compat/indexes/test_index_options.py PROGRAM

writes stored/indexes.tar.xz with the iliond of release 0264207.
"""
import pathlib
import re
import runpy
import sys
import time

if __name__ == '__main__':  # conftest.py puts the helpers on the path
    runpy.run_path(pathlib.Path(__file__).resolve().parents[1] / 'conftest.py')

import pytest

import stored_data
from conftest import Node, require_program
from driver import connected, keyspace_of
from nodetool_runs import ok

from cassandra import InvalidRequest  # noqa: E402
from cassandra.protocol import ConfigurationException  # noqa: E402
from cassandra.query import SimpleStatement  # noqa: E402

SASI = 'org.apache.cassandra.index.sasi.SASIIndex'
STANDARD, WHOLE, DELIMITER = ({'analyzer_class': f'org.apache.cassandra.index.sasi.analyzer.{name}Analyzer'}
                              for name in ('Standard', 'NonTokenizing', 'Delimiter'))
STEMS = {**STANDARD, 'tokenization_enable_stemming': 'true', 'tokenization_normalize_lowercase': 'true'}
NO_CASE = {'case_sensitive': 'false'}
STORED = pathlib.Path(__file__).parents[1] / 'stored' / 'indexes.tar.xz'
LONG = 'x' * 2000

# By column: class, options, the values of rows 0, 1, ..., and the rows that conditions find.
CASES = {
    'folded': ('sai', NO_CASE, ['Köln', 'KÖLN', 'Koln', 'ΟΔΟΣ', 'Straße', LONG + 'Ä'], {
        "= 'KÖLN'": [0, 1], "= 'köln'": [0, 1], "= 'οδος'": [3], "= 'STRASSE'": [], f"= '{LONG}ä'": [5], "LIKE 'kÖ%'": [0, 1]}),
    'composed': ('sai', {'normalize': 'true'}, ['caf\u00e9', 'cafe\u0301', 'cafe', 'Caf\u00e9'], {
        "= 'caf\u00e9'": [0, 1], "= 'cafe\u0301'": [0, 1], "= 'cafe'": [2], "> 'cafe\u0301'": [0]}),
    'plain': ('sai', {'ascii': 'true'}, ['café', 'cafe\u0301', 'Cafe', 'Łódź Straße', 'й', 'и', 'ﬁ'], {
        "= 'cafe'": [0], "= 'càfè'": [0], "= 'cafe\u0301'": [1], "= 'Lodz Strasse'": [3], "= 'и'": [5], "= 'fi'": [6]}),
    'every': ('sai', {**NO_CASE, 'ascii': 'true', 'normalize': 'true'}, ['CAFÉ', 'cafe\u0301', 'caff', ''], {
        "= 'Cafe'": [0, 1], "= ''": [3]}),
    'exact': ('sai', {'case_sensitive': 'true'}, ['Köln', 'köln', LONG], {"= 'Köln'": [0], f"= '{LONG}'": [2], "> 'l'": [2]}),
    'whole': (SASI, {**WHOLE, **NO_CASE}, ['Émile Zola', 'émile'], {
        "LIKE 'ÉMI%'": [0, 1], "= 'ÉMILE'": [1], "LIKE '%ZOLA'": [0], "LIKE 'zola'": []}),
    'upper': (SASI, {**WHOLE, 'normalize_uppercase': 'true'}, ['Straße', 'Strand'], {"= 'STRASSE'": [0], "LIKE 'stra%'": [0, 1]}),
    'words': (SASI, STANDARD, ["it's 3.14 foo_bar x-y", 'Über—Köln', '東京都', 'dogs'], {
        "LIKE 'it''s'": [0], "LIKE 'it'": [], "LIKE '3.14'": [0], "LIKE 'foo'": [], "LIKE 'y'": [0], "LIKE 'KÖLN'": [1],
        "LIKE '京'": [2], "LIKE 'dog'": [], "LIKE ','": [], "LIKE '%'": [0, 1, 2, 3]}),
    'cased': (SASI, {'analyzed': 'true'}, ['The Dogs', 'the dogs'], {"LIKE 'Dogs'": [0], "= 'the dogs'": [1], "= 'dogs'": []}),
    'stems': (SASI, {**STEMS, 'tokenization_locale': 'en', 'tokenization_skip_stop_words': 'true'},
              ['The Dogs are running', 'a dog runs', 'distributed systems', 'the', 'theory'], {
        "LIKE 'dog'": [0, 1], "LIKE 'running dogs'": [0, 1], "LIKE 'the dog'": [0, 1], "LIKE 'the'": [], "LIKE 'the%'": [4],
        "LIKE 'distributing'": [2], "LIKE 'dog systems'": [], "LIKE 'do ru%'": [0, 1]}),
    'german': (SASI, {**STEMS, 'tokenization_locale': 'de'}, ['Die Häuser', 'Hase'], {"LIKE 'haus'": [0]}),
    'commas': (SASI, DELIMITER, ['red,green, blue', 'green', ',,', ''], {
        "LIKE 'green'": [0, 1], "LIKE 'blue'": [], "LIKE ' blue'": [0], "LIKE 'green,red'": [0], "LIKE 'gre%'": [0, 1],
        "= 'green'": [1], "= ''": [3], ">= 'h'": [0]}),
    'blocks': (SASI, {**DELIMITER, 'delimiter': '░'}, ['a,b░c', 'a░b'], {"LIKE 'a'": [1], "LIKE 'c'": [0]}),
}


def index(session, target, using='sai', options=None):
    """Returns the warnings."""
    options = f'WITH OPTIONS = {options}' if options else ''
    result = session.execute(f"CREATE CUSTOM INDEX ON t ({target}) USING '{using}' {options}")
    return result.response_future.warnings or []


def found(session, where):
    return sorted(row.k for row in session.execute(SimpleStatement(f'SELECT k FROM t WHERE {where}', fetch_size=2)))


def await_builds(session, n=len(CASES) + 1):
    while len(list(session.execute("""SELECT * FROM system."IndexInfo" WHERE table_name = 'options'"""))) < n:
        time.sleep(0.05)


def write_cases(session):
    keyspace_of(session, 'options')
    session.execute(f'CREATE TABLE t (k int PRIMARY KEY, one int, {", ".join(f"{c} text" for c in CASES)})')
    session.execute('CREATE INDEX ON t (one)')
    for column, (using, options, values, _) in CASES.items():
        assert not index(session, column, using, options)
        for k, value in enumerate(values):
            session.execute(f'INSERT INTO t (k, one, {column}) VALUES (%s, 1, %s)', (k, value))


def check_cases(session):
    for column, (*_, conditions) in CASES.items():
        for condition, rows in conditions.items():
            assert found(session, f'{column} {condition}') == rows, (column, condition)
            assert found(session, f'one = 1 AND {column} {condition} ALLOW FILTERING') == rows, (column, condition)
            assert found(session, f'k = 0 AND {column} {condition}') == [0] * (0 in rows), (column, condition)


@pytest.fixture(scope='module')
def session(node):
    with connected(node, schema_metadata_enabled=False) as s:
        yield s


def test_options_act_in_every_place(session):
    write_cases(session)
    await_builds(session)
    check_cases(session)
    assert found(session, "folded IN ('kÖln', 'οδος') ALLOW FILTERING") == [0, 1, 3]
    assert found(session, "folded = 'KÖLN' AND every = 'cafe' AND composed = 'caf\u00e9'") == [0, 1]
    assert found(session, "stems LIKE 'dogs' AND whole LIKE '%ola' ALLOW FILTERING") == [0]
    assert not session.execute("UPDATE t SET one = 2 WHERE k = 0 IF folded = 'KÖLN'").was_applied
    with pytest.raises(InvalidRequest, match='more than 128 terms'):
        found(session, f"words LIKE '{'a ' * 129}'")


def test_indexes_of_an_earlier_release_are_rebuilt_once():
    node = Node(require_program())
    try:
        stored_data.unpack(STORED, node)
        for _ in range(2):
            with connected(node.start(), 'options') as session:
                check_cases(session)
                await_builds(session)
                check_cases(session)
            assert node.stop() == 0
            log = pathlib.Path(node.output).read_text()
            assert sorted(re.findall(r'Rebuilding index t_(\w+)_idx', log)) == sorted([*CASES, 'one'])
    finally:
        node.remove()


def test_a_range_with_options_scans_every_row(session):
    keyspace_of(session, 'options')
    session.execute('CREATE TABLE t (p int, k int, s text static, v text, PRIMARY KEY (p, k))')
    for target in 's', 'v':
        index(session, target, options={'ascii': 'true'})
    for k in range(150):
        session.execute(f"INSERT INTO t (p, k, s, v) VALUES ({k // 2}, {k}, '{'ab'[k % 20 < 2]}', '{'ab'[k % 20 == 1]}')")
    assert found(session, "v > 'a'") == list(range(1, 150, 20))
    assert found(session, "s > 'a'") == [k for k in range(150) if k % 20 < 2]


def test_a_search_is_composed_before_its_case_is_folded(session):
    """Only the lower case of J has a composed form with a caron, and only the upper case of I one with a dot."""
    keyspace_of(session, 'options')
    session.execute('CREATE TABLE t (k int PRIMARY KEY, v text)')
    index(session, 'v', options={**NO_CASE, 'normalize': 'true'})
    for k, value in enumerate(['J\u030c', 'I\u0307zmir']):
        session.execute('INSERT INTO t (k, v) VALUES (%s, %s)', (k, value))
        assert found(session, f"v = '{value}'") == found(session, f"v LIKE '{value}%'") == [k]


def test_members_of_collections(session):
    keyspace_of(session, 'options')
    session.execute('CREATE TABLE t (k int PRIMARY KEY, e set<text>, l list<text>, m map<text, text>, n map<int, text>)')
    for target in 'e', 'l', 'KEYS(m)', 'VALUES(m)', 'ENTRIES(m)', 'ENTRIES(n)':
        index(session, target, options={**NO_CASE, 'ascii': 'true'})
    session.execute("INSERT INTO t (k, e, l, m, n) VALUES (1, {'Rosé'}, ['Rosé'], {'Clé': 'Rosé'}, {65: 'Rosé'})")
    session.execute("UPDATE t USING TTL 1 SET e = e + {'ROSE'} WHERE k = 1")
    while len(session.execute('SELECT e FROM t').one().e) > 1:
        time.sleep(0.1)
    conditions = ["e CONTAINS 'rOse'", "l CONTAINS 'rOse'", "m CONTAINS 'rOse'", "m CONTAINS KEY 'CLE'", "m['CLE'] = 'rOse'",
                  "n[65] = 'rOse'"]
    for where in *conditions, ' AND '.join(conditions), ' AND '.join(reversed(conditions)):
        assert found(session, where) == [1], where
    assert found(session, "n[97] = 'rose'") == found(session, "e CONTAINS 'rose' AND e CONTAINS 'red'") == []


def test_a_clustering_column(session):
    keyspace_of(session, 'options')
    session.execute('CREATE TABLE t (k int, c text, PRIMARY KEY (k, c))')
    assert 'primary key' in index(session, 'c', SASI, {**WHOLE, **NO_CASE})[0]
    session.execute("INSERT INTO t (k, c) VALUES (1, 'Köln')")
    assert found(session, "c = 'KÖLN'") == found(session, "k = 1 AND c LIKE 'kÖ%'") == [1]
    assert found(session, "k = 1 AND c = 'KÖLN'") == []
    with pytest.raises(InvalidRequest, match='materialized view cannot have LIKE'):
        session.execute("CREATE MATERIALIZED VIEW v AS SELECT * FROM t WHERE k IS NOT NULL AND c LIKE 'K%' PRIMARY KEY (c, k)")


def test_conditions_with_sai_need_no_allow_filtering(session):
    keyspace_of(session, 'options')
    session.execute('CREATE TABLE t (k int, j int, c int, d int, s int static, v int, w int, m map<text, int>, legacy int, '
                    'sasi int, none int, PRIMARY KEY ((k, j), c, d))')
    for target in 'j', 'c', 'd', 's', 'v', 'w', 'ENTRIES(m)':
        index(session, target)
    index(session, 'sasi', SASI)
    session.execute('CREATE INDEX ON t (legacy)')
    for k in range(3):
        session.execute(f"INSERT INTO t (k, j, c, d, s, v, w, m) VALUES ({k}, {k}, {k}, {k}, 1, 1, {k}, {{'a': 1, 'b': {k}}})")
    for where in ('v = 1 AND w = 1', 'w > 0 AND v >= 1 AND w < 2', 's = 1 AND w = 1', 'j = 1 AND v = 1', 'j > 0 AND j < 2',
                  'j > 0 AND d < 2', 'c = 1 AND d = 1 AND v = 1', "m['a'] = 1 AND m['b'] = 1",
                  "m['b'] = 1 AND m CONTAINS KEY 'a' AND m NOT CONTAINS 2",
                  'k = 1 AND j = 1 AND d = 1 AND v = 1', 'k = 1 AND j = 1 AND c = 1 AND d = 1 AND v = 1 AND w = 1 AND s = 1',
                  'v = 1 AND w = 1 AND d IN (1, 2)',
                  'token(k, j) >= token(1, 1) AND v = 1 AND w = 1', 'c < 2 AND (c, d) > (0, 0) ALLOW FILTERING'):
        assert found(session, where) == [1], where
    for other in 'legacy = 1', 'sasi = 1', 'none = 1', 'k = 1', 'k > 1', 'm CONTAINS 1':
        with pytest.raises(InvalidRequest, match='ALLOW FILTERING'):
            found(session, f'v = 1 AND w = 1 AND {other}')


def test_the_most_selective_index_is_read(session):
    keyspace_of(session, 'options')
    session.execute('CREATE TABLE t (k int PRIMARY KEY, most int, half int, own int, m map<text, int>)')
    for target in 'most', 'half', 'own', 'ENTRIES(m)':
        index(session, target)
    for first in range(0, 600, 50):
        session.execute('BEGIN UNLOGGED BATCH ' + ''.join(
            f"INSERT INTO t (k, most, half, own, m) VALUES ({k}, 1, {k % 2}, {k}, {{'a': 1, 'b': {k}}});"
            for k in range(first, first + 50)) + 'APPLY BATCH')
    await_builds(session, 4)
    for where, name, rows in (
            ('most = 1 AND half = 1 AND own = 7', 'own', [7]),
            ('most = 1 AND half = 1', 'half', range(1, 600, 2)),
            ('half = 1 AND most = 1', 'half', range(1, 600, 2)),
            ('half = 0 AND own > 200 AND own < 205', 'own', [202, 204]),
            ('own > 200 AND half = 0', 'half', range(202, 600, 2)),
            ("half = 1 AND m['a'] = 1 AND m['b'] = 9", 'm', [9]),
            ('k = 7 AND most = 1 AND own > 3', None, [7]),
            ('k = 7 AND own > 3 AND own < 7', None, [])):
        result = session.execute(f'SELECT k FROM t WHERE {where}', trace=True)
        events = [event.description for event in result.get_query_trace(60).events if 'Scanning with' in event.description]
        assert events == [f'Scanning with t_{name}_idx.'] * bool(name), where
        assert sorted(row.k for row in result) == list(rows), where


def test_bad_and_idle_options(session):
    keyspace_of(session, 'options')
    session.execute('CREATE TABLE t (k int, c text, v text, n int, l list<text>, PRIMARY KEY (k, c))')
    for target, using, options, error, message in (
            ('v', 'sai', {'query_analyzer': 'x'}, ConfigurationException,
             'Properties specified [query_analyzer] are not understood by StorageAttachedIndex'),
            ('v', 'sai', {'case_sensitive': 'maybe'}, InvalidRequest, "Illegal value for boolean option 'case_sensitive': maybe"),
            ('n', 'sai', NO_CASE, InvalidRequest, 'CQL type int cannot be analyzed.'),
            ('c', 'sai', NO_CASE, InvalidRequest, "not supported on primary key columns, but found {'case_sensitive': 'false'}"),
            ('v', 'sai', {'similarity_function': 'cosine'}, InvalidRequest, 'CQL type text cannot have vector options'),
            ('v', SASI, {'mode': 'nope'}, ConfigurationException, 'Incorrect index mode: nope'),
            ('v', SASI, {'mode': 'SPARSE'}, ConfigurationException, 'only supported on non-literal columns'),
            ('v', SASI, {'analyzer_class': 'nope'}, ConfigurationException, 'Invalid analyzer class option specified [nope]'),
            ('n', SASI, STANDARD, ConfigurationException, 'StandardAnalyzer does not support type int'),
            ('v', SASI, {**DELIMITER, 'delimiter': 'ab'}, ConfigurationException, 'single character'),
            ('v', SASI, {**NO_CASE, 'normalize_lowercase': 'true'}, ConfigurationException, 'cannot be specified together')):
        with pytest.raises(error, match=re.escape(message)):
            index(session, target, using, options)
    for target, using, options, idle in (
            ('v', SASI, {'nope': 'x'}, 'nope'), ('v', 'sai', {'mode': 'CONTAINS'}, 'mode'), ('n', SASI, NO_CASE, 'case_sensitive'),
            ('v', SASI, {**STEMS, 'tokenization_locale': 'xx'}, 'tokenization_enable_stemming'),
            ('v', SASI, {**STANDARD, 'tokenization_locale': 'de', 'tokenization_skip_stop_words': 'true'},
             'tokenization_skip_stop_words'),
            ('v', SASI, {**WHOLE, 'delimiter': ';'}, 'delimiter'), ('l', SASI, DELIMITER, 'analyzer_class')):
        assert index(session, target, using, options) == [f'The index options [{idle}] have no effect on this index.']
        session.execute(f'DROP INDEX t_{target}_idx')
    assert index(session, 'v', SASI, {'é' * 300: ''})[0].endswith('é')
    index(session, 'n')
    with pytest.raises(InvalidRequest, match='more than one storage-attached index on the same column: n'):
        index(session, 'n', options={'mode': 'PREFIX'})


def test_if_not_exists_ignores_no_options_in_silence(session):
    def create(rest):
        return session.execute('CREATE INDEX IF NOT EXISTS second ON t (v) ' + rest).response_future.warnings

    keyspace_of(session, 'options')
    session.execute('CREATE TABLE t (k int PRIMARY KEY, v text)')
    session.execute("CREATE INDEX first ON t (v) USING 'sai'")
    assert not create("USING 'StorageAttachedIndex'")
    with pytest.raises(InvalidRequest, match='more than one storage-attached index'):
        create("USING 'sai' WITH OPTIONS = {'case_sensitive': 'false'}")
    assert 'already has the index first' in create(f"USING '{SASI}'")[0]


def test_classes_and_targets(session):
    keyspace_of(session, 'options')
    session.execute('CREATE TABLE t (k int PRIMARY KEY, a int, b int, c int, v text)')
    for text, error, message in (
            ("INDEX ON t (a) USING 'nope'", ConfigurationException, "Unable to find custom indexer class 'nope'"),
            ("CUSTOM INDEX ON t (a) USING 'legacy_local_table'", ConfigurationException, 'Unable to find custom indexer class'),
            ("INDEX ON t (a) USING 'legacy_local_table' WITH OPTIONS = {'a': 'b'}", InvalidRequest, 'for a non-CUSTOM index'),
            ("INDEX ON t (a, b) USING 'legacy_local_table'", InvalidRequest, 'Only CUSTOM indexes support multiple columns'),
            ("INDEX ON t (b, a) USING 'sai'", InvalidRequest, 'cannot be created over multiple columns: b, a'),
            ("INDEX ON t (a, a) USING 'sai'", InvalidRequest, "Duplicate column 'a' in index target list"),
            ("INDEX ON t (a, nope) USING 'sai'", InvalidRequest, 'Undefined column name nope')):
        with pytest.raises(error, match=re.escape(message)):
            session.execute('CREATE ' + text)
    session.execute("CREATE INDEX a ON t (a) USING 'Legacy_local_table'")
    session.execute("CREATE INDEX b ON t (b) USING 'SAI'")
    session.execute("CREATE INDEX c ON t (c) USING 'storageattachedindex'")
    session.execute("CREATE INDEX v ON t (v) USING 'sai' WITH OPTIONS = {'case_sensitive': 'false', 'ascii': 'true'}")
    rows = session.execute("SELECT kind, options FROM system_schema.indexes WHERE keyspace_name = 'options'")
    assert [(row.kind, dict(row.options)) for row in rows] == [
        ('COMPOSITES', {'target': 'a'}), ('CUSTOM', {'class_name': 'SAI', 'target': 'b'}),
        ('CUSTOM', {'class_name': 'StorageAttachedIndex', 'target': 'c'}),
        ('CUSTOM', {'class_name': 'sai', 'target': 'v', 'ascii': 'true', **NO_CASE})]
    assert [session.execute(f'DESCRIBE INDEX {name}').one().create_statement for name in 'av'] == [
        'CREATE INDEX a ON options.t (a);',
        "CREATE CUSTOM INDEX v ON options.t (v) USING 'sai' WITH OPTIONS = {'ascii': 'true', 'case_sensitive': 'false'};"]
    session.execute('INSERT INTO t (k, a, b, c) VALUES (1, 1, 1, 1)')
    assert found(session, 'a = 1') == found(session, 'b > 0 AND c > 0') == [1]


def store(program):
    node = Node(pathlib.Path(program).resolve())
    try:
        with connected(node.start()) as session:
            write_cases(session)
            await_builds(session)
        ok(node, 'flush')
        assert node.stop() == 0
        stored_data.pack(node, STORED)
    finally:
        node.remove()


if __name__ == '__main__':
    store(sys.argv[1])
