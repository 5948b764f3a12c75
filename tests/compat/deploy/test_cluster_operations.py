"""ilion-cluster on running clusters of this machine: add, remove, restart, set, nodetool and renew, also interrupted."""
import concurrent.futures
import json
import re
import shlex
import shutil
import signal
import socket
import ssl
import sys
import time
import types

import pytest

from admin_client import ask
from conftest import ROOT, free_ports
from deployment import Tool, check_created
from waiting import eventually

pytest.importorskip('yaml', reason='python3-yaml is not installed')
sys.path.insert(0, str(ROOT / 'tools/cluster'))
import cluster_topology  # noqa: E402
from cluster_layout import Layout, on_loopback  # noqa: E402
from cluster_nodes import LocalCluster  # noqa: E402

pytestmark = pytest.mark.rings


@pytest.fixture
def tool(tmp_path):
    tool = Tool(tmp_path)
    yield tool
    tool('destroy')


def request(tool, address, text):
    answer = ask(types.SimpleNamespace(host=address, admin_port=tool.ports['admin_port']), text.replace(' ', ' /api/v1/'))
    assert answer.status == 200, answer
    return answer.json


def await_replication_change(tool):
    """As the tool advises."""
    deadline = time.monotonic() + 120
    while 'replication' in tool('nodetool', 'operations'):
        assert time.monotonic() < deadline
        time.sleep(0.5)


def await_starts(tool, counts):
    """A node that restarts itself is healthy before it logs the end of its start."""
    eventually(lambda: tool.starts() == counts, tool.starts)


def test_restart_set_and_nodetool(tool):
    tool.describe(2)
    with tool.interrupted('node1 runs on', signal.SIGKILL, 'create'):
        pass
    assert len(re.findall(r'(?m)^UN .* 16 ', tool('create'))) == 2
    with tool.interrupted('node1 is restarted', signal.SIGTERM, 'restart', '--pause', '3600'):
        for command in 'restart', 'stop', 'destroy', 'add':
            assert 'another run is acting on it (ilion-cluster restart, process ' in tool(command, status=1)
        assert 'is locked' in tool('nodetool', 'flush', status=1)
        assert tool('status').count('\nUN ') == 2 and tool('nodetool', 'status').count('\nUN ') == 4
    eventually(lambda: request(tool, '127.1.0.2', 'GET cluster/restart')['state'] == 'cancelled')
    assert 'node1 was done by the earlier run' in tool('restart', '--pause', '0')
    await_starts(tool, [2, 2])

    before = tool.files('conf/cassandra.yaml')
    assert 'read_request_timeout' in tool('set', 'read_request_timeot=7s', status=1)
    assert 'No node was changed' in tool('set', 'max_hint_window=1h', 'read_request_timeout=soon', status=1)
    assert tool.files('conf/cassandra.yaml') == before and tool.starts() == [2, 2]
    [port] = free_ports(1)
    with socket.create_server(('127.1.0.2', port)):  # only the second node fails
        assert 'undone on all nodes' in tool('set', f'native_transport_port={port}', '--pause', '0', status=1)
    assert tool.files('conf/cassandra.yaml') == before
    await_starts(tool, [4, 3])

    request(tool, '127.1.0.2', 'POST settings/set?name=read_request_timeout&value=9s&keep=true')
    with tool.interrupted('node1 has the new settings', signal.SIGINT, 'set', 'read_request_timeout=7s', '--pause', '3600'):
        pass
    assert 'node2 has forgotten its kept value' in tool('set', 'read_request_timeout=7s', '--pause', '0')
    assert tool('nodetool', 'gettimeout', 'read').count('7000 ms') == 2
    assert tool('set', 'read_request_timeout=7s').count('has these settings already') == 2
    await_starts(tool, [5, 4])

    tool('stop', '1')
    assert 'these are down: node1' in tool('restart', status=1) and 'start node1' in tool('restart', '2', status=1)
    output = tool('nodetool', 'gettimeout', 'read', status=1)
    assert '7000 ms' in output and 'failed on node1\n' in output and tool.starts() == [5, 4]


