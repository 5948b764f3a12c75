"""What is done to a node's files: snapshots, backups, loading, checking, mending."""
import json
import os
import pathlib
import re
import shutil
import subprocess

import pytest

import driver
from cassandra import ConsistencyLevel, ReadFailure
from cassandra.protocol import ConfigurationException
from cassandra.query import SimpleStatement
from test_nodetool import TOOL, nodetool, ok, refused
from test_ring import Ring

pytestmark = pytest.mark.skipif(not TOOL.is_file(), reason='nodetool is not built')


@pytest.fixture(scope='module')
def session(node):
    cluster = driver.cluster_of(node)
    yield cluster.connect()
    cluster.shutdown()


@pytest.fixture
def keyspace(session, request):
    """An empty keyspace of the test's own, in use, without snapshots before and after."""
    name = request.node.name.removeprefix('test_')
    driver.keyspace_of(session, name)
    yield name
    session.execute(f'DROP KEYSPACE IF EXISTS {name}')


def directory(node, keyspace, table):
    """The table's newest one."""
    found = pathlib.Path(node.dir, 'data', keyspace).glob(f'{table}-*')
    return max(found, key=lambda path: path.stat().st_ctime_ns)


def data_files(path):
    """Oldest first."""
    return sorted((p.name for p in path.glob('*-Data.ldb')), key=lambda name: int(name.split('-')[0]))


def snapshots(node, keyspace):
    """{tag: its row} of listsnapshots."""
    lines = [line.split() for line in ok(node, 'listsnapshots').splitlines()]
    return {line[0]: line for line in lines if keyspace in line[1:2]}


def fill(session, table, n):
    for i in range(n):
        session.execute(f'INSERT INTO {table} (k, v) VALUES ({i}, {i * i})')


def numbers(session, table):
    return {row.k: row.v for row in session.execute(f'SELECT k, v FROM {table}')}


# ---- snapshots and backups ----

def test_snapshots(node, session, keyspace):
    session.execute('CREATE TABLE t (k int PRIMARY KEY, v int)')
    fill(session, 't', 3)
    told = ok(node, 'snapshot', '-t', 'one', '-cf', 't', keyspace)
    assert told == f'Requested creating snapshot(s) for [{keyspace}] with snapshot name [one] and options ' \
                   '{skipFlush=false}\nSnapshot directory: one\n'
    path = directory(node, keyspace, 't') / 'snapshots' / 'one'
    assert len(data_files(path)) == 1
    about = json.loads((path / 'manifest.json').read_text())
    assert about['files'] == data_files(path) and about['created_at'].endswith('Z')
    assert (path / 'schema.cql').read_text().startswith(
        f'CREATE TABLE IF NOT EXISTS {keyspace}.t (\n    k int PRIMARY KEY,\n    v int\n) WITH ')

    assert 'Snapshot one already exists.' in refused(node, 'snapshot', '-t', 'one', keyspace, status=2)
    assert 'not a valid snapshot name' in refused(node, 'snapshot', '-t', '../x', keyspace)
    assert 'nosuch' in refused(node, 'snapshot', 'nosuch')
    ok(node, 'snapshot', '-t', 'two', '-kt', f'{keyspace}.t,system_schema.tables')
    assert re.match(rf'Requested creating snapshot\(s\) for \[{keyspace}\] with snapshot name \[(\d+)\] and '
                    r'options {skipFlush=true}\nSnapshot directory: \1\n$',
                    ok(node, 'snapshot', '--skip-flush', keyspace))
    listed = snapshots(node, keyspace)
    assert len(listed) == 3 and listed['one'][2:5] == ['t', '0', 'bytes']
    session.execute('TRUNCATE t')
    assert snapshots(node, keyspace)['one'][3] != '0'

    assert 'Specify snapshot name or --all' in refused(node, 'clearsnapshot', keyspace)
    ok(node, 'clearsnapshot', '-t', 'one')
    assert 'one' not in snapshots(node, keyspace) and not path.exists()
    ok(node, 'clearsnapshot', '--all')
    assert ok(node, 'listsnapshots') == 'Snapshot Details: \nThere are no snapshots\n'


