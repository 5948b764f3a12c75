#include "server/identity/directory.h"

#include <stdlib.h>

#include "base/alloc.h"
#include "base/map.h"
#include "cql/auth/password.h"
#include "runtime/secret.h"
#include "server/identity/ldap_servers.h"

enum {
    RUNNING_MAX = POOL_IDENTITY_THREADS - 1, /* the last thread is for loading token keys */
    WAITING_MAX = 512,        /* limits both the waiting logins and the pending checks */
    PENDING_FOR_NAME_MAX = 4, /* so that guesses for one name leave threads free */
    REMEMBERED_MAX = 4096,
    PASSWORD_BYTES_MAX = 1024,
    PROBE_INTERVAL_US = 10000000,
};

/* The check of one name and password, and then its verdict. */
typedef struct check {
    directory *directory;
    unsigned refs;
    password_digest key; /* of the name and the password */
    list remembered;     /* link in directory.remembered */
    int64_t begun_us;
    /* The following members are used until the verdict. */
    list pending; /* link in directory.pending */
    buf name, password;
    co_event ended;
    /* The verdict. */
    bool has_ended;
    int result;
    char *failure;
} check;

struct directory {
    background *tasks;
    ldap_servers *servers;
    int64_t validity_us, patience_us;
    password_digest secret;
    map by_key;      /* the checks of `remembered` */
    list remembered; /* oldest first; each holds a reference */
    list pending;
    unsigned n_remembered, n_pending, running, waiting;
    co_event thread_freed;
};

static int64_t now_us(const directory *d)
{
    return env_mono_us(d->tasks->env);
}

/* ---- remembered checks ---- */

static bytes key_of(const password_digest *key)
{
    return bytes_of(key->b, sizeof key->b);
}

static void check_unref(check *c)
{
    if (--c->refs)
        return;
    free(c->failure);
    free(c);
}

/* Removes a check from the cache, and returns whether it was there. The caller then owns the
 * cache's reference. */
static bool unlist(check *c)
{
    directory *d = c->directory;
    if (map_get(&d->by_key, key_of(&c->key)) != c)
        return false;
    map_del(&d->by_key, key_of(&c->key));
    list_remove(&c->remembered);
    d->n_remembered--;
    return true;
}

static void forget(check *c)
{
    if (unlist(c))
        check_unref(c);
}

static check *oldest(const directory *d)
{
    return container_of(d->remembered.next, check, remembered);
}

static void remember(directory *d, check *c)
{
    if (d->n_remembered == REMEMBERED_MAX)
        forget(oldest(d));
    c->refs++;
    map_put(&d->by_key, key_of(&c->key), c);
    list_push(&d->remembered, &c->remembered);
    d->n_remembered++;
}

/* Returns the cached password check for this key if it is still running or its result has not
 * expired, and otherwise NULL. */
static check *recall(directory *d, const password_digest *key)
{
    check *c = map_get(&d->by_key, key_of(key));
    if (!c || !c->has_ended || now_us(d) < c->begun_us + d->validity_us)
        return c;
    forget(c);
    return NULL;
}

void directory_forget(directory *d)
{
    ldap_servers_forget(d->servers);
    while (d->n_remembered)
        forget(oldest(d));
}

/* ---- running a check ---- */

static bool is_busy(const directory *d)
{
    return d->running >= (ldap_servers_allow_concurrency(d->servers) ? RUNNING_MAX : 1);
}

static void co_fn probe_servers(void *arg)
{
    directory *d = arg;
    if (is_busy(d))
        return;
    d->running++;
    ldap_servers_probe(d->servers);
    d->running--;
    co_signal(d->tasks->env, &d->thread_freed);
}

void directory_list_servers(const directory *d, arena *a, service_statuses *to)
{
    ldap_servers_list(d->servers, a, to);
}

static int co_fn ask_servers(directory *d, const check *c, err_info *err)
{
    const int64_t deadline = c->begun_us + d->patience_us;
    while (is_busy(d))
        if (!background_wait_for(d->tasks, &d->thread_freed, deadline) || now_us(d) >= deadline)
            return err_set(err, ERR_UNAVAILABLE, "The directory is busy with other logins");
    d->running++;
    const int r = ldap_servers_check(d->servers, buf_view(&c->name), buf_view(&c->password), err);
    d->running--;
    co_signal(d->tasks->env, &d->thread_freed);
    return r;
}

/* Runs a check, and stores its verdict. It has its own coroutine, because it may outlast the logins
 * that wait for it. */
static void co_fn run_check(void *arg)
{
    check *c = arg;
    directory *d = c->directory;
    err_info err = {0};
    c->result = ask_servers(d, c, &err);
    c->failure = c->result < 0 ? xstrdup(err.text) : NULL;
    c->has_ended = true;
    explicit_bzero(c->password.p, c->password.n);
    buf_done(&c->password);
    buf_done(&c->name);
    list_remove(&c->pending);
    d->n_pending--;
    co_signal(d->tasks->env, &c->ended);
    if (c->result == ERR_UNAVAILABLE && unlist(c))
        c->refs--; /* this coroutine still holds its own reference */
    check_unref(c);
}

