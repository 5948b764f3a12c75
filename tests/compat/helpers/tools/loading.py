"""sstableloader, and LOAD requests that are built by hand (proto/native/load.h, docs/internals/formats.md)."""
import os
import struct
import subprocess

from conftest import require_program

LOAD_SCHEMA, LOAD_FAMILY, LOAD = 0x1C, 0x1D, 0x1E
LIVE_REPLICAS = 0xFFFF
MARKER, EXPIRING, CELLS, BASE, LATE = 0x01, 0x02, 0x10, 0x20, 0x80


def command(*arguments):
    return [str(word) for word in (require_program().parents[1] / 'tools' / 'sstableloader', *arguments)]


def environment(node):
    """Progress files go to the node's directory."""
    return dict(os.environ, XDG_STATE_HOME=node.dir)


def run(node, *arguments):
    return subprocess.run(command('-d', node.host, '-p', node.native_port, *arguments), capture_output=True, text=True,
                          timeout=300, stdin=subprocess.DEVNULL, env=environment(node))


def must_run(node, *arguments):
    done = run(node, *arguments)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def string(text):
    return struct.pack('>H', len(text)) + text.encode()


def vint(n):
    return bytes([n]) if n < 128 else bytes([n & 127 | 128]) + vint(n >> 7)


def vbytes(data):
    return vint(len(data)) + data


def row(cells=(), timestamp=1, ttl=None, expiry=None):
    """With a marker. cells: (column id, value) in the order of the ids."""
    flags = BASE | MARKER | (CELLS if cells else 0) | (EXPIRING if ttl else 0) | (LATE if ttl and expiry >> 31 else 0)
    data = bytes([flags]) + struct.pack('>q', timestamp) + (vint(ttl) + struct.pack('>I', expiry) if ttl else b'')
    data += vint(len(cells)) if cells else b''
    return data + b''.join(struct.pack('>BI', 2 if ttl else 0, column) + vbytes(value) for column, value in cells)


def mutation(table_id, key, rows=(), ranges=()):
    """rows: (encoded clustering, row). ranges: (start, end)."""
    return (b'\1' + table_id.bytes + vbytes(key) + b'\0'
            + vint(len(rows)) + b''.join(vbytes(at) + struct.pack('>I', len(r)) + r for at, r in rows)
            + vint(len(ranges)) + b''.join(vbytes(a) + vbytes(b) + struct.pack('>qI', 1, 1) for a, b in ranges))


def load_body(keyspace, table, *mutations, level=LIVE_REPLICAS):
    return string(keyspace) + string(table) + struct.pack('>H', level) + b''.join(
        struct.pack('>I', len(m)) + m for m in mutations)


def family_body(keyspace, name):
    """system_add_column_family with a CfDef that has these names."""
    fields = b''.join(struct.pack('>BHI', 11, i + 1, len(text)) + text.encode() for i, text in enumerate((keyspace, name)))
    method = b'system_add_column_family'
    return struct.pack('>II', 0x80010001, len(method)) + method + bytes(4) + b'\x0c\0\1' + fields + b'\0\0'
