/* postings_estimate.c: estimates the postings of a search from a few chunks. See postings.h.
 *
 * It counts the first chunks of a segment's matching lists. If more follow, it extrapolates by the
 * bytes of the file that lie between the first chunk and the last. */
#include <math.h>
#include <sys/param.h>

#include "storage/index/postings.h"

enum {
    COUNTED_POSTINGS = 512,
    COUNTED_CHUNKS = 64,
    COUNTED_SEGMENTS = 2, /* per file; later segments are assumed to be similar */
    BLOCK_BYTES = 3840    /* the approximate size of a block of a terms file */
};

typedef struct list_walk {
    lookup *x;
    sstable_iter *it;
    buf key;
    uint32_t segment;
    place_range places; /* only postings at these places are counted */
    uint64_t postings, chunks;
    bool has_passed; /* the list of an equality has passed places.last */
} list_walk;

static double offset_of(const list_walk *w)
{
    return sstable_place_offset(sstable_iter_place(w->it), BLOCK_BYTES);
}

/* The term of the chunk at the iterator; null if that is not at level 0 of the segment. */
static bytes term_at(const list_walk *w)
{
    bool is_last;
    const bytes name =
        sstable_iter_valid(w->it) ? terms_key_list(sstable_iter_key(w->it), &is_last) : BYTES_NULL;
    return name.p && get_be32(name.p) == w->segment && name.p[TERMS_HEAD_BYTES - 1] == 0
               ? bytes_from(name, TERMS_HEAD_BYTES)
               : BYTES_NULL;
}

static int co_fn seek_key(list_walk *w)
{
    return sstable_iter_seek(w->it, buf_view(&w->key), false, w->x->rq->err);
}

/* Seeks the first list whose term is not less than the bound, which is null for the end of the
 * level. A bound may be a term followed by further bytes, and then lies inside that term's list.
 * Unlike next_list (postings.c), it seeks at once, because it has no position to advance from. */
static int co_fn seek_bound(list_walk *w, bytes bound)
{
    terms_key_begin(&w->key, w->segment, bound.p ? 0 : 1, bound);
    int r = seek_key(w);
    const bytes term = r == 0 ? term_at(w) : BYTES_NULL;
    if (!term.p || bytes_cmp(term, bound) >= 0)
        return r;
    terms_key_begin(&w->key, w->segment, 0, term);
    terms_key_end(&w->key, NO_POSTING);
    buf_u8(&w->key, 0);
    return seek_key(w);
}

/* Seeks the first or the last chunk of the search's postings. */
static int co_fn seek_end(list_walk *w, bool is_last)
{
    const term_search *s = &w->x->q.terms;
    if (s->match != TERM_EQUAL)
        return seek_bound(w, is_last ? s->to : s->from);
    terms_key_begin(&w->key, w->segment, 0, s->from);
    terms_key_end(&w->key, is_last ? w->places.last : w->places.first);
    return seek_key(w);
}

static bool is_inside(const list_walk *w)
{
    const bytes term = term_at(w);
    return term.p && !lookup_is_past_term(w->x, term) && !w->has_passed;
}

static int co_fn count_chunk(list_walk *w)
{
    reader chunk = reader_of(sstable_iter_value(w->it));
    const bool matches = lookup_accepts(w->x, term_at(w));
    for (uint64_t at = 0; matches && rd_left(&chunk) && !chunk.bad;) {
        at = posting_decode(&chunk, at);
        w->postings += at >= w->places.first && at <= w->places.last;
        w->has_passed = at > w->places.last;
    }
    w->chunks++;
    return sstable_iter_next(w->it, w->x->rq->err);
}

/* Counts the postings in the first chunks of a segment, and extrapolates to the rest. Fails with
 * ERR_NOT_FOUND if a pattern has more chunks, because its first terms say nothing about the
 * others. */
static int co_fn walk_lists(list_walk *w, double *ret)
{
    int r = seek_end(w, false);
    const double begin = offset_of(w);
    while (r == 0 && is_inside(w) && w->postings < COUNTED_POSTINGS && w->chunks < COUNTED_CHUNKS)
        r = count_chunk(w);
    *ret = (double)w->postings;
    if (r < 0 || !is_inside(w))
        return r;
    if (w->x->q.terms.accepts)
        return ERR_NOT_FOUND;
    const double counted_bytes = fmax(offset_of(w) - begin, 1);
    r = seek_end(w, true);
    *ret *= fmax((offset_of(w) - begin) / counted_bytes, 1);
    return r;
}

static double count_blocks(place_range p)
{
    return (double)((p.last >> 32) - (p.first >> 32)) + 1;
}

/* Estimates a segment's matching postings at the wanted places. The chunks of one term are sorted
 * by place, so they are counted there directly. The postings of a range of terms are assumed to be
 * spread evenly over the segment. */
static int co_fn estimate_segment(list_walk *w, uint32_t segment, place_range wanted,
                                  place_range whole, double *ret)
{
    w->segment = segment;
    w->places = w->x->q.terms.match == TERM_EQUAL ? wanted : whole;
    w->postings = w->chunks = w->has_passed = 0;
    int r = walk_lists(w, ret);
    *ret *= count_blocks(wanted) / count_blocks(w->places);
    return r;
}

int co_fn postings_estimate(lookup *state, terms_file *f, place_range places, uint64_t *ret)
{
    list_walk w = {state, sstable_iter_new_for(f->table, state->rq->arena)};
    double sum = 0, counted_blocks = 0, blocks = 0;
    unsigned counted = 0;
    int r = 0;
    sstable_iter_keep_blocks(w.it); /* the cursor may need them next */
    for (uint32_t i = 0; i < f->segments.n && r == 0; i++) {
        const place_range whole = {i ? f->segments.p[i - 1].last_posting + 1 : 0,
                                   f->segments.p[i].last_posting};
        const place_range wanted = {MAX(whole.first, places.first), MIN(whole.last, places.last)};
        double n = 0;
        if (wanted.first > wanted.last || !postings_may_exist_in(state, f, i))
            continue;
        blocks += count_blocks(wanted);
        if (counted++ >= COUNTED_SEGMENTS)
            continue;
        r = estimate_segment(&w, i, wanted, whole, &n);
        counted_blocks += count_blocks(wanted);
        sum += n * (1 - stale_runs_measure(&f->stale, &state->q, wanted));
    }
    *ret = counted ? (uint64_t)ceil(fmin(sum * blocks / counted_blocks, (double)f->postings)) : 0;
    sstable_iter_free(w.it);
    buf_done(&w.key);
    return r;
}
