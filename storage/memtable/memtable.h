/* memtable.h: the rows of one table that are not in an SSTable yet.
 *
 * Sliced by the key's first byte (the token's, where there is one) into stripes, each with a tree
 * and one short mutex, so that workers seldom meet. The slices are in key order: a scan goes from
 * stripe to stripe. Memory is of an arena of the writer's own, whose free end stays in its core's
 * cache; it costs nothing until that one puts something.
 *
 * A stripe's tree has the partitions, by their prefixes; each has a tree of its entries, by the
 * rest of their keys. So a prefix is kept and compared once, however many rows follow it.
 *
 * Owner:   refcounted; the last memtable_unref frees.
 * Thread:  any; mutexes are never held across a suspension.
 * Memory:  values handed out live as long as the memtable: they are replaced, not overwritten.
 * Errors:  ERR_CORRUPT when an encoded row cannot be merged.
 */
#pragma once
#include <pthread.h>
#include <stdatomic.h>

#include "base/short_mutex.h"
#include "storage/core/index.h"
#include "storage/format/entry.h"
#include "storage/memtable/fragments.h"
#include "storage/sstable/top_partitions.h"

/* What a node's memtables take, all of them together, in bytes. */
typedef struct memtable_budget {
    _Atomic uint64_t used;
    _Atomic uint64_t sealed;    /* of them: in memtables that take no more writes */
    _Atomic uint64_t written;   /* of the sealed: in a file already, and free when the rest is */
    struct slabs *slabs;        /* the large ones are in these; NULL: in the heap */
    _Atomic uint64_t allocated; /* since the start, so it never falls */
} memtable_budget;

/* Of each stripe, by the partition's hash: how often something was put. */
enum { MEMTABLE_COUNTERS = 64 };

typedef struct memtable_stripe {
    pthread_mutex_t lock;
    size_t entries;
    btree partitions;
    bool was_there;  /* the partition that was written last */
    bool is_indexed; /* it has entries in memtable.indexes */
    uint32_t n_partitions;
    _Alignas(64) _Atomic uint32_t puts[MEMTABLE_COUNTERS];
} __attribute__((aligned(64))) memtable_stripe;

/* What was ever put into a partition, besides rows. */
enum { MEMTABLE_HAS_DELETIONS = 1, MEMTABLE_HAS_RANGES = 2, MEMTABLE_HAS_STATICS = 4 };

/* What a memtable holds of one stream of the commit log, whose worker writes here all the time. */
typedef struct memtable_stream {
    _Atomic uint64_t first_segment; /* 0: nothing */
    _Atomic uint64_t end;           /* the position behind the last */
    arena arena;                    /* of all that this worker puts */
} __attribute__((aligned(64))) memtable_stream;

typedef struct memtable {
    unsigned magic;
    atomic_int refs;
    atomic_int writers; /* that chose this memtable, were counted here and are not done */
    atomic_size_t bytes;
    _Atomic int64_t min_timestamp; /* of all that was ever put in */
    _Atomic int64_t max_timestamp; /* see memtable_max_timestamp */
    memtable_budget *budget;       /* follows `bytes` */
    bool sealed;
    size_t written;
    unsigned n_stripes, n_streams;
    memtable_stream *streams;
    /* Switched out: all up to these positions is in here or older, and nothing behind them. NULL:
     * it takes writes, or holds replayed ones only. */
    uint64_t *positions;
    top_partitions top; /* as the last survey found them; worker 0 */
    int64_t top_until_us;
    struct stripe_indexes *indexes; /* [stripe]; NULL: it has never had one */
    memtable_stripe stripes[];
} memtable;

memtable *memtable_new(unsigned n_stripes, unsigned n_streams, memtable_budget *budget);
memtable *memtable_ref(memtable *m);
memtable *memtable_unref(memtable *m); /* NULL is fine; returns NULL */
bool memtable_is_empty(const memtable *m);
typedef struct memtable_counts {
    size_t rows, partitions;
} memtable_counts;
memtable_counts memtable_count(memtable *m);
/* The least timestamp of what was put in, shadowed or not; INT64_MAX: nothing. Never greater than
 * that of anything a reader has seen in it. */
int64_t memtable_min_timestamp(const memtable *m);
/* The greatest timestamp of the mutations that were put in, rounded up by at most 2^20. A mutation
 * with several timestamps counts by its least. NO_TIMESTAMP: nothing. */
int64_t memtable_max_timestamp(const memtable *m);
/* Is there anything of the partition? The prefix is key_encode_partition's. */
bool memtable_has_partition(memtable *m, bytes partition_prefix);

