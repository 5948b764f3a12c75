"""Thrift's calls for many rows. Cassandra 5.0 has no Thrift; `bench/run thrift` compares with 2.0."""

import types
from collections.abc import Collection

from thrift.protocol.TBinaryProtocol import TBinaryProtocolAccelerated

import thrift_client
from features.client import Failed
from features.clusters import KEYSPACE
from features.data import int32, scatter, text
from features.meter import Case
from features.session import Group, Session

KEYS, COLUMNS = 2000, 10


def check(rows: Collection[Collection[object]], expected: int) -> None:
    if list(map(len, rows)) != [COLUMNS] * expected:
        raise Failed(f"{sum(map(len, rows))} columns in {len(rows)} rows, instead of {expected} rows of {COLUMNS}")


def thrift(s: Session, n: int) -> None:
    """Thrift's calls for many rows of 10 columns."""
    assert s.ilion
    family = s.table("k blob, c blob, v blob, PRIMARY KEY (k, c)", "COMPACT STORAGE").partition(".")[2]
    _, api = thrift_client.generated()
    level = api.ConsistencyLevel.QUORUM if s.nodes > 1 else api.ConsistencyLevel.ONE
    row = {family: [api.Mutation(api.ColumnOrSuperColumn(api.Column(b"c%d" % c, text(c), 1))) for c in range(COLUMNS)]}
    parent, everything = api.ColumnParent(family), api.SlicePredicate(slice_range=api.SliceRange(b"", b"", False, 100))
    node = types.SimpleNamespace(host=s.ilion.nodes[0].address, rpc_port=s.ilion.nodes[0].thrift)
    with thrift_client.connected(node, KEYSPACE, protocol=TBinaryProtocolAccelerated) as client:
        def mutate(i: int) -> None:
            client.batch_mutate({int32(k): row for k in range(i * n, (i + 1) * n)}, level)

        def multiget(i: int) -> None:
            keys = [int32((scatter(i, KEYS) + 19 * k) % KEYS) for k in range(n)]
            check(client.multiget_slice(keys, parent, everything, level).values(), n)

        def get_range(i: int) -> None:
            keys = api.KeyRange(start_key=starts[scatter(i, KEYS - n)], end_key=b"", count=n)
            check([found.columns for found in client.get_range_slices(parent, everything, keys, level)], n)

        for i in range(KEYS // n):
            mutate(i)
        s.cluster.flush()
        starts = [found.key for found in client.get_range_slices(parent, everything, api.KeyRange(b"", b"", count=KEYS), level)]
        s.measure("Thrift multiget_slice, each row", Case(multiget, n))
        s.measure("Thrift get_range_slices, each row", Case(get_range, n))
        s.measure("Thrift batch_mutate, each row", Case(lambda i: mutate(KEYS // n + i), n, flushes=True))


GROUPS = [Group(thrift, (10, 100), "rows", ilion_only=True)]
