"""The Helm chart and containers/kubernetes.yaml on a real Kubernetes, under load. See docs/start/kubernetes.md.

    ILION_TEST_KUBERNETES   a directory with the programs that are not in PATH
    ILION_TEST_PACKAGES     the directory that scripts/package has written; by default the test builds the image
    ILION_TEST_EARLIER      the image of the previous release, as an archive; by default the test builds it
"""
import base64
import contextlib
import datetime
import json
import re
import secrets
import shutil
import sys
import time

import pytest

import argo_cd
from certificates import openssl
from conftest import HERE, ROOT
from kubernetes_machine import Kubernetes, what_is_missing
from machines import given, sh
from releases import PREVIOUS, REVISIONS

pytestmark = pytest.mark.skipif(bool(what_is_missing()), reason=f'needs {what_is_missing()}')
CHART = ROOT / 'containers/helm'
VERSION = (ROOT / 'VERSION').read_text().strip()
PATIENCE_S, RECONNECT_S = 600, 5
AWKWARD = 'a "b\' #c: $(POD) \\n é {{d}}'
SCHEMA = """CREATE KEYSPACE IF NOT EXISTS shop WITH replication = {'class': 'NetworkTopologyStrategy', 'dc1': 3};
            CREATE TABLE IF NOT EXISTS shop.ledger (key bigint PRIMARY KEY);"""
SCRIPT = SCHEMA + """CREATE TABLE shop.once (key int PRIMARY KEY);
                     CREATE ROLE shop WITH PASSWORD = 'shop secret' AND LOGIN = true;
                     GRANT SELECT, MODIFY ON KEYSPACE shop TO shop;"""
TLS = {'clientEncryption': True, 'internodeEncryption': 'all', 'certificatesSecret': 'certificates'}
SHRINKS = {'decommission': True, 'deleteClaims': True}
SMALL = {'image': {'repository': 'ilion'}, 'restartPauseSeconds': 5,
         'resources': {'requests': {'cpu': '20m', 'memory': '512Mi'}, 'limits': {'memory': '512Mi'}}}


def wait_for(find, why):
    """Slower than waiting.eventually, because each look starts kubectl."""
    end = time.monotonic() + PATIENCE_S
    while not (found := find()):
        assert time.monotonic() < end, why
        time.sleep(1)
    return found


def ready_since(pod):
    for condition in pod['status'].get('conditions', []):
        if (condition['type'], condition['status']) == ('Ready', 'True') and 'deletionTimestamp' not in pod['metadata']:
            return datetime.datetime.fromisoformat(condition['lastTransitionTime']).timestamp()


