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
  'checker.c', 'faults.c', 'kv.c', 'question.c', 'register.c', 'reshape.c',
  'ring.c', 'serial.c', 'sim_test.c', 'story.c',
  'runner/known.c', 'runner/main.c', 'runner/search.c', 'runner/shrink.c', 'runner/trial.c',
  'cql/bank_transfers.c', 'cql/batch_power_failure.c', 'cql/batches.c', 'cql/cas.c', 'cql/cas_contention.c',
  'cql/cdc.c', 'cql/ddl_races.c', 'cql/index_conditions.c', 'cql/indexes.c', 'cql/list_append.c',
  'cql/paxos_commit.c', 'cql/paxos_pruning.c', 'cql/power_failure.c',
  'cql/paxos_state_transfer.c', 'cql/schema.c', 'cql/schema_migrations.c', 'cql/seen_writes.c',
  'cql/schema_damage.c', 'cql/schema_minority.c',
  'cql/transaction_lost_replies.c', 'cql/transaction_pause.c', 'cql/transaction_round_trips.c',
  'cql/transactions.c', 'cql/vector_search.c', 'cql/views.c',
  'membership/blocked_join.c', 'membership/concurrent_operations.c', 'membership/concurrent_ring_changes.c',
  'membership/coordinator_only.c', 'membership/gossip_convergence.c', 'membership/idle.c',
  'membership/join_slow_batches.c', 'membership/operator_mistakes.c', 'membership/outdated_ring.c',
  'membership/paused_join.c', 'membership/remove_dead_node.c',
  'replication/full_disks.c', 'replication/hints.c', 'replication/incremental_repair.c', 'replication/multi_dc.c',
  'replication/impaired_node.c',
  'replication/quorum.c', 'replication/reconciliation.c', 'replication/reconciliation_cql.c',
  'replication/reconciliation_thrift.c', 'replication/repairs.c', 'replication/replica_failures.c',
  'replication/single_node_crash.c', 'replication/truncations.c',
  everything_sim, storage_sim, include_directories: inc, dependencies: [simulated_nodes, cdc_follower])
sim_seeds = files('seeds.txt')
sim_known = files('known-failures.txt')
# How many seeds CI draws of each (scripts/test-units --seeds); those in seeds.txt come first.
sim_workloads = {
  'everything': '20',
  'everything-small-disks': '5',
  'single-node-crash': '100',
  'quorum': '20',
  'quorum-four-nodes': '8',
  'schema': '25',
  'ddl-races': '30',
  'ddl-races-cdc': '8',
  'schema-migrations': '4',
  'schema-damage': '50',
  'schema-minority': '4',
  'gossip-convergence': '40',
  'batches': '25',
  'cdc': '6',
  'replica-failures': '4',
  'impaired-node': '20',
  'multi-dc': '2',
  'hints': '60',
  'coordinator-only': '4',
  'concurrent-ring-changes': '6',
  'blocked-join': '2',
  'concurrent-operations': '4',
  'remove-dead-node': '2',
  'paused-join': '2',
  'join-slow-batches': '1',
  'outdated-ring': '12',
  'repairs': '60',
  'incremental-repair': '20',
  'truncations': '20',
  'operator-mistakes': '33',
  'cas': '100',
  'cas-contention-faults': '40',
  'cas-contention': '10',
  'cas-ring-changes': '6',
  'cas-multi-dc': '6',
  'cas-first-join': '5',
  'list-append': '20',
  'bank-transfers': '10',
  'bank-contention': '3',
  'bank-power-failure': '30',
  'list-append-power-failure': '6',
  'batch-power-failure': '1',
  'power-failure': '6',
  'transaction-pause': '8',
  'paxos-pruning': '4',
  'transaction-lost-replies': '4',
  'transaction-round-trips': '1',
  'paxos-commit': '12',
  'paxos-state-transfer': '4',
  'seen-writes': '12',
  'dependent-writes': '12',
  'read-reconciliation': '36',
  'full-disks': '6',
  'index-conditions': '8',
  'indexes': '40',
  'vector-search': '6',
  'vector-search-ring-changes': '2',
  'idle-node': '2',
  'views': '40',
  'views-ring-changes': '20',
  'batches-ring-changes': '20',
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
  'everything-small-disks': '3000',
  'list-append': '4000',
  'bank-transfers': '2000',
  'bank-power-failure': '1000',
  'list-append-power-failure': '1000',
  'cdc': '1500',
  'incremental-repair': '2000',
  'vector-search': '1000',
  'vector-search-ring-changes': '200',
  'seen-writes': '2000',
  'dependent-writes': '2000',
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
