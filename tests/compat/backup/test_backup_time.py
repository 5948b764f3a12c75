"""A point in time is right or refused."""
import contextlib
import datetime
import itertools
import pathlib
import re
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

import clients
import cql_session
from admin_client import ask
from backup_clusters import CONTINUOUS, BackupCluster, changed, flipped, moment, objects, started
from conftest import require_program
from memory_load import segment_sizes
from monitor_client import reasons
from small_disks import CrampedNode
from rings import quorum
from waiting import eventually

from cassandra.cluster import Cluster  # noqa: E402

pytestmark = pytest.mark.backups
KEYSPACE = "CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': %d}"
TABLE = KEYSPACE + '; CREATE TABLE ks.t (k int PRIMARY KEY, v blob) WITH gc_grace_seconds = 0'


def restored(cluster, at, *options, table='t'):
    cluster.tool('restore', '--at', at, '--table', f'ks.{table}', '--as', 'again', '--replace', *options)
    return [k for k, in cluster.rows('SELECT k FROM ks.again')]


def test_writes_that_were_not_durable(tmp_path):
    with started(1, tmp_path.as_uri(), CONTINUOUS) as cluster:
        cluster.execute(TABLE % 1)
        cluster.tool('backup')
        cluster.execute('INSERT INTO ks.t (k) VALUES (1)')
        before = moment()
        cluster.execute('ALTER KEYSPACE ks WITH durable_writes = false; INSERT INTO ks.t (k) VALUES (2)')
        during = moment()
        cluster.execute('ALTER KEYSPACE ks WITH durable_writes = true; INSERT INTO ks.t (k) VALUES (3)')
        for at in during, moment():
            assert 'had durable_writes = false' in cluster.refusal('restore', '--at', at, '--replace')
        assert restored(cluster, before) == [1] and restored(cluster, moment(), '--allow-missing') == [1, 3]
        cluster.tool('backup')
        assert restored(cluster, moment()) == [1, 2, 3]


def test_a_truncation_just_before_the_backup(tmp_path):
    with started(1, tmp_path.as_uri(), 'backup_continuous: true\n') as cluster:
        cluster.execute(TABLE % 1 + '; INSERT INTO ks.t (k) VALUES (1); TRUNCATE ks.t; INSERT INTO ks.t (k) VALUES (2)')
        cluster.tool('backup')
        assert restored(cluster, moment()) == [2]


def test_timestamps_do_not_decide_in_a_transactional_table(tmp_path):
    with started(1, tmp_path.as_uri(), CONTINUOUS) as cluster:
        cluster.execute(KEYSPACE % 1 + "; CREATE TABLE ks.t (k int PRIMARY KEY) WITH transactional_mode = 'full'")
        cluster.tool('backup')
        now_us = int(time.time() * 1e6)
        cluster.execute(f'INSERT INTO ks.t (k) VALUES (1) USING TIMESTAMP {now_us + 20000000}')
        at = moment()
        cluster.execute(f'INSERT INTO ks.t (k) VALUES (2) USING TIMESTAMP {now_us - 20000000}')
        assert restored(cluster, at) == [1]


def test_the_pause_of_transactions_covers_no_flush_of_other_tables(tmp_path):
    """Their files are chosen before the pause, so the log is replayed from before it too."""
    def write():
        for k in itertools.count():
            for table in tables + ['txn']:
                session.execute(f'INSERT INTO ks.{table} (k) VALUES ({k})')
            written.append(k)
            if done.is_set():
                return

    tables, written, done = [f't{i}' for i in range(8)], [], threading.Event()
    with started(1, tmp_path.as_uri(), CONTINUOUS) as cluster, ThreadPoolExecutor() as pool:
        cluster.execute(KEYSPACE % 1 + "; CREATE TABLE ks.txn (k int PRIMARY KEY) WITH transactional_mode = 'full'")
        cluster.execute('; '.join(f'CREATE TABLE ks.{table} (k int PRIMARY KEY)' for table in tables))
        node = cluster.nodes[0]
        with cql_session.connect(node) as driver:
            session = driver.connect()
            writer = pool.submit(write)
            try:
                eventually(lambda: written)
                cluster.tool('backup')
            finally:
                done.set()
            writer.result()
        assert [len(list(pathlib.Path(node.dir).glob(f'data/ks/{table}-*/*-Data.ldb'))) for table in tables] == [1] * 8
        at = moment()
        for table in 't0', 'txn':
            assert sorted(restored(cluster, at, table=table)) == written


