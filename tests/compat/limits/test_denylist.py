"""The partition denylist. The messages begin as those of Cassandra 5.0."""
import json

import pytest

import thrift_client
from admin_client import ask, nodetool
from backup_clusters import started
from conftest import Node, require_program
from monitor_client import metrics
from waiting import eventually
from wire import ERROR, Connection, query

ENABLED = 'partition_denylist_enabled: true\n'
TOKEN, INVALID = -4069959284402364209, 0x2200  # the token of the key 1
PARTITION = f'denylisted partition [0xDecoratedKey({TOKEN}, 00000001)] in d/'
SCHEMA = """CREATE KEYSPACE d WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}; USE d;
    CREATE TABLE t (k int, c int, v int, l list<int>, e vector<float, 2>, PRIMARY KEY (k, c));
    CREATE INDEX ON t (v); CREATE INDEX ON t (e) USING 'sai';
    CREATE TABLE counters (k int PRIMARY KEY, n counter); CREATE TABLE free (k int PRIMARY KEY, v int);
    CREATE TABLE tx (k int PRIMARY KEY, v int) WITH transactional_mode = 'full';
    CREATE TABLE old (key blob, column1 blob, value blob, PRIMARY KEY (key, column1)) WITH COMPACT STORAGE;
    INSERT INTO t (k, c, v, l, e) VALUES (1, 1, 1, [1], [1, 1]); INSERT INTO t (k, c, v, e) VALUES (2, 1, 1, [1, 2])"""
READS = ['SELECT * FROM t WHERE k = 1', 'SELECT * FROM t WHERE k = 1 AND c = 1', 'SELECT * FROM t WHERE k IN (0, 1, 2) LIMIT 1',
         'SELECT count(*) FROM t WHERE k = 1', 'SELECT * FROM t WHERE k = 1 AND v = 1', 'SELECT * FROM tx WHERE k = 1',
         'SELECT * FROM t WHERE k = 1 ORDER BY e ANN OF [1, 1] LIMIT 1',
         'BEGIN TRANSACTION LET x = (SELECT * FROM tx WHERE k = 1); UPDATE tx SET v = 1 WHERE k = 2; COMMIT TRANSACTION']
RANGES = ['SELECT * FROM t', 'SELECT DISTINCT k FROM t', 'SELECT * FROM t WHERE v = 1', 'SELECT * FROM tx',
          'SELECT * FROM t ORDER BY e ANN OF [1, 1] LIMIT 2', f'SELECT * FROM t WHERE token(k) >= {TOKEN}',
          f'SELECT * FROM t WHERE token(k) <= {TOKEN}']
WRITES = ['INSERT INTO t (k, c, v) VALUES (1, 1, 1)', 'DELETE FROM t WHERE k = 1 AND c = 5', 'INSERT INTO tx (k) VALUES (1)',
          'UPDATE t SET v = 1 WHERE k IN (2, 1) AND c = 1', 'UPDATE counters SET n = n + 1 WHERE k = 1',
          'BEGIN BATCH INSERT INTO free (k) VALUES (7) UPDATE t SET v = 1 WHERE k = 1 AND c = 1 APPLY BATCH',
          'BEGIN TRANSACTION UPDATE tx SET v = 1 WHERE k = 1; COMMIT TRANSACTION']
BOTH = ['UPDATE t SET v = 1 WHERE k = 1 AND c = 1 IF v = 1', 'UPDATE t SET l[0] = 1 WHERE k = 1 AND c = 1']
OTHERS = ['SELECT * FROM t WHERE k IN (0, 2)', 'SELECT * FROM free', 'INSERT INTO free (k) VALUES (1)',
          f'SELECT * FROM t WHERE token(k) > {TOKEN}', f'SELECT * FROM t WHERE token(k) < {TOKEN}',
          'UPDATE t SET v = 1 WHERE k = 2 AND c = 1 IF v = 1']


def refusal(c, text):
    """The message, or None if the statement succeeds."""
    c.send(query(text))
    opcode, _, body = c.answer()
    assert opcode != ERROR or (int.from_bytes(body[:4], 'big') == INVALID and b'denylisted' in body), (text, body)
    return body[6:].decode() if opcode == ERROR else None


def denylist(node, *args, status=0):
    done = nodetool(node, 'denylist', *args)
    assert done.returncode == status, done.stdout + done.stderr
    return done.stdout + done.stderr


def change(node, **settings):
    for name, value in settings.items():
        assert ask(node, f'POST /api/v1/settings/set?name=denylist_{name}&value={str(value).lower()}').status == 200


