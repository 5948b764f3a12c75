"""Logins on one node: passwords, role names, dropped roles, floods, and the rules of role statements."""
import contextlib
import subprocess
import time

import pytest

from conftest import TOOLS, Node, require_program
from logins import BAD_CREDENTIALS, INVALID, LOGINS, OVERLOADED, PERMISSIONS, Greeted, login, refused, rows, thrift_login, whole_log
from role_client import RoleClient

DEFAULT_WARNING = 'still has the default password'


def slow_hash(cost):
    """A well-formed hash that no password matches."""
    return f'$2a${cost:02}$' + 'a' * 53


@contextlib.contextmanager
def running(config):
    node = Node(require_program(), config=config)
    try:
        yield node.start()
        assert node.stop() == 0, node.log()
    finally:
        node.remove()


@pytest.fixture(scope='module')
def server():
    with running(PERMISSIONS + 'native_transport_max_auth_threads: 1\nauth_max_pending_hashes: 40\n'
                 'credentials_cache_max_entries: 3\n') as node:
        yield node


@pytest.fixture
def admin(server):
    with RoleClient(server, 'cassandra', 'cassandra') as client:
        yield client


def create(admin, name, password='a'):
    admin.execute(f"CREATE ROLE '{name}' WITH LOGIN = true AND PASSWORD = '{password}'")


# ---- passwords and names ----

@pytest.mark.parametrize('length', [72, 73, 511, 512, 100000])
def test_bcrypt_uses_72_bytes(server, admin, length):
    name = f'long{length}'
    create(admin, name, 'x' * length)
    admin.execute(f"ALTER ROLE {name} WITH PASSWORD = '{'é' * length}'")
    assert [login(server, name, 'é' * n) is None for n in (35, 36, 600)] == [False, True, True]


def test_cqlsh_logs_in_over_thrift(server, tmp_path):
    def cqlsh(password):
        return subprocess.run([TOOLS / 'cqlsh', '--thrift', server.host, str(server.rpc_port), '-u', 'cassandra', '-p', password,
                               '-e', 'SELECT key FROM system.local'], capture_output=True, text=True, env={'HOME': tmp_path})

    assert 'local' in cqlsh('cassandra').stdout
    assert 'are incorrect' in cqlsh('wrong').stderr


def test_zero_bytes_and_empty_passwords(server, admin):
    create(admin, 'zero')
    assert refused(admin, "ALTER ROLE zero WITH PASSWORD = 'a\0b'")[0] == INVALID
    assert login(server, 'zero', 'a') is None
    assert login(server, 'zero', 'a\0b')[0] == BAD_CREDENTIALS
    for name, password in ('zero', 'a\0b'), ('zero\0b', 'a'), ('zero', ''), ('', 'a'):
        assert 'are incorrect' in thrift_login(server, name, password)
    create(admin, 'empty', '')
    assert login(server, 'empty', '') == (BAD_CREDENTIALS, 'Password must not be null')


@pytest.mark.parametrize('name', ['', 'cassandra\0x', 'n' * 65536], ids=['empty', 'zero', 'long'])
def test_impossible_role_names(admin, name):
    for text in ("CREATE ROLE '{}'", "ALTER ROLE '{}' WITH LOGIN = false", "DROP ROLE IF EXISTS '{}'",
                 "GRANT '{}' TO cassandra", "REVOKE cassandra FROM '{}'", "LIST ROLES OF '{}'"):
        assert refused(admin, text.format(name))[0] == INVALID, text


def test_the_longest_role_name(admin):
    assert refused(admin, f"CREATE ROLE '{'n' * 65530}'")[0] == INVALID
    admin.execute(f"CREATE ROLE '{'n' * 60000}'")
    admin.execute(f"DROP ROLE '{'n' * 60000}'")


def test_user_statements_keep_the_case(server, admin):
    admin.execute("CREATE USER MixedCase WITH PASSWORD 'a'")
    admin.execute("ALTER USER MixedCase WITH PASSWORD 'b'")
    assert login(server, 'MixedCase', 'b') is None and login(server, 'mixedcase', 'b')
    assert refused(admin, 'DROP ROLE MixedCase') == (INVALID, "mixedcase doesn't exist")
    admin.execute('DROP USER MixedCase')


@pytest.mark.parametrize('text', [
    slow_hash(31), slow_hash(15), slow_hash(99), slow_hash(3), slow_hash(10).replace('2a', '2z'),
    slow_hash(10)[:-1], slow_hash(10)[:-1] + '!', '$2a$1x$' + 'a' * 53, '$1$salt$qJH7.N4xYta3aEG/dfqo/0', ''])
