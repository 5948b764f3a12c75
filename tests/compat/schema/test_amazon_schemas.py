"""Schemas of Amazon Keyspaces, and ScyllaDB's replication without a class."""
import pytest

from driver import connected

from cassandra.protocol import ConfigurationException, SyntaxException  # noqa: E402

TOPOLOGY = 'org.apache.cassandra.locator.NetworkTopologyStrategy'


@pytest.fixture(scope='module')
def session(node):
    with connected(node, schema_metadata_enabled=False) as s:
        yield s


def warned(session, statement):
    """The first word of each warning."""
    return [text.split()[0] for text in session.execute(statement).response_future.warnings or []]


def replication(session, keyspace):
    return dict(session.execute('SELECT replication FROM system_schema.keyspaces WHERE keyspace_name = %s', [keyspace]).one()[0])


def test_each_option_without_effect_has_a_warning(session):
    assert warned(session, "CREATE KEYSPACE shop WITH REPLICATION = {'class': 'SingleRegionStrategy'} AND TAGS = {'a': 'b'}") == [
        'SingleRegionStrategy', 'tags']
    assert replication(session, 'shop') == {'class': TOPOLOGY, 'datacenter1': '1'}
    assert warned(session, """CREATE TABLE shop.t (k int PRIMARY KEY, tags text) WITH default_time_to_live = 60
        AND CUSTOM_PROPERTIES = {'capacity_mode': {'throughput_mode': 'PROVISIONED', 'read_capacity_units': 10},
                                 'encryption_specification': {'encryption_type': 'AWS_OWNED_KMS_KEY'}}
        AND AUTOSCALING_SETTINGS = {'provisioned_read_capacity_autoscaling_update': {'maximum_units': 10}}""") == [
        'capacity_mode', 'encryption_specification', 'autoscaling_settings']
    for target in 'KEYSPACE shop', 'TABLE shop.t':
        for verb in 'ADD', 'DROP':
            assert warned(session, f"ALTER {target} {verb} TAGS {{'a': 'b'}}") == ['tags']
    assert session.execute('SELECT tags FROM shop.t').column_names == ['tags']
    with pytest.raises(ConfigurationException, match="Unknown key 'capacity'"):
        session.execute("ALTER TABLE shop.t WITH CUSTOM_PROPERTIES = {'capacity': {}}")
    with pytest.raises(SyntaxException):
        session.execute("ALTER TABLE shop.t ADD labels {'a': 'b'}")


def test_a_described_schema_loads(session):
    def of_class(name):
        return f"{name} = {{'class': 'com.amazonaws.cassandra.Default{name.capitalize()}'}}"

    assert warned(session, f"CREATE KEYSPACE described WITH {of_class('replication')} AND "
                           "CLIENT_SIDE_TIMESTAMPS = {'status': 'ENABLED'}") == ['DefaultReplication', 'client_side_timestamps']
    maps = ' AND '.join(map(of_class, ('caching', 'compaction', 'compression')))
    assert warned(session, f'CREATE TABLE described.t (k int PRIMARY KEY) WITH {maps} AND crc_check_chance = 1.0') == [
        'DefaultCaching', 'DefaultCompaction', 'DefaultCompression']
    session.execute('CREATE TABLE described.plain (k int PRIMARY KEY)')
    first, second = session.execute('SELECT caching, compaction, compression FROM system_schema.tables '
                                    "WHERE keyspace_name = 'described'")
    assert first == second


@pytest.mark.parametrize('key', ['replication_factor', 'datacenter1'])
def test_a_new_keyspace_needs_no_class(session, key):
    session.execute(f"CREATE KEYSPACE by_{key} WITH replication = {{'{key}': 1}}")
    assert replication(session, f'by_{key}') == {'class': TOPOLOGY, 'datacenter1': '1'}
    with pytest.raises(ConfigurationException, match='Missing replication strategy class'):
        session.execute(f"ALTER KEYSPACE by_{key} WITH replication = {{'{key}': 2}}")
