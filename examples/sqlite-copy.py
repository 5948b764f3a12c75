#!/usr/bin/env python3
"""Keeps a SQLite copy of a table current. It reads the lines of ilion-cdc from its standard input:

    ilion-cdc --snapshot --checkpoint orders.checkpoint shop.orders | sqlite-copy.py orders.db orders

It applies the lines as they come: ilion-cdc follows a stale one with a correction. With
cdc = {'enabled': true, 'postimage': true} it stores each row as the change has left it. Without
post-images it cannot follow changes of single elements. Collections become JSON text. Static columns
get a row of their own, whose clustering columns are null. The copy does not expire rows. It deletes
ranges correctly if the clustering columns are numbers, texts, times or UUIDs.
"""
import argparse
import ctypes
import errno
import json
import os
import re
import signal
import socket
import sqlite3
import stat
import sys
from collections.abc import Iterator
from typing import Any

Columns = dict[str, Any]
BATCH_BYTES = 1 << 20
LIBC = ctypes.CDLL(None, use_errno=True)
TIME_UUID = re.compile(r'([0-9a-f]{8})-([0-9a-f]{4})-(1[0-9a-f]{3})-([0-9a-f-]{17})')


def quoted(name: str) -> str:
    return '"' + name.replace('"', '""') + '"'


def stored(columns: Columns) -> list[Any]:
    def fits(value: Any) -> bool:
        return not isinstance(value, (list, dict)) and not (isinstance(value, int) and not -2**63 <= value < 2**63)
    return [value if fits(value) else json.dumps(value) for value in columns.values()]


def in_order(value: Any) -> Any:
    """Time UUIDs are sorted by their time, whose parts their text has in reverse."""
    parts = TIME_UUID.fullmatch(value) if isinstance(value, str) else None
    return parts.expand(r'\3\2\1\4') if parts else value


class Copy:
    def __init__(self, db: sqlite3.Connection, name: str, descending: bool) -> None:
        self.db, self.name, self.table, self.descending = db, name, quoted(name), descending
        self.columns = {row[1] for row in db.execute(f'PRAGMA table_info({self.table})')}
        db.create_function('in_order', 1, in_order)

    def add_columns(self, names: list[str]) -> None:
        for name in names:
            if name not in self.columns:
                self.db.execute(f'ALTER TABLE {self.table} ADD {quoted(name)}' if self.columns
                                else f'CREATE TABLE {self.table} ({quoted(name)})')
                self.columns.add(name)

    def write(self, change: Columns, columns: Columns) -> None:
        """The row has a column "$key", because a static row has a shorter key than the others.

        As in the table, a row without values exists only if it was inserted."""
        key, is_update = change['key'], change['operation'] == 'update' or change.get('inserted') is False
        row: Columns = {'$key': json.dumps(key), **key, **columns}
        if not is_update:
            row['$inserted'] = 1
        if not self.columns.issuperset(row):
            self.add_columns(list(row))
            self.db.execute(f'CREATE UNIQUE INDEX IF NOT EXISTS {quoted(self.name + "$key")} ON {self.table} ("$key")')
            self.db.execute(f'CREATE INDEX IF NOT EXISTS {quoted(self.name + "$rows")} '
                            f'ON {self.table} ({", ".join(map(quoted, key))})')
        names = [quoted(name) for name in row]
        self.db.execute(f'INSERT INTO {self.table} ({", ".join(names)}) VALUES ({", ".join("?" * len(row))}) '
                        f'ON CONFLICT ("$key") DO UPDATE SET {", ".join(f"{n} = excluded.{n}" for n in names)}', stored(row))
        if is_update and columns and all(value is None for value in columns.values()):
            empty = ''.join(f' AND {quoted(name)} IS NULL' for name in self.columns - {'$key', *key})
            self.db.execute(f'DELETE FROM {self.table} WHERE "$key" = ?{empty}', [row['$key']])

    def delete(self, change: Columns) -> None:
        conditions: list[str] = []
        values: list[Any] = []
        first, last = ('<', '>') if self.descending else ('>', '<')
        for bound, operator in ('key', '='), ('start', first), ('end', last):
            columns = change.get(bound)
            if not columns:
                continue
            if not self.columns.issuperset(columns):
                return  # no row was ever written
            operator += '=' if change.get(f'{bound}_inclusive') else ''
            names = [quoted(name) if bound == 'key' else f'in_order({quoted(name)})' for name in columns]
            conditions.append(f'({", ".join(names)}) {operator} ({", ".join("?" * len(columns))})')
            values += stored(columns) if bound == 'key' else map(in_order, stored(columns))
        self.db.execute(f'DELETE FROM {self.table} WHERE {" AND ".join(conditions)}', values)

    def apply(self, change: Columns) -> None:
        if change.get('unverified'):
            print(f'sqlite-copy.py: the copy of {change["key"]} may be wrong, because ilion-cdc cannot read that row. '
                  'Upgrade all nodes, use a role with UNMASK, and begin again with --snapshot', file=sys.stderr)
        if change['operation'] == 'truncate':
            if self.columns:
                self.db.execute(f'DELETE FROM {self.table}')
        elif change['operation'].startswith('delete'):
            self.delete(change)
        elif 'after' in change:
            self.write(change, change['after'])
        elif 'added' in change or 'removed' in change:
            sys.exit("sqlite-copy.py: a change of elements needs cdc = {'enabled': true, 'postimage': true}")
        else:
            self.write(change, change['columns'])


def peek() -> bytes:
    """The next bytes of the standard input. Those of a pipe or a socket stay unread."""
    mode = os.fstat(0).st_mode
    if stat.S_ISSOCK(mode):
        with socket.socket(fileno=os.dup(0)) as source:
            return source.recv(BATCH_BYTES, socket.MSG_PEEK)
    if not stat.S_ISFIFO(mode):
        return os.read(0, BATCH_BYTES)
    readable, writable = os.pipe()
    with open(readable, 'rb') as copy:
        while LIBC.tee(0, writable, ctypes.c_size_t(BATCH_BYTES), 0) < 0:
            if ctypes.get_errno() != errno.EINTR:
                raise OSError(ctypes.get_errno(), 'cannot read the standard input')
        os.close(writable)
        return copy.read()


def batches() -> Iterator[list[bytes]]:
    """Whole lines. ilion-cdc saves its checkpoint for what has been read, so the lines are read only
    after the caller has committed them, and asks for more."""
    mode, rest = os.fstat(0).st_mode, b''
    while data := peek():
        *lines, rest = (rest + data).split(b'\n')
        yield lines
        unread = len(data) if stat.S_ISFIFO(mode) or stat.S_ISSOCK(mode) else 0
        while unread:
            unread -= len(os.read(0, unread))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('database', help='the SQLite file')
    parser.add_argument('table', help='the name of the copy in it')
    parser.add_argument('--descending', action='store_true', help='the clustering columns are in descending order')
    options = parser.parse_args()
    db = sqlite3.connect(options.database)
    copy = Copy(db, options.table, options.descending)
    # After Ctrl-C, ilion-cdc ends by itself, and waits for its last lines to be committed.
    signal.signal(signal.SIGINT, lambda *_: signal.signal(signal.SIGINT, signal.SIG_DFL))
    for lines in batches():
        with db:
            for line in lines:
                copy.apply(json.loads(line))


if __name__ == '__main__':
    main()
