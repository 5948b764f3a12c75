"""Programs that have less memory than the machine, the page cache of their files included."""

import contextlib
import os
import pathlib
import re
import shutil
import subprocess
import uuid
from collections.abc import Iterator, Sequence


def by_systemd(mib: int) -> Sequence[str]:
    command = ["systemd-run", "--quiet", "--scope", *(["--user"] if os.geteuid() else []),
               "-p", f"MemoryMax={mib}M", "-p", "MemorySwapMax=0"]
    works = shutil.which(command[0]) and subprocess.run([*command, "true"], check=False, capture_output=True).returncode == 0
    return command if works else ()


@contextlib.contextmanager
def limited(mib: int) -> Iterator[Sequence[str]]:
    """What goes before their commands; nothing where there is no way. Control groups of the first version are made here,
    inside our own; those of the second belong to systemd."""
    own = re.search(r"(?m)^\d+:memory:/(.*)$", pathlib.Path("/proc/self/cgroup").read_text(encoding="utf-8"))
    group = pathlib.Path("/sys/fs/cgroup/memory", own[1] if own else "", f"ilion-bench-{uuid.uuid4()}")
    if not own or not os.access(group.parent, os.W_OK):
        yield by_systemd(mib)
        return
    group.mkdir()
    try:
        (group / "memory.limit_in_bytes").write_text(str(mib << 20), encoding="ascii")
        yield "sh", "-c", 'echo $$ >"$0" && exec "$@"', str(group / "cgroup.procs")
    finally:
        group.rmdir()


def forget(directory: pathlib.Path) -> None:
    """Its files leave the page cache."""
    for path in filter(pathlib.Path.is_file, directory.rglob("*")):
        with path.open("rb") as f:
            os.fsync(f.fileno())
            os.posix_fadvise(f.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
