"""Kept settings and restarts, through the management port and the dashboard."""
import concurrent.futures
import contextlib
import os
import pathlib
import re
import signal
import socket
import subprocess
import urllib.parse

import pytest

from admin_client import PERMISSIONS, ROOT_LOGIN, nodetool
from browser import quick_ring
from conftest import Node, require_program
from monitor_client import configure, get
from restart_runs import ended_run, poll, post, start_run, starts
from rings import change_config
from waiting import eventually

pytest_plugins = ['browser']
pytestmark = pytest.mark.rings


def restart(node):
    before = get(node, 'info')['generation']
    assert post(node, 'restart').status == 200
    eventually(lambda: (info := poll(node, 'info')).get('thrift_active') and info['generation'] != before)


def await_starts(nodes, expected):
    """A rolling restart counts a node as back before the node has logged the end of its start."""
    eventually(lambda: [starts(node) for node in nodes] == expected, lambda: [starts(node) for node in nodes])


def inheritable(pid):
    """The file descriptors that would outlast a restart."""
    found = set()
    for info in pathlib.Path(f'/proc/{pid}/fdinfo').iterdir():
        with contextlib.suppress(OSError):  # it was closed
            if not int(re.search(r'flags:\s*(\d+)', info.read_text())[1], 8) & os.O_CLOEXEC:
                found.add(info.name)
    return found


@pytest.fixture
def alone():
    node = Node(require_program(), config='read_request_timeout: 6s\n')
    yield node
    node.remove()


@pytest.fixture(scope='module')
def ring():
    with quick_ring('') as ring:
        yield ring


# ---- one node ----

def test_a_kept_setting_overrides_the_file_until_it_is_forgotten(alone):
    alone.start()
    assert post(alone, 'settings/set?name=read_request_timeout&value=soon&keep=true').status == 400
    for setting in 'read_request_timeout&value=7s&keep=true', 'log_level&value=DEBUG&keep=true', 'max_hint_window&value=1h':
        assert post(alone, f'settings/set?name={setting}').status == 200
    assert post(alone, 'settings/set?name=read_request_timeout&value=8s').status == 200
    alone.kill()
    alone.start()
    assert [(s['name'], s['value'], s['kept'], s['initial']) for s in get(alone, 'settings/kept')['settings']] == [
        ('read_request_timeout', '7000ms', '7000ms', '6000ms'), ('log_level', 'DEBUG', 'DEBUG', 'INFO')]
    settings = get(alone, 'settings')
    assert (settings['read_request_timeout'], settings['max_hint_window']) == ('7000ms', '10800000ms')
    assert 'kept setting read_request_timeout: 7000ms in place of the configured 6000ms' in open(alone.output).read()

    alone.properties.append('-Dcassandra.ignore_kept_settings=true')
    assert get(alone.restart(), 'timeout?type=read')['ms'] == 6000
    alone.properties.pop()
    assert get(alone.restart(), 'timeout?type=read')['ms'] == 7000
    for name in 'read_request_timeout', 'log_level':
        assert nodetool(alone, 'forgetsetting', name).returncode == 0
    assert 'is not a kept setting' in nodetool(alone, 'forgetsetting', 'log_level').stderr
    assert get(alone, 'timeout?type=read')['ms'] == 6000
    alone.restart()
    assert get(alone, 'settings/kept')['settings'] == [] and get(alone, 'timeout?type=read')['ms'] == 6000


def test_a_restart_keeps_the_process_and_reads_the_file(alone):
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as systemd:
        systemd.bind(f'{alone.dir}/notify')
        alone.environment['NOTIFY_SOCKET'] = f'{alone.dir}/notify'
        with concurrent.futures.ThreadPoolExecutor() as pool:
            states = pool.submit(lambda: list(iter(lambda: systemd.recv(999).split()[0], b'STOPPING=1')))
            try:
                alone.start()
                eventually(lambda: starts(alone))  # an earlier restart would omit the first READY=1
                configure(alone, 'max_hint_window: 4h\n')
                restart(alone)
                assert alone.running and get(alone, 'hints')['max_window_ms'] == 4 * 3600000
                for action in 'drain', 'gossip/disable':
                    assert post(alone, action).status == 200
                    restart(alone)
                assert inheritable(alone.process.pid) == {'0', '1', '2'}

                configure(alone, 'no_such_key: 1\n')
                refusal = post(alone, 'restart')
                assert refusal.status == 400 and 'would not start again' in refusal.text and 'no_such_key' in refusal.text
                checked = subprocess.run([*alone.command(), '--check-config'], capture_output=True, text=True)
                assert checked.returncode == 1 and 'no_such_key' in checked.stderr
                assert alone.stop() == 0
            finally:
                systemd.sendto(b'STOPPING=1', f'{alone.dir}/notify')
    changes = [state for state in states.result() if not state.startswith(b'STATUS')]
    assert changes == [b'READY=1', b'RELOADING=1'] * 3 + [b'READY=1']


@pytest.mark.parametrize('old, new, reason', [
    ('num_tokens: ', 'num_tokens: 1', 'num_tokens has changed'),
    ('num_tokens: ', 'client_encryption_options: {enabled: true, keystore: /no/such.pem}\nnum_tokens: ', '/no/such.pem')])
def test_a_node_that_would_not_start_does_not_stop(alone, old, new, reason):
    alone.start()
    change_config(alone, old, new)
    refusal = post(alone, 'restart')
    assert refusal.status == 400 and reason in refusal.text


