"""Service levels in a ring: other nodes, outages, restarts, backups and an upgrade."""
import contextlib
import re
import signal

import pytest

import thrift_client
import wire
from admin_client import ask
from backup_clusters import CONTINUOUS, PATIENT, BackupCluster, started
from conftest import require_program
from logins import PERMISSIONS, refused
from releases import PREVIOUS, with_release
from rings import SOON_SURE, change_config
from role_client import PASSWORD, RoleClient
from waiting import eventually

READ_TIMEOUT = 0x1200
REPLICAS = "WITH replication = {{'class': 'SimpleStrategy', 'replication_factor': {}}}".format
LEVELS = f"""CREATE ROLE app WITH LOGIN = true AND PASSWORD = '{PASSWORD}' AND SUPERUSER = true; CREATE ROLE other;
    CREATE SERVICE LEVEL oltp WITH timeout = 150ms AND workload_type = 'interactive'; ATTACH SERVICE LEVEL oltp TO app;
    CREATE SERVICE LEVEL "It's" WITH shares = 7 AND requests_per_second = 9; ATTACH SERVICE LEVEL "It's" TO other"""


def levels(cluster):
    return cluster.execute('LIST ALL SERVICE LEVELS'), cluster.execute('LIST ALL ATTACHED SERVICE LEVELS')


def replica_of(cluster, table, key):
    host = cluster.tool('getendpoints', *table.split('.'), key).strip()
    return next(node for node in cluster.nodes if node.host == host)


@contextlib.contextmanager
def two_nodes(destination, config=''):
    """Not started yet. A ring change waits for the write timeout, so that is short."""
    cluster = BackupCluster(2, destination, PERMISSIONS)
    for node in cluster.nodes:
        change_config(node, PATIENT, config)
    try:
        yield cluster
    finally:
        cluster.disconnect()
        cluster.remove()


@pytest.mark.rings
def test_a_node_keeps_its_levels_while_their_replica_is_frozen():
    """The configured timeouts are longer than a client of this test waits, so only the level's can end a read."""
    patient = 'read_request_timeout: 1000s\nrange_request_timeout: 1000s\npermissions_validity: 100ms\n'
    with two_nodes(None, patient) as cluster:
        for node in cluster.nodes:
            change_config(node, SOON_SURE, 'phi_convict_threshold: 16\n')
        cluster.start()
        cluster.execute(f'ALTER KEYSPACE system_auth {REPLICAS(1)}')
        eventually(lambda: len(cluster.tool('getendpoints', 'system_auth', 'roles', 'a').split()) == 1
                   and 'system_auth' not in cluster.tool('operations'))
        holder = replica_of(cluster, 'system_auth.ilion_service_levels', 'cluster')
        node, = set(cluster.nodes) - {holder}
        names = (f'role{i}' for i in range(100))
        first, second = (next(name for name in names if replica_of(cluster, 'system_auth.roles', name) is node) for _ in range(2))
        key = next(name for name in names if replica_of(cluster, 'system_auth.roles', name) is holder)
        cluster.execute(f"""CREATE KEYSPACE ks {REPLICAS(1)}; CREATE TABLE ks.t (key text PRIMARY KEY, c text) WITH COMPACT STORAGE;
            CREATE SERVICE LEVEL short WITH timeout = 100ms""")
        with RoleClient(holder, 'cassandra', 'cassandra') as admin:
            for name in first, second:
                admin.execute(f"CREATE ROLE {name} WITH LOGIN = true AND SUPERUSER = true AND PASSWORD = '{PASSWORD}'")
            early, read = RoleClient(node, first), f"SELECT * FROM ks.t WHERE key = '{key}'"
            early.execute(read)
            for name in second, first:
                admin.execute(f'ATTACH SERVICE LEVEL short TO {name}')
        eventually(lambda: early.execute(read + ' USING TIMEOUT 50s') and re.search(
            'requests_total{service_level="short"} [1-9]', ask(node, 'GET /metrics', (first, PASSWORD)).text))
        holder.signal(signal.SIGSTOP)
        early.send(wire.query(read + ' USING TIMEOUT 50s'))
        eventually(lambda: RoleClient(node, first).close() or node.log_lines('Failed to read the service levels'))
        with RoleClient(node, second) as late, thrift_client.connected(node) as thrift:
            assert refused(late, read)[0] == READ_TIMEOUT
            _, types = thrift_client.generated()
            thrift.login(types.AuthenticationRequest({'username': second, 'password': PASSWORD}))
            thrift.set_keyspace('ks')
            for call in [lambda: thrift.get(key.encode(), types.ColumnPath('t', column=b'c'), 1),
                         lambda: thrift.execute_cql_query(read.encode(), types.Compression.NONE),
                         lambda: thrift.execute_cql3_query(read.encode(), types.Compression.NONE, 1)]:
                with pytest.raises(types.TimedOutException):
                    call()
        holder.signal(signal.SIGCONT)
        assert early.answer()[0] == wire.RESULT
        eventually(lambda: early.execute('LIST ROLES') and node.log_lines('service levels can be read again'))
        early.close()


def test_levels_survive_a_restart_and_a_restore(tmp_path):
    with started(1, tmp_path.as_uri(), PERMISSIONS + CONTINUOUS) as lost:
        lost.execute(LEVELS)
        saved = levels(lost)
        lost.restart(0)
        assert levels(lost) == saved and len(saved[0]) == len(saved[1]) == 2
        lost.tool('backup', '--name', 'b')
        lost.execute("""ALTER SERVICE LEVEL oltp WITH timeout = null; DROP SERVICE LEVEL "It's"; CREATE SERVICE LEVEL later;
            ATTACH SERVICE LEVEL later TO app""")
        at, changed = lost.uploaded_moment(0), levels(lost)
    with started(1, tmp_path.as_uri(), PERMISSIONS) as cluster:
        assert "CREATE SERVICE LEVEL 'oltp'" in cluster.tool('restore', 'b', '--dry-run') and levels(cluster) == ([], [])
        cluster.tool('restore', 'b', '--at', at)
        assert levels(cluster) == changed
        cluster.tool('restore', 'b')
        assert levels(cluster)[1] == changed[1]
        cluster.tool('restore', 'b', '--replace')
        cluster.execute('DROP SERVICE LEVEL later')
        assert levels(cluster) == saved


@with_release(PREVIOUS)
def test_levels_outlast_a_return_to_the_earlier_release(earlier, tmp_path):
    with started(1, tmp_path.as_uri(), PERMISSIONS) as cluster:
        cluster.execute(LEVELS)
        saved = levels(cluster)
        cluster.tool('backup', '--name', 'b')
        cluster.nodes[0].path = earlier
        cluster.restart(0)
        cluster.execute('DROP ROLE other')
        cluster.tool('restore', 'b')
        assert len(cluster.execute('LIST ROLES')) == 3
        cluster.nodes[0].path = require_program()
        cluster.restart(0)
        assert levels(cluster) == saved
