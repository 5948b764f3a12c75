"""Logins against Samba as an Active Directory domain controller, and with the tokens of Vault. It takes a few minutes."""
import contextlib
import json
import os
import shutil
import subprocess
import urllib.request

import pytest

from certificates import make_certificate
from clients import conda_program
from conftest import free_ports
from external_logins import (ACCEPTED, REFUSED, UNDECIDED, bind, everywhere, logged_reason, over_cql, over_http, over_thrift,
                             running, yaml_map)
from logins import LOCAL, rows
from role_client import RoleClient
from waiting import eventually


@contextlib.contextmanager
def process(log, *command, **options):
    with open(log, 'ab') as out, subprocess.Popen(command, stdin=subprocess.PIPE, stdout=out, stderr=out, **options) as started:
        try:
            yield started
        finally:
            started.terminate()


# ---- Samba ----

HOST = '127.0.0.89'  # Samba's LDAP ports are fixed, so it gets an address of its own
DOMAIN = 'dc=example,dc=test'
PASSWORD = 'secret-of-Ann-1'
FILTER = f'(&(sAMAccountName={{0}})(memberOf=cn=db-users,cn=Users,{DOMAIN}))'


class Samba:
    def __init__(self, path):
        self.path, self.config = path, path / 'etc/smb.conf'
        make_certificate(path, 'server', HOST)
        (path / 'server.key').chmod(0o600)
        (path / 'empty.conf').touch()
        options = {'interfaces': f'{HOST}/8', 'bind interfaces only': 'yes', 'server services': 'ldap', 'tls cafile': '',
                   'tls keyfile': path / 'server.key', 'tls certfile': path / 'server.pem', 'log file': path / 'log',
                   'pid directory': path, 'ncalrpc dir': path / 'rpc', 'vfs objects': 'dfs_samba4 acl_xattr xattr_tdb'}
        self.tool('domain', 'provision', '--realm=EXAMPLE.TEST', '--domain=EXAMPLE', '--server-role=dc', '--dns-backend=NONE',
                  '--host-name=dc', f'--host-ip={HOST}', f'--targetdir={path}', f'--adminpass={PASSWORD}',
                  *(f'--option={key}={value}' for key, value in options.items()), config=path / 'empty.conf')
        self.config = next(file for file in (self.config, path / 'empty.conf') if file.exists())

    def tool(self, *arguments, config=None):
        done = subprocess.run(['samba-tool', *arguments, '-s', config or self.config], capture_output=True, text=True)
        assert done.returncode == 0, done

    def accepts(self, name, password):
        return subprocess.run(['ldapsearch', '-x', '-H', f'ldaps://{HOST}', '-D', f'cn={name},cn=Users,{DOMAIN}', '-w', password,
                               '-s', 'base', '-b', ''], capture_output=True,
                              env={**os.environ, 'LDAPTLS_CACERT': str(self.path / 'server.pem')}).returncode == 0


@pytest.fixture(scope='module')
def samba(tmp_path_factory):
    program = shutil.which('samba', path=os.environ['PATH'] + ':/usr/sbin')
    if not program or os.geteuid():
        pytest.skip('it needs root, and scripts/setup --samba')
    server = Samba(tmp_path_factory.mktemp('samba'))
    server.tool('group', 'add', 'db-users')
    for name in 'search', 'ann', 'bob', 'disabled', 'outsider':
        server.tool('user', 'create', name, PASSWORD)
    server.tool('group', 'addmembers', 'db-users', 'ann,bob,disabled')
    server.tool('user', 'disable', 'disabled')
    server.tool('domain', 'passwordsettings', 'set', '--account-lockout-threshold=3')
    with process(server.path / 'output', program, '-i', '-M', 'single', '-s', server.config):
        eventually(lambda: server.accepts('ann', PASSWORD), (server.path / 'output').read_text)
        yield server


@contextlib.contextmanager
def member_of(samba, transport):
    options = yaml_map('ldap_options', server_host=HOST, truststore_path=samba.path / 'server.pem',
                       search_dn='search@example.test', search_password=PASSWORD, user_search_base=DOMAIN,
                       user_search_filter=FILTER, timeout='30s', **{transport: 'true'})
    with running(options, [PASSWORD]) as node:
        for name in 'ann', 'bob', 'disabled', 'outsider':
            bind(node, f'ldap:{name}', name)
        yield node


