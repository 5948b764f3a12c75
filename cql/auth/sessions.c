#include "cql/auth/sessions.h"

#include <stdlib.h>

#include "base/alloc.h"
#include "base/vec.h"
#include "cql/auth/users.h"

enum { CHECK_US = 2000000 };

struct login_session {
    user *user;
    char *identity; /* NULL: it has logged in with a stored password */
    char *key;      /* in auth.sessions.by_key, until it is revoked */
    atomic_bool is_revoked;
    bool is_being_checked; /* worker 0 */
    /* Under auth.lock: */
    unsigned refs;
    list link;               /* auth.sessions.all */
    unsigned logins;         /* counts them */
    password_digest offered; /* at the last login */
};

/* Under auth.lock. */
static void unlist(auth *a, login_session *s)
{
    map_del(&a->sessions.by_key, bytes_str(s->key));
    list_remove(&s->link);
}

/* ---- connections ---- */

login_session *cql_join_session(cql *q, const request *rq, bytes name, bytes password)
{
    auth *a = q->auth;
    user *u = user_ref(rq->user);
    const password_digest offered = auth_digest(a, rq->env, name, password);
    const char *key = arena_printf(rq->arena, "%p %s", (void *)u, rq->identity ? rq->identity : "");
    pthread_mutex_lock(&a->lock);
    login_session *s = map_get(&a->sessions.by_key, bytes_str(key));
    if (!s) {
        s = xzalloc(sizeof *s);
        s->user = u;
        s->identity = rq->identity ? xstrdup(rq->identity) : NULL;
        s->key = xstrdup(key);
        map_put(&a->sessions.by_key, bytes_str(s->key), s);
        list_push(&a->sessions.all, &s->link);
        u = NULL;
    }
    s->refs++;
    s->logins++;
    s->offered = offered;
    pthread_mutex_unlock(&a->lock);
    user_unref(u);
    return s;
}

login_session *session_leave(login_session *s)
{
    if (!s)
        return NULL;
    auth *a = s->user->auth;
    pthread_mutex_lock(&a->lock);
    const bool was_last = --s->refs == 0;
    if (was_last && !s->is_revoked)
        unlist(a, s);
    pthread_mutex_unlock(&a->lock);
    if (was_last) {
        user_unref(s->user);
        free(s->identity);
        free(s->key);
        free(s);
    }
    return NULL;
}

bool session_is_revoked(const login_session *s)
{
    return s->is_revoked;
}

bool cql_has_revoked(cql *q, env *e, bytes name, bytes password)
{
    auth *a = q->auth;
    const password_digest offered = auth_digest(a, e, name, password);
    bool found = false;
    pthread_mutex_lock(&a->lock);
    for (size_t i = 0; i < a->sessions.n_revoked && i < REVOKED_LOGINS && !found; i++)
        found = password_digest_eq(&a->sessions.revoked[i], &offered);
    pthread_mutex_unlock(&a->lock);
    return found;
}

/* ---- the checks ---- */

/* Returns why the session must end, or NULL. */
static const char *co_fn find_revocation(cql *q, const request *rq, const login_session *s)
{
    const bytes name = bytes_str(s->user->name);
    credentials stored;
    const char *bound;
    if (credentials_read(q, rq, name, &stored) < 0)
        return NULL;
    users_compare(q->auth, name, &stored);
    if (!stored.exists || stored.created != s->user->created)
        return "the role was dropped";
    if (!stored.can_login)
        return "the role may no longer log in";
    if (!s->identity || identity_read_role(q, rq, bytes_str(s->identity), &bound) < 0 ||
        (bound && bytes_eq_str(name, bound)))
        return NULL;
    return arena_printf(rq->arena, "its identity '%s' was dropped",
                        login_name_text(bytes_str(s->identity), rq->arena));
}

typedef struct check {
    cql *q;
    login_session *session;
    unsigned logins; /* before the check */
} check;

/* A login during the check may have seen a newer state, so then the next check decides. */
static bool revoke_session(const check *c)
{
    auth *a = c->q->auth;
    login_session *s = c->session;
    pthread_mutex_lock(&a->lock);
    if (s->logins == c->logins) {
        s->is_revoked = true;
        unlist(a, s);
        a->sessions.revoked[a->sessions.n_revoked++ % REVOKED_LOGINS] = s->offered;
    }
    pthread_mutex_unlock(&a->lock);
    return s->is_revoked;
}

static void co_fn run_check(void *arg)
{
    const check c = *(check *)arg;
    auth *a = c.q->auth;
    env *e = a->tasks.env;
    arena mem;
    err_info err = {0};
    arena_init(&mem, 1024);
    const char *why = find_revocation(c.q, REQUEST(e, &mem, &err), c.session);
    if (why && revoke_session(&c)) {
        log_info(e->log, "Closing connections of role '%s', because %s",
                 login_name_text(bytes_str(c.session->user->name), &mem), why);
        a->sessions.close_revoked(a->sessions.arg);
    }
    arena_done(&mem);
    c.session->is_being_checked = false;
    session_leave(c.session);
}

/* Each check has its own coroutine, so that a silent replica delays only those that need it. */
static void co_fn start_checks(void *arg)
{
    cql *q = arg;
    auth *a = q->auth;
    vec(check) due = {0};
    pthread_mutex_lock(&a->lock);
    for (list *l = a->sessions.all.next; l != &a->sessions.all; l = l->next) {
        login_session *s = container_of(l, login_session, link);
        if (s->is_being_checked)
            continue;
        s->is_being_checked = true;
        s->refs++;
        vec_push(&due, (check){q, s, s->logins});
    }
    pthread_mutex_unlock(&a->lock);
    for (size_t i = 0; i < due.n; i++) {
        background_spawn(&a->tasks, run_check, &due.p[i]);
        env_yield_if_due(a->tasks.env);
    }
    vec_done(&due);
}

void cql_watch_sessions(cql *q, void co_fn (*close_revoked)(void *arg), void *arg)
{
    q->auth->sessions.close_revoked = close_revoked;
    q->auth->sessions.arg = arg;
    background_every(&q->auth->tasks, CHECK_US, start_checks, q);
}
