"""The programs in the wheel. The launcher chooses one by the name that it is called with."""
import os
import pathlib
import subprocess
import sys
from typing import Any

LAUNCHER = pathlib.Path(__file__).resolve().parent / 'home/libexec/ilion/launcher'
# Variables of another installation must not reach a test's node.
FOREIGN = ('CASSANDRA_', 'JVM_', 'ILION_DATA_DIR', 'CQLSH_')


class IlionError(Exception):
    """A node did not start, or a command failed."""


def start(*command: object, **options: Any) -> 'subprocess.Popen[str]':
    environment = {name: value for name, value in os.environ.items() if not name.startswith(FOREIGN)}
    return subprocess.Popen([str(word) for word in command], executable=LAUNCHER, env=environment,
                            stdin=subprocess.DEVNULL, encoding='utf-8', errors='replace', **options)


def run(*command: object) -> str:
    """Returns the command's output, or raises IlionError with its error message."""
    with start(*command, stdout=subprocess.PIPE, stderr=subprocess.PIPE) as process:
        output, errors = process.communicate()
    if process.returncode:
        raise IlionError(f'{command[0]} failed: {errors.strip() or output.strip()}')
    return output


def main() -> None:
    """The entry point of cassandra, cqlsh, nodetool and the other commands."""
    os.execv(LAUNCHER, sys.argv)
