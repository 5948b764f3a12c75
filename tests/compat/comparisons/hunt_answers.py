"""Answers of two servers to one statement, and what differs between them. For hunt_differences.py."""
import ctypes
import decimal
import math
import os
import re
import struct
import time

import hunt_limits
from cql_random import SIZES, nested
from result_reader import Reader

STARTED_US = time.time() * 1e6  # later write times are those of conditional statements
JSON_TOKEN = re.compile(r'"(?:\\.|[^"\\])*"|[^\s,:\[\]{}"]+|\S')


def items(value, kind):
    """[(type, value)] of a collection, tuple or user type, as a driver reads it: fields that are not there are null."""
    head, args = nested(kind)
    r = Reader(value)
    if head in ('tuple', 'udt'):
        return [(a, r.bytes() if r.at < len(value) else None) for a in args]
    return [(a, r.bytes()) for _ in range(r.number('i')) for a in args]


def leaves(value, kind):
    """[(type, text)]: the smallest parts of a value; those of a text are its words, if it is JSON."""
    if value is None:
        return [(kind, 'null')]
    if '<' in kind and value and not kind.startswith('vector'):
        try:
            parts = items(value, kind)
        except AssertionError:
            return [(kind, value.hex())]
        return [(kind, f'{len(parts)} items')] + [leaf for of, item in parts for leaf in leaves(item, of)]
    if kind == 'json':
        return [(kind, word) for word in JSON_TOKEN.findall(value.decode(errors='replace'))]
    if len(value) == SIZES.get(kind) and kind in ('float', 'double') and math.isnan(*struct.unpack(f'>{kind[0]}', value)):
        return [(kind, 'NaN')]
    if kind == 'decimal' and len(value) > 4:
        return [(kind, f"{int.from_bytes(value[4:], 'big', signed=True)}E{-int.from_bytes(value[:4], 'big', signed=True)}")]
    return [(kind, repr(value.decode(errors='replace')) if kind in ('text', 'ascii') else '0x' + value.hex())]


def is_one_number(a, b):
    """Two texts of a double, or of a float, of which one has a digit more than it needs."""
    a, b = a.strip('"\''), b.strip('"\'')
    if not all(re.fullmatch(r'-?\d\.\d+E-?\d+', t) for t in (a, b)):
        return False
    may_be_float = len(a) != len(b) and max(a.index('E'), b.index('E')) <= 11
    return float(a) == float(b) or may_be_float and ctypes.c_float(float(a)).value == ctypes.c_float(float(b)).value


def number_of(kind, text):
    """Of a leaf; None if it is no number."""
    if kind in ('float', 'double', 'int', 'bigint') and len(text) == 2 + 2 * SIZES[kind]:
        return struct.unpack('>' + {'float': 'f', 'double': 'd', 'int': 'i', 'bigint': 'q'}[kind], bytes.fromhex(text[2:]))[0]
    return decimal.Decimal(text) if re.fullmatch(r'-?[\d.]+(E[-+]?\d+)?', text) else None


def label(kind, a, b):
    """Says how near two leaves are, if they are numbers; differences.txt says where that is near enough."""
    x, y = number_of(kind, a), number_of(kind, b)
    if is_one_number(a, b):
        return 'digits'
    if x is None or y is None:
        return kind
    if x == y:
        return kind if kind != 'decimal' else 'decimal scale'
    if kind not in ('float', 'double', 'decimal') and x == int(x) and y == int(y):
        return 'clock' if min(x, y) > STARTED_US else 'seconds' if 0 < min(x, y) and abs(x - y) <= 10 else kind
    return 'rounding' if math.isclose(x, y, rel_tol=1e-15 if kind in ('double', 'decimal') else 1e-6,
                                      abs_tol=0 if kind in ('double', 'decimal') else 1e-7) else kind


def value_differences(name, kind, ours, real):
    kind = 'json' if re.match(r'\[json\]|system\.to_?json\(', name) else kind
    one, other = leaves(ours, kind), leaves(real, kind)
    if len(one) != len(other):
        return [f'value of {name}: ours {ours!r} real {real!r}']
    return [f"{label(of, a, b)} in {name}: ours {a} real {b}"
            for (of, a), (_, b) in zip(one, other) if a != b]


class Answer:
    """What a server says to a statement: all pages of it."""

    def __init__(self, kind, columns=(), rows=(), text='', warnings=()):
        self.kind, self.columns, self.rows, self.text = kind, columns, rows, text
        self.pages, self.warnings = 1, list(warnings)

    def shape(self):
        return self.kind, len(self.columns), len(self.rows)

    def differences(self, real):
        """One text for each. A type that either calls custom is any."""
        found = hunt_limits.differences(self, real)
        if self.shape() != real.shape():
            by_tombstones = math.inf in map(hunt_limits.tombstones, (self, real)) and 'rows' in (self.kind, real.kind)
            return found[-1:] if by_tombstones else [f'ours {self}\nreal {real}']
        for i, ((name, kind), (real_name, real_kind)) in enumerate(zip(self.columns, real.columns)):
            if name != real_name:
                found.append(f'name: ours {name} real {real_name}')
            if kind != real_kind and 'custom' not in kind + real_kind:
                found.append(f'type of {name}: ours {kind} real {real_kind}')
            for one, other in zip(self.rows, real.rows):
                found += value_differences(name, kind, one[i], other[i]) if one[i] != other[i] else []
        return found

    def __str__(self):
        return f"{self.kind}: {self.text}{(self.columns, self.rows) if self.kind == 'rows' else ''}"


def shortened(difference):
    """Of two whole answers, what is around the place where they part."""
    both = difference.removeprefix('ours ').split('\nreal ', 1)
    if len(both) == 1:
        return difference[:900]
    at = len(os.path.commonprefix(both))
    ours, real = [f'{t[:60]} ... {t[at - 100:at + 300]}' if at > 200 else t[:500] for t in both]
    return f'ours {ours}\n  real {real}'