class Namespace:
    """It enforces the restricted policy."""

    def __init__(self, kube, name):
        self.kube, self.name, self.values, self.ledger, self.client = kube, name, {}, kube.dir / f'{name}.ledger', {}
        self.chart = CHART
        kube.create({'apiVersion': 'v1', 'kind': 'Namespace',
                     'metadata': {'name': name, 'labels': {'pod-security.kubernetes.io/enforce': 'restricted'}}})

    def kubectl(self, *words, stdin=''):
        return self.kube.run('kubectl', '-n', self.name, *words, stdin=stdin)

    def get(self, kind):
        without_jobs = 'app.kubernetes.io/component notin (apply,check)'
        items = json.loads(self.kubectl('get', kind, '-o', 'json', '-l', without_jobs))['items']
        return {item['metadata']['name']: item for item in items}

    def uids(self, kind):
        return {name: item['metadata']['uid'] for name, item in self.get(kind).items()}

    def helm(self, *words):
        return self.kube.attempt('helm', '-n', self.name, *words)

    def upgrade_words(self, timeout_s, values):
        return ['upgrade', '--install', 'ilion', self.chart, f'--timeout={timeout_s}s', '-f',
                self.kube.write('values.json', self.values | values)]

    def upgrade(self, *options, **values):
        done = self.helm(*self.upgrade_words(PATIENCE_S, values), *options)
        assert done.returncode == 0, done.stderr + self.job_log()
        self.values |= values

    def failed_upgrade(self, timeout_s=PATIENCE_S, **values):
        done = self.helm(*self.upgrade_words(timeout_s, values))
        assert done.returncode != 0
        return done.stderr

    def job_log(self, job='apply'):
        return self.kube.attempt('kubectl', '-n', self.name, 'logs', '--tail=-1', '-l', f'app.kubernetes.io/component={job}').stdout

    def password(self):
        return base64.b64decode(self.get('secrets')['ilion']['data']['cassandra-password']).decode()

    def start_superuser_load(self):
        self.start_load(host=f'ilion.{self.name}.svc.cluster.local', user='cassandra', password=self.password())

    def inside(self, *words, pod=None):
        return self.kubectl('exec', pod or min(self.get('pods')), '--', *words)

    def ring(self, pod=None):
        return json.loads(self.inside('curl', '-s', 'localhost:7199/api/v1/status', pod=pod))['nodes']

    def host_ids(self):
        return {node['host_id'] for node in self.ring()}

    def await_nodes(self, count):
        def whole():
            pods = self.get('pods')
            return len(pods) == count and all(map(ready_since, pods.values())) and all(
                [(node['status'], node['state']) for node in self.ring(pod)] == [('Up', 'Normal')] * count for pod in pods)
        wait_for(whole, f'the ring does not have {count} nodes')

    def volume_of(self, pod):
        return self.kube.dir / 'volumes' / self.get('pvc')[f'data-{pod}']['spec']['volumeName']

    def ledger_words(self, mode):
        return [sys.executable, HERE / 'clients/ledger.py', mode, self.ledger, json.dumps(self.client)]

    def entries(self, since):
        lines = self.ledger.read_text().split('\n')[:-1] if self.ledger.exists() else []
        return [entry for entry in map(json.loads, lines) if entry['at'] >= since]

    def await_requests(self, count=100):
        since = time.time()
        wait_for(lambda: sum('key' in entry and 'error' not in entry for entry in self.entries(since)) >= count,
                 'the application is not served')

    def start_load(self, **client):
        self.client = client
        self.kube.spawn(f'{self.name}-load', 'sh', '-c', 'echo $$ >"$0"; exec "$@"', f'{self.name}.pid', *self.ledger_words('run'))
        self.await_requests()

    def remove(self):
        if self.client:
            self.kube.run('sh', '-c', 'kill $(cat "$0")', f'{self.name}.pid')
        self.kube.run('kubectl', 'delete', 'namespace', self.name)
        self.ledger.unlink(missing_ok=True)

    @contextlib.contextmanager
    def scenario(self, title, outage=False):
        """No write may be lost, and no request may fail. In an outage of three nodes, requests may
        fail until two pods are ready and the driver has had the time to reconnect."""
        began = time.time()
        yield
        self.await_requests()
        strict_from = sorted(map(ready_since, self.get('pods').values()))[1] + RECONNECT_S if outage else began
        entries = self.entries(began)
        requests = [entry for entry in entries if entry['kind'] in ('write', 'delete', 'read')]
        failed = [entry for entry in requests if 'error' in entry]
        with_quorum = [entry for entry in failed if entry['at'] >= strict_from]
        wrong = [entry for entry in requests if 'wrong' in entry]
        # DNS may still list only the old pods of a headless Service.
        lost = json.loads(wait_for(lambda: self.kube.attempt(*self.ledger_words('audit')).stdout, 'the audit fails'))
        print(f'\n{title}: {time.time() - began:.0f} s, {len(requests)} requests, '
              f'{sum(entry["kind"] == "resent" for entry in entries)} resent, {len(with_quorum)} failed with a quorum, '
              f'{len(failed) - len(with_quorum)} without, {len(wrong)} wrong reads, {len(lost)} lost writes', flush=True)
        assert (with_quorum[:5], wrong[:5], lost[:5]) == ([], [], [])


@pytest.fixture(scope='module')
def kube(tmp_path_factory):
    dist = given('ILION_TEST_PACKAGES', ROOT / 'dist', lambda _: sh('scripts/package image')).resolve()
    kube = Kubernetes(tmp_path_factory.mktemp('kubernetes'))
    try:
        kube.start()
        kube.load_image(dist / f'ilion-{VERSION}-image.tar')
        yield kube
    finally:
        kube.stop()


@pytest.fixture
def namespace(kube):
    namespace = Namespace(kube, 'plain')
    yield namespace
    namespace.remove()


