/* stale_runs.c: see stale_runs.h. */
#include "storage/index/stale_runs.h"

#include <stdlib.h>
#include <sys/param.h>

#include "base/alloc.h"
#include "storage/sstable/sstable.h"

/* The map of values has no arena, and so no seed. VALUES_MAX bounds the cost of colliding ones. */
enum { VALUES_MAX = 16384, RANGES_MAX = 16, RUNS_MAX = 1024 /* of a search */ };
enum { BLOCK_BYTES = 4096 }; /* the approximate size of a block of rows */

typedef struct stale_run {
    place_range places;
    int64_t since_s;
} stale_run;

typedef struct stale_search {
    vec(stale_run) runs; /* ascending, without overlap */
    term_search terms;   /* its bounds lie in `room` */
    uint8_t room[];
} stale_search;

static void free_search(stale_search *t)
{
    vec_done(&t->runs);
    free(t);
}

void stale_runs_init(stale_runs *s)
{
    *s = (stale_runs){.lock = PTHREAD_MUTEX_INITIALIZER};
}

void stale_runs_done(stale_runs *s)
{
    for (size_t i = 0; i < s->ranges.n; i++)
        free_search(s->ranges.p[i]);
    vec_done(&s->ranges);
    const map_slot *value;
    for (size_t at = 0; (value = map_next(&s->values, &at));)
        free_search(value->value);
    map_done(&s->values);
    pthread_mutex_destroy(&s->lock);
}

/* Whether the range `outer` includes all terms of the search `inner`. */
static bool contains(const term_search *outer, const term_search *inner)
{
    if (bytes_cmp(outer->from, inner->from) > 0 || !outer->to.p)
        return bytes_cmp(outer->from, inner->from) <= 0;
    return inner->match == TERM_EQUAL ? bytes_cmp(inner->from, outer->to) < 0
                                      : inner->to.p && bytes_cmp(inner->to, outer->to) <= 0;
}

/* Returns the position of the range with exactly these bounds, or the number of ranges if there is
 * none. */
static size_t find_range(const stale_runs *s, const term_search *terms)
{
    size_t i = 0;
    while (i < s->ranges.n &&
           !(contains(&s->ranges.p[i]->terms, terms) && contains(terms, &s->ranges.p[i]->terms)))
        i++;
    return i;
}

/* Returns the index of the first run of stale postings that does not end before the row position
 * `place`. */
