"""Random statements of CQL 2, for hunt_thrift_differences.py."""
import random

TYPES = {
    'int': ['0', '1', '-7', '70000'],
    'bigint': ['0', '5', '-1', '9000000000'],
    'varint': ['0', '3', '-200', '123456789012345678901'],
    'text': ["''", "'a'", "'b'", "'it''s'", 'word', '12'],
    'ascii': ["''", "'x'", "'yy'"],
    'blob': ["''", "'00ff'", "'0A'"],
    'boolean': ['true', 'false', "'TRUE'"],
    'double': ['1.5', '-2', '0.0'],
    'float': ['1.5', '-2', '0.0'],
    'decimal': ['1.50', '-2', '0'],
    'uuid': ['b2f0da40-ec2c-11e0-0000-242d50cf1fbf', '550e8400-e29b-41d4-a716-446655440000'],
    'timestamp': ["'2011-02-03 04:05+0000'", "'2011-02-03'", '1318036800000'],
}
NAMES = {  # of columns, by comparator
    'text': ['a', 'b', 'c', 'd', "'e f'", "'Z'"],
    'bigint': ['1', '2', '-3', '10', '200', '7'],
    'timestamp': ["'2011-01-01 00:00+0000'", "'2012-01-01 00:00+0000'", '1000', '2000'],
    'blob': ["'00'", "'01'", "'0102'", "'ff'"],
}


class Table:
    def __init__(self, name, key, comparator, values, declared=(), indexed=()):
        self.name, self.key, self.comparator, self.values = name, key, comparator, values
        self.declared, self.indexed = dict(declared), indexed

    @property
    def names(self):
        return list(self.declared) + NAMES[self.comparator]

    def type_of(self, name):
        return self.declared.get(name.strip("'"), self.values)

    def create(self):
        columns = ''.join(f', {n} {k}' for n, k in self.declared.items())
        yield (f'CREATE COLUMNFAMILY {self.name} ({self.key[0]} {self.key[1]} PRIMARY KEY{columns}) '
               f'WITH comparator={self.comparator} AND default_validation={self.values}')
        for n in self.indexed:
            yield f'CREATE INDEX {self.name}_{n} ON {self.name} ({n})'


TABLES = [
    Table('people', ('ID', 'int'), 'text', 'text',
          {'name': 'text', 'born': 'bigint', 'tall': 'double', 'alive': 'boolean', 'a': 'int'}, ('name', 'born')),
    Table('plain', ('KEY', 'text'), 'text', 'text'),
    Table('events', ('KEY', 'text'), 'bigint', 'int'),
    Table('times', ('KEY', 'text'), 'timestamp', 'varint'),
    Table('bytes', ('KEY', 'text'), 'blob', 'blob'),
    Table('facts', ('WHO', 'text'), 'text', 'decimal',
          {'u': 'uuid', 'at': 'timestamp', 'f': 'float', 'n': 'varint', 'x': 'blob', 'y': 'ascii'}, ('u',)),
    Table('counts', ('KEY', 'text'), 'text', 'counter'),
]


