"""Two tables with the same rows, of which one has indexes, and generated queries that must agree on them."""
import contextlib
import random

from cassandra import ConsistencyLevel, InvalidRequest
from cassandra.query import SimpleStatement

SASI = 'org.apache.cassandra.index.sasi.SASIIndex'
KINDS = {'legacy': [None], 'sasi': [SASI], 'sai': ['sai'], 'mixed': [None, SASI, 'sai'], 'folding': [SASI, 'sai']}
SHAPES = {  # partition key, clustering columns, order
    'wide': ('ab', 'cd', ''),
    'descending': ('a', 'cd', 'WITH CLUSTERING ORDER BY (c DESC, d ASC)'),
    'narrow': ('ab', '', ''),
}
LONG = 'long' * 300  # more than an entry holds
TEXTS = ['', 'köln', 'kölner', 'zoë', LONG + 'a', LONG + 'ä']
REGULAR = {'v': 'int', 'w': 'text', 'l': 'list<text>', 'e': 'set<text>', 'm': 'map<text, text>',
           'f': 'frozen<list<int>>'}
STATIC = {'s': 'int', 'x': 'text', 'y': 'list<int>'}
TEXT_TARGETS = 'w', 'x', 'l', 'e', 'KEYS(m)', 'VALUES(m)', 'ENTRIES(m)'


