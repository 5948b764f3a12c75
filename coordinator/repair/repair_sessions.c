/* repair_sessions.c: see repair_sessions.h. */
#include "coordinator/repair/repair_sessions.h"

typedef struct session_search {
    const repair_request *q;
    const ring *ring;
    const replication *replication;
    arena *arena;
    repair_sessions *found;
} session_search;

static bool has_name(const repair_names *names, const char *name)
{
    for (unsigned i = 0; i < names->n; i++)
        if (!strcmp(names->p[i], name))
            return true;
    return !names->n;
}

static bool takes_part(const session_search *x, const endpoint *e)
{
    return has_name(&x->q->dcs, e->dc) && has_name(&x->q->hosts, e->address);
}

/* ---- sessions ---- */

/* Whether this node comes before the other replicas on the ring, from the token on. */
static bool is_first_on_ring(const ring *r, bytes token, const repair_session *s)
{
    for (unsigned i = 0, first = ring_find(r, token); i < r->n_tokens; i++) {
        uint16_t owner = r->tokens[(first + i) % r->n_tokens].endpoint;
        if (owner == r->local)
            return true;
        for (unsigned k = 0; k < s->n_others; k++)
            if (s->others[k] == owner)
                return false;
    }
    return true;
}

/* Finds the other replicas of a token that take part. Returns false if the range is not to be
 * repaired: this node is not a replica, is the only one, or is not the first for
 * `primary_range`. */
static bool find_replicas(const session_search *x, bytes token, repair_session *ret)
{
    uint16_t all[RING_NODES_MAX];
    const ring *r = x->ring;
    unsigned n = ring_replicas(r, x->replication, token, all);
    bool here = false;
    ret->others = arena_array(x->arena, uint16_t, n);
    for (unsigned i = 0; i < n; i++) {
        const endpoint *e = &r->endpoints[all[i]];
        if (!takes_part(x, e) || (x->q->force && !e->alive))
            continue;
        here |= all[i] == r->local;
        if (all[i] != r->local)
            ret->others[ret->n_others++] = all[i];
        if (!e->alive)
            ret->down = e->address;
    }
    ret->whole = ret->n_others + 1 == n;
    if (!here || !(ret->n_others || x->q->alone))
        return false;
    return !x->q->primary_range || is_first_on_ring(r, token, ret);
}

static void add_range(session_search *x, const repair_session *session, token_range range)
{
    repair_sessions *all = x->found;
    unsigned i = 0;
    while (i < all->n && (all->list[i].n_others != session->n_others ||
                          memcmp(all->list[i].others, session->others,
                                 session->n_others * sizeof *session->others) != 0))
        i++;
    if (i == all->n) {
        all->list = arena_grow(x->arena, all->list, all->n, sizeof *all->list);
        all->list[all->n++] = *session;
    }
    repair_session *s = &all->list[i];
    s->ranges = arena_grow(x->arena, s->ranges, s->n_ranges, sizeof range);
    s->ranges[s->n_ranges++] = range;
    all->n_ranges++;
}

/* ---- subranges ---- */

static token_range range_of(const ring *r, unsigned i)
{
    return (token_range){r->tokens[(i + r->n_tokens - 1) % r->n_tokens].token, r->tokens[i].token};
}

static bool replicates_keyspace(const session_search *x)
{
    return ring_ownership(x->ring, x->replication, x->ring->local) > 0;
}

/* The session for a range that the request gives by its tokens. */
static int find_part(session_search *x, err_info *err)
{
    token_range part = {x->q->start, x->q->end};
    if (x->q->ignore_unreplicated && !replicates_keyspace(x))
        return 0;
    for (unsigned i = 0; i < x->ring->n_tokens; i++) {
        token_range range = range_of(x->ring, i);
        repair_session session = {0};
        if (!token_range_contains(&range, &part))
            continue;
        if (find_replicas(x, range.right, &session))
            add_range(x, &session, part);
        else if (session.n_others && !x->q->ignore_unreplicated)
            break;
        return 0;
    }
    return err_set(err, ERR_INVALID, "Requested range %s is not contained in a range of this node",
                   token_range_text(&part, x->ring->partitioner, x->arena));
}

/* ---- the request ---- */

static bool has_address(const ring *r, const char *address)
{
    for (unsigned i = 0; i < r->n_endpoints; i++)
        if (!strcmp(r->endpoints[i].address, address))
            return true;
    return false;
}

int repair_check_names(const repair_request *q, const ring *r, err_info *err)
{
    const endpoint *here = &r->endpoints[r->local];
    if (!has_name(&q->dcs, here->dc))
        return err_set(err, ERR_INVALID, "the local data center must be part of the repair");
    if (!has_name(&q->hosts, here->address))
        return err_set(err, ERR_INVALID, "The current host must be part of the repair");
    for (unsigned i = 0; i < q->dcs.n; i++)
        if (!ring_has_dc(r, q->dcs.p[i]))
            return err_set(err, ERR_INVALID, "data center(s) [%s] not found", q->dcs.p[i]);
    for (unsigned i = 0; i < q->hosts.n; i++)
        if (!has_address(r, q->hosts.p[i]))
            return err_set(err, ERR_INVALID, "Unknown host specified %s", q->hosts.p[i]);
    return 0;
}

int repair_find_sessions(request *rq, const repair_request *q, const ring *r,
                         const replication *rep, repair_sessions *ret)
{
    session_search x = {q, r, rep, rq->arena, ret};
    *ret = (repair_sessions){0};
    if (q->start.p)
        return find_part(&x, rq->err);
    for (unsigned i = 0; i < r->n_tokens; i++) {
        repair_session session = {0};
        if (find_replicas(&x, r->tokens[i].token, &session))
            add_range(&x, &session, range_of(r, i));
    }
    return 0;
}
