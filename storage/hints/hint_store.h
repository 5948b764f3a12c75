/* hint_store.h: what other nodes have missed, kept for each of them until it is delivered.
 *
 * Hints wait in memory, up to a limit, until they are flushed: synced at the end of the node's
 * newest file. From there they are read in order, the oldest file first, and a file that is
 * delivered whole is deleted. How far the oldest has been delivered is known in memory only: after
 * a restart it is read from its beginning again, which is harmless, for so are hints.
 *
 * What a full disk does not take stays in memory; the last free space of a disk is never taken.
 *
 * Owner:   one per node.
 * Thread:  hint_store_add on any; the rest on worker 0.
 * Errors:  ERR_IO, ERR_NO_SPACE with the file's name.
 * Suspend: functions marked co_fn.
 * Format:  docs/internals/formats.md, "hint segment"; <dir>/<host id>-<segment number>.hints
 */
#pragma once
#include "runtime/env.h"
#include "storage/format/hint_segment.h"

typedef struct hint_store hint_store;
/* What waits in memory: nothing; something; so much that it should be flushed now. */
typedef enum hint_pressure { HINTS_NONE_WAIT, HINTS_WAIT, HINTS_PRESS } hint_pressure;

typedef struct hint_store_options {
    const char *dir;       /* outlives the store */
    uint64_t file_bytes;   /* then the next one begins */
    uint64_t host_bytes;   /* for one node at most; 0: no limit */
    uint64_t memory_bytes; /* for all nodes at most */
    bool compress;
    void (*on_pressure)(void *arg); /* any thread: it has risen */
    void *pressure_arg;
    /* Any thread, with pressure_arg: the free space that hints must leave. May be NULL. */
    uint64_t (*reserve)(void *arg);
} hint_store_options;

int co_fn hint_store_open(env *e, const hint_store_options *o, hint_store **ret, err_info *err);
hint_store *hint_store_close(hint_store *s); /* flushes nothing; NULL is fine; returns NULL */

/* Copies the hint; does not suspend. False: there is no room for it. */
bool hint_store_add(hint_store *s, const uuid *host, const hint *h);
/* All that was added before is on the disk, or the first error. */
int co_fn hint_store_flush(hint_store *s, err_info *err);
hint_pressure hint_store_pressure(hint_store *s); /* any thread */

/* Hints that were flushed together; hint_next reads them. */
typedef struct hint_batch {
    bytes content;
    uint64_t segment, begin, end; /* where they stand */
} hint_batch;
/* The next for a node, in the arena. 1; 0: all are delivered; or an error. A file that cannot be
 * read is left for the next start, and the next call goes on behind it. */
int co_fn hint_store_next(hint_store *s, const uuid *host, arena *a, hint_batch *ret,
                          err_info *err);
/* It need not be kept any longer. */
void co_fn hint_store_delivered(hint_store *s, const uuid *host, const hint_batch *b);
/* Deletes the hints for a node, or (NULL) all. */
void co_fn hint_store_forget(hint_store *s, const uuid *host);

/* Number i of the nodes that something was ever kept for, and what it has on the disk. False: there
 * are no more. Any thread; does not suspend. */
bool hint_store_owes(hint_store *s, size_t i, uuid *ret_host, uint64_t *ret_bytes);

typedef struct hint_owed {
    uuid host;
    unsigned files;
    uint64_t bytes;
    int64_t oldest_ms, newest_ms; /* when its files were begun */
} hint_owed;
/* Every node with files. */
unsigned co_fn hint_store_list(hint_store *s, arena *a, const hint_owed **ret);

/* ---- truncations.c: tables whose older hints are void ---- */
/* Kept in <dir>/TRUNCATED as long as there are hints. When that cannot be written it holds until
 * the next start only. */
int co_fn hint_store_note_truncated(hint_store *s, const uuid *table, int64_t now_us,
                                    err_info *err);
/* Forgets that time. The file loses it when the next truncation is noted. */
void co_fn hint_store_forget_truncation(hint_store *s, const uuid *table);
int64_t hint_store_truncated_us(const hint_store *s, const uuid *table); /* INT64_MIN: never */
