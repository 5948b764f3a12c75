"""Random tables and operations that a given release of Cassandra accepts, for make_cassandra_sstables.py."""
import itertools
import struct
import time
import uuid

import thrift_client
from cassandra_answers import KEYSPACE

YEAR_S = 365 * 86400
TIME_UUIDS = [str(uuid.UUID(fields=(i * 0x3333333, 7 - i, 0x11e5, 0x80, i, 0x010203040506))) for i in range(5)]
# Type: the first release with it, and literals.
NATIVE = {
    'ascii': ((2, 0), ["'a'", "'it''s'", "'zz'"]),
    'bigint': ((2, 0), ['0', '-1', '9223372036854775807', '-9223372036854775808']),
    'blob': ((2, 0), ['0x00', '0xff00ff', '0x0001', '0x' + 'c3' * 300]),
    'boolean': ((2, 0), ['true', 'false']),
    'decimal': ((2, 0), ['1.50', '-0.001', '100', '12345678901234567890.123']),
    'double': ((2, 0), ['0.5', '-1e300', '3.0']),
    'float': ((2, 0), ['0.25', '-7.5', '1e10']),
    'inet': ((2, 0), ["'192.0.2.1'", "'2001:db8::1'"]),
    'int': ((2, 0), ['0', '1', '-5', '2147483647', '77']),
    'text': ((2, 0), ["'x'", "'größe'", "'日本'", "'" + 'long ' * 40 + "'"]),
    'timestamp': ((2, 0), ['0', '1500000000123', '86400000']),
    'timeuuid': ((2, 0), TIME_UUIDS),
    'uuid': ((2, 0), TIME_UUIDS[:2] + ['7c9e6679-7425-40de-944b-e07fc1f90ae7']),
    'varint': ((2, 0), ['0', '-129', '340282366920938463463374607431768211456']),
    'date': ((2, 2), ["'1969-12-31'", "'2024-02-29'"]),
    'time': ((2, 2), ["'00:00:00'", "'23:59:59.999999999'"]),
    'smallint': ((2, 2), ['-32768', '5']),
    'tinyint': ((2, 2), ['-128', '7']),
}
# Type: the first release with it, and a literal with the types of its parts in angle brackets.
OTHER = {
    'duration': ((3, 11), '1mo2d3h'),
    'list<int>': ((2, 0), '[<int>, <int>]'),
    'list<text>': ((2, 0), '[<text>]'),
    'set<decimal>': ((2, 0), '{<decimal>, <decimal>}'),
    'set<timeuuid>': ((2, 0), '{<timeuuid>, <timeuuid>}'),
    'map<text, bigint>': ((2, 0), '{<text>: <bigint>}'),
    'map<decimal, uuid>': ((2, 0), '{<decimal>: <uuid>}'),
    'frozen<place>': ((2, 1), '{street: <text>, tags: {<int>, <int>}}'),
    'frozen<tuple<int, text>>': ((2, 1), '(<int>, <text>)'),
    'frozen<list<int>>': ((2, 1), '[<int>, <int>]'),
    'frozen<map<int, text>>': ((2, 1), '{<int>: <text>}'),
    'set<frozen<place>>': ((2, 1), '{{street: <text>}}'),
    'map<int, frozen<set<text>>>': ((2, 1), '{<int>: {<text>}}'),
    'frozen<nested>': ((2, 1), '{at: {street: <text>}, n: <varint>}'),
    'point': ((3, 11), '{x: <int>, label: <text>}'),
}
TYPES = ['CREATE TYPE place (street text, tags frozen<set<int>>)',
         'CREATE TYPE nested (at frozen<place>, n varint)', 'CREATE TYPE point (x int, label text)']


def is_multicell(kind):
    return kind == 'point' or kind.startswith(('list', 'set', 'map'))


