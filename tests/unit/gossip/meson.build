test('ring', executable('ring_test', 'test_ring.c', dependencies: [gossip, cmocka]), suite: 'unit')
test('gossip', executable('gossip_test', 'test_gossip.c', 'net.c', dependencies: [gossip, cmocka]),
  suite: 'unit')
test('messaging', executable('messaging_test', 'test_messaging.c',
  dependencies: [gossip, runtime_uv, cmocka]), suite: ['unit', 'threads'])
test('gossiper', executable('gossiper_test', 'test_gossiper.c',
  dependencies: [gossip, runtime_uv, cmocka]), suite: ['unit', 'threads'])
test('gossiper_sim', executable('gossiper_sim_test', 'test_gossiper_sim.c',
  dependencies: [gossip, runtime_sim, cmocka]), suite: 'unit')
test('transition', executable('transition_test', 'test_transition.c', dependencies: [gossip, cmocka]),
  suite: 'unit')
test('bad-peers', executable('bad_peers_test', 'test_bad_peers.c', dependencies: [gossip, runtime_sim, cmocka]),
  suite: 'unit')
test('seed-names', executable('seed_names_test', 'test_seed_names.c', dependencies: [gossip, runtime_sim, cmocka]),
  suite: 'unit')
test('garbled-states', executable('garbled_states_test', 'test_garbled_states.c', 'net.c',
  dependencies: [gossip, cmocka]), suite: 'unit')
test('releases', executable('releases_test', 'test_releases.c', 'net.c', dependencies: [gossip, cmocka]),
  suite: 'unit')
