"""Random CQL that is right: statements about rows whose values come from few, so that they meet.
cql_random.py mixes them with what is wrong. `s` is its source: chance, types, markers."""
from typing import Callable

NUMBERS = ('tinyint', 'smallint', 'int', 'bigint', 'varint', 'float', 'double', 'decimal')
VALUES = {
    'ascii': ("'a'", "'b'", "'zz'"), 'text': ("'a'", "'ö'", "'2020-01-01'"), 'varchar': ("'a'", "'b'"),
    'bigint': ('0', '1', '-1', '9223372036854775807', '-9223372036854775808'),
    'int': ('0', '1', '2', '-1', '2147483647'), 'smallint': ('0', '1', '-32768', '32767'),
    'tinyint': ('0', '1', '2', '127', '-128'), 'varint': ('0', '1', '-5', '123456789012345678901234567890'),
    'counter': ('1', '2', '-7'), 'blob': ('0x00', '0xff', '0x0102'), 'boolean': ('true', 'false'),
    'date': ("'2020-01-01'", "'2020-02-29'", "'1969-12-31'"), 'decimal': ('1.0', '-2.5', '1E3', '0', '1E-30'),
    'double': ('0.5', '-1', '1e100', 'NaN', '0.1'), 'float': ('0.5', '-1', '3', 'Infinity', '0.1'),
    'duration': ('1h', '2mo3d', '-1y2d', 'PT5M'), 'inet': ("'127.0.0.1'", "'::1'", "'10.0.0.1'"),
    'time': ("'10:00:00'", "'23:59:59.999999999'"), 'timestamp': (
        "'2020-01-01 00:00:00+0000'", "'2011-02-03T04:05:06.789Z'", '-1'),
    'timeuuid': ('00000001-0000-1000-8000-000000000000', '00000002-0000-1000-8000-000000000001'),
    'uuid': ('00000000-0000-4000-8000-000000000001', '00000000-0000-4000-8000-000000000002'),
}
WITHOUT_ORDER = ('duration', 'list', 'set', 'map', 'counter')


