"""A node with 16 workers creates, uses and drops 10,000 keyspaces, tables, indexes, functions and roles.

Its memory must return to where it was, apart from what docs/reference/limits.md says that it keeps. Run it with -s to
see the memory and the processor time of each round. CHURN_CYCLES sets another number of cycles.
"""
import os

import pytest

from schema_churn import CONFIG, Churn

CYCLES, ROUNDS = int(os.environ.get('CHURN_CYCLES', 10_000)), 10
WARM_UP = 600
# A cycle drops a table and an index, and leaves tombstones in the system tables, which the block cache may hold.
KEPT_KIB_PER_CYCLE, NOISE_KIB = 3, 12 * 1024


@pytest.mark.usefixtures('own_allocator')
def test_dropped_objects_cost_neither_memory_nor_time(make_node):
    node = make_node(config=CONFIG)
    with Churn(node) as churn:
        for _ in range(WARM_UP):
            churn.cycle_everything()
        churn.flush()
        before, tombstones = churn.resident_kib(), []
        for _ in range(ROUNDS):
            cpu_s = node.cpu_s()
            tombstones.append(churn.count_tombstones('system_schema', churn.cycle_everything, CYCLES // ROUNDS))
            churn.flush()
            print(f'{churn.cycles} cycles: {churn.resident_kib() - before:+} KiB, '
                  f'{(node.cpu_s() - cpu_s) * 1000 * ROUNDS / CYCLES:.1f} ms of processor time each')
        churn.await_resident_kib(before + NOISE_KIB + CYCLES * KEPT_KIB_PER_CYCLE)
        assert tombstones[-1] <= 1.5 * tombstones[0], tombstones
    assert node.stop() == 0, node.log()
    node.start()
    node.verify()
