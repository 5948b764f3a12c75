/* table.h: the tables of a storage, and what each consists of.
 *
 * Workers find tables in a hash table without a lock. Only table.c and users.c change a table's
 * fields; worker 0 may read those that the users' locks do not guard. Flushes and compactions keep
 * their own state for each table.
 *
 * A dropped table is freed (tables_free_dropped), and only its id is kept. So a pointer to a table
 * is valid only until the worker's coroutine suspends, unless the coroutine holds the table
 * (TABLE_HOLD). Pass the id to another worker, not the pointer. A pool thread may use a table that
 * the waiting coroutine holds, but must not look one up, except during the replay.
 *
 * Owner:  the storage.
 * Thread: lookups, holds, reads, writes and references on any worker; changes on worker 0.
 */
#pragma once
#include <pthread.h>

#include "storage/core/parts.h"
#include "storage/table/counters.h"
#include "storage/table/version.h"

enum { TABLE_MAGIC = 0x5441424c };

/* One worker's state for a table, on cache lines that no other worker writes to. */
typedef struct table_user {
    pthread_mutex_t lock;
    unsigned readers; /* readers of the table's version; not counted in its references */
    unsigned writers; /* writers to the first memtable; not counted in its references */
    unsigned holds;   /* table_hold; only this worker uses it, without the lock */
    table_counters *_Atomic counters; /* NULL: none yet */
    atomic_int has_hot_rows;          /* cache/hot_rows.h */
} __attribute__((aligned(64))) table_user;

typedef struct storage_table {
    unsigned magic;
    unsigned number; /* for cache keys, where an address would differ from run to run */
    uuid id;
    struct storage_table *_Atomic next; /* in its hash chain */
    unsigned n_users;
    table_user *users; /* [worker]; their locks guard the next three, which only worker 0 changes */
    table_version *version;
    storage_table_options options;
    bool dropped;
    bool directory_saved;         /* in the manifest; worker 0 */
    bool directory_created;       /* by publish_directories, in this run; worker 0 */
    vec(column_drop) drops;       /* worker 0 */
    char *directory;              /* relative to the data directory, NULL until known; worker 0 */
    _Atomic uint32_t cached_rows; /* options.caching.rows_per_partition, for readers */
    atomic_bool cached_keys;      /* options.caching.keys, for readers */
    atomic_bool has_hot_rows;     /* has_hot_rows has been set in all `users` */
    atomic_bool has_dead_rows;    /* a read has met many dead rows since the last memtable switch */
    bool had_dead_rows;           /* has_dead_rows at that switch; worker 0 */
    _Atomic uint64_t hot_bytes;   /* an estimate of the bytes offered to cache/hot_rows.c */
    _Atomic uint32_t *_Atomic partition_writes; /* cache/hot_rows.c; set before has_hot_rows */
    memtable *_Atomic taking_writes; /* the version's first memtable; only for comparing pointers */
    /* options.priority, for writers; PRIORITY_ESSENTIAL until the options are set. */
    atomic_int priority;
    atomic_bool is_synced;         /* options.is_synced, for writers */
    atomic_bool is_change_log;     /* options.is_change_log, for writers */
    atomic_bool is_series;         /* purge_options_suit_series, for writers */
    _Atomic int64_t repaired_s;    /* storage_set_repaired */
    atomic_bool purges_unrepaired; /* storage_require_repairs */
    _Atomic int64_t purged_s;      /* see storage_table_stats */
    atomic_int purge_holds;        /* table_add_purge_holds */
    _Atomic int64_t longest_ttl_s; /* purge_rule.c */
    uint64_t round;                /* of repair (maintenance/changes.h); worker 0 */
    uint64_t compared_ms;          /* storage_set_compared; worker 0 */
    co_mutex round_lock;           /* held while a round begins */
    tally switches;                /* the number of memtable switches */
    uint64_t reads_seen;           /* the read count at the last table_was_read; worker 0 */
    bool surveying;                /* storage_survey is running; worker 0 */
    struct unopened_files *unopened;
    struct table_flushing *flushing;
    struct table_compaction *compaction;
    struct table_attached *_Atomic attached; /* NULL: it has never had an index */
    vec(indexer *) indexers;                 /* references, for new memtables; worker 0 */
    unsigned n_term_indexers; /* the first of them; the others make the codes of vectors */
    bool has_declared_indexers, has_graphs; /* worker 0 */
} storage_table;

/* These hooks create and free the state that higher layers keep for each table. It is created with
 * the table, on any worker, and freed with it. */
