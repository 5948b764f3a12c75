native_lib = static_library('proto_native', 'checked.c', 'client.c', 'frame.c', 'load.c', 'plain.c', 'request.c', 'response.c',
  include_directories: inc, dependencies: [model, lz4, snappy])
native = declare_dependency(link_with: native_lib, dependencies: [model, lz4, snappy],
  include_directories: inc)
