"""Logins that a real slapd checks (docs/operate/external-logins.md)."""
import concurrent.futures
import contextlib
import pathlib
import select
import socket
import subprocess

import pytest
from cassandra.auth import PlainTextAuthProvider
from cassandra.policies import ConstantReconnectionPolicy

import driver
import wire
from admin_client import ROOT_LOGIN, ask, nodetool
from browser import log_in
from certificates import CQLSH, make_certificate
from external_logins import (ACCEPTED, REFUSED, UNDECIDED, audited_logins, await_log, bind, check_config, everywhere,
                             failing_services, libraries, logged_reason, over_cql, over_http, over_thrift, running, superuser,
                             yaml_map)
from logins import LOCAL, PERMISSIONS, Greeted, login, rows, whole_log
from preloading import preloaded
from role_client import CHEAP_HASH, Refused, RoleClient
from slapd import BASE, MANAGER_PASSWORD, PEOPLE, Slapd, password_of
from tokens import AUDIENCE, ISSUER, Key, publish
from waiting import eventually

pytest_plugins = ['browser']
SECRETS = ['secret-of-']


@pytest.fixture(scope='module')
def directory(tmp_path_factory):
    with Slapd(tmp_path_factory.mktemp('slapd')) as server:
        server.add('ann')
        yield server


@pytest.fixture(scope='module')
def node(directory):
    with running(directory.options(), SECRETS) as started:
        bind(started, 'ldap:ann', 'ann')
        with superuser(started) as admin:
            admin.execute('GRANT SELECT ON ALL MBEANS TO ann')
        yield started


@pytest.fixture
def person(node, directory):
    """Adds an entry and its role, and returns the credentials."""
    def add(name, **entry):
        directory.add(name, **entry)
        bind(node, f'ldap:{name}', name)
        return name, password_of(name)
    return add


@contextlib.contextmanager
def node_with(directory, environment=None, **options):
    with running(directory.options(**options), SECRETS, environment=environment) as started:
        bind(started, 'ldap:ann', 'ann')
        yield started


ANN = 'ann', password_of('ann')


# ---- who may log in ----

@pytest.mark.parametrize('password', [ANN[1], 'secret-of-bob', ANN[1].upper(), ANN[1] + ' ', ANN[1][:-1], '*'])
def test_the_node_agrees_with_ldapwhoami(node, directory, password):
    assert everywhere(node, 'ann', password) == (ACCEPTED if directory.who_am_i('ann', password) else REFUSED)


def test_unchanged_clients(node):
    with driver.connected(node, auth_provider=PlainTextAuthProvider(*ANN)) as session:
        assert session.execute(LOCAL).one()
    shown = subprocess.run([CQLSH, node.host, str(node.native_port), '-u', ANN[0], '-p', ANN[1], '-e', 'LIST ROLES'],
                           capture_output=True, text=True)
    assert 'ann' in shown.stdout, shown
    assert nodetool(node, '-u', ANN[0], '-pw', ANN[1], 'status').returncode == 0
    assert 'incorrect' in nodetool(node, '-u', ANN[0], '-pw', 'secret-of-bob', 'status').stderr
    assert 'User ann has no' in nodetool(node, '-u', ANN[0], '-pw', ANN[1], 'flush').stderr


def test_the_dashboard(node, browser):
    page = browser.open(node)
    page.getByRole('button', name='Log in').first().click()
    log_in(page, *ANN)
    page.getByRole('button', name='Log out').waitFor()


def test_the_authenticator_keeps_its_name(node):
    with wire.Connection(node, startup=False) as c:
        c.send(wire.frame(wire.STARTUP, wire.HELLO))
        assert c.answer()[2][2:] == b'org.apache.cassandra.auth.PasswordAuthenticator'