def add_certificates(namespace):
    """Writes the Secret `certificates`, with a new certificate of the same authority each time."""
    files = namespace.kube.dir
    new_key = ['req', '-x509', '-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:prime256v1', '-nodes', '-days', 2]
    if not (files / 'ca.crt').exists():
        openssl(*new_key, '-subj', '/CN=authority', '-keyout', files / 'ca.key', '-out', files / 'ca.crt')
    openssl(*new_key, '-subj', '/CN=ilion', '-addext', f'subjectAltName=DNS:ilion.{namespace.name}.svc.cluster.local',
            '-addext', 'basicConstraints=CA:FALSE', '-CA', files / 'ca.crt', '-CAkey', files / 'ca.key',
            '-keyout', files / 'tls.key', '-out', files / 'tls.crt')
    namespace.kubectl('apply', '-f', '-', stdin=namespace.kubectl(
        'create', 'secret', 'generic', 'certificates', '--dry-run=client', '-o', 'json',
        *(f'--from-file={name}' for name in ('ca.crt', 'tls.crt', 'tls.key'))))


def cql(namespace, statement, password=AWKWARD):
    """The rows, or None if the login is rejected."""
    answer = namespace.inside('curl', '-s', '-u', f'cassandra:{password}', '--json', json.dumps({'statement': statement}),
                              '--cacert', '/secrets/tls/ca.crt', '-w', '%{http_code}',
                              f'https://ilion.{namespace.name}.svc.cluster.local:7199/api/v1/cql')
    return None if answer.endswith('401') else json.loads(answer[:-3])['rows']


