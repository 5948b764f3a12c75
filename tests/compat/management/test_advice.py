"""The advice fits the state that prints it, the history names what happened, and routine events log no warning."""
import pathlib
import random
import re
import shutil

import pytest

from admin_client import ask, nodetool
from conftest import ROOT
from console_client import create_keyspace, get, run
from full_nodes import full_node
from joining import lose_disk
from monitor_client import entry, metrics
from ring_groups import stopped_ring
from rings import SOON_SURE, change_config
from waiting import eventually


def ok(node, *args):
    done = nodetool(node, *args)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def problem(node, kind):
    return next((reason for reason in get(node, 'diagnosis')['reasons'] if reason['kind'] == kind), {})


def events(node, kind):
    return [event['text'] for event in get(node, 'events')['events'] if event['kind'] == kind]


def whole_log(node):
    return pathlib.Path(node.output).read_text()


def make_table(node, factor=1):
    create_keyspace(node, 'ks', factor=factor)
    run(node, 'CREATE TABLE ks.t (k int PRIMARY KEY, v int)')
    run(node, 'INSERT INTO ks.t (k, v) VALUES (0, 0)')


def start_first(ring, n):
    for node in ring.nodes:
        node.properties.append('-Dcassandra.ring_delay_ms=1000')
    for node in ring.nodes[:n]:
        node.start()
    ring.wait_states({'UN': n}, ring.nodes[:n])
    make_table(ring.nodes[0], 2)


# ---- the history ----

def test_a_truncation_is_logged_and_recorded_with_its_time(make_node):
    node = make_node()
    make_table(node)
    run(node, 'TRUNCATE ks.t')
    logged, = re.findall(r'INFO .*Truncated table ks\.t, as requested at (\S+Z)', whole_log(node))
    assert f'{logged}  Table ks.t was truncated.\n' in ok(node, 'diagnose', '--history')
    run(node, 'TRUNCATE ks.t')
    assert events(node, 'truncate') == ['Table ks.t was truncated.'] * 2
    node.restart()
    assert len(events(node, 'truncate')) == 2


def test_a_dry_run_is_no_restore_in_the_history(make_node, tmp_path):
    node = make_node(config=f'backup_destination: {tmp_path.as_uri()}\n')
    make_table(node)
    ok(node, 'backup', '--name', 'b')
    ok(node, 'restore', 'b', '--table', 'ks.t', '--as', 'ks.u', '--dry-run')
    ok(node, 'flush')  # a request makes the node look for events
    assert [text for text in events(node, 'operation') if 'backup' in text] and not any(
        'restore' in text for text in events(node, 'operation'))


def test_the_history_describes_requests_in_words(make_node):
    node = make_node()
    ok(node, 'clearsnapshot', '-t', 'old')
    ok(node, 'pausehandoff')
    nodetool(node, 'restore', '--table', 'ks.t', '--at', '2026-03-31T11:55:00Z', '--merge')
    assert events(node, 'request') == [f'Node {node.host} was asked to {what}.' for what in (
        'clear snapshots (tag=old)', 'pause the delivery of hints',
        'restore a backup (table=ks.t, at=2026-03-31T11:55:00Z, mode=merge)')]
    recorded = {e['path'].removeprefix('/api/v1/') for e in get(node, 'reference')['endpoints']
                if e['permission'] not in ('PUBLIC', 'MONITOR', 'READ', 'READ_DATA')}
    assert set(re.findall(r'\{"([\w/-]+)", "[^"]+"\}', (ROOT / 'server/admin/monitor/request_words.c').read_text())) == recorded


# ---- disks ----

def test_the_advice_names_the_files_of_another_program():
    with full_node(48) as load:
        load.create('a')
        assert not load.put([('a', k, 0) for k in range(load.count(0.05))])
        (load.node.disk / 'other.log').write_bytes(bytes(shutil.disk_usage(load.node.disk).free - (4 << 20)))
        advice = eventually(lambda: problem(load.node, 'disk_filling'))['advice']
        assert 'another program' in advice and not re.search('TRUNCATE|nodes|snapshot', advice)


