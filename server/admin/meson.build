http_parser = cc.find_library('http_parser', has_headers: 'http_parser.h')
jansson = dependency('jansson')

admin_guard_lib = static_library('admin_guard', 'guard.c', include_directories: inc)
admin_guard = declare_dependency(link_with: admin_guard_lib, include_directories: inc)

static_files = custom_target('static_files', output: 'static_files.c', depfile: 'static_files.d',
  command: [import('python').find_installation(), files('embed.py'), '@OUTPUT@', '@DEPFILE@',
            meson.project_source_root() / 'web'])

admin_lib = static_library('admin', static_files,
  # the port
  'access.c', 'admin.c', 'choice.c', 'connections.c', 'dispatch.c', 'endpoints.c', 'http.c',
  'machine.c', 'params.c',
  # handlers
  'actions.c', 'audit.c', 'caches.c', 'cidr.c', 'clients.c', 'cluster.c', 'compactions.c', 'files.c', 'health.c',
  'hints.c', 'keyspaces.c', 'leaving.c', 'metrics.c', 'overview.c', 'repair.c', 'ring.c', 'samples.c',
  'settings.c', 'snapshots.c', 'storage_ops.c', 'streams.c', 'tables.c', 'view_builds.c',
  include_directories: inc, dependencies: [cql, config, http_parser, jansson, nettle], c_args: light_optimization)
admin = declare_dependency(link_with: admin_lib, include_directories: inc,
  dependencies: [admin_guard, http_parser, jansson, nettle])
