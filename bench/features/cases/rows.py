"""Single rows and batches of them: small ones, those with many columns, and those with large values."""

import json
import random
import uuid

from features.cases.schemas import NARROW, PLACES, UNCOMPACTED, WIDE, narrow_table
from features.client import LOGGED, TRACED, Expected
from features.data import bigint, double, elements, int32, scatter, text
from features.session import Group, Session

KINDS = ("int", "text", "double", "timestamp", "uuid")


def plain(s: Session, n: int) -> None:
    """INSERT and SELECT of one value."""
    s.writes("plain INSERT", f"INSERT INTO {s.table(NARROW)} (k, v) VALUES (?, ?)", lambda i: (i, text(i, n)))
    keys = 2_000_000 // n
    t = narrow_table(s, keys, n)
    s.cluster.flush()
    s.reads("plain SELECT", f"SELECT v FROM {t} WHERE k = ?", lambda i: (scatter(i, keys),))


def cell(kind: str, chance: random.Random) -> tuple[bytes, str, object]:
    """A value of that type: encoded, as a literal, and for JSON."""
    number = chance.randrange(10**6)
    if kind == "text":
        words = text(number, 20).decode()
        return words.encode(), f"'{words}'", words
    if kind == "double":
        real = chance.random() * 1000
        return double(real), repr(real), real
    if kind == "uuid":
        identifier = uuid.UUID(int=chance.getrandbits(128), version=4)
        return identifier.bytes, str(identifier), str(identifier)
    if kind == "timestamp":
        number = 1_700_000_000_000 + number * 997
    return (int32 if kind == "int" else bigint)(number), str(number), number


def columns(s: Session, n: int) -> None:
    """Rows of many columns: bound, as literals and as JSON."""
    kinds, chance = {f"column_{c}": KINDS[c % len(KINDS)] for c in range(n)}, random.Random(1)
    definition = f"k int, c int, {', '.join(f'{name} {kind}' for name, kind in kinds.items())}, PRIMARY KEY (k, c)"
    bound, literals, documents = [], [], []
    for _ in range(100):
        encoded, spelled, values = zip(*(cell(kind, chance) for kind in kinds.values()))
        bound.append(encoded)
        literals.append(", ".join(spelled))
        documents.append(json.dumps(dict(zip(kinds, values))).encode()[1:])

    def insert(table: str, values: str = "?, ?" + ", ?" * n) -> str:
        return f"INSERT INTO {table} (k, c, {', '.join(kinds)}) VALUES ({values})"

    def key(i: int) -> tuple[int, int]:
        return scatter(i, 50), i % 100

    t = s.table(definition)
    s.writes("INSERT of a row", insert(t), lambda i: (i, 0, *bound[i % 100]))
    s.asks("literal INSERT of a row", lambda i: s.client.literal(insert(t, f"{-i}, 1, {literals[i % 100]}")), flushes=True)
    s.writes("INSERT JSON", f"INSERT INTO {t} JSON ?", lambda i: (b'{"k": %d, "c": 2, ' % (10**8 + i) + documents[i % 100],))
    t = s.table(definition)
    rows = [(*divmod(i, 100), *bound[scatter(i, 100)]) for i in range(5000)]
    s.store(insert(t), rows)
    s.reads("SELECT of a row", f"SELECT * FROM {t} WHERE k = ? AND c = ?", key)
    s.asks("literal SELECT of a row",
           lambda i: s.client.literal(f"SELECT * FROM {t} WHERE k = %d AND c = %d" % key(i), Expected(1)))
    for name, selection in ("SELECT", "*"), ("SELECT JSON", "JSON *"), ("SELECT of one column", "column_5"):
        s.reads(f"{name} of 100 rows", f"SELECT {selection} FROM {t} WHERE k = ?", lambda i: (i % 50,), rows=100, depth=4)
    s.fill(insert(t), rows)
    s.writes("UPDATE of one column of an unflushed row", f"UPDATE {t} SET column_5 = 1 WHERE k = ? AND c = ?", key)


def blob_table(s: Session, blob: bytes, options: str = "") -> str:
    t = s.table("k int PRIMARY KEY, v blob", options)
    s.store(f"INSERT INTO {t} (k, v) VALUES (?, ?)", ((k, blob) for k in range(2)))
    return t


