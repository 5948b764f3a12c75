"""ilion-cluster: its command line, its plans for hosts and CassAndGo files, and a secured cluster on this machine.

machines_long.py tests it on real hosts.
"""
import http.server
import json
import os
import pathlib
import re
import shlex
import shutil
import subprocess
import sys
import tempfile
import threading

import pytest

from conftest import ROOT, free_ports, require_program
from deployment import install_tool
from memory_shares import assert_shares_memory
from waiting import eventually

yaml = pytest.importorskip('yaml', reason='python3-yaml is not installed')
sys.path.insert(0, str(ROOT / 'tools/cluster'))
import cluster_config  # noqa: E402
import cluster_file  # noqa: E402
import cluster_keyspaces  # noqa: E402
import cluster_placement  # noqa: E402
import cluster_settings  # noqa: E402
import ilion_cluster  # noqa: E402
from cluster_layout import Layout, Node  # noqa: E402
from cluster_ssh import RemoteCluster  # noqa: E402

CASSANDGO = (ROOT / 'examples/cassandgo.yaml').read_text()


@pytest.fixture(scope='module')
def program(tmp_path_factory):
    return install_tool(tmp_path_factory.mktemp('prefix'))


@pytest.fixture
def tool(program, tmp_path):
    """Runs it in tmp_path. Its ssh only records its arguments and fails as for an unknown host key."""
    (tmp_path / 'ssh').write_text(f'#!/bin/sh\nprintf "%s\\n" "$@" >{shlex.quote(str(tmp_path))}/ssh.$$\n'
                                  'echo Host key verification failed. >&2; exit 255\n')
    (tmp_path / 'ssh').chmod(0o755)
    with tempfile.TemporaryDirectory(dir=os.environ.get('ILION_TEST_DIR')) as clusters:
        def run(*arguments, data=''):
            done = subprocess.run([program, *arguments], cwd=tmp_path, input=data,
                                  env=dict(os.environ, ILION_CLUSTERS=clusters, PATH=f'{tmp_path}:{os.environ["PATH"]}'),
                                  stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
            assert 'Traceback' not in done.stdout, done.stdout
            return done.returncode, done.stdout
        run.clusters = pathlib.Path(clusters)
        yield run
        for name in os.listdir(clusters):
            run('destroy', name, '--yes')


def read(tmp_path, text, name='MultiDC', hosts=()):
    (tmp_path / 'cluster.yaml').write_text(text)
    return cluster_file.read(tmp_path / 'cluster.yaml', name, [(host, '') for host in hosts])


@pytest.mark.parametrize('arguments, status, text', [
    ('create --help', 0, 'Usage: ilion-cluster'),
    ('destroy demo -h', 0, 'Usage: ilion-cluster'),
    ('--version', 0, f'ilion-cluster (Ilion) {(ROOT / "VERSION").read_text()}'),
    ('create', 2, 'Usage:'),
    ('destroy demo 3', 2, 'Usage:'),
    ('create demo --yes', 2, '--yes'),
    ('create demo --nodes 2 --hosts a', 2, 'cannot be combined'),
    ('create demo --secure --insecure', 2, 'cannot be combined'),
    ('create -- --help', 1, 'cannot begin with -'),
    ('create ../demo', 1, 'letters, digits'),
    ('create demo --nodes 0', 1, 'from 1 to 99'),
    ('create demo --package x', 1, 'is for a cluster on hosts'),
    ('create demo --hosts a,-oProxyCommand=x', 1, 'is not a host'),
    ('create demo --hosts a,a', 1, 'both have the host a'),
    ('create demo --hosts a', 1, 'there is no package dist'),
    ('create demo --hosts a --package ssh', 1, 'is not a Debian package'),
    ('create demo --backup-schedule daily', 1, 'needs --backup-destination'),
    ('create demo --hosts a --backup-destination here', 1, 'absolute path'),
    ('status demo', 1, "there is no cluster 'demo'"),
])
def test_command_line(tool, arguments, status, text):
    found, output = tool(*arguments.split())
    assert found == status and text in output, output
    assert not os.listdir(tool.clusters)


def test_an_unknown_host_key_stops_create(tool, tmp_path):
    (tmp_path / 'ilion_1_all.deb').write_text('!<arch>\ndebian-binary')
    (tmp_path / 'config').touch()
    (tmp_path / 'c.yaml').write_text('hosts: [admin@db1, db2]\nssh_config: config\n')
    status, output = tool('create', 'shop', '-f', 'c.yaml', '--package', '.')
    assert status == 1 and 'known_hosts, for example by running: ssh admin@db1' in output and 'node2 (db2)' in output
    for call in [file.read_text().splitlines() for file in tmp_path.glob('ssh.*')] or pytest.fail('no ssh'):
        assert call[call.index('-F') + 1] == str(tmp_path / 'config') and call[-3] == '--'
        assert 'BatchMode=yes' in call and not any('HostKey' in word or 'KnownHosts' in word for word in call)
    assert not os.listdir(tool.clusters)


def test_destroy_asks_before_it_touches_hosts(tool, tmp_path):
    (tool.clusters / 'shop').mkdir()
    read(tmp_path, 'hosts: [{host: db1, address: 10.0.0.1}]').store(tool.clusters / 'shop/cluster.json')
    for answer in '', 'yes\n':
        assert 'nothing was deleted' in tool('destroy', 'shop', data=answer)[1] and not list(tmp_path.glob('ssh.*'))
    status, output = tool('destroy', 'shop', data='shop\n')
    assert status == 1 and 'Try again' in output and list(tmp_path.glob('ssh.*')) and (tool.clusters / 'shop').exists()


@pytest.mark.parametrize('text, options, is_secure', [
    ('', {'--hosts': 'a'}, True), ('', {'--hosts': 'a', '--insecure': ''}, False), ('', {}, False), ('', {'--secure': ''}, True),
    ('hosts: [a]', {}, True), ('hosts: [a]\nsecure: false', {}, False), ('hosts: [a]\nsecure: true', {'--insecure': ''}, False),
    (CASSANDGO, {}, False), ('MultiDC: [{region: eu, nodes: 1}]', {'--hosts': 'a'}, True)])
def test_a_cluster_on_hosts_is_secured_unless_told_otherwise(tmp_path, monkeypatch, text, options, is_secure):
    monkeypatch.chdir(tmp_path)
    (tmp_path / 'c.yaml').write_text(text)
    assert ilion_cluster.plan('MultiDC', options | ({'--file': 'c.yaml'} if text else {})).secure == is_secure


def test_hosts_example():
    layout = cluster_file.read(ROOT / 'examples/hosts.yaml')
    assert [(n.datacenter, n.rack, n.address) for n in layout.nodes[2:4]] == [('WEST', 'c', ''), ('EAST', 'a', '10.2.0.11')]
    assert layout.seeds == ['admin@west1.example.org', 'admin@west2.example.org', '10.2.0.11', '10.2.0.12']
    assert layout.secure and layout.remote and not layout.own_network


def test_cassandgo_example(tmp_path):
    layout = read(tmp_path, CASSANDGO)
    assert [(n.datacenter, n.rack) for n in layout.nodes] == [
        (region, rack) for region in ('eu-west', 'us-east') for rack in ('1a', '1b', '1c', '1a', '1b')]
    assert layout.seeds == ['127.1.0.1', '127.1.0.2', '127.2.0.1', '127.2.0.2']
    assert {note.split()[0] for note in layout.notes} == {'DC1', 'DC2', 'node_type', 'opscenter'}
    layout = read(tmp_path, CASSANDGO.replace('us-east, zone: 1', 'eu-west, zone: 2'), hosts=[f'h{i}' for i in range(11)])
    assert layout.seeds == ['h0', 'h1', 'h5', 'h6'] and layout.notes[-1] == 'these hosts get no node: h10'
    assert (layout.nodes[5].datacenter, layout.nodes[5].rack) == ('eu-west-2', '2a')


@pytest.mark.parametrize('text, message', [
    (CASSANDGO.replace('MultiDC:', 'Other:'), "it has no cluster 'MultiDC', only Other"),
    (CASSANDGO.replace('us-east', 'eu-west'), 'line 5: region eu-west has a data center already'),
    (CASSANDGO.replace('region: us-east,', ''), 'line 5: MultiDC has a data center without a region'),
    (CASSANDGO.replace('nb_seeds_per_dc', 'nb_seeds'), 'is it nb_seeds_per_dc?'),
    (CASSANDGO + 'hosts: [a, b, c, d, e]', 'line 5: MultiDC needs 5 hosts, but 0 are left for it'),
    (CASSANDGO + 'host: [a, b]', 'is it hosts?'),
    ('hosts: []', 'hosts is empty'),
    ('hosts: a, b', 'needs brackets: [a, b]'),
    ('hosts: ["a; reboot"]', 'which is not a host'),
    ('hosts: [db1:2222]', 'ssh://db1:2222'),
    ('hosts: [{address: 10.0.0.1}]', 'without a host'),
    ('hosts: [a]\nround_trip: 1ms', 'cannot be used with hosts'),
    ('hosts: [a]\nsecure: maybe', 'true or false'),
    ('hosts: [a]\ncassandra.yaml: {"a: b": c}', 'is not the name of a setting'),
    ('hosts: [a]\ncassandra.yaml: {admin_port: $(id)}', 'is a number from 1 to 65535'),
    ('hosts: [a]\ncassandra.yaml: {a: &a [*a]}', 'a value that no setting takes'),
    ('hosts: [a]\ncassandra.yaml: {a: 2024-13-01}', 'not valid YAML'),
    ('datacenters: {A: {hosts: [a], nodes: 2}}', 'nodes is 2, but hosts has 1'),
    ('datacenters: {A: {hosts: [a], seeds: [b]}}', 'no node of A'),
    ('datacenters: {A: {hosts: [a], racks: []}}', 'racks is empty'),
    ('datacenters: {A: {hosts: [a], racks: ["a\\ndc=B"]}}', 'line break'),
    ('datacenters: {\u201cA\u201d: {hosts: [a]}}', 'typographic quotes'),
    ('datacenters: {A: {nodes: [10.0.0.1]}, B: {hosts: [a]}}', 'give hosts to all or to none'),
    ('datacenters: {A: {hosts: [a]}, B: {nodes: [10.0.0.1]}}', 'give hosts to all or to none'),
])
def test_mistakes(tmp_path, text, message):
    with pytest.raises(cluster_file.Mistake) as mistake:
        read(tmp_path, text)
    assert message in str(mistake.value)


def test_settings_stay_text():
    original = (ROOT / 'conf/cassandra.yaml').read_text() + 'data_file_directories:\n    - /a\n# a note\n\n    - /b'
    settings = {'cluster_name': 'a\nb: "\\1\x85\u2028\U0001f600', 'seed_provider': [], 'data_file_directories': ['/c'], 'new': 1}
    text = cluster_config.set_keys(original, settings)
    assert yaml.safe_load(text) == yaml.safe_load(original) | settings
    assert cluster_config.set_keys(text, settings) == text


def test_assignments_change_only_what_they_name():
    original = 'audit_logging_options:\n  enabled: false\n  logger: [{class_name: FileAuditLogger}]\n  roll_cycle: "010"\nb: 1\n'
    settings = cluster_settings.parse(['audit_logging_options.enabled=true', 'audit_logging_options.block=off', 'a=x: #y', 'b=',
                                       'c=[1, "2"]', 'd=010'])
    assert yaml.safe_load(cluster_settings.edit(original, settings)) == {
        'audit_logging_options': {'enabled': True, 'logger': [{'class_name': 'FileAuditLogger'}], 'roll_cycle': '010',
                                  'block': 'off'}, 'a': 'x: #y', 'b': None, 'c': [1, '2'], 'd': '010'}


@pytest.mark.parametrize('arguments, status, text', [
    ('add shop', 2, 'needs --host'),
    ('add shop --count 2 --host db4', 2, 'one host for each node'),
    ('add shop --host db4,db5 --address 10.0.0.4', 1, 'one address for each host'),
    ('add shop EAST --host db4', 1, 'To create it, give the number of its nodes with --count'),
    ('add shop dc1 --host db4,db5', 1, "has no datacenter 'dc1', but DC1\n"),
    ('add shop A:B --host db4,db5', 1, 'cannot be the name of a data center'),
    ('add shop --racks a,,b --host db4', 1, 'cannot be the name of a rack'),
    ('add shop --host db2', 0, 'db2 is in the cluster already, as node2'),
    ('remove shop DC1', 2, 'no node would remain'),
    ('replace shop DC1', 2, 'one node'),
    ('set shop read_request_timeout', 2, 'KEY=VALUE'),
    ('set shop a=[1', 1, 'not valid YAML'),
    ('set shop data_file_directories=[/x]', 1, 'the data would stay behind'),
    ('nodetool shop', 2, 'Usage:'),
    ('nodetool shop decommission', 2, 'name one with --on'),
    ('nodetool shop --on db9 flush', 1, "has no 'db9'"),
    ('set shop authenticator=', 1, 'serves only its own machine'),
    ('renew shop', 1, 'is not secured'),
])
def test_refusals_touch_no_host(tool, tmp_path, arguments, status, text):
    (tool.clusters / 'shop').mkdir()
    read(tmp_path, 'hosts: [{host: db1, address: 10.0.0.1}, {host: db2, address: 10.0.0.2}]\nsecure: false').store(
        tool.clusters / 'shop/cluster.json')
    found, output = tool(*arguments.split())
    assert found == status and text in output and not list(tmp_path.glob('ssh.*')), output


def test_new_nodes_go_to_the_smallest_racks(tmp_path):
    layout = read(tmp_path, 'datacenters: {A: {nodes: 4, first_address: 10.1.1.1, racks: [a, b, c], clients: 10.1.1.6}}')
    assert layout.vnodes == 16

    def plan(count, racks=()):
        nodes = cluster_placement.plan('x', layout, cluster_placement.Order('', list(racks), [''] * count, True))
        return [(node.name, node.address, node.rack) for node in nodes]
    assert plan(3) == [('node5', '10.1.1.5', 'b'), ('node6', '10.1.1.7', 'c'), ('node7', '10.1.1.8', 'a')]
    assert [rack for *_, rack in plan(3, 'ad')] == ['d', 'd', 'a']
    layout.joining = ['node3', 'node4']
    assert [name for name, *_ in plan(3)] == ['node3', 'node4', 'node5']
    with pytest.raises(cluster_file.Failure, match='an earlier add of node3 node4 has not finished'):
        plan(1)


def test_advice_quotes_names():
    by_datacenter = {'class': 'org.apache.cassandra.locator.NetworkTopologyStrategy', 'A': '3'}
    keyspaces = {'Shop': by_datacenter, 'table': by_datacenter, 'system_auth': by_datacenter}
    advice = cluster_keyspaces.advice_for_new(None, keyspaces, cluster_keyspaces.Counts({'A': 3, "it's": 2}), "it's", ['rebuild'])
    assert [line.strip() for line in advice.splitlines() if 'ALTER' in line] == [
        f"""ALTER KEYSPACE "{name}" WITH replication = {{'class': 'NetworkTopologyStrategy', 'A': 3, 'it''s': 2}};"""
        for name in ('Shop', 'table')]


@pytest.fixture
def host(tmp_path, monkeypatch):
    """A cluster of one host, whose management port is bound to loopback and sends `answers`. Its ssh runs commands here."""
    answers = {}

    class Port(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            status, body = answers.get(self.path.removeprefix('/api/v1/'), (404, '{"error": "no such path"}'))
            if status:
                self.send_response(status)
                self.end_headers()
            self.wfile.write(body.encode())

    for name, script in {'ssh': 'for command; do :; done; exec sh -c "$command"', 'sudo': 'shift; exec "$@"'}.items():
        (tmp_path / name).write_text(f'#!/bin/sh\n{script}\n')
        (tmp_path / name).chmod(0o755)
    monkeypatch.setenv('PATH', str(tmp_path), prepend=':')
    with http.server.HTTPServer(('127.0.0.1', 0), Port) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,)).start()
        node = Node('node1', '127.0.0.2', machine='db1')
        settings = {'admin_address': '127.0.0.1', 'admin_port': server.server_port, 'native_transport_port': free_ports(1)[0]}
        yield RemoteCluster(tmp_path, Layout(nodes=[node], settings=settings)), node, answers
        server.shutdown()


