"""IS NULL and IS NOT NULL in SELECT."""
import pytest

from driver import connected, keyspace_of

from cassandra import InvalidRequest  # noqa: E402
from cassandra.query import SimpleStatement  # noqa: E402

STATIC_ONLY = (2, None)


@pytest.fixture(scope='module')
def session(node):
    with connected(node, schema_metadata_enabled=False) as s:
        keyspace_of(s, 'null_filters')
        s.execute('CREATE TYPE pair (a int, b int)')
        s.execute('CREATE TABLE t (p int, c int, d int, v text, e set<int>, f frozen<list<int>>, u pair, x vector<float, 2>, '
                  's int static, PRIMARY KEY (p, c, d))')
        s.execute("CREATE INDEX ON t (x) USING 'sai'")
        s.execute("INSERT INTO t (p, c, d, v, e, f, u, x) VALUES (1, 1, 0, '', {1}, [], {b: 1}, [1, 1])")
        s.execute("INSERT INTO t (p, c, d, v, e) VALUES (1, 2, 0, 'gone', {1})")
        s.execute('UPDATE t SET v = null, e = e - {1} WHERE p = 1 AND c = 2 AND d = 0')
        s.execute('UPDATE t SET s = 1 WHERE p = 2')
        yield s


def found(session, where):
    return {tuple(row) for row in session.execute(SimpleStatement(f'SELECT p, c FROM t WHERE {where}', fetch_size=1))}


@pytest.mark.parametrize('column', 'vefux')
def test_an_empty_value_is_not_null(session, column):
    assert found(session, f'{column} IS NOT NULL ALLOW FILTERING') == {(1, 1)}
    assert found(session, f'{column} IS NULL ALLOW FILTERING') == {(1, 2), STATIC_ONLY}


@pytest.mark.parametrize('where, rows', [
    ('p IS NOT NULL', {(1, 1), (1, 2), STATIC_ONLY}), ('p IS NULL ALLOW FILTERING', set()),
    ('p IN (1, 2) AND c IS NULL AND d IS NULL', {STATIC_ONLY}), ('p IN (1, 2) AND c IS NOT NULL', {(1, 1), (1, 2)}),
    ('p = 1 AND p IS NOT NULL AND c = 2 AND d IS NOT NULL', {(1, 2)}), ('s IS NULL ALLOW FILTERING', {(1, 1), (1, 2)}),
    ("v IS NOT NULL AND v = '' AND e CONTAINS 1 AND e IS NOT NULL ALLOW FILTERING", {(1, 1)}),
    ("v IS NULL AND s IS NULL OR v = '' ALLOW FILTERING", {(1, 1), (1, 2)})])
def test_keys_and_static_rows(session, where, rows):
    assert found(session, where) == rows


@pytest.mark.parametrize('statement, message', [
    ('SELECT * FROM t WHERE p = 1 AND v IS NULL', 'ALLOW FILTERING'), ('SELECT * FROM t WHERE p IS NULL', 'ALLOW FILTERING'),
    ('SELECT * FROM t WHERE c IS NOT NULL', 'ALLOW FILTERING'), ('SELECT * FROM t WHERE p = 1 AND d IS NULL', '"d" cannot be'),
    ('DELETE FROM t WHERE p = 1 AND c IS NULL', 'Unsupported'), ('UPDATE t SET s = 2 WHERE p IS NOT NULL', 'Unsupported'),
    ('CREATE MATERIALIZED VIEW w AS SELECT p, c, d FROM t WHERE p IS NOT NULL AND c IS NULL AND d IS NOT NULL '
     'PRIMARY KEY (c, p, d)', 'cannot have c IS')])
def test_refusals(session, statement, message):
    with pytest.raises(InvalidRequest, match=message):
        session.execute(statement)
