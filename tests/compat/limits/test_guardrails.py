"""What the configuration forbids clients is refused with Cassandra's sentence, or warned of."""
import re
import struct

import pytest

import wire

CONFIG = """
keyspaces_fail_threshold: 2
tables_warn_threshold: 1
tables_fail_threshold: 2
columns_per_table_fail_threshold: 4
secondary_indexes_per_table_fail_threshold: 1
fields_per_udt_fail_threshold: 2
page_size_fail_threshold: 1000
partition_keys_in_select_warn_threshold: 1
partition_keys_in_select_fail_threshold: 2
in_select_cartesian_product_fail_threshold: 3
items_per_collection_fail_threshold: 2
collection_size_fail_threshold: 100B
minimum_replication_factor_fail_threshold: 1
allow_filtering_enabled: false
user_timestamps_enabled: false
group_by_enabled: false
drop_truncate_table_enabled: false
compact_tables_enabled: false
uncompressed_tables_enabled: false
read_before_write_list_operations_enabled: false
table_properties_disallowed: [comment]
write_consistency_levels_disallowed: [ANY]
"""

# Statement, and what the refusal says; None: it is done.
STATEMENTS = [
    ("CREATE KEYSPACE g WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}", None),
    ('CREATE TABLE g.t1 (a int PRIMARY KEY, b int, c list<int>, d frozen<set<int>>)', None),
    ('CREATE TABLE g.t2 (a int, b int, c int, d text, e int, PRIMARY KEY (a, b))',
     'Guardrail columns_per_table violated: Tables cannot have more than 4 columns, but 5 provided '
     'for table t2'),
    ("CREATE TABLE g.t2 (a int PRIMARY KEY) WITH comment = 'x'",
     'Guardrail table_properties violated: Provided values [comment] are not allowed for Table '
     'Properties (disallowed values are: [comment])'),
    ("CREATE TABLE g.t2 (a int PRIMARY KEY) WITH compression = {'enabled': 'false'}",
     'Guardrail uncompressed_tables_enabled violated: Uncompressed table is not allowed'),
    ('CREATE TABLE g.t2 (a int PRIMARY KEY, b int) WITH COMPACT STORAGE',
     'Guardrail compact_tables violated: Creation of new COMPACT STORAGE tables is not allowed'),
    ('CREATE TABLE g.t2 (a int, b int, c int, d text, PRIMARY KEY (a, b))', None),
    ('CREATE TABLE g.t3 (a int PRIMARY KEY)',
     'Guardrail tables violated: Cannot have more than 2 tables, aborting the creation of table t3'),
    ('CREATE TABLE IF NOT EXISTS g.t2 (a int PRIMARY KEY)', None),
    ('ALTER TABLE g.t2 ADD z int',
     'Guardrail columns_per_table violated: Tables cannot have more than 4 columns, but 5 provided '
     'for table t2'),
    ('CREATE INDEX i1 ON g.t2 (c)', None),
    ('CREATE INDEX i2 ON g.t2 (d)',
     'Guardrail secondary_indexes_per_table violated: Tables cannot have more than 1 secondary '
     'indexes, aborting the creation of secondary index i2'),
    ('CREATE TYPE g.u (a int, b int, c int)',
     'Guardrail fields_per_udt violated: User types cannot have more than 2 columns, but 3 provided '
     'for user type u.'),
    ("CREATE KEYSPACE g2 WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}", None),
    ("CREATE KEYSPACE g3 WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}",
     'Guardrail keyspaces violated: Cannot have more than 2 keyspaces, aborting the creation of '
     'keyspace g3'),
    ('INSERT INTO g.t1 (a, b) VALUES (1, 2) USING TIMESTAMP 5',
     'Guardrail user_timestamps violated: User provided timestamps (USING TIMESTAMP) is not allowed'),
    ('BEGIN BATCH INSERT INTO g.t1 (a, b) VALUES (1, 2) USING TIMESTAMP 5 APPLY BATCH',
     'Guardrail user_timestamps violated: User provided timestamps (USING TIMESTAMP) is not allowed'),
    ('INSERT INTO g.t1 (a, c) VALUES (1, [1, 2, 3])',
     'Guardrail items_per_collection violated: Detected collection c with 3 items, this exceeds the '
     'failure threshold of 2.'),
    ('INSERT INTO g.t1 (a, d) VALUES (1, {1, 2, 3})', 'Guardrail items_per_collection violated: '),
    ('UPDATE g.t1 SET c = c + [4, 5, 6] WHERE a = 1', 'Guardrail items_per_collection violated: '),
    ('INSERT INTO g.t1 (a, c) VALUES (1, [1])', None),
    ('UPDATE g.t1 SET c[0] = 3 WHERE a = 1',
     'Guardrail read_before_write_list_operations violated: List operation requiring read before '
     'write is not allowed'),
    ('SELECT * FROM g.t1 WHERE a IN (1, 2)', None),
    ('SELECT * FROM g.t1 WHERE a IN (1, 2, 3)',
     'Guardrail partition_keys_in_select violated: Aborting query with partition keys in IN clause on '
     'table t1, number of partition keys 3 exceeds fail threshold of 2.'),
    ('SELECT * FROM g.t2 WHERE a = 1 AND b IN (1, 2, 3, 4)',
     'Guardrail in_select_cartesian_product violated: Aborting query because the cartesian product of '
     'the IN restrictions on clustering key produces 4 values, this exceeds fail threshold of 3.'),
    ('SELECT * FROM g.t1 WHERE b = 1 ALLOW FILTERING',
     'Guardrail allow_filtering violated: Querying with ALLOW FILTERING is not allowed'),
    ('SELECT a FROM g.t2 WHERE a = 1 GROUP BY a',
     'Guardrail group_by violated: GROUP BY functionality is not allowed'),
    ('TRUNCATE g.t1', 'Guardrail drop_truncate_table_enabled violated: DROP and TRUNCATE TABLE '
     'functionality is not allowed'),
]


