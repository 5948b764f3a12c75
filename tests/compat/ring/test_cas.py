"""Conditional statements on a ring: one winner, whichever node was asked, and whoever is away."""
import contextlib

import pytest

import thrift_client
from rings import LONG_TIMEOUTS, SOON_SURE, Ring, a_ring
from waiting import eventually

cassandra = pytest.importorskip('cassandra', reason='python3-cassandra is not installed')
from cassandra import ConsistencyLevel as CL  # noqa: E402
from cassandra.query import SimpleStatement  # noqa: E402

CONFIG = SOON_SURE + LONG_TIMEOUTS


@pytest.fixture(scope='module')
def ring():
    r = Ring(config=CONFIG)
    try:
        r.start()
        with r.cluster(r.nodes[0]) as c:
            session = c.connect()
            session.execute("CREATE KEYSPACE cas WITH replication = "
                            "{'class': 'SimpleStrategy', 'replication_factor': 3}")
            session.execute('CREATE TABLE cas.locks (name text PRIMARY KEY, owner text, n int)')
        yield r
    finally:
        r.remove()


def ask(ring, node, text, level=CL.QUORUM):
    with ring.cluster(node) as c:
        return c.connect().execute(SimpleStatement(text, consistency_level=level)).one()


def test_one_of_many_wins(ring):
    futures, clusters = [], [ring.cluster(node) for node in ring.nodes]
    try:
        sessions = [c.connect() for c in clusters]
        for n in range(30):
            statement = SimpleStatement(f"INSERT INTO cas.locks (name, owner) VALUES ('door', '{n}') IF NOT EXISTS",
                                        consistency_level=CL.QUORUM)
            futures.append(sessions[n % 3].execute_async(statement))
        answers = [future.result().one() for future in futures]
    finally:
        for c in clusters:
            c.shutdown()
    winner, = [str(n) for n, row in enumerate(answers) if row.applied]
    assert {row.owner for row in answers if not row.applied} == {winner}
    for node in ring.nodes:
        assert ask(ring, node, "SELECT owner FROM cas.locks WHERE name = 'door'", CL.SERIAL).owner == winner


def test_no_increment_is_lost(ring):
    ask(ring, ring.nodes[0], "INSERT INTO cas.locks (name, n) VALUES ('sum', 0) IF NOT EXISTS")
    add = SimpleStatement("UPDATE cas.locks SET n = n + 1 WHERE name = 'sum' IF EXISTS", consistency_level=CL.ONE)
    with ring.cluster() as c:
        session = c.connect()
        futures = [session.execute_async(add) for _ in range(30)]
        applied = 0
        for future in futures:
            with contextlib.suppress(cassandra.WriteTimeout):  # then nobody knows
                applied += future.result().was_applied
    assert 0 < applied <= ask(ring, ring.nodes[0], "SELECT n FROM cas.locks WHERE name = 'sum'", CL.SERIAL).n <= 30


def test_a_list_is_changed_as_the_conditions_saw_it():
    """Not as the nearest replica has it."""
    with a_ring(CONFIG + 'hinted_handoff_enabled: false\n') as ring:
        first, _, stale = ring.nodes
        ask(ring, first, "CREATE KEYSPACE cas WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 3}")
        ask(ring, first, "CREATE TABLE cas.queues (k int, c int, l list<int>, PRIMARY KEY (k, c)) WITH read_repair = 'NONE'")
        stale.stop()
        for c in 1, 2:
            ask(ring, first, f'INSERT INTO cas.queues (k, c, l) VALUES (1, {c}, [1, 2])')
        stale.start()
        ring.wait_states({'UN': 3})
        assert ask(ring, stale, 'BEGIN BATCH UPDATE cas.queues SET l = l - [1] WHERE k = 1 AND c = 1 IF EXISTS; '
                   'UPDATE cas.queues SET l = l - [2] WHERE k = 1 AND c = 2 APPLY BATCH', CL.ONE).applied
        assert [ask(ring, first, f'SELECT l FROM cas.queues WHERE k = 1 AND c = {c}', CL.SERIAL).l for c in (1, 2)] == [[2], [1]]


