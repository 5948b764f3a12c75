"""Values that need not be remembered: each is a slice of a pool, chosen by a hash of its identity."""

import contextlib
import functools
import random

from checked_client import pages, prepare
from connection import Connection
from servers import Ilion, stress

POOL_BYTES, VALUE_BYTES = 1 << 24, 1000  # the second one is the longest value
STRESS_OPTIONS = {"letters": "-u", "json": "-j"}
DESCRIPTIONS = {"random": "random bytes", "letters": "random letters", "json": "generated JSON"}


def written_by_stress(option: str, rows: int) -> bytes:
    """The values that ilion-stress writes with this option, read back from a node."""
    with contextlib.closing(Ilion(pinned=False).wait()) as node:
        stress("write", node.native, ["-s", "-k", rows, "-n", rows, "-v", VALUE_BYTES, option], pinned=False)
        connection = Connection(node.address, node.native)
        select = prepare([connection], "SELECT value FROM stress.standard")
        cells = b"".join(page for _, page in pages(connection, select, b"", 1000))
    return b"".join(cells[at:at + VALUE_BYTES] for at in range(4, len(cells), 4 + VALUE_BYTES))


@functools.cache
def pool_of(kind: str) -> bytes:
    if kind == "random":
        return random.Random(0).randbytes(POOL_BYTES + VALUE_BYTES)
    return written_by_stress(STRESS_OPTIONS[kind], POOL_BYTES // VALUE_BYTES + 2)


def value_of(pool: bytes, size: int, *identity: int) -> bytes:
    at = hash(identity) % POOL_BYTES
    return pool[at:at + size]
