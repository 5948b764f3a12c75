configure_file(input: 'version.h.in', output: 'version.h', configuration: {'version': meson.project_version()})
base_lib = static_library('base',
  'alloc.c', 'allocator.c', 'arena.c', 'buf.c', 'clock.c', 'errors.c', 'estimated_histogram.c', 'hash.c', 'hex.c', 'log.c', 'map.c', 'memory_budget.c', 'nearest.c', 'recent.c', 'recent_counts.c', 'similarity.c', 'text.c', 'top_counts.c', 'unicode.c', 'uuid.c', 'version.c',
  'cache/fifo_cache.c', 'cache/huge_heap.c', 'cache/lru_cache.c', 'cache/slabs.c',
  include_directories: inc, dependencies: [libm, deflate, nettle], c_args: hot_code)
base = declare_dependency(link_with: base_lib, dependencies: [libm, deflate, nettle], include_directories: inc)
