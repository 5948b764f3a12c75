"""Logins with a JSON Web Token as the password (docs/operate/external-logins.md)."""
import concurrent.futures
import contextlib
import hmac
import json
import os
import pty
import signal
import subprocess
import termios
import time

import pytest
from cassandra.auth import PlainTextAuthProvider
from cassandra.policies import ConstantReconnectionPolicy
from cryptography.hazmat.primitives import serialization

import audit_files
import driver
from admin_client import ROOT_LOGIN, nodetool, nodetool_command
from certificates import CQLSH
from conftest import ROOT
from external_logins import (ACCEPTED, REFUSED, UNDECIDED, audited_logins, await_log, bind, check_config, everywhere,
                             failing_services, logged_reason, over_cql, over_thrift, replicate_roles, running, superuser, yaml_map)
from logins import LOCAL, PERMISSIONS, Greeted, login, rows, whole_log
from rings import SOON_SURE, a_ring
from role_client import RoleClient
from tokens import AUDIENCE, ISSUER, Key, claims, encoded, number, publish
from waiting import eventually

EC, RSA, FOREIGN = Key('ec'), Key('rsa', 'RS256'), Key('ec')
SECRETS = ['eyJ']  # the beginning of every header and of all claims


def options(**changes):
    return yaml_map('jwt_options', **{'issuer': ISSUER, 'audience': AUDIENCE, **changes})


@contextlib.contextmanager
def node_with(**changes):
    with running(options(**changes), SECRETS) as started:
        bind(started, f'jwt:{ISSUER}#shop', 'shop')
        yield started


@pytest.fixture(scope='module')
def node(tmp_path_factory):
    path = tmp_path_factory.mktemp('keys') / 'keys.json'
    publish(path, RSA.public(kid='encrypts', use='enc'), {'kty': 'oct', 'k': 'c2VjcmV0'},
            EC.public(use='jwt-svid', key_ops=['verify']), {**RSA.public(), 'use': None})
    with node_with(keys_file=path) as started:
        await_log(started, 'Loaded 2 of the token keys')
        yield started


@pytest.fixture
def keys(tmp_path):
    return tmp_path / 'keys.json'


# ---- which tokens log in ----

def test_good_tokens(node):
    for token in (EC.token(), RSA.token(), EC.sign(claims(), kid=None), RSA.sign(claims(), kid=None),
                  EC.token(aud=['other', AUDIENCE]), EC.token(exp=time.time() + 3600.5, nbf=int(time.time()) + 30),
                  EC.token() + '\r\n', EC.token(serial=2 ** 64), EC.token(iss=ISSUER.removeprefix('https://')),
                  EC.sign(claims(), typ='JWT'), EC.sign(claims(), typ='application/AT+JWT'),
                  EC.token(access={f'client{i}': {'roles': ['[[']} for i in range(100)})):
        assert everywhere(node, 'shop', token) == ACCEPTED
    with RoleClient(node, 'shop', EC.token()) as shop:
        assert 'User shop has no' in shop.refusal('SELECT * FROM system_auth.roles')
        assert 'cannot give itself one' in shop.refusal("ALTER ROLE shop WITH PASSWORD = 'a'")


def keyed_by_the_public_key():
    secret = RSA.private.public_key().public_bytes(serialization.Encoding.PEM, serialization.PublicFormat.SubjectPublicKeyInfo)
    message = f"{encoded({'alg': 'HS256', 'kid': 'rsa'})}.{encoded(claims())}"
    return f"{message}.{encoded(hmac.digest(secret, message.encode(), 'sha256'))}"


def with_part(token, at, part):
    parts = token.split('.')
    parts[at] = part
    return '.'.join(parts)


