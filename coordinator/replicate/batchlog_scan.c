#include "coordinator/replicate/batchlog_scan.h"

#include "coordinator/cluster/versions.h"
#include "coordinator/replicas/replica.h"
#include "runtime/rare_path.h"

enum { PAGE_BATCHES = 100, PAGE_BYTES = 1 << 20 };

/* ---- one entry ---- */

static const table *log_table(const coordinator *c, const request *rq)
{
    return batchlog_entry_table(current_schema(c, rq->env));
}

bool batchlog_is_claimed(const batchlog_entry *e)
{
    return e->timestamp_us != uuid_unix_us(e->id);
}

int co_fn batchlog_put(coordinator *c, request *rq, const batchlog_entry *e)
{
    mutation m = batchlog_entry_new(log_table(c, rq), rq->arena, e);
    const mutation *list = &m;
    return replica_write(c, rq, &list, 1);
}

static int co_fn remove_key(coordinator *c, request *rq, bytes key, int64_t timestamp_us)
{
    mutation m = batchlog_entry_removal(log_table(c, rq), key, timestamp_us, env_now_us(rq->env));
    const mutation *list = &m;
    return replica_write(c, rq, &list, 1);
}

int co_fn batchlog_remove(coordinator *c, request *rq, const batchlog_entry *e)
{
    return remove_key(c, rq, uuid_bytes(&e->id), e->timestamp_us);
}

/* ---- pages ---- */

typedef struct log_page {
    batchlog_scan *scan;
    read_result *found;
    err_info *err;
    int result;
} log_page;

static int co_fn visit_partition(batchlog_scan *scan, request *rq, const partition *p)
{
    const row *r = p->rows[0];
    batchlog_entry e = {.timestamp_us = r->n_cells ? r->cells[0].timestamp : r->live.timestamp};
    bytes content;
    if (p->key.n != sizeof e.id.b || !batchlog_entry_content(log_table(scan->c, rq), p, &content) ||
        mutations_decode(content, rq->arena, &e.mutations, &e.n, rq->err) < 0) {
        log_error(rq->env->log, "Dropping a batch in system.batches that cannot be decoded");
        return remove_key(scan->c, rq, p->key, e.timestamp_us);
    }
    memcpy(e.id.b, p->key.p, sizeof e.id.b);
    return scan->visit(scan, rq, &e);
}

static void co_fn visit_one(void *arg, unsigned i)
{
    log_page *page = arg;
    const partition *p = &page->found->partitions[i];
    env *e = page->scan->c->home;
    err_info err = {0};
    arena a;
    if (!p->n_rows || !row_is_live(p->rows[0], env_now_us(e) / 1000000))
        return;
    arena_init(&a, 4096);
    int r = visit_partition(page->scan, REQUEST(e, &a, &err), p);
    if (r < 0 && page->result == 0) {
        page->result = r;
        *page->err = err;
    }
    arena_done(&a);
}

/* Visits the page after the key `from`, and advances `from`. Returns 1 if there are more pages. */
static int co_fn scan_page(batchlog_scan *scan, request *rq, buf *from)
{
    coordinator *c = scan->c;
    log_page page = {scan, .err = rq->err};
    read_command cmd = {.table = log_table(c, rq)->id,
                        .partitioner = c->info->partitioner,
                        .limit =
                            SURPRISE("a page of the batch log has one entry") ? 1 : PAGE_BATCHES,
                        .partition_limit = 1,
                        .max_bytes = PAGE_BYTES,
                        .now_s = env_now_us(rq->env) / 1000000,
                        .resume_key = from->n ? buf_view(from) : BYTES_NULL};
    int64_t began_us = env_mono_us(rq->env);
    int r = replica_read(c, rq, &cmd, &page.found);
    scan->reading_us += env_mono_us(rq->env) - began_us;
    if (r < 0 || !page.found->n_partitions)
        return r;
    env_each(rq->env, page.found->n_partitions, PAGE_BATCHES, visit_one, &page);
    from->n = 0;
    buf_bytes(from, page.found->partitions[page.found->n_partitions - 1].key);
    return page.result < 0 ? page.result : page.found->more;
}

int co_fn batchlog_scan_run(batchlog_scan *scan, err_info *err)
{
    arena a;
    buf from = {0};
    int r;
    arena_init(&a, 16 << 10);
    while ((r = scan_page(scan, REQUEST(scan->c->home, &a, err), &from)) > 0)
        arena_reset(&a);
    arena_done(&a);
    buf_done(&from);
    return r;
}
