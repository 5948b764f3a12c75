"""A table that a restore creates or replaces serves no request before it has its rows."""
import contextlib
import itertools
import pathlib
import re
import threading

import pytest

import thrift_client
from backup_clusters import CONTINUOUS, BackupCluster, failing_load, moment, started
from cassandra import ConsistencyLevel as CL
from cassandra import InvalidRequest
from cassandra.query import BatchStatement, SimpleStatement
from nodetool_runs import get
from ring_changes import begin
from rings import change_config
from waiting import eventually

CLOSED = 'a restore is running or was interrupted'
KEYSPACE = "CREATE KEYSPACE {} WITH replication = {{'class': 'SimpleStrategy', 'replication_factor': {}}}"
TABLES = '''CREATE TABLE shop.t (k int PRIMARY KEY, v int, e vector<float, 2>) WITH cdc = {'enabled': true};
    CREATE INDEX ON shop.t (v); CREATE INDEX ON shop.t (e) USING 'sai';
    CREATE MATERIALIZED VIEW shop.by_v AS SELECT k, v FROM shop.t WHERE v IS NOT NULL AND k IS NOT NULL PRIMARY KEY (v, k);
    CREATE TABLE shop.n (k int PRIMARY KEY, n counter);
    CREATE TABLE shop.x (k int PRIMARY KEY, v int) WITH transactional_mode = 'full';
    CREATE TABLE shop.cf (k blob, c blob, v blob, PRIMARY KEY (k, c)) WITH COMPACT STORAGE;
    INSERT INTO shop.t (k, v, e) VALUES (1, 2, [1, 1]); UPDATE shop.n SET n = n + 1000 WHERE k = 1;
    INSERT INTO shop.x (k, v) VALUES (1, 2); INSERT INTO shop.cf (k, c, v) VALUES (0x01, 0x02, 0x03)'''
OTHER = 'INSERT INTO other.x (k, v) VALUES (7, 7)'
REQUESTS = [
    'SELECT * FROM shop.t WHERE k = 1', 'SELECT count(*) FROM shop.t', 'SELECT k FROM shop.t WHERE v = 2',
    'SELECT k FROM shop.t ORDER BY e ANN OF [1, 1] LIMIT 1', 'SELECT * FROM shop.by_v', 'SELECT * FROM shop.t_scylla_cdc_log',
    'SELECT * FROM shop.t USING TIMEOUT 5s', 'INSERT INTO shop.t (k, v) VALUES (5, 5)', 'DELETE FROM shop.t WHERE k = 1',
    'UPDATE shop.n SET n = n + 1 WHERE k = 1', 'INSERT INTO shop.t (k, v) VALUES (1, 5) IF NOT EXISTS',
    f'BEGIN BATCH DELETE FROM shop.t WHERE k = 1; {OTHER} APPLY BATCH',
    f'BEGIN TRANSACTION LET a = (SELECT v FROM shop.x WHERE k = 1); IF a IS NULL THEN {OTHER}; END IF COMMIT TRANSACTION',
    f'BEGIN TRANSACTION {OTHER}; DELETE FROM shop.x WHERE k = 1; COMMIT TRANSACTION', 'TRUNCATE shop.t']
numbers = itertools.count()


@pytest.fixture(scope='module')
def node(tmp_path_factory):
    with started(1, tmp_path_factory.mktemp('backups').as_uri(), CONTINUOUS + 'auto_snapshot: false\n') as cluster:
        yield cluster


@pytest.fixture
def cluster(node):
    """With the keyspace `shop`, and the backup `cluster.last` of it."""
    for keyspace in node.keyspaces():
        node.execute(f'DROP KEYSPACE {keyspace}')
    node.execute(f"{KEYSPACE.format('shop', 1)}; {TABLES}")
    backup(node)
    return node


def backup(cluster):
    cluster.last = f'b{next(numbers)}'
    cluster.tool('backup', '--name', cluster.last)
    return cluster.last


