# Ilion configuration. The file has the name and the form that Cassandra's has, so that tools and
# habits carry over: keys of Cassandra 2.0 to 5.0 are known by their old and new names
# (read_request_timeout_in_ms: 5000 is read_request_timeout: 5s). Those that only a JVM understands
# are named in the log; anything unknown stops the start with the line it stands in.
# Lines that begin with "# key:" show the default.

# ---- Identity and ring ---------------------------------------------------------------------

# Nodes talk only to nodes of the same cluster name. Kept with the data; cannot change later.
cluster_name: 'Test Cluster'

# How many tokens (shares of the ring) this node takes, 1 to 1536. Cannot change later.
num_tokens: 16

# The tokens themselves, num_tokens of them, separated by commas. Blank: chosen at random.
initial_token:

# Or chosen when the node is new, so that all have as much, for so many copies in a data centre
# (0: at random).
# allocate_tokens_for_local_replication_factor: 0
# Or for as many as this keyspace has.
# allocate_tokens_for_keyspace:

# How keys are spread: Murmur3Partitioner, RandomPartitioner or ByteOrderedPartitioner.
# The same on every node; cannot change later.
partitioner: org.apache.cassandra.dht.Murmur3Partitioner

# Nodes that a starting node asks for the rest of the cluster. The same short list on every node.
# Host names are resolved periodically, and may have several addresses (docs/containers.md).
seed_provider:
    - class_name: org.apache.cassandra.locator.SimpleSeedProvider
      parameters:
          - seeds: "127.0.0.1"

# A new node first takes over the rows of its ranges from those who have them. Seeds never do; false:
# nor does this one, so what it has of the ring is empty until nodetool rebuild.
# auto_bootstrap: true
# How fast a node gives rows to one that joins.
# stream_throughput_outbound: 24MiB/s
# Of that to nodes of other data centers.
# inter_dc_stream_throughput_outbound: 24MiB/s

# How a node knows data centers and racks: SimpleSnitch (one of each),
# GossipingPropertyFileSnitch (cassandra-rackdc.properties), PropertyFileSnitch
# (cassandra-topology.properties), RackInferringSnitch (octets of the address).
endpoint_snitch: SimpleSnitch

# Reads ask the replicas first that have answered soonest of late. The order is looked at again
# after the update interval, and changes when one in front takes longer than another by more than
# the threshold (0.1: by a tenth). After the reset interval every replica gets a new chance.
# dynamic_snitch: true
# dynamic_snitch_update_interval: 100ms
# dynamic_snitch_reset_interval: 10m
# dynamic_snitch_badness_threshold: 0.1

# How many copies a keyspace has, in each data center, if CREATE KEYSPACE does not say.
# default_keyspace_rf: 1

# ---- Addresses and ports -------------------------------------------------------------------

# Where other nodes reach this one. Blank: the address of this host's name. Never 0.0.0.0.
listen_address: 127.0.0.1

# Where clients reach it. Blank: the address of this host's name; 0.0.0.0: every interface.
rpc_address: 127.0.0.1

# Instead of an address, the name of a network interface.
# listen_interface:
# listen_interface_prefer_ipv6: false
# rpc_interface:
# rpc_interface_prefer_ipv6: false

# What to tell other nodes and clients, where that is another address than the one listened on.
# broadcast_address:
# broadcast_rpc_address:

# Between nodes.
storage_port: 7000

# CQL clients (binary protocol).
start_native_transport: true
native_transport_port: 9042

# Thrift clients, and CQL clients as well: the first bytes of a connection tell which.
start_rpc: true
rpc_port: 9160

# nodetool and metrics (HTTP). JMX_PORT in cassandra-env.sh overrules it.
# admin_port: 7199
# With an authenticator, the callers that must log in to that port (docs/admin.md): never, remote
# (other machines, except for /metrics and /health), except_monitoring (this machine too) or always.
# admin_login: remote
# Whether other nodes may relay management requests to this one, as the dashboard does: always, never,
# or auto (not from other machines if admin_address is a loopback address).
# admin_relay: auto
# The dashboard's CQL console. Turn it off if a firewall closes the client ports but not that port.
# admin_cql_console_enabled: true
# TLS on that port. The keystore defaults to that of client_encryption_options.
# admin_encryption_options:
#   enabled: false
#   optional: false
#   keystore: conf/.keystore
#   keystore_password: cassandra
# The IP address that it is served at. Blank: listen_address and, if the port is free there, 127.0.0.1.
# admin_address:
# DNS names under which the dashboard and the HTTP API may be opened, besides localhost and this
# machine's host name. /metrics and /health answer under any name.
# admin_host_names: [db1.example.org]
# Whether /metrics has figures for each table, up to 56 series each (docs/monitoring.md).
# table_metrics_enabled: true

