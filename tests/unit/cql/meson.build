cql_node = declare_dependency(link_with: static_library('cql_node', 'node.c', dependencies: [cql, runtime_sim, cmocka]),
  dependencies: [cql, runtime_sim])
cql_scripts = []
foreach name : ['compact', 'condition_edges', 'conditions', 'counters', 'customers', 'functions', 'group', 'json',
    'literals', 'numbers', 'options', 'pages', 'reference', 'refusals', 'rows', 'schema', 'terms']
  cql_scripts += files('scripts' / name + '.txt')
endforeach

unit_programs += {'cql': {
  'dependencies': [cql_node, cql_parse],
  'support': files('cost_query.c', 'cost_table.c', 'dump.c'),
  'tests': {
    'cql-bodies': ['test_bodies.c', files('bodies.txt')],
    'cql-cold-reads': ['test_cold_reads.c'],
    'cql-costs': ['test_costs.c'],
    'cql-cursor': ['test_cursor.c'],
    'cql-execute': ['test_execute.c'],
    'cql-index-kinds': ['test_index_kinds.c'],
    'cql-index-plans': ['test_index_plans.c'],
    'cql-kept-state': ['test_kept_state.c'],
    'cql-mutate': ['test_mutate.c', files('scripts/refusals.txt', 'scripts/rows.txt', 'scripts/schema.txt')],
    'cql-mutate-compact': ['test_mutate.c', files('scripts/compact.txt')],
    'cql-mutate-conditions': ['test_mutate.c', files('scripts/conditions.txt')],
    'cql-mutate-counters': ['test_mutate.c', files('scripts/counters.txt')],
    'cql-mutate-group': ['test_mutate.c', files('scripts/group.txt')],
    'cql-mutate-json': ['test_mutate.c', files('scripts/json.txt')],
    'cql-mutate-numbers': ['test_mutate.c', files('scripts/numbers.txt')],
    'cql-normalize': ['test_normalize.c'],
    'cql-numbers': ['test_numbers.c'],
    'cql-parse': ['test_parse.c', files('statements.txt', 'errors.txt')],
    'cql-passwords': ['test_passwords.c'],
    'cql-resource': ['test_resource.c'],
    'cql-schema-merge': ['test_schema_merge.c', files('schema_grammar.txt')],
    'cql-script': ['test_script.c', cql_scripts],
    'cql-select': ['test_select.c'],
    'cql-timestamps': ['test_timestamps.c'],
  },
}}
