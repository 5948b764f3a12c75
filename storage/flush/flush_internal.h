/* flush_internal.h: the flush state of the node and of each table. */
#pragma once
#include "base/cache/slabs.h"
#include "storage/files/shards.h"
#include "storage/flush/flush.h"
#include "storage/flush/pressure.h"

/* The state of pressure.c. Sizes are in bytes. */
typedef struct pressure {
    memtable_budget memory;
    slabs slabs;                /* the source of memtable memory */
    uint64_t most;              /* memory may not exceed it */
    uint64_t flush_at, full_at; /* pressure.h */
    _Atomic uint64_t due_at;    /* flush_at, or less if the disk is short of space */
    _Atomic uint64_t stuck;     /* the memory of tables whose flushes fail */
    atomic_int awaited;         /* the number of callers that wait for a flush */
} pressure;

/* gate.c: where one worker's writes pass one by one when memory is short. */
typedef struct write_gate {
    env *env;
    co_mutex gate;
    co_event space;      /* memory was freed */
    atomic_bool waiting; /* the writer at the gate is waiting for memory */
    unsigned held;       /* writers that pause or wait */
    int64_t owed_us;     /* the pauses of the writes that have passed since one last slept */
} write_gate;

/* flusher.c; worker 0 but for `requested`. */
typedef struct flusher {
    atomic_bool requested;
    co_event wanted;
    int64_t log_turn_end; /* until this time, flushes aim to free commit log space */
    err_info why;         /* the error of the flusher's last failed flush */
} flusher;

struct flushing {
    unsigned magic;
    unsigned n_gates;
    /* gate.c */
    _Atomic uint64_t open_below;      /* writes pass at once while the memtables have less memory */
    _Atomic uint64_t disk_open_below; /* the same for pressure_allocated */
    atomic_int pause_us;              /* the pause before every write */
    atomic_int backlog_pause_us;      /* the longest pause of any table */
    pressure pressure;
    write_gate *gates; /* [worker] */
    flusher flusher;
    /* flush.c */
    flush_hooks hooks;
    atomic_int error;  /* the error of the last flush, or 0 */
    bool may_be_stuck; /* false: no table has a flush error */
    uint64_t done;
    atomic_uint active, pending;
};

/* flush.c; worker 0 but for `error`. */
struct table_flushing {
    co_mutex lock;                   /* flush, truncate, drop one at a time */
    atomic_int error;                /* the error of the table's last flush, or 0 */
    int64_t retry_pause_s, retry_at; /* after a failed flush */
    int64_t since;                   /* the time of the last memtable switch */
    /* A memtable was switched during commit log replay, and no log position was recorded. Until one
     * is, replaying that log again would bring back the data that TRUNCATE or cleanup removes. */
    bool of_replay;
    atomic_bool is_wanted; /* flush_soon; any worker */
    atomic_int pause_us;   /* gate_slow_table; any worker */
};

enum { FLUSHING_MAGIC = 0x464c5553 };

/* ---- flush.c ---- */
/* Writes the table's memtables to SSTables. Unlike flush_table, it yields to requests while memory
 * is not short. */
int co_fn flush_in_background(storage *s, storage_table *t, err_info *err);

/* ---- pressure.c ---- */
void pressure_init(pressure *p, const storage_options *o);
/* Scales a memory limit down by the share of memory that is stuck in tables whose flushes fail. */
uint64_t pressure_scale(const pressure *p, uint64_t bound);
/* Returns the position of the unflushed bytes between flush_at (0) and full_at (1). Also returns 1
 * if all memory is in use. */
double pressure_level(const pressure *p);
/* Returns whether memory use makes a flush due. */
bool pressure_is_due(const pressure *p);
/* Records that a caller begins (`on`) or ends waiting for a flush. Flushes hurry while any caller
 * waits, because a large one could otherwise take a minute on a busy core. */
void pressure_await(storage *s, bool on);
size_t pressure_of_table(storage *s, storage_table *t);
/* Call this on worker 0 when the set of tables that cannot be flushed has changed. */
void pressure_measure_stuck(storage *s);
static inline uint64_t pressure_used(const pressure *p)
{
    return atomic_load_explicit(&p->memory.used, memory_order_relaxed);
}

/* Limits of disk space refer to this total, because freeing a memtable frees no disk space. */
static inline uint64_t pressure_allocated(const pressure *p)
{
    return atomic_load_explicit(&p->memory.allocated, memory_order_relaxed);
}
static inline uint64_t pressure_stuck(const pressure *p)
{
    return atomic_load_explicit(&p->stuck, memory_order_relaxed);
}

/* ---- flush_write.c ---- */
typedef struct flush_write {
    storage *storage;
    memtable *memtable;
    storage_table_options options;
    block_density density;
    const char *directory; /* of the table */
    shard_bounds bounds;
    vec(sstable *) fresh; /* the files, when it is done */
} flush_write;
/* Worker 0: sets the bounds, in the arena. */
void co_fn flush_write_find_shards(flush_write *w, const storage_table *t, arena *a);
/* Any plain stack. When it fails, it leaves no file. */
int co_fn flush_write_run(flush_write *w, err_info *err);
