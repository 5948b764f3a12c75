script_sources = files('big.c', 'big_text.c', 'calls.c', 'classes.c', 'collections.c', 'compare.c',
  'containers.c', 'conversions.c', 'dates.c', 'dictionary.c', 'evaluate.c', 'expression.c', 'flow.c', 'letters.c',
  'lex.c', 'literals.c', 'machine.c', 'methods.c', 'numbers.c', 'operators.c', 'parse.c', 'print.c',
  'reals.c', 'red_black.c', 'run.c', 'strings.c', 'text.c', 'tuples.c', 'type_names.c',
  'typing.c', 'values.c')
