"""Random CQL: statements made from a grammar that knows what was created, mostly right, and
mutations of them. The same seed makes the same statements, as long as it gets the same answers."""
import random
import re
import struct
import uuid

import cql_five
import cql_sound

SIMPLE = ('ascii', 'bigint', 'blob', 'boolean', 'date', 'decimal', 'double', 'duration', 'float', 'inet',
          'int', 'smallint', 'text', 'time', 'timestamp', 'timeuuid', 'tinyint', 'uuid', 'varchar',
          'varint')
NO_KEY = ('duration', 'counter')
SIZES = {'bigint': 8, 'date': 4, 'double': 8, 'float': 4, 'int': 4, 'smallint': 2, 'time': 8,
         'timestamp': 8, 'timeuuid': 16, 'tinyint': 1, 'uuid': 16, 'boolean': 1, 'counter': 8}
FUNCTIONS = ('now', 'uuid', 'token', 'toDate', 'toTimestamp', 'toUnixTimestamp', 'dateOf', 'minTimeuuid',
             'maxTimeuuid', 'currentTimestamp', 'currentDate', 'blobAsInt', 'intAsBlob', 'textAsBlob',
             'blobAsText', 'toJson', 'fromJson', 'count', 'sum', 'avg', 'min', 'max', 'writetime', 'ttl',
             'maxwritetime', 'nosuch', 'system.now', 'to_date', 'to_json', 'from_json', 'blob_as_int', 'cast_as_text',
             'count_rows', 'abs', 'round', 'log', 'map_keys', 'collection_count', 'collection_sum', 'collection_max',
             'mask_default', 'mask_replace', 'mask_hash', 'similarity_euclidean')
UNSIZED_IN_VECTOR = ('boolean', 'int', 'bigint', 'float', 'double', 'timestamp', 'uuid', 'timeuuid')
TOKEN = re.compile(r"'(?:[^']|'')*'|\"(?:[^\"]|\"\")*\"|[A-Za-z_][A-Za-z0-9_]*|\d+|\s+|.", re.S)


def nested(name):
    """'map<int, text>' -> ('map', ['int', 'text'])."""
    head, _, rest = name.partition('<')
    if not rest:
        return head, []
    parts, depth, part = [], 0, ''
    for c in rest[:-1]:
        depth += (c == '<') - (c == '>')
        if c == ',' and depth == 0:
            parts.append(part.strip())
            part = ''
        else:
            part += c
    return head, parts + [part.strip()]


def has_fixed_size(name):
    """Whether a vector stores values of the type without their lengths."""
    head, args = nested(name)
    return has_fixed_size(args[0]) if head == 'vector' else head in UNSIZED_IN_VECTOR


class Table:
    """What the generator remembers of a table."""

    def __init__(self, name, keys, clustering, regular, static):
        self.name, self.keys, self.clustering = name, keys, clustering
        self.regular, self.static = regular, static
        self.indexes = {}  # by name: the column, and what of it
        self.counter = 'counter' in {**regular, **static}.values()

    @property
    def columns(self):
        return {**self.keys, **self.clustering, **self.static, **self.regular}


