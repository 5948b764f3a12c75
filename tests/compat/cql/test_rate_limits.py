"""The table option per_partition_rate_limit, on one node. A limit of 0 makes a refusal independent of time."""
import struct
import time

import pytest

import driver
import thrift_client
import wire
from rate_limiting import admitted_each_second, is_refused, limit
from cassandra import InvalidRequest
from cassandra.protocol import ConfigurationException, SyntaxException
from monitor_client import metrics

READS = ['SELECT * FROM t WHERE k = 1', 'SELECT * FROM t WHERE k IN (1, 2, 3)', 'SELECT count(*) FROM t WHERE k = 1',
         'SELECT * FROM t WHERE k = 1 AND v = 1 ALLOW FILTERING', 'SELECT DISTINCT k FROM t WHERE k = 1']
WRITES = ['INSERT INTO t (k, c, v) VALUES (1, 1, 2)', 'INSERT INTO t JSON \'{"k": 1, "c": 1}\'',
          'UPDATE t SET v = 2 WHERE k IN (1, 2) AND c = 1', 'DELETE FROM t WHERE k = 1',
          'UPDATE t SET v = 2 WHERE k = 1 AND c = 1 IF v = 1', 'UPDATE t SET l[0] = 2 WHERE k = 1 AND c = 1',
          'BEGIN BATCH INSERT INTO free (k) VALUES (1) DELETE FROM t WHERE k = 1 APPLY BATCH',
          'UPDATE counters SET n = n + 1 WHERE k = 1']


@pytest.fixture(scope='module')
def session(node):
    with driver.connected(node) as s:
        driver.keyspace_of(s, 'rates')
        s.execute('CREATE TABLE t (k int, c int, v int, l list<int>, PRIMARY KEY (k, c))')
        s.execute('CREATE TABLE counters (k int PRIMARY KEY, n counter)')
        s.execute('CREATE TABLE free (k int PRIMARY KEY)')
        yield s
        s.execute('DROP KEYSPACE rates')


@pytest.fixture
def connection(node, session):
    with wire.Connection(node) as c:
        c.ask('USE rates')
        c.ask(f'ALTER TABLE t WITH {limit()}')
        c.ask('INSERT INTO t (k, c, v, l) VALUES (1, 1, 1, [1])')
        yield c


def test_reads_are_refused_and_writes_pass(node, connection):
    connection.ask(f'ALTER TABLE t WITH {limit(reads=0)}')
    name = 'ilion_rate_limited_requests_total{operation="read"}'
    before = metrics(node)[name]
    assert all(is_refused(connection, text) for text in READS)
    assert metrics(node)[name] - before == len(READS)
    assert not any(is_refused(connection, text) for text in [*WRITES[4:6], WRITES[0], 'SELECT * FROM t'])


def test_refused_writes_have_no_effect(session, connection):
    for table in 't', 'counters':
        connection.ask(f'ALTER TABLE {table} WITH {limit(writes=0)}')
    assert all(is_refused(connection, text) for text in WRITES)
    assert [tuple(row) for row in session.execute('SELECT k, v, l FROM t')] == [(1, 1, [1])]
    assert not list(session.execute('SELECT * FROM free')) and not list(session.execute('SELECT * FROM counters'))


@pytest.mark.parametrize('kind, text', [('reads', 'SELECT * FROM t WHERE k = %d'), ('writes', 'DELETE FROM t WHERE k = %d')])
def test_limit_is_for_each_partition_and_second(connection, kind, text):
    connection.ask(f'ALTER TABLE t WITH {limit(**{kind: 5})}')
    admitted, seconds = admitted_each_second([connection], text % 7, 300)
    assert 5 <= admitted <= 5 * seconds
    assert not any(is_refused(connection, text % k) for k in range(100, 200))
    time.sleep(1.01 - time.time() % 1)
    assert not is_refused(connection, text % 7)


