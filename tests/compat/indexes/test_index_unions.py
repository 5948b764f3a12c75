"""IN and OR by indexes, and an index with IN on the partition key or with ORDER BY: rules, limits and costs.

test_index_answers.py compares their rows with those of a table without indexes."""
import pytest

from read_cost import cluster_with_keyspace, local_reads, pages, write_all

from cassandra import InvalidRequest  # noqa: E402

ROWS = 12000


@pytest.fixture(scope='module')
def single():
    """Column a has 4 rows for each value, b has 10, and the legacy index l has 4. All rows have common = 1."""
    with cluster_with_keyspace(1) as cluster:
        cluster.execute('CREATE TABLE t (p int, c int, a int, b int, common int, l int, u int, s int static, PRIMARY KEY (p, c));'
                        + ''.join(f"CREATE INDEX ON t ({c}) USING 'sai';" for c in ('a', 'b', 'common', 's'))
                        + 'CREATE INDEX ON t (l)')
        write_all(cluster, [f'INSERT INTO t (p, c, a, b, common, l, u) VALUES ({i // 6000}, {i}, {i % 3000}, {i % 1200}, 1, '
                            f'{i % 3000}, {i})' for i in range(ROWS)] + ['INSERT INTO t (p, c, s) VALUES (7, -1, 7)'])
        cluster.tool('flush')
        yield cluster


def keys(cluster, where, page=5000):
    return [c for rows in pages(cluster, f'SELECT c FROM t WHERE {where}', page) for c, in rows]


@pytest.mark.parametrize('page', [1, 3, 5000])
@pytest.mark.parametrize('where, matches', [
    ('a IN (1, 2, 2, 5000)', lambda c: c % 3000 in (1, 2)),
    ('l IN (1, 2) ALLOW FILTERING', lambda c: c % 3000 in (1, 2)),
    ('a = 1 OR b = 1', lambda c: c % 3000 == 1 or c % 1200 == 1),
    ('l = 1 OR a > 5 AND a <= 7', lambda c: c % 3000 in (1, 6, 7)),
    ('common = 1 AND a IN (1, 2)', lambda c: c % 3000 in (1, 2)),
    ('(common = 1 AND a = 1) OR (a = 2 AND common = 1)', lambda c: c % 3000 in (1, 2)),
    ('(common = 1 AND a = 1) OR (b = 2 AND common = 1) OR (common = 1 AND (b = 3 OR a = 4 AND common = 1)) '
     'OR (a = 5 AND common = 1)', lambda c: c % 3000 in (1, 4, 5) or c % 1200 in (2, 3)),
    ('a = 1 OR s = 7', lambda c: c == -1 or c % 3000 == 1),
    ('p = 1 AND (a = 1 OR b = 2) AND u > 0 ALLOW FILTERING', lambda c: c >= 6000 and (c % 3000 == 1 or c % 1200 == 2)),
    ('p = 1 AND a IN (1, 2) AND s IS NULL ALLOW FILTERING', lambda c: c >= 6000 and c % 3000 in (1, 2)),
    ('p IN (0, 1, 2) AND a = 1', lambda c: c % 3000 == 1),
    ('p = 1 AND b IN (3, 4) ORDER BY c DESC', lambda c: c >= 6000 and c % 1200 in (3, 4)),
    ('p = 1 AND common = 1 ORDER BY c DESC LIMIT 4', lambda c: c >= ROWS - 4)])
def test_only_matching_rows_are_read(single, where, matches, page):
    before = local_reads(single, 't')
    found = keys(single, where, page)
    assert sorted(found) == [c for c in range(-1, ROWS) if matches(c) and (c >= 0 or 's =' in where)]
    assert 'DESC' not in where or found == sorted(found, reverse=True)
    assert local_reads(single, 't') - before <= 2 * len(found) + 2


def test_branches_take_their_short_lists_rather_than_be_refused(single):
    many = ', '.join(map(str, range(200, 400)))
    assert len(keys(single, f'(a IN ({many}) AND common = 1) OR (b IN ({many}) AND common = 1)')) == sum(
        200 <= c % 3000 < 400 or 200 <= c % 1200 < 400 for c in range(ROWS))


@pytest.mark.parametrize('is_flushed', [False, True])
def test_a_search_for_words_reads_the_rows_of_the_rarest(single, is_flushed):
    table = f'logs{is_flushed:d}'
    single.execute(f"CREATE TABLE {table} (k int PRIMARY KEY, line text);"
                   f"CREATE INDEX ON {table} (line) USING 'sai' WITH OPTIONS = {{'index_analyzer': 'standard'}}")
    write_all(single, [f"INSERT INTO {table} (k, line) VALUES ({k}, 'connection to host{k % 100} closed')" for k in range(200)])
    if is_flushed:
        single.tool('flush')
    for words in 'host7 connection', 'connection closed host7':
        before = local_reads(single, table)
        assert sorted(k for k, in single.execute(f"SELECT k FROM {table} WHERE line : '{words}'")) == [7, 107]
        assert local_reads(single, table) - before <= 2


