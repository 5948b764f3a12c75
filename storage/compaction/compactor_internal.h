/* compactor_internal.h: what compactions remember, of the node and of each table; worker 0, where
 * nothing else is said. */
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
    co_event works_changed; /* one ended, is to stop, or the limits changed */
    uint64_t bytes_per_s;   /* of all together; 0: no limit */
    int64_t free_us;        /* when the limit allows the next bytes */
    /* compactor.c */
    unsigned off; /* how many want nothing to run */
    unsigned slots, running;
    bool choosing;
    disk_use disk;              /* when it last began to choose */
    uint64_t parts_bytes;       /* merge.c: the inputs of the parts that run */
    unsigned merges_in_parts;   /* merge.c: those that have begun */
    unsigned reclaiming;        /* of those that run, the choices of reclaim.h */
    int64_t estimates_until_us; /* reclaim.c: garbage is estimated also on a roomy disk */
    int64_t next_warning_us;    /* backlog.c */
    uuid last;                  /* the table that was compacted last */
    compaction_totals totals;   /* compaction.c */
};

struct table_compaction {
    co_mutex lock;     /* one work on the whole table at a time; before flush_lock */
    unsigned clearing; /* truncations and drops that wait or run: works end at once */
    unsigned paused;   /* how many want nothing of it to run */
    unsigned merges_in_parts;
    bool configured;                       /* its options are known */
    bool wanted;                           /* something has changed */
    int by_hand;                           /* 1: on, -1: off, 0: as the options say */
    unsigned min_threshold, max_threshold; /* set by hand; 0: as the options say */
    atomic_bool hurried;                   /* any thread; backlog.c */
};

/* Soon: begins what may begin. */
void compactor_choose(storage *s); /* compactor.c */
/* The same, at once. */
void compactor_choose_now(storage *s); /* compactor.c */
/* The part of compactor_files that strategy_waiting reads; the other fields are 0. It is much
 * cheaper, and the backlog is weighed after each part of a merge. In compactor.c. */
strategy_file *compactor_file_sizes(storage *s, storage_table *t, const table_version *v, arena *a);
/* By hand, or else by its options. */
bool compactor_is_enabled(const storage_table *t); /* control.c */
