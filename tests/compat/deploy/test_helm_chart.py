"""What the Helm chart renders and refuses. long/chart_long.py and long/kubernetes_long.py run it."""
import json
import shutil
import subprocess

import pytest
import yaml

from conftest import ROOT
from helm_chart import CHART, annotations, chart_of, environment, helm, of_kind, pod_of, render

VERSION = (ROOT / 'VERSION').read_text().strip()
SET = 'StatefulSet', 'shop-ilion-rack1'
PRIVATE = {'loadBalancerSourceRanges': ['10.0.0.0/8']}
GIVEN_SECRETS = {'dbUser': {'password': 'a'}, 'cluster': {'existingSecret': 'a'}}


def test_the_chart_has_the_version_of_the_image():
    chart = yaml.safe_load((CHART / 'Chart.yaml').read_text())
    assert chart['version'] == chart['appVersion'] == VERSION


def test_lint():
    done = helm('lint', '--strict')
    assert done.returncode == 0, done.stdout


def test_each_zone_is_a_rack_with_its_share_of_the_nodes():
    objects = render(zones=['west', '1', 'no'], replicaCount=5, nodeSelector={'disk': 'true'})
    selectors = [item['spec']['selector'] for item in of_kind(objects, 'Service').values()]
    for zone, count in ('west', 2), ('1', 2), ('no', 1):
        nodes = objects['StatefulSet', f'shop-ilion-{zone}']
        assert pod_of(nodes)['nodeSelector'] == {'topology.kubernetes.io/zone': zone, 'disk': 'true'}
        assert (environment(nodes)['CASSANDRA_RACK'], nodes['spec']['replicas']) == (zone, count)
        assert all({'statefulset.kubernetes.io/pod-name': f'shop-ilion-{zone}-{i}'} in selectors for i in range(count))


def test_two_renderings_are_equal():
    assert render() == render()


def test_the_number_of_nodes_restarts_no_pod():
    assert render(replicaCount=3)[SET]['spec']['template'] == render(replicaCount=5)[SET]['spec']['template']


def test_a_setting_changes_no_object_that_running_pods_mount():
    before, after = render(), render(config={'num_tokens': 4})
    assert [key for key in before if key[0] not in ('Job', 'Role') and before[key] != after[key]] == [SET]


def test_only_kubectl_gets_new_names_for_its_jobs():
    assert not of_kind(render(), 'Job').keys() & of_kind(render(initDB={'a.cql': ''}), 'Job').keys()
    assert of_kind(render('--api-versions=batch/v1/Job'), 'Job').keys() == {'shop-ilion-check', 'shop-ilion-apply'}


@pytest.mark.parametrize('deletes', [False, True])
def test_only_a_value_permits_the_deletion_of_claims(deletes):
    rules = render('--api-versions=batch/v1/Job', scaleDown={'deleteClaims': deletes})['Role', 'shop-ilion-apply']['rules']
    assert [rule['resources'] for rule in rules if 'delete' in rule['verbs']] == [['persistentvolumeclaims']] * deletes


@pytest.mark.parametrize('user, generates', [({}, True), ({'password': 'a'}, False), ({'existingSecret': 'a'}, False)])
def test_pods_have_access_to_kubernetes_only_to_store_random_secrets(user, generates):
    [rule] = render(dbUser=user)['Role', 'shop-ilion']['rules']
    assert rule['resourceNames'] == ['shop-ilion'] * generates + ['shop-ilion-cluster']
    objects = render(dbUser=user, cluster={'existingSecret': 'ring'})
    assert pod_of(objects[SET])['automountServiceAccountToken'] == (('Role', 'shop-ilion') in objects) == generates
    assert {'name': 'ring', 'items': [{'key': 'cluster-secret', 'path': 'cluster-secret'}], 'optional': False} in [
        source['secret'] for source in pod_of(objects[SET])['volumes'][-1]['projected']['sources']]


@pytest.mark.parametrize('kind', ['NodePort', 'LoadBalancer'])
def test_no_service_publishes_the_management_port(kind):
    service = {'type': kind} | (PRIVATE if kind == 'LoadBalancer' else {})
    objects = render(service=service, externalAccess={'enabled': True} | PRIVATE)
    published = [item['spec']['ports'] for item in of_kind(objects, 'Service').values() if 'type' in item['spec']]
    assert published == [[{'name': 'cql', 'port': 9042}]] * 4


