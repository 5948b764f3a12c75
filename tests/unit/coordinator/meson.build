small_ring = declare_dependency(link_with: static_library('small_ring', 'small_ring.c', dependencies: [simulated_nodes, cmocka]),
  dependencies: simulated_nodes)

unit_programs += {'coordinator': {
  'dependencies': [small_ring, cql_node, declare_dependency(link_with: twins)],
  'support': files('moving_rows.c', 'ring_events.c'),
  'tests': {
    'counter-shards': ['test_counter_shards.c'],
    'dead-nodes': ['test_dead_nodes.c'],
    'decommission': ['test_decommission.c'],
    'failed-joins': ['test_failed_joins.c'],
    'full-leaders': ['test_full_leaders.c'],
    'gather': ['test_gather.c'],
    'healing': ['test_healing.c'],
    'held-writes': ['test_held_writes.c'],
    'hints': ['test_hints.c'],
    'incomplete-replicas': ['test_incomplete_replicas.c'],
    'kept-rows': ['test_kept_rows.c'],
    'large-rows': ['test_large_rows.c'],
    'last-copies': ['test_last_copies.c'],
    'lost-writes': ['test_lost_writes.c'],
    'no-replicas': ['test_no_replicas.c'],
    'old-data': ['test_old_data.c'],
    'owed': ['test_owed.c'],
    'plan': ['test_plan.c'],
    'power-failures': ['test_power_failures.c'],
    'proposer': ['test_proposer.c'],
    'proximity': ['test_proximity.c'],
    'repair': ['test_repair.c'],
    'repair-pauses': ['test_repair_pauses.c'],
    'replication-changes': ['test_replication_changes.c'],
    'seeds': ['test_seeds.c'],
    'starting': ['test_starting.c'],
    'stream': ['test_stream.c'],
    'votes': ['test_votes.c'],
  },
}}

subdir('sweeps')
