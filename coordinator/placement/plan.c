#include "coordinator/placement/plan.h"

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
    case CL_ALL: /* with a factor of 0, a write would succeed that no node has */
        return replication_total(rep) ? (unsigned)replication_total(rep) : 1;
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

static const char *local_dc(const replica_plan *p)
{
    return p->ring->endpoints[p->ring->local].dc;
}

/* ---- changes of replication ---- */

static consistency widen(consistency cl)
{
    return cl == CL_LOCAL_ONE      ? CL_ONE
           : cl == CL_LOCAL_QUORUM ? CL_QUORUM
           : cl == CL_LOCAL_SERIAL ? CL_SERIAL
                                   : cl;
}

static consistency narrow(consistency cl)
{
    return cl == CL_ONE ? CL_LOCAL_ONE : cl == CL_QUORUM ? CL_LOCAL_QUORUM : CL_LOCAL_SERIAL;
}

static bool has_local_replicas(const replica_plan *p, const replication *rep)
{
    return rep && replication_in_dc(rep, local_dc(p)) > 0;
}

/* SimpleStrategy may put all replicas of a token into other data centers. */
static bool places_locally(const replica_plan *p, const replication *rep)
{
    return rep->strategy == STRATEGY_NETWORK_TOPOLOGY && has_local_replicas(p, rep);
}

void plan_set_altered(replica_plan *p, const keyspace *ks)
{
    const replication *other = p->ring->other ? ring_replication(p->ring->other, ks) : NULL;
    p->other = other == p->replication ? NULL : other;
    p->is_widened = is_local_level(p->cl) && !places_locally(p, p->replication) &&
                    (has_local_replicas(p, p->other) ||
                     (keyspace_awaits_replication(ks) && has_local_replicas(p, ks->wanted)));
    if (p->is_widened)
        p->cl = widen(p->cl);
}

/* The consistency level that applies in the other placement. A LOCAL_ one is widened in the
 * placement that may have no replica in this data center. */
static consistency other_level(const replica_plan *p)
{
    if (!p->other)
        return p->cl;
    if (places_locally(p, p->other))
        return p->is_widened ? narrow(p->cl) : p->cl;
    return has_local_replicas(p, p->replication) ? widen(p->cl) : p->cl;
}

/* ---- finding the replicas ---- */

static uint16_t *find_list(const ring *r, const replication *rep, bytes token, arena *a,
                           unsigned *ret_n)
{
    uint16_t found[RING_NODES_MAX];
    *ret_n = ring_replicas(r, rep, token, found);
    uint16_t *list = arena_alloc(a, *ret_n * sizeof *list);
    memcpy(list, found, *ret_n * sizeof *list);
    return list;
}

replica_set plan_other_replicas(const replica_plan *p, bytes token, arena *a)
{
    replica_set s = {p->other ? p->other : p->replication, other_level(p)};
    s.need = plan_need(s.replication, s.cl, local_dc(p));
    s.list = find_list(p->ring->other, s.replication, token, a, &s.n);
    return s;
}

/* The replicas of this placement come first. */
static void add_other_replicas(replica_plan *p, arena *a, bytes token)
{
    replica_set *both = arena_array(a, replica_set, 2);
    both[0] = (replica_set){p->replication, p->cl, p->need, p->n, p->replicas};
    both[1] = plan_other_replicas(p, token, a);
    uint16_t *all = arena_array(a, uint16_t, both[0].n + both[1].n);
    memcpy(all, both[0].list, both[0].n * sizeof *all);
    for (unsigned i = 0; i < both[1].n; i++)
        if (!contains(both[0].list, both[0].n, both[1].list[i]))
            all[p->n++] = both[1].list[i];
    p->replicas = all;
    p->both = p->n > both[0].n || p->other ? both : NULL;
}

static void find_replicas(replica_plan *p, arena *a, bytes token)
{
    p->replicas = find_list(p->ring, p->replication, token, a, &p->n);
    p->both = NULL;
    if (p->writes && p->ring->other)
        add_other_replicas(p, a, token);
    p->local = contains(p->replicas, p->n, (uint16_t)p->ring->local);
    p->alive = alive_in(p, NULL);
}

/* The plan for one placement alone. */
static replica_plan plan_of_set(const replica_plan *p, const replica_set *s)
{
    return (replica_plan){p->ring,   s->replication,  s->cl,
                          .n = s->n, .need = s->need, .replicas = s->list};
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
        replica_plan one = plan_of_set(p, &p->both[i]);
        one.alive = alive_in(&one, NULL);
        r = check_alive(&one, err);
    }
    return r;
}

int plan_make(replica_plan *p, request *rq, bytes token)
{
    must(p->ring && p->replication && p->ring->local < p->ring->n_endpoints);
    p->need = plan_need(p->replication, p->cl, local_dc(p));
    find_replicas(p, rq->arena, token);
    if (p->cl == CL_ANY)
        return 0;
    return p->both ? check_both(p, rq->err) : check_alive(p, rq->err);
}

unsigned plan_list_replicas(const ring *r, const keyspace *ks, bytes key, uint16_t *out)
{
    const replication *rep;
    uint8_t room[TOKEN_FIXED_MAX];
    if (ring_find_replication(r, ks, &rep, NULL) < 0)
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

bool plan_set_enough(const replica_plan *p, const replica_set *s, const uint16_t *answered,
                     unsigned n, unsigned *ret_counted)
{
    uint16_t members[RING_NODES_MAX];
    unsigned k = 0;
    for (unsigned i = 0; i < n; i++)
        if (contains(s->list, s->n, answered[i]))
            members[k++] = answered[i];
    replica_plan one = plan_of_set(p, s);
    return enough_of(&one, members, k, ret_counted);
}

bool plan_enough(const replica_plan *p, const uint16_t *answered, unsigned n, unsigned *ret_counted)
{
    unsigned other;
    if (!p->both)
        return enough_of(p, answered, n, ret_counted);
    bool enough = plan_set_enough(p, &p->both[0], answered, n, ret_counted);
    if (plan_set_enough(p, &p->both[1], answered, n, &other))
        return enough;
    /* Errors give the count beside p->need, so it shows how many responses are missing. */
    unsigned missing = p->both[1].need - other, shown = p->need > missing ? p->need - missing : 0;
    *ret_counted = shown < *ret_counted ? shown : *ret_counted;
    return false;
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
    bool is_local = is_local_level(p->cl) && (!p->both || is_local_level(p->both[1].cl));
    for (int d = 0; d <= (is_local ? 1 : 2); d++)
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

void plan_prefer(const ring *r, const int8_t *merit, uint16_t *order, unsigned n)
{
    for (unsigned i = 1; i < n; i++) {
        const uint16_t moved = order[i];
        unsigned k = i;
        for (; k && merit[moved] > 0 && merit[order[k - 1]] < 0 &&
               !strcmp(r->endpoints[order[k - 1]].dc, r->endpoints[moved].dc);
             k--)
            order[k] = order[k - 1];
        order[k] = moved;
    }
}