def test_auto_snapshots(node, session, keyspace):
    session.execute('CREATE TYPE pair (a int, b frozen<set<text>>)')
    session.execute('CREATE TABLE t (k int PRIMARY KEY, v int, p frozen<pair>, gone text)')
    session.execute('CREATE TABLE empty (k int PRIMARY KEY, v int)')
    session.execute('ALTER TABLE t DROP gone')
    fill(session, 't', 2)
    session.execute('TRUNCATE t')
    session.execute('TRUNCATE empty')
    fill(session, 't', 1)
    path = directory(node, keyspace, 't') / 'snapshots'
    session.execute(f'DROP KEYSPACE {keyspace}')
    tags = {tag.split('-')[0]: tag for tag in snapshots(node, keyspace)}
    assert sorted(tags) == ['dropped', 'truncated'] and tags['dropped'].endswith('-t')
    for tag in tags.values():
        assert len(data_files(path / tag)) == 1
    schema = (path / tags['dropped'] / 'schema.cql').read_text()
    assert schema.startswith(f'CREATE TYPE IF NOT EXISTS {keyspace}.pair (')
    assert f'ALTER TABLE {keyspace}.t DROP gone USING TIMESTAMP ' in schema
    driver.keyspace_of(session, keyspace)  # it makes the table again
    for statement in schema.split(';'):
        if statement.strip():
            session.execute(statement)
    ok(node, 'clearsnapshot', '--all', keyspace)
    assert not path.parent.exists()


def test_backups(node, session, keyspace):
    session.execute('CREATE TABLE t (k int PRIMARY KEY, v int)')
    assert ok(node, 'statusbackup') == 'not running\n'
    ok(node, 'enablebackup')
    assert ok(node, 'statusbackup') == 'running\n'
    fill(session, 't', 1)
    ok(node, 'flush', keyspace)
    ok(node, 'disablebackup')
    fill(session, 't', 1)
    ok(node, 'flush', keyspace)
    path = directory(node, keyspace, 't')
    assert data_files(path / 'backups') == data_files(path)[:1]
    assert len(data_files(path)) == 2


# ---- loading ----

def test_restore(node, session, keyspace):
    """A snapshot is taken, all is lost, all is there again: as docs/operate/backup-restore.md tells."""
    session.execute('CREATE TABLE t (k int PRIMARY KEY, v int)')
    fill(session, 't', 20)
    ok(node, 'snapshot', '-t', 'one', '-cf', 't', keyspace)
    fill(session, 't', 25)
    session.execute('TRUNCATE t')
    assert numbers(session, 't') == {}
    path = directory(node, keyspace, 't')
    assert ok(node, 'refresh', keyspace, 't') == f'0 SSTables loaded from {path}/upload\n'
    for name in data_files(path / 'snapshots' / 'one'):
        shutil.copy(path / 'snapshots' / 'one' / name, path / 'upload' / name)
    assert ok(node, 'refresh', keyspace, 't') == f'1 SSTables loaded from {path}/upload\n'
    assert numbers(session, 't') == {k: k * k for k in range(20)}
    assert data_files(path / 'upload') == [] and len(data_files(path)) == 1
    ok(node, 'clearsnapshot', '--all', keyspace)


