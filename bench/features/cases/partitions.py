"""Partitions of many rows: slices, pages, time series and counters."""

import time

from features.cases.schemas import PLACES, UNCOMPACTED, WIDE, wide_table
from features.client import COUNTER, DONE, UNPAGED, Expected
from features.data import bigint, double, elements, fields, int32, scatter, text
from features.session import Group, Session

DAY_S = 86_400


def wide(s: Session, n: int) -> None:
    """Slices and pages of one large partition."""
    t = wide_table(s, n)
    select = f"SELECT c, v FROM {t} WHERE k = 0"

    def somewhere(i: int) -> tuple[int]:
        return (10 + scatter(i, n - 20),)

    for place in PLACES:
        s.reads(f"slice of 10 in {place}", f"{select} AND c >= ? LIMIT 10", somewhere, rows=10)
        s.reads(f"reversed slice of 10 in {place}", f"{select} AND c <= ? ORDER BY c DESC LIMIT 10", somewhere, rows=10)
        s.cluster.flush()
    s.reads("one row of a partition", f"{select} AND c = ?", somewhere)
    s.reads("IN of 100 rows", f"{select} AND c IN ?", lambda i: (elements((scatter(i, n) + k * 7919) % n for k in range(100)),),
            rows=100, depth=4)
    s.scans("pages of 100, each row", select, n, per=n, page_rows=100)
    s.scans("reversed pages of 5,000, each row", f"{select} ORDER BY c DESC", n, per=n)
    s.scans("count of a partition, each row", f"SELECT count(*) FROM {t} WHERE k = 0", 1, per=n, first=bigint(n))
    put = s.client.prepare(f"INSERT INTO {t} (k, c, v) VALUES (0, ?, ?)")
    last = s.client.prepare(f"{select} ORDER BY c DESC LIMIT 10", Expected(10))
    s.asks("append, then the last 10 rows", lambda i: put(n + i, text(i)), lambda i: last())
    s.writes("UPDATE IF EXISTS in a partition", f"UPDATE {t} SET v = 'x' WHERE k = 0 AND c = ? IF EXISTS", somewhere, DONE, depth=1)


def timelines(s: Session, n: int) -> None:
    """The newest rows of one partition, and of 20."""
    t, keys = wide_table(s, n, partitions=20), elements(range(20))
    s.cluster.flush()
    for name, limit in ("", ""), (", with PER PARTITION LIMIT", "PER PARTITION LIMIT 10"):
        newest = s.client.prepare(f"SELECT c, v FROM {t} WHERE k IN ? ORDER BY c DESC {limit} LIMIT 10",
                                  Expected(10, int32(n - 1)), UNPAGED)
        s.asks(f"newest 10 of 20 partitions{name}", lambda i: newest(keys), depth=1)
    s.reads("max of the clustering column", f"SELECT max(c) FROM {t} WHERE k = ?", lambda i: (i % 20,), first=int32(n - 1), depth=4)


def bodies(s: Session, n: int) -> None:
    """Small columns beside large ones."""
    t, keys = s.table("k int, c int, name text, body text, PRIMARY KEY (k, c)"), 200_000 // n
    s.store(f"INSERT INTO {t} (k, c, name, body) VALUES (?, ?, 'ann', ?)",
            ((*divmod(i, 100), text(i, n)) for i in range(keys * 100)))
    s.reads("100 names beside bodies", f"SELECT name FROM {t} WHERE k = ?", lambda i: (i % keys,), rows=100, depth=4)


def windows(s: Session, n: int) -> None:
    """A time series with one SSTable for each day."""
    t = s.table("k int, c int, v double, PRIMARY KEY (k, c)",
                f"CLUSTERING ORDER BY (c DESC) AND default_time_to_live = {100 * DAY_S} AND compaction = "
                "{'class': 'TimeWindowCompactionStrategy', 'compaction_window_unit': 'DAYS', 'compaction_window_size': 1}")
    insert, select = f"INSERT INTO {t} (k, c, v) VALUES (?, ?, ?)", f"SELECT c, v FROM {t} WHERE k = ?"
    for day in range(n):
        written_us = int(time.time() - (n - day) * DAY_S) * 10**6
        s.store(f"{insert} USING TIMESTAMP ?",
                ((k, day * 50 + c, double(k / (c + 1)), bigint(written_us)) for k in range(50) for c in range(50)), 50)
    s.reads("latest 10 of a time series", f"{select} LIMIT 10", lambda i: (i % 50,), rows=10)
    s.reads("10 rows of one time window", f"{select} AND c >= ? AND c < ?",
            lambda i: (i % 50, scatter(i, n) * 50, scatter(i, n) * 50 + 10), rows=10)
    s.writes("INSERT with a TTL into a time series", f"{insert} USING TTL {DAY_S}", lambda i: (i % 50, n * 50 + i, double(i)))


