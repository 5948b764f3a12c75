/* entry.h: what a storage key maps to, in memtables and SSTables alike.
 *
 *   PART_DELETION   the encoded deletion (row.h)
 *   PART_RANGE      vint length of the start bound in the key, then the encoded deletion
 *   PART_STATIC     the encoded row
 *   PART_ROW        the encoded row
 *
 * Two values of one key merge; merging is commutative, so it never matters which is newer.
 *
 * Thread: pure functions; an entry_list belongs to one thread.
 * Errors: ERR_CORRUPT when stored bytes make no sense.
 */
#pragma once
#include "base/vec.h"
#include "model/key.h"
#include "model/mutation.h"

/* The part of a storage key, 0 when malformed; *ret_rest is what follows it. */
uint8_t entry_part(partitioner p, bytes key, bytes *ret_partition, bytes *ret_rest);
/* The same of a key in the partition of that prefix; 0: it is not in there. */
static inline uint8_t entry_part_in(bytes prefix, bytes key)
{
    return key.n > prefix.n && memcmp(key.p, prefix.p, prefix.n) == 0 ? key.p[prefix.n] : 0;
}

/* Decodes a row or a static row with its clustering. key: from the part on. */
int entry_decode_row(bytes key, bytes value, arena *a, row *ret, err_info *err);

/* Merges values a and b of a part. The result lies in r->out (which is emptied first). */
typedef struct merge_room {
    arena *arena; /* scratch */
    buf *out;
    err_info *err;
} merge_room;
int entry_merge(uint8_t part, bytes a, bytes b, const merge_room *r);

/* Appends part and bounds to the key (behind the partition prefix), and the value. */
void entry_encode_range(const range_tombstone *t, buf *key, buf *value);
int entry_decode_range(bytes rest, bytes value, range_tombstone *ret);
/* Decodes it into the arena, and appends it to a list that grows there (arena_grow). */
int entry_collect_range(bytes rest, bytes value, arena *a, range_tombstone **list, uint32_t *n);
/* To look for a partition's range tombstones by a position: less than or equal to the key of any
 * that starts there or behind it. */
bytes entry_range_key(arena *a, bytes partition_prefix, bytes at);
/* Greater than that of any that starts there or before (null: than all); but also than that of one
 * whose start has the position's bytes and more. */
bytes entry_range_key_behind(arena *a, bytes partition_prefix, bytes at);

/* A mutation taken apart, less ranges that delete nothing. Reused: entry_list_fill forgets what was
 * in it. */
typedef struct entry {
    bytes key; /* behind the partition's prefix: the part, and what follows it */
    bytes value;
    uint8_t part;
} entry;

typedef struct entry_list {
    buf keys, deletions; /* the values of those of the partition and of ranges */
    buf encoded;         /* the mutation, where nobody else has it */
    vec(entry) entries;
    bytes prefix;          /* of the partition */
    int64_t min_timestamp; /* of the mutation */
} entry_list;

void entry_list_fill(entry_list *l, partitioner p, const mutation *m);
/* The same of one that mutation_encode has encoded already, where the entries' rows stay. */
void entry_list_fill_encoded(entry_list *l, partitioner p, const mutation *m, bytes encoded);
void entry_list_done(entry_list *l);

enum { SCRATCH_KEPT_MAX = 1 << 20 }; /* larger buffers are freed after the write that grew them */

static inline void entry_list_trim(entry_list *l)
{
    if (__builtin_expect(l->keys.cap > SCRATCH_KEPT_MAX, 0))
        entry_list_done(l);
}