def test_restore_as_with_cassandra(make_node):
    """Files copied into the table's own directory count after `refresh`, and after a restart."""
    node = make_node()
    with driver.connected(node) as session:
        driver.keyspace_of(session, 'ks')
        session.execute('CREATE TABLE t (k int PRIMARY KEY, v int)')
        fill(session, 't', 20)
        ok(node, 'snapshot', '-t', 'one', '-cf', 't', 'ks')
        path = directory(node, 'ks', 't')

        session.execute('TRUNCATE t')
        for name in data_files(path / 'snapshots' / 'one'):
            shutil.copy(path / 'snapshots' / 'one' / name, path / name)
        assert ok(node, 'refresh', 'ks', 't') == f'1 SSTables loaded from {path}/upload\n'
        assert numbers(session, 't') == {k: k * k for k in range(20)}
        session.execute('TRUNCATE t')
    node.stop()
    for name in data_files(path / 'snapshots' / 'one'):
        shutil.copy(path / 'snapshots' / 'one' / name, path / name)
    unknown = path.parent / ('other-' + 32 * '7')
    shutil.copytree(path / 'snapshots' / 'one', unknown)
    (path / 'nb-1-big-Data.db').write_bytes(b'')
    for _ in range(2):
        node.start()
        with driver.connected(node, 'ks') as session:
            assert numbers(session, 't') == {k: k * k for k in range(20)}
        assert len(data_files(path)) == len(data_files(unknown)) == 1
        node.stop()
    told = open(node.output).read()
    assert f'Ignoring the SSTables in {unknown}, which is not a table of this node' in told
    assert f'Ignoring {path}/nb-1-big-Data.db: load' in told


def test_import(node, session, keyspace):
    session.execute('CREATE TABLE t (k int PRIMARY KEY, v int)')
    session.execute('CREATE TABLE same (k int PRIMARY KEY, v int)')
    session.execute('CREATE TABLE other (k int, c timeuuid, v text, PRIMARY KEY (k, c))')
    session.execute('CREATE TABLE texts (k int PRIMARY KEY, v uuid)')
    fill(session, 't', 5)
    ok(node, 'snapshot', '-t', 'one', '-cf', 't', keyspace)
    path = directory(node, keyspace, 't') / 'snapshots' / 'one'
    assert ok(node, 'import', keyspace, 'same', str(path)) == f'1 SSTables loaded from {path}\n'
    assert numbers(session, 'same') == numbers(session, 't') and len(data_files(path)) == 1
    assert 'a clustering key does not match table other' in refused(node, 'import', keyspace, 'other', str(path), status=2)
    assert 'column v: ' in refused(node, 'import', '-e', keyspace, 'texts', str(path), status=2)
    assert 'nosuch' in refused(node, 'import', keyspace, 'same', '/nosuch', status=2)
    assert 'nosuch' in refused(node, 'refresh', keyspace, 'nosuch', status=2)
    ok(node, 'clearsnapshot', '--all', keyspace)


# ---- checking and mending ----

def damage(path, share=1 / 3):
    """One byte, in the middle of the rows (or at the end, where the index is)."""
    with open(path, 'r+b') as f:
        f.seek(int(path.stat().st_size * share))
        byte = f.read(1)
        f.seek(-1, os.SEEK_CUR)
        f.write(bytes([byte[0] ^ 0x10]))


def test_verify_and_scrub(make_node):
    node = make_node()
    cluster = driver.cluster_of(node)
    session = cluster.connect()
    driver.keyspace_of(session, 'ks')
    session.execute("CREATE TABLE t (k int PRIMARY KEY, v blob) WITH compression = {'enabled': false}")
    session.execute('CREATE TABLE u (k int PRIMARY KEY, v int)')
    fill(session, 'u', 3)
    for k in range(300):
        session.execute('INSERT INTO t (k, v) VALUES (%s, %s)', (k, bytes([k % 256] * 100)))
    ok(node, 'flush', 'ks')
    assert ok(node, 'verify') == ok(node, 'verify', '-e', 'ks', 't', 'u') == ''
    cluster.shutdown()
    path, = (directory(node, 'ks', 't') / name for name in data_files(directory(node, 'ks', 't')))
    node.stop()
    damage(path)
    node.start()
    told = nodetool(node, 'verify', 'ks', 't')
    assert told.returncode == 2 and str(path) in told.stdout and told.stdout.count('\n') == 1
    assert told.stderr.startswith('1 of 1 SSTables are damaged')
    assert ok(node, 'verify', 'ks', 'u') == ''
    found = re.fullmatch(r'ks\.t: (\d+) rows and \1 partitions lost, 1 holes, 0 malformed and 0 late '
                         r'entries\n', ok(node, 'scrub', 'ks', 't'))
    lost = int(found[1])
    assert 0 < lost < 100
    cluster = driver.cluster_of(node)
    rows = list(cluster.connect('ks').execute('SELECT k, v FROM t'))
    assert len(rows) == 300 - lost and all(r.v == bytes([r.k % 256] * 100) for r in rows)
    cluster.shutdown()
    assert ok(node, 'verify', 'ks', 't') == ok(node, 'scrub', '-ns') == ''
    assert [tag for tag in snapshots(node, 'ks') if tag.startswith('pre-scrub-')]
    assert not path.exists()


