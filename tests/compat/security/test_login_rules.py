"""Logins with client certificates, and roles that are limited to networks."""
import contextlib
import pathlib
import socket
import ssl
import struct

import pytest

import thrift_client
import wire
from admin_client import ask, nodetool
from audit_files import ENABLED
from conftest import Node, require_program
from external_logins import audited_logins, check_config, replicate_roles
from rings import SOON_SURE, Ring
from role_client import AUTH_RESPONSE, AUTHENTICATE, Refused, RoleClient
from certificates import make_certificate, openssl
from waiting import eventually

from thrift.protocol.TBinaryProtocol import TBinaryProtocol  # noqa: E402
from thrift.transport import TSocket, TTransport  # noqa: E402

NAMES = {'shop': 'DNS:shop,URI:https://example.org/shop,URI:spiffe://example.org/shop',
         'stranger': 'URI:spiffe://example.org/stranger', 'nameless': 'DNS:nameless'}
CONFIG = '''\
authenticator:
  class_name: org.apache.cassandra.auth.{authenticator}
  parameters:
    validator_class_name: org.apache.cassandra.auth.SpiffeCertificateValidator
authorizer: CassandraAuthorizer
initial_superuser_password: a
auth_bcrypt_cost: 4
client_encryption_options:
  enabled: true
  optional: true
  require_client_auth: true
  keystore: {keys}/node.store
  truststore: {keys}/clients.pem
cidr_authorizer:
  class_name: CassandraCIDRAuthorizer
  parameters:
    ip_cache_max_size: 100
    cidr_authorizer_mode: ENFORCE
'''
FALLBACK = 'MutualTlsWithPasswordFallbackAuthenticator'
NO_ACCESS = 'You do not have access from this IP '
ONLY_TLS = 'no certificate'
QUERY = 'SELECT key FROM system.local'


@pytest.fixture(scope='module')
def keys(tmp_path_factory):
    path = tmp_path_factory.mktemp('keys')
    make_certificate(path, 'node')
    for name, names in {**NAMES, 'forged': NAMES['shop']}.items():
        openssl('req', '-x509', '-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:prime256v1', '-nodes', '-subj', f'/CN={name}',
                '-addext', f'subjectAltName={names}', '-keyout', path / f'{name}.key', '-out', path / f'{name}.pem')
    (path / 'clients.pem').write_text(''.join((path / f'{name}.pem').read_text() for name in NAMES))
    return path


@pytest.fixture(scope='module')
def node(keys):
    started = Node(require_program(), config=CONFIG.format(authenticator=FALLBACK, keys=keys))
    started.keys = keys
    try:
        yield started.start()
    finally:
        started.remove()


@pytest.fixture
def admin(node):
    with RoleClient(node, 'cassandra') as client:
        client.execute('DROP ROLE IF EXISTS shop')
        client.create_login('shop')
        yield client


def tls_with(node, certificate):
    context = ssl.create_default_context(cafile=node.keys / 'node.pem')
    if certificate != ONLY_TLS:
        context.load_cert_chain(node.keys / f'{certificate}.pem', node.keys / f'{certificate}.key')
    return context


def connect(node, port, certificate=None, source='127.0.0.1'):
    plain = socket.create_connection((node.host, port), 60, (source, 0))
    if not certificate:
        return plain
    return tls_with(node, certificate).wrap_socket(plain, server_hostname=node.host)


class Client(RoleClient):
    def __init__(self, node, token=b'\0shop\0a', **how):
        self.socket = connect(node, node.native_port, **how)
        self.send(wire.frame(wire.STARTUP, wire.HELLO))
        assert self.answer()[0] == AUTHENTICATE
        self.request(AUTH_RESPONSE, struct.pack('>I', len(token)) + token)


def over_thrift(node, credentials, **how):
    service, t = thrift_client.generated()
    transport = TSocket.TSocket()
    transport.setHandle(connect(node, node.rpc_port, **how))
    client = service.Client(TBinaryProtocol(TTransport.TFramedTransport(transport)))
    client.login(t.AuthenticationRequest(credentials))
    return client


def tool(node, *args):
    done = nodetool(node, *args)
    assert done.returncode == 0, done
    return done.stdout


def restart_with(node, *changes):
    yaml = pathlib.Path(node.dir, 'conf', 'cassandra.yaml')
    text = yaml.read_text()
    for old, new in changes:
        text = text.replace(old, new)
    yaml.write_text(text)
    node.restart()


