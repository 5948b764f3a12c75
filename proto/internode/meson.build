internode_lib = static_library('proto_internode', 'blocks.c', 'bodies.c', 'frame.c', 'handshake.c', 'paxos.c',
  'repair.c', 'stream.c',
  include_directories: inc, dependencies: [model, lz4])
internode = declare_dependency(link_with: internode_lib, dependencies: [model, lz4],
  include_directories: inc)
