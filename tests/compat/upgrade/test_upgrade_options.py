"""Table options and late expiry in a ring with a node of an earlier release."""
import pytest

from cassandra import InvalidRequest
from conftest import require_program
from releases import with_release
from rings import SOON_SURE, Ring

LATE = 'INSERT INTO t (k) VALUES (1) USING TTL 630720000'


@with_release('0.2.0')
def test_options_wait_for_the_last_node(earlier):
    ring = Ring(2, SOON_SURE + 'storage_compatibility_mode: NONE\n')
    new, old = ring.nodes
    old.path = earlier
    try:
        ring.start()
        with ring.cluster(old) as cluster:
            session = cluster.connect()
            session.execute("CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 2}")
            session.execute("CREATE TABLE ks.t (k int PRIMARY KEY) WITH memtable = 'trie' AND compaction = {'class': "
                            "'UnifiedCompactionStrategy', 'scaling_parameters': 'L8', 'base_shard_count': 'unchecked'}")
        with ring.cluster(new) as cluster:
            session = cluster.connect('ks')
            assert "UnifiedCompactionStrategy', 'scaling_parameters': 'L8'}" in session.execute('DESCRIBE t').one().create_statement
            session.execute("ALTER TABLE t WITH comment = 'altered' AND allow_auto_snapshot = true")
            assert session.execute('CREATE TABLE copy LIKE t').response_future.is_schema_agreed
            old.stop()
            for statement in LATE, 'ALTER TABLE t WITH incremental_backups = false':
                with pytest.raises(InvalidRequest, match='require all nodes to be upgraded'):
                    session.execute(statement)
            old.path = require_program()
            old.start()
            ring.wait_states({'UN': 2})
            session.execute(LATE)
            session.execute('ALTER TABLE t WITH incremental_backups = false')
    finally:
        ring.remove()
