"""POST /api/v1/cql: results as text, and no more rights than the native protocol gives."""
import pathlib
import ssl
import subprocess
import sys

import pytest

from admin_client import PASSWORDS, PERMISSIONS, ROOT_LOGIN, ask
from audit_files import entries_of
from conftest import Node, require_program
from console_client import MARKUP, attempt, create_keyspace, get, post, run
from admin_roles import machines  # noqa: F401
from certificates import certificate
from waiting import eventually

LOCAL = 'SELECT key FROM system.local'
CLERK = ('clerk', 'opensesame')


def started(config):
    node = Node(require_program(), config=config + 'write_request_timeout: 30s\n')
    try:
        yield node.start()
        assert node.stop() == 0, node.log()
    finally:
        node.remove()


@pytest.fixture(scope='module')
def plain():
    for node in started('allow_filtering_enabled: false\nmax_request_memory: 8MiB\nbatch_size_warn_threshold: 1KiB\n'):
        create_keyspace(node, 'ks')
        run(node, 'CREATE TABLE ks.t (k int, c int, v text, PRIMARY KEY (k, c))')
        yield node


@pytest.fixture(scope='module')
def locked():
    config = 'network_authorizer: CassandraNetworkAuthorizer\naudit_logging_options: {enabled: true}\n'
    for node in started(PERMISSIONS + config):
        create_keyspace(node, 'shop', ROOT_LOGIN)
        for statement in ('CREATE TABLE shop.orders (id int PRIMARY KEY)', 'CREATE TABLE shop.secrets (id int PRIMARY KEY)',
                          "CREATE ROLE clerk WITH LOGIN = true AND PASSWORD = 'opensesame'",
                          'GRANT SELECT ON ALL MBEANS TO clerk', 'GRANT SELECT ON shop.orders TO clerk'):
            run(node, statement, ROOT_LOGIN)
        yield node


# ---- results ----

VALUES = [  # type, literal, text
    ('bigint', '9223372036854775807', None), ('varint', '-1' + '0' * 40, None), ('decimal', '0.10000000000000000000001', None),
    ('double', '0.1', None), ('float', 'NaN', None), ('int', '-5', None), ('smallint', '7', None), ('tinyint', '-128', None),
    ('boolean', 'true', None), ('blob', '0x00ff', None), ('blob', '0x', None), ('duration', '1mo2d3h', None),
    ('uuid', '123e4567-e89b-42d3-a456-426614174000', None), ('timeuuid', '50554d6e-29bb-11e5-b345-feff819cdc9f', None),
    ('inet', "'10.0.0.1'", '10.0.0.1'), ('date', "'2020-02-29'", '2020-02-29'),
    ('time', "'01:02:03.000000004'", '01:02:03.000000004'),
    ('timestamp', '1001', '1970-01-01 00:00:01.001000+0000'), ('ascii', "''", ''),
    ('text', f"'{MARKUP} \"é\\\n'", f'{MARKUP} "é\\\n'), ('text', 'blobAsText(0x610062)', 'a\0b'), ('text', "'null'", 'null'),
    ('list<text>', "[blobAsText(0x610062), 'it''s']", "['a\0b', 'it''s']"), ('set<bigint>', '{9007199254740993}', None),
    ('map<text, frozen<list<int>>>', "{'a': [1, 2]}", None), ('frozen<tuple<int, text>>', '(1, null)', None),
    ('frozen<point>', "{x: 1, label: 'p'}", None),
]


def test_every_type_is_exact_text(plain):
    run(plain, 'CREATE TYPE ks.point (x int, label text)')
    names = [f'c{i}' for i in range(len(VALUES))]
    run(plain, f"CREATE TABLE ks.types (k int PRIMARY KEY, {', '.join(f'{n} {v[0]}' for n, v in zip(names, VALUES))})")
    run(plain, f"INSERT INTO ks.types (k, {', '.join(names)}) VALUES (1, {', '.join(v[1] for v in VALUES)})")
    run(plain, 'INSERT INTO ks.types (k) VALUES (2)')
    select = f"SELECT {', '.join(names)} FROM ks.types WHERE k = "
    answer = run(plain, select + '1')
    assert answer['columns'] == [{'name': n, 'type': v[0]} for n, v in zip(names, VALUES)]
    assert answer['rows'] == [[literal if text is None else text for _, literal, text in VALUES]]
    assert run(plain, select + '2')['rows'] == [[None] * len(VALUES)]


def test_selected_collections_may_hold_nulls(plain):
    run(plain, 'CREATE TABLE ks.nulls (k int PRIMARY KEY, l list<int>, v text)')
    run(plain, 'INSERT INTO ks.nulls (k, l) VALUES (1, [1, 2])')
    assert run(plain, 'SELECT TTL(l), (k, TTL(l)) FROM ks.nulls')['rows'] == [['[null, null]', '(1, [null, null])']]


