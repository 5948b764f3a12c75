#!/usr/bin/python3
"""Sends the same random CQL to Ilion and to Cassandra 5.0, and reports where rows, errors or warnings differ.

    python3 tests/compat/comparisons/hunt_differences.py SEED STATEMENTS [WORKERS [KIND...]]

Run it by hand: Cassandra comes from its Maven artifact (mvn and Java 17 are needed). ILIOND names our program.
The statements come in rounds of these kinds, each with the next seed and a keyspace that is named after it:

    general    anything, on small tables (cql_random.py)
    rows       tombstones, batches and large values on tables that cross the thresholds (cql_limits.py)
    edges      null and unset values in every position, and letter case in dates and times
    schemas    schema statements that cross the thresholds
    features   the same on servers that forbid every feature that has a guardrail

Both servers run with the lowered limits of hunt_limits.py, and the summary says how often each was crossed.
REAL=ADDRESS uses a running Cassandra, which needs the same settings, for one of the two configurations.
differences.txt lists the intended differences, and not_asked.txt what cannot be compared. A table about which the
servers disagree is not used again. The exit status is 1 if a difference is not listed.
"""
import collections
import concurrent.futures
import functools
import itertools
import json
import os
import pathlib
import re
import runpy
import struct
import sys
import time

if __name__ == '__main__':  # conftest.py puts the helpers on the path
    runpy.run_path(pathlib.Path(__file__).resolve().parents[1] / 'conftest.py')

import conftest
import cql_limits
import cql_random
import hunt_limits
import real_cassandra
from hunt_answers import Answer, shortened
from hunt_server import ORDINARY, SUPERUSER, Server, create_ordinary_role

ROUND = 2500  # statements for each seed and keyspace: Cassandra gets slower with each table and type
SHARES = {'general': 0.4, 'rows': 0.4, 'edges': 0.14, 'schemas': 0.04, 'features': 0.02}
SOURCES = {'rows': cql_limits.Rows, 'edges': cql_limits.Edges, 'schemas': cql_limits.Schemas, 'features': cql_limits.Schemas}
FIRST_TIMESTAMP = 1700000000000000
VERSION = '5.0.9'
JVM = (*real_cassandra.BRIEF, '-Dcassandra.superuser_setup_delay_ms=0', '-Xms3G', '-Xmx3G', '-XX:+UseParallelGC')
FEATURES = {'ANN': ' ANN OF ', 'SAI with several conditions': r'^SELECT.* FROM a\d+ WHERE .* AND ',
            'similarity': 'similarity_.*FROM',
            'functions of numbers': r'\b(abs|exp|log|log10|round)\(', 'functions of collections': r'\b(map|collection)_',
            'masks': 'mask_|MASKED', 'write times': r'(writetime|ttl)\(', 'vector types': 'vector<',
            'new table options': 'Unified|WITH (memtable|allow_auto|incremental)'}
ROOT = pathlib.Path(__file__).resolve().parent


def patterns_in(name):
    """[(pattern, reason)] of a file."""
    lines = ROOT.joinpath(name).read_text().splitlines()
    pairs = [line.split(' -- ') for line in lines if line and not line.startswith('#')]
    return [(re.compile(pattern, re.S | re.I | re.M), reason) for pattern, reason in pairs]


def count_crossings(counts, ours, real):
    both = {what for what, _ in hunt_limits.notices(ours)} & {what for what, _ in hunt_limits.notices(real)}
    counts.update(f'crossed: {what}' for what in both if what in hunt_limits.CROSSINGS)


def ask_until_indexed(server, question, answer):
    """An index of Cassandra is unavailable for a moment after it is built."""
    deadline = time.monotonic() + 10
    while 'INDEX_NOT_AVAILABLE' in answer.text and time.monotonic() < deadline:
        answer = server.ask(*question)
    return answer


