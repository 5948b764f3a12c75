/* table_cursor.h: walks over a table's entries, in both directions.
 *
 * It steps over value blocks, and returns their rows as stubs, without the large values
 * (value_blocks.h).
 *
 * Owner:   embeds; table_cursor_done.
 * Thread:  one; the table outlives it.
 * Errors:  those of reading block `number`; the cursor then has no position. ERR_NEEDS_MEMORY: the
 *          memory account refused the block.
 * Suspend: every function that moves the cursor.
 */
#pragma once
#include "base/memory_budget.h"
#include "model/row/packed.h"
#include "storage/sstable/table_reader.h"

/* The decoded state of the current entry, apart from its key. */
typedef struct cursor_entry {
    bytes stored;      /* the value, or the cells of a packed row */
    unsigned packed;   /* how the row is packed, or PACKED_NOT */
    uint32_t at, next; /* offsets in the block of this entry and the next */
    row_pattern pattern;
} cursor_entry;

typedef struct table_cursor {
    const table_reader *table;
    bool keep;  /* blocks that it reads stay in the cache */
    bool valid; /* the cursor is on an entry */
    buf key;    /* `key` and `value` are valid until the cursor moves */
    bytes value;
    uint32_t number; /* the block's number; table_blocks() when past the last block */
    block *block;    /* or NULL */
    page_hold page;
    bool paged;            /* the table has format 2 or later */
    bool has_value_blocks; /* it has format 4 */
    cursor_entry entry;
    buf unpacked; /* the value, if that was packed */
    /* Entries of the block that a backward step has passed, kept for further backward steps. */
    buf passed;
    memory_account *account; /* is charged for a large block, and may refuse it; NULL at first */
    size_t charged;
    struct read_ahead *ahead; /* reads the blocks that are not cached; NULL at first */
} table_cursor;

void table_cursor_init(table_cursor *c, const table_reader *t, bool keep);
void table_cursor_done(table_cursor *c);
/* These move to the first key >= `key`, and to the last key < `key`. */
int co_fn table_cursor_seek(table_cursor *c, bytes key, err_info *err);
int co_fn table_cursor_seek_before(table_cursor *c, bytes key, err_info *err);
/* Moves to the last entry of the block at this fraction (0 to 1) of the content. */
int co_fn table_cursor_seek_share(table_cursor *c, double share, err_info *err);
/* Moves to the first entry at or after an offset in block `number`, or to the last entry of that
 * block if there is none. */
int co_fn table_cursor_seek_offset(table_cursor *c, uint32_t number, uint32_t offset,
                                   err_info *err);
/* These move to the first and to the last entry of a block. With the number table_blocks(),
 * table_cursor_first moves past the end. If the block is a value block, table_cursor_first
 * continues forward, and table_cursor_last backward. */
int co_fn table_cursor_first(table_cursor *c, uint32_t number, err_info *err);
int co_fn table_cursor_last(table_cursor *c, uint32_t number, err_info *err);
int co_fn table_cursor_next(table_cursor *c, err_info *err);
int co_fn table_cursor_prev(table_cursor *c, err_info *err);

/* The following functions are for a file with value blocks. They do not move the cursor. */
/* Counts the value blocks of the current entry, which follow the cursor's block. */
int co_fn table_cursor_count_values(table_cursor *c, uint32_t *ret, err_info *err);
/* Reads a value block. The caller accounts for its memory, and releases it. */
int co_fn table_cursor_read_value(table_cursor *c, const block_place *at, block **ret,
                                  err_info *err);