class TestThreeZones:
    """The tests share one cluster, with TLS, backups and a script."""

    @pytest.fixture(scope='class')
    def installed(self, kube):
        cluster = Namespace(kube, 'zones')
        add_certificates(cluster)
        cluster.kubectl('create', 'secret', 'generic', 'backup-key', f'--from-literal=key={secrets.token_hex(32)}')
        kube.create({'apiVersion': 'v1', 'kind': 'PersistentVolumeClaim', 'metadata': {'name': 'backups', 'namespace': 'zones'},
                     'spec': {'accessModes': ['ReadWriteOnce'], 'resources': {'requests': {'storage': '1Gi'}}}})
        cluster.upgrade(
            '--wait', **SMALL, zones=['a', 'b', 'c'], zoneLabel='', cluster={'name': AWKWARD}, dbUser={'password': AWKWARD},
            backup={'destination': 'file:///backups', 'keySecret': 'backup-key', 'retention': 14, 'schedule': '30 2 1 1 *'},
            extraVolumes=[{'name': 'backups', 'persistentVolumeClaim': {'claimName': 'backups'}}],
            extraVolumeMounts=[{'name': 'backups', 'mountPath': '/backups'}],
            tls=TLS, metrics={'enabled': True}, initDB={'shop.cql': SCRIPT})
        cluster.start_load(host='ilion.zones.svc.cluster.local', user='shop', password='shop secret',
                           authority=str(kube.dir / 'ca.crt'))
        yield cluster
        cluster.remove()

    @pytest.fixture
    def cluster(self, installed):
        installed.upgrade(replicaCount=3, scaleDown=SHRINKS)
        installed.values['scaleDown'] = {}
        return installed

    def test_install(self, cluster):
        assert sorted(node['rack'] for node in cluster.ring()) == ['a', 'b', 'c']
        assert cql(cluster, 'SELECT cluster_name FROM system.local') == [[AWKWARD]]
        assert cql(cluster, 'SELECT cluster_name FROM system.local', password='cassandra') is None
        assert "'dc1': '3'" in dict(cql(cluster, 'SELECT keyspace_name, replication FROM system_schema.keyspaces'))['system_auth']
        assert cluster.get('pdb')['ilion']['status']['disruptionsAllowed'] == 1
        for name, pod in cluster.get('pods').items():
            port = pod['metadata']['annotations']['prometheus.io/port']
            assert 'ilion_nodes_down' in cluster.inside('curl', '-s', f'{pod["status"]["podIP"]}:{port}/metrics')
            log = [json.loads(line) for line in cluster.kubectl('logs', name).splitlines() if not line.startswith('Waiting for')]
            assert not [entry for entry in log if entry['level'] == 'ERROR' or 'no effect' in entry['message']]
            assert not list(cluster.volume_of(name).rglob('system.log'))
            assert 'requires a role name' in cluster.inside('curl', '-s', '--interface', '127.0.0.6',
                                                            f'{pod["status"]["podIP"]}:{port}/api/v1/status', pod=name)
        assert 'Prune=false' in cluster.get('pvc')['data-ilion-a-0']['metadata']['annotations']['argocd.argoproj.io/sync-options']
        cluster.inside('nodetool', 'backup', '--name', 'first')
        cluster.inside('nodetool', 'verifybackup', 'first')
        assert json.loads(cluster.inside('curl', '-s', 'localhost:7199/api/v1/backups/status'))['encrypted']

    def test_refusals(self, cluster):
        assert 'would stop members of the ring: ilion-c-0.' in cluster.failed_upgrade(zones=['a', 'b'])
        assert 'three upgrades' in cluster.failed_upgrade(tls=TLS | {'internodeEncryption': 'none'})
        cluster.failed_upgrade(initDB={'wrong.cql': 'SELECT nothing;'})
        assert 'wrong.cql failed' in cluster.job_log()
        cluster.failed_upgrade(dbUser={'password': 'another'})
        assert 'reject the password' in cluster.job_log('check') and cluster.password() == AWKWARD
        assert 'is fixed' in cluster.failed_upgrade(cluster={'name': AWKWARD, 'datacenter': 'other'})
        assert 'Grow the volumes' in cluster.failed_upgrade(persistence={'size': '20Gi'})

    def test_rolling_upgrade(self, cluster):
        image, = cluster.kube.run('ctr', '-n', 'k8s.io', 'images', 'ls', '-q', f'name~=ilion:{VERSION}$').split()
        cluster.kube.run('ctr', '-n', 'k8s.io', 'images', 'tag', image, f'{image}-next')
        hosts = cluster.host_ids()
        with cluster.scenario('Rolling upgrade'):
            cluster.upgrade(image={'repository': 'ilion', 'tag': f'{VERSION}-next'})
        assert [pod['spec']['containers'][0]['image'] for pod in cluster.get('pods').values()] == [f'ilion:{VERSION}-next'] * 3
        assert cluster.host_ids() == hosts

    @pytest.mark.parametrize('config', [
        pytest.param({'no_such_key': 1}, id='exits'),
        pytest.param({'server_encryption_options': {'truststore': '/etc/ssl/certs/ca-certificates.crt'}}, id='isolated')])
    def test_a_broken_upgrade_stops_at_one_pod(self, cluster, config):
        before = cluster.uids('pods')
        with cluster.scenario('Broken upgrade and rollback'):
            cluster.failed_upgrade(timeout_s=70, config=config)
            (kept, _), _ = cluster.uids('pods').items() & before.items()
            assert not any(key in cluster.inside('cat', '/chart/cassandra.yaml', pod=kept) for key in ('no_such_key', '/etc/ssl'))
            assert sum(bool(ready_since(pod)) for pod in cluster.get('pods').values()) == 2
            assert cluster.helm('rollback', 'ilion', f'--timeout={PATIENCE_S}s').returncode == 0, cluster.job_log()
        assert len(cluster.uids('pods').items() & before.items()) == 2

    def test_growing_and_shrinking(self, cluster):
        before = cluster.uids('pods')
        with cluster.scenario('3 to 5 to 3 to 5 nodes'):
            for count in 5, 3, 5:
                cluster.upgrade(replicaCount=count, scaleDown=SHRINKS)
                assert len(cluster.ring()) == len(cluster.get('pods')) == count
                assert len(cluster.get('pvc')) == count + 1 and len(cluster.get('services')) == count + 2
        assert before.items() <= cluster.uids('pods').items()

    def test_a_rollback_past_a_scale_up(self, cluster):
        """It is refused until the operator has decommissioned the nodes. Their claims stay, and they can return."""
        cluster.upgrade()
        revision = json.loads(cluster.helm('status', 'ilion', '-o', 'json').stdout)['version']
        with cluster.scenario('Rollback past a scale-up'):
            cluster.upgrade(replicaCount=5)
            pods, claims = cluster.uids('pods'), cluster.uids('pvc')
            assert 'ilion-a-1 ilion-b-1' in cluster.failed_upgrade(replicaCount=3)
            assert cluster.helm('rollback', 'ilion', revision).returncode != 0
            assert 'would stop members of the ring: ilion-a-1 ilion-b-1' in cluster.job_log('check')
            assert cluster.uids('pods') == pods
            for pod in 'ilion-a-1', 'ilion-b-1':
                cluster.inside('nodetool', 'decommission', pod=pod)
            assert cluster.helm('rollback', 'ilion', revision).returncode == 0, cluster.job_log('check')
            cluster.await_nodes(3)
            cluster.await_requests(500)  # which the two miss
            cluster.upgrade(replicaCount=5)
        assert len(cluster.ring()) == 5 and cluster.uids('pvc') == claims

    def test_a_member_without_a_pod_is_not_forgotten(self, installed):
        cluster = installed
        cluster.upgrade(replicaCount=5, scaleDown={})
        with cluster.scenario('kubectl scale, then a lower count'):
            cluster.inside('nodetool', 'decommission', pod='ilion-b-1')
            cluster.failed_upgrade()
            assert 'ilion-b-1 has left the ring, but keeps its pod' in cluster.job_log('check')
            cluster.kubectl('scale', 'statefulset', 'ilion-a', '--replicas=1')
            cluster.kubectl('wait', '--for=delete', 'pod/ilion-a-1', '--timeout=300s')
            wait_for(lambda: not ready_since(cluster.get('pods')['ilion-b-1']), 'the pod stays ready')
            cluster.failed_upgrade(replicaCount=3)
            assert 'would stop members of the ring: ilion-a-1.' in cluster.job_log('check')
            cluster.upgrade('--force-conflicts', replicaCount=4)
        cluster.await_nodes(4)

    def test_a_new_size_of_the_volumes(self, cluster):
        pods = cluster.uids('pods')
        cluster.kubectl('delete', 'statefulsets', '--all', '--cascade=orphan')
        cluster.upgrade(persistence={'size': '9Gi'})
        assert cluster.uids('pods') == pods

    def test_a_lost_password(self, cluster):
        """By the manual. The new password is the old one, because the other tests need it."""
        changeme = '$2a$10$fnlgfcxUKXmjwAyJA4bEDejR3t7883ivnlRd4VqHBjNSqHuPSp2Ge'
        cqlsh = ('kubectl', '-n', cluster.name, 'exec', 'ilion-a-0', '--',
                 'env', 'SSL_CERTFILE=/secrets/tls/ca.crt', 'cqlsh', '--ssl')
        with cluster.scenario('Lost password'):
            cluster.inside('sh', '-c', 'touch /tmp/lost-password; kill 1', pod='ilion-a-0')
            wait_for(lambda: cluster.kube.attempt(*cqlsh, '-e', f"""CONSISTENCY QUORUM; UPDATE system_auth.roles
                SET salted_hash = '{changeme}' WHERE role = 'cassandra'""").returncode == 0, 'the node requires a login')
            assert cluster.kube.attempt('curl', cluster.get('pods')['ilion-a-0']['status']['podIP'] + ':7199').returncode == 7
            cluster.kubectl('delete', 'pod/ilion-a-0')
            cluster.await_nodes(3)
        quoted = AWKWARD.replace("'", "''")
        cluster.kube.run(*cqlsh, '-u', 'cassandra', '-p', 'changeme', '-e', f"ALTER ROLE cassandra WITH PASSWORD = '{quoted}'")

    def test_growth_beyond_a_quota_can_be_undone(self, cluster):
        cluster.kube.run('kubectl', 'create', 'quota', 'claims', '-n', cluster.name, '--hard=persistentvolumeclaims=4')
        cluster.failed_upgrade(timeout_s=30, replicaCount=4)
        cluster.upgrade(replicaCount=3)
        cluster.kubectl('delete', 'quota', 'claims')
        assert [item['spec']['replicas'] for item in cluster.get('statefulsets').values()] == [1, 1, 1]

    def test_a_lost_volume(self, cluster):
        """Of the pod that founded the cluster."""
        volume = cluster.volume_of('ilion-a-0')
        with cluster.scenario('Lost volume'):
            cluster.kubectl('delete', 'pvc/data-ilion-a-0', 'pod/ilion-a-0')
            cluster.await_nodes(3)
        assert cluster.volume_of('ilion-a-0') != volume

    def test_a_wiped_disk(self, cluster):
        """The node is killed, and its container restarts at the same address."""
        volume = cluster.volume_of('ilion-b-0')
        container = cluster.get('pods')['ilion-b-0']['status']['containerStatuses'][0]['containerID'].split('/')[-1]
        task = next(line.split()[1] for line in cluster.kube.run('ctr', '-n', 'k8s.io', 'tasks', 'ls').splitlines()
                    if line.startswith(container))
        hosts = cluster.host_ids()
        with cluster.scenario('Killed node with a wiped disk'):
            cluster.kube.run('sh', '-c', 'kill -STOP $0; find "$1" -mindepth 1 -delete; kill -KILL $0', task, volume)
            wait_for(lambda: not ready_since(cluster.get('pods')['ilion-b-0']), 'the pod stays ready')
            cluster.await_nodes(3)
        assert len(cluster.host_ids() & hosts) == 2

    def test_all_pods_deleted(self, cluster):
        hosts = cluster.host_ids()
        with cluster.scenario('All pods deleted', outage=True):
            cluster.kubectl('delete', 'pods', '--all')
            cluster.await_nodes(3)
        assert cluster.host_ids() == hosts

    def test_all_pods_deleted_and_the_first_volume_lost(self, cluster):
        with cluster.scenario('All pods deleted, and one volume lost', outage=True):
            cluster.kubectl('delete', 'pvc/data-ilion-a-0', *(f'pod/{name}' for name in cluster.get('pods')))
            cluster.await_nodes(3)

    def test_reinstall_with_the_first_volume_lost(self, cluster):
        """The Services get new addresses, so the application starts again."""
        assert cluster.helm('uninstall', 'ilion', '--wait').returncode == 0
        cluster.kube.run('sh', '-c', 'kill $(cat zones.pid)')
        wait_for(lambda: not cluster.get('pods') and not cluster.get('services'), 'pods or Services remain')
        shutil.rmtree(cluster.volume_of('ilion-a-0'))
        cluster.kubectl('delete', 'pvc/data-ilion-a-0')
        assert 'belong to other pods' in cluster.failed_upgrade(zones=[])
        assert 'has another password' in cluster.failed_upgrade(dbUser={'password': 'stale'})
        cluster.upgrade()
        assert 'shop.cql' not in cluster.job_log()
        with cluster.scenario('After a reinstall'):
            cluster.start_load(**cluster.client)
        assert len(cluster.ring()) == 3


