/* table_cursor.h: walks over a table's entries, in both directions.
 *
 * Owner:   embeds; table_cursor_done.
 * Thread:  one; the table outlives it.
 * Errors:  those of the block that `number` tells; it stands nowhere then. ERR_OVERLOADED: the
 * account refused. Suspend: whatever moves it.
 */
#pragma once
#include "base/memory_budget.h"
#include "model/row/packed.h"
#include "storage/sstable/table_reader.h"

/* What a step leaves behind besides the key. */
typedef struct cursor_entry {
    bytes stored;      /* the value, or the cells of a packed row */
    unsigned packed;   /* how, or PACKED_NOT */
    uint32_t at, next; /* of the entry, and the one behind it, in the block */
    row_pattern pattern;
} cursor_entry;

typedef struct table_cursor {
    const table_reader *table;
    bool keep;  /* blocks that it reads stay in the cache */
    bool valid; /* it stands on an entry: */
    buf key;    /* until it moves, as is: */
    bytes value;
    uint32_t number; /* of the block; as many as there are: behind the last */
    block *block;    /* or NULL */
    page_hold page;
    bool paged; /* of format 2 */
    cursor_entry entry;
    buf unpacked; /* the value, if that was packed */
    buf passed;   /* entries of the block that a step back has passed, for the next ones */
    memory_account *account; /* is charged for a large block, and may refuse it; NULL at first */
    size_t charged;
} table_cursor;

void table_cursor_init(table_cursor *c, const table_reader *t, bool keep);
void table_cursor_done(table_cursor *c);
/* To the first key >= `key`; to the last < `key`. */
int co_fn table_cursor_seek(table_cursor *c, bytes key, err_info *err);
int co_fn table_cursor_seek_before(table_cursor *c, bytes key, err_info *err);
/* To the last entry of the block at this share (0 to 1) of the content. */
int co_fn table_cursor_seek_share(table_cursor *c, double share, err_info *err);
/* To the first entry of a block that does not begin before an offset, or else to its last. */
int co_fn table_cursor_seek_offset(table_cursor *c, uint32_t number, uint32_t offset,
                                   err_info *err);
/* To the first entry of a block (of the number table_blocks: behind all), to the last. */
int co_fn table_cursor_first(table_cursor *c, uint32_t number, err_info *err);
int co_fn table_cursor_last(table_cursor *c, uint32_t number, err_info *err);
int co_fn table_cursor_next(table_cursor *c, err_info *err);
int co_fn table_cursor_prev(table_cursor *c, err_info *err);
