"""Transfers and list appends on a ring of real processes, under faults and operations."""
import contextlib
import itertools
import os
import random
import signal
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor, wait

import pytest

from backup_clusters import CONTINUOUS, moment, started
from cassandra import ConsistencyLevel as CL, Unavailable  # noqa: E402
from cassandra.query import SimpleStatement
from rings import Ring, change_config, of_host
from transferring import BALANCE, ERRORS, KEYS, check_total, running, session_without_retries, transfer

from cassandra.policies import ConstantReconnectionPolicy  # noqa: E402

pytestmark = pytest.mark.rings

FAULT_ROUNDS = int(os.environ.get('ILION_FAULT_ROUNDS', 1))
UNSHARE = ['unshare', '--map-root-user', '--net']


def create(session, mode='full'):
    session.execute("CREATE KEYSPACE bank WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 3}")
    for table in 'accounts', 'lists':
        session.execute(f"CREATE TABLE bank.{table} (k int PRIMARY KEY, n int, l list<int>) WITH transactional_mode = '{mode}'")
    for k in KEYS:
        session.execute(f'INSERT INTO bank.accounts (k, n) VALUES ({k}, {BALANCE})')


class History:
    """Transactions that read and append to lists. The check is that of tests/sim/serial.h."""

    def __init__(self):
        self.ops, self.values = [], itertools.count(1)

    def run(self, session, reads, appends):
        op = {'appends': {k: next(self.values) for k in appends}, 'reads': {}, 'begin': time.monotonic(), 'end': None,
              'failed': False}
        self.ops.append(op)
        text = ''.join(f'LET r{k} = (SELECT l FROM bank.lists WHERE k = {k}); ' for k in reads)
        text += f'SELECT {", ".join(f"r{k}.l" for k in reads)}; '
        text += ''.join(f'UPDATE bank.lists SET l += [{v}] WHERE k = {k}; ' for k, v in op['appends'].items())
        try:
            row = session.execute(f'BEGIN TRANSACTION {text} COMMIT TRANSACTION').one()
        except ERRORS as e:
            op['failed'] = isinstance(e, Unavailable) or 'was not applied' in str(e)
            raise
        op.update(reads={k: seen or [] for k, seen in zip(reads, row)}, end=time.monotonic())

    def step(self, session):
        self.run(session, random.sample(KEYS, random.randint(1, 3)), random.sample(KEYS, random.randint(0, 2)))

    def check(self):
        order = {k: max((op['reads'].get(k, []) for op in self.ops), key=len) for k in KEYS}
        writer = {v: i for i, op in enumerate(self.ops) for v in op['appends'].values()}
        seen = {v for values in order.values() for v in values}
        assert len(seen) == sum(map(len, order.values())), 'a value was appended twice'
        after = {i: set() for i, op in enumerate(self.ops) if op['end'] or seen & set(op['appends'].values())}
        for i in after:
            op = self.ops[i]
            assert not op['failed'] and seen >= set(op['appends'].values()), op
            for k, values in op['reads'].items():
                assert values == order[k][:len(values)], op
                if values:
                    after[writer[values[-1]]].add(i)
                after[i] |= {writer[v] for v in order[k][len(values):len(values) + 1]} - {i}
        for values in order.values():
            for first, second in zip(values, values[1:]):
                after[writer[first]].add(writer[second])
        self.check_order(after)

    def check_order(self, after):
        """Removes transactions that follow no remaining one, by a dependency or in real time."""
        before = dict.fromkeys(after, 0)
        for i in itertools.chain(*after.values()):
            before[i] += 1
        while before:
            first_end = min(self.ops[i]['end'] or float('inf') for i in before)
            free = [i for i, n in before.items() if not n and self.ops[i]['begin'] <= first_end]
            assert free, f'a cycle begins at {self.ops[min(before)]}'
            for i in free:
                del before[i]
                for later in after[i]:
                    before[later] -= 1


def ip(command):
    subprocess.run(['ip', *command.split()], check=True)


def isolate(ring, node, action):
    for other in ring.nodes:
        for source, target in ((node, other), (other, node)) * (other is not node):
            for port in 'dport', 'sport':
                ip(f'rule {action} pref 1 from {source.host} to {target.host} ipproto tcp {port} {node.storage_port} blackhole')


