/* Rows from a node of a release that does not know STREAM_ENTRIES: page after page of a read
 * (STREAM_READ), written as they are, past the commit log, and flushed at the end. */
#include "coordinator/derived/index/indexes.h"
#include "coordinator/stream/stream_internal.h"
#include "model/read/repair.h"
#include "storage/storage.h"

enum { ROWS_BYTES = 256 << 10, ROWS_TIMEOUT_US = 60000000 };

typedef struct rows_from {
    coordinator *c;
    const char *sender;
    const stream_table *table;
    key_range range;
    buf key, clustering; /* of the last row that came */
    bool began, inside;  /* that partition has more */
} rows_from;

static read_command rows_command(const rows_from *x)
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

static int co_fn ask_rows(rows_from *x, request *rq, const read_command *cmd, read_result *ret)
{
    buf question = {0};
    bytes answer;
    read_command_encode(cmd, &question);
    message q = {x->sender, VERB_STREAM_READ, buf_view(&question)};
    int r = messaging_ask(x->c->messaging, rq, &q, &answer);
    buf_done(&question);
    if (r == 0)
        r = read_result_decode(answer, rq->arena, ret, rq->err);
    if (r == 0 && ret->more && !ret->n_partitions)
        r = err_set(rq->err, ERR_PROTOCOL, "received an empty page before the last one");
    return r;
}

static int co_fn keep_rows(rows_from *x, request *rq, const read_command *cmd,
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

static void rows_advance(rows_from *x, const read_result *page)
{
    const partition *last = &page->partitions[page->n_partitions - 1];
    x->began = true;
    x->inside = !page->partition_finished;
    x->key.n = x->clustering.n = 0;
    buf_bytes(&x->key, last->key);
    if (last->n_rows)
        buf_bytes(&x->clustering, last->rows[last->n_rows - 1]->clustering);
}

/* 1: there is more. */
static int co_fn take_some(rows_from *x, arena *a, err_info *err)
{
    read_result page;
    request rq = {.env = x->c->home, .arena = a, .err = err};
    rq.deadline = env_mono_us(rq.env) + ROWS_TIMEOUT_US;
    read_command cmd = rows_command(x);
    int r = ask_rows(x, &rq, &cmd, &page);
    if (r == 0)
        r = keep_rows(x, &rq, &cmd, &page);
    if (r < 0 || !page.more)
        return r;
    rows_advance(x, &page);
    return 1;
}

int co_fn stream_receive_rows(coordinator *c, const char *sender, const stream_table *t,
                              key_ranges r, err_info *err)
{
    rows_from x = {.c = c, .sender = sender, .table = t};
    arena a;
    int code = 0;
    arena_init(&a, 64 << 10);
    for (unsigned i = 0; i < r.n && code == 0; i++) {
        x.range = r.p[i];
        x.began = x.inside = false;
        do {
            code = c->streams->stopping ? err_set(err, ERR_CANCELLED, "This node is stopping")
                                        : take_some(&x, &a, err);
            arena_reset(&a);
        } while (code > 0);
    }
    arena_done(&a);
    buf_done(&x.key);
    buf_done(&x.clustering);
    return code < 0 ? code : storage_flush(c->storage, &t->table->id, err);
}
