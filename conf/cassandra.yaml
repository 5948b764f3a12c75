# Ilion configuration; see docs/operate/configuration.md. The keys of Cassandra 2.0 to 5.0 are
# accepted by their old and new names (read_request_timeout_in_ms: 5000 means read_request_timeout:
# 5s). Keys that have no effect in Ilion are named in the log. An unknown key stops the start. A key
# that is commented out shows its default, unless its comment gives another.

# ---- Identity and ring ---------------------------------------------------------------------

# Nodes communicate only with nodes that have the same cluster name. It cannot change after the
# first start.
cluster_name: 'Test Cluster'

# The number of tokens (virtual nodes) of this node. It cannot change after the first start.
num_tokens: 16

# The node's tokens, separated by commas. If blank, a new node chooses them.
initial_token:

# Choose a new node's tokens to balance ownership for this replication factor. 0 means random
# tokens.
# allocate_tokens_for_local_replication_factor: 3
# Choose them for the replication factor of this keyspace.
# allocate_tokens_for_keyspace:

# After a ring change, remove the data that this node has streamed away. If false, run nodetool
# cleanup.
# auto_cleanup: true
# After an ALTER KEYSPACE on this node, stream the data to the new replicas before they answer
# reads. If false, the new replication applies at once and needs nodetool repair on every node.
# auto_replication_change: true

# Set a corrupt SSTable aside and repair its ranges, if the other replicas are sound. If false, run
# nodetool scrub.
# auto_heal: true

# How keys map to tokens: Murmur3Partitioner, RandomPartitioner or ByteOrderedPartitioner. It must
# be the same on all nodes, and cannot change after the first start.
partitioner: org.apache.cassandra.dht.Murmur3Partitioner

# The seeds, which a starting node contacts to discover the cluster. Use the same short list on all
# nodes. Host names are resolved periodically, and may have several addresses
# (docs/operate/topology.md).
seed_provider:
    - class_name: org.apache.cassandra.locator.SimpleSeedProvider
      parameters:
          - seeds: "127.0.0.1"

# Whether a new node streams its ranges from their replicas before it serves. Seeds do so too,
# except in a new cluster. With false, the node is empty until you run nodetool rebuild.
# auto_bootstrap: true
# Whether the first seed of the list starts a new cluster if it has no data and no member answers.
# With false, it waits for a member like any other node. Set it to false once the cluster exists.
# may_found_cluster: true
# Keeps clusters of the same cluster_name apart: a node refuses peers that have another tag. It accepts
# those that have none, so a running cluster can get or lose its tag by a rolling restart.
# cluster_tag:
# A name that this node keeps when its address changes or its disk is lost, such as that of its
# machine or pod. It must be unique in the cluster. A node without data does not join while a member
# has its name.
# node_name:
# Whether a node without data replaces the dead member that has its node_name. It refuses if that
# member is alive, or if too few replicas remain (docs/operate/topology.md).
# auto_replace: false
# Whether a node that was decommissioned joins the ring again at its next start. One that was removed,
# assassinated or replaced does not, because it has kept rows that may have been deleted since.
# auto_rejoin: false
# The rate limit for streaming to other nodes. With 0 there is none. Streaming yields to client
# requests in any case.
# stream_throughput_outbound: 0MiB/s
# The rate limit for the part of that streaming that goes to other data centers. Set it if they
# share a slow link with client requests.
# inter_dc_stream_throughput_outbound: 0MiB/s
# SSTables and rows share one limit: the lower of this and stream_throughput_outbound.
# entire_sstable_stream_throughput_outbound: 0MiB/s
# Likewise for inter_dc_stream_throughput_outbound.
# entire_sstable_inter_dc_stream_throughput_outbound: 0MiB/s

# How a node learns its data center and rack (docs/operate/data-centers.md): SimpleSnitch (one of each),
# GossipingPropertyFileSnitch (cassandra-rackdc.properties), PropertyFileSnitch
# (cassandra-topology.properties) or RackInferringSnitch (octets of the address).
endpoint_snitch: SimpleSnitch

