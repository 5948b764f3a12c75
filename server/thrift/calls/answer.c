#include "server/thrift/calls/answer.h"

#include "server/clients/client_io.h"

typedef struct large_reply {
    thrift_sink sink; /* first */
    thrift_session *session;
    const request *rq;
    size_t size;
} large_reply;

void thrift_send_error(thrift_session *s, const thrift_call *call, const err_info *e)
{
    buf *out = stream_output(s->stream);
    size_t at = thrift_begin(s, out);
    thrift_encode_error(out, call, e);
    thrift_end(s, out, at);
    const client_error kind = client_error_of(e->code);
    /* The error of a client that has left is counted only if its request is the cause. */
    if (kind >= CLIENT_ERROR_INVALID || !stream_is_broken(s->stream))
        tally_add(&s->worker->stats.client_errors[kind], 1);
}

static int fail_too_large(thrift_sink *sink)
{
    (void)sink;
    return ERR_TOO_LARGE;
}

static int co_fn count_piece(thrift_sink *sink)
{
    large_reply *r = (large_reply *)sink;
    r->size += sink->out->n;
    sink->out->n = 0;
    env_yield_if_due(r->rq->env);
    return request_check_size(r->rq, r->size);
}

static int co_fn send_piece(thrift_sink *sink)
{
    large_reply *r = (large_reply *)sink;
    buf_bytes(stream_output(r->session->stream), buf_view(sink->out));
    sink->out->n = 0;
    return client_send_piece(&r->session->base);
}

static int co_fn encode_in_pieces(large_reply *r, const thrift_call *call, const void *reply)
{
    thrift_encode_result_to(&r->sink, call, reply);
    return r->sink.result < 0 ? r->sink.result : r->sink.drain(&r->sink);
}

static int co_fn send_large(thrift_session *s, const request *rq, const thrift_call *call,
                            const void *reply)
{
    buf piece = {0};
    large_reply r = {{&piece, ANSWER_PIECE, count_piece}, s, rq};
    size_t charged = 0;
    int e = request_reserve(rq, ANSWER_PIECE);
    if (e < 0)
        return e;
    account_resize(rq->account, &charged, ANSWER_PIECE);
    e = encode_in_pieces(&r, call, reply);
    if (e == 0) {
        if (s->framed)
            buf_be32(&piece, (uint32_t)r.size);
        r.sink.drain = send_piece;
        const int64_t held = (int64_t)account_occupied(rq->account);
        account_count_unsent(rq->account, held);
        s->base.closing |= encode_in_pieces(&r, call, reply) < 0;
        account_count_unsent(rq->account, -held);
    }
    account_resize(rq->account, &charged, 0);
    buf_done(&piece);
    return e;
}

void co_fn thrift_send_result(thrift_session *s, const request *rq, const thrift_call *call,
                              const void *reply)
{
    buf *out = stream_output(s->stream);
    size_t before = out->n, at = thrift_begin(s, out);
    size_t limit = account_fits(s->base.account, UNSENT_MAX) ? UNSENT_MAX : ACCOUNT_ALLOWANCE;
    thrift_sink sink = {out, before + limit, fail_too_large};
    thrift_encode_result_to(&sink, call, reply);
    if (sink.result == 0) {
        thrift_end(s, out, at);
        return;
    }
    out->n = before;
    if (send_large(s, rq, call, reply) < 0)
        thrift_send_error(s, call, rq->err);
}