# ---- identities ----

def test_certificate_logs_in_as_its_role(node, admin):
    _, t = thrift_client.generated()
    admin.execute("ADD IDENTITY 'spiffe://example.org/shop' TO ROLE 'shop'")
    for token in b'', b'\0cassandra\0a':
        assert 'User shop has no' in Client(node, token, certificate='shop').refusal('SELECT * FROM system_auth.roles')
    with pytest.raises(t.InvalidRequestException, match='User shop has no'):
        over_thrift(node, {}, certificate='shop').system_drop_keyspace('ks')
    for certificate, message in (('stranger', "Certificate identity 'spiffe://example.org/stranger' not authorized"),
                                 ('nameless', 'Unable to extract Spiffe from the certificate')):
        with pytest.raises(Refused, match=message):
            Client(node, certificate=certificate)
    with pytest.raises((OSError, TypeError)):  # the handshake fails
        Client(node, certificate='forged')
    admin.execute('ALTER ROLE shop WITH LOGIN = false')
    with pytest.raises(Refused, match='shop is not permitted to log in'):
        Client(node, certificate='shop')


def test_identity_statements(node, admin):
    add = "ADD IDENTITY {} 'spiffe://example.org/shop' TO ROLE 'shop'"
    admin.execute(add.format(''))
    admin.execute(add.format('IF NOT EXISTS'))
    admin.execute("DROP IDENTITY IF EXISTS 'other'")
    for statement, message in ((add.format(''), 'spiffe://example.org/shop already exists'),
                               ("ADD IDENTITY 'a' TO ROLE 'nobody'", "Can not add identity for non-existent role 'nobody'"),
                               ("ADD IDENTITY '' TO ROLE 'shop'", 'Key may not be empty'),
                               ("DROP IDENTITY 'a'", "identity 'a' doesn't exist")):
        with pytest.raises(Refused, match=message):
            admin.execute(statement)
    for removal in "DROP IDENTITY 'spiffe://example.org/shop'", 'DROP ROLE shop':
        admin.execute(add.format('IF NOT EXISTS'))
        Client(node, certificate='shop').execute(QUERY)
        admin.execute(removal)
        with pytest.raises(Refused, match='not authorized'):
            Client(node, certificate='shop')


def test_dropping_an_identity_closes_only_its_connections(node, admin):
    admin.execute("ADD IDENTITY 'spiffe://example.org/shop' TO ROLE 'shop'")
    admin.execute("ADD IDENTITY 'spiffe://example.org/stranger' TO ROLE 'shop'")
    dropped, *kept = Client(node, certificate='stranger'), Client(node, certificate='shop'), Client(node)
    admin.execute("DROP IDENTITY 'spiffe://example.org/stranger'")
    assert dropped.closed()
    for client in kept:
        client.execute(QUERY)


def test_identities_of_superusers(node, admin):
    for statement in ('GRANT CREATE, DROP ON ALL ROLES TO shop', 'CREATE ROLE heir', 'GRANT cassandra TO heir',
                      "ADD IDENTITY 'a' TO ROLE 'heir'"):
        admin.execute(statement)
    shop = Client(node)
    assert 'Only superusers can bind identities' in shop.refusal("ADD IDENTITY 'b' TO ROLE 'heir'")
    assert 'Only superusers can remove identity bindings' in shop.refusal("DROP IDENTITY 'a'")
    admin.execute('DROP ROLE heir')


# ---- networks ----

def test_groups(node):
    tool(node, 'updatecidrgroup', 'wide', '10.9.9.9/8', '2001:db8::/32', '10.0.0.0/8')
    tool(node, 'updatecidrgroup', "it's narrow", '10.1.2.128/25', '::ffff:192.0.2.0/120')
    tool(node, 'updatecidrgroup', 'twin', '10.0.0.0/8', '2001:db8:8000::/33')
    assert tool(node, 'listcidrgroups', 'wide') == 'CIDRs: \n10.0.0.0/8\n2001:db8::/32\n'
    for address, groups in {'10.1.2.127': ['twin', 'wide'], '10.1.2.128': ["it's narrow"], '::ffff:10.1.2.200': ["it's narrow"],
                            '192.0.2.1': ["it's narrow"], '2001:db8:7fff::1': ['wide'], '2001:db8:8000::': ['twin'],
                            '11.0.0.0': [], 'a00::': []}.items():
        assert tool(node, 'getcidrgroupsofip', address).splitlines() == (groups and ['CIDR Groups: ', *groups]), address
    assert tool(node, 'dropcidrgroup', 'twin') == 'Deleted CIDR group twin\n'
    assert 'twin' not in tool(node, 'listcidrgroups')
    for *args, message in (*(('updatecidrgroup', 'g', text, 'not a valid CIDR')
                             for text in ('10.0.0.0', '10.0.0.0/33', '10.0.0.0/', '/8', '::/129', '::/8x', '::ffff:1.2.3.4/8')),
                           ('dropcidrgroup', 'twin', "doesn't exist"), ('getcidrgroupsofip', 'host', 'Invalid IP')):
        done = nodetool(node, *args)
        assert done.returncode and message in done.stdout + done.stderr, done


