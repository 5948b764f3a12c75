"""Random schema changes in the keyspace ks, from the grammar that the unit test of schema merges uses too."""
import random
import re

from conftest import ROOT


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


def statements(seed, keyspace, changes):
    """A node refuses many of them."""
    rng = random.Random(seed)
    return [re.sub(r'\bks\b', keyspace, text) for _ in range(changes) for text in expand('change', rng, {}).split(' ;; ')]
