"""Collections and user-defined types."""

from collections.abc import Callable

from features.client import DONE, Expected
from features.data import Value, elements, fields, int32, map_key, scatter, text, text_map
from features.meter import Case
from features.session import Group, Session

SIZES = (10, 1000, 10_000)


def rows_and_depth(n: int) -> tuple[int, int]:
    """Of a table whose collections have n elements, and of the requests for it."""
    return max(8, 20_000 // n), 32 if n < 1000 else 8


def maps(s: Session, n: int) -> None:
    """Maps: whole, by element, and the columns beside them."""
    (keys, depth), entries = rows_and_depth(n), text_map(n)
    t = s.table("k int PRIMARY KEY, name text, m map<text, text>")
    insert = f"INSERT INTO {t} (k, name, m) VALUES (?, 'ann', ?)"

    def element(i: int) -> tuple[Value, ...]:
        return map_key(scatter(i, n)), i % keys

    s.store(insert, ((k, entries) for k in range(keys)))
    s.reads("SELECT of a map", f"SELECT m FROM {t} WHERE k = ?", lambda i: (i % keys,), first=entries, depth=depth)
    s.reads("SELECT of one element of a map", f"SELECT m[?] FROM {t} WHERE k = ?", element, depth=depth)
    s.reads("SELECT of a column beside a map", f"SELECT name FROM {t} WHERE k = ?", lambda i: (i % keys,),
            first=b"ann", depth=depth)
    put = s.client.prepare(f"UPDATE {t} SET m[?] = 'new' WHERE k = ?")
    get = s.client.prepare(f"SELECT m[?] FROM {t} WHERE k = ?", Expected(1, b"new"))
    s.asks("UPDATE of one element of a map, then its SELECT", lambda i: put(*element(i)), lambda i: get(*element(i)), depth=depth)
    s.fill(insert, ((k, entries) for k in range(keys)))
    remove = s.client.prepare(f"DELETE m[?] FROM {t} WHERE k = ?")
    s.asks("DELETE of one element of an unflushed map", lambda i: remove(*element(i)), depth=depth)
    s.do(f"TRUNCATE {t}")
    s.writes("INSERT of a map", insert, lambda i: (i, entries), depth=depth)


def grows(s: Session, name: str, column: str, assignment: str, element: Callable[[int], bytes]) -> None:
    """Times the growth of new collections to the group's size, by one element at a time."""
    add = s.client.prepare(f"UPDATE {s.table(f'k int PRIMARY KEY, x {column}')} SET x = {assignment} WHERE k = ?")
    rows = max(1, 100 // s.size)
    updates = range(s.size * rows)
    s.measure(name, Case(lambda i: s.send(add(elements([element(u)]), i * rows + u % rows) for u in updates), len(updates), True))


def list_table(s: Session, n: int, keys: int) -> str:
    t, whole = s.table("k int PRIMARY KEY, x list<text>"), elements(text(i, 20) for i in range(n))
    s.store(f"INSERT INTO {t} (k, x) VALUES (?, ?)", ((k, whole) for k in range(keys)))
    return t


def sets_and_lists(s: Session, n: int) -> None:
    """Sets, lists, and frozen lists of a user-defined type."""
    keys, depth = rows_and_depth(n)
    grows(s, "addition to a set", "set<text>", "x + ?", lambda i: b"member%07d" % scatter(i, 10**7))
    grows(s, "append to a list", "list<text>", "x + ?", lambda i: text(i, 20))
    replace = s.client.prepare(f"UPDATE {list_table(s, n, keys)} SET x[?] = 'new' WHERE k = ?")
    s.asks("UPDATE of a list by index", lambda i: replace(scatter(i, n), i % keys), depth=depth)
    sets, members = s.table("k int PRIMARY KEY, x set<int>"), ", ".join(str(scatter(i, 10**8)) for i in range(n))
    s.asks("literal INSERT of a set", lambda i: s.client.literal(f"INSERT INTO {sets} (k, x) VALUES ({i}, {{{members}}})"),
           depth=depth, flushes=True)
    s.do("CREATE TYPE b.address (street text, city text, zip int)")
    t, whole = s.table("k int PRIMARY KEY, x frozen<list<address>>"), elements(fields((text(i, 20), b"Bonn", i)) for i in range(n))
    insert = f"INSERT INTO {t} (k, x) VALUES (?, ?)"
    s.store(insert, ((k, whole) for k in range(8)))
    s.reads("SELECT of a frozen list of UDTs", f"SELECT x FROM {t} WHERE k = ?", lambda i: (i % 8,), first=whole, depth=depth)
    s.writes("INSERT of a frozen list of UDTs", insert, lambda i: (i % keys, whole), depth=depth)


def beside_maps(s: Session, n: int) -> None:
    """Conditions, indexes, views and rows beside a map that they do not need."""
    entries = text_map(n)

    def filled(*statements: str) -> str:
        t = s.table("k int PRIMARY KEY, n int, m map<text, text>")
        s.do(*(statement.format(t) for statement in statements))
        s.store(f"INSERT INTO {t} (k, n, m) VALUES (?, 0, ?)", ((k, entries) for k in range(20)))
        return t

    s.writes("UPDATE IF beside a map", f"UPDATE {filled()} SET n = 0 WHERE k = ? IF n = 0", lambda i: (i % 20,), DONE, depth=8)
    for name, derived in {
        "an indexed map": "CREATE INDEX ON {} (ENTRIES(m)) USING 'sai'",
        "a map with a view": "CREATE MATERIALIZED VIEW b.v AS SELECT * FROM {} WHERE k IS NOT NULL AND n IS NOT NULL "
                             "PRIMARY KEY (n, k)",
    }.items():
        s.writes(f"UPDATE of one element of {name}", f"UPDATE {filled(derived)} SET m[?] = 'new' WHERE k = ?",
                 lambda i: (map_key(scatter(i, n)), i % 20), depth=8)
    t = s.table("k int, c int, v int, m map<text, text> STATIC, PRIMARY KEY (k, c)")
    s.store(f"INSERT INTO {t} (k, c, v, m) VALUES (?, 0, 0, ?)", ((k, entries) for k in range(20)))
    s.reads("SELECT of a row beside a static map", f"SELECT v FROM {t} WHERE k = ? AND c = 0", lambda i: (i % 20,), depth=8)


def feeds(s: Session, n: int) -> None:
    """Lists that are prepended to, counted, and removed from by value."""
    keys, depth = rows_and_depth(n)
    grows(s, "prepend to a list", "list<text>", "? + x", lambda i: text(i, 20))
    t = list_table(s, n, keys)
    s.reads("collection_count of a list", f"SELECT collection_count(x) FROM {t} WHERE k = ?", lambda i: (i % keys,),
            first=int32(n), depth=depth)
    remove = s.client.prepare(f"UPDATE {t} SET x = x - ? WHERE k = ?")
    s.asks("removal of an absent value from a list", lambda i: remove(elements([b"absent"]), i % keys), depth=depth)


def tags(s: Session, n: int) -> None:
    """Filters on the collections of a partition's 100 rows."""
    t = s.table("k int, c int, tags set<text>, m map<text, text>, PRIMARY KEY (k, c)")
    s.store(f"INSERT INTO {t} (k, c, tags, m) VALUES (?, ?, ?, ?)",
            ((k, c, elements(map_key(10 * e + c % 10) for e in range(n)), text_map(n + (c % 10 == 0)))
             for k in range(10) for c in range(100)))
    for name, condition in ("CONTAINS", "tags CONTAINS 'key0000013'"), ("CONTAINS KEY", f"m CONTAINS KEY '{map_key(n).decode()}'"):
        s.reads(f"{name} filter, each row", f"SELECT c FROM {t} WHERE k = ? AND {condition} ALLOW FILTERING",
                lambda i: (i % 10,), rows=10, depth=4, per=100)


def user_types(s: Session, n: int) -> None:
    """The fields of a user-defined type that is not frozen, and its JSON."""
    s.do(f"CREATE TYPE b.profile ({', '.join(f'f{i} text' for i in range(n))})")
    t, profile = s.table("k int PRIMARY KEY, p profile"), fields(text(i, 20) for i in range(n))
    s.store(f"INSERT INTO {t} (k, p) VALUES (?, ?)", ((k, profile) for k in range(1000)))
    s.reads("SELECT of one field of a UDT", f"SELECT p.f3 FROM {t} WHERE k = ?", lambda i: (i % 1000,), first=text(3, 20))
    select = f"SELECT toJson(p) FROM {t} WHERE k = "
    document, = s.client.ask(s.client.literal(select + "0")).cells()
    s.reads("toJson of a UDT", select + "?", lambda i: (i % 1000,))
    s.writes("UPDATE of one field of a UDT", f"UPDATE {t} SET p.f3 = ? WHERE k = ?", lambda i: (text(i, 20), i))
    s.writes("INSERT of a UDT with fromJson", f"INSERT INTO {t} (k, p) VALUES (?, fromJson(?))", lambda i: (-i, document))


GROUPS = [Group(maps, SIZES, "elements"), Group(sets_and_lists, SIZES, "elements"), Group(beside_maps, (100, 1000), "elements"),
          Group(feeds, (10, 1000), "elements"), Group(tags, (5, 100), "elements"), Group(user_types, (5, 100), "fields")]
