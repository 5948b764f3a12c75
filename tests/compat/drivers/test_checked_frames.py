"""Version 5 of the binary protocol by hand: frames cut and joined as no driver does it, and damage."""
import random
import struct
import threading

import pytest

import wire
from wire import CheckedConnection, Connection, checked, checked_parts, frame

PROTOCOL_ERROR = 0x000A
VALUE = 'ab' * 300_000  # several frames, there and back


def query(text, stream=0):
    return wire.query(text, stream, version=5)


@pytest.fixture(scope='module')
def table(node):
    with Connection(node) as c:
        c.ask("CREATE KEYSPACE checked WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}")
        c.ask('CREATE TABLE checked.t (k int PRIMARY KEY, v blob)')
        c.ask('INSERT INTO checked.t (k, v) VALUES (1, 0xCAFE)')
        yield node
        c.ask('DROP KEYSPACE checked')


def test_messages_joined_and_cut(table):
    """Many in one frame, one in many, and all of it in pieces of any size."""
    small = [query('SELECT v FROM checked.t WHERE k = 1', i) for i in range(200)]
    large = query(f'INSERT INTO checked.t (k, v) VALUES (2, 0x{VALUE})', 1000)
    everything = (checked(b''.join(small[:100])) + checked_parts(large) + checked(b'') +
                  b''.join(checked(m) for m in small[100:]))
    rng = random.Random(5)
    with CheckedConnection(table) as c:
        for longest in 100, 10_000, 1_000_000:
            at = 0
            while at < len(everything):
                n = rng.randint(1, longest) if at < 20_000 else 100_000
                c.send(everything[at:at + n])
                at += n
            answers = [c.answer() for _ in range(201)]
            assert sorted(stream for _, stream, _ in answers) == list(range(200)) + [1000]
            assert all(opcode == wire.RESULT for opcode, _, _ in answers)
        c.send(checked(query('SELECT v FROM checked.t WHERE k = 2')))
        assert c.answer()[2].endswith(bytes.fromhex(VALUE))


def test_more_requests_than_may_run(table):
    """Frames stay half read while too many are under way, or too many bytes."""
    with CheckedConnection(table) as c:
        messages = [query('SELECT v FROM checked.t WHERE k = 1', i) for i in range(6000)]
        frames = b''.join(checked(b''.join(messages[i:i + 1500])) for i in range(0, 6000, 1500))
        sender = threading.Thread(target=c.send, args=(frames,))
        sender.start()
        assert sorted(c.answer()[1] for _ in range(6000)) == list(range(6000))
        sender.join()


def test_bytes_in_flight(make_node):
    node = make_node(config='native_transport_max_concurrent_requests_in_bytes: 10000\n')
    with CheckedConnection(node) as c:
        padded = [query('SELECT key FROM system.local /*%s*/' % ('x' * 4000), i) for i in range(100)]
        c.send(checked(b''.join(padded[:30])) + b''.join(checked(m) for m in padded[30:]))
        assert sorted(c.answer()[1] for _ in range(100)) == list(range(100))


def damaged(data, at):
    return data[:at] + bytes([data[at] ^ 4]) + data[at + 1:]


GOOD = checked(query('SELECT v FROM checked.t WHERE k = 1'))
BAD = {
    'its header has the checksum': damaged(GOOD, 1),
    'its payload has the checksum': damaged(GOOD, 30),
    'self-contained': checked(query('SELECT')[:20]) + GOOD,
    'crosses the boundary': checked(query('SELECT')[:20], whole=False) + GOOD,
    'Invalid message version': checked(wire.query('SELECT v FROM checked.t', version=4)),
    'Request is too big': checked(frame(wire.QUERY, version=5, length=2**30)),
}


@pytest.mark.parametrize('says', BAD)
def test_damage_ends_one_connection(table, says):
    with CheckedConnection(table) as other, CheckedConnection(table) as c:
        c.send(GOOD + BAD[says])
        bodies = {opcode: body for opcode, _, body in (c.answer(), c.answer())}  # the error may overtake the result
        assert bodies[wire.RESULT].endswith(b'\xca\xfe')
        assert struct.unpack_from('>I', bodies[wire.ERROR]) == (PROTOCOL_ERROR,) and says.encode() in bodies[wire.ERROR]
        assert c.closed()
        other.send(GOOD)
        assert other.answer()[2].endswith(b'\xca\xfe')
    if 'checksum' in says:
        assert 'Closing the connection of 127.0.0.1:' in table.log() and says in table.log()


def result_columns(body):
    """The flags of a ROWS result's metadata, and the id that follows when they say so."""
    kind, flags, _ = struct.unpack_from('>iii', body)
    assert kind == 2
    return flags, body[14:30] if flags & 8 else None


