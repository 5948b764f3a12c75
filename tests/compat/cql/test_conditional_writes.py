"""Counters, conditional writes and the rest of CQL through the Python driver."""
import json
import re
import threading

import pytest

import clients
import thrift_client

cassandra = pytest.importorskip('cassandra', reason='python3-cassandra is not installed')

from cassandra import ConsistencyLevel, InvalidRequest, Unavailable  # noqa: E402
from cassandra.cluster import Cluster, ExecutionProfile, EXEC_PROFILE_DEFAULT  # noqa: E402
from cassandra.policies import FallthroughRetryPolicy, RoundRobinPolicy  # noqa: E402
from cassandra.protocol import SyntaxException  # noqa: E402
from cassandra.query import BatchStatement, BatchType, SimpleStatement, tuple_factory  # noqa: E402


def connect(node, version=4):
    profile = ExecutionProfile(load_balancing_policy=RoundRobinPolicy(),
                               retry_policy=FallthroughRetryPolicy(), row_factory=tuple_factory,
                               request_timeout=30)
    return Cluster([node.host], port=node.native_port, protocol_version=version,
                   execution_profiles={EXEC_PROFILE_DEFAULT: profile}, **clients.PATIENT)


@pytest.fixture
def session(node):
    cluster = connect(node)
    try:
        s = cluster.connect()
        s.execute("CREATE KEYSPACE IF NOT EXISTS more WITH replication = "
                  "{'class': 'SimpleStrategy', 'replication_factor': 1}")
        s.set_keyspace('more')
        yield s
    finally:
        cluster.shutdown()


def rows(result):
    return [tuple(r) for r in result]


# ---- counters ----

def in_threads(n, fn):
    failed = []

    def run(i):
        try:
            fn(i)
        except Exception as e:  # noqa: BLE001: told below
            failed.append(e)
    threads = [threading.Thread(target=run, args=(i,)) for i in range(n)]
    for t in threads:
        t.start()
    for t in threads:
        t.join()
    assert not failed, failed


def test_concurrent_increments_add_up(make_node):
    node = make_node(config='worker_threads: 3\n')
    cluster = connect(node)
    s = cluster.connect()
    s.execute("CREATE KEYSPACE more WITH replication = "
              "{'class': 'SimpleStrategy', 'replication_factor': 1}")
    s.execute('CREATE TABLE more.hits (page text PRIMARY KEY, n counter)')

    def increment(i):
        mine = connect(node)
        try:
            own = mine.connect('more')
            up = own.prepare('UPDATE hits SET n = n + ? WHERE page = ?')
            waiting = [own.execute_async(up, (1 + i, 'ab'[k % 2])) for k in range(200)]
            for w in waiting:
                w.result()
        finally:
            mine.shutdown()

    in_threads(5, increment)
    want = [('a', 100 * 15), ('b', 100 * 15)]
    assert sorted(rows(s.execute('SELECT page, n FROM more.hits'))) == want
    cluster.shutdown()
    node.kill()
    node.start()
    cluster = connect(node)
    s = cluster.connect('more')
    assert sorted(rows(s.execute('SELECT page, n FROM hits'))) == want
    s.execute("UPDATE hits SET n = n - 500 WHERE page = 'a'")
    assert rows(s.execute("SELECT n FROM hits WHERE page = 'a'")) == [(1000,)]
    cluster.shutdown()


def test_counter_batches(session):
    session.execute('CREATE TABLE counts (k int PRIMARY KEY, n counter)')
    batch = BatchStatement(BatchType.COUNTER)
    up = session.prepare('UPDATE counts SET n = n + ? WHERE k = ?')
    for k in (1, 2, 1):
        batch.add(up, (10, k))
    batch.add('UPDATE counts SET n = n - 1 WHERE k = 1')
    session.execute(batch)
    assert sorted(rows(session.execute('SELECT k, n FROM counts'))) == [(1, 19), (2, 10)]
    logged = BatchStatement(BatchType.LOGGED)
    logged.add(up, (1, 1))
    with pytest.raises(InvalidRequest, match='Cannot include a counter statement in a logged'):
        session.execute(logged)
    with pytest.raises(InvalidRequest, match='inherently non-serializable'):
        session.execute(SimpleStatement('UPDATE counts SET n = n + 1 WHERE k = 1',
                                        consistency_level=ConsistencyLevel.SERIAL))
    assert rows(session.execute('SELECT n FROM counts WHERE k = 1')) == [(19,)]


