/* cassandra_files.h: finds the SSTables that Apache Cassandra wrote.
 *
 * Owner:  results live in the arena.
 * Thread: any; the calls block.
 */
#pragma once
#include "runtime/env.h"

typedef struct cassandra_file {
    const char *path;             /* of Data.db */
    const char *folder;           /* the directory that contains it */
    const char *keyspace, *table; /* from the file's name or its directories; NULL if unknown */
    const char *snapshot;         /* the snapshot's tag; NULL if the file is not in a snapshot */
    char version[3];              /* "nb"; may be one that cassandra_open refuses */
    uint64_t bytes;               /* of Data.db */
    const struct source_table *source; /* set by cassandra_find_sources; NULL: unknown */
} cassandra_file;

typedef struct cassandra_files {
    unsigned n;
    cassandra_file *p;
    unsigned n_folders; /* all that were searched, also those without files; `path` is NULL */
    cassandra_file *folders;
} cassandra_files;

/* Appends to *list, which starts as zero, the files at or below `path`: a Data.db, a table's
 * folder, a snapshot, a keyspace or a data directory. With `snapshot`, each table gives the files
 * of that snapshot; without, its live files. Indexes, backups and the output of unfinished flushes
 * and compactions are left out, and so is a file that the list has already. System keyspaces are
 * listed (cassandra_is_system). Files are in the order of their paths. ERR_NOT_FOUND, ERR_IO. */
int cassandra_find(env *e, const char *path, const char *snapshot, arena *a, cassandra_files *list,
                   err_info *err);

/* Whether Cassandra or DataStax Enterprise keeps a keyspace of this name for itself. */
bool cassandra_is_system(const char *keyspace);
