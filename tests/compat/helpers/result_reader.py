"""Reads the body of a response of the CQL binary protocol."""
import re
import struct

import cql_random

NAMES = {1: 'ascii', 2: 'bigint', 3: 'blob', 4: 'boolean', 5: 'counter', 6: 'decimal', 7: 'double',
         8: 'float', 9: 'int', 0xb: 'timestamp', 0xc: 'uuid', 0xd: 'text', 0xe: 'varint',
         0xf: 'timeuuid', 0x10: 'inet', 0x11: 'date', 0x12: 'time', 0x13: 'smallint', 0x14: 'tinyint',
         0x15: 'duration'}
CLASSES = {'Long': 'bigint', 'Bytes': 'blob', 'Int32': 'int', 'UTF8': 'text', 'Integer': 'varint', 'InetAddress': 'inet',
           'SimpleDate': 'date', 'Short': 'smallint', 'Byte': 'tinyint', 'User': 'udt'}


def type_of_class(name):
    """The protocol names a vector type by its Java class."""
    if 'VectorType' not in name:
        return 'custom'
    name = re.sub(r'(?<=UserType\()\w+,\w+,|\w+:|org\.apache\.cassandra\.db\.marshal\.| ', '', name)
    name = re.sub(r'(\w+)Type', lambda m: CLASSES.get(m[1], m[1].lower()), name)
    return thawed(name.replace('(', '<').replace(')', '>'))


def thawed(name):
    head, args = cql_random.nested(name)
    if head == 'frozen':
        return thawed(args[0])
    return f"{head}<{', '.join(map(thawed, args))}>" if args else head


class Reader:
    """A body, read strictly: what is missing or left over is an error."""

    def __init__(self, body):
        self.body, self.at = body, 0

    def take(self, n):
        assert 0 <= n <= len(self.body) - self.at, 'the body ends too early'
        self.at += n
        return self.body[self.at - n:self.at]

    def number(self, form):
        return struct.unpack('>' + form, self.take(struct.calcsize('>' + form)))[0]

    def string(self):
        return self.take(self.number('H')).decode()

    def bytes(self):
        n = self.number('i')
        return None if n < 0 else self.take(n)

    def end(self):
        assert self.at == len(self.body), f'{len(self.body) - self.at} bytes are left over'

    def type(self):
        kind = self.number('H')
        if kind == 0:
            return type_of_class(self.string())
        if kind in (0x20, 0x22):
            return f"{'list' if kind == 0x20 else 'set'}<{self.type()}>"
        if kind == 0x21:
            return f'map<{self.type()}, {self.type()}>'
        if kind == 0x30:
            self.string(), self.string()
            return f"udt<{', '.join([self.string() and self.type() for _ in range(self.number('H'))])}>"
        if kind == 0x31:
            return f"tuple<{', '.join([self.type() for _ in range(self.number('H'))])}>"
        return NAMES[kind]

    def metadata(self, prepared=False):
        """(types, paging state)."""
        flags, n, state = self.number('i'), self.number('i'), None
        if prepared:
            for _ in range(self.number('i')):
                self.number('H')
        if flags & 2:
            state = self.bytes()
        if flags & 4:
            return [None] * n, state
        if flags & 1 and n:
            self.string(), self.string()
        types = []
        for _ in range(n):
            if not flags & 1:
                self.string(), self.string()
            self.string()
            types.append(self.type())
        return types, state
