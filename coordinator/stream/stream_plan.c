#include "coordinator/stream/stream_plan.h"

#include <stdlib.h>

#include "base/must.h"
#include "coordinator/placement/local_ranges.h"
#include "coordinator/stream/sources.h"

typedef struct replicas {
    uint16_t list[RING_NODES_MAX];
    unsigned n;
} replicas;

static bool has(const replicas *r, uint16_t x)
{
    return replicas_contain(r->list, r->n, x);
}

/* ---- dividing the ring into ranges ---- */

static int by_key(const void *a, const void *b)
{
    return bytes_cmp(((const ring_token *)a)->token, ((const ring_token *)b)->token);
}

/* The sorted tokens of both placements. Between two of them, neither placement changes replicas. */
static unsigned all_tokens(const ring *r, const ring *other, arena *a, ring_token **ret)
{
    unsigned n = r->n_tokens + (other ? other->n_tokens : 0), kept = 0;
    ring_token *all = arena_array(a, ring_token, n + 1);
    if (r->n_tokens)
        memcpy(all, r->tokens, r->n_tokens * sizeof *all);
    if (other && other->n_tokens)
        memcpy(all + r->n_tokens, other->tokens, other->n_tokens * sizeof *all);
    qsort(all, n, sizeof *all, by_key);
    for (unsigned i = 0; i < n; i++)
        if (!kept || !bytes_eq(all[kept - 1].token, all[i].token))
            all[kept++] = all[i];
    *ret = all;
    return kept;
}

/* ---- choosing the senders of a range ---- */

typedef struct planner {
    const stream_plan_input *q;
    arena *arena;
    stream_plan plan;
    ring *former; /* for the rebuild of a node that has not streamed: without such nodes */
    bool missing[RING_NODES_MAX];      /* by endpoint: it is down, or is this node */
    int source_of[2 * RING_NODES_MAX]; /* 1 + the index in plan.sources; 0: none yet */
} planner;

static void assign_range(planner *x, uint16_t sender, bool whole, key_range k)
{
    must(sender < x->q->ring->n_endpoints && sender != x->q->ring->local);
    int *at = &x->source_of[2 * sender + whole];
    if (!*at) {
        x->plan.sources = arena_grow(x->arena, x->plan.sources, x->plan.n, sizeof *x->plan.sources);
        x->plan.sources[x->plan.n++] = (stream_source){.sender = sender, .whole = whole};
        *at = (int)x->plan.n;
    }
    key_ranges_add(&x->plan.sources[*at - 1].ranges, k, x->arena);
}

static void compare_with(planner *x, uint16_t replica, key_range k)
{
    stream_plan *p = &x->plan;
    unsigned at = 0;
    while (at < p->n_compared && p->compared[at].sender != replica)
        at++;
    if (at == p->n_compared) {
        p->compared = arena_grow(x->arena, p->compared, p->n_compared, sizeof *p->compared);
        p->compared[p->n_compared++] = (stream_source){.sender = replica};
    }
    key_ranges_add(&p->compared[at].ranges, k, x->arena);
}

static void compare_with_live(planner *x, const replicas *all, key_range k)
{
    for (unsigned i = 0; i < all->n; i++)
        if (!x->missing[all->list[i]])
            compare_with(x, all->list[i], k);
}

/* Notes that the plan waits for those of the replicas that are down. */
static void await_down(planner *x, const replicas *all)
{
    for (unsigned i = 0; i < all->n; i++)
        x->plan.is_awaited[all->list[i]] |= !x->q->ring->endpoints[all->list[i]].alive;
}

/* A replica that may lack rows is the last choice of the live ones. */
static unsigned distance(const ring *r, uint16_t i)
{
    const endpoint *e = &r->endpoints[i], *self = &r->endpoints[r->local];
    return 4 * !e->alive + 2 * endpoint_may_lack_rows(e) + (strcmp(e->dc, self->dc) != 0);
}

static uint16_t closest(const ring *r, const replicas *list)
{
    uint16_t best = list->list[0];
    for (unsigned i = 1; i < list->n; i++)
        if (distance(r, list->list[i]) < distance(r, best))
            best = list->list[i];
    return best;
}

/* ---- rebuilding ---- */

/* A node that has not streamed needs enough senders that have. */
static void check_senders(planner *x, const replicas *allowed, unsigned n_replicas)
{
    unsigned streamed = 0, live = 0;
    for (unsigned i = 0; i < allowed->n; i++) {
        const endpoint *e = &x->q->ring->endpoints[allowed->list[i]];
        streamed += !e->unstreamed;
        live += !e->unstreamed && e->alive;
    }
    if (!meets_every_quorum(streamed, n_replicas))
        x->plan.is_partial = true;
    else if (!meets_every_quorum(live, n_replicas)) {
        x->plan.lacks_quorum = true;
        await_down(x, allowed);
    }
}

