"""What scripts/package writes for any Linux: the archive, the wheel and the image. Needs root.

What it would build or download can be given instead:

    ILION_TEST_PACKAGES     the directory that scripts/package has written
    ILION_TEST_TRIXIE       a root of Debian 13, as machines.make_root makes it
"""
import contextlib
import json
import os
import platform
import re
import shutil
import subprocess

import pytest

import clients
from conftest import ROOT, free_ports
from machines import Machine, given, make_root, own_cgroup, sh
from waiting import eventually

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason='needs root')
KEYSPACE = "CREATE KEYSPACE ks WITH replication = {'class': 'NetworkTopologyStrategy', '%s': %d};"
JOB = """CREATE TABLE ks.t (k int PRIMARY KEY, name text, at timestamp);
         INSERT INTO ks.t (k, name, at) VALUES (1, 'Zoë', '2020-07-01 12:00:00 Europe/Paris');"""


def run(*command, **options):
    done = subprocess.run([str(word) for word in command], capture_output=True, text=True, stdin=subprocess.DEVNULL,
                          timeout=600, **options)
    assert done.returncode == 0, f'{command}\n{done.stdout}\n{done.stderr}'
    return done.stdout


@pytest.fixture(scope='module')
def dist():
    return given('ILION_TEST_PACKAGES', ROOT / 'dist', lambda _: sh('scripts/package archive wheel image')).resolve()


def newest(dist, pattern):
    return max(dist.glob(pattern), key=lambda path: path.stat().st_mtime)


@pytest.fixture(scope='module')
def archive(dist):
    return newest(dist, f'ilion-*-linux-{platform.machine()}.tar.gz')


@pytest.fixture(scope='module')
def trixie(tmp_path_factory):
    return given('ILION_TEST_TRIXIE', tmp_path_factory.mktemp('trixie'), lambda path: make_root(path, 'trixie'))


def unpack(archive, home):
    shutil.rmtree(home, ignore_errors=True)
    home.mkdir(parents=True)
    run('tar', '-xf', archive, '-C', home, '--strip-components=1')
    return home


# ---- the archive ----

@pytest.mark.parametrize('system', ['empty', 'trixie'])
def test_the_archive_needs_nothing_from_the_system(archive, tmp_path, system, request):
    assert archive.stat().st_size <= 40e6
    root = request.getfixturevalue('trixie') if system == 'trixie' else tmp_path / 'root'
    inside = '/some where: else'
    home = unpack(archive, root / inside[1:])
    (root / 'etc').mkdir(exist_ok=True)
    (root / 'etc/hosts').write_text('127.0.0.1 localhost db.test\n')
    run('openssl', 'req', '-x509', '-newkey', 'rsa:2048', '-nodes', '-subj', '/CN=db.test', '-addext', 'subjectAltName=DNS:db.test',
        '-keyout', home / 'key.pem', '-out', home / 'ca.pem')
    run('openssl', 'pkcs12', '-export', '-legacy', '-inkey', home / 'key.pem', '-in', home / 'ca.pem', '-passout', 'pass:secret',
        '-out', home / 'node.p12')
    run('chown', '-R', '1234:1234', home)
    cql, thrift, storage, admin = free_ports(4)
    with open(home / 'conf/cassandra.yaml', 'a') as yaml:
        yaml.write(f"client_encryption_options: {{enabled: true, optional: true, keystore: '{inside}/node.p12', "
                   'keystore_password: secret}\n')

    def command(name, *arguments):
        return [shutil.which('chroot'), '--userspec=1234:1234', str(root), f'{inside}/bin/{name}', *map(str, arguments)]

    def tool(*arguments):
        return run(*command(*arguments), env={'SSL_CERTFILE': f'{inside}/ca.pem', 'TZ': 'Asia/Tokyo'})

    with subprocess.Popen(command('cassandra', '-f', '-Dcassandra.settings.rpc_address=db.test', f'-Dcassandra.rpc_port={thrift}',
                                  f'-Dcassandra.native_transport_port={cql}', f'-Dcassandra.storage_port={storage}',
                                  f'-Dcassandra.jmx.local.port={admin}'), env={}, stdout=subprocess.PIPE, text=True) as node:
        try:
            assert any('Startup complete' in line for line in node.stdout)
            tool('cqlsh', '--ssl', '-e', KEYSPACE % ('datacenter1', 1) + JOB, 'db.test', cql)
            assert re.search(r'2020-07-01 19:00:00\S* \| +Zoë', tool('cqlsh', '-e', 'SELECT at, name FROM ks.t', 'db.test', cql))
            assert 'UN  127.0.0.1' in tool('nodetool', '-h', 'localhost', '-p', admin, 'status')
            tool('nodetool', '-p', admin, 'flush')
            libraries = re.findall(r'(?m) (/.*\.so.*)$', open(f'/proc/{node.pid}/maps').read())
            assert libraries and all(path.startswith(str(home)) for path in libraries), libraries
        finally:
            node.terminate()
            node.communicate()
    assert node.returncode == 0
    [sstable] = home.glob('data/data/ks/*/*-Data.*')
    assert '"name"' in tool('sstabledump', f'/{sstable.relative_to(root)}')
    for program in (home / 'bin').iterdir():
        assert 'Ilion' in tool(program.name, '--version')
    assert re.search(r'(?m)^libc6 2\.', (home / 'licenses/VERSIONS').read_text())


