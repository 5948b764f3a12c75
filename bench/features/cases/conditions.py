"""Lightweight transactions, and those across partitions."""

from features.client import DONE, Request
from features.data import text
from features.session import DEPTH, Group, Session


def conditions(s: Session, n: int) -> None:
    """Lightweight transactions on one row."""
    t = s.table("k int PRIMARY KEY, n int, v text")
    s.writes("INSERT IF NOT EXISTS", f"INSERT INTO {t} (k, n, v) VALUES (?, 0, ?) IF NOT EXISTS", lambda i: (i, text(i, n)), DONE)
    s.fill(f"INSERT INTO {t} (k, n) VALUES (?, 0)", ((-k,) for k in range(1000)))
    update = s.client.prepare(f"UPDATE {t} SET v = ? WHERE k = ? IF n = 0", DONE)
    s.asks("UPDATE IF", lambda i: update(text(i, n), -(i % 1000)), flushes=True)
    s.contends("UPDATE IF, 16 at once on one key", lambda i: update(text(i, n), 0), 16)


def ledgers(s: Session, n: int) -> None:
    """Conditional batches."""
    t = s.table("k int, c int, v text, PRIMARY KEY (k, c)")
    insert = s.client.prepare(f"INSERT INTO {t} (k, c, v) VALUES (?, ?, ?) IF NOT EXISTS", DONE)
    s.asks("batch of INSERT IF NOT EXISTS, each row", lambda i: insert.batch((i % 64, i * n + c, text(c)) for c in range(n)),
           depth=8, per=n, flushes=True)


def transactions(s: Session, n: int) -> None:
    """Transactions that read and write several partitions."""
    t = s.table("k int PRIMARY KEY, n int", "transactional_mode = 'full'")
    s.fill(f"INSERT INTO {t} (k, n) VALUES (?, 1)", ((k,) for k in range(DEPTH * n)))
    reads = "".join(f"LET a{k} = (SELECT n FROM {t} WHERE k = ?); " for k in range(n))
    updates = f"UPDATE {t} SET n += 1 WHERE k = ?; " * n
    statement = s.client.prepare(f"BEGIN TRANSACTION {reads} IF a0.n > 0 THEN {updates} END IF COMMIT TRANSACTION")

    def transaction(i: int) -> Request:
        keys = range(i % DEPTH * n, (i % DEPTH + 1) * n)
        return statement(*keys, *keys)

    s.asks("transaction", transaction, flushes=True)
    for depth in 16, 128:
        s.contends(f"transaction, {depth} at once on the same keys", lambda i: transaction(0), depth)
    s.reads("SELECT of a transactional table", f"SELECT n FROM {t} WHERE k = ?", lambda i: (i % DEPTH,))


GROUPS = [Group(conditions, (100, 10_000), "bytes"), Group(ledgers, (5, 100), "rows"),
          Group(transactions, (2, 20), "keys", ilion_only=True)]
