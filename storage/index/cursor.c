/* cursor.c: merges the candidates of a table's memtables and SSTables. See index.h.
 *
 * An SSTable is not touched before the cursor reaches its first key, so a query that ends early
 * pays only for the shards that it has passed. */
#include "storage/core/failure.h"
#include "storage/files/unopened.h"
#include "storage/index/lookup.h"
#include "storage/index/terms_file.h"

typedef struct source {
    bytes key;      /* its candidate, or a lower bound of it */
    bool is_sought; /* `key` is a candidate */
    sstable *sstable;
    file_source *file;
    memtable_source *memtable;
} source;

struct index_cursor {
    lookup x;
    held_table hold;
    table_version *version; /* NULL: there is no such table */
    size_t n;
    source *heap; /* by key */
};

static void sift_down(index_cursor *c, size_t i)
{
    source moved = c->heap[i];
    for (size_t child; (child = 2 * i + 1) < c->n; i = child) {
        child += child + 1 < c->n && bytes_cmp(c->heap[child + 1].key, c->heap[child].key) < 0;
        if (bytes_cmp(moved.key, c->heap[child].key) <= 0)
            break;
        c->heap[i] = c->heap[child];
    }
    c->heap[i] = moved;
}

static void make_heap(index_cursor *c)
{
    for (size_t i = c->n / 2; i-- > 0;)
        sift_down(c, i);
}

static void source_done(const source *s)
{
    file_source_free(s->file);
    memtable_source_free(s->memtable);
}

/* After an I/O error: with disk_failure_policy best_effort, an old answer is better than none. */
static bool is_left_out(const lookup *x, const sstable *of)
{
    return x->storage->o.disk_failure == POLICY_BEST_EFFORT && sstable_is_unreadable(of);
}

static int co_fn seek_source(lookup *x, source *s, bytes from)
{
    s->key = BYTES_NULL;
    s->is_sought = true;
    if (s->memtable)
        return memtable_source_seek(s->memtable, from, &s->key);
    if (bytes_cmp(sstable_get_stats(s->sstable)->max_key, from) < 0)
        return 0;
    if (!s->file)
        s->file = file_source_new(x, s->sstable);
    int r = s->file ? file_source_seek(s->file, from, &s->key) : lookup_step(x, 0);
    s->is_sought = r != SOURCE_PAUSED;
    if (r < 0)
        failure_note(x->storage, r, x->rq->err);
    return r > 0 || (r == ERR_IO && is_left_out(x, s->sstable)) ? 0 : r;
}

int co_fn index_cursor_seek(index_cursor *c, bytes from, bytes *ret_key)
{
    while (c->n && (!c->heap[0].is_sought || bytes_cmp(c->heap[0].key, from) < 0)) {
        int r = seek_source(&c->x, &c->heap[0], from);
        if (r < 0)
            return r;
        if (!c->heap[0].key.p) {
            source_done(&c->heap[0]);
            c->heap[0] = c->heap[--c->n];
        }
        sift_down(c, 0);
    }
    *ret_key = c->n ? c->heap[0].key : BYTES_NULL;
    return 0;
}

int co_fn index_cursor_pass_older(index_cursor *c, bytes until, int64_t timestamp)
{
    int r = 0;
    for (size_t i = c->n; i-- > 0 && r == 0;) {
        source *s = &c->heap[i];
        if (!s->sstable || sstable_get_stats(s->sstable)->max_timestamp > timestamp ||
            bytes_cmp(s->key, until) >= 0)
            continue;
        r = seek_source(&c->x, s, until);
        if (!s->key.p) {
            source_done(s);
            *s = c->heap[--c->n];
        }
    }
    make_heap(c);
    return r;
}

static void add_sources(index_cursor *c, const table_version *v)
{
    c->heap = xmalloc((v->n_memtables + v->n_sstables) * sizeof *c->heap);
    for (unsigned i = 0; i < v->n_memtables; i++)
        if (!memtable_is_empty(v->memtables[i]))
            c->heap[c->n++] = (source){
                BYTES_EMPTY, .memtable = memtable_source_new(&c->x, v->memtables[i], i == 0)};
    for (unsigned i = 0; i < v->n_sstables; i++) {
        bytes first = sstable_get_stats(v->sstables[i])->min_key;
        if (!lookup_is_past_key(&c->x, first))
            c->heap[c->n++] = (source){first, .sstable = v->sstables[i]};
    }
    make_heap(c);
}

int index_cursor_open(storage *s, const request *rq, const index_lookup *q, index_cursor **ret)
{
    must_be(s, STORAGE_MAGIC);
    storage_table *t = table_find(s, &q->table);
    int r = t ? unopened_check(s, t, rq->err) : 0;
    if (r < 0)
        return r;
    index_cursor *c = *ret = xmalloc(sizeof *c);
    *c = (index_cursor){{s, t, rq, *q}, table_hold(t, rq->env->worker)};
    arena_init(&c->x.scratch, 2048);
    if (!t)
        return 0;
    c->version = table_begin_read(t, rq->env->worker);
    add_sources(c, q->partition.p ? table_version_slice(c->version, q->partition) : c->version);
    return 0;
}

void index_cursor_close(index_cursor *c)
{
    if (!c)
        return;
    lookup *x = &c->x;
    env *e = x->rq->env;
    for (size_t i = 0; i < c->n; i++)
        source_done(&c->heap[i]);
    if (c->version) {
        counters_add_examined(table_counters_of(x->table, e->worker), x->entries, x->bytes);
        attached_report_scan(x->storage, x->table, e,
                             x->q.terms.match == TERM_ANY ? 0 : x->memtable_entries);
        table_end_read(x->storage, x->table, e->worker, c->version);
    }
    table_release(&c->hold);
    arena_done(&x->scratch);
    buf_done(&x->probed);
    free(c->heap);
    free(c);
}