def test_the_client_becomes_the_bound_role(node, directory):
    directory.add('dora')
    bind(node, 'ldap:dora', 'analysts')
    with RoleClient(node, 'dora', password_of('dora')) as client, superuser(node) as admin:
        assert 'User analysts has no' in client.refusal('SELECT * FROM system_auth.roles')
        assert everywhere(node, 'analysts', password_of('dora')) == REFUSED
        admin.execute('GRANT SELECT ON ALL MBEANS TO analysts')
        assert everywhere(node, 'dora', password_of('dora')) == ACCEPTED
        eventually(lambda: audited_logins(node) >= {(port, 'analysts', 'ldap:dora') for port in ('native', 'thrift', 'http')})
        assert {identity for _, role, identity in audited_logins(node) if role == 'cassandra'} == {None}
        admin.execute('ALTER ROLE analysts WITH LOGIN = false')
        assert login(node, 'dora', password_of('dora'))[1] == 'analysts is not permitted to log in'
        admin.execute('ALTER ROLE analysts WITH LOGIN = true')
        admin.execute("DROP IDENTITY 'ldap:dora'")
        assert everywhere(node, 'dora', password_of('dora')) == REFUSED


def test_a_namesake_does_not_get_a_role_without_a_password(node, directory):
    directory.add('shop')
    bind(node, 'spiffe://example.org/shop', 'shop')
    assert everywhere(node, 'shop', password_of('shop')) == REFUSED
    assert 'uid=shop' not in directory.log()


@pytest.mark.parametrize('name, stored, outcome', [('usable', CHEAP_HASH, ACCEPTED), ('unusable', 'x', REFUSED),
                                                   ('empty', '', REFUSED)])
def test_a_stored_hash_decides_alone(node, directory, person, name, stored, outcome):
    credentials = person(name)
    with superuser(node) as admin:
        admin.execute(f"UPDATE system_auth.roles SET salted_hash = '{stored}' WHERE role = '{name}'")
        assert (everywhere(node, *credentials), everywhere(node, name, 'a')) == (REFUSED, outcome)
        assert f'uid={name}' not in directory.log()
        admin.execute(f"DELETE salted_hash FROM system_auth.roles WHERE role = '{name}'")
        assert (everywhere(node, *credentials), everywhere(node, name, 'a')) == (ACCEPTED, REFUSED)


def test_no_password_outlives_the_directory(node, directory, person):
    with RoleClient(node, *person('eve')) as eve:
        for change in ("ROLE eve WITH PASSWORD = 'a'", f"ROLE eve WITH HASHED PASSWORD = '{CHEAP_HASH}'",
                       "USER eve WITH PASSWORD 'a'"):
            assert 'cannot give itself one' in eve.refusal(f'ALTER {change}')
    directory.add('fay')
    bind(node, 'ldap:fay', 'shared', "LOGIN = true AND PASSWORD = 'a'")
    assert 'which has a stored password' in logged_reason(node, 'fay', password_of('fay'))
    with RoleClient(node, 'shared') as shared:
        shared.execute("ALTER ROLE shared WITH PASSWORD = 'b'")


@pytest.mark.parametrize('identity, role, warning', [
    ('ldap:hal', 'hal', None), ('cn:hal', 'local', None), ('spiffe://hal', 'local', None), ('jwt:issuer#hal', 'hal', None),
    ('ldap:ida', 'local', 'has a stored password'), ('jwt:issuer#ida', 'local', 'has a stored password'),
    ('LDAP:ida', 'hal', 'No login has'), ('CN=ida', 'hal', 'No login has'), ('jwt:ida', 'hal', 'No login has')])
def test_an_identity_that_cannot_log_in_gets_a_warning(node, identity, role, warning):
    with driver.cluster_of(node, auth_provider=PlainTextAuthProvider(*ROOT_LOGIN)) as cluster:
        admin = cluster.connect()
        admin.execute('CREATE ROLE IF NOT EXISTS hal WITH LOGIN = true')
        admin.execute(f"CREATE ROLE IF NOT EXISTS local WITH LOGIN = true AND HASHED PASSWORD = '{CHEAP_HASH}'")
        warnings = admin.execute(f"ADD IDENTITY '{identity}' TO ROLE {role}").response_future.warnings
    assert warning in warnings[0] if warning else not warnings


def test_an_empty_password_is_not_an_anonymous_bind(node, directory, person):
    name, password = person('gil')
    for wrong in '', password + '\0', '\0':
        assert over_thrift(node, name, wrong) == REFUSED
    assert over_http(node, name, '') == everywhere(node, name, 'x' * 2000) == REFUSED
    assert directory.binds(name) == 0
    assert directory.who_am_i(name, '') == 'anonymous'


