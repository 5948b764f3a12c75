/* publish.h: what a table consists of changes here: one manifest edit, then one version.
 *
 * After a crash all of a change holds or nothing of it. When the edit fails, the version stays as
 * it was, and fresh files go; but when the edit may be there all the same, they stay on the disk:
 * the next start removes them if it is not.
 *
 * Thread:  worker 0. Several coroutines may publish for one table at a time: versions are made from
 *          the one that is current when the edit is durable.
 * Suspend: publish_edits, publish_files.
 */
#pragma once
#include "storage/files/file_list.h"
#include "storage/files/manifest.h"

int co_fn publish_edits(storage *s, const buf *edits, err_info *err);

typedef struct file_change {
    memtable *flushed;                   /* leaves the version; or NULL */
    sstable *const *gone, *const *fresh; /* gone: removed from the disk with their last reader */
    unsigned n_gone, n_fresh;
    /* The fresh files have all rows of those that go, and say in their origin when these arrived.
     * Otherwise they arrive now, and a removal counts as a loss (maintenance/changes.h). */
    bool merges;
    bool keeps_rows; /* see version_parts */
} file_change;
int co_fn publish_files(storage *s, storage_table *t, const file_change *c, err_info *err);
/* Gives files of the table another origin. */
int co_fn publish_origin(storage *s, storage_table *t, const sstable_list *files, sstable_origin o,
                         err_info *err);
/* The version alone: the manifest says so already. */
void publish_version(storage_table *t, const file_change *c);

/* The edit that says what of the log a switched memtable holds. */
void publish_edit_flushed(storage *s, const storage_table *t, const memtable *m, buf *edits);
/* Records and creates the directories of the tables whose names have become known. A step that
 * fails is retried when the table writes its first file. */
void co_fn publish_directories(storage *s);
/* False for some directories that earlier releases chose: they cannot be made, or lie elsewhere. */
bool publish_directory_is_safe(const char *directory);
/* Gives the table its directory, if it has none yet; saved with its first file. */
void publish_name_directory(storage *s, storage_table *t);
