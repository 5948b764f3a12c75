"""COMMENT ON in a ring of two releases."""
import pytest

from conftest import require_program
from monitor_client import eventually
from releases import with_release
from annotations_schema import ANNOTATIONS, annotate, described
from rings import Ring

from cassandra import InvalidRequest


@with_release('0.4.0')
def test_comments_wait_for_the_last_node_and_outlast_a_downgrade(earlier):
    ring = Ring(n=2)
    new, old = ring.nodes

    def run_second_node(program):
        old.stop()
        old.path = program
        old.start()
        ring.wait_states({'UN': 2})

    old.path = earlier
    try:
        ring.start()
        with ring.cluster(new) as cluster:
            session = cluster.connect()
            with pytest.raises(InvalidRequest, match='require all nodes to be upgraded'):
                annotate(session)
            run_second_node(require_program())
            annotate(session)
            run_second_node(earlier)
            with ring.cluster(old) as other:
                there = other.connect('notes')
                for statement in 'ALTER TYPE "U" ADD z int', 'ALTER TABLE t ADD z int':
                    assert there.execute(statement).response_future.is_schema_agreed
            eventually(lambda: session.execute('SELECT z FROM t') is not None)
            assert described(session) == ANNOTATIONS
    finally:
        ring.remove()
