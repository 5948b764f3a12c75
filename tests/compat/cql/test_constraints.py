"""CHECK and NOT NULL."""
import itertools
import json
import random

import pytest

import driver
import thrift_client
from cassandra import InvalidRequest

COLUMNS = ["k int CHECK k > 0", "c int CHECK c != 0", "b blob CHECK OCTET_LENGTH() = 2", "d date CHECK d > '2020-01-01'",
           "j text CHECK JSON", "r text CHECK REGEXP() = '(a+)+''b'", "t text CHECK LENGTH() < 4",
           "v int CHECK v > 0 AND v < 10 AND v != 5"]


@pytest.fixture(scope='module')
def session(node):
    with driver.connected(node) as s:
        driver.keyspace_of(s, 'checks')
        s.execute(f'CREATE TABLE t ({", ".join(COLUMNS)}, PRIMARY KEY (k, c))')
        yield s
        s.execute('DROP KEYSPACE checks')


def refused(session, text, why):
    with pytest.raises(InvalidRequest, match=why):
        session.execute(text)


@pytest.mark.parametrize('column, good, bad, why', [
    ('v', '9', '10', 'It should be v < 10'), ('v', '1', '5', 'v != 5'), ('v', '1', 'null', 'as it is null'),
    ('v', '1', 'blobAsInt(0x)', 'as it is null'), ('t', "'ééé'", "'abcd'", 'length of 4 and it should be < 4'),
    ('b', '0x0102', '0x01', 'length of 1'), ('d', "'2020-01-02'", "'2020-01-01'", 'should be d >'),
    ('j', "'[]'", "'{'", 'not a valid JSON'), ('r', "'aa''b'", "'a''bc'", 'does not match'),
    ('r', "'a''b'", f"'{'a' * 60}''bb'", 'too much work')])
def test_values(session, column, good, bad, why):
    update = f'UPDATE t SET {column} = %s WHERE k = 1 AND c = 1'
    session.execute(update % good)
    for text in (update, update + ' IF EXISTS', f'INSERT INTO t (k, c, {column}) VALUES (1, 1, %s)',
                 f'BEGIN BATCH INSERT INTO t (k, c) VALUES (2, 2) {update} APPLY BATCH'):
        refused(session, text % bad, why)
    assert not list(session.execute('SELECT * FROM t WHERE k = 2'))
    is_good = f'SELECT k FROM t WHERE k = 1 AND c = 1 AND {column} = {good} ALLOW FILTERING'
    assert list(session.execute(is_good)) == [(1,)]
    session.execute(f'DELETE {column} FROM t WHERE k = 1 AND c = 1')
    assert not list(session.execute(is_good))


def test_keys_and_insert_json(session):
    refused(session, 'INSERT INTO t (k, c) VALUES (0, 1)', 'k > 0')
    refused(session, 'INSERT INTO t (k, c) VALUES (1, 0)', 'c != 0')
    refused(session, """INSERT INTO t JSON '{"k": 1, "c": 1, "v": 0}' DEFAULT UNSET""", 'v > 0')
    session.execute('DELETE FROM t WHERE k = 0 AND c = 0')
    session.execute("""INSERT INTO t JSON '{"k": 1, "c": 1}' DEFAULT UNSET""")
    assert list(session.execute('SELECT k, c, v FROM t WHERE k IN (0, 1)')) == [(1, 1, None)]


def test_json_as_python_reads_it(session):
    chance = random.Random(1)
    insert = session.prepare('INSERT INTO t (k, c, j) VALUES (1, 1, ?)')
    for _ in range(300):
        text = list('{"a": [1, -0.5e+3, true, {}, [[]], "\\u00e9\\n"], "b": null}')
        at = chance.randrange(len(text))
        text[at:at + chance.randrange(3)] = chance.choice(['', *'{}[],:" 0\\'])
        try:
            json.loads(text := ''.join(text))
        except ValueError:
            with pytest.raises(InvalidRequest, match='not a valid JSON'):
                session.execute(insert, [text])
        else:
            session.execute(insert, [text])
            assert session.execute('SELECT j FROM t WHERE k = 1 AND c = 1').one() == (text,)