# ---- Client connections --------------------------------------------------------------------

# Memory that requests hold, from their header to their last byte of answer (docs/limits.md). When it
# is used up, clients wait. Default: a quarter of the node's memory, at most 1GiB.
# request_memory_budget:
# A request that needs more is refused. Default: 3/4 of the budget, at most 512MiB.
# max_request_memory:
# The largest write to one partition. Default: half of commitlog_segment_size, at most a sixth of
# max_request_memory.
# max_mutation_size:

# Larger requests are refused.
# native_transport_max_frame_size: 256MiB
# thrift_framed_transport_size_in_mb: 15

# Bytes of CQL clients' requests that are worked on at once, in all and from one address. Beyond, no
# more are read from clients for a while; those that set THROW_ON_OVERLOAD are refused instead.
# native_transport_max_request_data_in_flight: 256MiB
# native_transport_max_request_data_in_flight_per_ip: 64MiB

# Client connections of both protocols, in all (-1: one for each 64KiB of the node's memory, at most
# 30,000) and from one address (-1: no limit), and how long one may be silent (0: no limit).
# native_transport_max_concurrent_connections: -1
# native_transport_max_concurrent_connections_per_ip: -1
# native_transport_idle_timeout: 0ms

# Versions 3 and 4 of the CQL binary protocol, beside 5.
# native_transport_allow_older_protocols: true

# The highest version that clients may use. 4 avoids "CRC mismatch on header" in the Python driver
# under gevent, which Medusa uses.
# native_transport_max_negotiable_protocol_version: 5

# ---- Directories ---------------------------------------------------------------------------

# Default: data, commitlog, hints and saved_caches below $CASSANDRA_HOME/data. The commit log wants
# a disk of its own where writes are many.
# Only the first of data_file_directories is used.
# data_file_directories:
#     - /var/lib/ilion/data
# commitlog_directory: /var/lib/ilion/commitlog
# hints_directory: /var/lib/ilion/hints
# saved_caches_directory: /var/lib/ilion/saved_caches

# Whether other users of the machine may read data, commit log, hints, caches and logs, as far as
# the umask allows. With false, only the node's user and group can.
# world_readable_files: false

# TRUNCATE and DROP keep a snapshot of what they take away: nodetool listsnapshots, clearsnapshot.
# auto_snapshot: true

# Keep a link of every flushed file in the table's backups/ (nodetool enablebackup). They are yours
# to remove.
# incremental_backups: false

# Keep a snapshot of a table before each of its compactions. Mind the space.
# snapshot_before_compaction: false

# When a data disk fails to read or write:
#   stop           clients and gossip are turned away; nodetool still answers
#   stop_paranoid  likewise, and also when a block of an SSTable is found corrupt
#   best_effort    SSTables that cannot be read are left out: reads may give what is no longer true
#   ignore         the requests fail
#   die            the process ends (exit status 100); also for corrupt blocks
# Otherwise a corrupt block is a matter of its own: the requests that need it fail (a coordinator asks
# other replicas), everything else in the file is used on; see the log and nodetool scrub.
# disk_failure_policy: stop

# When the commit log fails: stop, stop_commit, ignore, die.
# commit_failure_policy: stop

# ---- Commit log ----------------------------------------------------------------------------

# periodic: writes are acknowledged at once and synced every commitlog_sync_period.
# batch, group: a write is acknowledged once it is synced; writes that wait share one sync, which
# starts after the window at the latest.
commitlog_sync: periodic
# commitlog_sync_period: 10s
# commitlog_sync_batch_window: 2ms
# commitlog_sync_group_window: 15ms

# Size of one file; a single write may be half as large.
# commitlog_segment_size: 32MiB

