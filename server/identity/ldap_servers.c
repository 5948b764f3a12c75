#include "server/identity/ldap_servers.h"

#include <dlfcn.h>
#include <stdlib.h>

#include "base/alloc.h"
#include "server/identity/ldap_engine.h"

typedef struct ldap_server {
    char *url;
    bool is_failing;
} ldap_server;

struct ldap_servers {
    const config *config;
    background *tasks;
    const ldap_engine *engine;
    size_t n, preferred;
    ldap_server at[];
};

/* ---- one server ---- */

typedef struct attempt {
    ldap_servers *servers;
    ldap_session *session;
    ldap_check check;
    err_info *err;
    int result;
    bool has_ended;
    co_event ended;
} attempt;

static int check_on_pool(void *arg, err_info *err)
{
    attempt *a = arg;
    return a->servers->engine->check(a->session, &a->check, err);
}

static void co_fn run_attempt(void *arg)
{
    attempt *a = arg;
    env *e = a->servers->tasks->env;
    a->result = env_offload_job(e, POOL_IDENTITY, check_on_pool, a, a->err);
    a->has_ended = true;
    co_signal(e, &a->ended);
}

static int co_fn await_attempt(attempt *a)
{
    background *tasks = a->servers->tasks;
    const int64_t deadline = env_mono_us(tasks->env) + a->check.timeout_ms * 1000;
    while (!a->has_ended && env_mono_us(tasks->env) < deadline)
        if (!background_wait_for(tasks, &a->ended, deadline))
            break;
    if (a->has_ended)
        return a->result;
    a->servers->engine->interrupt(a->session);
    while (!a->has_ended)
        co_wait(tasks->env, &a->ended, NO_DEADLINE);
    if (a->result != ERR_UNAVAILABLE)
        return a->result;
    return err_set(a->err, ERR_UNAVAILABLE, "no answer within %lld ms (ldap_options.timeout)",
                   (long long)a->check.timeout_ms);
}

static int co_fn ask(ldap_servers *s, const char *url, bytes name, bytes password, err_info *err)
{
    const config *c = s->config;
    attempt a = {.servers = s,
                 .session = s->engine->session_new(),
                 .check = {.url = url,
                           .start_tls = c->ldap_use_tls,
                           .truststore = c->ldap_truststore,
                           .search_dn = c->ldap_search_dn,
                           .search_password = c->ldap_search_password,
                           .base = c->ldap_search_base,
                           .filter = c->ldap_search_filter,
                           .timeout_ms = c->ldap_timeout_ms,
                           .name = name,
                           .password = password},
                 .err = err};
    co_event_init(&a.ended);
    env_spawn(s->tasks->env, run_attempt, &a);
    const int r = await_attempt(&a);
    s->engine->session_free(a.session);
    return r;
}

/* `failure` is NULL if the server has decided. */
static void note_outcome(const ldap_servers *s, ldap_server *server, const char *failure)
{
    logger *log = s->tasks->env->log;
    if (failure && !server->is_failing)
        log_warn(log, "The directory server %s cannot check passwords: %s", server->url, failure);
    if (!failure && server->is_failing)
        log_info(log, "The directory server %s checks passwords again", server->url);
    server->is_failing = failure != NULL;
}

/* ---- all servers ---- */

int co_fn ldap_servers_check(ldap_servers *s, bytes name, bytes password, err_info *err)
{
    const size_t first = s->preferred;
    for (size_t i = 0; i < s->n && !background_is_stopping(s->tasks); i++) {
        const size_t at = (first + i) % s->n;
        err_info why = {0};
        const int r = ask(s, s->at[at].url, name, password, &why);
        if (r != ERR_UNAVAILABLE) {
            note_outcome(s, &s->at[at], NULL);
            s->preferred = at;
            return r < 0 ? err_set(err, r, "%s", why.text) : 0;
        }
        if (background_is_stopping(s->tasks))
            break;
        note_outcome(s, &s->at[at], why.text);
        if (i + 1 == s->n)
            return err_set(err, r, "The directory is unavailable: %s: %s", s->at[at].url, why.text);
    }
    return err_set(err, ERR_UNAVAILABLE, "The node is stopping");
}

int ldap_servers_open(const config *c, background *tasks, ldap_servers **ret, err_info *err)
{
    void *module = dlopen(LDAP_ENGINE_MODULE, RTLD_NOW);
    const ldap_engine *engine = module ? dlsym(module, LDAP_ENGINE) : NULL;
    if (!engine)
        return err_set(err, ERR_CONFIG, "ldap_options needs a module that cannot be loaded: %s",
                       dlerror());
    ldap_servers *s = xzalloc(sizeof *s + c->ldap_hosts.n * sizeof *s->at);
    *s = (ldap_servers){.config = c, .tasks = tasks, .engine = engine, .n = c->ldap_hosts.n};
    for (size_t i = 0; i < s->n; i++) {
        const char *host = c->ldap_hosts.p[i];
        s->at[i].url = xprintf(strchr(host, ':') ? "%s://[%s]:%d" : "%s://%s:%d",
                               c->ldap_use_ssl ? "ldaps" : "ldap", host, (int)c->ldap_port);
    }
    *ret = s;
    return 0;
}

ldap_servers *ldap_servers_free(ldap_servers *s)
{
    for (size_t i = 0; s && i < s->n; i++)
        free(s->at[i].url);
    free(s);
    return NULL;
}
