/* offline.h: a table's files mended while no node runs: what a start could not open goes aside.
 *
 * Takes the data directory's lock, as a node does. Files that are whole stay as they are. Of
 * damaged ones what can be read is written anew (scrub.h); they themselves, and those that cannot
 * be opened, are kept in the table's `damaged/`. One manifest edit for each file.
 *
 * Thread: one, on a plain stack or a coroutine.
 * Errors: ERR_EXISTS: a node runs; ERR_NOT_FOUND: no such table, or with `strict` a missing file;
 *         ERR_CORRUPT: with `strict`, a file that cannot be read completely; ERR_IO, ERR_NO_SPACE.
 *         The files before the failed one are repaired.
 */
#pragma once
#include "storage/maintenance/maintenance.h"

typedef struct offline_file {
    const char *path;
    bool missing, unreadable;  /* it is not there; it cannot be opened: nothing was saved */
    storage_scrubbed scrubbed; /* else */
    bool is_rewritten; /* also if only a filter or dictionary was damaged, and no row lost */
    err_info why;      /* of missing and unreadable */
} offline_file;

typedef struct offline_options {
    const char *data_dir, *table_directory; /* the latter relative: <keyspace>/<table>-<id> */
    bool strict;
    /* After each file; and while one is read. */
    void (*on_file)(void *arg, const offline_file *f);
    void (*on_progress)(void *arg, const char *path, uint64_t done, uint64_t total);
    void *arg;
} offline_options;

int offline_scrub(env *e, const offline_options *o, err_info *err);
