"""Plants each cause of slowness on a ring of three, beside ordinary load, and expects that finding and no other.

The tests share the ring and run in order. A finding about a table ends when the table is dropped.
"""
import contextlib
import os
import signal
import subprocess
import sys
import time

import pytest

from admin_client import ask, nodetool
from console_client import get
from load import Client, load, repeating
from rings import Ring, change_config
from waiting import eventually

pytestmark = pytest.mark.rings
pytest_plugins = ['browser']

CONFIG = ('partition_size_warn_threshold: 4MiB\nphi_convict_threshold: 16\nauto_snapshot: false\n'
          'read_request_timeout: 30s\nwrite_request_timeout: 30s\nrange_request_timeout: 30s\n')
TOKENS = [6 * 10**18, 7 * 10**18, 8 * 10**18]  # uneven, which matters only below a replication factor of 3
SATURATION = {'cpu_saturated', 'disk_saturated'}
PATIENCE_S = 120
LOWEST_PRIORITY = 19  # with a higher one, the kernel still serves the nodes so well that their requests are not slow


def ordinary(i):
    key = i * 7919 % 5000
    return f'SELECT * FROM shop.plain WHERE k = {key}' if i % 2 else f'INSERT INTO shop.plain (k, v) VALUES ({key}, {i})'


def execute(ring, *statements):
    with Client(ring.nodes[0]) as client:
        assert client.run(statements) == 0


def create_keyspace(ring, name, factor):
    execute(ring, f"CREATE KEYSPACE {name} WITH replication = {{'class': 'SimpleStrategy', 'replication_factor': {factor}}}")


@pytest.fixture(scope='module')
def ring():
    ring = Ring(config=CONFIG)
    try:
        for node, token in zip(ring.nodes, TOKENS):
            change_config(node, 'num_tokens: 256', f'num_tokens: 1\ninitial_token: {token}')
            node.properties.append('-Dcassandra.ring_delay_ms=1000')
        ring.start()
        create_keyspace(ring, 'shop', 3)
        execute(ring, 'CREATE TABLE shop.plain (k int PRIMARY KEY, v int)')
        with load(ring.nodes, ordinary, depth=4, pause_s=0.05):
            yield ring
    finally:
        ring.remove()


@pytest.fixture
def table(ring):
    execute(ring, 'CREATE TABLE shop.t (k text, c int, v text, PRIMARY KEY (k, c))')
    yield
    execute(ring, 'DROP TABLE shop.t')


def findings(ring, expected=None):
    """Other tests may really saturate the machine or keep a node from answering, so that is left out.

    The rules for saturation have a unit test."""
    reasons = get(ring.nodes[1], 'diagnosis')['reasons']
    return [reason for reason in reasons if reason['kind'] == expected or reason['kind'] not in {*SATURATION, 'nodes_silent'}]


def expect(ring, kind):
    """Waits for the finding, which must be the only one. None: waits until there is none."""
    end = time.monotonic() + PATIENCE_S
    while True:
        found = findings(ring, kind)
        kinds = [reason['kind'] for reason in found]
        if kind in kinds or not (kind or kinds) or time.monotonic() > end:
            assert kinds == ([kind] if kind else []), found
            assert all(reason['text'] and reason['evidence'] and reason['advice'] for reason in found)
            return found[0] if kind else None


def subject(finding):
    return finding['keyspaces'], finding['table'], finding.get('partition'), finding.get('statement')


def test_heavy_even_load_raises_no_finding(ring):
    with load(ring.nodes, ordinary, 32, 0, '127.0.0.8'), load(ring.nodes, ordinary, 32, 0, '127.0.0.9'):
        end = time.monotonic() + 20  # long enough for every rule
        while time.monotonic() < end:
            assert findings(ring) == []
    done = nodetool(ring.nodes[0], 'diagnose')
    assert (done.returncode, 'All is well' in done.stdout) in {(0, True), (3, False)}
    assert done.returncode == 0 or 'saturated' in done.stdout or 'not answer' in done.stdout


