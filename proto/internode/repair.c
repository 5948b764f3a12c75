/* repair.c: see repair.h. */
#include "proto/internode/repair.h"

void repaired_body_encode(const repaired_body *b, buf *out)
{
    buf_bytes(out, uuid_bytes(&b->table));
    buf_be64(out, (uint64_t)b->at_us);
    buf_vint(out, b->n_ranges);
    for (uint32_t i = 0; i < 2 * b->n_ranges; i++)
        buf_vbytes(out, b->tokens[i]);
}

int repaired_body_decode(bytes in, arena *a, repaired_body *ret, err_info *e)
{
    reader r = reader_of(in);
    repaired_body b = {.table = rd_uuid(&r)};
    b.at_us = (int64_t)rd_be64(&r);
    uint64_t n = rd_vint(&r);
    r.bad |= n > rd_left(&r) / 2;
    b.tokens = arena_array(a, bytes, r.bad ? 0 : 2 * n);
    for (uint64_t i = 0; i < 2 * n && !r.bad; i++)
        b.tokens[i] = rd_vbytes(&r);
    b.n_ranges = (uint32_t)n;
    if (r.bad || rd_left(&r))
        return err_set(e, ERR_PROTOCOL, "malformed message about repaired ranges");
    *ret = b;
    return 0;
}
