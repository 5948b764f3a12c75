"""What a node does with the rows of ranges that it has lost."""
import pathlib
import re

import pytest

from admin_client import nodetool
from hinted_rings import own_rows
from joining import configure
from monitor_client import reasons
from ring_changes import ROWS, host_id
from ring_groups import a_ring, stopped_ring
from rings import SOON_SURE, execute, wait_log
from waiting import eventually

from cassandra import AuthenticationFailed
from cassandra.auth import PlainTextAuthProvider
from cassandra.cluster import NoHostAvailable

pytestmark = pytest.mark.rings

QUICK = SOON_SURE + ''.join(f'{kind}_request_timeout: 2s\n' for kind in ('read', 'range', 'write', 'counter_write'))


def place(ring, dc):
    execute(ring, ring.nodes[0], f"ALTER KEYSPACE ks WITH replication = {{'class': 'NetworkTopologyStrategy', '{dc}': 3}}")
    for node in ring.nodes:
        ring.nodetool(node, 'cleanup', 'ks')  # waits until the replication is in force


def rename(node, dc):
    pathlib.Path(node.dir, 'conf/cassandra-rackdc.properties').write_text(f'dc={dc}\nrack=rack1\n')
    node.properties.append('-Dcassandra.ignore_dc=true')


def test_a_renamed_data_center_keeps_every_row():
    with a_ring(3, 3, config=QUICK) as ring:
        place(ring, 'datacenter1')
        for node in ring.nodes:
            node.stop()
            configure(node, 'endpoint_snitch: GossipingPropertyFileSnitch\n')
            rename(node, 'DC1')
        ring.start()
        first = ring.nodes[0]
        eventually(lambda: len(reasons(first).get('rows_unshared', {}).get('nodes', [])) == 3)
        assert reasons(first)['rows_unshared']['keyspaces'] == ['ks']
        assert 'nodetool cleanup ks' in reasons(first)['rows_unshared']['advice']

        place(ring, 'DC1')
        eventually(lambda: not {'rows_unshared', 'replicas_lack_data', 'no_quorum'} & set(reasons(first)))
        for node in ring.nodes:
            assert node.log_lines('keyspace ks', 'serves the rows that it has kept')
            assert own_rows(ring, node, 'ks.t') == set(range(ROWS))


def test_a_cleanup_says_that_it_has_emptied_a_keyspace_without_replicas():
    with a_ring(1, 1, factor=1, config=QUICK) as ring:
        node = ring.nodes[0]
        execute(ring, node, "ALTER KEYSPACE ks WITH replication = {'class': 'NetworkTopologyStrategy', 'datacenter1': 1}")
        assert nodetool(node, 'cleanup').stderr == ''
        node.stop()
        configure(node, 'endpoint_snitch: GossipingPropertyFileSnitch\n')
        rename(node, 'DC1')
        ring.start()
        done = nodetool(node, 'cleanup')
        assert done.returncode == 0 and 'table ks.t is now empty' in done.stderr
        assert 'cleanup-' in nodetool(node, 'listsnapshots').stdout
        assert nodetool(node, 'cleanup').stderr == ''

        reason = eventually(lambda: reasons(node).get('cleanup_snapshots'))
        assert reason['keyspaces'] == ['ks'] and 'nodetool clearsnapshot' in reason['advice']
        ring.nodetool(node, 'snapshot', '-t', 'by-hand')
        for tag in set(re.findall(r'cleanup-\d+-\w+', ring.nodetool(node, 'listsnapshots'))):
            ring.nodetool(node, 'clearsnapshot', '-t', tag)
        eventually(lambda: 'cleanup_snapshots' not in reasons(node))


def run_as(ring, role, *statements):
    with ring.cluster(ring.nodes[0], auth_provider=PlainTextAuthProvider(role, role)) as cluster:
        session = cluster.connect()
        return [list(session.execute(statement)) for statement in statements]


def test_dropped_roles_stay_dropped_when_their_only_replica_is_removed():
    roles = [f'role{i}' for i in range(24)]
    with stopped_ring(2, QUICK + 'authenticator: PasswordAuthenticator\nauth_bcrypt_cost: 4\n') as ring:
        first, second = ring.nodes
        first.start()
        run_as(ring, 'cassandra',
               "ALTER KEYSPACE system_auth WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}")
        run_as(ring, 'cassandra', *(f"CREATE ROLE {role} WITH LOGIN = true AND PASSWORD = '{role}'" for role in roles))
        second.start()
        wait_log(first, 'Automatic cleanup completed')
        run_as(ring, 'cassandra', *(f'DROP ROLE {role}' for role in roles))
        removed = host_id(ring, second)
        second.kill()
        ring.wait_states({'UN': 1, 'DN': 1}, [first])
        ring.nodetool(first, 'removenode', removed)

        assert [row.role for row in run_as(ring, 'cassandra', 'LIST ROLES')[0]] == ['cassandra']
        with pytest.raises(NoHostAvailable) as refused:
            run_as(ring, roles[0])
        assert all(isinstance(error, AuthenticationFailed) for error in refused.value.errors.values())
        assert 'rows_unshared' not in reasons(first)
        assert not first.log_lines('serves the rows that it has kept')


def test_the_verdict_has_the_way_out_of_a_renaming_that_locks_all_roles_out():
    with stopped_ring(1, QUICK + 'authenticator: PasswordAuthenticator\n') as ring:
        node = ring.nodes[0]
        node.start()
        run_as(ring, 'cassandra',
               "ALTER KEYSPACE system_auth WITH replication = {'class': 'NetworkTopologyStrategy', 'datacenter1': 1}")
        configure(node, 'endpoint_snitch: GossipingPropertyFileSnitch\n')
        rename(node, 'DC1')
        node.restart()
        assert 'the old name' in reasons(node)['no_quorum']['advice']
        rename(node, 'datacenter1')
        node.restart()
        eventually(lambda: not {'no_quorum', 'data_owed'} & set(reasons(node)))
        assert [row.role for row in run_as(ring, 'cassandra', 'LIST ROLES')[0]] == ['cassandra']