def test_upgrade_and_cleanup_alone(node, session, keyspace):
    session.execute('CREATE TABLE t (k int PRIMARY KEY, v int)')
    fill(session, 't', 9)
    ok(node, 'flush', keyspace)
    path = directory(node, keyspace, 't')
    before = data_files(path)
    assert ok(node, 'upgradesstables', keyspace) == ok(node, 'cleanup', keyspace) == ''
    assert data_files(path) == before
    ok(node, 'upgradesstables', '-a', keyspace, 't')
    assert 'granularity must be ROW or CELL' in refused(node, 'garbagecollect', '-g', 'ALL', keyspace)
    assert ok(node, 'garbagecollect', '-g', 'CELL', keyspace, 't') == ''
    assert data_files(path) != before and len(data_files(path)) == 1
    assert numbers(session, 't') == {k: k * k for k in range(9)}


def test_getsstables(node, session, keyspace):
    session.execute('CREATE TABLE t (k text PRIMARY KEY, v int)')
    session.execute("INSERT INTO t (k, v) VALUES ('here', 1)")
    ok(node, 'flush', keyspace)
    path = directory(node, keyspace, 't')
    expected = f'{path / data_files(path)[0]}\n'
    assert ok(node, 'getsstables', keyspace, 't', 'here') == expected
    assert ok(node, 'getsstables', '--hex-format', keyspace, 't', b'here'.hex()) == expected
    assert ok(node, 'getsstables', keyspace, 't', 'gone') == ''
    assert 'nosuch' in refused(node, 'getsstables', keyspace, 'nosuch', 'here', status=2)


def test_cleanup_in_a_ring():
    """What a node held as a replica goes when it is none any more."""
    ring = Ring(n=2)
    try:
        ring.start()
        cluster = ring.cluster()
        session = cluster.connect()
        session.execute("CREATE KEYSPACE ks WITH replication = "
                        "{'class': 'SimpleStrategy', 'replication_factor': 2}")
        session.execute('CREATE TABLE ks.t (k int PRIMARY KEY, v int)')
        for k in range(200):
            session.execute(SimpleStatement(f'INSERT INTO ks.t (k, v) VALUES ({k}, {k * k})',
                                            consistency_level=ConsistencyLevel.ALL))
        session.execute("ALTER KEYSPACE ks WITH replication = "
                        "{'class': 'SimpleStrategy', 'replication_factor': 1}")
        held = []
        for n in ring.nodes:
            ok(n, 'cleanup', 'ks')
            held.append(int(re.search(r'Number of keys \(estimate\): (\d+)', ok(n, 'cfstats', 'ks.t'))[1]))
        assert sum(held) == 200 and all(40 < n < 160 for n in held), held
        assert len(list(session.execute('SELECT k FROM ks.t'))) == 200
        cluster.shutdown()
    finally:
        ring.remove()


# ---- offline tools ----

def tool(name, *args, status=0):
    done = subprocess.run([TOOL.parent / name, *map(str, args)], capture_output=True, text=True,
                          timeout=60)
    assert done.returncode == status, done
    return done.stdout if status == 0 else done.stderr


