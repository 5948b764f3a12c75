"""Requests that want more memory than a node allows, while a second client must be served."""
import concurrent.futures
import socket
import struct

import lz4.block
import pytest

import wire
from conftest import Node, require_program
from handoffs import metric
from memory_load import (INVALID, MIB, PROTOCOL_ERROR, BulkConnection, bounded, compressed, create_schema, fill_wide, noise,
                         peak_mib, query, reset_peak, second_client_is_served, startup)
from restart_runs import post
from thrift_client import connected, generated
from waiting import eventually
from wire import CheckedConnection, Connection, frame

BUDGET_MIB, REQUEST_MIB = 48, 24
CONFIG = (f'request_memory_budget: {BUDGET_MIB}MiB\nmax_request_memory: {REQUEST_MIB}MiB\n'
          'memtable_heap_space: 16MiB\nfile_cache_size: 4MiB\nworker_threads: 1\nread_request_timeout: 60s\n'
          'dynamic_data_masking_enabled: true\nmaterialized_views_enabled: true\n')
TOO_MUCH = f'more than {REQUEST_MIB} MiB of memory (max_request_memory)'
PARTITIONS, ROWS = 8, 60  # of 100 KB each
_, t = generated()
ONE = t.ConsistencyLevel.ONE
EVERYTHING = t.SlicePredicate(slice_range=t.SliceRange(b'', b'', False, 2**31 - 1))
WIDE = t.ColumnParent('wide')


@pytest.fixture(scope='module')
def filled():
    node = Node(require_program(), config=CONFIG).start()
    try:
        create_schema(node)
        node.value = fill_wide(node, PARTITIONS, ROWS)
        with Connection(node) as c:
            c.send(query('INSERT INTO m.large (k, v) VALUES (1, ?)', [noise(MIB)]))
            assert c.answer()[0] == wire.RESULT
        yield node
        assert node.stop() == 0, node.log()
    finally:
        node.remove()


@pytest.fixture
def node(filled):
    """Each test stays within the budget, and leaves nothing charged to it."""
    reset_peak(filled)
    before = peak_mib(filled)
    with second_client_is_served(filled) as filled.second:
        yield filled
    bounded(filled, peak_mib(filled) - before < 2 * BUDGET_MIB, f'{before} MiB, peak {peak_mib(filled)}')
    while held_bytes(filled):
        filled.second.over.wait(0.01)


def held_bytes(node):
    return metric(node, 'ilion_request_memory_bytes')


def refused(node, request, code=INVALID):
    """The error's text. The connection can be used further."""
    with BulkConnection(node) as c:
        c.send(request)
        error = c.error()
        assert error[0] == code, error
        c.ask('SELECT v FROM m.small')
    return error[1]


# ---- one request that is too large ----

@pytest.mark.parametrize('statement', [
    'SELECT ' + 'toJson(' * 40 + 'key' + ')' * 40 + ' FROM system.local',
    'SELECT ' + ', '.join(['v'] * 3000) + ' FROM m.large',
    'SELECT JSON ' + ', '.join(f'v AS a{i}' for i in range(3000)) + ' FROM m.large',
    'SELECT ' + ', '.join(['v'] * 3000) + ' FROM m.large WHERE v > 0x ALLOW FILTERING',
    'SELECT ' + ', '.join(['max(v)'] * 3000) + ' FROM m.large',
    'SELECT ' + ', '.join(['v'] * 3000) + ', count(*) FROM m.large',
    'SELECT * FROM m.wide',
    'SELECT * FROM m.wide WHERE key IN (' + ', '.join(f'0x{p:04x}' for p in range(PARTITIONS)) + ') ORDER BY c',
], ids=['nested toJson', 'repeated column', 'JSON', 'filtered', 'aggregates', 'first values', 'scan', 'sorted'])
def test_a_result_beyond_the_limit_is_refused(node, statement):
    assert TOO_MUCH in refused(node, query(statement))


def test_map_keys_that_are_escaped_again_and_again(node):
    depth = 28
    with Connection(node) as c:
        c.ask(f'CREATE TABLE m.nested (k int PRIMARY KEY, v {"frozen<map<" * depth}text{", int>>" * depth})')
        c.ask(f'INSERT INTO m.nested (k, v) VALUES (1, {"{" * depth}\'a\'{": 1}" * depth})')
    assert TOO_MUCH in refused(node, query('SELECT JSON v FROM m.nested'))


def test_a_large_type_that_is_selected_many_times(node):
    with Connection(node) as c:
        c.ask('CREATE TYPE m.broad (' + ', '.join(f'field_with_a_long_name_{i} int' for i in range(500)) + ')')
        c.ask('CREATE TABLE m.typed (k int PRIMARY KEY, v frozen<broad>)')
    assert 'to describe' in refused(node, query('SELECT ' + ', '.join(['v'] * 20_000) + ' FROM m.typed'))