def test_keyspaces_are_read_over_ssh(host):
    cluster, node, answers = host
    answers['keyspaces'] = 200, json.dumps({'keyspaces': [
        {'name': 'system', 'replication': {'class': 'LocalStrategy'}},
        {'name': 'shop', 'replication': {'class': 'NetworkTopologyStrategy', 'a=b': '3', 'c': '1'}}]})
    assert cluster_keyspaces.read(cluster, node) == {'shop': {'class': 'NetworkTopologyStrategy', 'a=b': '3', 'c': '1'}}


@pytest.mark.parametrize('answer, message', [
    ((503, '{"error": "the node is stopping"}'), 'node1: the node is stopping'),
    ((401, '{"error": "a password is required"}'), 'node1: a password is required'),
    ((200, '{"keyspaces": ['), 'GET keyspaces failed on the management port'),
    ((200, '[]'), 'GET keyspaces failed on the management port'),
    ((None, ''), 'GET keyspaces failed on the management port'),
    ((None, 'SSH-2.0\r\n'), 'GET keyspaces failed on the management port'),
    ((404, '{"error": "no such path"}'), 'node1: no such path'),
])
def test_a_failure_is_not_taken_for_no_keyspaces(host, answer, message):
    cluster, node, answers = host
    answers['keyspaces'] = answer
    with pytest.raises(cluster_file.Failure, match=message):
        cluster_keyspaces.read(cluster, node)


