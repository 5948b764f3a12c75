"""Scans of whole tables, aggregates, and user-defined functions."""

from features.cases.schemas import PLACES, SALES_PARTITION_ROWS, narrow_table, quantity, sales_table
from features.client import Failed
from features.data import bigint, int32, scatter, vocabulary
from features.meter import Case
from features.session import Group, Session

TOKEN_MIN, TOKENS, SPLITS = -2**63, 2**64, 256


def aggregates(s: Session, n: int) -> None:
    """Aggregates, filters and exports of a table with partitions of 100 rows."""
    t, partitions = sales_table(s, n), n // SALES_PARTITION_ROWS
    s.scans("count, each row", f"SELECT count(*) FROM {t}", 1, per=n, first=bigint(n))
    for name, query, rows in (
        ("sum, avg and max", f"sum(amount), avg(quantity), max(amount) FROM {t}", 1),
        ("GROUP BY", f"k, sum(amount) FROM {t} GROUP BY k", partitions),
        ("scan of all columns", f"* FROM {t}", n),
        ("filter on a number", f"k, c FROM {t} WHERE quantity = 7 ALLOW FILTERING", sum(quantity(i) == 7 for i in range(n))),
        ("filter on a clustering column", f"k, c FROM {t} WHERE c = 7 ALLOW FILTERING", partitions),
    ):
        s.scans(f"{name}, each row", f"SELECT {query}", rows, per=n)
    s.scans("DISTINCT, each partition", f"SELECT DISTINCT k FROM {t}", partitions, per=partitions)
    s.scans("PER PARTITION LIMIT 1, each partition", f"SELECT * FROM {t} PER PARTITION LIMIT 1", partitions, per=partitions)
    split = s.client.prepare(f"SELECT k, c, amount FROM {t} WHERE token(k) > ? AND token(k) <= ?", page_rows=1000)
    bounds = [bigint(TOKEN_MIN + (TOKENS - 1) * i // SPLITS) for i in range(SPLITS + 1)]

    def export(i: int) -> None:
        if (rows := sum(map(split.read_pages, bounds, bounds[1:]))) != n:
            raise Failed(f"{rows} rows instead of {n}")

    s.measure(f"{SPLITS} token ranges, each row", Case(export, n))


def narrow(s: Session, n: int) -> None:
    """Scans of a table with one row in each partition."""
    t = narrow_table(s, n)
    for place in PLACES:
        s.reads(f"10 partitions from a token in {place}", f"SELECT * FROM {t} WHERE token(k) > ? LIMIT 10",
                lambda i: (bigint(TOKEN_MIN + TOKENS // 100_000 * scatter(i, 99_000)),), rows=10, depth=8)
        s.scans(f"count of small partitions in {place}, each row", f"SELECT count(*) FROM {t}", 1, per=n, first=bigint(n))
        s.cluster.flush()
    s.scans("scan of small partitions, each row", f"SELECT * FROM {t}", n, per=n)


def functions(s: Session, n: int) -> None:
    """A user-defined function."""
    t = sales_table(s, n)
    s.do("CREATE FUNCTION b.gross (net double) RETURNS NULL ON NULL INPUT RETURNS double LANGUAGE java AS "
         "'return Math.round(net * 119) / 100.0;'")
    s.scans("user-defined function, each row", f"SELECT b.gross(amount) FROM {t}", n, per=n)


def histograms(s: Session, n: int) -> None:
    """A user-defined aggregate whose state is a map."""
    t, rows = s.table("k int, c int, word text, PRIMARY KEY (k, c)"), 2000
    s.store(f"INSERT INTO {t} (k, c, word) VALUES (0, ?, ?)", ((c, vocabulary()[c % n].encode()) for c in range(rows)), 100)
    s.do("CREATE FUNCTION b.tally (seen map<text, int>, word text) CALLED ON NULL INPUT RETURNS map<text, int> LANGUAGE java AS "
         "'Integer n = (Integer) seen.get(word); seen.put(word, n == null ? 1 : n + 1); return seen;'",
         "CREATE AGGREGATE b.histogram (text) SFUNC tally STYPE map<text, int> INITCOND {}")
    # Cassandra sends the map in the order of its hash table, so the sum of the counts is checked.
    s.scans("aggregate into a map, each row", f"SELECT collection_sum(map_values(b.histogram(word))) FROM {t} WHERE k = 0", 1,
            per=rows, first=int32(rows))


GROUPS = [Group(aggregates, (100_000, 1_000_000), "rows"), Group(narrow, (20_000, 200_000), "rows"),
          Group(functions, (100, 10_000), "rows"), Group(histograms, (100, 1000), "keys")]
