"""What the Helm chart renders and refuses. long/kubernetes_long.py runs it."""
import json
import shutil
import subprocess

import pytest
import yaml

from conftest import ROOT

CHART = ROOT / 'containers/helm'
needs_helm = pytest.mark.skipif(not shutil.which('helm'), reason='helm is not installed')


def helm(*words, **values):
    return subprocess.run(['helm', *words, CHART, '--kube-version=1.34.0', '-f', '-'], capture_output=True, text=True,
                          input=json.dumps({'image': {'repository': 'ilion'}} | values))


def render(**values):
    done = helm('template', 'shop', **values)
    assert done.returncode == 0, done.stderr
    return {(item['kind'], item['metadata']['name']): item for item in yaml.safe_load_all(done.stdout) if item}


def pod_of(item):
    return item['spec']['template']['spec']


def test_the_chart_has_the_version_of_the_image():
    assert yaml.safe_load((CHART / 'Chart.yaml').read_text())['version'] == (ROOT / 'VERSION').read_text().strip()


@needs_helm
def test_lint():
    done = helm('lint', '--strict')
    assert done.returncode == 0, done.stdout


@needs_helm
def test_each_zone_is_a_rack_with_its_share_of_the_nodes():
    objects = render(zones=['west', '1', 'no'], replicaCount=5, nodeSelector={'disk': 'true'})
    for zone in 'west', '1', 'no':
        pod = pod_of(objects['StatefulSet', f'shop-ilion-{zone}'])
        assert pod['nodeSelector'] == {'topology.kubernetes.io/zone': zone, 'disk': 'true'}
        assert {'name': 'CASSANDRA_RACK', 'value': zone} in pod['containers'][0]['env']
    job = {entry['name']: entry['value'] for entry in pod_of(objects['Job', 'shop-ilion-apply'])['containers'][0]['env']}
    assert set(job['SETS'].split()) == {'shop-ilion-west=2', 'shop-ilion-1=2', 'shop-ilion-no=1'}


@needs_helm
def test_the_number_of_nodes_changes_no_statefulset():
    key = 'StatefulSet', 'shop-ilion-rack1'
    assert render(replicaCount=3)[key] == render(replicaCount=5)[key]


@needs_helm
@pytest.mark.parametrize('text', ['007', 'null', 'a: "b\' #c \\n é <{{d}}> $(POD)'])
def test_values_stay_text(text):
    objects = render(cluster={'name': text}, backup={'destination': text}, podAnnotations={'note': text},
                     config={'num_tokens': 4, 'tombstone_failure_threshold': 2000000})
    config = yaml.safe_load(objects['ConfigMap', 'shop-ilion']['data']['cassandra.yaml'])
    assert config['cluster_name'] == config['backup_destination'] == text
    assert (config['num_tokens'], repr(config['tombstone_failure_threshold'])) == (4, '2000000')
    assert objects['StatefulSet', 'shop-ilion-rack1']['spec']['template']['metadata']['annotations']['note'] == text


@needs_helm
def test_the_service_monitor_selects_one_service():
    objects = render(metrics={'serviceMonitor': {'enabled': True, 'labels': {'release': 'prometheus'}}})
    monitor = objects['ServiceMonitor', 'shop-ilion']
    assert monitor['metadata']['labels']['release'] == 'prometheus'
    assert [name for (kind, name), item in objects.items() if kind == 'Service'
            and monitor['spec']['selector']['matchLabels'].items() <= item['metadata']['labels'].items()] == ['shop-ilion-headless']


@needs_helm
@pytest.mark.parametrize('values, message', [
    ({'image': {'repository': ''}}, 'Set image.repository'),
    ({'replicas': 5}, 'replicas'),
    ({'dbUser': {'password': 1234}}, 'string'),
    ({'dbUser': {'password': 'cassandra'}}, 'well-known'),
    ({'dbUser': {'password': 'a', 'existingSecret': 'b'}}, 'only one'),
    ({'zones': ['a', 'b'], 'replicaCount': 1}, 'Each zone needs a node'),
    ({'zones': ['a' * 50]}, 'shorter release name'),
    ({'tls': {'clientEncryption': True}}, 'Set tls.certificatesSecret'),
    ({'tls': {'certificatesSecret': 'a'}}, 'no effect'),
    ({'backup': {'schedule': 'daily'}}, 'Set backup.destination'),
    ({'initDB': {'setup.sh': 'true'}}, 'setup.sh'),
    ({'config': {'authenticator': 'AllowAllAuthenticator'}}, 'Remove config.authenticator'),
    ({'config': {'may_found_cluster': True}}, 'Remove config.may_found_cluster'),
])
def test_refusals(values, message):
    done = helm('template', 'shop', **values)
    assert done.returncode != 0 and message in done.stderr