def default_vector(dimension):
    return f'mask_default((vector<float, {dimension}>)null)'


def listed(n, form):
    return ', '.join(form.format(i) for i in range(n))


def test_default_masks_of_large_vectors_are_not_evaluated_by_ddl(node):
    with Connection(node) as c:
        c.ask(f"CREATE TABLE m.masked (k int PRIMARY KEY, {listed(12, 'v{} vector<float, 10000000> MASKED WITH DEFAULT')})")
        assert c.ask('DESCRIBE TABLE m.masked').count(b'system.mask_default()') == 12


def test_constants_of_schema_statements(node):
    large = default_vector(300_000)
    with Connection(node) as c:
        c.ask('CREATE TABLE m.base (k int, c vector<float, 300000>, PRIMARY KEY (k, c))')
    masked = listed(100, 'v{} vector<float, 300000> MASKED WITH mask_replace(%s)' % large)
    for statement in (f'CREATE TABLE m.never (k int PRIMARY KEY, {masked})', f'ALTER TABLE m.base ADD ({masked})',
                      'CREATE MATERIALIZED VIEW m.never AS SELECT * FROM m.base WHERE k IS NOT NULL '
                      f'AND c IN ({listed(100, large)}) PRIMARY KEY (c, k)'):
        assert TOO_MUCH in refused(node, query(statement))


def test_loading_a_view_takes_memory_in_proportion_to_its_conditions(make_node):
    node = make_node(config=CONFIG.replace('max_request_memory: 24MiB', 'max_request_memory: 40MiB'))
    create_schema(node)
    before = peak_mib(node)
    with Connection(node) as c:
        c.ask('CREATE TABLE m.base (k int, c vector<float, 16000>, PRIMARY KEY (k, c))')
        c.ask('CREATE MATERIALIZED VIEW m.few AS SELECT * FROM m.base WHERE k IS NOT NULL '
              f'AND c IN ({listed(20, default_vector(16_000))}) PRIMARY KEY (c, k)')
    node.restart()
    bounded(node, peak_mib(node) - before < BUDGET_MIB, f'{before} MiB, peak {peak_mib(node)}')


def test_types_that_are_large_when_written_out(node):
    columns = listed(300, 'v{} frozen<level4>')
    with Connection(node) as c:
        c.ask("CREATE KEYSPACE deep WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}")
        c.ask('CREATE TYPE deep.level0 (a text, b text)')
        for level in range(4):
            c.ask(f"CREATE TYPE deep.level{level + 1} ({listed(8, 'f{} frozen<level%d>' % level)})")
        c.ask('CREATE TABLE deep.grown (k int PRIMARY KEY)')
        c.ask(f'ALTER TABLE deep.grown ADD ({columns})')
        for statement in (f'CREATE TABLE deep.never (k int PRIMARY KEY, {columns})', 'CREATE TABLE deep.never LIKE deep.grown',
                          f"ALTER TABLE deep.grown DROP ({listed(300, 'v{}')})", 'SELECT * FROM system.schema_columns'):
            assert TOO_MUCH in refused(node, query(statement))
        assert b'small' in c.ask("SELECT * FROM system.schema_columns WHERE keyspace_name = 'm'")
        c.ask('DROP KEYSPACE deep')


def test_many_indexed_values_under_a_long_key(node):
    with Connection(node) as c:
        c.ask('CREATE TABLE m.tagged (k blob PRIMARY KEY, tags set<int>)')
        c.ask('CREATE INDEX ON m.tagged (tags)')
        insert = 'INSERT INTO m.tagged (k, tags) VALUES (?, {%s})' % listed(5000, '{}')
        c.send(query(insert, [noise(60_000)]))
        assert c.answer()[0] == wire.RESULT
        for _ in 'memtable', 'SSTable':
            assert c.ask('SELECT count(*) FROM m.tagged WHERE tags CONTAINS 4999').endswith(struct.pack('>q', 1))
            post(node, 'flush')


def test_one_value_written_to_many_rows(node):
    many = ', '.join(f'0x{i:04x}' for i in range(10_000))
    for where in f'key = 0xffff AND c IN ({many})', f'key IN ({many}) AND c = 0x00':
        assert 'max_mutation_size' in refused(node, query(f'UPDATE m.wide SET v = ? WHERE {where}', [node.value]))


def test_max_mutation_size_can_be_set(make_node):
    node = make_node(config='max_mutation_size_in_kb: 256\n')
    create_schema(node)
    for condition in '', ' IF NOT EXISTS':
        insert = 'INSERT INTO m.large (k, v) VALUES (1, ?)' + condition
        assert 'maximum size of 262144 (max_mutation_size)' in refused(node, query(insert, [bytes(400 << 10)]))
    with Connection(node) as c:
        c.send(query(insert, [bytes(256 << 10)]))
        assert c.answer()[0] == wire.RESULT


