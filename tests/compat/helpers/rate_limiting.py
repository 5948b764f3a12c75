"""Measures what a per-partition rate limit admits."""
import time

import wire

OVERLOADED = 0x1001


def limit(**values):
    return f"per_partition_rate_limit = { {f'max_{kind}_per_second': n for kind, n in values.items()} }"


def is_refused(connection, text):
    connection.send(wire.query(text))
    opcode, _, body = connection.answer()
    assert opcode == wire.RESULT or (int.from_bytes(body[:4], 'big') == OVERLOADED and b'rate limit' in body), body
    return opcode == wire.ERROR


def admitted_each_second(connections, text, n):
    """How many of n requests are admitted, and in how many seconds of the clock."""
    first = int(time.time())
    admitted = sum(not is_refused(connections[i % len(connections)], text) for i in range(n))
    return admitted, int(time.time()) - first + 1
