"""Calls of the endpoints behind the CQL console, activity and settings."""
import json
from typing import Any

from admin_client import ask

MARKUP = '<img src=x onerror=alert(1)>&amp;'


def post(node: Any, path: str, /, login: Any = None, tls: Any = None, **params: Any) -> Any:
    return ask(node, f'POST /api/v1/{path}', login, {'Content-Type': 'application/json'}, json.dumps(params), tls)


def get(node: Any, path: str, login: Any = None) -> Any:
    answer = ask(node, f'GET /api/v1/{path}', login)
    assert answer.status == 200, answer.text
    return answer.json


def attempt(node: Any, statement: str, login: Any = None, **params: Any) -> Any:
    return post(node, 'cql', login, statement=statement, **params)


def run(node: Any, statement: str, login: Any = None, **params: Any) -> Any:
    answer = attempt(node, statement, login, **params)
    assert answer.status == 200, answer.text
    return answer.json


def create_keyspace(node: Any, name: str, login: Any = None, factor: int = 1) -> None:
    run(node, f"CREATE KEYSPACE {name} WITH replication = {{'class': 'SimpleStrategy', 'replication_factor': {factor}}}", login)


def change(node: Any, name: str, value: str, login: Any = None) -> None:
    answer = post(node, 'settings/set', login, name=name, value=value)
    assert answer.status == 200, answer.text
