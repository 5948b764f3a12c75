#include "server/thrift/calls/inflate.h"

#include <zlib.h>

#include "base/must.h"

enum { STEP_BYTES = 16 << 10 };

/* The text is charged twice: as it grows, and for its copy. */
static int co_fn inflate_all(request *rq, z_stream *z, size_t max, buf *out)
{
    size_t charged = 0;
    int r = 0, state = Z_OK;
    while (state == Z_OK && out->n <= max && (r = request_reserve(rq, 2 * STEP_BYTES)) == 0) {
        z->next_out = buf_reserve(out, STEP_BYTES);
        z->avail_out = STEP_BYTES;
        state = inflate(z, Z_NO_FLUSH);
        out->n += STEP_BYTES - z->avail_out;
        account_resize(rq->account, &charged, 2 * out->n);
        env_yield_if_due(rq->env);
    }
    account_resize(rq->account, &charged, 0);
    if (r < 0)
        return r;
    if (out->n > max)
        return err_set(
            rq->err, ERR_INVALID,
            "The query has more than %zu bytes when inflated (thrift_framed_transport_size)", max);
    return state == Z_STREAM_END ? 0
                                 : err_set(rq->err, ERR_INVALID, "Error deflating query string.");
}

int co_fn inflate_text(request *rq, bytes in, size_t max, bytes *ret)
{
    buf out = {0};
    z_stream z = {.next_in = (uint8_t *)in.p, .avail_in = (uInt)in.n};
    must(in.n <= UINT32_MAX && inflateInit(&z) == Z_OK);
    int r = inflate_all(rq, &z, max, &out);
    inflateEnd(&z);
    if (r == 0)
        *ret = arena_copy(rq->arena, buf_view(&out));
    buf_done(&out);
    return r;
}
