"""The cases of chart_long.py."""
import contextlib
import re
import threading

import pytest
from cassandra import ConsistencyLevel
from cassandra.auth import PlainTextAuthProvider
from cassandra.cluster import EXEC_PROFILE_DEFAULT, Cluster, ExecutionProfile
from cassandra.policies import RoundRobinPolicy

import clients
from helm_chart import chart_of
from mock_kubernetes import mock_kubernetes
from releases import PREVIOUS, REVISIONS, program
from waiting import eventually

PODS = [f'ilion-rack1-{i}' for i in range(3)]
NO_PASSWORDS = {'authenticator': 'AllowAllAuthenticator'}


def table(factor, keyspace='shop'):
    return f"""CREATE KEYSPACE IF NOT EXISTS {keyspace} WITH replication = {{'class': 'NetworkTopologyStrategy', 'dc1': {factor}}};
        CREATE TABLE IF NOT EXISTS {keyspace}.prices (item int PRIMARY KEY, price int);
        INSERT INTO {keyspace}.prices (item, price) VALUES (1, 10);\n"""


SCRIPTS = {'shop.cql': table(3) + "CREATE ROLE IF NOT EXISTS shop WITH PASSWORD = 'first' AND LOGIN = true;"}


@pytest.fixture
def kube(tmp_path):
    with mock_kubernetes(tmp_path) as kube:
        yield kube


@pytest.fixture
def earlier(kube, tmp_path_factory):
    """The chart of release 0.7.0, whose image has the previous release's node, which can share a ring with today's."""
    kube.add_image('0.7.0', program(PREVIOUS))
    return chart_of(REVISIONS['0.7.0'], tmp_path_factory.mktemp('chart'))


@contextlib.contextmanager
def connected(kube, address=None):
    profile = ExecutionProfile(RoundRobinPolicy(), consistency_level=ConsistencyLevel.QUORUM, request_timeout=30)
    with Cluster([address or kube.pods[PODS[0]].address], protocol_version=4, execution_profiles={EXEC_PROFILE_DEFAULT: profile},
                 auth_provider=PlainTextAuthProvider('cassandra', kube.password), **clients.PATIENT) as cluster:
        yield cluster.connect(wait_for_all_pools=True)


def execute(kube, *statements):
    """Returns the rows of the last statement."""
    with connected(kube) as session:
        return [[tuple(row) for row in session.execute(statement)] for statement in statements][-1]


def coordinators(session):
    """The addresses that the driver sends its requests to."""
    return {session.execute('SELECT * FROM shop.prices').response_future.coordinator_host.endpoint.address for _ in range(9)}


def replicas_of_roles(kube):
    (replication,), = execute(kube, "SELECT replication FROM system_schema.keyspaces WHERE keyspace_name = 'system_auth'")
    return int(replication['dc1'])


def await_ring(kube):
    def is_whole():
        return all(pod.is_ready() and re.findall(r'(?m)^[UD][NLJM]', pod.nodetool('status')) == ['UN'] * len(kube.pods)
                   for pod in kube.pods.values())
    eventually(is_whole, lambda: [pod.output.read_text()[-1000:] for pod in kube.pods.values()], 300)


def test_scripts_run_once_across_an_upgrade_from_0_7_0_and_new_volumes(kube, earlier):
    assert 'Running shop.cql' in kube.deploy(chart=earlier, initDB=SCRIPTS)
    execute(kube, 'UPDATE shop.prices SET price = 20 WHERE item = 1', 'DROP ROLE shop')
    code, log = kube.attempt(image={'repository': 'ilion', 'tag': '0.7.0'}, initDB=SCRIPTS)
    assert code == 64 and 'older than this chart' in log
    log = kube.deploy(initDB=SCRIPTS, config={'internode_authenticator': 'AllowAllInternodeAuthenticator'})
    assert log.count('Restarting') == 3 and 'Running' not in log and 'Setting the replication' not in log
    assert 'Running' not in kube.deploy(chart=earlier, initDB=SCRIPTS)
    more = SCRIPTS | {'then.cql': 'CREATE TABLE shop.once (key int PRIMARY KEY);'}
    assert re.findall('Running (.*)', kube.deploy(initDB=more)) == ['then.cql']
    for pod in PODS:
        kube.restart(pod, new_claim=True)
        await_ring(kube)
    log = kube.deploy(initDB=more)
    assert 'Running' not in log and 'Setting the replication' not in log
    assert execute(kube, 'SELECT price FROM shop.prices') == [(20,)]
    assert [role for role, _, can_login, *_ in execute(kube, 'LIST ROLES') if can_login] == ['cassandra']
    assert all(claim['helm.sh/resource-policy'] == 'keep' for claim in kube.claims.values())


def test_the_roles_have_a_replica_on_each_of_up_to_three_nodes(kube, earlier):
    values = {'initDB': {'shop.cql': table(1)}, 'scaleDown': {'decommission': True}}
    kube.deploy(chart=earlier, replicaCount=1, **values)
    assert 'no_quorum' in kube.pods[PODS[0]].nodetool('diagnose')
    for count in 1, 2, 4, 1:
        assert 'Running' not in kube.deploy(replicaCount=count, **values)
        assert replicas_of_roles(kube) == min(count, 3)
        eventually(lambda: 'CRITICAL' not in kube.pods[PODS[0]].nodetool('diagnose'))