def test_kinds_of_results(plain):
    assert run(plain, 'USE ks')['keyspace'] == 'ks'
    assert run(plain, f'CREATE TABLE odd ("{MARKUP}" int PRIMARY KEY)', keyspace='ks')['change'] == 'CREATED TABLE ks.odd'
    assert run(plain, 'SELECT * FROM ks.odd')['columns'][0]['name'] == MARKUP
    assert f'"{MARKUP}" int PRIMARY KEY' in run(plain, 'DESCRIBE TABLE odd', keyspace='ks')['rows'][0][3]
    assert run(plain, 'INSERT INTO t (k, c) VALUES (0, 0) IF NOT EXISTS', keyspace='ks')['rows'] == [['true']]
    inserts = ''.join(f"INSERT INTO ks.t (k, c, v) VALUES ({k}, 1, '{'x' * 900}');" for k in (10, 11))
    answer = run(plain, f'BEGIN BATCH {inserts} APPLY BATCH')
    assert answer['kind'] == 'void' and 'Batch' in answer['warnings'][0]


def test_paging(plain):
    for c in range(5):
        run(plain, f'INSERT INTO ks.t (k, c) VALUES (1, {c})')
    pages, more = [], {}
    while more is not None:
        answer = run(plain, 'SELECT c FROM ks.t WHERE k = 1', page_size=2, **more)
        pages.append([c for c, in answer['rows']])
        more = answer['paging_state'] and {'paging_state': answer['paging_state']}
    assert pages == [['0', '1'], ['2', '3'], ['4']]


def test_tracing(plain):
    trace = run(plain, 'SELECT * FROM ks.t WHERE k = 7', tracing=True, consistency='QUORUM')['trace_id']
    select = f'SELECT parameters FROM system_traces.sessions WHERE session_id = {trace}'
    (parameters,), = eventually(lambda: run(plain, select)['rows'])
    assert "'consistency_level': 'QUORUM'" in parameters and 'k = 7' in parameters
    assert 'trace_id' in attempt(plain, 'SELECT * FROM ks.none', tracing=True).json


@pytest.mark.parametrize('statement, params, status, words', [
    ('SELEKT', {}, 400, 'SELEKT'), ('', {}, 400, 'EOF'), ('SELECT * FROM t', {}, 400, 'keyspace'),
    ('SELECT * FROM ks.t WHERE k = ?', {}, 400, 'markers'), (f'{LOCAL}; {LOCAL}', {}, 400, 'line 1'),
    ("SELECT * FROM ks.t WHERE v = 'x' ALLOW FILTERING", {}, 400, 'Guardrail'),
    ('SELECT blobAsText(0xff) FROM system.local', {}, 400, '0xff'),
    ('SELECT * FROM ks.t WHERE k = 1', {'consistency': 'THREE'}, 503, 'THREE'), ('a\0b', {}, 400, ''),
    (LOCAL, {'consistency': 'MOST'}, 400, 'MOST'), (LOCAL, {'serial_consistency': 'ONE'}, 400, 'LOCAL_SERIAL'),
    (LOCAL, {'page_size': 0}, 400, 'page_size'), (LOCAL, {'paging_state': 'xyz'}, 400, 'paging_state'),
    ('SELECT * FROM ks.t', {'paging_state': '0x0102'}, 400, 'paging'), (LOCAL, {'keyspace': 'k' * 64}, 404, 'does not exist'),
    (LOCAL, {'keyspace': 'nosuch'}, 404, 'does not exist')])
def test_errors(plain, statement, params, status, words):
    answer = attempt(plain, statement, **params)
    assert answer.status == status and words in answer.json['error'], answer.text


def test_invalid_utf8_is_refused(plain):
    assert ask(plain, 'POST /api/v1/cql?statement=%ff').status == 400
    assert ask(plain, 'POST /api/v1/cql', None, {'Content-Type': 'application/json'}, b'{"statement": "\xff"}').status == 400


def test_the_answer_is_charged_to_the_memory_budget(plain):
    run(plain, 'CREATE TABLE ks.large (k int PRIMARY KEY, v text)')
    run(plain, f"INSERT INTO ks.large (k, v) VALUES (1, '{'x' * 50000}')")
    answer = attempt(plain, f"SELECT {', '.join(['v'] * 100)} FROM ks.large")
    assert answer.status == 400 and 'max_request_memory' in answer.json['error']
    assert len(run(plain, f"SELECT {', '.join(['v'] * 20)} FROM ks.large")['rows'][0]) == 20


def test_a_page_is_limited(locked):
    run(locked, 'CREATE TABLE shop.large (k int PRIMARY KEY, v text)', ROOT_LOGIN)
    run(locked, f"INSERT INTO shop.large (k, v) VALUES (1, '{'x' * 50000}')", ROOT_LOGIN)
    answer = attempt(locked, f"SELECT {', '.join(['v'] * 400)} FROM shop.large", ROOT_LOGIN)
    assert answer.status == 400 and 'smaller page size' in answer.json['error']


def test_other_sites_run_nothing(plain):
    for header in {'Origin': 'http://evil.example'}, {'Sec-Fetch-Site': 'cross-site'}, {'Host': 'rebound.example'}:
        assert ask(plain, 'POST /api/v1/cql?statement=USE+ks', None, header).status == 403
    assert ask(plain, 'GET /api/v1/cql?statement=USE+ks').status == 405


