coordinator_sweeps = static_library('coordinator_sweeps', 'data.c', 'sweep.c', 'testbed.c',
  '../../../sim/client.c', '../../../sim/cluster.c', '../../../sim/sim_test.c',
  dependencies: [admin, server, native, runtime_sim])
# The regular run tries one in so many cases, and the long one all.
foreach name, stride : {'requests': '4', 'maintenance': '5', 'ring_changes': '5', 'refusals': '1'}
  program = executable('sweep_' + name, 'test_' + name + '.c', link_whole: coordinator_sweeps,
    dependencies: [admin, server, native, runtime_sim])
  test('sweep-' + name.replace('_', '-'), program, args: stride, suite: 'unit', timeout: 300)
  if stride != '1'
    test('sweep-' + name.replace('_', '-') + '-long', program, suite: 'long', timeout: 1800)
  endif
endforeach
