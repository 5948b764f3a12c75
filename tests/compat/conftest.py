"""A running iliond for tests that speak to it as clients do.

Environment: ILIOND names the program; else build/server/iliond of this tree.
ILION_TOOLS names the directory of the tools; else build/tools of this tree.
"""
import contextlib
import functools
import itertools
import os
import pathlib
import random
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time
import weakref

import pytest

ROOT = pathlib.Path(__file__).resolve().parents[2]
TOOLS = pathlib.Path(os.environ.get('ILION_TOOLS', ROOT / 'build' / 'tools'))
CASSANDRA_CLI = pathlib.Path(os.environ.get('CASSANDRA_CLI', TOOLS / 'cassandra-cli'))
HERE = pathlib.Path(__file__).resolve().parent
# Helpers and tests import each other by bare names, from any folder. clients/ has programs, not modules.
MODULES = [*HERE.glob('*/*.py'), *HERE.glob('helpers/*/*.py')]
sys.path[:0] = [str(HERE), *sorted({str(path.parent) for path in MODULES} - {str(HERE / 'clients')})]
os.environ['ILION_NODETOOL_RC'] = os.devnull  # the developer's own file may name a real cluster

CONFIG = """\
cluster_name: 'Compat'
num_tokens: 4
partitioner: {partitioner}
listen_address: 127.0.0.1
rpc_address: 127.0.0.1
start_rpc: true
start_native_transport: true
rpc_port: {rpc_port}
native_transport_port: {native_port}
storage_port: {storage_port}
data_file_directories:
    - {dir}/data
commitlog_directory: {dir}/commitlog
saved_caches_directory: {dir}/saved_caches
seed_provider:
    - class_name: org.apache.cassandra.locator.SimpleSeedProvider
      parameters:
          - seeds: "127.0.0.1"
"""

# Each node sizes its memtables and caches for 1 GiB or a little more, on any machine.
NODES_ON_MACHINE = max(1, os.sysconf('SC_PHYS_PAGES') * os.sysconf('SC_PAGE_SIZE') >> 30)

LONGEST = ['test_dashboard.py', 'test_repair.py', 'test_ring.py', 'test_joins.py', 'test_cgroup_limits.py',
           'test_interrupted_transfers.py', 'test_hints.py', 'test_full_node.py']
SLOW, COSTLY = ({line for line in (ROOT / 'tests' / name).read_text().splitlines() if not line.startswith('#')}
                for name in ('slow-clients.txt', 'costly-clients.txt'))
SANITIZED = set((ROOT / 'tests/sanitized-clients.txt').read_text().splitlines())


def is_sanitized(item):
    """Whether scripts/test-sanitizers runs the test with all of its checks. It cannot check a node's memory."""
    checks_memory = 'own_allocator' in item.fixturenames or hasattr(item.module, 'bounded')
    is_left_out = any(map(item.get_closest_marker, ('upgrade', 'alone')))
    return item.nodeid.partition('::')[0] in SANITIZED and not checks_memory and not is_left_out


@pytest.hookimpl(tryfirst=True)  # before -m selects
def pytest_collection_modifyitems(items):
    """Marks the listed tests. The longest files come first: one that starts late keeps only one runner busy."""
    for item in items:
        for mark, names in ('slow', SLOW), ('costly', COSTLY):
            if item.nodeid.partition('[')[0] in names:
                item.add_marker(mark)
        if is_sanitized(item):
            item.add_marker('sanitized')
    items.sort(key=lambda item: LONGEST.index(item.path.name) if item.path.name in LONGEST else len(LONGEST))


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport():
    """A failure shows the last warnings and errors of each node, whose directory is about to be removed."""
    report = (yield).get_result()
    for n in list(Node.launched) if report.failed else ():
        with contextlib.suppress(FileNotFoundError):
            lines = pathlib.Path(n.output).read_text(errors='replace').splitlines()
            if notable := [line for line in lines if line.startswith((' WARN', 'ERROR'))]:
                report.sections.append((f'Log of {n.host}:{n.native_port}', '\n'.join(notable[-10:])))


def program():
    path = pathlib.Path(os.environ.get('ILIOND', ROOT / 'build' / 'server' / 'iliond'))
    return path if path.is_file() else None


@functools.lru_cache(maxsize=None)
def own_ports():
    """A thousand ports, in turn, that no other run of these tests takes while a node of ours is down:
    they are whose who has bound the name. All are below those that the kernel gives to clients."""
    for first in random.sample(range(10000, 32000, 1000), 22):
        name = socket.socket(socket.AF_UNIX)
        with contextlib.suppress(OSError):
            name.bind(f'\0ilion-test-ports-{first}')
            return name, itertools.cycle(range(first, first + 1000))
        name.close()
    raise RuntimeError('22 runs of these tests are under way')


