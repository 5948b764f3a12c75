# Only a node with ldap_options loads libldap (ldap_engine.h).
ldap_module = shared_module('ilion-ldap', 'ldap_engine.c', name_prefix: '', include_directories: inc,
  dependencies: [base, dependency('ldap'), dependency('lber'), dependency('threads')], install: true, install_dir: program_dir)

# Reading tokens and keys needs no node.
tokens_lib = static_library('tokens', 'jose.c', 'key_set.c', 'token.c', include_directories: inc,
  dependencies: [base, jansson, nettle])
tokens = declare_dependency(link_with: tokens_lib, include_directories: inc, dependencies: [base, jansson, nettle])

identity_sources = files('directory.c', 'issuer.c', 'ldap_servers.c', 'services.c')