def test_not_null(session):
    session.execute('CREATE TABLE n (k int, c int, s int STATIC NOT NULL, v text NOT NULL, w int, PRIMARY KEY (k, c))')
    session.execute("INSERT INTO n (k, c, s, v) VALUES (1, 1, 1, '')")
    session.execute('INSERT INTO n (k, s) VALUES (1, 2)')
    session.execute('DELETE w FROM n WHERE k = 1 AND c = 1')
    refused(session, 'UPDATE n SET s = 1, w = 1 WHERE k = 1 AND c = 1', "'v' has to be specified")
    refused(session, "INSERT INTO n (k, c, v) VALUES (1, 1, 'a')", "'s' has to be specified")
    refused(session, 'DELETE v FROM n WHERE k = 1 AND c = 1', "'v' can not be set to null")
    assert list(session.execute('SELECT c, s, v, w FROM n')) == [(1, 2, '', None)]
    session.execute('DELETE FROM n WHERE k = 1 AND c = 1')
    assert list(session.execute('SELECT c, s, v, w FROM n')) == [(None, 2, None, None)]


def test_schema(session):
    def described(name):
        return session.execute(f'DESCRIBE TABLE {name}').one().create_statement

    session.execute('CREATE TABLE copy LIKE t')
    session.execute(described('t').replace('checks.t', 'checks.again'))
    assert all(column in described(name) for name in ('copy', 'again') for column in COLUMNS)
    for change in ('RENAME c TO check', 'ALTER v CHECK v > 100', 'ALTER t DROP CHECK', 'ADD z int CHECK z < 0',
                   'WITH extensions = {}'):
        session.execute(f'ALTER TABLE copy {change}')
    session.execute("INSERT INTO copy (k, check, v, t) VALUES (1, 1, 101, 'long text')")
    refused(session, 'INSERT INTO copy (k, check) VALUES (1, 0)', 'check != 0')
    refused(session, 'INSERT INTO copy (k, check, z) VALUES (1, 1, 0)', 'z < 0')
    for column in ('int CHECK k > 0', 'int CHECK v > 5 AND v < 3', 'int CHECK v > 1 AND v >= 2', "text CHECK v > 'a'",
                   'int CHECK JSON', "text CHECK REGEXP() = '('", 'list<int> NOT NULL', 'text CHECK FOO',
                   'text CHECK LENGTH() < 1.5', 'int NOT NULL CHECK NOT NULL', 'int NOT NULL PRIMARY KEY'):
        refused(session, f'CREATE TABLE bad (k int {"" if "KEY" in column else "PRIMARY KEY"}, v {column})',
                '(?i)constraint|regular')


def test_thrift(node, session):
    types = thrift_client.generated()[1]
    session.execute('CREATE TABLE old (key text PRIMARY KEY, v text CHECK LENGTH() < 2) WITH COMPACT STORAGE')
    bad = types.Column(b'v', b'ab', 1)
    with thrift_client.connected(node, 'checks') as client:
        client.insert(b'k', types.ColumnParent('old'), types.Column(b'v', b'a', 1), 1)
        for call in (lambda: client.insert(b'k', types.ColumnParent('old'), bad, 1),
                     lambda: client.cas(b'new', 'old', [], [bad], types.ConsistencyLevel.SERIAL, 1),
                     lambda: client.execute_cql_query(b"UPDATE old SET v = 'ab' WHERE KEY = 'k'", types.Compression.NONE)):
            with pytest.raises(types.InvalidRequestException, match='length of 2'):
                call()
    assert list(session.execute('SELECT key, v FROM old')) == [('k', 'a')]