class LimitsHunt:
    """A round with a source of cql_limits.py."""

    def __init__(self, ours, real, seed, kind):
        self.source = SOURCES[kind](seed)
        self.questions = iter(self.source)
        self.servers = [Server(address, f'fz{seed}').create_keyspace() for address in (ours, real)]
        self.by_role = {SUPERUSER: self.servers, ORDINARY: [Server(address, f'fz{seed}', ORDINARY) for address in (ours, real)]}
        self.counts, self.known = collections.Counter(), patterns_in('differences.txt')

    def step(self, i):
        q = next(self.questions)
        servers = self.by_role[ORDINARY if q.ordinary else SUPERUSER]
        question = q.text, q.values, q.page, FIRST_TIMESTAMP + 2 * i, q.level
        for s in servers:
            s.send(*question)
        ours, real = [ask_until_indexed(s, question, s.answer(question)) for s in servers]
        self.counts['statements'] += 1
        count_crossings(self.counts, ours, real)
        differences = ours.differences(real)
        if q.exact and ours.kind == real.kind and ('unset' in ours.text.lower()) != ('unset' in real.text.lower()):
            differences.append(f'unset: ours {ours.text!r} real {real.text!r}')
        shown = f'{q.text} {[v.hex() if isinstance(v, bytes) else v for v in q.values]} in pages of {q.page} by {servers[0].role}'
        for d in differences:
            reason = next((reason for pattern, reason in self.known if pattern.search(f'{shown}\n{d}')), None)
            self.counts[f'known: {reason}' if reason else f'DIFFER {ours.kind} / {real.kind}'] += 1
            if not reason:
                print(f'{i}: {shown} in {servers[0].keyspace}\n  {shortened(d)}', flush=True)
        self.source.stale |= ours.kind != real.kind and not q.text.startswith('SELECT')


