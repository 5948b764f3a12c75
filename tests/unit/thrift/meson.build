test('thrift-roundtrip',
  executable('thrift_roundtrip_test', 'test_roundtrip.c', 'random_struct.c',
    dependencies: [cmocka, proto_thrift]), suite: 'unit')
test('thrift-message',
  executable('thrift_message_test', 'test_message.c', dependencies: [cmocka, proto_thrift]),
  suite: 'unit')
test('detect',
  executable('detect_test', 'test_detect.c', dependencies: [cmocka, proto_detect]), suite: 'unit')
thrift_peer = executable('thrift_peer', 'peer.c', 'random_struct.c', dependencies: [proto_thrift])
test('thrift-peer', thrift_python,
  args: [files('test_peer.py'), thrift_peer, thrift_compiler.full_path(),
         files('../../../proto/thrift/ilion.thrift')],
  suite: 'unit')
