"""An index with options, and the newer operators of WHERE, in a ring of two releases."""
import time

import pytest

from conftest import require_program
from releases import with_release
from rings import Ring

from cassandra import ConsistencyLevel as CL, InvalidRequest  # noqa: E402
from cassandra.query import SimpleStatement  # noqa: E402


@with_release('0.2.0')
def test_index_through_upgrade_and_downgrade(earlier):
    ring, new = Ring(n=2), require_program()
    one, two = ring.nodes
    one.path = two.path = earlier
    written = []

    def run(node, *texts):
        with ring.cluster(node) as cluster:
            session = cluster.connect()
            while written and not list(session.execute('SELECT * FROM system."IndexInfo"')):
                time.sleep(0.05)
            return [sorted(row[0] for row in session.execute(SimpleStatement(text, consistency_level=CL.ALL)))
                    for text in texts]

    def step(node, path, spellings):
        node.stop()
        node.path = path
        node.start()
        ring.wait_states({'UN': 2})
        run(node, f"INSERT INTO ks.t (k, v) VALUES ({len(written)}, 'KÖLN')")
        written.append(len(written))
        for coordinator in ring.nodes:
            assert run(coordinator, *(f"SELECT k FROM ks.t WHERE v = '{v}'" for v in spellings)) == [written] * len(spellings)

    try:
        ring.start()
        run(one, "CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 2}",
            'CREATE TABLE ks.t (k int PRIMARY KEY, v text)',
            "CREATE INDEX ON ks.t (v) USING 'sai' WITH OPTIONS = {'case_sensitive': 'false'}")
        always = ['KÖLN', 'kÖln']
        step(two, earlier, always)
        step(one, new, always)
        step(one, earlier, always)
        step(two, new, always)
        step(two, earlier, always)
        step(one, new, always)
        step(two, new, always + ['köln'])
    finally:
        ring.remove()


@with_release('0.2.0')
def test_newer_operators_with_an_earlier_replica(earlier):
    ring = Ring(n=2)
    ring.nodes[1].path = earlier
    try:
        ring.start()
        with ring.cluster(ring.nodes[0]) as cluster:
            session = cluster.connect()

            def run(text):
                return [row[0] for row in session.execute(SimpleStatement(text, consistency_level=CL.ALL))]

            run("CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 2}")
            run('CREATE TABLE ks.t (k int, c int, PRIMARY KEY (k, c))')
            for c in range(6):
                run(f'INSERT INTO ks.t (k, c) VALUES (1, {c})')
            run('DELETE FROM ks.t WHERE k = 1 AND c BETWEEN 1 AND 3 AND c != 2')
            assert run('SELECT c FROM ks.t WHERE k = 1 AND c NOT IN (4)') == [0, 2, 5]
            with pytest.raises(InvalidRequest, match='require all nodes to be upgraded'):
                run('CREATE MATERIALIZED VIEW ks.v AS SELECT * FROM ks.t WHERE k IS NOT NULL AND c != 1 PRIMARY KEY (c, k)')
    finally:
        ring.remove()