def test_other_replicas_stand_in_for_a_segment(tmp_path):
    with started(3, tmp_path.as_uri(), CONTINUOUS) as cluster:
        cluster.execute(TABLE % 3)
        cluster.tool('backup', '--name', 'b')
        cluster.execute(KEYSPACE.replace('CREATE', 'ALTER') % 3)
        cluster.uploaded_moment(0, 1, 2)
        cluster.execute("INSERT INTO ks.t (k, v) VALUES (1, textAsBlob('a needle'))")
        at = cluster.uploaded_moment(0, 1, 2)
        first, second, _ = [path for path in objects(tmp_path, 'log/*/0*[0-9]') if b'a needle' in path.read_bytes()]
        name = f'{first.parent.name}/{first.name[:13]}'
        for damage in flipped(first), changed(first, None):
            with damage:
                assert name in cluster.tool('restore', '--at', at, '--table', 'ks.t', '--as', 'again', '--replace')
                assert cluster.rows('SELECT k FROM ks.again') == [(1,)]
                with flipped(second):
                    assert name in cluster.refusal('restore', '--at', at, '--replace')


def test_no_replica_stands_in_for_the_time_of_a_lower_factor(tmp_path):
    with started(3, tmp_path.as_uri(), CONTINUOUS + 'auto_replication_change: false\n') as cluster:
        cluster.execute(TABLE % 3)
        cluster.tool('backup')
        cluster.execute(KEYSPACE.replace('CREATE', 'ALTER') % 1)
        cluster.uploaded_moment(0, 1, 2)
        cluster.execute("INSERT INTO ks.t (k, v) VALUES (1, textAsBlob('a needle'))")
        cluster.uploaded_moment(0, 1, 2)
        cluster.execute(KEYSPACE.replace('CREATE', 'ALTER') % 3)
        at = cluster.uploaded_moment(0, 1, 2)
        assert restored(cluster, at) == [1]
        only, = [path for path in objects(tmp_path, 'log/*/0*[0-9]') if b'a needle' in path.read_bytes()]
        with changed(only, None):
            assert only.name[:13] in cluster.refusal('restore', '--at', at, '--replace')


def test_logs_use_a_new_key_without_a_restart(tmp_path):
    key, old, new = tmp_path / 'key', 'a' * 64, 'b' * 64
    key.write_text(old)
    with started(1, (tmp_path / 'backups').as_uri(), CONTINUOUS + f'backup_key_file: {key}\n') as cluster:
        cluster.execute(TABLE % 1)
        cluster.tool('backup', '--name', 'old')
        cluster.uploaded_moment(0)
        for k, keys in enumerate([f'{new}\n{old}', new]):
            (tmp_path / 'next').write_text(keys)
            (tmp_path / 'next').replace(key)
            if old in keys:
                cluster.tool('backup', '--name', 'new')
                cluster.tool('deletebackup', 'old', '--now')
            cluster.execute(f'INSERT INTO ks.t (k) VALUES ({k})')
        assert restored(cluster, cluster.uploaded_moment(0)) == [0, 1]