def test_a_search_for_words_remembers_only_stale_entries(single):
    def found(words):
        return sorted(k for k, in single.execute(f"SELECT k FROM jobs WHERE line : '{words}'"))

    single.execute("CREATE TABLE jobs (k int PRIMARY KEY, line text);"
                   "CREATE INDEX ON jobs (line) USING 'sai' WITH OPTIONS = {'index_analyzer': 'standard'}")
    for keys_, line in (range(1000), 'pending job'), (range(10, 1000), 'done job'), (range(1000, 1200), 'other task'):
        write_all(single, [f"INSERT INTO jobs (k, line) VALUES ({k}, '{line}')" for k in keys_])
        single.tool('flush')
        if line == 'done job':
            assert found('pending job') == list(range(10))
            before = local_reads(single, 'jobs')
            assert found('pending job') == list(range(10)) and local_reads(single, 'jobs') - before < 200
    assert found('task job') == [] and found('task') == list(range(1000, 1200))


def test_a_coordinator_without_the_rows_takes_the_rare_conditions():
    with cluster_with_keyspace(3) as ring:
        ring.execute("CREATE TABLE t (p int, c int, common int, rare int, PRIMARY KEY (p, c));"
                     "CREATE INDEX ON t (common) USING 'sai'; CREATE INDEX ON t (rare) USING 'sai'")
        write_all(ring, [f'INSERT INTO t (p, c, common, rare) VALUES (0, {c}, 1, {c})' for c in range(100)])
        for node in ring.nodes:
            before = local_reads(ring, 't')
            found = ring.connect(node=node).execute('SELECT c FROM ks.t WHERE p = 0 AND '
                                                    '(common = 1 AND rare = 7 OR rare = 8 AND common = 1)')
            assert [c for c, in found] == [7, 8] and local_reads(ring, 't') - before <= 4


def test_a_descending_read_scans_in_large_steps(single):
    before = local_reads(single, 't')
    assert keys(single, 'p = 0 AND b < 600 ORDER BY c DESC LIMIT 2') == [5399, 5398]
    assert local_reads(single, 't') - before < 20


def test_a_descending_read_passes_more_candidates_than_it_keeps(single):
    assert keys(single, 'p = 0 AND b < 1100 ORDER BY c DESC', 700) == [c for c in range(5999, -1, -1) if c % 1200 < 1100]


@pytest.mark.parametrize('where', ['a = 1 OR u = 1', 'u IN (1, 2)', 'a = 1 OR p = 1', 'a = 1 OR a != 2', 'a = 1 OR a IS NULL',
                                   '(l = 1 AND a = 1) OR b = 2', 'l IN (1, 2) AND a = 1', 'a IN (1, 2) AND u = 1'])
def test_a_condition_without_an_index_needs_filtering(single, where):
    with pytest.raises(InvalidRequest, match='ALLOW FILTERING'):
        keys(single, where)
    assert keys(single, where + ' LIMIT 1 ALLOW FILTERING')


def test_and_binds_more_tightly_than_or(single):
    assert sorted(keys(single, 'u = 1 OR u = 2 AND a = 3 OR u = 4 ALLOW FILTERING')) == [1, 4]
    assert keys(single, '(u = 1 OR u = 2) AND (a = 2 OR (u = 4)) ALLOW FILTERING') == [2]


def test_markers(single):
    select = single.session.prepare('SELECT c FROM t WHERE p = ? AND (a IN ? OR b = :b) ORDER BY c DESC LIMIT ?')
    assert [r.c for r in single.session.execute(select, (0, [1, 2], 3, 3))] == [4803, 3603, 3002]
    assert [r.c for r in single.session.execute(select, (0, [], 3, 1))] == [4803]
    with pytest.raises(InvalidRequest, match='null value'):
        single.session.execute(select, (0, [1], None, 3))


def test_limits(single):
    values = [str(v) for v in range(257)]
    assert len(keys(single, f'a IN ({", ".join(values[1:])})')) == 4 * 256
    with pytest.raises(InvalidRequest, match='more than 256 index lookups'):
        keys(single, f'a IN ({", ".join(values)})')
    assert len(keys(single, f'a IN ({", ".join(values)}) ALLOW FILTERING')) == 4 * 257
    for where in ' OR '.join(['a = 1'] * 1025), '(a = 1 OR b = 1 AND ' * 17 + 'l = 1' + ')' * 17:
        with pytest.raises(InvalidRequest, match='at most 1024 conditions, and be nested 16 deep'):
            keys(single, where + ' ALLOW FILTERING')


@pytest.mark.parametrize('statement', [
    'DELETE FROM t WHERE p = 1 OR p = 2', 'UPDATE t SET u = 1 WHERE p = 1 AND (c = 1 OR c = 2)',
    'SELECT * FROM t WHERE token(p) > 1 OR a = 1 ALLOW FILTERING', 'SELECT * FROM t WHERE a = 1 ORDER BY c',
    'SELECT DISTINCT p FROM t WHERE s = 7 OR a = 1',
    'CREATE MATERIALIZED VIEW v AS SELECT p, c FROM t WHERE p IS NOT NULL AND (c = 1 OR c = 2) PRIMARY KEY (c, p)'])
def test_refusals(single, statement):
    with pytest.raises(InvalidRequest):
        single.execute(statement)


def test_vector_search_with_alternatives(single):
    single.execute("CREATE TABLE near (k int PRIMARY KEY, a int, b int, e vector<float, 2>)"
                   + ''.join(f"; CREATE INDEX ON near ({c}) USING 'sai'" for c in 'abe'))
    write_all(single, [f'INSERT INTO near (k, a, b, e) VALUES ({k}, {k % 100}, {k}, [1, {k / 1000}])' for k in range(1000)])
    found = single.execute('SELECT k FROM near WHERE a IN (7, 50) OR b = 20 ORDER BY e ANN OF [1, 0] LIMIT 4')
    assert [k for k, in found] == [7, 20, 50, 107]
