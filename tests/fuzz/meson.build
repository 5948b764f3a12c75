# Parsers under arbitrary bytes: <name>.c defines LLVMFuzzerTestOneInput, corpus/<name> holds its
# seeds. As tests they replay the corpus and some thousand mutations of it (replay.c). To fuzz:
#   CC=clang meson setup build-fuzz -Db_sanitize=address,undefined -Db_lundef=false \
#     -Dtests=enabled -Dc_args='-fsanitize=fuzzer-no-link -fno-sanitize=pointer-overflow'
#   ninja -C build-fuzz tests/fuzz/libfuzzer_<name> && build-fuzz/tests/fuzz/libfuzzer_<name> DIR
fuzz_targets = {
  'cqlsh': [cqlsh],
  'csv': [cqlsh],
  'cli': [cli],
  'json': [cql],
  'script': [cql],
  'http': [simulated_nodes],
  'yaml': [config],
  'thrift': [proto_thrift, proto_detect],
  'proxy': [proto_proxy],
  'cql': [cql_parse],
  'cql2': [cql2_parse],
  'native': [native],
  'checked': [native],
  'internode': [internode],
  'handshake': [gossip, runtime_sim],
  'row': [model],
  'type': [model],
  'commitlog': [storage],
  'hints': [storage],
  'sstable': [storage],
  'table': [storage],
  'block': [storage],
  'manifest': [storage, runtime_sim],
  'sections': [storage, internode, runtime_sim],
  'cassandra': [storage, runtime_sim],
  'keystore': [tls_stores],
  'token': [tokens, signatures],
  'backup': [server, runtime_sim],
}

replay = declare_dependency(link_with: static_library('fuzz_replay', 'harness/replay.c', dependencies: base),
  dependencies: base)
foreach name, deps : fuzz_targets
  test('fuzz-' + name,
    executable('fuzz_' + name, name + '.c', dependencies: [replay] + deps),
    args: [meson.current_source_dir() / 'corpus' / name], suite: 'fuzz', timeout: 300)
  if cc.get_id() == 'clang'
    executable('libfuzzer_' + name, name + '.c', dependencies: deps,
      link_args: '-fsanitize=fuzzer', build_by_default: false)
  endif
endforeach

# Requests that a whole node executes (live_node.h). Fuzz with -dict=tests/fuzz/execute.dict.
live_node = static_library('live_node', 'harness/live_node.c', dependencies: simulated_nodes)
heap_meter = declare_dependency(sources: 'harness/heap_meter.c',
  link_args: '-Wl,--wrap=malloc,--wrap=calloc,--wrap=realloc,--wrap=aligned_alloc,--wrap=free')
foreach name, deps : {'execute': [heap_meter], 'execute_thrift': [], 'login': []}
  test('fuzz-' + name,
    executable('fuzz_' + name, name + '.c', link_with: live_node,
      dependencies: [replay, simulated_nodes] + deps),
    args: [meson.current_source_dir() / 'corpus' / name, '1000'], suite: 'fuzz', timeout: 300)
  if cc.get_id() == 'clang'
    executable('libfuzzer_' + name, name + '.c', link_with: live_node,
      dependencies: [simulated_nodes] + deps, link_args: '-fsanitize=fuzzer',
      build_by_default: false)
  endif
endforeach

# Files that are attached to an SSTable. Each input starts a storage.
foreach name : ['graph', 'terms']
  test('fuzz-' + name, executable('fuzz_' + name, name + '.c', dependencies: [replay, storage, runtime_sim]),
    args: [meson.current_source_dir() / 'corpus' / name, '500'], suite: 'fuzz', timeout: 300)
  if cc.get_id() == 'clang'
    executable('libfuzzer_' + name, name + '.c', dependencies: [storage, runtime_sim],
      link_args: '-fsanitize=fuzzer', build_by_default: false)
  endif
endforeach