def test_the_lost_end_of_a_removed_nodes_log(tmp_path):
    with started(2, tmp_path.as_uri(), CONTINUOUS) as cluster:
        cluster.execute(TABLE % 1)
        cluster.tool('backup')
        cluster.execute(';'.join(f'INSERT INTO ks.t (k) VALUES ({k})' for k in range(20)))
        cluster.uploaded_moment(0, 1)
        cluster.nodes[1].kill()
        at = moment()
        cluster.wait_states({'UN': 1, 'DN': 1}, cluster.nodes[:1])
        cluster.tool('assassinate', cluster.nodes[1].host)
        assert '127.0.0.2: its log ends at' in cluster.refusal('restore', '--at', at, '--replace')


def fill_backlog(cluster):
    cluster.execute('SELECT k FROM ks.t LIMIT 1')
    for k in range(200):
        cluster.session.execute(quorum('INSERT INTO ks.t (k, v) VALUES (%s, %s)'), (k, bytes(100000)))
    eventually(lambda: sum(segment_sizes(cluster.nodes[0])) < 8 << 20)


def test_the_backlog_is_limited(tmp_path):
    directory, away = tmp_path / 'backups', tmp_path / 'away'
    directory.mkdir()
    limits = 'backup_continuous_max_backlog: 2MiB\ncommitlog_segment_size: 1MiB\ncommitlog_total_space: 4MiB\n'
    with started(1, directory.as_uri(), CONTINUOUS + limits) as cluster:
        cluster.execute(TABLE % 1 + '; INSERT INTO ks.t (k) VALUES (-1)')
        cluster.tool('backup')
        before = cluster.uploaded_moment(0)
        directory.rename(away)
        fill_backlog(cluster)
        assert cluster.nodes[0].log_lines('Discarding commit log segments')
        cluster.nodes[0].kill()
        cluster.restart(0)
        fill_backlog(cluster)  # before it could read from the destination how far its log reaches
        cluster.nodes[0].kill()
        away.rename(directory)
        cluster.restart(0)
        at = cluster.uploaded_moment(0)
        assert 'backup_overdue' in reasons(cluster.nodes[0])
        assert 'it discarded segments' in cluster.refusal('restore', '--at', at, '--replace')
        assert restored(cluster, before) == [-1]
        cluster.tool('backup')
        assert 'backup_overdue' not in reasons(cluster.nodes[0]) and len(restored(cluster, moment())) == 201


def test_the_listed_window_can_be_restored(tmp_path):
    with started(1, tmp_path.as_uri(), CONTINUOUS) as cluster:
        cluster.execute(TABLE % 1 + '; INSERT INTO ks.t (k) VALUES (1)')
        cluster.tool('backup')
        cluster.tool('backup')
        window, = eventually(lambda: re.findall(r'(?m)^Points in time from (\S+) to (\S+) can', cluster.tool('listbackups')))
        assert [restored(cluster, at) for at in window] == [[1], [1]]
        earlier = datetime.datetime.fromisoformat(window[0]) - datetime.timedelta(seconds=1)
        assert 'no backup from before' in cluster.refusal('restore', '--at', earlier.isoformat(), '--replace')


def test_the_backlog_does_not_fill_a_small_disk(tmp_path):
    """Twice as much is written as the disk holds."""
    directory = tmp_path / 'backups'
    directory.mkdir()
    with contextlib.ExitStack() as stack:
        node = CrampedNode(require_program(), config=f'backup_destination: {directory.as_uri()}\nbackup_continuous: true\n'
                           'commitlog_segment_size: 1MiB\ncommitlog_total_space: 8MiB\n')
        stack.callback(node.remove)
        node.mount(stack)
        node.start()
        session = stack.enter_context(Cluster([node.host], port=node.native_port, **clients.PATIENT)).connect()
        for statement in (TABLE % 1).split(';'):
            session.execute(statement)
        job = ask(node, 'POST /api/v1/backups/create').json
        assert job['state'] == 'succeeded', str(job)
        directory.rename(tmp_path / 'away')
        insert = session.prepare('INSERT INTO ks.t (k, v) VALUES (0, ?)')
        for _ in range(1000):
            session.execute(insert, [bytes(100000)])
        assert 'backup_overdue' in reasons(node)


