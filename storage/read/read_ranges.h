/* read_ranges.h: a partition's range tombstones, as a read goes along its rows.
 *
 * A source's ranges never overlap (but in files of format 1, and those are made so in memory), so
 * that at any position one of each source counts at most. Each source has a cursor that moves with
 * the rows, either way: what is held in memory does not grow with the number of ranges, and a read
 * that resumes in the middle begins there. A range is told once the rows reach it: an answer that
 * ends early has those up to its end.
 *
 * A file that the scan opens late adds its ranges then. They begin behind all rows that were read,
 * so the answer and its count are the same as if the file had been open from the start.
 *
 * The cursors pass the bounds of all sources in one order. Each position at which the newest
 * deletion changes counts as one tombstone, like a marker in Cassandra.
 *
 * Owner:   embeds; read_ranges_done. Memory is the request's arena.
 * Thread:  one.
 * Suspend: those marked co_fn.
 */
#pragma once
#include "storage/read/read_internal.h"

typedef struct range_source {
    memtable *m;      /* its next few are in `list`; or */
    sstable_iter *it; /* or all are in `list` */
    range_tombstone *list;
    uint32_t n, at;
    bool valid;
    bool inside; /* the walk has passed the first bound of `now` */
    range_tombstone now;
    uint32_t told; /* of the partition's ranges, the last from here; + 1 */
} range_source;

typedef struct range_list {
    range_tombstone *p;
    uint32_t n;
} range_list;

typedef struct range_walk {
    reading *r;
    partition *p;
    bytes prefix;
    bytes from, to;       /* the slice; `to` may be null */
    uint32_t n, n_placed; /* the number of sources, and of those positioned in the slice */
    range_source *sources;
    range_list arrived; /* ranges from files that have only a few, until they become one source */
    bool has_ranges;    /* there is a source, or `arrived` is not empty */
    bytes next;         /* the nearest bound of the placed sources; null: none is left */
    deletion open;      /* what the ranges delete at the current position */
    buf position;       /* a copy of the bound that is being passed or sought */
    bool past_limit;    /* the read has all its rows: further bounds are not counted */
} range_walk;

/* Begins a walk over a partition's range tombstones. It also collects those of files that the scan
 * opens later, among the rows. */
void read_ranges_init(range_walk *w, reading *r, partition *p, bytes prefix);
void read_ranges_done(range_walk *w);
/* Where the scan has come to the first range tombstone of the partition. Moves its sources: it must
 * be made to seek afterwards. */
int co_fn read_ranges_open(range_walk *w);
/* A slice of rows begins, [from, to), in the command's direction. */
void read_ranges_slice(range_walk *w, bytes from, bytes to);
/* Rows come in the command's direction. *d: the deletion of that row becomes that of a range, where
 * one is newer. */
int co_fn read_ranges_row(range_walk *w, bytes clustering, deletion *d);
/* The slice had no more rows. */
int co_fn read_ranges_end(range_walk *w);
