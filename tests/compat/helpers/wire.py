"""The CQL binary protocol spoken by hand, for what no driver would send."""
import socket
import struct
import zlib

(ERROR, STARTUP, READY, OPTIONS, SUPPORTED, QUERY, RESULT, PREPARE, EXECUTE, REGISTER, BATCH) = (
    0, 1, 2, 5, 6, 7, 8, 9, 10, 11, 13)
RESPONSE = 0x80
WARNING = 0x08  # flag of a header
HEADER = struct.Struct('>BBhBI')
HELLO = struct.pack('>H', 1) + b''.join(
    struct.pack('>H', len(s)) + s for s in (b'CQL_VERSION', b'3.0.0'))


def frame(opcode, body=b'', stream=0, version=4, flags=0, length=None):
    return HEADER.pack(version, flags, stream, opcode,
                       len(body) if length is None else length) + body


def query(text, stream=0, consistency=1, version=4):
    text = text.encode()
    return frame(QUERY, struct.pack('>I', len(text)) + text +
                 struct.pack('>HB' if version < 5 else '>HI', consistency, 0), stream, version)


# ---- checked frames of version 5 ----

PAYLOAD_MAX = 2**17 - 1


def crc24(data):
    crc = 0x875060
    for byte in data:
        crc ^= byte << 16
        for _ in range(8):
            crc = crc << 1 ^ (0x1974f0b if crc & 0x800000 else 0)
    return crc


def checked(payload, whole=True):
    header = (len(payload) | whole << 17).to_bytes(3, 'little')
    return (header + crc24(header).to_bytes(3, 'little') + payload +
            zlib.crc32(payload, zlib.crc32(b'\xfa\x2d\x55\xca')).to_bytes(4, 'little'))


def checked_parts(message):
    """One message as the frames that it takes."""
    parts = [message[i:i + PAYLOAD_MAX] for i in range(0, len(message), PAYLOAD_MAX)]
    return b''.join(checked(part, len(parts) == 1) for part in parts)


def without_warnings(body):
    count, at = struct.unpack_from('>H', body)[0], 2
    for _ in range(count):
        at += 2 + struct.unpack_from('>H', body, at)[0]
    return body[at:]


class Connection:
    """One socket to a node."""

    def __init__(self, node, port=None, timeout_s=60, receive_buffer=None, startup=True, source=None):
        self.socket = socket.socket()
        if source:
            self.socket.bind((source, 0))
        if receive_buffer:
            self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, receive_buffer)
        self.socket.settimeout(timeout_s)
        self.socket.connect((node.host, port or node.native_port))
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if startup:
            self.send(frame(STARTUP, HELLO))
            assert self.answer()[0] == READY

    def send(self, data):
        self.socket.sendall(data)

    def receive(self, n):
        """n bytes, fewer only at the end of the stream."""
        data = b''
        while len(data) < n:
            try:
                part = self.socket.recv(n - len(data))
            except ConnectionResetError:
                part = b''
            if not part:
                break
            data += part
        return data

    def answer(self):
        """(opcode, stream, body), or None when the server has closed."""
        header = self.receive(HEADER.size)
        if len(header) < HEADER.size:
            return None
        _, flags, stream, opcode, length = HEADER.unpack(header)
        body = self.receive(length)
        return opcode, stream, without_warnings(body) if flags & WARNING else body

    def ask(self, text):
        self.send(query(text))
        opcode, _, body = self.answer()
        assert opcode == RESULT, body
        return body

    def error(self):
        """(code, text) of the error that comes, or None when the server closes."""
        answer = self.answer()
        if answer is None:
            return None
        opcode, _, body = answer
        assert opcode == ERROR, answer
        code, n = struct.unpack_from('>IH', body)
        return code, body[6:6 + n].decode()

    def closed(self):
        """Whether the server closes; answers on the way are skipped."""
        while True:
            try:
                if not self.socket.recv(65536):
                    return True
            except ConnectionResetError:
                return True
            except socket.timeout:
                return False

    def close(self):
        self.socket.close()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()


class CheckedConnection(Connection):
    """Version 5: what is sent must be wrapped; answers are unwrapped."""

    def __init__(self, node):
        super().__init__(node, startup=False)
        self.messages = b''
        self.send(frame(STARTUP, HELLO, version=5))
        assert super().receive(HEADER.size)[4] == READY

    def receive(self, n):
        while len(self.messages) < n:
            header = super().receive(6)
            if len(header) < 6:
                return b''
            assert crc24(header[:3]) == int.from_bytes(header[3:], 'little')
            numbers = int.from_bytes(header[:3], 'little')
            payload = super().receive(numbers & PAYLOAD_MAX)
            whole = bool(numbers >> 17 & 1)
            assert header + payload + super().receive(4) == checked(payload, whole)
            self.messages += payload
        got, self.messages = self.messages[:n], self.messages[n:]
        return got
