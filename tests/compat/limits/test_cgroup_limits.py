"""A node sizes itself by its control group, and survives overload under a real memory limit.

ILION_OVERLOAD_S sets how long each load lasts.
"""
import contextlib
import os


from cgroups import confine, control_group, in_group, memory_group, overload
from conftest import Node, require_program
from memory_load import create_schema


@contextlib.contextmanager
def running(node):
    try:
        yield node.start()
    finally:
        node.remove()


def test_workers_follow_the_affinity_mask():
    cpu = str(min(os.sched_getaffinity(0)))
    with running(confine(Node(require_program()), 'taskset', '-c', cpu)) as node:
        assert 'Using 1 workers' in open(node.output).read()


def test_workers_follow_the_cpu_quota():
    with control_group('cpu', {'cpu.cfs_quota_us': 80000}, {'cpu.max': '80000 100000'}) as group:
        with running(in_group(Node(require_program()), group)) as node:
            assert 'Using 1 workers' in open(node.output).read()


# ---- loads: each is one client until the deadline, and returns its successes ----


def test_overload_within_256_mib(own_allocator):
    with memory_group() as group, running(in_group(Node(require_program()), group)) as node:
        assert '32 MiB for memtables, 16 MiB for the block cache and 64 MiB for requests' in open(node.output).read()
        create_schema(node)
        overload([node])
        node.kill()
        node.start().verify()  # the commit log is replayed within the limit, too
        assert node.stop() == 0
