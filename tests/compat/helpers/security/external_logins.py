"""One login over each protocol, with three outcomes."""
import contextlib
import itertools
import pathlib
import re
import socket
import subprocess

import thrift_client
from admin_client import ROOT_LOGIN, ask
from audit_files import entries_of
from conftest import Node, require_program
from logins import AUTH_SUCCESS, BAD_CREDENTIALS, PERMISSIONS, Greeted, whole_log
from role_client import RoleClient
from waiting import eventually

ACCEPTED, REFUSED, UNDECIDED = 'accepted', 'refused', 'undecided'
WRONG = 'and/or password are incorrect'
SOURCES = (f'127.1.{n // 250}.{n % 250 + 1}' for n in itertools.count())


def over_cql(node, name, password, source='127.0.0.1'):
    with Greeted(node, source) as c:
        answer = c.offer(name, password).answer()
    if answer is None:
        return UNDECIDED
    if answer[0] == AUTH_SUCCESS:
        return ACCEPTED
    assert int.from_bytes(answer[2][:4], 'big') == BAD_CREDENTIALS and WRONG.encode() in answer[2], answer
    return REFUSED


def over_thrift(node, name, password, framed=True):
    from thrift.transport.TTransport import TTransportException
    _, types = thrift_client.generated()
    with contextlib.closing(thrift_client.connect(node, framed=framed, timeout_s=60)) as client:
        try:
            client.login(types.AuthenticationRequest({'username': name, 'password': password}))
        except types.AuthenticationException as refused:
            assert WRONG in refused.why
            return REFUSED
        except TTransportException as closed:
            assert not isinstance(closed.inner, socket.timeout)
            return UNDECIDED
    return ACCEPTED


def over_http(node, name, password):
    answer = ask(node, 'GET /api/v1/session', (name, password))
    assert answer.status != 401 or WRONG in answer.text
    assert answer.status != 403 or 'has no SELECT permission' in answer.text
    return {200: ACCEPTED, 403: ACCEPTED, 401: REFUSED, 503: UNDECIDED}[answer.status]


def everywhere(node, name, password):
    """The outcome, which must be the same on all ports."""
    outcomes = [over(node, name, password) for over in (over_cql, over_thrift, over_http)]
    assert len(set(outcomes)) == 1, (outcomes, node.log())
    return outcomes[0]


def logged_reason(node, name, password, outcome=REFUSED):
    """Why the log says that the login failed. The log omits some failures, so it tries new addresses until one appears."""
    sources = []

    def attempt():
        sources.append(next(SOURCES))
        assert over_cql(node, name, password, sources[-1]) == outcome, node.log()
        return [line for line in whole_log(node).splitlines() if any(f' from {source}:' in line for source in sources)]

    return eventually(attempt, node.log)[0]


def await_log(node, text):
    eventually(lambda: text in whole_log(node), node.log)


def superuser(node):
    return RoleClient(node, 'cassandra', 'cassandra')


def bind(node, identity, role, options='LOGIN = true'):
    with superuser(node) as admin:
        admin.execute(f"CREATE ROLE IF NOT EXISTS '{role}' WITH {options}")
        admin.execute(f"ADD IDENTITY '{identity}' TO ROLE '{role}'")


def replicate_roles(ring, admin):
    """Returns once every node is a replica of system_auth."""
    n = len(ring.nodes)
    admin.execute(f"ALTER KEYSPACE system_auth WITH replication = {{'class': 'SimpleStrategy', 'replication_factor': {n}}}")
    for node in ring.nodes:
        eventually(lambda: len(ring.nodetool(node, 'getendpoints', 'system_auth', 'roles', 'a').split()) == n)


def yaml_map(name, **keys):
    return f'{name}:\n' + ''.join(f"  {key}: '{value}'\n" for key, value in keys.items() if value is not None)


def libraries(node):
    return pathlib.Path(f'/proc/{node.process.pid}/maps').read_text()


@contextlib.contextmanager
def running(config, secrets=(), **options):
    """A node with an audit log. It must stop cleanly, and no file of its logs may contain one of the secrets."""
    node = Node(require_program(), config=PERMISSIONS + 'audit_logging_options:\n  enabled: true\n' + config, **options)
    try:
        yield node.start()
        assert node.stop() == 0, node.log()
        logs = [pathlib.Path(node.output), *pathlib.Path(node.dir).glob('*.log'), *pathlib.Path(node.dir).glob('audit/*')]
        text = b''.join(path.read_bytes() for path in logs)
        assert b'LOGIN_SUCCESS' in text or b'LOGIN_ERROR' in text
        assert not [secret for secret in secrets if secret.encode() in text]
    finally:
        node.remove()


def failing_services(node):
    """The names that the metric reports as failing, and the reasons of the verdict about them."""
    metrics = ask(node, 'GET /metrics', ROOT_LOGIN).text
    reasons = ask(node, 'GET /api/v1/diagnosis', ROOT_LOGIN).json['reasons']
    return (re.findall(r'(?m)^ilion_identity_service_failing\{service="\w+",name="(.*)"\} 1$', metrics),
            [reason for reason in reasons if reason['kind'] in ('directory_failing', 'token_keys_failing')])


def audited_logins(node):
    return {(e['protocol'], e['user'], e.get('identity')) for e in entries_of(node) if e['type'] == 'LOGIN_SUCCESS'}


def check_config(config, base=PERMISSIONS):
    node = Node(require_program(), config=base + config)
    try:
        return subprocess.run([*node.command(), '--check-config'], capture_output=True, text=True, cwd=node.dir)
    finally:
        node.remove()
