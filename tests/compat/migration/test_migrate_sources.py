"""ilion-migrate check, and mocks of ScyllaDB, DSE and Cassandra 6 as the source."""
import pathlib
import signal
import subprocess
import time

import pytest

import mock_source
from migration_pairs import REPLICATION, nodes, pair  # noqa: F401: fixtures

# flake8: noqa: F811

LOCAL = {'host_id': 'mock', 'data_center': 'east', 'partitioner': 'org.apache.cassandra.dht.Murmur3Partitioner'}
SCYLLA = {'FROM system.local': [LOCAL | {'release_version': '3.0.8', 'supported_features': 'CDC'}], 'SERVICE_LEVELS': [],
          'system_views|column_masks|system_auth.(network|cidr|identity)': mock_source.INVALID}
DSE = SCYLLA | {'FROM system.local': [LOCAL | {'release_version': '4.0.0.6851', 'dse_version': '6.8.51'}]}
CASSANDRA_6 = {'FROM system.local': [LOCAL | {'release_version': '6.0.0'}], 'system_views': []}
BCRYPT = '$2a$04$8hePBi4WAHRX69zZd3cXmumy0uoDQymEQeMag/3CzW6y/VBDpcSCe'


def described(pair, *elements, keyspace=f'CREATE KEYSPACE @ {REPLICATION};'):
    return {'DESCRIBE': [{'type': kind, 'name': name, 'create_statement': text.replace('@', pair.keyspace)}
                         for kind, name, text in [('keyspace', pair.keyspace, keyspace), *elements]]}


def listed(pair, *others):
    return {'SELECT keyspace_name FROM system_schema.keyspaces': [{'keyspace_name': name} for name in (pair.keyspace, *others)],
            'SELECT keyspace_name, table_name': [{'keyspace_name': pair.keyspace, 'table_name': name} for name, in pair.source(
                "SELECT table_name FROM system_schema.tables WHERE keyspace_name = '@'")]}


def run(pair, answers, *arguments, **more):
    with mock_source.serving(pair.old, answers) as source:
        return pair.run(*arguments, sides=(source, pair.new), **more)


def trials(pair):
    return [name for name, in pair.target('SELECT keyspace_name FROM system_schema.keyspaces') if 'migrate_check' in name]


def test_check_lists_every_refusal(pair):
    answers = SCYLLA | described(
        pair,
        ('table', '"T"', 'CREATE TABLE @."T" (k nothing PRIMARY KEY, "a, b" map<int, text>, c list<neither>, v int) WITH first = 1'
                         " AND comment = 'a AND b; @.x' AND caching = {'keys': 'SOME'} AND gc_grace_seconds = -1;"),
        ('index', 'good', 'CREATE INDEX good ON @."T"(v);'), ('index', 'bad', "CREATE CUSTOM INDEX bad ON @.\"T\"(c) USING 'x.Y';"),
        ('view', 'w', 'CREATE MATERIALIZED VIEW @.w AS\nSELECT v, k\nFROM @."T"\nWHERE v IS NOT null AND k IS NOT null\n'
                      'PRIMARY KEY (v, k) WITH CLUSTERING ORDER BY (k ASC) AND second = 2 AND third = 3;'),
        keyspace="CREATE KEYSPACE @ WITH replication = {'class': 'Nowhere'} AND durable_writes = true AND fourth = 4;")
    output = run(pair, answers, 'check', status=1)
    for part in ('column k', 'column c', *(f'option {name}' for name in 'first caching gc_grace_seconds second third fourth'.split())):
        assert f'({part})\n' in output
    assert 'Nowhere' in output and '.bad: ' in output and 'accepts 1 of 5' in output and 'Problems: 10.' in output
    assert 'ilion_migrate_check' not in output and 'settings of ScyllaDB are not compared' in output
    assert not trials(pair) and not list(pathlib.Path(pair.new.dir).glob('data/ilion_migrate_check*/*/*'))


def test_check_prints_warnings(pair):
    answers = SCYLLA | described(pair, ('table', 't', 'CREATE TABLE @.t (k int PRIMARY KEY, e vector<float, 2>);'),
                                 ('index', 'i', "CREATE CUSTOM INDEX i ON @.t(e) USING 'sai';"))
    output = run(pair, answers, 'check')
    assert f'Warning: index {pair.keyspace}.i: SAI ANN' in output and 'ilion_migrate_check' not in output
    assert 'Warnings: 1.\nFound nothing that Ilion does not support. Checked 1 keyspaces' in output