class Statements:
    """Random statements. A round has keys of its own, greater than those before."""

    def __init__(self, seed):
        self.random, self.clock, self.round = random.Random(seed), 1000, 0
        self.scratch, self.key_of_all = None, None
        self.next_round()

    def next_round(self):
        self.round += 1

    def any(self, *of):
        return self.random.choice(of)

    def some(self, of, most):
        return self.random.sample(of, self.random.randint(1, min(most, len(of))))

    def key(self, table):
        n = self.key_of_all if self.key_of_all is not None else self.random.randrange(6)
        return str(self.round * 10 + n) if table.key[1] == 'int' else f"'{self.round:06} {n}'"

    def value(self, kind):
        return self.any(*TYPES[kind])

    def tick(self):
        """Each once, some too late: of two values of the same time Cassandra 2 takes another than 3 and we do."""
        self.clock += 8
        return self.clock - self.any(0, 0, 0, 0, 41)

    def alias(self, table):
        return self.any(table.key[0], table.key[0], table.key[0].lower())

    # ---- writing ----

    def using(self, deletes=False):
        ttl = '' if deletes else self.any('', '', '', ' AND TTL 5000')
        return f'USING TIMESTAMP {self.tick()}{ttl}'

    def where(self, table):
        if self.any(0, 0, 1):
            return f"{self.alias(table)} IN ({', '.join(self.key(table) for _ in range(2))})"
        return f'{self.alias(table)} = {self.key(table)}'

    def count(self, table):
        name = self.any(*table.names[:4])
        return f"UPDATE {table.name} SET {name} = {name} {self.any('+', '-')} {self.any(1, 2, 7)} WHERE {self.where(table)}"

    def update(self, table, using):
        names = self.some(table.names, 3)
        sets = ', '.join(f'{n} = {self.value(table.type_of(n))}' for n in names)
        return f'UPDATE {table.name} {using} SET {sets} WHERE {self.where(table)}'

    def insert(self, table, using):
        names = self.some(table.names, 3)
        values = ', '.join(self.value(table.type_of(n)) for n in names)
        return f"INSERT INTO {table.name} ({table.key[0]}, {', '.join(names)}) VALUES ({self.key(table)}, {values}) {using}"

    def delete(self, table, using):
        names = self.any('', ', '.join(self.some(table.names, 2)))
        return f'DELETE {names} FROM {table.name} {using} WHERE {self.where(table)}'

    def write(self, table):
        if table.values == 'counter':
            return self.count(table)
        kind = self.any(self.update, self.update, self.insert, self.insert, self.delete)
        return kind(table, self.using(kind == self.delete))

    def batch(self, table):
        """Its own time is that of all."""
        others, inner = [x for x in TABLES if x.values != 'counter'], []
        for self.key_of_all in self.random.sample(range(6), self.any(1, 2, 4)):
            inner.append(self.any(self.update, self.insert, self.delete)(self.any(*others), ''))
        self.key_of_all = None
        return f"BEGIN BATCH USING TIMESTAMP {self.tick()} {self.any(' ', '; ').join(inner)} APPLY BATCH"

    # ---- reading ----

    def columns(self, table):
        names = self.some(table.names, 3)
        low, high = self.any("''", *table.names), self.any("''", *table.names)
        what = self.any('*', ', '.join(names), f'{table.key[0]}, {names[0]}', f'{low}..{high}')
        first = self.any('', '', 'FIRST 2 ', 'FIRST 1 REVERSED ', 'REVERSED ')
        return self.any(first + what, first + what, first + what, 'COUNT(*)')

    def rows(self, table):
        """Of this round: from one of its keys on."""
        key, low = self.alias(table), f"{self.alias(table)} {self.any('>', '>=')} {self.key(table)}"
        if table.indexed and self.any(0, 1):
            name = self.any(*table.indexed)
            more = self.any('', '', f" AND {self.any(*table.names)} {self.any('<', '>', '=', '<=')} {self.value('int')}")
            return f'{low} AND {name} = {self.value(table.type_of(name))}{more}'
        return self.any(self.where(table), self.where(table), low, f"{low} AND {key} {self.any('<', '<=')} {self.key(table)}")

    def select(self, table):
        limit = self.any('', ' LIMIT 3', ' LIMIT 1')
        level = self.any('', '', ' USING CONSISTENCY ONE')
        return f'SELECT {self.columns(table)} FROM {table.name}{level} WHERE {self.rows(table)}{limit}'

    # ---- definitions, of a table that lives for a few statements ----

    def define(self, table):
        if not self.scratch:
            kinds = [k for k in TYPES if k != 'timestamp']
            self.scratch = Table(f'scratch{self.round}', ('KEY', 'text'), self.any('text', 'bigint', 'blob'), self.any(*kinds))
            properties = self.any('', " AND comment='x'", ' AND gc_grace_seconds=10', ' AND read_repair_chance=0.5',
                                  ' AND compression_parameters:sstable_compression=DeflateCompressor', ' AND nonsense=1')
            return next(self.scratch.create()) + properties
        name = self.scratch.name
        text = self.any(f'ALTER TABLE {name} ADD p {self.any("int", "text")}', f'ALTER TABLE {name} ALTER p TYPE text',
                        f'ALTER TABLE {name} DROP p', f'CREATE INDEX ON {name} (p)', f'TRUNCATE {name}',
                        f'DROP INDEX {name}_p_idx', f'ALTER TABLE {name} WITH comment=now', f'DROP COLUMNFAMILY {name}')
        if text.startswith('DROP COLUMNFAMILY'):
            self.scratch = None
        return text

    def broken(self, table):
        """A word of it missing, or there twice."""
        words = self.any(self.write, self.select)(table).split(' ')
        at = self.random.randrange(len(words))
        words[at:at + 1] = self.any([], [words[at]] * 2)
        return ' '.join(words)

    def next(self):
        dice = self.random.randrange(200)
        if dice == 0 or (dice < 20 and self.scratch):
            return self.define(None)
        kind = self.broken if dice < 25 else self.batch if dice < 35 else self.write if dice < 110 else self.select
        return kind(self.any(*TABLES, *([self.scratch] if self.scratch else [])))
