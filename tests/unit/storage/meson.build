test('btree', executable('test_btree', 'test_btree.c', dependencies: [storage, cmocka]), suite: 'unit')
test('memtable', executable('test_memtable', 'test_memtable.c', dependencies: [storage, cmocka]), suite: ['unit', 'threads'])
test('storage-pressure', executable('test_pressure', 'test_pressure.c',
  dependencies: [storage, runtime_sim, cmocka]), suite: 'unit', timeout: 60)
test('storage-faults', executable('test_storage_faults', 'test_faults.c', 'small_node.c',
  dependencies: [storage, runtime_sim, cmocka]), suite: 'unit', timeout: 60)
test('storage-stress', executable('test_storage_stress', 'test_stress.c',
  dependencies: [storage, runtime_uv, cmocka]), suite: ['unit', 'threads'], timeout: 60)
test('sstable', executable('test_sstable', 'formats/test_sstable.c',
  dependencies: [storage, runtime_sim, cmocka]), suite: 'unit')
test('table', executable('test_table', 'formats/test_table.c', 'formats/leveldb.cc',
  dependencies: [storage, leveldb, cmocka]), suite: 'unit')
test('paged', executable('test_paged', 'formats/test_paged.c',
  dependencies: [storage, cmocka]), suite: ['unit', 'threads'], timeout: 60)
test('chunk-file', executable('test_chunk_file', 'formats/test_chunk_file.c',
  dependencies: [storage, cmocka]), suite: 'unit')
test('storage-compaction', executable('test_compaction', 'compaction/test_compaction.c',
  dependencies: [storage, runtime_sim, cmocka]), suite: 'unit', timeout: 60)
test('storage-shards', executable('test_shards', 'compaction/test_shards.c', 'compaction/dense_node.c',
  dependencies: [storage, runtime_sim, cmocka]), suite: 'unit', timeout: 300)
test('storage-changes', executable('test_storage_changes', 'maintenance/test_changes.c', 'compaction/dense_node.c',
  dependencies: [storage, runtime_sim, cmocka]), suite: 'unit', timeout: 60)
test('strategy', executable('test_strategy', 'compaction/test_strategy.c', 'compaction/strategy_sim.c',
  dependencies: [storage, cmocka]), suite: 'unit')
test('storage-archive', executable('test_storage_archive', 'maintenance/test_archive.c', 'small_node.c',
  dependencies: [storage, runtime_sim, cmocka]), suite: 'unit', timeout: 60)
test('storage-replay', executable('test_storage_replay', 'test_replay.c', 'small_node.c',
  dependencies: [storage, runtime_sim, cmocka]), suite: 'unit', timeout: 60)
test('storage-group-commit', executable('test_storage_group_commit', 'test_group_commit.c', 'small_node.c',
  dependencies: [storage, runtime_sim, cmocka]), suite: 'unit')
test('storage-snapshot', executable('test_storage_snapshot', 'maintenance/test_snapshot.c', 'small_node.c',
  dependencies: [storage, runtime_sim, cmocka]), suite: 'unit', timeout: 60)
test('storage-damage', executable('test_storage_damage', 'test_damage.c',
  dependencies: [storage, runtime_sim, cmocka]), suite: 'unit')
test('storage-read', executable('test_storage_read', 'test_read.c',
  dependencies: [storage, runtime_sim, cmocka]), suite: 'unit')
test('storage-verify', executable('test_storage_verify', 'maintenance/test_verify.c', 'small_node.c',
  dependencies: [storage, runtime_sim, cmocka]), suite: 'unit', timeout: 60)
test('storage-scrub', executable('test_storage_scrub', 'maintenance/test_scrub.c', 'small_node.c',
  dependencies: [storage, runtime_sim, cmocka]), suite: 'unit', timeout: 60)
test('storage-export', executable('test_storage_export', 'maintenance/test_export.c', 'small_node.c',
  dependencies: [storage, runtime_sim, cmocka]), suite: 'unit', timeout: 60)
test('storage-export-window', executable('test_storage_export_window', 'maintenance/test_export_window.c', 'small_node.c',
  dependencies: [storage, runtime_sim, cmocka]), suite: 'unit', timeout: 60)