def test_the_check_gets_a_new_password_before_it_is_stored():
    objects = render('--api-versions=batch/v1/Job', dbUser={'password': 'new'})
    secrets = next(volume for volume in pod_of(objects['Job', 'shop-ilion-check'])['volumes'] if volume['name'] == 'secrets')
    secret = objects['Secret', secrets['projected']['sources'][0]['secret']['name']]
    assert secret['data'] == objects['Secret', 'shop-ilion']['data']
    assert 'pre-upgrade' in secret['metadata']['annotations']['helm.sh/hook']


def test_releases_have_different_tags():
    sets = [nodes for objects in (render(), render(release='blog'), render('--namespace=other'), render(nameOverride='other'))
            for nodes in of_kind(objects, 'StatefulSet').values()]
    assert len({environment(nodes)['CASSANDRA_CLUSTER_TAG'] for nodes in sets}) == 4


def test_sidecars_leave_the_management_port_and_the_jobs_alone():
    objects = render(podAnnotations={'config.linkerd.io/skip-inbound-ports': '9160'})
    assert annotations(objects[SET])['config.linkerd.io/skip-inbound-ports'] == '9160,7199'
    assert annotations(objects[SET])['traffic.sidecar.istio.io/excludeInboundPorts'] == '7199'
    assert [job['spec']['template']['metadata']['labels']['sidecar.istio.io/inject']
            for job in of_kind(objects, 'Job').values()] == ['false'] * 2


def test_labels_and_annotations_change_no_immutable_field():
    plain = render()[SET]['spec']
    objects = render(commonLabels={'team': 'yes'}, commonAnnotations={'owner': '1'}, podLabels={'ilion/rack': 'other', 'tier': 'a'},
                     serviceAccount={'name': 'backups', 'annotations': {'eks.amazonaws.com/role-arn': 'arn'}})
    for item in objects.values():
        assert (item['metadata']['labels']['team'], item['metadata']['annotations']['owner']) == ('yes', '1')
    spec = objects[SET]['spec']
    assert spec['template']['metadata']['labels'] == plain['selector']['matchLabels'] | {'team': 'yes', 'tier': 'a'}
    assert spec | {'template': None} == plain | {'template': None}
    assert pod_of(objects[SET])['serviceAccountName'] == 'backups'
    assert objects['ServiceAccount', 'backups']['metadata']['annotations']['eks.amazonaws.com/role-arn'] == 'arn'


def test_a_digest_in_the_version_changes_no_pod(tmp_path):
    chart = shutil.copytree(CHART, tmp_path / 'chart')
    (chart / 'Chart.yaml').write_text((CHART / 'Chart.yaml').read_text().replace(f'\nversion: {VERSION}', '\nversion: 0.7.0+1a2b'))
    nodes = render(chart=chart)[SET]
    assert nodes['spec'] == render()[SET]['spec'] and nodes['metadata']['labels']['helm.sh/chart'] == 'ilion-0.7.0_1a2b'


def test_two_subcharts(tmp_path):
    shutil.copytree(CHART, tmp_path / 'charts/ilion')
    (tmp_path / 'Chart.yaml').write_text(json.dumps({'apiVersion': 'v2', 'name': 'parent', 'version': '1.0.0', 'dependencies': [
        {'name': 'ilion', 'version': VERSION, 'alias': alias, 'condition': f'{alias}.enabled'} for alias in ('one', 'two')]}))
    values = {'enabled': True, 'image': {'repository': 'ilion'}}
    sets = of_kind(render(chart=tmp_path, one=values, two=values | {'nameOverride': 'two'}), 'StatefulSet')
    assert {name: nodes['spec']['selector']['matchLabels']['app.kubernetes.io/name'] for name, nodes in sets.items()} == {
        'shop-ilion-rack1': 'ilion', 'shop-two-rack1': 'two'}


@pytest.mark.parametrize('revision', ['ec0e7d2b', '389f9425'], ids=['0.6.0', '0.7.0'])
def test_reused_values_of_an_earlier_release_get_the_defaults(tmp_path, revision):
    """helm upgrade --reuse-values ignores the new values.yaml."""
    chart = shutil.copytree(CHART, tmp_path / 'chart')
    values = subprocess.check_output(['git', 'show', f'{revision}:containers/helm/values.yaml'], cwd=ROOT)
    (chart / 'values.yaml').write_bytes(values)
    assert render(chart=chart, scaleDown={'deleteClaims': True}) == render(scaleDown={'deleteClaims': True})