def test_one_rack_with_a_random_password(kube, namespace):
    cluster = namespace
    cluster.failed_upgrade(timeout_s=20, image={'repository': 'missing', 'pullPolicy': 'Never'}, resources=SMALL['resources'])
    cluster.upgrade(**SMALL, replicaCount=1)
    cluster.kubectl('create', 'configmap', 'scripts', f'--from-literal=shop.cql={SCRIPT}')
    cluster.upgrade(replicaCount=3, initDBConfigMap='scripts')
    cluster.start_superuser_load()
    cluster.failed_upgrade(replicaCount=2, scaleDown=SHRINKS)
    assert 'cannot leave' in cluster.job_log('check')
    cluster.upgrade(dbUser={'password': cluster.password()})  # Helm adopts the Secret
    add_certificates(cluster)
    with cluster.scenario('Turning TLS on'):
        for options in {'internode_encryption': 'none', 'optional': True}, {'optional': True}, {}:
            cluster.upgrade(tls=TLS, config={'server_encryption_options': options, 'client_encryption_options': {'optional': True}})
    add_certificates(cluster)
    renewed = (kube.dir / 'tls.crt').read_text()
    wait_for(lambda: renewed in cluster.inside('cat', '/tmp/conf/node.pem'), 'the keystore is not renewed')


