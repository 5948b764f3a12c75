/* compactor_internal.h: the compaction state of the node and of each table. It belongs to worker 0
 * unless noted otherwise. */
#pragma once
#include "base/list.h"
#include "storage/compaction/compaction.h"
#include "storage/table/table.h"

enum { COMPACTOR_MAGIC = 0x434f4d50 };

struct compactor {
    unsigned magic;
    compactor_hooks hooks;
    /* file_work.c */
    list works;
    co_event works_changed; /* a task has ended or must stop, or the limits have changed */
    uint64_t bytes_per_s;   /* the total for all tasks; 0 for no limit */
    int64_t free_us;        /* when the limit allows the next bytes */
    bool is_limit_elastic;  /* see storage_set_compaction_limit_elastic */
    uint64_t earned_bytes;  /* the credit from writes, to spend beyond an elastic limit */
    uint64_t counted_bytes; /* the memtable allocations that are already credited */
    bool is_behind;         /* backlog.c: the compactions of some table must hurry */
    /* compactor.c */
    unsigned off; /* the number of requests to pause all compactions */
    unsigned slots, running;
    bool choosing;
    disk_use disk;            /* disk use when the compactor last began to choose */
    uint64_t parts_bytes;     /* merge.c: the inputs of the parts that run */
    unsigned merges_in_parts; /* merge.c: those that have begun */
    unsigned reclaiming;      /* the number of running compactions that reclaim.h chose */
    /* reclaim.c: until this time, garbage is estimated even if the disk has ample space. */
    int64_t estimates_until_us;
    int64_t next_warning_us;    /* backlog.c */
    int64_t backlog_warning_us; /* when backlog.c warns; 0: no table is throttled */
    uuid last;                  /* the table that was compacted last */
    compaction_totals totals;   /* compaction.c */
};

struct table_compaction {
    co_mutex lock; /* Allows one whole-table operation at a time. Take it before flush_lock. */
    /* The number of waiting or running truncations and drops. While it is not 0, tasks on the table
     * stop immediately. */
    unsigned clearing;
    unsigned paused; /* the number of requests to pause this table's compactions */
    unsigned merges_in_parts;
    uint64_t merged_bytes;     /* its size after the last merge for space (reclaim.h) */
    uint64_t live_bytes;       /* overwrites.c: the last known size of the live data */
    bool is_overwritten;       /* overwrites.c: its last sample has led to a merge */
    uint64_t tombstones;       /* overwrites.c: the files' count when live_bytes was last reset */
    uint64_t early_generation; /* outgrown.c: the last file before the data outgrew the memory */
    bool configured;           /* its options are known */
    bool wanted;               /* something has changed */
    /* The operator's override: 1 enables compaction, -1 disables it, and 0 follows the table's
     * options. */
    int by_hand;
    /* The operator's overrides; 0 follows the table's options. */
    unsigned min_threshold, max_threshold;
    atomic_bool hurried; /* any thread; backlog.c */
};

/* Schedules a pass that starts the compactions that may run. */
void compactor_choose(storage *s); /* compactor.c */
/* Like compactor_choose, but runs the pass immediately. */
void compactor_choose_now(storage *s); /* compactor.c */
/* The part of compactor_files that strategy_waiting reads; the other fields are 0. It is much
 * cheaper, and the backlog is weighed after each part of a merge. In compactor.c. */
strategy_file *compactor_file_sizes(storage *s, storage_table *t, const table_version *v, arena *a);
/* The sorted run that the file belongs to; the files of one stream form one. 0: it is whole. */
uint64_t compactor_run_of(const sstable *x); /* compactor.c */
/* Returns the operator's override if there is one, or else the setting in the table's options. */
bool compactor_is_enabled(const storage_table *t); /* control.c */