def test_kills_pauses_and_partitions():
    if 'ILION_OWN_NETWORK' not in os.environ:  # it runs again, in a network namespace of its own
        inner = [sys.executable, '-m', 'pytest', '-qs', '-p', 'no:cacheprovider', f'{__file__}::test_kills_pauses_and_partitions']
        if subprocess.run([*UNSHARE, 'true'], capture_output=True).returncode:
            pytest.skip('this user cannot create a network namespace')
        assert subprocess.run([*UNSHARE, *inner], env=os.environ | {'ILION_OWN_NETWORK': '1'}).returncode == 0
        return
    for command in 'link set lo up', 'rule add pref 2 lookup local', 'rule del pref 0':
        ip(command)
    ring, history = Ring(), History()
    faults = [(lambda n: n.kill(), lambda n: n.start()),
              (lambda n: isolate(ring, n, 'add'), lambda n: isolate(ring, n, 'del')),
              (lambda n: n.signal(signal.SIGSTOP), lambda n: n.signal(signal.SIGCONT)),
              (lambda n: [m.kill() for m in ring.nodes], lambda n: [m.start() for m in ring.nodes])]
    try:
        for node in ring.nodes:
            change_config(node, 'num_tokens: 256', 'num_tokens: 8')
        ring.start()
        with ring.cluster(reconnection_policy=ConstantReconnectionPolicy(0.3, None), schema_metadata_enabled=False) as cluster:
            session = session_without_retries(cluster)
            create(session)
            with running(session, [transfer] * 3 + [check_total] + [history.step] * 4) as progress:
                for begin, end in faults * FAULT_ROUNDS:
                    node = random.choice(ring.nodes)
                    begin(node)
                    time.sleep(2.5)
                    end(node)
                    progress()
            ring.wait_states({'UN': 3})
            history.run(session, KEYS, [])
            history.check()
            check_total(session)
            print(f'{len(history.ops)} transactions on lists, {sum(not op["end"] for op in history.ops)} without an answer')
    finally:
        ring.remove()


def test_backups_repair_and_a_restart_keep_the_total(tmp_path):
    with started(3, tmp_path.as_uri()) as cluster:
        session = cluster.connect()
        create(session)
        with running(session, [transfer] * 4 + [check_total]) as progress:
            for name in 'abc':
                cluster.tool('backup', '--name', name, node=1)
                progress()
            cluster.tool('repair', 'bank', node=2)
        for name in 'abc':
            cluster.tool('restore', name, '--keyspace', 'bank', '--as', name)
            check_total(session, name)
        cluster.tool('restore', 'a', '--keyspace', 'bank', '--replace')
        transfer(session)
        cluster.restart(0, 1, 2)
        session = cluster.connect()
        transfer(session)
        check_total(session)


def test_a_point_in_time_cuts_no_transaction(tmp_path):
    with started(3, tmp_path.as_uri(), CONTINUOUS) as cluster:
        session = cluster.connect()
        create(session)
        cluster.tool('backup')
        with running(session, [transfer] * 8):
            moments = [moment() for _ in range(12)]
        quiet = moment()
        expected = cluster.rows('SELECT k, n FROM bank.accounts')
        cluster.execute('UPDATE bank.accounts SET n = 0 WHERE k = 0')
        cluster.execute('INSERT INTO bank.accounts (k, n) VALUES (9, 9) USING TIMESTAMP 9')
        for i, at in enumerate([*moments, quiet]):
            cluster.tool('restore', '--at', at, '--table', 'bank.accounts', '--as', f'bank.at{i}')
            restored = cluster.rows(f'SELECT k, n FROM bank.at{i}')
            assert sum(n for _, n in restored) == BALANCE * len(KEYS), (at, restored)
        assert restored == expected


def test_a_point_in_time_during_an_outage_cuts_no_transaction(tmp_path):
    """The transactions that the outage has interrupted are completed only after the point in time."""
    with started(3, tmp_path.as_uri(), CONTINUOUS) as cluster:
        create(cluster.connect())
        cluster.tool('backup')
        moments = []
        for _ in range(3):
            with running(cluster.connect(), [transfer] * 8) as progress:
                progress()
                for node in cluster.nodes:
                    node.signal(signal.SIGSTOP)
                for node in cluster.nodes:
                    node.kill()
                moments.append(moment())
                for node in cluster.nodes:
                    node.start()
            cluster.restart()
        for i, at in enumerate(moments):
            cluster.tool('restore', '--at', at, '--table', 'bank.accounts', '--as', f'bank.at{i}')
            assert sum(n for n, in cluster.rows(f'SELECT n FROM bank.at{i}')) == BALANCE * len(KEYS), at


