"""Logins and permissions on the management port."""
import concurrent.futures
import contextlib
import os
import pathlib
import pty
import socket
import subprocess
import sys
import time

import pytest

from admin_client import PASSWORDS, PERMISSIONS, ROOT_LOGIN, ask, basic, nodetool, nodetool_command
from admin_roles import as_superuser, create_role, machines  # noqa: F401
from admin_rows import ANYONE, PUBLIC, ROWS, SECRET
from conftest import Node, free_ports, require_program
from driver import keyspace_of
from rings import RingNode
from waiting import eventually


ON_MBEANS = ['SELECT', 'MODIFY', 'EXECUTE', 'DESCRIBE', 'AUTHORIZE']
GRANTS = {
    'nobody': [],
    **{p.lower() + 's': [f'{p} ON ALL MBEANS'] for p in ON_MBEANS},
    'data': ['ALL ON ALL KEYSPACES', 'ALL ON ALL ROLES', 'ALL ON ALL FUNCTIONS'],
    'operator': ['ALL ON ALL MBEANS'],
    'shopkeeper': ['ALL ON ALL MBEANS', 'SELECT ON shop.orders', 'MODIFY ON shop.orders'],
    'etl': ['ALL ON ALL MBEANS', 'SELECT ON ALL KEYSPACES', 'MODIFY ON ALL KEYSPACES'],
}
VERSION, FLUSH = 'GET /api/v1/version', 'POST /api/v1/flush'


def status(node, request, role):
    return ask(node, request, (role, 'a')).status


@pytest.fixture(scope='module')
def locked():
    """A node on which every caller must log in, with the roles of GRANTS and the superuser `root`."""
    node = Node(require_program(), config=PERMISSIONS + 'admin_login: always\n')
    try:
        with as_superuser(node.start()) as session:
            keyspace_of(session, 'shop')
            for table in 'orders', 'secrets':
                session.execute(f'CREATE TABLE {table} (id int PRIMARY KEY)')
            create_role(session, 'root', 'AND SUPERUSER = true')
            for role, grants in GRANTS.items():
                create_role(session, role)
                for grant in grants:
                    session.execute(f'GRANT {grant} TO {role}')
        yield node
        assert node.stop() == 0, node.log()
    finally:
        node.remove()


# ---- permissions ----

def test_every_endpoint_has_a_row(locked):
    listed = ask(locked, 'GET /api/v1/reference', ('root', 'a')).json['endpoints']
    rows = [row for group in (PUBLIC, ANYONE, [SECRET], *ROWS.values()) for row in group]
    assert sorted(f"{e['method']} {e['path']}" for e in listed) == sorted(rows)


@pytest.mark.parametrize('needed', [None, *ROWS])
def test_every_endpoint_against_every_permission(locked, needed):
    """An unknown parameter is refused after the permission was checked, so nothing is run."""
    for row in ROWS[needed] if needed else ANYONE:
        probe = row + '?probe=1'
        assert ask(locked, probe).status == 401, row
        for role in 'nobody', 'data', 'root', *(p.lower() + 's' for p in ON_MBEANS):
            allowed = not needed or role in ('root', needed.lower() + 's')
            assert status(locked, probe, role) == (400 if allowed else 403), (row, role)


@pytest.mark.parametrize('call, allowed', [
    ('GET cluster-secret', ''),
    ('POST samples?duration_ms=1&keyspace=shop&table=orders', 'shopkeeper etl'),
    ('POST samples?duration_ms=1&keyspace=shop&table=secrets', 'etl'),
    ('POST samples?duration_ms=1', 'etl'),
    ('GET sstables?keyspace=shop&table=orders&key=1', 'shopkeeper etl'),
    ('GET sstables?keyspace=shop&table=secrets&table=orders&key=1', 'etl'),
    ('GET largepartitions?keyspace=shop&table=orders', 'shopkeeper etl'),
    ('GET largepartitions?keyspace=shop&table=secrets', 'etl'),
    ('GET rangekeysample', 'etl'),
    ('POST load?keyspace=shop&table=orders', 'shopkeeper etl'),
    ('POST load?keyspace=shop&table=secrets', 'etl'),
    ('POST load?keyspace=system_auth&table=roles', ''),
    ('POST load?keyspace=shop&table=system_auth.roles', ''),
    ('POST load?keyspace=system_schema&table=functions', ''),
    ('POST load?keyspace=shop&table=orders&directory={dir}/conf', ''),
])
def test_table_data_needs_a_permission_on_the_table(locked, call, allowed):
    request = call.replace(' ', ' /api/v1/').format(dir=locked.dir)
    for role in 'data', 'operator', 'shopkeeper', 'etl', 'root':
        assert status(locked, request, role) == (200 if role in allowed.split() + ['root'] else 403), role