def blobs(s: Session, n: int) -> None:
    """Large values that do not compress."""
    blob = random.Random(1).randbytes(n)
    t = blob_table(s, blob)
    s.reads("SELECT of a blob", f"SELECT v FROM {t} WHERE k = ?", lambda i: (i % 2,), first=blob, depth=1)
    s.writes("INSERT of a blob", f"INSERT INTO {t} (k, v) VALUES (?, ?)", lambda i: (2 + i, blob), depth=1)


def unread_blobs(s: Session, n: int) -> None:
    """Queries that do not need the large value next to their answer."""
    blob = random.Random(1).randbytes(n)
    t = blob_table(s, blob, UNCOMPACTED)
    writetime = f"SELECT writetime(v) FROM {t} WHERE k = ?"
    s.reads("writetime of a blob", writetime, lambda i: (i % 2,), depth=4)
    low, _ = s.client.ask(s.client.literal(f"SELECT token(k) FROM {t}", Expected(2))).cells()
    s.reads("token range that ends before a blob", f"SELECT * FROM {t} WHERE token(k) > ? AND token(k) < ?",
            lambda i: (low, bigint(int.from_bytes(low, "big", signed=True) + 1000)), rows=0, depth=4)
    s.fill(f"INSERT INTO {t} (k, v) VALUES (?, ?)", ((k, blob) for k in range(2)))
    for place in PLACES:
        s.reads(f"writetime of a blob that is overwritten in {place}", writetime, lambda i: (i % 2,), depth=4)
        s.cluster.flush()


def batches(s: Session, n: int) -> None:
    """Batches, and IN on the partition key."""
    t = s.table(WIDE)
    put = s.client.prepare(f"INSERT INTO {t} (k, c, v) VALUES (?, ?, ?)")
    for name, make in {
        "batch in one partition": lambda i: put.batch((i, c, text(i + c)) for c in range(n)),
        "unlogged batch across partitions": lambda i: put.batch((i * n + k, -1, text(i + k)) for k in range(n)),
        "logged batch across partitions": lambda i: put.batch(((i * n + k, -2, text(i + k)) for k in range(n)), LOGGED),
    }.items():
        s.asks(f"{name}, each row", make, depth=8, per=n, flushes=True)
    t = narrow_table(s, 20_000)
    s.cluster.flush()
    s.reads("IN, each partition", f"SELECT v FROM {t} WHERE k IN ?",
            lambda i: (elements((scatter(i, 20_000) + 199 * k) % 20_000 for k in range(n)),), rows=n, depth=8, per=n)


def long_statements(s: Session, n: int) -> None:
    """Long statements that are not prepared."""
    t = narrow_table(s, 20)
    s.cluster.flush()

    def batch(k: int) -> str:
        inserts = (f"INSERT INTO {wide} (k, c, v) VALUES ({k}, {c}, '{text(c, 20).decode()}');" for c in range(n))
        return f"BEGIN UNLOGGED BATCH {' '.join(inserts)} APPLY BATCH"

    def select(i: int) -> str:
        return f"SELECT v FROM {t} WHERE k IN ({', '.join(map(str, (*range(20), *range(20 + i, n + i))))})"

    wide = s.table(WIDE)
    s.asks("literal IN of mostly absent keys, each key", lambda i: s.client.literal(select(i), Expected(20)), depth=4, per=n)
    s.asks("literal batch, each row", lambda i: s.client.literal(batch(i)), depth=4, per=n, flushes=True)


def observed(s: Session, n: int) -> None:
    """Writes with change data capture, and traced reads."""
    t = s.table(NARROW, "cdc = {'enabled': true}" if s.ilion else "cdc = true")
    s.writes("INSERT with change data capture", f"INSERT INTO {t} (k, v) VALUES (?, ?)", lambda i: (i, text(i, n)))
    select = s.client.prepare(f"SELECT v FROM {narrow_table(s, 200, n)} WHERE k = ?", Expected(1))
    s.cluster.flush()
    s.asks("traced SELECT", lambda i: select(i % 200)._replace(flags=TRACED), depth=8, flushes=True)


GROUPS = [Group(plain, (100, 10_000), "bytes"), Group(columns, (10, 200), "columns"),
          Group(blobs, (100_000, 1_000_000, 5_000_000), "bytes"), Group(unread_blobs, (100, 1_000_000, 5_000_000), "bytes"),
          Group(batches, (10, 100), "rows"), Group(long_statements, (100, 1000), "keys"), Group(observed, (100, 10_000), "bytes")]
