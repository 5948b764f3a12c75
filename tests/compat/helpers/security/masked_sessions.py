"""Roles and sessions for the tests of masked columns."""

from driver import cluster_of, keyspace_of

from cassandra.auth import PlainTextAuthProvider
from cassandra.query import tuple_factory

ENABLED = 'dynamic_data_masking_enabled: true\n'
GRANTS = {'reader': 'SELECT, MODIFY', 'searcher': 'SELECT, MODIFY, SELECT_MASKED', 'trusted': 'SELECT, MODIFY, UNMASK'}


class Sessions:
    """sessions.ROLE is a session of that role."""

    def __init__(self, node, policy=None, **passwords):
        self.node, self.policy, self.passwords, self.clusters = node, policy, passwords, []

    def __getattr__(self, role):
        self.clusters.append(cluster_of(self.node, self.policy, tuple_factory, schema_metadata_enabled=False, protocol_version=4,
                                        auth_provider=PlainTextAuthProvider(role, self.passwords.get(role, 'a'))))
        setattr(self, role, self.clusters[-1].connect(None if role == 'cassandra' else 'ks'))
        return getattr(self, role)

    def close(self):
        for cluster in self.clusters:
            cluster.shutdown()


def create_roles(admin):
    keyspace_of(admin, 'ks')
    for role, permissions in GRANTS.items():
        admin.execute(f"CREATE ROLE {role} WITH LOGIN = true AND PASSWORD = 'a'")
        admin.execute(f'GRANT {permissions} ON KEYSPACE ks TO {role}')
        admin.execute(f'GRANT EXECUTE ON ALL FUNCTIONS TO {role}')


def rows(session, statement, *values):
    return list(session.execute(statement, values or None))