def test_the_name_is_escaped(node, directory):
    for name in 'an*', 'ann)(uid=*', r'\61nn', '{0}':
        bind(node, f'ldap:{name}', 'odd')
        assert 'has no entry' in logged_reason(node, name, ANN[1])
    directory.add('hal', uid='h*(l)\\ö')
    bind(node, 'ldap:h*(l)\\ö', 'odd')
    assert everywhere(node, 'h*(l)\\ö', password_of('hal')) == ACCEPTED


def test_odd_names_are_refused(node):
    for name in b'\xff\xfe', b'x' * 7000, b'ann ':
        assert over_cql(node, name, ANN[1]) == REFUSED
    for name in '', 'ann\0':
        assert over_thrift(node, name, ANN[1]) == REFUSED


def test_the_search_must_find_one_entry(node, directory, person):
    assert 'has no entry' in logged_reason(node, *person('guest', kind='guest'))
    twin = person('twin')
    for other in 'second', 'third':
        directory.add(other, uid='twin')
        assert 'several entries' in logged_reason(node, twin[0], password_of(other))
    assert everywhere(node, *twin) == REFUSED


def test_referrals_are_not_followed(node, directory, person):
    with socket.create_server(('127.0.0.1', 0)) as other:
        directory.change(f'dn: ou=far,{PEOPLE}\nobjectClass: referral\nobjectClass: extensibleObject\nou: far\n'
                         f'ref: ldap://127.0.0.1:{other.getsockname()[1]}/ou=far,{PEOPLE}\n')
        try:
            assert everywhere(node, *person('near')) == ACCEPTED
        finally:
            directory.change(f'dn: ou=far,{PEOPLE}\nchangetype: delete\n')
        other.setblocking(False)
        with pytest.raises(BlockingIOError):
            other.accept()


def test_the_log_names_a_missing_identity(node):
    assert "identity 'ldap:Forgotten' is not bound" in logged_reason(node, 'Forgotten', ANN[1])


def test_a_token_never_goes_to_the_directory(directory, tmp_path):
    key = Key('a')
    publish(tmp_path / 'keys', key)
    directory.add('tom')
    with running(directory.options() + yaml_map('jwt_options', issuer=ISSUER, audience=AUDIENCE, keys_file=tmp_path / 'keys'),
                 SECRETS) as node:
        for identity in 'ldap:tom', f'jwt:{ISSUER}#shop':
            bind(node, identity, 'tom')
        assert everywhere(node, 'tom', key.token()) == ACCEPTED
        for token in key.token(exp=1), key.token(sub='other'), key.token(iss='other'), key.token()[:70]:
            assert over_cql(node, 'tom', token) == REFUSED
        assert directory.binds('tom') == 0
        assert everywhere(node, 'tom', password_of('tom')) == ACCEPTED
        directory.set('tom', userPassword='three.short.words')
        assert over_cql(node, 'tom', 'three.short.words') == ACCEPTED
        assert "identity 'ldap:forgotten' is not bound" in logged_reason(node, 'forgotten', ANN[1])


# ---- letter case ----

def role_of(node, name, password):
    with RoleClient(node, name, password) as client:
        return client.refusal('SELECT * FROM system_auth.roles').partition('User ')[2].split()[0]


def store_identity(node, identity, role):
    """Stores a second spelling, as 0.8.0 or a migration may have."""
    with superuser(node) as admin:
        admin.execute(f'CREATE ROLE IF NOT EXISTS {role} WITH LOGIN = true')
        admin.execute(f"INSERT INTO system_auth.identity_to_role (identity, role) VALUES ('{identity}', '{role}')")