def test_rules_hold_at_login_and_on_open_connections(node, admin):
    _, t = thrift_client.generated()
    password = {'username': 'shop', 'password': 'a'}
    tool(node, 'updatecidrgroup', 'office', '127.0.1.0/24')
    tool(node, 'updatecidrgroup', 'lab', '127.0.1.64/26')
    admin.execute("ADD IDENTITY 'spiffe://example.org/shop' TO ROLE 'shop'")
    admin.execute('GRANT SELECT ON ALL MBEANS TO shop')
    before, thrift_before = Client(node), over_thrift(node, password)
    assert 'Only superusers' in before.refusal('ALTER ROLE shop WITH ACCESS FROM ALL CIDRS')
    with pytest.raises(Refused, match=r'Invalid CIDR group\(s\): \[nope\]. Available CIDR Groups are: \[.*lab, office'):
        admin.execute("ALTER ROLE shop WITH ACCESS FROM CIDRS {'office', 'nope'}")
    admin.execute("ALTER ROLE shop WITH ACCESS FROM CIDRS {'office'}")
    assert before.refusal(QUERY) == NO_ACCESS + '127.0.0.1'
    with pytest.raises(t.InvalidRequestException, match=NO_ACCESS):
        thrift_before.describe_keyspaces()
    with pytest.raises(t.AuthenticationException, match=NO_ACCESS):
        over_thrift(node, password)
    assert NO_ACCESS in ask(node, 'GET /api/v1/info', ('shop', 'a')).text
    for how in {}, {'source': '127.0.1.65'}, {'certificate': 'shop'}:
        with pytest.raises(Refused, match=NO_ACCESS):
            Client(node, **how)
    inside = Client(node, source='127.0.1.1')
    inside.execute(QUERY)
    figures = [line.rsplit(None, 1) for line in tool(node, 'cidrfilteringstats').splitlines() if 'Number of' in line]
    assert ['Number of CIDR accesses accepted from CIDR group - office', '1'] in figures
    assert ['Number of CIDR accesses rejected from CIDR group - lab', '1'] in figures
    tool(node, 'dropcidrgroup', 'office')
    assert inside.refusal(QUERY) == NO_ACCESS + '127.0.1.1'
    admin.execute('ALTER ROLE shop WITH ACCESS FROM ALL CIDRS')
    before.execute(QUERY)


def test_new_roles_and_superusers(node, admin):
    tool(node, 'updatecidrgroup', 'far', '192.0.2.0/28')
    admin.execute("CREATE ROLE remote WITH LOGIN = true AND PASSWORD = 'a' AND ACCESS FROM CIDRS {'far'}")
    with pytest.raises(Refused, match=NO_ACCESS):
        RoleClient(node, 'remote')
    admin.execute('GRANT cassandra TO remote')
    RoleClient(node, 'remote').execute(QUERY)
    admin.execute('DROP ROLE remote')
    assert b'remote' not in admin.execute('SELECT * FROM system_auth.cidr_permissions')


def test_other_settings(make_node, keys):
    node = make_node(config=CONFIG.format(authenticator=FALLBACK, keys=keys) + '    cidr_checks_for_superusers: true\n')
    node.keys = keys
    tool(node, 'updatecidrgroup', 'far', '192.0.2.0/28')
    admin = RoleClient(node, 'cassandra')
    admin.execute("ADD IDENTITY 'spiffe://example.org/shop' TO ROLE 'cassandra'")
    admin.execute("ALTER ROLE cassandra WITH ACCESS FROM CIDRS {'far'}")
    assert NO_ACCESS in admin.refusal(QUERY)
    restart_with(node, ('ENFORCE', 'MONITOR'), (FALLBACK, 'MutualTlsAuthenticator'))
    with pytest.raises(Refused, match='No certificate present on connection'):
        RoleClient(node, 'cassandra')
    Client(node, certificate='shop').execute('SELECT * FROM system_auth.roles')
    assert node.stop() == 0
    log = pathlib.Path(node.output).read_text()
    assert 'Role cassandra accessed from unauthorized IP 127.0.0.1, CIDR group []' in log
    assert 'has no effect in Ilion: cidr_authorizer.parameters.ip_cache_max_size' in log


