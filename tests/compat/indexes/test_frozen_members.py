"""SAI on the values, keys and entries of frozen collections."""
import random

import pytest

from driver import connected, keyspace_of
from nodetool_runs import ok
from waiting import eventually

from cassandra import InvalidRequest
from cassandra.query import SimpleStatement

COLUMNS = '''(p int, pm frozen<map<int, int>>, c frozen<list<int>>, l frozen<list<int>>, m frozen<map<int, int>>,
             s frozen<set<int>> static, PRIMARY KEY ((p, pm), c)) WITH CLUSTERING ORDER BY (c DESC)'''
TARGETS = ['l', 'FULL(l)', 'VALUES(m)', 'KEYS(m)', 'ENTRIES(m)', 'VALUES(s)', 'VALUES(c)', 'KEYS(pm)', 'ENTRIES(pm)']
# Each condition, and the same for a row in Python.
CONDITIONS = {
    'l CONTAINS 1': lambda r: 1 in (r.l or ()),
    'l = [1]': lambda r: r.l == [1],
    'l CONTAINS 0 AND l CONTAINS 2': lambda r: {0, 2} <= set(r.l or ()),
    'm CONTAINS 1': lambda r: 1 in (r.m or {}).values(),
    'm CONTAINS KEY 1': lambda r: 1 in (r.m or {}),
    'm[1] = 2': lambda r: (r.m or {}).get(1) == 2,
    's CONTAINS 1': lambda r: 1 in (r.s or ()),
    'c CONTAINS 1': lambda r: 1 in (r.c or ()),
    'pm CONTAINS KEY 0': lambda r: 0 in r.pm,
    'pm[1] = 2': lambda r: r.pm.get(1) == 2,
    'p = 1 AND pm[1] = 2': lambda r: r.p == 1 and r.pm.get(1) == 2,
    'p = 1 AND pm = {1: 2} AND c CONTAINS 1': lambda r: r.p == 1 and dict(r.pm) == {1: 2} and 1 in (r.c or ()),
    'm CONTAINS KEY 0 AND c CONTAINS 2': lambda r: 0 in (r.m or {}) and 2 in (r.c or ()),
}


@pytest.fixture(scope='module')
def session(node):
    with connected(node, schema_metadata_enabled=False) as s:
        keyspace_of(s, 'frozen_members')
        yield s


def write(session, rng, n):
    def some():
        return rng.choices(range(3), k=rng.randrange(4))
    for _ in range(n):
        partition = f"p = {rng.randrange(2)} AND pm = {rng.choice(['{1: 2}', '{0: 1, 1: 1}', '{0: 2, 1: 2}'])}"
        row = f'{partition} AND c = {some()}'
        update = f"UPDATE t SET l = {some()}, m = {dict(zip(some(), some()))}, s = {set(some()) or '{}'} WHERE {row}"
        session.execute(rng.choice([update] * 4 + [f'DELETE FROM t WHERE {row}', f'DELETE l FROM t WHERE {row}']))


def check(session, suffix=''):
    rows = list(session.execute('SELECT * FROM t'))
    for where, holds in CONDITIONS.items():
        if where == 'p = 1 AND pm[1] = 2':  # p has no index
            where += ' ALLOW FILTERING' * (not suffix)
        expected = [r for r in rows if holds(r)]
        assert expected, where
        assert list(session.execute(SimpleStatement(f'SELECT * FROM t WHERE {where} {suffix}', fetch_size=3))) == expected, where


def test_indexes_find_what_filters_find(make_node):
    node, rng = make_node(), random.Random(1)
    with connected(node, schema_metadata_enabled=False) as s:
        keyspace_of(s, 'ks')
        s.execute(f'CREATE TABLE t {COLUMNS}')
        write(s, rng, 150)
        check(s, 'ALLOW FILTERING')
        for target in TARGETS:
            s.execute(f"CREATE INDEX ON t ({target}) USING 'sai'")
        eventually(lambda: all(r.is_queryable for r in s.execute('SELECT * FROM system_views.sai_column_indexes')))
        check(s)
        ok(node, 'flush')
        write(s, rng, 150)
        check(s)
    node.restart()
    with connected(node, schema_metadata_enabled=False) as s:
        s.set_keyspace('ks')
        check(s)
        assert s.execute('DESCRIBE INDEX t_l_idx').one().create_statement == \
            "CREATE CUSTOM INDEX t_l_idx ON ks.t (values(l)) USING 'sai';"


def test_text_options_and_expiry(session):
    session.execute('CREATE TABLE tags (k int PRIMARY KEY, v frozen<set<text>>)')
    session.execute("CREATE INDEX ON tags (v) USING 'sai' WITH OPTIONS = {'case_sensitive': 'false'}")
    long = 'x' * 2000
    for k, v in enumerate(["{'Red', 'red'}", '{}', 'null', f"{{'', '{long}A'}}"]):
        session.execute(f'INSERT INTO tags (k, v) VALUES ({k}, {v})')
    session.execute("INSERT INTO tags (k, v) VALUES (4, {'RED'}) USING TTL 1")

    def found(where):
        return sorted(r.k for r in session.execute(f'SELECT k FROM tags WHERE {where}'))
    eventually(lambda: found("v CONTAINS 'rED'") == [0])
    assert found(f"v CONTAINS '{long}a'") == found("v CONTAINS ''") == [3]
    assert found("v NOT CONTAINS 'RED' ALLOW FILTERING") == [1, 3]


def test_refusals(session):
    session.execute('CREATE TABLE r (p frozen<map<int, int>>, c frozen<map<int, int>>, l frozen<list<int>>, PRIMARY KEY (p, c))')
    session.execute("CREATE INDEX ON r (l) USING 'sai'")
    for statement, message in (
            ('CREATE INDEX ON r (VALUES(l))', 'must be fully indexed'),
            ("CREATE CUSTOM INDEX ON r (l) USING 'org.apache.cassandra.index.sasi.SASIIndex'", 'must be fully indexed'),
            ("CREATE INDEX ON r (VALUES(l)) USING 'sai'", 'duplicate'),
            ("CREATE INDEX ON r (KEYS(l)) USING 'sai'", 'non-map type'),
            ("CREATE INDEX ON r (ENTRIES(c)) USING 'sai'", 'ENTRIES index on frozen map clustering column'),
            ('SELECT * FROM r WHERE l = [1]', 'ALLOW FILTERING'),
            ('SELECT * FROM r WHERE p[1] = 2', 'ALLOW FILTERING'),
            ('SELECT * FROM r WHERE c[1] = 2 ALLOW FILTERING', 'frozen map column c'),
            ('DELETE FROM r WHERE p[1] = 2', 'frozen map column p')):
        with pytest.raises(InvalidRequest, match=message):
            session.execute(statement)