def test_the_advice_spares_snapshots_and_the_forecast_ends_when_space_is_freed():
    with full_node(48) as load:
        node = load.node
        load.create('a')
        load.create('b')
        assert not load.put([('a', k, 0) for k in range(load.count(0.55))] + [('b', k, 0) for k in range(load.count(0.2))])
        ok(node, 'flush')
        found = eventually(lambda: problem(node, 'disk_filling'))
        assert 'TRUNCATE' in found['advice'] and 'another program' not in found['advice']
        ok(node, 'snapshot', '-t', 'old', '-cf', 'b', 'full_node')
        load.session.execute('TRUNCATE b')
        evidence = eventually(lambda: 'clearsnapshot' in (text := problem(node, 'disk_filling')['evidence']) and text)
        first = get(node, 'history?seconds=60')['start_ms']
        eventually(lambda: get(node, 'history?seconds=60')['start_ms'] > first + 5000)  # a sample has seen the full disk
        ok(node, 'clearsnapshot', '-t', 'old')
        space = eventually(lambda: not (found := entry(node, node)['report']['disk_space'])['snapshot_bytes'] and found)
        assert space['full_in_s'] is None and re.search('cleanup-.*only copy', evidence)


# ---- rings ----

@pytest.mark.rings
@pytest.mark.parametrize('address', ['same', 'other'])
def test_a_node_that_is_being_replaced_must_not_be_started(address):
    with stopped_ring(4) as ring:
        start_first(ring, 3)
        first, _, dead, other = ring.nodes
        run(first, 'CREATE TABLE ks.big (k int PRIMARY KEY, v blob)')
        for k in range(40):
            run(first, f"INSERT INTO ks.big (k, v) VALUES ({k}, 0x{random.Random(k).randbytes(25000).hex()})")
        for node in ring.nodes[:2]:
            assert ask(node, 'POST /api/v1/settings/set?name=stream_throughput_outbound&value=1KiB/s').status == 200
        lose_disk(dead)
        assert 'Start the node' in eventually(lambda: problem(first, 'nodes_down'))['advice']
        new = dead if address == 'same' else other
        new.properties.append(f'-Dcassandra.replace_address_first_boot={dead.host}')
        new.launch()
        found = eventually(lambda: 'being replaced' in (p := problem(first, 'nodes_down')).get('text', '') and p,
                           lambda: problem(first, 'nodes_down'))
        assert found['nodes'] == [dead.host] and found['runbook'] == '/runbooks/replace-node.md'
        assert 'Start the node' not in nodetool(first, 'diagnose').stdout


@pytest.mark.rings
def test_automatic_repair_waits_for_a_replica_without_a_warning():
    config = 'auto_repair:\n  repair_check_interval: 1s\n  max_repair_interval: 1s\n  initial_scheduler_delay: 0s\n'
    with stopped_ring(2, SOON_SURE + config) as ring:
        start_first(ring, 2)
        first, second = ring.nodes
        ok(first, 'setlogginglevel', 'root', 'DEBUG')
        second.stop()
        eventually(lambda: first.log_lines('Automatic repair of ks.t') or first.log_lines('WARN', 'Automatic repair'))
        assert not first.log_lines('WARN', 'Automatic repair')


@pytest.mark.rings
def test_the_first_node_of_a_cluster_starts_without_a_warning():
    with stopped_ring(2) as ring:
        first, second = ring.nodes
        change_config(first, f'seeds: "{first.host}', f'seeds: "{first.host},{second.host}')
        start_first(ring, 2)
        assert first.log_lines('INFO', 'starting a new cluster')
        second.stop()
        first.stop()
        first.start()
        assert first.log_lines('INFO', 'starting with the saved peer list')


# ---- compaction ----

def test_a_brief_backlog_logs_no_warning(make_node):
    node = make_node()
    make_table(node)
    ok(node, 'disableautocompaction', 'ks')
    for k in range(20):
        run(node, f'INSERT INTO ks.t (k, v) VALUES ({k}, 0)')
        assert ask(node, 'POST /api/v1/flush?keyspace=ks').status == 200
    ok(node, 'enableautocompaction', 'ks')
    eventually(lambda: metrics(node)['ilion_table_sstables{keyspace="ks",table="t"}'] < 4)
    assert re.findall(r'(INFO|WARN) .*writes are throttled', whole_log(node)) == ['INFO']
