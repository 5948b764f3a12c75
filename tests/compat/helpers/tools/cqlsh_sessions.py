"""Runs cqlsh, also in a terminal."""
import os
import pathlib
import pty
import select
import signal
import subprocess
import time

import pytest

from conftest import TOOLS

PROGRAM = pathlib.Path(os.environ.get('CQLSH', TOOLS / 'cqlsh'))


class Wire:
    """A port of the node and the options to speak to it."""

    def __init__(self, name, port, *options):
        self.name, self.port, self.options = name, port, options

    def command(self, node, *more):
        return [str(PROGRAM), *self.options, '127.0.0.1', str(getattr(node, self.port)), *more]


WIRES = [Wire('native', 'native_port'), Wire('native_on_9160', 'rpc_port'),
         Wire('thrift', 'rpc_port', '--thrift')]


@pytest.fixture(params=WIRES, ids=lambda w: w.name)
def wire(request):
    return request.param


@pytest.fixture
def home(tmp_path, monkeypatch):
    monkeypatch.setenv('HOME', str(tmp_path))
    # libedit never frees the names of functions added to it; for builds with a leak detector.
    (tmp_path / 'leaks').write_text('leak:wcsdup\n')
    monkeypatch.setenv('LSAN_OPTIONS', f'print_suppressions=0:suppressions={tmp_path}/leaks')
    for name in ('CQLSH_HOST', 'CQLSH_PORT'):
        monkeypatch.delenv(name, raising=False)
    return tmp_path


class Terminal:
    """cqlsh on a pseudo-terminal."""

    def __init__(self, command):
        self.pid, self.fd = pty.fork()
        if self.pid == 0:
            os.environ['TERM'] = 'dumb'
            os.execv(command[0], command)
        self.seen = ''

    def expect(self, text, timeout=60):
        """Reads until this was seen; what came up to it."""
        end = time.monotonic() + timeout
        while text not in self.seen:
            left = end - time.monotonic()
            assert left > 0 and select.select([self.fd], [], [], left)[0], (text, self.seen)
            try:
                data = os.read(self.fd, 65536)
            except OSError:
                data = b''
            assert data, ('ended', text, self.seen)
            self.seen += data.decode().replace('\r', '')
        before, self.seen = self.seen.split(text, 1)
        return before

    def type(self, text):
        os.write(self.fd, text.encode())

    def end(self, timeout=60):
        """Waits for its end; the exit code."""
        while True:
            assert select.select([self.fd], [], [], timeout)[0], ('does not end', self.seen)
            try:
                if not os.read(self.fd, 65536):
                    break
            except OSError:
                break
        os.close(self.fd)
        return os.waitstatus_to_exitcode(os.waitpid(self.pid, 0)[1])


@pytest.fixture
def terminal(node, wire, home):
    made = []

    def start(*more):
        made.append(Terminal(wire.command(node, *more)))
        return made[-1]

    yield start
    for t in made:
        try:
            os.kill(t.pid, signal.SIGKILL)
            os.waitpid(t.pid, 0)
        except (ProcessLookupError, ChildProcessError):
            pass


pytestmark = pytest.mark.skipif(not PROGRAM.is_file(), reason='cqlsh is not built')
names = iter(range(1000))


@pytest.fixture
def run(node, home, tmp_path):
    """Runs statements in a keyspace with a table t and in a folder of their own."""
    ks = f'copy_{next(names)}'

    def run(text, *options, status=0):
        r = subprocess.run([str(PROGRAM), '127.0.0.1', str(node.native_port), *options, '-k', ks],
                           input=text, capture_output=True, text=True, timeout=300, cwd=tmp_path)
        assert r.returncode == status, (r.stdout, r.stderr)
        run.err = r.stderr
        return r.stdout

    subprocess.run([str(PROGRAM), '127.0.0.1', str(node.native_port), '-e', f"""
        CREATE KEYSPACE {ks} WITH replication = {{'class': 'SimpleStrategy', 'replication_factor': 1}};
        CREATE TABLE {ks}.t (k int PRIMARY KEY, name text, v double, day date);"""], check=True)
    return run
