"""The image's entry point, run without a container, and what the container files must agree on."""
import os
import shutil
import subprocess
import sys

import pytest

from conftest import ROOT, TOOLS
from nodetool_runs import get
from rings import Ring
from waiting import eventually

yaml = pytest.importorskip('yaml', reason='python3-yaml is not installed')
sys.path.insert(0, str(ROOT / 'packaging'))
import image  # noqa: E402

ENTRYPOINT = ROOT / 'containers' / 'docker-entrypoint.sh'


@pytest.fixture
def run(tmp_path):
    """Runs the entry point on the image's configuration. `cassandra` prints its arguments, and stores its environment."""
    shutil.copytree(ROOT / 'conf', tmp_path / 'conf')
    (tmp_path / 'conf/cassandra.yaml').write_text(image.opened((ROOT / 'conf/cassandra.yaml').read_text()))
    (tmp_path / 'data').mkdir()
    for name, script in ('cassandra', 'echo "$@"; env >"$0.env"'), ('hostname', 'echo 169.254.0.9 10.1.2.3 10.9.9.9'):
        (tmp_path / name).write_text(f'#!/bin/sh\n{script}\n')
        (tmp_path / name).chmod(0o755)

    def run(*args, wrapper=(), **variables):
        environment = {f'CASSANDRA_{k}': v for k, v in variables.items()}
        environment |= {'PATH': f'{tmp_path}:{os.defpath}', 'CASSANDRA_CONF': str(tmp_path / 'conf'),
                        'ILION_DATA_DIR': str(tmp_path / 'data')}
        shutil.rmtree(copy := tmp_path / 'data/.configuration', ignore_errors=True)
        done = subprocess.run([*wrapper, ENTRYPOINT, *args], env=environment, capture_output=True, text=True, timeout=60)
        done.conf = yaml.safe_load(((copy if copy.exists() else tmp_path / 'conf') / 'cassandra.yaml').read_text())
        done.seeds = done.conf['seed_provider'][0]['parameters'][0]['seeds']
        return done

    return run


def test_defaults(run):
    done = run('-Dx=y')
    assert done.stdout == '-f -Dx=y\n' and done.seeds == '10.1.2.3' and done.conf['rpc_address'] == '0.0.0.0'
    assert {done.conf[f'{key}_address'] for key in ('listen', 'broadcast', 'broadcast_rpc')} == {'10.1.2.3'}


def test_the_image_is_durable_unless_a_variable_says_otherwise(run):
    assert 'commitlog_sync' not in run().conf
    assert run(COMMITLOG_SYNC='periodic').conf['commitlog_sync'] == 'periodic'


def test_a_second_start_replaces_the_values(run):
    run(LISTEN_ADDRESS='10.0.0.1', SEEDS='a,b')
    done = run(BROADCAST_ADDRESS='192.0.2.1', NUM_TOKENS='4', START_RPC='false')
    assert (done.conf['listen_address'], done.conf['broadcast_rpc_address'], done.seeds) == (
        '10.1.2.3', '192.0.2.1', '192.0.2.1')
    assert (done.conf['num_tokens'], done.conf['start_rpc']) == (4, False)
    assert run(NAME='/web/cassandra').seeds == 'cassandra'


@pytest.mark.parametrize('text', ['no', '007', 'a: b # c', "it's \"x\" & \\1 / $(id) `id` %s *", '[ü]'])
def test_values_stay_text(run, text):
    done = run(CLUSTER_NAME=text, SEEDS=text)
    assert done.conf['cluster_name'] == done.seeds == text


def test_what_cannot_be_applied_is_reported(run):
    done = run(CLUSTER_NAME='a\nauthenticator: x')
    assert done.returncode == 1 and 'CASSANDRA_CLUSTER_NAME contains a line break' in done.stderr
    assert 'CASSANDRA_DC has no effect' in run(DC='east').stderr
    assert run(DC='east', ENDPOINT_SNITCH='GossipingPropertyFileSnitch').stderr == ''


def logins(done):
    assert done.returncode == 0, done.stderr
    return tuple(done.conf.get(key) for key in ('authenticator', 'authorizer', 'initial_superuser_password'))


@pytest.mark.parametrize('variables, authenticator, authorizer, password', [
    ({}, 'AllowAll', 'AllowAll', 'cassandra'),
    ({'AUTHENTICATOR': 'PasswordAuthenticator'}, 'Password', 'AllowAll', 'cassandra'),
    ({'AUTHENTICATOR': 'PasswordAuthenticator', 'AUTHORIZER': 'CassandraAuthorizer', 'USER': 'cassandra', 'PASSWORD': 'a'},
     'Password', 'Cassandra', 'a'),
    ({'PASSWORD_SEEDER': 'yes', 'PASSWORD': 'a'}, 'Password', 'Cassandra', 'a'),
    ({'PASSWORD_SEEDER': 'yes', 'AUTHENTICATOR': 'AllowAllAuthenticator', 'USER': 'app'}, 'AllowAll', 'AllowAll', 'cassandra')])
