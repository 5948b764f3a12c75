/* What a user may do: read from system_auth, shared by the workers, and refreshed in the
 * background.
 */
#include "base/hash.h"
#include "cql/auth/access.h"
#include "cql/auth/users.h"

enum { RETRY_US = 1000000 };

static worker_rights *known(const request *rq)
{
    return &rq->user->at[rq->env->worker];
}

/* ---- reading ---- */

static void add_grants(rights *r, const grants *all)
{
    for (unsigned i = 0; i < all->n; i++) {
        bytes name = bytes_str(all->at[i].resource);
        grant *same = map_get(&r->granted, name);
        if (same)
            same->mask |= all->at[i].mask;
        else
            map_put(&r->granted, name, &all->at[i]);
    }
}

static const char *local_datacenter(cql *q, const request *rq)
{
    ring *r = coordinator_ring(q->c, rq->env);
    const char *name = arena_strdup(rq->arena, r->endpoints[r->local].dc);
    ring_unref(r);
    return name;
}

static int co_fn read_access(cql *q, const request *rq, rights *r)
{
    datacenters allowed = {0};
    if (!r->roles.n || r->superuser)
        return 0;
    int e = role_read_datacenters(q, rq, r->roles.at[0].name, &allowed);
    const char *local = local_datacenter(q, rq);
    r->barred = allowed.n > 0;
    for (unsigned i = 0; i < allowed.n; i++)
        r->barred &= strcmp(allowed.at[i], local) != 0;
    return e;
}

/* Last, so that nothing that was read before can belong to a newer role of the same name. */
static int co_fn read_identity(cql *q, const request *rq, rights *r)
{
    const bytes name = bytes_str(rq->user->name);
    credentials stored;
    int e = credentials_read(q, rq, name, &stored);
    if (e < 0)
        return e;
    users_compare(q->auth, name, &stored);
    if (!stored.exists || stored.created != rq->user->created) {
        map_done(&r->granted);
        r->granted = (map){0};
        r->roles.n = 0;
        r->superuser = false;
    }
    return 0;
}

static int co_fn read_rights(cql *q, request *rq, rights *r)
{
    const auth_params *p = &q->auth->params;
    int e = roles_read_of(q, rq, rq->user->name, true, &r->roles);
    r->superuser = roles_have_superuser(&r->roles);
    for (unsigned i = 0; i < r->roles.n && e == 0 && !r->superuser && p->permissions; i++) {
        grants all;
        if ((e = grants_read(q, rq, r->roles.at[i].name, &all)) == 0)
            add_grants(r, &all);
    }
    if (e == 0 && p->datacenters)
        e = read_access(q, rq, r);
    if (e == 0 && p->cidr)
        e = cidr_read_rule(q, rq, rq->user->name, r->superuser, &r->cidr);
    if (e == 0)
        e = read_identity(q, rq, r);
    if (e == 0)
        r->level = level_cache_resolve(q, rq->env, &r->roles, &r->mem);
    return e;
}

/* ---- the cache ---- */

/* Takes over what any worker has read last. */
static void adopt_latest(auth *a, user *u, worker_rights *k)
{
    pthread_mutex_lock(&a->lock);
    if (u->latest != k->now) {
        rights_unref(k->now);
        k->now = u->latest;
        k->now->refs++;
        k->changes = k->now->changes;
        k->refresh_us = k->now->read_us + a->params.rights_refresh_us;
        k->until_us = k->now->read_us + a->params.rights_us;
        k->failing = false;
    }
    pthread_mutex_unlock(&a->lock);
}

/* Counters wrap. */
static bool includes(unsigned changes, unsigned earlier)
{
    return (int)(changes - earlier) >= 0;
}

/* The read is the node's own: no deadline or memory limit of a client can make it fail. */
static int co_fn update(cql *q, env *e, user *u, err_info *err)
{
    auth *a = q->auth;
    rights *r = rights_new(a, e);
    request *own = REQUEST(e, &r->mem, err);
    own->user = u;
    int code = read_rights(q, own, r);
    r->read_us = env_mono_us(e);
    pthread_mutex_lock(&a->lock);
    if (code == 0 && (!u->latest || includes(r->changes, u->latest->changes))) {
        rights *old = u->latest;
        u->latest = r;
        r = old;
    }
    pthread_mutex_unlock(&a->lock);
    rights_unref(r);
    adopt_latest(a, u, &u->at[e->worker]);
    return code;
}

typedef struct refresh {
    cql *q;
    env *env;
    user *user;
} refresh;

