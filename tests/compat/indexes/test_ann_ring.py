"""ORDER BY ... ANN OF on a ring."""
import contextlib
import pathlib
import signal

import pytest

from ann_model import CL, SimpleStatement, Table
from cassandra import InvalidRequest, Unavailable
from cassandra.cluster import NoHostAvailable
from rings import Ring
from waiting import eventually


@contextlib.contextmanager
def through(ring, node):
    with ring.cluster(node) as cluster:
        cluster.profile_manager.default.consistency_level = CL.ONE
        yield cluster.connect()


def create_keyspace(session, name, factor):
    session.execute(f"CREATE KEYSPACE {name} WITH replication = {{'class': 'SimpleStrategy', 'replication_factor': {factor}}}")


@pytest.fixture(scope='module')
def grown():
    """(ring, {replication factor: table}); the third node joined after the rows were written."""
    ring = Ring(config='phi_convict_threshold: 16\nhinted_handoff_enabled: false\nendpoint_snitch: GossipingPropertyFileSnitch\n')
    try:
        for node, dc in zip(ring.nodes, ('east', 'west', 'east')):
            pathlib.Path(node.dir, 'conf', 'cassandra-rackdc.properties').write_text(f'dc={dc}\nrack=r1\n')
        for node in ring.nodes[:2]:
            node.start()
        ring.wait_states({'UN': 2}, ring.nodes[:2])
        with through(ring, ring.nodes[0]) as session:
            tables = {}
            for factor in 1, 2, 3:
                create_keyspace(session, f'rf{factor}', factor)
                tables[factor] = Table(session, f'rf{factor}.t')
                tables[factor].write(range(200), CL.ONE if factor == 1 else CL.TWO)
            ring.nodetool(ring.nodes[1], 'flush')
            ring.nodes[2].start()
            ring.wait_states({'UN': 3})
            yield ring, tables
    finally:
        ring.remove()


def test_every_node_searches_the_whole_ring(grown):
    """Until a cleanup, the first nodes still have old versions of the rows that they handed over."""
    ring, tables = grown
    for t in tables.values():
        t.delete(range(0, 200, 3), CL.ALL)
        t.write(range(150, 250), CL.ALL)
    for node in ring.nodes:
        with through(ring, node) as session:
            for t in tables.values():
                t.check(limit=50, session=session)
    tables[1].check_all()
    tables[2].check_all(level=CL.ALL)


def test_data_centers(grown):
    ring, tables = grown
    session = tables[1].session
    session.execute("CREATE KEYSPACE dcs WITH replication = {'class': 'NetworkTopologyStrategy', 'east': 1, 'west': 1}")
    t = Table(session, 'dcs.t')
    t.write(range(60), CL.ALL)
    t.check(level=CL.EACH_QUORUM)
    search = SimpleStatement('SELECT k FROM dcs.t ORDER BY v ANN OF [1, 1, 1, 1] LIMIT 5', consistency_level=CL.LOCAL_ONE)
    events = session.execute(search, trace=True).response_future.get_query_trace(60, query_cl=CL.ALL).events
    assert any(event.description.endswith('candidates from 2 nodes') for event in events)
    assert ring.nodes[1].host not in {event.source for event in events}
    t.check(level=CL.LOCAL_QUORUM)


def test_token_ranges(grown):
    t = grown[1][1]
    tokens = dict(t.session.execute('SELECT k, token(k) FROM rf1.t'))
    low, high = sorted(tokens.values())[5], sorted(tokens.values())[-9]
    t.check(f'token(k) > {low} AND token(k) <= {high}', lambda i: low < tokens[i // 5] <= high, limit=500)
    t.check(f'token(k) >= {high}', lambda i: tokens[i // 5] >= high)
    t.check(f'token(k) > {high} AND token(k) < {low}', lambda i: False)


def test_static_vectors_and_conditional_writes(grown):
    session = grown[1][2].session
    session.execute('CREATE TABLE rf2.s (k int, c int, s vector<float, 2> static, PRIMARY KEY (k, c))')
    session.execute("CREATE INDEX ON rf2.s (s) USING 'sai'")
    for k in range(12):
        session.execute(f'INSERT INTO rf2.s (k, c, s) VALUES ({k // 2}, {k % 2}, [1, {k // 2}]) IF NOT EXISTS')
    with pytest.raises(InvalidRequest, match='Zero vectors'):
        session.execute('INSERT INTO rf2.s (k, c, s) VALUES (9, 0, [0, 0]) IF NOT EXISTS')
    search = session.prepare('SELECT k, c FROM rf2.s ORDER BY s ANN OF [0, 1] LIMIT 3')
    search.consistency_level = CL.QUORUM
    assert [tuple(row) for row in session.execute(search)] == [(5, 0), (5, 1), (4, 0)]


def test_a_large_partition(grown):
    session = grown[1][2].session
    session.execute('CREATE TABLE rf2.wide (k int, c int, v vector<float, 2>, PRIMARY KEY (k, c))')
    session.execute("CREATE INDEX ON rf2.wide (v) USING 'sai' WITH OPTIONS = {'similarity_function': 'euclidean'}")
    inserts = ''.join(f'INSERT INTO rf2.wide (k, c, v) VALUES (1, {c}, [{c}, 0]) ' for c in range(400))
    session.execute(SimpleStatement(f'BEGIN UNLOGGED BATCH {inserts} APPLY BATCH', consistency_level=CL.ALL))
    search = SimpleStatement('SELECT c FROM rf2.wide WHERE k = 1 AND c < 350 ORDER BY v ANN OF [390, 0] LIMIT 3',
                             consistency_level=CL.ALL)
    assert [row.c for row in session.execute(search)] == [349, 348, 347]


def test_a_silent_replica_is_replaced(grown):
    ring, tables = grown
    ring.nodes[2].signal(signal.SIGSTOP)
    try:
        tables[2].check()
        tables[3].check(level=CL.QUORUM)
    finally:
        ring.nodes[2].signal(signal.SIGCONT)
    ring.wait_states({'UN': 3})


def test_quorum_reconciles_a_replica_that_missed_writes(grown):
    ring, tables = grown
    first, second, third = ring.nodes
    t = tables[3]
    third.stop()
    ring.wait_states({'UN': 2, 'DN': 1}, [first, second])
    with pytest.raises((Unavailable, NoHostAvailable)) as raised:
        tables[1].check()
    error = raised.value
    if isinstance(error, NoHostAvailable):  # the driver may record the node's error after it has raised this one
        error, = eventually(lambda: list(raised.value.errors.values()))
    assert 'Cannot achieve consistency level ONE' in str(error)
    tables[2].check()
    target = t.draw()
    t.delete(t.nearest(target, 40), CL.QUORUM)
    t.write(t.nearest(target, 40) + list(range(250, 300)), CL.QUORUM)
    third.start()
    ring.wait_states({'UN': 3})
    with through(ring, third) as session:
        t.check(target=target, level=CL.QUORUM, session=session)
        t.check("tags['tens'] = '1'", lambda i: i % 10 == 1, level=CL.QUORUM, session=session)
        ring.nodetool(third, 'repair', 'rf3')
        t.check(limit=1000, session=session)