# When the files reach this together, what they hold is written to tables. (Cassandra: 8 GiB. A
# smaller log is replayed faster at start.)
# commitlog_total_space: 256MiB

# ---- Repair --------------------------------------------------------------------------------

# Every node compares the ranges of which it is the first replica with the others, slowly, and gives
# each what it lacks: at least once in half of each table's gc_grace_seconds, or the interval here if
# that is less. core_share: how much of the time it works; the rest of it it sleeps.
# auto_repair:
#     enabled: true
#     max_repair_interval: 7d
#     core_share: 0.1
#     initial_scheduler_delay: 5m
#     repair_check_interval: 5m

# ---- Hinted handoff ------------------------------------------------------------------------

# What a node misses while it is down the others keep for it, for so long at most, and deliver when it
# is back. true, false, or the data centers to do so for; or all but some.
# hinted_handoff_enabled: true
# hinted_handoff_disabled_datacenters:
# max_hint_window: 3h

# Speed of each delivery after its first 8 MiB, shared among the nodes (0KiB: no limit), and how many
# nodes get theirs at a time.
# hinted_handoff_throttle: 1024KiB
# max_hints_delivery_threads: 2

# Hints wait in memory for so long, then go to files of this size; for one node no more than so much
# in all (0MiB: no limit; the last 64 MiB of a disk are never taken). They are compressed, with LZ4, when
# there is a class below hints_compression (- class_name: LZ4Compressor).
# hints_flush_period: 10s
# max_hints_file_size: 128MiB
# max_hints_size_per_host: 0MiB
# hints_compression:

# ---- Memory --------------------------------------------------------------------------------

# Recent writes kept in memory, over all tables, those being flushed included: never more. Default: an
# eighth of the node's memory (the machine's, or its cgroup's limit), at most 128MiB.
# memtable_heap_space:
# The largest table is flushed when the tables' recent writes reach this share of it; the rest is for
# what comes in meanwhile. Default: 0.8 / (memtable_flush_writers + 1).
# memtable_cleanup_threshold:
# Tables flushed at the same time.
# memtable_flush_writers: 1

# Blocks of table files kept in memory, ready to use, besides what the operating system caches. Default:
# 1/32 of the node's memory, at most 512MiB; on small nodes up to 1/16, to reach 32MiB.
# (The indexes and bloom filters of files that are read come on top; `nodetool tablestats` tells how much.)
# file_cache_size:

# Which table files hold the partitions that are read: for tables with many files (12 and more),
# unless they say caching = {'keys': 'NONE'}. Default: 8 MiB. 0: off. The keys in it are saved this
# often, and at the end, to saved_caches_directory (0: never), so many of them (0: all); after a start
# they are looked up again in the background.
# key_cache_size:
# key_cache_save_period: 4h
# key_cache_keys_to_save: 0

# The first rows of partitions, ready to read without their files: for tables that say so,
# caching = {'rows_per_partition': 'ALL'} or a number. 0: off. Worth its memory where the same
# partitions are read again and again; of those over 512 KiB, or 1/256 of it all, only the first rows
# are kept.
# row_cache_size: 0MiB
# row_cache_save_period: 0s
# row_cache_keys_to_save: 0

# Prepared statements kept. Default: 1/64 of the node's memory, at most 10MiB.
# prepared_statements_cache_size:

# ---- Threads -------------------------------------------------------------------------------

# Threads that serve requests. Default: one per core that the CPU affinity and quota allow.
# worker_threads:

# Disk reads at a time.
# concurrent_reads: 32

# Compactions at a time, and what all of them together may read; 0: no limit. Both can be changed
# while the node runs (nodetool setconcurrentcompactors, setcompactionthroughput). A node with less
# than 1GiB of memory runs one compaction at a time unless this is set.
# concurrent_compactors: 2
# compaction_throughput: 64MiB/s

# ---- Timeouts ------------------------------------------------------------------------------

# How long a request waits for the nodes that must answer.
# read_request_timeout: 5s
# range_request_timeout: 10s
# write_request_timeout: 2s
# counter_write_request_timeout: 5s
# truncate_request_timeout: 60s

# Requests that take longer are logged and listed in the dashboard. 0ms: off.
# slow_query_log_timeout: 500ms

