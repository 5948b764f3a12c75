"""The table options tombstone_gc and auto_repair, and EverywhereStrategy, on a ring."""
import json
import pathlib
import re
import time

import pytest

import incremental_repairs as incremental
from backup_clusters import started
from table_files import data_files, directory, tool
from hinted_rings import NO_HINTS, down, own_rows, up, write
from cassandra import ConsistencyLevel as CL
from rings import a_ring, quorum
from waiting import eventually

from cassandra.query import SimpleStatement

pytestmark = pytest.mark.rings
CONFIG = NO_HINTS + """\
auto_repair: {enabled: false, initial_scheduler_delay: 0s, repair_check_interval: 1s, core_share: 1}
"""


@pytest.fixture(scope='module')
def ring():
    with a_ring(CONFIG) as r:
        yield r


@pytest.fixture
def session(ring, request):
    """Through the first node, in a keyspace that has the test's name and a replica on each node."""
    name = request.node.name[5:50]
    with ring.cluster(ring.nodes[0]) as cluster:
        s = cluster.connect()
        s.execute(f"CREATE KEYSPACE {name} WITH replication = {{'class': 'EverywhereStrategy'}}")
        s.set_keyspace(name)
        yield s
        s.execute(f'DROP KEYSPACE {name}')


def test_a_tombstone_waits_for_repair(ring, session):
    first, third, keyspace = ring.nodes[0], ring.nodes[2], session.keyspace
    for table, mode in ('waits', 'repair'), ('control', 'timeout'):
        session.execute(f'CREATE TABLE {table} (k int PRIMARY KEY, v int) WITH gc_grace_seconds = 0 AND '
                        f"tombstone_gc = {{'mode': '{mode}', 'propagation_delay_in_seconds': 0}}")
    write(session, [1], CL.ALL, 'waits')

    def is_purged(table, node=first):
        ring.nodetool(node, 'flush', keyspace)
        ring.nodetool(node, 'compact', keyspace)
        return not data_files(directory(node, keyspace, table))

    others = down(ring, third)
    for table in 'waits', 'control':
        session.execute(quorum(f'DELETE FROM {table} WHERE k = 1'))
    for node in others:
        eventually(lambda: is_purged('control', node))
        assert not is_purged('waits', node)
    up(ring, third)
    assert own_rows(ring, third, f'{keyspace}.waits') == {1}
    ring.nodetool(first, 'repair', keyspace)
    assert own_rows(ring, third, f'{keyspace}.waits') == set()
    third.restart()  # it must remember the repair
    ring.wait_states({'UN': 3})
    for node in ring.nodes:
        eventually(lambda: is_purged('waits', node))


def keeping(mode, delay_s=0):
    return f"gc_grace_seconds = 1 AND tombstone_gc = {{'mode': '{mode}', 'propagation_delay_in_seconds': {delay_s}}}"


def stored_partitions(ring, node, keyspace, table):
    """Those that a compaction leaves, also the deleted ones."""
    ring.nodetool(node, 'flush', keyspace, table)
    ring.nodetool(node, 'compact', keyspace, table)
    paths = pathlib.Path(node.dir).glob(f'data/{keyspace}/{table}-*')  # none before the first flush
    return sum(len(json.loads(tool('sstabledump', path / name))) for path in paths for name in data_files(path))


def test_old_tombstones_reach_every_replica(ring):
    """The first replica has nothing, the second only tombstones, and the third only the deleted rows."""
    first, second, third = ring.nodes
    keyspace, keys = 'old_tombstones', range(30)
    tables = [(way, f'{way}_{mode}', mode) for way in ('read', 'manual', 'auto') for mode in ('repair', 'disabled')]
    with ring.cluster(first) as cluster:
        session = cluster.connect()
        session.execute(f"CREATE KEYSPACE {keyspace} WITH replication = {{'class': 'EverywhereStrategy'}}")
        session.set_keyspace(keyspace)
        for _, table, mode in tables:
            session.execute(f'CREATE TABLE {table} (k int, c int, v int, PRIMARY KEY (k, c)) WITH {keeping(mode)}')
        session.execute('CREATE INDEX ON manual_repair (v)')
        session.execute('CREATE MATERIALIZED VIEW by_c AS SELECT * FROM manual_repair WHERE k IS NOT NULL AND c IS NOT NULL '
                        f"PRIMARY KEY (c, k) WITH {keeping('repair')}")

    def run_on(node, statement, level=CL.ONE, only=''):
        with ring.cluster(node) as cluster:
            s = cluster.connect(keyspace)
            return [row for way, table, _ in tables if only in way for k in keys
                    for row in s.execute(SimpleStatement(statement(table, k), consistency_level=level))]

    def check_deleted(*names):
        for node in ring.nodes:
            for name in names:
                assert not own_rows(ring, node, f'{keyspace}.{name}'), name

    first.stop()
    second.stop()
    run_on(third, lambda table, k: f'INSERT INTO {table} (k, c, v) VALUES ({k}, 1, 1)')
    third.stop()
    second.start()
    run_on(second, lambda table, k: f'DELETE FROM {table} WHERE k = {k}' + ('', ' AND c = 1', ' AND c > 0')[k % 3])
    time.sleep(2)  # beyond gc_grace_seconds
    first.start()
    up(ring, third)
    for name in 'read_repair', 'by_c':
        assert own_rows(ring, third, f'{keyspace}.{name}') == set(keys)

    assert not run_on(first, lambda table, k: f'SELECT * FROM {table} WHERE k = {k}', CL.ALL, 'read')
    check_deleted('read_repair', 'read_disabled')

    ring.nodetool(first, 'repair', keyspace, 'manual_repair', 'manual_disabled', 'by_c')
    check_deleted('manual_repair', 'manual_disabled', 'by_c', 'manual_repair WHERE v = 1')

    for node in ring.nodes:
        ring.nodetool(node, 'setautorepairconfig', 'enabled', 'true')
    try:
        for node in ring.nodes:
            eventually(lambda: stored_partitions(ring, node, keyspace, 'auto_disabled') == len(keys))
        for node in reversed(ring.nodes):
            eventually(lambda: not stored_partitions(ring, node, keyspace, 'auto_repair'))
    finally:
        for node in ring.nodes:
            ring.nodetool(node, 'setautorepairconfig', 'enabled', 'false')
    check_deleted('auto_repair', 'auto_disabled')
    with ring.cluster(first) as cluster:
        cluster.connect().execute(f'DROP KEYSPACE {keyspace}')