# The dynamic snitch sends reads to the replicas with the lowest recent latency. After each update
# interval, it reorders them if a preferred replica is slower than another by more than the
# threshold (0.1 is 10 %). After each reset interval, it forgets all latencies.
# dynamic_snitch: true
# dynamic_snitch_update_interval: 100ms
# dynamic_snitch_reset_interval: 10m
# dynamic_snitch_badness_threshold: 0.1

# The replication factor in each data center if CREATE KEYSPACE gives none. By default it is the number
# of nodes there, up to 3.
# default_keyspace_rf:

# ---- Addresses and ports -------------------------------------------------------------------

# The address for other nodes. If blank, it is the address of this host's name. Never use 0.0.0.0.
listen_address: 127.0.0.1

# The address for clients. If blank, it is the address of this host's name. 0.0.0.0 means all
# interfaces.
rpc_address: 127.0.0.1

# A network interface to use in place of listen_address or rpc_address.
# listen_interface:
# listen_interface_prefer_ipv6: false
# rpc_interface:
# rpc_interface_prefer_ipv6: false

# The addresses to advertise to other nodes and to clients, if they differ from the ones above.
# broadcast_address:
# broadcast_rpc_address:

# The internode port, with or without TLS.
storage_port: 7000

# The port for the CQL binary protocol.
start_native_transport: true
native_transport_port: 9042

# The port for Thrift. It also serves the CQL binary protocol.
start_rpc: true
rpc_port: 9160

# Ports for load balancers that send the PROXY protocol, version 1 or 2; 0: none. They serve CQL, CQL
# only with TLS, and what rpc_port serves. See docs/operate/load-balancers.md.
# native_transport_port_proxy_protocol: 0
# native_transport_port_ssl_proxy_protocol: 0
# rpc_port_proxy_protocol: 0
# The addresses or networks of the load balancers, such as [10.0.1.5, 10.0.2.0/28]. Only they may
# connect to these ports, and they can claim any client address.
# proxy_protocol_trusted_networks: []
# How long a connection to these ports may take to send its PROXY header.
# proxy_protocol_header_timeout: 10s

# The management port (HTTP), for nodetool, the dashboard and metrics. JMX_PORT in cassandra-env.sh
# overrides it.
# admin_port: 7199
# With an authenticator, the callers that must log in to the management port: remote (other
# machines, except for the monitoring routes), except_monitoring (this machine too) or always.
# Without a login, only root and the node's user and group can manage the node. With never, anybody
# can. See docs/operate/management-port.md.
# admin_login: remote
# Whether other nodes may relay management requests to this one, as the dashboard does: always, never,
# or auto (not from other machines if admin_address is a loopback address).
# admin_relay: auto
# The dashboard's CQL console. Turn it off if a firewall closes the client ports but not the
# management port.
# admin_cql_console_enabled: true
# TLS on the management port. The keystore defaults to that of client_encryption_options. With
# certificate_logins, callers may log in with the certificates that CQL clients use.
# admin_encryption_options:
#   enabled: false
#   optional: false
#   certificate_logins: false
#   keystore: conf/.keystore
#   keystore_password: cassandra
# The IP address of the management port. If blank, it is listen_address, and also 127.0.0.1 if the
# port is free there.
# admin_address:
# DNS names under which the dashboard and the HTTP API may be opened, besides localhost and this
# machine's host name, such as [db1.example.org]. The monitoring routes answer under any name.
# admin_host_names:
# Whether /metrics has figures for each table, up to 78 series each (docs/operate/monitoring.md).
# table_metrics_enabled: true

# ---- Client connections --------------------------------------------------------------------

# The memory for all requests together (docs/reference/limits.md). When it is used up, clients wait.
# Default: a quarter of the node's memory, at most 1GiB or 512MiB times its scale (see worker_threads).
# request_memory_budget:
# A request that needs more is refused. Default: 3/4 of the budget, at most 512MiB.
# max_request_memory:
# The largest write to one partition. Default: half of commitlog_segment_size, at most a sixth of
# max_request_memory.
# max_mutation_size:

