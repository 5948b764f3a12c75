/* import.h: takes SSTables from elsewhere into a table: what refresh and import do.
 *
 * Every file is read and checked first (verify.h); when one is bad none is taken. Then they get
 * names of their own in the table's directory, as hard links or, from another file system, as
 * copies; one manifest edit makes all of them count. After a crash all are part of the table or
 * none is, and where they came from they still are, unless they count.
 *
 * Thread:  worker 0.
 * Errors:  ERR_CORRUPT names the file; ERR_NOT_FOUND: the directory cannot be listed; ERR_INVALID:
 *          the table was dropped; ERR_CANCELLED; ERR_IO, ERR_NO_SPACE.
 * Suspend: both functions.
 */
#pragma once
#include "storage/maintenance/maintenance.h"
#include "storage/maintenance/verify.h"

typedef struct import_options {
    const char *directory; /* NULL: "upload" in the table's own, made if need be, with what somebody
                            * put beside the table's SSTables; it is emptied */
    entry_check check;     /* of each entry; fn may be NULL */
    bool quick;            /* without reading those through whose column types are known */
    bool copy;             /* copy the files, even where hard links are possible */
    const char *loader;    /* the command that an error suggests for Cassandra's files; or NULL */
} import_options;

typedef struct imported {
    unsigned files;
    uint64_t bytes;
    const char *directory; /* where they were; in the request's arena */
} imported;

/* The argument of on_import (core/options.h). Both calls of one import get the same object. */
typedef struct import_event {
    const uuid *table;
    bool done;     /* false in the first call */
    uint64_t memo; /* the callback may keep a value here between the calls; 0 at first */
    const struct load_job *job;
} import_event;
/* Whether the imported files have a key outside these sorted, disjoint ranges. A file that cannot
 * be read counts as having one. Valid only in the first call of on_import. */
bool co_fn import_has_keys_outside(const import_event *e, const key_range *ranges, unsigned n);

/* At the start: there are SSTables in this directory of a table that the manifest does not name. */
void import_note_strays(storage *s, const char *directory);
void import_forget_strays(storage *s);
/* Once the tables have their names: those whose directory was given further SSTables while the
 * node was stopped, to be imported. Logs the directories that belong to no table. */
unsigned storage_found(storage *s, arena *a, const uuid **ret);
/* verify_columns of the SSTables that a table has, with the schema.cql in its directory. */
int co_fn storage_check_columns(storage *s, const uuid *table, const entry_check *check,
                                err_info *err);
int co_fn storage_import(storage *s, request *rq, const uuid *table, const import_options *o,
                         imported *ret);
