/* Results that are too large to encode at once. They are encoded piece by piece while the client
 * reads them, so they need no second copy and do not hold up the worker. The connection carries
 * nothing else meanwhile. */
#include "server/native/call.h"
#include "server/native/handoff.h"

/* Protocol versions 3 and 4 compress a body as a whole. Larger ones are sent uncompressed, which
 * each frame may choose. */
enum { COMPRESSED_MAX = 8 << 20 };
/* Encoding and sending a piece delays the worker's other clients. */
enum { HURRIED_PIECE = 32 << 10 };

typedef struct piece_writer {
    native_connection *c;
    buf piece;
    size_t piece_max;
    int result;
} piece_writer;

static void co_fn send_piece(piece_writer *w)
{
    native_connection *c = w->c;
    buf *out = stream_output(c->stream);
    if (c->checked)
        checked_put_part(out, buf_view(&w->piece), c->compression == NATIVE_LZ4);
    else
        buf_bytes(out, buf_view(&w->piece));
    w->piece.n = 0;
    w->result = client_send_piece(&c->base);
}

static void co_fn put_in_pieces(piece_writer *w, bytes b)
{
    size_t most = w->piece_max;
    for (size_t at = 0, n; at < b.n && w->result == 0; at += n) {
        n = most - w->piece.n < b.n - at ? most - w->piece.n : b.n - at;
        buf_put(&w->piece, b.p + at, n);
        if (w->piece.n == most)
            send_piece(w);
    }
}

static void co_fn put_value(piece_writer *w, bytes value)
{
    uint32_t length = value.p ? (uint32_t)value.n : UINT32_MAX;
    uint8_t encoded[4];
    if (w->piece.n + sizeof encoded + value.n < w->piece_max) { /* nearly all fit into the piece */
        buf_be32(&w->piece, length);
        buf_bytes(&w->piece, value);
        return;
    }
    put_be32(encoded, length);
    put_in_pieces(w, bytes_of(encoded, sizeof encoded));
    put_in_pieces(w, value);
}

typedef struct large_message {
    bytes head;
    const bytes *values;
    size_t n;
} large_message;

/* Sends it after the large answers that are ahead of it, unless one of those broke off. */
static void co_fn send_message(native_connection *c, void *arg)
{
    const large_message *m = arg;
    if (!native_wait_for_large_answer(c))
        return;
    piece_writer w = {.c = c, .piece_max = c->checked ? CHECKED_PAYLOAD_MAX : ANSWER_PIECE};
    if (c->worker->env->hurried)
        w.piece_max = HURRIED_PIECE;
    buf_reserve(&w.piece, w.piece_max);
    c->streaming = true;
    put_in_pieces(&w, m->head);
    for (size_t i = 0; i < m->n && w.result == 0; i++)
        put_value(&w, m->values[i]);
    if (w.result == 0 && w.piece.n)
        send_piece(&w);
    buf_done(&w.piece);
    co_signal(c->worker->env, &c->turn);
    if (w.result < 0) { /* nothing can follow a part of a message */
        c->truncated = true;
        c->base.closing = true;
        return;
    }
    buf_bytes(stream_output(c->stream), buf_view(&c->deferred));
    buf_done(&c->deferred);
    c->streaming = false;
}

static void count_large_answers(native_connection *c, int n)
{
    for (; c; c = c->origin)
        c->large_answers += n;
}

/* Sends the message on the origin's worker. Until then, neither a proxy nor its origin starts
 * further requests. The origin must learn that before this worker suspends, because it would take
 * the worker for idle and hand it more. */
static void co_fn deliver(native_connection *c, memory_account *a, large_message *m)
{
    const int64_t held = (int64_t)account_occupied(a);
    count_large_answers(c, 1);
    account_count_unsent(a, held);
    handoff_call_origin(c, send_message, m);
    account_count_unsent(a, -held);
    count_large_answers(c, -1);
}

static bool is_compressed_whole(const native_connection *c, size_t size)
{
    return !c->checked && c->compression != NATIVE_PLAIN && size <= COMPRESSED_MAX;
}

/* Moves the response that begins at `at` out of the output, and appends the metadata of the
 * rows. */
static buf take_head(native_connection *c, size_t at, const native_rows *rows)
{
    buf *out = native_output(c), head = {0};
    native_rows none = *rows;
    none.n_rows = 0;
    buf_put(&head, out->p + at, out->n - at);
    out->n = at;
    native_put_rows(&head, c->version, &none);
    put_be32(head.p + head.n - 4, (uint32_t)rows->n_rows);
    return head;
}

static void compress_whole(native_connection *c, buf *message, const bytes *values, size_t n)
{
    buf scratch = {0};
    for (size_t i = 0; i < n; i++)
        native_put_bytes(message, values[i]);
    native_end_compressed(message, 0, c->compression, &scratch);
    buf_done(&scratch);
}

int co_fn native_send_large(native_call *r, size_t at, const native_rows *rows, size_t values_size)
{
    native_connection *c = r->c;
    buf message = take_head(c, at, rows);
    size_t size = message.n + values_size, n = rows->n_rows * rows->n_columns;
    bool whole = is_compressed_whole(c, size);
    size_t needed = whole ? 2 * size : message.n + ANSWER_PIECE, charged = 0;
    int e = request_check_size(r->rq, size);
    if (e == 0)
        e = request_reserve(r->rq, needed);
    if (e == 0) {
        account_resize(r->rq->account, &charged, needed);
        put_be32(message.p + NATIVE_HEADER - 4, (uint32_t)(size - NATIVE_HEADER));
        if (whole)
            compress_whole(c, &message, rows->values, n);
        deliver(c, r->rq->account,
                &(large_message){buf_view(&message), rows->values, whole ? 0 : n});
    }
    account_resize(r->rq->account, &charged, 0);
    buf_done(&message);
    return e;
}

bool co_fn native_wait_for_large_answer(native_connection *c)
{
    while (c->streaming && !c->truncated)
        co_wait(c->worker->env, &c->turn, NO_DEADLINE);
    return !c->truncated;
}
