libuv = dependency('libuv')
threads = dependency('threads')
runtime_uv_lib = static_library('runtime_uv',
  'address.c', 'command.c', 'connect.c', 'files.c', 'listen.c', 'mapping.c', 'move.c', 'pool.c', 'runtime.c',
  'peers.c', 'preamble.c', 'schedule.c', 'socket.c', 'tls.c', 'worker.c',
  include_directories: inc, dependencies: [runtime, libuv, threads])
runtime_uv = declare_dependency(link_with: runtime_uv_lib, dependencies: [runtime, libuv, threads],
  include_directories: inc)
