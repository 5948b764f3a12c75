sstableloader_lib = static_library('sstableloader', 'cluster.c', 'create.c', 'inputs.c', 'journal.c',
  'load.c', 'meter.c', 'options.c', 'own_reader.c', 'refusals.c', 'sender.c', '../../runtime/tls/engine.c',
  include_directories: inc, dependencies: [client, config, runtime_uv, storage, tls_stores])
sstableloader = declare_dependency(link_with: sstableloader_lib, include_directories: inc,
  dependencies: [client, config, runtime_uv, storage, tls_stores])
