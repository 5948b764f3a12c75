runtime_sim_lib = static_library('runtime_sim', 'dial.c', 'disk.c', 'disk_tree.c', 'kernel_cache.c', 'net.c',
  'node.c', 'sim.c', 'socket.c', 'surprises.c', include_directories: inc, link_with: keys_lib, dependencies: [runtime], c_args: hot_code)
runtime_sim = declare_dependency(link_with: runtime_sim_lib, dependencies: [runtime],
  include_directories: inc)