def test_a_batch_cannot_leave_a_null(session):
    session.execute('CREATE TABLE o (k int, c int, v int NOT NULL, w int, PRIMARY KEY (k, c))')
    keys = itertools.count()

    def batch(deleted_at, rows, using=''):
        k = next(keys)
        return k, (f'BEGIN BATCH UPDATE o USING TIMESTAMP 10{using} SET v = 1 WHERE k = {k} AND c = 1 '
                   f'DELETE FROM o USING TIMESTAMP {deleted_at} WHERE k = {k} {rows} '
                   f'UPDATE o USING TIMESTAMP 30 SET w = 2 WHERE k = {k} AND c = 1 APPLY BATCH')

    def result(k, text):
        session.execute(text)
        return [tuple(row) for row in session.execute(f'SELECT v, w FROM o WHERE k = {k}')]

    for rows in '', 'AND c > 0', 'AND c = 1':
        for deleted_at in 10, 29:
            refused(session, batch(deleted_at, rows)[1], "'v' has to be")
        assert result(*batch(9, rows)) == [(1, 2)]
        assert result(*batch(30, rows)) == []
    assert result(*batch(20, 'AND c > 1')) == [(1, 2)]
    refused(session, batch(9, '', ' AND TTL 100')[1], 'longest TTL')


def test_a_batch_cannot_leave_a_static_null(session):
    session.execute('CREATE TABLE os (k int, c int, s int STATIC NOT NULL, w int, PRIMARY KEY (k, c))')
    batch = ('BEGIN BATCH UPDATE os USING TIMESTAMP 10 SET s = 1 WHERE k = 1 DELETE FROM os USING TIMESTAMP 20 WHERE %s '
             'UPDATE os USING TIMESTAMP 30 SET w = 2 WHERE k = 1 AND c = 1 APPLY BATCH')
    refused(session, batch % 'k = 1', "'s' has to be")
    session.execute(batch % 'k = 1 AND c > 0')
    assert session.execute('SELECT s, w FROM os').one() == (1, 2)


def test_not_null_in_thrift(node, session):
    session.execute('CREATE TABLE declared (key text PRIMARY KEY, v text NOT NULL, w text) WITH COMPACT STORAGE')
    types = thrift_client.generated()[1]

    def column(name, timestamp):
        return types.Mutation(types.ColumnOrSuperColumn(types.Column(name, b'a', timestamp)))

    with thrift_client.connected(node, 'checks') as client:
        with pytest.raises(types.InvalidRequestException, match="'v' has to be specified"):
            client.insert(b'k', types.ColumnParent('declared'), types.Column(b'other', b'a', 1), 1)
        stamped = [column(b'v', 10), column(b'w', 12), column(b'other', 13)]
        with pytest.raises(types.InvalidRequestException, match="'v' has to be specified"):
            client.batch_mutate({b'k': {'declared': stamped + [types.Mutation(deletion=types.Deletion(11))]}}, 1)
        client.batch_mutate({b'k': {'declared': stamped}}, 1)
    assert session.execute('SELECT v, w FROM declared').one() == ('a', 'a')


@pytest.mark.parametrize('pattern, unit, accepted, too_many', [
    ('[' + r'\pN' * 300 + r'\pL]*', 'a', 1000, 1_000_000), (r'\X*', '\U0001F1E6', 1000, 30_000)], ids=['class', 'flags'])
def test_an_item_that_cannot_be_interrupted(session, pattern, unit, accepted, too_many):
    session.execute(f"CREATE TABLE item{too_many} (k int PRIMARY KEY, v text CHECK REGEXP() = '{pattern}')")
    insert = f"INSERT INTO item{too_many} (k, v) VALUES (1, '%s')"
    session.execute(insert % (unit * accepted))
    refused(session, insert % (unit * too_many), 'too much work')
    assert session.execute(f'SELECT v FROM item{too_many}').one() == (unit * accepted,)
