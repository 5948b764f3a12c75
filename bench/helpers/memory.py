"""Programs that have less memory than the machine, the page cache of their files included."""

import contextlib
import os
import pathlib
import re
import shutil
import subprocess
import sys
import uuid
from collections.abc import Iterator, Sequence


def by_systemd(mib: int) -> Sequence[str]:
    command = ["systemd-run", "--quiet", "--scope", *(["--user"] if os.geteuid() else []),
               "-p", f"MemoryMax={mib}M", "-p", "MemorySwapMax=0"]
    works = shutil.which(command[0]) and subprocess.run([*command, "true"], check=False, capture_output=True).returncode == 0
    return command if works else ()


def group_parent() -> tuple[pathlib.Path, str] | None:
    """The directory in which this process can create a control group, and the file that limits a group's memory."""
    groups = pathlib.Path("/proc/self/cgroup").read_text(encoding="utf-8")
    if own := re.search(r"(?m)^\d+:memory:/(.*)$", groups):
        parent = pathlib.Path("/sys/fs/cgroup/memory", own[1])
        return (parent, "memory.limit_in_bytes") if os.access(parent, os.W_OK) else None
    if own := re.search(r"(?m)^0::/(.*)$", groups):
        # In version 2, a group that has processes cannot limit its children, so the new group is a sibling of ours.
        parent = pathlib.Path("/sys/fs/cgroup", os.path.dirname(own[1]))
        control = parent / "cgroup.subtree_control"
        if os.access(control, os.W_OK) and "memory" in control.read_text(encoding="ascii").split():
            return parent, "memory.max"
    return None


@contextlib.contextmanager
def limited(mib: int) -> Iterator[Sequence[str]]:
    """Yields the prefix of a command that runs within the limit and without swap, or nothing if there is no way.
    The control group is created and removed here, or by systemd if this process may not do so."""
    if not (found := group_parent()):
        yield by_systemd(mib)
        return
    parent, limit = found
    group = parent / f"ilion-bench-{uuid.uuid4()}"
    group.mkdir()
    try:
        (group / limit).write_text(str(mib << 20), encoding="ascii")
        for no_swap in filter(pathlib.Path.exists, (group / "memory.swappiness", group / "memory.swap.max")):
            no_swap.write_text("0", encoding="ascii")
        yield "sh", "-c", 'echo $$ >"$0" && exec "$@"', str(group / "cgroup.procs")
    finally:
        group.rmdir()


@contextlib.contextmanager
def enforced(mib: int) -> Iterator[Sequence[str]]:
    """Like limited, but ends the benchmark if there is no way."""
    with limited(mib) as prefix:
        yield prefix or sys.exit("bench: cannot make a control group; run this as root, or under systemd")


def forget(directory: pathlib.Path) -> None:
    """Its files leave the page cache."""
    for path in filter(pathlib.Path.is_file, directory.rglob("*")):
        with path.open("rb") as f:
            os.fsync(f.fileno())
            os.posix_fadvise(f.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