def test_samples_of_all_tables_omit_those_that_a_role_may_not_read(locked):
    assert status(locked, FLUSH, 'root') == 200
    keys = {role: ask(locked, 'GET /api/v1/rangekeysample', (role, 'a')).json['tokens'] for role in ('etl', 'root')}
    assert keys['root'] and not keys['etl']

    def sample(role):
        sampled = pool.submit(ask, locked, 'POST /api/v1/samples?duration_ms=300', (role, 'a'))
        while not sampled.done():
            status(locked, 'POST /api/v1/auth/forget', 'root')
        return sampled.result().text

    with concurrent.futures.ThreadPoolExecutor() as pool:
        assert 'system_auth' not in sample('etl')
        eventually(lambda: 'system_auth' in sample('root'))  # on a busy machine, a period can pass without a login


def test_only_superusers_set_a_command(locked):
    request = 'POST /api/v1/audit/enable?archive_command=true'
    assert [status(locked, request, role) for role in ('operator', 'root')] == [403, 400]


def test_parameters_in_a_body_are_checked_too(locked):
    for body, expected in (('{"table": "shop.orders"}', 200), ('{"table": "shop.secrets"}', 403),
                           ('{"table": "shop.orders", "directory": "conf"}', 403)):
        answer = ask(locked, 'POST /api/v1/load', ('shopkeeper', 'a'), {'Content-Type': 'application/json'}, body)
        assert answer.status == expected, answer


def test_a_body_is_not_awaited_before_authorization(locked):
    promised = {'Content-Type': 'application/json', 'Content-Length': '100'}
    assert ask(locked, FLUSH, None, promised).status == 401
    assert ask(locked, FLUSH, ('selects', 'a'), promised).status == 403


def test_without_an_authorizer_only_superusers_act(make_node):
    node = make_node(config=PASSWORDS + 'admin_login: except_monitoring\n')
    with as_superuser(node) as session:
        create_role(session, 'app')
    assert [status(node, r, 'app') for r in (VERSION, FLUSH, 'POST /api/v1/hints/pause')] == [200, 403, 403]
    assert ask(node, FLUSH, ROOT_LOGIN).status == 200
    assert [ask(node, r).status for r in (VERSION, 'GET /metrics', 'GET /health')] == [401, 200, 200]


# ---- logins ----

@pytest.mark.parametrize('header', [
    basic('root', 'b'), basic('nosuch', 'a'), basic('', ''), basic('root\0x', 'a'), basic('root', 'a\0b'),
    basic('r' * 9000, 'p' * 9000), 'Basic', 'Basic !!!', 'Basic cm9vdA==', 'Basic /zph', 'Bearer x', ''],
    ids=lambda header: header[:20])
def test_wrong_credentials(locked, header):
    answer = ask(locked, VERSION, headers={'Authorization': header})
    assert answer.status == 401 and answer.json['error']
    assert answer.headers['WWW-Authenticate'].startswith('Basic ')


