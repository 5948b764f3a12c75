runtime_args = hot_code
fcontext = dependency('', required: false)
if get_option('coroutines') == 'ucontext'
  runtime_args += '-DCO_UCONTEXT'
else
  fcontext = cc.find_library('boost_context', static: true)
endif
if cc.has_header('valgrind/valgrind.h')
  runtime_args += '-DHAVE_VALGRIND'
endif

runtime_lib = static_library('runtime', 'background.c', 'backlog.c', 'co.c', 'env.c', 'env_call.c', 'env_file.c', 'env_time.c', 'long_work.c', 'memory_line.c', 'rare_path.c', 'request.c',
  'peers.c', 'preamble.c', 'sched.c', 'sync_point.c', 'tls.c', 'token_bucket.c', 'trace.c',
  c_args: runtime_args, include_directories: inc, dependencies: [base, fcontext],
  implicit_include_directories: false) # sched.h is the system's, too
runtime = declare_dependency(link_with: runtime_lib, dependencies: [base, fcontext],
  include_directories: inc)

subdir('tls')
subdir('uv')
subdir('sim')