@pytest.mark.parametrize('change', ['restore', 'durable_writes'])
def test_the_listed_window_ends_at_an_unlogged_change(tmp_path, change):
    def listing():
        text = cluster.tool('listbackups')
        return 'Later times' in text and re.findall(r'(?m)^Points in time from \S+ to (\S+) can', text)
    with started(1, tmp_path.as_uri(), CONTINUOUS) as cluster:
        cluster.execute(TABLE % 1 + '; INSERT INTO ks.t (k) VALUES (1)')
        cluster.tool('backup', '--name', 'b')
        time.sleep(3)
        if change == 'restore':
            cluster.tool('restore', 'b', '--table', 'ks.t', '--replace')
        else:
            cluster.execute('ALTER KEYSPACE ks WITH durable_writes = false')
        time.sleep(2)
        end, = eventually(listing)
        cluster.tool('restore', 'b', '--at', end, '--replace', '--dry-run')
        cluster.refusal('restore', 'b', '--at', moment(), '--replace', '--dry-run')
        cluster.tool('backup')
        assert 'Later times' not in cluster.tool('listbackups')


def test_a_new_node_does_not_end_the_listed_window(tmp_path):
    with contextlib.ExitStack() as stack:
        cluster = BackupCluster(4, tmp_path.as_uri(), CONTINUOUS)
        stack.callback(cluster.remove)
        for node in cluster.nodes[:3]:
            node.start()
        cluster.wait_states({'UN': 3}, cluster.nodes[:3])
        stack.callback(cluster.disconnect)
        cluster.execute(TABLE % 3)
        cluster.tool('backup', '--name', 'b')
        cluster.nodes[3].start()
        cluster.wait_states({'UN': 4})
        cluster.uploaded_moment(0, 1, 2, 3)
        cluster.nodes[2].kill()
        time.sleep(1)
        now_ms = time.time() * 1000
        eventually(lambda: cluster.backups()['b']['log_until_ms'] > now_ms)


def test_the_list_has_later_times_of_some_tables(tmp_path):
    with started(3, tmp_path.as_uri(), CONTINUOUS) as cluster:
        cluster.execute(TABLE % 3 + ';' + (TABLE % 1).replace(' ks', ' single') + '; INSERT INTO ks.t (k) VALUES (1)')
        cluster.tool('backup', '--name', 'b')
        cluster.uploaded_moment(0, 1, 2)
        assert 'Later times' not in cluster.tool('listbackups')
        cluster.nodes[2].kill()
        end, = eventually(lambda: re.findall(r'Later times up to (\S+)', cluster.tool('listbackups')))
        with started(1, tmp_path.as_uri()) as other:
            other.tool('restore', 'b', '--at', end, '--keyspace', 'ks', '--dry-run')
            assert 'reach only to' in other.refusal('restore', 'b', '--at', end, '--dry-run')


def test_no_point_in_time_starts_from_a_damaged_backup(tmp_path):
    with started(1, tmp_path.as_uri(), CONTINUOUS) as cluster:
        cluster.execute(TABLE % 1)
        cluster.tool('backup', '--name', 'intact')
        cluster.execute('INSERT INTO ks.t (k) VALUES (1)')
        cluster.tool('backup', '--name', 'damaged')
        at = cluster.uploaded_moment(0)
        with flipped(*objects(tmp_path, 'data/*/*')):
            cluster.refusal('verifybackup', 'damaged')
            assert [name for name, b in cluster.backups().items() if b['log_until_ms']] == ['intact']
            assert 'Later times' not in cluster.tool('listbackups')
            assert restored(cluster, at) == [1]
            cluster.tool('deletebackup', 'intact')
            assert 'Points in time' not in cluster.tool('listbackups')
