/* search.c: merges the candidates of memtables, SSTables and graph segments. See vector.h.
 *
 * Each source supplies its best `width` candidates with an upper bound of their scores. When these
 * are used up and the source could still have better rows than the caller has, it is searched again
 * with a greater width.
 */
#include <math.h>

#include "base/map.h"
#include "storage/core/failure.h"
#include "storage/vector/graphs.h"
#include "storage/vector/memtable_codes.h"
#include "storage/vector/vector_scan.h"

/* The first width for up to COUNT_USUAL rows. A segment supplies it by a walk of its own width. */
enum { COUNT_USUAL = 10, WIDTH_USUAL = 32, WIDTH_GROWTH = 4 };
/* Up to so many nodes of a segment are searched exactly. */
enum { EXACT_NODES_MAX = 2000 };
/* Equal vectors have bounds above their score. So many in a row end the search. */
enum { TIES_MAX = 100 };

typedef struct source {
    memtable *memtable; /* or */
    sstable *sstable;
    graph_file *file;             /* NULL: the source is scanned */
    const graph_segment *segment; /* of the file */
    uint32_t first, end;          /* nodes that may lie in the query's ranges */
    size_t width;
    ranking candidates; /* sorted; the rank is the negated bound */
    vec(buf) keys;      /* [id] of a scanned source; a segment's ids are nodes */
    size_t taken;
    bool complete; /* no candidate was left out */
} source;

typedef struct search {
    storage *storage;
    const request *rq;
    const vector_query *q;
    table_version *version;
    vec(source) sources;
    arena arena;
    graph_node *query[2]; /* [has_codes] */
    walk walk;
    buf key;
    map offered;      /* keys */
    ranking accepted; /* the best scores, negated */
    unsigned ties;
    uint64_t scanned; /* entries of the first memtable */
} search;

static bool is_before_end(bytes key, const key_range *r)
{
    return bytes_is_null(r->to) || bytes_cmp(key, r->to) < 0;
}

/* Whether the ranges hold a key between these two, inclusive. */
static bool ranges_touch(const vector_query *q, bytes first, bytes last)
{
    unsigned low = 0, high = q->n_ranges;
    while (low < high) {
        unsigned middle = (low + high) / 2;
        if (is_before_end(first, &q->ranges[middle]))
            high = middle;
        else
            low = middle + 1;
    }
    return low < q->n_ranges && bytes_cmp(q->ranges[low].from, last) <= 0;
}

static const graph_node *query_node(search *x, const node_format *f)
{
    graph_node **query = &x->query[f->has_codes];
    if (!*query) {
        *query = arena_alloc(&x->arena, f->size);
        node_encode(f, x->q->vector, *query);
    }
    return *query;
}

/* ---- a source without a graph ---- */

static void offer_key(source *from, bytes key, float score)
{
    ranking *best = &from->candidates;
    uint32_t id = best->n < from->width ? (uint32_t)best->n : best->p[0].id;
    if (!ranking_offer(best, from->width, (ranked){-score, id}))
        return;
    if (id == from->keys.n)
        vec_push(&from->keys, (buf){0});
    from->keys.p[id].n = 0;
    buf_bytes(&from->keys.p[id], key);
}

static int co_fn scan_range(search *x, source *from, vector_scan *v, const key_range *range)
{
    const vector_index *index = &x->q->index;
    int r = vector_scan_seek(v, range->from.p ? range->from : BYTES_EMPTY, x->rq->err);
    while (r == 0 && v->scan.valid && is_before_end(v->scan.key, range)) {
        x->scanned += from->memtable == x->version->memtables[0];
        if (v->has_vector)
            offer_key(
                from, v->scan.key,
                similarity_score(index->similarity, x->q->vector, v->vector, index->dimension));
        r = walk_pace(&x->walk);
        if (r == 0)
            r = vector_scan_next(v, x->rq->err);
    }
    return r;
}