def test_a_name_matches_in_any_letter_case(node, directory):
    directory.add('zoe', uid='zoë')
    bind(node, 'ldap:Zoë', 'zoe')
    password = password_of('zoe')
    assert {everywhere(node, name, password) for name in ('Zoë', 'zoë', 'ZOË')} == {ACCEPTED}
    assert directory.binds('zoe') == 1
    eventually(lambda: {identity for _, role, identity in audited_logins(node) if role == 'zoe'} == {'ldap:Zoë'})
    with superuser(node) as admin:
        with pytest.raises(Refused, match='ldap:Zoë already exists'):
            admin.execute("ADD IDENTITY 'ldap:zoë' TO ROLE ann")
        admin.execute("ADD IDENTITY IF NOT EXISTS 'ldap:zoë' TO ROLE ann")
        assert role_of(node, 'zoë', password) == 'zoe'
        for identity in 'cn:zoe', 'cn:Zoe':
            admin.execute(f"ADD IDENTITY '{identity}' TO ROLE zoe")
        store_identity(node, 'ldap:ZOË', 'zoe')
        admin.execute("DROP IDENTITY IF EXISTS 'ldap:zoë'")
    assert {over_cql(node, name, password) for name in ('Zoë', 'ZOË')} == {REFUSED}


def test_spellings_with_different_roles_keep_them(node, person):
    password = person('uma')[1]
    store_identity(node, 'ldap:UMA', 'payroll')
    assert [role_of(node, name, password) for name in ('uma', 'UMA')] == ['uma', 'payroll']
    assert 'are bound to different roles' in logged_reason(node, 'Uma', password)
    with driver.connected(node, auth_provider=PlainTextAuthProvider(*ROOT_LOGIN)) as admin:
        warning, = admin.execute("DROP IDENTITY 'ldap:UMA'").response_future.warnings
    assert "can still log in, because 'ldap:uma' is bound to uma" in warning
    assert role_of(node, 'UMA', password) == 'uma'


def test_another_spelling_does_not_bypass_a_stored_password(node, directory):
    directory.add('vic')
    bind(node, 'ldap:vic', 'visitors')
    with superuser(node) as admin:
        admin.execute(f"CREATE ROLE vic WITH LOGIN = true AND HASHED PASSWORD = '{CHEAP_HASH}'")
    assert {over_cql(node, name, password_of('vic')) for name in ('vic', 'Vic')} == {REFUSED}
    assert directory.binds('vic') == 0


def test_a_directory_that_tells_spellings_apart(directory):
    directory.add('upper', uid='WES')
    directory.add('lower', uid='wes')
    with node_with(directory, user_search_filter='(uid:caseExactMatch:={0})') as node:
        bind(node, 'ldap:wes', 'wes')
        assert [over_cql(node, 'WES', password_of(entry)) for entry in ('upper', 'lower')] == [REFUSED, ACCEPTED]


# ---- refusals ----

@pytest.fixture(scope='module')
def strict(tmp_path_factory):
    """A directory with a password policy, whose entries can also prescribe the answer to their bind."""
    with Slapd(tmp_path_factory.mktemp('slapd'), f'''\
moduleload ppolicy
moduleload retcode
overlay ppolicy
ppolicy_default "cn=policy,{BASE}"
ppolicy_use_lockout
overlay retcode
retcode-parent "ou=none,{BASE}"
retcode-indir on
''') as server:
        server.change(f'dn: cn=policy,{BASE}\nobjectClass: device\nobjectClass: pwdPolicy\npwdAttribute: userPassword\n'
                      'pwdLockout: TRUE\npwdMaxFailure: 1\n')
        yield server


def add_refused(directory, name, **answer):
    directory.add(name)
    directory.set(name, objectClass='inetOrgPerson\nerrAuxObject', errCode=49, errOp='bind', **answer)


def test_the_log_says_why_an_account_is_refused(strict):
    strict.add('ann')
    add_refused(strict, 'bob', errText='80090308: LdapErr: secret-of-bob, AcceptSecurityContext error, data 533, v4563')
    with node_with(strict) as node:
        bind(node, 'ldap:bob', 'bob')
        assert 'Account disabled' in logged_reason(node, 'bob', 'a')
        assert 'Invalid credentials' in logged_reason(node, 'ann', 'a')
        assert 'Account locked' in logged_reason(node, *ANN)