MALFORMED = 'is malformed'
BAD = {
    'expired': (lambda: EC.token(exp=int(time.time()) - 1), 'has expired'),
    'no expiry': (lambda: EC.token(exp=None), 'no expiry'),
    'expiry as text': (lambda: EC.token(exp='9999999999'), 'no expiry'),
    'expiry in milliseconds': (lambda: EC.token(exp=int(time.time()) * 1000), 'not in seconds'),
    'logout token': (lambda: EC.sign(claims(), typ='logout+jwt'), '(typ)'),
    'untyped logout token': (lambda: EC.token(events={'http://schemas.openid.net/event/backchannel-logout': {}}), '(events)'),
    'bound to a key': (lambda: EC.token(cnf={'jkt': 'a'}), '(cnf)'),
    'issuer with another scheme': (lambda: EC.token(iss=ISSUER.replace('https', 'http')), '(iss)'),
    'early': (lambda: EC.token(nbf=int(time.time()) + 3000), 'not valid yet'),
    'other issuer': (lambda: EC.token(iss=ISSUER + '/'), '(iss)'),
    'no issuer': (lambda: EC.token(iss=None), '(iss)'),
    'other audience': (lambda: EC.token(aud=['other', [AUDIENCE]]), '(aud)'),
    'no audience': (lambda: EC.token(aud=None), '(aud)'),
    'no subject': (lambda: EC.token(sub=None), '(sub)'),
    'other subject': (lambda: EC.token(sub='Shop'), f"'jwt:{ISSUER}#Shop' is not bound"),
    'zero byte in the subject': (lambda: EC.token(sub='shop\0x'), MALFORMED),
    'unsigned': (lambda: f"{encoded({'alg': 'none'})}.{encoded(claims())}.", 'not signed with'),
    'HMAC': (keyed_by_the_public_key, 'not signed with'),
    'extension': (lambda: EC.sign(claims(), crit=['b64']), '(crit)'),
    'repeated claim': (lambda: EC.sign(json.dumps(claims()).replace('{', '{"sub": "other", ').encode()), MALFORMED),
    'deep nesting': (lambda: EC.sign(b'{"a":' + b'[' * 2000 + b']' * 2000 + b'}'), MALFORMED),
    'four parts': (lambda: EC.token() + '.AA', MALFORMED),
    'white space': (lambda: EC.token() + ' AA', MALFORMED),
    'password': (lambda: 'a', 'is not a token'),
}


@pytest.mark.parametrize('case', BAD)
def test_bad_tokens(node, case):
    make, reason = BAD[case]
    assert everywhere(node, 'shop', make()) == REFUSED
    assert reason in logged_reason(node, 'shop', make())


def test_wrong_signatures(node):
    """They are sent together, because each waits for a load of the keys."""
    tokens = [RSA.sign(claims(), alg='ES256'), EC.sign(claims(), kid='rsa'), FOREIGN.token(),
              FOREIGN.sign(claims(), kid=None, jwk=FOREIGN.public()), with_part(RSA.token(sub='other'), 1, encoded(claims())),
              with_part(RSA.token(), 2, ''), with_part(EC.token(), 2, encoded(bytes(64)))]
    with concurrent.futures.ThreadPoolExecutor(len(tokens) + 1) as pool:
        reason = pool.submit(logged_reason, node, 'shop', FOREIGN.token())
        assert set(pool.map(lambda token: decided(node, token), tokens)) == {REFUSED}
    assert 'wrong signature' in reason.result()


def test_the_subject_must_be_bound_to_the_name(node):
    bind(node, f'jwt:{ISSUER}#other', 'other')
    bind(node, f'jwt:{ISSUER}#stored', 'stored', "LOGIN = true AND PASSWORD = 'a'")
    bind(node, f'jwt:{ISSUER}#barred', 'barred', 'LOGIN = false')
    for name, subject in ('other', 'shop'), ('cassandra', 'shop'), ('nobody', 'shop'), ('stored', 'stored'):
        assert everywhere(node, name, EC.token(sub=subject)) == REFUSED
    assert login(node, 'barred', EC.token(sub='barred'))[1] == 'barred is not permitted to log in'
    with RoleClient(node, 'other', EC.token(sub='other')) as other, superuser(node) as admin:
        admin.execute('DROP ROLE other')
        assert everywhere(node, 'other', EC.token(sub='other')) == REFUSED
        assert other.refusal("ALTER ROLE other WITH PASSWORD = 'a'")


def test_large_tokens(node, make_node, tmp_path):
    large = RSA.token(groups='g' * 15000)
    assert everywhere(node, 'shop', large) == over_thrift(node, 'shop', large, framed=False) == ACCEPTED
    for version in 4, 5:
        with driver.connected(node, auth_provider=PlainTextAuthProvider('shop', large), protocol_version=version) as session:
            assert session.execute(LOCAL).one()
    (tmp_path / 'token').write_text(f'shop {large}\n')
    assert 'User shop has no' in nodetool(node, '-u', 'shop', '-pwf', tmp_path / 'token', 'status').stderr
    assert 'exceeds the 32768 bytes' in login(node, 'shop', 'x' * 33000)[1]
    assert 'exceeds the 8192 bytes' in login(make_node(config=PERMISSIONS), 'shop', large)[1]


