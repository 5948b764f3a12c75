"""Pairs of cases which show that a query does not pay for what its answer does not need."""

from typing import NamedTuple

from features.cases.schemas import PLACES

NONE_OF_IT = 2  # the goal where a query should not read what is large in one twin and small in the other


class Twins(NamedTuple):
    title: str
    goal: float  # the most that the query may cost, over its twin
    query: tuple[str, int]  # the name of a case, and its size
    twin: tuple[str, int]
    scale: float = 1  # of the twin's cost


def of_names(title: str, goal: float, query: str, twin: str, size: int) -> Twins:
    return Twins(title, goal, (query, size), (twin, size))


def of_sizes(title: str, goal: float, name: str, large: int, small: int) -> Twins:
    return Twins(title, goal, (name, large), (name, small))


TWINS = [
    of_names("`IN ... ORDER BY ... LIMIT`, over the same with `PER PARTITION LIMIT`", 1.5,
             "newest 10 of 20 partitions", "newest 10 of 20 partitions, with PER PARTITION LIMIT", 20_000),
    *(of_names(f"The first rows behind a range deletion in {place}, over a partition without one", 2,
               f"first 10 rows behind a range deletion in {place}", "first 10 rows without a deletion", 100_000)
      for place in PLACES),
    *(of_names(f"`SELECT JSON` of {columns} columns, over the plain rows", 4, "SELECT JSON of 100 rows", "SELECT of 100 rows",
               columns) for columns in (10, 200)),
    of_sizes("An aggregate function with a state of 1,000 keys, over 100", 1.5, "aggregate into a map, each row", 1000, 100),
    of_sizes("A column beside 10,000 elements, over the same with 10", 10, "SELECT of a column beside a map", 10_000, 10),
    of_sizes("One of 10,000 elements, over one of 10", 40, "SELECT of one element of a map", 10_000, 10),
    *(of_sizes(f"`{verb}` of 5 MB, for each byte, over 100 KB", 1.3, f"{verb} of a blob", 5_000_000, 100_000)._replace(scale=50)
      for verb in ("SELECT", "INSERT")),
    of_sizes("`writetime` of 5 MB, over 100 bytes", NONE_OF_IT, "writetime of a blob", 5_000_000, 100),
    *(of_sizes(f"`writetime` of 5 MB that is overwritten in {place}, over 100 bytes", NONE_OF_IT,
               f"writetime of a blob that is overwritten in {place}", 5_000_000, 100) for place in PLACES),
    of_sizes("`max` of a clustering column of 20,000 rows, over 100", NONE_OF_IT, "max of the clustering column", 20_000, 100),
    of_sizes("A token range that ends before 5 MB, over 100 bytes", NONE_OF_IT, "token range that ends before a blob",
             5_000_000, 100),
    of_names("A common word, over an unindexed `LIKE` scan", 1, "search for a common word", "LIKE scan without an index", 100),
    of_names("Three words that few rows share, over reading every text", 0.05,
             "search for three words that few rows share", "scan of every text", 20_000),
    of_names("An indexed `IN` with `IS NULL`, over the same with `OR`", 1.2,
             "indexed IN with IS NULL", "indexed OR with IS NULL", 20_000),
]
