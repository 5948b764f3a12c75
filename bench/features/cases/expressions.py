"""Casts, arithmetic, and functions of numbers and times."""

import random
import uuid

from features.data import bigint, double, int32, scatter
from features.session import Group, Session

START_MS, MINUTE_MS = 1_699_999_200_000, 60_000  # the start of an hour
GREGORIAN_MS = 12_219_292_800_000  # from the epoch of a timeuuid to that of Unix


def timeuuid(ms: int) -> bytes:
    ticks = (ms + GREGORIAN_MS) * 10_000
    return uuid.UUID(fields=(ticks & 0xFFFFFFFF, ticks >> 32 & 0xFFFF, ticks >> 48, 0, 0, 1), version=1).bytes


def money(s: Session, n: int) -> None:
    """Casts and arithmetic, also with decimal and varint."""
    chance = random.Random(1)
    t = s.table("k int, c int, quantity int, rate double, price decimal, wei varint, PRIMARY KEY (k, c)")
    s.store(f"INSERT INTO {t} (k, c, quantity, rate, price, wei) VALUES (0, ?, ?, ?, ?, ?)",
            ((c, scatter(c, 50), double(chance.random()), int32(2) + int32(chance.randrange(1 << 24, 1 << 30)),
              b"\1" + chance.randbytes(11)) for c in range(n)), 100)
    for name, selection, rows in (("arithmetic with int and double", "quantity * rate + 1, CAST(quantity AS double) / 3", n),
                                  ("CAST of numbers to text", "CAST(quantity AS text), CAST(rate AS text)", n),
                                  ("product of decimals", "price * quantity", n),
                                  ("quotient of decimals", "price / 3", n),
                                  ("toJson of decimal and varint", "toJson(price), toJson(wei)", n),
                                  ("sum of decimal and varint", "sum(price), sum(wei)", 1),
                                  ("avg of decimal", "avg(price)", 1)):
        s.scans(f"{name}, each row", f"SELECT {selection} FROM {t} WHERE k = 0", rows, per=n)


def times(s: Session, n: int) -> None:
    """Slices by timeuuid, conversions of times, and groups by hour."""
    events = s.table("k int, id timeuuid, v double, PRIMARY KEY (k, id)")
    readings = s.table("k int, at timestamp, v double, PRIMARY KEY (k, at)")
    minutes = range(START_MS, START_MS + n * MINUTE_MS, MINUTE_MS)
    s.fill(f"INSERT INTO {events} (k, id, v) VALUES (0, ?, ?)", ((timeuuid(ms), double(ms)) for ms in minutes), 100)
    s.store(f"INSERT INTO {readings} (k, at, v) VALUES (0, ?, ?)", ((bigint(ms), double(ms)) for ms in minutes), 100)
    s.reads("20 rows from minTimeuuid, with toTimestamp and toDate",
            f"SELECT toTimestamp(id), toDate(id), v FROM {events} WHERE k = 0 AND id >= minTimeuuid(?) LIMIT 20",
            lambda i: (bigint(minutes[scatter(i, n - 20)]),), rows=20)
    s.scans("GROUP BY hour, each row", f"SELECT floor(at, 1h), avg(v) FROM {readings} WHERE k = 0 GROUP BY k, floor(at, 1h)",
            n // 60, per=n)


GROUPS = [Group(money, (100, 10_000), "rows"), Group(times, (600, 60_000), "rows")]
