/* row_plain.c: see plain.h. */
#include "model/row/plain.h"
#include "model/row/row_format.h"

bool plain_row_decode(bytes encoded, plain_row *ret)
{
    reader r = reader_of(encoded);
    uint8_t flags = rd_u8(&r);
    if ((flags & ~(ROW_MARKER | ROW_CELLS)) != (ROW_BASE | ROW_UNIFORM))
        return false;
    ret->marker = flags & ROW_MARKER;
    ret->timestamp = (int64_t)rd_be64(&r);
    uint64_t n = flags & ROW_CELLS ? rd_vint(&r) : 0;
    if (n > PLAIN_CELLS || (ret->marker ? ret->timestamp == NO_TIMESTAMP : n == 0))
        return false;
    ret->n = (unsigned)n;
    for (unsigned i = 0; i < n; i++) {
        row_take_uniform_cell(&r, 0, &ret->columns[i]);
        r.bad |= i && ret->columns[i] <= ret->columns[i - 1];
    }
    return !r.bad && rd_left(&r) == 0;
}
