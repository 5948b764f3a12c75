stress_lib = static_library('stress', 'stress/histogram.c', 'stress/native.c', 'stress/own_node.c',
  'stress/pauses.c', 'stress/redis.c', 'stress/run.c', 'stress/scaling.c', 'stress/statements.c', 'stress/thrift.c',
  'stress/values.c', 'stress/zipfian.c', include_directories: inc, dependencies: [runtime_uv, native, proto_thrift, libm, jansson])
stress = declare_dependency(link_with: stress_lib, dependencies: [runtime_uv, native, proto_thrift],
  include_directories: inc)
stress_exe = executable('ilion-stress', 'stress/main.c', include_directories: inc, c_args: quick_build, dependencies: [stress],
  install: true, install_dir: program_dir)

subdir('client')

# No subdir: its build folder would stand where the program goes.
curl = dependency('libcurl')
jansson = dependency('jansson')
nodetool_lib = static_library('nodetool', 'nodetool/commands.c', 'nodetool/commands/commands_clients.c', 'nodetool/commands/commands_compaction.c',
  'nodetool/commands/commands_audit.c', 'nodetool/commands/commands_backup.c', 'nodetool/commands/commands_diagnose.c', 'nodetool/commands/commands_membership.c',
  'nodetool/commands/commands_denylist.c',
  'nodetool/commands/commands_files.c', 'nodetool/commands/commands_guardrails.c', 'nodetool/commands/commands_repair.c', 'nodetool/commands/commands_samples.c', 'nodetool/commands/commands_settings.c', 'nodetool/commands/commands_snapshot.c', 'nodetool/commands/commands_tables.c', 'nodetool/commands/commands_views.c', 'nodetool/format.c', 'nodetool/format_compactions.c', 'nodetool/format_samples.c',
  'nodetool/format_cidr.c', 'nodetool/format_cluster.c', 'nodetool/format_hints.c', 'nodetool/format_node.c', 'nodetool/format_tables.c', 'nodetool/format_tablestats.c',
  'nodetool/format_objects.c', 'nodetool/format_pools.c', 'nodetool/table_lines.c',
  'nodetool/addresses.c', 'nodetool/commands/commands_auth_caches.c', 'nodetool/commands/commands_auto_repair.c',
  'nodetool/commands/commands_operations.c', 'nodetool/commands/commands_repair_admin.c', 'nodetool/commands/commands_throughput.c',
  'nodetool/client.c', 'nodetool/defaults.c', 'nodetool/missing.c', 'nodetool/options.c', 'nodetool/password.c', 'nodetool/port.c',
  include_directories: inc, dependencies: [model, password_file, curl, jansson], c_args: light_optimization)
nodetool = declare_dependency(link_with: nodetool_lib, dependencies: [model, password_file, curl, jansson, dependency('threads')],
  include_directories: inc)
nodetool_exe = executable('nodetool', 'nodetool/main.c', include_directories: inc, dependencies: [nodetool],
  install: true, install_dir: program_dir)

subdir('terminal')
more_programs = [] # of the folders below that have a meson.build

cqlsh_lib = static_library('cqlsh',
  'cqlsh/commands.c', 'cqlsh/complete.c', 'cqlsh/describe.c', 'cqlsh/files.c', 'cqlsh/help.c', 'cqlsh/interactive.c',
  'cqlsh/login.c', 'cqlsh/roles.c', 'cqlsh/script.c', 'cqlsh/shell.c', 'cqlsh/show.c', 'cqlsh/trace.c',
  'cqlsh/config/options.c', 'cqlsh/config/options_rc.c', 'cqlsh/config/settings.c',
  'cqlsh/copy/copy.c', 'cqlsh/copy/csv.c', 'cqlsh/copy/export.c', 'cqlsh/copy/failures.c', 'cqlsh/copy/import.c',
  'cqlsh/copy/input.c', 'cqlsh/copy/inserter.c', 'cqlsh/copy/layout.c', 'cqlsh/copy/meter.c', 'cqlsh/copy/options.c',
  'cqlsh/copy/sink.c', 'cqlsh/copy/statement.c', 'cqlsh/copy/target.c', 'cqlsh/copy/value.c',
  'cqlsh/format/clock.c', 'cqlsh/format/format.c', 'cqlsh/format/number.c',
  'cqlsh/parse/command.c', 'cqlsh/parse/lex.c', 'cqlsh/parse/limit.c', 'cqlsh/parse/omitted.c', 'cqlsh/parse/split.c',
  include_directories: inc, dependencies: [client, terminal])