def test_a_flood_of_wrong_passwords_locks_no_caller_out(make_node):
    node = make_node(config=PERMISSIONS + 'auth_max_pending_hashes: 20\n')
    with as_superuser(node) as session:
        create_role(session, 'app')
    with contextlib.ExitStack() as stack:
        for i in range(400):
            s = stack.enter_context(socket.create_connection((node.host, node.admin_port), 30, ('127.0.0.2', 0)))
            s.sendall(f'GET /health HTTP/1.1\r\nAuthorization: {basic("app", i)}\r\n\r\n'.encode() * 5)
        assert ask(node, VERSION, ROOT_LOGIN).status == ask(node, VERSION).status == 200
        assert node.stop() == 0


def test_browsers(locked):
    root = ('root', 'a')
    assert ask(locked, VERSION, root, {'Host': 'db1.example.org'}).status == 200
    for header in {'Origin': 'http://other.example'}, {'Sec-Fetch-Site': 'cross-site'}:
        assert ask(locked, FLUSH, root, header).status == ask(locked, FLUSH, None, header).status == 403


def test_static_files_need_no_login_and_can_be_linked(locked):
    headers = {'Accept': '*/*', 'Host': 'db1.example.org', 'Sec-Fetch-Site': 'cross-site'}
    assert [ask(locked, r, None, headers).status for r in ('GET /', 'GET /web/app.js', VERSION)] == [200, 200, 403]


def test_local_callers_need_no_login(make_node):
    node = make_node(config=PERMISSIONS)
    with as_superuser(node) as session:
        create_role(session, 'app')
    assert ask(node, FLUSH).status == 200
    assert ask(node, FLUSH, headers={'Host': 'rebound.example'}).status == 403
    assert ask(node, 'GET /metrics', ('app', 'wrong')).status == 401
    assert status(node, FLUSH, 'app') == 403
    assert 'management port on' not in node.log()


@pytest.mark.parametrize('config', ['', PERMISSIONS + 'admin_login: never\n'])
def test_credentials_are_ignored_without_logins(make_node, config):
    node = make_node(config=config)
    assert ask(node, FLUSH, ('jmx', 'old')).status == 200
    assert ask(node, FLUSH, ('jmx', 'old'), {'Host': 'rebound.example'}).status == 403


def test_requiring_logins_needs_an_authenticator(make_node):
    with pytest.raises(RuntimeError, match='admin_login .* authenticator'):
        make_node(config='admin_login: always\n')


def test_cached_logins_outlive_system_auth():
    validity = ''.join(f'{cache}_validity: 1ms\n' for cache in ('credentials', 'roles', 'permissions'))
    ports = free_ports(4)
    nodes = [RingNode(require_program(), i, ports, config=PERMISSIONS + validity) for i in (1, 2)]
    try:
        with as_superuser(nodes[0].start()) as session:
            create_role(session, 'known')
            session.execute('GRANT SELECT ON ALL MBEANS TO known')
            session.execute("ALTER KEYSPACE system_auth WITH replication = {'class': 'SimpleStrategy', "
                            "'replication_factor': 2}")
        nodes[1].start()
        assert status(nodes[0], VERSION, 'known') == 200
        assert nodes[1].stop() == 0
        for request, expected in (VERSION, 200), (FLUSH, 403):
            answer = ask(nodes[0], request, ('known', 'a'))
            assert answer.status == expected, answer.text
        assert ask(nodes[0], VERSION, ('known', 'wrong')).status == 401
    finally:
        for node in nodes:
            node.remove()


# ---- another machine ----


def status_from(machine, source, node, request, headers=None):
    program = (f'import http.client; c = http.client.HTTPConnection({node.host!r}, {node.admin_port}, 30, ({source!r}, 0));'
               f'c.request(*{request!r}.split(), None, {headers or {}}); print(c.getresponse().status)')
    return int(subprocess.run([*machine, sys.executable, '-c', program], capture_output=True, check=True).stdout)


