"""ilion-cdc loses no change that a node with a wrong clock has logged."""
import json
import subprocess
import time

import pytest

from cdc_tool import ON, command, following, run_once
from preloading import preloaded
from rings import PATIENCE_S, Ring, quorum
from waiting import eventually

pytestmark = pytest.mark.rings


class Pair:
    """The tool reads from `right`. The clock of `wrong`, which coordinates the writes, can be set."""

    def __init__(self, ring, session, link):
        self.right, self.wrong = ring.nodes
        self.ring, self.session, self.link = ring, session, link

    def execute(self, text):
        return self.session.execute(quorum(text))

    def set_clock(self, behind_s):
        new = self.link.with_suffix('.new')
        new.symlink_to(str(behind_s))
        new.replace(self.link)

    def await_measurement(self, behind_s):
        with self.ring.cluster(self.right) as cluster:
            session = cluster.connect()

            def is_measured():
                clocks = dict(session.execute('SELECT address, toUnixTimestamp(clock) FROM system_distributed.cdc_clocks'))
                return len(clocks) == 2 and abs(clocks[self.right.host] - clocks[self.wrong.host] - 1000 * behind_s) < 300
            eventually(is_measured)


@pytest.fixture(scope='module')
def started(tmp_path_factory):
    ring, folder = Ring(n=2), tmp_path_factory.mktemp('clock')
    ring.nodes[1].environment.update(preloaded('past_clock.c', folder), CLOCK_BEHIND_LINK=str(folder / 'behind'))
    try:
        ring.start()
        with ring.cluster(ring.nodes[1]) as cluster:
            pair = Pair(ring, cluster.connect(), folder / 'behind')
            pair.session.use_client_timestamp = False
            pair.execute("CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 2}")
            for table in 'running', 'resumed', 'stopped':
                pair.execute(f'CREATE TABLE ks.{table} (k int PRIMARY KEY) {ON}')
            yield pair
    finally:
        ring.remove()


@pytest.fixture
def pair(started):
    started.set_clock(0)
    started.await_measurement(0)
    return started


def keys(done):
    assert done.returncode == 0, done.stderr
    return {json.loads(line)['key']['k'] for line in done.stdout.splitlines()}


def test_a_clock_falls_behind_while_the_tool_runs(pair):
    """The first writes precede the measurement, and the others follow it."""
    with following(command(pair.right, 'ks.running')) as (_, next_line):
        pair.execute('INSERT INTO ks.running (k) VALUES (0)')
        seen = {json.loads(next_line())['key']['k']}
        pair.set_clock(6)
        for k in range(1, 40):
            pair.execute(f'INSERT INTO ks.running (k) VALUES ({k})')
            time.sleep(0.1)
        while seen != set(range(40)):
            seen.add(json.loads(next_line())['key']['k'])


def test_a_clock_falls_behind_between_two_runs(pair, tmp_path):
    arguments = '--checkpoint', tmp_path / 'at', 'ks.resumed'
    assert run_once(pair.right, *arguments).stderr == ''
    pair.set_clock(4)
    pair.execute('INSERT INTO ks.resumed (k) VALUES (1)')
    pair.await_measurement(4)
    done = run_once(pair.right, *arguments)
    assert keys(done) == {1} and f'the clock of {pair.wrong.host} is' in done.stderr
    time.sleep(1)  # the tool has run without a delay
    pair.execute('INSERT INTO ks.resumed (k) VALUES (2)')
    assert keys(run_once(pair.wrong, *arguments)) == {2}  # the same skew repeats nothing, from either node


def test_the_tool_stops_for_a_clock_that_is_far_behind(pair, tmp_path):
    arguments = '--checkpoint', tmp_path / 'at', 'ks.stopped'
    with subprocess.Popen(command(pair.right, *arguments), stderr=subprocess.PIPE, text=True) as tool:
        try:
            eventually((tmp_path / 'at').exists)
            pair.set_clock(3600)
            pair.execute('INSERT INTO ks.stopped (k) VALUES (1)')
            assert 'Synchronize the clocks' in tool.communicate(timeout=PATIENCE_S)[1] and tool.returncode == 1
        finally:
            tool.kill()
    pair.set_clock(0)
    pair.await_measurement(0)
    assert keys(run_once(pair.right, *arguments)) == {1}