@pytest.mark.skipif(not own_cgroup(), reason='needs cgroup v2')
def test_ilion_cluster_deploys_the_archive_to_hosts_without_a_package_manager(archive, trixie, tmp_path):
    shared = tmp_path / 'shared'
    shared.mkdir()
    run('ssh-keygen', '-q', '-t', 'ed25519', '-N', '', '-f', shared / 'key')
    (tmp_path / 'ssh').write_text(f'IdentityFile {shared}/key\nUserKnownHostsFile {shared}/known\n'
                                  'StrictHostKeyChecking accept-new\n')
    (tmp_path / 'cluster.yaml').write_text(f'hosts: [10.0.0.11, 10.0.0.12]\nssh_config: {tmp_path}/ssh\nvnodes: 8\n')
    hosts = []
    with contextlib.ExitStack() as cleanup:
        for n in 11, 12:
            hosts.append(Machine(trixie, shared, f'db{n}', f'10.0.0.{n}', hosts[0] if hosts else None))
            cleanup.callback(hosts[-1].power_off)
            hosts[-1].boot().run('install -D -m 600 /srv/shared/key.pub /root/.ssh/authorized_keys; rm /usr/bin/{apt,dpkg}*')

        def cluster(*arguments):
            return run('nsenter', f'--target={hosts[0].init()}', '--net', ROOT / 'scripts/cluster', *arguments,
                       env=dict(os.environ, ILION_CLUSTERS=str(tmp_path / 'clusters')))

        assert cluster('create', 'shop', '-f', tmp_path / 'cluster.yaml', '--insecure', '--package', archive).count('\nUN ') == 2
        hosts[0].run('cqlsh 10.0.0.11', data=KEYSPACE % ('DC1', 2) + 'CONSISTENCY ALL;' + JOB)
        assert hosts[1].run('ps -o user= -C iliond; systemctl is-enabled ilion') == 'ilion\nenabled\n'

        later = unpack(archive, tmp_path / 'later')
        (later / 'VERSION').write_text('99\n')
        run('tar', '-czf', tmp_path / 'later.tar.gz', '-C', tmp_path, 'later')
        assert 'node2 has ilion 99 installed' in cluster('upgrade', 'shop', '--pause=0', '--package', tmp_path / 'later.tar.gz')
        with pytest.raises(AssertionError, match='refusing a downgrade'):
            cluster('upgrade', 'shop', '--package', archive)
        assert 'Zoë' in hosts[1].run('cqlsh 10.0.0.12 -e "CONSISTENCY ALL; SELECT name FROM ks.t"')

        cluster('destroy', 'shop', '--yes')
        for host in hosts:
            assert not host.run('set +e; find /opt /usr/local/bin /{var/lib,etc}/ilion ! -type d 2>/dev/null; pgrep iliond; :')


# ---- arm64 ----

def emulated(home, program):
    """qemu does not follow an exec, so this is the command that the launcher would run."""
    return ['qemu-aarch64', home / 'lib/loaders' / program, '--library-path', home / 'lib', home / 'libexec/ilion' / program]