def test_hot_partition(ring, table, browser):
    with load(ring.nodes, lambda i: f"SELECT * FROM shop.t WHERE k = '{'celebrity' if i % 4 else i}'"):
        found = expect(ring, 'hot_partition')
        assert subject(found) == (['shop'], 't', 'celebrity', 'SELECT * FROM shop.t WHERE k = ?')
        done = nodetool(ring.nodes[2], 'diagnose')
        assert done.returncode == 3
        assert all(words in done.stdout for words in (found['text'], 'partition celebrity', found['statement'], found['advice']))

        page = browser.open(ring.nodes[0])
        verdict = page.getByRole('region', name='Diagnosis')
        verdict.getByText('partition celebrity').waitFor()
        verdict.getByRole('link', name='shop.t', exact=True).click()
        page.getByRole('region', name='Hot partitions').getByText('celebrity').waitFor()
    for node in ring.nodes:
        assert not node.log_lines('celebrity') and 'celebrity' not in ask(node, 'GET /metrics').text


def test_several_hot_partitions_beside_a_scan(ring, table):
    execute(ring, *(f"INSERT INTO shop.t (k, c, v) VALUES ('{i}', 0, '{i}')" for i in range(4000)))
    with (load(ring.nodes[:1], lambda i: "SELECT * FROM shop.t WHERE v = '' ALLOW FILTERING", 1, 0.5),
          load(ring.nodes, lambda i: f"SELECT * FROM shop.t WHERE k = '{i % 6 or i}'", 64, 0)):
        eventually(lambda: {reason['kind'] for reason in findings(ring)} == {'wasteful_scan', 'hot_partition'})


def test_refused_requests_make_a_partition_hot(ring, table):
    execute(ring, "ALTER TABLE shop.t WITH per_partition_rate_limit = {'max_reads_per_second': 1}")
    with Client(ring.nodes[0]) as client:
        assert client.run(["SELECT * FROM shop.t WHERE k = 'limited'"] * 10000) > 9000
    assert expect(ring, 'hot_partition')['partition'] == 'limited'


def test_huge_partition(ring, table):
    execute(ring, *(f"INSERT INTO shop.t (k, c, v) VALUES ('{k}', {c}, '{'x' * 50000}')" for k, n in (('whale', 100), ('fish', 9))
                    for c in range(n)))
    assert subject(expect(ring, 'huge_partition')) == (['shop'], 't', 'whale', None)
    for node in ring.nodes:
        ring.nodetool(node, 'flush', 'shop', 't')
    assert subject(expect(ring, 'huge_partition')) == (['shop'], 't', 'whale', None)


def test_reads_over_tombstones(ring, table):
    execute(ring, *(f"DELETE FROM shop.t WHERE k = 'queue' AND c = {c}" for c in range(1100)))
    with load(ring.nodes, lambda i: "SELECT * FROM shop.t WHERE k = 'queue' LIMIT 1", 1, 0.05):
        found = expect(ring, 'tombstone_reads')
    assert subject(found) == (['shop'], 't', 'queue', 'SELECT * FROM shop.t WHERE k = ? LIMIT ?')
    assert '1,100 tombstones' in found['evidence']


def test_reads_over_the_tombstones_of_many_partitions(ring, table):
    execute(ring, *(f"DELETE FROM shop.t WHERE k = '{k}' AND c = {c}" for k in range(30) for c in range(50)))
    execute(ring, *[f'SELECT * FROM shop.t WHERE k IN {tuple(map(str, range(30)))}'] * 3)
    found = expect(ring, 'tombstone_reads')
    assert found.get('partition') is None and '1,500 tombstones' in found['evidence']


def test_an_aggregate_of_a_partition_is_no_wasteful_scan(ring, table):
    execute(ring, *(f"INSERT INTO shop.t (k, c) VALUES ('day', {c})" for c in range(300)))
    execute(ring, *["SELECT count(*) FROM shop.t WHERE k = 'day'"] * 40)
    assert findings(ring) == []


def test_wasteful_scan(ring, table):
    execute(ring, *(f"INSERT INTO shop.t (k, c, v) VALUES ('{i}', 0, '{i}')" for i in range(2000)))
    with load(ring.nodes[:1], lambda i: f"SELECT * FROM shop.t WHERE v = '{i}' ALLOW FILTERING", 1, 0.05):
        found = expect(ring, 'wasteful_scan')
    assert subject(found) == (['shop'], 't', None, 'SELECT * FROM shop.t WHERE v = ? ALLOW FILTERING')


