"""What the manual says about a downgrade of a node whose tables use newer features."""
import pytest

from cassandra import InvalidRequest
from cassandra.protocol import SyntaxException
from conftest import require_program
from releases import with_release
from rings import Ring


@with_release('0.3.0')
def test_table_features_pause_under_a_release_without_them(earlier):
    ring = Ring(1)
    [node] = ring.nodes

    def run(program, *statements):
        """Restarts the node with the program. Returns the rows of the last statement."""
        if node.path != program:
            node.stop()
            node.path = program
            node.start()
        with ring.cluster(node, schema_metadata_enabled=False) as cluster:
            session = cluster.connect()
            return [sorted(map(tuple, session.execute(statement))) for statement in statements][-1]

    new, logged = require_program(), 'SELECT k FROM ks.t_scylla_cdc_log'
    enable = "ALTER TABLE ks.t WITH cdc = {'enabled': true}"
    transaction = 'BEGIN TRANSACTION UPDATE ks.t SET v += 1 WHERE k = 1; INSERT INTO ks.t (k) VALUES (3); COMMIT TRANSACTION'
    try:
        node.path = earlier
        ring.start()
        run(new, "CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}",
            "CREATE TABLE ks.t (k int PRIMARY KEY, v int CHECK v > 0) WITH cdc = {'enabled': true} AND transactional_mode = 'full' "
            "AND per_partition_rate_limit = {'max_reads_per_second': 1000}",
            'INSERT INTO ks.t (k, v) VALUES (1, 1)', transaction)
        assert run(earlier, 'INSERT INTO ks.t (k, v) VALUES (2, -1)', 'SELECT k, v FROM ks.t') == [(1, 2), (2, -1), (3, None)]
        assert set(run(earlier, logged)) == {(1,), (3,)}
        with pytest.raises(SyntaxException):
            run(earlier, transaction)

        assert set(run(new, transaction, 'INSERT INTO ks.t (k, v) VALUES (4, 1)', logged)) == {(1,), (3,), (4,)}
        with pytest.raises(InvalidRequest, match='v > 0'):
            run(new, 'INSERT INTO ks.t (k, v) VALUES (5, -1)')

        run(earlier, "ALTER TABLE ks.t WITH comment = 'turns CDC off'")
        assert (6,) not in run(new, transaction, 'INSERT INTO ks.t (k, v) VALUES (6, 1)', logged)
        with pytest.raises(InvalidRequest, match='CDC'):
            run(new, enable)
        run(earlier, 'DROP TABLE ks.t_scylla_cdc_log')
        assert run(new, enable, 'INSERT INTO ks.t (k, v) VALUES (7, 1)', logged) == [(7,)]
    finally:
        ring.remove()