def test_dump_shows_what_cql_reads(node, session, keyspace):
    session.execute('CREATE TABLE t (k int, c text, s int static, v blob, m map<text, int>, '
                    'PRIMARY KEY (k, c)) WITH CLUSTERING ORDER BY (c DESC)')
    for k in range(4):
        session.execute(f'UPDATE t SET s = {k * 10} WHERE k = {k}')
        for c in 'abc':
            session.execute(f"INSERT INTO t (k, c, v, m) VALUES ({k}, '{c}', 0x{k}{k}, {{'{c}': {k}}})")
    session.execute("INSERT INTO t (k, c) VALUES (1, 'x') USING TTL 1000 AND TIMESTAMP 1700000000123456")
    session.execute('DELETE FROM t WHERE k = 2')
    session.execute("DELETE v FROM t WHERE k = 3 AND c = 'a'")
    session.execute("DELETE FROM t WHERE k = 3 AND c > 'a' AND c <= 'b'")
    ok(node, 'compact', keyspace, 't')  # what is deleted goes
    path = directory(node, keyspace, 't')
    path /= data_files(path)[0]
    dumped = {part['partition']['key'][0]: part for part in json.loads(tool('sstabledump', path))}
    assert sorted(dumped) == ['0', '1', '2', '3']
    assert dumped['2']['rows'] == [] and 'marked_deleted' in dumped['2']['partition']['deletion_info']
    for k in '0', '1', '3':
        rows = dumped[k]['rows']
        assert rows[0]['type'] == 'static_block'
        assert rows[0]['cells'][0]['name'] == 's' and rows[0]['cells'][0]['value'] == int(k) * 10
        live = {}
        for row in rows[1:]:
            if row['type'] != 'row':
                continue
            assert 'liveness_info' in row
            cells = [c for c in row['cells'] if 'value' in c]
            live[row['clustering'][0]] = {c['name']: (c.get('path'), c['value']) for c in cells}
        read = {r.c: r for r in session.execute(f'SELECT c, v, m FROM t WHERE k = {k}')}
        assert list(live) == list(read)
        for c, cells in live.items():
            v, m = read[c].v, read[c].m
            assert cells.get('v', (None, None))[1] == (v and '0x' + v.hex())
            assert cells.get('m') == (m and ([c], m[c]))
    aged = next(row for row in dumped['1']['rows'] if row.get('clustering') == ['x'])['liveness_info']
    assert aged['tstamp'] == '2023-11-14T22:13:20.123456Z'
    assert aged['ttl'] == 1000 and not aged['expired']
    bounds = [row for row in dumped['3']['rows'] if row['type'] == 'range_tombstone_bound']
    assert [b['start']['clustering'] for b in bounds if 'start' in b] == [['b']]
    assert [(b['end']['clustering'], b['end']['type']) for b in bounds if 'end' in b] == [(['a'], 'exclusive')]
    assert json.loads(tool('sstabledump', '-e', path)) == [[k] for k in dumped]
    lines = tool('sstabledump', '-l', '-t', '-k', '1', '-k', '3', '-x', '3', path).splitlines()
    assert len(lines) == 1 and json.loads(lines[0])['partition']['key'] == ['1']
    assert '"tstamp" : "1700000000123456"' in lines[0]


