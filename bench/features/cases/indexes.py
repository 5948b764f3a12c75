"""Secondary indexes and materialized views."""

import functools
import itertools
from collections.abc import Callable, Sequence
from typing import NamedTuple

from features.client import Expected
from features.data import Value, bigint, elements, map_key, scatter, text
from features.session import Group, Session, retry

CUSTOMERS = "k int PRIMARY KEY, email text, city text, price int, body text"
INSERT = "INSERT INTO {} (k, email, city, price, body) VALUES (?, ?, ?, ?, ?)"
INDEXED = ("email", "city", "price")
PRICES, LIMIT, VARIANTS = 1_000_003, 20, 40
BUILD_S = 600
ENGLISH = "WITH OPTIONS = {'index_analyzer': 'english'}"


class Customer(NamedTuple):
    k: int
    email: bytes
    city: bytes
    price: int
    body: bytes


def customer(k: int) -> Customer:
    return Customer(k, b"user%d@example.org" % scatter(k, 2**32), b"city%d" % scatter(k, 199), scatter(k + 5, PRICES), text(k))


def create_indexes(s: Session, t: str, *targets: str, options: str = "") -> None:
    """Returns when they are built."""
    s.do(*(f"CREATE INDEX ON {t} ({target}) USING 'sai' {options}" for target in targets))
    s.cluster.settle()


