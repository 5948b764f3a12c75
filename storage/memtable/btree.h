/* btree.h: an ordered tree in an arena: a memtable's partitions, and the entries of each.
 *
 * A B+-tree whose nodes hold 8 bytes of each key as an integer, those behind what all keys of the
 * node begin with, so that nearly every comparison touches the node alone. Most partitions are
 * small: a tree of one entry has no node, and the first leaf grows with what it holds.
 *
 * Entries never move, and a value is replaced by pointing at another one: what a reader was given
 * under the lock stays valid as long as the arena does, even when the entry was removed.
 *
 * Owner:  embeds, zeros are an empty one; memory is the arena's.
 * Thread: one at a time; the keys of entries handed out may be read by others.
 */
#pragma once
#include "base/arena.h"
#include "base/prefetch.h"

typedef struct btree {
    void *root; /* a node; an odd address: the second byte of the only entry */
} btree;

typedef struct btree_entry {
    union {
        const uint8_t *value;
        btree below; /* of a partition: its entries */
    };
    uint32_t value_size;
    uint32_t key_size;
    union {
        bool in_parts; /* the value: fragments.h */
        uint8_t holds; /* of a partition: MEMTABLE_HAS_* */
    };
    uint8_t key[];
} btree_entry;

static inline bytes btree_key(const btree_entry *e)
{
    return bytes_of(e->key, e->key_size);
}

static inline bytes btree_value(const btree_entry *e)
{
    return bytes_of(e->value, e->value_size);
}

/* Asks memory for an entry and what was allocated next, which is mostly its value: so all of that
 * takes one wait. */
static inline void btree_prefetch(const btree_entry *e)
{
    prefetch_to_read(e, 4 * CACHE_LINE);
}

btree_entry *btree_find(const btree *t, bytes key); /* NULL: not there */
/* Finds or makes; a fresh entry has zeros but for its key. */
btree_entry *btree_insert(btree *t, arena *a, bytes key);
void btree_remove(btree *t, bytes key); /* not there: fine */
/* Up to max (> 0) entries in order, from the first with a key >= from (> from when `after`). */
size_t btree_forward(const btree *t, bytes from, bool after, btree_entry **ret, size_t max);
/* The same in descending order, from the last with a key < before; null: from the end. */
size_t btree_backward(const btree *t, bytes before, btree_entry **ret, size_t max);