class Source:
    """The randomness and the clock of one run."""

    def __init__(self, release, rng, late_expiry):
        self.release, self.rng = release, rng
        self.natives = [k for k, (since, _) in NATIVE.items() if since <= release]
        self.kinds = self.natives + [k for k, (since, _) in OTHER.items() if since <= release]
        self.long_ttl = 20 * YEAR_S if late_expiry else 2 ** 31 - int(time.time()) - 86400
        self.serial = itertools.count(1)
        names = ['LZ4', 'Snappy', 'Deflate', ''] + ['Zstd'] * (release >= (4, 0))
        self.compressors = itertools.cycle(names)

    def literal(self, kind):
        if kind in NATIVE:
            return self.rng.choice(NATIVE[kind][1])
        text = OTHER[kind][1]
        for part in NATIVE:
            while f'<{part}>' in text:
                text = text.replace(f'<{part}>', self.literal(part), 1)
        return text

    def timestamp(self):
        """No two are equal. Some are older than those before, and than Cassandra's epoch of 2015."""
        return next(self.serial) + self.rng.choice([1600000000000000] * 6 + [1500000000000000, 1000])

    def compression(self):
        name = next(self.compressors)
        if self.release < (3, 0):
            return f"{{'sstable_compression': '{name and name + 'Compressor'}'{name and ', ' + CHUNK_2}}}"
        if name == 'LZ4' and self.release >= (4, 0):  # leaves some chunks uncompressed
            return "{'class': 'LZ4Compressor', 'chunk_length_in_kb': 1, 'min_compress_ratio': 2.5}"
        return f"{{'class': '{name}Compressor', 'chunk_length_in_kb': 1}}" if name else "{'enabled': false}"


CHUNK_2 = "'chunk_length_kb': 1"


class Table:
    def __init__(self, source, name, key, clustering, values, statics=(), compact=False, expiring=False):
        self.source, self.rng, self.name, self.compact, self.expiring = source, source.rng, name, compact, expiring
        self.key, self.clustering, self.values, self.statics = (
            {f'{prefix}{i}': kind for i, kind in enumerate(kinds)}
            for prefix, kinds in zip('kcvs', (key, clustering, values, statics)))
        self.counter = 'counter' in values

    def create(self):
        columns = [f'{c} {kind}' for c, kind in (self.key | self.clustering | self.values).items()]
        columns += [f'{c} {kind} static' for c, kind in self.statics.items()]
        key = ', '.join([f'({", ".join(self.key)})', *self.clustering])
        order = ', '.join(f'{c} {self.rng.choice(["ASC", "DESC"])}' for c in self.clustering)
        options = ['COMPACT STORAGE'] * self.compact + [f'CLUSTERING ORDER BY ({order})'] * bool(order)
        options += [f'compression = {self.source.compression()}', "comment = 'a table; it''s /* random */'",
                    'gc_grace_seconds = 2000000000']
        return f'CREATE TABLE {self.name} ({", ".join(columns)}, PRIMARY KEY ({key})) WITH {" AND ".join(options)}'

    def query(self):
        cells = self.values | self.statics
        # Before 3.0, a static column that is null shows the times of another row.
        timed = [c for c, kind in (cells if self.source.release >= (3, 0) else self.values).items()
                 if not is_multicell(kind) and not self.counter and
                 (self.source.release >= (4, 1) or not kind.startswith(('frozen<list', 'frozen<map')))]
        times = [f'{function}({c})' for c in timed for function in ('writetime', 'ttl')]
        return f'SELECT {", ".join([*self.key, *self.clustering, *cells, *times])} FROM {self.name}'

    def primary(self, depth=None):
        columns = list(self.key.items()) + list(self.clustering.items())[:depth]
        return {c: self.source.literal(kind) for c, kind in columns}

    def where(self, depth=None):
        return ' AND '.join(f'{c} = {v}' for c, v in self.primary(depth).items())

    def using(self):
        ttl = self.rng.choice([0] * 6 + [1] + [self.source.long_ttl - self.rng.randrange(9999)] * 4 * self.expiring)
        return f'USING TIMESTAMP {self.source.timestamp()}' + (f' AND TTL {ttl}' if ttl else '')

    def value(self, kind):
        if self.rng.random() < 0.05 and kind in ('int', 'text', 'blob'):
            return {'int': 'blobAsInt(0x)', 'text': "''", 'blob': '0x'}[kind]
        return 'null' if self.rng.random() < 0.1 else self.source.literal(kind)

    def some(self, columns):
        share = self.rng.choice([0.1, 0.7, 1])
        return {c: kind for c, kind in columns.items() if self.rng.random() < share} or dict([*columns.items()][:1])

    def insert(self):
        prefix = self.compact and len(self.clustering) > 1 and self.rng.random() < 0.2
        row = self.primary(1 if prefix else None) | {c: self.value(k) for c, k in self.some(self.values).items()}
        return f'INSERT INTO {self.name} ({", ".join(row)}) VALUES ({", ".join(row.values())}) {self.using()}'

    def assignment(self, column, kind):
        if kind == 'counter':
            return f'{column} = {column} + {self.rng.randrange(-50, 1000)}'
        if kind == 'point' and self.rng.random() < 0.5:
            return f'{column}.x = {self.value("int")}'
        if is_multicell(kind) and kind != 'point' and self.rng.random() < 0.7:
            sign = '-' if kind.startswith('set') and self.rng.random() < 0.3 else '+'
            return f'{column} = {column} {sign} {self.source.literal(kind)}'
        return f'{column} = {self.value(kind)}'

    def update(self):
        static = self.statics and self.rng.random() < 0.3
        changes = ', '.join(self.assignment(*c) for c in self.some(self.statics if static else self.values).items())
        using = '' if self.counter else self.using()
        return f'UPDATE {self.name} {using} SET {changes} WHERE {self.where(0 if static else None)}'

    def delete(self):
        using = '' if self.counter else f'USING TIMESTAMP {self.source.timestamp()}'
        if self.values and self.rng.random() < 0.3:
            return f'DELETE {self.rng.choice([*self.values])} FROM {self.name} {using} WHERE {self.where()}'
        depth = self.rng.choice([0] + [*range(1, len(self.clustering) + 1)] * 4)
        if not depth or self.source.release < (3, 0) or self.rng.random() < 0.4:
            return f'DELETE FROM {self.name} {using} WHERE {self.where(depth)}'
        column, kind = [*self.clustering.items()][depth - 1]
        signs = self.rng.choice([['>'], ['>='], ['<'], ['<='], ['>', '<='], ['>=', '<']])
        bounds = ''.join(f' AND {column} {sign} {self.source.literal(kind)}' for sign in signs)
        return f'DELETE FROM {self.name} {using} WHERE {self.where(depth - 1)}{bounds}'

    def operations(self, n, last):
        """Counters are deleted only in the last round: an increment after a deletion is undefined."""
        if self.counter:
            return [self.update() for _ in range(n)] + [self.delete() for _ in range(2 * last)]
        kinds = [self.insert] * 3 + [self.update] * 2 * bool(self.values) + [self.delete]
        return [self.rng.choice(kinds)() for _ in range(n)]