@pytest.mark.parametrize('setting, is_manual', [('true', False), ('false', True), (None, True)])
def test_advice_has_a_repair_only_if_the_alter_moves_no_data(host, setting, is_manual):
    cluster, _, answers = host
    answers['settings'] = 200, json.dumps({'auto_replication_change': setting} if setting else {})
    keyspaces = {'shop': {'class': 'NetworkTopologyStrategy', 'A': '1', 'B': '1'}}
    with pytest.raises(cluster_file.Failure, match="ALTER KEYSPACE shop .*'B': 1") as refusal:
        cluster_keyspaces.check_remaining(cluster, keyspaces, cluster_keyspaces.Counts('AB'), cluster_keyspaces.Counts('B'))
    assert ('repair -pr' in str(refusal.value)) == is_manual != ('operations' in str(refusal.value))
    keyspaces['old'] = {'class': 'SimpleStrategy', 'replication_factor': '1'}
    advice = cluster_keyspaces.advice_for_new(cluster, keyspaces, cluster_keyspaces.Counts('ABC'), 'C', ['rebuild'] * is_manual)
    assert advice.count('ALTER KEYSPACE') == 2 and ('repair -pr old' in advice) == ('rebuild' in advice) == is_manual


def test_a_closed_management_port_is_reported(host):
    cluster, node, _ = host
    [cluster.layout.settings['admin_port']] = free_ports(1)
    with pytest.raises(cluster_file.Failure, match=r'node1 \(db1\): .*Connection refused'):
        cluster_keyspaces.read(cluster, node)


