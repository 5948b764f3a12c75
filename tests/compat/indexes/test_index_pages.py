"""The pages of an index query are full, and each replica reads a matching row about once."""
import pytest
from cassandra import ConsistencyLevel
from cassandra.query import SimpleStatement

import thrift_client
from read_cost import cluster_with_keyspace, local_reads, pages, write_all

CONFIG = 'worker_threads: 2\nsasi_indexes_enabled: true\nbatch_size_fail_threshold: 16MiB\n'
SMALL_ROWS, LARGE_ROWS = 5500, 60
QUERIES = ['legacy = 1', 'sai = 1', 'sai > 0', 'sasi = 1', 'sasi > 0', 'shared = 1']


@pytest.fixture(scope='module', params=[1, pytest.param(3, marks=pytest.mark.rings)])
def cluster(request):
    with cluster_with_keyspace(request.param, CONFIG) as cluster:
        for table, rows, size in ('small', SMALL_ROWS, 100), ('large', LARGE_ROWS, 200_000):
            cluster.execute(f'''CREATE TABLE {table} (k int, c int, shared int static, legacy int, sai int, sasi int, v text,
                PRIMARY KEY (k, c)); CREATE INDEX ON {table} (legacy); CREATE INDEX ON {table} (shared);
                CREATE INDEX ON {table} (sai) USING 'sai'; CREATE CUSTOM INDEX ON {table} (sasi) USING 'sasi' ''')
            write_all(cluster, [f'INSERT INTO {table} (k, c, shared, legacy, sai, sasi, v) '
                                f"VALUES ({i // 5}, {i}, 1, 1, 1, 1, '{'v' * size}')" for i in range(rows)],
                      250 if size < 1000 else 5)
        yield cluster


def most_reads(cluster, rows):
    """A ring reads token ranges concurrently, and so reads some rows beyond the end of a page."""
    return rows + 10 if len(cluster.nodes) == 1 else 2 * 3 * rows


@pytest.mark.parametrize('where', QUERIES)
@pytest.mark.parametrize('table, rows, size', [('small', SMALL_ROWS, 5000), ('small', SMALL_ROWS, 700), ('large', LARGE_ROWS, 50)])
def test_pages_are_full_and_rows_are_read_once(cluster, table, rows, size, where):
    before, found = local_reads(cluster, table), []
    for page in pages(cluster, f'SELECT c FROM {table} WHERE {where}', size):
        assert len(page) == min(size, rows - len(found))
        found += page
    assert sorted(found) == [(c,) for c in range(rows)]
    assert local_reads(cluster, table) - before <= most_reads(cluster, rows)


def test_get_indexed_slices_reads_only_the_rows_that_it_returns(cluster):
    t, count = thrift_client.generated()[1], 260
    cluster.execute('CREATE TABLE cf (k int PRIMARY KEY, a text) WITH COMPACT STORAGE; CREATE INDEX ON cf (a)')
    write_all(cluster, [f"INSERT INTO cf (k, a) VALUES ({k}, 'x')" for k in range(600)])
    clause = t.IndexClause([t.IndexExpression(b'a', t.IndexOperator.EQ, b'x')], b'', count)
    before = local_reads(cluster, 'cf')
    with thrift_client.connected(cluster.nodes[0], 'ks') as client:
        found = client.get_indexed_slices(t.ColumnParent('cf'), clause, t.SlicePredicate([b'a']), t.ConsistencyLevel.ALL)
    assert len({row.key for row in found}) == count
    assert local_reads(cluster, 'cf') - before <= most_reads(cluster, 3 * count)  # to find, to test and to return it


@pytest.mark.parametrize('level', ['ONE', 'QUORUM'])
@pytest.mark.parametrize('kind', ['sai', 'legacy_local_table'])
def test_a_stale_entry_before_a_gap_in_the_slices_hides_no_row(cluster, kind, level):
    table = f'everywhere.{kind}_{level}'
    cluster.execute("CREATE KEYSPACE IF NOT EXISTS everywhere WITH replication = {'class': 'SimpleStrategy', "
                    f"'replication_factor': {len(cluster.nodes)}}}")
    cluster.execute(f'CREATE TABLE {table} (p int, c int, v text, PRIMARY KEY (p, c))')
    cluster.execute(f"CREATE INDEX ON {table} (v) USING '{kind}'")

    def run(text):
        statement = SimpleStatement(text, fetch_size=1, consistency_level=ConsistencyLevel.name_to_value[level])
        return [row[0] for row in cluster.session.execute(statement)]

    def write(text):
        cluster.session.execute(SimpleStatement(text, consistency_level=ConsistencyLevel.ALL))

    for c in range(1, 6):
        write(f"INSERT INTO {table} (p, c, v) VALUES (1, {c}, 'a')")
    for node in range(len(cluster.nodes)):
        cluster.tool('flush', 'everywhere', node=node)
    write(f"UPDATE {table} SET v = 'b' WHERE p = 1 AND c = 1")
    assert run(f"SELECT c FROM {table} WHERE c IN (1, 2, 4, 5) AND v = 'a' ALLOW FILTERING") == [2, 4, 5]