def tables(source, n_random):
    rng = source.rng

    def natives(least, most):
        return rng.choices(source.natives, k=rng.randint(least, most))

    def takes_statics(clustering):
        """Cassandra 2.2 fails to compare a static cell's name if its new types are among the clustering columns."""
        return clustering and (source.release != (2, 2) or all(NATIVE[kind][0] < (2, 2) for kind in clustering))

    frozen = ['frozen<list<int>>' if source.release >= (2, 1) else 'inet'] + ['frozen<place>'] * (source.release >= (3, 0))
    return [
        Table(source, 'every_type', ['int'], ['int'], source.kinds, ['text', 'set<decimal>'], expiring=True),
        Table(source, 'ranges', ['boolean'], ['int', 'decimal', 'text'], ['text', 'list<int>']),
        Table(source, 'frozen_keys', frozen[:1], frozen, ['int']),
        Table(source, 'many_columns', ['int'], [], ['int'] * 70),
        Table(source, 'counters', ['int'], ['boolean', 'ascii'], ['counter'] * 2, ['counter']),
        Table(source, 'compact_counters', ['text'], [], ['counter'] * 2, compact=True),
        Table(source, 'compact_static', ['text'], [], natives(3, 3), compact=True, expiring=True),
        Table(source, 'compact_dense', ['int'], ['timeuuid'], ['text'], compact=True),
        Table(source, 'compact_composite', ['int', 'boolean'], ['int', 'ascii'], ['blob'], compact=True),
        Table(source, 'compact_keys', ['int'], ['varint'], [], compact=True),
        Table(source, 'indexed', ['int'], ['int'], ['ascii', 'map<text, bigint>']),
    ] + [Table(source, f'random{i}', natives(1, 2), clustering, rng.choices(source.kinds, k=rng.randint(0, 6)),
               rng.choices(source.kinds, k=rng.randint(0, 2) if takes_statics(clustering) else 0), expiring=i % 2)
         for i in range(n_random) for clustering in [natives(0, 3)]]