# ---- conditional writes ----

def test_conditional_writes(session):
    session.execute('CREATE TABLE cas (k int PRIMARY KEY, a text, b int)')
    insert = session.prepare('INSERT INTO cas (k, a) VALUES (?, ?) IF NOT EXISTS')
    result = session.execute(insert, (1, 'x'))
    assert result.column_names == ['[applied]'] and result.was_applied
    result = session.execute(insert, (1, 'y'))
    assert result.column_names == ['[applied]', 'k', 'a', 'b']
    assert not result.was_applied
    assert rows(result) == [(False, 1, 'x', None)]
    update = session.prepare('UPDATE cas SET b = ? WHERE k = ? IF a IN ? AND b = ?')
    assert not session.execute(update, (5, 1, ['y', 'z'], None)).was_applied
    assert session.execute(update, (5, 1, ['y', 'x'], None)).was_applied
    result = session.execute('DELETE FROM cas WHERE k = 1 IF b = 6')
    assert rows(result) == [(False, 5)] and result.column_names == ['[applied]', 'b']
    for level in (ConsistencyLevel.SERIAL, ConsistencyLevel.LOCAL_SERIAL):
        read = SimpleStatement('SELECT * FROM cas WHERE k = 1', consistency_level=level)
        assert rows(session.execute(read)) == [(1, 'x', 5)]
    bound = update.bind((5, 1, ['x'], 5))
    bound.serial_consistency_level = ConsistencyLevel.LOCAL_SERIAL
    assert session.execute(bound).was_applied
    with pytest.raises(InvalidRequest, match='not supported as conditional update commit'):
        session.execute(SimpleStatement('DELETE FROM cas WHERE k = 1 IF EXISTS',
                                        consistency_level=ConsistencyLevel.SERIAL))
    with pytest.raises(InvalidRequest, match='must use conditional updates'):
        session.execute(SimpleStatement('DELETE FROM cas WHERE k = 1',
                                        consistency_level=ConsistencyLevel.SERIAL))


def test_conditional_batches(session):
    session.execute('CREATE TABLE casb (k int, c int, v int, PRIMARY KEY (k, c))')
    insert = session.prepare('INSERT INTO casb (k, c, v) VALUES (?, ?, ?) IF NOT EXISTS')
    batch = BatchStatement()
    for c in (1, 2):
        batch.add(insert, (1, c, 10 * c))
    batch.add('UPDATE casb SET v = 7 WHERE k = 1 AND c = 5')
    assert session.execute(batch).was_applied
    result = session.execute(batch)
    assert result.column_names == ['[applied]', 'k', 'c', 'v']
    assert rows(result) == [(False, 1, 1, 10), (False, 1, 2, 20)]
    batch.add(insert, (2, 1, 1))
    with pytest.raises(InvalidRequest, match='cannot span multiple partitions'):
        session.execute(batch)


def test_conditional_needs_serial_quorum(session):
    session.execute("CREATE KEYSPACE more3 WITH replication = "
                    "{'class': 'SimpleStrategy', 'replication_factor': 3}")
    session.execute('CREATE TABLE more3.t (k int PRIMARY KEY, a int)')
    with pytest.raises(Unavailable) as e:
        session.execute('INSERT INTO more3.t (k, a) VALUES (1, 1) IF NOT EXISTS')
    assert (e.value.consistency, e.value.required_replicas, e.value.alive_replicas) == \
        (ConsistencyLevel.SERIAL, 2, 1)
    session.execute('DROP KEYSPACE more3')


