/* Streaming from a node whose release does not support STREAM_ENTRIES. The rows are read page by
 * page (STREAM_READ), written without the commit log, and flushed at the end. */
#include "coordinator/derived/index/indexes.h"
#include "coordinator/stream/stream_internal.h"
#include "model/read/page_position.h"
#include "model/read/repair.h"
#include "storage/storage.h"

enum { ROWS_BYTES = 256 << 10, ROWS_TIMEOUT_US = 60000000 };

typedef struct row_stream {
    coordinator *c;
    const char *sender;
    const stream_table *table;
    key_range range;
    page_position at;
} row_stream;

static read_command rows_command(const row_stream *x, const request *rq)
{
    read_command cmd = read_command_for(x->c, rq, &x->table->table->id, BYTES_NULL);
    cmd.from = x->range.from;
    cmd.to = x->range.to;
    cmd.with_static = true;
    cmd.max_bytes = ROWS_BYTES;
    page_position_resume(&x->at, &cmd);
    return cmd;
}

static int co_fn request_rows(row_stream *x, request *rq, const read_command *cmd, read_result *ret)
{
    buf body = {0};
    bytes response;
    read_command_encode(cmd, &body);
    message q = {x->sender, VERB_STREAM_READ, buf_view(&body)};
    int r = messaging_ask(x->c->messaging, rq, &q, &response);
    buf_done(&body);
    if (r == 0)
        r = read_result_decode(response, rq->arena, ret, rq->err);
    return r;
}

static int co_fn write_rows(row_stream *x, request *rq, const read_command *cmd,
                            const read_result *page)
{
    const read_result nothing = {0};
    mutations ms = {0};
    read_result_diff(cmd, page, &nothing, rq->arena, &ms);
    const mutation *const *list = mutations_list(&ms, rq->arena);
    size_t n = ms.n;
    int r = indexes_add_entries(x->c, rq, &list, &n);
    if (r < 0)
        return r;
    co_lock(rq->env, &x->c->streams->publishing);
    if (ms.n && !x->table->truncated)
        r = storage_apply(x->c->storage, rq, list, n, WRITE_VOLATILE);
    co_unlock(rq->env, &x->c->streams->publishing);
    return r;
}

/* Returns 1 if there are more pages. */
static int co_fn receive_rows_page(row_stream *x, arena *a, err_info *err)
{
    read_result page;
    request rq = {.env = x->c->home, .arena = a, .err = err};
    rq.deadline = env_mono_us(rq.env) + ROWS_TIMEOUT_US;
    read_command cmd = rows_command(x, &rq);
    int r = request_rows(x, &rq, &cmd, &page);
    if (r == 0)
        r = write_rows(x, &rq, &cmd, &page);
    return r < 0 ? r : page_position_advance(&x->at, &page, err);
}

int co_fn stream_receive_rows(coordinator *c, const char *sender, const stream_table *t,
                              key_ranges r, err_info *err)
{
    row_stream x = {.c = c, .sender = sender, .table = t};
    arena a;
    int code = 0;
    arena_init(&a, 64 << 10);
    for (unsigned i = 0; i < r.n && code == 0; i++) {
        x.range = r.p[i];
        x.at.begun = x.at.inside = false;
        do {
            code = c->streams->stopping ? err_set(err, ERR_CANCELLED, "This node is stopping")
                                        : receive_rows_page(&x, &a, err);
            arena_reset(&a);
        } while (code > 0);
    }
    arena_done(&a);
    page_position_done(&x.at);
    return code < 0 ? code : storage_flush(c->storage, &t->table->id, err);
}
