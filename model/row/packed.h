/* packed.h: an encoded row as its difference from an earlier one of the same shape.
 *
 * Neighbouring rows mostly have the same columns and ttl, and similar times. A packed row leaves
 * out what it shares with a pattern, which is the last value that was stored as it is. Unpacking
 * restores the exact bytes.
 *
 * Owner:  a row_pattern borrows the bytes of its value.
 * Thread: pure functions.
 * Format: docs/internals/formats.md, "SSTable".
 */
#pragma once
#include "base/buf.h"

/* How a row was packed: 1 + its expiry's mode, + PACKED_LENGTHS if its cells have own lengths. */
enum expiry_mode { EXPIRY_SAME, EXPIRY_FOLLOWS, EXPIRY_OWN };
enum { PACKED_NOT = 0, PACKED_LENGTHS = 3, PACKED_MAX = 6 };

typedef struct row_pattern {
    bytes value;
    bool parsed;          /* the following members are set */
    bool ends_with_value; /* its last cell is not empty */
    uint16_t head_bytes;  /* before the first cell; 0: no row can be packed against it */
    uint16_t expiry_at;   /* 0: it does not expire */
    uint16_t values;      /* cells that are not empty */
    uint16_t value_bytes; /* the total size of those cells' values */
    /* This member and `timestamp` come from the last row, whether or not it was packed. */
    uint32_t expiry_s;
    uint64_t timestamp;
} row_pattern;

/* `value` may be any bytes; it need not be a valid row. */
static inline void row_pattern_set(row_pattern *p, bytes value)
{
    p->value = value;
    p->parsed = false;
}

/* Appends the packed form and returns its kind, or appends nothing and returns PACKED_NOT. */
unsigned row_pack(row_pattern *p, bytes value, buf *out);
/* Replaces the content of `out` with the row that was skipped last. */
void row_unpack(const row_pattern *p, unsigned kind, bytes cells, buf *out);

/* ---- inline, because a seek passes over many rows ---- */

void row_pattern_parse(row_pattern *p);
static inline bool row_pattern_is_usable(row_pattern *p)
{
    if (!p->parsed)
        row_pattern_parse(p);
    return p->head_bytes > 0;
}

/* If the ttl stays and timestamps are the clock's, the expiry advances with their seconds. */
static inline uint32_t row_following_expiry(const row_pattern *p, uint64_t timestamp)
{
    return p->expiry_s + (uint32_t)(timestamp / 1000000 - p->timestamp / 1000000);
}

/* Like rd_svint, but the result wraps around, and numbers of several bytes are read faster. */
static inline uint64_t row_take_difference(reader *r)
{
    uint64_t v = 0;
    for (unsigned shift = 0; shift < 64 && r->p < r->end; shift += 7) {
        uint8_t b = *r->p++;
        v |= (uint64_t)(b & 0x7f) << shift;
        if (b < 0x80)
            return v >> 1 ^ -(v & 1);
    }
    r->bad = true;
    return 0;
}

/* Passes over a packed row and returns its cells. Sets r->bad if it is malformed. */
static inline bytes row_skip_packed(row_pattern *p, unsigned kind, reader *r)
{
    if (kind > PACKED_MAX || !row_pattern_is_usable(p)) {
        r->bad = true;
        return BYTES_NULL;
    }
    bool lengths = kind > PACKED_LENGTHS;
    unsigned mode = kind - 1 - (lengths ? PACKED_LENGTHS : 0);
    uint64_t timestamp = p->timestamp + row_take_difference(r);
    if (mode == EXPIRY_FOLLOWS)
        p->expiry_s = row_following_expiry(p, timestamp);
    else if (mode == EXPIRY_OWN)
        p->expiry_s += (uint32_t)row_take_difference(r);
    p->timestamp = timestamp;
    if (!lengths)
        return rd_take(r, p->value_bytes);
    const uint8_t *cells = r->p;
    for (unsigned i = 0; i < p->values; i++)
        rd_vbytes(r);
    return bytes_of(cells, (size_t)(r->p - cells));
}
