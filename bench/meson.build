leveldb = cc.find_library('leveldb')
executable('storage_bench', 'programs/storage_bench.c', 'programs/storage_load.c',
  dependencies: [jemalloc, storage, runtime_uv])
executable('peer_bench', 'programs/peer_bench.c', 'programs/storage_load.c', include_directories: inc,
  dependencies: [jemalloc, leveldb, dependency('threads')])
executable('cache_bench', 'programs/cache_bench.c', dependencies: [jemalloc, storage, runtime_uv])
executable('ring_bench', 'programs/ring_bench.c', '../server/membership/allocation.c',
  include_directories: inc, dependencies: [gossip])
executable('replay', 'programs/replay.c', dependencies: [base])
executable('answerer', 'programs/answerer.c', dependencies: [base])
shared_module('impair', 'programs/impair.c', name_prefix: '', c_args: ['-U_GNU_SOURCE', '-D_DEFAULT_SOURCE'])
executable('slow_disk', 'programs/slow_disk.c')