def console(node, text):
    """The rows of a statement on the management port."""
    return ask(node, 'POST /api/v1/cql', body=json.dumps({'statement': text}),
               headers={'Content-Type': 'application/json'}).json['rows']


def list_by_cql(c, keyspace, table, key):
    c.ask(f"INSERT INTO system_distributed.partition_denylist (ks_name, table_name, key) VALUES ('{keyspace}', '{table}', {key})")


@pytest.fixture(scope='module')
def node():
    node = Node(require_program(), config=ENABLED + 'worker_threads: 2\n')
    try:
        with Connection(node.start()) as c:
            for statement in SCHEMA.split(';'):
                c.ask(statement)
            eventually(lambda: c.send(query(RANGES[4])) or c.answer()[0] != ERROR)  # the indexes are built
        for table in 't', 'counters', 'tx':
            assert denylist(node, 'add', 'd', table, '1') == f'The denylist is in force on: {node.host}\n'
        denylist(node, 'add', '--hex-format', 'd', 'old', '6b')
        yield node
        assert node.stop() == 0, node.log()
    finally:
        node.remove()


@pytest.fixture
def c(node):
    with Connection(node) as c:
        c.ask('USE d')
        yield c
    change(node, reads_enabled=True, writes_enabled=True, range_reads_enabled=True, max_keys_per_table=1000, max_keys_total=10000)


def test_refusals_cause_no_work(node, c):
    def work():
        return {name: n for name, n in metrics(node).items() if name.startswith('ilion_table_') and 'table="t"' in name
                and name.split('{')[0].endswith(('reads_total', 'writes_total'))}

    before, work_before = metrics(node), work()
    assert {refusal(c, text).rsplit('/', 1)[0] + '/' for text in READS + BOTH[1:]} == {f'Unable to read {PARTITION}'}
    assert {refusal(c, text).rsplit('/', 1)[0] + '/' for text in WRITES} == {f'Unable to write to {PARTITION}'}
    assert refusal(c, BOTH[0]) == f'Unable to CAS write to {PARTITION}t (k = 1)'
    assert all(refusal(c, text) for text in RANGES)
    assert work() == work_before != {}
    names = [f'ilion_denylist_refusals_total{{operation="{kind}"}}' for kind in ('read', 'range', 'write')]
    assert [metrics(node)[name] - before[name] for name in names] == [len(READS) + 1, len(RANGES), len(WRITES) + 1]
    assert c.ask('SELECT * FROM free WHERE k = 7').endswith(bytes(4))  # no row
    start = 'Attempted to read a range containing 1 denylisted keys in d/t. Range read: token range: '
    assert refusal(c, RANGES[0]) == start + '(-9223372036854775808, -9223372036854775808)'
    assert refusal(c, f'SELECT * FROM t WHERE token(k) > {TOKEN - 1} AND token(k) <= 5') == start + f'({TOKEN - 1}, 5]'
    assert not any(refusal(c, text) for text in OTHERS)


@pytest.mark.parametrize('kind, refused', [('reads', READS + BOTH), ('range_reads', RANGES), ('writes', WRITES + BOTH)])
def test_each_switch_acts_alone(node, c, kind, refused):
    change(node, **{f'{other}_enabled': other == kind for other in ('reads', 'range_reads', 'writes')})
    assert {text for text in READS + RANGES + WRITES + BOTH if refusal(c, text)} == set(refused)


def test_thrift(node):
    types = thrift_client.generated()[1]
    parent, column = types.ColumnParent('old'), types.Column(b'a', b'1', 1)
    everything, none = types.SlicePredicate(slice_range=types.SliceRange(b'', b'')), types.Compression.NONE
    with thrift_client.connected(node, 'd') as client:
        calls = [lambda k: client.insert(k, parent, column, 1),
                 lambda k: client.batch_mutate({k: {'old': [types.Mutation(types.ColumnOrSuperColumn(column))]}}, 1),
                 lambda k: client.cas(k, 'old', [], [column], types.ConsistencyLevel.SERIAL, 1),
                 lambda k: client.get(k, types.ColumnPath('old', column=b'a'), 1),
                 lambda k: client.multiget_slice([b'other', k], parent, everything, 1),
                 lambda k: client.get_range_slices(parent, everything, types.KeyRange(k, k), 1),
                 lambda k: client.execute_cql_query(f"SELECT * FROM old WHERE KEY = '{k.hex()}'".encode(), none),
                 lambda k: client.execute_cql_query(f"UPDATE old SET '61' = '62' WHERE KEY = '{k.hex()}'".encode(), none),
                 lambda k: client.execute_cql3_query(f'SELECT * FROM old WHERE key = 0x{k.hex()}'.encode(), none, 1),
                 lambda k: client.remove(k, types.ColumnPath('old'), 2, 1)]
        for call in calls:
            call(b'free')
            with pytest.raises(types.InvalidRequestException, match='denylisted'):
                call(b'k')


