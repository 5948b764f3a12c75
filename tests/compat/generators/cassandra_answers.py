"""What a server shows of the tables of make_cassandra_sstables.py, in a form that JSON keeps."""
import time

from cassandra.query import SimpleStatement
from cassandra.util import OrderedMap, SortedSet

import thrift_client

KEYSPACE = 'moved'


def plain(value):
    if isinstance(value, OrderedMap):
        return [[plain(k), plain(v)] for k, v in value._items]
    if isinstance(value, (list, tuple, SortedSet)):
        return [plain(v) for v in value]
    if isinstance(value, bytes):
        return value.hex()
    return value if value is None or isinstance(value, (int, str)) else str(value)


def rows(session, query):
    """Sorted rows, in which each TTL is an expiry time, and by how many seconds those may be early."""
    before = int(time.time())
    result = session.execute(SimpleStatement(query, fetch_size=None))
    ttls = [name.startswith('ttl(') for name in result.column_names]
    found = [[before + v if is_ttl and v else plain(v) for v, is_ttl in zip(row, ttls)] for row in result]
    found.sort(key=lambda row: repr([v for v, is_ttl in zip(row, ttls) if not is_ttl]))
    return found, ttls, int(time.time()) - before


def thrift_column(c):
    return [c.name.hex(), plain(c.value), getattr(c, 'timestamp', None), getattr(c, 'ttl', None)]


def thrift_entry(entry):
    group = entry.super_column or entry.counter_super_column
    if group:
        return [group.name.hex(), [thrift_column(c) for c in group.columns]]
    return thrift_column(entry.column or entry.counter_column)


def family(client, name):
    _, t = thrift_client.generated()
    everything = t.SlicePredicate(slice_range=t.SliceRange(b'', b'', False, 100000))
    found = client.get_range_slices(t.ColumnParent(name), everything,
                                    t.KeyRange(start_key=b'', end_key=b'', count=100000), t.ConsistencyLevel.ONE)
    return sorted([row.key.hex(), [thrift_entry(c) for c in row.columns]] for row in found if row.columns)
