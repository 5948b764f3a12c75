"""Traced requests: what clients and operators see of them, on one node and in a ring."""
import re
import signal
import time
import uuid

import pytest

import driver
import thrift_client
from cassandra import ConsistencyLevel, InvalidRequest, Unauthorized
from cassandra.protocol import SyntaxException
from cassandra.query import BatchStatement, QueryTrace, SimpleStatement
from nodetool_runs import ok, refused
from rings import a_ring, make_table

KEYSPACE = 'traced_ks'


@pytest.fixture(scope='module')
def session(node):
    with driver.connected(node) as s:
        driver.keyspace_of(s, KEYSPACE)
        s.execute('CREATE TABLE t (k int PRIMARY KEY, v text)')
        yield s


def told(trace):
    return [event.description for event in trace.events]


def soon(happens):
    """What nobody waits for is written a moment later."""
    end = time.monotonic() + 30
    while not (result := happens()) and time.monotonic() < end:
        time.sleep(0.02)
    return result


def has_in_order(lines, *starts):
    at = iter(lines)
    return all(any(line.startswith(start) for line in at) for start in starts)


def test_write_and_read(session):
    text = "INSERT INTO t (k, v) VALUES (1, 'één')"
    trace = session.execute(text, trace=True).get_query_trace()
    assert trace.request_type == 'Execute CQL3 query'
    assert trace.parameters == {'query': text, 'consistency_level': 'ONE', 'serial_consistency_level': 'SERIAL',
                                'page_size': '5000'}
    assert str(trace.coordinator) == str(trace.client) == '127.0.0.1'
    assert told(trace) == [f'Parsing {text}', 'Preparing statement', 'Determining replicas for mutation',
                           'Appending to commitlog', 'Adding to t memtable']
    elapsed = [event.source_elapsed for event in trace.events]
    assert elapsed == sorted(elapsed) and elapsed[-1] <= trace.duration
    assert trace.started_at <= trace.events[0].datetime.replace(tzinfo=None)
    assert trace.events[-1].datetime.replace(tzinfo=None) <= trace.started_at + trace.duration
    trace = session.execute('SELECT * FROM t WHERE k = 1', trace=True).get_query_trace()
    assert has_in_order(told(trace), 'Parsing SELECT', 'Preparing', 'Executing single-partition query on t',
                        'Merging data from memtables and 0 sstables', 'Read 1 live and 0 tombstoned cells')


def test_every_kind_of_request(session):
    """Prepared statements are named by their text; errors carry the trace's id, too."""
    insert = 'INSERT INTO t (k, v) VALUES (?, ?)'
    prepared = session.prepare(insert)
    trace = session.execute(prepared, (2, 'two'), trace=True).get_query_trace()
    assert (trace.request_type, trace.parameters['query']) == ('Execute CQL3 prepared query', insert)
    assert told(trace)[0] == 'Determining replicas for mutation'
    batch = BatchStatement()
    batch.add(prepared, (3, 'three'))
    batch.add(SimpleStatement("INSERT INTO t (k, v) VALUES (4, 'four')"))
    trace = session.execute(batch, trace=True).get_query_trace()
    assert trace.request_type == 'Execute batch of CQL3 queries'
    assert told(trace).count('Adding to t memtable') == 2
    future = session.execute_async('SELECT nosuch FROM t', trace=True)
    with pytest.raises(InvalidRequest):
        future.result()
    assert told(future.get_query_trace()) == ['Parsing SELECT nosuch FROM t', 'Preparing statement',
                                              'Undefined column name nosuch in table traced_ks.t']


@pytest.mark.parametrize('secret', ("PASSWORD = 'it''s'", "password='x' AND LOGIN = true", "HASHED PASSWORD = $$h$$",
                                    "PASSWORD = 'open"))
def test_passwords_are_not_told(session, secret):
    future = session.execute_async(f"CREATE ROLE 'password' WITH {secret}", trace=True)
    with pytest.raises((InvalidRequest, SyntaxException, Unauthorized)):
        future.result()
    trace = future.get_query_trace()
    shown = "CREATE ROLE 'password' WITH " + re.sub(r"""'.*'|\$.*\$|'open""", "'*******'", secret)
    assert (trace.parameters['query'], told(trace)[0]) == (shown, f'Parsing {shown}')


@pytest.mark.parametrize('version', (3, 4))
def test_versions(node, session, version):
    """The id comes before warnings, which version 3 does not know, and before the rows."""
    cluster = driver.cluster_of(node, protocol_version=version)
    result = cluster.connect(KEYSPACE).execute('SELECT COUNT(*) FROM t', trace=True)
    assert len(result.one()) == 1 and bool(result.response_future.warnings) == (version == 4)
    assert told(result.get_query_trace())[0] == 'Parsing SELECT COUNT(*) FROM t'
    cluster.shutdown()


