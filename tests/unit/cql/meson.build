test('cql-parse',
  executable('cql_parse_test', 'test_parse.c', 'dump.c', dependencies: [cmocka, cql_parse]),
  args: [files('statements.txt'), files('errors.txt')], suite: 'unit')

cql_node = static_library('cql_node', 'node.c', include_directories: inc,
  dependencies: [cql, runtime_sim, cmocka])
cql_node_dep = declare_dependency(link_with: cql_node, dependencies: [cql, runtime_sim, cmocka])
test('cql-script', executable('cql_script_test', 'test_script.c', dependencies: cql_node_dep),
  args: [files('scripts/compact.txt', 'scripts/condition_edges.txt', 'scripts/conditions.txt', 'scripts/counters.txt', 'scripts/customers.txt', 'scripts/functions.txt', 'scripts/group.txt', 'scripts/json.txt', 'scripts/literals.txt', 'scripts/numbers.txt', 'scripts/options.txt', 'scripts/pages.txt', 'scripts/reference.txt', 'scripts/refusals.txt', 'scripts/rows.txt', 'scripts/schema.txt', 'scripts/terms.txt')], suite: 'unit', timeout: 60)
test('cql-select', executable('cql_select_test', 'test_select.c', dependencies: cql_node_dep),
  suite: 'unit', timeout: 60)
test('cql-index-kinds', executable('cql_index_kinds_test', 'test_index_kinds.c', dependencies: cql_node_dep),
  suite: 'unit')
test('cql-execute', executable('cql_execute_test', 'test_execute.c', dependencies: cql_node_dep),
  suite: 'unit', timeout: 60)
cql_mutate = executable('cql_mutate_test', 'test_mutate.c', dependencies: cql_node_dep)
test('cql-mutate', cql_mutate,
  args: [files('scripts/refusals.txt', 'scripts/rows.txt', 'scripts/schema.txt')],
  suite: 'unit', timeout: 60)
# Scripts with tables of their own, of names that others have, too.
foreach script : ['compact', 'conditions', 'counters', 'group', 'json', 'numbers']
  test('cql-mutate-' + script, cql_mutate, args: [files('scripts' / script + '.txt')],
    suite: 'unit', timeout: 60)
endforeach
test('cql-resource', executable('cql_resource_test', 'test_resource.c', dependencies: [cql, cmocka]),
  suite: 'unit')
test('cql-cursor', executable('cql_cursor_test', 'test_cursor.c', dependencies: [cql, cmocka]),
  suite: 'unit')
test('cql-numbers', executable('cql_numbers_test', 'test_numbers.c', dependencies: [model, cmocka]),
  suite: 'unit')
test('cql-passwords', executable('cql_passwords_test', 'test_passwords.c', dependencies: [cql_parse, cmocka]),
  suite: 'unit')
test('cql-normalize', executable('cql_normalize_test', 'test_normalize.c', dependencies: [cql_parse, cmocka]),
  suite: 'unit')
test('cql-bodies', executable('cql_bodies_test', 'test_bodies.c', dependencies: [cql, runtime_sim]),
  args: [files('bodies.txt')], suite: 'unit')
test('cql-schema-merge', executable('cql_schema_merge_test', 'test_schema_merge.c', dependencies: cql_node_dep),
  args: [files('schema_grammar.txt')], suite: 'unit', timeout: 120)
