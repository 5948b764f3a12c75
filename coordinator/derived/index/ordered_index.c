/* The ordered index: entries are sorted by value. A read walks a range of values and keeps the
 * lowest matching positions. So its result is in token order and its memory is bounded; the next
 * page walks the range again. The entries of one value are in token order already, so an equality
 * reads only those that it needs. */
#include "coordinator/derived/index/ordered_index.h"

#include <stdlib.h>

#include "base/must.h"
#include "coordinator/derived/index/index_scan.h"

enum { POSITIONS_MAX = 8192, PAGE = 2048, SAMPLE = 128 };

typedef struct value_walk {
    coordinator *c;
    request *rq;
    const read_command *cmd;
    const index_def *index;
    const index_search *search;
    key_range between;
    uint32_t page;   /* entries read at a time; for an equality, also how many to find */
    bool sampling;   /* only one page is read */
    bool long_forms; /* the partition of long forms is being walked */
    bytes start;     /* the lowest value */
    arena kept;      /* holds the positions */
    vec(index_entry) found;
    bool more; /* some matches were discarded */
} value_walk;

static int by_position(const void *a, const void *b)
{
    return bytes_cmp(((const index_entry *)a)->position, ((const index_entry *)b)->position);
}

/* Keeps the lowest positions, without duplicates, and copies them to a new arena. */
static void trim_found(value_walk *w)
{
    arena fresh;
    size_t n = 0;
    if (w->found.n)
        qsort(w->found.p, w->found.n, sizeof *w->found.p, by_position);
    arena_init(&fresh, 64 << 10);
    for (size_t i = 0; i < w->found.n && n <= POSITIONS_MAX; i++) {
        if (n && bytes_eq(w->found.p[n - 1].position, w->found.p[i].position))
            continue;
        w->found.p[n] = w->found.p[i];
        w->found.p[n].position = arena_copy(&fresh, w->found.p[i].position);
        n++;
    }
    w->more |= n > POSITIONS_MAX;
    w->found.n = n > POSITIONS_MAX ? POSITIONS_MAX : n;
    arena_done(&w->kept);
    w->kept = fresh;
}

/* The bytes that the forms of all texts with the prefix begin with. */
static bytes prefix_form(const value_walk *w)
{
    bytes form = index_form(w->index, BYTES_NULL, w->search->terms[0], w->rq->arena);
    return bytes_of(form.p, form.n - 2); /* without its terminator, 00 01 */
}

/* Long forms are truncated, so the bound is truncated too. */
static int compare_with(const value_walk *w, bytes form, bytes bound)
{
    if (w->long_forms && bound.n > INDEX_FORM_MAX)
        form.n = bound.n = INDEX_FORM_MAX;
    return bytes_cmp(form, bound);
}

/* Whether neither this form nor any later one can match. */
static bool is_past(const value_walk *w, bytes form)
{
    const index_search *s = w->search;
    switch (s->match) {
    case INDEX_EQUAL:
        return bytes_cmp(form, w->start) > 0;
    case INDEX_RANGE:
        return s->to.p && compare_with(w, form, s->to) >= (w->long_forms ? 1 : 0);
    case INDEX_PREFIX:
        return bytes_cmp(form, w->start) > 0 &&
               (form.n < w->start.n || memcmp(form.p, w->start.p, w->start.n) != 0);
    default:
        return false;
    }
}

static bool split_entry(const value_walk *w, bytes clustering, arena *a, bytes *ret_form,
                        bytes *ret_position)
{
    if (!w->long_forms)
        return index_split(w->index, clustering, a, ret_form, ret_position);
    reader r = reader_of(clustering);
    *ret_form = rd_take(&r, INDEX_LONG_SIZE);
    *ret_position = rd_take(&r, rd_left(&r));
    return !r.bad;
}

/* A long form is kept as a candidate, because only its row shows whether it matches. */
static int take_value(value_walk *w, const row *r, arena *a, bool *ret_past)
{
    bytes form, position;
    if (!split_entry(w, r->clustering, a, &form, &position))
        return err_set(w->rq->err, ERR_CORRUPT, "an entry of index %s is malformed",
                       w->index->name);
    *ret_past = is_past(w, form);
    bool before = w->between.from.p && bytes_cmp(position, w->between.from) < 0;
    bool after = w->between.to.p && bytes_cmp(position, w->between.to) >= 0;
    *ret_past |= after && w->search->match == INDEX_EQUAL;
    if (*ret_past || before || after || !row_is_live(r, w->cmd->now_s) ||
        (!w->long_forms && !index_entry_matches(w->index, w->search, form, a)))
        return 0;
    index_entry e = {arena_copy(&w->kept, position), r->live.timestamp};
    vec_push(&w->found, e);
    if (w->found.n == 2 * POSITIONS_MAX)
        trim_found(w);
    return 0;
}

