/* row_cursors.h: keeps SSTable iterators open between reads of single rows in ascending order
 * (read_command.cursors). Neighboring rows share blocks and index pages, which are then looked up
 * once. Such reads bypass the cache of hot rows, because they would only evict its content.
 *
 * Owner:  embeds; begins zeroed; row_cursors_done(). It holds references to its SSTables.
 * Thread: one worker.
 */
#pragma once
#include "base/arena.h"

enum { ROW_CURSORS_MAX = 8 };

/* The stored value of a row in one SSTable, which the caller has found there. */
typedef struct found_row {
    const struct sstable *in; /* borrowed; NULL: nothing is known */
    bytes value;
} found_row;

typedef struct row_cursors {
    found_row found; /* the next read's row, so that it need not search that SSTable */
    struct {
        struct sstable *of;
        struct sstable_iter *it;
    } open[ROW_CURSORS_MAX];
    unsigned next; /* the one to replace */
} row_cursors;

/* Returns an iterator of the SSTable. The caller returns it with row_cursors_give_back. */
struct sstable_iter *row_cursors_take(row_cursors *c, struct sstable *of, const arena *a);
/* Returns an iterator after use, and frees it unless it is worth keeping. Pass false for is_usable
 * after a failed move. */
void row_cursors_give_back(row_cursors *c, struct sstable *of, struct sstable_iter *it,
                           bool is_usable);
void row_cursors_done(row_cursors *c);