def test_the_variables_for_logins(run, variables, authenticator, authorizer, password):
    done = run(**variables)
    assert logins(done) == (f'{authenticator}Authenticator', f'{authorizer}Authorizer', password) and done.stderr == ''


def test_a_volume_with_passwords_is_opened_only_by_a_choice(run, tmp_path):
    def recreated(**variables):
        (tmp_path / 'conf/cassandra.yaml').write_text(original)
        return logins(run(**variables))[0]

    original = (tmp_path / 'conf/cassandra.yaml').read_text()
    assert recreated(PASSWORD_SEEDER='yes') == 'PasswordAuthenticator'
    assert recreated() is None
    assert recreated(AUTHENTICATOR='AllowAllAuthenticator') == recreated() == 'AllowAllAuthenticator'


def test_a_lone_password_is_reported(run):
    """Testcontainers for Node.js sets these, and its clients may send no login."""
    done = run(USERNAME='test', PASSWORD='test')
    assert logins(done)[0] == 'AllowAllAuthenticator' and 'CASSANDRA_PASSWORD has no effect' in done.stderr
    assert run('-Dcassandra.settings.authenticator=PasswordAuthenticator', PASSWORD='test').stderr == ''


@pytest.mark.parametrize('suffix', ['', '_FILE'])
@pytest.mark.parametrize('text', ['null', ' a: b # c ', "it's \"x\" & \\1 / $(id) `id` %s * ü"])
def test_secrets_reach_only_a_private_file(run, tmp_path, text, suffix):
    (tmp_path / 'secret').write_text(text + '\r\n')
    original = (tmp_path / 'conf/cassandra.yaml').read_text()
    done = run(PASSWORD_SEEDER='yes', **dict.fromkeys([f'PASSWORD{suffix}', f'CLUSTER_SECRET{suffix}'],
                                                      str(tmp_path / 'secret') if suffix else text))
    assert logins(done)[2] == done.conf['cluster_secret'] == text
    assert text not in done.stdout + done.stderr + (tmp_path / 'cassandra.env').read_text()
    assert (tmp_path / 'conf/cassandra.yaml').read_text() == original
    assert (tmp_path / 'data/.configuration').stat().st_mode & 0o777 == 0o700


@pytest.mark.parametrize('variables, message', [
    ({'AUTHENTICATOR': 'PasswordAuthenticator', 'USER': 'app'}, 'Remove CASSANDRA_USER,'),
    ({'PASSWORD': 'hidden', 'PASSWORD_FILE': '/dev/null'}, 'only one'),
    ({'PASSWORD_FILE': '/dev/null'}, 'is empty or cannot be read'),
    ({'CLUSTER_SECRET_FILE': '/no/such/file'}, 'is empty or cannot be read'),
    ({'PASSWORD': 'hidden\nauthenticator: x'}, 'CASSANDRA_PASSWORD contains a line break'),
    ({'CLIENT_ENCRYPTION': 'true'}, 'Set up TLS'),
    ({'INTERNODE_ENCRYPTION': 'all'}, 'Set up TLS')])
def test_protection_that_cannot_be_given_stops_the_start(run, variables, message):
    done = run(**variables)
    assert (done.returncode, done.stdout) == (1, '') and message in done.stderr and 'hidden' not in done.stderr


def test_a_file_of_the_user_keeps_its_logins_unless_a_variable_replaces_them(run, tmp_path):
    file = tmp_path / 'conf/cassandra.yaml'
    file.write_text('initial_superuser_password: own\n')
    assert logins(run()) == (None, None, 'own')
    file.write_text('authenticator:\n  # a note\n  class_name: AllowAllAuthenticator\nb:\n  c: 1\n')
    done = run(AUTHENTICATOR='PasswordAuthenticator')
    assert logins(done) == ('PasswordAuthenticator', None, 'cassandra') and done.conf['b'] == {'c': 1}


@pytest.mark.parametrize('file, args', [
    ('authenticator: PasswordAuthenticator\n', ()),
    ('authenticator:\n  # AllowAllAuthenticator\n  class_name: org.apache.cassandra.auth.PasswordAuthenticator\n', ()),
    (None, ('-Dcassandra.settings.authenticator=PasswordAuthenticator',))])
def test_passwords_from_a_file_or_an_argument_keep_the_volume_closed(run, tmp_path, file, args):
    path = tmp_path / 'conf/cassandra.yaml'
    original = path.read_text()
    path.write_text(original if file is None else original[:original.index('# A container serves')] + file
                    + original.split('authenticator: AllowAllAuthenticator\n', 1)[1])
    assert run(*args).returncode == 0
    path.write_text(original)
    assert run().conf['authenticator'] is None
    assert run(AUTHENTICATOR='AllowAllAuthenticator').returncode == 0
    path.write_text(original)
    assert run().conf['authenticator'] == 'AllowAllAuthenticator'


def test_permissions_end_only_by_a_choice(run, tmp_path):
    path = tmp_path / 'conf/cassandra.yaml'
    original = path.read_text()
    for given, expected in ('CassandraAuthorizer',) * 2, ('', 'CassandraAuthorizer'), ('AllowAllAuthorizer',) * 2, (
            '', 'AllowAllAuthorizer'):
        path.write_text(original)
        assert logins(run(AUTHENTICATOR='PasswordAuthenticator', AUTHORIZER=given))[1] == expected