static void assign_rebuilt(planner *x, const replicas *all, key_range k)
{
    const ring *r = x->q->ring;
    const rebuild_scope *scope = x->q->scope ? x->q->scope : &(rebuild_scope){0};
    replicas others = {.n = 0};
    for (unsigned i = 0; i < all->n; i++)
        if (rebuild_allows_sender(scope, r, all->list[i]))
            others.list[others.n++] = all->list[i];
    uint16_t sender = others.n ? closest(r, &others) : 0;
    key_ranges asked = scope->ranges;
    key_ranges parts = asked.n ? key_ranges_intersect(asked, k, x->arena) : (key_ranges){&k, 1};
    if (x->former && parts.n && !x->q->optional)
        check_senders(x, &others, all->n);
    for (unsigned i = 0; i < parts.n && others.n; i++) {
        if (x->q->optional && !r->endpoints[sender].alive)
            key_ranges_add(&x->plan.waiting, parts.p[i], x->arena);
        else
            assign_range(x, sender, true, parts.p[i]);
        if (others.n > 1)
            compare_with_live(x, &others, parts.p[i]);
    }
}

/* ---- ring changes ---- */

bool stream_quorums_have_source(const ring *r, const uint16_t *list, unsigned n, const char *dc,
                                const bool *missing)
{
    unsigned all = 0, sources = 0;
    for (unsigned i = 0; i < n; i++) {
        bool counts = !dc || !strcmp(r->endpoints[list[i]].dc, dc);
        all += counts;
        sources += counts && !missing[list[i]];
    }
    return meets_every_quorum(sources, all);
}

/* Returns the replicas that are down. If the stream restores lost rows, it omits those that are
 * being removed or replaced, because they will not return. */
static replicas find_awaited(const ring *r, const replicas *current, bool restores)
{
    replicas found = {.n = 0};
    for (unsigned i = 0; i < current->n; i++) {
        const endpoint *e = &r->endpoints[current->list[i]];
        if (restores ? sources_is_missing(r, e) : !e->alive)
            found.list[found.n++] = current->list[i];
    }
    return found;
}

/* Takes a range from all live replicas together, or notes that it waits for more of them. */
static void assign_all_live(planner *x, const replicas *current, key_range k)
{
    const ring *r = x->q->ring;
    const bool gone = x->q->goal == STREAM_LOST || transition_removes_dead_node(&r->change);
    const replicas awaited = find_awaited(r, current, gone);
    bool enough =
        !awaited.n || (stream_quorums_have_source(r, current->list, current->n, NULL, x->missing) &&
                       stream_quorums_have_source(r, current->list, current->n,
                                                  r->endpoints[r->local].dc, x->missing));
    bool waits = x->q->wait_for_down ? (!gone && awaited.n) || !enough : !gone && !enough;
    if (x->q->optional ? !enough : waits)
        key_ranges_add(&x->plan.waiting, k, x->arena);
    if (waits && !x->q->optional) {
        await_down(x, &awaited);
        return;
    }
    for (unsigned i = 0; i < current->n; i++)
        if (!x->missing[current->list[i]])
            assign_range(x, current->list[i], false, k);
}

/* The replicas in `list` and not in `others`. NetworkTopologyStrategy places each data center by
 * itself, so only those in this node's data center count. */
static replicas difference(const planner *x, const replicas *list, const replicas *others)
{
    const ring *r = x->q->ring;
    bool by_dc = x->q->replication->strategy == STRATEGY_NETWORK_TOPOLOGY;
    replicas left = {.n = 0};
    for (unsigned i = 0; i < list->n; i++)
        if (!has(others, list->list[i]) &&
            (!by_dc || !strcmp(r->endpoints[list->list[i]].dc, r->endpoints[r->local].dc)))
            left.list[left.n++] = list->list[i];
    return left;
}

/* The n-th replica that gains the range streams from the n-th replica that loses it, so a write
 * keeps its number of replicas. If more lose it than gain it, none has a predecessor of its own. If
 * fewer do, the range gets more replicas, and the new one needs the writes of all. So do those that
 * stay if it gets fewer. */
static void assign_predecessor(planner *x, const replicas *current, const replicas *future,
                               key_range k)
{
    const ring *r = x->q->ring;
    const replicas losing = difference(x, current, future),
                   gaining = difference(x, future, current);
    const bool shrinks =
        future->n < current->n && has(future, (uint16_t)r->local) && !x->q->optional;
    if (shrinks) {
        compare_with_live(x, current, k);
        x->plan.must_compare = true;
    }
    unsigned position = 0;
    while (position < gaining.n && gaining.list[position] != r->local)
        position++;
    if (position == gaining.n || !current->n)
        return;
    uint16_t sender = position < losing.n ? losing.list[position] : closest(r, current);
    if (!r->endpoints[sender].alive || losing.n > gaining.n) {
        assign_all_live(x, current, k);
        return;
    }
    assign_range(x, sender, true, k);
    if (current->n > 1 && !shrinks)
        compare_with_live(x, current, k);
    x->plan.must_compare |=
        endpoint_may_lack_rows(&r->endpoints[sender]) || (position >= losing.n && current->n > 1);
}

