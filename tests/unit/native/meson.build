test('native codec', executable('native_codec_test', 'test_codec.c', dependencies: [native, cmocka]),
  suite: 'unit')
test('checked frames', executable('native_checked_test', 'test_checked.c', dependencies: [native, cmocka]),
  suite: 'unit')