/* ---- one login ---- */

typedef struct login {
    directory *directory;
    bytes name, password;
    password_digest key;
} login;

/* Starts the check of a login, and returns a reference to it. */
static check *begin_check(directory *d, const login *l)
{
    check *c = xzalloc(sizeof *c);
    *c = (check){.directory = d, .refs = 2, .key = l->key, .begun_us = now_us(d)};
    buf_bytes(&c->name, l->name);
    buf_bytes(&c->password, l->password);
    co_event_init(&c->ended);
    list_push(&d->pending, &c->pending);
    d->n_pending++;
    remember(d, c);
    background_spawn(d->tasks, run_check, c);
    return c;
}

static unsigned pending_for(const directory *d, bytes name)
{
    unsigned n = 0;
    for (const list *l = d->pending.next; l != &d->pending; l = l->next)
        n += bytes_eq(buf_view(&container_of(l, check, pending)->name), name);
    return n;
}

/* Fails if no further check may start. During an outage, one check at a time tries the servers, and
 * other logins do not wait for it. */
static int check_room(const directory *d, bytes name, err_info *err)
{
    if (d->n_pending && ldap_servers_all_fail(d->servers))
        return err_set(err, ERR_UNAVAILABLE, "The directory is unavailable");
    if (d->n_pending == WAITING_MAX || pending_for(d, name) == PENDING_FOR_NAME_MAX)
        return err_set(err, ERR_UNAVAILABLE, "Too many passwords wait for the directory");
    return 0;
}

static int co_fn await_verdict(directory *d, check *c, err_info *err)
{
    const int64_t deadline = c->begun_us + d->patience_us;
    if (!c->has_ended && d->waiting == WAITING_MAX)
        return err_set(err, ERR_UNAVAILABLE, "Too many logins wait for the directory");
    d->waiting++;
    while (!c->has_ended && co_wait(d->tasks->env, &c->ended, deadline) == 0)
        continue;
    d->waiting--;
    if (!c->has_ended)
        return err_set(err, ERR_UNAVAILABLE, "The directory did not answer in time");
    return c->result < 0 ? err_set(err, c->result, "%s", c->failure) : 0;
}

static int co_fn check_login(void *arg, err_info *err)
{
    const login *l = arg;
    directory *d = l->directory;
    check *c = recall(d, &l->key);
    int r = c ? 0 : check_room(d, l->name, err);
    if (r < 0)
        return r;
    if (c)
        c->refs++;
    else
        c = begin_check(d, l);
    r = await_verdict(d, c, err);
    check_unref(c);
    return r;
}

/* Whether a password is safe to send to a server. Many servers accept a bind with an empty password
 * as an anonymous one (RFC 4513, 5.1.2). Some end a password at a zero byte, and some close the
 * connection after a large one. */
static bool is_possible_password(bytes password)
{
    return password.n && password.n <= PASSWORD_BYTES_MAX && !memchr(password.p, 0, password.n);
}

int co_fn directory_check(directory *d, const request *rq, bytes name, bytes password)
{
    if (!is_possible_password(password))
        return err_set(rq->err, ERR_BAD_CREDENTIALS,
                       "A password for the directory must have 1 to %d bytes, and no zero byte",
                       PASSWORD_BYTES_MAX);
    login l = {d, name, password, password_digest_of(&d->secret, name, password)};
    return env_call_job(rq->env, d->tasks->env, check_login, &l, rq->err);
}

/* ---- life cycle ---- */

int directory_open(const config *c, background *tasks, directory **ret, err_info *err)
{
    ldap_servers *servers;
    const int r = ldap_servers_open(c, tasks, &servers, err);
    if (r < 0)
        return r;
    directory *d = xzalloc(sizeof *d);
    d->tasks = tasks;
    d->servers = servers;
    d->validity_us = c->ldap_validity_ms * 1000;
    /* One timeout for each server, and one for the wait for a thread. */
    d->patience_us = ((int64_t)c->ldap_hosts.n + 1) * c->ldap_timeout_ms * 1000;
    env_secret(tasks->env, d->secret.b, sizeof d->secret.b);
    list_init(&d->remembered);
    list_init(&d->pending);
    co_event_init(&d->thread_freed);
    background_every(tasks, PROBE_INTERVAL_US, probe_servers, d);
    *ret = d;
    return 0;
}

directory *directory_free(directory *d)
{
    if (!d)
        return NULL;
    directory_forget(d);
    map_done(&d->by_key);
    ldap_servers_free(d->servers);
    free(d);
    return NULL;
}
