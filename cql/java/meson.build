java_sources = files(
  'compiler/calls.c', 'compiler/conversions.c', 'compiler/expression.c', 'compiler/flow.c', 'compiler/lex.c',
  'compiler/literals.c', 'compiler/parse.c', 'compiler/type_names.c', 'compiler/typing.c',
  'library/big.c', 'library/big_text.c', 'library/collections.c', 'library/containers.c', 'library/dates.c',
  'library/dictionary.c', 'library/letters.c', 'library/numbers.c', 'library/reals.c', 'library/red_black.c',
  'library/text.c', 'library/tuples.c',
  'classes.c', 'compare.c', 'evaluate.c', 'kept_state.c', 'machine.c', 'methods.c', 'operators.c', 'print.c', 'run.c',
  'strings.c', 'values.c')
