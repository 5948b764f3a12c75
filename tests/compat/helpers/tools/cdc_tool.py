"""Runs ilion-cdc, and reads its lines."""
import contextlib
import queue
import subprocess
import threading

from conftest import TOOLS
from rings import PATIENCE_S

ON = "WITH cdc = {'enabled': true}"
PRE, UPDATE, INSERT, DELETE, DELETE_PARTITION, FROM, AFTER, UP_TO, BEFORE, POST = range(10)  # values of cdc$operation


def command(node, *arguments):
    return [TOOLS / 'ilion-cdc', '--host', f'{node.host}:{node.native_port}', *map(str, arguments)]


def run_once(node, *arguments):
    """All writes were acknowledged before, so it needs no delay."""
    return subprocess.run(command(node, '--once', '--delay', 0, *arguments), capture_output=True, text=True, timeout=120)


@contextlib.contextmanager
def following(words):
    """The process, and a function that returns its next line."""
    lines = queue.Queue()
    with subprocess.Popen(words, stdout=subprocess.PIPE, text=True) as process:
        reader = threading.Thread(target=lambda: [lines.put(line) for line in process.stdout])
        reader.start()
        try:
            yield process, lambda: lines.get(timeout=PATIENCE_S)
        finally:
            process.kill()
            reader.join()
