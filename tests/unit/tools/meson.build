foreach name : ['nodetool_format', 'nodetool_options']
  test(name.replace('_', '-'),
    executable(name + '_test', name + '_test.c', dependencies: [nodetool, cmocka]), suite: 'unit')
endforeach
foreach name : ['cqlsh_csv', 'cqlsh_options', 'cqlsh_split', 'cqlsh_table']
  test(name.replace('_', '-'),
    executable(name + '_test', name + '_test.c', dependencies: [cqlsh, cmocka]), suite: 'unit')
endforeach
test('stress-pauses', executable('stress_pauses_test', 'stress_pauses_test.c', dependencies: [stress, cmocka]),
  suite: 'unit')
test('cli-parse', executable('cli_parse_test', 'cli_parse_test.c', dependencies: [cli, cmocka]), suite: 'unit')
test('thrift-codec', executable('thrift_codec_test', 'thrift_codec_test.c', dependencies: [client, cmocka]),
  suite: 'unit', env: {'G_DEBUG': 'fatal-warnings'})