def test_metadata_of_prepared_statements(table):
    """Who knows other columns than those that come is told the new ones; who knows them is not."""
    text = b'SELECT * FROM checked.t WHERE k = 1'

    def prepare(c):
        c.send(checked(frame(wire.PREPARE, struct.pack('>I', len(text)) + text + bytes(4), version=5)))
        body = c.answer()[2]
        assert struct.unpack_from('>IH', body) == (4, 16) and body[22:24] == b'\0\x10'
        return body[6:22], body[24:40]

    def execute(c, id, columns, skip=2):
        c.send(checked(frame(wire.EXECUTE, b'\0\x10' + id + b'\0\x10' + columns +
                             struct.pack('>HI', 1, skip), version=5)))
        return c.answer()

    with CheckedConnection(table) as one, CheckedConnection(table) as two:
        id, columns = prepare(one)
        assert result_columns(execute(one, id, columns)[2]) == (4, None)  # no metadata
        assert result_columns(execute(one, id, columns, skip=0)[2]) == (1, None)
        assert result_columns(execute(one, id, bytes(16))[2]) == (9, columns)
        one.send(checked(query('ALTER TABLE checked.t ADD w int')))
        assert one.answer()[0] == wire.RESULT
        opcode, _, body = execute(two, id, columns)
        assert opcode == wire.ERROR and body[:4] == b'\0\0\x25\0' and body.endswith(b'\0\x10' + id)
        same, changed = prepare(one)
        assert same == id and changed != columns
        assert result_columns(execute(two, id, columns)[2]) == (9, changed)


def test_unprepared_tells_any_id(table):
    for id in b'', b'x', b'0123456789abcde', b'y' * 300:
        with Connection(table) as c:
            c.send(frame(wire.EXECUTE, struct.pack('>H', len(id)) + id + struct.pack('>HB', 1, 0)))
            opcode, _, body = c.answer()
            assert opcode == wire.ERROR and body[:4] == b'\0\0\x25\0'
            assert body.endswith(struct.pack('>H', len(id)) + id)


def test_old_versions_hear_at_once(table):
    """Headers of versions 1 and 2 have eight bytes, and so has their whole OPTIONS."""
    for version in 1, 2:
        with Connection(table, startup=False) as c:
            c.send(bytes([version, 0, 7, wire.OPTIONS]) + bytes(4))
            answer = c.receive(4000)
            assert answer[:4] == bytes([version | wire.RESPONSE, 0, 7, wire.ERROR])
            assert b'unsupported protocol version' in answer


def started(c, version=4, **options):
    options = dict({'CQL_VERSION': '3.0.0'}, **options)
    body = struct.pack('>H', len(options)) + b''.join(
        struct.pack('>H', len(s)) + s.encode() for pair in options.items() for s in pair)
    c.send(frame(wire.STARTUP, body, version=version))
    return c.answer()[0] == wire.READY


def test_startup_options(table):
    for version in 4, 5:
        for options, right in (
                ({'CQL_VERSION': '4.0.0'}, True), ({'CQL_VERSION': '3.4.5'}, True),
                ({'CQL_VERSION': '10.0.0'}, True), ({'CQL_VERSION': '2.0.0'}, False),
                ({'CQL_VERSION': 'x'}, False), ({'COMPRESSION': 'LZ4'}, True),
                ({'COMPRESSION': 'Snappy'}, version < 5), ({'COMPRESSION': 'gzip'}, False)):
            with Connection(table, startup=False) as c:
                assert started(c, version, **options) == right, (version, options)


def test_conditional_writes_tell_their_columns(table):
    """Whatever PREPARE said of them, and also to who wants to do without."""
    text = b'INSERT INTO checked.t (k, v) VALUES (77, 0x00) IF NOT EXISTS'
    with Connection(table) as c:
        c.send(frame(wire.PREPARE, struct.pack('>I', len(text)) + text))
        id = c.answer()[2][6:22]
        for applied in True, False:
            c.send(frame(wire.EXECUTE, b'\0\x10' + id + struct.pack('>HB', 1, 2)))
            kind, flags, n = struct.unpack_from('>iii', c.answer()[2])
            assert (kind, flags, n == 1) == (2, 1, applied)


def test_keyspace_and_time_of_a_request(table):
    """Names without a keyspace mean the one given; what expires does so at the second that is given."""
    def ask(c, text, now):
        text = text.encode()
        c.send(checked(frame(wire.QUERY, struct.pack('>I', len(text)) + text + struct.pack('>HI', 1, 0x180) +
                             struct.pack('>H', 7) + b'checked' + struct.pack('>i', now), version=5)))
        return c.answer()

    with CheckedConnection(table) as c:
        assert ask(c, 'INSERT INTO t (k, v) VALUES (5, 0x00) USING TTL 20', 0)[0] == wire.RESULT
        for now, left in (0, 20), (10, 10), (19, 1):
            assert ask(c, 'SELECT ttl(v) FROM t WHERE k = 5', now)[2].endswith(struct.pack('>iii', 1, 4, left))
        assert ask(c, 'SELECT ttl(v) FROM t WHERE k = 5', 20)[2].endswith(struct.pack('>i', 0))
        c.send(checked(query('SELECT * FROM t')))  # it was for these requests alone
        assert b'No keyspace has been specified' in c.answer()[2]
