"""Nodes in a memory cgroup, and loads for them."""
import concurrent.futures
import contextlib
import itertools
import os
import pathlib
import random
import struct
import time

import pytest

import wire
from memory_load import MIB, BulkConnection, noise, peak_mib, query, second_client_is_served
from thrift_client import connected, generated

LOAD_S = float(os.environ.get('ILION_OVERLOAD_S', 1.5))
LIMIT = 256 * MIB
_, t = generated()
VALUES = noise(16 * MIB)
numbers = itertools.count()


@contextlib.contextmanager
def control_group(controller, v1, v2):
    """A group below that of this process, with the given files set."""
    groups = dict(line.split(':', 2)[1:] for line in pathlib.Path('/proc/self/cgroup').read_text().splitlines())
    name = next((name for name in groups if controller in name.split(',')), '')
    path = pathlib.Path(f'/sys/fs/cgroup/{name}{groups[name]}', f'ilion-test-{os.getpid()}-{next(numbers)}')
    try:
        try:
            path.mkdir()
            for file, value in (v1 if name else v2).items():
                path.joinpath(file).write_text(str(value))
        except OSError as e:
            pytest.skip(f'cannot make a control group with a {controller} limit: {e}')
        yield path
    finally:
        with contextlib.suppress(OSError):
            path.rmdir()


def memory_group():
    return control_group('memory', {'memory.limit_in_bytes': LIMIT}, {'memory.max': LIMIT})


def confine(node, *before):
    command = node.command()
    node.command = lambda: [*before, *command]
    return node


def in_group(node, group):
    return confine(node, 'sh', '-c', 'echo $$ >"$0/cgroup.procs" && exec "$@"', str(group))


def count_results(c, requests, tolerated=()):
    c.send(b''.join(requests))
    answers = [c.answer() for _ in requests]
    for opcode, _, body in answers:
        assert opcode == wire.RESULT or struct.unpack_from('>I', body)[0] in tolerated, body[:300]
    return sum(opcode == wire.RESULT for opcode, _, _ in answers)


def value(rng, size):
    at = rng.randrange(len(VALUES) - size)
    return VALUES[at:at + size]


def small_writes(rng):
    return [query(f'INSERT INTO m.wide (key, c, v) VALUES (0x{rng.randrange(50):04x}, 0x{rng.getrandbits(32):08x}, ?)',
                  [value(rng, 4000)], stream=i) for i in range(100)]


def large_writes(rng):
    return [query(f'INSERT INTO m.large (k, v) VALUES ({rng.randrange(60)}, ?)',
                  [value(rng, rng.choice((1, 1, 2, 4, 8)) * MIB)])]


def large_reads(rng):
    return [query(f'SELECT v FROM m.large WHERE k = {rng.randrange(60)}', stream=i) for i in range(3)]


def scans(rng):
    return [query('SELECT * FROM m.wide', page_size=rng.choice((100, 5000)), stream=i) for i in range(3)]


def greedy_scans(rng):
    return [query(rng.choice(('SELECT * FROM m.wide', 'SELECT * FROM m.large', 'SELECT count(v) FROM m.large')))]


def cql_client(make_requests, tolerated):
    def run(node, seed, deadline):
        rng, done = random.Random(seed), 0
        with BulkConnection(node, timeout_s=120) as c:
            while time.monotonic() < deadline:
                done += count_results(c, make_requests(rng), tolerated)
        return done
    return run


def thrift_client(node, seed, deadline):
    rng, done = random.Random(seed), 0
    some = t.SlicePredicate(slice_range=t.SliceRange(b'', b'', False, 50))
    with connected(node, 'm', timeout_s=120) as c:
        while time.monotonic() < deadline:
            with contextlib.suppress(t.TimedOutException):
                c.insert(b'thrift', t.ColumnParent('wide'), t.Column(b'\xff%d' % seed, value(rng, 2 * MIB), done), 1)
                done += len(c.multiget_slice([b'\0\1', b'\0\2'], t.ColumnParent('wide'), some, 1))
    return done


def run_load(nodes, clients):
    with second_client_is_served(nodes[0]), concurrent.futures.ThreadPoolExecutor(len(clients)) as pool:
        deadline = time.monotonic() + LOAD_S
        done = [pool.submit(client, nodes[i % len(nodes)], i, deadline) for i, client in enumerate(clients)]
        assert sum(future.result() for future in done)
    assert all(node.running for node in nodes), [peak_mib(node) for node in nodes if node.running]


def overload(nodes, tolerated=(0x1100, 0x1001, 0x1200)):
    """Writes may time out when the disk is too slow, reads when they wait too long, and greedy scans are refused."""
    too_large = (*tolerated, 0x2200, 0x1300)
    writes, large = cql_client(small_writes, tolerated), cql_client(large_writes, tolerated)
    reads, pages = cql_client(large_reads, tolerated), cql_client(scans, tolerated)
    greedy = cql_client(greedy_scans, too_large)
    for load in ([writes] * 32, [large] * 48, [reads] * 48, [pages] * 40 + [greedy] * 8,
                 [writes, large, reads, pages, greedy, thrift_client] * 8):
        run_load(nodes, load)
