#include "cql/auth/users.h"

#include <stdlib.h>

#include "base/alloc.h"
#include "base/must.h"

enum { BCRYPT_COST = 10, MAX_BCRYPT_COST = 14, PENDING_HASHES = 1024 };

rights *rights_new(const auth *a, env *e)
{
    rights *r = xzalloc(sizeof *r);
    r->refs = 1;
    r->changes = a->changes;
    r->read_us = env_mono_us(e);
    arena_init_shared(&r->mem, 1024);
    return r;
}

rights *rights_unref(rights *r)
{
    if (r && --r->refs == 0) {
        map_done(&r->granted);
        arena_done(&r->mem);
        free(r);
    }
    return NULL;
}

/* ---- under the lock ---- */

static user *user_new(auth *a, const env *e, bytes name, int64_t created)
{
    user *u = xzalloc(sizeof *u + e->workers * sizeof *u->at);
    u->auth = a;
    u->name = xprintf("%.*s", (int)name.n, name.p);
    u->created = created;
    u->workers = e->workers;
    list_init(&u->link);
    for (unsigned i = 0; i < u->workers; i++)
        co_event_init(&u->at[i].read);
    return u;
}

/* False: a newer role of that name has replaced it in the cache. */
static bool is_current(const user *u)
{
    return map_get(&u->auth->users, bytes_str(u->name)) == u;
}

static void user_free(user *u)
{
    if (is_current(u))
        map_del(&u->auth->users, bytes_str(u->name));
    list_remove(&u->link);
    for (unsigned i = 0; i < u->workers; i++)
        rights_unref(u->at[i].now);
    rights_unref(u->latest);
    free(u->name);
    free(u);
}

static void free_oldest_idle(auth *a)
{
    a->n_idle_users--;
    user_free(container_of(a->idle_users.next, user, link));
}

static void hold(user *u)
{
    if (u->refs++)
        return;
    u->auth->n_idle_users -= !list_empty(&u->link);
    list_remove(&u->link);
    list_push(&u->auth->used_users, &u->link);
}

static void release(user *u)
{
    auth *a = u->auth;
    if (--u->refs)
        return;
    if (!is_current(u)) {
        user_free(u);
        return;
    }
    list_remove(&u->link);
    list_push(&a->idle_users, &u->link);
    if (++a->n_idle_users > a->params.cached_logins)
        free_oldest_idle(a);
}

static user *hold_by_name(auth *a, const env *e, bytes name, int64_t created)
{
    user *old = map_get(&a->users, name), *u = old;
    if (old)
        hold(old);
    if (!old || old->created != created) {
        u = user_new(a, e, name, created);
        hold(u);
        map_put(&a->users, bytes_str(u->name), u);
        if (old)
            release(old);
    }
    return u;
}

/* ---- users ---- */

const char *user_name(const user *u)
{
    return u ? u->name : "anonymous";
}

int64_t user_created(const user *u)
{
    return u->created;
}

user *user_ref(user *u)
{
    pthread_mutex_lock(&u->auth->lock);
    hold(u);
    pthread_mutex_unlock(&u->auth->lock);
    return u;
}

user *user_unref(user *u)
{
    if (u) {
        auth *a = u->auth;
        pthread_mutex_lock(&a->lock);
        release(u);
        pthread_mutex_unlock(&a->lock);
    }
    return NULL;
}

user *users_enter(auth *a, const env *e, bytes name, const cached_login *login)
{
    pthread_mutex_lock(&a->lock);
    user *u = hold_by_name(a, e, name, login->of.created);
    u->login = *login;
    pthread_mutex_unlock(&a->lock);
    return u;
}

user *cql_trust_role(cql *q, const env *e, bytes name, int64_t created)
{
    pthread_mutex_lock(&q->auth->lock);
    user *u = hold_by_name(q->auth, e, name, created);
    pthread_mutex_unlock(&q->auth->lock);
    return u;
}

/* ---- cached logins ---- */

