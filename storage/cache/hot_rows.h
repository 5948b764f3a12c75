/* hot_rows.h: rows that were read by their full key, merged from all memtables and SSTables.
 *
 * A write merges into the cached row, so a hit reads no memtable, and flushes and merges change
 * nothing. A row is cached only while no partition deletion or range tombstone concerns it. An
 * entry becomes invalid in four ways:
 *
 *   - The table's rows change without a write, as by an import, a truncation or a purge of
 *     tombstones (table_version.epoch).
 *   - A write of a few rows removes them, because merging them in turn would show a part of it.
 *   - A write concerns more of its partition than a few rows, and increments the partition's
 *     counter. Only partitions of the same table share a counter. A row without clustering columns
 *     is removed instead.
 *   - It is not stored at all if its row is written between the miss and hot_rows_put.
 *
 * Owner:  one per storage; NULL is a cache that is off.
 * Thread: any worker.
 */
#pragma once
#include "base/cache/fifo_cache.h"
#include "model/read/read.h"
#include "storage/table/table.h"

/* Creates the hot row cache, which may grow by borrowing memory from `lender`. If the lender has no
 * function, the capacity is fixed. Returns NULL if the capacity is too small. */
struct hot_rows *hot_rows_new(uint64_t capacity, unsigned workers, const fifo_lender *lender);
struct hot_rows *hot_rows_free(struct hot_rows *c); /* returns NULL */
/* Whether the cache has borrowed memory from the block cache. */
bool hot_rows_have_grown(const struct hot_rows *c);

/* Returns the hash of a partition. If the table has no clustering columns, this is also the hash of
 * the partition's only row. */
uint64_t hot_rows_hash(const uuid *table, bytes partition_key);
void hot_rows_expect(struct hot_rows *c, const uint64_t *hashes, unsigned n);

/* One read of a row. The caller sets the first members. */
typedef struct hot_read {
    storage_table *table;
    const table_version *version;
    const read_command *command;
    bytes storage_key;
    arena *arena;
    fifo_key key; /* after a miss; null: the row may not be stored */
    uint32_t ticket, partition_writes;
} hot_read;
/* Returns the encoded row, or null bytes on a miss. Call it before any memtable is read. */
bytes hot_rows_get(struct hot_rows *c, hot_read *x);
/* Caches a row after a miss. `value` is everything that the table version has for the row. The read
 * must have found no deletion that covers more than the row, and no static row. */
void hot_rows_put(struct hot_rows *c, const hot_read *x, bytes value);

/* Tells the cache that a table has lost all its rows, so that their memory can be reused. Call it
 * on worker 0. */
void hot_rows_forget(struct hot_rows *c, storage_table *t);

/* Call hot_rows_write before memtable_end_put, so that no read finds the write in the memtable
 * while the cache lacks it. */
typedef struct hot_write {
    storage_table *table;
    const mutation *mutation;
    const entry_list *entries;
    memtable_scratch *scratch;
    bool has_failed; /* the memtable may have only some of the entries */
} hot_write;
void hot_rows_write(struct hot_rows *c, const hot_write *w);
/* Returns whether this worker must call hot_rows_write. Either the worker sees that the table has
 * cached rows, or the first read that caches a row sees the worker's write. */
static inline bool hot_rows_want_write(storage_table *t, unsigned worker)
{
    return atomic_fetch_add(&t->users[worker].has_hot_rows, 0);
}