def test_set_ignores_the_data_of_another_node_in_the_default_directory(tool, make_node, monkeypatch):
    other = make_node()
    monkeypatch.setenv('ILION_DATA_DIR', str(other.dir))
    tool.describe(1)
    tool('create')
    assert 'all nodes accept the settings' in tool('set', 'read_request_timeout=7s', '--pause', '0')


def test_a_node_leads_the_restart_and_outlasts_the_tool(tool):
    tool.describe(2)
    tool('create')
    processes = tool.files('ilion.pid')
    with tool.interrupted('node1 is restarted', signal.SIGKILL, 'restart', '--pause', '2'):
        pass
    output = tool('restart')
    assert 'node1 was done by the earlier run' in output and 'node2 is restarted and healthy' in output
    assert request(tool, '127.1.0.2', 'GET cluster/restart')['state'] == 'completed'
    await_starts(tool, [2, 2])
    assert tool.files('ilion.pid') == processes


@pytest.mark.parametrize('settings', [{}, {'admin_relay': 'never'}], ids=['led by a node', 'led by the tool'])
def test_restart_stops_no_node_that_would_not_start(tool, settings):
    tool.describe(2, settings)
    tool('create')
    file = tool.home / 'node1/conf/cassandra.yaml'
    valid = file.read_text()
    file.write_text(valid + 'read_request_timeot: 7s\n')
    for nodes in [], [], ['1']:
        assert 'would not start again' in tool('restart', *nodes, '--pause', '0', status=1)
    assert tool.starts() == [1, 1] and tool('status').count('\nUN ') == 2
    file.write_text(valid)
    assert tool('restart', '--pause', '0').count('is restarted and healthy') == 2
    await_starts(tool, [2, 2])
    tool('stop', '1')
    assert 'node1 is restarted and healthy' in tool('restart', '1') and tool.starts() == [3, 2]


def test_a_node_that_has_left_without_the_tool_is_named_at_once(tool):
    tool.describe(2, {'write_request_timeout': '500ms', 'counter_write_request_timeout': '500ms'})
    tool('create')
    request(tool, '127.1.0.1', 'POST decommission?force=true')
    remedy = 'run ilion-cluster remove demo node1'
    for command in ['restart'], ['restart', '2'], ['upgrade'], ['set', 'read_request_timeout=7s'], ['add']:
        assert remedy in tool(*command, status=1)
    assert remedy in tool('status')
    tool('stop', '1')
    assert remedy in tool('restart', status=1) and remedy in tool('start', status=1)
    assert 'node1 is gone' in tool('remove', 'node1')
    assert 'node2 is restarted' in tool('restart')


def test_remove_waits_for_a_decommission_that_the_others_do_not_see_yet(tool):
    tool.describe(3, {'write_request_timeout': '500ms', 'counter_write_request_timeout': '500ms'})
    tool('create')
    tool('pause', '2')  # the vote waits for it
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        try:
            first = pool.submit(request, tool, '127.1.0.3', 'POST decommission?force=true')
            eventually(lambda: request(tool, '127.1.0.3', 'GET netstats')['mode'] == 'LEAVING')
            with tool.launch('remove', '3') as second:
                assert 'decommissioning node3' in second.stdout.readline()
                assert 'node3: leaving' in second.stdout.readline()
                tool('resume', '2')
                assert 'node3 is gone' in second.stdout.read()
        finally:
            tool('resume', '2')
        first.result()


def test_keyspaces_are_checked_without_a_login_to_cql(tool):
    tool.describe(1)
    tool('create')
    tool.cql('127.1.0.1', "CREATE KEYSPACE shop WITH replication = {'class': 'NetworkTopologyStrategy', 'eu': 1}")
    tool('set', 'authenticator=PasswordAuthenticator')
    assert 'The tool cannot log in to CQL, so it has altered no keyspace' in tool('add', 'us', '--count', '1')
    refusal = tool('remove', 'eu', status=1)
    assert 'keyspace shop (RF = 1, N = 0)' in refusal and 'No node was removed' in refusal
    assert tool('status').count('\nUN ') == 2


