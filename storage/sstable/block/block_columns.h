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

/* The indexes of the sequences of numbers. One sequence for each column begins at NUMBERS_CELLS. */
enum { NUMBERS_KEYS, NUMBERS_TIMESTAMPS, NUMBERS_CELLS };

/* The flags in the byte that describes an entry in the rest. The low three bits are its row's
 * packing. */
enum {
    ENTRY_PACKING = 0x07,
    ENTRY_SPLIT = 0x08,      /* the numbers in its cells are taken out */
    ENTRY_BEGINS_RUN = 0x10, /* its key is whole */
    ENTRY_KEY_NUMBER = 0x20, /* its key is the previous one plus a number */
    ENTRY_KEY_HASHED = 0x40, /* its key begins with the Murmur3 token, which is left out */
    ENTRY_ONLY_ROW = 0x80,   /* with ENTRY_KEY_HASHED: its key has no clustering */
};

/* What follows the partition in the key of a row without clustering columns. */
#define ONLY_ROW BYTES_LIT("\x30\x38")

/* The layout of the values of the pattern row, which the packed rows after it share. */
typedef struct row_shape {
    unsigned n;
    struct shape_value {
        uint16_t bytes;
        uint8_t sequence; /* the index of its sequence of numbers; 0: the value stays in the rest */
    } values[SPLIT_CELLS_MAX];
} row_shape;

/* Returns the offset after a key's number, or 0 if the key is too short or has no clustering. The
 * number is the 8 bytes before the key's last byte, such as a clustering timestamp. */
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

/* Splits a block into its packed numbers (s->numbers) and the other bytes (s->rest), so that it
 * compresses better. The block must come from block_builder.h, and have at most SPLIT_CONTENT_MAX
 * bytes. */
void block_split(block_splitter *s, bytes content);
void block_splitter_done(block_splitter *s);

/* Restores a block from the two parts that block_split made. Writes exactly `length` bytes, or
 * returns false. The input may be any bytes. JOIN_PADDING bytes must be readable past each input,
 * and writable past the output. */
bool block_join(bytes numbers, bytes rest, uint8_t *to, size_t length);
