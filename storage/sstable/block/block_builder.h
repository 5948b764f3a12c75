/* block_builder.h: encodes sorted entries as the content of a block, which table_cursor.h reads.
 *
 * Owner:  embeds; a zeroed struct is empty. block_builder_done frees.
 * Thread: one.
 * Format: docs/internals/formats.md, "SSTable".
 */
#pragma once
#include "model/row/packed.h"

typedef struct block_builder {
    bool has_long_runs;  /* smaller blocks, but slower seeks */
    buf entries, wholes; /* wholes: offsets of the entries that depend on no earlier entry */
    unsigned run;        /* entries since the last one in `wholes` */
    size_t run_at, pattern_at;
    row_pattern pattern;
} block_builder;

/* Appends an entry. `last` is the previous key, with which `key` has `shared` bytes in common. */
void block_builder_add(block_builder *b, bytes last, size_t shared, bytes key, bytes value);
/* The size of the content if the block ended now. */
static inline size_t block_builder_size(const block_builder *b)
{
    return b->entries.n + b->wholes.n + 4;
}
/* Returns the content, which is valid until the next entry begins a new block. */
bytes block_builder_finish(block_builder *b);
void block_builder_done(block_builder *b);
