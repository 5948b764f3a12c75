"""Deletions and expiry, and the reads that follow them."""

import random
import time

from features.cases.schemas import PLACES, WIDE, narrow_table, wide_table
from features.client import Expected
from features.data import int32, scatter, text
from features.meter import Case
from features.session import Group, Session


def ranges(s: Session, n: int) -> None:
    """Many range tombstones in one partition."""
    starts = random.Random(1).sample(range(0, 4 * n, 4), n)
    delete = "DELETE FROM {} WHERE k = ? AND c >= ? AND c < ?"
    alone = s.client.prepare(delete.format(s.table(WIDE)))
    s.measure("range DELETE", Case(lambda k: s.send(alone(k, c, c + 2) for c in starts), n, flushes=True))
    t = wide_table(s, 4 * n)
    s.cluster.flush()
    s.fill(delete.format(t), ((0, c, c + 2) for c in starts))
    select = f"SELECT v FROM {t} WHERE k = 0 AND"
    cut, get = s.client.prepare(delete.format(t)), s.client.prepare(f"{select} c = ?", Expected(1))
    for place in PLACES:
        s.asks(f"row among range tombstones in {place}", lambda i: get(starts[i % n] + 3), depth=8)
        s.reads(f"slice among range tombstones in {place}", f"{select} c >= ? LIMIT 10", lambda i: (4 * scatter(i, n - 5),),
                rows=10, depth=8)
        if place == PLACES[0]:
            s.asks("range DELETE, then a row", lambda i: cut(0, starts[i % n], starts[i % n] + 2),
                   lambda i: get(starts[i % n] + 3), depth=1, most=n // 10)
        s.cluster.flush()


def head(s: Session, name: str, t: str, first: int, rows: int = 1) -> None:
    s.reads(name, f"SELECT c, v FROM {t} WHERE k = 0 LIMIT {rows}", rows=rows, first=int32(first), depth=4)


def queues(s: Session, n: int) -> None:
    """The head of a queue behind deleted or expired rows."""
    t = wide_table(s, n + 100)
    s.fill(f"DELETE FROM {t} WHERE k = 0 AND c = ?", ((c,) for c in range(n)))
    for place in PLACES:
        head(s, f"head behind deleted rows in {place}", t, n)
        s.cluster.flush()
    t = wide_table(s, n + 100)
    s.fill(f"DELETE FROM {t} WHERE k = 0 AND c <= ?", ((c,) for c in range(n)))
    head(s, "head of a queue that is trimmed by c <= ?", t, n)
    t = s.table(WIDE)
    s.fill(f"INSERT INTO {t} (k, c, v) VALUES (0, ?, ?) USING TTL ?", ((c, text(c), int(c < n)) for c in range(n + 100)), 100)
    time.sleep(2)
    s.cluster.flush()
    head(s, "head behind expired rows", t, n)


def covered(s: Session, n: int) -> None:
    """The rows behind one deletion that covers many."""
    t = wide_table(s, n + 100)
    s.cluster.flush()
    head(s, "first 10 rows without a deletion", t, 0, rows=10)
    s.do(f"DELETE FROM {t} WHERE k = 0 AND c < {n}")
    for place in PLACES:
        head(s, f"first 10 rows behind a range deletion in {place}", t, n, rows=10)
        s.cluster.flush()
    s.do(f"DELETE FROM {t} WHERE k = 0", f"INSERT INTO {t} (k, c, v) VALUES (0, {n}, 'x')")
    head(s, "first row after a partition deletion", t, n)


def history(s: Session, n: int) -> None:
    """Paging backward through a partition of which half is deleted."""
    t = wide_table(s, n)
    s.cluster.flush()
    s.store(f"DELETE FROM {t} WHERE k = 0 AND c = ?", ((c,) for c in range(0, n, 4)), 100)
    s.store(f"DELETE FROM {t} WHERE k = 0 AND c > ? AND c < ?", ((c, c + 2) for c in range(0, n, 4)), 100)
    s.scans("reversed pages of 50 among tombstones, each row", f"SELECT c, v FROM {t} WHERE k = 0 ORDER BY c DESC", n // 2,
            per=n // 2, page_rows=50)


def expiry(s: Session, n: int) -> None:
    """Sessions whose TTL is read and renewed."""
    t = narrow_table(s, n)
    s.cluster.flush()
    get = s.client.prepare(f"SELECT v, ttl(v), writetime(v) FROM {t} WHERE k = ?", Expected(1))
    renew = s.client.prepare(f"UPDATE {t} USING TTL ? SET v = ? WHERE k = ?")
    s.asks("SELECT of a TTL, then its renewal", lambda i: get(scatter(i, n)),
           lambda i: renew(3600 + i % 60, text(i), scatter(i, n)), flushes=True)


GROUPS = [Group(ranges, (1000, 10_000), "ranges"), Group(queues, (1000, 10_000), "rows"), Group(covered, (10_000, 100_000), "rows"),
          Group(history, (2000, 40_000), "rows"), Group(expiry, (1000, 50_000), "rows")]