/* Whether the new replication omits the data center, and none of its members is up. */
static bool is_dead_dropped_dc(const ring *r, const replication *to, const char *dc)
{
    if (to->strategy != STRATEGY_NETWORK_TOPOLOGY || replication_in_dc(to, dc))
        return false;
    for (const endpoint *e = r->endpoints; e < r->endpoints + r->n_endpoints; e++)
        if (e->alive && e->placed && !strcmp(e->dc, dc))
            return false;
    return true;
}

unsigned stream_omit_dead_dropped_dcs(const ring *r, const replication *to, uint16_t *old,
                                      unsigned n)
{
    unsigned kept = 0;
    for (unsigned i = 0; i < n; i++) {
        const endpoint *e = &r->endpoints[old[i]];
        if (e->alive || !is_dead_dropped_dc(r, to, e->dc))
            old[kept++] = old[i];
    }
    return kept ? kept : n;
}

bool stream_compares_all(const replication *from, const uint16_t *old, unsigned n_old,
                         const uint16_t *new, unsigned n_new)
{
    bool must = n_old < (unsigned)replication_total(from);
    for (unsigned i = 0; i < n_old; i++)
        must |= !replicas_contain(new, n_new, old[i]);
    return must;
}

bool stream_has_altered_sources(const ring *r, const uint16_t *old, unsigned n, uint16_t receiver,
                                const bool *missing)
{
    return stream_quorums_have_source(r, old, n, NULL, missing) &&
           stream_quorums_have_source(r, old, n, r->endpoints[receiver].dc, missing);
}

static void assign_altered(planner *x, const replicas *current, const replicas *future, key_range k)
{
    const ring *r = x->q->ring;
    const uint16_t self = (uint16_t)r->local;
    const bool gains = !has(current, self),
               compares = stream_compares_all(x->q->replication, current->list, current->n,
                                              future->list, future->n);
    if (!has(future, self) || !current->n || !(gains || compares))
        return;
    replicas sources = *current;
    sources.n = stream_omit_dead_dropped_dcs(r, x->q->altered, sources.list, sources.n);
    x->missing[self] = false;
    bool enough = stream_has_altered_sources(r, sources.list, sources.n, self, x->missing);
    x->missing[self] = true;
    x->plan.lacks_quorum |= !enough;
    if (!enough)
        await_down(x, &sources);
    if (enough && gains)
        assign_range(x, closest(r, current), true, k);
    if (enough && current->n > 1)
        compare_with_live(x, current, k);
}

/* ---- all ranges ---- */

static void plan_range(planner *x, bytes token, key_range k)
{
    const stream_plan_input *q = x->q;
    replicas current, future;
    current.n = ring_replicas(q->ring, q->replication, token, current.list);
    if (q->goal != STREAM_GAINED && !has(&current, (uint16_t)q->ring->local))
        return;
    if (q->goal == STREAM_REBUILD) {
        if (x->former && replicas_mostly_unstreamed(q->ring, current.list, current.n))
            current.n = x->former->n_tokens
                            ? ring_replicas(x->former, q->replication, token, current.list)
                            : 0;
        assign_rebuilt(x, &current, k);
    } else if (q->goal == STREAM_LOST) {
        if (current.n > 1)
            assign_all_live(x, &current, k);
    } else if (q->ring->n_tokens) {
        const replication *after = q->altered ? q->altered : q->replication;
        future.n = ring_replicas(q->ring->other, after, token, future.list);
        (q->altered ? assign_altered : assign_predecessor)(x, &current, &future, k);
    }
}

stream_plan stream_plan_make(const stream_plan_input *q, arena *a)
{
    planner x = {.q = q, .arena = a};
    x.plan.is_awaited = arena_array(a, bool, q->ring->n_endpoints);
    x.plan.must_compare = q->altered || q->goal == STREAM_REBUILD;
    for (unsigned i = 0; i < q->ring->n_endpoints; i++)
        x.missing[i] = !q->ring->endpoints[i].alive || i == q->ring->local;
    if (q->goal == STREAM_REBUILD && q->ring->endpoints[q->ring->local].unstreamed)
        x.former = ring_without_unstreamed(q->ring, a);
    ring_token *tokens;
    unsigned n = all_tokens(q->ring, q->goal == STREAM_GAINED ? q->ring->other : NULL, a, &tokens);
    bytes from = BYTES_EMPTY;
    for (unsigned i = 0; i < n; i++) {
        bytes to = ring_token_bound(q->ring, tokens[i].token, a);
        plan_range(&x, tokens[i].token, (key_range){from, to});
        from = to;
    }
    if (n) /* keys after the last token belong to the first */
        plan_range(&x, tokens[0].token, (key_range){from, BYTES_NULL});
    ring_unref(x.former);
    return x.plan;
}
