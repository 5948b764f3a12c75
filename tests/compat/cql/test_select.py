"""SELECT: selectors, aggregates, GROUP BY and pages."""
import pytest
from cassandra import InvalidRequest
from cassandra.protocol import SyntaxException
from cassandra.query import SimpleStatement

import cql_session
from cql_session import rows

session = cql_session.session


def test_group_by_pages(session):
    session.execute('CREATE TABLE grp (k int, c int, d int, v int, PRIMARY KEY (k, c, d))')
    insert = session.prepare('INSERT INTO grp (k, c, d, v) VALUES (?, ?, ?, ?)')
    waiting = [session.execute_async(insert, (k, c, d, c * d))
               for k in range(4) for c in range(30) for d in range(1 + c % 7)]
    for w in waiting:
        w.result()
    want = [(k, c, 1 + c % 7, sum(c * d for d in range(1 + c % 7)))
            for k in range(4) for c in range(30)]
    for size in (1, 7, 100, 5000):
        found = session.execute(SimpleStatement(
            'SELECT k, c, count(*), sum(v) FROM grp GROUP BY k, c', fetch_size=size))
        assert sorted(rows(found)) == want, size
    few = session.execute(SimpleStatement('SELECT k, count(*) FROM grp GROUP BY k, c LIMIT 50',
                                          fetch_size=20))
    assert len(rows(few)) == 50


def test_a_full_page_promises_another(session):
    """Clients count pages: the last is empty when the one before it was full."""
    session.execute('CREATE TABLE pages (k int, c int, PRIMARY KEY (k, c))')
    for c in range(6):
        session.execute(f'INSERT INTO pages (k, c) VALUES (1, {c})')

    def sizes(text, size):
        result, found = session.execute(SimpleStatement(text, fetch_size=size)), []
        while True:
            found.append(len(result.current_rows))
            if not result.has_more_pages:
                return found
            result.fetch_next_page()
    assert sizes('SELECT * FROM pages', 3) == [3, 3, 0]
    assert sizes('SELECT * FROM pages WHERE k = 1', 2) == [2, 2, 2, 0]
    assert sizes('SELECT * FROM pages WHERE k = 1', 4) == [4, 2]
    assert sizes('SELECT * FROM pages LIMIT 6', 3) == [3, 3]
    assert sizes('SELECT * FROM pages WHERE k = 1 PER PARTITION LIMIT 4', 2) == [2, 2]
    assert sizes('SELECT DISTINCT k FROM pages', 1) == [1, 0]
    assert sizes('SELECT DISTINCT k FROM pages WHERE k = 1', 1) == [1]


def test_a_column_beside_an_aggregate_is_that_of_the_first_row(session):
    session.execute('CREATE TABLE shares (k int, c int, v int, PRIMARY KEY (k, c))')
    for row in ((1, 1, 10), (1, 2, 20), (2, 1, None), (2, 2, 5)):
        session.execute('INSERT INTO shares (k, c, v) VALUES (%s, %s, %s)', row)
    ask = 'SELECT sum(v) / v, (c, max(v)), (k, c) FROM shares WHERE k IN '
    assert rows(session.execute(ask + '(1, 2) GROUP BY k')) == [(3, (1, 20), (1, 1)), (None, (1, 5), (2, 1))]
    assert rows(session.execute(ask + '(3)')) == [(None, (None, None), (None, None))]


def test_selected_maps_of_columns_and_counters_as_blobs(session):
    session.execute('CREATE TABLE tallies (k text PRIMARY KEY, n counter)')
    session.execute("UPDATE tallies SET n = n + 65 WHERE k = 'a'")
    assert rows(session.execute('SELECT (map<text, bigint>) {k: blobAsBigint(n)} FROM tallies')) == [({'a': 65},)]


def test_a_type_stands_before_any_call(session):
    session.execute('CREATE TABLE hinted (k int PRIMARY KEY, v int)')
    session.execute('INSERT INTO hinted (k, v) VALUES (1, 2) USING TIMESTAMP 5')
    ask = 'SELECT (blob) count(*), (bigint) writetime(v), (text) cast(v AS text) FROM hinted'
    assert rows(session.execute(ask)) == [(bytes(7) + b'\1', 5, '2')]


def test_parentheses_in_selectors(session):
    session.execute('CREATE TABLE nested (k int PRIMARY KEY, a int, b int, "as" int)')
    session.execute('INSERT INTO nested (k, a, b, as) VALUES ((1), (1 + 1), -(2 - 5), (int) (4))')
    for selector, value in [('(a + b)', 5), ('(a)', 2), ('((a))', 2), ('(a, b)', (2, 3)),
                            ('2 * (a + b)', 10), ('-(a + b)', -5),
                            ('(-a)', -2), ('a - (b - a)', 1), ('(int)(a + b)', 5), ('(int)(int)1', 1), ('(int)as', 4),
                            ('(tuple<int>)(a)', (2,)), ('(tuple<int>)(tuple<int>)(a)', (2,)), ('cast((a + b) as text)', '5'),
                            ('system.abs((a - b))', 1), ('(system.max(a) + system.min(b))', 5),
                            ('(map<int, int>){(a): b}', {2: 3})]:
        for alias, name in ('', selector), (' AS x', 'x'), (' AS "X"', 'X'), (' as key', 'key'):
            found = session.execute(f'SELECT {selector}{alias} FROM nested')
            assert (found.column_names, rows(found)) == ([name], [(value,)])
    assert session.execute('SELECT max(a) AS as FROM nested').column_names == ['as']
    assert rows(session.execute('SELECT JSON (a + b) AS x, (a) AS y FROM nested')) == [('{"x": 5, "y": 2}',)]
    hinted = session.prepare('SELECT (int) :x AS x, (a + (int) :y) AS y, (list<int>) :z FROM nested WHERE k = (int) :k')
    assert rows(session.execute(hinted, {'x': 7, 'y': 8, 'z': [9], 'k': 1})) == [(7, 10, [9])]
    with pytest.raises(InvalidRequest, match='Undefined column name nope'):
        session.execute('SELECT (a + nope) AS x FROM nested')


@pytest.mark.parametrize('before, after', [('(', ')'), ('(int)', ''), ('-(', ')'), ('abs((', '))'), ('(int) (', ' + 0)')])
def test_parentheses_have_a_bounded_depth(session, before, after):
    def select(depth):
        return rows(session.execute(f'SELECT {before * depth} (int) 1 {after * depth} AS x FROM system.local'))

    assert select(12) == [(1,)]
    with pytest.raises(SyntaxException, match='nested too deeply'):
        select(10000)


def test_a_collection_that_is_not_frozen_can_be_read_as_a_blob(session):
    session.execute('CREATE TYPE IF NOT EXISTS single (a int)')
    session.execute('CREATE TABLE serialized (k int PRIMARY KEY, s set<int>, u single)')
    session.execute('INSERT INTO serialized (k, s, u) VALUES (1, {7}, {a: 7})')
    session.execute('INSERT INTO serialized (k) VALUES (2)')
    seven = bytes.fromhex('00000004 00000007')
    for selector in '(blob) {}', 'varintAsBlob(blobAsVarint({}))':
        found = session.execute(f"SELECT {selector.format('s')}, {selector.format('u')} FROM serialized WHERE k IN (1, 2)")
        assert rows(found) == [(b'\0\0\0\1' + seven, seven), (None, None)]
