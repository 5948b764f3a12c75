/* fragments.h: the value of a large row in a memtable, in a few parts; older parts are larger.
 *
 * Merging each change of a large row (one more element in a map) into the whole row would take time
 * and memory quadratic in the amount written. So a change that is small compared with the row is
 * stored in front of it. Changes are merged with each other, and with the row once they are half
 * its size, so the total cost is little more than the size of the data. Readers merge the parts.
 * Rows of less than FRAGMENT_MIN bytes always have one part.
 *
 * Memory: the memtable's arena; a part never changes, so readers of one hold no lock.
 * Errors: ERR_CORRUPT when encoded rows cannot be merged.
 */
#pragma once
#include "storage/format/entry.h"
#include "storage/memtable/btree.h"

enum { FRAGMENT_MIN = 4096 };

/* The caller holds the stripe's lock. */
int fragments_put(btree_entry *t, const entry *n, arena *memory, const merge_room *room);

/* What an entry held at one moment. */
typedef struct fragments {
    const uint8_t *newest; /* NULL if the entry is empty */
    uint32_t size;
    bool more; /* older parts follow the newest */
} fragments;
static inline fragments fragments_of(const btree_entry *t)
{
    return (fragments){t->value, t->value_size, t->in_parts};
}
static inline bytes fragments_newest(fragments f)
{
    return bytes_of(f.newest, f.size);
}
int fragments_merge_all(fragments f, arena *room, bytes *ret, err_info *err);
/* Returns the whole value. If it has several parts, they are merged in the arena. */
static inline int fragments_merge(fragments f, arena *room, bytes *ret, err_info *err)
{
    *ret = fragments_newest(f);
    return f.more ? fragments_merge_all(f, room, ret, err) : 0;
}
