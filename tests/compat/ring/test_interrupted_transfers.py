"""Whoever is given what it lacks, or gives it, stands still, dies, or has no space left meanwhile."""
import os
import re
import signal
import subprocess

import pytest

from conftest import require_program
from joining import ROWS, check, growing, wait_for_line  # noqa: F401
from hinted_rings import QUICK, make, own_rows, wait_for_rows, wait_owed, write
from rings import LONG_TIMEOUTS, Ring, RingNode
from waiting import eventually

cassandra = pytest.importorskip('cassandra', reason='python3-cassandra is not installed')
from cassandra import ConsistencyLevel as CL  # noqa: E402
from cassandra.concurrent import execute_concurrent_with_args  # noqa: E402

DISK = 'commitlog_segment_size: 1MiB\ncommitlog_total_space: 4MiB\n'


class CrampedNode(RingNode):
    """Its files are on a disk of 48 MiB, in a mount namespace of its own: they end with the process."""

    def __init__(self, *args):
        super().__init__(*args)
        self.disk = os.path.join(self.dir, 'disk')
        os.mkdir(self.disk)
        yaml = os.path.join(self.dir, 'conf', 'cassandra.yaml')
        text = open(yaml).read()
        open(yaml, 'w').write(re.sub(rf'{self.dir}/(data|commitlog)', rf'{self.disk}/\1', text))

    def command(self):
        return ['unshare', '--user', '--map-root-user', '--mount', 'sh', '-c',
                'mount -t tmpfs -o size=48m tmpfs "$0" && exec "$@"', self.disk, *super().command()]

    @property
    def filler(self):
        return f'/proc/{self.process.pid}/root{self.disk}/filler'

    def fill(self):
        with open(self.filler, 'wb', buffering=0) as f:
            try:
                while f.write(b'x' * 4096):
                    pass
            except OSError:
                pass


@pytest.fixture(scope='module')
def ring():
    """Whole at the end of each test. The third has little space."""
    r = Ring(config=QUICK + LONG_TIMEOUTS + DISK + 'auto_repair:\n  enabled: false\n')
    cramped = CrampedNode(require_program(), 3, (r.nodes[0].rpc_port, r.nodes[0].native_port,
                                                 r.nodes[0].storage_port, r.nodes[2].admin_port), QUICK + DISK)
    if subprocess.run(cramped.command()[:6] + ['mount -t tmpfs tmpfs "$0"', cramped.disk], capture_output=True).returncode:
        cramped.remove()
        pytest.skip('no mount namespaces for users')
    r.nodes[2].remove()
    r.nodes[2] = cramped
    try:
        r.start()
        yield r
    finally:
        r.remove()


def stand_still(ring, node, meanwhile=None):
    """For so long that the others take it for dead."""
    other = next(n for n in ring.nodes if n is not node)
    node.signal(signal.SIGSTOP)
    eventually(lambda: any(state[0] == 'D' and host == node.host for state, host in ring.states(other)))
    if meanwhile:
        meanwhile()
    node.signal(signal.SIGCONT)


def test_hints(ring):
    first, _, third = ring.nodes
    rows = range(4000)
    with ring.cluster(first) as c:
        make(c.connect(), 'slowly', 3, 'k int PRIMARY KEY, v blob')
        ring.nodetool(first, 'sethintedhandoffthrottlekb', '40')
        stand_still(ring, third, lambda: write(c.connect(), rows, CL.ONE, 'slowly.t', os.urandom(1000)))
    eventually(lambda: own_rows(ring, third, 'slowly.t'))
    stand_still(ring, third)
    stand_still(ring, first)
    some = own_rows(ring, third, 'slowly.t')
    assert some and some != set(rows)
    ring.nodetool(first, 'sethintedhandoffthrottlekb', '0')
    wait_for_rows(ring, third, set(rows), 'slowly.t')


def test_a_full_disk(ring):
    """What it refuses it is given later: by hints, or by a repair."""
    first, _, third = ring.nodes
    with ring.cluster(first) as c:
        session = c.connect()
        make(session, 'cramped', 3, 'k int PRIMARY KEY, v blob')
        session.execute("ALTER TABLE cramped.t WITH compression = {'enabled': false}")  # or the equal rows take no space
        ring.nodetool(third, 'flush')  # or the commit log of earlier tests frees space later
        third.fill()
        # A write gets no hint if the full replica refuses it after disablehandoff. At ALL, each waits for that answer.
        insert = session.prepare('INSERT INTO cramped.t (k, v) VALUES (?, ?)')
        insert.consistency_level, value = CL.ALL, os.urandom(1000)
        results = execute_concurrent_with_args(session, insert, [(k, value) for k in range(3000)], raise_on_first_error=False)
        assert {type(result) for is_done, result in results if not is_done} <= {cassandra.WriteFailure, cassandra.WriteTimeout}
        wait_owed(ring, first, True)
        eventually(lambda: first.log_lines('Hinted handoff to', third.host, 'space'))
        ring.nodetool(first, 'disablehandoff')
        write(session, range(3000, 6000), CL.QUORUM, 'cramped.t', os.urandom(1000))
    with pytest.raises(subprocess.CalledProcessError) as failure:
        ring.nodetool(first, 'repair', 'cramped')
    assert 'space' in failure.value.stdout
    assert len(own_rows(ring, third, 'cramped.t')) < 3000
    os.unlink(third.filler)
    eventually(lambda: own_rows(ring, third, 'cramped.t') >= set(range(3000)))
    ring.nodetool(first, 'repair', 'cramped')
    assert own_rows(ring, third, 'cramped.t') == set(range(6000))
    ring.nodetool(first, 'enablehandoff')


def test_a_join(request):
    """The new node stands still, then one that gives it rows; another one dies and comes back."""
    ring = request.getfixturevalue('growing')
    one, two, new = ring.nodes
    for node in one, two:  # keeps the streams running until the faults arrive
        ring.nodetool(node, 'setstreamthroughput', '1')
    new.launch()
    wait_for_line(new, 'JOINING: Starting to bootstrap')
    stand_still(ring, new)
    wait_for_line(new, 'Streamed one.t')
    stand_still(ring, two, one.kill)
    assert not new.log_lines('Bootstrap completed')
    ring.nodetool(two, 'setstreamthroughput', '0')
    one.start()
    wait_for_line(new, 'Startup complete')
    ring.wait_states({'UN': 3})
    check(ring, range(ROWS))