def test_a_frame_beyond_the_limit_is_refused_at_its_header_and_skipped(node):
    with Connection(node) as c:
        c.send(frame(wire.QUERY, length=60 * MIB, stream=7))
        assert TOO_MUCH in c.error()[1]
        c.send(bytes(60 * MIB))
        c.ask('SELECT v FROM m.small')
    with CheckedConnection(node) as c:
        c.send(wire.checked_parts(frame(wire.QUERY, bytes(25 * MIB), version=5)))
        assert TOO_MUCH in c.error()[1]
        c.send(wire.checked(wire.query('SELECT v FROM m.small', version=5)))
        assert c.answer()[0] == wire.RESULT


def test_a_body_that_expands_beyond_the_limit(node):
    with Connection(node, startup=False) as c:
        assert startup(c, COMPRESSION='lz4') == wire.READY
        c.send(compressed(frame(wire.QUERY, bytes(255 * MIB))))
        assert TOO_MUCH in c.error()[1]
        c.send(compressed(query('INSERT INTO m.large (k, v) VALUES (2, ?)', [bytes(3 * MIB)])))
        assert c.answer()[0] == wire.RESULT
        c.ask('DELETE FROM m.large WHERE k = 2')


@pytest.mark.parametrize('framed', [True, False])
def test_thrift_results_beyond_the_limit_are_refused(node, framed):
    keys = [struct.pack('>H', p) for p in range(PARTITIONS)]
    columns = ('SELECT ' + ', '.join(['v'] * 3000) + ' FROM large').encode()
    with connected(node, 'm', framed=framed, timeout_s=60) as c:
        for call, *args in ((c.get_range_slices, WIDE, EVERYTHING, t.KeyRange(b'', b'', count=1000), ONE),
                            (c.multiget_slice, keys, WIDE, EVERYTHING, ONE),
                            (c.get_paged_slice, 'wide', t.KeyRange(b'', b'', count=10**6), b'', ONE),
                            (c.execute_cql3_query, columns, t.Compression.NONE, ONE),
                            (c.execute_cql_query, b'SELECT * FROM wide', t.Compression.NONE)):
            with pytest.raises(t.InvalidRequestException) as e:
                call(*args)
            assert TOO_MUCH in e.value.why
        assert c.multiget_count(keys, WIDE, EVERYTHING, ONE) == dict.fromkeys(keys, ROWS)


def test_a_thrift_call_that_is_much_larger_when_decoded(node):
    n = 4 * MIB  # Mutations without a field
    call = (b'\x80\x01\0\x01' + struct.pack('>I', 12) + b'batch_mutate' + bytes(4) +
            b'\x0d\0\x01\x0b\x0d' + struct.pack('>II', 1, 1) + b'k' +
            b'\x0b\x0f' + struct.pack('>II', 1, 4) + b'wide' + b'\x0c' + struct.pack('>I', n) + bytes(n) +
            b'\x08\0\x02\0\0\0\x01\0')
    with Connection(node, node.rpc_port, startup=False) as c:
        c.send(struct.pack('>I', len(call)) + call)
        assert TOO_MUCH.encode() in c.receive(struct.unpack('>I', c.receive(4))[0])


# ---- large answers within the limit ----

def test_large_answers_arrive_whole_between_small_ones(node):
    large, small = 'SELECT v FROM m.wide WHERE key = 0x0001', 'SELECT v FROM m.small'
    values = (struct.pack('>I', len(node.value)) + node.value) * ROWS
    for version, c, wrap in (4, BulkConnection(node), bytes), (5, CheckedConnection(node), wire.checked):
        with c:
            c.send(b''.join(wrap(wire.query(small if i % 2 else large, i, version=version)) for i in range(6)))
            answers = {stream: body for _, stream, body in (c.answer() for _ in range(6))}
            assert all(answers[i].endswith(b'\xca\xfe' if i % 2 else values) for i in range(6))


def test_an_event_waits_for_the_end_of_a_large_answer(node):
    with BulkConnection(node, receive_buffer=64 << 10) as c, Connection(node) as other:
        c.send(frame(wire.REGISTER, struct.pack('>HH', 1, 13) + b'SCHEMA_CHANGE'))
        assert c.answer()[0] == wire.READY
        c.send(query('SELECT v FROM m.wide WHERE key IN (0x0001, 0x0002)'))
        c.socket.recv(1, socket.MSG_PEEK)
        other.ask('CREATE TABLE m.announced (k int PRIMARY KEY)')
        assert c.answer()[2].count(node.value) == 2 * ROWS
        assert b'announced' in c.answer()[2]


