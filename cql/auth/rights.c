/* What a user may do, as each worker knows it. */
#include <stdlib.h>

#include "base/alloc.h"
#include "cql/auth/auth.h"

enum { AGAIN_US = 500000 };

typedef struct rights {
    arena mem;
    bool superuser;
    roles roles;
    map granted; /* resource's name -> grant, of all roles together */
    int64_t until_us;
    unsigned changes; /* auth.changes when it was read */
} rights;

/* A worker's own; replaced while no one looks: that does not suspend. */
typedef struct known_rights {
    rights *now; /* NULL: never read */
    bool reading;
} known_rights;

struct user {
    char *name;
    _Atomic unsigned refs;
    unsigned workers;
    known_rights at[];
};

const char *user_name(const user *u)
{
    return u ? u->name : "anonymous";
}

user *auth_user(auth *a, const env *e, const char *name)
{
    pthread_mutex_lock(&a->lock);
    user *u = map_get(&a->users, bytes_str(name));
    if (!u) {
        u = xzalloc(sizeof *u + e->workers * sizeof *u->at);
        u->name = xstrdup(name);
        u->workers = e->workers;
        map_put(&a->users, bytes_str(u->name), u);
    }
    u->refs++;
    pthread_mutex_unlock(&a->lock);
    return u;
}

user *user_unref(user *u)
{
    if (u)
        u->refs--;
    return NULL;
}

static rights *rights_free(rights *r)
{
    if (r) {
        map_done(&r->granted);
        arena_done(&r->mem);
        free(r);
    }
    return NULL;
}

static void user_free(user *u)
{
    for (unsigned i = 0; i < u->workers; i++)
        rights_free(u->at[i].now);
    free(u->name);
    free(u);
}

auth *auth_new(void)
{
    auth *a = xzalloc(sizeof *a);
    a->params = (auth_params){.read = CL_LOCAL_QUORUM, .write = CL_EACH_QUORUM};
    pthread_mutex_init(&a->lock, NULL);
    return a;
}

auth *auth_free(auth *a)
{
    const map_slot *s;
    for (size_t i = 0; (s = map_next(&a->users, &i));)
        user_free(s->value);
    map_done(&a->users);
    pthread_mutex_destroy(&a->lock);
    free(a);
    return NULL;
}

void cql_set_auth(cql *q, const auth_params *p)
{
    q->auth->params = *p;
}

void cql_forget_rights(cql *q)
{
    auth *a = q->auth;
    pthread_mutex_lock(&a->lock);
    memset(a->recent, 0, sizeof a->recent);
    pthread_mutex_unlock(&a->lock);
    a->changes++;
}

/* ---- reading them ---- */

static known_rights *known(const request *rq)
{
    return &rq->user->at[rq->env->worker];
}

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

static int co_fn read_rights(cql *q, const request *rq, rights *r)
{
    request own = *rq;
    own.arena = &r->mem;
    if (known(rq)->now) /* whoever asks need not wait long for replicas that are silent */
        own.deadline = env_mono_us(rq->env) + AGAIN_US;
    int e = roles_read_of(q, &own, rq->user->name, true, &r->roles);
    for (unsigned i = 0; i < r->roles.n; i++)
        r->superuser |= r->roles.at[i].superuser;
    for (unsigned i = 0; i < r->roles.n && e == 0 && !r->superuser; i++) {
        grants all;
        if ((e = grants_read(q, &own, r->roles.at[i].name, &all)) == 0)
            add_grants(r, &all);
    }
    return e;
}

static bool is_fresh(const auth *a, const request *rq, const rights *r)
{
    return r && r->changes == a->changes && env_mono_us(rq->env) < r->until_us;
}

int co_fn auth_learn(cql *q, request *rq)
{
    known_rights *k = rq->user ? known(rq) : NULL;
    /* Others make do with the old ones while they are read again. */
    if (!k || is_fresh(q->auth, rq, k->now) || (k->now && k->reading))
        return 0;
    rights *r = xzalloc(sizeof *r);
    arena_init(&r->mem, 1024);
    r->changes = q->auth->changes;
    k->reading = true;
    int e = read_rights(q, rq, r);
    k->reading = false;
    int64_t until_us = env_mono_us(rq->env) + q->auth->params.rights_us;
    r->until_us = until_us;
    if (e == 0) {
        rights_free(k->now);
        k->now = r;
        return 0;
    }
    rights_free(r);
    if (!k->now)
        return e;
    /* A node that cannot ask goes by what it knew: applications outlive the replicas of roles. */
    log_warn(rq->env->log, "What %s may do cannot be read, the old permissions hold: %s",
             rq->user->name, rq->err->text);
    *rq->err = (err_info){0};
    k->now->until_us = until_us;
    return 0;
}

/* ---- asking ---- */

bool user_is_superuser(const request *rq)
{
    return rq->user && known(rq)->now->superuser;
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

bool user_may(const cql *q, const request *rq, permission p, const resource *on)
{
    if (!q->auth->params.permissions || !rq->client || user_is_superuser(rq))
        return true;
    if (!rq->user) /* doors let nobody in so; all the same */
        return false;
    resource r = *on;
    const map *granted = &known(rq)->now->granted;
    do {
        const grant *g = map_get(granted, bytes_str(resource_name(&r, rq->arena)));
        if (g && g->mask & p)
            return true;
    } while (resource_widen(&r));
    return false;
}

int user_check(const cql *q, const request *rq, permission p, const resource *on)
{
    if (user_may(q, rq, p, on))
        return 0;
    return err_set(rq->err, ERR_UNAUTHORIZED,
                   "User %s has no %s permission on %s or any of its parents", user_name(rq->user),
                   permission_name(p), resource_text(on, rq->arena));
}
