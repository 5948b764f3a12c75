"""Helpers for the tests of relayed requests, the overview and the history."""
from typing import Any

from admin_client import ask
from waiting import eventually


def relayed(via: Any, target: Any, request: str, login: Any = None) -> Any:
    """Repeats a request that a busy machine kept from starting in time."""
    method, path = request.split()
    line = f"{method} /api/v1/{path}{'&' if '?' in path else '?'}node={target.host}"
    return eventually(lambda: 'was not run' not in (answer := ask(via, line, login)).text and answer)


def repair(via: Any, target: Any, keyspace: str) -> str:
    """The state in which it ends."""
    number = relayed(via, target, f'POST repair?keyspace={keyspace}').json.get('number')
    return str(eventually(
        lambda: (state := relayed(via, target, f'GET repair?number={number}').json.get('state', 'refused')) != 'running'
        and state))


def get(node: Any, path: str, login: Any = None) -> Any:
    answer = ask(node, f'GET /api/v1/{path}', login)
    assert answer.status == 200, answer.text
    return answer.json


def entry(via: Any, node: Any) -> Any:
    """A node in the overview of another."""
    return next(n for n in get(via, 'overview')['nodes'] if n['address'] == node.host)


def reasons(node: Any) -> dict[str, Any]:
    return {reason['kind']: reason for reason in get(node, 'overview')['verdict']['reasons']}


def configure(node: Any, lines: str) -> None:
    with open(f'{node.dir}/conf/cassandra.yaml', 'a') as yaml:
        yaml.write(lines)


def metrics(node: Any) -> dict[str, float]:
    """Values by 'name{labels}'."""
    samples = (line.rsplit(' ', 1) for line in ask(node, 'GET /metrics').text.splitlines() if line[0] != '#')
    return {name: float(value) for name, value in samples}
