/* stale_runs.c: see stale_runs.h. */
#include "storage/index/stale_runs.h"

#include <stdlib.h>
#include <sys/param.h>

#include "base/alloc.h"

enum { TERMS_MAX = 16, RUNS_MAX = 1024 /* of a term */ };

typedef struct stale_run {
    place_range places;
    int64_t since_s;
} stale_run;

typedef struct stale_term {
    vec(stale_run) runs; /* ascending, without overlap */
    size_t size;
    uint8_t term[];
} stale_term;

static void free_term(stale_term *t)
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
    for (size_t i = 0; i < s->terms.n; i++)
        free_term(s->terms.p[i]);
    vec_done(&s->terms);
    pthread_mutex_destroy(&s->lock);
}

/* Returns the number of terms if this one has no runs. */
static size_t find_term(const stale_runs *s, bytes term)
{
    size_t i = 0;
    while (i < s->terms.n && !bytes_eq(bytes_of(s->terms.p[i]->term, s->terms.p[i]->size), term))
        i++;
    return i;
}

/* Returns the position of the first run that does not end before the place. */
static size_t find_run(const stale_term *t, uint64_t place)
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

static stale_term *remove_term(stale_runs *s, size_t i)
{
    stale_term *t = s->terms.p[i];
    for (s->terms.n--; i < s->terms.n; i++)
        s->terms.p[i] = s->terms.p[i + 1];
    return t;
}

/* Moves the term to the end of the list, or adds it there in place of the first. */
static stale_term *use_term(stale_runs *s, bytes term)
{
    const size_t i = find_term(s, term);
    stale_term *t = i < s->terms.n ? remove_term(s, i) : xzalloc(sizeof *t + term.n);
    t->size = term.n;
    put_bytes(t->term, term);
    if (s->terms.n == TERMS_MAX)
        free_term(remove_term(s, 0));
    vec_push(&s->terms, t);
    return t;
}

/* Replaces the runs that the new one overlaps by their union. */
static void merge_run(stale_term *t, stale_run run)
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

void stale_runs_add(stale_runs *s, bytes term, place_range run, int64_t now_s)
{
    pthread_mutex_lock(&s->lock);
    merge_run(use_term(s, term), (stale_run){run, now_s});
    pthread_mutex_unlock(&s->lock);
}

place_range stale_runs_find(stale_runs *s, bytes term, uint64_t place, int64_t now_s)
{
    place_range found = {UINT64_MAX, UINT64_MAX};
    pthread_mutex_lock(&s->lock);
    const size_t i = find_term(s, term);
    const stale_term *t = i < s->terms.n ? s->terms.p[i] : NULL;
    size_t at = t ? find_run(t, place) : 0;
    while (t && at < t->runs.n && t->runs.p[at].since_s > now_s)
        at++;
    if (t && at < t->runs.n)
        found = t->runs.p[at].places;
    pthread_mutex_unlock(&s->lock);
    return found;
}