def interrupt(cluster, *options, keyspace='shop', node=0):
    """A restore of the last backup, which creates its tables and fails to load them on that node."""
    with failing_load(cluster, keyspace, node):
        assert 'again to resume' in cluster.refusal('restore', cluster.last, *options)


def refusal(session, request='SELECT * FROM shop.t'):
    with pytest.raises(InvalidRequest, match=CLOSED) as error:
        session.execute(request)
    return str(error.value)


def resume(cluster, message, node=0):
    """Runs the command that the error names."""
    return cluster.tool(*re.search('to resume: nodetool ([^"]*)', message)[1].split(), node=node)


def advice(cluster):
    return [r['advice'] for r in get(cluster.nodes[0], 'diagnosis')['reasons'] if r['kind'] == 'restore_interrupted']


def leftovers(cluster):
    return [path for node in cluster.nodes for path in pathlib.Path(node.dir).glob('data/.restore')]


def assert_restored(session):
    for query, row in {'k, v FROM shop.t': (1, 2), 'k FROM shop.t WHERE v = 2': (1,), '* FROM shop.by_v': (2, 1),
                       '* FROM shop.n': (1, 1000), '* FROM shop.x': (1, 2)}.items():
        assert session.execute(f'SELECT {query}').all() == [row]


# ---- one node ----

def test_the_diagnosis_names_the_way_out(cluster):
    cluster.execute('DROP KEYSPACE shop')
    interrupt(cluster, '--keyspace', 'shop')
    text, = eventually(lambda: advice(cluster))
    cluster.tool(*re.search('with nodetool (.*), or drop', text)[1].split())
    assert not advice(cluster)
    assert_restored(cluster.session)


@pytest.mark.parametrize('resumes', [True, False])
def test_the_diagnosis_reports_an_interrupted_merge(cluster, resumes):
    cluster.execute('DROP KEYSPACE shop')
    cluster.execute(f"{KEYSPACE.format('shop', 1)}; CREATE TABLE shop.n (k int PRIMARY KEY, n counter)")
    interrupt(cluster, '--table', 'shop.n', '--merge')
    cluster.nodes[0].kill()
    cluster.restart(0)
    assert 'no other option' in cluster.refusal('restore', '--abandon', '--dry-run')
    text, = eventually(lambda: advice(cluster))
    cluster.tool(*re.findall('with nodetool (.*?),', text)[0 if resumes else 1].split())
    assert not advice(cluster) and not leftovers(cluster)
    assert cluster.execute('SELECT * FROM shop.n') == ([(1, 1000)] if resumes else [])


def test_every_kind_of_request_is_refused(cluster):
    session = cluster.session
    cluster.execute(KEYSPACE.format('other', 1))
    cluster.execute("CREATE TABLE other.x (k int PRIMARY KEY, v int) WITH transactional_mode = 'full'")
    earlier = [session.prepare(text) for text in REQUESTS]
    cluster.execute('DROP KEYSPACE shop')
    interrupt(cluster, '--keyspace', 'shop')
    for request in *REQUESTS, *earlier, SimpleStatement(REQUESTS[0], consistency_level=CL.SERIAL):
        refusal(session, request)
    meanwhile = session.prepare('SELECT v FROM shop.t WHERE k = 1')
    for entry in 'DELETE FROM shop.t WHERE k = 1', session.prepare('DELETE FROM shop.t WHERE k = 1'):
        refusal(session, BatchStatement().add(OTHER).add(entry))

    _, t = thrift_client.generated()
    everything = t.SlicePredicate(slice_range=t.SliceRange(b'', b'', False, 9))
    one, parent, column = t.ConsistencyLevel.ONE, t.ColumnParent('cf'), t.Column(b'c', b'v', 1)
    with thrift_client.connected(cluster.nodes[0], 'shop') as client:
        definition, = (d for d in client.describe_keyspace('shop').cf_defs if d.name == 'cf')
        for call, *args in [(client.get_slice, b'\1', parent, everything, one), (client.insert, b'\1', parent, column, one),
                            (client.get_range_slices, parent, everything, t.KeyRange(b'', b'', count=9), one),
                            (client.batch_mutate, {b'\1': {'cf': [t.Mutation(t.ColumnOrSuperColumn(column))]}}, one),
                            (client.truncate, 'cf'), (client.system_update_column_family, definition),
                            (client.execute_cql_query, b'SELECT * FROM cf', t.Compression.NONE),
                            (client.execute_cql3_query, b'SELECT * FROM t', t.Compression.NONE, one)]:
            with pytest.raises(t.InvalidRequestException, match=CLOSED):
                call(*args)
        assert 'Resuming' in resume(cluster, refusal(session, meanwhile))
        assert [c.column.value for c in client.get_slice(b'\1', parent, everything, one)] == [b'\3']
    assert_restored(session)
    assert session.execute(meanwhile).one() == (2,) and not cluster.execute('SELECT * FROM other.x')


