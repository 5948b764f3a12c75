"""A query that an index answers equals the same query answered by filtering a twin table without indexes.

For more seeds: INDEX_SEEDS=200 pytest tests/compat/indexes/test_index_answers.py
"""
import os
import random

import pytest

from driver import connected, keyspace_of
from nodetool_runs import ok

from cassandra import InvalidRequest  # noqa: E402
from cassandra.query import SimpleStatement  # noqa: E402

SEEDS = int(os.environ.get('INDEX_SEEDS', 10))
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
        self.clock = 0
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
        self.session.execute(f'BEGIN UNLOGGED BATCH {text.replace("TABLE", "indexed")}; '
                             f'{text.replace("TABLE", "plain").lower()}; APPLY BATCH')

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
        text = self.r.choice(texts or [f'{target} = {n}'] * 3 + [f'{target} {op} {n}', f'{target} > 0 AND {target} <= {n}'])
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

    def query(self):
        targets = self.r.sample(self.targets, self.r.choice((1, 1, 1, 2, 3)))
        keys = [(text, text) for columns, text in self.key_restrictions() if not set(columns) & set(targets)]
        relations = [self.condition(target) for target in targets] + keys
        self.r.shuffle(relations)
        key, partition = ', '.join(self.key), ', '.join(self.partition)
        columns = ', '.join([key, 'v, f', *self.static.keys() & {'s'}])
        shapes = [(columns, '')] * 4 + [(key, ''), (columns, 'LIMIT 2'), (columns, 'PER PARTITION LIMIT 1'),
                                        (columns, 'PER PARTITION LIMIT 2 LIMIT 5'), ('count(*)', ''),
                                        (f'{partition}, count(*)', f'GROUP BY {partition}')]
        if all(c in self.partition or c in STATIC for c in targets) and not any('c' in k or 'd' in k for k, _ in keys):
            shapes += [(f'DISTINCT {partition}', '')] * 4
        selection, end = self.r.choice(shapes)
        return [f'SELECT {selection} FROM {table} WHERE {" AND ".join(where)} {end} ALLOW FILTERING'
                for table, where in zip(('indexed', 'plain'), zip(*relations))]

    def rows(self, text, page):
        return [tuple(row) for row in self.session.execute(SimpleStatement(text, fetch_size=page))]

    def check(self, queries):
        """Returns the number of queries that found a row."""
        found = 0
        for _ in range(queries):
            (by_index, by_filter), page = self.query(), self.r.choice((1, 2, 3, 5000))
            try:
                rows = self.rows(by_index, page)
            except InvalidRequest as e:  # as in Cassandra
                assert 'a IN' in by_index and 'with IN clause for the PRIMARY KEY' in str(e), by_index
                continue
            assert rows == self.rows(by_filter, 5000), (by_index.replace(LONG, '...'), page)
            found += bool(rows and rows != [(0,)])
        return found


@pytest.fixture(scope='module')
def session(node):
    with connected(node, schema_metadata_enabled=False) as s:
        yield s


@pytest.mark.parametrize('seed', range(SEEDS))
def test_index_equals_filter(node, session, seed):
    kind, shape = list(KINDS)[seed % len(KINDS)], list(SHAPES)[seed % len(SHAPES)]
    keyspace_of(session, 'twins')
    twins, found = Twins(session, kind, shape, seed), 0
    for half in 0, 1:  # the second half of the indexes is built from existing rows
        twins.create_indexes(twins.targets[half::2])
        for _ in range(70):
            twins.change()
    for tool in 'flush', 'compact', None:
        found += twins.check(60)
        if tool:
            ok(node, tool, 'twins')
            for _ in range(40):
                twins.change()
    assert found > 5
