/* fragments.h: the value of a large row in a memtable, in a few parts of falling size.
 *
 * To merge each change of a large row (an element more in a map) with all of it would take time and
 * memory that grow with the square of what is written. So a change that is small beside the row is
 * kept in front of it. Changes are merged with each other, and with the row once they are half as
 * large, so that all of them together cost little more than what they hold. Readers merge the
 * parts. Rows of less than FRAGMENT_MIN bytes are always whole.
 *
 * Memory: the memtable's arena; a part never changes, so readers of one hold no lock.
 * Errors: ERR_CORRUPT when encoded rows cannot be merged.
 */
#pragma once
#include "storage/format/entry.h"
#include "storage/memtable/btree.h"

enum { FRAGMENT_MIN = 4096 };

/* Under the stripe's lock. */
int fragments_put(btree_entry *t, const entry *n, arena *memory, const merge_room *room);

/* What an entry held at one moment. */
typedef struct fragments {
    const uint8_t *newest; /* NULL: nothing */
    uint32_t size;
    bool more; /* there are parts behind it */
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
/* The whole value; of several parts it is in the arena. */
static inline int fragments_merge(fragments f, arena *room, bytes *ret, err_info *err)
{
    *ret = fragments_newest(f);
    return f.more ? fragments_merge_all(f, room, ret, err) : 0;
}
