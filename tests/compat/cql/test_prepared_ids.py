"""The id of a prepared statement never comes to mean another text."""
import contextlib
import hashlib
import struct

import pytest

import thrift_client
import wire

_, t = thrift_client.generated()
PLAIN, ONE = t.Compression.NONE, t.ConsistencyLevel.ONE
REPLICATION = "WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}"


def select(word):
    return f"SELECT (text) '{word}' AS w FROM system.local".encode()


def digest(text, keyspace=b''):
    return hashlib.sha256(bytes([len(keyspace)]) + keyspace + text).digest()[:4]


def colliding(form, keyspace=b''):
    """Two words whose statements would get the same Thrift id."""
    seen = {}
    for word in map(str, range(10**7)):
        other = seen.setdefault(digest(form(word), keyspace), word)
        if other != word:
            return other, word


def prepare(client, text):
    return client.prepare_cql3_query(text, PLAIN).itemId


def run(client, item):
    return client.execute_prepared_cql3_query(item, [], ONE).rows[0].columns[0].value.decode()


@pytest.mark.parametrize('words', [('Aa', 'BB'), colliding(select)])
def test_colliding_texts(node, words):
    with thrift_client.connected(node) as client, thrift_client.connected(node) as other:
        items = [prepare(client, select(word)) for word in words]
        assert tuple(run(other, item) for item in items) == words
        assert [prepare(other, select(word)) for word in words] == items


def test_id_is_not_reused_after_eviction(make_node):
    first, second = colliding(select)
    with thrift_client.connected(make_node(config='prepared_statements_cache_size: 1MiB\n')) as client:
        item = prepare(client, select(first))
        for i in range(1000):
            prepare(client, select(f'filler {i}'))
        assert prepare(client, select(second)) != item
        with pytest.raises(t.InvalidRequestException, match='not found'):
            run(client, item)
        assert prepare(client, select(first)) == item


def test_other_role_cannot_take_an_id(make_node):
    node = make_node(config='authenticator: PasswordAuthenticator\nauthorizer: CassandraAuthorizer\n')
    first, second = colliding(select)

    @contextlib.contextmanager
    def logged_in(role):
        with thrift_client.connected(node) as client:
            client.login(t.AuthenticationRequest({'username': role, 'password': role}))
            yield client

    with logged_in('cassandra') as admin:
        admin.execute_cql3_query(b"CREATE ROLE eve WITH PASSWORD = 'eve' AND LOGIN = true", PLAIN, ONE)
        item = prepare(admin, select(first))
    node.restart()
    with logged_in('cassandra') as admin, logged_in('eve') as eve:
        assert prepare(eve, select(second)) == item
        with pytest.raises(t.InvalidRequestException, match='not found'):
            run(admin, item)
        assert prepare(admin, select(first)) == item
        assert (run(admin, item), run(eve, item)) == (first, second)
        assert run(eve, prepare(admin, select('shared'))) == 'shared'


def test_colliding_texts_of_cql2(node):
    def read(word):
        return f"SELECT '{word}' FROM cf WHERE KEY = 'k'".encode()

    with thrift_client.connected(node) as client:
        client.execute_cql3_query(f'CREATE KEYSPACE ids2 {REPLICATION}'.encode(), PLAIN, ONE)
        client.set_keyspace('ids2')
        client.execute_cql_query(b'CREATE COLUMNFAMILY cf (KEY text PRIMARY KEY)', PLAIN)
        words = ['Aa', 'BB', *colliding(read)]
        for word in words:
            client.execute_cql_query(f"UPDATE cf SET '{word}' = 'v' WHERE KEY = 'k'".encode(), PLAIN)
        items = [client.prepare_cql_query(read(word), PLAIN).itemId for word in words]
        assert [client.execute_prepared_cql_query(i, []).rows[0].columns[0].name.decode() for i in items] == words
        client.system_drop_keyspace('ids2')


def native_prepare(c, text, keyspace=b''):
    options = struct.pack('>IH', 1, len(keyspace)) + keyspace if keyspace else bytes(4)
    c.send(wire.checked(wire.frame(wire.PREPARE, struct.pack('>I', len(text)) + text + options, version=5)))
    opcode, _, body = c.answer()
    assert opcode == wire.RESULT, body
    return body[6:22]


def native_run(c, item):
    c.send(wire.checked(wire.frame(wire.EXECUTE, b'\0\x10' + item + b'\0\0\0\1' + bytes(4), version=5)))
    return c.answer()[2]


def test_keyspace_cannot_be_the_start_of_a_text(node):
    start, rest = b"SELECT (text) 'mine' FROM system.local -- ", select('theirs')
    with wire.CheckedConnection(node) as c:
        theirs = native_prepare(c, rest, start)
        mine = native_prepare(c, start + rest)
        assert mine == hashlib.md5(start + rest).digest() != theirs
        assert native_run(c, mine).endswith(b'mine') and native_run(c, theirs).endswith(b'theirs')


def test_text_goes_on_after_a_nul(node):
    with wire.CheckedConnection(node) as c, wire.Connection(node) as other:
        items = [native_prepare(c, b"SELECT --\0\n(text) '%s' FROM system.local" % word) for word in (b'one', b'two')]
        other.ask(f'CREATE KEYSPACE ids_nul {REPLICATION}')
        other.ask('DROP KEYSPACE ids_nul')
        assert [native_run(c, item)[-3:] for item in items] == [b'one', b'two']
