model_gen = declare_dependency(link_with: static_library('model_gen', 'gen.c', dependencies: model))

unit_programs += {'model': {
  'dependencies': [model, model_gen],
  'support': files('types_gen.c'),
  'tests': {
    'paxos': ['test_paxos.c'],
    'raw_clustering': ['test_raw_clustering.c'],
    'read': ['test_read.c'],
    'retry-policy': ['test_retry_policy.c'],
    'row': ['test_row.c'],
    'schema': ['test_schema.c'],
    'spelling': ['test_spelling.c'],
    'table-entry': ['test_table_entry.c'],
    'table-params': ['test_table_params.c', files('table_params.txt')],
    'token': ['test_token.c'],
    'type': ['test_type.c'],
    'type_key': ['test_type_key.c'],
    'type_text': ['test_type_text.c'],
    'view-rows': ['test_view_rows.c'],
    'word-finder': ['test_word_finder.c'],
  },
}}
