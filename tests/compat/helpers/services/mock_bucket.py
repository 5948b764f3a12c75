"""A bucket in memory, on loopback, with the answers of Amazon S3 that MinIO does not give. It checks no signature."""
import base64
import collections
import contextlib
import hashlib
import http.server
import re
import threading
import urllib.parse

from conftest import free_ports

Request = collections.namedtuple('Request', 'method key headers')


def error(status, code, more='', **headers):
    return status, {name.replace('_', '-'): value for name, value in headers.items()}, \
        f'<Error><Code>{code}</Code><Message>Refused.</Message>{more}</Error>'.encode()


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = 'HTTP/1.1'
    disable_nagle_algorithm = True

    def log_message(self, *_):
        pass

    def serve(self):
        url = urllib.parse.urlsplit(self.path)
        path = url.path if self.headers['Host'].startswith('b.') else url.path.removeprefix('/b')
        request = Request(self.command, urllib.parse.unquote(path[1:]), self.headers)
        body = self.server.in_transit(request, self.rfile.read(int(self.headers.get('Content-Length', 0))))
        self.server.requests.append(request)
        query = urllib.parse.parse_qs(url.query, keep_blank_values=True)
        status, headers, content = self.server.fault(request) or self.server.answer(request, query, body)
        content = self.server.in_transit(request, content) if request.key and status < 300 else content
        self.send_response_only(status)
        for name, value in (headers | {'Content-Length': len(content)}).items():
            self.send_header(name, value)
        self.end_headers()
        self.close_connection = self.server.breaks_off and status == 200 and 'ETag' in headers
        self.wfile.write(content[:len(content) // 2] if self.close_connection else content)

    do_GET = do_PUT = do_DELETE = serve


class MockBucket(http.server.ThreadingHTTPServer):
    """The bucket `b`. fault(request) may return an error(); in_transit(request, content) may change a body that is not empty;
    lists(key) may hide an object from listings. With breaks_off, a download ends in the middle unless it is resumed.
    uploads has the keys of unfinished multipart uploads."""

    def __init__(self):
        super().__init__(('127.0.0.1', free_ports(1)[0]), Handler)
        self.objects, self.url = {}, f's3://b?endpoint=http://127.0.0.1:{self.server_port}'
        self.reset()

    def reset(self):
        self.requests, self.fault, self.change = [], lambda request: None, lambda request, content: content
        self.lists, self.breaks_off, self.uploads = lambda key: True, False, set()

    def in_transit(self, request, content):
        return self.change(request, content) if content else content

    def handle_error(self, *_):
        """Nodes close the connections that they have given up."""

    def answer(self, request, query, body):
        if 'uploads' in query:
            listed = [f'<Upload><Key>{key}</Key><UploadId>1</UploadId></Upload>'
                      for key in self.uploads if key.startswith(query['prefix'][0])]
            return 200, {}, f'<ListMultipartUploadsResult>{"".join(listed)}</ListMultipartUploadsResult>'.encode()
        if not request.key:
            listed = [f'<Contents><Key>{key}</Key><Size>{len(content)}</Size></Contents>'
                      for key, content in sorted(self.objects.items())
                      if key.startswith(query.get('prefix', [''])[0]) and self.lists(key)]
            return 200, {}, f'<ListBucketResult><IsTruncated>false</IsTruncated>{"".join(listed)}</ListBucketResult>'.encode()
        if request.method == 'PUT':  # as with Object Lock
            if request.headers['Content-MD5'] != base64.b64encode(hashlib.md5(body).digest()).decode():
                return error(400, 'BadDigest' if request.headers['Content-MD5'] else 'InvalidRequest')
            self.objects[request.key] = body
        elif 'uploadId' in query:
            self.uploads.discard(request.key)
        elif request.method == 'DELETE':
            self.objects.pop(request.key, None)
        elif request.key not in self.objects:
            return error(404, 'NoSuchKey')
        else:
            offset = int(re.search(r'\d+', request.headers.get('Range', '0'))[0])
            content = self.objects[request.key][offset:]
            return (206 if offset else 200, {'ETag': '"1"'}, content) if content or not offset else error(416, 'InvalidRange')
        return 200, {}, b''

    def downloads(self, pattern):
        return collections.Counter(x.key for x in self.requests if x.method == 'GET' and re.fullmatch(pattern, x.key))


@contextlib.contextmanager
def mock_bucket():
    with MockBucket() as bucket:
        threading.Thread(target=bucket.serve_forever, args=(0.05,), daemon=True).start()
        try:
            yield bucket
        finally:
            bucket.shutdown()
