/* index.h: finds the rows that may have a term, in the order of their keys.
 *
 * Each SSTable has a terms file for each index (attached.h), and each memtable a tree. One that
 * lacks it is scanned. A candidate may have been overwritten or deleted elsewhere, so the caller
 * reads its row.
 *
 * Thread:  a cursor belongs to one worker; the rest runs on worker 0 unless stated otherwise.
 * Errors:  those of storage_read and request_checkpoint. ERR_UNAVAILABLE: too many queries are
 *          waiting to scan for an index that is being built.
 * Format:  docs/internals/formats.md, "Terms file".
 */
#pragma once
#include "model/key.h"
#include "runtime/request.h"
#include "storage/core/index.h"
#include "storage/core/options.h"
#include "storage/read/row_cursors.h"

/* Replaces the table's list. Missing files are built, and others are deleted. A memtable that has
 * rows without the terms of an index is flushed. */
void co_fn storage_set_indexers(storage *s, const uuid *table, indexer *const *all, unsigned n);
/* Builds the index's files again and waits. Queries use the old ones meanwhile. */
int co_fn storage_rebuild_index(storage *s, const uuid *table, uint64_t number, err_info *err);
/* Whether the rows from before the index's declaration are indexed. Any worker. */
bool storage_has_built_index(storage *s, const uuid *table, uint64_t number);

typedef struct terms_file_info {
    const char *sstable_path;
    uint64_t postings, bytes;
} terms_file_info;
/* The index's files that exist, in the arena. Any worker. */
unsigned storage_list_terms_files(storage *s, const uuid *table, const storage_index *index,
                                  arena *a, const terms_file_info **ret);

/* ---- queries ---- */

typedef enum term_match {
    TERM_EQUAL, /* the term is `from` */
    TERM_RANGE, /* it lies between `from` and `to`, and `accepts` takes it */
    TERM_ANY    /* every row is a candidate, with or without terms */
} term_match;

typedef struct term_search {
    const indexer *index;
    term_match match;
    bytes from, to; /* `to` is exclusive; null: there is no end */
    bool (*accepts)(const struct term_search *s, bytes term, arena *scratch); /* NULL: all */
    const void *arg;
    bool is_static; /* only static rows have terms */
    /* The columns whose large values are needed to compute the terms; NULL: all columns. */
    const column_filter *valued;
    /* The remaining fields are optional, and only for TERM_EQUAL. */
    /* Whether a row has the term `from`. It costs less than listing the row's terms. */
    bool (*is_in_row)(const struct term_search *s, bytes partition_prefix, const row *r,
                      arena *scratch);
    /* The terms that a match has together in one memtable or SSTable; `from` is one of them. Rows
     * that lack another may be left out. */
    term_list all;
    bytes joined; /* all these terms in a row, which names the search */
} term_search;

typedef struct index_lookup {
    uuid table;
    term_search terms;
    bytes end;       /* a storage key, exclusive; null: there is none */
    bytes partition; /* the prefix of the only partition that is asked for; or null */
    bytes start;     /* the storage key that the cursor will seek first */
    int64_t now_s;   /* values that have expired by then may be left out */
    const struct index_lookup *other; /* for estimates: the next lookup of a union, or NULL */
} index_lookup;

typedef struct index_estimate {
    const index_lookup *lookup;
    /* The number of candidates near the lookup's start, including stale ones that were not marked.
     * A memtable or SSTable that must be scanned counts with all its rows, and a static row with
     * the rows of its partition. */
    uint64_t candidates;
    bool is_partial; /* the count has stopped, because another lookup has fewer */
} index_estimate;
/* Estimates the candidates of n lookups on the same table and key range, for a page of wanted_rows.
 * Returns the position of the first lookup with the fewest. This costs about as much as opening
 * that lookup's cursor. */
int co_fn index_compare_lookups(storage *s, const request *rq, index_estimate *all, unsigned n,
                                uint32_t wanted_rows);

/* It sees the rows that were written before it was opened. The request and what the lookup points
 * to must outlive it. */
typedef struct index_cursor index_cursor;
int index_cursor_open(storage *s, const request *rq, const index_lookup *q, index_cursor **ret);
/* Finds the storage key of the first candidate at or after `from`, a row or a static row. The key
 * is null if there is none, and is valid until the next call. `from` must not decrease from call to
 * call. */
int co_fn index_cursor_seek(index_cursor *c, bytes from, bytes *ret_key);
/* Returns the stored row of the last candidate, if it is small and was found in an SSTable. The
 * value is valid until the next seek, and the SSTable until the cursor is closed. */
found_row index_cursor_found(const index_cursor *c);
/* Makes the cursor skip most candidates whose rows do not also match `terms`. It still returns
 * some, so that a seek takes a bounded time. What `terms` points to must outlive the cursor. */
void index_cursor_intersect(index_cursor *c, const term_search *terms);
/* Returns a counter that increases whenever an intersection skips candidates. */
uint64_t index_cursor_omissions(const index_cursor *c);
/* Tells the cursor that no row from the key `first` to the key `last` has a matching term at now_s.
 * Later cursors then skip those postings in the SSTables that this cursor reads. The search must
 * not be TERM_ANY or have `accepts`. */
void co_fn index_cursor_mark_stale(index_cursor *c, bytes first, bytes last);
/* Skips the candidates before `until` in the SSTables that have no timestamp above `timestamp`. */
int co_fn index_cursor_pass_older(index_cursor *c, bytes until, int64_t timestamp);
void index_cursor_close(index_cursor *c); /* NULL is fine */
