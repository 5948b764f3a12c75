/* memtable_iter.c: walks over a memtable, stripe by stripe and partition by partition.
 *
 * Most walks are of a few entries of one partition: batches begin small, and one that has the rest
 * of a partition takes nothing of the next.
 */
#include "storage/memtable/memtable.h"

enum { FIRST_BATCH = 4, PREFETCH_MAX = 512 };

/* Where a batch begins in a tree. Forward: at the key, or `after` it; backward: before it. Null: at
 * the tree's beginning or end. */
typedef struct batch_start {
    bytes key;
    bool after;
} batch_start;

static unsigned walk_tree(const memtable_iter *it, const btree *t, batch_start from,
                          btree_entry **ret, unsigned max)
{
    if (it->backward)
        return (unsigned)btree_backward(t, from.key, ret, max);
    return (unsigned)btree_forward(t, from.key.p ? from.key : BYTES_EMPTY, from.after, ret, max);
}

/* ---- under the stripe's lock ---- */

static void take_entries(memtable_iter *it, const btree_entry *partition, batch_start from)
{
    btree_entry *found[MEMTABLE_BATCH];
    unsigned n = walk_tree(it, &partition->below, from, found, it->batch - it->n);
    for (unsigned i = 0; i < n; i++) {
        __builtin_prefetch(found[i]);
        it->taken[it->n++] = (memtable_taken){partition, found[i]};
    }
}

/* Last, so that the entries of all partitions take one wait for memory. */
static void take_values(memtable_iter *it)
{
    for (memtable_taken *t = it->taken; t < it->taken + it->n; t++) {
        t->value = fragments_of(t->entry);
        prefetch_to_read(t->value.newest,
                         t->value.size < PREFETCH_MAX ? t->value.size : PREFETCH_MAX);
        __builtin_prefetch(t->value.newest + t->value.size);
    }
}

/* No partition is without entries. */
static void take_partitions(memtable_iter *it, const memtable_stripe *s, batch_start from)
{
    btree_entry *found[MEMTABLE_BATCH];
    unsigned n = walk_tree(it, &s->partitions, from, found, it->partitions), i;
    for (i = 0; i < n; i++)
        btree_prefetch(found[i]);
    for (i = 0; i < n; i++)
        prefetch_to_read(found[i]->below.root, 2 * CACHE_LINE);
    for (i = 0; i < n && it->n < it->batch; i++)
        take_entries(it, found[i], (batch_start){BYTES_NULL});
    it->partitions = 2 * i < MEMTABLE_BATCH ? 2 * i + 1 : MEMTABLE_BATCH;
}

/* What lies beyond a place in a partition. */
static void take_beyond(memtable_iter *it, const memtable_stripe *s, const btree_entry *partition,
                        batch_start from)
{
    take_entries(it, partition, from);
    if (it->n == 0)
        take_partitions(it, s, (batch_start){btree_key(partition), true});
}

/* No partition's prefix begins with that of another: a key that lies in a partition lies in the
 * last one before it. */
static void take_from_key(memtable_iter *it, const memtable_stripe *s, bytes key)
{
    btree_entry *p;
    if (key.p && btree_backward(&s->partitions, key, &p, 1) &&
        bytes_common(btree_key(p), key) == p->key_size)
        take_beyond(it, s, p, (batch_start){bytes_from(key, p->key_size)});
    else
        take_partitions(it, s, (batch_start){key});
}

/* ---- moving ---- */

static void enter_stripe(memtable_iter *it, memtable_stripe *s, bytes key)
{
    it->stripe = s;
    pthread_mutex_lock(&s->lock);
    take_from_key(it, s, key);
    take_values(it);
    pthread_mutex_unlock(&s->lock);
}

static void skip_empty_stripes(memtable_iter *it)
{
    const memtable_stripe *last = &it->m->stripes[it->backward ? 0 : it->m->n_stripes - 1];
    while (it->n == 0 && it->stripe != last)
        enter_stripe(it, it->stripe + (it->backward ? -1 : 1), BYTES_NULL);
}

static void take_next_batch(memtable_iter *it)
{
    memtable_taken last = it->taken[it->n - 1];
    it->at = it->n = 0;
    it->batch = 4 * it->batch < MEMTABLE_BATCH ? 4 * it->batch : MEMTABLE_BATCH;
    pthread_mutex_lock(&it->stripe->lock);
    take_beyond(it, it->stripe, last.partition, (batch_start){btree_key(last.entry), true});
    take_values(it);
    pthread_mutex_unlock(&it->stripe->lock);
    skip_empty_stripes(it);
}

static void join_key(memtable_iter *it)
{
    const memtable_taken *t = &it->taken[it->at];
    it->key_size = (size_t)t->partition->key_size + t->entry->key_size;
    if (it->key_size > it->key_room) {
        it->key_room = 2 * it->key_size;
        it->key = arena_alloc(it->arena, it->key_room);
        it->partition = NULL;
    }
    if (it->partition != t->partition)
        put_bytes(it->key, btree_key(t->partition));
    it->partition = t->partition;
    put_bytes(it->key + t->partition->key_size, btree_key(t->entry));
}

memtable_iter *memtable_iter_new(memtable *m, arena *a)
{
    memtable_iter *it = arena_alloc(a, sizeof *it);
    memset(it, 0, offsetof(memtable_iter, taken));
    it->m = m;
    it->arena = a;
    return it;
}

void memtable_iter_seek(memtable_iter *it, bytes key, bool backward)
{
    it->backward = backward;
    it->at = it->n = 0;
    it->batch = FIRST_BATCH;
    it->partitions = 1;
    enter_stripe(it, memtable_stripe_of(it->m, backward && !key.p ? BYTES_LIT("\xff") : key), key);
    skip_empty_stripes(it);
    if (memtable_iter_valid(it))
        join_key(it);
}

void memtable_iter_next(memtable_iter *it)
{
    if (++it->at == it->n)
        take_next_batch(it);
    if (memtable_iter_valid(it))
        join_key(it);
}
