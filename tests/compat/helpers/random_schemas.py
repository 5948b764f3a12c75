"""Random schema changes, from the grammar that the unit test of schema merges uses too, and how to compare their results."""
import itertools
import random
import re

import wire
from conftest import ROOT
from waiting import eventually

CONFIG = """dynamic_data_masking_enabled: true
auto_snapshot: false
memtable: {configurations: {trie: {class_name: TrieMemtable}}}
"""


def read_grammar():
    rules = {}
    for line in (ROOT / 'tests/unit/cql/schema_grammar.txt').read_text().splitlines():
        if line.startswith(' '):
            weight, text = re.fullmatch(r' +(?:(\d)\* )?(.*)', line).groups()
            rules[next(reversed(rules))] += ['' if text == '-' else text] * int(weight or 1)
        elif line and line[0] != '#':
            rules[line] = []
    return rules


RULES = read_grammar()


def expand(name, rng, bound):
    def inner(match):
        sign, rule = match.groups()
        if sign == '$':
            return expand(rule, rng, bound)
        if rule not in bound:
            bound[rule] = expand(rule, rng, bound)
        return bound[rule]
    return re.sub(r'([$@])([a-z_]+)', inner, rng.choice(RULES[name]))


def expansions(name):
    """Every text of a rule that is not recursive."""
    texts = []
    for alternative in dict.fromkeys(RULES[name]):
        parts = re.split(r'\$([a-z_]+)', alternative)
        texts += map(''.join, itertools.product(*(expansions(part) if i % 2 else [part] for i, part in enumerate(parts))))
    return texts


def statements(seed, keyspace, changes):
    """A node refuses many of them."""
    rng = random.Random(seed)
    return [re.sub(r'\bks\b', keyspace, text) for _ in range(changes) for text in expand('change', rng, {}).split(' ;; ')]


def accepted(node, texts):
    """Runs the statements, and returns those that succeed."""
    def succeeds(text):
        connection.send(wire.query(text))
        return connection.answer()[0] == wire.RESULT
    with wire.Connection(node) as connection:
        return [text for text in texts if succeeds(text)]


def describe(cluster, node=0, how=' WITH INTERNALS'):
    """The statements of DESCRIBE SCHEMA on one node of a BackupCluster."""
    session = cluster.connect(node=cluster.nodes[node])
    try:
        return [row.create_statement for row in session.execute('DESCRIBE SCHEMA' + how)]
    finally:
        cluster.disconnect()


def await_agreement(cluster):
    cluster.wait_states({'UN': len(cluster.nodes)})
    eventually(lambda: len(re.findall(r'(?m)^\s+[0-9a-f-]{36}: ', cluster.tool('describecluster'))) == 1)
