# For the self-contained archive only; scripts/package builds them.
alias_target('launcher',
  executable('launcher', 'main.c', '../../base/alloc.c', include_directories: inc, link_args: '-static',
    build_by_default: false),
  shared_module('ilion-names', 'names.c', build_by_default: false))