def test_check_leaves_nothing_behind(pair):
    recent = f'ilion_migrate_check_{int(time.time())}_1'
    pair.target(*(f'CREATE KEYSPACE {name} {REPLICATION}' for name in ('ilion_migrate_check_1000_1', recent)))
    tables = [('table', f't{n}', f'CREATE TABLE @.t{n} (k int PRIMARY KEY);') for n in range(2000)]
    with mock_source.serving(pair.old, SCYLLA | described(pair, *tables)) as source, \
            subprocess.Popen(**pair.command('check', sides=(source, pair.new))) as process:
        while process.poll() is None and not set(trials(pair)) - {recent, 'ilion_migrate_check_1000_1'}:
            time.sleep(0.01)
        process.send_signal(signal.SIGTERM)
        assert process.communicate()[0].count("\n") == 1 and process.returncode == -signal.SIGTERM
    assert trials(pair) == [recent]
    pair.target(f'DROP KEYSPACE {recent}')


def test_further_statements_stay_in_the_trial(pair):
    """Cassandra 6 describes comments so. The table has the name of its keyspace."""
    pair.target(f'CREATE KEYSPACE @ {REPLICATION}', 'CREATE TABLE @.@ (k int PRIMARY KEY)')
    answers = CASSANDRA_6 | described(pair, ('table', pair.keyspace, 'CREATE TABLE @.@ (k int PRIMARY KEY);\nALTER TABLE @.@ ADD v int;'))
    assert 'accepts 3 of 3' in run(pair, answers, 'check')
    assert pair.target("SELECT column_name FROM system_schema.columns WHERE keyspace_name = '@'") == [('k',)]


def test_scylla(pair):
    pair.source("CREATE TABLE @.t (k int PRIMARY KEY, v int) WITH cdc = {'enabled': true}", 'INSERT INTO @.t (k, v) VALUES (1, 2)',
                'CREATE TABLE @.own_scylla_cdc_log (k int PRIMARY KEY)')
    answers = SCYLLA | listed(pair, 'audit', 'system_distributed_everywhere', 'system_replicated_keys') | described(
        pair, ('table', 'own_scylla_cdc_log', 'CREATE TABLE @.own_scylla_cdc_log (k int, PRIMARY KEY (k));'),
        ('table', 't', "CREATE TABLE @.t (k int, v int, PRIMARY KEY (k)) WITH cdc = {'enabled': 'true'};\n"),
        ('index', 'i', 'CREATE INDEX i ON @.t(v);'), ('table', 't_scylla_cdc_log', "ALTER TABLE @.t_scylla_cdc_log WITH comment = '';"))
    answers |= {'FROM system.roles': [{'role': 'sha', 'can_login': True, 'salted_hash': '$6$salt$hash'},
                                      {'role': 'blowfish', 'can_login': True, 'salted_hash': BCRYPT}],
                'FROM system.role_permissions': [{'role': 'sha', 'resource': f'data/{pair.keyspace}', 'permissions': ['SELECT']}]}
    output = run(pair, answers, 'check', names=[])
    assert 'accepts 4 of 4' in output and 'password of role sha' in output and 'keyspace audit belongs to ScyllaDB' in output
    assert '.t_scylla_cdc_log is left out' in output and 'system_' not in output
    output = run(pair, answers, 'copy', names=[], status=1)
    assert 'role sha without its password' in output and 'Created role blowfish.' in output and 'Problems: 1.' in output
    assert len(pair.target('LIST ALL PERMISSIONS OF sha')) == 1 and 'own_scylla_cdc_log: copied' in output
    assert 'No differences' in run(pair, answers, 'verify', names=[])


def test_scylla_without_describe(pair):
    pair.source("CREATE TABLE @.t (k int, c int, \"V\" int, PRIMARY KEY (k, c)) WITH cdc = {'enabled': true}",
                'INSERT INTO @.t (k, c, "V") VALUES (1, 1, 2)')
    answers = SCYLLA | {
        'DESCRIBE': mock_source.SYNTAX_ERROR, 'FROM system.roles': mock_source.INVALID,
        r'\* FROM system_schema.tables': [{'table_name': name, 'flags': ['compound'], 'comment': '', 'extensions': {'cdc': 'x'}}
                                          for name in ('t', 't_scylla_cdc_log')],
        'system_schema.indexes': [{'index_name': 'i', 'table_name': 't', 'options': {'target': 'V'}}],
        'system_schema.views': [{'view_name': 'i_index', 'base_table_name': 't'}]}
    output = run(pair, answers, 'copy')
    assert 'accepts 3 of 3' in output and '.t: option cdc is not copied' in output and 'Role cassandra exists' in output
    assert pair.target('SELECT c FROM @.t WHERE k = 1 AND "V" = 2') == [(1,)]


