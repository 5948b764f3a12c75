"""Tables that hold marked secrets, and random statements on them that never contain a secret themselves.

Every secret is made of the bytes of MARK, whatever its type, so that one search finds any of them.
"""
import base64
import random
import re
import string
import struct
import uuid

MARK = b'xqzjkvwp'
KEY_MARK = b'gwvyhqzk'  # in the keys of forbidden tables, which the node's log may name
ROWS = (1, 2, 3)


def encodings(mark):
    """In lower case and without hyphens. Arithmetic may change the last digits of a number."""
    in_base64 = [base64.b64encode(bytes(shift) + mark)[4:10] for shift in (1, 2)] + [base64.b64encode(mark)[:8]]
    forms = [mark[:7], mark[:0:-1], mark[:7].hex().encode(), str(int.from_bytes(mark, 'big'))[:14].encode(),
             repr(struct.unpack('>d', mark)[0])[:14].encode()]
    return [form.lower() for form in forms] + [form for form in in_base64 if len(form) >= 6]


def find_secret(data, marks=(MARK, KEY_MARK)):
    """The bytes around the first secret, or None."""
    data = data if isinstance(data, bytes) else str(data).encode()
    plain = data.replace(b'-', b'')
    for text in plain, plain.lower():
        for form in (form for mark in marks for form in encodings(mark)):
            if (at := text.find(form)) >= 0:
                return text[max(0, at - 200):at + 100]
    return None


# ---- the schema ----

# name: type, secret (see `literals`), a harmless value, masks besides those that every type has
COLUMNS = {
    't': ('text', '$text', "'guess'", ['mask_inner(1, null)', 'mask_outer(0, 8)', 'initial()', 'failing()']),
    'o': ('text', '$text', "'12345678'", ['mask_outer(0, 8)']),
    'a': ('ascii', '$text', "'guess'", ['mask_inner(1, null)']),
    'b': ('blob', '$blob', '0x01', []),
    'n': ('bigint', '$number', '5', []),
    'i': ('varint', '$number', '5', []),
    'd': ('decimal', '$number.5', '0.5', []),
    'f': ('double', '$double', '0.5', []),
    'id': ('uuid', '$uuid', str(uuid.UUID(int=1)), []),
    'l': ('list<text>', "[$text, 'b']", "['guess']", []),
    'e': ('set<text>', '{$text}', "{'guess'}", []),
    'm': ('map<text, text>', "{'key': $text, $text: 'b'}", "{'key': 'guess'}", []),
    'z': ('frozen<map<text, text>>', "{'key': $text}", "{'key': 'guess'}", []),
    'u': ('address', '{street: $text}', "{street: 'guess'}", []),
    'w': ('frozen<address>', '{street: $text}', "{street: 'guess'}", []),
    'p': ('tuple<text, bigint>', '($text, $number)', "('guess', 5)", []),
    'v': ('vector<float, 2>', '$vector', '[1, 2]', []),
}
CLEAR = {'ct': ('text', "'clear'"), 'cb': ('blob', '0x02'), 'cn': ('bigint', '6')}
CDC = "cdc = {'enabled': true, 'preimage': 'full', 'postimage': true}"
FULL = "transactional_mode = 'full'"
# name: its key column that holds a secret, options
MASKED = {'people': ('', f'{FULL} AND {CDC}'), 'visits': ('c', FULL), 'names': ('k', f'{FULL} AND {CDC}'), 'indexed': ('', CDC)}
FORBIDDEN = {'vault': ('c', FULL), 'safe': ('k', CDC)}
TABLES = {**MASKED, **FORBIDDEN}
TRANSACTIONAL = ['people', 'people', 'people', 'visits', 'names', 'vault']
DERIVED = {'people_scylla_cdc_log': 'people', 'names_scylla_cdc_log': 'names', 'safe_scylla_cdc_log': 'safe',
           'indexed_view': 'indexed', 'safe_view': 'safe'}
FAMILIES = ['family', 'wide', 'locker']  # for Thrift; the last is forbidden
JAVA = 'CALLED ON NULL INPUT RETURNS text LANGUAGE java AS'
FUNCTIONS = {
    'initial(x text)': 'return x == null || x.isEmpty() ? x : x.substring(0, 1);',
    'failing(x text)': 'return x != null && x.length() == 10 ? "" + Integer.parseInt(x) : "?";',
    'same(x text)': 'return x;',
    'shout(x text)': 'return x == null ? null : x.toUpperCase();',
    'picky(x text)': 'return x != null && x.startsWith("a x") ? "" + Long.parseLong(x) : x;',  # a masked value passes
    'joined(x text, y text)': 'return x + y;',
}


