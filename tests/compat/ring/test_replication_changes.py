"""ALTER KEYSPACE on real processes: nobody repairs, rebuilds or cleans up."""
import itertools
import pathlib
import random

import pytest

from releases import PREVIOUS, with_release
from ring_groups import stopped_ring
from hinted_rings import own_rows, write
from ring_changes import CONFIG, ROWS, make
from cassandra import ConsistencyLevel as CL
from cassandra.query import SimpleStatement
from transferring import BALANCE, KEYS, check_total, running, session_without_retries, transfer
from waiting import eventually

from cassandra.policies import ConstantReconnectionPolicy  # after test_ring, which skips the file without the driver

pytestmark = pytest.mark.rings
DATA_CENTERS = CONFIG + 'endpoint_snitch: GossipingPropertyFileSnitch\nhinted_handoff_enabled: false\n'


class Rows:
    """Inserts rows and deletes every other one, at QUORUM. A key whose request has failed is in doubt."""

    def __init__(self):
        self.keys, self.present, self.deleted = itertools.count(), set(), set()

    @staticmethod
    def run(session, text, level=CL.QUORUM):
        return session.execute(SimpleStatement(text, consistency_level=level))

    def step(self, session):
        k = next(self.keys)
        self.run(session, f'INSERT INTO bank.rows (k) VALUES ({k})')
        self.present.add(k)
        if k % 2:
            old = random.choice(tuple(self.present))
            self.present.remove(old)
            self.run(session, f'DELETE FROM bank.rows WHERE k = {old}')
            self.deleted.add(old)
        for k in random.sample(range(k), min(k, 2)):
            found = bool(self.run(session, f'SELECT k FROM bank.rows WHERE k = {k}').one())
            assert k not in (self.deleted if found else self.present), (k, found)

    def check(self, session, level):
        found = {k for k, in self.run(session, 'SELECT k FROM bank.rows', level)}
        assert self.present and self.present <= found and not self.deleted & found


def alter(session, replication):
    session.execute(f"ALTER KEYSPACE bank WITH replication = {{'class': 'NetworkTopologyStrategy', {replication}}}")


def is_changing(ring, node):
    return 'replication' in ring.nodetool(node, 'operations')


def completed_changes(node):
    return len(node.log_lines('keyspace bank changes its replication: is done'))


def test_from_one_replica_to_a_second_data_center_and_back_while_nodes_are_killed():
    with stopped_ring(5, DATA_CENTERS) as ring:
        east, west = ring.nodes[:3], ring.nodes[3:]
        for node in ring.nodes:
            dc = 'east' if node in east else 'west'
            pathlib.Path(node.dir, 'conf', 'cassandra-rackdc.properties').write_text(f'dc={dc}\nrack=r1\n')
        ring.start()
        rows, stays = Rows(), east[2]
        with ring.cluster(stays, reconnection_policy=ConstantReconnectionPolicy(0.2, None)) as cluster:
            session = session_without_retries(cluster)
            session.execute("CREATE KEYSPACE bank WITH replication = {'class': 'NetworkTopologyStrategy', 'east': 1}")
            session.execute("CREATE TABLE bank.accounts (k int PRIMARY KEY, n int) WITH transactional_mode = 'full'")
            session.execute('CREATE TABLE bank.rows (k int PRIMARY KEY)')
            for k in KEYS:
                session.execute(f'INSERT INTO bank.accounts (k, n) VALUES ({k}, {BALANCE})')
            steps = ("'east': 3", east[0]), ("'east': 3, 'west': 2", west[0]), ("'east': 3", east[1])
            with running(session, [rows.step, transfer, check_total]) as progress:
                for done, (replication, victim) in enumerate(steps):
                    alter(session, replication)
                    eventually(lambda: 'ring change (keyspace bank' in ring.nodetool(stays, 'operations') or
                               completed_changes(stays) > done)  # it may end between two polls
                    victim.kill()
                    victim.start()
                    eventually(lambda: not any(is_changing(ring, node) for node in ring.nodes))
                    assert completed_changes(stays) == done + 1
                    progress()
                    if 'west' in replication:
                        acknowledged = set(rows.present)
                        with ring.cluster(west[1]) as far:
                            found = {k for k, in rows.run(far.connect(), 'SELECT k FROM bank.rows', CL.LOCAL_QUORUM)}
                        assert acknowledged & rows.present <= found
            rows.check(session, CL.QUORUM)
            check_total(session)
        eventually(lambda: west[1].log_lines('Automatic cleanup completed'))
        assert 'SSTable count: 0' in ring.nodetool(west[1], 'tablestats', 'bank.rows')


@with_release(PREVIOUS)
def test_either_release_changes_the_replication(earlier):
    simple = "ALTER KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': %d}"
    with stopped_ring(3, CONFIG) as ring:
        first, second, old = ring.nodes
        first.start()
        second.start()
        ring.wait_states({'UN': 2}, [first, second])
        with ring.cluster(first) as cluster:
            session = cluster.connect()
            make(session, 1)
            session.execute(simple % 2)
            ring.nodetool(second, 'repair', 'ks')
            old.path = earlier
            old.start()
            ring.wait_states({'UN': 3})
            assert own_rows(ring, old, 'ks.t') == set(range(ROWS))
        with ring.cluster(old) as cluster:
            cluster.connect().execute(simple % 3)
        with ring.cluster(first) as cluster:
            write(cluster.connect(), range(ROWS, ROWS + 50), CL.ALL, 'ks.t')
        for node in ring.nodes:
            ring.nodetool(node, 'repair', 'ks')
        first.kill()
        second.kill()
        ring.wait_states({'UN': 1, 'DN': 2}, [old])
        assert own_rows(ring, old, 'ks.t') == set(range(ROWS + 50))