/* What putting a mutation needs besides: one per thread, used again and again. */
typedef struct memtable_scratch {
    unsigned stream; /* no two threads put with the same at one time */
    entry_list entries;
    arena arena;
    buf merged;
} memtable_scratch;
void memtable_scratch_init(memtable_scratch *x, unsigned stream);
void memtable_scratch_done(memtable_scratch *x);
/* Puts the entries of one mutation. Readers of the partition wait until memtable_end_put, which
 * must also follow an error. The caller resets the scratch's arena. */
int memtable_begin_put(memtable *m, const entry_list *l, memtable_scratch *x, err_info *err);
void memtable_end_put(memtable *m, const entry_list *l, memtable_scratch *x);
/* Something will be put into the partition soon: sends for what other writers had last. */
void memtable_expect(memtable *m, bytes partition_prefix);
/* Takes a mutation apart and puts it. */
int memtable_apply(memtable *m, partitioner p, const mutation *x, memtable_scratch *scratch,
                   err_info *err);

/* So many chose it to write into; each says when that is done. */
static inline void memtable_begin_writes(memtable *m, unsigned n)
{
    atomic_fetch_add_explicit(&m->writers, (int)n, memory_order_relaxed);
}
static inline void memtable_end_write(memtable *m)
{
    atomic_fetch_sub_explicit(&m->writers, 1, memory_order_release);
}
static inline bool memtable_has_writers(const memtable *m)
{
    return atomic_load_explicit(&m->writers, memory_order_acquire) > 0;
}
/* It takes no more writes: whoever chose it is done. */
void memtable_seal(memtable *m);
/* How much of a sealed one is in a file by now; 0 when that came to nothing. One thread. */
void memtable_set_written(memtable *m, size_t bytes);

/* ---- what it holds of the commit log: memtable_log.c ---- */
/* What was put in lies in this segment of the stream, and ends there. The stream's worker. */
static inline void memtable_note_logged(memtable *m, unsigned stream, uint64_t segment,
                                        uint64_t end)
{
    if (!atomic_load_explicit(&m->streams[stream].first_segment, memory_order_relaxed))
        atomic_store_explicit(&m->streams[stream].first_segment, segment, memory_order_release);
    atomic_store_explicit(&m->streams[stream].end, end, memory_order_relaxed);
}
/* Likewise, in no order and from any thread. */
void memtable_note_replayed(memtable *m, unsigned stream, uint64_t segment);
/* The least segment of the stream that it needs; 0: none. */
uint64_t memtable_first_segment(const memtable *m, unsigned stream);
bool memtable_needs_log(const memtable *m);
/* It is sealed. positions: of the n streams, where they stood when it was switched out; what was
 * written to it later is added. Takes them (malloc); NULL: it holds replayed rows only. */
void memtable_set_positions(memtable *m, uint64_t *positions, unsigned n);

/* Moves on whenever something is put into the partition (now and then into another one). What is
 * looked up between two calls that give the same is of one moment. */
uint32_t memtable_moment(memtable *m, bytes partition_prefix);
/* The moments of all partitions now, and whether one of them has moved on since. */
const uint32_t *memtable_moments(memtable *m, arena *a);
bool memtable_moved_on(memtable *m, const uint32_t *moments, bytes partition_prefix);

/* Rows of a partition, by the keys behind its prefix: from <= key < to. */
typedef struct memtable_window {
    bytes from, to;
    bool backward; /* the last ones matter, not the first */
    size_t rows_max;
} memtable_window;

/* A memtable with nothing but the partition as it is at this moment: its deletions, its static row
 * and the window's rows. It shares m's bytes. If the window has more than rows_max rows, it shrinks
 * to those that were copied; the new bound lies in m. */
memtable *memtable_copy_window(memtable *m, bytes partition_prefix, memtable_window *window);

/* Looks one key up: a partition's prefix, and the rest. */
typedef struct memtable_answer {
    arena *arena;   /* a value that is merged for this goes there */
    bytes *value;   /* null: there is none */
    uint8_t *parts; /* of its partition, MEMTABLE_HAS_*; or NULL */
} memtable_answer;
int memtable_get(memtable *m, bytes prefix, bytes rest, const memtable_answer *ret, err_info *err);

/* Range tombstones of a partition; in a memtable they never overlap. Up to max of them from a
 * position (a clustering or a bound) on, in order: those that end behind it; backward, in
 * descending order, those that start before it (null: all). Taken under one lock. As writes cut
 * them anew, a walk goes on from a position, not from the last one it was given. */