@pytest.mark.parametrize('text', ['007', 'null', 'a: "b\' #c \\n é <{{d}}> $(POD)'])
def test_values_stay_text(text):
    nodes = render(cluster={'name': text}, backup={'destination': text}, podAnnotations={'note': text},
                   config={'num_tokens': 4, 'tombstone_failure_threshold': 2000000})[SET]
    config = yaml.safe_load(annotations(nodes)['ilion/config'])
    assert config['cluster_name'] == config['backup_destination'] == annotations(nodes)['note'] == text
    assert (config['num_tokens'], repr(config['tombstone_failure_threshold'])) == (4, '2000000')


def test_the_service_monitor_selects_one_service():
    objects = render(metrics={'serviceMonitor': {'enabled': True, 'labels': {'release': 'prometheus'}}})
    monitor = objects['ServiceMonitor', 'shop-ilion']
    assert monitor['metadata']['labels']['release'] == 'prometheus'
    assert [name for name, item in of_kind(objects, 'Service').items()
            if monitor['spec']['selector']['matchLabels'].items() <= item['metadata']['labels'].items()] == ['shop-ilion-headless']


def test_an_upgrade_from_release_0_7_0_replaces_no_object(tmp_path):
    before, after = (render('--api-versions=batch/v1/Job', chart=chart) for chart in (chart_of('389f9425', tmp_path), CHART))
    assert before.keys() == after.keys()
    assert [key for key in before if before[key].get('spec') != after[key].get('spec') and key[0] != 'Job'] == [SET]
    assert before[SET]['spec'] | {'template': None} == after[SET]['spec'] | {'template': None}


def test_external_services_have_only_the_ports_of_clients():
    objects = render(**GIVEN_SECRETS, config={'start_rpc': True}, service={'type': 'NodePort'}, externalAccess={
        'enabled': True, 'addresses': {'shop-ilion-rack1-0': 'db0.example.org'}, 'loadBalancerSourceRanges': ['10.0.0.0/8'],
        'loadBalancerClass': 'example.org/private', 'annotations': {'a': 'all', 'b': 'all'},
        'annotationsByPod': {'shop-ilion-rack1-1': {'b': 'own'}}})
    services = of_kind(objects, 'Service')
    assert {name: item['spec']['type'] for name, item in services.items() if 'type' in item['spec']} == {
        'shop-ilion': 'NodePort'} | {f'shop-ilion-rack1-{i}-external': 'LoadBalancer' for i in range(3)}
    for i, expected in enumerate(['all', 'own', 'all']):
        service = services[f'shop-ilion-rack1-{i}-external']
        spec = service['spec']
        assert service['metadata']['annotations'] == {'a': 'all', 'b': expected}
        assert spec['selector'] == {'statefulset.kubernetes.io/pod-name': f'shop-ilion-rack1-{i}'}
        assert [port['port'] for port in spec['ports']] == [9042, 9160]
        assert (spec['loadBalancerSourceRanges'], spec['loadBalancerClass']) == (['10.0.0.0/8'], 'example.org/private')
    assert pod_of(objects[SET])['automountServiceAccountToken']
    assert objects['Role', 'shop-ilion']['rules'] == [{'apiGroups': [''], 'resources': ['services'], 'verbs': ['get'],
                                                       'resourceNames': [f'shop-ilion-rack1-{i}-external' for i in (1, 2)]}]


@pytest.mark.parametrize('kind', ['ClusterIP', 'NodePort', 'LoadBalancer'])
def test_proxy_ports_are_open_but_not_on_a_load_balancer(kind):
    config = {'native_transport_port_proxy_protocol': 9043, 'native_transport_port_ssl_proxy_protocol': 0,
              'rpc_port_proxy_protocol': '9161', 'proxy_protocol_trusted_networks': ['10.0.0.0/8']}
    service = {'type': kind} | (PRIVATE if kind == 'LoadBalancer' else {})
    objects = render(replicaCount=1, config=config, service=service, externalAccess=service | {
        'enabled': True, 'addresses': {'shop-ilion-rack1-0': '192.0.2.1'}})
    assert [port['port'] for port in objects['NetworkPolicy', 'shop-ilion']['spec']['ingress'][0]['ports']] == [
        7199, 9042, 9160, 9043, 9161]
    opened = {name for name, item in of_kind(objects, 'Service').items()
              if {9043, 9161} <= {port['port'] for port in item['spec']['ports']}}
    assert opened == {'shop-ilion-rack1-0-node', *['shop-ilion', 'shop-ilion-rack1-0-external'] * (kind != 'LoadBalancer')}


def test_given_addresses_need_no_access_to_kubernetes():
    objects = render(**GIVEN_SECRETS, replicaCount=1, externalAccess={
        'enabled': True, 'type': 'ClusterIP', 'addresses': {'shop-ilion-rack1-0': '192.0.2.1', 'shop-ilion-rack1-1': '192.0.2.2'}})
    assert not pod_of(objects[SET])['automountServiceAccountToken'] and ('Role', 'shop-ilion') not in objects


