"""A logged-in connection without a driver, which would refresh its schema after every change."""
import struct

import wire

CONFIG = 'authenticator: PasswordAuthenticator\nauthorizer: CassandraAuthorizer\n'
PASSWORD, CHEAP_HASH = 'a', '$2a$04$abcdefghijklmnopqrstuuMFdJu9yVgmagVAIC24fOZkaFqd3s9JC'
AUTHENTICATE, AUTH_RESPONSE = 3, 15
UNAUTHORIZED = 0x2100


class Refused(Exception):
    def __init__(self, code: int, text: str) -> None:
        super().__init__(f'{code:#06x} {text}')
        self.code, self.text = code, text


class RoleClient(wire.Connection):
    def __init__(self, node: object, role: str, password: str = PASSWORD) -> None:
        super().__init__(node, startup=False)
        self.send(wire.frame(wire.STARTUP, wire.HELLO))
        assert self.answer()[0] == AUTHENTICATE
        token = f'\0{role}\0{password}'.encode()
        self.request(AUTH_RESPONSE, struct.pack('>I', len(token)) + token)

    def request(self, opcode: int, body: bytes) -> bytes:
        self.send(wire.frame(opcode, body))
        answered, _, reply = self.answer()
        if answered == wire.ERROR:
            code, n = struct.unpack_from('>IH', reply)
            raise Refused(code, reply[6:6 + n].decode())
        return bytes(reply)

    def execute(self, text: str) -> bytes:
        return self.request(wire.QUERY, wire.query(text)[wire.HEADER.size:])

    def prepare(self, text: str) -> bytes:
        """The statement's id, with its length before it."""
        reply = self.request(wire.PREPARE, struct.pack('>I', len(text.encode())) + text.encode())
        return reply[4:6 + struct.unpack_from('>H', reply, 4)[0]]

    def execute_prepared(self, text: str) -> bytes:
        return self.request(wire.EXECUTE, self.prepare(text) + struct.pack('>HB', 1, 0))

    def execute_in_batch(self, text: str) -> bytes:
        return self.request(wire.BATCH, struct.pack('>BHB', 0, 1, 1) + self.prepare(text) +
                            struct.pack('>HHB', 0, 1, 0))

    def refusal(self, text: str) -> str:
        """The message if the statement is unauthorized, '' if it succeeds."""
        try:
            self.execute(text)
        except Refused as why:
            if why.code != UNAUTHORIZED:
                raise
            return why.text
        return ''

    def is_shut_out(self, text: str) -> bool:
        """Whether the statement is unauthorized, or the node has closed the connection."""
        try:
            self.send(wire.query(text))
        except ConnectionError:
            return True
        answer = self.answer()
        return answer is None or (answer[0] == wire.ERROR and struct.unpack_from('>I', answer[2])[0] == UNAUTHORIZED)

    def create_login(self, role: str) -> None:
        """A role whose password is PASSWORD."""
        self.execute(f"CREATE ROLE {role} WITH LOGIN = true AND HASHED PASSWORD = '{CHEAP_HASH}'")