# ---- common names ----

ADMIN_TLS = 'admin_login: always\nadmin_encryption_options:\n  enabled: true\n  certificate_logins: true\n'


def test_common_name_logs_in_as_its_role(tmp_path, make_node):
    subjects = {'shop': '/O=Example/CN=shöp', 'stranger': '/CN=cassandra', 'nameless': '/O=shöp', 'twice': '/CN=shöp/CN=shöp'}
    for name, subject in {**subjects, 'forged': subjects['shop']}.items():
        openssl('req', '-x509', '-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:prime256v1', '-nodes', '-utf8', '-subj', subject,
                '-addext', f"subjectAltName={NAMES['shop']}", '-keyout', tmp_path / f'{name}.key', '-out', tmp_path / f'{name}.pem')
    (tmp_path / 'clients.pem').write_text(''.join((tmp_path / f'{name}.pem').read_text() for name in subjects))
    make_certificate(tmp_path, 'node')
    node = make_node(config=CONFIG.format(authenticator=FALLBACK, keys=tmp_path).replace('Spiffe', 'CommonName') + ADMIN_TLS)
    node.keys = tmp_path
    with RoleClient(node, 'cassandra') as admin:
        admin.execute('CREATE ROLE shop WITH LOGIN = true')
        for identity in 'cn:shöp', 'spiffe://example.org/shop':
            admin.execute(f"ADD IDENTITY '{identity}' TO ROLE 'shop'")
    with Client(node, certificate='shop') as shop:
        assert 'User shop has no' in shop.refusal('SELECT * FROM system_auth.roles')
        assert 'cannot give itself one' in shop.refusal("ALTER ROLE shop WITH PASSWORD = 'a'")
    with pytest.raises(thrift_client.generated()[1].InvalidRequestException, match='User shop has no'):
        over_thrift(node, {}, certificate='shop').system_drop_keyspace('ks')
    for certificate, message in (('stranger', "Certificate identity 'cn:cassandra' not authorized"),
                                 ('nameless', 'exactly one common name'), ('twice', 'exactly one common name')):
        with pytest.raises(Refused, match=message):
            Client(node, certificate=certificate)
    with pytest.raises((OSError, TypeError)):  # the handshake fails
        Client(node, certificate='forged')

    def flush(certificate, *more):
        store = tmp_path / 'client.store'
        store.write_text(''.join((tmp_path / f'{certificate}.{kind}').read_text() for kind in ('pem', 'key')))
        return nodetool(node, '--ssl-ca', tmp_path / 'node.pem', '--ssl-cert', store, *more, 'flush')

    assert 'User shop has no' in flush('shop').stderr
    assert "'cn:cassandra' not authorized" in flush('stranger').stderr
    assert 'exactly one common name' in flush('twice').stderr
    assert flush('shop', '-u', 'cassandra', '-pw', 'a').returncode == 0
    assert 'incorrect' in flush('shop', '-u', 'shop', '-pw', '').stderr
    assert flush('forged', '-u', 'cassandra', '-pw', 'a').returncode != 0
    assert 'requires a role name' in nodetool(node, '--ssl-no-verify', 'flush').stderr
    for file in 'shop.pem', 'missing':
        assert 'a certificate and its key' in nodetool(node, '--ssl-cert', tmp_path / file, 'flush').stderr
    restart_with(node, ('certificate_logins: true', 'certificate_logins: false'))
    assert 'requires a role name' in flush('shop').stderr


def test_certificate_logins_need_their_authenticator(keys, make_node):
    config = ADMIN_TLS.replace('always', 'remote') + f'  keystore: {keys}/node.store\n'
    log = pathlib.Path(make_node(config=config).output).read_text()
    assert 'certificate_logins has no effect with AllowAllAuthenticator' in log
    with pytest.raises(RuntimeError, match='requires a MutualTls authenticator'):
        make_node(config=config + 'authenticator: PasswordAuthenticator\n')


