"""Reading a node's audit log."""
import json
import pathlib
from typing import Any


Entry = dict[str, Any]
ENABLED = 'audit_logging_options:\n  enabled: true\n  logger:\n    - class_name: FileAuditLogger\n'


def files_of(node: Any) -> list[pathlib.Path]:
    """Oldest first."""
    return sorted(pathlib.Path(node.dir, 'audit').iterdir())


def entries_of(node: Any) -> list[Entry]:
    """Every whole line must be UTF-8 and JSON, for any idea of what ends a line."""
    data = b''.join(path.read_bytes() for path in files_of(node))
    return [json.loads(line) for line in data[:data.rfind(b'\n') + 1].decode().splitlines()]


def brief(entries: list[Entry]) -> list[tuple[Any, ...]]:
    return [(e['type'], e.get('ks'), e.get('scope')) for e in entries]
