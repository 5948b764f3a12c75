#include "coordinator/stream/stream_plan.h"

#include <stdlib.h>

#include "base/must.h"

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

static unsigned distance(const ring *r, uint16_t i)
{
    const endpoint *e = &r->endpoints[i], *self = &r->endpoints[r->local];
    return 2 * !e->alive + (strcmp(e->dc, self->dc) != 0);
}

static uint16_t closest(const ring *r, const replicas *list)
{
    uint16_t best = list->list[0];
    for (unsigned i = 1; i < list->n; i++)
        if (distance(r, list->list[i]) < distance(r, best))
            best = list->list[i];
    return best;
}

static void assign_closest(planner *x, const replicas *all, key_range k)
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
    for (unsigned i = 0; i < parts.n && others.n; i++)
        if (x->q->optional && !r->endpoints[sender].alive)
            key_ranges_add(&x->plan.waiting, parts.p[i], x->arena);
        else
            assign_range(x, sender, true, parts.p[i]);
}

bool stream_quorums_have_source(const ring *r, const uint16_t *list, unsigned n, const char *dc,
                                const bool *missing)
{
    unsigned all = 0, sources = 0;
    for (unsigned i = 0; i < n; i++) {
        bool counts = !dc || !strcmp(r->endpoints[list[i]].dc, dc);
        all += counts;
        sources += counts && !missing[list[i]];
    }
    return sources >= all - all / 2;
}

/* Streaming does not wait for a node that is being removed or replaced. */
static bool only_old_host_is_down(const ring *r, const replicas *current)
{
    for (unsigned i = 0; i < current->n; i++) {
        const endpoint *e = &r->endpoints[current->list[i]];
        if (!e->alive && !uuid_eq(e->host_id, r->change.old_host))
            return false;
    }
    return true;
}

static void assign_all_live(planner *x, const replicas *current, key_range k)
{
    const ring *r = x->q->ring;
    bool gone = x->q->goal == STREAM_LOST || r->change.kind == TRANSITION_REPLACE ||
                r->change.kind == TRANSITION_REMOVE;
    bool enough = (gone && only_old_host_is_down(r, current)) ||
                  (stream_quorums_have_source(r, current->list, current->n, NULL, x->missing) &&
                   stream_quorums_have_source(r, current->list, current->n,
                                              r->endpoints[r->local].dc, x->missing));
    bool waits = x->q->wait_for_down ? !gone || !enough : !gone && !enough;
    if (x->q->optional ? !enough : waits)
        key_ranges_add(&x->plan.waiting, k, x->arena);
    if (waits && !x->q->optional)
        return;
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
 * keeps its number of replicas. If more lose it than gain it, none has a predecessor of its own. */
static void assign_predecessor(planner *x, const replicas *current, const replicas *future,
                               key_range k)
{
    const ring *r = x->q->ring;
    const replicas losing = difference(x, current, future),
                   gaining = difference(x, future, current);
    unsigned position = 0;
    while (position < gaining.n && gaining.list[position] != r->local)
        position++;
    if (position == gaining.n || !current->n)
        return;
    uint16_t sender = position < losing.n ? losing.list[position] : closest(r, current);
    if (r->endpoints[sender].alive && losing.n <= gaining.n)
        assign_range(x, sender, true, k);
    else
        assign_all_live(x, current, k);
}

static void plan_range(planner *x, bytes token, key_range k)
{
    const stream_plan_input *q = x->q;
    replicas current, future;
    current.n = ring_replicas(q->ring, q->replication, token, current.list);
    if (q->goal != STREAM_GAINED) {
        if (has(&current, (uint16_t)q->ring->local) && q->goal == STREAM_REBUILD)
            assign_closest(x, &current, k);
        else if (has(&current, (uint16_t)q->ring->local) && current.n > 1)
            assign_all_live(x, &current, k);
        return;
    }
    future.n = ring_replicas(q->ring->other, q->replication, token, future.list);
    if (q->ring->n_tokens)
        assign_predecessor(x, &current, &future, k);
}

stream_plan stream_plan_make(const stream_plan_input *q, arena *a)
{
    planner x = {.q = q, .arena = a};
    for (unsigned i = 0; i < q->ring->n_endpoints; i++)
        x.missing[i] = !q->ring->endpoints[i].alive || i == q->ring->local;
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
    return x.plan;
}
