"""What a request costs a node when one construct in it is ten times as large, and how long another client of the same
worker waits meanwhile. The requests are those of tests/compat/helpers/large_requests.py.

    bench/run requests [--times N] [TEXT...]    the cases with TEXT in their names; ILIOND names another program
"""

import argparse
import glob
import multiprocessing
import re
import resource
import socket
import struct
import time
from multiprocessing.connection import Connection
from pathlib import Path
from typing import NamedTuple

import conftest
import large_requests
import wire

# Both clients have one address, whose limit would hold the second one back.
CONFIG = large_requests.CONFIG + "batch_size_fail_threshold: 1GiB\nnative_transport_max_request_data_in_flight_per_ip: 256MiB\n"
SO_TIMESTAMPNS = 35
GROWTH_MAX = 25  # for ten times the size: n log n and caches make it more than 10
NOISE_MS = 50
ADDRESS_SPACE = 3 << 30  # a node whose memory grows with the square ends here


class Cost(NamedTuple):
    cpu_ms: float
    peak_mib: float
    wait_ms: float
    error: str | None


def cpu_ms(pid: int) -> float:
    return sum(int(Path(p).read_text().split()[0]) for p in glob.glob(f"/proc/{pid}/task/*/schedstat")) / 1e6


def memory_mib(pid: int, field: str) -> float:
    return int(re.findall(rf"{field}:\s*(\d+)", Path(f"/proc/{pid}/status").read_text())[0]) / 1024


def watch(node: conftest.Node, parent: Connection) -> None:
    """Sends OPTIONS until told to stop, and reports the longest wait. To leave out the load of the machine, a wait ends
    when the kernel has the answer, and counts for no more than the node's processor time."""
    longest = 0.0
    with wire.Connection(node, timeout_s=600) as other:
        other.socket.setsockopt(socket.SOL_SOCKET, SO_TIMESTAMPNS, 1)
        parent.send(None)
        while not parent.poll(0.002):
            other.send(wire.frame(wire.OPTIONS))
            sent, before = time.time(), cpu_ms(node.process.pid)
            for _, _, stamp in other.socket.recvmsg(4096, 64)[1]:
                seconds, nanoseconds = struct.unpack("qq", stamp)
                longest = max(longest, min((seconds + nanoseconds / 1e9 - sent) * 1000, cpu_ms(node.process.pid) - before))
    parent.send(longest)


def measure(steps: list[object]) -> Cost:
    node = conftest.Node(conftest.program(), config=CONFIG)
    try:
        client = large_requests.Client(node.start())
        resource.prlimit(node.process.pid, resource.RLIMIT_AS, (ADDRESS_SPACE, ADDRESS_SPACE))
        for step in steps[:-1]:
            if error := client.run(step):
                return Cost(0, 0, 0, f"while preparing: {error}")
        pid = node.process.pid
        ours, theirs = multiprocessing.Pipe()
        watcher = multiprocessing.Process(target=watch, args=(node, theirs), daemon=True)
        watcher.start()
        ours.recv()
        Path(f"/proc/{pid}/clear_refs").write_text("5")
        cpu, memory = cpu_ms(pid), memory_mib(pid, "VmRSS")
        error = client.run(steps[-1])
        cpu, memory = cpu_ms(pid) - cpu, memory_mib(pid, "VmHWM") - memory
        ours.send(None)
        return Cost(cpu, memory, ours.recv(), error)
    except (OSError, TypeError, EOFError) as failure:
        return Cost(0, 0, 0, f"NO ANSWER: {failure}")
    finally:
        node.remove()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("texts", nargs="*", metavar="TEXT")
    parser.add_argument("--times", type=float, default=1, help="multiplies both sizes")
    args = parser.parse_args()
    print("| request | n | CPU ms at n, 10n | peak MiB at n, 10n | longest wait ms | |\n|---|---|---|---|---|---|")
    for name, (size, steps) in large_requests.CASES.items():
        if args.texts and not any(text in name for text in args.texts):
            continue
        n = int(size * args.times)
        small, large = measure(steps(n)), measure(steps(10 * n))
        grows = large.cpu_ms > GROWTH_MAX * small.cpu_ms + NOISE_MS or large.peak_mib > GROWTH_MAX * (small.peak_mib + 1)
        remark = ("SUPERLINEAR " if grows else "") + (large.error or "")[:70]
        print(f"| `{name}` | {n:,} | {small.cpu_ms:.0f}, {large.cpu_ms:.0f} | {small.peak_mib:.0f}, {large.peak_mib:.0f} "
              f"| {large.wait_ms:.0f} | {remark} |", flush=True)


if __name__ == "__main__":
    main()
