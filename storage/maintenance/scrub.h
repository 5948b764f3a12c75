/* scrub.h: saves what can be read of a damaged SSTable.
 *
 * Blocks that cannot be read are passed over, entries that make no sense are left out, entries out
 * of order are put in order. How much is missing is told by the file's own statistics.
 *
 * Owner:  embeds; scrub_done frees, and removes the outputs unless they were taken. The file is
 *         borrowed.
 * Thread: a plain stack of any thread, one at a time.
 * Errors: those of writing; with `strict` ERR_CORRUPT at the first thing that would be left out.
 */
#pragma once
#include "base/vec.h"
#include "storage/files/new_file.h"
#include "storage/flush/density.h"
#include "storage/maintenance/maintenance.h"

typedef struct late_entry {
    bytes key, value;
} late_entry;

/* Entries may be lost from the first of these storage keys to the last. */
typedef struct scrub_gap {
    bytes first, last;
} scrub_gap;

/* In these sorted, disjoint ranges, live data up to a timestamp is left out. */
typedef struct scrub_discard {
    const key_range *ranges;
    unsigned n_ranges;
    int64_t until_us;
} scrub_discard;

typedef struct scrub {
    storage *storage;
    sstable *file;
    const char *directory; /* of the table, relative */
    storage_table_options options;
    block_density density;
    /* These three are set after scrub_init. */
    bool strict;
    bool dry; /* write nothing */
    scrub_discard discard;
    vec(scrub_gap) gaps;
    bool in_gap; /* the last of them ends with the next entry */
    buf filtered;
    sstable_iter *it;
    new_file out;
    buf last_key;
    arena room, late_room;
    vec(late_entry) late; /* what came too late for the file being written */
    vec(sstable *) outputs;
    storage_scrubbed told;
    atomic_uint_fast64_t done_bytes;
} scrub;

/* Prepares the scrub of an SSTable, whose outputs are compressed as densely as that file. It needs
 * no running node. */
void scrub_init(scrub *x, storage *s, sstable *file, const char *directory,
                const storage_table_options *o);
/* Prepares the scrub of an SSTable of a live table. The node chooses how densely the outputs are
 * compressed. Worker 0. */
void scrub_init_for(scrub *ret, storage *s, const storage_table *t, sstable *file);
/* 1: there is more to do; 0: the outputs are complete; or an error. */
int scrub_step(scrub *x, uint64_t budget_bytes, err_info *err);
void scrub_done(scrub *x, bool taken);
/* The one of sorted, disjoint ranges that has a key; NULL: none has. */
const key_range *scrub_find_range(const key_range *ranges, unsigned n, bytes key);
