/* cursor.h: the position at which a SELECT continues, and how many rows it still needs.
 *
 * At the end of a page, the cursor is encoded as the paging state. The client sends that with its
 * next request, perhaps to a node of another release, so the format below must not change.
 *
 * Format: u8 version 1, u8 flags, be32 remaining of LIMIT, be32 rows taken of the partition, be16
 *         length and partition key, be32 length and clustering, be32 CRC-32 of all before.
 *         Flag 1 means that there is a clustering. Anything else, or a wrong CRC, is refused.
 * Thread: pure functions.
 */
#pragma once
#include "model/read/read.h"

typedef struct cursor {
    const bytes *keys; /* the partition keys to read; NULL for a range scan */
    unsigned n_keys, key_at;
    bytes key;               /* the partition key of the last row examined; null at the start */
    bytes clustering;        /* the clustering of that row; null if its partition is finished */
    uint32_t partition_rows; /* the rows taken from that partition */
    uint32_t page_left, limit_left, partition_limit;
    bool finished; /* there is nothing more to read */
    bool stopped;  /* a limit was reached, and more rows follow */
} cursor;

/* Resumes where the previous page ended. Fails with ERR_PROTOCOL "Invalid value for the paging
 * state". */
int cursor_resume(cursor *c, bytes state, err_info *e);
/* Returns the paging state, or null if the cursor is still at the very start. */
bytes cursor_state(const cursor *c, arena *a);

/* Whether the page is full or the LIMIT is reached. */
static inline bool cursor_is_full(const cursor *c)
{
    return !c->page_left || !c->limit_left;
}
static inline bool cursor_partition_is_full(const cursor *c)
{
    return c->partition_rows >= c->partition_limit;
}
/* Counts a row of the answer. */
void cursor_count(cursor *c);
/* Moves the cursor to the start of a partition that it has not seen before. */
void cursor_enter(cursor *c, bytes key);
/* Call it after a read. Returns true if the current key is finished and the cursor has moved to the
 * next key. A range scan continues from the cursor's position. */
bool cursor_advance(cursor *c, const read_result *r);