def test_a_secured_cassandgo_cluster(tool, tmp_path):
    """PropertyFileSnitch finds each node's place, whatever its name."""
    require_program()
    ports = dict(zip(('storage_port', 'admin_port', 'native_transport_port', 'rpc_port'), free_ports(4)))
    odd = "it's #1 = \\"
    (tmp_path / 'cassandgo.yaml').write_text(json.dumps({
        'Two': [{'region': 'eu-west', 'nodes': 2, 'nb_seeds_per_dc': 2}, {'region': odd, 'nodes': 1, 'opscenter': True}],
        'cassandra.yaml': ports | {'endpoint_snitch': 'PropertyFileSnitch'}}))
    status, output = tool('create', 'Two', '--secure', '--vnodes', '4')
    assert status == 0, output
    for text in ('opscenter has no effect', 'Datacenter: eu-west\n', f'Datacenter: {odd}\n', 'to rack 1b from rack 1a in eu-west',
                 f'to {odd} from eu-west', f'https://127.1.0.1:{ports["admin_port"]}/'):
        assert text in output
    assert_shares_memory(tool.clusters / 'Two/node1/logs/system.log', 3)

    cqlsh, nodetool = ([ROOT / 'bin' / words[0], *words[1:]] for words in
                       (shlex.split(line) for line in output.splitlines() if line.startswith(('    cqlsh', '    nodetool'))))
    found = subprocess.check_output([*cqlsh, '-e', 'LIST ROLES; DESCRIBE KEYSPACE system_auth'], text=True)
    assert ' admin |' in found and ' cassandra |' not in found and "'eu-west': '2'" in found
    assert subprocess.check_output(nodetool, text=True).count('\nUN ') == 3
    anonymous = subprocess.run(nodetool[:nodetool.index('-u')] + nodetool[-3:], capture_output=True, stdin=subprocess.DEVNULL)
    assert anonymous.returncode and b'UN ' not in anonymous.stdout

    secrets = [b'-----BEGIN PRIVATE KEY-----\n', *(tool.clusters / 'Two/passwords').read_bytes().split()[1::2]]
    assert not any(secret.decode() in output for secret in secrets)
    for file in [*tool.clusters.glob('Two/*'), *tool.clusters.glob('Two/*/conf/*')]:
        if file.is_file() and file.stat().st_mode & 0o077:
            assert not any(secret in file.read_bytes() for secret in secrets)
    assert 'is there already' in tool('create', 'Two')[1]
    assert 'only a dead member' in tool('replace', 'Two', '1')[1]
    assert tool('stop', 'Two', '3')[0] == 0
    status, output = tool('upgrade', 'Two', '1')
    assert status == 1 and 'start node3' in output


