migrate_lib = static_library('migrate', 'check.c', 'columns.c', 'layout.c', 'options.c', 'part.c', 'refusal.c', 'roles.c', 'rows.c', 'schema.c',
  'schema_v3.c', 'side.c', 'stamps.c', 'user_types.c', 'verify.c', 'writer.c', include_directories: inc, dependencies: [cqlsh])
migrate = declare_dependency(link_with: migrate_lib, dependencies: [cqlsh], include_directories: inc)
