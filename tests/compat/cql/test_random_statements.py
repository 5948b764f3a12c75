"""Random statements against a node: whatever is asked, it answers, with a result that is well formed or
with an error that is not its own fault; it lives on, and so do other connections.

A longer hunt, also against a build with sanitizers (ILIOND names the program):

    python3 tests/compat/cql/test_random_statements.py SEED [STATEMENTS [CONNECTIONS]]

With several connections, which ask at once and about the same tables, a seed does not say all.
"""
import collections
import concurrent.futures
import pathlib
import runpy
import struct
import sys

if __name__ == '__main__':  # conftest.py puts the helpers on the path
    runpy.run_path(pathlib.Path(__file__).resolve().parents[1] / 'conftest.py')

import pytest

import conftest
import cql_random
import wire
from result_reader import Reader

SERVER_ERROR, TIMEOUTS = 0x0000, (0x1000, 0x1100, 0x1200)
VALUES, SKIP_METADATA, PAGE_SIZE, PAGING_STATE, SERIAL, TIMESTAMP = (1, 2, 4, 8, 16, 32)


def check_value(name, value):
    """Is it one of the type?"""
    if value is None or name is None:
        return
    head, args = cql_random.nested(name)
    if head in cql_random.SIZES:
        assert len(value) in (0, cql_random.SIZES[head]), (name, value)
    elif head in ('text', 'ascii'):
        value.decode()
    elif head in ('list', 'set', 'map') and value:
        r = Reader(value)
        for _ in range(r.number('i')):
            for a in args:
                check_value(a, r.bytes())
        r.end()
    elif head in ('tuple', 'udt'):
        r = Reader(value)
        for a in args[:None if value else 0]:
            if r.at < len(value):
                check_value(a, r.bytes())
        r.end()