static int co_fn scan_entries(search *x, source *from)
{
    vector_scan v;
    int r = 0;
    vector_scan_init(&v, x->storage->o.partitioner, &x->q->index);
    if (from->memtable)
        scan_add_memtable(&v.scan, from->memtable);
    else
        scan_add_sstable(&v.scan, from->sstable);
    for (unsigned i = 0; r == 0 && i < x->q->n_ranges; i++)
        r = scan_range(x, from, &v, &x->q->ranges[i]);
    vector_scan_done(&v);
    from->complete = from->candidates.n < from->width;
    if (r < 0)
        failure_note(x->storage, r, x->rq->err);
    return r;
}

/* ---- the codes of a memtable ---- */

static bool touches_stripe(const vector_query *q, const memtable *m, unsigned stripe)
{
    const uint8_t first = memtable_stripe_start(m, stripe),
                  next = memtable_stripe_start(m, stripe + 1);
    return stripe + 1 == m->n_stripes ||
           ranges_touch(q, bytes_of(&first, stripe > 0), bytes_of(&next, 1));
}

/* Codes are not in key order, so the rows of a partition are found sooner by a scan. */
static bool suits_codes(const vector_query *q, const source *from)
{
    return from->memtable && node_can_have_codes(&q->index) && q->n_ranges &&
           (!q->ranges->from.p || !q->ranges->to.p ||
            key_head(q->ranges->from, 0) != key_head(q->ranges->to, 0));
}

/* Gives up where codes are missing, or most are those of overwritten vectors. */
static int co_fn scan_codes(search *x, source *from)
{
    memtable *m = from->memtable;
    const size_t most = 2 * memtable_count(m).rows;
    size_t n = 0;
    int r = 0;
    codes_scan c;
    codes_scan_init(&c, m, &x->q->index, &x->arena);
    const graph_node *query = query_node(x, &c.format);
    for (unsigned stripe = 0; r == 0 && stripe < m->n_stripes; stripe++) {
        if (!touches_stripe(x->q, m, stripe))
            continue;
        for (codes_scan_enter(&c, stripe); r == 0 && n <= most && codes_scan_next(&c); n++) {
            if (ranges_touch(x->q, c.key, c.key))
                offer_key(from, c.key, node_best_score(&c.format, query, c.node, true));
            r = walk_pace(&x->walk);
        }
    }
    x->scanned += m == x->version->memtables[0] ? n : 0;
    if (c.is_incomplete || n > most)
        from->candidates.n = 0;
    else
        from->complete = from->candidates.n < from->width;
    return r;
}

/* ---- a segment of a graph ---- */

static void enter_segment(search *x, const graph_segment *g)
{
    x->walk.segment = g;
    x->walk.query = query_node(x, &g->format);
}

