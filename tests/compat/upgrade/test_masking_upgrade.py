"""Masks, identities and CIDR rules during and after an upgrade."""
import pytest

from admin_client import nodetool
from conftest import require_program
from releases import with_release
from role_client import CONFIG
from masked_sessions import ENABLED, Sessions, create_roles, eventually, rows
from rings import SOON_SURE, Ring

from cassandra import InvalidRequest  # noqa: E402
from cassandra.policies import WhiteListRoundRobinPolicy  # noqa: E402
from cassandra.query import SimpleStatement  # noqa: E402


@with_release('0.2.0')
def test_features_wait_for_the_upgrade(earlier):
    ring = Ring(n=2, config=SOON_SURE + CONFIG + ENABLED)
    old, new = ring.nodes
    old.path = earlier
    one, two = (Sessions(node, WhiteListRoundRobinPolicy([node.host]), cassandra='cassandra') for node in ring.nodes)
    try:
        old.start()
        one.cassandra.execute("CREATE KEYSPACE data WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}")
        new.start()  # it streams system_auth from a node that lacks some of its tables
        ring.wait_states({'UN': 2})
        assert not new.log_lines('WARN', 'cidr_groups')
        admin = two.cassandra
        admin.execute("ALTER KEYSPACE system_auth WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 2}")
        for node in ring.nodes:
            done = nodetool(node, 'repair', 'system_auth')
            assert done.returncode == 0, done
        create_roles(admin)
        admin.execute('DROP ROLE trusted')
        admin.execute('CREATE TABLE t (k int PRIMARY KEY, v int)')
        mask = 'ALTER TABLE t ALTER k MASKED WITH DEFAULT'
        for statement in mask, "ADD IDENTITY 'a' TO ROLE 'reader'", 'ALTER ROLE reader WITH ACCESS FROM ALL CIDRS':
            with pytest.raises(InvalidRequest, match='require all nodes to be upgraded'):
                admin.execute(statement)
        old.stop()
        old.path = require_program()
        old.start()
        ring.wait_states({'UN': 2})
        eventually(lambda: nodetool(new, 'listcidrgroups').returncode == 0)
        admin.execute(mask)
        for k in 1, 2:
            admin.execute(f'INSERT INTO t (k, v) VALUES ({k}, {k})')
        eventually(lambda: rows(one.reader, 'SELECT k FROM t') == [(0,)] * 2)
        first = two.reader.execute(SimpleStatement('SELECT * FROM t', fetch_size=1))
        rest = one.reader.execute('SELECT * FROM t', paging_state=first.paging_state)
        assert sorted(first.current_rows + list(rest)) == [(0, 1), (0, 2)]
    finally:
        one.close()
        two.close()
        ring.remove()
