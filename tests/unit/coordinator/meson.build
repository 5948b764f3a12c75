test('plan', executable('plan_test', 'plan_test.c', dependencies: [coordinator, cmocka]), suite: 'unit')
test('proximity', executable('proximity_test', 'proximity_test.c',
  dependencies: [coordinator, cmocka]), suite: 'unit')
test('key-lock', executable('key_lock_test', 'key_lock_test.c',
  dependencies: [coordinator, runtime_uv, runtime_sim, cmocka]), suite: ['unit', 'threads'])
test('gather', executable('gather_test', 'gather_test.c',
  dependencies: [coordinator, runtime_sim, cmocka]), suite: 'unit')
test('hints', executable('hints_test', 'hints_test.c', dependencies: cql_node_dep), suite: 'unit')
test('stream', executable('stream_test', 'stream_test.c', dependencies: [coordinator, cmocka]),
  suite: 'unit')
test('repair', executable('repair_test', 'repair_test.c', twins,
  dependencies: [coordinator, runtime_sim, cmocka]), suite: 'unit', timeout: 60)
