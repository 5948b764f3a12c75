
model_gen = static_library('model_gen', 'gen.c', include_directories: inc, dependencies: [model])
test('row', executable('test_row', 'test_row.c', link_with: model_gen,
  dependencies: [model, cmocka]), suite: 'unit')

types_gen = static_library('types_gen', 'types_gen.c', include_directories: inc,
  dependencies: [model])
foreach name : ['raw_clustering', 'spelling', 'token', 'type', 'type_key', 'type_text']
  test(name, executable('test_' + name, 'test_' + name + '.c', link_with: types_gen,
    dependencies: [model, cmocka]), suite: 'unit')
endforeach
test('read', executable('test_read', 'test_read.c', link_with: model_gen,
  dependencies: [model, cmocka]), suite: 'unit')
test('retry-policy', executable('test_retry_policy', 'test_retry_policy.c',
  dependencies: [model, cmocka]), suite: 'unit')
test('schema', executable('test_schema', 'test_schema.c', dependencies: [model, cmocka]),
  suite: 'unit')
test('table-params', executable('test_table_params', 'test_table_params.c',
  dependencies: [model, cmocka]), args: [files('table_params.txt')], suite: 'unit')
test('table-entry', executable('test_table_entry', 'test_table_entry.c',
  dependencies: [model, cmocka]), suite: 'unit')
test('paxos', executable('test_paxos', 'test_paxos.c', dependencies: [model, cmocka]),
  suite: 'unit')
test('view-rows', executable('test_view_rows', 'test_view_rows.c', link_with: model_gen,
  dependencies: [model, cmocka]), suite: 'unit')
