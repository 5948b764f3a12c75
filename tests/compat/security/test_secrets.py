"""Roles without UNMASK or SELECT send random requests of every kind. No answer, trace, statistic or log line may hold a secret,
and no answer to a role without SELECT_MASKED may depend on one.

SECRET_SEEDS=50 runs more seeds, and SECRET_REQUESTS more requests for each.
"""
import collections
import contextlib
import os
import pathlib
import random
import re
import struct
import uuid

import pytest

import console_client
import secret_statements as made
import thrift_client
import wire
from admin_client import PERMISSIONS, ask
from role_client import PASSWORD, RoleClient
from secret_statements import find_secret

SEEDS = int(os.environ.get('SECRET_SEEDS', 1))
REQUESTS = int(os.environ.get('SECRET_REQUESTS', 2400))
ROUND = 400  # requests, after which the secrets are written again
OTHER_MARK = b'12345670'  # unlike MARK, it is a number and sorts before every guess
FEATURES = f'''\
initial_superuser_password: {PASSWORD}
user_defined_functions_enabled: true
dynamic_data_masking_enabled: true
'''
# Thresholds so low that most requests warn and log.
CONFIG = PERMISSIONS + FEATURES + '''\
slow_query_log_timeout: 1ms
tombstone_warn_threshold: 1
batch_size_warn_threshold: 1KiB
column_value_size_warn_threshold: 9B
items_per_collection_warn_threshold: 1
partition_size_warn_threshold: 1B
partition_tombstones_warn_threshold: 1
'''
PARTITIONERS = ['ByteOrderedPartitioner', 'Murmur3Partitioner']  # with the first, a token shows its key
READABLE = [*made.MASKED, *made.FAMILIES[:-1]]
# Each of these roles also has the role `weak`.
GRANTS = {
    'viewer': [f'SELECT ON ks.{name}' for name in READABLE],
    'writer': [f'SELECT ON ks.{name}' for name in READABLE] + ['MODIFY ON KEYSPACE ks'],
    'searcher': [f'SELECT ON ks.{name}' for name in READABLE] + ['MODIFY, SELECT_MASKED ON KEYSPACE ks'],
    'blind': ['MODIFY ON KEYSPACE ks', 'UNMASK ON ks.indexed'],
}
COMMON_GRANTS = [
    'ALL ON ALL FUNCTIONS IN KEYSPACE ks', 'ALL ON KEYSPACE own', 'SELECT, MODIFY ON ALL MBEANS',
    'SELECT ON KEYSPACE system_traces', 'SELECT ON KEYSPACE system_views', 'SELECT ON KEYSPACE system_distributed',
    *(f'SELECT, UNMASK ON ks.{name}' for name in made.DERIVED),  # only the grants on the base table count
]
HOLD_WRITES = {'system.batches', 'system.paxos'}  # every other table of `system` is granted
TRACING, PAGE_SIZE, PAGING_STATE, ROWS, HAS_MORE_PAGES, QUORUM = 2, 4, 8, 2, 2, 4


def long_string(text):
    return struct.pack('>I', len(text.encode())) + text.encode()


class Client(RoleClient):
    """Collects every byte that the node sends, including warnings and paging states."""

    def __init__(self, node, role):
        self.received = b''
        super().__init__(node, role)

    def exchange(self, opcode, body, traced=False):
        """The body of the result; None for an error."""
        self.send(wire.frame(opcode, body, flags=TRACING * traced))
        _, flags, _, answered, length = wire.HEADER.unpack(self.receive(wire.HEADER.size))
        body = self.receive(length)
        self.received += body
        body = body[16:] if flags & TRACING else body
        return None if answered == wire.ERROR else wire.without_warnings(body) if flags & wire.WARNING else body

    def prepared_id(self, text):
        body = self.exchange(wire.PREPARE, long_string(text))
        return body and body[4:6 + struct.unpack_from('>H', body, 4)[0]]

    def run(self, text, prepared=False, traced=False, page_size=0):
        """Whether the statement succeeded. Reads up to three pages."""
        statement = self.prepared_id(text) if prepared else long_string(text)
        state = b''
        for _ in range(3):
            options = struct.pack('>HB', QUORUM, PAGE_SIZE * bool(page_size) | PAGING_STATE * bool(state))
            options += struct.pack('>I', page_size) * bool(page_size) + state
            body = statement and self.exchange(wire.EXECUTE if prepared else wire.QUERY, statement + options, traced)
            if not body or struct.unpack_from('>I', body)[0] != ROWS or not struct.unpack_from('>I', body, 4)[0] & HAS_MORE_PAGES:
                break
            state = body[12:16 + struct.unpack_from('>I', body, 12)[0]]
        return bool(body)

    def run_batch(self, texts, traced):
        entries = b''.join(b'\0' + long_string(text) + b'\0\0' for text in texts)
        return bool(self.exchange(wire.BATCH, struct.pack('>BH', 0, len(texts)) + entries + struct.pack('>HB', QUORUM, 0), traced))

    def take(self):
        received, self.received = self.received, b''
        return received