typedef struct ranges_from {
    bytes partition_prefix, at;
    bool backward;
} ranges_from;
unsigned memtable_ranges(memtable *m, const ranges_from *from, range_tombstone *ret, unsigned max);

/* ---- indexes: memtable_terms.c ----
 * For each index, a stripe has a tree of entries whose key is a term followed by the storage key of
 * a row, and whose value_size is the length of the term. Writes only add entries. */

/* Replaces the list; each indexer gets a reference. A stripe that has rows already cannot gain an
 * index. One thread at a time. */
void memtable_set_indexers(memtable *m, indexer *const *by, unsigned n);
bool memtable_is_indexed_by(memtable *m, const storage_index *index); /* in all stripes */

typedef struct term_batch {
    unsigned stripe;
    bytes from;
    bool is_after; /* an entry equal to `from` is left out */
    size_t wanted;
    btree_entry **entries; /* the caller's array for so many; filled in order */
    size_t n;
    uint64_t removals; /* of entries from this tree so far */
} term_batch;
/* False: the stripe has rows that are not indexed. */
bool memtable_list_terms(memtable *m, const storage_index *index, term_batch *b);

typedef struct partition_moment {
    bytes prefix;
    uint32_t moment; /* memtable_moment */
} partition_moment;
/* Removes a stale entry, unless its partition was written since the check began. */
void memtable_forget_term(memtable *m, const storage_index *index, const btree_entry *e,
                          partition_moment checked);

/* ---- walks either way from a key: memtable_iter.c ----
 * Takes entries in batches, holding no lock in between. */
enum { MEMTABLE_BATCH = 32 };
typedef struct memtable_taken {
    const btree_entry *partition, *entry;
    fragments value;
} memtable_taken;
typedef struct memtable_iter {
    memtable *m; /* borrowed */
    arena *arena;
    memtable_stripe *stripe;
    bool backward;
    unsigned at, n;               /* of `taken` */
    unsigned batch, partitions;   /* the most that a batch has of entries, and of partitions */
    const btree_entry *partition; /* whose prefix `key` begins with */
    uint8_t *key;
    size_t key_size, key_room;
    memtable_taken taken[MEMTABLE_BATCH];
} memtable_iter;
memtable_iter *memtable_iter_new(memtable *m, arena *a);
/* Forward: at the first key >= `key`. Backward: at the last key < `key`; null: at the end. */
void memtable_iter_seek(memtable_iter *it, bytes key, bool backward);
void memtable_iter_next(memtable_iter *it);
static inline bool memtable_iter_valid(const memtable_iter *it)
{
    return it->at < it->n;
}
/* Until it moves. */
static inline bytes memtable_iter_key(const memtable_iter *it)
{
    return bytes_of(it->key, it->key_size);
}
static inline size_t memtable_iter_partition_size(const memtable_iter *it)
{
    return it->partition->key_size;
}
/* One that is merged for this goes into the arena. */
static inline int memtable_iter_value(const memtable_iter *it, arena *a, bytes *ret, err_info *err)
{
    return fragments_merge(it->taken[it->at].value, a, ret, err);
}

/* ---- for the files of this folder ---- */
static inline memtable_stripe *memtable_stripe_of(memtable *m, bytes key)
{
    return &m->stripes[key.n ? (unsigned)key.p[0] * m->n_stripes >> 8 : 0];
}
/* The first byte of the least key that a stripe can have. */
static inline uint8_t memtable_stripe_start(const memtable *m, unsigned stripe)
{
    return (uint8_t)(((stripe << 8) + m->n_stripes - 1) / m->n_stripes);
}
/* Under the stripe's lock, after the entries were put. */
void memtable_put_terms(memtable *m, memtable_stripe *s, const entry_list *l, memtable_scratch *x);
void memtable_free_indexes(memtable *m);
typedef struct memtable_place {
    memtable_stripe *stripe;
    btree *partition;
    arena *memory; /* the writer's */
} memtable_place;
/* Puts one more among those that are there, so that they still do not overlap: where they meet, the
 * newest deletion stays. Under the stripe's lock. */
int memtable_put_range(const memtable_place *to, const entry *n, arena *room, err_info *err);
/* Removes the rows that a deletion covers, so that reads need not pass them. It stops at the first
 * row that survives, so a deletion does not pay for more than it removes. The deletion must be in
 * the partition already. Under the stripe's lock. */
void memtable_remove_covered(const memtable_place *from, const range_tombstone *t, arena *room);
