microhttpd = dependency('libmicrohttpd')
jansson = dependency('jansson')

admin_guard_lib = static_library('admin_guard', 'guard.c', include_directories: inc)
admin_guard = declare_dependency(link_with: admin_guard_lib, include_directories: inc)

admin_lib = static_library('admin',
  'clients.c',
  'health.c', 'leaving.c', 'params.c',
  'actions.c', 'admin.c', 'caches.c', 'choice.c', 'cluster.c', 'compactions.c', 'endpoints.c', 'view_builds.c', 'hints.c', 'http.c',
  'metrics.c', 'overview.c', 'repair.c', 'ring.c', 'samples.c', 'settings.c', 'snapshots.c', 'storage_ops.c',
  'streams.c', 'tables.c',
  include_directories: inc, dependencies: [cql, config, microhttpd, jansson])
admin = declare_dependency(link_with: admin_lib, include_directories: inc,
  dependencies: [admin_guard, microhttpd, jansson])