@pytest.mark.parametrize('options', ['--keyspace shop --as copy', '--keyspace shop --as copy --replace --allow-missing',
                                     '--table shop.n --as copy.n --merge', '--keyspace shop --as copy --at'])
def test_the_error_names_the_command_that_resumes(cluster, options):
    if options.endswith('--at'):
        cluster.execute('UPDATE shop.n SET n = n + 0 WHERE k = 1')
        options += ' ' + moment()
    cluster.execute(KEYSPACE.format('copy', 1))
    interrupt(cluster, *options.split(), keyspace='copy')
    message = refusal(cluster.session, 'SELECT * FROM copy.n')
    assert 'DROP the table' in message and all(word in message for word in options.split() if word.startswith('--'))
    assert_restored(cluster.session)
    assert 'Resuming' in resume(cluster, message)
    assert cluster.execute('SELECT * FROM copy.n') == [(1, 1000)]


def test_no_statement_clears_or_copies_the_mark(cluster):
    described = cluster.execute('DESCRIBE KEYSPACE shop')
    cluster.execute('DROP KEYSPACE shop')
    interrupt(cluster, '--keyspace', 'shop')
    assert cluster.execute('DESCRIBE KEYSPACE shop') == described
    cluster.execute("ALTER TABLE shop.x WITH extensions = {} AND comment = 'a'; ALTER TABLE shop.x ADD w int")
    cluster.execute('CREATE TABLE shop.y LIKE shop.x')
    refusal(cluster.session, 'SELECT * FROM shop.x')
    assert cluster.execute('SELECT * FROM shop.y') == []
    cluster.execute('DROP MATERIALIZED VIEW shop.by_v; DROP TABLE shop.t; CREATE TABLE shop.t (k int PRIMARY KEY)')
    (table_id,), = cluster.execute("SELECT id FROM system_schema.tables WHERE keyspace_name = 'shop' AND table_name = 'n'")
    cluster.execute(f'DROP TABLE shop.n; CREATE TABLE shop.n (k int PRIMARY KEY, n counter) WITH ID = {table_id}')
    assert cluster.execute('SELECT * FROM shop.t') == cluster.execute('SELECT * FROM shop.n') == []


def test_a_backup_of_a_closed_table_restores_with_a_warning(cluster):
    cluster.execute('DROP KEYSPACE shop')
    interrupt(cluster, '--keyspace', 'shop')
    assert 'the backup may lack rows of shop.n' in cluster.tool('restore', backup(cluster), '--keyspace', 'shop', '--as', 'copy')
    assert cluster.execute('SELECT * FROM copy.n') == []
    refusal(cluster.session)


