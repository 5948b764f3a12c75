"""Random statements in the syntax that Cassandra 5.0 added. cql_random.py mixes them with the others.

Functions, masks and table options apply to the generator's ordinary tables. SAI and ANN queries have tables of their
own, in which every written vector is new, so that no two rows are equally near to a query.
"""
import re

from cql_sound import NUMBERS

MATH = ('abs', 'exp', 'log', 'log10', 'round')
SIMILARITIES = ('cosine', 'dot_product', 'euclidean')
CONVERSIONS = {'timestamp': ('to_date', 'to_unix_timestamp', 'min_timeuuid', 'max_timeuuid'),
               'timeuuid': ('to_date', 'to_timestamp', 'to_unix_timestamp'),
               'date': ('to_timestamp', 'to_unix_timestamp'), 'bigint': ('to_date', 'to_unix_timestamp')}
TEXTS = ("'Köln'", "'KÖLN'", "'café'", "'cafe\u0301'", "'cafe'", "'Red'", "'red'")
SEARCHED = {'n': 'int', 'd': 'timestamp', 'a': 'inet', 't': 'text', 'tags': 'set<text>', 'l': 'list<int>',
            'm': 'map<text, int>', 'f': 'frozen<list<int>>'}
TARGETS = ('k0', 'c0', 's0', 'n', 'd', 'a', 't', 'tags', 'l', 'KEYS(m)', 'VALUES(m)', 'ENTRIES(m)', 'FULL(f)', 'e', 'e', 'e')
SAI_CLASSES = ('sai', 'SAI', 'StorageAttachedIndex', 'org.apache.cassandra.index.sai.StorageAttachedIndex')
UCS = {'scaling_parameters': ('T4', 'L10', 'T4, L10', 'N', '-8', 'X4'), 'target_sstable_size': ('1GiB', '100MiB', 'big'),
       'min_sstable_size': ('10MiB', '0B'), 'base_shard_count': ('1', '8', '0'), 'sstable_growth': ('0.5', '1', '2'),
       'min_threshold': ('4',)}


