/* snapshot_internal.h: what snapshot.c (makes them) and snapshot_list.c (lists and clears them)
 * share. */
#pragma once
#include "storage/core/parts.h"
#include "storage/snapshot/snapshot.h"

#define SNAPSHOT_DIRECTORY "snapshots"
#define SNAPSHOT_UNFINISHED ".tmp" /* follows the tag while a snapshot is being created */

bool snapshot_is_unfinished(const char *name);
int snapshot_check_tag(const char *tag, err_info *err);
/* Returns when a snapshot expires, or 0 if it never does. After a disk error, returns the time at
 * which to read it again. */
int64_t snapshot_expiry_ms(env *e, const char *directory);
#define SNAPSHOT_CREATED "\"created_at\""
#define SNAPSHOT_EXPIRES "\"expires_at\""
/* Remembers when a snapshot expires; 0: never. */
void snapshot_note_expiry(struct snapshots *x, int64_t expires_ms);

/* The space that a table's snapshots take. */
typedef struct table_space {
    char id[33]; /* in hexadecimal, as in the name of its directory */
    uint64_t bytes;
} table_space;
typedef vec(table_space) table_spaces;
#define BACKUPS_DIRECTORY "backups"

struct snapshots {
    co_mutex lock;                    /* serializes creating and clearing snapshots */
    atomic_bool backups;              /* flushed files are linked into backups/ */
    int64_t next_expiry_ms;           /* 0: no snapshot expires */
    bool expiring;                    /* a coroutine is waiting for the next expiry */
    vec(struct table_version *) held; /* snapshot_hold */
    _Atomic uint64_t changes;
    table_spaces spaces;
    uint64_t incremental_bytes;
    int64_t spaces_valid_until_us;
};
