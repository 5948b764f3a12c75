/* new_file.h: an SSTable in the making: written, synced, opened. It is unnamed (sstable.h) until
 * the manifest names it; what a crash leaves behind is removed by the next start.
 *
 * Owner:  embeds; ended by new_file_finish or new_file_abandon.
 * Thread: a plain stack of any thread, one at a time.
 */
#pragma once
#include "storage/core/parts.h"
#include "storage/sstable/sstable.h"

typedef struct new_file {
    storage *storage;
    sstable_writer *writer; /* NULL: there is no file */
    char *path, *unnamed;   /* in the table's directory: its name to be, and the present one */
    uint64_t generation;
} new_file;

/* How the file is encoded (flush/density.h). */
typedef struct file_method {
    const storage_table_options *options;
    block_density density;
} file_method;

/* Makes the table's directory (relative to the data directory) if need be. */
int new_file_begin(new_file *f, storage *s, const char *directory, file_method method,
                   err_info *err);
/* When it fails, nothing of the file is left. */
int new_file_finish(new_file *f, unsigned level, sstable **ret, err_info *err);
void new_file_abandon(new_file *f); /* removes the file; nothing begun is fine */
/* Its name to be, and its generation. */
char *new_file_path(storage *s, const char *directory, uint64_t *ret_generation); /* malloc */

/* Makes the names in a directory outlive a power failure, and its own and those above it up to the
 * data directory: any of them may be new. */
int new_file_sync_upwards(storage *s, const char *directory, err_info *err);
