test('runtime_co', executable('test_runtime_co', 'test_co.c',
  include_directories: inc, dependencies: [runtime, cmocka]), suite: 'unit')
test('runtime_uv', executable('test_runtime_uv', 'common.c', 'kernel.c', 'sockets.c', 'test_uv.c',
  link_args: ['-Wl,--wrap=accept4', '-Wl,--wrap=preadv64v2', '-Wl,--wrap=sched_yield'],
  include_directories: inc, dependencies: [runtime_uv, cmocka]), suite: ['unit', 'threads'])
interrupted_calls = []
foreach call : ['access', 'fallocate64', 'fdatasync', 'flock', 'fstat64', 'fsync', 'ftruncate64', 'link', 'mkdir', 'open64',
    'opendir', 'pread64', 'pwrite64', 'readdir64', 'rename', 'rmdir', 'stat64', 'statvfs64', 'unlink', 'write']
  interrupted_calls += '-Wl,--wrap=' + call
endforeach
test('runtime_file_errors', executable('test_runtime_file_errors', 'test_file_errors.c', link_args: interrupted_calls,
  include_directories: inc, dependencies: [runtime_uv, cmocka]), suite: 'unit')
test('runtime_sim', executable('test_runtime_sim', 'common.c', 'sockets.c', 'test_sim.c', 'test_sim_net.c', 'test_sim_workers.c',
  include_directories: inc, dependencies: [runtime_sim, cmocka]), suite: 'unit')
test('runtime_trace', executable('test_runtime_trace', 'test_trace.c',
  include_directories: inc, dependencies: [runtime_sim, cmocka]), suite: 'unit')
test('runtime_pool', executable('test_runtime_pool', 'test_pool.c',
  include_directories: inc, dependencies: [runtime_uv, cmocka]), suite: ['unit', 'threads'])
test('runtime_surprises', executable('test_runtime_surprises', 'test_surprises.c',
  include_directories: inc, dependencies: [runtime_sim, cmocka]), suite: 'unit')
test('runtime_background', executable('test_runtime_background', 'test_background.c',
  include_directories: inc, dependencies: [runtime_sim, cmocka]), suite: 'unit')