@pytest.mark.parametrize('is_set_later', [False, True])
def test_nodes_join_a_ring_with_logins_of_the_user(tool, is_set_later):
    """In the cluster's own network, each node is another machine."""
    settings = {'auth_bcrypt_cost': 4, 'write_request_timeout': '500ms', 'counter_write_request_timeout': '500ms'}
    (tool.directory / 'c.yaml').write_text(json.dumps({
        'datacenters': {'eu': {'nodes': 2, 'first_address': '10.1.2.4'}},
        'cassandra.yaml': settings | ({} if is_set_later else {'authenticator': 'PasswordAuthenticator'})}))
    with tool.launch('create', '-f', 'c.yaml') as process:
        output = process.stdout.read()
    check_created(process.returncode, output)
    if is_set_later:
        output += tool('set', 'authenticator=PasswordAuthenticator', '--pause', '0')
    output += tool('add')
    tool('stop', '1')
    shutil.rmtree(tool.home / 'node1/data')
    output += tool('replace', '1')
    [secret] = {re.search('(?m)^cluster_secret: "(.*)"', text)[1] for text in tool.files('conf/cassandra.yaml')}
    assert tool('status').count('\nUN ') == 3 and secret not in output


def test_add_waits_for_the_rebuild_of_an_interrupted_run(tool):
    tool.describe(1, {'auto_replication_change': False})
    tool('create')
    tool.cql('127.1.0.1', "CREATE KEYSPACE shop WITH replication = {'class': 'NetworkTopologyStrategy', 'eu': 1};"
                          'CREATE TABLE shop.t (k int PRIMARY KEY); INSERT INTO shop.t (k) VALUES (1)')
    advice = tool('add', 'us', '--count', '1')
    tool.cql('127.1.0.1', re.search('ALTER KEYSPACE shop .*', advice)[0])
    for command in re.findall('ilion-cluster nodetool demo (.*)', advice):
        tool('nodetool', *shlex.split(command))
    assert '(1 rows)' in tool.cql('127.1.0.2', 'CONSISTENCY LOCAL_ONE; SELECT * FROM shop.t')
    cluster = LocalCluster(tool.home, Layout.load(tool.home / 'cluster.json'))
    new = cluster.layout.nodes[1]
    assert not cluster.ask(new, 'GET netstats')['rebuilding']
    with concurrent.futures.ThreadPoolExecutor(2) as pool, pytest.MonkeyPatch.context() as patch:
        patch.setenv('PATH', f'{ROOT}/bin', prepend=':')
        tool('pause', '1')  # the source, so that the first rebuild lasts
        try:
            first = pool.submit(request, tool, new.address, 'POST rebuild?datacenter=eu')
            eventually(lambda: cluster.ask(new, 'GET netstats')['rebuilding'])
            second = pool.submit(cluster_topology.rebuild, cluster, [new], 'eu')
            assert not concurrent.futures.wait([first, second], 1, concurrent.futures.FIRST_COMPLETED).done
        finally:
            tool('resume', '1')
        first.result()
        second.result()