def test_it_locks_nobody_out(node, c):
    assert 'system keyspace' in denylist(node, 'add', 'system', 'local', 'local', status=1)
    list_by_cql(c, 'system', 'local', '0x' + b'local'.hex())
    denylist(node, 'reload')
    c.ask("SELECT * FROM system.local WHERE key = 'local'")
    assert console(node, 'SELECT v FROM d.t WHERE k = 1') == [['1']]
    c.ask('CREATE MATERIALIZED VIEW by_c AS SELECT k, c FROM t WHERE k IS NOT NULL AND c IS NOT NULL PRIMARY KEY (c, k)')
    eventually(lambda: nodetool(node, 'viewbuildstatus', 'd.by_c').returncode == 0)
    assert not c.ask('SELECT c FROM by_c WHERE c = 1 AND k = 1').endswith(bytes(4))  # it has the row
    c.ask('DROP MATERIALIZED VIEW by_c')


@pytest.mark.parametrize('kind, shown, wrong', [
    ('tuple<int, text, inet>', "(1, 'it''s: (a), b', null)", '(1)'), ('list<text>', "['', 'null']", '[null]'),
    ('set<int>', '{-1, 2}', '{2, -1}'), ('vector<float, 2>', '[1.5, -2.0]', '[1.5]'),
    ('map<time, frozen<list<blob>>>', "{'01:02:03.000000004': [0x, 0xab], '05:00:00.000000001': []}", "{'01:02:03'}"),
    ('place', "{name: 'a', at: (1, true)}", "{name: 'a', at: (1, true), more: 1}")])
def test_keys_with_elements_have_the_form_that_nodetool_prints(node, c, kind, shown, wrong):
    name = kind.split('<')[0] + '_keys'
    c.ask('CREATE TYPE IF NOT EXISTS place (name text, at tuple<int, boolean>)')
    c.ask(f"CREATE TABLE {name} (a {kind if 'vector' in kind else f'frozen<{kind}>'}, b text, PRIMARY KEY ((a, b)))")
    denylist(node, 'add', 'd', name, f'{shown}:x:y')
    assert refusal(c, f"INSERT INTO {name} (a, b) VALUES ({shown}, 'x:y')")
    assert f'{shown}:x:y' in denylist(node, 'list', 'd', name)
    for bad in wrong, shown[:-1]:
        assert 'no value of type' in denylist(node, 'add', 'd', name, f'{bad}:x', status=1)
    denylist(node, 'remove', 'd', name, f'{shown}:x:y')


def test_likely_mistakes_get_advice(node, c):
    c.ask('CREATE TABLE names (k text PRIMARY KEY)')
    assert 'the quotes are part of the key' in denylist(node, 'add', 'd', 'names', "'q'")
    c.ask('DROP TABLE names')
    assert 'in hexadecimal' in denylist(node, 'remove', 'd', 'names', "'q'", status=2)
    denylist(node, 'remove', '--hex-format', 'd', 'names', b"'q'".hex())


def test_composite_keys_have_the_form_that_nodetool_prints(node, c):
    c.ask('CREATE TABLE events (at timestamp, ip inet, name text, PRIMARY KEY ((at, ip, name)))')
    c.ask('CREATE TABLE pairs (a text, b text, PRIMARY KEY ((a, b)))')
    write = "INSERT INTO events (at, ip, name) VALUES (1700000000123, '2001:db8:1:2:3:4:5:6', 'x:y')"
    c.ask(write)
    denylist(node, 'add', '--hex-format', 'd', 'events', '00080000018bcfe5687b00' '001020010db8000100020003000400050006' '00'
             '0003783a7900')
    assert refusal(c, write)
    shown, = (k['key'] for k in ask(node, 'GET /api/v1/denylist?keyspace=d&table=events').json['keys'])
    assert shown.count(':') > 10 and shown in denylist(node, 'list', 'd', 'events')
    denylist(node, 'remove', 'd', 'events', shown)
    assert not refusal(c, write)
    assert 'does not have this key' in denylist(node, 'remove', 'd', 'events', shown, status=2)
    assert 'several keys' in denylist(node, 'add', 'd', 'pairs', 'a:b:c', status=1)
    assert '2 parts' in denylist(node, 'add', 'd', 'pairs', 'a', status=1)
    assert 'no partition key' in denylist(node, 'add', '--hex-format', 'd', 'pairs', '61', status=1)
    assert 'hexadecimal' in denylist(node, 'add', '--hex-format', 'd', 'pairs', 'zz', status=1)
    denylist(node, 'add', 'd', 'pairs', 'a:b')
    assert refusal(c, "INSERT INTO pairs (a, b) VALUES ('a', 'b')")
    list_by_cql(c, 'd', 'pairs', '0xff')  # no key of that table
    assert len(denylist(node, 'list', 'd', 'pairs').splitlines()) == 3
    c.ask('DROP TABLE pairs')
    for key in 'ff', '0001610000016200':
        denylist(node, 'remove', '--hex-format', 'd', 'pairs', key)
    assert 'pairs' not in denylist(node, 'list')