def script(release):
    """Statements for each of three rounds, and the queries that show their result."""
    first = ['CREATE INDEX by_value ON indexed (v0)',
             'CREATE TABLE "Altered" (k int, c int, gone text, back int, many set<int>, "Kept one" text,'
             ' PRIMARY KEY (k, c)) WITH default_time_to_live = 0',
             'INSERT INTO "Altered" (k, c, gone, back, many, "Kept one") VALUES (1, 1, \'g\', 1, {1}, \'k\')',
             'UPDATE "Altered" SET gone = \'only\' WHERE k = 1 AND c = 2',
             'INSERT INTO "Altered" (k, c, back) VALUES (2, 1, 2)',
             'CREATE TABLE no_rows (k int PRIMARY KEY)']
    second = ['ALTER TABLE "Altered" DROP gone', 'ALTER TABLE "Altered" DROP many', 'ALTER TABLE "Altered" DROP back',
              'ALTER TABLE "Altered" ADD back int', 'ALTER TABLE "Altered" RENAME c TO d']
    third = ['INSERT INTO "Altered" (k, d, back) VALUES (3, 1, 3)']
    queries = ['SELECT * FROM "Altered"', "SELECT k0, c0 FROM indexed WHERE v0 = 'a'"]
    if release >= (2, 1):
        first += ['CREATE INDEX by_key ON indexed (keys(v1))', 'ALTER TABLE "Altered" ADD home frozen<place>',
                  'UPDATE "Altered" SET home = {street: \'s\'} WHERE k = 1 AND c = 1']
        second += ['ALTER TYPE place ADD floor int', 'ALTER TABLE "Altered" DROP home']
        queries += ["SELECT k0, c0 FROM indexed WHERE v1 CONTAINS KEY 'x'"]
    if release >= (3, 0):
        first += ['CREATE MATERIALIZED VIEW viewed AS SELECT k0, c0, v0 FROM indexed WHERE k0 IS NOT NULL AND'
                  ' c0 IS NOT NULL AND v0 IS NOT NULL PRIMARY KEY (v0, k0, c0)']
        queries += ['SELECT * FROM viewed']
    if release == (3, 11):  # its header looks like that of a frozen type in 3.0
        first += ['CREATE TABLE unfrozen (k int PRIMARY KEY, gone point, kept set<int>)',
                  "INSERT INTO unfrozen (k, gone, kept) VALUES (1, {x: 1, label: 'l'}, {2})"]
        second += ['ALTER TABLE unfrozen DROP gone']
        queries += ['SELECT * FROM unfrozen']
    if release >= (4, 0):
        first += ['CREATE TABLE was_compact (k int PRIMARY KEY, v text) WITH COMPACT STORAGE',
                  "INSERT INTO was_compact (k, v) VALUES (1, 'before')"]
        second += ['ALTER TABLE was_compact DROP COMPACT STORAGE']
        queries += ['SELECT * FROM was_compact']
    if release >= (5, 0):
        first += ["CREATE INDEX attached ON ranges (v0) USING 'sai'",
                  "ALTER TABLE ranges WITH compaction = {'class': 'UnifiedCompactionStrategy'}",
                  'CREATE TABLE vectors (k vector<text, 1>, c vector<int, 2>, e vector<float, 3>, s vector<smallint, 2> static,'
                  ' l list<vector<float, 2>>, m map<vector<int, 1>, vector<date, 1>>, vv vector<vector<bigint, 1>, 2>,'
                  ' vl vector<list<int>, 2>, p vector<point, 1>, gone vector<double, 2>, PRIMARY KEY (k, c))'
                  ' WITH CLUSTERING ORDER BY (c DESC)',
                  "CREATE INDEX nearest ON vectors (e) USING 'sai' WITH OPTIONS = {'similarity_function': 'euclidean'}",
                  *(f"INSERT INTO vectors (k, c, e, s, l, m, vv, vl, p, gone) VALUES (['k{i % 2}'], [{i - 3}, 1],"
                    f" [{i}, 0.5, -1], [1, {i}], [[1, {i}], [3, 4]], {{[{i}]: ['2024-02-29']}}, [[1], [{i}]], [[], [{i}]],"
                    f" [{{label: '{'s' * 40 * i}'}}], [1, 2])" for i in range(6)),
                  "CREATE TABLE masked (k int PRIMARY KEY, name text MASKED WITH mask_inner(1, null, '#'),"
                  " born date MASKED WITH mask_replace('2000-01-01'), n int MASKED WITH DEFAULT,"
                  " e vector<float, 2> MASKED WITH mask_replace([1, 2]))",
                  "INSERT INTO masked (k, name, born, n, e) VALUES (1, 'Ada', '1815-12-10', 36, [3, 4])"]
        second += ['ALTER TABLE vectors DROP gone', "DELETE FROM vectors WHERE k = ['k0'] AND c > [0, 0]",
                   "UPDATE vectors SET e = null WHERE k = ['k1'] AND c = [0, 1]"]
        queries += ['SELECT JSON * FROM vectors', 'SELECT JSON * FROM masked',
                    'SELECT JSON c FROM vectors ORDER BY e ANN OF [3.2, 0, 0] LIMIT 2',
                    f"SELECT column_name, function_name, function_argument_types, function_argument_nulls"
                    f" FROM system_schema.column_masks WHERE keyspace_name = '{KEYSPACE}'"]
        queries += ["SELECT k0, c0, c1, c2 FROM ranges WHERE v0 = 'x'"]
    return [first, second, third], queries


