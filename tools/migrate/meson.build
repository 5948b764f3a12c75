migrate_lib = static_library('migrate', 'check.c', 'columns.c', 'ddl.c', 'difference.c', 'existing.c', 'layout.c', 'masks.c',
  'options.c', 'overwrite.c', 'part.c',
  'product.c', 'ranges.c', 'refusal.c', 'repair.c', 'repair_log.c', 'replacement.c', 'roles.c', 'rows.c', 'schema.c', 'schema_read.c', 'schema_trial.c', 'schema_v3.c',
  'service_levels.c', 'side.c', 'stamps.c', 'undo.c', 'undo_file.c', 'user_types.c', 'verify.c', 'writer.c', include_directories: inc, dependencies: [cqlsh, crypt])
migrate = declare_dependency(link_with: migrate_lib, dependencies: [cqlsh, crypt], include_directories: inc)