def typed_at_the_prompt(command, keys):
    """Returns the program's exit status and what it has shown."""
    terminal, tty = pty.openpty()
    mode = termios.tcgetattr(tty)
    with open(terminal, 'r+b', 0) as screen, open(tty, 'rb') as device, \
            subprocess.Popen(command, stdin=tty, stdout=tty, stderr=tty, start_new_session=True) as tool:
        shown = b''
        while b'Password: ' not in shown:
            shown += screen.read(1000)
        os.write(terminal, keys.encode())
        tool.wait()
        assert termios.tcgetattr(device) == mode
        os.write(tty, b'the end')
        while b'the end' not in shown:
            shown += screen.read(1000)
    return tool.returncode, shown.decode()


@pytest.mark.parametrize('tool', ['nodetool', 'cqlsh'])
def test_a_large_token_at_the_prompt(node, tool):
    command = (nodetool_command(node, '-u', 'shop', 'status') if tool == 'nodetool'
               else [CQLSH, node.host, str(node.native_port), '-u', 'shop', '-e', 'SELECT * FROM system_auth.roles'])
    shown = typed_at_the_prompt(command, f"a line\x15word \x17{RSA.token(groups='g' * 6000)}é\x7f\r")[1]
    assert 'User shop has no' in shown and 'eyJ' not in shown
    assert typed_at_the_prompt(command, '\x03')[0] == -signal.SIGINT


def provider_of_the_manual(path):
    text = (ROOT / 'docs/operate/external-logins.md').read_text().partition('```python\n')[2].partition('```')[0]
    exec(text.partition('cluster =')[0], names := {})
    return names['TokenFile']('shop', path)


def test_a_driver_reconnects_with_a_new_token(keys, tmp_path):
    publish(keys, EC)
    (token := tmp_path / 'token').write_text(EC.token())
    with node_with(keys_file=keys) as node, driver.connected(node, auth_provider=provider_of_the_manual(token),
                                                             reconnection_policy=ConstantReconnectionPolicy(0.1, None)) as session:
        session.cluster.connect_timeout = 1  # the driver waits this long after a closed connection
        host, = session.cluster.metadata.all_hosts()
        node.stop()
        with contextlib.suppress(Exception):
            session.execute(LOCAL)
        eventually(lambda: not host.is_up)
        publish(keys, RSA)
        token.write_text(RSA.token())
        node.start()
        eventually(lambda: host.is_up)


# ---- keys ----

def decided(node, token):
    """On a busy machine, a login may give up before the keys are loaded."""
    return eventually(lambda: {over_cql(node, 'shop', token)} - {UNDECIDED}).pop()


def test_an_unknown_key_causes_one_load(keys, tmp_path):
    publish(keys, EC)
    with node_with(keys_command=f'echo >>{tmp_path}/loads; cat {keys}') as node:
        assert decided(node, EC.token()) == ACCEPTED
        publish(keys, RSA)
        assert over_cql(node, 'shop', RSA.token(iss='other')) == REFUSED
        with contextlib.ExitStack() as stack:
            tokens = [RSA.sign(claims(), kid=f'unknown{i}') for i in range(20)]
            for c in [stack.enter_context(Greeted(node)).offer('shop', token) for token in tokens]:
                c.answer()
        assert decided(node, RSA.token()) == ACCEPTED
        assert len((tmp_path / 'loads').read_text()) < len(tokens) / 2


def test_a_new_key_may_have_the_old_kid(keys):
    publish(keys, EC)
    with node_with(keys_file=keys) as node:
        assert decided(node, EC.token()) == ACCEPTED
        publish(keys, FOREIGN)
        assert decided(node, FOREIGN.token()) == ACCEPTED


def test_a_login_is_undecided_while_the_roles_cannot_be_read(keys):
    publish(keys, EC)
    with a_ring(SOON_SURE + PERMISSIONS + options(keys_file=keys)) as ring:
        node = ring.nodes[0]
        eventually(lambda: over_cql(node, 'cassandra', 'cassandra') == ACCEPTED)
        with superuser(node) as admin:
            replicate_roles(ring, admin)
        bind(node, f'jwt:{ISSUER}#shop', 'shop')
        assert [over_cql(each, 'shop', EC.token()) for each in ring.nodes] == [ACCEPTED] * 3
        assert [other.stop() for other in ring.nodes[1:]] == [0, 0]
        assert everywhere(node, 'shop', EC.token()) == UNDECIDED
        assert over_cql(node, 'cassandra', 'cassandra') == ACCEPTED


