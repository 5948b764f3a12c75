libedit = dependency('libedit')
terminal_lib = static_library('terminal', 'completions.c', 'encoding.c', 'home.c', 'lines.c', 'table.c', 'terminal.c',
  include_directories: inc, dependencies: [base, libedit])
terminal = declare_dependency(link_with: terminal_lib, dependencies: [base, libedit], include_directories: inc)
