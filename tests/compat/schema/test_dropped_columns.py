"""A dropped column changes neither the cost of a SELECT nor which rows it returns."""
import contextlib
import random

import pytest
from cassandra import ConsistencyLevel
from cassandra.cluster import EXEC_PROFILE_DEFAULT

import thrift_client
from read_cost import cluster_with_keyspace, local_reads, pages, rows_scanned, write_all

COLUMNS = '(k int, c int, s int static, old_s int static, v int, old int, back int, PRIMARY KEY (k, c))'


@pytest.fixture(scope='module', params=[1, pytest.param(3, marks=pytest.mark.rings)])
def cluster(request):
    with cluster_with_keyspace(request.param, 'hinted_handoff_enabled: false\n') as cluster:
        yield cluster


def select(cluster, text, size=5000):
    return [row for page in pages(cluster, text, size) for row in page]


@pytest.mark.parametrize('table, mode', [('plain', 'off'), ('ordered', 'full')])
def test_limits_still_apply_in_storage(cluster, table, mode):
    def costs():
        for query in ('DISTINCT k FROM {}', '* FROM {} PER PARTITION LIMIT 2', 'count(*) FROM {}',
                      '* FROM {} WHERE k IN (1, 2) PER PARTITION LIMIT 1', 'DISTINCT k FROM {} WHERE k = 1', '* FROM {} LIMIT 3'):
            before = rows_scanned(cluster, table)
            yield len(select(cluster, 'SELECT ' + query.format(table))), rows_scanned(cluster, table) - before

    cluster.execute(f"CREATE TABLE {table} {COLUMNS} WITH transactional_mode = '{mode}'")
    for k in range(4):
        write_all(cluster, [f'UPDATE {table} SET v = 1, old = 1 WHERE k = {k} AND c = {c}' for c in range(100)])
    expected = list(costs())
    cluster.execute(f'ALTER TABLE {table} DROP old')
    assert list(costs()) == expected


def test_vanished_rows_are_passed_in_few_reads(cluster):
    cluster.execute(f'CREATE TABLE vanished {COLUMNS}')
    write_all(cluster, [f'UPDATE vanished SET {"old" if c < 600 else "v"} = 1 WHERE k = 1 AND c = {c}' for c in range(603)])
    cluster.execute('ALTER TABLE vanished DROP old')
    for limit in 'LIMIT 1', 'PER PARTITION LIMIT 1':
        before = local_reads(cluster, 'vanished')
        assert select(cluster, f'SELECT c FROM vanished WHERE k = 1 {limit}') == [(600,)]
        assert local_reads(cluster, 'vanished') - before <= 20


@pytest.mark.parametrize('vanished, most', [(1, 800), (600, 20_000)])
def test_vanished_rows_of_one_partition_do_not_make_the_others_costly(cluster, vanished, most):
    table, partitions, rows = f'sparse{vanished}', 40, 1000
    cluster.execute(f'CREATE TABLE {table} {COLUMNS}')
    updates = '; '.join(f'UPDATE {table} SET v = 1 WHERE k = :k AND c = {c}' for c in range(rows))
    fill = cluster.session.prepare(f'BEGIN UNLOGGED BATCH {updates} APPLY BATCH')
    for k in range(partitions):
        cluster.session.execute(fill, {'k': k})
    (first,), = cluster.execute(f'SELECT k FROM {table} LIMIT 1')
    write_all(cluster, [f'UPDATE {table} SET old = 1 WHERE k = {first} AND c = {-1 - c}' for c in range(vanished)])
    cluster.execute(f'ALTER TABLE {table} DROP old')
    for query in f'SELECT DISTINCT k FROM {table}', f'SELECT k FROM {table} PER PARTITION LIMIT 1':
        before = rows_scanned(cluster, table)
        assert sorted(select(cluster, query, 100)) == [(k,) for k in range(partitions)]
        assert rows_scanned(cluster, table) - before <= most


def test_one_row_of_a_table_with_many_columns(cluster):
    """Storage decodes only the selected columns, and one more that shows that the row exists."""
    names = [f'c{i}' for i in range(40)]
    cluster.execute(f'CREATE TABLE wide (k int PRIMARY KEY, a int, {", ".join(f"{name} int" for name in names)})')
    for k in range(21):
        cluster.execute(f'UPDATE wide SET {", ".join(f"{name} = 1" for name in names[20:] + names[k:20][:1])} WHERE k = {k}')
    cluster.execute(f'ALTER TABLE wide DROP ({", ".join(names[20:])}); ALTER TABLE wide ADD c20 int')
    assert [cluster.execute(f'SELECT a, c20 FROM wide WHERE k = {k}') for k in range(21)] == [[(None, None)]] * 20 + [[]]
    assert sorted(select(cluster, 'SELECT k FROM wide')) == [(k,) for k in range(20)]


def test_thrift_does_not_show_the_old_values_of_a_column_that_was_added_again(cluster):
    t = thrift_client.generated()[1]
    cluster.execute("""CREATE TABLE cells (k text PRIMARY KEY, a text, b text);
        UPDATE cells SET a = 'old', b = 'kept' WHERE k = 'k';
        ALTER TABLE cells DROP a; ALTER TABLE cells ADD a text""")
    everything = t.SlicePredicate(slice_range=t.SliceRange(b'', b'', False, 10))
    with thrift_client.connected(cluster.nodes[0], 'ks') as client:
        found = client.get_slice(b'k', t.ColumnParent('cells'), everything, t.ConsistencyLevel.ALL)
    assert [one.column.value for one in found] == [b'kept']