static size_t find_run(const stale_search *t, uint64_t place)
{
    size_t low = 0, high = t->runs.n;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (t->runs.p[middle].places.last < place)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static stale_search *remove_range(stale_runs *s, size_t i)
{
    stale_search *t = s->ranges.p[i];
    for (s->ranges.n--; i < s->ranges.n; i++)
        s->ranges.p[i] = s->ranges.p[i + 1];
    return t;
}

static stale_search *new_search(const term_search *terms)
{
    const bytes from = terms->from, to = terms->to;
    stale_search *t = xzalloc(sizeof *t + from.n + to.n);
    put_bytes(put_bytes(t->room, from), to);
    t->terms = (term_search){.match = terms->match,
                             .from = bytes_of(t->room, from.n),
                             .to = to.p ? bytes_of(t->room + from.n, to.n) : BYTES_NULL};
    return t;
}

/* Returns the record of stale postings for a range search, creates it if necessary, and marks it as
 * the most recent. A full list loses its oldest entry. */
static stale_search *use_range(stale_runs *s, const term_search *terms)
{
    const size_t i = find_range(s, terms);
    stale_search *t = i < s->ranges.n ? remove_range(s, i) : new_search(terms);
    if (s->ranges.n == RANGES_MAX)
        free_search(remove_range(s, 0));
    vec_push(&s->ranges, t);
    return t;
}

/* No term is a prefix of another, so different searches have different names. */
static bytes name_of(const term_search *terms)
{
    return terms->joined.p ? terms->joined : terms->from;
}

/* Returns the record of stale postings for an equality search, and creates it if necessary. Returns
 * NULL if there is no room for another. */
static stale_search *use_value(stale_runs *s, const term_search *terms)
{
    stale_search *t = map_get(&s->values, name_of(terms));
    if (t || s->values.n == VALUES_MAX)
        return t;
    t = new_search(&(term_search){.match = TERM_EQUAL, .from = name_of(terms)});
    map_put(&s->values, t->terms.from, t);
    return t;
}

/* Lists the recorded searches that include `terms`, so that their runs apply to it. Returns their
 * number. */
static size_t list_covering(const stale_runs *s, const term_search *terms,
                            const stale_search *ret[static RANGES_MAX + 1])
{
    ret[0] = terms->match == TERM_EQUAL ? map_get(&s->values, name_of(terms)) : NULL;
    size_t n = ret[0] != NULL;
    for (size_t i = 0; i < s->ranges.n; i++)
        if (contains(&s->ranges.p[i]->terms, terms))
            ret[n++] = s->ranges.p[i];
    return n;
}

/* Replaces the runs that the new one overlaps by their union. */
static void merge_run(stale_search *t, stale_run run)
{
    const size_t at = find_run(t, run.places.first);
    size_t end = at;
    for (; end < t->runs.n && t->runs.p[end].places.first <= run.places.last; end++) {
        const stale_run *old = &t->runs.p[end];
        run.places.first = MIN(run.places.first, old->places.first);
        run.places.last = MAX(run.places.last, old->places.last);
        run.since_s = MAX(run.since_s, old->since_s);
    }
    const size_t following = t->runs.n - end;
    if (end == at && t->runs.n == RUNS_MAX)
        return;
    if (end == at)
        vec_push(&t->runs, run);
    memmove(t->runs.p + at + 1, t->runs.p + end, following * sizeof run);
    t->runs.p[at] = run;
    t->runs.n = at + 1 + following;
}

void stale_runs_add(stale_runs *s, const index_lookup *q, place_range run)
{
    pthread_mutex_lock(&s->lock);
    stale_search *t =
        q->terms.match == TERM_EQUAL ? use_value(s, &q->terms) : use_range(s, &q->terms);
    if (t)
        merge_run(t, (stale_run){run, q->now_s});
    pthread_mutex_unlock(&s->lock);
}

place_range stale_runs_find(stale_runs *s, const index_lookup *q, uint64_t place)
{
    place_range found = {UINT64_MAX, UINT64_MAX};
    const stale_search *covering[RANGES_MAX + 1];
    pthread_mutex_lock(&s->lock);
    for (size_t i = list_covering(s, &q->terms, covering); i-- > 0;) {
        const stale_search *t = covering[i];
        size_t at = find_run(t, place);
        while (at < t->runs.n && t->runs.p[at].since_s > q->now_s)
            at++;
        if (at < t->runs.n && t->runs.p[at].places.first < found.first)
            found = t->runs.p[at].places;
    }
    pthread_mutex_unlock(&s->lock);
    return found;
}

static double measure_runs(const stale_search *t, place_range places, int64_t now_s)
{
    double sum = 0;
    for (const stale_run *r = t->runs.p + find_run(t, places.first);
         r < t->runs.p + t->runs.n && r->places.first <= places.last; r++)
        if (r->since_s <= now_s)
            sum += sstable_place_offset(MIN(r->places.last, places.last), BLOCK_BYTES) -
                   sstable_place_offset(MAX(r->places.first, places.first), BLOCK_BYTES);
    return sum / (sstable_place_offset(places.last, BLOCK_BYTES) -
                  sstable_place_offset(places.first, BLOCK_BYTES) + 1);
}

double stale_runs_measure(stale_runs *s, const index_lookup *q, place_range places)
{
    double most = 0;
    const stale_search *covering[RANGES_MAX + 1];
    pthread_mutex_lock(&s->lock);
    for (size_t i = list_covering(s, &q->terms, covering); i-- > 0;) {
        const double share = measure_runs(covering[i], places, q->now_s);
        most = MAX(most, share);
    }
    pthread_mutex_unlock(&s->lock);
    return most;
}
