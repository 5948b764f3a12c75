/* block_columns.h: splits the content of a block into its numbers, by column, and the rest.
 *
 * The numbers are the differences between neighbouring keys, the timestamps of rows, and the values
 * of columns that look like numbers. No schema is needed. They are packed (number_column.h). The
 * rest keeps its order, without the tokens that can be computed, and is left to a compressor.
 * Joining restores the exact content.
 *
 * Owner:  a block_splitter embeds; block_splitter_done.
 * Thread: pure functions.
 * Format: docs/internals/formats.md, "SSTable".
 */
#pragma once
#include "base/vec.h"
#include "storage/sstable/block/block_key.h"
#include "storage/sstable/block/number_column.h"

enum {
    SPLIT_CONTENT_MAX = 256 << 10, /* a larger block is not split */
    SPLIT_CELLS_MAX = 64,          /* the numbers of a row with more values stay in the rest */
    JOIN_PADDING = 32,             /* see block_join */
};

/* The first two sequences of numbers. Those of the columns follow. */
enum { NUMBERS_KEYS, NUMBERS_TIMESTAMPS, NUMBERS_CELLS };

/* An entry's byte in the rest. Its low three bits are the packing of its row. */
enum {
    ENTRY_PACKING = 0x07,
    ENTRY_SPLIT = 0x08,      /* the numbers in its cells are taken out */
    ENTRY_BEGINS_RUN = 0x10, /* its key is whole */
    ENTRY_KEY_NUMBER = 0x20, /* its key is the previous one plus a number */
    ENTRY_KEY_HASHED = 0x40, /* its key begins with the Murmur3 token, which is left out */
    ENTRY_ONLY_ROW = 0x80,   /* that key has no clustering */
};

/* What follows the partition in the key of a row without clustering columns. */
#define ONLY_ROW BYTES_LIT("\x30\x38")

/* The values of the row that packed rows follow. */
typedef struct row_shape {
    unsigned n;
    struct shape_value {
        uint16_t bytes;
        uint8_t sequence; /* of numbers; 0: the value stays in the rest */
    } values[SPLIT_CELLS_MAX];
} row_shape;

/* A key's number is the 8 bytes before its last. Returns where they end, or 0 if the key is too
 * short or has no clustering. */
static inline size_t block_key_number_end(bytes key)
{
    return key.n > sizeof(uint64_t) && key_ending_bytes(key) == 1 ? key.n - 1 : 0;
}

typedef struct block_splitter {
    buf numbers, rest; /* the result */
    /* Scratch space. */
    buf forms, bytes, key, partition_key;
    unsigned n_columns;
    struct split_column {
        uint32_t id;
        uint8_t width; /* 0: its values are not numbers */
    } columns[SPLIT_CELLS_MAX];
    vec(uint64_t) sequences[NUMBERS_CELLS + SPLIT_CELLS_MAX];
} block_splitter;

/* Splits a block that block_builder.h has made, of at most SPLIT_CONTENT_MAX bytes. */
void block_split(block_splitter *s, bytes content);
void block_splitter_done(block_splitter *s);

/* Writes exactly `length` bytes of content, or returns false. The input may be any bytes.
 * JOIN_PADDING bytes must be readable past each input, and writable past the content. */
bool block_join(bytes numbers, bytes rest, uint8_t *to, size_t length);