@pytest.fixture
def previous(kube, namespace):
    """Returns a function that installs the chart and the image of the previous release, and starts the load."""
    tree = ROOT / 'build/releases' / REVISIONS[PREVIOUS]
    sh('scripts/build-releases "$1"', REVISIONS[PREVIOUS])
    kube.load_image(given('ILION_TEST_EARLIER', tree / f'dist/ilion-{PREVIOUS}-image.tar',
                          lambda _: sh('BUILD_DIR=build-image "$1/scripts/package" image', tree)))

    def install(*options):
        namespace.chart = tree / 'containers/helm'
        namespace.upgrade(*options, **SMALL, initDB={'shop.cql': SCRIPT})
        namespace.start_superuser_load()
        namespace.chart = CHART
        return namespace
    return install


@pytest.mark.parametrize('server_side', ['true', 'false'])
def test_a_rollback_to_the_previous_chart(previous, server_side):
    """Its manifests have no replica counts, so requests may fail."""
    cluster = previous(f'--server-side={server_side}')
    hosts, password, before = cluster.host_ids(), cluster.password(), cluster.uids('pods')
    with cluster.scenario(f'Rollback to the chart of {PREVIOUS}, --server-side={server_side}', outage=True):
        cluster.failed_upgrade(config={'no_such_key': 1}, job={'patienceSeconds': 30})
        assert len(cluster.uids('pods').items() & before.items()) == 2
        done = cluster.helm('rollback', 'ilion', 1, f'--timeout={PATIENCE_S}s')
        assert done.returncode == 0, done.stderr + cluster.job_log()
        cluster.await_nodes(3)
    assert (cluster.host_ids(), cluster.password()) == (hosts, password)


