"""A long IN list in small pages gives the same rows, and is neither parsed nor sent to replicas again for each page."""
import itertools
import random
import re

import pytest
from cassandra import ConsistencyLevel
from cassandra.query import SimpleStatement

from admin_client import ask
from read_cost import cluster_with_keyspace, rows_scanned, write_all

ROWS = 3000
STORED = [c for c in range(ROWS) if not 500 <= c < 2200 and c % 7]


@pytest.fixture(scope='module', params=[1, 2])
def cluster(request):
    with cluster_with_keyspace(request.param, 'internode_compression: all\n') as started:
        started.execute('CREATE TABLE t (p int, c int, d int, v int, s int static, PRIMARY KEY (p, c, d))')
        write_all(started, [f'INSERT INTO t (p, c, d, v, s) VALUES ({p}, {c}, {d}, {c % 3}, 1)'
                            for p in (-1, -2) for c in STORED for d in range(1 + c % 2)]
                  + [f'INSERT INTO t (p, c, d) VALUES ({p}, 0, 0)' for p in STORED])
        yield started


def listed(values):
    return '(' + ', '.join(map(str, values)) + ')'


def run(cluster, statement, page, values=None, **options):
    statement = SimpleStatement(statement) if values is None else cluster.session.prepare(statement).bind(values)
    statement.fetch_size, statement.consistency_level = page, ConsistencyLevel.ALL
    return cluster.session.execute(statement, host=min(cluster.session.hosts), **options)


def stored(ps, cs):
    return [(p, c, d) for p in ps for c in sorted(set(cs) & set(STORED)) for d in range(1 + c % 2)]


@pytest.mark.parametrize('page', [7, 100])
@pytest.mark.parametrize('seed', [1, 2])
def test_pages_have_the_same_rows(cluster, seed, page):
    cs = random.Random(seed).choices(range(ROWS), k=700)
    one = stored([-1], cs)
    for where, expected in (
            ('p = -1 AND c IN {}', one),
            ('p = -1 AND c IN {} ORDER BY c DESC', one[::-1]),
            ('p = -1 AND c IN {} AND d > 0 LIMIT 90', [r for r in one if r[2]][:90]),
            ('p = -1 AND c IN {} AND v = 1 ALLOW FILTERING', [r for r in one if r[1] % 3 == 1]),
            ('p = -1 AND c IN {} GROUP BY c', [r for r in one if not r[2]]),
            ('p IN (-1, -2) AND c IN {} PER PARTITION LIMIT 120', stored([-2], cs)[:120] + one[:120]),
            ('p IN {}', [(p, 0, 0) for p in sorted(set(cs) & set(STORED))])):
        text = 'SELECT p, c, d FROM t WHERE ' + where
        assert [tuple(r) for r in run(cluster, text.format(listed(cs)), page)] == expected, where
        assert [tuple(r) for r in run(cluster, text.format('?'), page, [cs])] == expected, where


def test_queries_do_not_share_their_lists(cluster):
    lists = [range(start, 480, 2) for start in range(40)]
    results = [iter(run(cluster, 'SELECT p, c, d FROM t WHERE p = ? AND c IN ?', 60, [-1, list(cs)])) for cs in lists]
    rows = []
    for step in itertools.zip_longest(*results):
        rows.append(step)
        if len(rows) == 100:
            cluster.execute("ALTER TABLE t WITH comment = 'changed between two pages'")
    for cs, found in zip(lists, zip(*rows), strict=True):
        assert [tuple(r) for r in found if r] == stored([-1], cs)


@pytest.mark.parametrize('last, is_kept', [('0', True), ('currentTimestamp()', False)])
def test_later_pages_are_not_parsed(cluster, last, is_kept):
    cluster.execute('CREATE TABLE IF NOT EXISTS times (p int, at timestamp, PRIMARY KEY (p, at))')
    write_all(cluster, [f'INSERT INTO times (p, at) VALUES (1, {at})' for at in range(30)])
    text = f'SELECT at FROM times WHERE p = 1 AND at IN {listed([*range(400), last])}'
    second = run(cluster, text, 10, paging_state=run(cluster, text, 10).paging_state, trace=True)
    assert any('Parsing' in e.description for e in second.get_query_trace().events) != is_kept


def test_replicas_get_only_the_slices_of_the_page(cluster):
    def sent():
        return sum(int(re.search(r'(?m)^ilion_internode_compression_input_bytes_total (\d+)', ask(node, 'GET /metrics').text)[1])
                   for node in cluster.nodes)

    before = sent()
    assert len(list(run(cluster, 'SELECT c FROM t WHERE p = -1 AND c IN ? LIMIT 500', 10, [list(range(20000))]))) == 500
    assert 0 < sent() - before < 500_000 or len(cluster.nodes) == 1


@pytest.mark.parametrize('order', ['ASC', 'DESC'])
@pytest.mark.parametrize('rest', ['', 'GROUP BY p, c'])
def test_ordered_partitions_are_read_only_up_to_the_limit(cluster, order, rest):
    text = f'SELECT p, c, d FROM t WHERE p IN (-1, -2, 1, 2999) {rest} ORDER BY c {order}'
    everything = list(run(cluster, text, None))
    before = rows_scanned(cluster, 't')
    assert list(run(cluster, text + ' LIMIT 7', None)) == everything[:7]
    assert rows_scanned(cluster, 't') - before < 200