def test_unusable_hashes(server, admin, text):
    admin.execute('CREATE ROLE IF NOT EXISTS hashed WITH LOGIN = true')
    code, why = refused(admin, f"ALTER ROLE hashed WITH HASHED PASSWORD = '{text}'")
    assert code == INVALID and 'Invalid hashed password' in why
    admin.execute(f"UPDATE system_auth.roles SET salted_hash = '{text}' WHERE role = 'hashed'")
    assert login(server, 'hashed', 'password') == (
        BAD_CREDENTIALS, 'Provided username hashed and/or password are incorrect')
    assert 'auth_max_bcrypt_cost' in whole_log(server)


def test_a_hash_can_be_copied(server, admin):
    create(admin, 'original', 'secret')
    (text,), = rows(admin, "SELECT salted_hash FROM system_auth.roles WHERE role = 'original'")
    for kind in 'aby':
        admin.execute(f"CREATE ROLE copy{kind} WITH LOGIN = true AND HASHED PASSWORD = '$2{kind}{text[3:].decode()}'")
        assert login(server, f'copy{kind}', 'secret') is None


def test_failed_logins_are_logged(server):
    name = b'eve\n\x1b[2J\xff' + 'é'.encode() * 500
    for _ in range(5):
        assert login(server, name, 'hunter2')[0] == BAD_CREDENTIALS
    lines = [line for line in whole_log(server).splitlines() if "Failed login as 'eve" in line]
    assert 1 <= len(lines) <= 2 and len(lines[0]) < 600
    assert "'eve\\n\\x1b[2J\\xff" in lines[0] and 'from 127.0.0.1:' in lines[0]
    assert 'hunter2' not in whole_log(server)


# ---- dropped roles ----

def test_a_new_role_gives_an_old_connection_nothing(server, admin):
    create(admin, 'reused')
    with RoleClient(server, 'reused', 'a') as old:
        admin.execute('DROP ROLE reused')
        admin.execute("CREATE ROLE reused WITH LOGIN = true AND SUPERUSER = true AND PASSWORD = 'a'")
        with RoleClient(server, 'reused', 'a') as new:
            assert not new.refusal('SELECT * FROM system_auth.roles')
            for text in ('SELECT * FROM system_auth.roles', "ALTER ROLE reused WITH PASSWORD = 'mine'",
                         'LIST ALL PERMISSIONS OF reused', 'CREATE ROLE accomplice'):
                assert old.is_shut_out(text), text


def test_altering_a_role_keeps_its_connections(server, admin):
    create(admin, 'kept')
    admin.execute('GRANT SELECT ON system_auth.roles TO kept')
    with RoleClient(server, 'kept', 'a') as client:
        client.execute("ALTER ROLE kept WITH PASSWORD = 'b'")
        assert login(server, 'kept', 'a') and login(server, 'kept', 'b') is None
        for i in range(5):  # more than the cache holds
            create(admin, f'passing{i}')
            assert login(server, f'passing{i}', 'a') is None
        admin.execute('ALTER ROLE kept WITH LOGIN = true AND SUPERUSER = false')
        assert not client.refusal('SELECT * FROM system_auth.roles')
    admin.execute('ALTER ROLE kept WITH LOGIN = false')
    assert login(server, 'kept', 'b') == (BAD_CREDENTIALS, 'kept is not permitted to log in')


# ---- role statements; the answers are those of Cassandra 4.1 ----

PRIVILEGE = 'does not have sufficient privileges'
RULES = [  # for a role without permissions, and for one with ALL on ALL ROLES
    ('CREATE ROLE made WITH SUPERUSER = true', PRIVILEGE, 'Only superusers can create'),
    ('CREATE ROLE made WITH SUPERUSER = false', PRIVILEGE, ''),
    ('ALTER ROLE made WITH SUPERUSER = false', 'Only superusers are allowed', 'Only superusers are allowed'),
    ("ALTER ROLE chief WITH PASSWORD = 'b'", PRIVILEGE, ''),
    ("ALTER ROLE {} WITH PASSWORD = 'a'", '', ''),
    ('ALTER ROLE {} WITH LOGIN = true', 'allowed to alter LOGIN', 'allowed to alter LOGIN'),
    ("ALTER ROLE {} WITH OPTIONS = {{'a': 'b'}}", 'allowed to alter OPTIONS', 'allowed to alter OPTIONS'),
    ('ALTER ROLE {} WITH SUPERUSER = false', 'your own superuser status', 'your own superuser status'),
    ('ALTER ROLE {} WITH ACCESS TO ALL DATACENTERS', 'access to datacenters', 'access to datacenters'),
    ('DROP ROLE chief', PRIVILEGE, 'Only superusers can drop'),
    ('DROP ROLE heir', PRIVILEGE, 'Only superusers can drop'),
    ('DROP ROLE IF EXISTS missing', PRIVILEGE, ''),
    ('GRANT chief TO made', PRIVILEGE, ''),
    ('REVOKE chief FROM made', PRIVILEGE, ''),
    ('LIST ROLES OF chief', 'not authorized to view', ''),
]