def test_tools_without_a_schema(node, session, keyspace, tmp_path):
    session.execute('CREATE TABLE t (k int PRIMARY KEY, v text)')
    session.execute("INSERT INTO t (k, v) VALUES (1, 'one')")
    ok(node, 'flush', keyspace)
    path = directory(node, keyspace, 't')
    copy = tmp_path / '7-Data.ldb'
    shutil.copy(path / data_files(path)[0], copy)
    part, = json.loads(tool('sstabledump', copy))
    cell, = part['rows'][0]['cells']
    assert part['partition']['key'] == ['0x00000001'] and cell['value'] == '0x' + b'one'.hex()
    assert cell['name'].startswith('#')
    told = tool('sstablemetadata', copy)
    assert told.startswith(f'SSTable: {copy}\nPartitioner: org.apache.cassandra.dht.Murmur3Partitioner\n')
    assert '\ntotalRows: 1\n' in told and 'RegularColumns' not in told
    assert 'First token: -4069959284402364209 (0x00000001)\n' in told
    of_node = tool('sstablemetadata', path / data_files(path)[0])
    assert 'First token: -4069959284402364209 (1)\n' in of_node
    assert 'RegularColumns: v:org.apache.cassandra.db.marshal.UTF8Type\n' in of_node
    assert tool('sstableverify', '-v', tmp_path) == f'{copy} is whole\n'
    damage(copy)
    for name in 'sstableverify', 'sstabledump', 'sstablemetadata':
        said = tool(name, copy, status=1)
        assert said.startswith(f'{name}: {copy}'), said
    for name in 'sstableverify', 'sstabledump', 'sstablemetadata':
        assert tool(name, '--help').startswith('usage: ' + name)
        assert 'unknown option: --nosuch' in tool(name, '--nosuch', status=1)
        assert 'nosuch' in tool(name, tmp_path / 'nosuch', status=1)


def test_scrub_without_a_node(make_node):
    node = make_node()
    cluster = driver.cluster_of(node)
    session = cluster.connect()
    driver.keyspace_of(session, 'ks')
    session.execute('CREATE TABLE t (k int PRIMARY KEY, v int)')
    for k in range(20):
        session.execute(f'INSERT INTO t (k, v) VALUES ({k}, {k * k})')
        if k == 9:
            ok(node, 'flush')
    ok(node, 'flush', 'ks')
    cluster.shutdown()
    path = directory(node, 'ks', 't')
    first, second = data_files(path)
    assert 'in use by another process' in tool('sstablescrub', path, status=1)
    node.stop()
    assert tool('sstablescrub', '-n', path) == '2 SSTables: 0 written anew, 0 lost\n'
    damage(path / first, .99)
    with pytest.raises(RuntimeError, match='sstablescrub'):
        node.start()
    told = tool('sstablescrub', path).splitlines()
    assert told[0].startswith(f'{path / first} was moved to damaged/; none of its data is readable: ')
    assert told[1] == '2 SSTables: 0 written anew, 1 lost'
    assert data_files(path / 'damaged') == [first] and data_files(path) == [second]
    assert 'not a table directory' in tool('sstablescrub', node.dir, status=1)
    node.start()
    cluster = driver.cluster_of(node)
    assert numbers(cluster.connect('ks'), 't') == {k: k * k for k in range(10, 20)}
    cluster.shutdown()


def test_tools_take_names(make_node, monkeypatch):
    """sstableverify and sstablescrub KEYSPACE TABLE, as Cassandra has them."""
    node = make_node()
    with driver.connected(node) as session:
        driver.keyspace_of(session, 'ks')
        session.execute('CREATE TABLE t (k int PRIMARY KEY, v int)')
        fill(session, 't', 9)
        ok(node, 'flush', 'ks')
    path = directory(node, 'ks', 't')
    name, = data_files(path)
    monkeypatch.setenv('CASSANDRA_CONF', os.path.join(node.dir, 'conf'))
    monkeypatch.setenv('CASSANDRA_HOME', node.dir)
    assert tool('sstableverify', '-v', 'ks', 't') == f'{path / name} is whole\n'
    assert 'Unknown keyspace/table ks.nosuch' in tool('sstableverify', 'ks', 'nosuch', status=1)
    node.stop()
    assert tool('sstablescrub', 'ks', 't') == '1 SSTables: 0 written anew, 0 lost\n'


