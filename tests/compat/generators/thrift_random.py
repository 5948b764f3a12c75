"""Random Thrift calls, each with what its column family allows, for hunt_thrift_differences.py."""
import random
import struct

from thrift_client import generated

_, t = generated()
ONE = t.ConsistencyLevel.ONE


def i32(n):
    return struct.pack('>i', n)


def composite(*parts, end=0):
    """A name of CompositeType; a bound has another end."""
    ends = [0] * (len(parts) - 1) + [end]
    return b''.join(struct.pack('>H', len(p)) + p + bytes([e]) for p, e in zip(parts, ends))


class Family:
    """A column family, and random names for it."""

    def __init__(self, name, names, supers=None, counter=False, cql=None, **fields):
        self.name, self.names, self.supers, self.counter = name, names, supers, counter
        self.cql, self.fields = cql, fields


TEXTS = [b'a', b'b', b'ab', b'c', b'd', b'zz']
INTS = [i32(n) for n in (-5, -1, 0, 1, 2, 70000)]
PAIRS = [composite(i32(n), s) for n in (-1, 0, 3) for s in (b'', b'a', b'b')]
PLACES = [composite(i32(n), c) for n in (-1, 0, 3) for c in (b'', b'a', b'b')]  # of a table made for CQL; '': a marker
UUIDS = [bytes([n]) + bytes(5) + b'\x10' + bytes(1) + bytes([m]) + bytes(7) for n in (0, 1, 200) for m in (0x80, 0xbf)]
DYNAMIC = [b'\x80' + kind + struct.pack('>H', len(v)) + v + b'\0' for kind, v in
           ((b's', b''), (b's', b'a'), (b's', b'b'), (b'i', i32(1)), (b'i', i32(-1)), (b'i', i32(300)))]
# An empty value of a reversed type comes last here and in Cassandra 3, in 2 it was the first.
TWISTED = [composite(i32(n), s) for n in (-1, 0, 3) for s in (b'a', b'b')]
ELEMENTS = [composite(i32(n), *c) for n in (0, 3) for c in ((b'',), (b'm', b'x'), (b'm', b'y'), (b's', b'x'), (b'v',))]
STATICS = [b'\xff\xff' + composite(b'', b'z')] + [composite(i32(n), c) for n in (0, 3) for c in (b'', b'v')]
FAMILIES = [
    Family('bytes', TEXTS),
    Family('ints', INTS, comparator_type='Int32Type'),
    Family('back', INTS, comparator_type='ReversedType(Int32Type)'),
    Family('pairs', PAIRS, comparator_type='CompositeType(Int32Type,UTF8Type)'),
    Family('declared', TEXTS, comparator_type='UTF8Type', default_validation_class='BytesType', column_metadata=[
        t.ColumnDef(b'b', 'UTF8Type', t.IndexType.KEYS, 'hunted_b'), t.ColumnDef(b'c', 'BytesType')]),
    Family('supers', TEXTS, INTS, column_type='Super', comparator_type='Int32Type', subcomparator_type='UTF8Type'),
    Family('superp', TEXTS, PAIRS, column_type='Super', comparator_type='CompositeType(Int32Type,UTF8Type)',
           subcomparator_type='UTF8Type'),
    Family('counts', TEXTS, counter=True, default_validation_class='CounterColumnType'),
    Family('superc', TEXTS, INTS, counter=True, column_type='Super', comparator_type='Int32Type',
           subcomparator_type='UTF8Type', default_validation_class='CounterColumnType'),
    Family('cells', PLACES, cql='CREATE TABLE cells (k blob, c int, a blob, b blob, PRIMARY KEY (k, c))'),
    Family('cellc', [n for n in PLACES if n[-3:] != bytes(3)], counter=True,
           cql='CREATE TABLE cellc (k blob, c int, a counter, b counter, PRIMARY KEY (k, c))'),
    Family('elements', ELEMENTS, cql='CREATE TABLE elements (k blob, c int, v blob, m map<text, blob>, s set<text>, '
           'PRIMARY KEY (k, c)) WITH CLUSTERING ORDER BY (c DESC)'),
    Family('statics', STATICS, cql='CREATE TABLE statics (k blob, c int, v blob, z blob static, PRIMARY KEY (k, c))'),
    Family('twisted', TWISTED, comparator_type='CompositeType(ReversedType(Int32Type),ReversedType(UTF8Type))'),
    Family('lexical', UUIDS, comparator_type='LexicalUUIDType'),
    Family('timed', UUIDS, comparator_type='TimeUUIDType'),
    Family('dynamic', DYNAMIC, comparator_type='DynamicCompositeType(s=>UTF8Type,i=>Int32Type)'),
]