@pytest.mark.parametrize('is_own, variables, rpc_address', [
    (False, {}, '0.0.0.0'), (True, {'CLUSTER_NAME': 'x'}, '0.0.0.0'), (True, {}, None),
    (True, {'AUTHENTICATOR': 'PasswordAuthenticator'}, '127.0.0.1')])
def test_a_read_only_root(run, tmp_path, is_own, variables, rpc_address):
    """The configuration and the logs are mounted read-only, and /opt has the image's configuration."""
    if subprocess.run(['unshare', '-rm', 'true']).returncode:
        pytest.skip('this user may not make a mount namespace')
    for name in 'logs', 'opt/ilion/share':
        (tmp_path / name).mkdir(parents=True)
    original = tmp_path / 'conf' / 'cassandra.yaml'
    shutil.copy(original, tmp_path / 'opt/ilion/share')
    text = original.read_text() + '# changed\n' * is_own
    original.write_text(text)
    (tmp_path / 'cassandra').write_text('#!/bin/sh\necho "$CASSANDRA_CONF" "$@"\n')
    mounts = ('cd "$0" && mount --bind opt /opt && mount -o bind,ro conf conf && mount -o bind,ro logs logs && '
              'ILION_DATA_DIR=$0/data exec ./entrypoint')
    shutil.copy(ENTRYPOINT, tmp_path / 'entrypoint')  # the source tree may be in /opt
    wrapper = ['unshare', '-rm', 'sh', '-c', mounts, tmp_path]
    for _ in 'start', 'restart':
        done = run(wrapper=wrapper, LOG_DIR=str(tmp_path / 'logs'), **variables)
        assert done.returncode == 0, done.stderr
        used, *arguments = done.stdout.split()
        assert arguments == ['-Dcassandra.settings.log_to_file=false', '-f'] and original.read_text() == text
        assert sorted(os.listdir(used)) == sorted(os.listdir(original.parent))
        with open(f'{used}/cassandra.yaml') as file:
            conf = yaml.safe_load(file)
        assert conf['rpc_address'] == (rpc_address or done.conf['rpc_address'])
        assert conf['cluster_name'] == variables.get('CLUSTER_NAME', 'Test Cluster')
        assert conf['authenticator'] == variables.get('AUTHENTICATOR', 'AllowAllAuthenticator')


def test_other_commands_run_unchanged(run):
    done = run('echo', 'hello', CLUSTER_NAME='x')
    assert done.stdout == 'hello\n' and done.conf['cluster_name'] == 'Test Cluster'


def test_a_node_starts_with_the_variables(tmp_path):
    ring = Ring(2)
    node = ring.nodes[1]
    (tmp_path / 'cassandra').symlink_to(node.path)
    command = node.command()
    node.command = lambda: [ENTRYPOINT, *command[4:]]  # without -f and -c
    node.environment |= {
        'PATH': f'{tmp_path}:{os.defpath}', 'CASSANDRA_CONF': f'{node.dir}/conf', 'CASSANDRA_CLUSTER_NAME': "O'Neil: #1",
        'CASSANDRA_LISTEN_ADDRESS': node.host, 'CASSANDRA_RPC_ADDRESS': node.host, 'CASSANDRA_DC': 'east\\1',
        'CASSANDRA_RACK': 'r 1', 'CASSANDRA_ENDPOINT_SNITCH': 'GossipingPropertyFileSnitch',
        'ILION_DATA_DIR': str(tmp_path), 'CASSANDRA_AUTHENTICATOR': 'PasswordAuthenticator', 'CASSANDRA_PASSWORD': "it's #1"}

    def logs_in(password):
        return not subprocess.run([TOOLS / 'cqlsh', '-u', 'cassandra', '-p', password, '-e', 'LIST ROLES', node.host,
                                   str(node.native_port)], capture_output=True).returncode
    try:
        node.start()
        eventually(lambda: logs_in("it's #1"))
        assert not logs_in('cassandra')
        assert get(node, 'settings')['cluster_name'] == "O'Neil: #1"
        status = ring.nodetool(node, 'status')
        assert 'Datacenter: east\\1\n' in status and ' r 1' in status
        assert node.stop() == 0
    finally:
        ring.remove()


def test_the_examples_set_only_variables_that_act(run):
    compose = yaml.safe_load((ROOT / 'containers' / 'compose.yaml').read_text())
    *_, statefulset = yaml.safe_load_all((ROOT / 'containers' / 'kubernetes.yaml').read_text())
    pod = {v['name']: v.get('value', '10.4.4.4') for v in statefulset['spec']['template']['spec']['containers'][0]['env']}
    for variables in compose['services']['node3']['environment'], pod:
        variables = {name.removeprefix('CASSANDRA_'): value for name, value in variables.items()}
        done = run(**variables)
        assert done.stderr == '' and done.seeds == variables.pop('SEEDS')
        assert all(done.conf[name.lower()] == value for name, value in variables.items() if name not in ('DC', 'RACK'))
