/* parts.h: what a storage consists of.
 *
 * Each part keeps its state to itself: the struct behind a pointer here is declared by the folder
 * that owns it and known to no other. All are handed the storage whole, and ask a part through its
 * header; whose headers a file may include is the order of storage/ (scripts/check-includes). What
 * a lower part has to tell a higher one goes through a function that the higher one gave it.
 *
 * Owner:  open.c makes and frees the parts.
 * Thread: the pointers are set before any other worker sees the storage; only `log` comes later,
 *         when the replay is done and before the first write.
 */
#pragma once
#include "base/alloc.h"
#include "base/must.h"
#include "runtime/background.h"
#include "storage/core/options.h"

enum { STORAGE_MAGIC = 0x53544f52 };

struct storage {
    unsigned magic;
    env *env;          /* worker 0's */
    storage_options o; /* with the defaults filled in; nothing changes them */
    background tasks;
    struct commitlog *log; /* NULL while replaying */
    struct archive *archive;
    struct tables *tables;
    struct manifest *manifest;
    struct files *files;
    struct lru_cache *caches[CACHES_N]; /* of places, and of heads */
    struct hot_rows *hot_rows;          /* NULL: none */
    struct cache_keeper *keeper;
    struct flushing *flushing;
    struct space *space;
    struct snapshots *snapshots;
    struct compactor *compactor;
    struct attached *attached;
    struct strays *strays;   /* maintenance/import.c */
    struct restore *restore; /* NULL for files at rest */
    struct writers *writers;
    struct {
        uint64_t bytes, wanted;
    } spare;                            /* files/spare.c */
    uint64_t replayed;                  /* mutations, when it was opened */
    bool had_damaged_log, has_torn_log; /* losses.h */
    atomic_int purge_holds;             /* storage_hold_purges, for all tables */
};

/* At the doors of what only worker 0 may call, on a coroutine. */
static inline void must_be_home(const storage *s)
{
    must_be(s, STORAGE_MAGIC);
    must(env_here() == s->env);
}