def test_conditional_writes_over_thrift(node, session):
    thrift_client = pytest.importorskip('thrift_client')
    _, t = thrift_client.generated()
    session.execute('CREATE TABLE cast (k int PRIMARY KEY, a text)')
    with thrift_client.connected(node, 'more') as c:
        def run(text):
            r = c.execute_cql3_query(text, t.Compression.NONE, t.ConsistencyLevel.ONE)
            return [[(x.name, x.value) for x in row.columns] for row in r.rows]
        insert = b"INSERT INTO cast (k, a) VALUES (1, 'x') IF NOT EXISTS"
        assert run(insert) == [[(b'[applied]', b'\1')]]
        assert run(insert) == [[(b'[applied]', b'\0'), (b'k', b'\0\0\0\1'), (b'a', b'x')]]
        assert run(b"UPDATE cast SET a = 'y' WHERE k = 1 IF a = 'z'") == \
            [[(b'[applied]', b'\0'), (b'a', b'x')]]


def test_concurrent_compare_and_set(make_node):
    node = make_node(config='worker_threads: 3\n')
    cluster = connect(node)
    s = cluster.connect()
    s.execute("CREATE KEYSPACE more WITH replication = "
              "{'class': 'SimpleStrategy', 'replication_factor': 1}")
    s.execute('CREATE TABLE more.at (k int PRIMARY KEY, v int)')
    s.execute('CREATE TABLE more.locks (k int PRIMARY KEY, who int)')
    winners = []

    def add(i):
        mine = connect(node)
        try:
            own = mine.connect('more')
            write = own.prepare('UPDATE at SET v = ? WHERE k = 1 IF v = ?')
            v = None
            for _ in range(40):
                while True:
                    result = own.execute(write, ((v or 0) + 1, v)).one()
                    if result[0]:
                        break
                    v = result[1]
                v = (v or 0) + 1
            claim = own.prepare('INSERT INTO locks (k, who) VALUES (?, ?) IF NOT EXISTS')
            winners.extend(k for k in range(50) if own.execute(claim, (k, i)).was_applied)
        finally:
            mine.shutdown()

    s.execute('INSERT INTO more.at (k) VALUES (1)')
    in_threads(5, add)
    assert rows(s.execute('SELECT v FROM more.at')) == [(200,)]
    assert sorted(winners) == list(range(50))
    cluster.shutdown()


# ---- JSON ----

def test_json(session):
    session.execute('CREATE TABLE js (k int PRIMARY KEY, a text, m map<text, frozen<list<int>>>)')
    insert = session.prepare('INSERT INTO js JSON ?')
    value = {'k': 1, 'a': 'h\u00e9 "x"\n', 'm': {'p': [1, 2], 'q': []}}
    session.execute(insert, (json.dumps(value),))
    for text in ('SELECT JSON k, a, m FROM js', 'SELECT JSON * FROM js WHERE k = 1'):
        assert json.loads(session.execute(text).one()[0]) == value
    session.execute(session.prepare('INSERT INTO js JSON ? DEFAULT UNSET'), ('{"k": 1, "m": null}',))
    assert rows(session.execute('SELECT k, a, m FROM js')) == [(1, value['a'], None)]
    session.execute(insert, ('{"k": 1}',))
    assert rows(session.execute('SELECT k, a, toJson(a) FROM js')) == [(1, None, 'null')]
    with pytest.raises(InvalidRequest, match='Error decoding JSON value for k'):
        session.execute(insert, ('{"k": "x"}',))


# ---- GROUP BY ----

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


# ---- thresholds ----

