#include "cql/system/written_rows.h"

#include <pthread.h>

#include "base/alloc.h"

enum { LOG_MAX_MIB = 1, KEPT_US = 300 * 1000 * 1000 };

struct written_rows {
    pthread_mutex_t lock;
    buf log;               /* encoded mutations, each as vbytes */
    bool truncated[2];     /* size_estimates, table_estimates */
    int64_t last_write_us; /* env_mono_us */
};

written_rows *written_rows_new(void)
{
    written_rows *w = xzalloc(sizeof *w);
    pthread_mutex_init(&w->lock, NULL);
    return w;
}

written_rows *written_rows_free(written_rows *w)
{
    if (!w)
        return NULL;
    pthread_mutex_destroy(&w->lock);
    buf_done(&w->log);
    free(w);
    return NULL;
}

static bool *truncated_flag(written_rows *w, const table *t)
{
    return &w->truncated[strcmp(t->name, "table_estimates") == 0];
}

static void forget(written_rows *w)
{
    buf_done(&w->log);
    memset(w->truncated, 0, sizeof w->truncated);
}

void cql_refresh_size_estimates(cql *q)
{
    pthread_mutex_lock(&q->written->lock);
    forget(q->written);
    pthread_mutex_unlock(&q->written->lock);
}

/* Takes the lock, and drops writes that are out of date. */
static written_rows *lock_current(const exec *x)
{
    written_rows *w = x->q->written;
    pthread_mutex_lock(&w->lock);
    if (env_mono_us(x->rq.env) - w->last_write_us > KEPT_US)
        forget(w);
    return w;
}

static void unlock_after_write(const exec *x, written_rows *w)
{
    w->last_write_us = env_mono_us(x->rq.env);
    pthread_mutex_unlock(&w->lock);
}

int written_rows_add(exec *x, const write_request *request)
{
    buf added = {0}, one = {0};
    for (size_t i = 0; i < request->n && added.n <= LOG_MAX_MIB << 20; i++) {
        one.n = 0;
        mutation_encode(request->mutations[i], &one);
        buf_vbytes(&added, buf_view(&one));
    }
    written_rows *w = lock_current(x);
    const bool fits = w->log.n + added.n <= LOG_MAX_MIB << 20;
    if (fits) {
        buf_bytes(&w->log, buf_view(&added));
        unlock_after_write(x, w);
    } else {
        pthread_mutex_unlock(&w->lock);
    }
    buf_done(&added);
    buf_done(&one);
    return fits ? 0
                : err_set(x->rq.err, ERR_INVALID,
                          "Writes to the size estimates exceed %d MiB; discard them with TRUNCATE "
                          "or nodetool refreshsizeestimates",
                          LOG_MAX_MIB);
}

/* The next mutation of a log. It shares the memory of *ret_encoded. */
static mutation next_mutation(reader *log, arena *a, bytes *ret_encoded)
{
    mutation m;
    *ret_encoded = rd_vbytes(log);
    const int r = mutation_decode(*ret_encoded, a, &m, NULL);
    must(r == 0);
    return m;
}

int written_rows_truncate(exec *x, const table *t)
{
    must(table_is_estimates(t));
    written_rows *w = lock_current(x);
    buf others = {0};
    bytes encoded;
    for (reader log = reader_of(buf_view(&w->log)); rd_left(&log);)
        if (!uuid_eq(next_mutation(&log, x->rq.arena, &encoded).table, t->id))
            buf_vbytes(&others, encoded);
    buf_done(&w->log);
    w->log = others;
    *truncated_flag(w, t) = true;
    unlock_after_write(x, w);
    return 0;
}

static int cmp_keys(const void *a, const void *b)
{
    return bytes_cmp((*(const mutation *const *)a)->key, (*(const mutation *const *)b)->key);
}

/* Adds one mutation for each row that survives the partition's deletions. */
static void add_live_rows(virtual_rows *v, const mutation *m)
{
    uint32_t n_ranges;
    const range_tombstone *ranges =
        ranges_normalize(m->ranges, m->n_ranges, m->deletion, v->a, &n_ranges);
    for (uint32_t i = 0; i < m->n_rows; i++) {
        row *r = row_copy(&m->rows[i], v->a);
        row_normalize(r);
        row_apply_deletion(r,
                           deletion_max(m->deletion, ranges_at(ranges, n_ranges, r->clustering)));
        if (row_is_live(r, v->command->now_s))
            *mutations_add(&v->ms, v->a) = (mutation){.table = m->table,
                                                      .key = m->key,
                                                      .deletion = DELETION_NONE,
                                                      .n_rows = 1,
                                                      .rows = r};
    }
}

void written_rows_merge(virtual_rows *v)
{
    if (!table_is_estimates(v->table))
        return;
    written_rows *w = lock_current(v->x);
    reader log = reader_of(arena_copy(v->a, buf_view(&w->log)));
    if (*truncated_flag(w, v->table))
        v->ms = (mutations){0};
    pthread_mutex_unlock(&w->lock);
    if (!rd_left(&log))
        return;
    for (bytes encoded; rd_left(&log);) {
        const mutation m = next_mutation(&log, v->a, &encoded);
        if (uuid_eq(m.table, v->table->id))
            *mutations_add(&v->ms, v->a) = m;
    }
    const unsigned n = v->ms.n;
    const mutation **all = arena_array(v->a, const mutation *, n + 1);
    for (unsigned i = 0; i < n; i++)
        all[i] = &v->ms.p[i];
    qsort(all, n, sizeof *all, cmp_keys);
    v->ms = (mutations){0};
    for (unsigned first = 0, end = 0; first < n; first = end) {
        while (end < n && bytes_eq(all[end]->key, all[first]->key))
            end++;
        add_live_rows(v, mutation_merge(all + first, end - first, v->a));
    }
}