def test_a_plain_cluster_gains_nodes_and_a_data_center(tool):
    layout = on_loopback(1)
    layout.settings = tool.ports
    tool.home.mkdir(parents=True)
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv('PATH', f'{ROOT}/bin', prepend=':')
        LocalCluster(tool.home, layout).create()
    tool.cql('127.0.0.1', "CREATE KEYSPACE shop WITH replication = {'class': 'NetworkTopologyStrategy', 'datacenter1': 1};"
                          'CREATE TABLE shop.t (k int PRIMARY KEY);' + ''.join(f'INSERT INTO shop.t (k) VALUES ({k});'
                                                                               for k in range(50)))
    odd = "it's \\ east"
    with tool.interrupted('node3 is joining', signal.SIGTERM, 'add', odd, '--count', '2', '--pause', '0'):
        eventually(lambda: len(tool.files('ilion.pid')) == 3)
    assert 'has not finished' in tool('add', 'datacenter1', status=1)
    advice = tool('add', odd, '--count', '2')
    assert 'continuing to add node2, node3' in advice and tool.starts() == [2, 1, 1]
    for keyspace, factor in ('system_auth', 2), ('system_distributed', 2), ('system_traces', 2):
        assert f"'datacenter1': '1', 'it''s \\ east': '{factor}'" in tool.replication('127.0.0.1', keyspace)
    tool.cql('127.0.0.1', re.search('ALTER KEYSPACE shop .*', advice)[0])
    assert 'rebuild' not in advice and 'repair' not in advice
    await_replication_change(tool)
    assert '(50 rows)' in tool.cql('127.0.0.3', 'CONSISTENCY LOCAL_ONE; SELECT * FROM shop.t')

    refusal = tool('remove', 'datacenter1', status=1)
    assert 'keyspace shop (RF = 1, N = 0)' in refusal
    tool.cql('127.0.0.2', re.search('ALTER KEYSPACE shop .*', refusal)[0])
    await_replication_change(tool)
    with tool.interrupted('decommissioning', signal.SIGKILL, 'remove', 'datacenter1'):
        eventually(lambda: 'LEAVING' in tool.files('logs/system.log')[0])
    assert 'node1 is gone' in tool('remove', 'datacenter1')
    assert 'datacenter1' not in tool('status') + tool.replication('127.0.0.2', 'system_auth')
    assert '(50 rows)' in tool.cql('127.0.0.3', 'SELECT * FROM shop.t')


def test_a_new_cluster_with_racks_is_balanced(tool):
    tool.describe(9)
    tool('create')
    tool.cql('127.1.0.1', "CREATE KEYSPACE shop WITH replication = {'class': 'NetworkTopologyStrategy', 'eu': 3}")
    shares = [float(share) for share in re.findall(r'([\d.]+)%', tool('nodetool', '--on', 'node1', 'status', 'shop'))]
    assert len(shares) == 9 and all(30 <= share <= 36.7 for share in shares), shares
    tool.cql('127.1.0.1', "CREATE KEYSPACE old WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 3}")
    output = tool('add', 'east', '--count', '1')
    assert 'replicas of old move to the new one' in output and 'ALTER KEYSPACE old' in output and 'repair' not in output


def test_a_secured_cluster_grows_renews_and_shrinks(tool):
    tool.describe(1)
    tool('create', '--secure')
    output = tool('add', '--count', '2', '--racks', '1b,1c')
    assert 'in data center eu and rack 1c' in output and "'eu': '3'" in tool.replication('127.1.0.3', 'system_auth')
    tool('add', 'us', '--count', '1')
    assert "'eu': '3', 'us': '1'" in tool.replication('127.1.0.4', 'system_auth')

    old_ca = (tool.home / 'ca.pem').read_text()

    def certificate():
        context = ssl.create_default_context(cadata=old_ca)
        with context.wrap_socket(socket.create_connection(('127.1.0.2', tool.ports['native_transport_port'])),
                                 server_hostname='127.1.0.2') as connection:
            return ssl.cert_time_to_seconds(connection.getpeercert()['notAfter'])
    first = certificate()
    assert 'none was renewed' in tool('renew', '--within', '90') and 'warning' not in tool('status')
    key = tool.home / 'node3/conf/node.pem'
    key.rename(key.with_suffix('.away'))
    assert 'Not all certificates could be read' in tool('renew', '--within', '90', status=1)
    key.with_suffix('.away').rename(key)
    tool('renew', '--days', '5')
    assert certificate() < first and 'run ilion-cluster renew demo' in tool('status')
    assert 'clients need it' in tool('renew', '--within', '90', '--days', '5000')
    assert certificate() > first and 'warning' not in tool('status') and tool.starts() == [1, 1, 1, 1]

    assert tool('restart', '--pause', '0').count('is restarted and healthy') == 4
    await_starts(tool, [2, 2, 2, 2])
    tool('remove', 'us', '2', '3')
    assert tool.replication('127.1.0.1', 'system_auth').endswith("Strategy', 'eu': '1'}")
    assert tool('status').count('\nUN ') == 1 and len(tool.starts()) == 1