# The largest CQL frame and the largest Thrift call.
# native_transport_max_frame_size: 256MiB
# thrift_framed_transport_size_in_mb: 15

# The bytes of CQL requests in flight, in total and from one address. Beyond them, the node applies
# backpressure, or refuses requests of clients that set THROW_ON_OVERLOAD.
# native_transport_max_request_data_in_flight: 256MiB
# native_transport_max_request_data_in_flight_per_ip: 64MiB

# Whether the node limits the rate of CQL statements on user tables, and to how many. Beyond that, it
# also applies backpressure, or refuses requests of clients that set THROW_ON_OVERLOAD.
# native_transport_rate_limiting_enabled: false
# native_transport_max_requests_per_second: 1000000

# Whether those requests are also refused for clients that do not send THROW_ON_OVERLOAD.
# native_transport_throw_on_overload: false

# Whether this node refuses requests for the partitions in system_distributed.partition_denylist.
# partition_denylist_enabled: false
# Which requests it refuses then: writes, reads by key, and reads of a range that has such a key.
# denylist_writes_enabled: true
# denylist_reads_enabled: true
# denylist_range_reads_enabled: true
# How often it loads the denylist, and how soon it repeats a load that has failed.
# denylist_refresh: 600s
# denylist_initial_load_retry: 5s
# The most keys of the denylist that it loads, for one table and in all.
# denylist_max_keys_per_table: 1000
# denylist_max_keys_total: 10000
# The consistency level at which it reads and changes the denylist. A single node uses ONE.
# denylist_consistency_level: QUORUM

# The most client connections of both protocols. -1 allows one for each 64KiB of the node's memory,
# at most 30,000.
# native_transport_max_concurrent_connections: -1
# The most connections from one address. -1 means no limit.
# native_transport_max_concurrent_connections_per_ip: -1
# Close client connections that are idle for this long. 0ms means never.
# native_transport_idle_timeout: 0ms

# Whether clients may use versions 3 and 4 of the CQL binary protocol.
# native_transport_allow_older_protocols: true

# The highest version that clients may use. 4 avoids "CRC mismatch on header" in the Python driver
# under gevent, which Medusa uses.
# native_transport_max_negotiable_protocol_version: 5

# ---- Directories ---------------------------------------------------------------------------

# The node's directories. Default: data, commitlog, hints and saved_caches in $CASSANDRA_HOME/data.
# Only the first of data_file_directories is used. Under heavy writes, give the commit log its own
# disk.
# data_file_directories:
#     - /var/lib/ilion/data
# commitlog_directory: /var/lib/ilion/commitlog
# hints_directory: /var/lib/ilion/hints
# saved_caches_directory: /var/lib/ilion/saved_caches

# Whether the node writes system.log. With false, it logs only to standard output, and must run in
# the foreground.
# log_to_file: true
# The form of the log's lines: text, or json for one object on each line, with the fields time (UTC),
# level, thread, file, line and message.
# log_format: text

# Whether other users of the machine may read data, commit log, hints, caches and logs, as far as
# the umask allows. With false, only the node's user and group can.
# world_readable_files: false

# Take a snapshot before TRUNCATE and DROP. Remove it with nodetool clearsnapshot.
# auto_snapshot: true

# Remove those snapshots after this time, such as 30d. By default they stay.
# auto_snapshot_ttl:

# Where nodetool backup stores backups of the whole cluster (docs/operate/backup-restore.md): a
# directory that all nodes share, or an S3-compatible bucket. Use the same value on every node.
#   file:///mnt/backups/ilion
#   s3://bucket/path?region=eu-west-1
#   s3://bucket/path?endpoint=https://s3.example.org:9000
# backup_destination:

# When the cluster backs itself up, in UTC: hourly, daily, weekly, an interval such as 6h, or a
# crontab line such as '30 2 * * *'. By default it does not.
# backup_schedule:

# How many scheduled backups are kept (7), or for how long (30d). By default all are kept.
# backup_retention:

# Whether backup_retention also counts and deletes the backups that nodetool backup has taken.
# backup_retention_includes_manual: false

# How long an object in backup_destination must have been unused before it is deleted. Until then,
# nodetool deletebackup --undo gets a deleted backup back.
# backup_purge_grace: 12h

# How often one node reads and checks all backups of the cluster, such as 7d, or never. The default
# is seven intervals of backup_schedule, at most a week; without a schedule it is never.
# backup_verify_interval:

# Upload the commit log too, for nodetool restore --at. A node finishes and uploads its segments at
# this interval, which is at most 1m.
# backup_continuous: false
# backup_continuous_interval: 30s

# How much commit log a node keeps while it cannot upload. Beyond this, or beyond the disk's free
# space, it discards the oldest segments, and later points in time need a new backup.
# backup_continuous_max_backlog: 16GiB

# The bucket's access key or credential_process, in the format of ~/.aws/credentials. By default
# they come from the AWS_* variables of the node's environment, or from ~/.aws. On EC2, EKS or ECS,
# add credentials=instance-role, pod-identity or task-role to backup_destination instead.
# backup_credentials_file:

# A file with a key from `openssl rand -hex 32`, which encrypts and authenticates all backups.
# Keep a copy elsewhere: without it, they cannot be restored.
# backup_key_file:

# Hard-link every flushed SSTable into the table's backups/ directory. The node never deletes these
# links.
# incremental_backups: false

# Take a snapshot of a table before each compaction. This uses much disk space.
# snapshot_before_compaction: false

# The response to an I/O error on the data disk (docs/operate/disk-failures.md): stop,
# stop_paranoid, best_effort, ignore or die.
# disk_failure_policy: stop

# The response to an I/O error in the commit log: stop, stop_commit, ignore or die
# (docs/operate/disk-failures.md).
# commit_failure_policy: stop

# ---- Commit log ----------------------------------------------------------------------------

# With batch, a write is acknowledged once it is on disk, and concurrent writes share a sync. group
# means the same. With periodic, writes are acknowledged at once and synced every
# commitlog_sync_period, so a power failure can lose them (docs/develop/consistency.md).
# commitlog_sync: batch
# commitlog_sync_period: 10s

# The largest size of a commit log segment. A write may be at most half as large. Each worker has
# its own segments, and one takes at most a quarter of the worker's share of commitlog_total_space.
# commitlog_segment_size: 32MiB

# When the commit log reaches this size, with the space that it reserves ahead, memtables are flushed
# to free segments. A small log replays quickly at startup. Default: half of memtable_heap_space, up
# to 1GiB and 1/32 of the disk, but at least 256MiB times the node's scale (see worker_threads).
# commitlog_total_space: 256MiB

# ---- Repair --------------------------------------------------------------------------------

# Automatic anti-entropy repair (docs/operate/repair.md). Each table is repaired at least once in half
# of its gc_grace_seconds, or in max_repair_interval if that is shorter. core_share is the fraction of
# the time that repair works. It compares only what has changed, and everything once in
# full_repair_interval; with 0s, always everything.
# auto_repair:
#     enabled: true
#     max_repair_interval: 7d
#     full_repair_interval: 30d
#     core_share: 0.1
#     initial_scheduler_delay: 5m
#     repair_check_interval: 5m

# ---- Hinted handoff ------------------------------------------------------------------------

# Coordinators store hints for a replica that is down, and deliver them when it returns. The value
# is true, false, or a list of data centers.
# hinted_handoff_enabled: true
# Store no hints for the nodes of these data centers.
# hinted_handoff_disabled_datacenters:
# Stop storing hints for a node that has been down for this long.
# max_hint_window: 3h

# The rate limit per second of a hint delivery after its first 8 MiB, shared among the nodes. 0KiB
# means no limit.
# hinted_handoff_throttle: 1024KiB
# The number of nodes that receive hints at a time.
# max_hints_delivery_threads: 2