class Calls:
    """Random calls as (name, arguments). A round has keys of its own, greater than those before."""

    def __init__(self, seed):
        self.random, self.clock, self.round = random.Random(seed), 1000, 0
        self.next_round()

    def next_round(self):
        self.round += 1
        self.keys = [b'%06d %d' % (self.round, n) for n in range(6)]

    def any(self, *of):
        return self.random.choice(of)

    def name(self, f):
        return self.any(*f.names)

    def slice(self, f, names=None):
        names, reverse = names or f.names, self.any(False, False, True)
        ends = [self.any(b'', *names) for _ in range(2)]
        return t.SliceRange(*ends, reverse, self.any(0, 1, 2, 3, 100))

    def predicate(self, f, names=None):
        if self.any(0, 0, 1):
            return t.SlicePredicate(column_names=self.random.sample(names or f.names, self.any(0, 1, 2, 3)))
        return t.SlicePredicate(slice_range=self.slice(f, names))

    def parent(self, f, whole=True):
        inside = f.supers and (not whole or self.any(0, 1))
        return t.ColumnParent(f.name, self.any(*f.supers) if inside else None)

    def predicate_in(self, f, parent):
        return self.predicate(f, f.supers if f.supers and parent.super_column is None else None)

    def tick(self, expires=False):
        """Of two values of the same time, one that expires wins here and in Cassandra 3, but not in 2."""
        self.clock += self.any(1, 1, 1, 0, -5)
        return 2 * self.clock + expires

    def value(self, f):
        return self.any(b'', b'x', b'yy', b'\x01')

    def column(self, f):
        name, ttl = self.name(f), self.any(None, None, None, 5000)
        empty = f.cql and (name[-3:] == bytes(3) or b's\0\0\1' in name)  # markers, and elements of sets
        return t.Column(name, b'' if empty else self.value(f), self.tick(bool(ttl)), ttl)

    def addition(self, f):
        if f.counter:
            one = t.CounterColumn(self.name(f), self.any(1, -2, 5))
            if f.supers:
                return t.ColumnOrSuperColumn(counter_super_column=t.CounterSuperColumn(self.any(*f.supers), [one]))
            return t.ColumnOrSuperColumn(counter_column=one)
        if f.supers:
            return t.ColumnOrSuperColumn(super_column=t.SuperColumn(
                self.any(*f.supers), [self.column(f) for _ in range(self.any(1, 2))]))
        return t.ColumnOrSuperColumn(column=self.column(f))

    def deleted(self, f, parent):
        """A slice has both its ends, low and high: it deletes nothing there without."""
        p = self.predicate_in(f, parent)
        if p.slice_range:
            names = f.supers if f.supers and parent.super_column is None else f.names
            p.slice_range = t.SliceRange(self.any(*names), self.any(*names), False, 100)
        return p

    def mutation(self, f):
        if self.any(0, 0, 1) and not f.counter:
            parent = self.parent(f)
            p = self.any(None, self.deleted(f, parent))
            return t.Mutation(deletion=t.Deletion(self.tick(), parent.super_column, p))
        return t.Mutation(column_or_supercolumn=self.addition(f))

    def key_range(self):
        """All rows of the round from a key on: those that were deleted count there, too."""
        return t.KeyRange(start_key=self.any(*self.keys), end_key=b'', count=10)

    def write(self, f):
        key = self.any(*self.keys)
        if f.counter:
            return 'add', (key, self.parent(f, False), t.CounterColumn(self.name(f), self.any(1, 3, -7)), ONE)
        kind = self.any('insert', 'insert', 'remove', 'batch_mutate', 'cas')
        if kind == 'insert':
            return kind, (key, self.parent(f, False), self.column(f), ONE)
        if kind == 'remove':
            parent = self.parent(f)
            column = self.any(None, self.name(f)) if bool(f.supers) == bool(parent.super_column) else None
            return kind, (key, t.ColumnPath(f.name, parent.super_column, column), self.tick(), ONE)
        if kind == 'cas' and not f.supers:
            return kind, (key, f.name, [self.column(f) for _ in range(self.any(0, 1))], [self.column(f)],
                          t.ConsistencyLevel.SERIAL, ONE)
        return self.any('batch_mutate', 'batch_mutate', 'atomic_batch_mutate'), ({
            k: {f.name: [self.mutation(f) for _ in range(self.any(1, 2, 3))]}
            for k in self.random.sample(self.keys, 2)}, ONE)

    def read(self, f):
        key, parent = self.any(*self.keys), self.parent(f)
        p = self.predicate_in(f, parent)
        kind = self.any('get', 'get_slice', 'get_slice', 'get_count', 'multiget_slice', 'multiget_count',
                        'get_range_slices', 'get_paged_slice', 'get_indexed_slices')
        if kind == 'get':
            return kind, (key, t.ColumnPath(f.name, parent.super_column, self.name(f)), ONE)
        if kind.startswith('multi'):
            return kind, (self.random.sample(self.keys, 3), parent, p, ONE)
        if kind == 'get_range_slices':
            keys = self.key_range()
            if f.name == 'declared' and self.any(0, 1):
                keys.row_filter = [t.IndexExpression(b'b', 0, self.value(f))]
            return kind, (parent, p, keys, ONE)
        if kind == 'get_paged_slice':
            return kind, (f.name, self.key_range(), self.any(b'', *(f.supers or f.names)), ONE)
        if kind == 'get_indexed_slices':
            e = t.IndexExpression(self.any(b'b', self.name(f)), self.any(0, 0, 1, 3), self.value(f))
            return kind, (parent, t.IndexClause([e], self.any(*self.keys), 10), p, ONE)
        return kind, (key, parent, p, ONE)

    def next(self):
        f = self.any(*FAMILIES)
        return self.write(f) if self.any(0, 1) else self.read(f)
