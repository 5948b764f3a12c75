"""Transactions in a ring with a node of an earlier release."""
import pytest

from cassandra import InvalidRequest
from conftest import require_program
from releases import with_release
from rings import Ring, make_table

MODE = "ALTER TABLE ks.t WITH transactional_mode = 'full'"


@with_release('0.3.0')
def test_transactions_wait_for_the_last_node(earlier):
    ring = Ring(3)
    new, _, old = ring.nodes
    old.path = earlier
    try:
        ring.start()
        with ring.cluster(new) as cluster:
            session = cluster.connect()
            make_table(session)
            session.execute('INSERT INTO ks.t (k, v) VALUES (1, 1) IF NOT EXISTS')
            with pytest.raises(InvalidRequest, match='Transactions require all nodes to be upgraded'):
                session.execute(MODE)
            old.stop()
            old.path = require_program()
            old.start()
            ring.wait_states({'UN': 3})
            session.execute(MODE)
            session.execute('BEGIN TRANSACTION UPDATE ks.t SET v += 1 WHERE k = 1; INSERT INTO ks.t (k) VALUES (2); '
                            'COMMIT TRANSACTION')
            assert [tuple(row) for row in session.execute('SELECT k, v FROM ks.t WHERE k IN (1, 2)')] == [(1, 2), (2, None)]
    finally:
        ring.remove()