class Hunt:
    """A general round."""

    def __init__(self, ours, real, seed):
        self.source = cql_random.Statements(seed, f'fz{seed}', tidy=True)
        self.servers = [Server(address, f'fz{seed}').create_keyspace() for address in (ours, real)]
        self.counts = collections.Counter()
        self.known, self.unasked = patterns_in('differences.txt'), patterns_in('not_asked.txt')
        self.past, self.forgotten = [], set()

    def about(self, text):
        """The tables that it names."""
        return [t for t in self.source.tables + self.source.five.tables if re.search(rf'\b{t.name}\b', text)]

    def forget(self, text):
        """They hold other rows now."""
        for t in self.about(text):
            (self.source.tables if t in self.source.tables else self.source.five.tables).remove(t)
            self.forgotten.add(t.name)

    def reason_for(self, text, difference):
        indexed = ' '.join(word for t in self.about(text) for index in t.indexes.values() for word in index)
        return next((reason for pattern, reason in self.known if pattern.search(f'{text}\n{difference}\nindexed: {indexed}')), None)

    def history(self, names):
        """What has made and changed these tables, and all types."""
        past = [(p, re.findall(r'\w+', p[1])) for p in self.past]
        return [p for p, words in past if words[1:2] == ['TYPE'] or names.intersection(words)]

    def tell(self, i, question, differences):
        text, values, page, _ = question
        shown = [v.hex() if isinstance(v, bytes) else v for v in values]
        before = self.history({t.name for t in self.about(text)})
        print(f'{i}: {text!r} {shown} in pages of {page}', f'  in {self.source.keyspace}',
              *(f'  {shortened(d)}' for d in differences[:3]), *(f'    after {p}' for p in before), sep='\n', flush=True)

    def agrees_without_indexes(self, question, ours):
        """Cassandra's miss rows that it finds by filtering."""
        text, real = question[0], self.servers[1]
        names = [name for t in self.about(text) for name in real.indexes_of(t.name)]
        if not names or not text.startswith('SELECT') or ' ANN OF ' in text:
            return False
        for name in names:
            real.ask(f'DROP INDEX {name}')
        filtered = real.ask(text.removesuffix(' ALLOW FILTERING') + ' ALLOW FILTERING', *question[1:])
        return filtered.kind == 'rows' and all(self.reason_for(text, d) for d in ours.differences(filtered))

    def is_exact_search(self, question, ours):
        """Whether our rows are the nearest of Cassandra's rows, by Cassandra's similarity function."""
        asked = re.fullmatch(r'SELECT (.*) FROM (a\d+)(.*) ORDER BY e ANN OF (.*) LIMIT (\d+)', question[0])
        if not asked:
            return False
        (what, table, where, vector, limit), real = asked.groups(), self.servers[1]
        indexes = real.ask(f"SELECT JSON options FROM system_schema.indexes WHERE keyspace_name = '{real.keyspace}' "
                           f"AND table_name = '{table}'")
        options = next(o for o in (json.loads(row[0])['options'] for row in indexes.rows) if o['target'] == 'e')
        score = f"similarity_{options.get('similarity_function', 'cosine').lower()}(e, {vector})"
        columns = ', '.join(name for name, _ in ours.columns) if what == '*' else what
        every = real.ask(f'SELECT {columns}, {score} FROM {table}{where} ALLOW FILTERING', question[1])
        left = sorted(((struct.unpack('>f', row[-1])[0], row[:-1]) for row in every.rows if row[-1]), key=lambda s: -s[0])
        if every.kind != 'rows' or len(ours.rows) != min(int(limit), len(left)):
            return False
        for row in ours.rows:
            same = [i for i, (value, other) in enumerate(left) if value > left[0][0] - 1e-6 and all(
                self.reason_for(question[0], d)
                for d in Answer('rows', ours.columns, [row]).differences(Answer('rows', ours.columns, [other])))]
            if not same:
                return False
            del left[same[0]]
        return True

    def drops(self, text):
        """(column, clause or None) of each DROP from the tables that it names."""
        past = self.history({t.name for t in self.about(text)})
        found = (re.fullmatch(r'ALTER TABLE \w+ DROP (\w+)( USING TIMESTAMP 5)?', statement) for _, statement, _ in past)
        return [match.groups() for match in found if match]

    def without_dropped_masks(self, text, real):
        """Cassandra goes on listing the mask of a dropped column."""
        if text.startswith('SELECT * FROM system_schema.column_masks') and real.kind == 'rows':
            dropped = {column.encode() for column, _ in self.drops(text)}
            stale = [row for row in real.rows if row[2] in dropped]
            self.counts['known: Cassandra lists the mask of a dropped column'] += bool(stale)
            real.rows = [row for row in real.rows if row not in stale]
        return real

    def judge(self, i, question, ours, real):
        """Each difference needs a reason of its own, so that a known one hides no other."""
        text = question[0]
        reasons = {d: self.reason_for(text, d) for d in ours.differences(real)}
        tainted = None in reasons.values()
        if tainted and ours.kind == 'rows' and real.kind in ('rows', 'error 1300') and self.is_exact_search(question, ours):
            reasons = {text: 'ANN: our rows are the exact answer; Cassandra misses a row, orders a tie otherwise or fails'}
            tainted = False
        if tainted and (ours.kind, real.kind) == ('rows', 'error 1300') and any(early for _, early in self.drops(text)):
            reasons = {text: 'Cassandra cannot read cells that are newer than the drop of their column'}
        if tainted and ours.kind == real.kind == 'rows' and self.agrees_without_indexes(question, ours):
            reasons = {text: 'an index of Cassandra is wrong: without it the answer is ours'}
        unknown = [d for d, reason in reasons.items() if not reason]
        self.counts.update({f'known: {r}' if r else f'DIFFER {ours.kind} / {real.kind}' for r in reasons.values()})
        if unknown:
            self.tell(i, question, unknown)
        changed = [d for d in reasons if not re.match(r'notice|\w+ tombstones', d)]  # a warning changes no row
        if tainted or changed and not text.upper().lstrip().startswith('SELECT'):
            self.forget(text)

    def count(self, text, ours, real):
        succeed = 'error' not in ours.kind + real.kind
        self.counts['statements'] += 1
        self.counts['both succeed'] += succeed
        count_crossings(self.counts, ours, real)
        for what, holds in (('by an index', self.source.by_index), ('batches', 'BATCH' in text),
                            ('with conditions', ours.columns and ours.columns[0][0] == '[applied]'),
                            ('in several pages', ours.pages > 1), *((k, re.search(p, text)) for k, p in FEATURES.items())):
            self.counts[f'both succeed, {what}'] += bool(succeed and holds)

    def ask_again(self, question, real):
        """Cassandra's answer, if it fails at first for a reason that can be avoided."""
        text, values, page, timestamp = question
        real = ask_until_indexed(self.servers[1], question, real)
        if page and text.startswith('SELECT') and ' ANN OF ' not in text and real.kind in ('error 000a', 'error 1300', 'endless') \
                and not hunt_limits.notices(real):
            self.counts['Cassandra fails on its own paging state, and is asked without paging'] += 1
            return self.servers[1].ask(text, values, 0, timestamp)
        return real

    def step(self, i):
        text = self.source.text()
        if any(pattern.search(text) for pattern, _ in self.unasked) or self.forgotten & set(re.findall(r'\w+', text)):
            return
        if 'DELETE' in text and any(t.counter for t in self.about(text)):
            return  # what a counter is after it was deleted is nowhere said
        values = [self.source.typed_value(t) for t in self.servers[0].markers_of(text)]
        question = text, values, self.source.any(0, 0, 1, 2, 5), FIRST_TIMESTAMP + i
        for s in self.servers:
            s.send(*question)
        ours, real = [s.answer(question) for s in self.servers]
        real = self.without_dropped_masks(text, self.ask_again(question, real))
        self.count(text, ours, real)
        if ours.kind.startswith('error'):
            self.source.refused(text, ours.text)
        if 'error' not in ours.kind and not text.startswith('SELECT'):
            self.past.append((i, text, values))
        if (index := re.match(r'CREATE INDEX (\w+) ON', text)) and ours.kind == real.kind == 'done':
            for s in self.servers:
                s.wait_for_index(index[1])
        self.judge(i, question, ours, real)