def test_old_tombstones_are_streamed(ring, session):
    keyspace, modes = session.keyspace, ('repair', 'disabled')
    alter = f"ALTER KEYSPACE {keyspace} WITH replication = {{'class': 'SimpleStrategy', 'replication_factor': %d}}"
    session.execute(f'DROP KEYSPACE {keyspace}')
    session.execute(alter.replace('ALTER', 'CREATE') % 1)
    for mode in modes:
        session.execute(f'CREATE TABLE t_{mode} (k int PRIMARY KEY) WITH {keeping(mode, 3600)}')
        session.execute(f'DELETE FROM t_{mode} WHERE k IN {tuple(range(20))}')
    time.sleep(2)  # beyond gc_grace_seconds
    session.execute(alter % 3)
    for node in ring.nodes:
        eventually(lambda: all(stored_partitions(ring, node, keyspace, f't_{mode}') == 20 for mode in modes))


def test_a_restore_keeps_the_options_and_the_tombstones(tmp_path):
    with started(1, tmp_path.as_uri()) as one:
        session = one.connect()
        session.execute("CREATE KEYSPACE kept WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}")
        session.execute(f"CREATE TABLE kept.t (k int PRIMARY KEY) WITH {keeping('disabled')} AND auto_repair = {{'priority': 3}}")
        session.execute('DELETE FROM kept.t WHERE k = 1')
        one.tool('backup', '--name', 'all')
        time.sleep(2)  # beyond gc_grace_seconds
        one.tool('restore', 'all', '--keyspace', 'kept', '--as', 'other')
        before, after = (session.execute(f'DESCRIBE TABLE {name}.t').one().create_statement for name in ('kept', 'other'))
        assert "'disabled'" in after and "'priority': '3'" in after and after == before.replace('kept.t', 'other.t')
        assert stored_partitions(one, one.nodes[0], 'other', 't') == 1


def test_auto_repair_of_a_table(ring, session):
    first, third, keyspace = ring.nodes[0], ring.nodes[2], session.keyspace
    tables = {'a_usual': '{}', 'b_never': "{'full_enabled': false, 'incremental_enabled': false, 'priority': 9}",
              'c_later': "{'priority': 1, 'full_enabled': false}", 'd_first': "{'priority': 2, 'incremental_enabled': false}"}
    for table, option in tables.items():
        session.execute(f'CREATE TABLE {table} (k int PRIMARY KEY, v int) WITH auto_repair = {option}')
    down(ring, third)
    for table in tables:
        write(session, range(60), CL.QUORUM, table)
    up(ring, third)
    for node in ring.nodes:
        ring.nodetool(node, 'setautorepairconfig', 'enabled', 'true')

    def repaired():
        return re.findall(rf'Repaired {keyspace}\.(\w+):', '\n'.join(first.log_lines('Repaired')))

    eventually(lambda: 'a_usual' in repaired() and len(own_rows(ring, third, f'{keyspace}.a_usual')) == 60)
    assert list(dict.fromkeys(repaired())) == ['d_first', 'c_later', 'a_usual']
    assert not own_rows(ring, third, f'{keyspace}.b_never')
    session.execute('ALTER TABLE b_never WITH auto_repair = {}')
    eventually(lambda: len(own_rows(ring, third, f'{keyspace}.b_never')) == 60)
    for node in ring.nodes:
        ring.nodetool(node, 'setautorepairconfig', 'enabled', 'false')


filled_ring = incremental.ring


def test_without_incremental_repair(filled_ring):
    def bytes_of_a_repair():
        return incremental.bytes_read(filled_ring, lambda: incremental.repair_automatically(filled_ring))

    def alter(option):
        with filled_ring.cluster(filled_ring.nodes[0]) as cluster:
            cluster.connect().execute(f'ALTER TABLE ks.t WITH auto_repair = {option}')

    table_bytes = incremental.ROWS * 8000
    filled_ring.nodetool(filled_ring.nodes[0], 'repair', 'ks')
    alter("{'full_enabled': false}")
    assert bytes_of_a_repair() < table_bytes / 4
    alter("{'incremental_enabled': false}")
    assert bytes_of_a_repair() > table_bytes
