"""A node refuses writes before its disk is full, and every way to free space still works."""
import concurrent.futures
import contextlib
import itertools
import os
import re
import shutil
import signal
import subprocess
import time

import pytest

from conftest import free_ports, require_program
from driver import cluster_of, connected
from full_nodes import ROW_BYTES, Load, full_node
from monitor_client import entry, metrics, reasons
from rings import SOON_SURE, RingNode, nodetool
from small_disks import CrampedNode
from waiting import eventually
from wire import Connection

from cassandra import ConsistencyLevel, Unavailable, WriteFailure, WriteTimeout
from cassandra.cluster import NoHostAvailable
from cassandra.protocol import OverloadedErrorMessage, TruncateError
from cassandra.query import SimpleStatement


def evidence(node):
    return reasons(node).get('disk_filling', {}).get('evidence') or ''


def delete(load):
    load.delete(load.sample(len(load.rows) // 4))


def delete_and_compact(load):
    nodetool(load.node, 'disableautocompaction')
    delete(load)
    nodetool(load.node, 'compact', 'full_node')


def delete_and_collect(load):
    nodetool(load.node, 'disableautocompaction')
    delete(load)
    nodetool(load.node, 'garbagecollect', '-g', 'CELL', 'full_node')


def remove(statement):
    def way(load):
        load.session.execute(statement + ' b')
        load.tables.remove('b')
        load.rows = {row: n for row, n in load.rows.items() if row[0] != 'b'}
    return way


WAYS = {'delete': delete, 'compact': delete_and_compact, 'garbagecollect': delete_and_collect,
        'truncate': remove('TRUNCATE'), 'drop': remove('DROP TABLE')}


@pytest.mark.parametrize('ending', ['running', 'restarted'])
@pytest.mark.parametrize('way', WAYS)
def test_ways_out(way, ending):
    with full_node(32) as load:
        load.create('a')
        load.create('b', 'leveled')
        assert not load.put([('b', k, 0) for k in range(load.count(0.3))])
        assert 'reserved for deletions' in load.fill_up('a')
        assert 0.85 < load.node.used() < 0.98
        # The node accepts writes again if it gains a little space after the first refusal.
        eventually(lambda: load.fill_up('a') and 'refuses writes' in evidence(load.node), lambda: evidence(load.node))
        if ending == 'restarted':
            load.node.kill()
            load.node.start()
            load.connect()
        WAYS[way](load)
        load.await_space('a')
        load.node.kill()
        load.node.start()
        load.connect()
        load.check()


def test_another_program_fills_the_disk():
    with full_node(48) as load:
        load.create('a')
        assert not load.put([('a', k, 0) for k in range(load.count(0.5))])
        nodetool(load.node, 'flush')
        eventually(lambda: (load.node.disk / 'data/SPARE').stat().st_blocks * 512 >= 5 << 19)
        # A node that sees the disk fill releases SPARE, and the program takes that too. A later test covers this.
        load.node.process.send_signal(signal.SIGSTOP)
        try:
            load.node.fill()
        finally:
            load.node.process.send_signal(signal.SIGCONT)
        assert 'no space left' in load.fill_up('a')
        delete(load)
        load.await_space('a')
        load.check()


def test_the_verdict_names_what_holds_the_space():
    with full_node(48) as load:
        load.create('a')
        assert not load.put([('a', k, 0) for k in range(load.count(0.6))])
        assert re.search(r'its disk is full in \d', eventually(lambda: evidence(load.node)))
        nodetool(load.node, 'snapshot', '-t', 'old', 'full_node')
        load.session.execute('TRUNCATE a')
        load.rows.clear()
        nodetool(load.node, 'disableautocompaction')
        for _ in range(2):
            assert not load.put([('a', k, 0) for k in range(load.count(0.12))])
            nodetool(load.node, 'flush')

        def shares():
            space = entry(load.node, load.node)['report']['disk_space'] or {}
            return [round(space.get(f'{name}_bytes', 0) / (48 << 20) / 0.12) for name in ('live', 'garbage', 'snapshot')]
        eventually(lambda: shares() == [1, 1, 5], shares)
        eventually(lambda: re.search(r'To free 5\.\d+ MiB, run nodetool garbagecollect.*To free 2\d.*clearsnapshot',
                                     evidence(load.node)), lambda: evidence(load.node))


def test_a_snapshot_is_not_made_to_grow():
    """Rewriting its files would only take more space."""
    with full_node(48) as load:
        load.create('a')
        assert not load.put([('a', k, 0) for k in range(load.count(0.8))])
        nodetool(load.node, 'snapshot', '-t', 'old', 'full_node')
        assert not load.put(load.sample(load.count(0.08)))
        while not load.put(load.sample(1000)):
            pass
        nodetool(load.node, 'clearsnapshot', '-t', 'old')
        load.await_space('a')
        load.check()


class CrampedRingNode(CrampedNode, RingNode):
    pass


@pytest.mark.parametrize('by_hand', [False, True])
def test_a_new_node_relieves_a_full_one(by_hand):
    ports = free_ports(5)
    config = SOON_SURE + f'auto_cleanup: {not by_hand}\n'
    with contextlib.ExitStack() as stack:
        full = CrampedRingNode(require_program(), 1, ports[:4], config)
        new = RingNode(require_program(), 2, (*ports[:3], ports[4]), config)
        stack.callback(new.remove)
        stack.callback(full.remove)
        full.mount(stack, 32)
        load = Load(full.start(), 1)
        stack.callback(load.cluster.shutdown)
        for table in 'abcd':
            load.create(table)
            assert not load.put([(table, k, 0) for k in range(3)])
        load.fill_up('a')
        with connected(new.start()):
            eventually(lambda: nodetool(full, 'status').count('UN ') == 2)
        if by_hand:
            eventually(lambda: 'run nodetool cleanup' in evidence(full), lambda: evidence(full))
            nodetool(full, 'cleanup')
        eventually(lambda: full.used() < 0.75, full.log)
        load.await_space('a')
        load.check()


@pytest.mark.parametrize('kib', [64, 512])
def test_concurrent_writes_stay_out_of_the_reserve(kib):
    """Dozens wait for space together, on several workers, and replace rows that take 70 % of the disk."""
    with full_node(60, config='worker_threads: 4\n') as load:
        load.create('a')
        keys, errors = (42 << 10) // kib, []
        insert = load.prepared('INSERT INTO a (k, c, v) VALUES (?, 0, ?)')

        def write(first):
            with cluster_of(load.node, schema_metadata_enabled=False) as cluster:
                session = cluster.connect('full_node')
                at_once = (4 << 10) // kib
                for start in range(first, first + 2 * keys, at_once):
                    for answer in [session.execute_async(insert, (k % keys, os.urandom(kib << 10)))
                                   for k in range(start, start + at_once)]:
                        try:
                            answer.result()
                        except (NoHostAvailable, OverloadedErrorMessage, WriteTimeout) as error:
                            errors.append(str(error))

        with concurrent.futures.ThreadPoolExecutor(4) as pool:
            list(pool.map(write, range(0, 4 * (keys // 4), keys // 4)))
        assert not [error for error in errors if 'no space left' in error.lower()]
        load.await_space('a')
        nodetool(load.node, 'flush')


def test_a_dropped_column_is_garbage():
    with full_node(32) as load:
        load.create('a')
        load.create('b')
        load.fill_up('a')
        load.session.execute('ALTER TABLE a DROP v')
        eventually(lambda: load.node.used() < 0.8, lambda: evidence(load.node))
        load.await_space('b')
        load.session.execute('ALTER TABLE a ADD v blob')
        load.session.execute('UPDATE a SET v = 0x01 WHERE k = -1 AND c = -1')
        nodetool(load.node, 'flush')
        nodetool(load.node, 'garbagecollect', '-g', 'CELL', 'full_node')
        assert load.node.used() < 0.3
        rows = {('a', k, c): (n, v) for k, c, n, v in load.session.execute('SELECT k, c, n, v FROM a')}
        assert rows.pop(('a', -1, -1)) == (None, b'\1')
        assert not {row for row, n in load.rows.items() if row[0] == 'a' and rows[row] != (n, None)}


def test_dead_rows_go_beside_older_rows_of_their_partition():
    """A tombstone stays only while another file has its own row."""
    with full_node(32) as load:
        run = load.session.execute
        run('CREATE TABLE t (k int, c blob, PRIMARY KEY (k, c)) WITH gc_grace_seconds = 0')
        nodetool(load.node, 'disableautocompaction')
        run('BEGIN BATCH INSERT INTO t (k, c) VALUES (0, 0x01); INSERT INTO t (k, c) VALUES (0, 0x02) APPLY BATCH')
        nodetool(load.node, 'flush')
        run('DELETE FROM t WHERE k = 0 AND c = 0x02')
        insert = load.prepared('INSERT INTO t (k, c) VALUES (0, ?) USING TTL 1')
        load.run((insert, (load.random.randbytes(ROW_BYTES),)) for _ in range(load.count(0.3)))
        nodetool(load.node, 'flush')

        def is_collected():
            nodetool(load.node, 'garbagecollect', 'full_node')
            assert not list(run('SELECT c FROM t WHERE k = 0 AND c = 0x02'))
            return sum(path.stat().st_size for path in load.node.disk.glob('data/full_node/t-*/*')) < 1 << 20
        eventually(is_collected)
        assert list(run('SELECT c FROM t')) == [(b'\1',)]


def test_the_build_of_a_view_leaves_the_reserve_to_deletions():
    with full_node(32) as load:
        load.create('a')
        assert not load.put([('a', k, 0) for k in range(load.count(0.65))])
        load.session.execute('CREATE MATERIALIZED VIEW by_n AS SELECT * FROM a WHERE n IS NOT NULL AND k IS NOT NULL '
                             'AND c IS NOT NULL PRIMARY KEY (n, k, c)')
        eventually(lambda: 'refuses writes' in evidence(load.node))
        load.delete(load.sample(100))


def test_the_verdict_names_incremental_backups():
    with full_node(32, config='incremental_backups: true\n') as load:
        load.create('a')
        assert not load.put([('a', k, 0) for k in range(load.count(0.4))])
        nodetool(load.node, 'flush')
        load.session.execute('TRUNCATE a')
        load.fill_up('a')
        assert re.search(r"To free [12]\d[.\d]* MiB, move the files out of each table's directory backups", evidence(load.node))
        assert 'garbagecollect' not in evidence(load.node)


@pytest.mark.parametrize('statement', ['TRUNCATE', 'DROP TABLE'])
def test_tables_can_go_after_another_program_has_taken_the_reserve(statement):
    with full_node(32, config='auto_snapshot: true\n') as load:
        for table in 'a', 'b':
            load.create(table)
            assert not load.put([(table, k, 0) for k in range(load.count(0.2))])
        nodetool(load.node, 'flush')
        for _ in range(3):
            load.node.fill()
            load.fill_up('a')
            time.sleep(1.5)
        load.node.fill()
        remove(statement)(load)
        nodetool(load.node, 'clearsnapshot', '--all')
        load.await_space('a')
        load.check()


@contextlib.contextmanager
def ring_with_a_full_replica(partition_rows=1, config=''):
    ports = free_ports(5)
    with contextlib.ExitStack() as stack:
        roomy = RingNode(require_program(), 1, ports[:4], SOON_SURE + config)
        full = CrampedRingNode(require_program(), 2, (*ports[:3], ports[4]))
        stack.callback(full.remove)
        stack.callback(roomy.remove)
        full.mount(stack, 32)
        load = Load(roomy.start(), 1)
        stack.callback(load.cluster.shutdown)
        full.start()
        eventually(lambda: nodetool(roomy, 'status').count('UN ') == 2)
        load.session.execute("ALTER KEYSPACE full_node WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 2}")
        load.create('a')
        load.session.execute('CREATE TABLE hits (k int PRIMARY KEY, n counter)')
        assert not load.put([('a', *divmod(k, partition_rows)) for k in range((34 << 20) // ROW_BYTES)])
        eventually(lambda: 'refuses writes' in evidence(full))
        yield load, roomy, full


def test_a_full_replica_lets_another_lead_a_counter():
    with ring_with_a_full_replica() as (load, _, full), connected(full) as session:
        eventually(lambda: not load.put(load.sample(300)) and 'refuses writes' in evidence(full))
        for _ in range(20):
            session.execute('UPDATE full_node.hits SET n = n + 1 WHERE k = 0')
        full.stop()
        assert list(load.session.execute('SELECT n FROM hits')) == [(20,)]


def test_hinted_deletions_reach_a_full_replica():
    """They wait behind hints with values, which it refuses."""
    with ring_with_a_full_replica() as (load, roomy, full):
        full.stop()
        eventually(lambda: 'DN ' in nodetool(roomy, 'status'))
        load.delete(load.sample(len(load.rows) // 2))
        full.start()
        eventually(lambda: 'does not have any pending hints' in nodetool(roomy, 'listpendinghints'), full.log)
        eventually(lambda: full.used() < 0.85, full.log)


def test_a_table_with_a_change_log_takes_deletions():
    with full_node(32) as load:
        load.create('a')
        load.session.execute("ALTER TABLE a WITH cdc = {'enabled': true}")
        load.fill_up('a')
        load.delete(load.sample(100))
        load.check()


def test_graphs_that_lag_stay_out_of_the_reserve():
    with full_node(30) as load:
        load.session.execute('CREATE TABLE t (k int PRIMARY KEY, v vector<float, 256>)')
        load.session.execute("CREATE INDEX ON t (v) USING 'sai'")
        keys = itertools.count()

        def insert():
            vector = ', '.join(f'{load.random.random():.4f}' for _ in range(256))
            return f'INSERT INTO t (k, v) VALUES ({next(keys)}, [{vector}])', ()

        while all(succeeded for succeeded, _ in load.run(insert() for _ in range(200))):
            pass
        eventually(lambda: re.search(r'pending tasks +0\b', nodetool(load.node, 'compactionstats')))
        for k in range(500):
            load.session.execute(f'DELETE FROM t WHERE k = {k}')


def test_weaker_compression_stays_out_of_the_reserve():
    with full_node(32) as load:
        load.create('a')
        load.create('b')
        insert = load.prepared('INSERT INTO b (k, c, v) VALUES (?, 0, ?)')
        assert all(ok for ok, _ in load.run((insert, (k, load.random.randbytes(16000) * 3)) for k in range(1500)))
        load.fill_up('a')
        load.session.execute("ALTER TABLE b WITH compression = {'enabled': false}")
        with pytest.raises(subprocess.CalledProcessError):
            nodetool(load.node, 'upgradesstables', '-a', 'full_node', 'b')
        assert load.node.used() < 0.97
        assert all(ok for ok, _ in load.run((f'DELETE FROM b WHERE k = {k}', ()) for k in range(500)))
        eventually(lambda: load.node.used() < 0.88, lambda: evidence(load.node))
        nodetool(load.node, 'compact', 'full_node', 'b')
        eventually(lambda: load.node.used() < 0.88, lambda: evidence(load.node))
        load.await_space('a')


def test_flushes_of_a_leveled_table_fit_the_reserve():
    """A large SSTable would enlarge the reserve, and the node would refuse writes early."""
    with full_node(100) as load:
        load.create('a', 'leveled')
        nodetool(load.node, 'disableautocompaction')
        insert = load.prepared('INSERT INTO a (k, c, v) VALUES (?, 0, ?)')
        assert all(ok for ok, _ in load.run((insert, (k, load.random.randbytes(32 << 10))) for k in range(87 * 32)))


def test_a_scrub_with_a_snapshot_stays_out_of_the_reserve():
    with full_node(32) as load:
        load.create('a')
        load.fill_up('a')
        with pytest.raises(subprocess.CalledProcessError):
            nodetool(load.node, 'scrub', 'full_node')
        assert load.node.used() < 0.97
        delete(load)


def test_pinned_files_are_no_backlog():
    with full_node(64, config='incremental_backups: true\n') as load:
        load.create('a')
        load.create('b')
        nodetool(load.node, 'disableautocompaction', 'full_node', 'a')
        assert not load.put([('a', k, 0) for k in range(load.count(0.8))])
        nodetool(load.node, 'flush')
        for k in range(24):
            assert not load.put([('b', k, 0)])
            nodetool(load.node, 'flush', 'full_node', 'b')
        assert 'writes are throttled' not in load.node.log()


def test_pinned_files_are_not_copied_until_the_disk_is_full():
    ports = free_ports(5)
    with contextlib.ExitStack() as stack:
        full = CrampedRingNode(require_program(), 1, ports[:4], SOON_SURE)
        new = RingNode(require_program(), 2, (*ports[:3], ports[4]), SOON_SURE)
        stack.callback(new.remove)
        stack.callback(full.remove)
        full.mount(stack, 64)
        load = Load(full.start(), 1)
        stack.callback(load.cluster.shutdown)
        load.create('a')
        assert not load.put([('a', k, 0) for k in range(load.count(0.8))])
        nodetool(full, 'compact', 'full_node')  # a compaction that is still running would copy its inputs
        nodetool(full, 'snapshot', '-t', 'old', 'full_node')
        new.start()
        eventually(lambda: full.log_lines('Automatic cleanup failed'), full.log)
        assert 'can free nothing' in evidence(full)
        for command, limit in (['garbagecollect'], 0.88), (['upgradesstables', '-a'], 0.93):
            with pytest.raises(subprocess.CalledProcessError):
                nodetool(full, *command, 'full_node')
            assert full.used() < limit
        nodetool(full, 'clearsnapshot', '-t', 'old')
        eventually(lambda: full.used() < 0.7, full.log)
        load.check()


def test_paxos_leaves_the_room_for_a_large_sstable():
    """The plain writes may have gone into the reserve already. It has 1 MiB for the commit log and the manifest."""
    with ring_with_a_full_replica(partition_rows=1000) as (load, _, full):
        before = entry(full, full)['report']['disk_space']['free_bytes']
        insert = load.prepared('INSERT INTO a (k, c, v) VALUES (?, 0, ?) IF NOT EXISTS')
        for k in range(1, 200):
            load.run([(insert, (-k, load.random.randbytes(24000)))])
        space = entry(full, full)['report']['disk_space']
        assert space['reserve_bytes'] > 4 << 20
        assert space['free_bytes'] + (1 << 20) > min(before, 0.85 * space['reserve_bytes'])


def test_what_a_full_replica_is_owed_revives_no_row():
    with ring_with_a_full_replica() as (load, roomy, full):
        def run(text):
            return list(load.session.execute(SimpleStatement(text, consistency_level=ConsistencyLevel.ALL)))

        def insert_is_refused():
            """Only then is it a hint. A write that still waits for space can outlast a tombstone without grace."""
            try:
                run('INSERT INTO b (k, c, n) VALUES (1, 0, 1)')
            except (WriteFailure, WriteTimeout) as error:
                return 'no space left' in str(error)
            assert not load.put([('a', load.number + i, -1) for i in range(20)])
            return False

        load.create('b')
        eventually(lambda: not load.put(load.sample(300)) and 'refuses writes' in evidence(full))
        eventually(insert_is_refused)
        load.session.execute('INSERT INTO b (k, c) VALUES (2, 0) IF NOT EXISTS')
        run('DELETE FROM b WHERE k IN (1, 2)')
        run('ALTER TABLE b WITH gc_grace_seconds = 0')
        time.sleep(2)
        for node, command in itertools.product((roomy, full), ('flush', 'compact')):
            nodetool(node, command, 'full_node', 'b')
        run('ALTER TABLE b WITH gc_grace_seconds = 864000')
        run('TRUNCATE a')
        nodetool(full, 'clearsnapshot', '--all')
        eventually(lambda: 'does not have any pending hints' in nodetool(roomy, 'listpendinghints'), roomy.log)
        assert not run('SELECT * FROM b')


def test_the_hint_window_applies_to_a_full_replica():
    def stores_hints():
        """For a write that the full replica refuses."""
        before = metrics(roomy)['ilion_hints_kept_total']
        assert 'no space left' in load.fill_up('a')
        time.sleep(0.5)
        return metrics(roomy)['ilion_hints_kept_total'] > before

    with ring_with_a_full_replica(config='max_hint_window: 5s\n') as (load, roomy, _):
        for statement in load.statements.values():
            statement.consistency_level = ConsistencyLevel.ALL
        eventually(lambda: not stores_hints())
        nodetool(roomy, 'truncatehints')
        eventually(stores_hints)


def test_partial_updates_do_not_fill_the_disk_with_keys():
    with full_node(32) as load:
        load.session.execute('CREATE TABLE t (k int, c blob, v int, PRIMARY KEY (k, c))')
        keys = [(k, load.random.randbytes(ROW_BYTES // 8)) for k in range(8 * load.count(0.72))]
        assert all(ok for ok, _ in load.run((load.prepared('INSERT INTO t (k, c, v) VALUES (?, ?, 0)'), key) for key in keys))
        nodetool(load.node, 'compact', 'full_node')
        update = load.prepared('UPDATE t SET v = 1 WHERE k = ? AND c = ?')
        assert all(ok for ok, _ in load.run((update, key) for key in keys[:20000]))
        assert list(load.session.execute('SELECT count(*), sum(v) FROM t')) == [(len(keys), 20000)]


def test_a_truncation_on_a_full_disk_is_remembered():
    """Otherwise hints and Paxos commits would bring rows back after a restart."""
    with full_node(32) as load:
        load.create('a')
        assert not load.put([('a', k, 0) for k in range(load.count(0.3))])
        nodetool(load.node, 'flush')
        for _ in range(3):
            load.node.fill()
            load.fill_up('a')
            time.sleep(1.5)
        load.node.fill()
        load.session.execute('TRUNCATE a')
        assert list(load.session.execute('SELECT * FROM system.paxos'))
        eventually(lambda: list(load.node.disk.rglob('TRUNCATED')))


def test_an_index_that_does_not_fit_leaves_room_for_writes():
    with full_node(48) as load:
        load.create('a')
        load.session.execute('CREATE TABLE t (k int PRIMARY KEY, v text) WITH compression = '  # Zstandard would halve the digits
                             "{'class': 'LZ4Compressor', 'lz4_compressor_type': 'fast'}")
        insert = load.prepared('INSERT INTO t (k, v) VALUES (?, ?)')
        load.run((insert, (k, load.random.randbytes(ROW_BYTES // 2).hex())) for k in range(load.count(0.7)))
        nodetool(load.node, 'compact', 'full_node')
        load.session.execute('CREATE INDEX ON t (v)')
        eventually(lambda: 'may need' in load.node.log())
        time.sleep(2)
        assert not load.put([('a', k, 0) for k in range(load.count(0.025))])


@pytest.mark.parametrize('mode', ['off', 'full'])
def test_a_ring_that_paxos_has_filled_can_truncate(mode):
    ports = free_ports(5)
    with contextlib.ExitStack() as stack:
        nodes = [CrampedRingNode(require_program(), 1 + i, (*ports[:3], ports[3 + i]), SOON_SURE + 'auto_snapshot: false\n')
                 for i in range(2)]
        for node in nodes:
            stack.callback(node.remove)
            node.mount(stack, 16)
            node.start()
        load = Load(nodes[0], 1)
        stack.callback(load.cluster.shutdown)
        load.session.execute("ALTER KEYSPACE full_node WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 2}")
        load.create('a')
        assert not load.put([('a', k, 0) for k in range(load.count(0.7))])
        load.session.execute(f"ALTER TABLE a WITH transactional_mode = '{mode}'")
        insert, keys = load.prepared('INSERT INTO a (k, c, v) VALUES (?, 1, ?) IF NOT EXISTS'), itertools.count()
        while any(ok for ok, _ in load.run((insert, (next(keys), os.urandom(ROW_BYTES))) for _ in range(192))):
            pass

        def truncate():
            """It times out until the open proposals are completed, for which the nodes drop garbage."""
            with contextlib.suppress(TruncateError, Unavailable):
                return load.session.execute('TRUNCATE a', timeout=60) is not None
        eventually(truncate, lambda: [evidence(node) for node in nodes])
        load.await_space('a')


def test_incompressible_rows_leave_the_others_compressed():
    with full_node(32) as load:
        load.create('a')
        insert = load.prepared('INSERT INTO a (k, c, v) VALUES (?, 0, ?)')
        load.run((insert, (k, load.random.randbytes(ROW_BYTES) + bytes(12000 * (k % 4 == 0)))) for k in range(2000))
        nodetool(load.node, 'compact', 'full_node')
        assert sum(path.stat().st_size for path in load.node.disk.glob('data/full_node/a-*/*')) < 1.1 * 2000 * ROW_BYTES


def test_a_cramped_node_hands_over_the_hints_in_its_memory():
    with ring_with_a_full_replica() as (load, roomy, full), connected(full) as session:
        session.execute('TRUNCATE full_node.a')
        nodetool(full, 'clearsnapshot', '--all')
        nodetool(roomy, 'disablegossip')
        eventually(lambda: 'DN ' in nodetool(full, 'status'))
        with Connection(full) as direct:  # a driver may choose the other coordinator
            direct.ask('DELETE FROM full_node.a WHERE k = 0')
        nodetool(roomy, 'enablegossip')
        eventually(lambda: nodetool(full, 'status').count('UN ') == 2 and full.log_lines('they remain in memory'), full.log)
        nodetool(full, 'decommission', '-f')
        assert not full.log_lines('Hints remain on this node')


def test_an_import_stays_out_of_the_reserve(tmp_path):
    with full_node(16) as load:
        load.create('a')
        assert not load.put([('a', k, 0) for k in range(400)])
        nodetool(load.node, 'snapshot', '-t', 'old', 'full_node')
        shutil.copytree(next(load.node.disk.glob('data/full_node/a-*/snapshots/old')), tmp_path / 'old')
        load.fill_up('a')
        with pytest.raises(subprocess.CalledProcessError) as refusal:
            nodetool(load.node, 'import', '--copy-data', 'full_node', 'a', tmp_path / 'old')
        assert 'for a copy' in str(refusal.value.stderr)