typedef struct table_hooks {
    void (*made)(storage *s, storage_table *t);
    void (*freed)(storage_table *t);
} table_hooks;

/* `budget` covers the memtables of all tables. */
struct tables *tables_new(const table_hooks *h, memtable_budget *budget);
struct tables *tables_free(struct tables *all); /* also frees the tables; returns NULL */

storage_table *table_find(storage *s, const uuid *id); /* or NULL */
/* Creates a missing table; it is empty and refuses writes if its id was dropped. */
storage_table *table_get(storage *s, const uuid *id);
/* Iterates over all tables: `for (t = NULL; (t = table_next(s, t));)`. Only worker 0 may suspend
 * during the loop, and it must hold the current table meanwhile. */
storage_table *table_next(storage *s, storage_table *t);

/* ---- lifetime ---- */
/* Keeps the table from being freed until the same worker releases the hold. t may be NULL. */
typedef table_user *held_table;
static inline held_table table_hold(const storage_table *t, unsigned worker)
{
    if (!t)
        return NULL;
    t->users[worker].holds++;
    return &t->users[worker];
}

static inline void table_release(const held_table *h)
{
    if (*h)
        (*h)->holds--;
}

/* Holds the table until the end of the block. e: the env of the calling worker. */
#define TABLE_HOLD(t, e)                                                                           \
    __attribute__((cleanup(table_release), unused)) held_table held_ = table_hold(t, (e)->worker)

/* Worker 0: frees the dropped tables in the background. One that is still held, or still has files
 * because its drop failed, is left for a later call. */
void tables_free_dropped(storage *s);

/* ---- what one request uses ---- */
/* Returns the table's current version, which is valid until table_end_read on the same worker. */
table_version *table_begin_read(storage_table *t, unsigned worker);
void table_end_read(storage *s, storage_table *t, unsigned worker, table_version *v);
/* Returns the active memtable, which is valid until table_end_write on the same worker, or NULL if
 * the table was dropped. Commit log replay has no workers, so there `worker` is the number of the
 * replay lane. */
memtable *table_begin_write(storage_table *t, unsigned worker);
void table_end_write(storage_table *t, unsigned worker, memtable *m);
bool table_has_writers(storage_table *t); /* whether the first memtable has writers */
/* Returns the counters that belong to this worker alone. */
table_counters *table_counters_of(storage_table *t, unsigned worker);

/* ---- its memtables and SSTables ---- */
table_version *table_version_ref(storage_table *t);
/* The SSTables alone, for long work, which must not keep memtables from being freed. */
table_version *table_files_ref(storage_table *t);
/* Drops the reference on another thread, because deleting the files that only this version still
 * had may take a long time. Worker 0. */
void co_fn table_version_release(storage *s, table_version *v);
/* Like table_version_release, but for any worker, and does not wait. */
void table_version_leave(storage *s, table_version *v);
/* Replaces the current version with one made of these parts. */
void table_set_version(storage_table *t, const version_parts *p);
/* Puts an empty memtable in front, which takes the writes from now on. */
void table_push_memtable(storage *s, storage_table *t);

/* ---- its options and state ---- */
void table_set_options(storage_table *t, const storage_table_options *o);
/* Worker 0: the indexes of one kind that its memtables keep from now on. */
typedef enum indexer_kind { INDEXERS_OF_TERMS, INDEXERS_OF_CODES } indexer_kind;
void table_set_indexers(storage_table *t, indexer_kind kind, indexer *const *all, unsigned n);
/* Sets whether the table with this id refuses writes. The table need not be in memory. */
void table_set_dropped(storage *s, const uuid *id, bool dropped);
bool table_is_dropped(storage *s, const uuid *id); /* any thread */
/* Any worker: adds to purge_holds, and returns its previous value. A table with purge holds is not
 * freed. */
int table_add_purge_holds(storage *s, const uuid *id, int n);
/* Takes ownership of the path, which comes from malloc. Set `saved` if the manifest already has it.
 * With a NULL path, the directory may be named again. */
void table_set_directory(storage_table *t, char *path, bool saved);
/* Whether the table was read since the last call. */
bool table_was_read(storage_table *t);

/* ---- for table.c: users.c ---- */
void table_users_init(storage_table *t, unsigned n);
void table_users_done(storage_table *t);
/* Takes the locks of all users, which blocks every worker's access to the table. */
void table_lock(storage_table *t);
void table_unlock(storage_table *t);
