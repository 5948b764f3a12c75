# A library of its own, because nodetool needs nothing else of this folder.
password_file_lib = static_library('password_file', 'password_file.c', 'password_prompt.c', include_directories: inc,
  dependencies: [base])
password_file = declare_dependency(link_with: password_file_lib, dependencies: [base], include_directories: inc)

thrift_c_glib = dependency('thrift_c_glib', include_type: 'system')
client_deps = [native, password_file, proto_thrift, openssl, thrift_c_glib]
client_lib = static_library('client', 'arguments.c', 'channel.c', 'client.c', 'cql_native.c', 'cql_thrift.c', 'pipeline.c',
  'refused_file.c', 'report.c', 'socket.c', 'thrift_call.c', 'thrift_codec.c', 'tls.c',
  include_directories: inc, dependencies: client_deps)
client = declare_dependency(link_with: client_lib, dependencies: client_deps, include_directories: inc)
