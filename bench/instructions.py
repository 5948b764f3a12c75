"""Instructions that a node executes for each prepared INSERT and SELECT, counted by callgrind.

One connection with one request in flight sends N requests, then 3 N: the difference has only what each request costs.
Unlike times, the figures hardly change from run to run, also on a busy machine: a change that costs one percent shows.
--check fails if a figure is more than 2 % above the one in instructions.json, and --record writes that file.
"""

import argparse
import json
import os
import pathlib
import platform
import re
import subprocess
import sys
import time

from servers import DAEMON, Ilion, stress

KEYS = 1000
NAMES = "prepared INSERT", "prepared SELECT"
RECORDED = pathlib.Path(__file__).with_suffix(".json")
TOLERANCE = 1.02
CALLGRIND = ("valgrind", "--quiet", "--tool=callgrind", "--callgrind-out-file=/dev/null")


def start(daemon: str) -> Ilion:
    """A node with one worker that serves: valgrind makes its start last seconds."""
    node = Ilion(pinned=False, command=(*CALLGRIND, daemon))
    log = os.path.join(node.dir, "logs/system.log")
    for _ in range(600):
        if os.path.exists(log) and "Startup complete" in open(log, encoding="utf-8").read():
            return node
        time.sleep(0.1)
    sys.exit(f"bench: {daemon} did not start; see {log}")


def executed(node: Ilion) -> int:
    """By all threads since the start."""
    said = subprocess.run(["callgrind_control", "-e", str(node.process.pid)], check=True, capture_output=True,
                          text=True).stdout
    return sum(int(n.replace(",", "")) for n in re.findall(r"(?m)^ *Th \d+ +([\d,]+)", said))


def send(node: Ilion, kind: str, requests: int, *more: str) -> int:
    """What the node executes meanwhile. The rows are always the same, so that its tables do not grow."""
    before = executed(node)
    stress(kind, node.native, ["-c", 1, "-k", KEYS, "-s", "-n", requests, *more], pinned=False)
    return executed(node) - before


def per_request(daemon: str, requests: int, wire: str) -> list[float]:
    """Of an INSERT and of a SELECT."""
    node = start(daemon)
    send(node, "write", KEYS)
    figures = []
    for kind in ("write", "read"):
        once = send(node, kind, requests, "-x", "-P", wire)
        figures.append((send(node, kind, 3 * requests, "-x", "-P", wire) - once) / (2 * requests))
    node.close()
    return figures


def toolchain() -> str:
    """Counts are comparable only for one architecture and one compiler."""
    macros = subprocess.run(["cc", "-dM", "-E", "-"], input="", check=True, capture_output=True, text=True).stdout
    compiler = "clang" if "__clang__" in macros else "gcc"
    version = subprocess.run(["cc", "-dumpversion"], check=True, capture_output=True, text=True).stdout.split(".")[0]
    return f"{platform.machine()} {compiler}{version.strip()}"


def record(figures: list[float]) -> None:
    recorded = json.loads(RECORDED.read_text()) | {toolchain(): {name: round(n) for name, n in zip(NAMES, figures)}}
    RECORDED.write_text(json.dumps(recorded, indent=2) + "\n")


def check(figures: list[float]) -> None:
    recorded = json.loads(RECORDED.read_text()).get(toolchain())
    if not recorded:
        sys.exit(f"bench: {RECORDED.name} has no figures for {toolchain()}; bench/run instructions --record adds them")
    worse = [f"A {name} takes {now:,.0f} instructions, {now / recorded[name] - 1:.1%} more than the recorded {recorded[name]:,}."
             for name, now in zip(NAMES, figures) if now > TOLERANCE * recorded[name]]
    if worse:
        sys.exit("\n".join(worse) + "\nA changed function loses its optimization profile, so try scripts/profile first. "
                 "If the cost is intended, run bench/run instructions --record.")


def main() -> None:
    p = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    p.add_argument("--requests", type=int, default=15000, metavar="N")
    p.add_argument("--vs", metavar="ILIOND", help="another build of the daemon, to compare with")
    p.add_argument("--wire", default="native", choices=("native", "native5"), help="version 4 or 5 of the protocol")
    p.add_argument("--vs-wire", choices=("native", "native5"), help="the same build by another one")
    recorded = p.add_mutually_exclusive_group()
    recorded.add_argument("--check", action="store_true", help="compare with the recorded figures")
    recorded.add_argument("--record", action="store_true", help="make these the recorded figures")
    args = p.parse_args()
    if (args.check or args.record) and args.wire != "native":
        p.error("the recorded figures are those of --wire native")
    ours = per_request(DAEMON, args.requests, args.wire)
    other = args.vs or (DAEMON if args.vs_wire else None)
    theirs = per_request(other, args.requests, args.vs_wire or args.wire) if other else None
    for k, name in enumerate(NAMES):
        beside = f", beside {theirs[k]:,.0f}: {ours[k] / theirs[k]:.3f} x" if theirs else ""
        print(f"{name}: {ours[k]:,.0f} instructions{beside}")
    if args.check:
        check(ours)
    if args.record:
        record(ours)


if __name__ == "__main__":
    main()
