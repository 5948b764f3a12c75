#include "server/inspect/pools.h"

#include "base/must.h"
#include "coordinator/hints/hints.h"
#include "storage/maintenance/maintenance.h"
#include "storage/storage.h"

void storage_sum(node *n, storage_table_stats *ret)
{
    schema *s = coordinator_newest_schema(n->coordinator);
    *ret = (storage_table_stats){0};
    for (unsigned i = 0; i < s->n_tables; i++) {
        storage_table_stats one;
        if (s->tables[i]->flags & TABLE_VIRTUAL)
            continue;
        storage_stats(n->storage, &s->tables[i]->id, &one);
        ret->reads += one.reads;
        ret->writes += one.writes;
        ret->read_us += one.read_us;
        ret->write_us += one.write_us;
        ret->memtable_switches += one.memtable_switches;
        ret->sstables += one.sstables;
        ret->live_bytes += one.live_bytes;
        ret->bloom_false_positives += one.bloom_false_positives;
        ret->bloom_bytes += one.bloom_bytes;
        ret->bloom_memory_bytes += one.bloom_memory_bytes;
        ret->index_bytes += one.index_bytes;
        ret->corrupt_blocks += one.corrupt_blocks;
        ret->unreadable_sstables += one.unreadable_sstables;
    }
    schema_unref(s);
}

unsigned node_list_pools(node *n, arena *a, const node_pool **ret)
{
    uint64_t requests = 0, active = 0;
    storage_table_stats sum;
    storage_totals totals;
    hints_stats handoff = hints_get_stats(coordinator_hints(n->coordinator));
    compaction_totals done;
    const compaction_status *running;
    for (unsigned i = 0; i < n->n_workers; i++) {
        requests += n->workers[i].stats.native_requests + n->workers[i].stats.thrift_requests;
        active += n->workers[i].stats.active;
    }
    storage_sum(n, &sum);
    storage_get_totals(n->storage, &totals);
    storage_compaction_totals(n->storage, &done);
    unsigned compacting = storage_list_compactions(n->storage, a, &running);
    unsigned pending = storage_pending_compactions(n->storage, NULL);
    const node_pool pools[] = {
        {"MutationStage", "MutationStage", 0, 0, sum.writes},
        {"ReadStage", "ReadStage", 0, 0, sum.reads},
        {"RequestResponseStage", "RequestResponseStage"},
        {"ReadRepairStage", "ReadRepairStage"},
        {"ReplicateOnWriteStage", NULL},
        {"MiscStage", "MiscStage"},
        {"HintedHandoff", "HintsDispatcher", handoff.delivering, handoff.owed - handoff.delivering,
         handoff.deliveries},
        {"FlushWriter", "MemtableFlushWriter", totals.active_flushes, totals.pending_flushes,
         totals.flushes},
        {"MemoryMeter", NULL},
        {"GossipStage", "GossipStage"},
        {"CacheCleanupExecutor", "CacheCleanupExecutor"},
        {"InternalResponseStage", "InternalResponseStage"},
        {"CompactionExecutor", "CompactionExecutor", compacting, pending, done.completed},
        {"ValidationExecutor", "ValidationExecutor"},
        {"MigrationStage", "MigrationStage"},
        {"commitlog_archiver", NULL, totals.unarchived_segments > 0,
         totals.unarchived_segments - (totals.unarchived_segments > 0), totals.archived_segments},
        {"AntiEntropyStage", "AntiEntropyStage"},
        {"PendingRangeCalculator", "PendingRangeCalculator"},
        {"MemtablePostFlusher", "MemtablePostFlush", totals.active_flushes, totals.pending_flushes,
         totals.flushes},
        {"Native-Transport-Requests", "Native-Transport-Requests", active, 0, requests},
    };
    *ret = (const node_pool *)arena_copy(a, bytes_of(pools, sizeof pools)).p;
    return ARRAY_LEN(pools);
}
