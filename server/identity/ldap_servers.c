#include "server/identity/ldap_servers.h"

#include <dlfcn.h>
#include <stdlib.h>
#include <sys/param.h>

#include "base/alloc.h"
#include "config/identity.h"
#include "server/identity/ldap_engine.h"

enum {
    FIRST_PAUSE_S = 60,
    LONGEST_PAUSE_S = 1800,
    VERDICT_PATIENCE_US = 20000000, /* beyond the timeout, for a server that has the password */
    PASSWORD_FILE_BYTES_MAX = 65536,
};

typedef struct ldap_server {
    char *url;
    err_info failure;   /* of the last attempt; its code is 0 if the server has decided */
    int64_t pause_s;    /* after its last refusal of search_dn; 0: it has decided since */
    int64_t resumes_us; /* the end of that pause */
    unsigned abandoned; /* attempts that have timed out, and still occupy a thread */
} ldap_server;

struct ldap_servers {
    const config *config;
    background *tasks;
    const ldap_engine *engine;
    char *search_password;
    bool is_file_unusable;  /* search_password_file was, at its last read */
    bool is_account_proven; /* a server has accepted search_dn, and none has refused it since */
    size_t n, preferred;
    ldap_server at[];
};

/* ---- one attempt ---- */

/* One check against one server. A name lookup cannot be interrupted, so an attempt may outlive the
 * check that has begun it. */
typedef struct attempt {
    ldap_servers *servers;
    ldap_server *server;
    ldap_session *session;
    ldap_check check;
    char *search_password; /* a copy, because the file may change meanwhile */
    err_info err;
    int result;
    bool has_ended, is_abandoned;
    co_event ended;
    uint8_t credentials[]; /* the bytes of check.name and check.password */
} attempt;

static attempt *attempt_new(ldap_servers *s, ldap_server *server, bytes name, bytes password)
{
    const config *c = s->config;
    attempt *a = xzalloc(sizeof *a + name.n + password.n);
    *a = (attempt){.servers = s,
                   .server = server,
                   .session = s->engine->session_new(),
                   .check = {.url = server->url,
                             .start_tls = c->ldap_use_tls,
                             .truststore = c->ldap_truststore,
                             .search_dn = c->ldap_search_dn,
                             .base = c->ldap_search_base,
                             .filter = c->ldap_search_filter,
                             .timeout_ms = c->ldap_timeout_ms,
                             .name = bytes_of(a->credentials, name.n),
                             .password = bytes_of(a->credentials + name.n, password.n)}};
    a->check.search_password = a->search_password = xstrdup(s->search_password);
    memcpy(a->credentials, name.p, name.n);
    memcpy(a->credentials + name.n, password.p, password.n);
    co_event_init(&a->ended);
    return a;
}

static void attempt_free(attempt *a)
{
    a->servers->engine->session_free(a->session);
    explicit_bzero(a->credentials, a->check.name.n + a->check.password.n);
    free(a->search_password);
    free(a);
}

static int check_on_pool(void *arg, err_info *err)
{
    attempt *a = arg;
    return a->servers->engine->check(a->session, &a->check, err);
}

static void co_fn run_attempt(void *arg)
{
    attempt *a = arg;
    env *e = a->servers->tasks->env;
    a->result = env_offload_job(e, POOL_IDENTITY, check_on_pool, a, &a->err);
    a->has_ended = true;
    if (!a->is_abandoned) {
        co_signal(e, &a->ended);
        return;
    }
    a->server->abandoned--;
    attempt_free(a);
}

static void co_fn await_attempt(attempt *a, int64_t deadline)
{
    background *tasks = a->servers->tasks;
    while (!a->has_ended && env_mono_us(tasks->env) < deadline)
        if (!background_wait_for(tasks, &a->ended, deadline))
            break;
}

/* Runs an attempt and takes ownership of it. Returns the engine's result, or ERR_UNAVAILABLE after
 * ldap_options.timeout. Some servers delay a refusal on purpose. It is worth waiting for, because
 * every further bind with that password would count against the person's account. */
