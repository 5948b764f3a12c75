"""A node starts on a disk without any free space, serves reads, and writes again when space returns."""
import contextlib
import errno
import pathlib
import shutil
import subprocess
import time

import pytest

from conftest import Node, require_program
from driver import connected, keyspace_of

from cassandra.protocol import OverloadedErrorMessage  # noqa: E402

ROWS = 20


class CrampedNode(Node):
    """All its files, the log too, lie on a small file system of a mount namespace."""

    def mount(self, stack):
        script = 'mount -t tmpfs -o size=48m tmpfs "$0" && echo && read _'
        self.holder = stack.enter_context(subprocess.Popen(
            ['unshare', '-rm', 'sh', '-c', script, self.dir], stdin=subprocess.PIPE, stdout=subprocess.PIPE))
        if not self.holder.stdout.readline():
            pytest.skip('cannot mount a tmpfs in a user namespace')
        self.disk = pathlib.Path(f'/proc/{self.holder.pid}/root{self.dir}')
        shutil.copytree(pathlib.Path(self.dir, 'conf'), self.disk / 'conf')

    def command(self):
        return ['nsenter', '-t', str(self.holder.pid), '-U', '-m', '--preserve-credentials', *super().command()]

    def fill(self):
        with pytest.raises(OSError) as full, open(self.disk / 'filler', 'ab', buffering=0) as filler:
            while True:
                filler.write(bytes(1 << 20))
        assert full.value.errno == errno.ENOSPC


@pytest.fixture
def cramped():
    with contextlib.ExitStack() as stack:
        node = CrampedNode(require_program(), config='commitlog_segment_size: 1MiB\n')
        stack.callback(node.remove)
        node.mount(stack)
        yield node.start()


def check_reads(session):
    assert session.execute('SELECT count(*) FROM t').one()[0] == ROWS
    assert session.execute('SELECT k FROM t WHERE v = 3').one().k == 3
    assert session.execute('SELECT k FROM by_v WHERE v = 3').one().k == 3


def write_when_possible(session):
    end = time.monotonic() + 60
    while True:
        try:
            return session.execute('UPDATE t SET v = 100 WHERE k = 0')
        except OverloadedErrorMessage:
            assert time.monotonic() < end
            time.sleep(0.1)


@pytest.mark.parametrize('ending', ['stop', 'kill'])
def test_start_without_space(cramped, ending):
    with connected(cramped) as session:
        keyspace_of(session, 'cramped')
        session.execute('CREATE TABLE t (k int PRIMARY KEY, v int)')
        session.execute('CREATE INDEX ON t (v)')
        session.execute('CREATE MATERIALIZED VIEW by_v AS SELECT * FROM t '
                        'WHERE v IS NOT NULL AND k IS NOT NULL PRIMARY KEY (v, k)')
        for k in range(ROWS):
            session.execute('INSERT INTO t (k, v) VALUES (%s, %s)', (k, k))
        check_reads(session)
    getattr(cramped, ending)()
    cramped.fill()
    with connected(cramped.start(), 'cramped') as session:
        check_reads(session)
        with pytest.raises(OverloadedErrorMessage, match='(?i)no space left'):
            session.execute('INSERT INTO t (k, v) VALUES (-1, -1)')
        (cramped.disk / 'filler').unlink()
        write_when_possible(session)
    cramped.kill()
    with connected(cramped.start(), 'cramped') as session:
        check_reads(session)
        assert session.execute('SELECT v FROM t WHERE k = 0').one().v == 100
