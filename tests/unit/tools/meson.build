# The tools are separate programs, so their symbols may collide.
unit_programs += {'nodetool': {
  'folder': 'tools',
  'dependencies': [nodetool],
  'tests': {
    'nodetool-format': ['test_nodetool_format.c'],
    'nodetool-options': ['test_nodetool_options.c'],
  },
}}

unit_programs += {'cqlsh': {
  'folder': 'tools',
  'dependencies': [cqlsh],
  'env': {'G_DEBUG': 'fatal-warnings'},
  'tests': {
    'cqlsh-csv': ['test_cqlsh_csv.c'],
    'cqlsh-options': ['test_cqlsh_options.c'],
    'cqlsh-split': ['test_cqlsh_split.c'],
    'cqlsh-table': ['test_cqlsh_table.c'],
    'thrift-codec': ['test_thrift_codec.c'],
  },
}}

unit_programs += {'cli': {
  'folder': 'tools',
  'dependencies': [cli],
  'tests': {
    'cli-parse': ['test_cli_parse.c'],
  },
}}

unit_programs += {'stress': {
  'folder': 'tools',
  'dependencies': [stress],
  'tests': {
    'stress-pauses': ['test_stress_pauses.c'],
  },
}}

unit_programs += {'cdc': {
  'folder': 'tools',
  'dependencies': [cdc, declare_dependency(link_args: '-Wl,--wrap=fdatasync')],
  'tests': {
    'cdc-output': ['test_cdc_output.c'],
  },
}}
