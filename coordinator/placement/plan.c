#include "coordinator/placement/plan.h"

#include <limits.h>

#include "base/must.h"

static unsigned quorum(int factor)
{
    return (unsigned)factor / 2 + 1;
}

/* Of one data center of several. */
static unsigned quorum_there(const replication *rep, unsigned dc)
{
    return rep->dcs[dc].factor ? quorum(rep->dcs[dc].factor) : 0;
}

static unsigned each_quorum(const replication *rep)
{
    if (rep->strategy != STRATEGY_NETWORK_TOPOLOGY)
        return quorum(replication_total(rep));
    unsigned n = 0;
    for (unsigned i = 0; i < rep->n_dcs; i++)
        n += quorum_there(rep, i);
    return n;
}

unsigned plan_need(const replication *rep, consistency cl, const char *local_dc)
{
    switch (cl) {
    case CL_ANY:
    case CL_ONE:
    case CL_LOCAL_ONE:
        return 1;
    case CL_TWO:
        return 2;
    case CL_THREE:
        return 3;
    case CL_QUORUM:
    case CL_SERIAL:
        return quorum(replication_total(rep));
    case CL_LOCAL_QUORUM:
    case CL_LOCAL_SERIAL:
        return quorum(replication_in_dc(rep, local_dc));
    case CL_EACH_QUORUM:
        return each_quorum(rep);
    case CL_ALL:
        return (unsigned)replication_total(rep);
    }
    return 1;
}

static bool is_local_level(consistency cl)
{
    return cl == CL_LOCAL_ONE || cl == CL_LOCAL_QUORUM || cl == CL_LOCAL_SERIAL;
}

bool plan_meets(const replication *rep, consistency cl, consistency serial, const char *dc)
{
    bool near = serial == CL_LOCAL_SERIAL && is_local_level(cl);
    unsigned n = (unsigned)(near ? replication_in_dc(rep, dc) : replication_total(rep));
    unsigned need = plan_need(rep, cl, dc), majority = plan_need(rep, serial, dc);
    return n == 1 || cl == CL_EACH_QUORUM || (need > 1 && need + majority > n);
}

/* More than a majority would bind those who ask fewer; so would a part of it in one place. */
bool plan_meets_all(const replication *rep, consistency cl, consistency serial, const char *dc)
{
    unsigned all = (unsigned)replication_total(rep), here = (unsigned)replication_in_dc(rep, dc);
    unsigned n = serial == CL_LOCAL_SERIAL ? here : all, need = plan_need(rep, cl, dc);
    if (serial == CL_SERIAL && here < all && (is_local_level(cl) || cl == CL_EACH_QUORUM))
        return false;
    return need <= plan_need(rep, serial, dc) && (n == 1 || need < n);
}

int plan_unavailable(consistency cl, unsigned need, unsigned alive, err_info *err)
{
    if (err) {
        err->consistency = cl;
        err->required = (int)need;
        err->alive = (int)alive;
    }
    return err_set(err, ERR_UNAVAILABLE, "Cannot achieve consistency level %s",
                   consistency_name(cl));
}

static bool contains(const uint16_t *list, unsigned n, uint16_t x)
{
    for (unsigned i = 0; i < n; i++)
        if (list[i] == x)
            return true;
    return false;
}

static unsigned alive_in(const replica_plan *p, const char *dc)
{
    unsigned n = 0;
    for (unsigned i = 0; i < p->n; i++) {
        const endpoint *e = &p->ring->endpoints[p->replicas[i]];
        n += e->alive && (!dc || !strcmp(e->dc, dc));
    }
    return n;
}

static struct owners find_owners(const ring *r, const replication *rep, bytes token, arena *a)
{
    uint16_t found[RING_NODES_MAX];
    struct owners o = {.n = ring_replicas(r, rep, token, found)};
    o.list = arena_alloc(a, o.n * sizeof *o.list);
    memcpy(o.list, found, o.n * sizeof *o.list);
    return o;
}

/* Those who have it now come first. */
static void add_other_owners(replica_plan *p, const struct owners *now, arena *a, bytes token)
{
    struct owners *both = arena_array(a, struct owners, 2);
    both[0] = *now;
    both[1] = find_owners(p->ring->other, p->replication, token, a);
    uint16_t *all = arena_array(a, uint16_t, now->n + both[1].n);
    memcpy(all, now->list, now->n * sizeof *all);
    for (unsigned i = 0; i < both[1].n; i++)
        if (!contains(now->list, now->n, both[1].list[i]))
            all[p->n++] = both[1].list[i];
    p->replicas = all;
    p->both = p->n > now->n ? both : NULL;
}

static void find_replicas(replica_plan *p, arena *a, bytes token)
{
    struct owners now = find_owners(p->ring, p->replication, token, a);
    p->n = now.n;
    p->replicas = now.list;
    p->both = NULL;
    if (p->writes && p->ring->other)
        add_other_owners(p, &now, a, token);
    p->local = contains(p->replicas, p->n, (uint16_t)p->ring->local);
    p->alive = alive_in(p, NULL);
}

