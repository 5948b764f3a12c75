"""Syntax in the schemas that ScyllaDB and DSE print: it acts, is accepted with a warning, or is refused with a reason."""
import uuid

import pytest

import driver

from cassandra import InvalidRequest
from cassandra.protocol import SyntaxException

FUNCTION = "FUNCTION {}(a int, b int) CALLED ON NULL INPUT RETURNS int {} LANGUAGE java AS 'return a + b;'"


@pytest.fixture(scope='module')
def session(node):
    with driver.connected(node, schema_metadata_enabled=False) as s:
        driver.keyspace_of(s, 'foreign_syntax')
        s.execute('CREATE TABLE t (k int PRIMARY KEY, v int)')
        s.execute('INSERT INTO t (k, v) VALUES (1, 2)')
        s.execute('CREATE ' + FUNCTION.format('plus', ''))
        yield s


@pytest.mark.parametrize('statement, warning, check', [
    ('CREATE SERVICE_LEVEL IF NOT EXISTS reports WITH SHARES = 100', 'Service levels have no effect', None),
    ("CREATE SERVICE LEVEL \"A\" WITH TIMEOUT = 500ms AND WORKLOAD_TYPE = 'interactive'", 'Service levels', None),
    ('ALTER SERVICE LEVEL reports WITH timeout = null', 'Service levels', None),
    ("ATTACH SERVICE LEVEL reports TO 'app'", 'Service levels', None),
    ('DETACH SERVICE_LEVEL FROM app', 'Service levels', None),
    ('DROP SERVICE LEVEL IF EXISTS reports', 'Service levels', None),
    ('CREATE SERVICE LEVEL reports WITH unknown = 1', 'Set an authenticator', None),
    ('LIST ALL SERVICE LEVELS', 'Set an authenticator', None),
    ("CREATE TABLE person (k int PRIMARY KEY) WITH comment = 'x' AND VERTEX LABEL \"Person\"", 'no graph', 'SELECT k FROM person'),
    ('CREATE TABLE place (k int PRIMARY KEY) WITH VERTEX LABEL AND gc_grace_seconds = 1', 'no graph', 'SELECT k FROM place'),
    ('CREATE TABLE visits (a int, b int, c int, d int, PRIMARY KEY (a, b, c, d)) WITH CLUSTERING ORDER BY (b ASC, c ASC, d ASC) '
     'AND EDGE LABEL visits FROM "Person"(a) TO place((b, c), d)', 'no graph', 'SELECT d FROM visits'),
    ('CREATE ' + FUNCTION.format('f', 'DETERMINISTIC MONOTONIC ON a'), 'DETERMINISTIC and MONOTONIC', 'SELECT f(k, v) FROM t'),
    ('CREATE ' + FUNCTION.format('g', 'MONOTONIC'), 'DETERMINISTIC and MONOTONIC', 'SELECT g(k, v) FROM t'),
    ('CREATE AGGREGATE a(int) SFUNC plus STYPE int INITCOND 0 DETERMINISTIC', 'DETERMINISTIC', 'SELECT a(v) FROM t'),
    ('CREATE AGGREGATE b(int) SFUNC plus STYPE int REDUCEFUNC plus INITCOND 0', 'REDUCEFUNC is ignored', 'SELECT b(v) FROM t'),
])
def test_accepted_with_a_warning(session, statement, warning, check):
    assert warning in session.execute(statement).response_future.warnings[0]
    if check:
        session.execute(check)


