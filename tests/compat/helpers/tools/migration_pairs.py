"""A source and a target for ilion-migrate."""
import re
import subprocess
import types

import pytest

import conftest
import driver
from cassandra.auth import PlainTextAuthProvider

AUTH = ('authenticator: PasswordAuthenticator\nauthorizer: CassandraAuthorizer\nauth_bcrypt_cost: 4\n'
        'user_defined_functions_enabled: true\nmaterialized_views_enabled: true\ndynamic_data_masking_enabled: true\n')
REPLICATION = "WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}"


def login(node, name='cassandra', password='cassandra', **options):
    return driver.connected(node, auth_provider=PlainTextAuthProvider(name, password),
                            schema_metadata_enabled=False, token_metadata_enabled=False, **options)


@pytest.fixture(scope='module')
def nodes():
    made = [conftest.Node(conftest.require_program(), config=AUTH + more)
            for more in ('network_authorizer: CassandraNetworkAuthorizer\n', '')]
    try:
        for node in made:
            node.start()
        with login(made[0]) as source, login(made[1]) as target:
            yield made, source, target
    finally:
        for node in made:
            node.remove()


@pytest.fixture
def pair(nodes, tmp_path, request):
    (old, new), source, target = nodes
    return make_pair(old, new, source, target, re.sub(r'\W', '_', request.node.name[5:45]), tmp_path)


def make_pair(old, new, source, target, keyspace, tmp_path):
    """Both sessions, with a new keyspace on the source."""
    (tmp_path / 'password').write_bytes(b'\xef\xbb\xbfcassandra\r\n')
    source.execute(f'CREATE KEYSPACE {keyspace} {REPLICATION}')

    def command(*arguments, names=(keyspace,), sides=(old, new), user='cassandra', target_user='cassandra'):
        """The arguments of subprocess.Popen."""
        words = [conftest.program().parents[1] / 'tools/ilion-migrate', *arguments, *names]
        for side, node in zip(('--source', '--target'), sides):
            words += [side, f'{node.host}:{node.native_port}', f'{side}-username', user if node is old else target_user,
                      f'{side}-password-file', 'password']
        if arguments[0] != 'check':
            words += ['--ranges', '4']
        return dict(args=words, cwd=tmp_path, text=True, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                    stderr=subprocess.STDOUT)

    def run(*arguments, status=0, **more):
        """status: None for 0 or 1."""
        done = subprocess.run(**command(*arguments, **more), timeout=300)
        assert done.returncode in ((0, 1) if status is None else (status,)), done.stdout
        return done.stdout

    def on(session):
        return lambda *statements: [[tuple(row) for row in session.execute(s.replace('@', keyspace))]
                                    for s in statements][-1]

    return types.SimpleNamespace(run=run, source=on(source), target=on(target), keyspace=keyspace, old=old, new=new,
                                 command=command, copy=lambda **more: run('copy', '--no-roles', **more))