def free_ports(n):
    ports = []
    while len(ports) < n:
        port = next(own_ports()[1])
        with socket.socket() as s, contextlib.suppress(OSError):
            s.bind(('127.0.0.1', port))
            ports.append(port)
    return ports


class Node:
    """One iliond with a data directory of its own."""

    START_S = 60
    launched = weakref.WeakSet()

    def __init__(self, path, partitioner='Murmur3Partitioner', config='', properties=(),
                 environment=None):
        self.path = path
        self.dir = tempfile.mkdtemp(prefix='ilion-compat-')
        self.host = '127.0.0.1'
        self.rpc_port, self.native_port, self.storage_port, self.admin_port = free_ports(4)
        self.properties = list(properties)
        self.environment = dict(os.environ, **(environment or {}))
        self.process = None
        conf = pathlib.Path(self.dir, 'conf')
        conf.mkdir()
        conf.joinpath('cassandra.yaml').write_text(
            CONFIG.format(dir=self.dir, rpc_port=self.rpc_port, native_port=self.native_port,
                          storage_port=self.storage_port, partitioner=partitioner) + config)
        self.output = os.path.join(self.dir, 'output')

    def command(self):
        properties = [f'-Dcassandra.jmx.local.port={self.admin_port}',
                      f'-Dcassandra.logdir={self.dir}'] + self.properties
        if self.path == program():  # an older release lacks the key
            properties.insert(0, f'-Dcassandra.settings.nodes_on_machine={NODES_ON_MACHINE}')
        return [str(self.path), '-f', '-c', os.path.join(self.dir, 'conf')] + properties

    def launch(self):
        self.launched.add(self)
        with open(self.output, 'ab') as out:
            self.process = subprocess.Popen(self.command(), stdout=out, stderr=out,
                                            stdin=subprocess.DEVNULL, cwd=self.dir,
                                            env=self.environment)

    def start(self):
        self.launch()
        end = time.monotonic() + self.START_S
        for port in (self.native_port, self.rpc_port, self.admin_port):
            while not self.answers(port):
                if self.process.poll() is not None:
                    raise RuntimeError('iliond ended at once:\n' + self.log())
                if time.monotonic() > end:
                    raise RuntimeError('iliond does not listen:\n' + self.log())
                time.sleep(0.02)
        return self

    def answers(self, port):
        try:
            socket.create_connection((self.host, port), 1).close()
            return True
        except OSError:
            return False

    def log(self):
        return pathlib.Path(self.output).read_text(errors='replace')[-4000:]

    @property
    def running(self):
        return self.process is not None and self.process.poll() is None

    def stop(self):
        """Ends it as an operator would; the exit code."""
        return self._end(signal.SIGTERM)

    def cpu_s(self):
        """Processor time it has used, of all threads."""
        fields = open(f'/proc/{self.process.pid}/stat').read().rpartition(')')[2].split()
        return (int(fields[11]) + int(fields[12])) / os.sysconf('SC_CLK_TCK')

    def verify(self):
        """All that was written fits what it was written into, down to the values."""
        nodetool = [self.path.parents[1] / 'tools' / 'nodetool', '-h', self.host, '-p',
                    str(self.admin_port)]
        for command in ['flush'], ['verify', '-e']:
            done = subprocess.run(nodetool + command, capture_output=True, text=True, timeout=120)
            assert done.returncode == 0, done

    def kill(self):
        """A crash."""
        return self._end(signal.SIGKILL)

    def _end(self, how):
        if not self.running:
            return self.process.returncode if self.process else None
        self.process.send_signal(how)
        try:
            return self.process.wait(60)
        except subprocess.TimeoutExpired:
            self.process.kill()
            self.process.wait()
            raise RuntimeError('iliond did not end:\n' + self.log())

    def restart(self):
        self.stop()
        return self.start()

    def remove(self):
        if self.running:
            self.process.kill()
            self.process.wait()
        shutil.rmtree(self.dir, ignore_errors=True)


def require_program():
    path = program()
    if not path:
        pytest.skip('iliond is not built: build/server/iliond is missing (or set ILIOND)')
    return path


@pytest.fixture
def own_allocator():
    """For a test that measures a node's memory."""
    if b'__sanitizer_' in require_program().read_bytes():
        pytest.skip('sanitizers bring their own allocator')


@pytest.fixture(scope='session')
def node():
    """One node for the whole session; .rpc_port .native_port .stop() .kill() .restart()."""
    n = Node(require_program())
    try:
        yield n.start()
        assert n.running, 'iliond ended by itself:\n' + n.log()
        n.verify()
        assert n.stop() == 0, n.log()
    finally:
        n.remove()


@pytest.fixture
def make_node():
    """make_node(**options) starts a node of one's own."""
    path, made = require_program(), []

    def make(**options):
        made.append(Node(path, **options))
        return made[-1].start()

    yield make
    for n in made:
        n.remove()
