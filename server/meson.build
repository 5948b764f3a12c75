subdir('config')
subdir('thrift')
subdir('admin')
subdir('audit')

# Handlers of the management port that have a folder of their own.
admin_parts = []
subdir('console')
subdir('monitor')
admin = declare_dependency(dependencies: [admin, admin_parts])

# The process: command line, daemon, log. main.c of the daemon starts with these.
process_lib = static_library('process', 'daemon.c', 'file_modes.c', 'log_file.c', 'options.c', 'temporary.c',
  include_directories: inc, dependencies: [base, config, dependency('jansson')])
process = declare_dependency(link_with: process_lib, dependencies: [base, config, dependency('threads')],
  include_directories: inc)

# The node: everything between the sockets and cql/.
server_lib = static_library('server',
  'membership/agreement.c', 'membership/catching_up.c', 'membership/hearing.c', 'membership/leaving.c', 'membership/membership.c', 'membership/takers.c',
  'accept.c', 'admission.c', 'client_io.c', 'membership/bootstrap.c', 'cluster.c', 'compaction_history.c', 'encryption.c', 'guardrails.c', 'listen.c', 'node.c', 'pools.c', 'rounds.c', 'key_text.c', 'storage_guards.c',
  'membership/checkpoint.c', 'membership/clock_skew.c', 'membership/peer_report.c', 'membership/refusals.c', 'membership/safeguards.c', 'membership/start_checks.c',
  'membership/allocation.c', 'membership/place.c',
  'metrics/client_errors.c', 'metrics/exposition.c', 'metrics/figures.c', 'metrics/machine.c',
  'logins.c', 'restore.c', 'snapshot_schema.c', 'state.c',
  'settings.c', 'slow_queries.c', 'native/slow.c',
  'tasks.c', 'topology_file.c', 'tracing.c',
  'native/clients.c', 'native/connection.c', 'native/events.c', 'native/input.c', 'native/large_answer.c', 'native/load.c', 'native/login.c', 'native/request.c',
  'views/estimates.c', 'views/requests.c', 'views/settings.c', 'views/tables.c', 'views/upkeep.c',
  'views/indexes.c', 'views/internode.c', 'views/logins.c', 'views/logs.c', 'views/repair_steps.c',
  'views/views.c', audit_sources,
  include_directories: inc, dependencies: [base, config, native, server_thrift, proto_detect, cql, gossip])
server = declare_dependency(link_with: server_lib, include_directories: inc,
  dependencies: [base, config, native, server_thrift, proto_detect, cql])

iliond_exe = executable('iliond', 'main.c', include_directories: inc,
  dependencies: [whole_program, jemalloc, admin, server, process, runtime_uv], install: true, install_dir: program_dir,
  build_rpath: '$ORIGIN/../runtime/tls', install_rpath: '$ORIGIN')
