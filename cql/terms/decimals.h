/* decimals.h: arithmetic of decimals ([int scale][integer], never empty), with the scales and the
 * rounding that Java's BigDecimal and so Cassandra give.
 *
 * The functions that can fail return Java's error message, or NULL on success.
 */
#pragma once
#include "base/arena.h"
#include "base/bytes.h"

#define DECIMAL_DIGITS_MAX 10000 /* of a result; what is beyond is rounded */

int32_t decimal_scale(bytes decimal);
bytes decimal_unscaled(bytes decimal);
bytes decimal_negate(arena *a, bytes x);
/* The whole part, as a varint. */
bytes decimal_whole(arena *a, bytes x);
/* Returns x / n at the scale of x. Ties round to the even neighbor. */
bytes decimal_share(arena *a, bytes x, int64_t n);
const char *decimal_add(arena *a, bytes x, bytes y, bytes *ret);
const char *decimal_multiply(arena *a, bytes x, bytes y, bytes *ret);
const char *decimal_divide(arena *a, bytes x, bytes y, bytes *ret);
const char *decimal_remainder(arena *a, bytes x, bytes y, bytes *ret);
/* Rounds to a whole number. Ties round away from zero. */
bytes decimal_round(arena *a, bytes x);
/* These three give 32 significant digits. */
const char *decimal_exp(arena *a, bytes x, bytes *ret);
const char *decimal_log(arena *a, bytes x, bytes *ret);
const char *decimal_log10(arena *a, bytes x, bytes *ret);
