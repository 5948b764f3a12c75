"""The verdict on what fails or is owed, the advice that it gives, and the history of findings and events.

The problems that must last for a while are in tests/unit/coordinator/sweeps/test_diagnosis.c.
"""
import pathlib
import re
import shutil
import time

import pytest

from admin_client import ask, nodetool
from console_client import change, create_keyspace, get, run
from load import Client
from monitor_client import entry
from ring_groups import a_ring
from joining import lose_disk
from rings import Ring, change_config
from waiting import eventually

pytest_plugins = ['browser']

MARKUP = '<img src=x onerror=alert(1)>'


def ok(node, *args):
    done = nodetool(node, *args)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def finding(node, kind):
    return next((reason for reason in get(node, 'diagnosis')['reasons'] if reason['kind'] == kind), None)


def past(node, kind):
    answer = get(node, 'events')
    return [one for one in answer['findings'] + answer['events'] if one['kind'] == kind]


def texts(node, kind):
    return [one['text'] for one in past(node, kind)]


def execute(node, statements, source='127.0.0.1'):
    """Returns the number of errors."""
    with Client(node, source) as client:
        return client.run(statements)


def fill(node, rows=400):
    create_keyspace(node, 'ks')
    run(node, 'CREATE TABLE ks.t (k int PRIMARY KEY, v text)')
    assert execute(node, (f"INSERT INTO ks.t (k, v) VALUES ({k}, '{k:0100}')" for k in range(rows))) == 0


def test_corruption_and_failing_requests_are_found_and_remembered(make_node, browser):
    node = make_node()
    fill(node)
    change(node, 'read_request_timeout', '7s')
    ask(node, 'POST /api/v1/snapshot/clear?tag=%3Cimg%20src%3Dx%20onerror%3Dalert(1)%3E')
    assert node.stop() == 0
    sstable, = pathlib.Path(node.dir).glob('**/ks/t-*/*-Data.ldb')
    with sstable.open('r+b') as file:
        file.seek(200)
        file.write(b'damaged')
    node.start()
    assert execute(node, ['SELEKT'] * 50) == 50 and execute(node, ['SELECT * FROM ks.t']) == 1
    assert finding(node, 'corrupt_sstables')['table'] == 't' and not finding(node, 'requests_failing')

    assert execute(node, ['SELECT v FROM ks.t'] * 50, '127.0.0.7') == 50
    failing = get(node, 'diagnosis')['reasons'][0]
    assert (failing['kind'], failing['level'], failing['client']) == ('requests_failing', 'critical', '127.0.0.7')
    done = nodetool(node, 'diagnose')
    assert done.returncode == 3 and re.search(r'Statement: +SELECT v FROM ks.t\n +Client: +127.0.0.7', done.stdout)
    assert eventually(lambda: past(node, 'requests_failing'))[0]['ongoing']

    run(node, 'DROP TABLE ks.t')
    node.restart()
    assert not finding(node, 'corrupt_sstables') and not past(node, 'corrupt_sstables')[0]['ongoing']
    assert texts(node, 'schema_change')[1:] == ['Table ks.t was created.', 'Table ks.t was dropped.']
    assert len(past(node, 'node_started')) == 3
    pointer = r'\d+ earlier findings? ended in the last 24 hours; see nodetool diagnose --since 24h'
    assert re.search(pointer, nodetool(node, 'diagnose').stdout)
    for options in ['--history'], ['--since', '1h'], ['--at', '10m'], ['--since', '2020-01-01', '--until', '2999-01-01 03:00']:
        assert re.search(r'(?s)\(corrupt_sstables\).*When:.*Setting read_request_timeout changed', ok(node, 'diagnose', *options))
    assert ok(node, 'diagnose', '--at', '3h').startswith('0 findings and 0 events')
    assert re.match(r'.* from \S+T00:30:00Z to \S+T01:30:00Z', ok(node, 'diagnose', '--at', '3:00+02:00'))
    for options in ['--at', 'noon'], ['--at', '25:00'], ['--at', '1h', '--since', '2h'], ['--since', '1h', '--until', '2h']:
        assert nodetool(node, 'diagnose', *options).returncode == 1

    page = browser.open(node, 'history')
    findings, events = (page.getByRole('region', name=name) for name in ('Problems', 'Events'))
    findings.getByText('from client 127.0.0.7').waitFor()
    events.getByText(MARKUP).waitFor()
    page.getByLabel('Around this time').fill('2020-01-01T03:00')
    findings.getByText('Nothing needed attention').waitFor()


def test_the_advice_for_a_huge_partition_works(make_node):
    node = make_node(config='partition_size_warn_threshold: 256KiB\n')
    create_keyspace(node, 'ks')
    run(node, 'CREATE TABLE ks.t (k int, c int, v text, PRIMARY KEY (k, c))')
    for deletions in ['DELETE FROM ks.t WHERE k = 1 AND c > 0'], [f'DELETE FROM ks.t WHERE k = 1 AND c = {c}' for c in range(9)]:
        assert execute(node, (f"INSERT INTO ks.t (k, c, v) VALUES (1, {c}, '{'x' * 50000}')" for c in range(10))) == 0
        ok(node, 'flush', 'ks')
        assert 'garbagecollect' in eventually(lambda: finding(node, 'huge_partition'))['advice']
        assert execute(node, deletions) == 0
        ok(node, 'garbagecollect', 'ks', 't')
        eventually(lambda: not finding(node, 'huge_partition'))