@pytest.mark.parametrize('count', [1, 3, 7, 100])
@pytest.mark.parametrize('reverse', [False, True])
def test_thrift_slices_pass_vanished_rows(cluster, count, reverse):
    """The answers equal those of a table that never had the rows."""
    t, level = thrift_client.generated()[1], thrift_client.generated()[1].ConsistencyLevel.ALL
    cluster.execute(f'CREATE TABLE IF NOT EXISTS sliced {COLUMNS}; CREATE TABLE IF NOT EXISTS control {COLUMNS}')
    if not cluster.execute('SELECT k FROM control LIMIT 1'):
        rows = [(k, c) for k in range(3) for c in range(60)]
        write_all(cluster, [f'UPDATE {table} USING TIMESTAMP 1 SET v = 1 WHERE k = {k} AND c = {c}'
                            for table in ('sliced', 'control') for k, c in rows if 20 < c < 40 and c % 2])
        write_all(cluster, [f'UPDATE sliced SET old = 1 WHERE k = {k} AND c = {c}' for k, c in rows])
        cluster.execute('ALTER TABLE sliced DROP old')
    predicate = t.SlicePredicate(slice_range=t.SliceRange(b'', b'', reverse, count))

    def answers(table):
        parent, key = t.ColumnParent(table), (1).to_bytes(4, 'big')
        return (client.get_slice(key, parent, predicate, level), client.get_count(key, parent, predicate, level),
                client.get_range_slices(parent, predicate, t.KeyRange(b'', b'', count=10), level),
                client.get_paged_slice(table, t.KeyRange(b'', b'', count=count), b'', level))

    with thrift_client.connected(cluster.nodes[0], 'ks') as client:
        expected = answers('control')
        assert expected[1] == min(count, 10) and answers('sliced') == expected


@contextlib.contextmanager
def missed_by_last_node(cluster, wanted):
    """A session whose writes make the replicas of a ring diverge."""
    if not wanted or len(cluster.nodes) == 1:
        yield cluster.session
        return
    profile = cluster.session.get_execution_profile(EXEC_PROFILE_DEFAULT)
    cluster.nodes[-1].stop()
    profile.consistency_level = ConsistencyLevel.ONE
    yield cluster.session
    profile.consistency_level = ConsistencyLevel.ALL
    cluster.nodes[-1].start()
    cluster.wait_states({'UN': len(cluster.nodes)})


def draw_cells(rng):
    """(column, its key), with runs of rows that have only columns that will be dropped."""
    for k in range(12):
        yield from ((column, f'k = {k}') for column in ('s', 'old_s') if rng.random() < 0.3)
        run = rng.choice([0, 0, 1, 3, 12, 80])
        for c in range(run + rng.choice([0, 1, 6])):
            yield rng.choice(['old', 'back'] + ['v', 'v'] * (c >= run)), f'k = {k} AND c = {c}'


@pytest.mark.parametrize('seed, mode', [(1, 'off'), (2, 'off'), (3, 'full')])
def test_results_equal_those_of_a_table_that_never_had_the_cells(cluster, seed, mode):
    rng, table, twin = random.Random(seed), f'dropped{seed}', f'twin{seed}'
    cells = list(draw_cells(rng))
    for name in table, twin:
        cluster.execute(f"CREATE TABLE {name} {COLUMNS} WITH transactional_mode = '{mode}' AND read_repair = 'NONE';"
                        f'CREATE INDEX ON {name} (c); CREATE INDEX ON {name} (s)')
    write_all(cluster, [f'UPDATE {table} SET {column} = 1 WHERE {key}' for column, key in cells])
    write_all(cluster, [f'UPDATE {twin} SET {column} = 1 WHERE {key}' for column, key in cells if column in ('s', 'v')])
    for name in table, twin:
        cluster.execute(f'ALTER TABLE {name} DROP (old, old_s, back); ALTER TABLE {name} ADD back int')
    later = [rng.choice(['UPDATE {} SET back = 2', 'DELETE FROM {}']) + f' WHERE {key}'
             for _, key in rng.sample([cell for cell in cells if 'AND' in cell[1]], 8)]
    with missed_by_last_node(cluster, mode == 'off') as session:
        for statement in later:
            session.execute(statement.format(table)), session.execute(statement.format(twin))
    keys = f'k IN {tuple(range(12))}'
    for query in ('DISTINCT k, s FROM {}', 'DISTINCT k FROM {} LIMIT 5', 'DISTINCT k FROM {} WHERE ' + keys,
                  'DISTINCT k FROM {} WHERE s = 1', '* FROM {} PER PARTITION LIMIT 1', '* FROM {} PER PARTITION LIMIT 3 LIMIT 11',
                  'k, c FROM {} WHERE ' + keys + ' PER PARTITION LIMIT 2', 'count(*) FROM {}', '* FROM {}',
                  '* FROM {} WHERE c = 0 LIMIT 3', '* FROM {} WHERE s = 1 PER PARTITION LIMIT 1',
                  '* FROM {} WHERE c > 0 PER PARTITION LIMIT 2 ALLOW FILTERING', 'k, count(*) FROM {} GROUP BY k',
                  *(f'c FROM {{}} WHERE k = {k} ORDER BY c DESC PER PARTITION LIMIT 2' for k in range(4))):
        expected = select(cluster, 'SELECT ' + query.format(twin))
        for size in 1, 3, 5000:
            assert select(cluster, 'SELECT ' + query.format(table), size) == expected, (query, size)
