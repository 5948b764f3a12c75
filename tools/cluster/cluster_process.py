"""Runs commands and steps so that an interrupt ends the tool at once. What a node has begun continues without it."""
import concurrent.futures
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import TypeVar

from cluster_env import Failure
from cluster_layout import Node

PATIENCE_S = 120
FIRST_REPORT_S, REPORT_S = 2, 5
Done = subprocess.CompletedProcess[bytes]
Result = TypeVar('Result')

interrupted = threading.Event()  # only the main thread gets signals; this ends the steps of the others


class Interrupted(BaseException):
    """Ends a step in another thread."""


def pause(seconds: float) -> None:
    if interrupted.wait(seconds):
        raise Interrupted


def call(command: Sequence[str | Path], data: bytes = b'', timeout_s: float = float('inf'), shown: bool = False,
         env: dict[str, str] | None = None, channel: int | None = None) -> Done:
    """Runs a command. Its input and output are files, because a daemon that is starting keeps a pipe open.

    shown: the output goes to the tool's own. channel: a file descriptor that replaces both input and output.
    """
    end = time.monotonic() + timeout_s
    with tempfile.TemporaryFile() as source, tempfile.TemporaryFile() as output, tempfile.TemporaryFile() as errors:
        source.write(data)
        source.seek(0)
        pause(0)
        process = subprocess.Popen(command, stdin=channel or source, stdout=channel or (None if shown else output),
                                   stderr=errors, env=env)
        try:
            while process.poll() is None and time.monotonic() < end:
                pause(0.01)
            late = process.poll() is None
        finally:
            process.kill()
            process.wait()
        output.seek(0)
        errors.seek(0)
        if shown and process.returncode == 0:
            print(errors.read().decode(errors='replace'), end='', file=sys.stderr, flush=True)
        note = f'no end after {timeout_s:.0f} s\n'.encode() if late else b''
        return subprocess.CompletedProcess(command, 1 if late else process.returncode, output.read(), errors.read() + note)


def output_of(what: str, done: Done) -> str:
    """Raises Failure with the command's exit status."""
    output = done.stdout.decode(errors='surrogateescape')
    if done.returncode:
        raise Failure(f'{what}: {(done.stderr.decode(errors="replace") + output).strip() or "a command failed"}', done.returncode)
    return output


def in_parallel(nodes: list[Node], step: Callable[[Node], str | None], progress: Callable[[Node], str] | None = None) -> None:
    """Prints what each step returns as soon as it ends, and the progress of the others every few seconds.

    Fails after all have ended, with every error.
    """
    started = time.monotonic()
    report_at = started + FIRST_REPORT_S
    with concurrent.futures.ThreadPoolExecutor(len(nodes) or 1) as pool:
        try:
            steps = {pool.submit(step, node): node for node in nodes}
            running = set(steps)
            while running:
                ended, running = concurrent.futures.wait(running, 0.5, concurrent.futures.FIRST_COMPLETED)
                for done in ended:
                    if not isinstance(done.exception(), Failure) and done.result():
                        print(done.result(), flush=True)
                if progress and time.monotonic() >= report_at:
                    for node in [node for future, node in steps.items() if future in running]:
                        print(f'{node.name}: {progress(node)} ({took(started)})', flush=True)
                    report_at = time.monotonic() + REPORT_S
        except (KeyboardInterrupt, SystemExit):
            interrupted.set()
            pool.shutdown()
            interrupted.clear()
            raise
    if errors := [error for done in steps if isinstance(error := done.exception(), Failure)]:
        raise Failure('\n'.join(map(str, errors)))


def retry(attempt: Callable[[], Result], may_pass: Callable[[Failure], bool] = lambda _: True,
          patience_s: float = PATIENCE_S) -> Result:
    end = time.monotonic() + patience_s
    while True:
        try:
            return attempt()
        except Failure as e:
            if time.monotonic() > end or not may_pass(e):
                raise
        pause(0.2)


def took(started: float) -> str:
    return f'{time.monotonic() - started:.1f} s'
