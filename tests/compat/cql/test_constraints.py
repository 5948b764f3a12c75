"""CHECK and NOT NULL."""
import json
import pathlib
import random

import pytest

import driver
import thrift_client
from cassandra import InvalidRequest, WriteTimeout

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
    session.execute(f'DELETE {column} FROM t WHERE k = 1 AND c = 1')


def test_keys_and_insert_json(session):
    refused(session, 'INSERT INTO t (k, c) VALUES (0, 1)', 'k > 0')
    refused(session, 'INSERT INTO t (k, c) VALUES (1, 0)', 'c != 0')
    refused(session, """INSERT INTO t JSON '{"k": 1, "c": 1, "v": 0}' DEFAULT UNSET""", 'v > 0')
    session.execute('DELETE FROM t WHERE k = 0 AND c = 0')
    session.execute("""INSERT INTO t JSON '{"k": 1, "c": 1}' DEFAULT UNSET""")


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
            with pytest.raises(InvalidRequest):
                session.execute(insert, [text])
        else:
            session.execute(insert, [text])


def test_not_null(session):
    session.execute('CREATE TABLE n (k int, c int, s int STATIC NOT NULL, v text NOT NULL, w int, PRIMARY KEY (k, c))')
    session.execute("INSERT INTO n (k, c, s, v) VALUES (1, 1, 1, '')")
    session.execute('INSERT INTO n (k, s) VALUES (1, 2)')
    session.execute('DELETE w FROM n WHERE k = 1 AND c = 1')
    refused(session, 'UPDATE n SET s = 1, w = 1 WHERE k = 1 AND c = 1', "'v' has to be specified")
    refused(session, "INSERT INTO n (k, c, v) VALUES (1, 1, 'a')", "'s' has to be specified")
    refused(session, 'DELETE v FROM n WHERE k = 1 AND c = 1', "'v' can not be set to null")
    session.execute('DELETE FROM n WHERE k = 1 AND c = 1')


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


def test_nothing_outlives_a_not_null_value(node, session):
    session.execute('CREATE TABLE o (k int, c int, v int NOT NULL, w int, PRIMARY KEY (k, c))')
    batch = ('BEGIN BATCH UPDATE o USING %s SET v = 1 WHERE k = 1 AND c = 1 %s '
             'UPDATE o USING TIMESTAMP 30 SET w = 1 WHERE k = 1 AND c = 1 APPLY BATCH')
    for where in 'k = 1', 'k = 1 AND c > 0', 'k = 1 AND c = 1':
        refused(session, batch % ('TIMESTAMP 10', f'DELETE FROM o USING TIMESTAMP 20 WHERE {where}'), "'v' has to be")
    refused(session, batch % ('TIMESTAMP 30 AND TTL 100', ''), 'longest TTL')
    session.execute(batch % ('TIMESTAMP 30', ''))
    session.execute('CREATE TABLE declared (key text PRIMARY KEY, v text NOT NULL) WITH COMPACT STORAGE')
    types = thrift_client.generated()[1]
    with thrift_client.connected(node, 'checks') as client:
        with pytest.raises(types.InvalidRequestException, match="'v' has to be specified"):
            client.insert(b'k', types.ColumnParent('declared'), types.Column(b'other', b'a', 1), 1)


@pytest.mark.parametrize('ending, why', [(' USING TIMEOUT 100ms', 'only 0 responses'), ('', 'computed for more'),
                                         (' IF NOT EXISTS USING TIMEOUT 100ms', 'only 0 responses')])
def test_a_long_match_times_out(session, ending, why):
    session.execute(r"CREATE TABLE IF NOT EXISTS slow (k int PRIMARY KEY, v text CHECK REGEXP() = '(?:\p{L}{60000}|.)*+')")
    value = ('a' * 59000 + '0') * 20
    with pytest.raises(WriteTimeout, match=why):
        session.execute(f"INSERT INTO slow (k, v) VALUES (1, '{value}'){ending}", timeout=120)
    assert not list(session.execute('SELECT k FROM slow'))


def test_schema_budget(make_node):
    def table(name, n):
        checks = ' AND '.join(f"REGEXP() != '(?:ab){{{1500 + i}}}'" for i in range(64))
        return f'CREATE TABLE {name} (k int PRIMARY KEY, {", ".join(f"c{i} text CHECK {checks}" for i in range(n))})'

    node = make_node(config='max_schema_memory: 8MiB\n')
    with driver.connected(node) as s:
        driver.keyspace_of(s, 'budget')
        refused(s, table('huge', 200), 'max_schema_memory')
        s.execute(table('t', 2))
        refused(s, 'CREATE TABLE again LIKE t', 'max_schema_memory')
    node.stop()
    config = pathlib.Path(node.dir, 'conf/cassandra.yaml')
    config.write_text(config.read_text().replace('max_schema_memory: 8MiB', 'max_schema_memory: 64KiB'))
    node.start()
    with driver.connected(node) as s:
        s.execute('USE budget')
        refused(s, f"INSERT INTO t (k, c0) VALUES (1, '{'ab' * 1563}')", 'does match')
        refused(s, 'ALTER TABLE t ADD more int', 'max_schema_memory')
        for text in ('ALTER TABLE t DROP c0', 'ALTER TABLE t WITH gc_grace_seconds = 5',
                     'ALTER KEYSPACE budget WITH durable_writes = false', 'ALTER TABLE t ALTER c1 DROP CHECK',
                     'DROP TABLE t', 'CREATE TABLE small (k int PRIMARY KEY)'):
            s.execute(text)
