/* manifest_state.h: what a manifest says: whose the files are, and which make up each table.
 *
 * Applying an edit is the one way it changes, at the start and later alike.
 *
 * Owner:  the manifest; others only look.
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
    uint64_t base; /* of the flushed position */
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
/* Walks all: `for (i = 0; (t = manifest_next(m, &i));)`. */
manifest_table *manifest_next(const manifest_state *m, size_t *i);
/* The one that is there under this directory, or NULL. */
manifest_table *manifest_find_directory(const manifest_state *m, const char *directory);
manifest_file *manifest_find_file(const manifest_table *t, uint64_t generation); /* or NULL */
static inline bool manifest_has_file(const manifest_table *t, uint64_t generation)
{
    return manifest_find_file(t, generation);
}
/* Is what was written at this place of the commit log in files already, or forgotten? */
bool manifest_covers(const manifest_table *t, unsigned stream, uint64_t segment, uint64_t end);
/* Greatest segment id and generation that were ever named. */
uint64_t manifest_max_segment(const manifest_state *m);
uint64_t manifest_max_generation(const manifest_state *m);

/* ---- for the manifest ---- */
/* False: there is one that this version does not know; those before it are applied. */
bool manifest_state_apply(manifest_state *m, bytes edits);
/* All of it, as edits. */
void manifest_state_put(const manifest_state *m, buf *edits);
void manifest_state_done(manifest_state *m);
