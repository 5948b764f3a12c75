# Some seeds of every workload; many more: ILION_SIM_SEEDS=500 meson test --suite sim -t 10, or
# scripts/sim -w WORKLOAD -n COUNT.
test('sim-checker', executable('sim_checker_test', 'test_checker.c', 'checker.c',
  include_directories: inc, dependencies: [base, cmocka]), suite: 'unit')

test('sim-register', executable('sim_register_test', 'test_register.c', 'register.c',
  include_directories: inc, dependencies: [runtime, cmocka]), suite: 'unit')

test('sim-serial', executable('sim_serial_test', 'test_serial.c', 'serial.c',
  include_directories: inc, dependencies: [base, cmocka]), suite: 'unit')

test('sim-known', executable('sim_known_test', 'runner/test_known.c', 'runner/known.c', 'sim_test.c',
  include_directories: inc, dependencies: [base, cmocka]), suite: 'unit')

subdir('everything')
subdir('storage')
sim_run = executable('sim_run',
  'ballast.c',
  'checker.c', 'client.c', 'cluster.c', 'faults.c', 'kv.c', 'question.c', 'register.c', 'reshape.c',
  'ring.c', 'serial.c', 'sim_test.c', 'story.c',
  'runner/known.c', 'runner/main.c', 'runner/search.c', 'runner/shrink.c', 'runner/trial.c',
  'cql/appends.c', 'cql/round_trips.c', 'cql/transactions.c', 'cql/transfers.c',
  'cql/batches.c', 'cql/cas.c', 'cql/crowds.c', 'cql/ddl_races.c',
  'cql/batch_blackout.c', 'cql/capture.c', 'cql/migrations.c', 'cql/pauses.c', 'cql/pruning.c', 'cql/resets.c',
  'cql/decisions.c', 'cql/heirs.c', 'cql/indexes.c', 'cql/nearest.c', 'cql/schema.c', 'cql/seen_writes.c',
  'cql/views.c',
  'membership/waves.c', 'membership/converge.c', 'membership/idle.c', 'membership/coordinators.c',
  'membership/mistakes.c', 'membership/orphans.c', 'membership/overtaken.c', 'membership/sleepers.c',
  'membership/operations.c', 'membership/stragglers.c', 'membership/waits.c',
  'replication/answers.c', 'replication/changes.c', 'replication/full_disks.c', 'replication/hints.c',
  'replication/quorum.c', 'replication/regions.c', 'replication/repairs.c', 'replication/shapes.c',
  'replication/shapes_cql.c', 'replication/shapes_thrift.c', 'replication/single.c',
  'replication/truncations.c',
  everything_sim, storage_sim, include_directories: inc, dependencies: [admin, cdc_follower, server, native, runtime_sim])
sim_seeds = files('seeds.txt')
sim_known = files('known-failures.txt')
# How many seeds scripts/test draws of each; those in seeds.txt come first.
sim_workloads = {
  'everything': '40',
  'dense': '10',
  'single': '100',
  'quorum': '20',
  'quorum4': '8',
  'schema': '25',
  'ddl-races': '30',
  'ddl-races-cdc': '8',
  'migrations': '4',
  'converge': '40',
  'batches': '25',
  'cdc': '6',
  'answers': '4',
  'regions': '2',
  'hints': '60',
  'coordinators': '4',
  'waves': '6',
  'waits': '2',
  'operations': '4',
  'orphans': '2',
  'overtaken': '2',
  'stragglers': '1',
  'sleepers': '12',
  'repairs': '60',
  'changes': '20',
  'truncations': '20',
  'mistakes': '27',
  'cas': '100',
  'cas-crowds': '40',
  'crowds': '10',
  'cas-waves': '6',
  'cas-regions': '6',
  'cas-alone': '5',
  'appends': '20',
  'transfers': '10',
  'transfers-crowds': '3',
  'transfers-blackouts': '6',
  'appends-blackouts': '6',
  'batch-blackout': '1',
  'pauses': '8',
  'pruning': '4',
  'resets': '4',
  'round-trips': '1',
  'decisions': '12',
  'heirs': '4',
  'seen-writes': '12',
  'shapes': '36',
  'full-disks': '6',
  'indexes': '40',
  'nearest': '6',
  'nearest-changes': '2',
  'views': '40',
  'view-changes': '20',
  'batch-changes': '20',
  'storage-model': '8',
  'storage-crash': '40',
  'storage-cut': '1',
  'storage-fault': '2',
  'storage-flip': '4',
}
foreach name, seeds : sim_workloads
  long = name == 'storage-cut' # on one core, while the units have the other
  test('sim-' + name, sim_run, args: ['-w', name, '-s', sim_seeds, '-k', sim_known, '-n', seeds], suite: 'sim',
    timeout: 600, is_parallel: long, priority: long ? 10 : 0)
endforeach
test('sim-idle', sim_run, args: ['-w', 'idle', '-n', '1'], suite: 'sim', timeout: 60)

# For hours of leisure: scripts/test-long. Ten million operations against the naive memory, more than
# a hundred thousand damages, every crash and every fault of many small workloads.
long_workloads = {
  'everything': '3000',
  'dense': '3000',
  'appends': '4000',
  'transfers': '2000',
  'transfers-blackouts': '1000',
  'appends-blackouts': '1000',
  'cdc': '1500',
  'changes': '2000',
  'nearest': '1000',
  'nearest-changes': '200',
  'seen-writes': '2000',
  'storage-model': '700',
  'storage-crash': '3000',
  'storage-cut': '150',
  'storage-fault': '400',
  'storage-flip': '80',
}
foreach name, seeds : long_workloads
  test('sim-' + name + '-long', sim_run, args: ['-w', name, '-k', sim_known, '-f', '1000', '-n', seeds],
    suite: 'long', timeout: 7200, is_parallel: false)
endforeach