def test_thresholds(make_node):
    node = make_node(config='tombstone_warn_threshold: 10\ntombstone_failure_threshold: 50\n'
                            'batch_size_warn_threshold: 1KiB\nbatch_size_fail_threshold: 4KiB\n'
                            'unlogged_batch_across_partitions_warn_threshold: 3\n')
    cluster = connect(node)
    try:
        s = cluster.connect()
        s.execute("CREATE KEYSPACE more WITH replication = "
                  "{'class': 'SimpleStrategy', 'replication_factor': 1}")
        s.set_keyspace('more')
        s.execute('CREATE TABLE t (k int, c int, v text, PRIMARY KEY (k, c))')
        insert = s.prepare('INSERT INTO t (k, c, v) VALUES (?, ?, ?)')

        def batch(kind, keys, size):
            b = BatchStatement(kind)
            for k in keys:
                b.add(insert, (k, 1, 'x' * size))
            return s.execute_async(b)

        def warnings(future):
            future.result()
            return future.warnings or []

        assert not warnings(batch(BatchType.LOGGED, range(3), 10))
        assert not warnings(batch(BatchType.LOGGED, [1] * 9, 1000))
        w = warnings(batch(BatchType.LOGGED, range(3), 700))
        assert len(w) == 1 and w[0].startswith('Batch for [more.t] is of size 2.'), w
        assert 'exceeding specified threshold of 1.000KiB by 1.' in w[0]
        with pytest.raises(InvalidRequest, match='Batch too large'):
            batch(BatchType.LOGGED, range(3), 2000).result()
        w = warnings(batch(BatchType.UNLOGGED, range(4), 10))
        assert len(w) == 1 and w[0].startswith('Unlogged batch covering 4 partitions'), w
        assert 'Batch for [more.t] is of size' in node.log()

        for c in range(30):
            s.execute('DELETE v FROM t WHERE k = 77 AND c = %s', (c,))
        select = s.execute_async('SELECT * FROM t WHERE k = 77')
        assert any('tombstone cells for query SELECT * FROM t' in x for x in warnings(select))
        for c in range(30, 60):
            s.execute('DELETE v FROM t WHERE k = 77 AND c = %s', (c,))
        with pytest.raises(cassandra.ReadFailure):
            s.execute('SELECT * FROM t WHERE k = 77')
        assert not warnings(s.execute_async('SELECT * FROM t WHERE k = 1'))

        # also when it takes several reads inside to meet them all
        s.execute('CREATE TABLE wide (k int, c text, PRIMARY KEY (k, c))')
        delete = s.prepare('DELETE FROM wide WHERE k = 1 AND c = ?')
        for i in range(60):
            s.execute(delete, (f'{i:02}' + 'x' * 60000,))
            if i == 45:
                assert warnings(s.execute_async('SELECT * FROM wide WHERE k = 1'))
        with pytest.raises(cassandra.ReadFailure):
            s.execute('SELECT * FROM wide WHERE k = 1')
        log = node.log()
        assert re.search(r'A local read of more\.wide for \S+ failed: too many tombstones', log)
    finally:
        cluster.shutdown()


# ---- types in types ----

def test_deep_types(session):
    """32 levels work; what would take too much to walk is refused, and the schema goes on."""
    deep = 'frozen<' + 'tuple<' * 32 + 'int' + '>' * 33
    session.execute(f'CREATE TABLE deep (k int PRIMARY KEY, v {deep})')
    session.execute('INSERT INTO deep (k, v) VALUES (1, ' + '(' * 32 + '7' + ')' * 32 + ')')
    value = session.execute('SELECT v FROM deep').one()[0]
    for _ in range(32):
        value, = value
    assert value == 7
    session.execute('CREATE TYPE level0 (a int)')
    with pytest.raises(InvalidRequest, match='nested more than'):
        for i in range(1, 100):
            session.execute(f'CREATE TYPE level{i} (a frozen<level{i - 1}>)')
    with pytest.raises(InvalidRequest, match='nested more than'):
        session.execute('ALTER TYPE level0 ADD b ' + 'frozen<list<' * 20 + 'int' + '>>' * 20)
    with pytest.raises(SyntaxException, match='nested too deeply'):
        session.execute('CREATE TABLE deeper (k int PRIMARY KEY, v ' + 'frozen<list<' * 60 + 'int' + '>>' * 60 + ')')
    session.execute('CREATE TABLE after_deep (k int PRIMARY KEY)')


