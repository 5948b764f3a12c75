test('ring', executable('ring_test', 'ring_test.c', dependencies: [gossip, cmocka]), suite: 'unit')
test('gossip', executable('gossip_test', 'gossip_test.c', 'net.c', dependencies: [gossip, cmocka]),
  suite: 'unit')
test('messaging', executable('messaging_test', 'messaging_test.c',
  dependencies: [gossip, runtime_uv, cmocka]), suite: ['unit', 'threads'])
test('gossiper', executable('gossiper_test', 'gossiper_test.c',
  dependencies: [gossip, runtime_uv, cmocka]), suite: ['unit', 'threads'])
test('gossiper_sim', executable('gossiper_sim_test', 'gossiper_sim_test.c',
  dependencies: [gossip, runtime_sim, cmocka]), suite: 'unit')
test('transition', executable('transition_test', 'transition_test.c', dependencies: [gossip, cmocka]),
  suite: 'unit')