def error_of(client, text):
    """None: it was done."""
    client.send(text if isinstance(text, bytes) else wire.query(text))
    opcode, _, body = client.answer()
    return body[6:].decode() if opcode == wire.ERROR else None


def test_guardrails(make_node):
    node = make_node(config=CONFIG)
    with wire.Connection(node) as client:
        for text, refusal in STATEMENTS:
            error = error_of(client, text)
            assert (error or '').startswith(refusal or '') and bool(error) == bool(refusal), (text, error)
        text = b'SELECT * FROM g.t1'
        paged = struct.pack('>I', len(text)) + text + struct.pack('>HBI', 1, 4, 5000)
        assert error_of(client, wire.frame(wire.QUERY, paged)) == \
            'Guardrail page_size violated: Aborting query for table t1, page size 5000 exceeds fail ' \
            'threshold of 1000.'
        assert 'ANY' in error_of(client, wire.query('INSERT INTO g.t1 (a) VALUES (1)', consistency=0))
        assert error_of(client, 'SELECT * FROM system.local WHERE cql_version = \'x\' ALLOW FILTERING') is None
    for warning in ('tables violated: Creating table t2, current number of tables 2 exceeds warning threshold of 1.',
                    'partition_keys_in_select violated: Query with partition keys in IN clause on table t1'):
        assert 'Guardrail ' + warning in node.log()