def test_only_its_own_backup_completes_a_closed_table(cluster):
    """The restore into `copy` makes the nodes forget the interrupted one."""
    first, second = cluster.last, backup(cluster)
    cluster.execute('DROP KEYSPACE shop')
    interrupt(cluster, '--keyspace', 'shop', '--replace')
    assert 'another restore was interrupted' in cluster.refusal('restore', first, '--keyspace', 'shop', '--merge')
    cluster.tool('restore', first, '--table', 'shop.n', '--replace')
    cluster.tool('restore', first, '--keyspace', 'shop', '--as', 'copy')
    cluster.execute('DROP MATERIALIZED VIEW shop.by_v')
    refusal(cluster.session)
    for table in 't', 'x':
        cluster.tool('restore', second, '--table', f'shop.{table}')
    assert_restored(cluster.session)
    refusal(cluster.session, 'SELECT * FROM shop.cf')


def test_a_merge_keeps_an_existing_table_open(cluster):
    cluster.execute('DROP KEYSPACE shop')
    cluster.execute(f"{KEYSPACE.format('shop', 1)}; CREATE TABLE shop.n (k int PRIMARY KEY, n counter)")
    assert 'shop.n keeps serving' in cluster.tool('restore', cluster.last, '--keyspace', 'shop', '--merge', '--dry-run')
    interrupt(cluster, '--keyspace', 'shop', '--merge')
    assert cluster.execute('SELECT * FROM shop.n') == []
    resume(cluster, refusal(cluster.session))
    assert_restored(cluster.session)


# ---- a ring ----

@pytest.fixture(scope='module')
def ring(tmp_path_factory):
    with started(3, tmp_path_factory.mktemp('backups').as_uri(), 'auto_snapshot: false\n') as cluster:
        cluster.execute(f"{KEYSPACE.format('shop', 3)}; {TABLES}")
        backup(cluster)
        yield cluster


@contextlib.contextmanager
def incrementing(session):
    """A client that ignores errors. The list gets each value that it reads."""
    seen, stop = [], threading.Event()

    def run():
        while not stop.is_set():
            with contextlib.suppress(Exception):
                session.execute('UPDATE shop.n SET n = n + 1 WHERE k = 1')
                seen.append(session.execute('SELECT n FROM shop.n WHERE k = 1').one()[0])
    thread = threading.Thread(target=run)
    thread.start()
    try:
        yield seen
    finally:
        stop.set()
        thread.join()


@pytest.mark.parametrize('mode', ['--merge', '--replace'])
def test_counters_keep_their_values_under_a_running_application(ring, mode):
    if mode == '--merge':
        ring.execute('DROP KEYSPACE shop')
    sessions = [ring.connect(node=node) for node in ring.nodes]
    with contextlib.ExitStack() as clients:
        seen = [clients.enter_context(incrementing(session)) for session in sessions]
        ring.tool('restore', ring.last, '--keyspace', 'shop', mode, node=1)
        for session in sessions:
            assert session.execute('SELECT n FROM shop.n').one()[0] >= 1000
        eventually(lambda: all(seen))
    assert min(map(min, seen)) > 1000


def test_a_table_stays_closed_until_every_node_has_loaded_it(ring):
    ring.execute('DROP KEYSPACE IF EXISTS shop')
    interrupt(ring, '--keyspace', 'shop', node=2)
    for node in ring.nodes[0], ring.nodes[2]:
        node.kill()
    ring.restart(0, 2)
    sessions = [ring.connect(node=node) for node in ring.nodes]
    message, = {refusal(session) for session in sessions}
    assert 'Resuming' in resume(ring, message, node=1)
    for session in sessions:
        assert_restored(session)


