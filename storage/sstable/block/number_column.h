/* number_column.h: a sequence of numbers in few bits.
 *
 * Integers are stored as offsets from their minimum or as differences, after a common divisor is
 * taken out. Floating-point numbers that were written as decimals are stored as those decimals.
 * Any bits come back exactly.
 *
 * Thread: pure functions.
 * Format: docs/internals/formats.md, "numbers".
 */
#pragma once
#include "base/buf.h"

/* The decoder reads whole words, up to this many bytes past the end of its input. */
enum { NUMBERS_PADDING = 8 };

/* Appends n values, each the sign-extended bits of a number of `width` bytes. The array has room
 * for 2 * n values, and is overwritten. */
void number_column_encode(uint64_t *values, size_t n, unsigned width, buf *out);
/* Reads n values, of which the low `width` bytes count. The array has room for 2 * n values. Sets
 * r->bad if the column is malformed. */
void number_column_decode(reader *r, uint64_t *values, size_t n, unsigned width);