static int check_each_dc(const replica_plan *p, err_info *err)
{
    for (unsigned i = 0; i < p->replication->n_dcs; i++) {
        const char *dc = p->replication->dcs[i].dc;
        unsigned need = quorum_there(p->replication, i), alive = alive_in(p, dc);
        if (alive >= need)
            continue;
        plan_unavailable(p->cl, need, alive, err);
        return err_set(err, ERR_UNAVAILABLE,
                       "Cannot achieve consistency level EACH_QUORUM in DC %s", dc);
    }
    return 0;
}

static int check_alive(const replica_plan *p, err_info *err)
{
    const char *dc = p->ring->endpoints[p->ring->local].dc;
    if (p->cl == CL_EACH_QUORUM && p->replication->n_dcs)
        return check_each_dc(p, err);
    unsigned counted = is_local_level(p->cl) ? alive_in(p, dc) : p->alive;
    return counted < p->need ? plan_unavailable(p->cl, p->need, counted, err) : 0;
}

static int check_both(const replica_plan *p, err_info *err)
{
    int r = 0;
    for (int i = 0; i < 2 && r == 0; i++) {
        replica_plan one = *p;
        one.n = p->both[i].n;
        one.replicas = p->both[i].list;
        one.alive = alive_in(&one, NULL);
        r = check_alive(&one, err);
    }
    return r;
}

int plan_make(replica_plan *p, request *rq, bytes token)
{
    must(p->ring && p->replication && p->ring->local < p->ring->n_endpoints);
    find_replicas(p, rq->arena, token);
    p->need = plan_need(p->replication, p->cl, p->ring->endpoints[p->ring->local].dc);
    if (p->cl == CL_ANY)
        return 0;
    return p->both ? check_both(p, rq->err) : check_alive(p, rq->err);
}

unsigned plan_list_replicas(const ring *r, const keyspace *ks, bytes key, uint16_t *out)
{
    const replication *rep;
    uint8_t room[TOKEN_FIXED_MAX];
    if (keyspace_replication(ks, &rep, NULL) < 0)
        return 0;
    return ring_replicas(r, rep, token_of(r->partitioner, key, room), out);
}

static unsigned count_in(const ring *r, const uint16_t *list, unsigned n, const char *dc)
{
    unsigned count = 0;
    for (unsigned i = 0; i < n; i++)
        count += !strcmp(r->endpoints[list[i]].dc, dc);
    return count;
}

/* Those beyond a data center's quorum do not make up for what another one lacks. */
static unsigned count_each(const replica_plan *p, const uint16_t *answered, unsigned n)
{
    unsigned counted = 0;
    for (unsigned i = 0; i < p->replication->n_dcs; i++) {
        unsigned there = count_in(p->ring, answered, n, p->replication->dcs[i].dc);
        unsigned need = quorum_there(p->replication, i);
        counted += there < need ? there : need;
    }
    return counted;
}

static bool enough_of(const replica_plan *p, const uint16_t *answered, unsigned n,
                      unsigned *ret_counted)
{
    const ring *r = p->ring;
    if (p->cl == CL_EACH_QUORUM && p->replication->n_dcs)
        *ret_counted = count_each(p, answered, n);
    else
        *ret_counted =
            is_local_level(p->cl) ? count_in(r, answered, n, r->endpoints[r->local].dc) : n;
    return *ret_counted >= p->need;
}

bool plan_enough(const replica_plan *p, const uint16_t *answered, unsigned n, unsigned *ret_counted)
{
    if (!p->both)
        return enough_of(p, answered, n, ret_counted);
    bool enough = true;
    *ret_counted = UINT_MAX;
    for (int i = 0; i < 2; i++) {
        uint16_t owners[RING_NODES_MAX];
        unsigned k = 0, counted;
        for (unsigned j = 0; j < n; j++)
            if (contains(p->both[i].list, p->both[i].n, answered[j]))
                owners[k++] = answered[j];
        enough &= enough_of(p, owners, k, &counted);
        *ret_counted = counted < *ret_counted ? counted : *ret_counted;
    }
    return enough;
}

/* 0: this node; 1: its data center; 2: elsewhere. */
static int distance(const ring *r, uint16_t endpoint)
{
    if (endpoint == r->local)
        return 0;
    return strcmp(r->endpoints[endpoint].dc, r->endpoints[r->local].dc) ? 2 : 1;
}

unsigned plan_read_order(const replica_plan *p, uint16_t *out)
{
    unsigned n = 0;
    for (int d = 0; d <= (is_local_level(p->cl) ? 1 : 2); d++)
        for (unsigned i = 0; i < p->n; i++)
            if (p->ring->endpoints[p->replicas[i]].alive && distance(p->ring, p->replicas[i]) == d)
                out[n++] = p->replicas[i];
    return n;
}

int plan_check_read(consistency cl, err_info *err)
{
    if (cl == CL_ANY)
        return err_set(err, ERR_INVALID, "ANY ConsistencyLevel is only supported for writes");
    return 0;
}

int plan_check_write(consistency cl, err_info *err)
{
    if (consistency_is_serial(cl))
        return err_set(err, ERR_INVALID,
                       "You must use conditional updates for serializable writes");
    return 0;
}
