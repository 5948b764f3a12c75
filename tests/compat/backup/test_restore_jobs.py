"""The ordinary jobs of the manual, with passwords and an application that owns its schema. None is refused or warns falsely."""
import contextlib
import re

import pytest
from cassandra import Unauthorized

from admin_client import PERMISSIONS, ask
from backup_clusters import CONTINUOUS, started

SETTINGS = PERMISSIONS + 'dynamic_data_masking_enabled: true\nauth_bcrypt_cost: 4\nauto_snapshot: false\n'
ODD = '''o'dd "ròle"'''
QUOTED = "'{}'".format(ODD.replace("'", "''"))
KEYSPACE = "CREATE KEYSPACE shop WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}"
ORDERS = 'CREATE TABLE shop."Orders" (k int PRIMARY KEY, v text)'
OTHERS = '''CREATE TABLE shop.cards (k int PRIMARY KEY, v text MASKED WITH DEFAULT); CREATE INDEX ON shop.cards (v);
    CREATE TABLE shop.visits (k int PRIMARY KEY, n counter)'''
ROWS = '''INSERT INTO shop."Orders" (k, v) VALUES (1, 'one'); INSERT INTO shop.cards (k, v) VALUES (1, 'secret');
    UPDATE shop.visits SET n = n + 3 WHERE k = 1'''
VIEW = '''CREATE MATERIALIZED VIEW shop.by_v AS SELECT * FROM shop."Orders" WHERE k IS NOT NULL AND v IS NOT NULL
    PRIMARY KEY (v, k)'''
REMARK = '(?m)^(?:Warning|Left out|Removed|Materialized view|Role .* loses|The options|Column).*'


def login(name):
    return f"CREATE ROLE {name} WITH PASSWORD = 'a' AND LOGIN = true"


def run_as(cluster, role, statements):
    """The rows of the last statement."""
    session = cluster.connect((role, 'a'))
    try:
        return [[tuple(row) for row in session.execute(statement)] for statement in statements.split(';')][-1]
    finally:
        session.cluster.shutdown()


@contextlib.contextmanager
def secure(destination, settings=''):
    """With the roles that `ilion-cluster create --secure` leaves."""
    with started(1, destination, SETTINGS + settings) as cluster:
        cluster.execute(login('admin') + ' AND SUPERUSER = true')
        cluster.disconnect()
        cluster.login = 'admin', 'a'
        cluster.execute('DROP ROLE cassandra')
        yield cluster


@pytest.fixture(scope='module')
def node(tmp_path_factory):
    destination = tmp_path_factory.mktemp('backups').as_uri()
    with secure(destination, CONTINUOUS) as cluster:
        cluster.destination = destination
        cluster.execute(f"""{login('app')}; GRANT CREATE ON ALL KEYSPACES TO app; CREATE ROLE analysts;
            {login(QUOTED)}; GRANT analysts TO {QUOTED}""")
        yield cluster


@pytest.fixture
def production(node):
    """Its newest backup is `node.last`."""
    node.execute('DROP KEYSPACE IF EXISTS shop')
    run_as(node, 'app', f'''{KEYSPACE}; {ORDERS}; {OTHERS}; {ROWS}; GRANT SELECT ON shop."Orders" TO {QUOTED};
        GRANT SELECT ON shop.cards TO analysts''')
    node.execute('CREATE TABLE shop.audit (k int PRIMARY KEY)')
    node.last = f'b{len(node.backups())}'
    assert 'Warning' not in node.tool('backup', '--name', node.last)
    return node


def restore(cluster, *arguments, expected=()):
    """The output. It and the dry run's have just one remark for each expected text."""
    for dry_run in ['--dry-run'], []:
        output = cluster.tool('-u', 'admin', '-pw', 'a', 'restore', *arguments, *dry_run)
        remarks = re.findall(REMARK, output)
        assert len(remarks) == len(expected) and all(text in '\n'.join(remarks) for text in expected), output
        lines = re.findall('Roles that can read (.*?): (.*)', output)
        cluster.readers = {table: set(names.split(', ')[1:]) for table, names in lines}
        if dry_run:
            planned = cluster.readers
    assert cluster.readers == planned != {}
    return output


def paste(cluster, output):
    statements = output.partition('check these statements and run them:\n')[2]
    cluster.execute(' '.join(re.findall('(?m)^.*;$', statements)).rstrip(';'))


def orders(cluster, role=ODD, table='"Orders"'):
    return run_as(cluster, role, f'SELECT k, v FROM shop.{table}')


def grants(cluster):
    return [row for row in cluster.rows('SELECT * FROM system_auth.role_permissions') if row[0] != 'admin']


@pytest.mark.parametrize('dropped, selection', [
    ('TABLE shop."Orders"', ['--table', 'shop.Orders']), ('KEYSPACE shop', ['--keyspace', 'shop']), ('KEYSPACE shop', [])])
def test_what_was_dropped(production, dropped, selection):
    before = grants(production)
    run_as(production, 'app', f'DROP {dropped}')
    restore(production, production.last, *selection)
    assert grants(production) == before and orders(production) == [(1, 'one')]
    assert production.readers['shop.Orders'] == {'app', ODD} and orders(production, table='cards') == [(1, '****')]