@pytest.mark.parametrize('coordinators, depth', [(1, 8), (3, 1)])
def test_contention(ring, table, coordinators, depth):
    with load(ring.nodes[:coordinators], lambda i: f"UPDATE shop.t SET v = 'a' WHERE k = 'lock' AND c = 0 IF v != '{i}'", depth, 0):
        found = expect(ring, 'lwt_contention')
    assert subject(found) == (['shop'], 't', 'lock', 'UPDATE shop.t SET v = ? WHERE k = ? AND c = ? IF v != ?')


def test_compaction_falling_behind(ring, table):
    node = ring.nodes[2]
    ring.nodetool(node, 'disableautocompaction', 'shop', 't')
    for i in range(14):
        with Client(node) as client:
            assert client.run([f"INSERT INTO shop.t (k, c) VALUES ('{i}', 0)"]) == 0
        ring.nodetool(node, 'flush', 'shop', 't')
    found = expect(ring, 'compaction_behind')
    assert (found['table'], found['nodes']) == ('t', [node.host]) and 'enableautocompaction' in found['advice']
    ring.nodetool(node, 'enableautocompaction', 'shop', 't')
    expect(ring, None)


def test_uneven_ownership(ring):
    create_keyspace(ring, 'single', 1)
    try:
        execute(ring, 'CREATE TABLE single.t (k int PRIMARY KEY)')
        found = expect(ring, 'uneven_ownership')
    finally:
        execute(ring, 'DROP KEYSPACE single')
    assert (found['keyspaces'], found['nodes']) == (['single'], [ring.nodes[0].host]) and '89 %' in found['evidence']


def test_a_coordinator_counts_what_other_replicas_have_scanned(ring):
    create_keyspace(ring, 'remote', 1)
    try:
        execute(ring, 'CREATE TABLE remote.t (k int, c int, PRIMARY KEY (k, c))')
        for statement in 'INSERT INTO remote.t (k, c) VALUES (1, 1)', 'DELETE FROM remote.t WHERE k = 1 AND c = 2':
            execute(ring, statement)
            for node in ring.nodes:
                ring.nodetool(node, 'flush', 'remote')
        for node in ring.nodes:
            with Client(node) as client:
                assert client.run(['SELECT * FROM remote.t WHERE k = 1', 'SELECT * FROM remote.t']) == 0
            counts = [[s['total'][f'{what}_scanned'] for what in ('rows', 'tombstones', 'sstables')]
                      for s in get(node, 'statements')['statements'] if s['statement'].startswith('SELECT * FROM remote.t')]
            assert counts == [[1, 1, 2]] * 2
    finally:
        execute(ring, 'DROP KEYSPACE remote')


def test_dominant_client(ring):
    with load(ring.nodes, ordinary, 64, 0, '127.0.0.7'):
        assert '127.0.0.7' in expect(ring, 'dominant_client')['text']
    expect(ring, None)


def test_slow_replica(ring):
    slow = ring.nodes[2]

    def stall():
        slow.signal(signal.SIGSTOP)
        time.sleep(0.6)
        slow.signal(signal.SIGCONT)

    with repeating(stall, 0.2):
        assert expect(ring, 'slow_replica')['nodes'] == [slow.host]
    expect(ring, None)


@pytest.mark.alone
def test_saturated_cpu(ring):
    """The last test: the nodes cannot regain their priority."""
    with contextlib.ExitStack() as stack:
        for node in ring.nodes:
            for thread in os.listdir(f'/proc/{node.process.pid}/task'):
                os.setpriority(os.PRIO_PROCESS, int(thread), LOWEST_PRIORITY)
        for _ in range(4 * os.cpu_count()):
            burner = stack.enter_context(subprocess.Popen([sys.executable, '-c', 'while True: pass']))
            stack.callback(burner.kill)
        assert expect(ring, 'cpu_saturated')['nodes']
