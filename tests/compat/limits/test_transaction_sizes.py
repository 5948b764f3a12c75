"""Large transactions: their memory is linear in their size, and each is completed or refused before it is proposed."""
import contextlib
import struct

import pytest

import wire
from memory_load import INVALID, MIB, BulkConnection, noise, query
from rings import Ring

QUORUM, ALL = 4, 5
PATIENT = ('worker_threads: 1\nwrite_request_timeout: 60s\nread_request_timeout: 60s\ncas_contention_timeout: 60s\n'
           'batch_size_fail_threshold: 100MiB\nphi_convict_threshold: 16\n')
# The proportions of a node with 256 MiB, at a quarter of the sizes: max_mutation_size is 2 MiB.
SMALL = PATIENT + 'request_memory_budget: 16MiB\n'
LARGEST = 2 * MIB - 16000
FULL = "transactional_mode = 'full'"


def transaction(text):
    return f'BEGIN TRANSACTION {text} COMMIT TRANSACTION'


def batch(text):
    return f'BEGIN UNLOGGED BATCH {text} APPLY BATCH'


def each(n, text):
    return ''.join(text.format(i=i, next=i + 1) for i in range(n))


class Client(BulkConnection):
    def __init__(self, node):
        super().__init__(node, timeout_s=180)

    def run(self, text, *values, consistency=QUORUM):
        self.send(query(text, values, consistency=consistency))
        opcode, _, body = self.answer()
        assert opcode == wire.RESULT, body
        return body

    def number(self, text):
        """The last value of the answer, which is an int."""
        size, value = struct.unpack('>ii', self.run(text)[-8:])
        assert size == 4
        return value

    def refusal(self, text, *values):
        self.send(query(text, values, consistency=QUORUM))
        code, message = self.error()
        assert code == INVALID, message
        return message


@contextlib.contextmanager
def started(n, config):
    ring = Ring(n, config)
    try:
        ring.start()
        with Client(ring.nodes[0]) as c:
            c.run(f"CREATE KEYSPACE k WITH replication = {{'class': 'SimpleStrategy', 'replication_factor': {n}}}")
        yield ring
    finally:
        ring.remove()


# ---- many statements ----

N = 3000
LAST = N - 1
ROW = 'WHERE p = 0 AND c = {i};'
FIRST = 'WHERE p = 0 AND c = 0;'
READ_LAST = f'FROM t WHERE p = 0 AND c = {LAST}'


@pytest.fixture(scope='module')
def roomy():
    with started(1, PATIENT + 'request_memory_budget: 64MiB\n') as ring, Client(ring.nodes[0]) as c:
        c.run('USE k')
        yield c


@pytest.fixture
def filled(roomy):
    """N rows between N range deletions. The first row and the static row have collections of N elements."""
    c = roomy
    c.run('DROP TABLE IF EXISTS t')
    c.run('CREATE TABLE t (p int, c double, n int, gone int, l list<int>, m map<int, int>, s list<int> STATIC, '
          f'PRIMARY KEY (p, c)) WITH {FULL}')
    c.run(batch(each(N, 'DELETE FROM t WHERE p = 0 AND c > {i} AND c < {next};')))
    c.run(batch(each(N, 'INSERT INTO t (p, c, n, gone, l) VALUES (0, {i}, 1, 1, [1]);')))
    c.run(f'UPDATE t SET l = {list(range(N))}, s = {list(range(N))}, m = {dict(zip(range(N), range(N)))} {FIRST}')
    c.run('ALTER TABLE t DROP gone')
    return c


def holds(conditions):
    return f'IF {conditions} a0 IS NOT NULL THEN UPDATE t SET n = 7 WHERE p = 0 AND c = {LAST}; END IF'