@pytest.mark.parametrize('mode', [[], ['--merge'], ['--replace']])
def test_a_table_that_the_application_has_created_again(production, mode):
    before = grants(production)
    run_as(production, 'app', f'DROP TABLE shop."Orders"; {ORDERS}')
    output = restore(production, production.last, '--table', 'shop.Orders', *mode, expected=[f'shop.Orders> for role {ODD}'])
    assert production.readers == {'shop.Orders': {'app'}} and orders(production, 'app') == [(1, 'one')]
    with pytest.raises(Unauthorized):
        orders(production)
    paste(production, output)
    assert grants(production) == before


def test_the_application_restores_its_own_table(production):
    production.execute("GRANT EXECUTE ON MBEAN 'restore' TO app")
    before = grants(production)
    run_as(production, 'app', 'DROP TABLE shop.cards')
    for mode in '', '&mode=replace':
        job = ask(production.nodes[0], f'POST /api/v1/backups/restore?name={production.last}&table=shop.cards{mode}', ('app', 'a'))
        assert job.json['state'] == 'succeeded' and not re.search(REMARK, '\n'.join(job.json['lines'])), job.text
        assert grants(production) == before and orders(production, table='cards') == [(1, '****')]


def test_replace_names_what_it_removes(production):
    production.execute('REVOKE SELECT ON shop.cards FROM analysts')
    restore(production, production.last, '--keyspace', 'shop', '--replace')
    assert production.readers['shop.cards'] == {'app'}
    run_as(production, 'app', f'''ALTER TABLE shop."Orders" ADD note text; CREATE INDEX by_note ON shop."Orders" (note); {VIEW};
        ALTER TABLE shop."Orders" WITH gc_grace_seconds = 60;
        ALTER TABLE shop.cards ADD pin int MASKED WITH DEFAULT; GRANT MODIFY ON shop.cards TO analysts''')
    restore(production, production.last, '--replace', expected=[
        'column note of shop.Orders', 'index by_note', 'view shop.by_v is dropped', 'options of shop.Orders',
        'loses column pin with its mask', 'Removed: MODIFY on <table shop.cards> for role analysts'])
    assert production.readers['shop.cards'] == {'app', 'analysts', ODD} and orders(production) == [(1, 'one')]


def test_replace_after_a_change_of_columns(production):
    run_as(production, 'app', '''ALTER TABLE shop."Orders" DROP v; ALTER TABLE shop."Orders" ADD (v text, n int);
        DROP INDEX shop.cards_v_idx; ALTER TABLE shop.cards ADD w text; CREATE INDEX cards_v_idx ON shop.cards (w)''')
    restore(production, production.last, '--keyspace', 'shop', '--replace', expected=['column n', 'column w', 'index cards_v_idx'])
    assert orders(production) == [(1, 'one')]


def test_a_copy(production):
    for mode in [], ['--replace']:
        restore(production, production.last, '--table', 'shop.cards', '--as', 'shop.monday', *mode)
        assert production.readers == {'shop.monday': {'app'}} and orders(production, 'app', 'monday') == [(1, 'secret')]


def test_a_point_in_time(production):
    run_as(production, 'app', '''INSERT INTO shop."Orders" (k, v) VALUES (2, 'two')''')
    at = production.uploaded_moment(0)
    run_as(production, 'app', 'TRUNCATE shop."Orders"')
    restore(production, '--at', at, '--table', 'shop.Orders', '--replace')
    assert sorted(orders(production)) == [(1, 'one'), (2, 'two')]


def test_refreshing_staging(production):
    with secure(production.destination) as staging:
        staging.execute(f"{login('deploy')}; GRANT CREATE ON ALL KEYSPACES TO deploy; {login('tester')}")
        run_as(staging, 'deploy', f'{KEYSPACE}; {ORDERS}; {OTHERS}; {ROWS}; GRANT SELECT ON KEYSPACE shop TO tester')
        before = grants(staging)
        for _ in range(2):
            restore(staging, production.last, '--keyspace', 'shop', '--replace')
            assert staging.readers['shop.cards'] == staging.readers['shop.audit'] == {'deploy', 'tester'}
            assert grants(staging) == before and orders(staging, 'tester', 'cards') == [(1, '****')]


@pytest.mark.parametrize('is_provisioned', [False, True])
def test_a_lost_cluster(production, is_provisioned):
    at = production.uploaded_moment(0)
    with secure(production.destination) as cluster:
        if is_provisioned:
            cluster.execute(login(QUOTED))
        output = restore(cluster, production.last, '--at', at, expected=[
            f'shop.Orders> for role {ODD}', f'membership of role {ODD} in analysts'] if is_provisioned else [])
        assert (ODD in cluster.readers['shop.cards']) != is_provisioned
        if is_provisioned:
            paste(cluster, output)
        assert grants(cluster) == grants(production) and orders(cluster, table='cards') == [(1, '****')]
