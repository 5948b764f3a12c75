/* attached_internal.h: the state of attached files. Only worker 0 changes it, under the locks. */
#pragma once
#include "storage/attached/attached.h"
#include "storage/compaction/file_work.h"

/* The file of one SSTable and index, whether it exists or not. */
typedef struct slot {
    const attached_kind *kind;
    uint64_t number;
    char *path;
    attached_file *file; /* NULL: none is open */
    bool is_found;       /* it was found at startup, and its kind is not declared yet */
    bool is_building;
    file_work *work; /* the running build; NULL if it cannot be stopped */
    int64_t retry_at;
} slot;

/* Belongs to an SSTable. */
typedef struct slots {
    sstable_attached base;
    env *env;
    pthread_mutex_t lock; /* guards the list and each slot's file */
    vec(slot *) all;
} slots;

typedef struct declared_index {
    const attached_kind *kind;
    storage_index *index; /* a reference */
    bool is_built, awaits_memtables;
} declared_index;

struct table_attached {
    pthread_mutex_t lock; /* guards the next two lines */
    vec(declared_index) indexes;
    /* The entries scanned in one memtable, which `scanned_switches` identifies. */
    uint64_t scanned, scanned_switches;
    atomic_bool hurried; /* queries scan SSTables */
    bool is_declaring;   /* files of indexes that are not listed yet are being opened */
};

struct attached {
    bool is_used;    /* a table has had an index or a file */
    bool is_running; /* the background task is running */
    co_event changed;
    unsigned removals; /* the number of files that are being deleted */
    co_event removed;
    vec(found_file) found; /* their paths are owned */
    uint64_t built_bytes;  /* of the SSTables whose files the background task has built */
    /* Any worker may use the remaining fields. */
    atomic_bool is_building; /* the background task is building a file */
    atomic_uint admitted_scans;
    _Atomic int64_t rest_until_ns; /* scans have used up their share of CPU time until then */
};

/* ---- slots.c ---- */
static inline slots *slots_of(const sstable *of)
{
    return (slots *)sstable_get_attached(of);
}
/* On worker 0, or under the lock. `all` may be NULL. */
slot *slots_find(const slots *all, const attached_kind *kind, uint64_t number);
/* Returns the slot, which it adds if it is missing. */
slot *slots_get(storage *s, sstable *of, const attached_kind *kind, uint64_t number);
/* Takes the reference to f, which may be NULL. */
void slots_set_file(storage *s, const sstable *of, slot *x, attached_file *f);
/* Removes and frees a slot, the SSTable's record of one index file. Deletes that file in the
 * background. */
void slots_remove(storage *s, const sstable *of, slot *x);
/* Waits until the index files that slots_remove deletes in the background are gone, so that their
 * names can be used again. */
void co_fn slots_await_removals(storage *s);

static inline bool slot_has_file_for(const slot *x, const storage_index *index)
{
    return x && x->file && !x->file->damaged && x->file->definition == index->definition;
}

/* Call on worker 0, or under the lock. Returns NULL if the table has no such index. */
static inline declared_index *attached_find_declared(const storage_table *t,
                                                     const attached_kind *kind, uint64_t number)
{
    const struct table_attached *a = t ? t->attached : NULL;
    for (size_t i = 0; a && i < a->indexes.n; i++)
        if (a->indexes.p[i].kind == kind && a->indexes.p[i].index->number == number)
            return &a->indexes.p[i];
    return NULL;
}

/* ---- attached_build.c ---- */
typedef enum build_reason {
    BUILD_MISSING,     /* for a published SSTable */
    BUILD_UNPUBLISHED, /* other work waits for it */
    BUILD_FLUSH        /* writes may wait for it */
} build_reason;

typedef struct build_order {
    storage_table *table;
    sstable *sstable;
    declared_index of; /* the reference is borrowed until the call suspends */
    build_reason reason;
    bool replaces; /* the files of SSTables that are about to go, so it may use the reserve */
} build_order;
/* Builds and opens one file, which no other build is making. Logs a failure. */
int co_fn attached_build(storage *s, const build_order *o, err_info *err);
/* Opens the file that was found at startup. One that fails is logged, and left to be built. */
void co_fn attached_open_found(storage *s, const build_order *o);