# ---- with an authenticator ----

def test_a_local_caller_must_log_in(locked):
    assert get(locked, 'version')
    assert attempt(locked, LOCAL).status == 401
    assert attempt(locked, LOCAL, ('clerk', 'wrong')).status == 401
    assert run(locked, LOCAL, CLERK)['role'] == 'clerk'


def test_a_login_is_required_with_admin_login_never(make_node):
    node = make_node(config=PASSWORDS + 'admin_login: never\n')
    assert attempt(node, LOCAL).status == 401
    assert attempt(node, LOCAL, ('cassandra', 'wrong')).status == 401
    assert run(node, LOCAL, ROOT_LOGIN)['role'] == 'cassandra'


def test_statements_need_the_permissions_of_the_role(locked):
    assert run(locked, 'SELECT * FROM shop.orders', CLERK)['rows'] == []
    for statement in ('SELECT * FROM shop.secrets', 'INSERT INTO shop.orders (id) VALUES (1)', 'DROP KEYSPACE shop',
                      'SELECT * FROM system_auth.roles', 'ALTER ROLE clerk WITH SUPERUSER = true'):
        answer = attempt(locked, statement, CLERK)
        assert (answer.status, answer.json['code']) == (403, 0x2100), statement


def test_the_network_authorizer_applies(locked):
    for statement in ("CREATE ROLE far WITH LOGIN = true AND PASSWORD = 'a'", 'GRANT SELECT ON ALL MBEANS TO far',
                      "INSERT INTO system_auth.network_permissions (role, dcs) VALUES ('roles/far', {'elsewhere'})"):
        run(locked, statement, ROOT_LOGIN)
    assert attempt(locked, LOCAL, ('far', 'a')).status in (401, 403)


def test_statements_are_audited_once_and_without_passwords(locked):
    attempt(locked, 'SELECT id FROM shop.secrets', CLERK)
    assert attempt(locked, "ALTER ROLE clerk WITH PASSWORT = 'opensesame'", CLERK).json['sensitive']
    assert not run(locked, 'SELECT id FROM orders', CLERK, keyspace='shop')['sensitive']
    eventually(lambda: any(e['operation'] == 'SELECT id FROM orders' for e in entries_of(locked)))
    entries = entries_of(locked)
    assert [(e['type'], e['user'], e['protocol'], e['ks'], e['scope']) for e in entries if 'SELECT id FROM' in e['operation']] == [
        ('UNAUTHORIZED_ATTEMPT', 'clerk', 'http', 'shop', 'secrets'), ('SELECT', 'clerk', 'http', 'shop', 'orders')]
    assert 'CREATE_ROLE' in [e['type'] for e in entries] and 'opensesame' not in str(entries)


# ---- no more than the native protocol's port gives ----

def refusal(node, **options):
    answer = post(node, 'cql', statement=LOCAL, **options)
    return answer.status, answer.json.get('error', '')


def test_a_node_that_serves_no_cql_clients(make_node):
    node = make_node()
    for action, status in ('binary/disable', 503), ('binary/enable', 200), ('drain', 503):
        assert post(node, action).status == 200
        assert refusal(node)[0] == status, action


def test_the_console_can_be_turned_off(make_node):
    status, error = refusal(make_node(config='admin_cql_console_enabled: false\n'))
    assert status == 403 and 'admin_cql_console_enabled' in error


@pytest.mark.parametrize('options, over_tls', [('', 200), (', require_client_auth: true', 403)])
def test_client_encryption_is_not_bypassed(make_node, tmp_path, options, over_tls):
    trusted = certificate(tmp_path, 'node')
    node = make_node(config='admin_encryption_options: {enabled: true, optional: true}\nclient_encryption_options: {enabled: true, '
                            f'keystore: {tmp_path}/node.p12, keystore_password: secret, truststore: {trusted}{options}}}\n')
    assert refusal(node)[0] == ask(node, 'GET /api/v1/slowqueries/values').status == 403
    assert refusal(node, tls=ssl.create_default_context(cafile=trusted))[0] == over_tls


@pytest.mark.parametrize('rpc_address, status', [('127.0.0.1', 403), ('192.0.2.1', 200)])
def test_another_machine_must_reach_the_native_port(machines, rpc_address, status):  # noqa: F811
    def status_from(machine):
        program = (f'import http.client; c = http.client.HTTPConnection("192.0.2.1", {node.admin_port}, 30);'
                   'c.request("POST", "/api/v1/cql?statement=USE+system"); print(c.getresponse().status)')
        return int(subprocess.run([*machine, sys.executable, '-c', program], capture_output=True, check=True).stdout)

    node = Node(require_program(), config='admin_address: 192.0.2.1\nadmin_login: never\nauthenticator: AllowAllAuthenticator\n',
                properties=[f'-Dcassandra.settings.rpc_address={rpc_address}'])
    command = node.command()
    node.command = lambda: machines.here + command
    try:
        node.launch()
        eventually(lambda: 'Startup complete' in pathlib.Path(node.output).read_text())
        assert (status_from(machines.here), status_from(machines.there)) == (200, status)
    finally:
        node.remove()