class Sound:
    """Makes statements about tables of a source."""

    def __init__(self, source, nested: Callable):
        self.s, self.nested = source, nested

    # ---- values ----
    def value(self, kind, depth=3):
        """A literal of the type, sometimes made of others."""
        s = self.s
        head, args = self.nested(kind)
        one = lambda k: self.value(k, depth - 1)
        if head == 'frozen':
            return self.value(args[0], depth)
        if head in ('list', 'set'):
            inner = ', '.join(s.some(0 if depth < 3 else 1, 3, lambda: one(args[0])))
            return f'[{inner}]' if head == 'list' else f'{{{inner}}}'
        if head == 'vector':
            return f"[{', '.join(one(args[0]) for _ in range(int(args[1])))}]"
        if head == 'map':
            return s.map_literal(args, s.r.randint(1, 2), one)
        if head == 'tuple':
            return f"({', '.join(one(a) for a in args)})"
        if kind in s.types:
            return '{' + ', '.join(f'{f}: {one(k)}' for f, k in s.types[kind].items()) + '}'
        if depth == 3 and s.one_in(12):
            return self.made(head)
        return s.any(*VALUES[head])

    def made(self, kind):
        a, b = self.s.any(*VALUES[kind]), self.s.any(*VALUES[kind])
        if kind in NUMBERS and 'NaN' not in a + b:
            return f"{a} {self.s.any('+', '*')} {b}" if kind in ('int', 'bigint', 'double') else a
        return {'text': f'{a} + {b}', 'timestamp': f"{VALUES[kind][0]} {self.s.any('+', '-')} {self.s.any('1d', '2h', '1mo')}",
                'date': f'{a} + 1mo', 'blob': f"textAsBlob({VALUES['text'][0]})"}.get(kind, a)

    def bound(self, kind):
        """A value or a marker."""
        return self.s.marker(kind) if self.s.one_in(5) and (kind in VALUES or kind.startswith('vector')) else self.value(kind)

    # ---- WHERE ----
    def row(self, t, several=False):
        """The whole primary key."""
        return ' WHERE ' + ' AND '.join(self.equal(n, k, several) for n, k in {**t.keys, **t.clustering}.items())

    def among(self, name, kind):
        return f'{name} IN ({self.value(kind)}, {self.value(kind)})'

    def equal(self, name, kind, several):
        if several and self.s.one_in(6):
            return self.among(name, kind)
        return f'{name} IN ({self.bound(kind)})' if self.s.one_in(30) else f'{name} = {self.bound(kind)}'

    def keys(self, t, several=True):
        return [self.equal(n, k, several) for n, k in t.keys.items()]

    def prefix(self, t, slices=True):
        """Some clustering columns from the first on, the last maybe by a range."""
        parts, names = [], list(t.clustering.items())
        names = names[:self.s.r.randint(0, len(names))]
        for i, (name, kind) in enumerate(names):
            if i == len(names) - 1 and slices and self.s.one_in(2):
                parts.append(f"{name} {self.s.any('>', '>=', '<', '<=')} {self.bound(kind)}")
            elif slices and self.s.one_in(8):
                parts.append(self.among(name, kind))
            else:
                parts.append(f'{name} = {self.bound(kind)}')
        return parts

    def filter(self, t):
        """A relation that only filtering can answer."""
        name, kind = self.s.r.choice(sorted({**t.regular, **t.static, **t.clustering}.items()) or list(t.keys.items()))
        head, args = self.nested(kind)
        if head in ('list', 'set', 'map'):
            if head == 'map' and self.s.one_in(2):
                return f'{name} CONTAINS KEY {self.value(args[0])}'
            return f'{name} CONTAINS {self.value(args[-1])}'
        op = '=' if head in WITHOUT_ORDER or 'duration' in kind else self.s.any('=', '=', '>', '<=')
        return f'{name} {op} {self.value(kind)}'

    # ---- writes ----
    def using(self, ttl=True):
        return self.s.any('', '', '', '', ' USING TTL 100000' if ttl else '')

    def insert(self, t):
        rest = {n: k for n, k in {**t.static, **t.regular}.items() if self.s.r.randrange(4)}
        named = {**t.keys, **t.clustering, **rest}
        values = ', '.join('null' if n in rest and self.s.one_in(12) else self.bound(k) for n, k in named.items())
        return f"INSERT INTO {t.name} ({', '.join(named)}) VALUES ({values})" + \
            f"{self.s.any('', '', '', ' IF NOT EXISTS')}{self.using()}"

    def assignment(self, name, kind, conditional):
        s, (head, args) = self.s, self.nested(kind)
        if kind == 'counter':
            return f"{name} = {name} {s.any('+', '-')} {self.value('counter', 1)}"
        if conditional and kind in (*NUMBERS, 'text', 'ascii') and s.one_in(2):
            return f'{name} = {name} + {self.value(kind, 1)}'
        if kind in s.types and s.one_in(2):
            field, of = s.r.choice(sorted(s.types[kind].items()))
            return f'{name}.{field} = {self.value(of)}'
        if s.one_in(2) or head not in ('list', 'set', 'map'):
            return f'{name} = {self.bound(kind)}'
        if head == 'map':
            return s.any(f'{name} = {name} + {self.value(kind)}', f'{name}[{self.value(args[0])}] = {self.value(args[1])}',
                         f'{name} = {name} - {self.value(f"set<{args[0]}>")}')
        more = (f'{name} = {self.value(kind)} + {name}', f'{name}[0] = {self.value(args[0])}') if head == 'list' else ()
        return s.any(f'{name} = {name} + {self.value(kind)}', f'{name} = {name} - {self.value(kind)}', *more)

    def conditions(self, t):
        """Of one row; counters have none."""
        rest = sorted({**t.regular, **t.static}.items())
        if self.s.r.randrange(5) or not rest or t.counter:
            return ''
        name, kind = self.s.r.choice(rest)
        head, args = self.nested(kind)
        if head in ('list', 'set', 'map') and self.s.one_in(2):
            return f' IF {name} CONTAINS {self.value(args[-1])}'
        op = self.s.any('=', '!=') if 'duration' in kind else self.s.any('=', '!=', '>', '<=')
        return self.s.any(' IF EXISTS', f' IF {name} {op} {self.value(kind)}', f' IF {name} IN ({self.value(kind)}, null)')

    def update(self, t):
        rest = sorted(t.regular.items())
        if not rest:
            return self.insert(t) if not t.counter else self.delete(t)
        conditions = self.conditions(t)
        sets = [self.assignment(*c, conditions) for c in self.s.r.sample(rest, self.s.r.randint(1, min(3, len(rest))))]
        return f"UPDATE {t.name}{self.using(not t.counter)} SET {', '.join(sets)}{self.row(t, not conditions)}{conditions}"

    def delete(self, t):
        rest = sorted(t.regular)
        if rest and self.s.one_in(3):
            return f'DELETE {self.s.r.choice(rest)} FROM {t.name}{self.row(t)}{self.conditions(t)}'
        if self.s.one_in(2):
            return f'DELETE FROM {t.name}{self.row(t)}{self.conditions(t)}'
        return f"DELETE FROM {t.name} WHERE {' AND '.join(self.keys(t) + self.prefix(t))}"

    def batch(self, t):
        """On one table, or on two."""
        others = [o for o in self.s.tables if o.counter == t.counter]
        made = self.s.some(1, 5, lambda: self.s.any(self.insert if not t.counter else self.update, self.update, self.delete)(
            self.s.r.choice([t, t, *others])))
        made = [m.split(' IF ')[0] for m in made]
        return f"BEGIN {'COUNTER ' if t.counter else self.s.any('', 'UNLOGGED ')}BATCH {'; '.join(made)} APPLY BATCH"

    # ---- SELECT ----
    def selector(self, t):
        s = self.s
        name, kind = s.r.choice(sorted(t.columns.items()))
        head, args = self.nested(kind)
        if s.r.randrange(3):
            return name
        if kind in NUMBERS:
            return s.any(f"{name} {s.any('+', '-', '*')} {s.any('1', '2.5', '-7', name)}", f'({name} + 1) * 2',
                         f'cast({name} as text)',
                         f"cast({name} as {s.any(*(n for n in NUMBERS if n != kind))})", f'toJson({name})', f'({kind}){name}')
        if head == 'map':
            return s.any(f'{name}[{self.value(args[0])}]', f'{name}[{self.value(args[0])}..]', f'toJson({name})')
        if head == 'set':
            return s.any(f'{name}[{self.value(args[0])}]', f'[{name}]', f'toJson({name})')
        return {'timestamp': f"{s.any('toDate', 'toUnixTimestamp')}({name})", 'date': f'{name} + 1mo', 'text': f"{name} + 'x'",
                'timeuuid': f'toTimestamp({name})', 'blob': f'blobAsText({name})'}.get(kind, f'toJson({name})')

    def aggregate(self, t):
        name, kind = self.s.r.choice(sorted(t.columns.items()))
        call = f"{self.s.any('min', 'max', 'count', *(('sum', 'avg') * 2 if kind in NUMBERS else ()))}({name})"
        return f'({call}, {self.s.r.choice(sorted(t.keys))})' if self.s.one_in(10) else call

    def grouped(self, t):
        names = [*t.keys, *t.clustering]
        names = names[:self.s.r.randint(len(t.keys), len(names))]
        return f"SELECT {', '.join(names + [self.aggregate(t)])} FROM {t.name} GROUP BY {', '.join(names)}"

    def select(self, t):
        s, what = self.s, self.s.r.randrange(10)
        columns = s.any('*', '*', 'JSON *', ', '.join(s.some(1, 4, lambda: self.selector(t))))
        if self.indexed(t) and s.one_in(2):
            return self.select_by_index(t, s.any(columns, columns, columns, self.aggregate(t)))
        if what == 0:
            return self.grouped(t)
        if what == 1:
            columns = ', '.join(s.some(1, 3, lambda: self.aggregate(t)))
        if what == 2:
            return f"SELECT DISTINCT {', '.join([*t.keys, *t.static])} FROM {t.name}"
        if what == 3:
            return f"SELECT {columns} FROM {t.name} WHERE {self.filter(t)}{s.any('', f' LIMIT {s.any(1, 3)}')} ALLOW FILTERING"
        if what == 4:
            names = ', '.join(t.keys)
            return f"SELECT {columns} FROM {t.name} WHERE token({names}) {s.any('>', '<=')} {s.any('0', '-4069959284402364209')}"
        if what == 5:
            return f"SELECT {columns} FROM {t.name}{s.any('', ' PER PARTITION LIMIT 1', ' LIMIT 4')}"
        where = ' AND '.join(self.keys(t, several=False) + self.prefix(t))
        order = f" ORDER BY {next(iter(t.clustering))} {s.any('ASC', 'DESC')}" if t.clustering and len(t.clustering) == 1 else ''
        return f"SELECT {columns} FROM {t.name} WHERE {where}{s.any('', order)}{s.any('', ' LIMIT 2')}"

    # ---- indexes ----
    def index(self, t):
        """One more, or one fewer."""
        if t.indexes and self.s.one_in(5):
            name = self.s.r.choice(sorted(t.indexes))
            del t.indexes[name]
            return f'DROP INDEX {name}'
        column, kind = self.s.r.choice(sorted(t.columns.items()))
        head, args = self.nested(kind)
        part = self.s.any('KEYS', 'VALUES', 'ENTRIES') if head == 'map' else \
            'FULL' if head == 'frozen' and args[0] not in self.s.types else ''
        name = self.s.fresh('i')
        t.indexes[name] = column, part
        return f"CREATE INDEX {name} ON {t.name} ({f'{part}({column})' if part else column})"

    def indexed(self, t):
        return sorted((column, part) for column, part in t.indexes.values() if column in t.columns)

    def index_relation(self, t, column, part):
        head, args = self.nested(t.columns[column])
        if head not in ('list', 'set', 'map'):
            return f'{column} = {self.bound(t.columns[column])}'
        if part == 'ENTRIES':
            return f'{column}[{self.value(args[0])}] = {self.value(args[-1])}'
        return f'{column} CONTAINS KEY {self.value(args[0])}' if part == 'KEYS' else f'{column} CONTAINS {self.value(args[-1])}'

    def select_by_index(self, t, columns):
        """Alone, with another, with a filter, or within a partition or a range of them."""
        s = self.s
        s.by_index = True
        first, second = s.r.choice(self.indexed(t)), s.r.choice(self.indexed(t))
        where = [self.index_relation(t, *first)]
        more, filtering = s.any((list, ''), (list, ''), (lambda: [self.filter(t)], ' ALLOW FILTERING'),
                                (lambda: [self.index_relation(t, *second)], ' ALLOW FILTERING'),
                                (lambda: self.keys(t, several=False) + self.prefix(t), s.any('', ' ALLOW FILTERING')),
                                (lambda: [f"token({', '.join(t.keys)}) {s.any('>', '<=')} 0"], ''))
        limit = s.any('', '', '', ' LIMIT 2', ' PER PARTITION LIMIT 1')
        return f"SELECT {columns} FROM {t.name} WHERE {' AND '.join(where + more())}{limit}{filtering}"

    def statement(self):
        """Any of them, about any table."""
        t = self.s.r.choice(self.s.tables)
        writes = (self.update, self.update, self.update) if t.counter else (self.insert, self.insert, self.update)
        return self.s.r.choices((*writes, self.delete, self.select, self.batch, self.index), (14, 14, 14, 6, 40, 5, 1))[0](t)
