test('internode codec', executable('internode_codec_test', 'test_codec.c', link_with: model_gen,
  dependencies: [internode, cmocka]), suite: 'unit')
test('internode versions', executable('internode_versions_test', 'test_versions.c', 'version3.c',
  dependencies: [internode, gossip, cmocka]), suite: 'unit')
test('internode blocks', executable('internode_blocks_test', 'test_blocks.c',
  dependencies: [internode, cmocka]), suite: 'unit')
