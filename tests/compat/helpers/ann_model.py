"""Rows with vectors, and the exact search with which the results of ANN queries are compared."""
import math
import random
import struct

import pytest

pytest.importorskip('cassandra', reason='python3-cassandra is not installed')
from cassandra import ConsistencyLevel as CL  # noqa: E402
from cassandra.concurrent import execute_concurrent_with_args  # noqa: E402
from cassandra.query import SimpleStatement  # noqa: E402

DIMENSION = 4
PER_PARTITION = 5


def packed(vector):
    """Debian's driver passes a type that it does not know as bytes."""
    return struct.pack(f'>{len(vector)}f', *vector)


class Table:
    """Row i has the key (i // 5, i % 5), n = i and tags = {'parity': ..., 'tens': ...}. The elements of
    vectors are integers, so that distances are exact."""

    def __init__(self, session, name, options='', indexed=True):
        self.session, self.name = session, name
        self.vectors = {}
        self.random = random.Random(name)
        session.execute(f'CREATE TABLE {name} (k int, c int, n int, tags map<text, text>, '
                        f'v vector<float, {DIMENSION}>, PRIMARY KEY (k, c)) {options}')
        session.execute(f"CREATE INDEX ON {name} (n) USING 'sai'")
        session.execute(f"CREATE INDEX ON {name} (entries(tags)) USING 'sai'")
        if indexed:
            self.create_index()

    def create_index(self):
        self.session.execute(f"CREATE INDEX ON {self.name} (v) USING 'sai' "
                             "WITH OPTIONS = {'similarity_function': 'euclidean'}")

    def draw(self):
        return [self.random.randrange(1000) for _ in range(DIMENSION)]

    def execute(self, text, arguments, level):
        statement = self.session.prepare(text)
        statement.consistency_level = level
        execute_concurrent_with_args(self.session, statement, arguments, concurrency=32)

    def write(self, numbers, level=CL.ONE):
        new = {i: self.draw() for i in numbers}
        self.execute(f'INSERT INTO {self.name} (k, c, n, tags, v) VALUES (?, ?, ?, ?, ?)',
                     [(*divmod(i, PER_PARTITION), i, {'parity': str(i % 2), 'tens': str(i % 10)}, packed(vector))
                      for i, vector in new.items()], level)
        self.vectors.update(new)

    def delete(self, numbers, level=CL.ONE):
        self.execute(f'DELETE FROM {self.name} WHERE k = ? AND c = ?', [divmod(i, PER_PARTITION) for i in numbers], level)
        self.forget(numbers)

    def forget(self, numbers):
        for i in numbers:
            self.vectors.pop(i, None)

    def nearest(self, target, limit, matches=lambda i: True):
        return sorted(filter(matches, self.vectors), key=lambda i: math.dist(self.vectors[i], target))[:limit]

    def search(self, target, limit, where='', level=CL.ONE, session=None, suffix=''):
        text = (f'SELECT k, c, v FROM {self.name} {where and "WHERE " + where} '
                f'ORDER BY v ANN OF {target} LIMIT {limit} {suffix}')
        rows = list((session or self.session).execute(SimpleStatement(text, consistency_level=level)))
        found = [row.k * PER_PARTITION + row.c for row in rows]
        assert [row.v for row in rows] == [packed(self.vectors.get(i, ())) for i in found], text
        assert len(set(found)) == len(found), text
        return found

    def check(self, where='', matches=lambda i: True, limit=10, target=None, **options):
        """For tables that are small enough to be searched exactly. Equal distances may come in any order."""
        target = target or self.draw()
        found = self.search(target, limit, where, **options)
        assert all(map(matches, found)), where
        assert ([math.dist(self.vectors[i], target) for i in found]
                == [math.dist(self.vectors[i], target) for i in self.nearest(target, limit, matches)]), where

    def check_all(self, **options):
        self.check(**options)
        self.check(limit=1000, **options)
        self.check('k = 3', lambda i: i // PER_PARTITION == 3, limit=3, **options)
        self.check('n < 7', lambda i: i < 7, **options)
        self.check("tags['parity'] = '1'", lambda i: i % 2, **options)
        self.check("tags['parity'] = '1' AND tags['tens'] = '3' AND n > 20", lambda i: i % 10 == 3 and i > 20, **options)
        self.check("tags['parity'] = '1' AND tags['tens'] = '2'", lambda i: False, **options)
