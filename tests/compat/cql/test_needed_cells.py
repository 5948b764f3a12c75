"""A SELECT reads only the elements and rows that its answer needs, and answers as if it had read all."""
import random

import pytest
from cassandra import ConsistencyLevel as CL
from cassandra.query import SimpleStatement

from read_cost import bytes_read, cluster_with_keyspace, rows_scanned, write_all
from releases import PREVIOUS, with_release
from rings import LONG_TIMEOUTS, Ring

TABLE = """CREATE TABLE {} (k int, c int, name text, m map<int, text>, s set<text>, d map<decimal, int>,
           shared map<int, text> STATIC, PRIMARY KEY (k, c))"""
SELECTIONS = {
    'name': lambda row: (row.name,),
    'c': lambda row: (row.c,),
    'm[2]': lambda row: ((row.m or {}).get(2),),
    "m[4], name, m[1], s['e3']": lambda row: ((row.m or {}).get(4), row.name, (row.m or {}).get(1),
                                              'e3' if 'e3' in (row.s or ()) else None),
    'm[0], m': lambda row: ((row.m or {}).get(0), row.m),
    'd[2.0]': lambda row: (dict((row.d or {}).items()).get(2),),
    'c, shared[3]': lambda row: (row.c, (row.shared or {}).get(3)),
}


@pytest.fixture(scope='module')
def pair():
    with cluster_with_keyspace(2, LONG_TIMEOUTS + 'hinted_handoff_enabled: false\n') as cluster:
        yield cluster


def read(session, text, level=CL.ALL):
    return list(session.execute(SimpleStatement(text, consistency_level=level)))


def random_change(r, table):
    e, row = r.randrange(6), f'WHERE k = {r.randrange(12)} AND c = {r.randrange(3)}'
    return r.choice([f"UPDATE {table} SET m[{e}] = 'v{r.random()}' {row}", f"UPDATE {table} SET s = s + {{'e{e}'}} {row}",
                     f"UPDATE {table} USING TTL 9999 SET m = {{{e}: 'a', {e + 1}: 'b'}} {row}", f'DELETE m[{e}] FROM {table} {row}',
                     f'UPDATE {table} SET d[{e}.00] = {e} {row}', f"UPDATE {table} SET name = 'n{e}', shared[{e}] = 's' {row}",
                     f'DELETE name, s, d FROM {table} {row}', f'DELETE FROM {table} {row.replace("c =", "c <")}'])


def check_selections(session, table, keys):
    """The narrow read comes first, because the read of all columns repairs the replicas."""
    for k in keys:
        selection, project = list(SELECTIONS.items())[k % len(SELECTIONS)]
        for where in f'k = {k} AND c = 1', f'k = {k}':
            found = read(session, f'SELECT {selection} FROM {table} WHERE {where}')
            whole = read(session, f'SELECT * FROM {table} WHERE {where}')
            assert [tuple(row) for row in found] == list(map(project, whole)), (selection, where)


def test_parts_of_rows_are_those_of_the_merged_replicas(pair):
    r = random.Random(1)
    pair.execute(TABLE.format('parts'))
    for away in 0, 1:
        pair.nodes[away].stop()
        session = pair.connect(node=pair.nodes[1 - away])
        for _ in range(300):
            read(session, random_change(r, 'ks.parts'), CL.ONE)
        pair.tool('flush', node=1 - away)
        pair.restart(away)
    pair.execute('USE ks')
    for _ in 'diverged', 'repaired':
        check_selections(pair.session, 'parts', range(12))


def test_replicas_send_no_elements_that_are_not_selected(pair):
    pair.execute(TABLE.format('sent'))
    elements = {i: 'x' * 20 for i in range(5000)}
    insert = pair.session.prepare("INSERT INTO sent (k, c, name, m, shared) VALUES (1, 1, 'ann', ?, ?)")
    insert.consistency_level = CL.ALL
    pair.session.execute(insert, (elements, elements))
    for selection, expected in ('name', 'ann'), ('m[4000]', 'x' * 20), ('count(*)', 1), ('writetime(m[9999])', None):
        for where in 'WHERE k = 1 AND c = 1', 'WHERE k = 1', '':
            before = bytes_read(pair.nodes)
            assert read(pair.session, f'SELECT {selection} FROM sent {where}') == [(expected,)]
            assert bytes_read(pair.nodes) - before < 20_000, (selection, where)


@pytest.mark.parametrize('order', ['ASC', 'DESC'])
def test_an_extreme_of_a_clustering_column_reads_one_row(pair, order):
    table = f'ends_{order.lower()}'
    pair.execute(f'CREATE TABLE {table} (k int, a text, b int, v int, PRIMARY KEY (k, a, b)) '
                 f'WITH CLUSTERING ORDER BY (a {order}, b ASC)')
    write_all(pair, [f"INSERT INTO {table} (k, a, b, v) VALUES ({k}, '{a}', {b + k}, {b % 7})"
                     for k in (1, 2) for a in ('', 'p', 'q') for b in range(50)])
    pair.execute(f"DELETE FROM {table} WHERE k = 1 AND a = 'p' AND b = 50")
    for query, expected, most in (('max(a) FROM {} WHERE k = 1', 'q', 1), ('min(a) FROM {} WHERE k = 1', '', 1),
                                  ("max(a) FROM {} WHERE k = 1 AND a < 'q'", 'p', 1), ('max(a) FROM {} WHERE k = 3', None, 0),
                                  ("max(b) FROM {} WHERE k = 1 AND a = 'p'", 49, 1),
                                  ("min(b) FROM {} WHERE k IN (2, 1) AND a = 'p' ORDER BY b DESC", 1, 2),
                                  ("max(b) FROM {} WHERE k = 1 AND a = 'q' AND v = 5 ALLOW FILTERING", 48, 50),
                                  ("max(b) FROM {} WHERE k = 1 AND a IN ('p', 'q')", 50, 99)):
        before = rows_scanned(pair, table)
        assert read(pair.session, 'SELECT ' + query.format(table)) == [(expected,)], query
        assert rows_scanned(pair, table) - before <= 2 * most, query
    before = rows_scanned(pair, table)
    assert read(pair.session, f'SELECT k, max(a) FROM {table} WHERE k = 2') == [(2, 'q')]
    assert rows_scanned(pair, table) - before <= 2


def test_the_newest_rows_of_several_partitions_read_their_limit_of_each(pair):
    pair.execute('CREATE TABLE newest (k int, c int, PRIMARY KEY (k, c))')
    write_all(pair, [f'INSERT INTO newest (k, c) VALUES ({c % 4}, {c})' for c in range(400)])
    query = SimpleStatement('SELECT c FROM newest WHERE k IN (0, 1, 2, 3) ORDER BY c DESC LIMIT 3', fetch_size=None,
                            consistency_level=CL.ALL)
    assert [row.c for row in pair.session.execute(query)] == [399, 398, 397]
    assert rows_scanned(pair, 'newest') <= 2 * 4 * 3


@with_release(PREVIOUS)
def test_a_replica_of_the_previous_release_sends_whole_rows(earlier):
    ring, r = Ring(2), random.Random(2)
    try:
        ring.nodes[1].path = earlier
        ring.start()
        with ring.cluster(ring.nodes[0]) as cluster:
            session = cluster.connect()
            session.execute("CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 2}")
            session.execute(TABLE.format('ks.parts'))
            for _ in range(200):
                read(session, random_change(r, 'ks.parts'))
            check_selections(session, 'ks.parts', range(12))
            assert ring.netstats(ring.nodes[0])['mismatches'] == 0
    finally:
        ring.remove()
