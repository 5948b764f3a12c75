"""cassandra-medusa backs up and restores a ring, with the medusa.ini of docs/operate/medusa.md.

Needs root, and `medusa`, `minio` and `sshd` in PATH. Everything runs in a network namespace that has only a loopback
interface. Each node has a mount namespace in which its directory is NODE, so that one command line fits all nodes.
"""
import configparser
import ctypes
import os
import pathlib
import re
import shlex
import shutil
import socket
import subprocess

import pytest

from conftest import ROOT, TOOLS
from joining import configure
from cassandra import ConsistencyLevel as CL
from cassandra.query import SimpleStatement
from rings import Ring, change_config
from waiting import eventually

from cassandra.auth import PlainTextAuthProvider

NODE = '/run/node'
INI, S3_INI = re.findall(r'(?s)```ini\n(.*?)```', (ROOT / 'docs/operate/medusa.md').read_text())
KEY, SECRET = 'test-key', 'test-secret'
ENVIRONMENT = {'AWS_EC2_METADATA_DISABLED': 'true', 'MINIO_ROOT_USER': KEY, 'MINIO_ROOT_PASSWORD': SECRET,
               'MINIO_UPDATE': 'off', 'MINIO_BROWSER': 'off'}
STOP = f"""#!/bin/sh
pid=$(cat {NODE}/pid) && kill "$pid"
while [ -e "/proc/$pid/exe" ]; do sleep 0.05; done
"""


def run(*command):
    done = subprocess.run(list(map(str, command)), capture_output=True, text=True, timeout=600, stdin=subprocess.DEVNULL)
    assert done.returncode == 0, done.stdout[-3000:] + done.stderr[-6000:]
    return done.stdout


def listens(host, port):
    with socket.socket() as s:
        return s.connect_ex((host, port)) == 0


def program(name):
    return shutil.which(name) or pytest.skip(f'{name} is not in PATH')


@pytest.fixture(scope='module')
def isolated(tmp_path_factory):
    """Moves this process into its own network and mount namespaces; returns a directory with an ssh key."""
    program('medusa')
    clone_newns, clone_newnet = 0x20000, 0x40000000
    if ctypes.CDLL(None).unshare(clone_newns | clone_newnet):
        pytest.skip('namespaces need root')
    home = tmp_path_factory.mktemp('home')
    run('mount', '--make-rprivate', '/')
    run('ip', 'link', 'set', 'lo', 'up')
    run('mount', '-t', 'tmpfs', '-o', 'mode=755', 'tmpfs', '/run')
    run('mkdir', NODE, '/run/sshd')
    for name, text in (('passwd', f'root:*:0:0::{home}:/bin/sh\nsshd:*:65533:65533::/run/sshd:/bin/false\n'),
                       ('hosts', f'127.0.0.1 localhost {socket.gethostname()}\n'),
                       ('nsswitch.conf', 'passwd: files\ngroup: files\nhosts: files\n')):
        (home / name).write_text(text)
        run('mount', '--bind', home / name, f'/etc/{name}')
    run('ssh-keygen', '-q', '-t', 'ed25519', '-N', '', '-f', home / 'key')
    path = os.environ['PATH']
    os.environ.clear()
    os.environ.update(ENVIRONMENT, HOME=str(home), PATH=f'{TOOLS}:{path}')
    return home


@pytest.fixture
def spawn():
    processes = []
    yield lambda *command: processes.append(subprocess.Popen(list(map(str, command)), stdin=subprocess.DEVNULL))
    for process in processes:
        process.kill()
        process.wait()


@pytest.fixture
def storage(request, isolated, spawn, tmp_path):
    """The keys of [storage] that say where the backups are."""
    if request.param == 'directory':
        return {'base_path': str(tmp_path)}
    (tmp_path / 'ilion-backups').mkdir()
    spawn(program('minio'), 'server', '--quiet', '--address', '127.0.0.1:9000', tmp_path)
    eventually(lambda: listens('127.0.0.1', 9000))
    (isolated / 'credentials').write_text(f'[default]\naws_access_key_id = {KEY}\naws_secret_access_key = {SECRET}\n')
    return dict(re.findall(r'(\w+) = (.*)', S3_INI), host='127.0.0.1', secure='False', key_file=f'{isolated}/credentials')


def on(node, *command):
    return ['unshare', '--mount', 'sh', '-c', f'mount --bind "$0" {NODE} && exec "$@"', node.dir, *command]


def medusa(node, *args):
    return run(*on(node, 'medusa', '--config-file', f'{NODE}/medusa.ini', *args))