test('storage-import', executable('test_storage_import', 'maintenance/test_import.c', 'small_node.c',
  dependencies: [storage, runtime_sim, cmocka]), suite: 'unit', timeout: 60)
large = executable('test_large', 'test_large.c', dependencies: [storage, runtime_uv, cmocka])
test('storage-large', large, suite: 'unit', timeout: 120)
test('storage-large-long', large, args: ['long'], suite: 'long', timeout: 1800)
test('storage-hazards', executable('test_storage_hazards', 'test_hazards.c', 'small_node.c',
  dependencies: [storage, runtime_sim, cmocka]), suite: 'unit', timeout: 60)
test('storage-peek', executable('test_storage_peek', 'maintenance/test_peek.c', 'small_node.c',
  dependencies: [storage, runtime_sim, cmocka]), suite: 'unit', timeout: 60)
test('storage-offline', executable('test_storage_offline', 'maintenance/test_offline.c', 'small_node.c',
  dependencies: [storage, runtime_sim, cmocka]), suite: 'unit', timeout: 60)
test('storage-unopened', executable('test_storage_unopened', 'test_unopened.c', 'small_node.c',
  dependencies: [storage, runtime_sim, cmocka]), suite: 'unit', timeout: 60)
test('storage-compact-asked', executable('test_storage_compact_asked', 'compaction/test_compact_asked.c', 'small_node.c',
  dependencies: [storage, runtime_sim, cmocka]), suite: 'unit', timeout: 60)
test('storage-caches', executable('test_storage_caches', 'test_caches.c', 'small_node.c',
  dependencies: [storage, runtime_sim, cmocka]), suite: 'unit', timeout: 60)
test('storage-hints', executable('test_storage_hints', 'test_hints.c',
  dependencies: [storage, runtime_sim, cmocka]), suite: 'unit', timeout: 60)
twins = files('small_node.c', 'twins.c', '../../sim/storage/rows.c', '../../sim/storage/rows_draw.c',
  '../../sim/storage/rows_encode.c')
test('storage-digest', executable('test_storage_digest', 'test_digest.c', twins,
  dependencies: [storage, runtime_sim, cmocka]), suite: 'unit', timeout: 60)
test('storage-restore', executable('test_storage_restore', 'maintenance/test_restore.c', 'small_node.c',
  dependencies: [storage, runtime_sim, cmocka]), suite: 'unit', timeout: 60)
test('storage-cassandra', executable('test_storage_cassandra', 'formats/test_cassandra.c',
  dependencies: [storage, runtime_sim, cmocka, lz4, deflate]), suite: 'unit', timeout: 60)
vector_search = executable('test_storage_vector', 'test_vector.c', 'small_node.c',
  dependencies: [storage, runtime_sim, cmocka])
test('storage-vector', vector_search, suite: 'unit', timeout: 300)
test('storage-vector-long', vector_search, args: ['long'], suite: 'long', timeout: 1800)
sweeps = static_library('storage_sweeps', 'small_node.c', 'sweeps/scene.c', 'sweeps/queries.c', 'sweeps/changes.c',
  'sweeps/logs.c', '../../sim/storage/rows.c', '../../sim/storage/rows_draw.c', '../../sim/storage/rows_encode.c',
  dependencies: [storage, runtime_sim, cmocka])
foreach name : ['disk_faults', 'malformed', 'damaged_files']
  test('storage-' + name.replace('_', '-'), executable('test_storage_' + name, 'sweeps/test_' + name + '.c',
    link_whole: sweeps, dependencies: [storage, runtime_sim, cmocka]), suite: 'unit', timeout: 120)
endforeach
cassandra_seeds = []
foreach name : ['jb-counters', 'ka-schema', 'me-mixed', 'nb-viewed', 'oa-indexed']
  cassandra_seeds += files('../../fuzz/corpus/cassandra' / name)
endforeach
test('storage-cassandra-faults', executable('test_storage_cassandra_faults', 'formats/test_cassandra_faults.c',
  dependencies: [storage, runtime_sim, cmocka]), args: cassandra_seeds, suite: 'unit')