def test_large_answers_are_compressed(node):
    with BulkConnection(node, startup=False) as c:
        assert startup(c, COMPRESSION='lz4') == wire.READY
        c.send(query('SELECT ' + ', '.join(['(blob)?'] * 3) + ' FROM m.small', [bytes(MIB)] * 3))
        _, flags, _, _, length = wire.HEADER.unpack(c.receive(wire.HEADER.size))
        body = c.receive(length)
        assert flags & 1
        assert lz4.block.decompress(body[4:], struct.unpack('>I', body[:4])[0]).endswith(
            (struct.pack('>I', MIB) + bytes(MIB)) * 3)


@pytest.mark.parametrize('framed', [True, False])
def test_large_thrift_calls_and_answers_arrive_whole(node, framed):
    value = noise(3 * MIB)
    with connected(node, 'm', framed=framed, timeout_s=60) as c:
        assert [x.column.value for x in c.get_slice(b'\0\1', WIDE, EVERYTHING, ONE)] == [node.value] * ROWS
        c.execute_cql3_query(b'CREATE TABLE IF NOT EXISTS big (key blob, c blob, v blob, PRIMARY KEY (key, c)) '
                             b'WITH COMPACT STORAGE', t.Compression.NONE, ONE)
        for key in b'a', b'b', b'c':
            c.insert(key, t.ColumnParent('big'), t.Column(b'c', value, 1), ONE)
        rows = c.get_range_slices(t.ColumnParent('big'), EVERYTHING, t.KeyRange(b'', b'', count=10), ONE)
        assert [[x.column.value for x in row.columns] for row in rows] == [[value]] * 3


# ---- many requests ----

def test_many_clients_wait_and_all_are_answered(node):
    def client(i):
        with BulkConnection(node) as c:
            c.send(query(f'SELECT v FROM m.wide WHERE key = 0x{i % PARTITIONS:04x}'))
            opcode, _, body = c.answer()
            assert opcode == wire.RESULT and len(body) > ROWS * len(node.value), body[:200]
            c.send(query('INSERT INTO m.small (k, v) VALUES (?, 0x) /*' + 'x' * 2 * MIB + '*/', [struct.pack('>i', -1)]))
            assert c.answer()[0] == wire.RESULT

    waits = metric(node, 'ilion_request_memory_waits_total')
    with concurrent.futures.ThreadPoolExecutor(48) as pool:
        list(pool.map(client, range(48)))
    assert metric(node, 'ilion_request_memory_waits_total') > waits
    with Connection(node) as c:
        c.ask('DELETE FROM m.small WHERE k = -1')


# ---- before login ----

def test_a_connection_gets_a_few_kib_before_login(make_node):
    node = make_node(config='authenticator: PasswordAuthenticator\n')
    for greeted in False, True:
        with Connection(node, startup=False) as c:
            if greeted:
                startup(c)
            c.send(frame(wire.OPTIONS, length=255 * MIB))
            code, text = c.error()
            assert code == PROTOCOL_ERROR and '8192 bytes that are allowed before' in text and c.closed()
    with Connection(node, startup=False) as c:
        startup(c, COMPRESSION='lz4')
        c.send(compressed(frame(wire.OPTIONS, bytes(MIB))))
        assert '8192 bytes that are allowed before' in c.error()[1]
    with Connection(node, startup=False) as c:
        startup(c, version=5)
        c.send(wire.checked(frame(wire.OPTIONS, version=5) * 10_000))
        assert b'8192 bytes that are allowed before' in c.receive(1000)
    for framed in True, False:
        with connected(node, framed=framed) as c, pytest.raises(t.InvalidRequestException) as e:
            c.insert(b'k', WIDE, t.Column(b'c', bytes(20_000), 1), ONE)
        assert 'at most 8192 bytes' in e.value.why


def ready_connection(node):
    """None if the idle timeout has closed the connection before its STARTUP."""
    c = Connection(node, startup=False)
    c.send(frame(wire.STARTUP, wire.HELLO))
    if answer := c.answer():
        assert answer[0] == wire.READY
        return c
    c.close()
    return None


def test_the_idle_timeout_applies_to_every_client_connection(make_node):
    node = make_node(config='native_transport_idle_timeout: 300ms\n')
    call = b'\x80\x01\x00\x01\0\0\0\x10describe_version\0\0\0\x01\0'
    beginnings = b'', b'\0', call, struct.pack('>I', len(call)) + call, struct.pack('>I', MIB) + call + bytes(1000)
    connections = [Connection(node, node.rpc_port, startup=False) for _ in beginnings]
    connections.append(eventually(lambda: ready_connection(node)))
    for c, data in zip(connections, (*beginnings, frame(wire.QUERY, b'x', length=MIB))):
        c.send(data)
    for c in connections:
        with c:
            assert c.closed()