# ---- certificates beside passwords ----

def config_with(keys, client_auth, plain='false', authenticator=FALLBACK):
    return CONFIG.format(authenticator=authenticator, keys=keys).replace('optional: true', f'optional: {plain}').replace(
        'require_client_auth: true', f'require_client_auth: {client_auth}')


def console(node, certificate, login=None):
    return ask(node, 'POST /api/v1/cql?statement=USE+system', login, tls=tls_with(node, certificate))


def test_optional_certificates_let_passwords_use_tls(keys, make_node):
    node = make_node(config=config_with(keys, 'optional') + ADMIN_TLS + ENABLED)
    node.keys, root = keys, ('cassandra', 'a')
    with Client(node, b'\0cassandra\0a', certificate=ONLY_TLS) as admin:
        admin.execute('CREATE ROLE shop WITH LOGIN = true')
        admin.execute('GRANT SELECT ON ALL MBEANS TO shop')
        admin.execute('GRANT SELECT ON system_views.settings TO shop')
        admin.execute("ADD IDENTITY 'spiffe://example.org/shop' TO ROLE 'shop'")
    assert over_thrift(node, {'username': 'cassandra', 'password': 'a'}, certificate=ONLY_TLS).describe_keyspaces()
    assert 'User shop has no' in Client(node, b'\0cassandra\0a', certificate='shop').refusal('SELECT * FROM system_auth.roles')
    eventually(lambda: ('native', 'shop', 'spiffe://example.org/shop') in audited_logins(node))
    with pytest.raises(Refused, match='incorrect'):
        Client(node, certificate=ONLY_TLS)
    for certificate in 'forged', None:
        with pytest.raises((OSError, TypeError)):  # the handshake fails
            Client(node, b'\0cassandra\0a', certificate=certificate)
    assert console(node, 'shop').status == console(node, ONLY_TLS, root).status == 200

    restart_with(node, ('require_client_auth: optional', 'require_client_auth: yes'))
    with pytest.raises((OSError, TypeError)):
        Client(node, b'\0cassandra\0a', certificate=ONLY_TLS)
    assert console(node, 'shop').status == 200
    for certificate in ONLY_TLS, 'stranger':
        assert 'has not logged in with one' in console(node, certificate, root).text
    shown = ask(node, 'POST /api/v1/cql?statement=SELECT+value+FROM+system_views.settings+WHERE+name%3D'
                      '%27client_encryption_options.require_client_auth%27', tls=tls_with(node, 'shop'))
    assert shown.status == 200 and '"true"' in shown.text, shown.text

    restart_with(node, ('optional: false', 'optional: true'))
    assert console(node, ONLY_TLS, root).status == 200
    restart_with(node, (FALLBACK, 'MutualTlsAuthenticator'))
    assert (console(node, 'shop').status, console(node, ONLY_TLS, root).status) == (200, 403)


def test_settings_that_optional_certificates_refuse(keys):
    only_certificates = config_with(keys, 'optional', authenticator='MutualTlsAuthenticator')
    assert 'require_client_auth to be true' in check_config(only_certificates, base='').stderr
    assert "'maybe' is not one of: false, true, optional" in check_config(config_with(keys, 'maybe'), base='').stderr


@pytest.mark.rings
@pytest.mark.parametrize('validator, identity', [('Spiffe', 'spiffe://example.org/shop'), ('CommonName', 'cn:shop')])
def test_a_certificate_is_not_refused_while_the_roles_cannot_be_read(keys, validator, identity):
    ring = Ring(2, SOON_SURE + config_with(keys, 'true', 'true').replace('Spiffe', validator))
    node, other = ring.nodes
    node.keys = keys
    try:
        ring.start()
        with eventually(lambda: logged_in(node)) as admin:
            replicate_roles(ring, admin)
            admin.execute('CREATE ROLE shop WITH LOGIN = true')
            admin.execute(f"ADD IDENTITY '{identity}' TO ROLE 'shop'")
        Client(node, certificate='shop').execute(QUERY)
        assert other.stop() == 0
        with pytest.raises((OSError, TypeError)):  # the connection closes without an answer
            Client(node, certificate='shop')
        eventually(lambda: 'Unable to perform authentication' in node.log())
    finally:
        ring.remove()


def logged_in(node):
    with contextlib.suppress(Refused, OSError, TypeError):  # the default role is not there yet
        return RoleClient(node, 'cassandra')