def test_the_advice_for_tombstones_works(make_node):
    node = make_node(config='tombstone_warn_threshold: 5\n')
    create_keyspace(node, 'ks')
    run(node, 'CREATE TABLE ks.t (k int, c int, PRIMARY KEY (k, c)) WITH gc_grace_seconds = 0')
    assert execute(node, (f'INSERT INTO ks.t (k, c) VALUES (1, {c})' for c in range(10))) == 0
    ok(node, 'flush', 'ks')
    run(node, 'ALTER TABLE ks.t WITH gc_grace_seconds = 600')
    assert execute(node, [f'DELETE FROM ks.t WHERE k = 1 AND c IN {tuple(range(9))}'] + ['SELECT * FROM ks.t'] * 3) == 0
    assert 'nodetool flush and nodetool compact' in finding(node, 'tombstone_reads')['advice']
    run(node, 'ALTER TABLE ks.t WITH gc_grace_seconds = 0')
    time.sleep(1.1)  # until they may be purged
    ok(node, 'flush', 'ks', 't')
    ok(node, 'compact', 'ks', 't')
    assert get(node, 'toppartitions?keyspace=ks&table=t')['tombstones'] == []


@pytest.mark.parametrize('lost', ['backups', 'data'])
def test_backups_that_are_gone(make_node, tmp_path, lost):
    node = make_node(config=f'backup_destination: file://{tmp_path}\n')
    fill(node, 10)
    ok(node, 'backup', 'first')
    assert not finding(node, 'backup_missing')
    assert texts(node, 'operation')[-1] == f'The backup first on node {node.host} completed.'
    shutil.rmtree(tmp_path / lost)
    assert 'nodetool backup' in eventually(lambda: finding(node, 'backup_missing'))['advice']
    ok(node, 'backup')
    assert not finding(node, 'backup_missing')


@pytest.fixture
def pair():
    """Only the first node is started."""
    ring = Ring(2, config='hints_flush_period: 100ms\nauto_replication_change: false\n')
    try:
        for node in ring.nodes:
            node.properties.append('-Dcassandra.ring_delay_ms=1000')
        ring.nodes[0].start()
        yield ring
    finally:
        ring.remove()


@pytest.mark.rings
def test_replicas_without_their_data_and_a_node_that_is_down(pair, browser):
    first, second = pair.nodes
    second.start()
    pair.wait_states({'UN': 2})
    fill(first)
    run(first, "ALTER KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 2}")
    eventually(lambda: (finding(first, 'replicas_lack_data') or {}).get('nodes') == [first.host, second.host])
    ok(second, 'repair', 'ks')
    eventually(lambda: not finding(first, 'replicas_lack_data'))
    assert len([text for text in texts(second, 'schema_change') if 'ks was altered' in text]) == 1

    assert second.stop() == 0
    eventually(lambda: finding(first, 'nodes_down'))
    run(first, "INSERT INTO ks.t (k, v) VALUES (1, 'hinted')", consistency='ONE')
    hints = eventually(lambda: (h := entry(first, second).get('hints')) and h['bytes'] and h)
    assert 3 * 3600 - 600 < hints['window_left_s'] <= 3 * 3600
    page = browser.open(first, f'nodes/{second.host}')
    page.getByRole('region', name='Details').getByText(re.compile(r'^2 h \d+ min|^3 h')).waitFor()
    assert f'Node {second.host} is down.' in eventually(lambda: texts(first, 'node_down'))
    assert [node['address'] for node in get(first, 'events')['missing']] == [second.host]


@pytest.mark.rings
def test_a_node_that_joined_without_streaming(pair):
    first, second = pair.nodes
    fill(first)
    change_config(second, 'num_tokens: 256', 'num_tokens: 256\nauto_bootstrap: false')
    second.start()
    assert eventually(lambda: finding(first, 'node_unstreamed'))['nodes'] == [second.host]
    ok(second, 'rebuild')
    eventually(lambda: not finding(first, 'node_unstreamed'))


@pytest.mark.rings
def test_a_change_of_replication_that_waits_and_a_replacement_that_owes_ranges():
    with a_ring(3, 3, 2) as ring:
        first, away, dead = ring.nodes
        away.kill()
        dead.kill()
        ring.wait_states({'UN': 1, 'DN': 2}, [first])
        run(first, "ALTER KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 3}")
        assert eventually(lambda: finding(first, 'replication_waiting'))['keyspaces'] == ['ks']
        run(first, "ALTER KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 2}")
        eventually(lambda: not finding(first, 'replication_waiting'))

        lose_disk(dead)
        dead.properties.append(f'-Dcassandra.replace_address_first_boot={dead.host}')
        dead.start()
        assert eventually(lambda: finding(first, 'data_owed'))['nodes'] == [dead.host]
        away.start()
        eventually(lambda: not finding(first, 'data_owed'))