def hunt(ours, real, kind, seed, n):
    h = Hunt(ours, real, seed) if kind == 'general' else LimitsHunt(ours, real, seed, kind)
    for i in itertools.takewhile(lambda _: h.counts['statements'] < n, itertools.count()):
        h.step(i)
    print(f'seed {seed}: {n} statements of kind {kind}', file=sys.stderr, flush=True)
    for s in h.servers if SOURCES.get(kind) is cql_limits.Schemas else []:  # the next such round counts keyspaces
        for name, in s.ask('SELECT keyspace_name FROM system_schema.keyspaces').rows:
            if re.fullmatch(rf'{s.keyspace}|space\d', name.decode()):
                s.ask(f'DROP KEYSPACE {name.decode()}')
    return h.counts


def compare(settings, rounds, workers):
    """Runs rounds, (kind, seed, statements), on a pair of servers. Those that count keyspaces and tables run alone."""
    node = conftest.Node(conftest.require_program(), config=settings).start()
    try:
        with real_cassandra.running(os.environ.get('REAL'), VERSION, settings + 'num_tokens: 1\n', JVM) as real, \
                concurrent.futures.ProcessPoolExecutor(workers) as pool:
            ours = node.host, node.native_port
            create_ordinary_role(ours)
            create_ordinary_role(real)
            run = functools.partial(hunt, ours, real)
            alone = [r for r in rounds if SOURCES.get(r[0]) is cql_limits.Schemas]
            parts = [run(*r) for r in alone] + [f.result() for f in [pool.submit(run, *r) for r in rounds if r not in alone]]
            return sum(parts, collections.Counter())
    finally:
        node.remove()


def main():
    seed, n, workers = [int(a) for a in (*sys.argv[1:3], *(sys.argv[3:4] or ['2']))]
    shares = {kind: SHARES[kind] for kind in sys.argv[4:] or SHARES}
    totals = {kind: round(n * share / sum(shares.values())) for kind, share in shares.items()}
    seeds, counts = itertools.count(seed), collections.Counter()
    rounds = [(kind, next(seeds), min(ROUND, total - done)) for kind, total in totals.items() for done in range(0, total, ROUND)]
    for settings, forbidding in (hunt_limits.LOWERED, False), (hunt_limits.FORBIDDEN, True):
        chosen = [r for r in rounds if (r[0] == 'features') == forbidding]
        for first in range(0, len(chosen), workers):  # Cassandra's heap does not last for many rounds
            counts += compare(settings, chosen[first:first + workers], workers)
    counts.update({f'NOT crossed: {what}': 0 for what in hunt_limits.CROSSINGS if f'crossed: {what}' not in counts})
    print(*(f'{n:8} {what}' for what, n in sorted(counts.items())), sep='\n')
    return any(what.startswith('DIFFER') for what in counts)


if __name__ == '__main__':
    sys.exit(main())