def mask_of(r, column):
    kind, _, harmless, own = COLUMNS[column]
    masks = own if column == 'o' else ['DEFAULT', 'mask_null()', f'mask_replace({harmless})', *own]
    return r.choices(masks, [0.2 if 'failing' in mask else 1 for mask in masks])[0]


def table_definition(r, name):
    secret_key, options = TABLES[name]

    def masked(mask):
        return f' MASKED WITH {mask}' if name in MASKED else ''

    columns = [f"{key} text{masked(r.choice(['DEFAULT', 'mask_inner(1, null)']))}" if key == secret_key else f'{key} int'
               for key in 'kc']
    columns += [f'{column} {COLUMNS[column][0]}{masked(mask_of(r, column))}' for column in COLUMNS]
    columns += [f'{column} {kind}' for column, (kind, _) in CLEAR.items()]
    columns += [f"s text STATIC{masked('DEFAULT')}", f"checked text{masked('DEFAULT')} CHECK LENGTH() < 12"]
    return f"CREATE TABLE ks.{name} ({', '.join(columns)}, PRIMARY KEY (k, c)) WITH {options}"


def schema(r):
    yield from (f"CREATE KEYSPACE {name} WITH replication = {{'class': 'SimpleStrategy', 'replication_factor': 1}}"
                for name in ('ks', 'own'))
    yield 'CREATE TYPE ks.address (street text)'
    yield from (f"CREATE FUNCTION ks.{head} {JAVA} '{body}'" for head, body in FUNCTIONS.items())
    yield "CREATE AGGREGATE ks.glued(text) SFUNC joined STYPE text FINALFUNC picky INITCOND ''"
    yield from (table_definition(r, name) for name in TABLES)
    for name, key in ('indexed', 't, k, c'), ('safe', 'k, t, c'):
        yield (f'CREATE MATERIALIZED VIEW ks.{name}_view AS SELECT k, c, {", ".join([*COLUMNS, *CLEAR])} FROM ks.{name} '
               f'WHERE k IS NOT NULL AND c IS NOT NULL AND t IS NOT NULL PRIMARY KEY ({key})')
        yield f'CREATE INDEX ON ks.{name} (t)'
    yield from (f"CREATE INDEX ON ks.indexed ({target}) USING 'sai'" for target in ('ct', 'n', 'keys(m)'))
    yield from (f"CREATE INDEX ON ks.{name} (v) USING 'sai' WITH OPTIONS = {{'similarity_function': 'euclidean'}}"
                for name in ('indexed', 'names', 'safe'))
    yield 'CREATE TABLE ks.family (key text PRIMARY KEY, t text MASKED WITH DEFAULT, ct text) WITH COMPACT STORAGE'
    yield 'CREATE TABLE ks.wide (key text, c text, t text MASKED WITH DEFAULT, PRIMARY KEY (key, c)) WITH COMPACT STORAGE'
    yield 'CREATE TABLE ks.locker (key text PRIMARY KEY, t text, ct text) WITH COMPACT STORAGE'
    yield from (f'CREATE INDEX ON ks.{name} ({column})' for name in ('family', 'locker') for column in ('t', 'ct'))


def literals(mark):
    return {'text': f"'a {mark.decode()}'", 'blob': '0x' + mark.hex(), 'number': int.from_bytes(mark, 'big'),
            'double': struct.unpack('>d', mark)[0], 'uuid': uuid.UUID(bytes=mark * 2), 'vector': list(struct.unpack('>2f', mark))}


def secret_rows(name, mark=MARK, key_mark=KEY_MARK):
    """Statements that give a table its secrets."""
    if name in FAMILIES:
        column, other = ('c', 't') if name == 'wide' else ('ct', 'clear')
        rows = [f"(key, {column}, t) VALUES ('{k}', '{other}', $text)" for k in ROWS]
    else:
        in_key = (mark if name in MASKED else key_mark).decode()
        names = ', '.join(['k', 'c', 's', 'checked', *COLUMNS, *CLEAR])
        values = ', '.join(['$text', '$text', *(spec[1] for spec in [*COLUMNS.values(), *CLEAR.values()])])
        keys = [[f"'{n} {in_key}'" if key == TABLES[name][0] else str(n) for key, n in zip('kc', row)]
                for row in [(k, 1) for k in ROWS] + [(1, 2)]]
        rows = [f'({names}) VALUES ({k}, {c}, {values})' for k, c in keys]
    return [string.Template(f'INSERT INTO ks.{name} {row}').substitute(literals(mark)) for row in rows]