def test_the_rules_of_role_statements(server, admin):
    for name in 'plain', 'manager', 'heir':
        create(admin, name)
    for text in 'CREATE ROLE chief WITH SUPERUSER = true', 'GRANT chief TO heir', 'GRANT ALL ON ALL ROLES TO manager':
        admin.execute(text)
    for i, name in enumerate(('plain', 'manager')):
        with RoleClient(server, name, 'a') as client:
            for text, *expected in RULES:
                answer = client.refusal(text.format(name))
                assert expected[i] in answer and bool(answer) == bool(expected[i]), (name, text, answer)
    assert (b'heir', b'\1', b'ALL') in rows(admin, 'LIST USERS')
    assert [row[:2] for row in rows(admin, 'LIST ROLES OF heir')] == [(b'chief', b'\1'), (b'heir', b'\0')]


# ---- floods: each wrong password for `slow` costs about 250 ms, and one is checked at a time ----

@pytest.fixture
def flood(server, admin):
    admin.execute(f"CREATE ROLE IF NOT EXISTS slow WITH LOGIN = true AND HASHED PASSWORD = '{slow_hash(12)}'")
    with contextlib.ExitStack() as stack:
        def attempts(n, source='127.0.0.1'):
            connections = [stack.enter_context(Greeted(server, source)) for _ in range(n)]
            return [c.offer('slow', 'wrong') for c in connections]
        yield attempts


def test_a_connection_has_one_login_at_a_time(server, flood):
    with Greeted(server) as c:
        c.offer('slow', 'wrong', times=300)
        answers = [c.outcome() for _ in range(300)]
    assert {code for code, _ in answers} == {BAD_CREDENTIALS}
    assert 1 <= sum('are incorrect' in text for _, text in answers) <= 10


def test_a_connection_has_ten_tries(server):
    with Greeted(server) as c:
        for _ in range(10):
            assert 'are incorrect' in c.offer('cassandra', 'wrong').outcome()[1]
        assert 'Too many failed logins' in c.offer('cassandra', 'cassandra').outcome()[1]


@pytest.mark.parametrize('source', ['127.0.0.1', '127.0.0.9'])
def test_a_flood_does_not_block_other_logins(server, admin, flood, source):
    name = f'from {source}'
    create(admin, name)
    attempts = flood(60, source)
    assert login(server, name, 'a') is None
    create(admin, f'made during the flood {name}')
    answers = [c.outcome() for c in attempts if c.is_answered()]
    assert sum(code == BAD_CREDENTIALS for code, _ in answers) < 20
    assert any(code == OVERLOADED and 'auth_max_pending_hashes' in text for code, text in answers)


def test_logins_of_closed_connections_are_dropped(server, flood):
    def cpu_s_of(attempts):
        before = server.cpu_s()
        for c in flood(attempts):
            c.close()
        while flood(1)[0].outcome()[0] == OVERLOADED:  # it is the last in the queue
            time.sleep(0.05)
        return server.cpu_s() - before

    assert cpu_s_of(30) < 10 * cpu_s_of(0)


# ---- the default password ----

def test_unknown_names_cost_as_much_as_known_ones_and_repeated_logins_little():
    with running('authenticator: PasswordAuthenticator\ncredentials_validity: 1ms\n') as node:
        def cpu_s_of(name, password):
            before = node.cpu_s()
            for _ in range(4):
                login(node, name, password)
            return node.cpu_s() - before

        login(node, 'cassandra', 'cassandra')
        known = cpu_s_of('cassandra', 'wrong')
        assert cpu_s_of('nobody', 'wrong') > known / 2 > cpu_s_of('cassandra', 'cassandra')


def test_each_start_warns_of_the_default_password():
    with running(LOGINS) as node:
        node.restart()
        assert whole_log(node).count(DEFAULT_WARNING) == 2
        with RoleClient(node, 'cassandra', 'cassandra') as client:
            client.execute("ALTER ROLE cassandra WITH PASSWORD = 'better'")
        node.restart()
        assert whole_log(node).count(DEFAULT_WARNING) == 2
        assert login(node, 'cassandra', 'cassandra')


def test_the_initial_password_is_a_setting_and_a_secret():
    with running(LOGINS + 'initial_superuser_password: opensesame\n') as node:
        assert login(node, 'cassandra', 'cassandra')
        with RoleClient(node, 'cassandra', 'opensesame') as client:
            assert b'opensesame' not in client.execute('SELECT * FROM system_views.settings')
        assert 'opensesame' not in whole_log(node) and DEFAULT_WARNING not in whole_log(node)