def test_data_moves_between_architectures(dist, archive, tmp_path):
    if 'ILION_TEST_PACKAGES' not in os.environ:
        sh('scripts/package arm64')
    intel, arm = unpack(archive, tmp_path / 'intel'), unpack(newest(dist, 'ilion-*-aarch64.tar.gz'), tmp_path / 'arm')
    assert 'Ilion' in run(*emulated(arm, 'iliond'), '--version')
    programs = {'intel': lambda name: [intel / 'bin' / name.replace('iliond', 'cassandra')],
                'arm': lambda name: emulated(arm, name)}
    cql, thrift, storage, admin = free_ports(4)
    environment = dict(os.environ, CASSANDRA_HOME=str(intel), CASSANDRA_CONF=str(intel / 'conf'))
    schema = KEYSPACE % ('datacenter1', 1) + """CREATE TABLE ks.t (k text PRIMARY KEY, n varint, v vector<float, 3>);
        CREATE INDEX ON ks.t (n) USING 'sai'; CREATE INDEX ON ks.t (v) USING 'sai';"""
    for turn, machine in enumerate(['intel', 'arm', 'intel']):
        def ask(statements):
            return run(*programs[machine]('cqlsh'), '--request-timeout=120', '-e', statements, '127.0.0.1', cql)

        with subprocess.Popen([*programs[machine]('iliond'), '-f', f'-Dcassandra.rpc_port={thrift}',
                               f'-Dcassandra.native_transport_port={cql}', f'-Dcassandra.storage_port={storage}',
                               f'-Dcassandra.jmx.local.port={admin}', '-Dcassandra.settings.commitlog_sync=batch'],
                              env=environment, stdout=subprocess.PIPE, text=True) as node:
            try:
                assert any('Startup complete' in line for line in node.stdout)
                if turn == 0:
                    ask(schema)
                ask(f"INSERT INTO ks.t (k, n, v) VALUES ('flushed é{turn}', -{turn}1, [1, {turn}, 0])")
                run(*programs[machine]('nodetool'), '-p', admin, 'flush')
                ask(f"INSERT INTO ks.t (k, n, v) VALUES ('logged é{turn}', -{turn}2, [-1, {turn}, 0])")
                for i in range(turn + 1):
                    assert f'flushed é{i}' in ask(f'SELECT k FROM ks.t ORDER BY v ANN OF [1, {i}, 0] LIMIT 1')
                    assert f'flushed é{i}' in ask(f'SELECT k FROM ks.t WHERE n = -{i}1')
                    assert f'-{10 * i + 2}' in ask(f"SELECT n FROM ks.t WHERE k = 'logged é{i}'")
                run(*programs[machine]('nodetool'), '-p', admin, 'verify', '-f', '-e', 'ks')
            finally:
                node.kill()  # the next node replays the commit log
                node.communicate()


def test_the_unit_tests_pass_under_qemu():
    sh('scripts/build-arm64 test')


# ---- the wheel ----

def virtual_environment(path, *packages):
    run('/usr/bin/python3', '-m', 'venv', path)
    run(path / 'bin/pip', 'install', '--quiet', *packages)
    return path / 'bin'


def test_the_manuals_pytest_examples_pass_with_the_wheel(dist, tmp_path):
    programs = virtual_environment(tmp_path / 'venv', newest(dist, 'ilion-*.whl'), 'pytest', 'cassandra-driver')
    examples = re.findall(r'(?ms)^```python\n# (\w+\.py)\n(.*?)^```', (ROOT / 'docs/develop/testing-applications.md').read_text())
    for name, text in examples:
        (tmp_path / name).write_text(text)
    (tmp_path / 'tmp').mkdir()
    assert '3 passed' in run(programs / 'pytest', '-q', cwd=tmp_path, env=dict(os.environ, TMPDIR=str(tmp_path / 'tmp')))
    assert not list((tmp_path / 'tmp').glob('ilion-*'))
    assert 'Ilion' in run(programs / 'nodetool', '--version')


# ---- the image ----

class Podman:
    """Has its own storage, and settings that also work inside another container."""

    def __init__(self, work):
        self.work = work
        (work / 'storage.conf').write_text(f'[storage]\ndriver = "vfs"\ngraphroot = "{work}/graph"\nrunroot = "{work}/run"\n')
        (work / 'containers.conf').write_text(f'''[containers]
default_ulimits = ["nofile=1024:1024", "nproc=1024:1024"]
log_driver = "k8s-file"
[engine]
runtime = "runc"
cgroup_manager = "cgroupfs"
events_logger = "file"
tmp_dir = "{work}/tmp"
[network]
network_config_dir = "{work}/networks"
''')
        self.environment = dict(os.environ, CONTAINERS_CONF=f'{work}/containers.conf',
                                CONTAINERS_STORAGE_CONF=f'{work}/storage.conf')

    def __call__(self, *arguments):
        return run('podman', *arguments, env=self.environment)

    def start(self, name, *options, arguments=()):
        self('run', '--detach', '--name', name, *options, 'ilion', *arguments)
        self.wait(name)

    def wait(self, name, starts=1):
        def is_ready():
            running = self('inspect', '--format', '{{.State.Running}}', name).strip() == 'true'
            assert running, subprocess.run(['podman', 'logs', name], env=self.environment, capture_output=True, text=True)
            return self('logs', name).count('Startup complete') == starts
        eventually(is_ready)

    def cql(self, name, statements):
        return self('exec', name, 'cqlsh', '-e', statements)

    @contextlib.contextmanager
    def service(self):
        """The environment of a client of Docker's API."""
        socket = self.work / 'api'
        with subprocess.Popen(['podman', 'system', 'service', '--time=0', f'unix://{socket}'], env=self.environment) as process:
            try:
                eventually(socket.exists)
                yield dict(os.environ, DOCKER_HOST=f'unix://{socket}', TESTCONTAINERS_RYUK_DISABLED='true',
                           TESTCONTAINERS_HOST_OVERRIDE='127.0.0.1', TESTCONTAINERS_CHECKS_DISABLE='true',
                           TESTCONTAINERS_CONNECTION_MODE='docker_host')
            finally:
                process.terminate()


