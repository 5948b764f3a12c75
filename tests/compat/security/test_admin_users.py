"""Which users and machines manage a node without a login, and what the others see."""
import json
import os
import signal

import pytest

import wire
from admin_client import PERMISSIONS, ROOT_LOGIN, ask
from admin_rows import ANYONE, ROWS, SECRET
from callers import DAEMON, NOBODY, STRANGER, ask_as, needs_root, socket_of
from conftest import HERE, Node, free_ports, require_program
from own_network import run_in_own_network
from releases import PREVIOUS, with_release
from rings import RingNode
from waiting import eventually

VERSION, FLUSH = 'GET /api/v1/version', 'POST /api/v1/flush'
WITH_DATA = {'GET /api/v1/' + name for name in 'sstables rangekeysample slowqueries/values log denylist largepartitions'.split()}
COMMAND = 'audit_logging_options: {archive_command: "upload --token hunter2 %path"}\n'
OPERATORS = "only root, the node's user and the members of its group can do this"


def test_other_machines():
    require_program()
    run_in_own_network(HERE / 'security/other_machine_cases.py')


@needs_root
@pytest.mark.parametrize('config, refusal', [('', 403), (PERMISSIONS, 401)])
def test_other_users_may_only_look(make_node, config, refusal):
    node = make_node(config=config + COMMAND)
    for row in ANYONE.union([SECRET], *ROWS.values()):
        looks = row in ANYONE or (row in ROWS['SELECT'] - WITH_DATA and row.startswith('GET'))
        answer = ask_as(STRANGER, node, row + '?probe=1')  # the parameter is refused after the permission was checked
        assert answer.status == (400 if looks else refusal) and (looks or OPERATORS in answer.json['error']), row
    assert OPERATORS in ask_as(STRANGER, node, 'GET /api/v1/session').json['refused']['execute']
    for path in 'settings', 'settings/details', 'audit':
        assert 'hunter2' not in ask_as(STRANGER, node, 'GET /api/v1/' + path).text
        assert 'hunter2' in ask(node, 'GET /api/v1/' + path).text
    assert ask_as(STRANGER, node, FLUSH, ROOT_LOGIN).status == (200 if config else 403)


@needs_root
def test_other_users_see_no_keys(make_node):
    node = make_node(config='compaction_large_partition_warning_threshold: 1MiB\n')
    with wire.Connection(node) as c:
        c.ask("CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}")
        c.ask('CREATE TABLE ks.t (k text PRIMARY KEY, v text)')
        c.ask(f"INSERT INTO ks.t (k, v) VALUES ('hunter2', '{'x' * 1500000}')")
    assert ask(node, FLUSH).status == 200
    for path in 'toppartitions?keyspace=ks&table=t', 'diagnosis':
        eventually(lambda: 'hunter2' in ask(node, 'GET /api/v1/' + path).text)
    for row in ROWS['SELECT']:
        for query in '', '?keyspace=ks&table=t':
            assert 'hunter2' not in ask_as(STRANGER, node, row + query).text, row


@needs_root
def test_everybody_manages_with_admin_login_never(make_node):
    node = make_node(config='admin_login: never\ncluster_secret: hunter2\n')
    assert [ask_as(STRANGER, node, request).status for request in (FLUSH, SECRET)] == [200, 403]
    assert ask(node, SECRET).status == 200


@needs_root
@pytest.mark.parametrize('wrapper, expected', [
    (f'setpriv --reuid={NOBODY} --regid={DAEMON} --clear-groups --inh-caps=+dac_override --ambient-caps=+dac_override',
     {0: 200, NOBODY: 200, DAEMON: 200, STRANGER: 403}),
    (f'unshare --map-user={NOBODY}', {STRANGER: 403})], ids=['user and group', 'an unmapped user looks like nobody'])
def test_the_nodes_user_and_group(wrapper, expected):
    node = Node(require_program())
    command = node.command()
    node.command = lambda: wrapper.split() + command
    try:
        os.chmod(node.dir, 0o777)
        node.start()
        assert {user: ask_as(user, node, FLUSH).status for user in expected} == expected
    finally:
        node.remove()


@needs_root
def test_a_closed_socket_does_not_pass_for_roots(make_node, tmp_path):
    node = make_node(config=f'audit_logging_options: {{enabled: true, audit_logs_dir: {tmp_path}}}\n')
    node.process.send_signal(signal.SIGSTOP)
    with socket_of(STRANGER, node) as s:
        s.sendall(b'POST /api/v1/hints/pause HTTP/1.1\r\nHost: localhost\r\n\r\n')
    node.process.send_signal(signal.SIGCONT)
    entry = eventually(lambda: ''.join(path.read_text() for path in tmp_path.glob('*.log')))
    assert OPERATORS in entry and not ask(node, 'GET /api/v1/hints').json['paused']


@pytest.mark.parametrize('address, dialed', [('::1', '::1'), ('127.0.0.1', '::ffff:127.0.0.1')])
@needs_root
def test_ipv6_and_mapped_addresses(address, dialed):
    node = Node(require_program(), config=f'admin_address: {json.dumps(address)}\n')
    try:
        node.launch()
        node.host = dialed
        eventually(lambda: node.answers(node.admin_port))
        eventually(lambda: ask(node, FLUSH).status == 200)
        assert [ask_as(STRANGER, node, r).status for r in (VERSION, FLUSH)] == [200, 403]
    finally:
        node.remove()


@needs_root
@with_release(PREVIOUS)
def test_relays_in_a_ring_with_the_previous_release(earlier):
    ports = free_ports(4)
    nodes = [RingNode(program, i + 1, ports) for i, program in enumerate((earlier, require_program()))]
    try:
        for node in nodes:
            node.start()
        for node, other in nodes, nodes[::-1]:
            eventually(lambda: ask(node, f'{FLUSH}?node={other.host}').status == 200)
            assert ask_as(STRANGER, node, f'{VERSION}?node={other.host}').status == 200
        assert ask_as(STRANGER, nodes[1], f'{FLUSH}?node={nodes[0].host}').status == 403
    finally:
        for node in nodes:
            node.remove()