# How often hints are written to disk, and the size of a hint file.
# hints_flush_period: 10s
# max_hints_file_size: 128MiB
# The most space for the hints of one node. 0MiB means no limit. Hints never use the last 64 MiB of
# a disk.
# max_hints_size_per_host: 0MiB
# With any class here (- class_name: LZ4Compressor), hints are compressed with LZ4.
# hints_compression:

# ---- Memory --------------------------------------------------------------------------------

# The number of nodes that share the memory of this machine, or of this cgroup. The default sizes of
# memtables, commit log and caches follow the node's share of it, which is at least 256MiB.
# nodes_on_machine: 1

# The memory for all memtables, including those being flushed. Default: an eighth of the node's share
# of the memory, up to 2GiB, 1/16 of the disks, and half of commitlog_total_space if that is set.
# Those limits do not lower it below its base, 128MiB times the node's scale. Unless this key is set,
# memtables return to the base when they are ten minutes old.
# memtable_heap_space:
# The largest memtable is flushed when all memtables reach this fraction of their space. Default:
# 0.8 / (memtable_flush_writers + 1).
# memtable_cleanup_threshold:
# The number of concurrent flushes. Default, and with 0: the node's scale, at most 16.
# memtable_flush_writers: 1

# The cache of SSTable blocks, bloom filters and indexes, in addition to the operating system's page
# cache. Default: a fifth of the node's share of the memory beyond 1GiB; on small nodes 1/32 of the
# memory, and up to 1/16 to reach 32MiB. A quarter holds rows that were read by their primary key.
# Filters and indexes take up to three quarters of the rest, and 4MiB even if that is less. Vector
# graphs borrow up to half of it. If this key is not set, the rows begin with at most 48MiB times the
# node's scale, and on a large node grow to three quarters of the cache; filters and indexes may always
# take 1/8 of the node's share (1/16 below 512MiB). If it is set, it bounds them too.
# file_cache_size:

# The key cache remembers which SSTables hold a partition. It serves tables with 12 or more
# SSTables, unless they have caching = {'keys': 'NONE'}. Default: 1/64 of the node's memory, at most
# 8MiB times the node's scale. 0MiB disables it.
# key_cache_size:
# How often its keys are saved for the next start (0s: never), and how many (0: all).
# key_cache_save_period: 4h
# key_cache_keys_to_save: 0

# The row cache holds the first rows of partitions, for tables with caching = {'rows_per_partition':
# 'ALL'} or a number. It helps if the same partitions are read repeatedly. It keeps at most 512 KiB
# of a partition, and at most 1/256 of its size. 0MiB disables it.
# row_cache_size: 0MiB
# How often its keys are saved for the next start (0s: never), and how many (0: all).
# row_cache_save_period: 0s
# row_cache_keys_to_save: 0

# The cache of prepared statements. Default: 1/64 of the node's memory, at most 10MiB.
# prepared_statements_cache_size:

# The size of the schema, with the compiled patterns of its constraints. A statement that would
# enlarge it beyond this is refused; a larger schema still opens. Default: 1/16 of the node's memory,
# between 16MiB and 256MiB.
# max_schema_memory:

# Refuse the CQL that Cassandra 5.0 lacks: that of Cassandra 6.0, ScyllaDB, DSE and Amazon Keyspaces,
# and Ilion's further index queries. It is for tests of an application that runs on Cassandra.
# strict_cql: false

# The most characters that COMMENT ON may set. The table option `comment` has no such limit.
# max_comment_length: 128

# The most characters that SECURITY LABEL ON may set.
# max_security_label_length: 48

# ---- Threads -------------------------------------------------------------------------------

# Threads that serve requests. Default: one per core that the CPU affinity and quota allow. Several
# defaults grow with the node's scale: a quarter of its workers, rounded up, but at most 1 for each
# 2GiB of its memory, and at least 1.
# worker_threads:

# A saturated worker passes a connection's waiting requests to idle workers, so they may begin in
# another order. With false, all requests of a connection run on one worker and begin in their order.
# request_handoff: true