def test_limits(node, c):
    change(node, max_keys_per_table=1)
    assert 'is full' in denylist(node, 'add', 'd', 't', '2', status=1)
    denylist(node, 'add', 'd', 't', '1')  # again
    change(node, max_keys_per_table=1100)
    for first in range(1000, 2200, 100):  # more than a page
        c.ask('BEGIN UNLOGGED BATCH %s APPLY BATCH' % ' '.join(
            f"INSERT INTO system_distributed.partition_denylist (ks_name, table_name, key) VALUES ('d', 'free', intAsBlob({k}))"
            for k in range(first, first + 100)))
    denylist(node, 'reload')
    assert [bool(refusal(c, f'SELECT * FROM free WHERE k = {k}')) for k in (1000, 2099, 2100)] == [True, True, False]
    assert 'Further keys are ignored' in denylist(node, 'list') and 'some of its keys are ignored' in node.log()
    change(node, max_keys_per_table=2)  # a load skips the rest of `free`, but none of the other four tables
    eventually(lambda: metrics(node)['ilion_denylist_keys'] == 2 + 4)
    change(node, max_keys_total=3)
    eventually(lambda: metrics(node)['ilion_denylist_keys'] == 3)
    c.ask("DELETE FROM system_distributed.partition_denylist WHERE ks_name = 'd' AND table_name = 'free'")
    change(node, max_keys_per_table=1000, max_keys_total=10000)
    denylist(node, 'reload')


def test_it_holds_from_the_start_until_it_is_disabled(node):
    with Connection(node.restart()) as c:
        assert refusal(c, 'SELECT * FROM d.t WHERE k = 1')
        denylist(node, 'disable')
        assert not refusal(c, 'SELECT * FROM d.t WHERE k = 1')
        assert 'Not in force' in denylist(node, 'reload', status=1) and 'disabled on this node' in denylist(node, 'list')
        denylist(node, 'enable')
        eventually(lambda: refusal(c, 'SELECT * FROM d.t WHERE k = 1'))


def is_denied(node, customer='acme'):
    with Connection(node) as c:
        return bool(refusal(c, f"SELECT * FROM shop.orders WHERE customer = '{customer}'"))


@pytest.mark.rings
def test_a_ring_keeps_the_list_and_the_partition(tmp_path):
    with started(3, tmp_path.as_uri(), ENABLED + 'denylist_initial_load_retry: 1s\nhinted_handoff_enabled: false\n') as cluster:
        first, second, last = cluster.nodes
        cluster.create_orders()
        cluster.disconnect()
        last.stop()
        cluster.wait_states({'UN': 2, 'DN': 1}, [first])
        with Connection(first) as c:
            c.ask("INSERT INTO shop.orders (customer, id) VALUES ('acme', -1)")
        assert denylist(first, 'add', 'shop', 'orders', 'acme').splitlines()[1].endswith(f'at their start: {last.host}')
        assert is_denied(first) and is_denied(second) and not is_denied(second, 'globex')

        second.stop()
        assert 'Failed to load it' in denylist(first, 'reload', status=1)
        assert is_denied(first) and metrics(first)['ilion_denylist_failed_loads_total'] > 0
        second.start()
        last.start()
        cluster.wait_states({'UN': 3})
        eventually(lambda: is_denied(second) and is_denied(last))

        cluster.tool('repair', '--full', 'shop')
        assert console(last, "SELECT id FROM shop.orders WHERE customer = 'acme' AND id = -1") == [['-1']]
        cluster.tool('backup', '--name', 'b')
        cluster.tool('restore', '--name', 'b', '--keyspace', 'shop', '--replace')
        assert is_denied(first)
        denylist(last, 'remove', 'shop', 'orders', 'acme')
        assert not any(map(is_denied, cluster.nodes))
        assert cluster.execute("SELECT count(*) FROM shop.orders WHERE customer = 'acme'") == [(251,)]
