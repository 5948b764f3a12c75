/* cursor.c: merges the candidates of a table's memtables and SSTables. See index.h.
 *
 * An SSTable is not touched before the cursor reaches its first key, so a query that ends early
 * pays only for the shards that it has passed. */
#include "storage/core/failure.h"
#include "storage/files/unopened.h"
#include "storage/index/intersection.h"
#include "storage/index/terms_file.h"

/* The most work that one seek spends on skipping candidates, and the cost of one test. The unit is
 * a step over one posting. */
enum { SKIPPED_STEPS_MAX = 1024, TEST_STEPS = 16 };
enum { CLOCK_SKEW_S = 2 };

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
    vec(intersection *) intersections;
    buf after; /* the least key after the last candidate that was left out */
    uint64_t omissions;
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

/* Whether to skip an SSTable that had an I/O error. With disk_failure_policy best_effort, an old
 * answer is better than none. */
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

/* Brings the source with the first candidate at or after `from` to the top of the heap. */
static int co_fn seek_all(index_cursor *c, bytes from)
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
    return 0;
}

/* Returns the least key at which any source but the first may have a candidate, or null. */
static bytes second_key(const index_cursor *c)
{
    bytes least = BYTES_NULL;
    for (size_t i = 1; i < c->n && i <= 2; i++)
        least = least_key(least, c->heap[i].key);
    return least;
}

/* Skips the cursor's next candidate row, which the further search condition `by` has rejected, and
 * following ones that it would reject too. Returns the work done, in steps. */
static int co_fn leave_out(index_cursor *c, intersection *by)
{
    source *top = c->heap;
    c->after.n = 0;
    buf_bytes(&c->after, top->key);
    buf_u8(&c->after, 0);
    top->is_sought = false;
    c->omissions++;
    int r = top->file ? intersection_skip(by, top->file, second_key(c), SKIPPED_STEPS_MAX) : 0;
    return r < 0 ? r : r + TEST_STEPS;
}

/* Tests the cursor's next candidate row against the further search conditions (intersections).
 * Returns 0 if it passes all. Otherwise skips it, and returns the work done, in steps. */
static int co_fn test_candidate(index_cursor *c)
{
    for (size_t i = 0; i < c->intersections.n; i++) {
        int r = intersection_test(c->intersections.p[i], c->heap->key, c->heap->file);
        if (r <= 0)
            return r < 0 ? r : leave_out(c, c->intersections.p[i]);
    }
    return 0;
}

int co_fn index_cursor_seek(index_cursor *c, bytes from, bytes *ret_key)
{
    int r = seek_all(c, from);
    for (int steps = 0; r == 0 && c->n && steps < SKIPPED_STEPS_MAX;) {
        if ((r = test_candidate(c)) <= 0)
            break;
        steps += r;
        r = seek_all(c, buf_view(&c->after));
    }
    *ret_key = c->n ? c->heap[0].key : BYTES_NULL;
    return r;
}

found_row index_cursor_found(const index_cursor *c)
{
    return c->n && c->heap->file ? file_source_found(c->heap->file) : (found_row){0};
}

static table_version *searched_version(const index_cursor *c)
{
    return c->x.q.partition.p ? table_version_slice(c->version, c->x.q.partition) : c->version;
}

void index_cursor_intersect(index_cursor *c, const term_search *terms)
{
    if (c->version)
        vec_push(&c->intersections, intersection_new(&c->x, searched_version(c), terms));
}

uint64_t index_cursor_omissions(const index_cursor *c)
{
    return c->omissions;
}

/* Marks the search's postings from the key `first` to the key `last` as stale, so that later
 * cursors skip them. Nothing is marked with best_effort, because a row may have seemed absent only
 * since its SSTable was unreadable. Nor is it for a query with a time in the future, whose run
 * would be useless to other queries. */
void co_fn index_cursor_mark_stale(index_cursor *c, bytes first, bytes last)
{
    lookup *x = &c->x;
    must(x->q.terms.match != TERM_ANY && !x->q.terms.accepts);
    if (!c->version || x->storage->o.disk_failure == POLICY_BEST_EFFORT ||
        x->q.now_s > env_now_us(x->rq->env) / 1000000 + CLOCK_SKEW_S)
        return;
    const table_version *v = searched_version(c);
    for (unsigned i = 0; i < v->n_sstables; i++) {
        const sstable_stats *st = sstable_get_stats(v->sstables[i]);
        if (bytes_cmp(st->max_key, first) < 0 || bytes_cmp(st->min_key, last) > 0)
            continue;
        file_source *s = file_source_new(x, v->sstables[i]);
        if (s)
            file_source_mark_stale(s, first, last);
        file_source_free(s);
    }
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
    *c = (index_cursor){.hold = table_hold(t, rq->env->worker)};
    lookup_init(&c->x, s, t, rq, q);
    if (!t)
        return 0;
    c->version = table_begin_read(t, rq->env->worker);
    add_sources(c, searched_version(c));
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
    for (size_t i = 0; i < c->intersections.n; i++)
        intersection_free(c->intersections.p[i]);
    lookup_done(x);
    if (c->version) {
        attached_report_scan(x->storage, x->table, e,
                             x->q.terms.match == TERM_ANY ? 0 : x->memtable_entries);
        table_end_read(x->storage, x->table, e->worker, c->version);
    }
    table_release(&c->hold);
    vec_done(&c->intersections);
    buf_done(&c->after);
    free(c->heap);
    free(c);
}
