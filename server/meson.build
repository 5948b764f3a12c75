# From bottom to top: scripts/check-includes has the layers.
jansson = dependency('jansson')

process_lib = static_library('process',
  'process/daemon.c', 'process/file_modes.c', 'process/log_file.c', 'process/options.c', 'process/temporary.c',
  include_directories: inc, dependencies: [base, config, jansson])
process = declare_dependency(link_with: process_lib, dependencies: [base, config, jansson, dependency('threads')],
  include_directories: inc)

# Thrift's schema and columns are pure functions.
thrift_columns_lib = static_library('thrift_columns',
  'thrift/schema/cf_change.c', 'thrift/schema/cf_def.c', 'thrift/schema/cf_draft.c', 'thrift/schema/row_metadata.c',
  'thrift/columns/cell_names.c', 'thrift/columns/cell_query.c', 'thrift/columns/cell_write.c',
  'thrift/columns/checks.c', 'thrift/columns/collections.c', 'thrift/columns/column_names.c',
  'thrift/columns/column_query.c', 'thrift/columns/column_write.c', 'thrift/columns/composite.c',
  include_directories: inc, dependencies: [model, proto_thrift])
thrift_columns = declare_dependency(link_with: thrift_columns_lib, dependencies: [model, proto_thrift],
  include_directories: inc)

subdir('backup')
subdir('identity')

server_needs = [base, config, process, native, thrift_columns, cql2_parse, proto_detect, proto_proxy, cql, gossip,
  zlib, jansson, nettle, tokens]
server_lib = static_library('server', backup_sources, identity_sources,
  'core/client_errors.c', 'core/corruption_advice.c', 'core/encryption.c', 'core/key_text.c',
  'core/lifecycle.c', 'core/protections.c', 'core/state.c', 'core/value_literal.c',
  'core/workers.c',
  'observe/compaction_history.c', 'observe/slow_queries.c', 'observe/statement_stats.c',
  'observe/storage_guards.c', 'observe/tracing.c',
  'observe/audit/archiver.c', 'observe/audit/audit.c', 'observe/audit/entry.c', 'observe/audit/files.c',
  'observe/audit/options.c', 'observe/audit/request.c', 'observe/audit/subject.c',
  'clients/admission.c', 'clients/client_io.c', 'clients/guardrails.c', 'clients/logins.c', 'clients/tasks.c',
  'clients/levels.c', 'clients/throttle.c', 'native/rates.c',
  'thrift/calls/answer.c', 'thrift/calls/calls.c', 'thrift/calls/cas_call.c', 'thrift/calls/column_moves.c',
  'thrift/calls/cql2_prepared.c', 'thrift/calls/cql_calls.c', 'thrift/calls/describe.c',
  'thrift/calls/index_calls.c', 'thrift/calls/inflate.c', 'thrift/calls/masking.c', 'thrift/calls/needs.c',
  'thrift/calls/range_calls.c', 'thrift/calls/read_calls.c', 'thrift/calls/schema_calls.c',
  'thrift/calls/session.c', 'thrift/calls/splits.c', 'thrift/calls/data_migration.c', 'thrift/calls/write_calls.c',
  'thrift/calls/statistics.c',
  'thrift/cql2/answer.c', 'thrift/cql2/calls.c', 'thrift/cql2/schema.c', 'thrift/cql2/select.c',
  'thrift/cql2/terms.c', 'thrift/cql2/write.c',
  'thrift/audit.c', 'thrift/connection.c', 'thrift/dispatch.c',
  'native/audit.c', 'native/clients.c', 'native/connection.c', 'native/events.c', 'native/handoff.c',
  'native/held_replies.c',
  'native/in_flight.c', 'native/input.c', 'native/large_answer.c', 'native/load.c', 'native/login.c',
  'native/look_ahead.c', 'native/arrivals.c', 'native/parked_writes.c', 'native/request.c', 'native/slow.c',
  'listen/accept.c', 'listen/balancers.c', 'listen/listen.c',
  'membership/acks.c', 'membership/agreement.c', 'membership/allocation.c', 'membership/bootstrap.c',
  'membership/checkpoint.c', 'membership/clocks/clock_skew.c', 'membership/clocks/last_timestamp.c', 'membership/clocks/ring_time.c',
  'membership/cluster.c', 'membership/companions.c',
  'membership/auth_follower.c', 'membership/replication_changes.c',
  'membership/statuses.c', 'membership/takeover.c', 'membership/token_claims.c',
  'membership/join.c', 'membership/old_peers.c',
  'membership/leaving.c', 'membership/management.c', 'membership/membership.c', 'membership/missed_ranges.c',
  'membership/peer_list.c', 'membership/peer_report.c', 'membership/initial_tokens.c', 'membership/refusals.c',
  'membership/founding.c', 'membership/predecessor.c', 'membership/visibility.c',
  'membership/schema_rescue.c', 'membership/secret/secret.c', 'membership/secret/secret_file.c',
  'membership/missed_hints.c',
  'membership/safeguards.c', 'membership/schema_sync.c', 'membership/start_checks.c', 'membership/topology_file.c',
  'membership/transfers.c',
  'operations/watchdog.c',
  'operations/drain.c', 'operations/kept_settings.c', 'operations/member.c', 'operations/operation.c',
  'operations/restore.c', 'operations/settings.c', 'operations/snapshot_schema.c',
  'inspect/pools.c', 'inspect/top_partitions.c',
  'inspect/virtual_tables/clocks.c', 'inspect/virtual_tables/diagnosis.c',
  'inspect/metrics/exposition.c', 'inspect/metrics/figures.c', 'inspect/metrics/levels.c', 'inspect/metrics/machine.c',
  'inspect/virtual_tables/estimates.c', 'inspect/virtual_tables/indexes.c', 'inspect/virtual_tables/internode.c',
  'inspect/virtual_tables/logins.c', 'inspect/virtual_tables/logs.c', 'inspect/virtual_tables/streams.c',
  'inspect/virtual_tables/slow.c',
  'inspect/virtual_tables/repairs.c', 'inspect/virtual_tables/requests.c', 'inspect/virtual_tables/settings.c',
  'inspect/virtual_tables/tables.c', 'inspect/virtual_tables/virtual_tables.c',
  'open.c',
  include_directories: inc, dependencies: server_needs)
server = declare_dependency(link_with: server_lib, include_directories: inc, dependencies: server_needs)

subdir('admin')

iliond_exe = executable('iliond', 'main.c', include_directories: inc, c_args: quick_build,
  dependencies: [whole_program, jemalloc, admin, server, runtime_uv], install: true, install_dir: program_dir,
  build_rpath: '$ORIGIN/../runtime/tls:$ORIGIN/backup:$ORIGIN/identity', install_rpath: '$ORIGIN')