class Five:
    """`s` is the source: randomness, types, markers and ordinary tables."""

    def __init__(self, source, nested, new_table):
        self.s, self.nested, self.new_table = source, nested, new_table
        self.tables = []  # for searches

    def any_column(self, t):
        return self.s.r.choice(sorted(t.columns.items()))

    def thawed(self, kind):
        head, args = self.nested(kind)
        return self.thawed(args[0]) if head == 'frozen' else kind

    # ---- functions ----
    def mask(self, kind):
        """(function, arguments after the value)."""
        s = self.s
        if kind in ('text', 'varchar', 'ascii') or s.one_in(30):
            if s.r.randrange(3):
                counts = [s.any('0', '1', '2', '-1', 'null', '99') for _ in range(2)]
                return s.any('mask_inner', 'mask_outer'), counts + s.any([], [], ["'#'"], ['null'], ["'é'"], ["'ab'"])
        masks = [('mask_null', []), ('mask_default', []), ('mask_replace', [s.sound.value(kind, 2)])]
        if not re.search(r'u\d|tuple', kind):  # their last null fields may be stored or left out, which changes a hash
            masks.append(('mask_hash', s.any([], ["'MD5'"], ["'SHA-512'"], ['null'], ["'nope'"])))
        return s.any(*masks)

    def call(self, of, kind):
        """(a call with `of` as its first argument, the type of its result or None)."""
        s, kind = self.s, self.thawed(kind)
        head, args = self.nested(kind)
        if s.one_in(5):
            name, more = self.mask(kind)
            return f"{name}({', '.join([of, *more])})", 'blob' if name == 'mask_hash' else kind
        if kind in (*NUMBERS, 'counter') and s.r.randrange(5):
            return f'{s.any(*MATH)}({of})', None
        if head == 'map':
            return s.any((f'map_keys({of})', f'set<{args[0]}>'), (f'map_values({of})', f'list<{args[1]}>'),
                         (f'collection_count({of})', 'int'))
        if head in ('list', 'set'):
            name = s.any('count', 'min', 'max', *(('sum', 'avg') * 2 if args[0] in NUMBERS or s.one_in(9) else ()))
            return f'collection_{name}({of})', 'int' if name == 'count' else args[0]
        if head == 'vector' and (args[0] == 'float' or s.one_in(9)):
            other = s.any(of, s.sound.value(kind), s.sound.value(kind), 'null')
            return f"similarity_{s.any(*SIMILARITIES)}({', '.join(s.r.sample([of, other], 2))})", None
        if kind in CONVERSIONS and s.r.randrange(3):
            return f'{s.any(*CONVERSIONS[kind])}({of})', None
        if kind.isalpha() and kind != 'blob':
            return s.any((f'blob_as_{kind}({kind}_as_blob({of}))', kind), (f'cast_as_text({of})', None), (f'to_json({of})', None))
        return f'to_json({of})', None

    def times(self, name, kind):
        s = self.s
        head, args = self.nested(self.thawed(kind))
        if head in ('map', 'set'):
            a, b = s.sound.value(args[0], 2), s.sound.value(args[0], 2)
            name += s.any('', '', f'[{a}]', f'[{a}..]', f'[..{b}]', f'[{a}..{b}]')
        elif head in s.types:
            name += s.any('', '.' + s.r.choice(sorted(s.types[head])))
        return f"{s.any('writetime', 'maxwritetime', 'ttl')}({name})"

    def selector(self, t):
        name, kind = self.any_column(t)
        if self.s.one_in(3) and (cells := sorted({**t.regular, **t.static}.items())):
            return self.times(*self.s.r.choice(cells))
        made, kind = self.call(name, kind)
        return self.call(made, kind)[0] if kind and self.s.one_in(3) else made

    def select(self, t):
        s = self.s
        if s.one_in(8):
            return f"SELECT {s.any('min', 'max', 'count')}({self.selector(t)}), count_rows() FROM {t.name}"
        return f"SELECT {s.any('', '', '', 'JSON ')}{', '.join(s.some(1, 2, lambda: self.selector(t)))} FROM {t.name}"

    def update(self, t):
        """Writes the result of a function."""
        s = self.s
        if t.counter or not t.regular:
            return self.select(t)
        name, kind = s.r.choice(sorted(t.regular.items()))
        if re.search(r'u\d', kind) and s.r.randrange(10):  # Cassandra looks for the type in the keyspace system
            return self.select(t)
        typed = f'({kind}) {s.sound.bound(kind)}'
        calls = [f'mask_default({typed})', f'mask_replace({typed}, {s.sound.value(kind, 2)})']
        if kind in NUMBERS:
            calls += [f'abs({typed})', f'round({typed})', f"collection_max((list<{kind}>) {s.sound.value(f'list<{kind}>')})"]
        return f'UPDATE {t.name} SET {name} = {s.any(*calls)}{s.sound.row(t)}'

    # ---- masks and options in the schema ----
    def masked(self, kind):
        name, more = self.mask(kind)
        return 'MASKED WITH ' + ('DEFAULT' if self.s.one_in(5) else f"{name}({', '.join(more)})")

    def option(self):
        s = self.s
        given = ''.join(f", '{key}': '{s.any(*values)}'" for key, values in UCS.items() if s.one_in(4))
        return s.any(*[f"compaction = {{'class': 'UnifiedCompactionStrategy'{given}}}"] * 3,
                     f"memtable = '{s.any('default', 'default', 'nope')}'", f"allow_auto_snapshot = {s.any('true', 'false')}",
                     f"incremental_backups = {s.any('true', 'false')}")

    def alter(self, t):
        s = self.s
        name, kind = self.any_column(t)
        return f'ALTER TABLE {t.name} ' + s.any(
            f"ALTER {s.any('', 'IF EXISTS ')}{name} {self.masked(kind)}", f'ALTER {name} {self.masked(kind)}',
            f'ALTER {name} DROP MASKED', f'ALTER IF EXISTS nope {self.masked(kind)}',
            f'WITH {self.option()}', f'WITH {self.option()}')

    def schema(self, t):
        what = self.s.any('* FROM system_schema.column_masks', 'column_name, type FROM system_schema.columns',
                          'compaction, memtable, allow_auto_snapshot, incremental_backups FROM system_schema.tables',
                          'index_name, kind, options FROM system_schema.indexes')
        return f"SELECT {what} WHERE keyspace_name = '{self.s.keyspace}' AND table_name = '{t.name}'"

    # ---- SAI and ANN ----
    def create_table(self):
        regular = {**SEARCHED, 'e': f'vector<float, {self.s.any(2, 3, 8, 17)}>'}
        t = self.new_table(self.s.fresh('a'), {'k0': 'int', 'k1': 'int'}, {'c0': 'int'}, regular, {'s0': 'int'})
        self.tables.append(t)
        columns = ', '.join(f"{n} {k}{' STATIC' if n in t.static else ''}" for n, k in t.columns.items())
        return f'CREATE TABLE {t.name} ({columns}, PRIMARY KEY ((k0, k1), c0))'

    def value(self, kind):
        s = self.s
        head, args = self.nested(self.thawed(kind))
        if head == 'vector':
            return '[' + ', '.join(f'{s.r.uniform(-1, 1) / int(args[1]):.5f}' for _ in range(int(args[1]))) + ']'
        if head == 'map':
            return s.map_literal(args, 2, self.value)
        if head in ('list', 'set'):
            return ('[%s]' if head == 'list' else '{%s}') % ', '.join(s.some(1, 2, lambda: self.value(args[0])))
        return s.any(*TEXTS) if kind == 'text' else s.sound.value(kind, 1) if kind == 'inet' else str(s.r.randrange(4))

    def partition(self):
        return f'k0 = {self.s.r.randrange(3)} AND k1 = {self.s.r.randrange(2)}'

    def write(self, t):
        s = self.s
        row = f"{self.partition()} AND c0 = {self.value('int')}"
        if s.one_in(6):
            column = s.r.choice(sorted(t.regular))
            return s.any(f'DELETE {column} FROM {t.name} WHERE {row}', f'DELETE e FROM {t.name} WHERE {row}',
                         f'DELETE FROM {t.name} WHERE {s.any(row, row, self.partition())}')
        named = [(n, k) for n, k in {**t.static, **t.regular}.items() if s.r.randrange(4)] or [('n', 'int')]
        return f"UPDATE {t.name} SET {', '.join(f'{n} = {self.value(k)}' for n, k in named)} WHERE {row}"

    def index(self, t):
        s = self.s
        target = s.any(*[x for x in TARGETS if (x, '') not in t.indexes.values() or s.one_in(9)] or TARGETS)
        options = {}
        if target in ('t', 'tags', 'KEYS(m)') or s.one_in(20):
            options = {o: s.any('true', 'false') for o in ('case_sensitive', 'normalize', 'ascii') if s.one_in(2)}
        elif target == 'e' and s.r.randrange(4):
            options = {'similarity_function': s.any(*SIMILARITIES, 'COSINE')}
        if s.one_in(15):
            options = s.any({'case_sensitive': 'maybe'}, {'index_analyzer': 'x'}, {'similarity_function': 'nope'})
        name = s.fresh('i')
        using = s.any('nope', 'legacy_local_table') if s.one_in(25) else s.any(*SAI_CLASSES)
        t.indexes[name] = target, 'legacy' if using == 'legacy_local_table' else ''
        return f"CREATE INDEX {name} ON {t.name} ({target}) USING '{using}'" + (f' WITH OPTIONS = {options}' if options else '')

    def relation(self, t, target):
        s, text, number = self.s, self.value('text'), self.value('int')
        if target in ('k0', 'c0', 's0', 'n', 'd', 'a'):
            return f"{target} {s.any('=', '>', '>=', '<', '<=')} {self.value(t.columns[target])}"
        return {'t': f't = {text}', 'tags': f'tags CONTAINS {text}', 'l': f'l CONTAINS {number}',
                'KEYS(m)': f'm CONTAINS KEY {text}', 'VALUES(m)': f'm CONTAINS {number}',
                'ENTRIES(m)': f'm[{text}] = {number}', 'FULL(f)': f'f = [{number}]'}[target]

    def where(self, t, least, most):
        """Mostly of indexed columns."""
        s = self.s
        indexed = sorted({target for target, _ in t.indexes.values()} - {'e'})
        target = lambda: s.any(*(indexed if indexed and s.r.randrange(12) else TARGETS[:-3]))
        parts = s.some(least, most, lambda: self.relation(t, target()))
        if s.one_in(4):
            parts.insert(0, self.partition() + s.any('', '', f" AND c0 {s.any('=', '>', '<=')} {self.value('int')}"))
        return ' WHERE ' + ' AND '.join(parts) if parts else ''

    def search(self, t):
        s = self.s
        s.by_index = True
        return f"SELECT {s.any('*', 'k0, k1, c0', 'count(*)')} FROM {t.name}{self.where(t, 1, s.any(1, 2, 4))}" \
            f"{s.any('', '', ' LIMIT 2')}{s.any('', '', ' ALLOW FILTERING')}"

    def nearest(self, t):
        s, kind = self.s, t.columns['e']
        s.by_index = True
        query = self.value(kind)
        what = s.any('*', 'k0, k1, c0', f'c0, e, similarity_{s.any(*SIMILARITIES)}(e, {query})')
        order = f"ORDER BY e ANN OF {s.any(query, query, '?')} LIMIT {s.any(1, 3, 30)}"
        if s.one_in(12):
            order = s.any(f'ORDER BY e ANN OF {query}', f'ORDER BY e ANN OF {query} DESC LIMIT 1', 'ORDER BY e ANN OF null LIMIT 1',
                          f'ORDER BY e ANN OF {query} LIMIT 1001', f'ORDER BY t ANN OF {query} LIMIT 1',
                          'ORDER BY e ANN OF [1] LIMIT 1', f'ORDER BY e ANN OF {query}, c0 LIMIT 1',
                          f'ORDER BY e ANN OF {query} PER PARTITION LIMIT 1 LIMIT 2')
        return f'SELECT {what} FROM {t.name}{self.where(t, 0, s.any(0, 1, 2))} {order}'

    def on_search_table(self):
        s = self.s
        if len(self.tables) < 2:
            return self.create_table()
        if s.one_in(400):
            return f'DROP TABLE {self.tables.pop(0).name}'
        t = s.r.choice(self.tables)
        return s.r.choices((self.write, self.search, self.nearest, self.index, self.schema),
                           (30, 25, 20, 15 if len(t.indexes) < 7 else 1, 1))[0](t)

    def statement(self):
        if self.s.r.randrange(5) < 2:
            return self.on_search_table()
        make, = self.s.r.choices((self.select, self.update, self.alter, self.schema), (40, 6, 3, 3))
        return make(self.s.r.choice(self.s.tables))