# ---- pages ----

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


# ---- keyspaces ----

def test_copies_left_open_are_the_default(make_node):
    """As many as default_keyspace_rf says; but SimpleStrategy over Thrift wants to be told, as ever."""
    node = make_node(config='default_keyspace_rf: 3\n')
    _, t = thrift_client.generated()
    cluster = connect(node)
    try:
        s = cluster.connect()
        for name in 'SimpleStrategy', 'NetworkTopologyStrategy':
            s.execute(f"CREATE KEYSPACE by_cql_{name} WITH replication = {{'class': '{name}'}}")
        with thrift_client.connected(node) as c:
            c.system_add_keyspace(t.KsDef('by_thrift', 'NetworkTopologyStrategy', {}, cf_defs=[]))
            with pytest.raises(t.InvalidRequestException, match='requires a replication_factor'):
                c.system_add_keyspace(t.KsDef('refused', 'SimpleStrategy', {}, cf_defs=[]))
        kept = dict(rows(s.execute('SELECT keyspace_name, replication FROM system_schema.keyspaces')))
    finally:
        cluster.shutdown()
    for name, factor in ('SimpleStrategy', 'replication_factor'), ('NetworkTopologyStrategy', 'datacenter1'):
        want = {'class': f'org.apache.cassandra.locator.{name}', factor: '3'}
        assert kept[f'by_cql_{name.lower()}'] == want
    assert kept['by_thrift'] == want


def test_conditional_statements_add_to_numbers_and_texts(session):
    session.execute('CREATE TABLE sums (k int, c int, s int STATIC, i int, d decimal, t text, b blob, PRIMARY KEY (k, c))')
    session.execute("INSERT INTO sums (k, c, s, i, d, t) VALUES (1, 1, 7, 1, 1.50, 'a')")
    session.execute('INSERT INTO sums (k, c) VALUES (1, 2)')
    add = session.prepare("UPDATE sums SET s += 1, i = i + ?, d = d - 0.125, t = t + 'b' WHERE k = 1 AND c = ? IF EXISTS")
    assert [session.execute(add, (10, c)).was_applied for c in (1, 2, 3)] == [True, True, False]
    assert rows(session.execute('SELECT s, i, cast(d AS text), t FROM sums')) == [(9, 11, '1.375', 'ab'), (9, None, None, None)]
    for change, why in (('i = i + 1 WHERE k = 1 AND c = 1', 'for non counter column i'),
                        ('i = i + null WHERE k = 1 AND c = 1 IF EXISTS', 'Invalid null value'),
                        ('b = b + 0x00 WHERE k = 1 AND c = 1 IF EXISTS', 'non-numeric and non-text type b')):
        with pytest.raises(InvalidRequest, match=why):
            session.execute(f'UPDATE sums SET {change}')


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


def test_a_statement_is_prepared_again_under_its_id_after_use(session):
    def listed():
        return [bytes(r[0]) for r in session.execute('SELECT prepared_id FROM system.prepared_statements')]

    session.execute('CREATE TABLE twice (k int PRIMARY KEY)')
    qualified = session.prepare('SELECT * FROM more.twice WHERE k = ?')
    bare = session.prepare('SELECT * FROM twice WHERE k = ?')
    session.execute('DROP TABLE twice')
    session.execute('CREATE TABLE twice (k int PRIMARY KEY)')
    session.execute('INSERT INTO twice (k) VALUES (1)')
    assert qualified.query_id not in listed()
    session.execute("CREATE KEYSPACE elsewhere WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}")
    session.execute('CREATE TABLE elsewhere.twice (k int PRIMARY KEY)')
    session.set_keyspace('elsewhere')
    assert rows(session.execute(qualified, [1])) == [(1,)]
    assert qualified.query_id in listed()
    with pytest.raises(Exception, match='ID mismatch|keyspace'):  # it would mean another table
        session.execute(bare, [1])
    assert bare.query_id not in listed()