def test_a_release_of_the_previous_chart(previous):
    """The new chart refuses the old image. The release gets the new one, and then another node."""
    cluster = previous()
    hosts, password = cluster.host_ids(), cluster.password()
    for tag in PREVIOUS, VERSION:
        with cluster.scenario(f'The new chart with the image of {tag}'):
            done = cluster.helm('upgrade', 'ilion', CHART, '--reuse-values', f'--set=image.tag={tag}', f'--timeout={PATIENCE_S}s')
            assert (done.returncode == 0) == (tag == VERSION), done.stderr + cluster.job_log()
        assert ('older than this chart' in cluster.job_log('check')) == (tag == PREVIOUS)
        assert [pod['spec']['containers'][0]['image'] for pod in cluster.get('pods').values()] == [f'ilion:{tag}'] * 3
    assert 'Running' not in cluster.job_log()
    assert (cluster.host_ids(), cluster.password()) == (hosts, password)
    cluster.upgrade(replicaCount=4)
    assert len(cluster.ring()) == 4
    with cluster.scenario('All volumes replaced'):
        for pod in cluster.get('pods'):
            cluster.kubectl('delete', f'pvc/data-{pod}', f'pod/{pod}')
            cluster.await_nodes(4)
        cluster.upgrade()
    assert 'Running' not in cluster.job_log()


def test_a_client_outside(kube, namespace):
    """The test assigns the load balancers' addresses, as a cloud does, and kube-proxy forwards them."""
    cluster, addresses = namespace, [f'10.246.0.{i + 1}' for i in range(3)]
    kube.run('ip', 'route', 'replace', '10.246.0.0/24', 'dev', 'pods')
    sidecar = {'name': 'sidecar', 'image': f'ilion:{VERSION}', 'command': ['bash', '-c', 'trap exit TERM; sleep 1d & wait'],
               'securityContext': {'allowPrivilegeEscalation': False, 'capabilities': {'drop': ['ALL']}}}
    machine = {'key': 'kubernetes.io/hostname', 'operator': 'Exists'}
    values = SMALL | {
        'initDB': {'shop.cql': SCRIPT}, 'service': {'type': 'NodePort'},
        'externalAccess': {'enabled': True, 'loadBalancerSourceRanges': ['10.0.0.0/8']},
        'extraContainers': [sidecar], 'extraInitContainers': [sidecar | {'name': 'prepare', 'command': ['true']}],
        'affinity': {'nodeAffinity': {'requiredDuringSchedulingIgnoredDuringExecution': {
            'nodeSelectorTerms': [{'matchExpressions': [machine]}]}}},
        'topologySpreadConstraints': [{'maxSkew': 1, 'topologyKey': machine['key'], 'whenUnsatisfiable': 'DoNotSchedule'}]}
    cluster.failed_upgrade(timeout_s=20, **values)
    for i, address in enumerate(addresses):
        cluster.kubectl('patch', f'service/ilion-rack1-{i}-external', '--subresource=status', '--type=merge',
                        '-p', json.dumps({'status': {'loadBalancer': {'ingress': [{'ip': address}]}}}))
    cluster.upgrade(**values)
    peers = cluster.inside('cqlsh', '-u', 'cassandra', '-p', cluster.password(), '-e', 'SELECT rpc_address FROM system.peers')
    assert sorted(re.findall(r'10\.[0-9.]+', peers)) == addresses[1:]
    cluster.start_load(host=addresses[0], user='shop', password='shop secret')
    with cluster.scenario('A client outside during a restart'):
        cluster.upgrade(podAnnotations={'restart': '1'})


