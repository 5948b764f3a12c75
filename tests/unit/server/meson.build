foreach name : ['cgroup', 'config_keys', 'config_check', 'config_files', 'properties', 'process']
  test('server-' + name,
    executable('server_' + name, 'test_' + name + '.c', dependencies: [process, cmocka],
      c_args: '-DSOURCE_ROOT="@0@"'.format(meson.project_source_root()), include_directories: inc),
    suite: 'unit')
endforeach
test('server-thrift-columns',
  executable('server_thrift_columns', 'test_thrift_columns.c', dependencies: [thrift_columns, cmocka],
    include_directories: inc), suite: 'unit')
test('server-thrift-cells',
  executable('server_thrift_cells', 'test_thrift_cells.c', dependencies: [thrift_columns, cmocka],
    include_directories: inc), suite: 'unit')
test('server-admin-guard',
  executable('server_admin_guard', 'test_admin_guard.c', dependencies: [admin, cmocka]),
  suite: 'unit')
test('server-symptoms',
  executable('server_symptoms', 'test_symptoms.c', dependencies: [admin, cmocka]), suite: 'unit')
test('server-allocation',
  executable('server_allocation', 'test_allocation.c', dependencies: [server, cmocka]), suite: 'unit')
test('server-lifecycle',
  executable('server_lifecycle', 'test_lifecycle.c', dependencies: [server, runtime_sim, cmocka]), suite: 'unit')
test('server-backup-coverage',
  executable('server_backup_coverage', 'test_backup_coverage.c', dependencies: [server, runtime_sim, cmocka]), suite: 'unit')
test('server-backup',
  executable('server_backup', 'test_backup.c', dependencies: [server, runtime_sim, cmocka]), suite: 'unit')
test('server-audit-log',
  executable('server_audit_log', 'test_audit_log.c', dependencies: [server, runtime_sim, cmocka]), suite: 'unit')
test('server-history',
  executable('server_history', 'test_history.c', dependencies: [admin, runtime_uv, cmocka]), suite: ['unit', 'threads'],
  timeout: 300)
test('server-journal',
  executable('server_journal', 'test_journal.c', dependencies: [admin, cmocka]), suite: 'unit')
test('server-switches',
  executable('server_switches', 'test_switches.c', small_ring,
    dependencies: [admin, server, native, runtime_sim, cmocka]), suite: 'unit', timeout: 60)