/* If system_auth is unavailable, the old rights stay valid: applications outlive its replicas. */
static void co_fn run_refresh(void *arg)
{
    const refresh x = *(refresh *)arg;
    auth *a = x.q->auth;
    worker_rights *k = &user_ref(x.user)->at[x.env->worker];
    const unsigned changes = a->changes;
    err_info err = {0};
    a->refreshes++;
    k->reading = true;
    k->wait_until_us = env_mono_us(x.env) + AUTH_PATIENCE_US;
    if (update(x.q, x.env, x.user, &err) < 0) {
        if (!k->failing)
            log_warn(x.env->log, "Failed to read the permissions of %s; using the cached ones: %s",
                     x.user->name, err.text);
        k->failing = true;
        k->changes = changes;
        k->refresh_us = env_mono_us(x.env) + RETRY_US;
        k->until_us = k->refresh_us + RETRY_US;
    }
    k->reading = false;
    co_signal(x.env, &k->read);
    user_unref(x.user);
    a->refreshes--;
}

/* A request waits for the refresh only if the rights have expired, and not for long. */
static int co_fn reload(cql *q, request *rq, worker_rights *k)
{
    const unsigned changes = q->auth->changes;
    const int64_t asked_us = env_mono_us(rq->env);
    adopt_latest(q->auth, rq->user, k);
    if (!k->now)
        return update(q, rq->env, rq->user, rq->err);
    for (;;) {
        if (!k->reading && (!includes(k->changes, changes) || asked_us > k->refresh_us))
            env_spawn(rq->env, run_refresh, &(refresh){q, rq->env, rq->user});
        const bool valid = includes(k->changes, changes) && asked_us <= k->until_us;
        if (valid || !k->reading || env_mono_us(rq->env) >= k->wait_until_us)
            return 0;
        co_wait(rq->env, &k->read, k->wait_until_us);
    }
}

int co_fn auth_load_rights(cql *q, request *rq)
{
    worker_rights *k = known(rq);
    const bool fresh =
        k->now && k->changes == q->auth->changes && env_mono_us(rq->env) <= k->refresh_us;
    return fresh ? 0 : reload(q, rq, k);
}

int user_refuse_dropped(const request *rq)
{
    return err_set(rq->err, ERR_UNAUTHORIZED,
                   "Role %s was dropped after this connection logged in; log in again",
                   rq->user->name);
}

int co_fn auth_learn(cql *q, request *rq)
{
    if (!rq->user)
        return 0;
    int r = auth_load_rights(q, rq);
    if (r == 0 && known(rq)->now->cidr.n_allowed)
        r = cidr_check(q->auth, rq, &known(rq)->now->cidr, false);
    if (r < 0 || !known(rq)->now->barred)
        return r;
    return err_set(rq->err, ERR_UNAUTHORIZED, "You do not have access to this datacenter (%s)",
                   local_datacenter(q, rq));
}

/* Starts a new read of the user's rights, after any running one, and waits at most
 * AUTH_PATIENCE_US. */
static void co_fn read_again(cql *q, const request *rq, worker_rights *k)
{
    const int64_t deadline = env_mono_us(rq->env) + AUTH_PATIENCE_US;
    if (k->reading)
        co_wait(rq->env, &k->read, deadline);
    if (!k->reading)
        env_spawn(rq->env, run_refresh, &(refresh){q, rq->env, rq->user});
    if (k->reading)
        co_wait(rq->env, &k->read, deadline);
}

bool co_fn auth_recheck_permission(cql *q, const request *rq, permission p, const resource *on)
{
    worker_rights *k = known(rq);
    const uint64_t hash = hash_fast(resource_chain_of(on, rq->arena).names[0]);
    cached_refusal *last = &k->refusals[hash % CACHED_REFUSALS];
    if (k->failing || (last->resource_hash == hash && env_mono_us(rq->env) < last->until_us))
        return false;
    read_again(q, rq, k);
    if (!k->now->barred && access_has(q, rq, p, on))
        return true;
    *last = (cached_refusal){hash, env_mono_us(rq->env) + q->auth->params.rights_us};
    return false;
}

int auth_check_address(cql *q, const request *rq)
{
    return q->auth->params.cidr ? cidr_check(q->auth, rq, &known(rq)->now->cidr, true) : 0;
}

/* ---- asking ---- */

bool user_is_superuser(const request *rq)
{
    return rq->user && known(rq)->now->superuser;
}

const role_level *user_level(const request *rq)
{
    const rights *r = known(rq)->now;
    return r && r->level.sources[LEVEL_SHARES] ? &r->level : NULL;
}

bool user_has_role(const request *rq, const char *role)
{
    return roles_have(&known(rq)->now->roles, role);
}

unsigned user_granted(const request *rq, bytes resource_name)
{
    const grant *g = map_get(&known(rq)->now->granted, resource_name);
    return g ? g->mask : 0;
}