def test_backups_need_only_options(tool, tmp_path):
    require_program()
    ports = dict(zip(('storage_port', 'admin_port', 'native_transport_port', 'rpc_port'), free_ports(4)))
    (tmp_path / 'cassandgo.yaml').write_text(json.dumps({'Two': [{'region': 'eu', 'nodes': 2}], 'cassandra.yaml': ports}))
    (tmp_path / 'key').write_text('0123456789abcdef' * 4)
    status, output = tool('create', 'Two', '--vnodes', '4', '--backup-destination', 'my backups', '--backup-schedule', '1s',
                          '--backup-retention', '2', '--backup-key', 'key')
    assert status == 0 and 'schedule: 1s' in output and 'cannot be read' not in output, output
    listing = [ROOT / 'bin/nodetool', '-h', '127.1.0.2', '-p', str(ports['admin_port']), 'listbackups']
    eventually(lambda: ' 2/2 ' in subprocess.check_output(listing, text=True))
    assert tool('destroy', 'Two')[0] == 0
    manifests = list(tmp_path.glob('my backups/backups/*/manifest'))
    assert manifests and not any(b'127.1.0.1' in manifest.read_bytes() for manifest in manifests)


def test_a_wiped_seed_founds_nothing_and_replaces_itself(tool, tmp_path):
    require_program()
    ports = dict(zip(('storage_port', 'admin_port', 'native_transport_port', 'rpc_port'), free_ports(4)))
    settings = ports | {'write_request_timeout': '500ms', 'counter_write_request_timeout': '500ms'}
    (tmp_path / 'cassandgo.yaml').write_text(json.dumps({'Two': [{'region': 'eu', 'nodes': 2, 'nb_seeds_per_dc': 1}],
                                                         'cassandra.yaml': settings}))
    assert tool('create', 'Two', '--vnodes', '4', '--auto-replace')[0] == 0
    assert 'may_found_cluster: false' in (tool.clusters / 'Two/node1/conf/cassandra.yaml').read_text()
    assert tool('stop', 'Two', '1')[0] == 0
    shutil.rmtree(tool.clusters / 'Two/node1/data')
    status, output = tool('start', 'Two', '1')
    assert status == 0, output
    assert 'will replace' in (tool.clusters / 'Two/node1/logs/system.log').read_text()
    eventually(lambda: re.findall(r'(?m)^[UD][NJ] ', tool('status', 'Two')[1]) == ['UN '] * 2)