class Twins:
    """The tables `indexed` and `plain`. Where the indexes ignore case, only `indexed` gets capital letters."""

    def __init__(self, session, kind, shape, seed):
        self.session, self.kind, self.r = session, kind, random.Random(seed)
        self.partition, self.clustering, order = SHAPES[shape]
        self.key = self.partition + self.clustering
        self.static = STATIC if self.clustering else {}
        self.clock, self.level = 0, ConsistencyLevel.ONE
        columns = [f'{c} int' for c in self.key] + [f'{c} {t}' for c, t in REGULAR.items()]
        columns += [f'{c} {t} static' for c, t in self.static.items()]
        key = ', '.join([f'({", ".join(self.partition)})', *self.clustering])
        for table in 'indexed', 'plain':
            session.execute(f'CREATE TABLE {table} ({", ".join(columns)}, PRIMARY KEY ({key})) {order}')
        self.targets = ['v', 'w', 'l', 'e', 'KEYS(m)', 'VALUES(m)', 'ENTRIES(m)', 'FULL(f)', *self.static]
        self.targets += [c for c in self.key if c != self.partition and self.r.random() < 0.7]

    def create_indexes(self, targets):
        for target in targets:
            using = self.r.choice(KINDS[self.kind])
            text = f"CUSTOM INDEX ON indexed ({target}) USING '{using}'" if using else f'INDEX ON indexed ({target})'
            if self.kind == 'folding' and target in TEXT_TARGETS:
                text += " WITH OPTIONS = {'case_sensitive': 'false'}"
            self.session.execute('CREATE ' + text)

    def number(self):
        return self.r.randrange(3)

    def text(self, choices=TEXTS):
        word = self.r.choice(choices)
        return repr(word.upper() if self.kind == 'folding' and self.r.random() < 0.5 else word)

    def member(self):
        """Each has one spelling, so that both tables replace and remove the same members."""
        word = self.r.choice(TEXTS[1:5])
        return repr(word.title() if self.kind == 'folding' else word)

    def equal(self, columns):
        return [f'{c} = {self.number()}' for c in columns]

    def assignment(self):
        n, t, member = self.number, self.text, self.member
        return self.r.choice([
            f'v = {n()}', f'w = {t()}', f'v = {n()}, w = {t()}, f = [{n()}]', f'l = [{t()}, {t()}]', f'l = l + [{t()}]',
            f'e = e + {{{member()}}}', f'e = e - {{{member()}}}', f'm[{member()}] = {t()}', f'm = {{{member()}: {t()}}}',
            f'v = {n()}, l = l + [{t()}], e = {{{member()}}}, m[{member()}] = {t()}', 'v = null, w = null'])

    def change(self):
        self.clock += 1
        using = f'USING TIMESTAMP {self.clock * 2 - self.r.choice((0, 0, 0, 41))}'  # some writes arrive late
        row, partition = ' AND '.join(self.equal(self.key)), ' AND '.join(self.equal(self.partition))
        changes = [f'UPDATE TABLE {using} SET {self.assignment()} WHERE {row}'] * 20 + [
            f'INSERT INTO TABLE ({", ".join(self.key)}) VALUES ({", ".join(str(self.number()) for _ in self.key)}) {using}',
            f'DELETE FROM TABLE {using} WHERE {row}', f'DELETE l, m FROM TABLE {using} WHERE {row}']
        if self.clustering:
            changes += [f'UPDATE TABLE {using} SET {what} WHERE {partition}' for what in (
                f's = {self.number()}', f'x = {self.text()}', f'y = [{self.number()}, {self.number()}]')]
            changes += [f'DELETE FROM TABLE {using} WHERE {partition}' + self.r.choice(('', ' AND c > 0', ' AND c = 1'))]
        text = self.r.choice(changes)
        self.rows(f'BEGIN UNLOGGED BATCH {text.replace("TABLE", "indexed")}; '
                  f'{text.replace("TABLE", "plain").lower()}; APPLY BATCH', 5000)

    def condition(self, target):
        """For the indexed table, and for the plain one."""
        n, t, op = self.number(), self.text(), self.r.choice(('<', '<=', '>', '>='))
        key = self.text(TEXTS[1:5])
        texts = {'l': [f'l CONTAINS {t}'], 'e': [f'e CONTAINS {key}'], 'KEYS(m)': [f'm CONTAINS KEY {key}'],
                 'VALUES(m)': [f'm CONTAINS {t}'], 'ENTRIES(m)': [f'm[{key}] = {t}'], 'FULL(f)': [f'f = [{n}]'],
                 'y': [f'y CONTAINS {n}']}.get(target)
        if target in ('w', 'x'):
            if self.kind in ('sasi', 'sai', 'folding') and self.r.random() < 0.3:
                start = self.text(['kö', 'l', LONG])
                return f"{target} LIKE {start[:-1]}%'", f"{target} >= {start} AND {target} < {start[:-1]}ÿ'".lower()
            texts = [f'{target} = {t}', f'{target} = {t}', f'{target} IN ({t}, {self.text()})']
            texts += [] if self.kind == 'folding' else [f'{target} {op} {t}']
        text = self.r.choice(texts or [f'{target} = {n}'] * 3 + [f'{target} {op} {n}', f'{target} > 0 AND {target} <= {n}',
                                                                 f'{target} IN ({n}, {self.number()}, 7)'])
        return text, text.lower()

    def key_restrictions(self):
        """Pairs of the columns that are restricted and the relation."""
        n, op, p = self.number, self.r.choice(('<', '<=', '>', '>=')), self.partition
        token = f'token({", ".join(p)}) {op} token({", ".join(str(n()) for _ in p)})'
        whole = list(zip(p, self.equal(p)))
        partition = self.r.choice([[], [], [('', token)], whole[:1], whole, whole, whole, whole,
                                   [('a', 'a IN (0, 2)'), *whole[1:]]])
        c, d = zip('cd', self.equal('cd'))
        return partition + (self.r.choice([
            [], [], [], [], [c], [d], [c, d], [c, d], [('c', f'c {op} {n()}')], [('c', 'c >= 1 AND c <= 1')],
            [c, ('d', f'd {op} {n()}')], [('c', 'c IN (0, 2)')], [c, ('d', 'd IN (1, 2)')], [('c', 'c IN (0, 1)'), d],
            [('cd', f'(c, d) = ({n()}, {n()})')], [('cd', f'(c, d) {op} ({n()}, {n()})')],
            [('cd', '(c, d) IN ((0, 0), (1, 2), (2, 1))')]]) if self.clustering else [])

    def branch(self, depth, targets):
        """Conditions that are joined by AND, for both tables. Adds their targets to the list."""
        own = self.r.sample(self.targets, self.r.choice((1, 1, 1, 2)))
        targets += own
        parts = [self.condition(target) for target in own]
        if self.r.random() < 0.15:
            targets.append(self.r.choice(['v', 'w', 'e', 'm', *self.static, *self.clustering]))
            parts[:self.r.choice((0, 0, 1))] = [(f'{targets[-1]} IS {self.r.choice(("", "NOT "))}NULL',) * 2]
        if depth and self.r.random() < 0.2:
            parts.append(self.alternatives(depth - 1, targets))
        return [' AND '.join(texts) for texts in zip(*parts)]

    def alternatives(self, depth, targets):
        branches = [self.branch(depth, targets) for _ in range(self.r.choice((2, 2, 3, 5)))]
        return [f'({" OR ".join(texts)})' for texts in zip(*branches)]

    def order(self, keys):
        """An ORDER BY, if the restrictions name one partition."""
        is_single = all(any(text.startswith(f'{c} = ') for text, _ in keys) for c in self.partition)
        return f'ORDER BY c {self.r.choice(("ASC", "DESC"))}' if self.clustering and is_single and self.r.random() < 0.6 else ''

    def query(self):
        has_or = self.r.random() < 0.5
        targets = self.r.sample(self.targets, self.r.choice((0, 0, 1) if has_or else (1, 1, 1, 2, 3)))
        keys = [(text, text) for columns, text in self.key_restrictions() if not set(columns) & set(targets)]
        relations = [self.condition(target) for target in targets] + keys
        relations += [self.alternatives(1, targets)] if has_or else []
        self.r.shuffle(relations)
        key, partition = ', '.join(self.key), ', '.join(self.partition)
        columns = ', '.join([key, 'v, f', *self.static.keys() & {'s'}])
        shapes = [(columns, '')] * 4 + [(key, ''), (columns, 'LIMIT 2'), (columns, 'PER PARTITION LIMIT 1'),
                                        (columns, 'PER PARTITION LIMIT 2 LIMIT 5'), ('count(*)', ''),
                                        (f'{partition}, count(*)', f'GROUP BY {partition}')]
        if all(c in self.partition or c in STATIC for c in targets) and not any('c' in k or 'd' in k for k, _ in keys):
            shapes += [(f'DISTINCT {partition}', '')] * 4
        selection, end = self.r.choice(shapes)
        end = end if 'GROUP' in end or 'DISTINCT' in selection else f'{self.order(keys)} {end}'
        return [f'SELECT {selection} FROM {table} WHERE {" AND ".join(where)} {end} ALLOW FILTERING'
                for table, where in zip(('indexed', 'plain'), zip(*relations))]

    def rows(self, text, page):
        return [tuple(row) for row in self.session.execute(SimpleStatement(text, fetch_size=page, consistency_level=self.level))]

    def check(self, queries):
        """Returns the number of queries that found a row."""
        found = 0
        for _ in range(queries):
            (by_index, by_filter), page = self.query(), self.r.choice((1, 2, 3, 5000))
            rows = self.rows(by_index, page)
            assert rows == self.rows(by_filter, 5000), (by_index.replace(LONG, '...'), page)
            with contextlib.suppress(InvalidRequest):  # it needs to filter
                assert rows == self.rows(by_index.removesuffix('ALLOW FILTERING'), page), (by_index.replace(LONG, '...'), page)
            found += bool(rows and rows != [(0,)])
        return found