def counters(s: Session, n: int) -> None:
    """Counters, in partitions of 100."""
    t = s.table("k int, c int, n counter, PRIMARY KEY (k, c)")
    add = f"UPDATE {t} SET n = n + 1 WHERE k = ? AND c = ?"
    s.fill(add, (divmod(i, 100) for i in range(n)), 100, COUNTER)
    s.cluster.flush()
    s.reads("SELECT of 100 counters", f"SELECT c, n FROM {t} WHERE k = ?", lambda i: (scatter(i, n // 100),), rows=100)
    s.writes("UPDATE of a counter", add, lambda i: divmod(scatter(i, n), 100))
    s.writes("UPDATE of one hot counter", add, lambda i: (0, 0))


def statics(s: Session, n: int) -> None:
    """Static columns."""
    t = s.table("k int, c int, title text STATIC, v text, PRIMARY KEY (k, c)")
    s.store(f"INSERT INTO {t} (k, c, title, v) VALUES (?, ?, 'title', ?)",
            ((k, c, text(c)) for k in range(10) for c in range(n)), 100)
    s.reads("last 20 rows with a static column", f"SELECT title, v FROM {t} WHERE k = ? ORDER BY c DESC LIMIT 20",
            lambda i: (i % 10,), rows=20, first=b"title")
    s.reads("DISTINCT static column", f"SELECT DISTINCT title FROM {t} WHERE k = ?", lambda i: (i % 10,), first=b"title")
    s.writes("UPDATE of a static column", f"UPDATE {t} SET title = ? WHERE k = ?", lambda i: (text(i, 20), i))


def tuples(s: Session, n: int) -> None:
    """Slices and IN over several clustering columns."""
    t = s.table("k int, day int, author text, v text, PRIMARY KEY (k, day, author)")

    def clustering(row: int) -> tuple[int, bytes]:
        return row // 50, b"author%02d" % (row % 50)

    s.store(f"INSERT INTO {t} (k, day, author, v) VALUES (0, ?, ?, ?)", ((*clustering(i), text(i)) for i in range(n)), 100)
    select = f"SELECT v FROM {t} WHERE k = 0 AND"
    s.reads("20 rows after a tuple", f"{select} (day, author) > (?, ?) LIMIT 20", lambda i: clustering(scatter(i, n - 21)), rows=20)
    wanted = [elements(fields(clustering((i + k * 7919) % n)) for k in range(500)) for i in range(10)]
    s.reads("IN of 500 tuples, each row", f"{select} (day, author) IN ?", lambda i: (wanted[i % 10],), rows=500, depth=2, per=500)


def scattered(s: Session, n: int) -> None:
    """Partitions whose rows are spread over many SSTables, and overwritten in each."""
    t = s.table(WIDE, UNCOMPACTED)
    for file in range(n):
        s.store(f"INSERT INTO {t} (k, c, v) VALUES (?, ?, ?)",
                ((k, c, text(c + file)) for k in range(20) for c in (-1, *range(file, 49 * n, n))), 50)
    select = f"SELECT c, v FROM {t} WHERE k = ?"
    s.reads("row that each SSTable overwrites", f"{select} AND c = -1", lambda i: (i % 20,))
    s.reads("slice of 20 across SSTables", f"{select} AND c >= ? LIMIT 20", lambda i: (i % 20, scatter(i, 40 * n)),
            rows=20, depth=8)
    s.scans("partition across SSTables, each row", f"SELECT c, v FROM {t} WHERE k = 0", 49 * n + 1, per=49 * n + 1)


GROUPS = [Group(wide, (20_000, 200_000), "rows"), Group(timelines, (100, 20_000), "rows each"),
          Group(bodies, (1000, 10_000), "bytes"), Group(windows, (5, 50), "windows"), Group(counters, (1000, 100_000), "counters"),
          Group(statics, (100, 10_000), "rows"), Group(tuples, (2000, 100_000), "rows"), Group(scattered, (4, 32), "SSTables")]
