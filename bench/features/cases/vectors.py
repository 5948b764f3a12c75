"""Vectors, and the search for the nearest ones."""

import numpy as np
import numpy.typing as npt

from features.cases.indexes import create_indexes
from features.client import Expected, Failed
from features.session import Group, Session
from parts import tell

ROWS, UNFLUSHED, QUERIES = 10_000, 2000, 100
TOPICS, LATENT = 100, 32
LEAST_RECALL = 0.9
INSERT = "INSERT INTO {} (k, tag, v) VALUES (?, ?, ?)"


def embeddings(count: int, dimensions: int) -> npt.NDArray[np.float32]:
    """Like those of a model: topics in a space of few dimensions, projected into many, with noise."""
    chance = np.random.default_rng(1)
    points = chance.standard_normal((TOPICS, LATENT))[chance.integers(TOPICS, size=count)] + chance.standard_normal((count, LATENT))
    made = points @ chance.standard_normal((LATENT, dimensions)) + chance.uniform(-4, 4, (count, dimensions))
    return np.asarray(made / np.linalg.norm(made, axis=1, keepdims=True), ">f4")


def vector_table(s: Session, dimensions: int) -> str:
    return s.table(f"k int PRIMARY KEY, tag int, v vector<float, {dimensions}>")


def vectors(s: Session, n: int) -> None:
    """Vectors without an index: bound, as literals and as JSON."""
    made, t = embeddings(100, n), vector_table(s, n)
    encoded, literals = [v.tobytes() for v in made], [", ".join(f"{x:.9g}" for x in v) for v in made]
    s.store(INSERT.format(t), ((k, 0, v) for k, v in enumerate(encoded)))
    s.reads("SELECT JSON of a vector", f"SELECT JSON v FROM {t} WHERE k = ?", lambda i: (i % 100,), depth=8)
    s.writes("INSERT of a vector", INSERT.format(t), lambda i: (i, 0, encoded[i % 100]))
    s.asks("literal INSERT of a vector", lambda i: s.client.literal(f"INSERT INTO {t} (k, v) VALUES ({-i}, [{literals[i % 100]}])"),
           depth=8, flushes=True)


def nearest(s: Session, n: int) -> None:
    """The search for the nearest of 10,000 vectors."""
    made, t = embeddings(ROWS + UNFLUSHED + QUERIES, n), vector_table(s, n)
    rows, queries = [(k, k % 10, v.tobytes()) for k, v in enumerate(made[:-QUERIES])], made[-QUERIES:]
    create_indexes(s, t, "v", "tag")
    s.once("INSERT of a vector, with its graph", lambda: s.store(INSERT.format(t), rows[:ROWS]), ROWS)
    ten = s.client.prepare(f"SELECT k FROM {t} ORDER BY v ANN OF ? LIMIT 10", Expected(10))
    exact = np.argsort(queries.astype(np.float32) @ made[:ROWS].astype(np.float32).T)[:, -10:]
    hits = sum(int.from_bytes(k, "big") in best for q, best in zip(queries, exact) for k in s.client.ask(ten(q.tobytes())).cells())
    tell(f"{s.cluster.name}'s recall is {hits / exact.size:.3f}")
    if hits < LEAST_RECALL * exact.size:
        raise Failed(f"the recall is below {LEAST_RECALL}")
    for name, where, limit in ("ANN 10", "", 10), ("ANN 100", "", 100), ("ANN 10 of a tenth of the rows", "WHERE tag = 3", 10):
        s.reads(name, f"SELECT k FROM {t} {where} ORDER BY v ANN OF ? LIMIT {limit}", lambda i: (queries[i % QUERIES].tobytes(),),
                rows=limit, depth=4)
    s.fill(INSERT.format(t), rows[ROWS:])
    s.asks(f"ANN 10, with {UNFLUSHED:,} more in the memtable", lambda i: ten(queries[i % QUERIES].tobytes()), depth=4, most=40)


GROUPS = [Group(vectors, (384, 1536), "dimensions"), Group(nearest, (384, 1536), "dimensions")]