def test_dse(pair):
    pair.source('CREATE TABLE @.t (k int PRIMARY KEY, v int)', 'INSERT INTO @.t (k, v) VALUES (1, 2)')
    answers = DSE | listed(pair, 'dse_system', 'OpsCenter', 'solr_admin', 'system_backups') | {
        'DESCRIBE': mock_source.SYNTAX_ERROR, 'system_auth.roles': [{'role': 'intern'}],
        'system_auth.role_permissions': [{'role': 'intern', 'resource': 'data', 'restricted': ['MODIFY']}]}
    output = run(pair, answers, 'check', names=[])
    assert 'accepts 2 of 2' in output and output.count('belongs to DSE') == 3 and 'restrictions of role intern' in output
    assert 'Cannot copy the restrictions of role intern on data' in run(pair, answers, 'copy', names=[], status=1)
    assert pair.target('SELECT * FROM @.t') == [(1, 2)]


def test_local_index_without_describe(pair):
    pair.source('CREATE TABLE @.t (k int, "J" int, c int, v int, PRIMARY KEY ((k, "J"), c))')
    answers = SCYLLA | {'DESCRIBE': mock_source.SYNTAX_ERROR, 'system_schema.indexes': [
        {'index_name': 'i', 'table_name': 't', 'options': {'target': '{"pk":["k","J"],"ck":["v"]}'}}]}
    assert 'accepts 3 of 3' in run(pair, answers, 'copy', '--no-roles')
    assert pair.target('SELECT c FROM @.t WHERE k = 1 AND "J" = 1 AND v = 2') == []


def test_comments_are_copied(pair):
    pair.source('CREATE TABLE @.t (k int PRIMARY KEY, v int)', "COMMENT ON KEYSPACE @ IS 'a; @.b'", "COMMENT ON COLUMN @.t.v IS 'c'")
    assert 'accepts 4 of 4' in pair.run('check', status=1)  # the authorizers differ
    pair.copy()
    assert pair.target('DESCRIBE KEYSPACE @') == pair.source('DESCRIBE KEYSPACE @')


def test_service_levels_that_the_target_cannot_take_are_named(pair):
    answers = SCYLLA | {'SERVICE_LEVELS': [{'service_level': 'olap', 'shares': 100}], 'FROM system.roles': mock_source.INVALID}
    with (mock_source.serving(pair.old, answers) as source,
          mock_source.serving(pair.new, {'SERVICE_LEVELS': mock_source.SYNTAX_ERROR}) as target):
        for command in 'check', 'copy':
            assert 'Warning: service level olap is not copied, because the target has no service levels' in pair.run(
                command, sides=(source, target), status=None)
    assert 'service levels are not checked' in run(pair, answers | {'SERVICE_LEVELS': mock_source.INVALID}, 'check')
    assert 'service level' not in run(pair, answers | {'SERVICE_LEVELS': mock_source.SYNTAX_ERROR}, 'check')


def test_row_level_permissions(pair):
    """DSE shows a role only the rows that it is granted, without an error."""
    pair.source('CREATE TABLE @.t (k int PRIMARY KEY)', "CREATE ROLE tenant WITH LOGIN = true AND PASSWORD = 'cassandra'",
                'GRANT SELECT ON @.t TO tenant')
    pair.copy()
    pair.target('INSERT INTO @.t (k) VALUES (1)')
    answers = DSE | {'SELECT extensions FROM': [{'extensions': {'DSE_RLACA': 'k'}}], 'system_auth.role_permissions': [
        {'role': 'tenant', 'resource': f'rows/7/data/{pair.keyspace}/t', 'permissions': ['SELECT']}]}
    output = run(pair, answers, 'check')
    assert f'Warning: table {pair.keyspace}.t: RESTRICT ROWS is not copied' in output
    assert 'Warning: cannot copy the permissions of tenant on rows/7/data/' in output and 'row-level' in output
    with mock_source.serving(pair.old, answers) as source:
        command = pair.command('verify', '--repair', '--settle', '50', sides=(source, pair.new))
        command['args'] += ['--source-username', 'tenant']
        assert 'log in to the source as a superuser' in subprocess.run(**command).stdout
    assert pair.target('SELECT * FROM @.t') == [(1,)]
    assert 'only on the target' in run(pair, answers, 'verify', status=1)


