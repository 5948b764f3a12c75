# The text of CQL 2: lexer (re2c) and grammar (lemon) are made at build time.
cql2_grammar = custom_target('cql2_grammar',
  input: 'grammar.y', output: ['grammar.c', 'grammar.h'],
  depend_files: ['parser.h', 'tree.h'],
  command: [find_program('lemon'), '-q', '-d@OUTDIR@', '@INPUT@'])
cql2_lexer = custom_target('cql2_lexer',
  input: 'lexer.re', output: 'lexer.c',
  command: [find_program('re2c'), '--no-debug-info', '-W', '-o', '@OUTPUT@', '@INPUT@'])
cql2_generated = static_library('cql2_generated', cql2_grammar, cql2_lexer,
  include_directories: inc, dependencies: [model], c_args: parser_args)
cql2_parse_lib = static_library('cql2_parse', 'parser.c',
  include_directories: inc, dependencies: [model])
cql2_parse = declare_dependency(link_with: [cql2_parse_lib, cql2_generated],
  include_directories: inc, dependencies: [model])
