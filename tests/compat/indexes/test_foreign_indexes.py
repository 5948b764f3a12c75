"""CREATE INDEX as ScyllaDB and DataStax Enterprise print it."""
import pytest

from driver import connected, keyspace_of

from cassandra import InvalidRequest
from cassandra.protocol import ConfigurationException, SyntaxException


@pytest.fixture(scope='module')
def session(node):
    with connected(node, schema_metadata_enabled=False) as s:
        keyspace_of(s, 'foreign_indexes')
        yield s


def warning(session, statement):
    return ' '.join(session.execute(statement).response_future.warnings or [])


def described(session, index):
    return session.execute(f'DESCRIBE INDEX {index}').one().create_statement


def test_local_indexes(session):
    session.execute('CREATE TABLE t (p int, "Q" int, c int, v int, w int, PRIMARY KEY ((p, "Q"), c))')
    for p, c, v in (1, 1, 5), (1, 2, 6), (2, 1, 5):
        session.execute(f'INSERT INTO t (p, "Q", c, v) VALUES ({p}, 0, {c}, {v})')
    local, plain = 'CREATE INDEX by_key ON foreign_indexes.t ((p, "Q"), v);', 'CREATE INDEX by_v ON foreign_indexes.t (v);'
    for first, second in (local, plain), (plain, local):
        assert warning(session, first) == ''
        assert 'answers the same queries' in warning(session, second)
        assert (described(session, 'by_key'), described(session, 'by_v')) == (local, plain)
        with pytest.raises(InvalidRequest, match='duplicate of existing index by_key'):
            session.execute('CREATE INDEX ON t ((p, "Q"), v)')
        session.execute('DROP INDEX by_v')
        assert [r.c for r in session.execute('SELECT c FROM t WHERE p = 1 AND "Q" = 0 AND v = 5')] == [1]
        assert len(list(session.execute('SELECT c FROM t WHERE v = 5'))) == 2
        session.execute('DROP INDEX by_key')
    for key in 'p', '"Q", p', 'p, "Q", c', 'p, nope':
        with pytest.raises(InvalidRequest, match='must contain full partition key only'):
            session.execute(f'CREATE INDEX ON t (({key}), v)')
    with pytest.raises(InvalidRequest, match='multiple columns'):
        session.execute('CREATE INDEX ON t ((p, "Q"), v, w)')


def test_classes_and_options(session):
    session.execute('CREATE TABLE o (k int PRIMARY KEY, a int, b int, n int, t text, e vector<float, 2>, f vector<float, 2>)')
    assert warning(session, 'CREATE INDEX ON o (a) WITH synchronous_updates = true') == ''
    assert 'no effect: [comment]' in warning(session, "CREATE INDEX ON o (b) WITH comment = 'x' AND synchronous_updates = true")
    assert '[bkd_postings_skip] have no effect' in warning(
        session, "CREATE CUSTOM INDEX ON o (n) USING 'StorageAttachedIndex' WITH OPTIONS = {'bkd_postings_skip': '3'}")
    assert '[maximum_node_connections] have no effect' in warning(
        session, "CREATE CUSTOM INDEX ON o (e) USING 'vector_index' "
                 "WITH OPTIONS = {'similarity_function': 'EUCLIDEAN', 'maximum_node_connections': '16'}")
    assert described(session, 'o_e_idx').endswith("'StorageAttachedIndex' WITH OPTIONS = {'similarity_function': 'EUCLIDEAN'};")
    for row in '1, [1, 1]', '2, [9, 8]':
        session.execute(f'INSERT INTO o (k, e) VALUES ({row})')
    assert session.execute('SELECT k FROM o ORDER BY e ANN OF [8, 8] LIMIT 1').one().k == 2
    for rest, error, message in (
            ("INDEX ON o (t) WITH nope = 1", SyntaxException, "Unknown property 'nope'"),
            ("CUSTOM INDEX ON o (t) USING 'vector_index'", InvalidRequest, 'needs a vector column'),
            ("CUSTOM INDEX ON o (f) USING 'vector_index' WITH OPTIONS = {'nope': '1'}", ConfigurationException, 'not understood'),
            ("CUSTOM INDEX ON o (t) USING 'sai' WITH OPTIONS = {'query_analyzer': 'standard'}", ConfigurationException,
             'query_analyzer'),
            ("CUSTOM INDEX ON o (t) USING 'com.datastax.bdp.search.solr.Cql3SolrSecondaryIndex'", ConfigurationException,
             'no DSE Search')):
        with pytest.raises(error, match=message):
            session.execute(f'CREATE {rest}')