class Statements:
    """A source of statements; `text()` is the next."""

    def __init__(self, seed, keyspace='fz', tidy=False):
        self.r = random.Random(seed)
        self.keyspace = keyspace
        # Bound values are as drivers write them: Cassandra sorts no set within a tuple or a column of descending
        # order, and mistakes a padded number, an odd truth and an odd NaN.
        self.tidy = tidy
        self.tables, self.types, self.past = [], {}, []
        self.markers = []  # types of the markers in the last statement, as far as known
        self.by_index = False  # the last statement asks for what has an index
        self.made = 0
        self.sound = cql_sound.Sound(self, nested)
        self.five = cql_five.Five(self, nested, Table)

    # ---- chance ----
    def one_in(self, n):
        return self.r.randrange(n) == 0

    def any(self, *choices):
        return self.r.choice(choices)

    def some(self, least, most, make):
        return [make() for _ in range(self.r.randint(least, most))]

    # ---- types and values ----
    def type(self, depth=2, key=False):
        if depth and self.one_in(3):
            inner = lambda: self.type(depth - 1, key=True)
            kind = self.any('list', 'set', 'map', 'tuple', 'udt', 'frozen', 'vector')
            if kind == 'vector':
                return f"vector<{self.any('float', inner())}, {self.r.randint(1, 3)}>"
            if kind == 'udt' and self.types:
                name = self.r.choice(sorted(self.types))
                return f'frozen<{name}>' if key or self.one_in(2) else name
            if kind == 'tuple':
                return f"tuple<{', '.join(self.some(1, 3, inner))}>"
            made = f'map<{inner()}, {inner()}>' if kind == 'map' else \
                f"{'set' if kind == 'set' else 'list'}<{inner()}>"
            return f'frozen<{made}>' if key or kind == 'frozen' else made
        return self.r.choice([t for t in SIMPLE if not key or t not in NO_KEY])

    def number(self, bits):
        edge = self.any(0, 1, -1, 7, 2**(bits - 1) - 1, -2**(bits - 1), 2**(bits - 1))
        return str(edge if self.one_in(3) else self.r.randrange(4))

    def string(self):
        return "'" + self.any('', 'a', 'b', "it's", 'ö', '\U0001F600', 'x' * 300, '\0', '%s', '2020-01-01',
                              str(self.r.randrange(10))).replace("'", "''") + "'"

    def literal(self, name, depth=3):
        """A literal that mostly is one of the type."""
        r = self.r
        if self.one_in(40):
            return self.any('null', '?', ':n', '[]', '{}', '()', "''", '0x', '-1', 'NaN', '1e400', 'now()')
        head, args = nested(name)
        deeper = lambda t: self.literal(t, depth - 1)
        if head == 'frozen':
            return self.literal(args[0], depth)
        if head in ('list', 'set'):
            left, right = '[]' if head == 'list' else '{}'
            return left + ', '.join(self.some(0, 3, lambda: deeper(args[0]))) + right
        if head == 'vector':
            return '[' + ', '.join(deeper(args[0]) for _ in range(int(args[1]) + self.one_in(15))) + ']'
        if head == 'map':
            return self.map_literal(args, r.randint(0, 3), deeper)
        if head == 'tuple':
            return '(' + ', '.join(deeper(a) for a in args[:r.randint(1, len(args))]) + ')'
        if name in self.types:
            fields = [f'{f}: {deeper(t)}' for f, t in self.types[name].items() if r.randrange(3)]
            return '{' + ', '.join(fields) + '}'
        return self.plain(head)

    def map_literal(self, kinds, n, make):
        """Keys that may be equal have one value: of two for a key Cassandra takes any."""
        same = make(kinds[1])
        may_be_equal = kinds[0] not in ('int', 'smallint', 'bigint', 'tinyint', 'boolean', 'uuid')
        pairs = {make(kinds[0]): same if may_be_equal else make(kinds[1]) for _ in range(n)}
        return '{' + ', '.join(f'{k}: {v}' for k, v in pairs.items()) + '}'

    def plain(self, name):
        r = self.r
        bits = {'tinyint': 8, 'smallint': 16, 'int': 32, 'bigint': 64, 'counter': 64, 'varint': 200}
        if name in bits:
            return self.number(bits[name])
        if name == 'decimal':  # no two that are equal: of a key's texts any may stay
            return self.any('1.0', '1e10', '0.1', '-12345678901234567890.5', '1E-300', '7')
        if name in ('double', 'float'):
            return self.any('0.0', '-0.0', 'NaN', 'Infinity', '-Infinity', '1e38', '2', '0.1', '1e-300')
        if name == 'uuid':
            return self.any(str(uuid.UUID(int=r.randrange(4))), 'uuid()')
        if name == 'timeuuid':
            return self.any(f'{r.randrange(4):08x}-0000-1000-8000-000000000000', 'now()',
                            "minTimeuuid('2020-01-01')")
        return {'ascii': lambda: self.any("'a'", "'b'", "''", "'zz'"),
                'blob': lambda: '0x' + '00' * r.randrange(3) + 'ff' * r.randrange(3),
                'boolean': lambda: self.any('true', 'false'),
                'date': lambda: self.any("'2020-01-01'", '2147483648', "'1583-01-01'", '4294967295'),
                'duration': lambda: self.any('1h', '-2mo3d', '1y2mo', 'P1Y', '89h4m48s', '1ns', 'PT5M'),
                'inet': lambda: self.any("'127.0.0.1'", "'::1'", "'::ffff:1.2.3.4'"),
                'time': lambda: self.any("'10:00:00'", "'23:59:59.999999999'", '0', '86399999999999'),
                'timestamp': lambda: self.any("'2020-01-01'", '0', "'2011-02-03 04:05:00.123+0000'",
                                              '-62135596800000', '9223372036854775807'),
                }.get(name, self.string)()

    def term(self, name, depth=2):
        if depth and self.one_in(25):
            deeper = lambda: self.term(name, depth - 1)
            return self.any(
                lambda: f"{deeper()} {self.any('+', '-', '*', '/', '%')} {deeper()}",
                lambda: f'-{deeper()}', lambda: f'({name}) {deeper()}', lambda: f'({deeper()})',
                lambda: f'CAST({deeper()} AS {self.r.choice(SIMPLE)})', self.call)()
        return self.marker(name) if self.one_in(6) else self.literal(name)

    def marker(self, name):
        self.markers.append(name)
        return '?'

    def call(self):
        return f"{self.r.choice(FUNCTIONS)}({', '.join(self.some(0, 2, lambda: self.literal(self.type(1))))})"

    # ---- definitions ----
    def fresh(self, letter):
        self.made += 1
        return f'{letter}{self.made}'

    def create_type(self):
        name = self.fresh('u')
        fields = {f'f{i}': self.type(1, key=True) for i in range(self.r.randint(1, 4))}
        self.types[name] = fields
        return f"CREATE TYPE {name} ({', '.join(f'{n} {t}' for n, t in fields.items())})"

    def create_table(self):
        key = lambda: self.type(1 if self.one_in(2) else 0, key=True)
        keys = {f'k{i}': key() for i in range(self.any(1, 1, 2, 3))}
        clustering = {f'c{i}': key() for i in range(self.any(0, 1, 2, 3))}
        counter = self.one_in(8)
        regular = {f'v{i}': 'counter' if counter else self.type() for i in range(self.r.randint(0, 5))}
        static = {}
        if clustering and self.one_in(2):
            static = {f's{i}': 'counter' if counter else self.type() for i in range(2)}
        t = Table(self.fresh('t'), keys, clustering, regular, static)
        self.tables.append(t)
        columns = [f'{n} {ty}' + (f' {self.five.masked(ty)}' if self.one_in(40) else '')
                   for n, ty in {**keys, **clustering, **regular}.items()]
        columns += [f'{n} {ty} STATIC' for n, ty in static.items()]
        options = [self.any('COMPACT STORAGE', 'gc_grace_seconds = 0', "comment = 'x'",
                            'default_time_to_live = 100', "compaction = {'class': 'LeveledCompactionStrategy'}",
                            "caching = {'keys': 'ALL'}", 'bloom_filter_fp_chance = 2', 'nosuch = 1', self.five.option())
                   ] if self.one_in(5) else []
        if clustering and self.one_in(2):
            order = ', '.join(f"{c} {self.any('ASC', 'DESC')}" for c in clustering)
            options.append(f'CLUSTERING ORDER BY ({order})')
        primary = ', '.join([f"({', '.join(keys)})", *clustering])
        return f"CREATE TABLE {t.name} ({', '.join(columns)}, PRIMARY KEY ({primary}))" + \
            (' WITH ' + ' AND '.join(options) if options else '')

    def alter(self):
        t = self.r.choice(self.tables)
        c = self.r.choice(sorted(t.columns))
        what = self.r.randrange(6)
        if what == 0:
            name = self.any('v0', 'v9', 'c0', 'new')
            t.regular[name] = self.type()
            return f'ALTER TABLE {t.name} ADD {name} {t.regular[name]}'
        if what == 1:
            t.regular.pop(c, None)
            return f'ALTER TABLE {t.name} DROP {c}'
        if what == 2 and self.types:
            name = self.r.choice(sorted(self.types))
            self.types[name]['g'] = self.type(0, key=True)
            return f"ALTER TYPE {name} ADD g {self.types[name]['g']}"
        return self.any(f'ALTER TABLE {t.name} RENAME {c} TO {self.any("c0", "k9", "x")}',
                        f'ALTER TABLE {t.name} ALTER {c} TYPE {self.type(1)}',
                        f'ALTER TABLE {t.name} WITH gc_grace_seconds = {self.number(32)}',
                        f'ALTER TABLE {t.name} DROP COMPACT STORAGE',
                        f'ALTER TABLE {t.name} DROP {c} USING TIMESTAMP 5')

    def drop(self):
        if len(self.tables) < 6:
            return self.create_table()
        t = self.tables.pop(self.r.randrange(len(self.tables)))
        if self.one_in(3):
            return f'TRUNCATE {t.name}'
        return f"DROP TABLE {self.any('', 'IF EXISTS ')}{t.name}"

    def odd(self):
        t = self.r.choice(self.tables).name
        return self.any(f'DESCRIBE TABLE {t}', 'DESCRIBE SCHEMA', 'DESC KEYSPACES', 'USE fz', 'USE nosuch',
                        'LIST ROLES', f'GRANT ALL ON {t} TO x', f'CREATE INDEX ON {t} (v0)',
                        f'CREATE MATERIALIZED VIEW mv AS SELECT * FROM {t} WHERE k0 IS NOT NULL PRIMARY KEY (k0)',
                        'CREATE ROLE r', 'DROP TYPE IF EXISTS u1', f'DROP INDEX {t}_v0_idx',
                        f'SELECT * FROM system_schema.{self.any("tables", "columns", "types", "keyspaces")}',
                        'SELECT * FROM system.local', "SELECT * FROM system.peers WHERE peer = '127.0.0.1'",
                        f'DESCRIBE {self.any("CLUSTER", "TABLES", "TYPES", "FULL SCHEMA", "TYPE u1")}',
                        'CREATE KEYSPACE fz WITH replication = {}', ';', '', '--', '/*', 'SELECT')

    # ---- conditions ----
    def relation(self, name, kind):
        op = self.any('=', '=', '=', '=', '<', '<=', '>', '>=', '!=', 'IN', 'CONTAINS', 'LIKE')
        if op == 'IN':
            return f"{name} IN {self.any('?', '(' + ', '.join(self.some(0, 3, lambda: self.term(kind))) + ')')}"
        if op == 'CONTAINS':
            op = self.any('CONTAINS', 'CONTAINS KEY')
            kind = (nested(kind)[1] or ['int'])[0]
        left = f'{name}[{self.literal("int")}]' if self.one_in(20) else name
        return f'{left} {op} {self.term(kind)}'

    def where(self, t, exact=False):
        parts = []
        if not exact and self.one_in(3):  # right by design: keys, then clustering columns in order
            for name, kind in t.keys.items():
                one = lambda: self.literal(kind, 2)
                parts.append(f"{name} {self.any(f'= {one()}', f'IN ({one()}, {one()})')}")
            for name, kind in list(t.clustering.items())[:self.r.randrange(3)]:
                parts.append(f'{name} = {self.literal(kind, 2)}')
            return ' WHERE ' + ' AND '.join(parts)
        for name, kind in {**t.keys, **t.clustering}.items():
            if exact or self.r.randrange(5):
                parts.append(f'{name} = {self.term(kind)}' if exact or self.r.randrange(3)
                             else self.relation(name, kind))
            elif name in t.clustering:
                break
        if t.clustering and self.one_in(6):
            names = list(t.clustering)[:self.r.randint(1, 3)]
            tuple_of = lambda: '(' + ', '.join(self.term(t.clustering[n]) for n in names) + ')'
            parts.append(f"({', '.join(names)}) " + self.any(
                f"{self.any('=', '>', '<=')} {tuple_of()}",
                f"IN ({', '.join(self.some(0, 3, tuple_of))})", 'IN ?', '> ?'))
        if self.one_in(8):
            names = ', '.join(t.keys)
            parts.append(f"token({names}) {self.any('>', '<=', '=')} {self.any('?', '0', f'token({names})')}")
        if self.one_in(8) and t.columns:
            name = self.r.choice(sorted(t.columns))
            parts.append(self.relation(name, t.columns[name]))
        return ' WHERE ' + ' AND '.join(parts) if parts else ''

    def using(self):
        if self.r.randrange(4):
            return ''
        return ' USING ' + self.any(f'TTL {self.any(self.marker("int"), "1", "100", "0", self.number(32))}',
                                    f'TIMESTAMP {self.any("1", "5", self.number(64))}', 'TTL 5 AND TIMESTAMP 9')

    def condition(self, t):
        if self.r.randrange(4):
            return ''
        names = self.some(1, 2, lambda: self.r.choice(sorted(t.columns)))
        return ' IF ' + self.any('EXISTS', 'NOT EXISTS',
                                 ' AND '.join(self.relation(n, t.columns[n]) for n in names))

    # ---- statements on rows ----
    def insert(self):
        t = self.r.choice(self.tables)
        rest = {**t.static, **t.regular}
        named = {**t.keys, **t.clustering, **{n: k for n, k in rest.items() if self.r.randrange(3)}}
        tail = self.any('', '', '', ' IF NOT EXISTS') + self.using()
        if self.one_in(6):
            return f"INSERT INTO {t.name} JSON '{self.json(named)}'{self.any('', ' DEFAULT UNSET')}{tail}"
        values = ', '.join(self.term(k) for k in named.values())
        return f"INSERT INTO {t.name} ({', '.join(named)}) VALUES ({values}){tail}"

    def json(self, named):
        def value(kind):
            head, args = nested(kind)
            if head in ('frozen',):
                return value(args[0])
            if head in ('list', 'set', 'tuple'):
                return '[' + ', '.join(value(args[i % len(args)]) for i in range(self.r.randrange(3))) + ']'
            if head == 'vector':
                return '[' + ', '.join(value(args[0]) for _ in range(int(args[1]) + self.one_in(15))) + ']'
            if head == 'map':
                return '{' + ', '.join(self.some(0, 2, lambda: f'"{self.r.randrange(3)}": {value(args[1])}')) + '}'
            if kind in self.types:
                return '{' + ', '.join(f'"{f}": {value(k)}' for f, k in self.types[kind].items()) + '}'
            text = self.plain(kind).strip("'").replace("'", '').replace('\0', '\\u0000')
            return self.any(text, f'"{text}"', 'null', '"1"', '1') if self.one_in(4) else \
                text if kind in ('int', 'boolean', 'bigint', 'varint') else f'"{text}"'
        return '{' + ', '.join(f'"{n}": {value(k)}' for n, k in named.items()) + '}'

    def assignment(self, name, kind):
        head, args = nested(kind)
        what = self.r.randrange(8)
        if kind == 'counter':
            return f"{name} = {name} {self.any('+', '-')} {self.term('bigint', 1)}"
        if head in ('list', 'set', 'map') and what < 5:
            element = args[-1] if head == 'map' else args[0]
            index = args[0] if head == 'map' else 'int'
            return self.any(f'{name} = {name} + {self.term(kind)}', f'{name} = {self.term(kind)} + {name}',
                            f'{name} = {name} - {self.term(f"set<{args[0]}>")}', f'{name} += {self.term(kind)}',
                            f'{name}[{self.term(index)}] = {self.term(element)}', f'{name} -= {self.term(kind)}')
        if what == 7:
            return self.any(f'{name}.f0 = {self.term("int")}', f'{name} = null', f'{name} = {name} + 1')
        return f'{name} = {self.term(kind)}'

    def update(self):
        t = self.r.choice(self.tables)
        rest = sorted({**t.static, **t.regular}.items()) or [('v0', 'int')]
        sets = ', '.join(self.assignment(*self.r.choice(rest)) for _ in range(self.r.randint(1, 3)))
        return f'UPDATE {t.name}{self.using()} SET {sets}{self.where(t, self.r.randrange(4))}{self.condition(t)}'

    def delete(self):
        t = self.r.choice(self.tables)
        rest = sorted({**t.static, **t.regular}) or ['v0']
        what = self.some(0, 2, lambda: self.r.choice(rest) + self.any(
            '', '', f'[{self.term("int")}]', '.f0'))
        return f"DELETE {', '.join(what)} FROM {t.name}{self.any('', ' USING TIMESTAMP 7')}" \
            f'{self.where(t, self.one_in(2))}{self.condition(t)}'

    def selector(self, t, depth=2):
        name = self.r.choice(sorted(t.columns))
        if depth and self.one_in(3):
            deeper = lambda: self.selector(t, depth - 1)
            return self.any(
                lambda: f"{self.r.choice(FUNCTIONS)}({', '.join(self.some(0, 2, deeper))})",
                lambda: f'CAST({deeper()} AS {self.r.choice(SIMPLE)})', lambda: 'count(*)',
                lambda: f"{deeper()} {self.any('+', '-', '*', '/', '%')} {deeper()}",
                lambda: f'{name}[{self.literal("int")}]', lambda: f'{name}.f0', lambda: f'-{deeper()}',
                lambda: f'{name}[{self.number(32)}..{self.any("", "1")}]',
                lambda: f'({self.type(1)}) {deeper()}', lambda: f'[{deeper()}, {deeper()}]',
                lambda: f'token({", ".join(t.keys)})', lambda: '?', lambda: f'({deeper()}, {deeper()})')()
        return name

    def select(self):
        t = self.r.choice(self.tables)
        what = self.any('*', '*', 'JSON *', 'count(*)', 'DISTINCT ' + ', '.join(t.keys),
                        *(', '.join(self.some(1, 3, lambda: self.selector(t))) for _ in range(4)))
        tail = self.where(t)
        keys = [*t.keys, *t.clustering]
        if self.one_in(6):
            tail += ' GROUP BY ' + ', '.join(keys[:self.r.randint(1, len(keys))])
        if self.one_in(5):
            tail += ' ORDER BY ' + ', '.join(f"{c} {self.any('', 'DESC')}"
                                             for c in (list(t.clustering) or ['v0'])[:self.any(1, 2)])
        if self.one_in(8):
            tail += f' PER PARTITION LIMIT {self.any("1", "2", "?", "0", "-1")}'
        if self.one_in(4):
            tail += f' LIMIT {self.any("1", "3", "?", "0", "2147483647", "2147483648")}'
        return f"SELECT {what} FROM {t.name}{tail}{' ALLOW FILTERING' if self.one_in(2) else ''}"

    def batch(self):
        inner = '; '.join(self.some(1, 4, lambda: self.any(self.insert, self.update, self.delete)()))
        return f"BEGIN {self.any('', 'UNLOGGED ', 'COUNTER ')}BATCH{self.using()} {inner} APPLY BATCH"

    # ---- all ----
    def mutated(self):
        """A statement of before with some of its tokens removed, doubled, swapped or foreign."""
        tokens = TOKEN.findall(self.r.choice(self.past))
        other = TOKEN.findall(self.r.choice(self.past))
        for _ in range(self.r.randint(1, 3)):
            at, what = self.r.randrange(len(tokens) + 1), self.r.randrange(6)
            if what == 0:
                del tokens[at:at + self.r.randint(1, 3)]
            elif what == 1:
                tokens[at:at] = tokens[at:at + 3]
            elif what == 2 and tokens:
                b = self.r.randrange(len(tokens))
                tokens[at:at + 1], tokens[b:b + 1] = tokens[b:b + 1], tokens[at:at + 1]
            elif what == 3 and other:
                tokens[at:at] = other[self.r.randrange(len(other)):][:self.r.randint(1, 5)]
            elif what == 4:
                tokens[at:at + 1] = [self.any('?', 'null', '(', ')', '[', '}', "'", '"', '0x', '$$', '--',
                                              '-', '9' * 400, 'token', ',', '*', '1.', '\0', '::')]
            elif at < len(tokens) and tokens[at].strip():
                word = tokens[at]
                i = self.r.randrange(len(word))
                tokens[at] = word[:i] + chr(self.r.randrange(1, 0x250)) + word[i + 1:]
        return ''.join(tokens)

    def text(self):
        self.markers.clear()
        self.by_index = False
        if len(self.tables) < 4:
            made = self.create_type() if self.one_in(3) else self.create_table()
        elif self.one_in(3):
            made = self.five.statement()
        elif self.r.randrange(4):  # three of four are right
            made = self.sound.statement()
        else:
            made = self.r.choices((self.insert, self.update, self.delete, self.select, self.batch,
                                   self.mutated, self.alter, self.create_table, self.create_type,
                                   self.drop, self.odd),
                                  (30, 20, 12, 40, 8, 40, 5, 4, 1, 4, 3))[0]()
        self.past.append(made)
        del self.past[:-200]
        return made

    def refused(self, text, why):
        """Forgets what turned out not to be there."""
        for t in self.tables + self.five.tables if text.startswith('CREATE INDEX ') else ():
            t.indexes.pop(text.split()[2], None)
        if text.startswith('CREATE TABLE') or 'exist' in why and 'INDEX' not in text:
            names = {t.name for t in self.tables if text.startswith(f'CREATE TABLE {t.name} ') or
                     re.search(rf'\b{t.name}\b', why)}
            self.tables = [t for t in self.tables if t.name not in names]
            self.five.tables = [t for t in self.five.tables if not re.search(rf'\b{t.name}\b', why)]

    # ---- values of markers ----
    def wire_value(self):
        """Bytes for any marker: by chance those of its type."""
        r = self.r
        made = self.any(
            lambda: struct.pack('>i', r.randrange(-2, 4)), lambda: struct.pack('>q', r.randrange(-2, 4)),
            lambda: b'', lambda: b'a', lambda: r.randbytes(r.randrange(20)), lambda: bytes(16),
            lambda: struct.pack('>ii', 1, 4) + bytes(4), lambda: struct.pack('>i', r.randrange(-3, 2**31 - 1)),
            lambda: struct.pack('>iii', 1, 1, 7) + b'abcdefg', lambda: None, lambda: -2)()
        return made

    def vector_item(self, kind, most):
        v = self.typed_value(kind, most)
        v = v if isinstance(v, bytes) else b''
        if has_fixed_size(kind):
            return v
        return (bytes([len(v)]) if len(v) < 128 else struct.pack('>H', 0x8000 | len(v))) + v

    def typed_value(self, name, most=2):
        """Bytes that are a value of the type, mostly."""
        if self.one_in(12) and not (self.tidy and re.search('varint|decimal|boolean|float|double', name)):
            return self.wire_value()
        head, args = nested(name)
        sized = lambda v: struct.pack('>i', len(v)) + v
        most = 1 if self.tidy and head in ('tuple', 'udt', 'set', 'map') else most
        item = lambda kind: sized(v) if isinstance(v := self.typed_value(kind, most), bytes) else struct.pack('>i', -1)
        if self.tidy and head in ('float', 'double'):
            return struct.pack(f'>{head[0]}', self.any(0.0, 1.0, -2.5))
        if head in SIZES:
            made = bytes(SIZES[head] - 1) + bytes([self.r.randrange(2 if head == 'boolean' else 3)])
            if head == 'date':  # near 1970
                made = b'\x80' + made[1:]
            return made[:6] + b'\x10' + made[7:] if head == 'timeuuid' else made
        if head in ('list', 'set', 'map'):
            n = self.r.randint(0, most)
            return struct.pack('>i', n) + b''.join(item(a) for _ in range(n) for a in args)
        if head == 'vector':
            return b''.join(self.vector_item(args[0], most) for _ in range(int(args[1])))
        if head in ('tuple', 'udt'):
            return b''.join(item(a) for a in args)
        return {'decimal': b'\0\0\0\2' + self.any(b'\1', b'\xff'), 'varint': self.any(b'\1', b'\xff', b'\7'),
                'inet': self.any(b'\x7f\0\0\1', bytes(15) + b'\1'), 'duration': b'\2\4\6',
                'custom': b'\2\4\6',
                }.get(head, self.any(b'', b'a', b'b', 'ö'.encode() if head not in ('ascii',) else b'z'))
