# A client that the Thrift compiler makes for C, for test_c_glib.py.
made = custom_target('c_glib',
  input: '../../proto/thrift/ilion.thrift',
  output: ['cassandra_cassandra.h', 'cassandra_ilion_types.h',
           'cassandra_cassandra.c', 'cassandra_ilion_types.c'],
  command: [thrift_compiler, '--gen', 'c_glib', '-out', '@OUTDIR@', '@INPUT@'])
made_lib = static_library('c_glib', made, c_args: '-w', dependencies: thrift_c_glib,
  override_options: 'optimization=0') # or it takes longer than all else
c_glib_client = executable('c_glib_client', 'clients/c_glib.c', made[0], made[1], link_with: made_lib,
  dependencies: thrift_c_glib)

# What the tests in this folder need.
alias_target('test-clients', programs, c_glib_client)
