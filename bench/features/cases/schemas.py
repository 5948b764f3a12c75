"""Tables that the cases of several areas use."""

from features.data import double, scatter, text, vocabulary
from features.session import Session

PLACES = ("the memtable", "an SSTable")  # of rows, before and after a flush
NARROW = "k int PRIMARY KEY, v text"
WIDE = "k int, c int, v text, PRIMARY KEY (k, c)"
UNCOMPACTED = "compaction = {'class': 'SizeTieredCompactionStrategy', 'enabled': false}"
SALES = "k int, c int, amount double, quantity int, city text, note text, PRIMARY KEY (k, c)"
SALES_PARTITION_ROWS = 100


def narrow_table(s: Session, rows: int, value_bytes: int = 100) -> str:
    """Its rows are not flushed."""
    t = s.table(NARROW)
    s.fill(f"INSERT INTO {t} (k, v) VALUES (?, ?)", ((k, text(k, value_bytes)) for k in range(rows)))
    return t


def wide_table(s: Session, rows: int, partitions: int = 1) -> str:
    """Each partition has so many rows, which are not flushed. Keys begin at 0."""
    t = s.table(WIDE)
    s.fill(f"INSERT INTO {t} (k, c, v) VALUES (?, ?, ?)", ((k, c, text(c)) for k in range(partitions) for c in range(rows)), 100)
    return t


def quantity(row: int) -> int:
    return scatter(row, 1009)


def sales_table(s: Session, rows: int) -> str:
    t, cities = s.table(SALES), [word.encode() for word in vocabulary()[:997]]
    s.store(f"INSERT INTO {t} (k, c, amount, quantity, city, note) VALUES (?, ?, ?, ?, ?, ?)",
            ((*divmod(i, SALES_PARTITION_ROWS), double(scatter(i, 100_000) / 100), quantity(i), cities[scatter(i, 997)], text(i))
             for i in range(rows)), SALES_PARTITION_ROWS)
    return t