def test_a_delayed_refusal_causes_one_bind(strict):
    add_refused(strict, 'sam', errSleepTime=1)
    with node_with(strict, server_host='127.0.0.1, 127.0.0.1', timeout='700ms') as node:
        bind(node, 'ldap:sam', 'sam')
        eventually(lambda: over_cql(node, 'sam', 'a') == REFUSED)
        assert everywhere(node, 'sam', 'a') == REFUSED and strict.binds('sam') == 1


# ---- remembered verdicts ----

def test_polling_and_retries_bind_once(node, directory, person):
    name, password = person('ivy')
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        for given, outcome in (password, ACCEPTED), ('secret-of-old', REFUSED):
            assert set(pool.map(lambda _: everywhere(node, name, given), range(16))) == {outcome}
    assert directory.binds(name) == 2
    directory.remove(name)
    assert everywhere(node, name, password) == ACCEPTED
    assert nodetool(node, '-u', 'cassandra', '-pw', 'cassandra', 'invalidatecredentialscache').returncode == 0
    assert everywhere(node, name, password) == REFUSED


def test_logins_do_not_prolong_a_verdict(directory):
    directory.add('joe')
    with node_with(directory, credentials_validity_in_ms=300) as node:
        bind(node, 'ldap:joe', 'joe')
        with RoleClient(node, 'joe', password_of('joe')) as joe:
            directory.remove('joe')
            eventually(lambda: over_cql(node, 'joe', password_of('joe')) == REFUSED)
            assert rows(joe, LOCAL)
        directory.add('joe')
        eventually(lambda: over_cql(node, 'joe', password_of('joe')) == ACCEPTED)


# ---- TLS ----

def test_start_tls_and_an_anonymous_search(directory):
    with node_with(directory, use_ssl=None, use_tls='true', server_port=directory.plain_port, search_dn=None,
                   search_password=None) as node:
        before = len(directory.log())
        assert everywhere(node, *ANN) == ACCEPTED
        assert directory.log().index('TLS established', before) < directory.log().index('SRCH', before)


@pytest.mark.parametrize('fault', ['issuer', 'host', 'start_tls', 'file'])
def test_no_password_goes_to_an_unverified_server(directory, tmp_path, fault):
    make_certificate(tmp_path, 'other')
    options = {'issuer': {'truststore_path': tmp_path / 'other.pem'}, 'host': {'server_host': '127.0.0.2'},
               'start_tls': {'truststore_path': tmp_path / 'other.pem', 'use_ssl': None, 'use_tls': 'true',
                             'server_port': directory.plain_port},
               'file': {'truststore_path': tmp_path / 'missing.pem'}}[fault]
    lax = {'LDAPTLS_REQCERT': 'never', 'LDAPTLS_CACERT': str(directory.path / 'server.pem'),
           'LDAPTLS_CACERTDIR': str(directory.path)}
    with node_with(directory, lax, **options) as node:
        binds = directory.log().count(' BIND ')
        assert 'truststore_path' in logged_reason(node, *ANN, UNDECIDED)
        assert directory.log().count(' BIND ') == binds


def test_no_password_goes_over_an_old_version_of_tls(tmp_path):
    with Slapd(tmp_path, 'TLSCipherSuite NORMAL:-VERS-ALL:+VERS-TLS1.1\n') as old, node_with(old) as node:
        binds = old.log().count(' BIND ')
        assert 'enable TLS 1.2' in logged_reason(node, *ANN, UNDECIDED)
        assert old.log().count(' BIND ') == binds


# ---- outages ----

def test_a_stopped_directory(node, directory, person):
    known, new = person('kim'), person('lee')
    with RoleClient(node, *known) as kim, directory.stopped():
        assert everywhere(node, *new) == UNDECIDED
        assert everywhere(node, *known) == everywhere(node, *ROOT_LOGIN) == ACCEPTED
        assert everywhere(node, 'nobody', 'a') == REFUSED
        assert rows(kim, LOCAL)
        assert ask(node, 'GET /api/v1/session', new).json == {'error': 'The identity service is unavailable; retry later'}
        assert 'identity service is unavailable' in nodetool(node, '-u', new[0], '-pw', new[1], 'status').stderr
    assert everywhere(node, *new) == ACCEPTED
    await_log(node, 'checks passwords again')
    assert whole_log(node).count('cannot check passwords: cannot connect') == 1


