/* manifest_state.h: the content of a manifest: the cluster that the files belong to, and the files
 * that make up each table.
 *
 * The state changes only by applying edits, both at startup and later.
 *
 * Owner:  the manifest; other modules only read it.
 * Thread: one at a time.
 */
#pragma once
#include "base/buf.h"
#include "base/map.h"
#include "base/uuid.h"
#include "base/vec.h"
#include "model/token.h"

typedef struct manifest_file {
    uint64_t generation, size;
    unsigned level;
    uint64_t run, round; /* see sstable_origin */
} manifest_file;

typedef struct manifest_table {
    uuid id;
    char *directory;          /* relative; NULL until it has files */
    vec(manifest_file) files; /* by generation */
    bool dropped, leaving;
    uint64_t base; /* segments with a lower id need no replay */
    unsigned n_positions;
    uint64_t *positions;
    uint64_t round, epoch; /* see maintenance/changes.h */
} manifest_table;

typedef struct manifest_state {
    char *cluster_name;
    partitioner partitioner;
    _Atomic uint64_t edition; /* any thread may read it */
    map tables;               /* id -> manifest_table */
} manifest_state;

manifest_table *manifest_find(const manifest_state *m, const uuid *table); /* or NULL */
/* Iterates over all tables: `for (i = 0; (t = manifest_next(m, &i));)`. */
manifest_table *manifest_next(const manifest_state *m, size_t *i);
/* Returns the table that has this directory and is not dropped, or NULL. */
manifest_table *manifest_find_directory(const manifest_state *m, const char *directory);
manifest_file *manifest_find_file(const manifest_table *t, uint64_t generation); /* or NULL */
static inline bool manifest_has_file(const manifest_table *t, uint64_t generation)
{
    return manifest_find_file(t, generation);
}
/* Whether a write at this commit log position needs no replay, because it is already in SSTables or
 * was discarded. */
bool manifest_covers(const manifest_table *t, unsigned stream, uint64_t segment, uint64_t end);
/* These return the greatest segment id and generation that the manifest has ever named. */
uint64_t manifest_max_segment(const manifest_state *m);
uint64_t manifest_max_generation(const manifest_state *m);

/* ---- for the manifest ---- */
/* Returns false at an edit that this version does not know. The edits before it are applied. */
bool manifest_state_apply(manifest_state *m, bytes edits);
/* Appends the whole state as edits. */
void manifest_state_put(const manifest_state *m, buf *edits);
void manifest_state_done(manifest_state *m);
