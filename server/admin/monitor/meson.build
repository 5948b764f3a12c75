leveldb = cc.find_library('leveldb', has_headers: 'leveldb/c.h')

monitor_lib = static_library('monitor',
  'history.c', 'monitor.c', 'overview.c', 'relay.c', 'relay_target.c', 'reports.c', 'sample.c',
  'series.c', 'verdict.c',
  include_directories: inc, dependencies: [cql, config, http_parser, jansson, leveldb], c_args: light_optimization)
monitor = declare_dependency(link_with: monitor_lib, include_directories: inc,
  dependencies: [jansson, leveldb])
admin_parts += monitor
