#include "coordinator/stream/survey.h"

#include "coordinator/cluster/versions.h"
#include "coordinator/holdings/holdings.h"
#include "coordinator/placement/local_ranges.h"
#include "coordinator/replicas/gather.h"
#include "coordinator/stream/sources.h"

enum { ASK_US = 2000000 };

/* ---- the member's side ---- */

int survey_handle(void *arg, request *rq, const message *q, buf *reply)
{
    coordinator *c = arg;
    arena *a = rq->arena;
    const char *name = arena_str(a, q->body);
    const keyspace_holdings *k = holdings_of(c, name);
    if (!holdings_version(c, name) || holdings_are_withheld(c))
        return err_set(rq->err, ERR_BOOTSTRAPPING, "this node does not know its ranges yet");
    const key_ranges ready = key_ranges_subtract(record_ranges(k, STATES(RANGE_OWNED), a),
                                                 record_ranges(k, STATES(RANGE_STALE), a), a);
    const holding_filter unsound = {RANGE_INCOMPLETE, .causes = CAUSES_UNSOUND};
    key_ranges_encode(ready, reply);
    key_ranges_encode(key_ranges_subtract(ready, record_ranges(k, REFUSED_RANGES, a), a), reply);
    key_ranges_encode(key_ranges_subtract(ready, record_ranges(k, &unsound, a), a), reply);
    key_ranges_encode(holdings_have_rows(c, name, a)
                          ? record_ranges(k, STATES(RANGE_OWNED | RANGE_KEPT), a)
                          : (key_ranges){0},
                      reply);
    return 0;
}

/* ---- asking ---- */

static held_ranges decode_answer(bytes body, arena *a)
{
    reader in = reader_of(body);
    held_ranges x = {true, .ready = key_ranges_decode(&in, a)};
    x.served = key_ranges_decode(&in, a);
    x.sound = key_ranges_decode(&in, a);
    x.held = key_ranges_decode(&in, a);
    return in.bad ? (held_ranges){0} : x;
}

/* Asks the other live members which ranges of the keyspace they hold, and returns the answers by
 * endpoint. */
static held_ranges *co_fn ask_members(coordinator *c, request *rq, ring *r, const keyspace *ks)
{
    held_ranges *of = arena_array(rq->arena, held_ranges, r->n_endpoints);
    gather *g = gather_new(c, rq, r, env_mono_us(c->home) + ASK_US);
    const bytes name = arena_copy(&g->memory, bytes_str(ks->name));
    for (unsigned i = 0; i < r->n_endpoints; i++) {
        const endpoint *e = &r->endpoints[i];
        if (i != r->local && e->placed && e->alive)
            gather_ask(g, (uint16_t)i, VERB_RANGES_HELD, name);
    }
    gather_wait_all(g);
    for (unsigned i = 0; i < g->n; i++)
        if (g->replies[i]->state == REPLY_ANSWERED)
            of[g->replies[i]->endpoint] = decode_answer(g->replies[i]->body, rq->arena);
    gather_leave(g);
    return of;
}

static void add(key_ranges *to, key_ranges more, arena *a)
{
    *to = key_ranges_union(*to, more, a);
}

survey co_fn survey_keyspace(coordinator *c, request *rq, ring *r, const keyspace *ks)
{
    arena *a = rq->arena;
    survey s = {ask_members(c, rq, r, ks), .is_whole = true};
    const key_ranges all = key_ranges_complement((key_ranges){0}, a);
    for (unsigned i = 0; i < r->n_endpoints; i++) {
        const endpoint *e = &r->endpoints[i];
        if (i == r->local || !e->placed || !(e->alive || sources_is_missing(r, e)))
            continue;
        const key_ranges replicated = ring_member_ranges(r, ring_replication(r, ks), i, a);
        s.is_whole &= s.of[i].has_answered;
        add(&s.sourced, key_ranges_common(replicated, s.of[i].sound, a), a);
        add(&s.stranded,
            key_ranges_subtract(s.of[i].has_answered ? s.of[i].held : all, replicated, a), a);
        if (!s.of[i].has_answered)
            add(&s.awaited, replicated, a);
        if (!e->alive)
            continue;
        add(&s.unready, key_ranges_subtract(replicated, s.of[i].ready, a), a);
        add(&s.fetching, key_ranges_subtract(replicated, s.of[i].served, a), a);
    }
    s.awaited = key_ranges_subtract(s.awaited, s.sourced, a);
    s.fetching = key_ranges_subtract(s.fetching, s.sourced, a);
    s.stranded = key_ranges_subtract(s.stranded, s.sourced, a);
    return s;
}
