/* read_ahead.h: reads the blocks of an iterator, in larger pieces while they follow each other.
 *
 * A run is a series of blocks that lie close together, in the iterator's direction. From its third
 * block on, two things grow with it:
 *
 *   window  The kernel is asked to fetch the bytes ahead (file_prefetch), so the device gets few,
 *           large reads, which overlap the iterator's work. The window costs the request no memory.
 *   buffer  One system call reads as many bytes as the iterator has used, up to `buffer_max`.
 *
 * Each page of a result has new iterators. So the SSTable remembers where its latest runs ended,
 * and an iterator that steps on from there inherits the window. Its buffer begins small again,
 * because the page may need only a few blocks.
 *
 * Owner:   embeds. The iterator zeroes it and sets the first fields; read_ahead_done.
 * Thread:  one.
 * Errors:  only those of the block that is asked for.
 * Suspend: functions marked co_fn.
 */
#pragma once
#include "base/memory_budget.h"
#include "storage/sstable/sstable.h"
#include "storage/sstable/table_cursor.h"

/* A series of nearby blocks that were read in order. Its positions count bytes in the direction of
 * reading, so those of a backward run count from beyond the end of the file. */
typedef struct read_run {
    uint64_t end, bytes; /* the position after its last block, and the bytes of its blocks */
    uint64_t fetched;    /* the position up to which prefetching was requested */
    uint64_t stop;       /* where the slice of its last iterator ended */
    uint32_t blocks;     /* the number of its blocks, counted only until read-ahead begins */
    bool backward;
    bool passes_stops; /* another slice has continued it beyond `stop`, so more may follow */
} read_run;

typedef struct read_ahead {
    sstable *table;
    const struct sstable_content *content;
    memory_account *account; /* is charged for the buffer; may be NULL */
    size_t buffer_max;
    bytes end_key;    /* see sstable_iter_expect */
    uint64_t entries; /* likewise */
    bool backward;
    bool keeps_blocks; /* see sstable_iter_keep_blocks */

    bool has_stepped; /* the iterator has moved to a nearby block in this run */
    bool knows_stop;
    read_run run;
    uint64_t stop;        /* the position after the last block of the slice, or a later one */
    uint64_t used;        /* the bytes of this iterator's blocks in the run, less their gaps */
    uint64_t exact_until; /* blocks before this position are read singly, after an error */
    uint8_t *buffer;
    uint64_t buffer_offset;
    size_t buffered, capacity;
} read_ahead;

/* Reads a block for a cursor, and reads ahead (c->ahead) while the cursor's blocks are sequential.
 * `hop` is the number of blocks that the cursor has moved by, or 0 if it had no block before. */
int co_fn read_ahead_block(table_cursor *c, const block_place *at, int64_t hop, block **ret,
                           err_info *err);
/* Starts the device reads for the blocks with these numbers. See sstable_iter_start_blocks. */
void co_fn read_ahead_start_blocks(const read_ahead *a, const uint32_t *numbers, unsigned n);
void read_ahead_end(read_ahead *a);
static inline void read_ahead_done(read_ahead *a)
{
    if (a->has_stepped || a->buffer)
        read_ahead_end(a);
}

/* ---- recent_runs.c: where the latest runs of an SSTable ended. Any thread. ---- */
enum { RUN_GAP_MAX = 32 << 10 }; /* the largest gap within a run: an index page, or cached blocks */
enum { RUN_LONG_BYTES = 64 << 10 };
typedef struct recent_runs recent_runs;
void recent_runs_add(sstable *t, const read_run *run);
/* Finds a recent run of sequential reads in the SSTable that covers this position, or ends shortly
 * before it, and moves it to *ret. Returns false if there is none. */
bool recent_runs_take(sstable *t, uint64_t position, bool backward, read_run *ret);
void recent_runs_free(sstable *t);
