leveldb = cc.find_library('leveldb')
executable('storage_bench', 'storage_bench.c', dependencies: [jemalloc, storage, runtime_uv, leveldb])
executable('cache_bench', 'cache_bench.c', dependencies: [jemalloc, storage, runtime_uv])
executable('ring_bench', 'ring_bench.c', '../server/membership/allocation.c',
  include_directories: inc, dependencies: [gossip])
executable('replay', 'replay.c', dependencies: [base])
executable('answerer', 'answerer.c', dependencies: [base])