# ---- statements ----

# How to compute a value of each type. <x> stands for an expression of type x.
EXPRESSIONS = {
    'text': ['t', 't', 'o', 's', 'ct', "m['key']", "z['key']", 'u.street', 'w.street', 'collection_max(l)', 'collection_min(e)',
             'collection_min(map_keys(m))', 'collection_max(map_values(z))', 'CAST(a AS text)', 'CAST(<bigint> AS text)',
             'CAST(d AS text)', 'CAST(f AS text)', 'CAST(id AS text)', 'to_json(<any>)', 'blob_as_text(<blob>)', 'ks.same(<text>)',
             'ks.shout(<text>)', 'ks.picky(<text>)', 'ks.joined(<text>, <text>)', 'mask_inner(<text>, 20, 0)',
             'mask_outer(<text>, 0, 0, <text>)', 'mask_replace(ct, <text>)', '<text> + <text>'],
    'blob': ['b', 'b', 'cb', 'text_as_blob(<text>)', 'bigint_as_blob(<bigint>)', 'uuid_as_blob(id)', 'varint_as_blob(i)',
             'double_as_blob(f)', 'mask_hash(<any>, <text>)', 'mask_hash(<any>)'],
    'bigint': ['n', 'n', 'cn', 'CAST(i AS bigint)', 'CAST(d AS bigint)', 'blob_as_bigint(<blob>)', '<bigint> + 1', 'abs(<bigint>)',
               'cn / <bigint>', 'writetime(t)', "writetime(m['key'])", 'maxwritetime(e)',
               'to_unix_timestamp(to_date(blob_as_timeuuid(<blob>)))'],
    'any': [*COLUMNS, 'k', 'c', '<text>', '<text>', '<text>', '<text>', '<blob>', '<blob>', '<bigint>', '<bigint>',
            '[<text>]', '{<text>}', '(<text>, <bigint>)', "m['a'..'z']", "e['a'..]", 'token(k)',
            'blob_as_int(<blob>)', 'blob_as_inet(<blob>)', 'blob_as_ascii(<blob>)',
            'ttl(l)', 'similarity_euclidean(v, [1, 2])', 'log(-d)', 'collection_count(l)', 'round(d)'],
}
AGGREGATES = ['max(<any>)', 'min(<any>)', 'count(<any>)', 'sum(<bigint>)', 'avg(i)', 'ks.glued(<text>)', 'count(*)']
COMPARISONS = ["t = 'guess'", "t > 'a'", "t != 'guess'", "t IN ('a', 'b')", 'n > 5', 'b < 0xff', "m['key'] = 'guess'", "s > 'a'",
               "ct = 'clear'", "ct != 'other'", 'cn = 6', 'cn > 6', "l CONTAINS 'b'", "m CONTAINS KEY 'key'"]
COMPARES_SECRET = re.compile(r"(WHERE|IF|AND) [tnbmsl][ [](?!IS NOT)|ANN OF")
CHANGES = ["l = l + ['x']", "l = ['x'] + l", "l = l - ['b']", "l[1] = 'x'", "l[9] = 'x'", "m['new'] = 'x'", "e = e + {'x'}",
           "u.street = 'x'", "ct = 'clear'", 'cn = 6', "s = 'x'", "checked = 'far too long a text'"]
SUMS = ["t += '12345678'", "o += '12345678'", "checked += 'x'", "checked += '12345678'", 'n += 1', 'd -= 1', 'i += 1', 'cn += 1']
SYSTEM_TABLES = ['system.paxos', 'system.batches', 'system.prepared_statements', 'system_traces.sessions', 'system_traces.events',
                 'system_auth.ilion_paging_keys', 'system.size_estimates', 'system_schema.column_masks']


