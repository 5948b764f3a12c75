"""Random CQL around thresholds and guardrails (hunt_limits.py), for hunt_differences.py. Each source yields Questions."""
import collections
import itertools
import random
import struct
import time

from hunt_server import ONE, sized

ANY, QUORUM, ALL, LOCAL_QUORUM = 0, 4, 5, 6
UNSET = -2
# ordinary: by a role that is no superuser. exact: errors must agree on whether a value is null or unset.
Question = collections.namedtuple('Question', 'text values page level ordinary exact', defaults=((), 0, ONE, False, False))


class Source:
    def __init__(self, seed):
        self.r = random.Random(seed)
        self.numbers = itertools.count()
        self.stale = False  # set by the caller: the servers may hold different rows now

    def any(self, *choices):
        return self.r.choice(choices)

    def one_in(self, n):
        return self.r.randrange(n) == 0

    def joined(self, least, most, make):
        return ', '.join(str(make()) for _ in range(self.r.randint(least, most)))

    def text(self, most=8):
        return f"'{self.any('a', 'b', 'c') * self.r.randint(1, most)}'"


class Rows(Source):
    """Tables of some hundred rows, with every kind of tombstone, and reads, batches and values near the limits."""
    KEYS, CLUSTERINGS = 5, 24
    COLUMNS = ('v', 'w', 'a', 'l', 'm', 'u', 'f')

    def __iter__(self):
        yield Question('CREATE TYPE place (x int, y text, z frozen<set<int>>)')
        yield Question('CREATE TABLE counts (k int, c int, n counter, PRIMARY KEY (k, c))')
        yield Question('CREATE TABLE small (k int PRIMARY KEY, v int)')
        while True:
            self.stale = False
            yield from self.new_table()
            for _ in range(500):
                if self.stale:
                    break
                yield self.read() if self.kind == 'purged' or self.one_in(2) else self.write()
            if self.kind == 'viewed':
                yield Question(f'DROP MATERIALIZED VIEW {self.table}_view')
            yield Question(f'DROP TABLE {self.table}')

    def new_table(self):
        self.kind = self.any('plain', 'plain', 'batched', 'batched', 'legacy', 'sai', 'viewed', 'purged', 'expired', 'dropped',
                             'flushed', 'partial')
        t = self.table = f'{self.kind}{next(self.numbers)}'
        self.columns = self.COLUMNS
        statics = '' if self.kind == 'viewed' else 's set<int> STATIC, t text STATIC, '
        option = {'purged': ' AND gc_grace_seconds = 0', 'flushed': ' AND memtable_flush_period_in_ms = 500'}.get(self.kind, '')
        yield Question(f'CREATE TABLE {t} (k int, c int, d text, {statics}v int, w text, a set<int>, l list<text>, '
                       'm map<text, int>, u place, f frozen<list<int>>, PRIMARY KEY (k, c, d)) '
                       f"WITH CLUSTERING ORDER BY (c {self.any('ASC', 'DESC')}, d ASC){option}")
        if self.kind in ('legacy', 'sai'):
            yield Question(f'CREATE INDEX {t}_v ON {t} (v)' + (" USING 'sai'" if self.kind == 'sai' else ''))
        if self.kind == 'viewed':
            yield Question(f'CREATE MATERIALIZED VIEW {t}_view AS SELECT * FROM {t} WHERE v IS NOT NULL AND k IS NOT NULL '
                           'AND c IS NOT NULL AND d IS NOT NULL PRIMARY KEY (v, k, c, d)')
        for k, c in itertools.product(range(self.KEYS), range(self.CLUSTERINGS)):
            ttl = ' USING TTL 1' if self.kind in ('expired', 'purged') and self.one_in(10) else ''
            yield Question(self.insert(f"{k}, {c}, {self.second()}") + ttl)
        for _ in range(self.any(0, 30, 60)):
            yield Question(self.change())
        if self.kind == 'dropped':
            self.columns = tuple(c for c in self.COLUMNS if c not in 'wa')
            yield Question(f'ALTER TABLE {t} DROP (w, a)')
        if self.kind in ('expired', 'purged'):
            time.sleep(2.1)

    # ---- writes ----
    def second(self):
        return self.any("'a'", "'a'", "'b'")

    def value(self, column, large=False):
        most, length = (8, 70) if large else (2, 8)
        number, text = lambda: self.r.randrange(20), lambda: self.text(length if self.one_in(3) else 8)
        return {'v': lambda: str(self.r.randrange(3)), 'w': text, 't': text,
                'a': lambda: f'{{{self.joined(0, most, number)}}}', 's': lambda: f'{{{self.joined(0, most, number)}}}',
                'l': lambda: f'[{self.joined(0, most, text)}]', 'f': lambda: f'[{self.joined(0, most, number)}]',
                'm': lambda: '{' + self.joined(0, most, lambda: f'{text()}: 1') + '}',
                'u': lambda: f'{{x: 1, y: {text()}, z: {{{self.joined(0, most, number)}}}}}'}[column]()

    def insert(self, key, large=False):
        named = [c for c in self.columns if self.kind != 'partial' or self.one_in(2)] or ['v']
        values = ('null' if self.one_in(25) else self.value(c, large and self.one_in(4)) for c in named)
        return f"INSERT INTO {self.table} (k, c, d, {', '.join(named)}) VALUES ({key}, {', '.join(values)})"

    def assignment(self, column, large):
        value, key = self.value(column, large), self.text(70 if large else 2)
        special = {'a': (f'a = a + {value}', f'a = a - {value}'), 's': (f's = s + {value}', f's = s - {value}'),
                   'l': (f'l = l + {value}', f'l = {value} + l'), 'u': (f'u.y = {key}', 'u.x = null'),
                   'm': (f'm = m + {value}', f'm[{key}] = 2', f'm[{key}] = null', f'm = m - {{{key}}}')}
        return self.any(f'{column} = {value}', f'{column} = null', *special.get(column, ()))

    def change(self, large=False, k=None):
        k, c, d = self.r.randrange(self.KEYS) if k is None else k, self.r.randrange(self.CLUSTERINGS), self.second()
        t, row, column = self.table, f'k = {k} AND c = {c} AND d = {d}', self.r.choice(self.columns)
        static = (f"UPDATE {t} SET {self.assignment(self.any('s', 's', 't'), large)} WHERE k = {k}",) * (self.kind != 'viewed')
        if self.one_in(60):
            return f'DELETE FROM {t} WHERE k = {k}'
        return self.any(
            self.insert(f'{k}, {c}, {d}', large), self.insert(f'{k}, {c}, {d}', large), *static,
            f'UPDATE {t} SET {self.assignment(column, large)} WHERE {row}', f'DELETE {column} FROM {t} WHERE {row}',
            f'DELETE FROM {t} WHERE {row}', f'DELETE FROM {t} WHERE k = {k} AND c = {c}',
            f"DELETE FROM {t} WHERE k = {k} AND c {self.any('>', '>=')} {c} AND c {self.any('<', '<=')} {c + self.r.randint(1, 3)}")

    def batch(self):
        k = self.any(None, None, 1)
        if self.one_in(6):
            count = lambda: f'UPDATE counts SET n = n + 1 WHERE k = {self.r.randrange(9)} AND c = {next(self.numbers)}'
            return f"BEGIN COUNTER BATCH {'; '.join(count() for _ in range(self.r.randint(2, 24)))} APPLY BATCH"
        other = lambda: f'INSERT INTO small (k, v) VALUES ({self.r.randrange(6) if k is None else k}, 1) USING TTL 1000'
        inner = [other() if self.one_in(5) else self.change(k=k) for _ in range(self.r.randint(2, 12))]
        return f"BEGIN {self.any('', 'UNLOGGED ')}BATCH {'; '.join(inner)} APPLY BATCH"

    def among(self, column, most, values):
        return f'{column} IN ({self.joined(1, most, lambda: self.r.choice(values))})'

    def named_rows(self):
        return ' AND '.join((self.among('k', 4, range(self.KEYS)), self.among('c', 5, range(self.CLUSTERINGS)),
                             self.among('d', 2, ("'a'", "'b'"))))

    def write(self):
        days = self.any(-20, -5, 0, 5, 20)
        dated = f'INSERT INTO small (k, v) VALUES (9, 1) USING TIMESTAMP {int((time.time() + days * 86400) * 1e6)}'
        text = self.r.choices((
            self.change, lambda: self.change(large=True), self.batch, lambda: self.any(dated, f'BEGIN BATCH {dated} APPLY BATCH'),
            lambda: f'UPDATE {self.table} SET v = 1 WHERE {self.named_rows()}'), (6, 6, 12 * (self.kind == 'batched'), 1, 1))[0]()
        level = self.any(ANY, ALL, LOCAL_QUORUM) if self.one_in(20) else ONE
        return Question(text, level=level, ordinary=not self.one_in(4))

    # ---- reads ----
    def read(self):
        k, c, t = self.r.randrange(self.KEYS), self.r.randrange(self.CLUSTERINGS), self.table
        order = self.any('', '', ' ORDER BY c DESC', ' ORDER BY c ASC')
        where = self.any('', f' WHERE k = {k}{order}', f' WHERE k = {k}{order}', f' WHERE k = {k} AND c > {c}{order}',
                         f' WHERE k = {k} AND c <= {c}{order}', f' WHERE {self.named_rows()}', f' WHERE token(k) > token({k})',
                         f" WHERE {self.among('k', 8, range(self.KEYS + 1))}",
                         f" WHERE k = {k} AND {self.among('c', 20, range(24))}",
                         f' WHERE v = {k % 3}', f' WHERE k = {k} AND v = {k % 3}')
        if self.kind == 'viewed' and self.one_in(2):
            t, where = f'{t}_view', self.any('', f' WHERE v = {k % 3}', f' WHERE v = {k % 3} AND k = {k}')
        what = self.any('*', '*', '*', 'c', 'v, l', 'count(*)', 'max(v)')
        if self.one_in(20) and t == self.table:
            what, where = self.any('DISTINCT k', 'k, count(*)'), self.any('', f' WHERE k = {k}')
            where += ' GROUP BY k, c' * ('count' in what)
        limits = self.any('', '', '', f' LIMIT {self.any(1, 5, 20, 30, 100)}',
                          ' PER PARTITION LIMIT 3' * ('(' not in what and 'DIS' not in what))
        filtering = ' ALLOW FILTERING' * (' v = ' in where and self.kind not in ('legacy', 'sai'))
        return Question(f'SELECT {what} FROM {t}{where}{limits}{filtering}', page=self.any(0, 0, 3, 10, 20, 30, 50, 5000),
                        level=self.any(QUORUM, ALL) if self.one_in(20) else ONE, ordinary=self.one_in(3))


