unit_programs += {'internode': {
  'dependencies': [internode, gossip, model_gen],
  'support': files('version3.c'),
  'tests': {
    'internode blocks': ['test_blocks.c'],
    'internode codec': ['test_codec.c'],
    'internode versions': ['test_versions.c'],
  },
}}