static int co_fn run_with_timeout(attempt *a, err_info *err)
{
    background *tasks = a->servers->tasks;
    const int64_t deadline = env_mono_us(tasks->env) + a->check.timeout_ms * 1000;
    background_spawn(tasks, run_attempt, a);
    await_attempt(a, deadline);
    if (a->servers->engine->has_sent_password(a->session))
        await_attempt(a, deadline + VERDICT_PATIENCE_US);
    if (a->has_ended) {
        const int r = a->result < 0 ? err_set(err, a->result, "%s", a->err.text) : 0;
        attempt_free(a);
        return r;
    }
    a->is_abandoned = true;
    a->server->abandoned++;
    a->servers->engine->interrupt(a->session);
    return err_set(err, ERR_UNAVAILABLE, "no answer within %lld ms (ldap_options.timeout)",
                   (long long)a->check.timeout_ms);
}

/* ---- one server ---- */

/* Whether the server may be asked now. If not, its last failure says why. */
static bool is_due(const ldap_servers *s, const ldap_server *server)
{
    return !server->failure.code ||
           (!server->abandoned && env_mono_us(s->tasks->env) >= server->resumes_us);
}

/* Starts or doubles the pause after a server has refused search_dn. Checks that ran at the same
 * time count as one refusal. */
static void pause_after_refusal(ldap_servers *s, ldap_server *server)
{
    const int64_t now_us = env_mono_us(s->tasks->env);
    s->is_account_proven = false;
    if (now_us < server->resumes_us)
        return;
    server->pause_s = server->pause_s ? MIN(2 * server->pause_s, LONGEST_PAUSE_S) : FIRST_PAUSE_S;
    server->resumes_us = now_us + server->pause_s * 1000000;
}

static void note_failure(ldap_servers *s, ldap_server *server, const err_info *why)
{
    if (why->code != server->failure.code)
        log_warn(s->tasks->env->log, "The directory server %s cannot check passwords: %s",
                 server->url, why->text);
    if (why->code == ERR_UNAUTHORIZED)
        pause_after_refusal(s, server);
    server->failure = *why;
}

static void note_verdict(ldap_servers *s, ldap_server *server)
{
    if (server->failure.code)
        log_info(s->tasks->env->log, "The directory server %s checks passwords again", server->url);
    server->failure = (err_info){0};
    server->pause_s = server->resumes_us = 0;
    s->is_account_proven = true;
}

static bool is_verdict(int r)
{
    return r == 0 || r == ERR_BAD_CREDENTIALS;
}

/* Checks a password against one server, updates the server's status, and returns the engine's
 * result. */
static int co_fn ask(ldap_servers *s, ldap_server *server, bytes name, bytes password,
                     err_info *err)
{
    const int r = run_with_timeout(attempt_new(s, server, name, password), err);
    if (is_verdict(r))
        note_verdict(s, server);
    else if (!background_is_stopping(s->tasks))
        note_failure(s, server, err);
    return r;
}

/* ---- the password of search_dn ---- */

static void use_search_password(ldap_servers *s, const char *password)
{
    if (strcmp(password, s->search_password) == 0)
        return;
    log_info(s->tasks->env->log, "Loaded a new password from ldap_options.search_password_file");
    free(s->search_password);
    s->search_password = xstrdup(password);
    s->is_account_proven = false;
    ldap_servers_forget(s);
}

/* Reads search_password_file again. An unusable file may be in the middle of a rewrite, so it
 * leaves the last password in use. */
static void co_fn reload_search_password(ldap_servers *s)
{
    const char *path = s->config->ldap_search_password_file;
    if (!path || !*path)
        return;
    arena a;
    arena_init_shared(&a, 1024);
    bytes text;
    err_info why = {0};
    const bool is_usable =
        env_read_file(s->tasks->env, path, PASSWORD_FILE_BYTES_MAX, &a, &text, &why) == 0 &&
        config_parse_search_password(text, path, &text, &why) == 0;
    if (is_usable)
        use_search_password(s, arena_str(&a, text));
    else if (!s->is_file_unusable)
        log_warn(
            s->tasks->env->log,
            "Failed to load ldap_options.search_password_file; the old password stays in use: %s",
            why.text);
    s->is_file_unusable = !is_usable;
    arena_done(&a);
}

