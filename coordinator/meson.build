coordinator_lib = static_library('coordinator',
  'hints/hints_hand_over.c',
  'schema/history.c', 'schema/schema_lock.c', 'schema/schema_round.c', 'schema/schema_take.c', 'restore.c',
  'repair/repair.c', 'repair/repair_auto.c', 'repair/repair_compare.c', 'repair/repair_diff.c', 'repair/repair_exchange.c', 'repair/repair_history.c', 'repair/repair_sessions.c',
  'repair/repair_summary.c', 'repair/repair_table.c', 'repair/repaired.c',
  'schema/auto_snapshot.c', 'write/batchlog.c', 'write/batchlog_replay.c', 'paxos/cas.c', 'schema/cleanup.c', 'open.c', 'snapshots.c', 'timeouts.c', 'write/counter.c', 'write/counter_lead.c', 'schema/drops.c', 'replicas/batch_entry.c', 'replicas/gather.c', 'hints/hints.c', 'hints/hints_deliver.c', 'index/index_build.c', 'index/index_follow.c', 'index/index_read.c', 'index/index_rows.c', 'index/index_settle.c', 'index/index_values.c', 'index/index_waiting.c', 'index/index_write.c', 'replicas/key_lock.c', 'replicas/latencies.c', 'paxos/paxos.c', 'paxos/round.c', 'replicas/promises.c', 'placement/pairs.c', 'placement/plan.c', 'placement/proximity.c', 'read/range.c', 'read/read.c', 'replicas/replica.c', 'replicas/samples.c', 'replicas/truncations.c', 'replicas/uncommitted.c', 'read/replica_read.c', 'schema/schema.c', 'schema/schema_sync.c', 'read/speculation.c', 'schema/truncate.c', 'write/view_status.c', 'write/write.c',
  'view/view_write.c', 'repair/repair_view.c', 'write/batchlog_scan.c', 'write/delivery.c',
  'stream/key_ranges.c', 'stream/stream.c', 'stream/stream_give.c', 'stream/stream_plan.c', 'stream/stream_rows.c', 'stream/stream_take.c', 'stream/taken.c',
  include_directories: inc, dependencies: [storage, gossip])
coordinator = declare_dependency(link_with: coordinator_lib, dependencies: [storage, gossip],
  include_directories: inc)