def test_a_failed_script_runs_again_and_a_chosen_replication_stays(kube):
    code, log = kube.attempt(replicaCount=1, initDB={'a.cql': table(1), 'b.cql': 'SELECT * FROM shop.later;'})
    assert code == 64 and 'b.cql failed' in log and replicas_of_roles(kube) == 1
    execute(kube, 'CREATE TABLE shop.later (key int PRIMARY KEY)',
            "ALTER KEYSPACE system_auth WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 2}")
    log = kube.deploy(replicaCount=2, initDB={'a.cql': table(1), 'b.cql': 'SELECT * FROM shop.later;'})
    assert re.findall('Running (.*)', log) == ['b.cql'] and 'Setting the replication' not in log


def test_the_secret_outlasts_the_password_and_can_be_changed(kube):
    kube.deploy(replicaCount=2)
    execute(kube, "ALTER ROLE cassandra WITH PASSWORD = 'another'")
    kube.secrets['ilion']['cassandra-password'] = 'another'
    kube.deploy()
    first = kube.secrets.pop('ilion-cluster')
    assert kube.deploy(podAnnotations={'restart': '1'}).count('Restarting') == 3 and kube.secrets['ilion-cluster'] != first
    kube.restart(PODS[0], new_claim=True)
    await_ring(kube)
    assert not any(kube.secrets['ilion-cluster']['cluster-secret'] in pod.output.read_text() for pod in kube.pods.values())


def test_without_passwords(kube):
    values = {'initDB': {'shop.cql': table(1)}}
    assert 'Running shop.cql' in kube.deploy(replicaCount=2, config=NO_PASSWORDS, **values)
    code, log = kube.attempt(replicaCount=1, config=NO_PASSWORDS, **values)
    assert code == 64 and 'would stop members of the ring: ilion-rack1-1' in log
    assert 'Running' not in kube.deploy(replicaCount=1, config=NO_PASSWORDS, scaleDown={'decommission': True}, **values)
    assert execute(kube, 'SELECT price FROM shop.prices') == [(10,)]


def test_drivers_learn_the_external_addresses(kube):
    """One node has a given address, one a load balancer with a host name, and one waits for its load balancer."""
    values = {'initDB': SCRIPTS, 'dbUser': {'password': 'secret'}}
    kube.deploy(**values)
    with connected(kube) as session:
        assert coordinators(session) >= set(map(kube.service_address, PODS[1:]))
    given, named, late = addresses = [kube.external_address(pod) for pod in PODS]
    kube.balancers[f'{PODS[1]}-external'], kube.hosts['balancer.example.org'] = {'hostname': 'balancer.example.org'}, [named]

    def provide():
        eventually(lambda: any('Waiting for the load balancer' in pod.output.read_text() for pod in list(kube.pods.values())),
                   patience_s=300)
        kube.balancers[f'{PODS[2]}-external'] = {'ip': late}
    threading.Thread(target=provide, daemon=True).start()
    private = {'loadBalancerSourceRanges': ['10.0.0.0/8']}
    kube.deploy(externalAccess={'enabled': True, 'addresses': {PODS[0]: given}, **private}, **values,
                service={'type': 'LoadBalancer', **private})
    with connected(kube, given) as session:
        assert coordinators(session) == set(addresses)
        kube.restart(PODS[1])
        await_ring(kube)
        eventually(lambda: coordinators(session) == set(addresses))


def test_a_lost_volume_with_the_only_replica(kube):
    """By the manual."""
    kube.deploy(initDB=SCRIPTS | {'cache.cql': table(1, 'cache')})
    execute(kube, *(f'INSERT INTO cache.prices (item, price) VALUES ({i}, 1)' for i in range(100)))
    kube.restart(PODS[2], new_claim=True)
    assert kube.pods[PODS[2]].process.wait(120) and 'only one of rows of keyspace cache' in kube.pods[PODS[2]].output.read_text()
    first = kube.pods[PODS[0]]
    host_id, = eventually(lambda: re.findall(r'(?m)^DN .* ([0-9a-f-]{36}) ', first.nodetool('status')))
    first.nodetool('removenode', host_id)
    kube.restart(PODS[2])
    await_ring(kube)
    assert 0 < len(execute(kube, 'SELECT * FROM cache.prices')) < 100
    assert execute(kube, 'SELECT price FROM shop.prices') == [(10,)]
    assert 'Rows of keyspace cache were lost' in first.nodetool('diagnose')
    first.nodetool('diagnose', '--accept-loss', 'cache')
    eventually(lambda: 'CRITICAL' not in first.nodetool('diagnose'), lambda: first.nodetool('diagnose'))


def test_the_audit_log_of_the_manual(kube):
    kube.deploy(replicaCount=1, initDB={'shop.cql': table(1)}, config={'audit_logging_options': {
        'enabled': True, 'included_categories': 'AUTH, DCL, DDL, OTHER', 'audit_logs_dir': '/var/lib/cassandra/audit',
        'max_log_size': 1073741824}})
    eventually(lambda: any(b'CREATE KEYSPACE' in path.read_bytes() for path in (kube.volume(PODS[0]) / 'audit').iterdir()))