class Schemas(Source):
    """Schema statements near the limits, and statements that use what a guardrail can forbid. No other source may run at
    the same time: keyspaces and tables are counted over the whole server."""

    def __iter__(self):
        yield Question('CREATE TABLE kept (k int, c int, v int, l list<int>, e vector<float, 2>, PRIMARY KEY (k, c))')
        yield Question('CREATE INDEX kept_v ON kept (v)')
        while True:
            self.stale = False
            yield Question('CREATE TABLE t0 (k int PRIMARY KEY, x0 int, x1 int, x2 int)')
            for _ in range(120):
                if not self.stale:
                    yield Question(self.any(self.schema, self.schema, self.use)(), page=self.any(0, 30, 50),
                                   ordinary=not self.one_in(5))
            for what, letter in ('MATERIALIZED VIEW', 'w'), ('TABLE', 't'), ('TYPE', 'u'), ('KEYSPACE', 'space'):
                yield from (Question(f'DROP {what} IF EXISTS {letter}{i}') for i in range(5))

    def type(self):
        vector = f'vector<float, {self.r.randint(1, 6)}>'
        return self.any(vector, f'frozen<list<{vector}>>', f'tuple<int, {vector}>') if self.one_in(8) else 'int'

    def options(self):
        return ' AND '.join(self.r.sample((
            "comment = 'x'", "caching = {'keys': 'ALL'}", 'crc_check_chance = 0.5', 'gc_grace_seconds = 100',
            'min_index_interval = 64',
            "compression = {'enabled': 'false'}", "compaction = {'class': 'TimeWindowCompactionStrategy'}"), self.r.randint(1, 2)))

    def replication(self):
        return self.any("{'class': 'SimpleStrategy', 'replication_factor': %d}" % self.r.randint(0, 5),
                        "{'class': 'NetworkTopologyStrategy', 'datacenter1': %d}" % self.r.randint(0, 5))

    def schema(self):
        n, t, column = self.r.randrange(5), f't{self.any(0, 0, 0, 1, 2, 3, 4)}', f'x{self.r.randrange(3)}'
        fields = lambda least, most: ', '.join(f'x{i} {self.type()}' for i in range(self.r.randint(least, most)))
        fresh = self.any('', '', 'IF NOT EXISTS ')
        table = f'CREATE TABLE {fresh}{t} (k int PRIMARY KEY, {fields(2, 6)})' + \
            self.any('', '', '', f' WITH {self.options()}', ' WITH COMPACT STORAGE' * (t != 't0'))
        return self.any(
            table, table, f'CREATE KEYSPACE {fresh}space{n} WITH replication = {self.replication()}',
            f'ALTER KEYSPACE space{n} WITH replication = {self.replication()}', f'ALTER TABLE {t} WITH {self.options()}',
            f'ALTER TABLE {t} ADD {fresh}x{self.r.randrange(9)} {self.type()}', f'CREATE TYPE {fresh}u{n} ({fields(1, 4)})',
            f'ALTER TYPE u{n} ADD {fresh}x{self.r.randrange(6)} {self.type()}',
            *[f'CREATE INDEX {fresh}{t}_{column} ON {t} ({column})'] * 2,
            f'CREATE MATERIALIZED VIEW {fresh}w{n} AS SELECT k, x0 FROM t0 WHERE k IS NOT NULL AND x0 IS NOT NULL '
            'PRIMARY KEY (x0, k)' +
            self.any('', '', " WITH comment = 'x'"), f"ALTER MATERIALIZED VIEW w{n} WITH comment = 'y'",
            self.any(f'DROP TABLE IF EXISTS {t}', f'DROP KEYSPACE IF EXISTS space{n}', f'ALTER TABLE {t} ALTER x1 DROP MASKED'))

    def use(self):
        row, insert = 'WHERE k = 1 AND c = 1', 'INSERT INTO kept (k, c, l) VALUES (1, 1, [1, 2])'
        return self.any(
            'SELECT * FROM kept WHERE c = 1 ALLOW FILTERING', 'SELECT k FROM kept GROUP BY k', 'SELECT * FROM kept WHERE v = 1',
            'SELECT * FROM kept WHERE k = 1 AND v = 1', f'{insert} USING TIMESTAMP 1',
            f'BEGIN BATCH USING TIMESTAMP 1 {insert} APPLY BATCH',
            f'BEGIN BATCH {insert} USING TIMESTAMP 1 APPLY BATCH', insert, f'UPDATE kept SET l = l - [3] {row}',
            f'UPDATE kept SET l[0] = 1 {row}',
            "SELECT key FROM system.local WHERE rack = 'none' ALLOW FILTERING", 'SELECT key FROM system.local GROUP BY key',
            "SELECT key FROM system.local WHERE key IN ('a', 'b', 'c')", 'TRUNCATE t4')