def test_rows_expire(session):
    trace = session.execute('SELECT v FROM t', trace=True).get_query_trace()
    for text in ('SELECT TTL(request) FROM system_traces.sessions', 'SELECT TTL(activity) FROM system_traces.events'):
        row = session.execute(f'{text} WHERE session_id = {trace.trace_id}').one()
        assert 86000 < row[0] <= 86400


def test_only_who_asks(session):
    rows = 'SELECT session_id FROM system_traces.sessions'
    before = set(session.execute(rows))
    assert session.execute('SELECT * FROM t').get_query_trace() is None
    assert set(session.execute(rows)) == before


def test_thrift(node, session):
    client = thrift_client.connect(node, KEYSPACE)
    text = 'SELECT v FROM t WHERE k = 1'
    wanted = uuid.UUID(bytes=client.trace_next_query())
    client.execute_cql3_query(text.encode(), 2, 1)
    client.execute_cql3_query(text.encode(), 2, 1)  # no more than one is traced
    trace = QueryTrace(wanted, session)
    trace.populate(max_wait=120)
    assert (trace.request_type, trace.parameters) == ('execute_cql3_query', {'query': text})
    assert told(trace)[0] == f'Parsing {text}'


def test_probability(node, session):
    """Nobody has asked, so nobody hears the ids; the rows are there."""
    text = 'SELECT v FROM t WHERE k = 77'
    assert ok(node, 'gettraceprobability') == 'Current trace probability: 0.0\n'
    for wrong in ('2', 'often', 'nan'):
        assert 'from 0 to 1' in refused(node, 'settraceprobability', wrong)
    ok(node, 'settraceprobability', '1')
    assert ok(node, 'gettraceprobability') == 'Current trace probability: 1.0\n'
    assert session.execute(text).get_query_trace() is None
    ok(node, 'settraceprobability', '0.25')
    assert ok(node, 'gettraceprobability') == 'Current trace probability: 0.25\n'
    ok(node, 'settraceprobability', '0')
    assert soon(lambda: text in {row.parameters.get('query') for row in session.execute(
        'SELECT parameters FROM system_traces.sessions')})


def sources(session, trace_id, at_least=0):
    """The activities that each node has told of; None: fewer nodes have."""
    rows = SimpleStatement(f'SELECT source, activity FROM system_traces.events WHERE session_id = {trace_id}',
                           consistency_level=ConsistencyLevel.ONE)
    told_by = {}
    for row in session.execute(rows):
        told_by.setdefault(row.source, []).append(row.activity)
    return told_by if len(told_by) >= at_least else None


def check_ring(ring):
    cluster = ring.cluster(ring.nodes[0])
    session = cluster.connect()
    make_table(session)
    read = SimpleStatement('SELECT v FROM ks.t WHERE k = 1', consistency_level=ConsistencyLevel.ALL)
    session.execute(read)  # from now on the nodes know each other's versions
    found = session.execute(read, trace=True).get_query_trace()
    told_by = soon(lambda: sources(session, found.trace_id, at_least=3))
    for host in ('127.0.0.2', '127.0.0.3'):
        assert re.search(fr'Sending READ(_DIGEST)? message to /{host}\n', '\n'.join(told_by['127.0.0.1']))
        assert f'Processing response from /{host}' in told_by['127.0.0.1']
        assert has_in_order(told_by[host], 'READ', 'Executing single-partition query on t', 'Merging data',
                            'Read 0 live', 'Enqueuing response to /127.0.0.1')
    slow = ring.nodes[2]
    slow.signal(signal.SIGSTOP)
    write = SimpleStatement('INSERT INTO ks.t (k, v) VALUES (1, 1) USING TIMEOUT 30s',
                            consistency_level=ConsistencyLevel.QUORUM)
    trace = session.execute(write, trace=True).get_query_trace()
    assert slow.host not in sources(session, trace.trace_id)
    slow.signal(signal.SIGCONT)
    assert soon(lambda: 'Adding to t memtable' in sources(session, trace.trace_id).get(slow.host, []))
    cluster.shutdown()


def test_every_node_of_a_ring_tells():
    """Also one that is stopped while the others answer: when it goes on."""
    with a_ring('phi_convict_threshold: 16\n') as ring:  # nobody takes it for dead, and hangs up
        check_ring(ring)