cqlsh = declare_dependency(link_with: cqlsh_lib, dependencies: [client, terminal], include_directories: inc)
cqlsh_exe = executable('cqlsh', 'cqlsh/main.c', include_directories: inc, dependencies: [cqlsh],
  install: true, install_dir: program_dir)

subdir('migrate')
more_programs += executable('ilion-migrate', 'migrate/main.c', include_directories: inc, dependencies: [migrate],
  install: true, install_dir: program_dir)

subdir('cdc')
more_programs += executable('ilion-cdc', 'cdc/main.c', include_directories: inc, dependencies: [cdc],
  install: true, install_dir: program_dir)

cli_lib = static_library('cli', 'cli/assume.c', 'cli/attributes.c', 'cli/cell.c', 'cli/cli.c', 'cli/complete.c',
  'cli/composite.c', 'cli/data.c', 'cli/describe.c', 'cli/family.c', 'cli/help.c', 'cli/options.c',
  'cli/parse.c', 'cli/schema.c', 'cli/script.c', 'cli/session.c', 'cli/value.c', 'cli/word.c',
  include_directories: inc, dependencies: [client, terminal, jansson], c_args: light_optimization)
cli = declare_dependency(link_with: cli_lib, dependencies: [client, terminal, jansson], include_directories: inc)
cli_exe = executable('cassandra-cli', 'cli/main.c', include_directories: inc, dependencies: [cli],
  install: true, install_dir: program_dir)

# Offline: these alone of the tools may use storage.
sstable_tools_lib = static_library('sstable_tools', 'sstable/arguments.c', 'sstable/by_name.c',
  'sstable/dump.c', 'sstable/dump_log.c', 'sstable/dump_row.c', 'sstable/json_out.c', 'sstable/tool.c',
  include_directories: inc, dependencies: [storage, runtime_uv, config])
sstable_tools = declare_dependency(link_with: sstable_tools_lib, dependencies: [storage, runtime_uv, config],
  include_directories: inc)
sstablemetadata_exe = executable('sstablemetadata', 'sstable/metadata_main.c', 'sstable/histogram.c',
  include_directories: inc, dependencies: [sstable_tools], install: true, install_dir: program_dir)
sstableverify_exe = executable('sstableverify', 'sstable/verify_main.c', 'sstable/cross_check.c', 'sstable/leveldb_table.cc',
  include_directories: inc, dependencies: [sstable_tools, leveldb], install: true, install_dir: program_dir)
sstablescrub_exe = executable('sstablescrub', 'sstable/scrub_main.c', include_directories: inc,
  dependencies: [sstable_tools], install: true, install_dir: program_dir)
sstabledump_exe = executable('sstabledump', 'sstable/dump_main.c', include_directories: inc,
  dependencies: [sstable_tools], install: true, install_dir: program_dir)
commitlogdump_exe = executable('commitlogdump', 'sstable/log_main.c', include_directories: inc,
  dependencies: [sstable_tools], install: true, install_dir: program_dir)
subdir('loader')
more_programs += executable('sstableloader', 'loader/main.c', include_directories: inc,
  dependencies: [sstableloader], install: true, install_dir: program_dir)

# What scripts/start builds: all but the tests.
programs = [commitlogdump_exe, iliond_exe, tls_module, http_module, ldap_module, stress_exe, nodetool_exe, cqlsh_exe,
  cli_exe, sstabledump_exe, sstablemetadata_exe, sstablescrub_exe, sstableverify_exe, more_programs]
alias_target('programs', programs)

subdir('cluster')
subdir('launcher')