/* ---- all servers ---- */

/* Checks a name and a password against the LDAP servers in turn. A refusal of search_dn ends the
 * check, so that no check causes more than one failed bind. */
int co_fn ldap_servers_check(ldap_servers *s, bytes name, bytes password, err_info *err)
{
    reload_search_password(s);
    const size_t first = s->preferred;
    ldap_server *server = &s->at[first];
    err_info why = {0};
    int r = ERR_UNAVAILABLE;
    for (size_t i = 0; i < s->n && r == ERR_UNAVAILABLE && !background_is_stopping(s->tasks); i++) {
        server = &s->at[(first + i) % s->n];
        r = is_due(s, server) ? ask(s, server, name, password, &why) : ERR_UNAVAILABLE;
    }
    if (is_verdict(r)) {
        s->preferred = (size_t)(server - s->at);
        return r < 0 ? err_set(err, r, "%s", why.text) : 0;
    }
    if (background_is_stopping(s->tasks))
        return err_set(err, ERR_UNAVAILABLE, "The node is stopping");
    return err_set(err, ERR_UNAVAILABLE, "The directory is unavailable: %s: %s", server->url,
                   server->failure.text);
}

/* Tests whether the LDAP servers that have failed work again. The probe has no password, so the
 * engine never binds as a person, even if one has this name. */
void co_fn ldap_servers_probe(ldap_servers *s)
{
    err_info ignored = {0};
    reload_search_password(s);
    for (ldap_server *server = s->at; server < s->at + s->n; server++)
        if (server->failure.code && is_due(s, server) && !background_is_stopping(s->tasks))
            ask(s, server, BYTES_LIT("ilion-probe"), BYTES_EMPTY, &ignored);
}

bool ldap_servers_allow_concurrency(const ldap_servers *s)
{
    return s->is_account_proven || !s->config->ldap_search_dn || !*s->config->ldap_search_dn;
}

void ldap_servers_forget(ldap_servers *s)
{
    for (size_t i = 0; i < s->n; i++)
        s->at[i].pause_s = s->at[i].resumes_us = 0;
}

bool ldap_servers_all_fail(const ldap_servers *s)
{
    for (size_t i = 0; i < s->n; i++)
        if (!s->at[i].failure.code)
            return false;
    return true;
}

void ldap_servers_list(const ldap_servers *s, arena *a, service_statuses *to)
{
    for (const ldap_server *server = s->at; server < s->at + s->n; server++)
        *array_add(a, to->at, to->n) = (service_status){
            .is_directory = true,
            .name = arena_strdup(a, server->url),
            .failure = server->failure.code ? arena_strdup(a, server->failure.text) : NULL,
            .stops_logins = ldap_servers_all_fail(s)};
}

/* ---- life cycle ---- */

int ldap_servers_open(const config *c, background *tasks, ldap_servers **ret, err_info *err)
{
    void *module = dlopen(LDAP_ENGINE_MODULE, RTLD_NOW);
    const ldap_engine *engine = module ? dlsym(module, LDAP_ENGINE) : NULL;
    if (!engine)
        return err_set(err, ERR_CONFIG, "ldap_options needs a module that cannot be loaded: %s",
                       dlerror());
    ldap_servers *s = xzalloc(sizeof *s + c->ldap_hosts.n * sizeof *s->at);
    *s = (ldap_servers){.config = c, .tasks = tasks, .engine = engine, .n = c->ldap_hosts.n};
    s->search_password = xstrdup(c->ldap_search_password ? c->ldap_search_password : "");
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
    if (!s)
        return NULL;
    for (size_t i = 0; i < s->n; i++)
        free(s->at[i].url);
    free(s->search_password);
    free(s);
    return NULL;
}
