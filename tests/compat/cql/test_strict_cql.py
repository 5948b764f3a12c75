"""The setting strict_cql. Cassandra 5.0.9 accepts SCHEMA and ACCEPTED, and refuses each of EXTENSIONS."""
import pytest

from driver import connected, keyspace_of

from cassandra import InvalidRequest  # noqa: E402
from cassandra.protocol import ConfigurationException, SyntaxException  # noqa: E402

SCHEMA = ['CREATE TABLE t (p int, c int, v int, w text, x text, e set<int>, f frozen<map<int, int>>, n vector<float, 2>, '
          'PRIMARY KEY (p, c))', "CREATE INDEX ON t (v) USING 'sai'",
          'CREATE TABLE names (p int, c int, name text, PRIMARY KEY (p, c))', "CREATE INDEX ON names (name) USING 'sai'",
          "CREATE INDEX ON t (w) USING 'sai' WITH OPTIONS = {'case_sensitive': 'false'}"]
ACCEPTED = ['SELECT * FROM t WHERE (p = 1) AND ((c > 1))', 'SELECT * FROM t WHERE v IN (1, 2) ALLOW FILTERING',
            "SELECT * FROM t WHERE p = 1 AND v = 1 AND w = 'a'", 'SELECT * FROM t WHERE p IN (1, 2) AND c = 1',
            "SELECT * FROM names WHERE p = 1 AND name > 'a' ORDER BY c DESC ALLOW FILTERING",
            'UPDATE t SET v = 1 WHERE p = 1 AND c = 1 IF v != 2',
            "ALTER TABLE t WITH cdc = false AND caching = {'keys': 'ALL'} AND compression = {'class': 'ZstdCompressor'}"]
WHERE = ['v = 1 OR v = 2', '(p = 1 AND c = 1)', 'v IN (1, 2)', 'p IN (1, 2) AND v = 1', 'p = 1 AND v = 1 ORDER BY c DESC',
         "w : 'a'", 'p IS NOT NULL', 'p = 1 AND c IS NULL', 'p = 1 AND c BETWEEN 1 AND 2', 'p = 1 AND c != 1',
         'p = 1 AND c NOT IN (1)',
         'e NOT CONTAINS 1 ALLOW FILTERING', "w LIKE 'a%'", "x LIKE 'a%' ALLOW FILTERING", 'f[1] = 1 ALLOW FILTERING',
         'p = 1 BYPASS CACHE', 'p = 1 USING TIMEOUT 5s']
OPTIONS = ["per_partition_rate_limit = {'max_reads_per_second': 9}", "tombstone_gc = {'mode': 'timeout'}",
           "cdc = {'enabled': false}", "transactional_mode = 'off'", "nodesync = {'enabled': 'true'}", "TAGS = {'a': 'b'}",
           "caching = {'enabled': 'true'}",
           "compaction = {'class': 'IncrementalCompactionStrategy'}", "compression = {'class': 'ZstdDictionaryCompressor'}"]
EXTENSIONS = [*(f'SELECT * FROM t WHERE {where}' for where in WHERE), *(f'ALTER TABLE t WITH {option}' for option in OPTIONS),
              'DELETE FROM t WHERE p = 1 AND c != 1', 'BEGIN BATCH DELETE FROM t WHERE p = 1 AND c BETWEEN 1 AND 2; APPLY BATCH',
              "SELECT * FROM names WHERE name > 'a'",
              'CREATE TABLE u LIKE t', 'CREATE TABLE checked (k int PRIMARY KEY, v int CHECK v > 0)', "COMMENT ON TABLE t IS 'a'",
              "ALTER TABLE t ADD TAGS {'a': 'b'}", 'CREATE SERVICE LEVEL s', 'LIST SERVICE LEVELS',
              'CREATE INDEX ON t ((p), c)',
              'CREATE INDEX ON t (e) WITH synchronous_updates = true', "CREATE CUSTOM INDEX ON t (n) USING 'vector_index'",
              "CREATE INDEX ON t (x) USING 'sai' WITH OPTIONS = {'index_analyzer': 'standard'}",
              "CREATE KEYSPACE classless WITH replication = {'replication_factor': 1}",
              "CREATE KEYSPACE regional WITH replication = {'class': 'SingleRegionStrategy'}"]


def answer(session, statement):
    try:
        session.execute(statement)
    except (InvalidRequest, ConfigurationException, SyntaxException):
        return False
    return True


@pytest.mark.parametrize('is_strict', [False, True])
def test_only_the_extensions_are_refused(make_node, is_strict):
    with connected(make_node(config='strict_cql: true\n' if is_strict else '')) as session:
        keyspace_of(session, 'strict')
        for statement in SCHEMA + ACCEPTED:
            session.execute(statement)
        assert [statement for statement in EXTENSIONS if answer(session, statement) == is_strict] == []