def composite(*parts):
    return b''.join(struct.pack('>H', len(p)) + p + b'\0' for p in parts)


LONGS = [struct.pack('>q', n) for n in (-3, 1, 2, 300, 2 ** 40)]
WORDS = [b'a', b'age', b'b', b'name', b'z']
PAIRS = [composite(word, n) for word in WORDS[:2] for n in LONGS[:3]]


class Family:
    """A column family of Thrift's. `names` and `supers` are in the order of their comparators."""

    def __init__(self, source, name, names, supers=None, declared=(), **definition):
        _, self.t = thrift_client.generated()
        self.source, self.rng, self.name, self.names, self.supers = source, source.rng, name, names, supers
        self.counter = definition.get('default_validation_class') == 'CounterColumnType'
        self.definition = self.t.CfDef(KEYSPACE, name, column_type='Super' if supers else 'Standard',
                                       column_metadata=[self.t.ColumnDef(*c) for c in declared], **definition)

    def change(self):
        t, rng = self.t, self.rng
        name, group = rng.choice(self.names), self.supers and rng.choice(self.supers)
        if self.counter:
            c = t.CounterColumn(name, rng.randrange(100))
            return t.Mutation(t.ColumnOrSuperColumn(counter_super_column=t.CounterSuperColumn(group, [c])) if group
                              else t.ColumnOrSuperColumn(counter_column=c))
        if rng.random() < 0.8:
            c = t.Column(name, b'%08d' % rng.randrange(1000), self.source.timestamp())
            return t.Mutation(t.ColumnOrSuperColumn(super_column=t.SuperColumn(group, [c])) if group
                              else t.ColumnOrSuperColumn(c))
        which = t.SlicePredicate([name])
        if group and rng.random() < 0.4:
            which = None
        elif not group and not self.definition.column_metadata and rng.random() < 0.5:
            # Where two deleted slices meet, Cassandra 2.x may show the deleted column at their common end.
            ends = self.names[1:4:2] if self.source.release < (3, 0) else rng.sample(self.names, 2)
            first, last = sorted(ends, key=self.names.index)
            which = t.SlicePredicate(slice_range=t.SliceRange(first, last))
        return t.Mutation(deletion=t.Deletion(self.source.timestamp(), group, which))

    def write(self, client, n):
        for _ in range(n):
            client.batch_mutate({self.rng.choice(WORDS[:3]): {self.name: [self.change()]}}, 1)


def families(source):
    if source.release >= (4, 0):
        return []
    return [
        Family(source, 'Supers', LONGS, WORDS, comparator_type='UTF8Type', subcomparator_type='LongType'),
        Family(source, 'SuperCounters', WORDS, LONGS, comparator_type='LongType', subcomparator_type='AsciiType',
               default_validation_class='CounterColumnType'),
        Family(source, 'DeclaredSupers', WORDS, WORDS, [(b'age', 'LongType')], comparator_type='BytesType',
               subcomparator_type='UTF8Type'),
        Family(source, 'Mixed', WORDS, None, [(b'age', 'LongType', 0, 'by_age'), (b'name', 'UTF8Type')],
               comparator_type='UTF8Type', default_validation_class='AsciiType', key_validation_class='UTF8Type'),
        Family(source, 'Numbered', LONGS, None, [(LONGS[1], 'UTF8Type')], comparator_type='LongType'),
        Family(source, 'Reversed', LONGS[::-1], comparator_type='ReversedType(LongType)'),
        Family(source, 'Dynamic', [b'\x80s' + composite(word) for word in WORDS],
               comparator_type='DynamicCompositeType(s=>UTF8Type,l=>LongType)'),
        Family(source, 'Composites', PAIRS, comparator_type='CompositeType(UTF8Type,LongType)'),
    ]
