/* Streaming from a node whose release does not support STREAM_ENTRIES. The rows are read page by
 * page (STREAM_READ), written without the commit log, and flushed at the end. */
#include "coordinator/derived/index/indexes.h"
#include "coordinator/stream/stream_internal.h"
#include "model/read/repair.h"
#include "storage/storage.h"

enum { ROWS_BYTES = 256 << 10, ROWS_TIMEOUT_US = 60000000 };

typedef struct row_stream {
    coordinator *c;
    const char *sender;
    const stream_table *table;
    key_range range;
    buf key, clustering; /* of the last row received */
    bool began, inside;  /* inside: that partition has more rows */
} row_stream;

static read_command rows_command(const row_stream *x)
{
    return (read_command){
        .table = x->table->table->id,
        .partitioner = x->c->info->partitioner,
        .from = x->range.from,
        .to = x->range.to,
        .with_static = true,
        .limit = UINT32_MAX,
        .partition_limit = UINT32_MAX,
        .max_bytes = ROWS_BYTES,
        .now_s = env_now_us(x->c->home) / 1000000,
        .resume_key = x->began ? buf_view(&x->key) : BYTES_NULL,
        .resume_clustering = x->inside ? buf_view(&x->clustering) : BYTES_NULL,
    };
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
    if (r == 0 && ret->more && !ret->n_partitions)
        r = err_set(rq->err, ERR_PROTOCOL, "received an empty page before the last one");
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

static void rows_advance(row_stream *x, const read_result *page)
{
    const partition *last = &page->partitions[page->n_partitions - 1];
    x->began = true;
    x->inside = !page->partition_finished;
    x->key.n = x->clustering.n = 0;
    buf_bytes(&x->key, last->key);
    if (last->n_rows)
        buf_bytes(&x->clustering, last->rows[last->n_rows - 1]->clustering);
}

/* Returns 1 if there are more pages. */
static int co_fn receive_rows_page(row_stream *x, arena *a, err_info *err)
{
    read_result page;
    request rq = {.env = x->c->home, .arena = a, .err = err};
    rq.deadline = env_mono_us(rq.env) + ROWS_TIMEOUT_US;
    read_command cmd = rows_command(x);
    int r = request_rows(x, &rq, &cmd, &page);
    if (r == 0)
        r = write_rows(x, &rq, &cmd, &page);
    if (r < 0 || !page.more)
        return r;
    rows_advance(x, &page);
    return 1;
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
        x.began = x.inside = false;
        do {
            code = c->streams->stopping ? err_set(err, ERR_CANCELLED, "This node is stopping")
                                        : receive_rows_page(&x, &a, err);
            arena_reset(&a);
        } while (code > 0);
    }
    arena_done(&a);
    buf_done(&x.key);
    buf_done(&x.clustering);
    return code < 0 ? code : storage_flush(c->storage, &t->table->id, err);
}
