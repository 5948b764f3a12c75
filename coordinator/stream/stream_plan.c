#include "coordinator/stream/stream_plan.h"

#include <stdlib.h>

#include "base/must.h"

typedef struct replicas {
    uint16_t list[RING_NODES_MAX];
    unsigned n;
} replicas;

static bool has(const replicas *r, uint16_t x)
{
    for (unsigned i = 0; i < r->n; i++)
        if (r->list[i] == x)
            return true;
    return false;
}

static void without(replicas *r, const replicas *gone)
{
    unsigned n = 0;
    for (unsigned i = 0; i < r->n; i++)
        if (!has(gone, r->list[i]))
            r->list[n++] = r->list[i];
    r->n = n;
}

/* ---- the ring in ranges ---- */

static int by_key(const void *a, const void *b)
{
    return bytes_cmp(((const ring_token *)a)->token, ((const ring_token *)b)->token);
}

/* Between two of these nobody's replicas change, by either placement. */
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

static bytes bound_of(const ring *r, bytes token, arena *a)
{
    buf b = {0};
    key_encode_token_bound(r->partitioner, token, true, &b);
    bytes copy = arena_copy(a, buf_view(&b));
    buf_done(&b);
    return copy;
}

/* ---- who gives a range ---- */

typedef struct planning {
    const stream_plan_input *q;
    arena *arena;
    stream_plan plan;
    int source_of[2 * RING_NODES_MAX]; /* 1 + its place in the plan */
} planning;

static void give(planning *x, uint16_t sender, bool whole, key_range k)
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

static void ask_any(planning *x, const replicas *all, key_range k)
{
    const ring *r = x->q->ring;
    replicas others = {.n = 0};
    for (unsigned i = 0; i < all->n; i++)
        if (all->list[i] != r->local &&
            (!x->q->dc || !strcmp(r->endpoints[all->list[i]].dc, x->q->dc)))
            others.list[others.n++] = all->list[i];
    uint16_t sender = others.n ? closest(r, &others) : 0;
    if (others.n && x->q->optional && !r->endpoints[sender].alive)
        key_ranges_add(&x->plan.waiting, k, x->arena);
    else if (others.n)
        give(x, sender, true, k);
}

/* Has every majority of the replicas, of all or of one data center (NULL: all), one that is up? */
static bool majorities_are_up(const ring *r, const replicas *now, const char *dc)
{
    unsigned n = 0, up = 0;
    for (unsigned i = 0; i < now->n; i++) {
        const endpoint *e = &r->endpoints[now->list[i]];
        bool counts = !dc || !strcmp(e->dc, dc);
        n += counts;
        up += counts && e->alive && now->list[i] != r->local;
    }
    return up >= n - n / 2;
}

/* Nobody is waited for who is dead for good. */
static bool only_gone_is_down(const ring *r, const replicas *now)
{
    for (unsigned i = 0; i < now->n; i++) {
        const endpoint *e = &r->endpoints[now->list[i]];
        if (!e->alive && !uuid_eq(e->host_id, r->change.old_host))
            return false;
    }
    return true;
}

static void ask_together(planning *x, const replicas *now, key_range k)
{
    const ring *r = x->q->ring;
    bool gone = x->q->goal == STREAM_LOST || r->change.kind == TRANSITION_REPLACE ||
                r->change.kind == TRANSITION_REMOVE;
    bool enough =
        (gone && only_gone_is_down(r, now)) ||
        (majorities_are_up(r, now, NULL) && majorities_are_up(r, now, r->endpoints[r->local].dc));
    bool waits = x->q->patient ? !gone || !enough : !gone && !enough;
    if (x->q->optional ? !enough : waits)
        key_ranges_add(&x->plan.waiting, k, x->arena);
    if (waits && !x->q->optional)
        return;
    for (unsigned i = 0; i < now->n; i++)
        if (r->endpoints[now->list[i]].alive && now->list[i] != r->local)
            give(x, now->list[i], false, k);
}

/* Those who gain it take the places of those who lose it, one by one. */
static void ask_predecessor(planning *x, const replicas *now, const replicas *then, key_range k)
{
    const ring *r = x->q->ring;
    replicas lose = *now, gain = *then;
    unsigned place = 0;
    without(&lose, then);
    without(&gain, now);
    while (place < gain.n && gain.list[place] != r->local)
        place++;
    if (place == gain.n || !now->n)
        return;
    uint16_t sender = place < lose.n ? lose.list[place] : closest(r, now);
    if (r->endpoints[sender].alive)
        give(x, sender, true, k);
    else
        ask_together(x, now, k);
}

static void plan_range(planning *x, bytes token, key_range k)
{
    const stream_plan_input *q = x->q;
    replicas now, then;
    now.n = ring_replicas(q->ring, q->replication, token, now.list);
    if (q->goal != STREAM_GAINED) {
        if (has(&now, (uint16_t)q->ring->local) && q->goal == STREAM_REBUILD)
            ask_any(x, &now, k);
        else if (has(&now, (uint16_t)q->ring->local) && now.n > 1)
            ask_together(x, &now, k);
        return;
    }
    then.n = ring_replicas(q->ring->other, q->replication, token, then.list);
    if (q->ring->n_tokens)
        ask_predecessor(x, &now, &then, k);
}

stream_plan stream_plan_make(const stream_plan_input *q, arena *a)
{
    planning x = {.q = q, .arena = a};
    ring_token *tokens;
    unsigned n = all_tokens(q->ring, q->goal == STREAM_GAINED ? q->ring->other : NULL, a, &tokens);
    bytes from = BYTES_EMPTY;
    for (unsigned i = 0; i < n; i++) {
        bytes to = bound_of(q->ring, tokens[i].token, a);
        plan_range(&x, tokens[i].token, (key_range){from, to});
        from = to;
    }
    if (n) /* what lies behind the last token belongs to the first */
        plan_range(&x, tokens[0].token, (key_range){from, BYTES_NULL});
    return x.plan;
}
