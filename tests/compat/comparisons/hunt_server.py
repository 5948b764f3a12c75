"""A connection to one of the two servers that hunt_differences.py compares."""
import struct
import time
import types

import wire
from hunt_answers import Answer
from result_reader import Reader

TIMEOUT_S, PAGES_MAX = 300, 2000
VALUES, PAGE_SIZE, PAGING_STATE, TIMESTAMP = 1, 4, 8, 32
AUTH_RESPONSE, AUTH_SUCCESS = 15, 16
ONE = 1
SUPERUSER, ORDINARY = 'cassandra', 'ordinary'  # roles, whose passwords are their names


def sized(value):
    """Bytes with their length; None is null, and a number is a length such as -2, unset."""
    if isinstance(value, bytes):
        return struct.pack('>i', len(value)) + value
    return struct.pack('>i', -1 if value is None else value)


class NamedReader(Reader):
    """Results with the names of their columns."""

    def columns(self):
        flags, n, state = self.number('i'), self.number('i'), None
        if flags & 2:
            state = self.bytes()
        if flags & 1 and n:
            self.string(), self.string()
        names = []
        for _ in range(n):
            if not flags & 1:
                self.string(), self.string()
            names.append((self.string(), self.type()))
        return names, state


class Server:
    """One connection, and questions that take as many pages as they need. role None: no login."""

    def __init__(self, address, keyspace=None, role=SUPERUSER):
        self.address, self.keyspace, self.role = address, keyspace, role
        self.open()

    def open(self):
        host, port = self.address
        node = types.SimpleNamespace(host=host, native_port=port)
        self.connection = wire.Connection(node, timeout_s=TIMEOUT_S, startup=not self.role)
        if self.role:
            self.connection.send(wire.frame(wire.STARTUP, wire.HELLO))
            self.connection.answer()
            self.connection.send(wire.frame(AUTH_RESPONSE, sized(f'\0{self.role}\0{self.role}'.encode())))
            opcode, _, body = self.connection.answer()
            if opcode != AUTH_SUCCESS:
                raise PermissionError(body)
        if self.keyspace:
            self.ask(f'USE {self.keyspace}')

    def create_keyspace(self):
        self.ask(f'DROP KEYSPACE IF EXISTS {self.keyspace}')
        self.ask(f"CREATE KEYSPACE {self.keyspace} WITH replication = {{'class': 'SimpleStrategy', 'replication_factor': 1}} "
                 'AND durable_writes = false')  # else Cassandra flushes all tables when it drops one
        self.ask(f'USE {self.keyspace}')
        return self

    def send(self, text, values=(), page=0, timestamp=0, level=ONE, state=None):
        flags = (VALUES if values else 0) | (PAGE_SIZE if page else 0) | (PAGING_STATE if state else 0)
        body = sized(text.encode('utf-8', 'surrogatepass')) + struct.pack('>HB', level, flags | (TIMESTAMP if timestamp else 0))
        body += struct.pack('>H', len(values)) + b''.join(map(sized, values)) if values else b''
        body += struct.pack('>i', page) if page else b''
        body += sized(state) if state else b''
        body += struct.pack('>q', timestamp) if timestamp else b''
        self.connection.send(wire.frame(wire.QUERY, body))

    def receive(self):
        """(answer, paging state)."""
        header = self.connection.receive(wire.HEADER.size)
        if len(header) < wire.HEADER.size:
            self.open()
            return Answer('closed'), None
        _, flags, _, opcode, length = wire.HEADER.unpack(header)
        r = NamedReader(self.connection.receive(length))
        warnings = [r.string() for _ in range(r.number('H'))] if flags & wire.WARNING else []
        if opcode == wire.ERROR:
            return Answer(f"error {r.number('I'):04x}", text=r.string()), None
        if r.number('i') != 2:
            return Answer('done', warnings=warnings), None
        columns, state = r.columns()
        rows = [[r.bytes() for _ in columns] for _ in range(r.number('i'))]
        return Answer('rows', columns, rows, warnings=warnings), state

    def answer(self, question):
        """After send(): the first page, and those that follow."""
        whole, state = self.receive()
        while state and whole.kind == 'rows':
            if whole.pages > PAGES_MAX:
                return Answer('endless')
            self.send(*question, state=state)
            page, state = self.receive()
            if page.kind != 'rows':
                return page
            whole.rows += page.rows
            whole.warnings += page.warnings
            whole.pages += 1
        return whole

    def ask(self, *question):
        self.send(*question)
        return self.answer(question)

    def markers_of(self, text):
        """Their types; none if the statement is wrong."""
        if '?' not in text and ':n' not in text:
            return []
        self.connection.send(wire.frame(wire.PREPARE, sized(text.encode('utf-8', 'surrogatepass'))))
        opcode, _, body = self.connection.answer()
        if opcode == wire.ERROR:
            return []
        r = Reader(body)
        r.number('i'), r.take(r.number('H'))
        return r.metadata(prepared=True)[0]

    def indexes_of(self, table):
        found = self.ask('SELECT index_name FROM system_schema.indexes '
                         f"WHERE keyspace_name = '{self.keyspace}' AND table_name = '{table}'")
        return [name.decode() for name, in found.rows]

    def wait_for_index(self, name):
        """Cassandra answers by none before it is built, and says that it is a moment earlier."""
        built = f"SELECT * FROM system.\"IndexInfo\" WHERE table_name = '{self.keyspace}' AND index_name = '{name.lower()}'"
        deadline = time.monotonic() + 10
        while not self.ask(built).rows and time.monotonic() < deadline:
            time.sleep(0.01)


def create_ordinary_role(address):
    """Waits for the default superuser, which a new server creates a moment after its start."""
    deadline = time.monotonic() + TIMEOUT_S
    while True:
        try:
            Server(address).ask(f"CREATE ROLE IF NOT EXISTS {ORDINARY} WITH LOGIN = true AND PASSWORD = '{ORDINARY}'")
            return
        except PermissionError:
            if time.monotonic() > deadline:
                raise
            time.sleep(1)
