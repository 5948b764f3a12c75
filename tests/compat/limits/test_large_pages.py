"""A page that ends early because of its size loses nothing."""
from cassandra.query import SimpleStatement

from driver import connected, keyspace_of

PARTITIONS, GROUPS, ROWS = 12, 3, 3


def test_group_by_keeps_the_open_group(make_node):
    """A page ends after 4 MiB of the selected values, which the first groups exceed."""
    with connected(make_node(config='max_request_memory: 32MiB\n')) as session:
        keyspace_of(session, 'pages')
        session.execute('CREATE TABLE t (k int, c int, d int, v blob, PRIMARY KEY (k, c, d))')
        insert = session.prepare('INSERT INTO t (k, c, d, v) VALUES (?, ?, ?, ?)')
        groups = [(k, c) for k in range(PARTITIONS) for c in range(GROUPS)]
        for k, c in groups:
            for d in range(ROWS):
                session.execute(insert, (k, c, d, bytes(250_000)))
        for where in '', f'WHERE k IN {tuple(range(PARTITIONS))}':
            text = f'SELECT k, c, count(*), v FROM t {where} GROUP BY k, c'
            result = session.execute(SimpleStatement(text, fetch_size=1000))
            assert result.has_more_pages
            assert sorted(row[:3] for row in result) == [(k, c, ROWS) for k, c in groups]