def test_a_daemon_keeps_its_pid_file(alone):
    file = pathlib.Path(alone.dir, 'pid')
    subprocess.run([word for word in alone.command() if word != '-f'] + ['-p', 'pid'], cwd=alone.dir, check=True)
    pid = int(file.read_text())
    try:
        restart(alone)
        assert int(file.read_text()) == pid
    finally:
        os.kill(int(file.read_text()), signal.SIGTERM)
    eventually(lambda: not file.exists())


# ---- a ring ----

def test_two_nodes_never_restart_together(ring):
    before = [starts(node) for node in ring.nodes]
    with concurrent.futures.ThreadPoolExecutor() as pool:
        statuses = list(pool.map(lambda node: post(node, 'restart').status, ring.nodes))
    assert sorted(statuses) in ([200, 409, 409], [409, 409, 409])
    eventually(lambda: [starts(node) for node in ring.nodes] == [n + (status == 200) for n, status in zip(before, statuses)])
    ring.wait_states({'UN': 3})


def test_a_rolling_restart_waits_for_a_node_that_is_down(ring):
    first, second, third = ring.nodes
    before = [starts(node) for node in ring.nodes]
    start_run(first, 'pause_s=3600')
    run = eventually(lambda: (run := get(first, 'cluster/restart'))['nodes'][0]['state'] == 'done' and run)
    assert [node['state'] for node in run['nodes']] == ['done', 'waiting', 'waiting'] and run['nodes'][2]['address'] == first.host
    assert 'already leads' in eventually(lambda: 'all nodes up' not in (text := post(second, 'cluster/restart').text) and text)
    assert post(first, 'cluster/restart/cancel').status == 200 and ended_run(first)['state'] == 'cancelled'
    eventually(lambda: sum(starts(node) for node in ring.nodes) == sum(before) + 1)

    third.kill()  # gossip has not noticed yet
    for path in 'restart', 'cluster/restart':
        refusal = post(second, path)
        assert refusal.status == 409 and third.host in refusal.text
    third.start()

    start_run(first, 'pause_s=3600')
    eventually(lambda: get(first, 'cluster/restart')['nodes'][0]['state'] == 'done')
    first.restart()
    assert 'stopped before its own turn' in ended_run(first)['error']
    ring.wait_states({'UN': 3})


def test_a_rolling_restart_uses_the_role_of_its_caller():
    with quick_ring(PERMISSIONS) as ring:
        for node in ring.nodes:
            configure(node, 'admin_login: always\naudit_logging_options:\n  enabled: true\n'
                      f'  logger: [{{class_name: FileAuditLogger}}]\n  audit_logs_dir: {node.dir}/audit\n')
        first = ring.nodes[0]
        eventually(lambda: poll(first, 'version', ROOT_LOGIN))
        statement = "ALTER KEYSPACE system_auth WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 3}"
        assert 'error' not in post(first, f'cql?statement={urllib.parse.quote(statement)}', ROOT_LOGIN).json
        assert nodetool(first, 'repair', 'system_auth').returncode == 0
        start_run(first, 'pause_s=0')  # without a login, from this machine
        assert ended_run(first, ROOT_LOGIN)['state'] == 'completed'
        assert post(first, 'cluster/restart').status == 401
        start_run(first, 'pause_s=0', ROOT_LOGIN)
        assert ended_run(first, ROOT_LOGIN)['state'] == 'completed'
        await_starts(ring.nodes, [3, 3, 3])
        for node in ring.nodes:
            log = ''.join(path.read_text() for path in pathlib.Path(node.dir, 'audit').iterdir())
            assert re.search(f'"user":"cassandra".*POST /api/v1/{"cluster/" * (node is first)}restart', log)


# ---- the dashboard ----

def test_the_dashboard_keeps_a_setting_and_restarts_the_nodes(browser, ring):
    first, second, _ = ring.nodes
    before = [starts(node) for node in ring.nodes]
    page = browser.open(first, 'settings?search=hint')
    page.getByRole('button', name='Edit max_hint_window').click()
    page.getByRole('dialog').getByLabel('Value').fill('4h')
    page.getByLabel('Apply to').selectOption('all')
    page.getByLabel('Keep across restarts').check()
    page.getByRole('button', name='Apply').click()
    page.getByText('Kept; the file has 3h').waitFor()
    kept = page.getByRole('region', name='Kept across restarts')
    kept.getByRole('row', name=re.compile('max_hint_window 4h 3h Differs All 3 nodes')).waitFor()

    page.getByRole('link', name='Nodes', exact=True).click()
    page.getByRole('link', name='Rolling restart').click()
    page.getByRole('button', name='Restart all nodes').click()
    page.getByLabel('Seconds between two nodes').fill('0')
    page.getByRole('dialog').getByRole('button', name='Restart').click()
    page.getByText('Restarted 3 of 3 nodes.').waitFor()
    await_starts(ring.nodes, [n + 1 for n in before])
    assert [get(node, 'hints')['max_window_ms'] for node in ring.nodes] == [4 * 3600000] * 3

    ring.wait_states({'UN': 3})
    page.getByRole('link', name=second.host).click()
    page.getByRole('button', name='Restart').click()
    page.getByLabel('to confirm').fill(second.host)
    page.getByRole('dialog').getByRole('button', name='Restart').click()
    page.getByText(f'Restart completed on {second.host}').waitFor()
    await_starts([second], [before[1] + 2])

    ring.wait_states({'UN': 3})
    page.getByRole('navigation').getByRole('link', name='Settings').click()
    kept.getByText('All 3 nodes').waitFor()
    page.getByRole('button', name='Forget max_hint_window').click()
    page.getByRole('dialog').getByRole('button', name='Forget').click()
    kept.waitFor(state='hidden')
    assert [get(node, 'hints')['max_window_ms'] for node in ring.nodes] == [3 * 3600000] * 3