def test_mode_changes_truncate_and_drop_under_load():
    values = itertools.count()

    def write_pairs(session):
        k = 2 * next(values)
        session.execute(f'BEGIN TRANSACTION INSERT INTO bank.lists (k) VALUES ({k}); INSERT INTO bank.pairs (k) VALUES ({k}); '
                        f'INSERT INTO bank.pairs (k) VALUES ({k + 1}); COMMIT TRANSACTION')

    def try_to_write_pairs(session):
        with contextlib.suppress(*ERRORS):
            write_pairs(session)

    def assert_whole_pairs():
        keys = {k for k, in session.execute('SELECT k FROM bank.pairs')}
        assert keys == {k ^ 1 for k in keys}

    with started(3, None) as cluster:
        session, other = cluster.connect(), cluster.connect(node=cluster.nodes[1])
        create(session, 'off')
        appended = []

        def append(session):
            value = next(values)
            session.execute(f'UPDATE bank.lists SET l += [{value}] WHERE k = -1')
            appended.append(value)

        with running(session, [append] * 3) as progress:
            for mode in 'full', 'off', 'mixed_reads', 'full':
                other.execute(f"ALTER TABLE bank.lists WITH transactional_mode = '{mode}'")
                progress()
        assert sorted(other.execute('SELECT l FROM bank.lists WHERE k = -1').one().l) == sorted(appended)

        session.execute("CREATE TABLE bank.pairs (k int PRIMARY KEY) WITH transactional_mode = 'full'")
        for _ in range(3):
            with running(session, [write_pairs] * 6):
                other.execute('TRUNCATE bank.pairs')
            assert_whole_pairs()
        with running(session, [try_to_write_pairs] * 6):
            other.execute('DROP TABLE bank.lists')
        assert_whole_pairs()

        cluster.nodes[2].stop()
        with pytest.raises(ERRORS) as e:
            session.execute("ALTER TABLE bank.accounts WITH transactional_mode = 'full'")
        assert 'Try again when all nodes are up' in str(of_host(e.value))
        session.execute('DROP KEYSPACE bank')


@pytest.mark.parametrize('mode, writes', [
    ('full', [f'k IN {tuple(KEYS)}']), *((mode, [f'k = {k} IF EXISTS' for k in KEYS]) for mode in ('full', 'off'))])
def test_a_replica_that_missed_commits_does_not_undo_truncate(mode, writes):
    with started(3, None, 'hinted_handoff_enabled: false\n') as cluster:
        create(cluster.connect(), mode)
        cluster.nodes[2].stop()
        session = cluster.connect()
        for where in writes:
            session.execute(SimpleStatement(f'UPDATE bank.accounts SET n = 1 WHERE {where}', consistency_level=CL.QUORUM))
        cluster.restart(2)
        cluster.execute('TRUNCATE bank.accounts')
        cluster.restart(0, 1)
        session = cluster.connect(node=cluster.nodes[2])
        assert not list(session.execute(f'SELECT k FROM bank.accounts WHERE k IN {tuple(KEYS)}'))
        for k in KEYS:
            read = SimpleStatement(f'SELECT k FROM bank.accounts WHERE k = {k}', consistency_level=CL.SERIAL)
            assert not list(session.execute(read))
        session.execute('INSERT INTO bank.accounts (k, n) VALUES (1, 2)')
        assert cluster.rows('SELECT k, n FROM bank.accounts') == [(1, 2)]


def test_a_hung_node_holds_up_only_the_tables_that_are_changed(tmp_path):
    statements = ['TRUNCATE idle.a', 'DROP TABLE idle.b', 'DROP KEYSPACE gone',
                  "ALTER TABLE idle.c WITH transactional_mode = 'off'"]
    ring = Ring(config=f'phi_convict_threshold: 16\nbackup_destination: "{tmp_path.as_uri()}"\n')
    try:
        ring.start()
        with ring.cluster(ring.nodes[0], schema_metadata_enabled=False) as cluster, ThreadPoolExecutor(5) as pool:
            session = session_without_retries(cluster)
            create(session)
            for keyspace in 'idle', 'gone':
                session.execute(f"CREATE KEYSPACE {keyspace} WITH replication = "
                                "{'class': 'SimpleStrategy', 'replication_factor': 3}")
            for table in 'idle.a', 'idle.b', 'idle.c', 'gone.d':
                session.execute(f"CREATE TABLE {table} (k int PRIMARY KEY) WITH transactional_mode = 'full'")
            ring.nodes[2].signal(signal.SIGSTOP)
            try:
                pool.submit(ring.nodetool, ring.nodes[0], 'backup')
                changes = [pool.submit(session.execute, statement) for statement in statements]
                while wait(changes, timeout=0.05).not_done:
                    transfer(session)
                    check_total(session)
                assert isinstance(changes[0].exception(), Unavailable)
            finally:
                ring.nodes[2].signal(signal.SIGCONT)
    finally:
        ring.remove()