def test_a_frozen_directory_delays_no_stored_password(node, directory, person):
    people = [person(f'waiting{i}') for i in range(12)]
    with contextlib.ExitStack() as stack:
        with directory.frozen():
            waiting = [stack.enter_context(Greeted(node)).offer(*credentials) for credentials in people * 3]
            with superuser(node) as admin:
                admin.execute("CREATE ROLE fresh WITH LOGIN = true AND PASSWORD = 'b'")
            assert (everywhere(node, 'fresh', 'b'), everywhere(node, 'fresh', 'c')) == (ACCEPTED, REFUSED)
            assert not any(c.is_answered() for c in waiting)
        assert [c.outcome() for c in waiting] == [None] * len(waiting)


def test_guesses_for_one_name_leave_room_for_others(node, directory, person):
    target, other = person('target'), person('other')
    with contextlib.ExitStack() as stack:
        with directory.frozen():
            guesses = [stack.enter_context(Greeted(node)).offer(target[0], f'secret-of-{i}') for i in range(12)]
            eventually(lambda: len(select.select([c.socket for c in guesses], [], [], 0)[0]) == 8)
            waiting = stack.enter_context(Greeted(node)).offer(*other)
        assert waiting.outcome() is None
        assert sum(c.answer() is not None for c in guesses) == directory.binds(target[0]) == 4


def test_a_frozen_directory_delays_no_start_or_stop(directory):
    with directory.frozen(), contextlib.ExitStack() as stack, node_with(directory) as node:
        stack.enter_context(Greeted(node)).offer(*ANN)
        threads = pathlib.Path(f'/proc/{node.process.pid}/task')
        eventually(lambda: 'ilion-identity\n' in (name.read_text() for name in threads.glob('*/comm')))
        assert node.stop() == 0 and 'did not close in time' not in whole_log(node)


def test_a_frozen_directory_times_out(directory):
    with directory.frozen(), node_with(directory, timeout='100ms') as node:
        assert everywhere(node, *ANN) == UNDECIDED
        await_log(node, 'no answer within 100 ms')


def test_the_next_server_is_tried(directory):
    with node_with(directory, server_host='127.0.0.3, 127.0.0.2, 127.0.0.1', credentials_validity='0s') as node:
        assert everywhere(node, *ANN) == ACCEPTED
        assert whole_log(node).count('cannot check passwords') == 2
        names, (reason,) = failing_services(node)
        assert names == [f'ldaps://127.0.0.{i}:{directory.port}' for i in (3, 2)] and reason['level'] == 'warning'


def test_a_name_lookup_that_hangs_ends_at_the_timeout(directory, tmp_path):
    gate = tmp_path / 'gate'
    environment = preloaded('held_lookups.c', tmp_path) | {'HOLD_LOOKUPS': str(gate)}
    with node_with(directory, environment, server_host='held.invalid, 127.0.0.1', timeout='500ms') as node:
        gate.touch()
        try:
            eventually(lambda: over_cql(node, *ANN) == ACCEPTED)
            assert f'held.invalid:{directory.port} cannot check passwords: no answer within 500 ms' in whole_log(node)
        finally:
            gate.unlink()


def test_a_refused_search_dn_is_not_tried_for_each_login(directory):
    """Several logins arrive at once, as after a restart."""
    directory.add('service')
    names = [f'crowd{i}' for i in range(6)]
    with node_with(directory, search_dn=f'cn=service,{PEOPLE}', search_password='secret-of-tomorrow',
                   server_host='127.0.0.1, 127.0.0.1') as node, contextlib.ExitStack() as stack:
        for name in names:
            bind(node, f'ldap:{name}', name)
        with directory.frozen():
            waiting = [stack.enter_context(Greeted(node)).offer(name, 'a') for name in names]
            assert everywhere(node, *ROOT_LOGIN) == ACCEPTED
        assert [c.answer() for c in waiting] == [None] * len(names)
        assert everywhere(node, *ANN) == UNDECIDED
        assert directory.binds('service') == 2
        reason, = failing_services(node)[1]
        assert reason['level'] == 'critical' and 'search_dn failed: Invalid credentials' in reason['evidence']
        assert 'secret-of-' not in str(reason)
        directory.set('service', userPassword='secret-of-tomorrow')
        assert nodetool(node, '-u', 'cassandra', '-pw', 'cassandra', 'invalidatecredentialscache').returncode == 0
        assert everywhere(node, *ANN) == ACCEPTED


