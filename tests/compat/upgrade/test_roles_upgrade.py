"""system_auth of a ring that the previous release has founded."""
import pytest

from conftest import require_program
from identity import QUICK_CHANGES
from releases import PREVIOUS, with_release
from rings import Ring
from role_client import CONFIG, RoleClient

ROLES = [f'role{i}' for i in range(8)]


@with_release(PREVIOUS)
@pytest.mark.parametrize('is_altered', [False, True])
def test_the_roles_follow_the_ring_once_all_nodes_are_upgraded(earlier, is_altered):
    def count_replicas():
        return len(ring.nodetool(first, 'getendpoints', 'system_auth', 'roles', 'a').split())

    ring = Ring(2, QUICK_CHANGES + CONFIG)
    first, second = ring.nodes
    first.path = second.path = earlier
    try:
        ring.start()
        with RoleClient(first, 'cassandra', 'cassandra') as admin:
            for name in ROLES:
                admin.create_login(name)
            if is_altered:
                admin.execute("ALTER KEYSPACE system_auth WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}")
        for node in ring.nodes:
            assert count_replicas() == 1
            node.stop()
            node.path = require_program()
            node.start()
            ring.wait_states({'UN': 2})
        ring.nodetool(first, 'cleanup')  # it waits for a change
        assert count_replicas() == (1 if is_altered else 2)
        if not is_altered:
            second.kill()
            for name in ROLES:
                RoleClient(first, name).close()
    finally:
        ring.remove()