class Hunt:
    """Sends statements of one seed to one node, and looks at what comes."""

    def __init__(self, node, seed):
        self.node, self.source = node, cql_random.Statements(seed)
        self.r = self.source.r
        self.counts, self.prepared, self.state = collections.Counter(), [], None
        self.last = collections.deque(maxlen=3)  # statements and frames
        self.connection, self.other = wire.Connection(node, timeout_s=30), wire.Connection(node)
        replication = "{'class': 'SimpleStrategy', 'replication_factor': 1}"
        for text in (f'CREATE KEYSPACE IF NOT EXISTS steady WITH replication = {replication}',
                     f'CREATE KEYSPACE IF NOT EXISTS fz WITH replication = {replication}',
                     'CREATE TABLE IF NOT EXISTS steady.t (k int PRIMARY KEY, v text)',
                     "INSERT INTO steady.t (k, v) VALUES (1, 'still here')"):
            self.connection.ask(text)
        self.steady = self.other.ask('SELECT v FROM steady.t WHERE k = 1')
        self.connection.ask('USE fz')

    # ---- questions ----
    def values(self, types=None):
        """[value]s, as many as there are markers, mostly."""
        r = self.r
        if types is None:
            made = [self.source.wire_value() for _ in range(r.randrange(4))]
        else:
            made = [self.source.typed_value(t or 'blob') for t in types]
            made = made[:-1] if r.randrange(20) == 0 else made
        return struct.pack('>H', len(made)) + b''.join(
            struct.pack('>i', -1) if v is None else struct.pack('>i', v) if isinstance(v, int)
            else struct.pack('>i', len(v)) + v for v in made)

    def parameters(self, types=None):
        r = self.r
        flags = (VALUES if types or types is None and r.randrange(3) == 0 else 0) | \
            r.choice((0, 0, 0, PAGE_SIZE, PAGE_SIZE, SKIP_METADATA, SERIAL, TIMESTAMP))
        state = self.state if self.state is not None and r.randrange(4) == 0 else None
        if state is not None:
            flags |= PAGING_STATE
            if r.randrange(8) == 0 and state:
                at = r.randrange(len(state))
                state = state[:at] + bytes([state[at] ^ 1 << r.randrange(8)]) + state[at + 1:]
        body = struct.pack('>HB', r.choices((1, 0, 4, 8, 9, 10, 77), (50, 1, 3, 1, 1, 3, 1))[0], flags)
        body += self.values(types) if flags & VALUES else b''
        body += struct.pack('>i', r.choices((1, 2, 5, 100, 0, -1), (9, 9, 9, 9, 1, 1))[0]) if flags & PAGE_SIZE else b''
        body += struct.pack('>i', len(state)) + state if flags & PAGING_STATE else b''
        body += struct.pack('>H', r.choices((8, 9, 1), (9, 9, 1))[0]) if flags & SERIAL else b''
        return body + (struct.pack('>q', r.randrange(-2, 2**62)) if flags & TIMESTAMP else b'')

    def long(self, text):
        raw = text.encode('utf-8', 'surrogatepass')
        return struct.pack('>I', len(raw)) + raw

    def batch(self):
        r, parts = self.r, []
        for _ in range(r.randrange(4)):
            if self.prepared and r.randrange(2):
                identity, types = r.choice(self.prepared)
                parts.append(b'\1' + struct.pack('>H', len(identity)) + identity + self.values(types))
            else:
                text = r.choice((self.source.insert, self.source.update, self.source.delete,
                                 self.source.text))()
                parts.append(b'\0' + self.long(text) + self.values())
        return wire.frame(wire.BATCH, bytes([r.choices((0, 1, 2, 3), (9, 5, 5, 1))[0]]) + struct.pack('>H', len(parts)) +
                          b''.join(parts) + struct.pack('>HB', 1, 0))

    def question(self):
        r = self.r
        what = r.randrange(10)
        if what == 0 and len(self.source.tables) > 3:
            return 'a batch', self.batch()
        if what < 4 and self.prepared and r.randrange(2):
            identity, types = r.choice(self.prepared[-8:])
            return f'EXECUTE {types}', wire.frame(
                wire.EXECUTE, struct.pack('>H', len(identity)) + identity + self.parameters(types))
        text = self.source.text()
        if what < 4 and not text.startswith('CREATE'):
            return text, wire.frame(wire.PREPARE, self.long(text))
        return text, wire.frame(wire.QUERY, self.long(text) + self.parameters(list(self.source.markers)))

    # ---- answers ----
    def check(self, asked, answer):
        assert answer is not None, f'the connection was closed by: {asked}'
        opcode, _, body = answer
        r = Reader(body)
        if opcode == wire.ERROR:
            code, text = r.number('I'), r.string()
            self.counts[f'{code:04x}'] += 1
            self.source.refused(asked, text)
            assert text and code != SERVER_ERROR and code not in TIMEOUTS, f'{code:x} {text}: {asked}'
            return
        assert opcode == wire.RESULT, (opcode, asked)
        kind = r.number('i')
        self.counts[kind] += 1
        if kind == 2:
            types, self.state = r.metadata()
            rows = r.number('i')
            self.counts['rows'] += rows
            for _ in range(rows):
                for t in types:
                    check_value(t, r.bytes())
            r.end()
        elif kind == 4:
            identity = r.take(r.number('H'))
            self.prepared.append((identity, r.metadata(prepared=True)[0]))
            r.metadata()
            r.end()

    def run(self, n):
        for i in range(n):
            asked, frame = self.question()
            self.last.append(f'{asked} {frame.hex()}')
            try:
                self.connection.send(frame)
                self.check(asked, self.connection.answer())
            except Exception as e:
                raise AssertionError(f'statement {i}: {asked}\n{e!r}\n{self.node.log()}') from e
            if i % 100 == 0:
                assert self.other.ask('SELECT v FROM steady.t WHERE k = 1') == self.steady
        assert self.node.running

    def after_a_crash(self):
        """What was written can be read."""
        self.node.kill()
        self.node.start()
        with wire.Connection(self.node, timeout_s=30) as c:
            assert c.ask('SELECT v FROM steady.t WHERE k = 1') == self.steady
            for t in self.source.tables:
                c.send(wire.query(f'SELECT * FROM fz.{t.name}'))
                self.check(t.name, c.answer())


def hunt(seed, n, connections=1):
    node = conftest.Node(conftest.require_program()).start()
    try:
        hunts = [Hunt(node, seed * 1000 + i) for i in range(connections)]
        try:
            with concurrent.futures.ThreadPoolExecutor(connections) as pool:
                list(pool.map(lambda h: h.run(n), hunts))
        except AssertionError as e:  # with several connections, another's statement may be the cause
            raise AssertionError('\n'.join(t for h in hunts for t in h.last)) from e
        hunts[0].after_a_crash()
        assert node.stop() == 0, node.log()
        return sum((h.counts for h in hunts), collections.Counter())
    finally:
        node.remove()


@pytest.mark.parametrize('seed', (1, 2, 3))
def test_random_statements(seed):
    counts = hunt(seed, 2000)
    assert min(counts[1], counts[2], counts[4], counts['rows']) > 50, counts  # no talk past the node


if __name__ == '__main__':
    print(hunt(*map(int, sys.argv[1:2] + (sys.argv[2:] or ['10000']))))
