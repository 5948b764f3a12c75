"""Starts and follows rolling restarts."""
import contextlib
import http.client
import pathlib

from admin_client import ask
from waiting import eventually


def post(node, path, login=None):
    return ask(node, f'POST /api/v1/{path}', login)


def poll(node, path, login=None):
    """The answer, or an empty one while the node restarts."""
    with contextlib.suppress(OSError, http.client.HTTPException):
        answer = ask(node, f'GET /api/v1/{path}', login)
        return answer.json if answer.status == 200 else {}
    return {}


def starts(node):
    return pathlib.Path(node.dir, 'system.log').read_text().count('Startup complete')


def ended_run(node, login=None):
    return eventually(lambda: (run := poll(node, 'cluster/restart', login)).get('state') not in (None, 'running') and run)


def start_run(node, query, login=None):
    """A node that has just returned may not be up for all others yet."""
    eventually(lambda: post(node, f'cluster/restart?{query}', login).status == 200)