# The most disk reads and syncs at a time. A node uses no more than 8 times its scale, which is also
# the default from a scale of 4 on.
# concurrent_reads: 32

# The number of concurrent compactions. Default: the node's scale plus 1; with less than 1GiB of
# memory, 1.
# concurrent_compactors: 2
# The rate limit for all compactions together (docs/operate/compaction.md). 0MiB/s means no limit.
# Default: 64MiB/s times the node's scale, and more while writes need it.
# compaction_throughput: 64MiB/s
# The size above which flushes and merges divide their output into shards
# (docs/operate/compaction.md). Default: chosen by the node's data and free space.
# compaction_shard_size:
# The space of the data disk that writes must leave for deletions, cleanup and compaction
# (docs/reference/disk-space.md). 0B lets them fill the disk. Default: about 3 % of the node's
# data, or more for a large SSTable.
# disk_reserve:
# The SSTables and index files that keep a file descriptor, and at most half of `ulimit -n`. Each
# uncached read of the others opens its file.
# max_open_sstables: 2048

# ---- Timeouts ------------------------------------------------------------------------------

# How long the coordinator waits for the replicas.
# read_request_timeout: 5s
# range_request_timeout: 10s
# write_request_timeout: 2s
# counter_write_request_timeout: 5s
# truncate_request_timeout: 60s

# How long a client's request may wait before it starts. A write that reaches this limit gets
# Overloaded, and is not applied. Raise it for loaders that wait longer. 0ms: no limit.
# native_transport_timeout: 12s

# With QUEUE, a write's timeout runs from its arrival, so an overload refuses writes instead of
# slowing them. That suits applications, and fails bulk loads with many writes in flight.
# cql_start_time: REQUEST

# Requests that take longer are logged and listed in the dashboard. 0ms: off.
# slow_query_log_timeout: 500ms

# How long a lightweight transaction retries while others contend for its partition.
# cas_contention_timeout: 1s

# How long system_traces keeps a trace.
# trace_type_query_ttl: 1d

# ---- Security ------------------------------------------------------------------------------

# Without this key, the node serves only its own machine. With PasswordAuthenticator, clients log
# in as roles (docs/operate/security.md). AllowAllAuthenticator lets in everyone who can reach the
# node. For logins with client certificates, the value is a map of class_name and parameters. The
# validator takes the identity from a spiffe:// URI, or from the common name.
# authenticator:
#   {class_name: MutualTlsAuthenticator, parameters: {validator_class_name: SpiffeCertificateValidator}}
# The password of a new cluster's superuser, cassandra. Without it, the password is cassandra, and
# works only on the node's machine. It applies only when the role is created.
# initial_superuser_password:
# What nodes prove to each other on storage_port. With passwords, a new cluster derives it from
# initial_superuser_password, and each node stores it. nodetool getclustersecret prints it.
# cluster_secret:

# An LDAP directory checks the passwords of the names that ADD IDENTITY 'ldap:NAME' has bound to a
# role (docs/operate/external-logins.md). Set use_ssl (port 636) or use_tls (port 389). The
# truststore is a PEM file. Each server has the timeout for one login, and its verdict holds for
# credentials_validity, which is at most a minute.
# ldap_options:
#     server_host:
#     use_ssl: false
#     use_tls: false
#     truststore_path:
#     search_dn:
#     search_password:
#     search_password_file:
#     user_search_base:
#     user_search_filter: (uid={0})
#     timeout: 2s
#     credentials_validity: 1m

# A JSON Web Token can be the password of the role that 'jwt:ISSUER#SUBJECT' is bound to. See
# docs/operate/external-logins.md. The issuer's public keys are a JSON Web Key Set, in keys_file or
# in the output of keys_command.
# jwt_options:
#     issuer:
#     audience:
#     keys_file:
#     keys_command:
#     keys_reload_interval: 5m

# With CassandraNetworkAuthorizer, a role can be limited to some data centers.
# network_authorizer: AllowAllNetworkAuthorizer