@pytest.mark.parametrize('factor', [1, 3])
def test_the_view_of_a_merged_table_keeps_serving(ring, factor):
    def write(keys, offset, timestamp):
        rows = ''.join(f'INSERT INTO live.t (k, v) VALUES ({k}, {k + offset});' for k in keys)
        execute(f'BEGIN UNLOGGED BATCH USING TIMESTAMP {timestamp} {rows} APPLY BATCH')

    def execute(text):
        return session.execute(SimpleStatement(text, consistency_level=CL.ALL))

    def view():
        return {(row.k, row.v) for row in execute('SELECT k, v FROM live.by_v')}

    stay, move, vanish, revive = range(50), range(50, 60), range(60, 70), range(70, 80)
    session = ring.connect()
    ring.execute('DROP KEYSPACE IF EXISTS live')
    ring.execute(f"""{KEYSPACE.format('live', factor)}; CREATE TABLE live.t (k int PRIMARY KEY, v int);
        CREATE MATERIALIZED VIEW live.by_v AS SELECT k, v FROM live.t WHERE v IS NOT NULL AND k IS NOT NULL PRIMARY KEY (v, k)""")
    write([*stay, *revive], 0, 1)
    write(move, 1000, 5)
    execute(f'DELETE FROM live.t USING TIMESTAMP 5 WHERE k IN {tuple(vanish)}')
    ring.tool('backup', '--name', f'live{factor}')
    execute('TRUNCATE live.t')
    write(range(70), 0, 1)
    kept = {(k, k) for k in stay}
    eventually(lambda: len(view()) == 70)

    restore = threading.Thread(target=ring.tool, args=('restore', f'live{factor}', '--table', 'live.t', '--merge'))
    restore.start()
    try:
        while restore.is_alive():
            assert kept <= view()
    finally:
        restore.join()
    assert view() == kept | {(k, k + 1000) for k in move} | {(k, k) for k in revive}


def test_dropping_the_last_closed_table_deletes_the_downloaded_files(ring):
    ring.execute('DROP KEYSPACE IF EXISTS shop')
    interrupt(ring, '--keyspace', 'shop', node=2)
    ring.execute('DROP TABLE shop.n')
    ring.nodes[1].kill()
    ring.restart(1)
    assert len(leftovers(ring)) == 3
    ring.execute('DROP KEYSPACE shop')
    eventually(lambda: not leftovers(ring) and not advice(ring))


def test_the_diagnosis_reports_a_replacement_that_has_only_dropped_tables(tmp_path):
    with started(1, tmp_path.as_uri(), 'auto_snapshot: false\n') as cluster:
        node = cluster.nodes[0]
        cluster.execute(KEYSPACE.format('shop', 1))
        for i in range(30):
            cluster.execute(f'CREATE TABLE shop.t{i} (k int PRIMARY KEY)')

        def tables():
            return len(cluster.execute("SELECT table_name FROM system_schema.tables WHERE keyspace_name = 'shop'"))

        def kill_during_the_drops():
            """Returns False if the restore was faster."""
            restore = begin(node, 'restore', cluster.last, '--keyspace', 'shop', '--replace')
            while tables() == 30 and restore.poll() is None:
                pass
            node.kill()
            restore.communicate()
            cluster.restart(0)
            return tables() < 30

        backup(cluster)
        eventually(kill_during_the_drops)
        text, = eventually(lambda: advice(cluster))
        cluster.tool(*re.search('with nodetool (.*?),', text)[1].split())
        assert tables() == 30 and not advice(cluster)


def test_new_nodes_learn_that_a_table_is_closed(tmp_path):
    cluster = BackupCluster(3, tmp_path.as_uri())
    first, member, coordinator = cluster.nodes
    coordinator.properties.append('-Dcassandra.join_ring=false')
    for node in cluster.nodes:  # a join waits for one write timeout
        change_config(node, 'write_request_timeout: 20s', 'write_request_timeout: 2s')
    try:
        first.start()
        cluster.execute(f"{KEYSPACE.format('shop', 1)}; {TABLES}")
        backup(cluster)
        cluster.execute('DROP KEYSPACE shop')
        interrupt(cluster, '--keyspace', 'shop')
        member.start()
        cluster.wait_states({'UN': 2}, [first, member])
        coordinator.start()
        sessions = [cluster.connect(node=node) for node in cluster.nodes]
        message, = {refusal(session) for session in sessions}
        resume(cluster, message, node=1)
        for session in sessions:
            assert_restored(session)
    finally:
        cluster.disconnect()
        cluster.remove()
