"""Encryption, compression and checksums of the binary protocol, and the start of a connection."""

import contextlib

from features.cases.schemas import narrow_table
from features.client import Expected, Transport
from features.clusters import client_tls
from features.data import scatter
from features.meter import Case
from features.session import Group, Session


def transports(s: Session, n: int) -> None:
    """SELECT with TLS, with LZ4 and in protocol 5."""
    keys = 2_000_000 // n
    t = narrow_table(s, keys, n)
    s.cluster.flush()
    kinds = {"TLS": Transport(tls=client_tls()), "LZ4": Transport(compressed=True), "protocol 5": Transport(version=5)}
    for name, transport in kinds.items():
        with contextlib.closing(s.connect(transport)) as client:
            select = client.prepare(f"SELECT v FROM {t} WHERE k = ?", Expected(1))
            s.asks(f"SELECT with {name}", lambda i: select(scatter(i, keys)), client=client)


def connections(s: Session, n: int) -> None:
    """New connections and new statements."""
    t = narrow_table(s, 1)
    for name, transport in ("connection", Transport()), ("connection with TLS", Transport(tls=client_tls())):
        s.measure(name, Case(lambda i: s.connect(transport).close(), most_steps=500))
    s.measure("PREPARE of a new statement", Case(lambda i: s.client.prepare(f"SELECT v FROM {t} WHERE k = {i}"), most_steps=2000))


GROUPS = [Group(transports, (100, 10_000), "bytes"), Group(connections)]
