proto_detect_lib = static_library('proto_detect', 'detect.c',
  include_directories: inc, dependencies: [base])
proto_detect = declare_dependency(link_with: proto_detect_lib, dependencies: [base],
  include_directories: inc)

proto_proxy_lib = static_library('proto_proxy', 'proxy.c',
  include_directories: inc, dependencies: [base])
proto_proxy = declare_dependency(link_with: proto_proxy_lib, dependencies: [base],
  include_directories: inc)

subdir('native')
subdir('thrift')
subdir('internode')
subdir('cql2')
