/* attached.h: keeps one derived file for each SSTable and index of a table.
 *
 * Such a file is built from its SSTable alone, and is deleted with it. A query scans an SSTable
 * whose file is missing or damaged, so no result depends on a build. Snapshots, backups and streams
 * omit these files.
 *
 * A flush, a compaction, a stream or an import builds the files of its SSTables before it publishes
 * them. One background task builds all others, the smallest first.
 *
 * Thread:  worker 0, unless stated otherwise.
 * Suspend: functions marked co_fn.
 */
#pragma once
#include "base/tally.h"
#include "storage/core/index.h"
#include "storage/files/publish.h"

/* ---- a kind of file ---- */

/* The first member of every kind of open file. Any thread may use it. */
typedef struct attached_file {
    atomic_int refs;
    const struct attached_kind *kind;
    uint64_t size, definition; /* the size on disk; the definition of the index it was built for */
    atomic_bool damaged;
    atomic_bool is_retired; /* it was deleted or replaced, so a read of it may fail */
} attached_file;

/* The inputs of one file. Everything is borrowed until its build is freed. */
typedef struct attached_source {
    storage *storage;
    sstable *sstable;
    const storage_index *index;
    const char *path;           /* the file gets this name when it is complete */
    uint64_t memory_bytes;      /* for the build */
    const atomic_bool *hurried; /* requests wait for the build (env_give_way) */
    tally *done_bytes;          /* counted up to the SSTable's data_bytes */
} attached_source;

/* The functions run on a plain stack of any thread, apart from `estimate_size` and `trim`. */
typedef struct attached_kind {
    const char *noun; /* for the log: "a vector graph" */
    /* The suffix of the file name, after the generation and the index's number. */
    const char *ending;
    int digits; /* hexadecimal digits of the index's number in the file name */
    /* True if a build takes about as long as writing the SSTable. Otherwise only a compaction waits
     * for the build, because queries can use the files of its input meanwhile. */
    bool is_cheap;
    uint64_t (*estimate_size)(const attached_source *from);
    void *(*build_new)(const attached_source *from);
    /* Returns 1 if there is more to do, 0 if the file is complete, or an error. */
    int (*build_step)(void *build, uint64_t budget_bytes, err_info *err);
    void (*build_free)(void *build); /* removes an unfinished file */
    /* Fails if the file belongs to another SSTable, definition or format. It sets only the size. */
    int (*open)(const attached_source *from, attached_file **ret, err_info *err);
    void (*close)(attached_file *f);
    /* Reads the whole file. May be NULL. */
    int (*verify)(attached_file *f, err_info *err);
    /* May free memory of a file that no query uses. May be NULL. */
    void (*trim)(storage *s, attached_file *f);
} attached_kind;

/* ---- the life cycle ---- */

struct attached *attached_new(void);
struct attached *attached_free(struct attached *all); /* returns NULL */
void attached_free_table(storage_table *t);

/* Is this the name of a file of the kind? */
bool attached_parse_name(const attached_kind *kind, const char *name, uint64_t *ret_generation,
                         uint64_t *ret_number);
/* A file that was found at startup, and belongs to an SSTable that the manifest names. */
typedef struct found_file {
    uuid table;
    uint64_t generation, number;
    const attached_kind *kind;
    const char *path;
} found_file;
void attached_note_file(storage *s, const found_file *f);
/* Attaches the found files to their SSTables, which must be open, and deletes the other files. */
void attached_adopt_files(storage *s);

typedef struct index_declaration {
    const attached_kind *kind;
    storage_index *const *indexes; /* each gets a reference */
    unsigned n;
    bool awaits_memtables; /* a new index counts as built once the memtables have it too */
} index_declaration;
/* Replaces the table's indexes of one kind. It opens the files that were found at startup. */
void co_fn attached_declare(storage *s, storage_table *t, const index_declaration *d);
/* After SSTables or indexes have changed: deletes the files that are damaged or of no index, and
 * starts building those that are missing. */
void attached_update(storage *s);

/* These build the files of SSTables that are about to be published. The background task retries a
 * build that fails. */
void co_fn attached_prepare(storage *s, storage_table *t, const file_change *c);
void co_fn attached_prepare_flush(storage *s, storage_table *t, const file_change *c);
void co_fn attached_prepare_compaction(storage *s, storage_table *t, const file_change *c);

/* Builds the files of one index again, and waits. Queries use the old ones meanwhile. */
int co_fn attached_rebuild(storage *s, const uuid *table, const attached_kind *kind,
                           uint64_t number, err_info *err);

/* ---- attached_read.c: on any worker, unless stated otherwise ---- */

/* Returns a reference to the SSTable's file for the index, or NULL if it has no intact one. */
attached_file *attached_find(const sstable *of, const attached_kind *kind,
                             const storage_index *index);
void attached_file_unref(attached_file *f); /* NULL is fine */
/* Reports that a query could not read the file. The damage is logged once, and the file is
 * rebuilt. */
void attached_report_damage(storage *s, attached_file *f, const err_info *why);
/* Reports that a query is scanning an SSTable of the table, so builds must not wait. */
void attached_report_missing(storage *s, storage_table *t);
/* Records that a query has spent `ns` scanning an SSTable that lacks its index file. While the
 * background task builds index files, such scans share half of one processor: each waits while
 * attached_scans_must_rest. They would otherwise starve the build, which has a low priority. */
void attached_count_scan_time(storage *s, env *e, int64_t ns);
bool attached_scans_must_rest(storage *s, env *e);
/* Counts a query whose scan must wait for a build, until attached_end_scan. Returns false if too
 * many are counted: they would fill their clients' connections, and delay all other requests. */
bool attached_admit_scan(storage *s);
void attached_end_scan(storage *s);
/* Reports that a query has scanned `entries` entries of the active memtable. The table is flushed
 * once such scans have cost about as much as a flush would. */
void attached_report_scan(storage *s, storage_table *t, env *e, uint64_t entries);

/* Whether all SSTables have had the index's files at some time since it was declared. */
bool attached_is_built(storage_table *t, const attached_kind *kind, uint64_t number);
/* The numbers and definitions of the table's indexes of a kind, in the arena. t may be NULL. */
unsigned attached_list_indexes(storage_table *t, const attached_kind *kind, arena *a,
                               storage_index **ret);
uint64_t attached_count_bytes(const sstable *of); /* on disk */
/* Reads the SSTable's files, and returns the first error. Damaged ones are rebuilt. Worker 0. */
int co_fn attached_verify(storage *s, const sstable *of, err_info *err);

typedef struct attached_progress {
    uuid table;
    const char *index;   /* valid until the caller suspends */
    uint64_t done_bytes; /* of all builds since the start; a failed one counts only while it runs */
} attached_progress;
/* Finds the first named index that is not built. Returns false if there is none. Worker 0. */
bool attached_find_build(storage *s, attached_progress *ret);
