openssl = dependency('openssl')
tls_stores_lib = static_library('tls_stores', 'store.c', 'expiry.c', 'jks.c', 'pkcs12.c', pic: true,
  include_directories: inc, dependencies: [base, openssl])
tls_stores = declare_dependency(link_with: tls_stores_lib, include_directories: inc,
  dependencies: [base, openssl])
signatures = declare_dependency(sources: files('signature.c'), include_directories: inc, dependencies: openssl)
keys_lib = static_library('keys', 'keys.c', pic: true, include_directories: inc, dependencies: [base, openssl])
tls_module = shared_module('ilion-tls', 'engine.c', name_prefix: '', link_whole: keys_lib, dependencies: [tls_stores, signatures],
  install: true, install_dir: program_dir)
