#include "coordinator/cluster/leases.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/alloc.h"
#include "coordinator/cluster/versions.h"

#define OF(kind) (1u << OPERATION_##kind)
const operation_rule operation_rules[OPERATION_KINDS] = {
#define OPERATION(kind, ...) {__VA_ARGS__},
#include "coordinator/cluster/operations.def"
#undef OPERATION
};

typedef struct leases {
    pthread_mutex_t lock;
    vec(lease) held; /* the oldest first */
} leases;

leases *leases_new(void)
{
    leases *all = xzalloc(sizeof *all);
    pthread_mutex_init(&all->lock, NULL);
    return all;
}

leases *leases_free(leases *all)
{
    vec_done(&all->held);
    pthread_mutex_destroy(&all->lock);
    free(all);
    return NULL;
}

lease lease_make(coordinator *c, env *e, operation_kind kind, uint64_t id, const char *leader)
{
    const ring *r = current_ring(c, e);
    lease l = {id, kind, .granted = true, .until_us = NO_DEADLINE,
               .started_ms = env_now_us(e) / 1000};
    snprintf(l.leader, sizeof l.leader, "%s", leader ? leader : r->endpoints[r->local].address);
    snprintf(l.title, sizeof l.title, "%s", operation_rules[kind].noun);
    return l;
}

operation_kind lease_kind_of_change(const transition *t)
{
    if (t->kind == TRANSITION_REPLICATION)
        return OPERATION_REPLICATION;
    return transition_removes_dead_node(t) ? OPERATION_REMOVAL : OPERATION_RING_CHANGE;
}

uint64_t lease_id_of_change(const transition *t)
{
    return t->first_epoch << 32;
}

/* ---- the table, under its lock ---- */

static lease *lookup(leases *all, uint64_t id)
{
    for (size_t i = 0; i < all->held.n; i++)
        if (all->held.p[i].id == id)
            return &all->held.p[i];
    return NULL;
}

/* Whether a lease, the entry that lists a ring change as an operation, is outdated because the
 * change has ended. A lease that is not granted represents a change that is waiting to begin, and
 * is outdated once it begins. */
static bool has_change_moved_on(const lease *l, const ring *r)
{
    const bool is_active = transition_is_active(&r->change);
    if (l->granted)
        return !is_active || l->id != lease_id_of_change(&r->change);
    const endpoint *leader = is_active ? ring_host(r, &r->change.leader) : NULL;
    return leader && strcmp(leader->address, l->leader) == 0;
}

/* A restart lasts until its node is back. Every other operation ends when its leader goes down. */
static bool is_ended_by_ring(const lease *l, const ring *r)
{
    if (lease_is_ring_change(l) && has_change_moved_on(l, r))
        return true;
    for (const endpoint *e = r->endpoints; l->generation && e < r->endpoints + r->n_endpoints; e++)
        if (strcmp(e->address, l->leader) == 0)
            return e->alive ? e->generation != l->generation : l->kind != OPERATION_RESTART;
    return false;
}

static void add_ring_change(coordinator *c, env *e, const ring *r)
{
    const transition *t = &r->change;
    const uint64_t id = lease_id_of_change(t);
    ring_change_text what;
    if (!transition_is_active(t) || lookup(c->leases, id))
        return;
    const endpoint *leader = ring_host(r, &t->leader), *host = ring_host(r, transition_host(t, 0));
    lease l = lease_make(c, e, lease_kind_of_change(t), id, leader ? leader->address : "unknown");
    if (host || t->kind == TRANSITION_REPLICATION)
        snprintf(l.title, sizeof l.title, "ring change (%s)", ring_describe_change(r, t, 0, what));
    vec_push(&c->leases->held, l);
}

/* Only worker 0 applies the ring, because the others may still have an older one. */
static leases *lock_current(coordinator *c, env *e)
{
    leases *all = c->leases;
    const ring *r = e == c->home ? current_ring(c, e) : NULL;
    int64_t now_us = env_mono_us(e);
    size_t kept = 0;
    pthread_mutex_lock(&all->lock);
    for (size_t i = 0; i < all->held.n; i++)
        if (now_us < all->held.p[i].until_us && !(r && is_ended_by_ring(&all->held.p[i], r)))
            all->held.p[kept++] = all->held.p[i];
    all->held.n = kept;
    if (r)
        add_ring_change(c, e, r);
    return all;
}

/* Requests read the end of the last pause without the lock. */
static void unlock_changed(coordinator *c, leases *all)
{
    int64_t until_us = 0;
    for (size_t i = 0; i < all->held.n; i++)
        if (all->held.p[i].kind == OPERATION_PAUSE && all->held.p[i].until_us > until_us)
            until_us = all->held.p[i].until_us;
    c->paused_until_us = until_us;
    pthread_mutex_unlock(&all->lock);
}

/* ---- access ---- */

void leases_put(coordinator *c, env *e, const lease *l)
{
    leases *all = lock_current(c, e);
    lease *known = lookup(all, l->id);
    if (known)
        *known = *l;
    else
        vec_push(&all->held, *l);
    unlock_changed(c, all);
}

void leases_drop(coordinator *c, env *e, uint64_t id)
{
    leases *all = lock_current(c, e);
    lease *known = lookup(all, id);
    if (known)
        known->until_us = INT64_MIN; /* the next access removes it */
    unlock_changed(c, all);
}

/* The lease of a waiting change of replication stays while an attempt runs, so that the change is
 * listed without a gap if that attempt fails. */
static bool is_hidden(const leases *all, const lease *l)
{
    for (size_t i = 0; l->kind == OPERATION_REPLICATION && !l->granted && i < all->held.n; i++)
        if (all->held.p[i].kind == OPERATION_REPLICATION && all->held.p[i].granted)
            return true;
    return false;
}

bool leases_find(coordinator *c, env *e, lease_test *test, void *arg, lease *ret)
{
    leases *all = lock_current(c, e);
    size_t i = 0;
    while (i < all->held.n && (is_hidden(all, &all->held.p[i]) || !test(&all->held.p[i], arg)))
        i++;
    bool found = i < all->held.n;
    if (found && ret)
        *ret = all->held.p[i];
    pthread_mutex_unlock(&all->lock);
    return found;
}

static bool has_id(const lease *l, void *id)
{
    return l->id == *(uint64_t *)id;
}

bool leases_get(coordinator *c, env *e, uint64_t id, lease *ret)
{
    return leases_find(c, e, has_id, &id, ret);
}

typedef struct conflict {
    unsigned kinds;
    uint32_t operation;
} conflict;

static bool conflicts(const lease *l, void *arg)
{
    const conflict *x = arg;
    return l->granted && x->kinds >> l->kind & 1 && lease_operation(l) != x->operation;
}

int leases_check(coordinator *c, env *e, operation_kind kind, uint32_t operation, err_info *err)
{
    const operation_rule *rule = &operation_rules[kind];
    lease other;
    if (leases_find(c, e, conflicts, &(conflict){rule->refused_during, operation}, &other))
        return err_set(err, ERR_EXISTS,
                       "The %s on node %s is in progress. Retry when nodetool operations no longer "
                       "lists it",
                       other.title, other.leader);
    if (!leases_find(c, e, conflicts, &(conflict){rule->waits_for, operation}, &other))
        return 0;
    err_set(err, ERR_OVERLOADED, "the %s on node %s", other.title, other.leader);
    return LEASE_WAITS;
}