# How long a conditional write waits for others of the same partition.
# cas_contention_timeout: 1s

# How long system_traces keeps what was told of traced requests.
# trace_type_query_ttl: 1d

# ---- Security ------------------------------------------------------------------------------

# AllowAllAuthenticator asks for no password. With PasswordAuthenticator, clients log in
# (docs/authentication.md). A new cluster has one superuser, cassandra, with the password cassandra.
authenticator: AllowAllAuthenticator
# Another password for that superuser. It applies only when the role is created.
# initial_superuser_password:

# With CassandraNetworkAuthorizer, a role can be limited to some data centers.
# network_authorizer: AllowAllNetworkAuthorizer

# The bcrypt cost of new password hashes, and the highest cost that any hash may have.
# auth_bcrypt_cost: 10
# auth_max_bcrypt_cost: 14
# The passwords that are hashed at a time (at most one for each worker), and those that may wait.
# native_transport_max_auth_threads: 4
# auth_max_pending_hashes: 1024

# With CassandraAuthorizer each role may do what was granted to it, and nothing else.
authorizer: AllowAllAuthorizer

# With false, grants on ALL KEYSPACES also cover system_auth and the other system keyspaces, so a
# role with MODIFY on ALL KEYSPACES can make itself a superuser. See docs/permissions.md.
# protect_system_keyspaces: true

# With false, every role can read the traces of all roles, including the literals in them.
# protect_traces: true

# Whether CREATE FUNCTION makes functions. They see their arguments and nothing else.
# user_defined_functions_enabled: true

# A call of a function that runs longer than these is reported, or ended with an error.
# user_defined_functions_warn_timeout: 500ms
# user_defined_functions_fail_timeout: 1500ms

# How long a node caches roles and permissions. Changes made through another node take this long.
# permissions_validity: 2s
# roles_validity: 2s
# If these are set and shorter, they take the place of the two above.
# permissions_update_interval:
# roles_update_interval:
# Cached logins keep working while system_auth is unavailable, and retry it this often. With 0s they
# do not.
# credentials_validity: 2s
# The roles without an open connection whose login and permissions stay cached.
# credentials_cache_max_entries: 1000
# auth_read_consistency_level: LOCAL_QUORUM
# auth_write_consistency_level: EACH_QUORUM

# TLS with clients, on all of their ports. A store is a key with its certificates, as PKCS #12, JKS
# or PEM; relative paths begin at CASSANDRA_HOME. optional: clients may also go without;
# require_client_auth: they have to show a certificate that the truststore has or vouches for.
# client_encryption_options:
#     enabled: false
#     optional: false
#     keystore: conf/.keystore
#     keystore_password: cassandra
#     require_client_auth: false
#     truststore: conf/.truststore
#     truststore_password: cassandra

# TLS between nodes: none, all, dc (with other data centers), rack (with other racks). The truststore
# has or vouches for every node's certificate. Only "all" with require_client_auth keeps other
# processes out of the cluster. require_endpoint_verification: a node's certificate must be for its
# address. docs/encryption.md lists all options.
# server_encryption_options:
#     internode_encryption: none
#     optional: false
#     keystore: conf/.keystore
#     keystore_password: cassandra
#     truststore: conf/.truststore
#     truststore_password: cassandra
#     require_client_auth: false
#     require_endpoint_verification: false

# How often the node checks its keystores and truststores for changes and reloads them; 0s: never.
# tls_reload_interval: 10m

# The audit log (docs/audit-log.md), as lines of JSON. Filters are comma-separated lists. The
# directory is audit/ beside system.log unless it is set.
# audit_logging_options:
#     enabled: false
#     audit_logs_dir:
#     included_keyspaces:
#     excluded_keyspaces: system, system_schema, system_virtual_schema
#     included_categories:
#     excluded_categories:
#     included_users:
#     excluded_users:
#     roll_cycle: HOURLY
#     block: true
#     max_queue_weight: 16MiB
#     max_log_size: 16GiB
#     archive_command:
#     max_archive_retries: 10
#     allow_nodetool_archive_command: false

# Whether the warnings for large partitions in system.log name the partition key.
# log_partition_keys: true

# ---- Limits --------------------------------------------------------------------------------