def test_start_without_a_file(make_node):
    """By disk_failure_policy; until it is given up, its table's reads fail rather than lack rows."""
    node = make_node(config='disk_failure_policy: best_effort\n')
    cluster = driver.cluster_of(node)
    session = cluster.connect()
    driver.keyspace_of(session, 'ks')
    for table in 'tu':
        session.execute(f'CREATE TABLE {table} (k int PRIMARY KEY, v int)')
        fill(session, table, 9)
        ok(node, 'flush', 'ks')
    session.execute('DELETE FROM t WHERE k = 3')
    ok(node, 'flush', 'ks')
    cluster.shutdown()
    path = directory(node, 'ks', 't')
    first, second = data_files(path)
    node.stop()
    damage(path / second, .99)
    node.start()
    told = [line for line in open(node.output).read().splitlines() if 'Starting without' in line]
    assert len(told) == 1 and str(path / second) in told[0] and 'sstablescrub' in told[0]
    cluster = driver.cluster_of(node)
    session = cluster.connect('ks')
    assert len(numbers(session, 'u')) == 9
    with pytest.raises(ReadFailure):
        numbers(session, 't')
    session.execute('INSERT INTO t (k, v) VALUES (20, 400)')
    assert 'SSTables that cannot be read: 1\n' in ok(node, 'tablestats', 'ks.t')
    checked = nodetool(node, 'verify', 'ks')
    assert checked.returncode == 2 and str(path / second) in checked.stdout
    assert ok(node, 'scrub', 'ks') == \
        'ks.t: 1 SSTables could not be opened and were moved to damaged/\n'
    assert data_files(path / 'damaged') == [second]
    assert sorted(numbers(session, 't')) == [0, 1, 2, 3, 4, 5, 6, 7, 8, 20]  # 3: its deletion is lost
    assert ok(node, 'verify', 'ks') == ''
    cluster.shutdown()


def test_dump_of_the_commit_log(make_node):
    node = make_node(config='commitlog_sync: batch\ncommitlog_sync_batch_window_in_ms: 2\n')
    cluster = driver.cluster_of(node)
    session = cluster.connect()
    driver.keyspace_of(session, 'ks')
    session.execute('CREATE TABLE t (k int, c text, v int, PRIMARY KEY (k, c))')
    session.execute('CREATE TABLE gone (k int PRIMARY KEY)')
    session.execute("INSERT INTO t (k, c, v) VALUES (1, 'a', 10) USING TIMESTAMP 1700000000123456")
    session.execute("DELETE FROM t WHERE k = 1 AND c > 'a'")
    session.execute('DELETE FROM t WHERE k = 2')
    session.execute('INSERT INTO gone (k) VALUES (5)')
    session.execute('DROP TABLE gone')
    cluster.shutdown()
    log = pathlib.Path(node.dir, 'commitlog')

    def records(*args):
        return [json.loads(line) for line in tool('commitlogdump', *args).splitlines()]

    both = records('-k', '1', log)  # the node runs
    assert [r['table'] for r in both] == ['ks.t', 'ks.t'] and both[0]['offset'] < both[1]['offset']
    row, = both[0]['rows']
    assert row['clustering'] == ['a'] and row['cells'] == [{'name': 'v', 'value': 10}]
    assert row['liveness_info'] == {'tstamp': '2023-11-14T22:13:20.123456Z'}
    assert [b['start']['clustering'] for b in both[1]['rows'] if 'start' in b] == [['a']]
    last, = records('-k', '2', log)
    assert 'marked_deleted' in last['partition']['deletion_info'] and last['rows'] == []
    node.kill()
    everything = records(log)
    assert len(everything) > 20 and all(r in everything for r in both + [last])
    assert [r['partition']['key'] for r in everything if '.' not in r['table']] == [['0x00000005']]

    elsewhere = pathlib.Path(node.dir, 'copy')  # by another name, with no schema beside it
    shutil.copy(log / last['segment'], elsewhere)
    assert '0x00000002' in [r['partition']['key'][0] for r in records(elsewhere)]
    assert records('--data', f'{node.dir}/data', '--commitlog', log, '-k', '2', elsewhere)[0]['table'] == 'ks.t'

    path = log / both[1]['segment']
    with open(path, 'r+b') as f:
        f.seek(both[1]['offset'] + 30)
        f.write(b'damage')
    done = subprocess.run([TOOL.parent / 'commitlogdump', log], capture_output=True, text=True)
    assert done.returncode == 1
    assert re.search(rf"{path}: \d+ bytes from offset {both[1]['offset']} on are damaged\n", done.stderr)
    left = [json.loads(line) for line in done.stdout.splitlines()]
    assert len(left) == len(everything) - 1 and last['offset'] in [r['offset'] for r in left]
    assert 'nosuch' in tool('commitlogdump', log / 'nosuch', status=1)
    assert tool('commitlogdump', '--help').startswith('usage: commitlogdump')


