foreach name : ['nodetool_format', 'nodetool_options']
  test(name.replace('_', '-'),
    executable(name + '_test', 'test_' + name + '.c', dependencies: [nodetool, cmocka]), suite: 'unit')
endforeach
foreach name : ['cqlsh_csv', 'cqlsh_options', 'cqlsh_split', 'cqlsh_table']
  test(name.replace('_', '-'),
    executable(name + '_test', 'test_' + name + '.c', dependencies: [cqlsh, cmocka]), suite: 'unit')
endforeach
test('stress-pauses', executable('stress_pauses_test', 'test_stress_pauses.c', dependencies: [stress, cmocka]),
  suite: 'unit')
test('cdc-output', executable('cdc_output_test', 'test_cdc_output.c', link_args: '-Wl,--wrap=fdatasync',
  dependencies: [cdc, cmocka]), suite: 'unit')
test('cli-parse', executable('cli_parse_test', 'test_cli_parse.c', dependencies: [cli, cmocka]), suite: 'unit')
test('thrift-codec', executable('thrift_codec_test', 'test_thrift_codec.c', dependencies: [client, cmocka]),
  suite: 'unit', env: {'G_DEBUG': 'fatal-warnings'})
