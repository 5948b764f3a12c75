"""A mock of the EC2 instance metadata service (version 2) and of the EKS Pod Identity agent, on loopback."""
import contextlib
import datetime
import http.server
import json
import threading

SESSION, ROLE = 'metadata-session-secret==', 'backups+role@1'
ROLES, AGENT = '/latest/meta-data/iam/security-credentials/', '/v1/credentials'


def issued(name, minutes=60):
    expiry = datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(minutes=minutes)
    return 200, json.dumps({'Code': 'Success', 'AccessKeyId': f'id-{name}', 'SecretAccessKey': 'issued-secret',
                            'Token': f'issued-token-{name}', 'Expiration': expiry.strftime('%Y-%m-%dT%H:%M:%SZ')})


class Handler(http.server.BaseHTTPRequestHandler):
    def log_message(self, *_):
        pass

    def answer(self):
        service = self.server
        if self.path in service.faults:
            return service.faults[self.path]
        if (self.command, self.path) == ('PUT', '/latest/api/token'):
            return (200, SESSION) if 1 <= int(self.headers['X-aws-ec2-metadata-token-ttl-seconds']) <= 21600 else (400, '')
        if self.path == AGENT:
            service.tokens.append(self.headers['Authorization'])
        elif self.headers['X-aws-ec2-metadata-token'] != SESSION:
            return 401, ''
        elif self.path != ROLES + ROLE:
            return (200, ROLE) if self.path == ROLES else (404, '')
        service.fetches += 1
        return service.answers.pop(0) if service.answers[1:] else service.answers[0]

    def serve(self):
        self.server.paths.append(self.path)
        status, text = self.answer()
        if status is None:
            self.rfile.read()  # until the node gives up
            return
        self.send_response(status)
        self.end_headers()
        with contextlib.suppress(OSError):  # the node does not read an oversized answer
            self.wfile.write(text.encode())

    do_GET = do_PUT = serve


@contextlib.contextmanager
def credential_services():
    """Answers requests for credentials with its `answers` in turn, repeats the last, and counts them in `fetches`.
    `faults` has other answers by path, where a status of None is silence.
    `paths` has all requests, and `tokens` what the agent has received."""
    with http.server.HTTPServer(('127.0.0.1', 0), Handler) as service:
        service.url = f'http://127.0.0.1:{service.server_port}'
        service.answers, service.faults, service.paths, service.tokens, service.fetches = [], {}, [], [], 0
        threading.Thread(target=service.serve_forever, args=(0.05,), daemon=True).start()
        try:
            yield service
        finally:
            service.shutdown()
