"""A node starts on a disk without any free space, serves reads, and writes again when space returns."""
import contextlib
import time

import pytest

from conftest import require_program
from driver import connected, keyspace_of
from small_disks import CrampedNode

from cassandra.protocol import OverloadedErrorMessage  # noqa: E402

ROWS = 20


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