def test_goes_on_without_one(ring):
    first, second, third = ring.nodes
    assert ask(ring, first, "INSERT INTO cas.locks (name, n) VALUES ('count', 0) IF NOT EXISTS").applied
    third.kill()
    for n in range(6):
        node = (first, second)[n % 2]
        assert ask(ring, node, f"UPDATE cas.locks SET n = {n + 1} WHERE name = 'count' IF n = {n}").applied
        assert ask(ring, node, f"UPDATE cas.locks SET n = 0 WHERE name = 'count' IF n = {n}").n == n + 1
    third.start()
    ring.wait_states({'UN': 3})
    second.kill()
    assert ask(ring, third, "UPDATE cas.locks SET n = 7 WHERE name = 'count' IF n = 6").applied


def test_thrift_cas(ring):
    ring.nodes[1].start()
    ring.wait_states({'UN': 3})
    _, t = thrift_client.generated()
    with thrift_client.connected(ring.nodes[0]) as client:
        client.system_add_keyspace(t.KsDef('old', 'SimpleStrategy', {'replication_factor': '3'},
                                           cf_defs=[t.CfDef('old', 'Standard')]))
        client.set_keyspace('old')
        was, now = [t.Column(b'a', value, 1) for value in (b'1', b'2')]

        def cas(expected, updates):
            return client.cas(b'row', 'Standard', expected, updates, t.ConsistencyLevel.SERIAL,
                              t.ConsistencyLevel.QUORUM)

        assert cas([], [was]).success
        refused = cas([], [now])
        assert not refused.success and [c.value for c in refused.current_values] == [b'1']
        assert cas([was], [now]).success


def at_once(session, texts):
    """The outcome of each: its first row, or its exception."""
    futures = [session.execute_async(SimpleStatement(text, consistency_level=CL.QUORUM)) for text in texts]
    outcomes = []
    for future in futures:
        try:
            outcomes.append(future.result().one())
        except cassandra.InvalidRequest as e:
            outcomes.append(e)
    return outcomes


def test_statements_that_share_a_round_keep_their_own_outcomes():
    """With an index and a view, an invalid statement, mutations that are too large to share, and lists that are read."""
    with a_ring(CONFIG) as ring, ring.cluster(ring.nodes[0]) as cluster:
        session = cluster.connect()
        session.execute("CREATE KEYSPACE cas WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 3}")
        session.execute('CREATE TABLE cas.t (k int, c int, v int, l list<int>, big text, PRIMARY KEY (k, c))')
        session.execute('CREATE INDEX ON cas.t (v)')
        session.execute('CREATE MATERIALIZED VIEW cas.by_v AS SELECT k, c, v FROM cas.t '
                        'WHERE k IS NOT NULL AND c IS NOT NULL AND v IS NOT NULL PRIMARY KEY (v, k, c)')

        def rows(text):
            return [tuple(row) for row in session.execute(SimpleStatement(text, consistency_level=CL.ALL))]

        claims = at_once(session, [f"INSERT INTO cas.t (k, c, v, big) VALUES (0, {n % 4}, {n}, '{'x' * 100_000}') "
                                   'IF NOT EXISTS' for n in range(40)])
        winners = sorted((n % 4, n) for n, row in enumerate(claims) if row.applied)
        assert [c for c, _ in winners] == [0, 1, 2, 3]
        assert all((row.c, row.v) == winners[n % 4] for n, row in enumerate(claims) if not row.applied)

        changes = at_once(session, ['UPDATE cas.t SET l[100] = 0 WHERE k = 0 AND c = 0 IF EXISTS' if n % 5 == 0 else
                                    f'UPDATE cas.t SET l = l + [{n}], v = {100 + n} WHERE k = 0 AND c = 0 IF EXISTS'
                                    for n in range(40)])
        assert [n for n, row in enumerate(changes) if isinstance(row, Exception)] == list(range(0, 40, 5))
        (v, appended), = rows('SELECT v, l FROM cas.t WHERE k = 0 AND c = 0')
        assert sorted(appended) == [n for n in range(40) if n % 5] and v == 100 + appended[-1]
        assert rows(f'SELECT c FROM cas.t WHERE v = {v}') == [(0,)]
        expected = sorted([(0, v), *winners[1:]])
        eventually(lambda: sorted(rows('SELECT c, v FROM cas.by_v')) == expected)

        pops = at_once(session, ['BEGIN BATCH UPDATE cas.t SET v = 1 WHERE k = 0 AND c = 1 IF EXISTS; '
                                 'DELETE l[0] FROM cas.t WHERE k = 0 AND c = 0 APPLY BATCH'] * 10)
        assert all(row.applied for row in pops)
        assert rows('SELECT l FROM cas.t WHERE k = 0 AND c = 0') == [(appended[10:],)]
