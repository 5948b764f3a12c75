unit_programs += {'runtime': {
  'dependencies': [runtime_sim],
  'support': files('common.c', 'sockets.c', 'test_sim_net.c', 'test_sim_workers.c'),
  'tests': {
    'runtime_background': ['test_background.c'],
    'runtime_co': ['test_co.c'],
    'runtime_long_work': ['test_long_work.c'],
    'runtime_sim': ['test_sim.c'],
    'runtime_surprises': ['test_surprises.c'],
    'runtime_trace': ['test_trace.c'],
  },
}}

# These two replace functions of the C library, so each is a program of its own.
unit_programs += {'runtime_uv': {
  'folder': 'runtime',
  'dependencies': [runtime_uv, declare_dependency(
    link_args: '-Wl,--wrap=accept4,--wrap=posix_fadvise64,--wrap=preadv64v2,--wrap=sched_yield')],
  'support': files('common.c', 'kernel.c', 'sockets.c'),
  'suite': ['unit', 'threads'],
  'tests': {
    'runtime_uv': ['test_uv.c'],
  },
}}

interrupted_calls = []
foreach call : ['access', 'fallocate64', 'fdatasync', 'flock', 'fstat64', 'fsync', 'ftruncate64', 'link', 'mkdir', 'open64',
    'opendir', 'pread64', 'pwrite64', 'readdir64', 'rename', 'rmdir', 'stat64', 'statvfs64', 'unlink', 'write']
  interrupted_calls += '-Wl,--wrap=' + call
endforeach
unit_programs += {'file_errors': {
  'folder': 'runtime',
  'dependencies': [runtime_uv, declare_dependency(link_args: interrupted_calls)],
  'tests': {
    'runtime_file_errors': ['test_file_errors.c'],
  },
}}
