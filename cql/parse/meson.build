# The lexer (re2c) and the grammar (lemon) are made at build time.
cql_grammar = custom_target('cql_grammar',
  input: 'grammar.y', output: ['grammar.c', 'grammar.h'],
  depend_files: ['parser.h'],
  command: [find_program('lemon'), '-q', '-d@OUTDIR@', '@INPUT@'])
cql_lexer = custom_target('cql_lexer',
  input: 'lexer.re', output: 'lexer.c',
  command: [find_program('re2c'), '--no-debug-info', '-W', '-o', '@OUTPUT@', '@INPUT@'])

cql_lexer_lib = static_library('cql_lexer', cql_grammar[1], cql_lexer,
  include_directories: inc, dependencies: [base], c_args: [parser_args, light_optimization])
cql_generated = static_library('cql_generated', cql_grammar, link_with: cql_lexer_lib,
  include_directories: inc, dependencies: [base], c_args: parser_args)

cql_parse_lib = static_library('cql_parse',
  'advice.c', 'build.c', 'normalize.c', 'parse.c', 'passwords.c', 'print.c', cql_grammar[1],
  include_directories: inc, dependencies: [base])
cql_parse = declare_dependency(link_with: [cql_parse_lib, cql_generated],
  include_directories: inc, dependencies: [base])
