yaml = dependency('yaml-0.1')
config_lib = static_library('config',
  'address.c', 'archiving.c', 'backup.c', 'cgroup.c', 'changes.c', 'check.c', 'config.c', 'encryption.c', 'files.c', 'no_effect.c', 'jvm_files.c',
  'identity.c', 'keys.c', 'machine.c', 'numbers.c', 'properties.c', 'show.c', 'yaml.c',
  include_directories: inc, dependencies: [base, yaml], c_args: light_optimization)
config = declare_dependency(link_with: config_lib, dependencies: [base, yaml],
  include_directories: inc)