@pytest.mark.parametrize('transport', ['use_ssl', 'use_tls'])
def test_a_domain_controller(samba, transport):
    with member_of(samba, transport) as node:
        for name in 'ann', 'disabled':
            assert everywhere(node, name, PASSWORD) == (ACCEPTED if samba.accepts(name, PASSWORD) else REFUSED), node.log()
        assert everywhere(node, 'outsider', PASSWORD) == REFUSED
        assert over_thrift(node, 'ann', '') == over_http(node, 'ann', '') == REFUSED
        for _ in range(10):
            assert everywhere(node, 'ann', 'an old password') == REFUSED
        assert samba.accepts('ann', PASSWORD), 'the account is not locked'


def test_a_removed_person_is_refused_with_the_default_validity(samba):
    with member_of(samba, 'use_ssl') as node, RoleClient(node, 'bob', PASSWORD) as bob:
        samba.tool('group', 'removemembers', 'db-users', 'bob')
        eventually(lambda: over_cql(node, 'bob', PASSWORD) == REFUSED)
        assert rows(bob, LOCAL)


# ---- Vault ----

class Vault:
    def __init__(self):
        self.address = f'127.0.0.1:{free_ports(1)[0]}'
        self.issuer = f'http://{self.address}/v1/identity/oidc'

    def call(self, path, token='root', **body):
        request = urllib.request.Request(f'http://{self.address}/v1/{path}', json.dumps(body).encode() if body else None,
                                         {'X-Vault-Token': token})
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request) as answer:
            return json.loads(answer.read() or '{}')

    def is_ready(self):
        with contextlib.suppress(OSError):
            return self.call('sys/auth/userpass', type='userpass') is not None

    def add_program(self):
        """Returns its Vault token, and the ID of its entity, which is the subject of its identity tokens."""
        self.call('sys/policy/tokens', policy='path "identity/oidc/token/*" { capabilities = ["read"] }')
        self.call('auth/userpass/users/shop', password='a', token_policies='tokens')
        login = self.call('auth/userpass/login/shop', password='a')['auth']
        return login['client_token'], login['entity_id']

    def add_role(self, name, algorithm, audience='shop-cluster', ttl='1h'):
        self.call(f'identity/oidc/key/{name}', algorithm=algorithm, allowed_client_ids='*')
        self.call(f'identity/oidc/role/{name}', key=name, client_id=audience, ttl=ttl)


def test_the_tokens_of_vault(tmp_path):
    vault = Vault()
    with process(tmp_path / 'log', conda_program('vault', 'vault'), 'server', '-dev', '-dev-root-token-id=root',
                 '-dev-no-store-token', f'-dev-listen-address={vault.address}',
                 env={'HOME': str(tmp_path), 'PATH': os.environ['PATH']}) as server:
        eventually(vault.is_ready, (tmp_path / 'log').read_text)
        login, subject = vault.add_program()
        for role in ('rsa', 'RS256'), ('ec', 'ES256'), ('ed', 'EdDSA'), ('other', 'ES256', 'other'):
            vault.add_role(*role)
        vault.add_role('brief', 'ES256', ttl='2s')

        def token(role):
            return vault.call(f'identity/oidc/token/{role}', login)['data']['token']

        command = f'curl -fsS --noproxy 127.0.0.1 {vault.issuer}/.well-known/keys'
        with running(yaml_map('jwt_options', issuer=vault.issuer, audience='shop-cluster', keys_command=command), ['eyJ']) as node:
            bind(node, f'jwt:{vault.issuer}#{subject}', 'shop')
            for role, outcome in ('rsa', ACCEPTED), ('ec', ACCEPTED), ('ed', REFUSED), ('other', REFUSED):
                assert everywhere(node, 'shop', token(role)) == outcome
            brief = token('brief')
            eventually(lambda: 'has expired' in logged_reason(node, 'nobody', brief))
            for _ in range(2):  # Vault publishes each key one rotation ahead
                vault.call('identity/oidc/key/ec/rotate', verification_ttl='1h')
            rotated = token('ec')
            assert everywhere(node, 'shop', rotated) == ACCEPTED
            vault.add_role('new', 'ES256')
            unknown = token('new')
            server.terminate()
            server.wait()
            assert (everywhere(node, 'shop', unknown), everywhere(node, 'shop', rotated)) == (UNDECIDED, ACCEPTED)