/* The number of nodes whose keys are less than `key`. */
static int co_fn count_before(search *x, bytes key, uint32_t *ret)
{
    uint32_t low = 0, high = x->walk.segment->vectors;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        int r = graph_file_read_key(&x->walk, middle, &x->key);
        if (r < 0)
            return r;
        if (bytes_cmp(buf_view(&x->key), key) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    *ret = low;
    return 0;
}

static int co_fn select_nodes(search *x, source *from)
{
    const graph_segment *g = from->segment;
    const key_range *first = x->q->ranges, *last = first + x->q->n_ranges - 1;
    int r = 0;
    from->end = g->vectors;
    if (bytes_cmp(first->from, g->first_key) > 0)
        r = count_before(x, first->from, &from->first);
    if (r == 0 && !is_before_end(g->last_key, last))
        r = count_before(x, last->to, &from->end);
    return r;
}

static bool offer_node(search *x, source *from, uint32_t id, const graph_node *node)
{
    bool certain = from->end - from->first <= EXACT_NODES_MAX;
    float bound = node_best_score(&from->segment->format, x->walk.query, node, certain);
    return ranking_offer(&from->candidates, from->width, (ranked){-bound, id});
}

static int co_fn scan_nodes(search *x, source *from)
{
    const graph_node *node;
    int r = 0;
    for (uint32_t id = from->first; r == 0 && id < from->end; id++)
        if ((r = walk_get(&x->walk, id, &node)) == 0) {
            offer_node(x, from, id, node);
            r = walk_pace(&x->walk);
        }
    from->complete = from->candidates.n < from->width;
    return r;
}

/* Twins have one bound, so the first that is refused is the last to try. */
static int co_fn offer_twins(search *x, source *from, uint32_t id)
{
    const graph_node *node;
    int r = 0;
    while (r == 0 && id < from->end && (r = walk_get(&x->walk, id, &node)) == 0) {
        if ((id >= from->first && !offer_node(x, from, id, node)) || node->twin <= id)
            break;
        id = node->twin;
        r = walk_pace(&x->walk);
    }
    return r;
}

static int co_fn search_segment(search *x, source *from)
{
    const graph_segment *g = from->segment;
    enter_segment(x, g);
    int r = from->end ? 0 : select_nodes(x, from);
    if (r < 0)
        return r;
    if (from->end <= from->first + EXACT_NODES_MAX)
        return scan_nodes(x, from);
    /* The walk ignores the ranges, and is wider in proportion to what they leave out. */
    uint32_t selected = from->end - from->first;
    double wanted = (double)g->width * (double)from->width / WIDTH_USUAL * g->vectors / selected;
    size_t width = (size_t)fmin(ceil(wanted), selected);
    if (!walk_pays(width, selected))
        return scan_nodes(x, from);
    r = walk_search(&x->walk, width);
    for (size_t i = 0; r == 0 && i < x->walk.best.n; i++)
        r = offer_twins(x, from, x->walk.best.p[i].id);
    return r;
}

/* ---- all sources ---- */

static void add_sstable(search *x, sstable *of, graph_file *f)
{
    const sstable_stats *st = sstable_get_stats(of);
    if (!f && ranges_touch(x->q, st->min_key, st->max_key))
        vec_push(&x->sources, (source){.sstable = of});
    for (size_t i = 0; f && i < f->segments.n; i++) {
        const graph_segment *g = &f->segments.p[i];
        if (ranges_touch(x->q, g->first_key, g->last_key))
            vec_push(&x->sources, (source){.sstable = of, .file = f, .segment = g});
    }
}

/* A graph that cannot be read is replaced by a scan of its SSTable. Other errors are returned. */
static int replace_if_damaged(search *x, const source *from, int result)
{
    graph_file *f = from->file;
    sstable *of = from->sstable;
    if (!f || (result != ERR_CORRUPT && result != ERR_IO && result != ERR_EOF))
        return result;
    attached_report_damage(x->storage, &f->base, x->rq->err);
    *x->rq->err = (err_info){0};
    for (source *other = x->sources.p; other < x->sources.p + x->sources.n; other++)
        if (other->file == f) {
            other->complete = true;
            other->taken = other->candidates.n;
        }
    add_sstable(x, of, NULL);
    return 0;
}

static int co_fn widen(search *x, source *from)
{
    size_t more = x->q->count > COUNT_USUAL ? x->q->count - COUNT_USUAL : 0;
    /* Codes give loose bounds, so they supply more. If that is too few, they may be too coarse. */
    const bool by_codes = !from->width && suits_codes(x->q, from);
    from->width = from->width ? WIDTH_GROWTH * from->width
                              : (by_codes ? WIDTH_GROWTH : 1) * (WIDTH_USUAL + more);
    from->candidates.n = from->taken = 0;
    int r = from->file ? search_segment(x, from) : (by_codes ? scan_codes : scan_entries)(x, from);
    ranking_sort(&from->candidates);
    return r < 0 ? replace_if_damaged(x, from, r) : 0;
}

/* The least rank that a candidate may have, and that the caller has not seen. */
static float next_rank(const source *from)
{
    const ranking *c = &from->candidates;
    return !c->n ? -INFINITY : c->p[from->taken < c->n ? from->taken : c->n - 1].rank;
}

/* NULL: no source can improve the result. */
static source *choose_source(search *x)
{
    source *best = NULL;
    for (source *from = x->sources.p; from < x->sources.p + x->sources.n; from++)
        if ((!from->complete || from->taken < from->candidates.n) &&
            (!best || next_rank(from) < next_rank(best)))
            best = from;
    bool full = x->accepted.n == x->q->count;
    return best && full && (next_rank(best) >= x->accepted.p[0].rank || x->ties > TIES_MAX) ? NULL
                                                                                            : best;
}

static int co_fn check_key(search *x, bytes key)
{
    float score;
    if (!ranges_touch(x->q, key, key) || map_get(&x->offered, key))
        return 0;
    map_put(&x->offered, arena_copy(&x->arena, key), x);
    int r = x->q->check(x->q->arg, key, &score);
    if (r <= 0)
        return r;
    bool improved = ranking_offer(&x->accepted, x->q->count, (ranked){-score, 0});
    x->ties = !improved && -score == x->accepted.p[0].rank ? x->ties + 1 : 0;
    return 0;
}

static int co_fn take_candidate(search *x, source *from)
{
    uint32_t id = from->candidates.p[from->taken++].id;
    if (!from->file)
        return check_key(x, buf_view(&from->keys.p[id]));
    enter_segment(x, from->segment);
    int r = graph_file_read_key(&x->walk, id, &x->key);
    return r < 0 ? replace_if_damaged(x, from, r) : check_key(x, buf_view(&x->key));
}

static void search_done(search *x)
{
    for (source *from = x->sources.p; from < x->sources.p + x->sources.n; from++) {
        for (size_t i = 0; i < from->keys.n; i++)
            buf_done(&from->keys.p[i]);
        vec_done(&from->keys);
        vec_done(&from->candidates);
    }
    vec_done(&x->sources);
    vec_done(&x->accepted);
    walk_done(&x->walk);
    buf_done(&x->key);
    arena_done(&x->arena);
}

int co_fn storage_find_nearest(storage *s, const request *rq, const vector_query *q)
{
    must_be(s, STORAGE_MAGIC);
    must(q->count > 0);
    storage_table *t = table_find(s, &q->table);
    TABLE_HOLD(t, rq->env);
    if (!t)
        return 0;
    search x = {s, rq, q, table_version_ref(t), .walk = {rq, node_rank}};
    table_version *v = x.version;
    graph_file **files = arena_array(rq->arena, graph_file *, v->n_sstables);
    arena_init(&x.arena, 8192);
    x.offered.arena = &x.arena;
    for (unsigned i = 0; i < v->n_memtables; i++)
        if (!memtable_is_empty(v->memtables[i]))
            vec_push(&x.sources, (source){.memtable = v->memtables[i]});
    for (unsigned i = 0; i < v->n_sstables; i++) {
        files[i] = graphs_find(v->sstables[i], &q->index);
        if (files[i])
            files[i]->searched_us = env_mono_us(rq->env);
        else
            attached_report_missing(s, t);
        add_sstable(&x, v->sstables[i], files[i]);
    }
    int r = 0;
    for (source *from; r == 0 && (from = choose_source(&x));) {
        r = from->taken < from->candidates.n ? take_candidate(&x, from) : widen(&x, from);
        if (r == 0)
            r = walk_pace(&x.walk);
    }
    search_done(&x);
    for (unsigned i = 0; i < v->n_sstables; i++)
        attached_file_unref((attached_file *)files[i]);
    table_version_leave(s, v);
    attached_report_scan(s, t, rq->env, x.scanned);
    return r;
}