# To limit roles to some networks, the value is a map, such as
# {class_name: CassandraCIDRAuthorizer, parameters: {cidr_authorizer_mode: ENFORCE}}
# cidr_authorizer: AllowAllCIDRAuthorizer

# Whether columns can be given masks (docs/operate/data-masking.md). Existing masks apply in any case.
# dynamic_data_masking_enabled: false

# The bcrypt cost of new password hashes, and the highest cost that any hash may have.
# auth_bcrypt_cost: 10
# auth_max_bcrypt_cost: 14
# The passwords that are hashed at a time (at most one for each worker), and those that may wait.
# native_transport_max_auth_threads: 4
# auth_max_pending_hashes: 1024

# With CassandraAuthorizer, a role may do only what was granted to it (docs/operate/permissions.md).
authorizer: AllowAllAuthorizer

# With false, grants on ALL KEYSPACES also cover system_auth and the other system keyspaces, so a
# role with MODIFY on ALL KEYSPACES can make itself a superuser. See docs/operate/permissions.md.
# protect_system_keyspaces: true

# With false, every role can read the traces of all roles, including the literals in them.
# protect_traces: true

# With false, a role can learn masked values and the keys of tables that it may not read, for
# example by appending to a masked column. docs/operate/permissions.md lists the ways.
# protect_indirect_reads: true

# Whether CREATE FUNCTION is allowed (docs/develop/user-defined-functions.md).
# user_defined_functions_enabled: true

# A function call that runs longer than these causes a warning, or fails.
# user_defined_functions_warn_timeout: 500ms
# user_defined_functions_fail_timeout: 1500ms

# How long a node caches roles and permissions. Changes made through another node take this long.
# permissions_validity: 2s
# roles_validity: 2s
# If these are set and shorter, they replace permissions_validity and roles_validity.
# permissions_update_interval:
# roles_update_interval:
# Cached logins keep working while system_auth is unavailable, and retry it this often. With 0s they
# do not.
# credentials_validity: 2s
# The roles without an open connection whose login and permissions stay cached.
# credentials_cache_max_entries: 1000
# The consistency levels for reading and writing roles and permissions.
# auth_read_consistency_level: LOCAL_QUORUM
# auth_write_consistency_level: EACH_QUORUM

# TLS on the client ports (docs/operate/tls.md). A store can be PKCS #12, JKS or PEM, and a relative
# path starts at CASSANDRA_HOME. With optional, clients may also connect without TLS. With
# require_client_auth, they need a certificate that the truststore trusts; its value optional also
# admits clients without one.
# client_encryption_options:
#     enabled: false
#     optional: false
#     keystore: conf/.keystore
#     keystore_password: cassandra
#     require_client_auth: false
#     truststore: conf/.truststore
#     truststore_password: cassandra

# TLS between nodes (docs/operate/tls.md): none, all, dc (between data centers) or rack (between
# racks). The truststore must trust every node's certificate. Only "all" with require_client_auth
# keeps other processes out of the cluster. With require_endpoint_verification, a certificate must
# match the node's address.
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
# How long before a certificate expires nodetool diagnose reports it; 0s: only once it has expired.
# tls_expiry_warn_threshold: 30d

# The audit log (docs/operate/audit-log.md), as lines of JSON. Filters are comma-separated lists. The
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

# ---- Compatibility -------------------------------------------------------------------------

# The release of Cassandra that the node reports to clients (docs/develop/clients.md).
# release_version: 5.0.9

# With CASSANDRA_4, writes must expire by 2038-01-19, as in
# Cassandra 4 (docs/develop/table-options.md).
# storage_compatibility_mode: NONE

# What then happens to a write that would expire later: REJECT, CAP or CAP_NOWARN.
# expiration_date_overflow_policy: REJECT

# The names that the table option memtable accepts besides 'default'. All mean the same memtable.
# memtable:
#   configurations:
#     trie:

# ---- Limits --------------------------------------------------------------------------------

# The suspicion level at which the failure detector marks a node down. Raise it on an unreliable
# network.
# phi_convict_threshold: 8