def test_other_machines_log_in(machines):  # noqa: F811
    node = Node(require_program(), config=PERMISSIONS + 'admin_address: 192.0.2.1\ninitial_superuser_password: cassandra\n')
    command = node.command()
    node.command, node.host = lambda: machines.here + command, '192.0.2.1'
    try:
        node.launch()
        while 'Native Transport active: true' not in nodetool(node, 'info', prefix=machines.here).stdout:
            assert node.running, node.log()
            time.sleep(0.05)
        assert status_from(machines.here, '192.0.2.3', node, FLUSH) == 200
        for request, headers, expected in (
                ('GET /metrics', None, 200), ('GET /health', None, 200), (VERSION, None, 401), ('GET /x', None, 401),
                (FLUSH, {'Host': 'localhost', 'X-Forwarded-For': '127.0.0.1', 'Forwarded': 'for=127.0.0.1'}, 401),
                (FLUSH, {'Host': 'db1.example.org', 'Authorization': basic(*ROOT_LOGIN)}, 200)):
            assert status_from(machines.there, '192.0.2.2', node, request, headers) == expected, request
        assert nodetool(node, 'stopdaemon', prefix=machines.there).returncode == 1
        assert 'can cross the network unencrypted' in pathlib.Path(node.output).read_text()
        done = nodetool(node, '-u', 'cassandra', '-pw', 'cassandra', 'stopdaemon', prefix=machines.there)
        assert done.stdout == 'Cassandra has shutdown.\n' and node.process.wait(60) == 0
    finally:
        node.remove()


# ---- nodetool ----

def test_nodetool_logs_in(locked):
    for options in ['-u', 'selects', '-pw', 'a'], ['--username=selects', '--password', 'a']:
        assert nodetool(locked, *options, 'version').stdout.startswith('ReleaseVersion')
    assert nodetool(locked, '-u', 'selects', 'version', stdin='a\n').returncode == 0


@pytest.mark.parametrize('args, code, advice', [
    ('version', 1, 'Log in with -u'), ('-u selects version', 1, 'Log in with -u'),
    ('-u selects -pw b version', 1, 'Check the role'), ('-u a:b -pw a version', 1, "contains ':'"),
    ('-u selects -pw a flush', 2, 'has no EXECUTE permission on <all mbeans>'),
    ('-u selects -pwf /nonexistent version', 1, 'Cannot read the password file'),
    ('--ssl version', 1, 'omit --ssl')])
def test_nodetool_says_what_to_do(locked, args, code, advice):
    done = nodetool(locked, *args.split())
    assert (done.returncode, done.stdout) == (code, '') and advice in done.stderr, done


@pytest.mark.parametrize('content, error', [
    (b'selects a', ''), (b'# selects b\n\nselect b\n  selects\t a  \nselects b\n', ''),
    (b'\xef\xbb\xbfselects a\r\n', ''), (b'root b\rselects a\r', ''), (b'root selects\nselects a # comment\n', ''),
    (b'', 'no password for selects'), (b'selects\na\n', 'no password for selects'),
    ('selects a\n'.encode('utf-16'), 'line 1 is not UTF-8'), ('selects\u00a0a'.encode(), ''), (b'selects a\0', 'not UTF-8')])
def test_password_file(locked, tmp_path, content, error):
    (tmp_path / 'passwords').write_bytes(content)
    done = nodetool(locked, '-u', 'selects', '-pwf', tmp_path / 'passwords', 'version')
    assert done.returncode == bool(error) and error in done.stderr, done


def test_password_prompt(locked):
    terminal, tty = pty.openpty()
    with subprocess.Popen(nodetool_command(locked, '-u', 'selects', 'version'), stdin=tty, stderr=tty,
                          stdout=subprocess.PIPE, start_new_session=True) as tool:
        assert os.read(terminal, 100) == b'Password: '
        os.write(terminal, b'a\n')
        assert tool.stdout.read().startswith(b'ReleaseVersion')
        assert b'a' not in os.read(terminal, 100)
    os.close(terminal)
    os.close(tty)


def test_nodetool_ignores_proxies(locked):
    env = {name: f'http://127.0.0.1:{locked.native_port}' for name in ('http_proxy', 'ALL_PROXY')}
    assert nodetool(locked, '-u', 'root', '-pw', 'a', 'version', env={**env, 'no_proxy': '', 'NO_PROXY': ''}).returncode == 0