@pytest.mark.parametrize('statement, column', [
    (transaction(each(N, 'UPDATE t SET n += 6 ' + ROW)), 'n'),
    (transaction(each(N, 'UPDATE t SET n -= -6, s[{i}] = 0 ' + ROW)), 'n'),
    (transaction(each(N, 'LET a{i} = (SELECT n FROM t WHERE p = 0 AND c = {i});') + holds(each(N, 'a{i}.n = 1 AND '))), 'n'),
    (transaction(each(N, 'LET a{i} = (SELECT l, s FROM t WHERE p = 0 AND c = 0);') +
                 holds(each(N, 'a{i}.s[{i}] = {i} AND '))), 'n'),
    (transaction(each(N, 'LET a{i} = (SELECT m[{i}] AS x FROM t WHERE p = 0 AND c = 0);') +
                 holds(each(N, 'a{i}.x = {i} AND '))), 'n'),
    (transaction('LET a0 = (SELECT l, m FROM t WHERE p = 0 AND c = 0);' +
                 holds(each(N, 'a0.l[{i}] = {i} AND a0.m[{i}] = {i} AND '))), 'n'),
    (batch(each(N, 'UPDATE t SET l = l + [7] ' + ROW)), 'l'),
    (batch(each(N, 'UPDATE t SET l[0] = 7 ' + ROW)), 'l'),
    (batch('UPDATE t SET n = 2 WHERE p = 0 AND c = 0 IF n = 1;' + each(N, 'UPDATE t SET s[{i}] = 7, l[0] = 7 ' + ROW)), 'n, s'),
], ids=['increments', 'static list', 'LETs', 'LETs of lists', 'LETs of elements', 'references', 'appends', 'by index',
        'conditional batch'])
def test_memory_is_linear_in_the_number_of_statements(filled, statement, column):
    """A copy of 20 bytes for each pair of a statement and a row or element would exceed max_request_memory."""
    filled.run(statement)
    assert filled.number(f'SELECT {column} {READ_LAST}') == 7


def test_statements_share_the_static_row_of_missing_rows(filled):
    filled.run(batch('UPDATE t SET n = 2 WHERE p = 0 AND c = 0 IF n = 1;'
                     'UPDATE t SET s[0] = 5, n = 2 WHERE p = 0 AND c = -1;'
                     f'UPDATE t SET s[{LAST}] = 7, n = 2 WHERE p = 0 AND c = -2;'))
    assert filled.number(f'SELECT n, s {READ_LAST}') == 7


# ---- large values ----

@pytest.fixture(scope='module', params=[1, pytest.param(3, marks=pytest.mark.rings)], ids=['one node', 'ring'])
def small(request):
    with started(request.param, SMALL) as ring:
        yield ring


def create(c, name, options=FULL):
    c.run(f'CREATE TABLE k.{name} (p int, c int, n int, v blob, PRIMARY KEY (p, c)) WITH {options}')


