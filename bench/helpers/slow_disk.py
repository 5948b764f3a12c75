"""A file system on a device of the benchmark's own, which delays and counts its reads (programs/slow_disk.c).

It is ext4 on a loop device, so the page cache, read-ahead, RWF_NOWAIT and memory-mapped files work as on any disk. The
counts do not depend on how a server starts its reads. Needs root."""

import contextlib
import os
import pathlib
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from typing import NamedTuple

from servers import BUILD

DELAY_MS = 1
LARGEST_READ_KIB = 256  # a cloud disk counts a larger read as several


class Reads(NamedTuple):
    number: int
    size: int  # in bytes
    rounds: int  # the longest chain of reads in which each began after the one before it had ended


class Disk(NamedTuple):
    root: pathlib.Path
    server: subprocess.Popen[str]

    def restart_count(self, delay_ms: float = DELAY_MS) -> Reads:
        """Waits until no read is open, sets the delay, and returns the reads since the previous call."""
        assert self.server.stdin and self.server.stdout
        print(round(1000 * delay_ms), file=self.server.stdin, flush=True)
        if not (answer := self.server.stdout.readline()):
            sys.exit("bench: the delayed disk has failed; it needs root, FUSE and loop devices")
        return Reads(*map(int, answer.split()))


def run(*command: object) -> str:
    return subprocess.run(list(map(str, command)), check=True, stdout=subprocess.PIPE, text=True).stdout.strip()


@contextlib.contextmanager
def queue_setting(device: str, name: str, value: object) -> Iterator[None]:
    """A loop device keeps its settings when it is detached, so they are restored for its next user."""
    path = pathlib.Path("/sys/block", os.path.basename(device), "queue", name)
    before = path.read_text(encoding="ascii")
    path.write_text(str(value), encoding="ascii")
    try:
        yield
    finally:
        path.write_text(before, encoding="ascii")


@contextlib.contextmanager
def mounted(size: int, read_ahead_kib: int) -> Iterator[Disk]:
    """An empty file system of this many bytes, at first without a delay. Its image is a sparse temporary file."""
    with contextlib.ExitStack() as ends:
        top = pathlib.Path(ends.enter_context(tempfile.TemporaryDirectory(prefix="ilion-bench-")))
        image, root = top / "image", top / "root"
        root.mkdir()
        run("truncate", "-s", size >> 20 << 20, image)
        run("mkfs.ext4", "-q", "-m", 0, "-b", 4096, "-O", "^has_journal", "-E", "lazy_itable_init=0", image)
        # In its own session, it outlives a Ctrl-C until the file system is unmounted.
        disk = Disk(root, ends.enter_context(subprocess.Popen(
            [os.path.join(BUILD, "bench/slow_disk"), image], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True,
            start_new_session=True)))
        disk.restart_count(0)
        os.setpriority(os.PRIO_PROCESS, disk.server.pid, -20)  # or busy cores would lengthen the delay
        ends.callback(run, "umount", "--lazy", image)
        device = run("losetup", "--find", "--show", "--direct-io=on", image)
        ends.callback(run, "losetup", "--detach", device)
        ends.enter_context(queue_setting(device, "max_sectors_kb", LARGEST_READ_KIB))
        ends.enter_context(queue_setting(device, "read_ahead_kb", read_ahead_kib))  # last, since other settings reset it
        run("mount", "-o", "noatime,discard,no_prefetch_block_bitmaps", device, root)
        ends.callback(run, "umount", root)
        yield disk
