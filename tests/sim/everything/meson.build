everything_sim = files(
  'driver.c', 'ending.c', 'everything.c', 'hosts.c', 'nodetool.c', 'plan.c', 'spaces.c', 'world.c',
  'actions/actions.c', 'actions/faults.c', 'actions/maintenance.c', 'actions/replication.c',
  'actions/topology.c',
  'features/cdc/cdc.c', 'features/cdc/clients.c', 'features/cdc/consumer.c', 'features/cdc/delivery.c',
  'features/conditions.c',
  'features/counters.c',
  'features/features.c',
  'features/lists.c',
  'features/purges.c',
  'features/rows.c',
  'features/transfers.c',
)