class Hunt:
    def __init__(self, node, seed, stack):
        self.node, self.r = node, random.Random(seed)
        self.root = stack.enter_context(Client(node, 'cassandra'))
        for statement in made.schema(self.r):
            self.root.execute(statement)
        self.create_roles()
        self.clients = {role: stack.enter_context(Client(node, role)) for role in [*GRANTS, 'trusted']}
        self.thrift = {role: stack.enter_context(thrift_client.connected(node)) for role in self.clients}
        self.t = thrift_client.generated()[1]
        for role, client in self.thrift.items():
            client.login(self.t.AuthenticationRequest({'username': role, 'password': PASSWORD}))
            client.set_keyspace('ks')
        ids = self.root.execute("SELECT to_json(id) FROM system_schema.tables WHERE keyspace_name = 'ks'")
        self.statements = made.Statements(self.r, [uuid.UUID(found.decode()) for found in re.findall(rb'"([-0-9a-f]{36})"', ids)])
        self.sent, self.ran = collections.Counter(), collections.Counter()

    def tables_of(self, keyspace):
        catalog = 'system_virtual_schema' if keyspace == 'system_views' else 'system_schema'
        names = self.root.execute(f"SELECT to_json(table_name) FROM {catalog}.tables WHERE keyspace_name = '{keyspace}'")
        return [f'{keyspace}.{name.decode()}' for name in re.findall(rb'"\w+"', names)]

    def create_roles(self):
        self.root.execute('CREATE ROLE weak')
        granted = [f'SELECT ON {name}' for name in self.tables_of('system') if name.replace('"', '') not in HOLD_WRITES]
        for grant in COMMON_GRANTS + granted:
            self.root.execute(f'GRANT {grant} TO weak')
        for role, grants in {**GRANTS, 'trusted': ['SELECT, MODIFY, UNMASK ON KEYSPACE ks']}.items():
            self.root.create_login(role)
            for grant in ['weak', *grants]:
                self.root.execute(f'GRANT {grant} TO {role}')

    @staticmethod
    def check(what, answer):
        found = find_secret(answer)
        assert not found, f'{what} shows a secret: {found!r}'

    # ---- requests; each returns whether it succeeded, and the answer ----

    def over_thrift(self, role, call):
        if self.r.random() < 0.2:
            self.thrift[role].trace_next_query()
        try:
            return True, repr(call(self.thrift[role]))
        except (self.t.InvalidRequestException, self.t.NotFoundException) as error:
            return False, repr(error)

    def send_cql(self, role, text):
        r, route = self.r, self.r.random()
        if route < 0.04:
            answer = console_client.attempt(self.node, text, (role, PASSWORD), tracing=r.random() < 0.3)
            return answer.status == 200 and 'error' not in answer.json, answer.text
        if route < 0.08:
            arguments = text.encode(), self.t.Compression.NONE, self.t.ConsistencyLevel.ONE
            return self.over_thrift(role, lambda client: client.execute_cql3_query(*arguments))
        client, traced = self.clients[role], r.random() < 0.1
        if text.startswith('BEGIN BATCH') and route < 0.5:
            return client.run_batch(text.removeprefix('BEGIN BATCH').split(';')[:-1], traced), client.take()
        return client.run(text, r.random() < 0.3, traced, r.choice([0, 0, 1, 2])), client.take()

    def thrift_call(self):
        """A description of a random call of the Thrift API or statement of CQL 2, and the call."""
        r, t = self.r, self.t
        name = r.choice(made.FAMILIES * 5 + [*made.TABLES, *made.DERIVED])
        key, column = r.choice([b'1', b'\0\0\0\1']), r.choice([b't', b'ct'])
        one, parent, keys = t.ConsistencyLevel.ONE, t.ColumnParent(name), t.KeyRange(b'', b'')
        columns = r.choice([t.SlicePredicate(slice_range=t.SliceRange(b'', b'', r.random() < 0.5, 99)), t.SlicePredicate([column])])
        clause = [t.IndexExpression(b'ct', t.IndexOperator.EQ, b'clear'), t.IndexExpression(b't', t.IndexOperator.GT, b'a')]
        clause, expected = clause[:r.randint(1, 2)], r.choice([[], [t.Column(column, b'guess', 0)]])
        cql2 = f"SELECT {r.choice(['*', 't', 'FIRST 9 REVERSED *'])} FROM {name} "
        cql2 += r.choice(['', "WHERE KEY = '1'", "WHERE ct = 'clear'"])
        method, *arguments = r.choice([
            ('get', key, t.ColumnPath(name, column=column), one),
            ('get_slice', key, parent, columns, one),
            ('multiget_slice', [key, b'2'], parent, columns, one),
            ('get_range_slices', parent, columns, keys, one),
            ('get_range_slices', parent, columns, t.KeyRange(b'', b'', row_filter=clause), one),
            ('get_paged_slice', name, keys, b'', one),
            ('get_multi_slice', t.MultiSliceRequest(key, parent, [t.ColumnSlice(b'', b'')])),
            ('get_indexed_slices', parent, t.IndexClause(clause, b''), columns, one),
            ('cas', key, name, expected, [t.Column(b'ct', b'clear', 0)], t.ConsistencyLevel.SERIAL, one),
            ('describe_splits', name, '0', '0', 1),
            ('execute_cql_query', cql2.encode(), t.Compression.NONE),
        ])
        return f'{method}{arguments}', lambda client: getattr(client, method)(*arguments)

    def send_random(self, role):
        if self.r.random() < 0.08:
            kind, (what, call) = 'thrift', self.thrift_call()
            return kind, what, *self.over_thrift(role, call)
        kind, what = self.statements.next()
        return kind, what, *self.send_cql(role, what)

    # ---- the parts of a round ----

    def write_secrets(self):
        """Traces and prepared statements hide only the values of masked tables from the roles that may read them."""
        for name in [*made.TABLES, *made.FAMILIES]:
            for text in made.secret_rows(name):
                assert (self.send_cql('trusted', text)[0] if name in READABLE else self.root.run(text)), text
        self.root.take()
        cql2 = f"UPDATE family SET t = {made.MARK.decode()} WHERE KEY = '4'".encode()
        self.thrift['trusted'].trace_next_query()
        self.thrift['trusted'].execute_cql_query(cql2, self.t.Compression.NONE)

    def read_as_trusted(self):
        """The same statements do show secrets to a role that may read them. Its errors and results must reach nobody else."""
        for _ in range(ROUND // 10):
            text = self.r.choice([self.statements.select, self.statements.aggregate, self.statements.derived])()
            if not any(f'ks.{name}' in text for name in made.FORBIDDEN):
                self.sent['control'] += 1
                self.ran['control'] += bool(find_secret(self.send_cql('trusted', text)[1]))

    def send_as_weak(self):
        for _ in range(ROUND):
            role, = self.r.choices(list(GRANTS), [3, 5, 8, 1])
            kind, what, succeeded, answer = self.send_random(role)
            self.check(f'{what} as {role}', answer)
            if succeeded and role in ('viewer', 'writer'):
                assert not made.COMPARES_SECRET.search(what), f'{role} may compare a secret: {what}'
            self.sent[kind] += 1
            self.ran[kind] += succeeded
            if kind in ('transaction', 'conditional', 'batch') and succeeded:  # it may have moved a secret
                self.read_all(f'SELECT o, ct, cb, cn FROM {name}' for name in set(re.findall(r'UPDATE (\S+)', what)))

    def read_all(self, statements):
        for text in statements:
            self.clients['searcher'].run(text)
            self.check(text, self.clients['searcher'].take())

    def read_statistics(self):
        assert console_client.post(self.node, 'flush', ('cassandra', PASSWORD), keyspace='ks').status == 200
        tables = [name for keyspace in ('system', 'system_distributed', 'system_views') for name in self.tables_of(keyspace)]
        self.read_all(f'SELECT * FROM {name}' for name in tables + made.SYSTEM_TABLES)
        login = self.r.choice(list(GRANTS)), PASSWORD
        for endpoint in console_client.get(self.node, 'reference', login)['endpoints']:
            parameters = [parameter['name'] for parameter in endpoint['parameters']]
            if endpoint['method'] != 'GET' or 'backup' in endpoint['path'] or 'restore' in endpoint['path']:
                continue
            shows_keys = 'partitions' in endpoint['path']
            for name in [*made.TABLES, *made.DERIVED] if shows_keys else ['names']:
                path = endpoint['path'] + f'?keyspace=ks&table={name}' * ('table' in parameters)
                self.check(f'{path} as {login[0]}', ask(self.node, f'GET {path}', login).text)

    def answers_with(self, mark, requests):
        """The answers to the requests, which start from tables that hold only this secret."""
        for name in made.TABLES:
            self.root.execute(f'TRUNCATE ks.{name}')
            for text in made.secret_rows(name, mark, mark):
                self.root.execute(text)
        return [(self.clients[role].run(text), self.clients[role].take()) for role, text in requests]

    def read_log(self):
        log = b''.join(path.read_bytes() for path in [pathlib.Path(self.node.output), *pathlib.Path(self.node.dir).glob('*.log')])
        found = find_secret(log, [made.MARK])
        assert not found, f'The log shows a secret: {found!r}'
        return log


@pytest.mark.parametrize('seed', range(SEEDS))
def test_weak_roles_see_no_secret(make_node, seed):
    node = make_node(config=CONFIG, partitioner=PARTITIONERS[seed % 2])
    with contextlib.ExitStack() as stack:
        hunt = Hunt(node, seed, stack)
        assert console_client.post(node, 'logging', ('cassandra', PASSWORD), level='DEBUG').status == 200
        for _ in range(REQUESTS // ROUND):
            hunt.write_secrets()
            hunt.read_as_trusted()
            hunt.send_as_weak()
        hunt.read_statistics()
        log = hunt.read_log()
    for warning in b'tombstone cells', b'partition_size violated', b'column_value_size violated':
        assert warning in log
    shares = {kind: round(hunt.ran[kind] / n, 2) for kind, n in hunt.sent.items()}
    print(shares)
    assert all(share >= 0.15 for kind, share in shares.items() if kind != 'definition'), shares
    assert hunt.ran.total() >= 0.35 * hunt.sent.total(), shares


@pytest.mark.parametrize('seed', range(SEEDS))
def test_answers_do_not_depend_on_secrets(make_node, seed):
    """Finds what a search cannot: a comparison, a failure or a computed value that shows part of a secret.

    Masks do not hide the order of rows or their times, so the keys sort alike and no request reads a time."""
    node = make_node(config=PERMISSIONS + FEATURES, partitioner='ByteOrderedPartitioner')
    with contextlib.ExitStack() as stack:
        hunt = Hunt(node, seed, stack)
        succeeded = 0
        for _ in range(REQUESTS // ROUND // 2):
            drawn = [hunt.statements.next() for _ in range(ROUND)]
            requests = [(hunt.r.choice(['viewer', 'writer', 'writer', 'blind']), text) for kind, text in drawn
                        if kind not in ('system', 'definition') and not re.search('writetime|cdc_log', text)]
            first, second = (hunt.answers_with(mark, requests) for mark in (made.MARK, OTHER_MARK))
            for request, one, other in zip(requests, first, second):
                assert one == other, request
            succeeded += sum(ran for ran, _ in first)
    assert succeeded >= REQUESTS // 20


@pytest.mark.parametrize('text', [
    made.MARK.upper(), made.MARK.hex().upper(), int.from_bytes(made.MARK, 'big') + 1, made.MARK[::-1],
    uuid.UUID(bytes=made.MARK * 2), 'YSB4cXpqa3Z3cA=='])
def test_encodings_are_found(text):
    assert find_secret(text)
