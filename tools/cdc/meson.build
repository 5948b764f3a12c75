# The simulator runs the follower too, with a source and a sink of its own.
cdc_follower_lib = static_library('cdc_follower', 'clocks.c', 'follower.c', 'layout.c', 'lines.c', 'printer.c', 'rows.c',
  'source.c', 'status.c', 'table.c', 'tracker.c', 'window.c', include_directories: inc, dependencies: [native])
cdc_follower = declare_dependency(link_with: cdc_follower_lib, dependencies: [native], include_directories: inc)
cdc_lib = static_library('cdc', 'checkpoint.c', 'connection.c', 'options.c', 'output.c', include_directories: inc,
  dependencies: [client, cdc_follower])
cdc = declare_dependency(link_with: cdc_lib, dependencies: [client, cdc_follower], include_directories: inc)
