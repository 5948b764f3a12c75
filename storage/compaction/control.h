/* control.h: lists, limits and stops compactions and other long-running work on SSTables.
 *
 * Thread: worker 0.
 */
#pragma once
#include "base/arena.h"
#include "model/key.h"
#include "storage/core/options.h"

/* X(kind, name as nodetool stop takes it, as compactionstats prints it) */
#define COMPACTION_KINDS(X)                                                                        \
    X(COMPACTION_NORMAL, "COMPACTION", "Compaction")                                               \
    X(COMPACTION_TOMBSTONES, "TOMBSTONE_COMPACTION", "Tombstone Compaction")                       \
    X(COMPACTION_CLEANUP, "CLEANUP", "Cleanup")                                                    \
    X(COMPACTION_SCRUB, "SCRUB", "Scrub")                                                          \
    X(COMPACTION_UPGRADE, "UPGRADE_SSTABLES", "Upgrade sstables")                                  \
    X(COMPACTION_GARBAGE, "GARBAGE_COLLECT", "Remove deleted data")                                \
    X(COMPACTION_VERIFY, "VERIFY", "Verify")                                                       \
    X(COMPACTION_INDEX_BUILD, "INDEX_BUILD", "Secondary index build")

typedef enum compaction_kind {
#define X(kind, name, text) kind,
    COMPACTION_KINDS(X)
#undef X
        COMPACTION_KINDS_N
} compaction_kind;
const char *compaction_kind_name(compaction_kind k);
const char *compaction_kind_text(compaction_kind k);

/* Describes a finished compaction. It is passed to storage_options.on_compaction. */
typedef struct compaction_event {
    uuid id, table;
    compaction_kind kind;
    int64_t ended_us; /* wall clock */
    int64_t took_us;
    unsigned files_in, files_out;
    uint64_t bytes_in, bytes_out, partitions;
    const uint64_t *merged; /* [n]: partitions that n of the files held, n = 1 ... files_in */
} compaction_event;

/* Limits the number of concurrent compactions and their total throughput. A bytes_per_s of 0 means
 * no limit. */
void storage_limit_compactions(storage *s, unsigned concurrent, uint64_t bytes_per_s);
/* Makes the throughput limit elastic or fixed; it is fixed at first. An elastic limit rises with
 * the rate of writes, and does not apply while a table has a backlog or the disk is nearly full. So
 * it never causes writes to be throttled. */
void storage_set_compaction_limit_elastic(storage *s, bool is_elastic);
bool storage_compaction_limit_is_elastic(const storage *s);
unsigned storage_concurrent_compactions(const storage *s);
uint64_t storage_compaction_throughput(const storage *s);
/* Overrides the table's options until the next call or a restart. */
void storage_enable_compaction(storage *s, const uuid *table, bool on);
bool storage_compaction_enabled(storage *s, const uuid *table);
/* Sets the minimum and maximum number of files in one compaction. This overrides the table's
 * options until the node restarts. Requires 2 <= min <= max. */
void storage_set_thresholds(storage *s, const uuid *table, unsigned min, unsigned max);
void storage_get_thresholds(storage *s, const uuid *table, unsigned *ret_min, unsigned *ret_max);
/* Stops the compactions of one kind, or all for COMPACTION_KINDS_N, without waiting. Returns their
 * number. */
unsigned storage_stop_compactions(storage *s, compaction_kind kind);
/* Stops the compaction with this id. Returns false if it is not running. */
bool storage_stop_compaction(storage *s, const uuid *id);

/* Call this at shutdown. Stops all maintenance without waiting, and prevents new work from
 * starting. */
void storage_end_maintenance(storage *s);

typedef struct compaction_status {
    uuid id, table;
    compaction_kind kind;
    uint64_t done_bytes, total_bytes; /* of keys and values read */
    unsigned sstables;                /* the number of SSTables that it rewrites */
    uint64_t disk_bytes;              /* their size */
    const char *index;                /* the index that it builds, or NULL */
} compaction_status;
/* Lists the running compactions in the arena, and returns their number. */
unsigned storage_list_compactions(storage *s, arena *a, const compaction_status **ret);
/* Estimates the number of pending compactions of a table, or of all tables if `table` is NULL. */
unsigned storage_pending_compactions(storage *s, const uuid *table);
/* The SSTables of a table that wait for a compaction, also while compaction is disabled. 0 unless
 * the backlog is long (backlog.h). */
unsigned storage_compaction_backlog(storage *s, const uuid *table);
/* Totals since the node started. */
typedef struct compaction_totals {
    uint64_t completed, failed, bytes_in, bytes_out;
} compaction_totals;
void storage_compaction_totals(const storage *s, compaction_totals *ret);

/* The garbage in all SSTables, by the last estimates (garbage.h). They are then kept current for a
 * while, as they are anyway on a tight disk. */
typedef struct garbage_sums {
    uint64_t all;
    uint64_t collectable; /* in files that nothing else holds, and whose rewrite fits the disk */
    uint64_t pinned;      /* the size of the files that must wait for a snapshot or a backup */
} garbage_sums;
garbage_sums storage_garbage_bytes(storage *s);
/* Replaces the table's list of dropped columns. Their cells count as garbage. It also discards the
 * estimates, which depend on options such as gc_grace_seconds. */
void storage_set_drops(storage *s, const uuid *table, const column_drop *drops, unsigned n);
