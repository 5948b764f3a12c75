"""Vectors in a ring of two releases."""
import pytest

import thrift_client
from conftest import require_program
from releases import with_release
from rings import Ring

from cassandra import InvalidRequest

WITH_VECTORS = ['CREATE TABLE ks.v (k int PRIMARY KEY, v list<vector<float, 2>>)',
                "ALTER TABLE ks.t ADD v 'VectorType(FloatType, 2)'", 'CREATE TYPE ks.u (v vector<int, 1>)']


@with_release('0.2.0')
def test_vectors_wait_for_the_last_node(earlier):
    ring = Ring(n=2)
    new, old = ring.nodes
    old.path = earlier
    _, t = thrift_client.generated()
    try:
        ring.start()
        with ring.cluster(new) as cluster, thrift_client.connected(new) as thrift:
            session = cluster.connect()
            session.execute("CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 2}")
            session.execute('CREATE TABLE ks.t (k int PRIMARY KEY)')
            for statement in WITH_VECTORS:
                with pytest.raises(InvalidRequest, match='Vectors require all nodes to be upgraded'):
                    session.execute(statement)
            thrift.set_keyspace('ks')
            with pytest.raises(t.InvalidRequestException, match='Vectors require all nodes to be upgraded'):
                thrift.system_add_column_family(t.CfDef('ks', 'f', default_validation_class='VectorType(FloatType, 2)'))
            old.stop()
            old.path = require_program()
            old.start()
            ring.wait_states({'UN': 2})
            for statement in WITH_VECTORS:
                session.execute(statement)
    finally:
        ring.remove()