@pytest.fixture(scope='module')
def loaded(dist, tmp_path_factory):
    if not shutil.which('podman') or not shutil.which('runc'):
        pytest.skip('podman and runc are not installed')
    podman = Podman(tmp_path_factory.mktemp('podman', numbered=False))
    podman('load', '--input', newest(dist, 'ilion-*-image.tar'))
    return podman


@pytest.fixture
def podman(loaded):
    yield loaded
    loaded('rm', '--all', '--force', '--time=0', '--volumes')


GOSSIPING = '--env=CASSANDRA_ENDPOINT_SNITCH=GossipingPropertyFileSnitch'


def test_a_container_keeps_its_data_within_a_memory_limit(podman):
    options = '--memory=256m', '--volume=data:/var/lib/cassandra', GOSSIPING
    podman.start('one', *options, arguments=['-Dcassandra.settings.cluster_name=Shop'])
    podman.cql('one', KEYSPACE % ('dc1', 1) + JOB)
    assert re.search(r'Uid:\t999\t', podman('exec', 'one', 'sh', '-c', 'cat /proc/1/status'))
    assert '64 MiB for requests' in podman('logs', 'one')
    podman('stop', 'one')
    assert podman('inspect', '--format', '{{.State.ExitCode}}', 'one') == '0\n'
    podman('start', 'one')
    podman.wait('one', starts=2)
    podman('rm', '--force', 'one')
    podman.start('again', '--user=999', *options, arguments=['-Dcassandra.settings.cluster_name=Shop'])
    assert 'Zoë' in podman.cql('again', 'SELECT name FROM ks.t')
    assert 'rack1' in podman('exec', 'again', 'bash', '-c', 'nodetool status | grep ^UN')


def test_the_volume_of_an_earlier_image_keeps_its_path_and_names(podman):
    podman.start('old', '--volume=old:/var/lib/ilion', GOSSIPING, '--env=CASSANDRA_DC=DC1', '--env=CASSANDRA_RACK=RAC1')
    podman.cql('old', KEYSPACE % ('DC1', 1) + JOB)
    podman('exec', 'old', 'rm', '/var/lib/ilion/.default-names-dc1-rack1')
    podman('rm', '--force', 'old')
    podman.start('new', '--volume=old:/var/lib/ilion', GOSSIPING)
    assert 'Zoë' in podman.cql('new', 'SELECT name FROM ks.t')


def test_a_ring_of_three_containers(podman):
    podman.start('n1', GOSSIPING)
    seed = json.loads(podman('inspect', 'n1'))[0]['NetworkSettings']['IPAddress']
    for name in 'n2', 'n3':
        podman.start(name, GOSSIPING, f'--env=CASSANDRA_SEEDS={seed}', arguments=['-Dcassandra.ring_delay_ms=2000'])
    eventually(lambda: podman('exec', 'n1', 'nodetool', 'status').count('\nUN ') == 3)
    podman.cql('n1', KEYSPACE % ('dc1', 3) + 'CONSISTENCY ALL;' + JOB)
    podman('stop', 'n1')
    assert 'Zoë' in podman.cql('n3', 'CONSISTENCY QUORUM; SELECT name FROM ks.t')


def test_testcontainers_for_python(podman, tmp_path):
    programs = virtual_environment(tmp_path / 'venv', 'testcontainers', 'cassandra-driver')
    with podman.service() as environment:
        assert run(programs / 'python', clients.PROGRAMS / 'containers.py', env=environment).endswith('Zoë\n')


def test_testcontainers_for_java_runs_an_init_script(podman, tmp_path):
    # The module's driver brings an older Jackson than its Docker client needs.
    *java, classes, main = clients.java_program('Containers', 'org.testcontainers:cassandra:1.21.3',
                                                'com.fasterxml.jackson.core:jackson-annotations:2.10.3')
    (tmp_path / 'init.cql').write_text(KEYSPACE % ('datacenter1', 1) + JOB.replace('ë', 'e'))
    with podman.service() as environment:
        assert 'Zoe' in run(*java, f'{classes}:{tmp_path}', main, env=environment)
