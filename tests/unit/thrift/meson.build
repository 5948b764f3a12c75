unit_programs += {'thrift': {
  'dependencies': [proto_thrift, proto_detect],
  'support': files('random_struct.c'),
  'tests': {
    'detect': ['test_detect.c'],
    'thrift-message': ['test_message.c'],
    'thrift-roundtrip': ['test_roundtrip.c'],
  },
}}

thrift_peer = executable('thrift_peer', 'peer.c', 'random_struct.c', dependencies: [proto_thrift])
test('thrift-peer', thrift_python,
  args: [files('test_peer.py'), thrift_peer, thrift_compiler.full_path(),
         files('../../../proto/thrift/ilion.thrift')],
  suite: 'unit', timeout: 300)