def searches(s: Session, t: str, place: str, rows: Sequence[Customer]) -> None:
    def search(name: str, where: str, values: Callable[[Customer], Sequence[Value]], matches: Callable[..., object]) -> None:
        """The values are derived from some of the rows, and `matches` gets a row and those values."""
        if not s.wants(name := f"{name}, by an index in {place}"):
            return
        statement, variants = s.client.prepare(f"SELECT k, price FROM {t} WHERE {where} LIMIT {LIMIT}"), []
        for given in map(values, rows[::len(rows) // VARIANTS]):
            found = itertools.islice((row for row in rows if matches(row, *given)), LIMIT)
            variants.append(statement(*given)._replace(expected=Expected(len(list(found)))))
        s.asks(name, lambda i: variants[i % len(variants)], depth=8)

    unique = s.client.prepare(f"SELECT k, price FROM {t} WHERE email = ?", Expected(1))
    s.asks(f"unique value, by an index in {place}", lambda i: unique(rows[scatter(i, len(rows))].email), depth=8)
    search("20 rows of a value", "city = ?", lambda r: (r.city,), lambda r, city: r.city == city)
    for name, width in ("narrow range", LIMIT * PRICES // len(rows)), ("20 rows of a wide range", PRICES // 10):
        search(name, "price >= ? AND price < ?", lambda r: (r.price, r.price + width), lambda r, low, high: low <= r.price < high)
    search("value and range", "city = ? AND price > ?", lambda r: (r.city, 800_000 + r.k % 1000),
           lambda r, city, low: r.city == city and r.price > low)
    if s.ilion:
        search("OR of two values", "city = ? OR email = ?", lambda r: (r.city, r.email),
               lambda r, city, email: r.city == city or r.email == email)


def indexes(s: Session, n: int) -> None:
    """The build of storage-attached indexes, and queries by them."""
    rows, t = [customer(k) for k in range(n)], s.table(CUSTOMERS)
    s.store(INSERT.format(t), rows)

    def build() -> None:
        create_indexes(s, t, *INDEXED)
        retry(functools.partial(s.do, f"SELECT k FROM {t} WHERE email = 'a' AND city = 'b' AND price = 1"), BUILD_S)

    s.once("build of three indexes, each row", build, n)
    searches(s, t, "an SSTable", rows)
    t = s.table(CUSTOMERS)
    create_indexes(s, t, *INDEXED)
    s.fill(INSERT.format(t), rows)
    searches(s, t, "the memtable", rows)


def indexed_writes(s: Session, n: int) -> None:
    """Writes to tables with indexes."""
    t = s.table(CUSTOMERS)
    create_indexes(s, t, *INDEXED)
    s.writes("INSERT with three indexes", INSERT.format(t), customer)
    if s.ilion:
        create_indexes(s, t := s.table(CUSTOMERS), *INDEXED)
        create_indexes(s, t, "body", options=ENGLISH)
        s.writes("INSERT with a word index and three others", INSERT.format(t), customer)
    t = s.table(CUSTOMERS)
    s.do(f"CREATE INDEX ON {t} (city) USING 'legacy_local_table'")
    s.writes("INSERT with a legacy index", INSERT.format(t), customer)


def catalogs(s: Session, n: int) -> None:
    """Deep paging by an index, and an index on a set."""
    t = s.table("k int PRIMARY KEY, shelf int, tags set<text>, v text")
    create_indexes(s, t, "shelf", "tags")
    s.store(f"INSERT INTO {t} (k, shelf, tags, v) VALUES (?, ?, ?, ?)",
            ((k, k % 10, elements(map_key(tag) for tag in (k % 50, 50 + k % 7)), text(k)) for k in range(n)))
    for name, where, rows in ("a value", "shelf = 3", n // 10), ("a range", "shelf >= 8", n // 5):
        s.scans(f"all pages of 100 of {name} by an index, each row", f"SELECT k, v FROM {t} WHERE {where}", rows, per=rows,
                page_rows=100)
    s.reads("20 rows with two tags, by an index", f"SELECT k, v FROM {t} WHERE tags CONTAINS ? AND tags CONTAINS ? LIMIT 20",
            lambda i: (map_key(i % 50), map_key(50 + i % 7)), rows=20, depth=4)


def open_tickets(s: Session, n: int) -> None:
    """An indexed IN beside a filter on null."""
    t = s.table("org int, nr int, status text, assignee text, v text, PRIMARY KEY (org, nr)")
    create_indexes(s, t, "status")
    unresolved = range(0, n, n // 40)
    s.fill(f"INSERT INTO {t} (org, nr, status, assignee, v) VALUES (0, ?, 'closed', 'ann', ?)",
           ((nr, text(nr)) for nr in range(n) if nr not in unresolved[::2]), 100)
    s.store(f"UPDATE {t} SET status = ? WHERE org = 0 AND nr = ?",
            ((b"new" if i % 4 < 2 else b"open", nr) for i, nr in enumerate(unresolved)))
    for name, status in ("IN", "status IN ('new', 'open')"), ("OR", "(status = 'new' OR status = 'open')"):
        s.reads(f"indexed {name} with IS NULL",
                f"SELECT nr FROM {t} WHERE org = 0 AND {status} AND assignee IS NULL ALLOW FILTERING", rows=20, depth=4)


def views(s: Session, n: int) -> None:
    """The build of a materialized view, and writes to its table."""
    t = s.table("k int PRIMARY KEY, city int, v text")
    insert = f"INSERT INTO {t} (k, city, v) VALUES (?, ?, ?)"
    s.store(insert, ((k, k % 199, text(k)) for k in range(n)))

    def check() -> None:
        s.cluster.settle()
        s.client.ask(s.client.literal("SELECT count(*) FROM b.v", Expected(1, bigint(n))))

    def build() -> None:
        s.do(f"CREATE MATERIALIZED VIEW b.v AS SELECT * FROM {t} WHERE city IS NOT NULL AND k IS NOT NULL PRIMARY KEY (city, k)")
        retry(check, BUILD_S)
        s.cluster.flush()

    s.once("build of a view, each row", build, n)
    s.writes("INSERT with a view", insert, lambda i: (n + i, i % 199, text(i)))
    s.writes("UPDATE of a view's key", f"UPDATE {t} SET city = ? WHERE k = ?", lambda i: (i, scatter(i, n)))


GROUPS = [Group(indexes, (20_000, 200_000), "rows"), Group(indexed_writes), Group(catalogs, (10_000, 100_000), "rows"),
          Group(open_tickets, (2000, 20_000), "rows", ilion_only=True), Group(views, (20_000, 100_000), "rows")]