def test_the_audit_log_has_no_signature_of_a_token_that_is_sent_as_the_name(make_node):
    node, token = make_node(config=PERMISSIONS + 'audit_logging_options:\n  enabled: true\n'), EC.token()
    assert everywhere(node, token, 'shop') == REFUSED
    assert eventually(lambda: [e['user'] for e in audit_files.entries_of(node)][2:]) == [token.rpartition('.')[0]]


def test_the_last_good_keys_stay(keys):
    publish(keys, EC)
    with node_with(keys_file=keys, keys_reload_interval='1s') as node:
        assert decided(node, EC.token()) == ACCEPTED
        with RoleClient(node, 'shop', EC.token()) as shop:
            keys.write_text('<html>Bad gateway</html>')
            assert over_cql(node, 'shop', RSA.token()) == UNDECIDED
            await_log(node, f'the old ones stay in use: {keys} is not a JSON Web Key Set')
            assert everywhere(node, 'shop', EC.token()) == ACCEPTED
            names, (reason,) = failing_services(node)
            assert (names, reason['kind'], reason['level']) == ([ISSUER], 'token_keys_failing', 'warning')
            publish(keys, FOREIGN)
            eventually(lambda: over_cql(node, 'shop', EC.token()) == REFUSED)
            eventually(lambda: failing_services(node) == ([], []))
            assert ('native', 'shop', f'jwt:{ISSUER}#shop') in audited_logins(node)
            assert rows(shop, LOCAL)


def test_a_hanging_command_delays_no_start_or_stop(keys):
    os.mkfifo(keys)
    with contextlib.ExitStack() as stack, node_with(keys_command=f'cat {keys}') as node:
        stack.enter_context(Greeted(node)).offer('shop', EC.token())
        assert everywhere(node, *ROOT_LOGIN) == ACCEPTED
        assert everywhere(node, 'shop', 'a') == REFUSED
        assert node.stop() == 0 and 'Failed to load' not in whole_log(node)


def test_a_failing_command():
    with node_with(keys_command='echo eyJ; echo eyJ >&2; exit 7') as node:
        await_log(node, 'no token can log in yet: keys_command ended with status 7')
        assert over_thrift(node, 'shop', EC.token()) == UNDECIDED
        reason, = failing_services(node)[1]
        assert reason['level'] == 'critical' and 'status 7' in reason['evidence'] and 'eyJ' not in str(reason)


def test_the_check_of_the_configuration_reads_the_keys(keys):
    checked = check_config(options(keys_file=keys))
    assert checked.returncode == 0 and 'until jwt_options.keys_file is fixed' in checked.stderr
    publish(keys, RSA.public(alg='PS256'))
    assert 'skipped key 1, because its alg is not RS256' in check_config(options(keys_file=keys)).stderr
    publish(keys, EC)
    assert check_config(options(keys_file=keys)).stderr == ''


def test_weak_keys_are_skipped(keys):
    publish(keys, Key('short', 'RS256', 1024), RSA.public(e='AQ'), RSA.public(alg='PS256'),
            EC.public(crv='P-384'), EC.public(x='?'), RSA.public(n=number(2 ** 2047 - 1)), RSA.public(key_ops=['encrypt']))
    with node_with(keys_file=keys) as node:
        await_log(node, 'No token can log in')
        assert f'Skipped 7 of the token keys in {keys}, such as key 1, because it does not have 2048' in whole_log(node)
        assert decided(node, RSA.sign(claims(), kid=None)) == REFUSED


@pytest.mark.parametrize('changes, message', [
    ({'issuer': None, 'keys_file': 'a'}, 'issuer is not set'), ({'audience': '', 'keys_file': 'a'}, 'audience is not set'),
    ({}, 'either keys_file or keys_command'), ({'keys_file': 'a', 'keys_command': 'true'}, 'either keys_file or keys_command')])
def test_wrong_options_stop_the_start(make_node, changes, message):
    with pytest.raises(RuntimeError, match=message):
        make_node(config=PERMISSIONS + options(**changes))
