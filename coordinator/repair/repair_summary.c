/* repair_summary.c: the repair state of a table.
 *
 * Computing it compares each of the node's ranges with each record, and monitoring asks for every
 * table every few seconds. So a summary is cached until the table's records, its replication or the
 * ring's tokens change.
 */
#include <stdlib.h>

#include "base/alloc.h"
#include "base/hash.h"
#include "base/must.h"
#include "coordinator/repair/repair.h"
#include "coordinator/repair/repair_internal.h"
#include "coordinator/repair/repaired.h"

typedef struct cached_summary {
    uuid table;
    uint64_t replication; /* a hash of its options */
    int64_t computed_us;  /* wall clock; which proofs are from the future depends on it */
    repair_summary summary;
} cached_summary;

typedef struct repair_summaries {
    pthread_mutex_t lock; /* guards the rest */
    map by_table;
    token_ring *placed; /* the tokens that the summaries are valid for; a reference */
    uint64_t changes;   /* counts the writes to system.ilion_repairs */
} repair_summaries;

static uint64_t replication_hash(const keyspace *ks)
{
    uint64_t h = (uint64_t)ks->placed_us;
    for (unsigned i = 0; i < ks->replication.n; i++) {
        h = hash_seeded(bytes_str(ks->replication.p[i].name), h);
        h = hash_seeded(bytes_str(ks->replication.p[i].value), h);
    }
    return h;
}

static void repair_summaries_clear(repair_summaries *all)
{
    const map_slot *s;
    for (size_t i = 0; (s = map_next(&all->by_table, &i));)
        free(s->value);
    map_done(&all->by_table);
    all->by_table = (map){0};
    if (all->placed)
        all->placed = token_ring_unref(all->placed);
}

repair_summaries *repair_summaries_new(void)
{
    repair_summaries *all = xzalloc(sizeof *all);
    pthread_mutex_init(&all->lock, NULL);
    return all;
}

repair_summaries *repair_summaries_free(repair_summaries *all)
{
    repair_summaries_clear(all);
    pthread_mutex_destroy(&all->lock);
    free(all);
    return NULL;
}

void repair_summaries_forget(coordinator *c, const uuid *table)
{
    repair_summaries *all = c->repair_summaries;
    pthread_mutex_lock(&all->lock);
    all->changes++;
    free(map_del(&all->by_table, uuid_bytes(table)));
    pthread_mutex_unlock(&all->lock);
}

/* Fills in x->summary, or returns false. */
static bool cache_get(coordinator *c, const ring *r, cached_summary *x, uint64_t *ret_changes)
{
    repair_summaries *all = c->repair_summaries;
    pthread_mutex_lock(&all->lock);
    const cached_summary *old = map_get(&all->by_table, uuid_bytes(&x->table));
    bool found = old && old->replication == x->replication && all->placed == r->placed &&
                 old->computed_us < x->computed_us + PROOF_CLOCK_SKEW_US;
    if (found)
        x->summary = old->summary;
    *ret_changes = all->changes;
    pthread_mutex_unlock(&all->lock);
    return found;
}

/* Does not cache a summary if records were written while it was computed. */
static void cache_put(coordinator *c, const ring *r, const cached_summary *x, uint64_t changes)
{
    schema *newest = coordinator_newest_schema(c);
    size_t n_tables = newest->n_tables;
    schema_unref(newest);
    repair_summaries *all = c->repair_summaries;
    pthread_mutex_lock(&all->lock);
    bool mostly_dropped = all->by_table.n > 2 * n_tables;
    if (all->placed != r->placed || mostly_dropped) {
        repair_summaries_clear(all);
        all->placed = token_ring_ref(r->placed);
    }
    if (changes == all->changes) {
        cached_summary *copy = xzalloc(sizeof *copy);
        *copy = *x;
        free(map_put(&all->by_table, uuid_bytes(&copy->table), copy));
    }
    pthread_mutex_unlock(&all->lock);
}

static int co_fn compute(coordinator *c, request *rq, const table *t, const ring *r,
                         repair_summary *ret)
{
    proofs known;
    repair_sessions all;
    repair_request q = {.keyspace = t->keyspace};
    unsigned repaired = 0;
    int result = repair_find_sessions(rq, &q, r, ring_replication(r, t->in), &all);
    if (result < 0 || !all.n_ranges)
        return result;
    result = proofs_load(c, rq, PROOF_TIME, &t->id, &known);
    if (result < 0)
        return result;
    *ret = (repair_summary){.replicated = true, .repaired_at_us = INT64_MAX};
    for (unsigned i = 0; i < all.n; i++)
        for (unsigned k = 0; k < all.list[i].n_ranges; k++) {
            int64_t at = proofs_since(&known, &all.list[i].ranges[k]);
            ret->repaired_at_us = at < ret->repaired_at_us ? at : ret->repaired_at_us;
            repaired += at > 0;
        }
    ret->share = (double)repaired / all.n_ranges;
    return 0;
}

int co_fn repair_summarize(coordinator *c, request *rq, const table *t, repair_summary *ret)
{
    uint64_t changes;
    *ret = (repair_summary){0};
    if ((t->flags & TABLE_VIRTUAL) || !keyspace_is_replicated(t->in))
        return 0;
    int result = 0;
    ring *r = coordinator_ring(c, rq->env);
    cached_summary x = {t->id, replication_hash(t->in), env_now_us(rq->env)};
    if (!cache_get(c, r, &x, &changes) && (result = compute(c, rq, t, r, &x.summary)) == 0)
        cache_put(c, r, &x, changes);
    ring_unref(r);
    *ret = x.summary;
    return result;
}

/* ---- by range ---- */

static bool is_in_span(const token_range *x, const bytes span[2])
{
    return !span[0].p || token_range_overlaps(x, &(token_range){span[0], span[1]});
}

int co_fn repair_list_sections(coordinator *c, request *rq, const table *t, const bytes span[2],
                               repair_section **ret)
{
    proofs known;
    repair_sessions all = {0};
    repair_section *list = NULL;
    unsigned n = 0;
    ring *r = coordinator_ring(c, rq->env);
    const replication *rep = ring_replication(r, t->in);
    int result = proofs_load(c, rq, PROOF_TIME, &t->id, &known);
    if (result == 0 && rep)
        result = repair_find_sessions(rq, &(repair_request){t->keyspace}, r, rep, &all);
    for (unsigned i = 0; i < all.n; i++)
        for (unsigned k = 0; k < all.list[i].n_ranges; k++) {
            const token_range *x = &all.list[i].ranges[k];
            if (!is_in_span(x, span))
                continue;
            list = arena_grow(rq->arena, list, n, sizeof *list);
            list[n++] = (repair_section){arena_copy(rq->arena, x->left),
                                         arena_copy(rq->arena, x->right), proofs_since(&known, x)};
        }
    ring_unref(r);
    *ret = list;
    return result < 0 ? result : (int)n;
}

bool repair_overlaps(const repair_status *s, const bytes span[2])
{
    const repair_sessions *all = &container_of(s, repair_job, status)->sessions;
    bool found = !span[0].p;
    for (unsigned i = 0; i < all->n; i++)
        for (unsigned k = 0; k < all->list[i].n_ranges && !found; k++)
            found = is_in_span(&all->list[i].ranges[k], span);
    return found;
}
