"""Passwords, permissions and masks."""

import contextlib

from connection import Login
from features.cases.schemas import narrow_table
from features.client import Expected, Transport
from features.data import scatter
from features.meter import Case
from features.session import Group, Session


def new_role(s: Session) -> tuple[str, Transport]:
    """Its name is that of no other group or size, because roles outlast the keyspace."""
    login = Login(f"{s.group.name}{s.size}", "a-long-secret")
    s.do(f"CREATE ROLE {login.role} WITH LOGIN = true AND PASSWORD = '{login.password}'")
    return login.role, Transport(login=login)


def logins(s: Session, n: int) -> None:
    """A role that has its permission through other roles."""
    t, (role, transport) = narrow_table(s, 20_000), new_role(s)
    s.cluster.flush()
    for k in range(n):
        s.do(f"CREATE ROLE {role}_{k}", f"GRANT {role}_{k} TO {role}")
    s.do(f"GRANT SELECT ON KEYSPACE b TO {role}_{n - 1}")
    with contextlib.closing(s.connect(transport)) as client:
        select = client.prepare(f"SELECT v FROM {t} WHERE k = ?", Expected(1))
        s.asks("SELECT with permissions", lambda i: select(scatter(i, 20_000)), client=client)
    s.measure("connection with a password", Case(lambda i: s.connect(transport).close(), most_steps=500))


def masks(s: Session, n: int) -> None:
    """Masked columns."""
    t = s.table("k int, c int, card text MASKED WITH mask_inner(0, 4), name text MASKED WITH DEFAULT, PRIMARY KEY (k, c)")
    s.store(f"INSERT INTO {t} (k, c, card, name) VALUES (0, ?, ?, 'ann')", ((c, b"4000%012d" % c) for c in range(n)), 100)
    role, transport = new_role(s)
    s.do(f"GRANT SELECT ON KEYSPACE b TO {role}")
    with contextlib.closing(s.connect(transport)) as client:
        select = client.prepare(f"SELECT card, name FROM {t} WHERE k = 0", Expected(n, b"*" * 12 + b"0000"))
        s.asks("SELECT of two masked columns, each row", lambda i: select(), depth=4, per=n, client=client)


GROUPS = [Group(logins, (1, 30), "roles", passwords=True), Group(masks, (10, 1000), "rows", passwords=True)]