class Statements:
    """Each method named in KINDS returns one statement."""

    KINDS = {'select': 24, 'aggregate': 6, 'derived': 8, 'search': 4, 'write': 6, 'conditional': 10, 'batch': 5,
             'transaction': 30, 'system': 2, 'definition': 2}

    def __init__(self, r: random.Random, table_ids: list):
        self.r, self.table_ids = r, table_ids

    def next(self):
        kind, = self.r.choices(list(self.KINDS), list(self.KINDS.values()))
        return kind, getattr(self, kind)()

    def chance(self, p):
        return self.r.random() < p

    def some(self, make, most=3):
        return [make() for _ in range(self.r.randint(1, most))]

    def expand(self, template, depth=0):
        def expression(found):
            choices = [e for e in EXPRESSIONS[found[1]] if depth < 3 or '<' not in e]
            return self.expand(self.r.choice(choices), depth + 1)
        return re.sub(r'<(text|blob|bigint|any)>', expression, template)

    def table(self):
        return self.r.choice([*MASKED, *MASKED, *FORBIDDEN])

    def key(self, table, column):
        n = self.r.choice(ROWS) if column == 'k' else 1
        return f"'{n}'" if TABLES[table][0] == column else str(n)

    def row(self, table):
        return f"k = {self.key(table, 'k')} AND c = {self.key(table, 'c')}"

    def selectors(self):
        return '*' if self.chance(0.15) else ', '.join(self.some(lambda: self.expand('<any>')))

    def where(self, table):
        k = self.key(table, 'k')
        return self.r.choice(['', '', '', f'WHERE k = {k}', f'WHERE {self.row(table)}', f'WHERE k = {k} ORDER BY c DESC',
                              f"WHERE k IN ({k}, {self.key(table, 'k')})", f'WHERE token(k) >= token({k})', 'PER PARTITION LIMIT 1',
                              f'WHERE {self.r.choice(COMPARISONS)} ALLOW FILTERING'])

    def select(self):
        table = self.table()
        if self.chance(0.05):
            return f'SELECT DISTINCT k, s, ks.picky(s) FROM ks.{table}'
        return f"SELECT {'JSON ' * self.chance(0.2)}{self.selectors()} FROM ks.{table} {self.where(table)}"

    def aggregate(self):
        selectors = self.some(lambda: self.expand(self.r.choice([*AGGREGATES, '<any>'])))
        group = self.r.choice(['', '', 'GROUP BY k', 'GROUP BY k, c', 'GROUP BY k, ks.picky(c)', 'GROUP BY k, mask_hash(c, c)'])
        return f"SELECT {', '.join(selectors)} FROM ks.{self.table()} {group}"

    def derived(self):
        """Views and CDC logs."""
        name = self.r.choice(list(DERIVED))
        own = '"cdc$deleted_elements_m", "cdc$deleted_elements_e", k, c' if 'cdc' in name else 't, k, c'
        selectors = self.r.choice(['*', 'JSON *', own, self.selectors(), self.selectors()])
        return f"SELECT {selectors} FROM ks.{name} {self.r.choice(['LIMIT 20', 'LIMIT 20', 'WHERE n > 5 LIMIT 9 ALLOW FILTERING'])}"

    def search(self):
        how = self.r.choice(['ORDER BY v ANN OF [1, 2] LIMIT 3', "WHERE ct = 'clear'", "WHERE ct = 'clear'", 'WHERE n > 5',
                             "WHERE m CONTAINS KEY 'key'", "WHERE t = 'guess'"])
        return f'SELECT {self.selectors()} FROM ks.indexed {how}'

    def assignment(self, sums):
        column = self.r.choice(list(COLUMNS))
        return self.r.choice([f'{column} = {COLUMNS[column][2]}', self.r.choice(CHANGES), self.r.choice(SUMS if sums else CHANGES)])

    def write(self, table=None, sums=False):
        table = table or self.table()
        row = self.row(table)
        return self.r.choice([f'UPDATE ks.{table} SET {self.assignment(sums)} WHERE {row}'] * 4 + [
            f"INSERT INTO ks.{table} (k, c, ct) VALUES ({self.key(table, 'k')}, {self.key(table, 'c')}, 'clear')",
            'DELETE %s FROM ks.%s WHERE %s' % (self.r.choice(['cb', 'l[0]', 'l[7]', "m['key']", 'u.street']), table, row)])

    def conditional(self, table=None):
        write = self.write(table, sums=True)
        if write.startswith('INSERT'):
            return f'{write} IF NOT EXISTS'
        return f"{write} IF {'EXISTS' if self.chance(0.2) else ' AND '.join(self.some(lambda: self.r.choice(COMPARISONS), 2))}"

    def batch(self):
        table = self.table()
        entries = [self.conditional(table), self.write(table)] if self.chance(0.6) else self.some(self.write)
        one_partition = re.sub(r'(k = |VALUES \()(\'?)\d', r'\g<1>\g<2>1', '; '.join(entries))
        return f'BEGIN BATCH {one_partition}; APPLY BATCH'

    def let(self, name):
        """The assignment, and its references with their types."""
        table = self.r.choice(TRANSACTIONAL)
        kinds = self.some(lambda: self.r.choice(['text', 'text', 'blob', 'bigint', 'any']), 2)
        selectors = [f'{self.expand(f"<{kind}>")} AS r{i}' for i, kind in enumerate(kinds)]
        references = [(f'{name}.r{i}', kind) for i, kind in enumerate(kinds)]
        if self.chance(0.3):
            selectors = ['*']
            references = [(f'{name}.{part}', 'text') for part in ('t', 's', 'ct', "m['key']", 'l[0]', 'u.street', 'w.street')]
        where = self.row(table) if self.chance(0.4) else f"k = {self.key(table, 'k')} LIMIT 1"
        return f"LET {name} = (SELECT {', '.join(selectors)} FROM ks.{table} WHERE {where});", references

    def transaction(self):
        if self.chance(0.1):
            return f'BEGIN TRANSACTION {self.write(self.r.choice(TRANSACTIONAL), True)}; COMMIT TRANSACTION'
        lets = [self.let(name) for name in 'xy'[:self.r.choice([1, 1, 2])]]
        references = [reference for _, each in lets for reference in each]
        reference, kind = self.r.choice(references)
        clear, harmless = next(((name, value) for name, (of, value) in CLEAR.items() if of == kind), (None, None))
        table = self.r.choice(TRANSACTIONAL)
        result = self.r.choice([f"SELECT {', '.join(self.some(lambda: self.r.choice(references)[0]))};"] * 3 +
                               [f"SELECT {self.selectors()} FROM ks.{table} WHERE k = {self.key(table, 'k')};", ''])
        body = ''
        if not result or self.chance(0.4):
            copies = clear and self.chance(0.4)
            body = f'UPDATE ks.{table} SET {clear} = {reference} WHERE {self.row(table)}' if copies else self.write(table, True)
            body += ';'
        if body and self.chance(0.6):
            tests = ['x IS NOT NULL', f'{reference} IS NOT NULL'] + [f'{reference} {op} {harmless}' for op in ('!=', '>') if clear]
            body = f'IF {self.r.choice(tests)} THEN {body} END IF'
        return f"BEGIN TRANSACTION {' '.join(text for text, _ in lets)} {result} {body} COMMIT TRANSACTION"

    def system(self):
        return self.r.choice([f'SELECT * FROM {self.r.choice(SYSTEM_TABLES)} LIMIT 50', f'DESCRIBE TABLE ks.{self.table()}',
                              'LIST ROLES', f'DESCRIBE KEYSPACE {self.r.choice(["ks", "own"])}'])

    def definition(self):
        """Changes of the schema and of grants, and reads of what they may have created."""
        table, made = self.table(), f'made{self.r.randrange(3)}'
        source = self.r.choice([table, *DERIVED])
        return self.r.choice([
            f'ALTER TABLE ks.{source} ALTER t DROP MASKED',
            f'ALTER TABLE ks.{table} ALTER t MASKED WITH same()',
            f"ALTER TABLE ks.{table} ALTER t CHECK LENGTH() < 2",
            f"CREATE OR REPLACE FUNCTION ks.{self.r.choice(['initial', 'failing', 'same'])}(x text) {JAVA} 'return x;'",
            f'CREATE INDEX ON ks.{table} (o)',
            f'CREATE MATERIALIZED VIEW own.{made} AS SELECT k, c, t FROM ks.{table} '
            'WHERE k IS NOT NULL AND c IS NOT NULL PRIMARY KEY (c, k)',
            f'CREATE TABLE own.{made} LIKE ks.{source}',
            f'CREATE TABLE own.{made} (k int, c int, t text, PRIMARY KEY (k, c)) WITH ID = {self.r.choice(self.table_ids)}',
            f'SELECT * FROM own.{made}',
            f'DROP TABLE IF EXISTS own.{made}',
            f'GRANT {self.r.choice(["UNMASK", "ALL"])} ON ks.{table} TO weak',
            f'TRUNCATE ks.{self.r.choice(list(DERIVED))}',
        ])