def test_an_outage_is_reported_until_it_ends(node, directory, person):
    credentials, others = person('max'), [person(f'back{i}') for i in range(4)]
    assert everywhere(node, *person('may')) == ACCEPTED and failing_services(node) == ([], [])
    with directory.stopped():
        assert over_cql(node, *credentials) == UNDECIDED
        assert failing_services(node)[0] == [f'ldaps://127.0.0.1:{directory.port}']
        shown = nodetool(node, '-u', 'cassandra', '-pw', 'cassandra', 'diagnose').stdout
        assert 'CRITICAL (directory_failing)' in shown and 'cannot connect' in shown
    eventually(lambda: failing_services(node) == ([], []))  # without a login by the directory
    with contextlib.ExitStack() as stack:
        with directory.frozen():  # so that the logins overlap
            waiting = [stack.enter_context(Greeted(node)).offer(*other) for other in others]
            assert everywhere(node, *ROOT_LOGIN) == ACCEPTED
        assert [c.outcome() for c in waiting] == [None] * len(waiting)


@pytest.mark.parametrize('options, reason', [({'search_password': 'secret-of-nobody'}, 'search_dn failed: Invalid credentials'),
                                             ({'user_search_base': f'ou=none,{PEOPLE}'}, 'No such object')])
def test_a_wrong_setting_is_an_outage(directory, options, reason):
    with node_with(directory, **options) as node:
        assert reason in logged_reason(node, *ANN, UNDECIDED)


def test_the_python_driver_reconnects_after_an_outage(directory):
    with node_with(directory) as node, driver.connected(node, auth_provider=PlainTextAuthProvider(*ANN),
                                                        reconnection_policy=ConstantReconnectionPolicy(0.1, None)) as session:
        session.cluster.connect_timeout = 1  # the driver waits this long after a closed connection
        host, = session.cluster.metadata.all_hosts()
        with directory.stopped():
            node.stop()
            with contextlib.suppress(Exception):
                session.execute(LOCAL)
            eventually(lambda: not host.is_up)
            node.start()
            await_log(node, 'cannot check passwords')
        eventually(lambda: host.is_up)


# ---- configuration ----

@pytest.mark.parametrize('text', [
    'uid={0}', '(&(uid={0})(!(|(sn~=a)(sn>=b))))', '(& (uid={0}) ( sn=a b*) )', '(uid={0}) ', ' (uid={0})',
    r'(&(uid={0})(sn=\28\)é)(cn;x=*))',
    '(&(uid={0})(memberOf:1.2.840.113556.1.4.1941:=cn=db,dc=org)(:dn:2.5.13.5:=a)(|))', '(uid={0}', '(&(uid={0})(sn=a)',
    'uid={0})', '(uid={0}))', '&(uid={0})(sn=a)', '(&(uid={0})sn=a)', '(&(uid={0})(sn))', '(={0})', '(uid={0}(a))', r'(uid=a\,{0})',
    '(uid={0}\\', '(!(uid={0})(sn=a))', '((uid={0}))'])
def test_a_filter_is_checked_as_ldapsearch_does(directory, text):
    searched = directory.run('ldapsearch', '', '', '-b', PEOPLE, text.replace('{0}', 'ann'))
    checked = check_config(directory.options(user_search_filter=text))
    assert (checked.returncode, 'is not a search filter' in checked.stderr) == ((1, True) if searched.returncode else (0, False))


def test_the_check_of_the_configuration_reads_the_truststore(directory, tmp_path):
    assert check_config(directory.options()).stderr == ''
    checked = check_config(directory.options(truststore_path=tmp_path / 'missing'))
    assert checked.returncode == 0 and 'until ldap_options.truststore_path is fixed' in checked.stderr