def set_up(node, storage, home, spawn):
    directory = pathlib.Path(node.dir)
    change_config(node, 'num_tokens: 256', 'num_tokens: 16')
    configure(node, f'hints_directory: {node.dir}/hints\nauthenticator: PasswordAuthenticator\n'
              'native_transport_max_negotiable_protocol_version: 4\n')
    command = [word for word in node.command() if word != '-f'] + ['-p', f'{node.dir}/pid']
    for name, text in ('start', f'#!/bin/sh\nexec {shlex.join(command)}\n'), ('stop', STOP):
        (directory / name).write_text(text)
        (directory / name).chmod(0o755)
    ini = configparser.ConfigParser()
    ini.read_string(INI)
    ini['cassandra'].update(config_file=f'{NODE}/conf/cassandra.yaml', start_cmd=f'{NODE}/start', stop_cmd=f'{NODE}/stop',
                            nodetool_executable=f'{NODE}/nodetool')
    ini['storage'].update(storage, fqdn=node.host)
    ini['ssh']['key_file'] = str(home / 'key')
    with open(directory / 'medusa.ini', 'w') as out:
        ini.write(out)
    (directory / 'nodetool').write_text(f'#!/bin/sh\nexec nodetool -p {node.admin_port} "$@"\n')
    (directory / 'nodetool').chmod(0o755)
    (directory / 'sshd_config').write_text(
        f'ListenAddress {node.host}\nHostKey {home}/key\nAuthorizedKeysFile {home}/key.pub\nStrictModes no\nPidFile none\n'
        f'AllowAgentForwarding no\nSetEnv AWS_EC2_METADATA_DISABLED=true "PATH={os.environ["PATH"]}"\n')
    spawn(*on(node, program('sshd'), '-D', '-f', directory / 'sshd_config'))
    run(directory / 'start')


@pytest.fixture
def make_ring(storage, isolated, spawn):
    rings = []

    def make(name='Compat', first=0):
        ring = Ring(first + 3)
        rings.append((ring, ring.nodes))
        ring.nodes = ring.nodes[first:]
        for node in ring.nodes:
            change_config(node, "'Compat'", f"'{name}'")
            change_config(node, 'seeds: "127.0.0.1"', f'seeds: "{ring.nodes[0].host}"')
            set_up(node, storage, isolated, spawn)
        ring.wait_states({'UN': 3})
        return ring

    yield make
    for _, nodes in rings:
        for node in nodes:
            if os.path.exists(f'{node.dir}/pid'):
                run(*on(node, f'{NODE}/stop'))
            node.remove()


def execute(ring, *statements, node=None, level=CL.ALL):
    """Returns the rows of the last statement."""
    with ring.cluster(node or ring.nodes[0], auth_provider=PlainTextAuthProvider('cassandra', 'cassandra')) as cluster:
        session = cluster.connect()
        return [sorted(map(tuple, session.execute(SimpleStatement(s, consistency_level=level)))) for s in statements][-1]


def write(ring, value, table='orders'):
    execute(ring, *(f'INSERT INTO shop.{table} (k, v) VALUES ({k}, {value})' for k in range(50)))


def check(ring, value, table='orders', **options):
    assert execute(ring, f'SELECT k, v FROM shop.{table}', **options) == [(k, value) for k in range(50)]


def create_shop(ring):
    three = "WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 3}"
    execute(ring, f'ALTER KEYSPACE system_auth {three}', f'CREATE KEYSPACE shop {three}',
            'CREATE TABLE shop.orders (k int PRIMARY KEY, v int)', 'CREATE INDEX ON shop.orders (v)',
            'CREATE TABLE shop.other (k int PRIMARY KEY, v int)')
    ring.nodetool(ring.nodes[0], 'repair', 'system_auth')
    write(ring, 1)


def on_cluster(ring, command, name, *options):
    medusa(ring.nodes[0], f'{command}-cluster', '--backup-name', name, '--seed-target', ring.nodes[0].host,
           '--temp-dir', NODE, *options)
    ring.wait_states({'UN': 3})


@pytest.mark.parametrize('storage', ['directory', 's3'], indirect=True)
def test_a_node_and_the_cluster(make_ring):
    ring = make_ring()
    lost = ring.nodes[2]
    create_shop(ring)
    on_cluster(ring, 'backup', 'full', '--mode', 'full')
    on_cluster(ring, 'backup', 'one')
    write(ring, 2)
    on_cluster(ring, 'backup', 'two')
    write(ring, 3)

    run(*on(lost, f'{NODE}/stop'))
    run('find', *(f'{lost.dir}/{part}' for part in ('data', 'commitlog', 'hints')), '-mindepth', '1', '-delete')
    medusa(lost, 'restore-node', '--backup-name', 'one', '--in-place', '--temp-dir', NODE)
    ring.wait_states({'UN': 3})
    check(ring, 1, node=lost, level=CL.ONE)
    ring.nodetool(lost, 'repair')
    check(ring, 3, node=lost, level=CL.ONE)
    on_cluster(ring, 'backup', 'three')  # with new files of the restored node
    for name in 'full', 'one', 'two', 'three':
        medusa(lost, 'verify', '--backup-name', name, '--enable-md5-checks')

    write(ring, 4, 'other')
    on_cluster(ring, 'restore', 'two', '--bypass-checks', '--table', 'shop.orders')
    check(ring, 2)
    check(ring, 4, 'other')
    execute(ring, 'DROP TABLE shop.orders')
    on_cluster(ring, 'restore', 'full', '--bypass-checks')
    check(ring, 1)
    check(ring, 1, 'orders WHERE v = 1')
    assert execute(ring, 'SELECT * FROM shop.other') == []


@pytest.mark.parametrize('storage', ['directory'], indirect=True)
def test_a_copy_of_the_cluster_on_other_hosts(make_ring):
    original, copy = make_ring(), make_ring('Copy', first=3)
    create_shop(original)
    on_cluster(original, 'backup', 'one')
    write(original, 2)
    on_cluster(copy, 'restore', 'one', '--bypass-checks')
    check(copy, 1)
    check(original, 2)
    assert [host for _, host in original.states(original.nodes[0])] == [node.host for node in original.nodes]
