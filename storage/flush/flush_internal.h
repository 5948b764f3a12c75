/* flush_internal.h: what flushes remember, of the node and of each table. */
#pragma once
#include "base/cache/slabs.h"
#include "storage/files/shards.h"
#include "storage/flush/flush.h"
#include "storage/flush/pressure.h"

/* pressure.c: bytes. */
typedef struct pressure {
    memtable_budget memory;
    slabs slabs;                /* it is taken from */
    uint64_t most;              /* memory may not exceed it */
    uint64_t flush_at, full_at; /* pressure.h */
    _Atomic uint64_t due_at;    /* flush_at, or less if the disk is short of space */
    _Atomic uint64_t stuck;     /* in tables whose flushes fail */
    atomic_bool awaited;        /* pressure_await */
} pressure;

/* gate.c: where one worker's writes pass one by one when memory is short. */
typedef struct write_gate {
    env *env;
    co_mutex gate;
    co_event space;           /* memory was freed */
    atomic_bool waiting;      /* the one at the gate is */
    unsigned held;            /* writers that pause or wait */
    const arena *last_paused; /* identifies the request that has just begun to pause, or NULL */
    int64_t last_pause_us;
} write_gate;

/* flusher.c; worker 0 but for `requested`. */
typedef struct flusher {
    atomic_bool requested;
    co_event wanted;
    int64_t log_turn_end; /* until then flushes are for the log's sake */
    err_info why;         /* of the last flush here that failed */
} flusher;

struct flushing {
    unsigned magic;
    unsigned n_gates;
    /* gate.c */
    _Atomic uint64_t open_below; /* writes pass at once while the memtables have less memory */
    uint64_t disk_open_below;    /* what the disk allows of that; worker 0 */
    atomic_int pause_us;         /* of every write */
    pressure pressure;
    write_gate *gates; /* [worker] */
    flusher flusher;
    /* flush.c */
    flush_hooks hooks;
    atomic_int error; /* the last flush failed so; 0 */
    uint64_t done;
    atomic_uint active, pending;
};

/* flush.c; worker 0 but for `error`. */
struct table_flushing {
    co_mutex lock;                   /* flush, truncate, drop one at a time */
    atomic_int error;                /* its last flush failed so; 0 */
    int64_t retry_pause_s, retry_at; /* after a failed flush */
    int64_t since;                   /* its last switch */
    /* A memtable of the replay was switched, and no position noted: until one is, the log that was
     * replayed would bring back what TRUNCATE or cleanup take away. */
    bool of_replay;
    atomic_bool is_wanted; /* flush_soon; any worker */
};

enum { FLUSHING_MAGIC = 0x464c5553 };

/* ---- pressure.c ---- */
void pressure_init(pressure *p, const storage_options *o);
/* A bound on memory, when some of it cannot be had. */
uint64_t pressure_scale(const pressure *p, uint64_t bound);
/* How far from flush_at to full_at; 1 as well when all memory is taken. */
double pressure_level(const pressure *p);
/* Is a flush due for memory's sake? */
bool pressure_is_due(const pressure *p);
size_t pressure_of_table(storage *s, storage_table *t);
/* Worker 0: which tables cannot be flushed has changed. */
void pressure_measure_stuck(storage *s);
static inline uint64_t pressure_used(const pressure *p)
{
    return atomic_load_explicit(&p->memory.used, memory_order_relaxed);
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
    const char *directory; /* of the table */
    shard_bounds bounds;
    vec(sstable *) fresh; /* the files, when it is done */
} flush_write;
/* Worker 0: sets the bounds, in the arena. */
void co_fn flush_write_find_shards(flush_write *w, const storage_table *t, arena *a);
/* Any plain stack. When it fails, it leaves no file. */
int flush_write_run(flush_write *w, err_info *err);
