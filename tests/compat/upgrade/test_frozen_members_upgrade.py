"""Indexes on the members of frozen collections, and local indexes, in a ring of two releases."""
import pytest

from conftest import require_program
from releases import with_release
from rings import Ring

from cassandra import ConsistencyLevel, InvalidRequest
from cassandra.query import SimpleStatement

ON_MEMBERS = "CREATE INDEX ON ks.t (ENTRIES(m)) USING 'sai'"


def on_all(session, statement):
    return session.execute(SimpleStatement(statement, consistency_level=ConsistencyLevel.ALL))


def found(session, where):
    return [r[0] for r in on_all(session, f'SELECT k FROM ks.t WHERE {where}')]


@with_release('0.4.0')
def test_only_indexes_on_members_wait_for_the_last_node(earlier):
    ring = Ring(n=2)
    new, old = ring.nodes
    old.path = earlier
    try:
        ring.start()
        with ring.cluster(new) as cluster:
            session = cluster.connect()
            session.execute("CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 2}")
            session.execute('CREATE TABLE ks.t (k int PRIMARY KEY, v text, m frozen<map<int, int>>)')
            session.execute('CREATE INDEX ON ks.t ((k), v)')
            session.execute("CREATE INDEX ON ks.t (FULL(m)) USING 'sai'")
            on_all(session, "INSERT INTO ks.t (k, v, m) VALUES (1, 'abc', {1: 2})")
            for where in "v = 'abc'", 'm = {1: 2}', "v LIKE 'a_c' AND m[1] = 2 ALLOW FILTERING":
                assert found(session, where) == [1]
            with pytest.raises(InvalidRequest, match='members of frozen collections require all nodes to be upgraded'):
                session.execute(ON_MEMBERS)
            old.stop()
            old.path = require_program()
            old.start()
            ring.wait_states({'UN': 2})
            session.execute(ON_MEMBERS)
            assert found(session, 'm[1] = 2') == [1]
    finally:
        ring.remove()