@pytest.mark.parametrize('encoding, end', [('utf-8', ''), ('utf-8-sig', '\r\n \t\r\n')])
def test_the_search_password_comes_from_a_file(directory, tmp_path, encoding, end):
    path = tmp_path / 'password'
    path.write_bytes((MANAGER_PASSWORD + end).encode(encoding))
    with node_with(directory, search_password=None, search_password_file=str(path)) as node:
        assert everywhere(node, *ANN) == ACCEPTED


def test_a_new_search_password_needs_no_restart(directory, tmp_path):
    directory.add('rotated')
    path = tmp_path / 'password'
    path.write_text(password_of('rotated'))
    with node_with(directory, search_dn=f'cn=rotated,{PEOPLE}', search_password=None, search_password_file=path,
                   credentials_validity='0s') as node:
        path.write_text('')
        assert everywhere(node, *ANN) == ACCEPTED
        assert whole_log(node).count('the old password stays in use') == 1
        directory.set('rotated', userPassword='secret-of-today')
        assert over_cql(node, *ANN) == UNDECIDED
        path.write_text('secret-of-today\n')
        assert over_cql(node, *ANN) == ACCEPTED


def test_the_search_password_is_hidden(node):
    with superuser(node) as admin:
        settings = dict(rows(admin, 'SELECT name, value FROM system_views.settings'))
    assert settings[b'ldap_options.user_search_base'] == PEOPLE.encode() and b'secret-of-' not in b' '.join(settings.values())


@pytest.mark.parametrize('use_ssl, use_tls, port', [('true', 'false', b'636'), ('false', 'true', b'389')])
def test_the_default_port(directory, use_ssl, use_tls, port):
    with node_with(directory, server_port=None, use_ssl=use_ssl, use_tls=use_tls) as node, superuser(node) as admin:
        assert rows(admin, "SELECT value FROM system_views.settings WHERE name = 'ldap_options.server_port'") == [(port,)]


def test_a_node_without_these_keys_loads_no_library(node, make_node):
    plain = make_node(config=PERMISSIONS)
    assert over_cql(plain, 'ann', 'a') == REFUSED
    for library in 'libldap', 'libgnutls':
        assert library not in libraries(plain)
    assert 'libldap' in libraries(node)


def test_the_expiry_of_the_truststore_is_monitored(node):
    assert 'ilion_certificate_expiry_time_seconds{use="ldap",kind="trusted"' in ask(node, 'GET /metrics', login=ROOT_LOGIN).text


def test_without_an_authenticator_the_keys_only_warn(make_node):
    node = make_node(config='ldap_options:\n  server_host: 127.0.0.1\njwt_options:\n  issuer: x\n')
    for name in 'ldap_options', 'jwt_options':
        assert f'{name} has no effect with AllowAllAuthenticator' in whole_log(node)
    assert 'libldap' not in libraries(node) and 'libcrypto' not in libraries(node)


@pytest.mark.parametrize('options, message', [
    ({'server_host': None}, 'server_host is not set'), ({'server_host': 'ldaps://127.0.0.1'}, 'without a scheme'),
    ({'server_host': '127.0.0.1:636'}, 'without a scheme'), ({'use_ssl': None}, 'either use_ssl'),
    ({'use_tls': 'true'}, 'either use_ssl'),
    ({'truststore_path': None}, 'truststore_path is not set'), ({'truststore_type': 'jks'}, 'a PEM file'),
    ({'truststore_password': 'secret-of-store'}, 'a PEM file'), ({'user_search_base': None}, 'user_search_base is not set'),
    ({'user_search_filter': '(uid=%s)'}, 'must contain {0}'), ({'search_password': ''}, 'both search_dn and search_password'),
    ({'search_password_file': '/dev/null'}, 'together with search_password'),
    ({'search_password': None, 'search_password_file': '/dev/null'}, 'must have one line'),
    ({'search_password': None, 'search_password_file': '/absent'}, '/absent: no such file'),
    ({'credentials_validity': '2m'}, 'credentials_validity'), ({'group_search_type': 'memberof_search'}, 'group_search_type')])
def test_wrong_options_stop_the_start(directory, make_node, options, message):
    with pytest.raises(RuntimeError) as refused:
        make_node(config=PERMISSIONS + directory.options(**options))
    assert message in str(refused.value) and 'secret-of-' not in str(refused.value)