SIZES = """
column_value_size_warn_threshold: 5B
column_value_size_fail_threshold: 10B
maximum_timestamp_fail_threshold: 1d
minimum_timestamp_fail_threshold: 1d
partition_size_warn_threshold: 100B
items_per_collection_warn_threshold: 3
collection_size_warn_threshold: 150B
partition_tombstones_fail_threshold: 2
use_statements_enabled: false
zero_ttl_on_twcs_enabled: false
non_partition_restricted_index_query_enabled: false
data_disk_usage_percentage_fail_threshold: 90
data_disk_usage_max_disk_size: 1B
"""
WINDOWS = "compaction = {'class': 'TimeWindowCompactionStrategy'}"
SIZED = [
    ("CREATE KEYSPACE g WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}", None),
    ('CREATE TABLE g.t (a text PRIMARY KEY, b text, c list<text>, d frozen<list<text>>)', None),
    ('CREATE INDEX ON g.t (b)', None),
    ("INSERT INTO g.t (a, b) VALUES ('eleven bytes', 'eleven bytes')",
     "Guardrail column_value_size violated: Value of column 'b' has size 12, this exceeds the failure "
     'threshold of 10.'),
    ("INSERT INTO g.t (a, c) VALUES ('eleven bytes', ['a', 'eleven bytes'])", "Guardrail column_value_size"),
    ("INSERT INTO g.t (a, d) VALUES ('eleven bytes', ['a', 'b', 'c'])", "Guardrail column_value_size"),
    ("INSERT INTO g.t (a, c) VALUES ('eleven bytes', ['four', 'four', 'four'])", None),
    ("INSERT INTO g.t (a, b) VALUES ('a', 'a') USING TIMESTAMP 1",
     'Guardrail minimum_timestamp violated: The modification to table t has a timestamp 1 before the '
     'minimum allowable failure threshold '),
    ("INSERT INTO g.t (a, b) VALUES ('a', 'a') USING TIMESTAMP 9000000000000000",
     'Guardrail maximum_timestamp violated: '),
    ('USE g', 'USE statements prohibited. (see use_statements_enabled in cassandra.yaml)'),
    ('CREATE TABLE g.w (a int PRIMARY KEY) WITH ' + WINDOWS,
     'Guardrail zero_ttl_on_twcs violated: 0 default_time_to_live on a table with '
     'TimeWindowCompactionStrategy compaction strategy is not allowed'),
    ('CREATE TABLE g.w (a int PRIMARY KEY) WITH default_time_to_live = 5 AND ' + WINDOWS, None),
    ('ALTER TABLE g.w WITH default_time_to_live = 0', 'Guardrail zero_ttl_on_twcs violated: '),
    ("SELECT * FROM g.t WHERE b = 'a'", 'Guardrail non_partition_restricted_index_query_enabled violated: '),
    ("SELECT * FROM g.t WHERE a = 'a' AND b = 'a'", None),
    ("DELETE b, c, d FROM g.t WHERE a = 'gone'", None),
    ("UPDATE g.t SET c = c + ['four'] WHERE a = 'eleven bytes'", None),
    ('CREATE TABLE g.r (a int, b int, PRIMARY KEY (a, b))', None),
    ('DELETE FROM g.r WHERE a = 1 AND b > 5', None),
    ('DELETE FROM g.r WHERE a = 1 AND b < 3', None),
]


def test_guardrails_of_what_is_stored(make_node):
    """Values, timestamps; what grows too large is told when it is written to a file."""
    node = make_node(config=SIZES)
    with wire.Connection(node) as client:
        for text, refusal in SIZED:
            error = error_of(client, text)
            assert (error or '').startswith(refusal or '') and bool(error) == bool(refusal), (text, error)
    node.stop()
    for line in (r'partition_size violated: Partition g\.t:eleven bytes on sstable /\S+ has size \d+, '
                 'this exceeds the warning threshold of 100',
                 r'partition_tombstones violated: Partition g\.t:gone on sstable /\S+ has 3 tombstones, '
                 'this exceeds the failure threshold of 2',
                 r'partition_tombstones violated: Partition g\.r:1 on sstable /\S+ has 4 tombstones',
                 r'items_per_collection violated: Detected collection c in partition g\.t:eleven bytes .* with 4 items',
                 r'collection_size violated: Detected collection c in partition g\.t:eleven bytes .* of size 172,'):
        assert re.search(line, node.log()), node.log()
    node.start()  # the disk may hold one byte, and there are files now
    with wire.Connection(node) as client:
        assert error_of(client, "SELECT * FROM g.t WHERE a = 'a'") is None
        assert error_of(client, "INSERT INTO g.t (a) VALUES ('b')") == (
            'Guardrail replica_disk_usage violated: Write request failed because disk usage exceeds '
            'failure threshold')
    assert 'exceeds failure threshold of 90%, will stop accepting writes' in node.log()


@pytest.mark.parametrize('text, sentence', [
    ('read_consistency_levels_disallowed: [QUORUM, QOURUM]', "'QOURUM' is not a consistency level"),
    ('cdc_enabled: true', 'cdc_enabled'),
])
def test_a_guard_that_cannot_stand_stops_the_start(make_node, text, sentence):
    with pytest.raises(RuntimeError, match=sentence):
        make_node(config=text + '\n')
