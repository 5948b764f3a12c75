"""ilion-migrate gives no role more access than it had."""
import pytest

import conftest
import mock_source
from migration_pairs import AUTH, login, make_pair


@pytest.fixture
def pair(tmp_path):
    config = AUTH + 'network_authorizer: CassandraNetworkAuthorizer\ncidr_authorizer: CassandraCIDRAuthorizer\n'
    made = [conftest.Node(conftest.require_program(), config=config) for _ in range(2)]
    try:
        for node in made:
            node.start()
        with login(made[0]) as source, login(made[1]) as target:
            yield make_pair(*made, source, target, 'limited', tmp_path)
    finally:
        for node in made:
            node.remove()


def test_limits_are_copied_and_those_of_the_target_stay(pair):
    group = "UPDATE system_auth.cidr_groups SET cidrs = {{('10.0.0.0', {})}} WHERE cidr_group = '{}'".format
    pair.source(group(8, 'office'), group(9, 'lab'), "ADD IDENTITY 'taken' TO ROLE cassandra",
                "CREATE ROLE app WITH ACCESS TO DATACENTERS {'datacenter1'} AND ACCESS FROM CIDRS {'lab'}",
                "ADD IDENTITY 'free' TO ROLE app")
    pair.target(group(24, 'office'), 'CREATE ROLE guest', "ADD IDENTITY 'taken' TO ROLE guest")
    for _ in range(2):
        output = pair.run('copy')
        assert 'cidr_group office keeps' in output and 'identity taken keeps' in output and 'Warnings: 2.' in output
    assert ('roles/app', {'datacenter1'}) in pair.target('SELECT * FROM system_auth.network_permissions')
    assert ('app', {'lab'}) in pair.target('SELECT * FROM system_auth.cidr_permissions')
    assert dict(pair.target('SELECT * FROM system_auth.identity_to_role')) == {'free': 'app', 'taken': 'guest'}
    assert dict(pair.target('SELECT * FROM system_auth.cidr_groups')) == {'office': {('10.0.0.0', 24)}, 'lab': {('10.0.0.0', 9)}}


def test_access_that_the_source_has_revoked_is_reported(pair):
    pair.source('CREATE ROLE app', 'CREATE ROLE staff', 'CREATE ROLE boss WITH SUPERUSER = true', 'GRANT staff TO app',
                'GRANT SELECT ON KEYSPACE @ TO app')
    assert 'Warning' not in pair.run('copy') + pair.run('check')
    pair.source('REVOKE staff FROM app', 'REVOKE SELECT ON KEYSPACE @ FROM app', 'DROP ROLE boss')
    output = pair.run('check')
    assert all(text in output for text in ('app is a member of staff only', 'app has SELECT on', 'boss is not on the source'))


def test_service_levels_are_copied_and_those_of_the_target_stay(pair):
    pair.source('CREATE ROLE app', 'CREATE ROLE spark', 'CREATE SERVICE LEVEL taken WITH shares = 5',
                'ATTACH SERVICE LEVEL taken TO app',
                """CREATE SERVICE LEVEL "It's" WITH timeout = 1m30s AND workload_type = 'batch' AND requests_per_second = 3""",
                "ATTACH SERVICE LEVEL 'It''s' TO spark")
    pair.target('CREATE ROLE app', 'CREATE SERVICE LEVEL taken', 'CREATE SERVICE LEVEL own', 'ATTACH SERVICE LEVEL own TO app')
    for _ in range(2):
        output = pair.run('copy')
        assert 'level taken stays WITH shares = 1000' in output and 'app keeps its service level own' in output
        assert 'Warnings: 2.' in output
    assert pair.target("LIST SERVICE LEVEL 'It''s'") == pair.source("LIST SERVICE LEVEL 'It''s'")
    assert dict(pair.target('LIST ALL ATTACHED SERVICE LEVELS')) == {'app': 'own', 'spark': "It's"}


def test_service_levels_are_copied_from_scylladb(pair):
    """Its open-source releases have no shares."""
    pair.source('CREATE ROLE spark')
    local = {'host_id': 'mock', 'data_center': 'east', 'partitioner': 'org.apache.cassandra.dht.Murmur3Partitioner',
             'release_version': '3.0.8', 'supported_features': 'CDC'}
    answers = {'FROM system.local': [local], 'ATTACHED SERVICE_LEVELS': [{'role': 'spark', 'service_level': 'olap'}],
               'SERVICE_LEVELS': [{'service_level': 'olap', 'workload_type': 'batch'}],
               r'system_views|column_masks|system\.roles|system_auth.(network|cidr|identity)': mock_source.INVALID}
    with mock_source.serving(pair.old, answers) as source:
        assert 'Created service level olap.' in pair.run('copy', sides=(source, pair.new))
    assert pair.target('LIST SERVICE LEVEL olap') == [('olap', None, 'batch', 1000, None)]
    assert dict(pair.target('LIST ALL ATTACHED SERVICE LEVELS')) == {'spark': 'olap'}
