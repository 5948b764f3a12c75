"""Makes a node look like ScyllaDB or DSE: answers chosen queries itself, and passes all else to the node.

Like those, it speaks protocol version 4 at most.
"""
import contextlib
import re
import socketserver
import struct
import threading

import wire

SYNTAX_ERROR, INVALID, PROTOCOL_ERROR, SERVER_ERROR = 0x2000, 0x2200, 0x000A, 0
TYPES = {str: b'\0\x0d', int: b'\0\x09', bool: b'\0\x04', list: b'\0\x22\0\x0d', dict: b'\0\x21\0\x0d\0\x0d'}


def string(text):
    return struct.pack('>H', len(text.encode())) + text.encode()


def value(v):
    if v is None:
        return struct.pack('>i', -1)
    if isinstance(v, (list, dict)):
        items = v if isinstance(v, list) else [item for pair in v.items() for item in pair]
        data = struct.pack('>i', len(v)) + b''.join(map(value, items))
    else:
        data = v.encode() if isinstance(v, str) else struct.pack('>?' if isinstance(v, bool) else '>i', v)
    return struct.pack('>i', len(data)) + data


def result(rows):
    columns = {name: type(v) for row in rows for name, v in row.items()} or {'none': str}
    return (struct.pack('>iii', 2, 1, len(columns)) + string('k') + string('t') +
            b''.join(string(name) + TYPES[kind] for name, kind in columns.items()) + struct.pack('>i', len(rows)) +
            b''.join(value(row.get(name)) for row in rows for name in columns))


def respond(answers, version, opcode, body):
    """(opcode, body), or None for the node's answer."""
    if version > 4:
        return wire.ERROR, struct.pack('>i', PROTOCOL_ERROR) + string('Invalid or unsupported protocol version')
    for pattern, answer in answers.items():
        if opcode == wire.QUERY and re.search(pattern.encode(), body, re.S):
            return (wire.ERROR, struct.pack('>i', answer) + string('refused')) if isinstance(answer, int) else (
                wire.RESULT, result(answer))
    return None


@contextlib.contextmanager
def serving(node, answers):
    """`answers` maps a pattern for a query with its values to rows, which are dicts, or to an error code."""
    class Handler(socketserver.StreamRequestHandler):
        def handle(self):
            with wire.Connection(node, startup=False) as behind:
                while header := self.rfile.read(wire.HEADER.size):
                    version, _, stream, opcode, length = wire.HEADER.unpack(header)
                    body = self.rfile.read(length)
                    if own := respond(answers, version, opcode, body):
                        self.wfile.write(wire.frame(*own, stream, 4 | wire.RESPONSE))
                    else:
                        behind.send(header + body)
                        header = behind.receive(wire.HEADER.size)
                        self.wfile.write(header + behind.receive(wire.HEADER.unpack(header)[-1]))

    with socketserver.ThreadingTCPServer(('127.0.0.1', 0), Handler) as server:
        server.daemon_threads = True
        server.host, server.native_port = server.server_address
        threading.Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
        try:
            yield server
        finally:
            server.shutdown()
