"""The memory that nodes plan to use, by their logs."""
import os
import re

MIB = 1 << 20


def assert_shares_memory(log, nodes):
    """So many nodes like this one take at most a third of the machine, unless their shares are the smallest."""
    memory = os.sysconf('SC_PHYS_PAGES') * os.sysconf('SC_PAGE_SIZE')
    memtables, cache = re.search(r'(\d+) MiB for memtables, (\d+) MiB for the block cache', log.read_text()).groups()
    assert (int(memtables) + int(cache)) * MIB <= max(memory / nodes, 256 * MIB) / 3