def test_helm_template_with_pruning(kube, namespace):
    cluster = namespace

    def apply(**values):
        """Returns the name of the job that follows."""
        file = kube.write('template.json', SMALL | {'initDB': {'shop.cql': SCRIPT}} | values)
        manifests = kube.run('helm', 'template', 'ilion', CHART, '-n', cluster.name, '-f', file)
        applied = cluster.kubectl('apply', '-f', '-', '--prune', '-l', 'app.kubernetes.io/instance=ilion', stdin=manifests)
        return re.search(r'(job.batch/ilion-apply-\w+) (?!pruned)', applied)[1]

    def complete(job):
        cluster.kubectl('wait', '--for=condition=Complete', job, f'--timeout={PATIENCE_S}s')

    complete(apply(replicaCount=4))
    password, claims = cluster.password(), cluster.uids('pvc')
    cluster.start_superuser_load()
    with cluster.scenario('kubectl apply: a broken change and its reversal'):
        before = cluster.uids('pods')
        apply(replicaCount=4, config={'no_such_key': 1})
        wait_for(lambda: 'Waiting for ilion-rack1' in cluster.job_log(), 'no pod restarts')
        complete(apply(replicaCount=4))
        assert len(cluster.uids('pods').items() & before.items()) == 3
    with cluster.scenario('kubectl apply: a lower count only stops a node'):
        cluster.kubectl('wait', '--for=condition=Failed', apply(replicaCount=3), f'--timeout={PATIENCE_S}s')
        assert 'have no pod: ilion-rack1-3' in cluster.job_log()
        complete(apply(replicaCount=4))
        cluster.await_nodes(4)
    assert (cluster.password(), cluster.uids('pvc')) == (password, claims)


@pytest.mark.skipif(not argo_cd.is_installed(), reason='needs argocd and redis-server')
def test_argo_cd(kube, namespace):
    cluster, argo = namespace, argo_cd.ArgoCD(kube, CHART, namespace.name)
    base = SMALL | {'initDB': {'shop.cql': SCRIPT}, 'zones': ['a', 'b', 'c'], 'zoneLabel': '', 'replicaCount': 4}

    def sync(expected, **values):
        argo.start_sync(base | values)
        outcome = wait_for(argo.outcome, 'the sync does not end')
        assert outcome['phase'] == expected, outcome['message'] + cluster.job_log()

    sync('Succeeded')
    wait_for(lambda: (argo.status()['sync']['status'], argo.status()['health']['status']) == ('Synced', 'Healthy'), 'out of sync')
    password, claims, before = cluster.password(), cluster.uids('pvc'), cluster.uids('pods')
    cluster.start_superuser_load()
    with cluster.scenario('Argo CD: fewer nodes, other zones, a broken commit and its correction'):
        sync('Failed', replicaCount=3)
        sync('Failed', zones=['a', 'b'])
        assert cluster.uids('pods') == before
        sync('Failed', config={'no_such_key': 1}, job={'patienceSeconds': 40})
        assert len(cluster.uids('pods').items() & before.items()) == 3
        sync('Succeeded', config={'key_cache_size': '1MiB'})
        assert not cluster.uids('pods').items() & before.items()
        sync('Succeeded', config={'key_cache_size': '1MiB'}, replicaCount=3, scaleDown={'decommission': True})
        cluster.await_nodes(3)
    assert (cluster.password(), cluster.uids('pvc')) == (password, claims)


def test_the_plain_manifest(namespace):
    cluster = namespace
    manifest = (ROOT / 'containers/kubernetes.yaml').read_text()
    cluster.kubectl('apply', '-f', '-', stdin=manifest.replace('registry.example/ilion:latest', f'ilion:{VERSION}'))
    cluster.await_nodes(3)
    cluster.inside('cqlsh', '-e', SCHEMA)
    cluster.start_load(host='ilion-cql.plain.svc.cluster.local')
    with cluster.scenario('kubernetes.yaml: rolling restart'):
        cluster.kubectl('rollout', 'restart', 'statefulset/ilion')
        cluster.kubectl('rollout', 'status', 'statefulset/ilion', f'--timeout={PATIENCE_S}s')
        cluster.await_nodes(3)