def test_each_warning_arrives_whole_and_once(session):
    def warnings(statement):
        return session.execute(statement).response_future.warnings

    reduce, traits = warnings('CREATE AGGREGATE c(int) SFUNC plus STYPE int REDUCEFUNC plus INITCOND 0 DETERMINISTIC')
    assert reduce.startswith('REDUCEFUNC') and traits.startswith('DETERMINISTIC')
    assert len(warnings('CREATE ' + FUNCTION.format('h', 'DETERMINISTIC MONOTONIC'))) == 1
    session.execute('CREATE TABLE many (k int PRIMARY KEY)')
    # A new transactional_mode runs the change twice.
    cdc, paxos, others = warnings(
        "ALTER TABLE many WITH transactional_mode = 'full' AND cdc = true AND paxos_grace_seconds = 5 AND memtable = {'a': 'b'} "
        "AND compaction = {'class': 'UnifiedCompactionStrategy', 'flush_size_override': '1MiB'}")
    assert cdc.endswith("{'enabled': true})") and paxos.startswith('paxos_grace_seconds')
    assert others == 'memtable has no effect in Ilion, flush_size_override has no effect in Ilion'
    provider = '%s' * 200
    text, = warnings(f"SECURITY LABEL FOR \"{provider}\" ON TABLE many IS 'x'")
    assert text.endswith(f"'{provider}' will not be loaded or invoked.")


def test_a_tuple_as_initial_state_before_deterministic(session):
    session.execute('CREATE FUNCTION keep(a tuple<int, int>, b int) CALLED ON NULL INPUT RETURNS tuple<int, int> '
                    "LANGUAGE java AS 'return a;'")
    session.execute('CREATE AGGREGATE pair(int) SFUNC keep STYPE tuple<int, int> INITCOND (3, 4) DETERMINISTIC')
    assert session.execute('SELECT pair(v) FROM t').one()[0] == (3, 4)


def test_options_of_a_view_without_with(session):
    view_id = uuid.uuid4()
    session.execute('CREATE MATERIALIZED VIEW w AS SELECT v, k FROM t WHERE v IS NOT null AND k IS NOT null PRIMARY KEY (v, k) '
                    f"AND ID = {view_id} AND CLUSTERING ORDER BY (k DESC) AND comment = 'x'")
    text = session.execute('DESCRIBE MATERIALIZED VIEW w WITH INTERNALS').one().create_statement
    assert str(view_id) in text and '(k DESC)' in text and "comment = 'x'" in text


@pytest.mark.parametrize('statement, reason', [
    ('RESTRICT ROWS ON t USING v', 'no row-level access control'),
    ('UNRESTRICT SELECT ON t FROM app', 'no negative permissions'),
    ('CREATE SEARCH INDEX IF NOT EXISTS ON t WITH COLUMNS v {docValues: true}', 'DSE Search indexes are not supported'),
    ('CREATE TABLE x (k int PRIMARY KEY, ends timestamp TTL)', 'TTL column is not supported'),
    ('ALTER TABLE t ADD ends timestamp TTL', 'TTL column is not supported'),
])
def test_refused_with_a_reason(session, statement, reason):
    with pytest.raises(InvalidRequest, match=reason):
        session.execute(statement)


@pytest.mark.parametrize('statement', [
    'CREATE SERVICE LEVEL', 'ATTACH SERVICE LEVEL a', 'CREATE TABLE x (k int PRIMARY KEY) WITH EDGE LABEL e',
    "CREATE TABLE x (k int PRIMARY KEY) AND comment = ''", 'CREATE ' + FUNCTION.format('x', 'PURE')])
def test_malformed(session, statement):
    with pytest.raises(SyntaxException):
        session.execute(statement)


@pytest.mark.parametrize('statement, advice', [
    ('PRUNE MATERIALIZED VIEW w', 'nodetool repair'), ('SELECT * FROM t USING SERVICE LEVEL a', 'Attach the level to a role'),
    ("UPDATE t SET v = 1 WHERE k = 1 IF v LIKE 'a%'", 'not supported in IF'),
    ('CREATE KEYSPACE foreign_syntax', 'K_WITH')])
def test_a_syntax_error_gives_advice(session, statement, advice):
    with pytest.raises(SyntaxException, match=advice):
        session.execute(statement)


def test_a_keyspace_without_options(session):
    session.execute('CREATE KEYSPACE IF NOT EXISTS foreign_syntax;')
    with pytest.raises(Exception, match='replication'):
        session.execute('CREATE KEYSPACE IF NOT EXISTS not_there')