@pytest.mark.parametrize('factors', [{'west': '3'}, {'east': '0', 'west': '3'}], ids=['absent', 'zero'])
def test_data_center_without_replicas(pair, factors):
    """ScyllaDB answers a local read there with no rows, and without an error."""
    def answers(factors):
        return SCYLLA | {'SELECT replication FROM': [{'replication': {'class': 'x.NetworkTopologyStrategy'} | factors}]}

    pair.source('CREATE TABLE @.t (k int PRIMARY KEY)')
    pair.copy()
    pair.target('INSERT INTO @.t (k) VALUES (1)')
    for command in ('verify', '--repair', '--settle', '50'), ('copy', '--no-roles'):
        assert 'no replicas in data center east' in run(pair, answers(factors), *command, status=1)
    assert 'only on the target' in run(pair, answers(factors), 'verify', '--consistency', 'QUORUM', status=1)
    assert 'only on the target' in run(pair, answers({'east': '1'}), 'verify', status=1)


def test_a_function_body_stays_text(pair):
    """Cassandra prints a body between $$ whatever it contains."""
    body = f'return "it\'s $$; DROP KEYSPACE {pair.keyspace}; $$";'
    answers = CASSANDRA_6 | described(pair, (
        'function', 'f(int)', f'CREATE FUNCTION @.f(n int) CALLED ON NULL INPUT RETURNS text LANGUAGE java AS $${body}$$;'))
    assert 'accepts 2 of 2' in run(pair, answers, 'copy', '--no-roles')
    assert pair.target("SELECT body FROM system_schema.functions WHERE keyspace_name = '@'") == [(body,)]


def test_a_keyspace_with_the_name_of_a_number(pair):
    pair.source(f'CREATE KEYSPACE "1" {REPLICATION}', 'CREATE TABLE "1".t (k int PRIMARY KEY) WITH crc_check_chance = 1.0')
    assert 'accepts 2 of 2' in pair.copy(names=['1'])
    pair.source('DROP KEYSPACE "1"')


def test_constraints_are_not_taken_for_brackets(pair):
    answers = CASSANDRA_6 | described(pair, ('table', 't', 'CREATE TABLE IF NOT EXISTS @.t (k int PRIMARY KEY, a int CHECK a > 0, '
                                             'm map<int, text>, b int CHECK b < 9, c nothing, d int NOT NULL);'))
    output = run(pair, answers, 'check', status=1)
    assert '(column c)\n' in output and 'Problems: 1.' in output
    assert output.count('is NOT NULL') == 1 and '.t: column d is NOT NULL' in output


def test_check_names_what_cassandra_5_lacks(pair):
    pair.source("CREATE TABLE @.t (k int, c int, v int, PRIMARY KEY (k, c)) WITH tombstone_gc = {'mode': 'disabled'}"
                " AND auto_repair = {'full_enabled': 'false'}", 'CREATE TABLE @.plain (k int PRIMARY KEY)',
                'CREATE INDEX near ON @.t ((k), v)', "COMMENT ON COLUMN @.t.v IS 'a'", "SECURITY LABEL ON TABLE @.plain IS 'b'",
                'INSERT INTO @.t (k, c, v) VALUES (1, 2, 3)')
    refusals = {r'tombstone_gc|auto_repair|COMMENT ON|SECURITY LABEL|INDEX .* \(\(': mock_source.SYNTAX_ERROR}
    with mock_source.serving(pair.new, refusals) as target:
        output = pair.run('check', sides=(pair.old, target), status=1)
        comment = f'Warning: COMMENT ON COLUMN {pair.keyspace}.t.v is not copied'
        for part in ('(option tombstone_gc)', '(option auto_repair)', f'Cannot create index {pair.keyspace}.near', comment,
                     f'Warning: SECURITY LABEL ON TABLE {pair.keyspace}.plain is not copied'):
            assert part in output
        pair.target(f'CREATE KEYSPACE @ {REPLICATION}', 'CREATE TABLE @.t (k int, c int, v int, PRIMARY KEY (k, c))',
                    'CREATE INDEX near ON @.t (v)')
        assert 'Cannot create' not in pair.run('check', sides=(pair.old, target), status=None)
        assert comment in pair.copy(sides=(pair.old, target))
    assert pair.target('SELECT c FROM @.t WHERE k = 1 AND v = 3') == [(2,)]


def test_clauses_that_only_create_takes(pair):
    answers = DSE | described(pair, ('table', 't', 'CREATE TABLE @.t (k int PRIMARY KEY) WITH first = 1 AND VERTEX LABEL t'
                                                   ' AND ID = 5a1c395e-b41f-11e5-9f22-ba0be0483c18;'),
                              keyspace=f'CREATE KEYSPACE IF NOT EXISTS @ {REPLICATION};')
    output = run(pair, answers, 'check', status=1)
    assert '(option first)' in output and 'Problems: 1.' in output
    assert not pair.target("SELECT * FROM system_schema.keyspaces WHERE keyspace_name = '@'")
