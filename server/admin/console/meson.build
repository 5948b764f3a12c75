console_lib = static_library('console', 'activity.c', 'closed.c', 'cql.c', 'result.c',
  include_directories: inc, dependencies: [cql, config, http_parser, jansson], c_args: light_optimization)
admin_parts += declare_dependency(link_with: console_lib)