def large_write(table, partitions, rows, n):
    """Writes almost max_mutation_size in all, and n to each row."""
    keys = [(p, c) for p in range(partitions) for c in range(rows)]
    text = ''.join(f'UPDATE k.{table} SET n = {n}, v = ? WHERE p = {p} AND c = {c};' for p, c in keys)
    return transaction(text), *[noise(LARGEST // len(keys) - 80, n)] * len(keys)


def flush(ring):
    for node in ring.nodes:
        ring.nodetool(node, 'flush')


@pytest.mark.parametrize('partitions, rows', [(1, 1), (2, 1), (1, 200), (100, 1)])
def test_the_largest_transaction_can_be_repeated(small, partitions, rows):
    table = f'large_{partitions}_{rows}'
    with Client(small.nodes[0]) as c:
        create(c, table)
        for n in range(3):
            c.run(*large_write(table, partitions, rows, n))
            if n == 1:
                flush(small)
            assert c.number(f'SELECT n FROM k.{table} WHERE p = {partitions - 1} AND c = 0') == n


def test_the_largest_conditional_write_can_be_repeated(small):
    with Client(small.nodes[0]) as c:
        create(c, 'conditional', "comment = ''")
        c.run('INSERT INTO k.conditional (p, c, n) VALUES (0, 0, 0)')
        for n in range(3):
            c.run(f'UPDATE k.conditional SET n = {n + 1}, v = ? WHERE p = 0 AND c = 0 IF n = {n}', noise(LARGEST, n))
            if n == 1:
                flush(small)
        assert c.number('SELECT n FROM k.conditional WHERE p = 0 AND c = 0') == 3


def test_what_is_too_large_is_refused_and_not_applied(small):
    write = 'UPDATE k.refused SET n = 2, v = ? WHERE p = 0 AND c = 0;'
    with Client(small.nodes[0]) as c:
        create(c, 'refused')
        c.run('INSERT INTO k.refused (p, c, n, v) VALUES (0, 0, 1, ?)', noise(MIB))
        assert '(max_mutation_size). Split it' in c.refusal(transaction(write), noise(2 * MIB))
        for select in (f'SELECT {", ".join(["v"] * 20)} FROM k.refused WHERE p = 0 AND c = 0;',
                       f'LET a = (SELECT v FROM k.refused WHERE p = 0 AND c = 0); SELECT {", ".join(["a.v"] * 20)};'):
            assert 'max_request_memory' in c.refusal(transaction(select + write), b'')
        assert c.number('SELECT n FROM k.refused WHERE p = 0 AND c = 0') == 1


def test_many_indexed_values_under_a_long_key(small):
    """With the key repeated for each value, the write would exceed the memory budget."""
    where = f"WHERE p = '{'p' * 60000}'"
    with Client(small.nodes[0]) as c:
        c.run(f'CREATE TABLE k.indexed (p text PRIMARY KEY, n int, s set<int>) WITH {FULL}')
        c.run('CREATE INDEX ON k.indexed (s)')
        c.run(f'UPDATE k.indexed SET n = 1 {where}')
        for n, condition in (2, ''), (3, 'IF n = 2'):
            c.run(f'UPDATE k.indexed SET n = {n}, s = {set(range(n, 2000 * n, n))} {where} {condition}')
            assert c.number(f'SELECT n FROM k.indexed WHERE s CONTAINS {1999 * n}') == n


def test_keys_count_against_the_commit_log_segment():
    """max_mutation_size does not count them."""
    with started(1, PATIENT + 'commitlog_segment_size: 1MiB\n') as ring, Client(ring.nodes[0]) as c:
        c.run(f'CREATE TABLE k.t (p blob PRIMARY KEY, n int) WITH {FULL}')
        keys = [noise(60000, i) for i in range(12)]
        message = c.refusal(transaction('INSERT INTO k.t (p, n) VALUES (?, 1);' * len(keys)), *keys)
        assert 'half of commitlog_segment_size' in message and 'Split them' in message
        assert c.run('SELECT count(*) FROM k.t')[-8:] == bytes(8)


def restart(ring, properties):
    for node in ring.nodes:
        node.stop()
        node.properties = properties
    ring.start()


@pytest.mark.parametrize('partitions', [1, 100])
def test_a_reader_completes_the_largest_transaction(small, partitions):
    """The replicas accept the decision, but fail to write the table."""
    table = f'interrupted_{partitions}'
    usual = small.nodes[0].properties
    with Client(small.nodes[0]) as c:
        create(c, table)
        c.run(*large_write(table, partitions, 1, 1), consistency=ALL)
    restart(small, usual + ['-Dcassandra.test.fail_writes_ks=k'])
    with Client(small.nodes[0]) as c:
        text, *values = large_write(table, partitions, 1, 2)
        c.send(query(text, values, consistency=QUORUM))
        opcode, _, body = c.answer()
        assert opcode == wire.RESULT or b'The transaction was applied' in body  # a ring may answer before the commit
    flush(small)
    restart(small, usual)
    with Client(small.nodes[-1]) as c:
        for keys in range(partitions // 2, partitions), range(partitions):  # first only those that have locks
            assert c.number(f'SELECT sum(n) FROM k.{table} WHERE p IN ({", ".join(map(str, keys))}) AND c = 0') == 2 * len(keys)


@pytest.mark.parametrize('partitions', [1, 100])
def test_the_largest_transaction_completes_its_predecessor(small, partitions):
    """What it holds for that does not count against its own limit."""
    table = f'followed_{partitions}'
    usual = small.nodes[0].properties
    with Client(small.nodes[0]) as c:
        create(c, table)
    restart(small, usual + ['-Dcassandra.test.fail_writes_ks=k'])
    with Client(small.nodes[0]) as c:
        text, *values = large_write(table, partitions, 1, 1)
        c.send(query(text, values, consistency=QUORUM))
        c.answer()
    restart(small, usual)
    with Client(small.nodes[0]) as c:
        c.run(*large_write(table, partitions, 1, 2))
        assert c.number(f'SELECT sum(n) FROM k.{table}') == 2 * partitions