cached_login users_recall(auth *a, bytes name)
{
    pthread_mutex_lock(&a->lock);
    const user *u = map_get(&a->users, name);
    const cached_login login = u ? u->login : (cached_login){0};
    pthread_mutex_unlock(&a->lock);
    return login;
}

static bool credentials_eq(const credentials *a, const credentials *b)
{
    return a->exists == b->exists && a->can_login == b->can_login && a->created == b->created &&
           strcmp(a->hash.text, b->hash.text) == 0;
}

void users_compare(auth *a, bytes name, const credentials *stored)
{
    pthread_mutex_lock(&a->lock);
    user *u = map_get(&a->users, name);
    if (u && credentials_eq(&u->login.of, stored))
        u->login.retry_us = 0;
    else if (u)
        u->login = (cached_login){0};
    pthread_mutex_unlock(&a->lock);
}

void users_note_altered(auth *a, const char *name)
{
    users_compare(a, bytes_str(name), &(credentials){0});
}

void users_note_dropped(auth *a, env *e, const char *name)
{
    pthread_mutex_lock(&a->lock);
    user *u = map_get(&a->users, bytes_str(name));
    if (u) {
        u->login = (cached_login){0};
        rights_unref(u->latest);
        u->latest = rights_new(a, e);
    }
    pthread_mutex_unlock(&a->lock);
}

void cql_forget_rights(cql *q)
{
    auth *a = q->auth;
    const map_slot *s;
    pthread_mutex_lock(&a->lock);
    for (size_t i = 0; (s = map_next(&a->users, &i));)
        ((user *)s->value)->login = (cached_login){0};
    pthread_mutex_unlock(&a->lock);
    a->changes++;
}

/* ---- life cycle ---- */

static void set_params(auth *a, const auth_params *p)
{
    a->params = *p;
    a->params.bcrypt_cost = p->bcrypt_cost ? p->bcrypt_cost : BCRYPT_COST;
    a->params.max_bcrypt_cost = p->max_bcrypt_cost ? p->max_bcrypt_cost : MAX_BCRYPT_COST;
    a->hashing.max_running = p->hash_threads ? p->hash_threads : 1;
    a->hashing.max_waiting = p->pending_hashes ? p->pending_hashes : PENDING_HASHES;
}

void cql_set_auth(cql *q, const auth_params *p)
{
    set_params(q->auth, p);
}

void cql_set_auth_caches(cql *q, const auth_params *p)
{
    auth *a = q->auth;
    pthread_mutex_lock(&a->lock);
    bool shorter =
        p->rights_us < a->params.rights_us || p->rights_refresh_us < a->params.rights_refresh_us;
    a->params.rights_us = p->rights_us;
    a->params.rights_refresh_us = p->rights_refresh_us;
    a->params.credentials_us = p->credentials_us;
    a->params.cached_logins = p->cached_logins;
    while (a->n_idle_users > a->params.cached_logins)
        free_oldest_idle(a);
    pthread_mutex_unlock(&a->lock);
    if (shorter) /* what is cached has the old times */
        a->changes++;
}

auth *auth_new(void)
{
    auth *a = xzalloc(sizeof *a);
    pthread_mutex_init(&a->lock, NULL);
    list_init(&a->used_users);
    list_init(&a->idle_users);
    list_init(&a->sessions.all);
    arena_init_shared(&a->cidr.mem, 256);
    hash_queue_init(&a->hashing);
    set_params(a, &(auth_params){.read = CL_LOCAL_QUORUM, .write = CL_EACH_QUORUM});
    return a;
}

auth *auth_free(auth *a)
{
    while (a->n_idle_users)
        free_oldest_idle(a);
    for (list *l; (l = list_pop(&a->used_users));)
        user_free(container_of(l, user, link));
    map_done(&a->users);
    map_done(&a->sessions.by_key);
    level_cache_done(a);
    map_done(&a->cidr.counts);
    arena_done(&a->cidr.mem);
    hash_queue_done(&a->hashing);
    pthread_mutex_destroy(&a->lock);
    free(a);
    return NULL;
}