def segment_formats(log):
    """Of the segments that are there, while others are being made and removed."""
    for path in log.glob('CommitLog-*.log'):
        try:
            with open(path, 'rb') as f:
                head = f.read(8)
        except FileNotFoundError:
            continue
        if head.startswith(b'ILCL'):
            yield head[7]


def test_segments_used_again(make_node):
    node = make_node(config='commitlog_sync: batch\ncommitlog_segment_size: 1MiB\nworker_threads: 1\n')
    cluster = driver.cluster_of(node)
    session = cluster.connect()
    driver.keyspace_of(session, 'ks')
    session.execute('CREATE TABLE t (k int PRIMARY KEY, v blob)')
    insert = session.prepare('INSERT INTO t (k, v) VALUES (?, ?)')
    log = pathlib.Path(node.dir, 'commitlog')
    formats = set()
    for k in range(60):
        session.execute(insert, (k, os.urandom(100_000)))
        if k % 20 == 19:
            ok(node, 'flush')
        formats |= set(segment_formats(log))
    assert formats == {2, 3}  # files of their own, and such as an earlier segment has left
    cluster.shutdown()
    done = subprocess.run([TOOL.parent / 'commitlogdump', log], capture_output=True, text=True)
    assert (done.returncode, done.stderr) == (0, '')
    node.kill()
    node.start()
    cluster = driver.cluster_of(node)
    assert cluster.connect('ks').execute('SELECT count(*) FROM t').one()[0] == 60
    cluster.shutdown()
    assert not [path for path in log.iterdir() if path.suffix == '.idle']


def test_paths_samples_compression(node, session, keyspace):
    session.execute('CREATE TABLE t (k int PRIMARY KEY, v int)')
    fill(session, 't', 30)
    ok(node, 'flush', keyspace)
    path = directory(node, keyspace, 't')
    expected = f'Keyspace: {keyspace}\n\tTable: t\n\tPaths:\n\t\t{path}\n\n----------------\n'
    assert ok(node, 'datapaths', keyspace) == ok(node, 'datapaths', f'{keyspace}.t') == expected
    assert expected in ok(node, 'datapaths')
    assert list(json.loads(ok(node, 'datapaths', '-F', 'json', keyspace))[keyspace]) == ['t']
    lines = ok(node, 'rangekeysample').splitlines()
    tokens = [int(line) for line in lines[1:]]
    own = {r[0] for r in session.execute('SELECT token(k) FROM t')}
    assert lines[0] == 'RangeKeySample: ' and tokens == sorted(tokens) and len(own & set(tokens)) > 15
    before = data_files(path)
    ok(node, 'recompress_sstables', keyspace, 't')
    assert data_files(path) == before
    session.execute("ALTER TABLE t WITH compression = {'class': 'DeflateCompressor'}")
    ok(node, 'recompress_sstables', keyspace)
    after, = data_files(path)
    assert [after] != before and 'DeflateCompressor' in tool('sstablemetadata', path / after)
    session.execute("ALTER TABLE t WITH compression = {'class': 'ZstdCompressor', 'compression_level': 6}")
    ok(node, 'upgradesstables', '-a', keyspace, 't')
    assert 'ZstdCompressor' in tool('sstablemetadata', path / data_files(path)[0])
    assert session.execute('SELECT count(*) FROM t').one()[0] > 0
    with pytest.raises(ConfigurationException, match='compression_level=40 is invalid'):
        session.execute("ALTER TABLE t WITH compression = {'class': 'ZstdCompressor', 'compression_level': 40}")
    assert numbers(session, 't') == {k: k * k for k in range(30)}
