"""The node that executes a change of permissions applies it at once, however long it may cache them."""
import pytest

from role_client import CONFIG, RoleClient

WRITE = 'INSERT INTO ks.t (k) VALUES (1)'


@pytest.mark.parametrize('grant, revoke', [
    ('GRANT MODIFY ON ks.t TO worker', 'REVOKE MODIFY ON ks.t FROM worker'),  # SELECT on the table stays
    ('GRANT MODIFY ON KEYSPACE ks TO worker', 'REVOKE MODIFY ON KEYSPACE ks FROM worker'),
    ('GRANT writers TO worker', 'REVOKE writers FROM worker'),
    ('GRANT writers TO worker', 'DROP ROLE writers'),
    ('ALTER ROLE worker WITH SUPERUSER = true', 'ALTER ROLE worker WITH SUPERUSER = false')])
def test_a_change_reaches_an_open_connection(make_node, grant, revoke):
    node = make_node(config=CONFIG + 'permissions_validity: 1h\nroles_validity: 1h\n')
    with RoleClient(node, 'cassandra', 'cassandra') as admin:
        admin.create_login('worker')
        for statement in ("CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}",
                          'CREATE TABLE ks.t (k int PRIMARY KEY)', 'GRANT SELECT ON ks.t TO worker',
                          'CREATE ROLE writers', 'GRANT MODIFY ON ks.t TO writers'):
            admin.execute(statement)
        with RoleClient(node, 'worker') as worker:
            assert worker.refusal(WRITE)
            admin.execute(grant)
            assert not worker.refusal(WRITE)
            admin.execute(revoke)
            assert worker.refusal(WRITE) and not worker.refusal('SELECT * FROM ks.t')