# Log a warning while the clock of another node differs from this node's by more than this.
# clock_skew_warn_threshold: 1s

# How long to wait for another node to accept a connection and to answer its handshake.
# internode_tcp_connect_timeout: 2s

# Which connections to other nodes are compressed with LZ4: all, dc (those to other data centers)
# or none. It applies to this node's requests and to their replies.
# internode_compression: dc

# The tombstones that one read may scan before a warning, and before it fails.
# tombstone_warn_threshold: 1000
# tombstone_failure_threshold: 100000

# The size of a batch that causes a warning, and the size that is refused.
# batch_size_warn_threshold: 5KiB
# batch_size_fail_threshold: 50KiB
# The number of partitions in an unlogged batch that causes a warning.
# unlogged_batch_across_partitions_warn_threshold: 10

# ---- Guardrails ----------------------------------------------------------------------------

# Above a warn threshold, the client and the log get a warning. Above a fail threshold, the request
# is refused. -1 or no value means no limit. The first ones count schema objects and collection
# items.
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
# vector_dimensions_warn_threshold: -1
# vector_dimensions_fail_threshold: -1
# items_per_collection_warn_threshold: -1
# items_per_collection_fail_threshold: -1
# The rows of a page, the partition keys in an IN, and the combinations of several IN lists.
# page_size_warn_threshold: -1
# page_size_fail_threshold: -1
# partition_keys_in_select_warn_threshold: -1
# partition_keys_in_select_fail_threshold: -1
# in_select_cartesian_product_warn_threshold: -1
# in_select_cartesian_product_fail_threshold: -1
# The replication factor of a keyspace in a data center.
# minimum_replication_factor_warn_threshold: -1
# minimum_replication_factor_fail_threshold: -1
# maximum_replication_factor_warn_threshold: -1
# maximum_replication_factor_fail_threshold: -1
# The size of a collection in a write.
# collection_size_warn_threshold:
# collection_size_fail_threshold:
# The size of any other value, or of an element.
# column_value_size_warn_threshold:
# column_value_size_fail_threshold:
# How far USING TIMESTAMP may lie in the past and in the future, such as 1d. A
# maximum_timestamp_fail_threshold above 3d also raises the built-in limit for all
# timestamps of clients (docs/develop/cql-edge-cases.md).
# minimum_timestamp_warn_threshold:
# minimum_timestamp_fail_threshold:
# maximum_timestamp_warn_threshold:
# maximum_timestamp_fail_threshold:

# Partitions above these are named in the log when they are written to an SSTable.
# partition_size_warn_threshold: 100MiB
# partition_size_fail_threshold:
# partition_tombstones_warn_threshold: 100000
# partition_tombstones_fail_threshold: -1

# The percentage of the disk, or of data_disk_usage_max_disk_size, that the node's files may use.
# Above the fail threshold, writes for which this node is a replica are refused.
# data_disk_usage_percentage_warn_threshold: -1
# data_disk_usage_percentage_fail_threshold: -1
# data_disk_usage_max_disk_size:

# With false, the feature is refused. zero_ttl_on_twcs_warned adds a warning instead.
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
# vector_type_enabled: true
# read_before_write_list_operations_enabled: true
# simplestrategy_enabled: true
# use_statements_enabled: true
# zero_ttl_on_twcs_enabled: true
# zero_ttl_on_twcs_warned: false
# non_partition_restricted_index_query_enabled: true

# Lists of table options and consistency levels that cause a warning or are refused.
# table_properties_warned:
# table_properties_disallowed:
# read_consistency_levels_warned:
# read_consistency_levels_disallowed:
# write_consistency_levels_warned:
# write_consistency_levels_disallowed:

# ---- Accepted without effect ---------------------------------------------------------------

# These keys have no effect, and the log says so if you set them.

# Internode TLS uses storage_port.
# ssl_storage_port: 7001

# TCP keepalive is always on.
# rpc_keepalive: true

# Each kind of request has its own timeout, above.
# request_timeout: 10s