def numbers(*items):
    """A bound list or set of int. b'' is how the Python driver writes None in it."""
    return struct.pack('>i', len(items)) + b''.join(sized(struct.pack('>i', i) if isinstance(i, int) else i) for i in items)


class Edges(Source):
    """Null and unset values in every position of a marker, and date and time literals in every letter case."""
    ROW = 'WHERE k = 1 AND c = 1 AND d = 1'
    # Each marker is written ?i, ?l (list or set of int), ?m (map), ?t (tuple), ?T (list of tuples), ?b (bigint) or ?j (JSON).
    STATEMENTS = [f'SELECT * FROM e WHERE {where}' for where in (
        'k = ?i', 'k IN ?l', 'k IN (?i, ?i)', 'k = 1 AND c IN ?l', 'k = 1 AND c IN (?i, ?i)', 'k = 1 AND c > ?i',
        'k = 1 AND (c, d) IN ?T',
        'k = 1 AND (c, d) = ?t', 'k = 1 AND (c, d) > ?t', 'k = 1 AND (c, d) = (?i, ?i)', 'k = 1 AND (c, d) IN (?t, ?t)',
        'k = 1 AND (c, d) < (?i, ?i)',
        'token(k) > ?b', 'token(k) > token(?i)', 'k = 1 LIMIT ?i', 'k = 1 PER PARTITION LIMIT ?i', 'x = ?i',
        *(f'{w} ALLOW FILTERING'
          for w in ('v = ?i', 'v > ?i', 'v IN ?l', 'v IN (?i, ?i)', 'd IN ?l', 'd = ?i', 'l CONTAINS ?i', 'm CONTAINS KEY ?i',
                    'm[?i] = ?i', 'f = ?l')))] + \
        [f'SELECT {what} FROM e' for what in ('m[?i]', 'm[?i..?i]', 'a[?i]', '(int) ?i', 'v + (int) ?i')] + \
        [f'UPDATE e SET {what} WHERE k = 1 AND c = 1 AND d = 1' for what in (
            'v = ?i', 'l = ?l', 'l = l + ?l', 'l = ?l + l', 'l = l - ?l', 'l[?i] = ?i', 'a = ?l', 'a = a + ?l', 'a = a - ?l',
            'm = ?m', 'm = m + ?m',
            'm = m - ?l', 'm[?i] = ?i', 'l = [?i]', 'a = {?i}', 'm = {?i: ?i}', 'f = ?l', 'p = (?i, ?i)', 'p = ?t', 'u = {x: ?i}',
            'u.x = ?i', 'u = ?t',
            'v = ?i + 1', 'v = blob_as_int(int_as_blob(?i))')] + \
        [f'UPDATE e SET x = 1 WHERE k = {k} AND c = 1 AND d = 1 IF {what}' for k in (2, 3) for what in (
            'v = ?i', 'v != ?i', 'v < ?i', 'v IN ?l', 'v IN (?i, ?i)', 'l = ?l', 'l IN (?l, ?l)', 'l[?i] = ?i', 'l[0] IN ?l',
            'm[?i] = ?i', 'm[1] IN ?l',
            'm[1] IN (?i, ?i)', 'u.x = ?i', 'u.x IN ?l', 'u = ?t', 'u IN ?T', 'p IN ?T', 'f = ?l', 'a CONTAINS ?i',
            'm CONTAINS KEY ?i')] + \
        [f'DELETE l[?i] FROM e {ROW}', f'DELETE m[?i] FROM e {ROW}', f'DELETE a[?i] FROM e {ROW}', 'DELETE FROM e WHERE k IN ?l',
         'DELETE FROM e WHERE k = 1 AND c > ?i', 'UPDATE e SET v = 1 WHERE k = 1 AND c IN ?l AND d = ?i',
         'INSERT INTO e (k, c, d, v) VALUES (?i, ?i, 1, ?i)', 'INSERT INTO e JSON ?j', f'UPDATE e USING TTL ?i SET v = null {ROW}',
         f'UPDATE e USING TIMESTAMP ?b SET v = 1 {ROW}', f'BEGIN BATCH USING TIMESTAMP ?b UPDATE e SET v = 1 {ROW} APPLY BATCH',
         'UPDATE counts SET n = n + ?b WHERE k = 1']
    LITERALS = [('timestamp', f"'{day}{zone}'") for day in ('1970-01-02', '2011-02-03T04:05',
                                                            '2011-02-03 04:05:06.789') for zone in (
        '', 'Z', ' Z', ' UTC', 'UTC', ' GMT+01:00', ' PST', ' Europe/Paris', ' Pacific Standard Time', '+01:00')] + \
        [('duration', form % text) for form in ('%s', "'%s'") for text in ('1y2mo3w4d5h6m7s8ms9us', 'P1Y2M3DT4H5M6S', 'P2W',
                                                                           'P0001-02-03T04:05:06')] + \
        [('date', "'2011-02-03'"), ('date', "'2011-02-03Z'"), ('time', "'04:05:06'"), ('time', "'04:05:06Z'")]

    def __iter__(self):
        yield Question('CREATE TYPE pair (x int, y int)')
        yield Question('CREATE TABLE e (k int, c int, d int, v int, x int, l list<int>, a set<int>, '
                       'm map<int, int>, f frozen<list<int>>, '
                       'p tuple<int, int>, u pair, PRIMARY KEY (k, c, d))')
        yield Question('CREATE INDEX e_x ON e (x)')
        yield Question('CREATE TABLE counts (k int PRIMARY KEY, n counter)')
        yield Question('CREATE TABLE times (k int PRIMARY KEY, timestamp timestamp, duration duration, date date, time time)')
        fill = ('INSERT INTO e (k, c, d, v, x, l, a, m, f, p, u) '
                'VALUES (%d, 1, 1, 1, 1, [1, 1], {1}, {1: 1}, [1], (1, 1), {x: 1, y: 1})')
        yield Question(fill % 2)
        yield Question('INSERT INTO e (k, c, d, x) VALUES (3, 1, 1, 1)')
        yield Question(fill % 1)
        while True:
            if self.one_in(4):
                yield from self.literal()
                continue
            first, *rest = self.r.choice(self.STATEMENTS).split('?')
            odd = self.r.randrange(len(rest))
            text = first + ''.join(f'?{part[1:]}' for part in rest)
            yield Question(text, [self.bound(part[0], i == odd) for i, part in enumerate(rest)], exact=True)
            if not text.startswith('SELECT') and ' IF ' not in text:
                if not self.stale:
                    yield Question('SELECT * FROM e WHERE k = 1')
                yield Question('DELETE FROM e WHERE k = 1')
                yield Question(fill % 1)
            self.stale = False

    def bound(self, kind, odd):
        one, null = struct.pack('>i', 1), self.any(None, b'')
        pair, holed = sized(one) * 2, sized(one) + sized(None)
        usual, *others = {'i': [one], 'b': [struct.pack('>q', 1)], 'j': [b'{"k": 1, "c": 1, "d": 1}'], 't': [pair, holed],
                          'l': [numbers(1), numbers(null, 7), numbers(1, null), numbers()],
                          'm': [one + pair, one + sized(one) + sized(null), one + sized(null) + sized(one)],
                          'T': [numbers(pair), numbers(null, pair), numbers(holed)]}[kind]
        return self.any(None, UNSET, *others) if odd else usual

    def literal(self):
        kind, text = self.r.choice(self.LITERALS)
        text = self.any(text, text.lower(), text.upper(), ''.join(self.any(c.lower(), c.upper()) for c in text))
        quoted = text.strip("'")
        self.stale = False
        yield Question(self.any(f'UPDATE times SET {kind} = {text} WHERE k = 1',
                                f'INSERT INTO times JSON \'{{"k": 1, "{kind}": "{quoted}"}}\''))
        if not self.stale:
            yield Question(f'SELECT {kind} FROM times')
        yield Question('DELETE FROM times WHERE k = 1')
