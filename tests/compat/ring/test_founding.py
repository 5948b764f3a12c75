"""With may_found_cluster: false, a node without data never starts a cluster."""
import pytest
from cassandra import ConsistencyLevel as CL

from hinted_rings import own_rows, write
from rings import SOON_SURE, Ring, change_config, execute

ROWS = set(range(20))
NEVER = '-Dcassandra.settings.may_found_cluster=false'
pytestmark = pytest.mark.rings


@pytest.fixture
def ring():
    r = Ring(2, SOON_SURE)
    yield r
    r.remove()


@pytest.mark.parametrize('streams', ['true', 'false'])
@pytest.mark.parametrize('seeds, reason', [('127.0.0.1', 'its own only seed'), ('127.0.0.1,127.0.0.2', 'no answer from')])
def test_a_seed_does_not_start_alone(ring, seeds, reason, streams):
    node = ring.nodes[0]
    change_config(node, 'seeds: "127.0.0.1"', f'seeds: "{seeds}"')
    node.properties += [NEVER, f'-Dcassandra.auto_bootstrap={streams}', '-Dcassandra.ring_delay_ms=3000']
    with pytest.raises(RuntimeError, match=reason):
        node.start()


def test_a_seed_bootstraps_and_a_member_starts_alone(ring):
    first, second = ring.nodes
    first.start()
    execute(ring, first, "CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 2}",
            'CREATE TABLE ks.t (k int PRIMARY KEY, v int)')
    with ring.cluster(first) as cluster:
        write(cluster.connect(), ROWS, CL.ONE, 'ks.t')
    change_config(second, 'seeds: "127.0.0.1"', 'seeds: "127.0.0.2,127.0.0.1"')
    second.properties.append(NEVER)
    second.start()
    assert second.log_lines('Bootstrap completed')
    first.stop()
    second.restart()
    assert own_rows(ring, second, 'ks.t') == ROWS
