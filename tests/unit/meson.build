# Each folder adds programs to unit_programs. A test is a file with a TEST_MAIN (test_main.h), and its arguments.
# 'support' names the files that the tests of a program share.
unit_programs = {}
subdir('base')
subdir('runtime')
subdir('model')
subdir('storage')
subdir('native')
subdir('thrift')
subdir('internode')
subdir('gossip')
subdir('cql')
subdir('coordinator')
subdir('server')
subdir('tools')

# The tests that use threads. A build with TSan needs only these.
unit_programs += {'threads': {
  'folder': '.',
  'dependencies': [admin, gossip, runtime_sim, runtime_uv],
  'suite': ['unit', 'threads'],
  'tests': {
    'gossiper': ['gossip/test_gossiper.c'],
    'key-lock': ['coordinator/test_key_lock.c'],
    'memtable': ['storage/test_memtable.c'],
    'messaging': ['gossip/test_messaging.c'],
    'paged': ['storage/formats/test_paged.c'],
    'runtime_pool': ['runtime/test_pool.c'],
    'server-history': ['server/test_history.c'],
    'storage-stress': ['storage/test_stress.c'],
  },
}}

# These run large loads, which take minutes under ASan. CI runs them only without it.
costly = ['bursts', 'cql-costs', 'exports', 'overloads', 'storage-density', 'storage-overwrites', 'storage-shards',
  'storage-stress']

test_main = static_library('test_main', 'test_main.c', include_directories: inc)
foreach program_name, program : unit_programs
  sources = []
  foreach name, command : program['tests']
    source = program.get('folder', program_name) / command[0]
    sources += source in sources ? [] : source
  endforeach
  built = executable('unit_' + program_name, sources, program.get('support', []), include_directories: inc,
    link_whole: test_main, dependencies: [program['dependencies'], cmocka])
  foreach name, command : program['tests']
    long = name.endswith('-long')
    suites = program.get('suite', ['unit']) + (name in costly ? ['costly'] : [])
    test(name, built, args: command, env: program.get('env', {}), suite: long ? 'long' : suites,
      timeout: long ? 1800 : 300)
  endforeach
endforeach
