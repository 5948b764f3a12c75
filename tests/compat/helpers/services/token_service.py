"""A mock of Amazon's Security Token Service, on loopback."""
import contextlib
import http.server
import threading
import urllib.parse


class Handler(http.server.BaseHTTPRequestHandler):
    def log_message(self, *_):
        pass

    def do_POST(self):
        assert 'Authorization' not in self.headers
        self.server.forms.append(dict(urllib.parse.parse_qsl(self.rfile.read(int(self.headers['Content-Length'])).decode())))
        status, fields = self.server.answers.pop(0) if self.server.answers[1:] else self.server.answers[0]
        self.send_response(status)
        self.end_headers()
        self.wfile.write(''.join(f'<{name}>{value}</{name}>' for name, value in fields.items()).encode())


@contextlib.contextmanager
def token_service():
    """Answers AssumeRoleWithWebIdentity with its `answers` in turn, and repeats the last. `forms` has the requests."""
    with http.server.HTTPServer(('127.0.0.1', 0), Handler) as sts:
        sts.forms = []
        threading.Thread(target=sts.serve_forever, args=(0.05,), daemon=True).start()
        try:
            yield sts
        finally:
            sts.shutdown()
