/* Pulls ranges from the members that have rows there, whether they are replicas or not. That could
 * revive deleted rows, so it needs an operator's rebuild, or a keyspace that was just empty. */
#include "coordinator/placement/local_ranges.h"
#include "coordinator/recovery/recovery_internal.h"
#include "coordinator/repair/repair_compare.h"
#include "coordinator/stream/rebuild_scope.h"
#include "coordinator/stream/survey.h"
#include "runtime/rare_path.h"

typedef struct held_pull {
    const rebuild_scope *scope;
    unsigned causes;
} held_pull;

/* Returns the ranges that this node, which has joined without streaming, has rebuilt from former
 * owners that have rows. If another unstreamed node was rebuilt before, it counts as a former
 * owner, and has no rows. */
static key_ranges find_rebuilt(const keyspace_work *w, const survey *s)
{
    arena *a = w->rq->arena;
    key_ranges found = {0};
    ring *former = ring_without_unstreamed(w->ring, a);
    for (unsigned i = 0; i < former->n_endpoints; i++)
        found = key_ranges_union(
            found,
            key_ranges_common(s->of[i].held,
                              ring_member_ranges(former, ring_replication(w->ring, w->ks), i, a),
                              a),
            a);
    ring_unref(former);
    return found;
}

static int co_fn pull_from(const keyspace_work *w, uint16_t member, key_ranges ranges)
{
    repair_part part = {.ring = w->ring,
                        .others = &member,
                        .n_others = 1,
                        .pull = true,
                        .stop = &w->c->tasks.stopping};
    int r = 0;
    for (unsigned i = 0; i < w->tables.n * ranges.n && r == 0; i++) {
        part.table = w->tables.p[i / ranges.n];
        part.from = ranges.p[i % ranges.n].from;
        part.to = ranges.p[i % ranges.n].to;
        REACHED("a node pulls rows from a member that may be no replica");
        r = repair_compare(w->c, &part, &(repair_sums){0}, w->rq->err);
    }
    return r;
}

static int co_fn pull_keyspace(const keyspace_work *w, void *arg)
{
    const held_pull *x = arg;
    arena *a = w->rq->arena;
    const holding_filter f = {RANGE_INCOMPLETE, .causes = x->causes};
    key_ranges due = record_ranges(holdings_of(w->c, w->ks->name), &f, a);
    if (x->scope->ranges.n)
        due = key_ranges_common(due, x->scope->ranges, a);
    due = key_ranges_common(due, work_ranges(w, RANGE_OWNED), a);
    if (!due.n || (x->scope->keyspace && strcmp(x->scope->keyspace, w->ks->name) != 0))
        return 0;
    const survey s = survey_keyspace(w->c, w->rq, w->ring, w->ks);
    if (x->causes != CAUSE_ALTERED)
        due = key_ranges_subtract(due, s.sourced, a);
    if (w->ring->endpoints[w->ring->local].unstreamed)
        due = key_ranges_subtract(due, find_rebuilt(w, &s), a);
    key_ranges done = s.is_whole ? due : (key_ranges){0};
    int r = 0;
    for (uint16_t i = 0; i < w->ring->n_endpoints && r == 0; i++) {
        if (rebuild_allows_sender(x->scope, w->ring, i))
            r = pull_from(w, i, key_ranges_common(due, s.of[i].held, a));
        else
            done = key_ranges_subtract(done, s.of[i].held, a);
    }
    if (r == 0 && (r = work_check(w)) == 0)
        holdings_complete(w->c, w->ks, NULL, x->causes & CAUSE_UNSOURCED, done);
    return r;
}

int co_fn recovery_pull_held(coordinator *c, const rebuild_scope *scope, unsigned causes,
                             err_info *err)
{
    return recovery_each_keyspace(c, RANGE_INCOMPLETE, pull_keyspace, &(held_pull){scope, causes},
                                  err);
}