# How sure a node must be before it takes another for dead, 5 to 16.
# phi_convict_threshold: 8

# Log a warning while the clock of another node differs from this node's by more than this.
# clock_skew_warn_threshold: 1s

# How long to wait for another node to accept a connection and to answer its handshake.
# internode_tcp_connect_timeout: 2s

# Deleted cells that one read may step over before a warning, and before it is refused.
# tombstone_warn_threshold: 1000
# tombstone_failure_threshold: 100000

# Size of a batch before a warning, and before it is refused; partitions in an unlogged batch
# before a warning.
# batch_size_warn_threshold: 5KiB
# batch_size_fail_threshold: 50KiB
# unlogged_batch_across_partitions_warn_threshold: 10

# ---- Guardrails ----------------------------------------------------------------------------

# What clients are warned of, and what is refused: how many there may be of each (-1: any number).
# keyspaces_warn_threshold: -1
# keyspaces_fail_threshold: -1
# tables_warn_threshold: -1
# tables_fail_threshold: -1
# columns_per_table_warn_threshold: -1
# columns_per_table_fail_threshold: -1
# secondary_indexes_per_table_warn_threshold: -1
# secondary_indexes_per_table_fail_threshold: -1
# materialized_views_per_table_warn_threshold: -1
# materialized_views_per_table_fail_threshold: -1
# fields_per_udt_warn_threshold: -1
# fields_per_udt_fail_threshold: -1
# items_per_collection_warn_threshold: -1
# items_per_collection_fail_threshold: -1
# Rows of a page, partition keys in an IN, and combinations of several IN.
# page_size_warn_threshold: -1
# page_size_fail_threshold: -1
# partition_keys_in_select_warn_threshold: -1
# partition_keys_in_select_fail_threshold: -1
# in_select_cartesian_product_warn_threshold: -1
# in_select_cartesian_product_fail_threshold: -1
# Copies of a keyspace in a data centre.
# minimum_replication_factor_warn_threshold: -1
# minimum_replication_factor_fail_threshold: -1
# maximum_replication_factor_warn_threshold: -1
# maximum_replication_factor_fail_threshold: -1
# Bytes of a collection that is written.
# collection_size_warn_threshold:
# collection_size_fail_threshold:
# Bytes of any other value, or of an element.
# column_value_size_warn_threshold:
# column_value_size_fail_threshold:
# How far USING TIMESTAMP may be from now, such as 1d.
# minimum_timestamp_warn_threshold:
# minimum_timestamp_fail_threshold:
# maximum_timestamp_warn_threshold:
# maximum_timestamp_fail_threshold:

# Partitions of which the log tells when they are written to a file.
# partition_size_warn_threshold: 100MiB
# partition_size_fail_threshold:
# partition_tombstones_warn_threshold: 100000
# partition_tombstones_fail_threshold: -1

# Percent of the disk (or of so many bytes) that the node's files take; from the second on clients
# may only read what it has a copy of.
# data_disk_usage_percentage_warn_threshold: -1
# data_disk_usage_percentage_fail_threshold: -1
# data_disk_usage_max_disk_size:

# false: not allowed.
# allow_filtering_enabled: true
# user_timestamps_enabled: true
# group_by_enabled: true
# drop_truncate_table_enabled: true
# drop_keyspace_enabled: true
# alter_table_enabled: true
# secondary_indexes_enabled: true
# materialized_views_enabled: true
# compact_tables_enabled: true
# uncompressed_tables_enabled: true
# read_before_write_list_operations_enabled: true
# simplestrategy_enabled: true
# use_statements_enabled: true
# zero_ttl_on_twcs_enabled: true
# zero_ttl_on_twcs_warned: false
# non_partition_restricted_index_query_enabled: true

# Options of tables and consistency levels.
# table_properties_warned:
# table_properties_disallowed:
# read_consistency_levels_warned:
# read_consistency_levels_disallowed:
# write_consistency_levels_warned:
# write_consistency_levels_disallowed:

# ---- Not yet -------------------------------------------------------------------------------

# What these keys are for is still to be built: they have no effect, and the log says so.

# Between nodes over TLS.
# ssl_storage_port: 7001

# TCP keepalive is always on.
# rpc_keepalive: true

# Everything that has no time of its own.
# request_timeout: 10s