def test_more_load_balancers_restart_no_pod():
    three, five = (render(replicaCount=count, externalAccess={'enabled': True} | PRIVATE)[SET] for count in (3, 5))
    assert three['spec']['template'] == five['spec']['template']


def test_placement_and_further_containers():
    plain = render()[SET]['spec']['template']
    machines = {'preferredDuringSchedulingIgnoredDuringExecution': [{'weight': 1, 'preference': {}}]}
    spread, other = {'maxSkew': 1, 'topologyKey': 'rack'}, {'labelSelector': {'matchLabels': {'app': 'other'}}}
    agent, prepare = {'name': 'agent', 'image': 'agent:1'}, {'name': 'prepare', 'image': 'prepare:1'}
    pod = pod_of(render(affinity={'nodeAffinity': machines}, topologySpreadConstraints=[spread, spread | other],
                        extraContainers=[agent], extraInitContainers=[prepare])[SET])
    nodes = {key: value for key, value in plain['metadata']['labels'].items() if key != 'ilion/rack'}
    assert pod == plain['spec'] | {
        'affinity': plain['spec']['affinity'] | {'nodeAffinity': machines},
        'topologySpreadConstraints': [spread | {'labelSelector': {'matchLabels': nodes}}, spread | other],
        'containers': [*plain['spec']['containers'], agent], 'initContainers': [prepare]}
    assert pod_of(render(affinity={'podAntiAffinity': {}})[SET])['affinity'] == {'podAntiAffinity': {}}


@pytest.mark.parametrize('given', [['a', 'b'], 'a, b'])
def test_the_nodes_accept_the_name_that_the_jobs_use(given):
    config = yaml.safe_load(annotations(render('--namespace=web', config={'admin_host_names': given})[SET])['ilion/config'])
    assert config['admin_host_names'] == ['a', 'b', 'shop-ilion.web.svc.cluster.local']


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
    ({'serviceAccount': {'create': False}}, 'Set serviceAccount.name'),
    ({'scaleDown': {'check': False, 'decommission': True}}, 'requires scaleDown.check'),
    ({'config': {'admin_login': 'always'}}, 'probes cannot log in'),
    ({'config': {'cluster_name': 'Other'}}, 'Remove config.cluster_name'),
    ({'config': {'may_found_cluster': True}}, 'Remove config.may_found_cluster'),
    ({'backup': {'destination': 's3://b?credentials=pod-identity', 'credentialsSecret': 'a'}}, 'has credentials='),
    ({'config': {'ldap_options': {'search_password': 'a'}}}, 'into a Secret'),
    ({'affinity': {'podAntiAffinity': {}}, 'podAntiAffinityPreset': 'hard'}, 'only one'),
    ({'service': {'loadBalancerSourceRanges': ['10.0.0.0/8']}}, 'unless service.type is LoadBalancer'),
    ({'externalAccess': {'enabled': True, 'type': 'NodePort'}}, 'Set externalAccess.addresses.shop-ilion-rack1-0'),
    ({'externalAccess': {'enabled': True, 'addresses': {'ilion-0': 'a'}} | PRIVATE}, 'not a pod of this release'),
    ({'externalAccess': {'enabled': True, 'addresses': {'shop-ilion-rack1-0': 'a:9042'}}}, 'a:9042'),
    ({'externalAccess': {'enabled': True, 'addresses': {'shop-ilion-rack1-0': 'a', 'shop-ilion-rack1-1': 'a'}} | PRIVATE},
     'of its own'),
    ({'externalAccess': {'enabled': True}}, 'networks in externalAccess.loadBalancerSourceRanges'),
    ({'service': {'type': 'LoadBalancer'}}, 'networks in service.loadBalancerSourceRanges'),
    ({'config': {'authenticator': ''}}, 'serve only its own pod'),
    ({'config': {'cluster_secret': 'a'}}, 'Remove config.cluster_secret'),
])
def test_refusals(values, message):
    done = helm('template', 'shop', **values)
    assert done.returncode != 0 and message in done.stderr


def test_external_access_is_turned_off_by_its_switch_alone():
    block = {'type': 'NodePort', 'annotations': {'a': 'b'}, 'addresses': {'shop-ilion-rack1-0': '10.0.0.1'}}
    with_block, without = render(externalAccess={'enabled': False, **block}), render()
    for kind in 'Service', 'StatefulSet':
        assert of_kind(with_block, kind) == of_kind(without, kind)
