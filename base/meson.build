configure_file(input: 'version.h.in', output: 'version.h', configuration: {'version': meson.project_version()})
base_needs = [libm, deflate, nettle, cc.find_library('unistring'), cc.find_library('inih')]
base_lib = static_library('base',
  'alloc.c', 'allocator.c', 'arena.c', 'buf.c', 'clock.c', 'command_line.c', 'errors.c', 'estimated_histogram.c', 'hash.c', 'hex.c', 'log.c', 'map.c', 'memory_budget.c', 'nearest.c', 'real.c', 'recent.c', 'recent_counts.c', 'similarity.c', 'text.c', 'top_counts.c', 'unicode.c', 'uuid.c', 'version.c',
  'formats/charconv.cc', 'formats/ini_file.c', 'formats/percent.c',
  'cache/fifo_cache.c', 'cache/huge_heap.c', 'cache/lru_cache.c', 'cache/slabs.c',
  include_directories: inc, dependencies: base_needs, c_args: hot_code,
  override_options: ['cpp_std=gnu++17'])
base = declare_dependency(link_with: base_lib, dependencies: base_needs, include_directories: inc)