def test_cdc_is_null_unless_it_is_on(session):
    session.execute('CREATE TABLE captured (k int PRIMARY KEY)')
    seen = []
    for option in ("comment = ''", 'cdc = true', 'cdc = false'):
        session.execute(f'ALTER TABLE captured WITH {option}')
        seen += session.execute("SELECT cdc FROM system_schema.tables WHERE keyspace_name = 'more' AND table_name = 'captured'")
    assert seen == [(None,), (True,), (None,)]


def test_a_reversed_class_descends(session):
    session.execute("CREATE TABLE down (k int, c 'ReversedType(Int32Type)', PRIMARY KEY (k, c))")
    for c in 1, 2:
        session.execute(f'INSERT INTO down (k, c) VALUES (1, {c})')
    assert rows(session.execute('SELECT c, (varint) token(k) FROM down')) == [(c, -4069959284402364209) for c in (2, 1)]


def test_an_empty_in_writes_no_static_column(session):
    session.execute('CREATE TABLE no_rows (k int, c int, s int STATIC, v int, PRIMARY KEY (k, c))')
    session.execute('INSERT INTO no_rows (k, c, s, v) VALUES (1, 1, 1, 1)')
    session.execute('UPDATE no_rows SET s = 2, v = 2 WHERE k IN (1, 2) AND c IN ()')
    session.execute(session.prepare('DELETE s, v FROM no_rows WHERE k = 1 AND c IN ?'), [[]])
    assert rows(session.execute('SELECT * FROM no_rows')) == [(1, 1, 1, 1)]


def test_a_type_stands_before_any_call(session):
    session.execute('CREATE TABLE hinted (k int PRIMARY KEY, v int)')
    session.execute('INSERT INTO hinted (k, v) VALUES (1, 2) USING TIMESTAMP 5')
    ask = 'SELECT (blob) count(*), (bigint) writetime(v), (text) cast(v AS text) FROM hinted'
    assert rows(session.execute(ask)) == [(bytes(7) + b'\1', 5, '2')]


def test_in_with_one_value_is_an_equality(session):
    session.execute('CREATE TABLE in_one (k int, c int, d int, v int, PRIMARY KEY (k, c, d))')
    for c in range(3):
        assert not session.execute(f'UPDATE in_one SET v = 1 WHERE k IN (1) AND c IN ({c}) AND d = 0 IF v = 1').was_applied
        session.execute(f'INSERT INTO in_one (k, c, d) VALUES (1, {c}, 0)')
    assert session.execute('DELETE FROM in_one WHERE k IN (1) AND (c, d) IN ((1, 0)) IF EXISTS').was_applied
    ordered = session.prepare('SELECT c FROM in_one WHERE k IN (?) ORDER BY c DESC')
    ordered.fetch_size = 1
    assert rows(session.execute(ordered, [1])) == [(2,), (0,)]


def test_far_times_in_json_read_back(session):
    session.execute('CREATE TABLE far (k int PRIMARY KEY, t timestamp)')
    for ms, text in ((1700000000000000, '+55840-11-08 22:13:20.000Z'), (2**63 - 1, '+292278994-08-17 07:12:55.807Z'),
                     (-2**63, str(-2**63))):
        session.execute(f'INSERT INTO far (k, t) VALUES (1, {ms})')
        assert rows(session.execute('SELECT toJson(t), cast(t AS text) FROM far WHERE k = 1')) == [
            (f'"{text}"', text.replace(' ', 'T'))]
        session.execute(f"""INSERT INTO far (k, t) VALUES (2, fromJson('"{text}"'))""")
        assert rows(session.execute('SELECT toUnixTimestamp(t) FROM far WHERE k = 2')) == [(ms,)]
