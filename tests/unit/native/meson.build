unit_programs += {'native': {
  'dependencies': [native],
  'tests': {
    'checked frames': ['test_checked.c'],
    'native codec': ['test_codec.c'],
  },
}}
