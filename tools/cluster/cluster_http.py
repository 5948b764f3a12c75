"""Sends a request to a node's management port.

The connection starts on the node's own machine, so it reaches a port that is bound to loopback, is behind a firewall or is in
a network namespace. A bare host has neither Python nor curl. Therefore bash only relays the bytes, and the tool does TLS and HTTP.
"""
import base64
import concurrent.futures
import http.client
import json
import socket
from collections.abc import Callable
from typing import Any

from cluster_env import Failure
from cluster_security import Login

# Takes the address and the port. The time limit keeps a node that hangs from blocking the tool.
RELAY = ['timeout', '--verbose', '60', 'bash', '-c', 'exec 3<>"/dev/tcp/$1/$2" || exit; cat <&0 >&3 2>&- & exec cat <&3',
         'management port']
Json = dict[str, Any]
Encrypt = Callable[[socket.socket], socket.socket]


class Refusal(Failure):
    """A node has answered with an error. Callers decide by the HTTP status, and only show the message."""

    def __init__(self, message: str, http_status: int):
        super().__init__(message)
        self.http_status = http_status


def exchange(channel: socket.socket, request: str, encrypt: Encrypt | None, login: Login | None) -> tuple[int, Json]:
    method, route = request.split()
    headers = {'Accept': 'application/json', 'Connection': 'close'}
    if login:
        headers['Authorization'] = 'Basic ' + base64.b64encode(':'.join(login).encode()).decode()
    connection = http.client.HTTPConnection('localhost')
    with channel, encrypt(channel) if encrypt else channel as connection.sock:
        connection.request(method, route if route.startswith('/') else f'/api/v1/{route}', headers=headers)
        with connection.getresponse() as response:
            if not isinstance(body := json.load(response), dict):
                raise ValueError('the answer is not a JSON object')
            return response.status, body


def send(name: str, relay: Callable[[int], object], request: str, encrypt: Encrypt | None, login: Login | None) -> Json:
    """Returns the JSON of the answer. request: such as 'GET status'. relay: runs RELAY with this socket as its input and output."""
    ours, theirs = socket.socketpair()
    broken = None
    with concurrent.futures.ThreadPoolExecutor(1) as pool, ours, theirs:
        answer = pool.submit(exchange, ours.dup(), request, encrypt, login)  # ours stays open, or the relay would get SIGPIPE
        try:
            relay(theirs.fileno())
        except Failure as e:  # of no consequence if the whole answer has arrived
            broken = e
        finally:
            theirs.shutdown(socket.SHUT_RDWR)  # ends the exchange, and what is left of the relay
    try:
        status, body = answer.result()
    except (OSError, ValueError, http.client.HTTPException) as e:
        raise broken or Failure(f'{name}: {request} failed on the management port: {e}') from None
    if status != http.HTTPStatus.OK:
        raise Refusal(f'{name}: {body.get("error")}', status)
    return body
