"""Searches for words in prose, beside scans of the same texts."""

import random
from collections.abc import Mapping

from features.cases.indexes import ENGLISH, create_indexes
from features.cases.schemas import NARROW
from features.data import text_with
from features.session import Group, Session


def texts_table(s: Session, text_bytes: int, shares: Mapping[str, float]) -> tuple[str, dict[str, set[int]]]:
    """A table in which each word occurs in its share of the rows; and the keys of these rows."""
    chance, t = random.Random(1), s.table(NARROW)
    having = {word: set(chance.sample(range(s.size), round(share * s.size))) for word, share in shares.items()}
    s.store(f"INSERT INTO {t} (k, v) VALUES (?, ?)",
            ((k, text_with([word for word in shares if k in having[word]], k, text_bytes)) for k in range(s.size)))
    return t, having


def pages(s: Session, n: int) -> None:
    """A word that most pages of 10 KB have."""
    t, having = texts_table(s, 10_000, {"repair": 0.66})
    rows = len(having["repair"])
    s.scans("LIKE scan without an index", f"SELECT k FROM {t} WHERE v LIKE '%repair%' ALLOW FILTERING", rows)
    create_indexes(s, t, "v", options=ENGLISH)
    s.scans("search for a common word", f"SELECT k FROM {t} WHERE v : 'repair'", rows)


def tickets(s: Session, n: int) -> None:
    """Several words in texts of 500 bytes."""
    three = {"certificate": 0.075, "compaction": 0.075, "snapshot": 0.075}
    t, having = texts_table(s, 500, {**three, "repair": 0.3, "checksum": 0.1})
    s.scans("scan of every text", f"SELECT k, v FROM {t}", n)
    s.once("build of a word index, each row", lambda: create_indexes(s, t, "v", options=ENGLISH), n)
    for name, words in ("two words", ["repair", "checksum"]), ("three words that few rows share", list(three)):
        rows = len(set.intersection(*(having[word] for word in words)))
        s.scans(f"search for {name}", f"SELECT k FROM {t} WHERE v : '{' '.join(words)}' LIMIT 20", min(rows, 20))
    s.scans("search for either of two words", f"SELECT k FROM {t} WHERE v : 'repair' OR v : 'checksum' LIMIT 20", 20)


GROUPS = [Group(pages, (100, 1000), "pages", ilion_only=True), Group(tickets, (2000, 20_000), "tickets", ilion_only=True)]