def test_error_of_drivers_that_ask_for_it(node, connection):
    connection.ask(f'ALTER TABLE t WITH {limit(reads=0, writes=0)}')
    with wire.Connection(node, startup=False) as c:
        c.send(wire.frame(wire.OPTIONS))
        supported = c.answer()[2]
        assert supported.count(b'SCYLLA') == 1 and supported.endswith(b'SCYLLA_RATE_LIMIT_ERROR\0\1\0\x10ERROR_CODE=61440')
        c.send(wire.frame(wire.STARTUP, b'\0\2' + wire.HELLO[2:] + b'\0\x17SCYLLA_RATE_LIMIT_ERROR\0\0'))
        assert c.answer()[0] == wire.READY
        for operation, kind in enumerate(['read', 'write']):
            c.send(wire.query(f'{"DELETE" if operation else "SELECT *"} FROM rates.t WHERE k = 1'))
            text = f'Per-partition rate limit reached for {kind} in table rates.t, rejected by coordinator'.encode()
            assert c.answer()[2] == struct.pack('>IH', 61440, len(text)) + text + bytes([operation, 1])


def test_thrift(node, session):
    types = thrift_client.generated()[1]
    session.execute(f'CREATE TABLE old (key blob, column1 blob, value blob, PRIMARY KEY (key, column1)) '
                    f'WITH COMPACT STORAGE AND {limit(reads=0)}')
    parent, column = types.ColumnParent('old'), types.Column(b'a', b'1', 1)
    everything = types.SlicePredicate(slice_range=types.SliceRange(b'', b''))
    serial, none = types.ConsistencyLevel.SERIAL, types.Compression.NONE
    with thrift_client.connected(node, 'rates') as client:
        change = types.Mutation(types.ColumnOrSuperColumn(column))
        writes = [lambda: client.insert(b'k', parent, column, 1), lambda: client.batch_mutate({b'k': {'old': [change]}}, 1),
                  lambda: client.cas(b'k', 'old', [], [column], serial, 1),
                  lambda: client.remove(b'k', types.ColumnPath('old'), 2, 1)]
        reads = [lambda: client.get(b'k', types.ColumnPath('old', column=b'a'), 1),
                 lambda: client.multiget_slice([b'k'], parent, everything, 1),
                 lambda: client.get_count(b'k', parent, everything, 1),
                 lambda: client.execute_cql_query(b"SELECT * FROM old WHERE KEY = '6b'", none)]
        for write in writes:
            write()
        session.execute(f'ALTER TABLE old WITH {limit(reads=0, writes=0)}')
        definition, = (cf for cf in client.describe_keyspace('rates').cf_defs if cf.name == 'old')
        client.system_update_column_family(definition)  # keeps the option
        for call in reads + writes:
            with pytest.raises(types.UnavailableException):
                call()


def test_schema(session):
    def described(name):
        return session.execute(f'DESCRIBE {name}').one().create_statement

    shown = "per_partition_rate_limit = {'max_reads_per_second': '4294967295', 'max_writes_per_second': '2'}"
    session.execute(f'CREATE TABLE a (k int PRIMARY KEY, v int) WITH {limit(reads=2**32 - 1, writes=2)}')
    session.execute("ALTER TABLE a WITH extensions = {} AND comment = 'kept'")
    session.execute('CREATE TABLE b LIKE a')
    session.execute(described('a').replace('rates.a', 'rates.c'))
    assert all(shown in described(name) for name in 'abc')
    session.execute(f'ALTER TABLE c WITH {limit()}')
    assert 'rate_limit' not in described('c')
    for bad in limit(reads=-1), limit(reads=2**32), limit(reads='many'), limit(scans=1), 'per_partition_rate_limit = 5':
        with pytest.raises((ConfigurationException, SyntaxException)):
            session.execute(f'ALTER TABLE a WITH {bad}')


def test_materialized_view(session, connection):
    session.execute('CREATE TABLE base (k int PRIMARY KEY, v int)')
    session.execute(f'CREATE MATERIALIZED VIEW by_v AS SELECT * FROM base WHERE k IS NOT NULL AND v IS NOT NULL '
                    f'PRIMARY KEY (v, k) WITH {limit(reads=0)}')
    assert is_refused(connection, 'SELECT * FROM by_v WHERE v = 1')
    assert not is_refused(connection, 'INSERT INTO base (k, v) VALUES (1, 1)')
    with pytest.raises(InvalidRequest, match='base table'):
        session.execute(f'ALTER MATERIALIZED VIEW by_v WITH {limit(writes=1)}')