/* at: the clustering to resume after. */
static int co_fn walk_page(value_walk *w, buf *at, bool *ret_finished)
{
    arena a;
    read_result *page;
    request own = *w->rq;
    read_command cmd = {.table = w->index->id,
                        .partitioner = w->cmd->partitioner,
                        .key = w->long_forms ? INDEX_LONG_KEY : INDEX_ORDERED_KEY,
                        .limit = w->page,
                        .partition_limit = UINT32_MAX,
                        .now_s = w->cmd->now_s};
    bool past = false;
    arena_init(&a, 64 << 10);
    own.arena = &a;
    if (at->n) {
        cmd.resume_key = cmd.key;
        cmd.resume_clustering = buf_view(at);
    }
    int r = storage_read(w->c->storage, &own, &cmd, &page);
    const partition *p = r == 0 && page->n_partitions ? &page->partitions[0] : NULL;
    for (uint32_t i = 0; p && i < p->n_rows && r == 0 && !past; i++)
        r = take_value(w, p->rows[i], &a, &past);
    *ret_finished = r < 0 || past || !page->more || !p || !p->n_rows;
    if (!*ret_finished) {
        at->n = 0;
        buf_bytes(at, p->rows[p->n_rows - 1]->clustering);
    }
    arena_done(&a);
    return r;
}

static int co_fn walk_from(value_walk *w, bytes start)
{
    bool finished = false;
    buf at = {0};
    int r = 0;
    w->start = start;
    bool equal = w->search->match == INDEX_EQUAL;
    buf_bytes(&at, start);          /* no entry is as short as a form alone */
    if (equal && w->between.from.n) /* without its last byte, it sorts before an equal entry */
        buf_bytes(&at, bytes_of(w->between.from.p, w->between.from.n - 1));
    while (r == 0 && !finished) {
        r = walk_page(w, &at, &finished);
        if (!finished && (w->sampling || (equal && w->found.n >= w->page)))
            finished = w->more = true;
        if (!finished)
            env_yield(w->rq->env);
    }
    buf_done(&at);
    return r;
}

static int co_fn walk_values(value_walk *w)
{
    const index_search *s = w->search;
    bytes start = s->match <= INDEX_RANGE    ? s->terms[0]
                  : s->match == INDEX_PREFIX ? prefix_form(w)
                                             : BYTES_EMPTY;
    bool is_long = start.n > INDEX_FORM_MAX;
    if (s->match == INDEX_EQUAL) {
        w->long_forms = is_long;
        return walk_from(w, index_key(start, w->rq->arena));
    }
    int r = walk_from(w, start);
    if (r < 0 || !index_has_long_forms(w->index))
        return r;
    w->long_forms = true;
    return walk_from(w, bytes_of(start.p, is_long ? INDEX_FORM_MAX : start.n));
}

static int co_fn read_entries(const index_query *q, const entry_range *range, index_entries *ret)
{
    request *rq = q->rq;
    value_walk w = {q->c, rq, q->cmd, q->index, range->search, range->between, PAGE};
    if (range->search->match == INDEX_EQUAL)
        w.page = range->wanted;
    must(range->search->n);
    arena_init(&w.kept, 64 << 10);
    int r = walk_values(&w);
    trim_found(&w);
    *ret = (index_entries){.n = (uint32_t)w.found.n, .more = w.more};
    ret->p = arena_array(rq->arena, index_entry, w.found.n);
    for (size_t i = 0; i < w.found.n; i++)
        ret->p[i] =
            (index_entry){arena_copy(rq->arena, w.found.p[i].position), w.found.p[i].timestamp};
    vec_done(&w.found);
    arena_done(&w.kept);
    return r;
}

/* A read does not wait for the build, because an upgrade may rebuild an index that is in use. */
static bool can_answer(const index_query *q, const index_search *search)
{
    return coordinator_has_built(q->c, q->index) && search->n &&
           !(q->index->analyzer && search->match == INDEX_RANGE);
}

index_sample co_fn ordered_index_sample(coordinator *c, const request *rq, const index_def *ix,
                                        const read_command *cmd)
{
    err_info ignored;
    request own = *rq;
    index_search search = index_search_of(ix, &cmd->index, rq->arena);
    value_walk w = {c, &own, cmd, ix, &search, .page = SAMPLE, .sampling = true};
    index_sample sample = {0};
    own.err = &ignored;
    arena_init(&w.kept, 8 << 10);
    if (can_answer(&(index_query){.c = c, .index = ix}, &search) && walk_values(&w) == 0)
        sample = (index_sample){.complete = !w.more, .n = (uint32_t)w.found.n};
    if (sample.n && search.match == INDEX_EQUAL)
        sample.reach = arena_copy(rq->arena, w.found.p[sample.n - 1].position);
    vec_done(&w.found);
    arena_done(&w.kept);
    return sample;
}

static int co_fn read_rows(const index_query *q, read_result **ret)
{
    static const entry_source source = {.can_answer = can_answer, .read = read_entries};
    return index_scan_run(q, &source, ret);
}

const index_kind ordered_index = {.derive = index_derive,
                                  .read = read_rows,
                                  .reconcile = index_reconcile_by_key,
                                  .has_new_format = index_has_long_forms};
