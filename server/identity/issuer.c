#include "server/identity/issuer.h"

#include <dlfcn.h>
#include <pthread.h>
#include <stdlib.h>

#include "base/alloc.h"
#include "base/hash.h"
#include "server/identity/key_set.h"

enum {
    FILE_BYTES_MAX = 1 << 20,
    PAUSE_US = 2000000,    /* after each load */
    RETRY_US = 10000000,   /* after a failed load, unless a login needs one earlier */
    PATIENCE_US = 4000000, /* how long a login waits; drivers wait 5 seconds by default */
    WAITING_MAX = 64,
};
#define COMMAND_TIMEOUT_S "30"
#define NO_USABLE_KEY "%s has no key for RS256 or ES256"

struct issuer {
    const config *config;
    background *tasks;
    const signature_engine *engine;
    uint64_t loads_begun, loads_ended;
    bool is_wanted;    /* a login waits for a load that has not begun */
    err_info failure;  /* of the last load; its code is 0 after a success */
    uint32_t checksum; /* of the text of the keys */
    unsigned waiting;
    co_event wanted, loaded;
    pthread_mutex_t lock; /* guards the following member */
    key_set *keys;        /* NULL: no load has succeeded */
};

/* ---- loading ---- */

typedef struct load {
    const issuer *issuer;
    key_set *keys;
    uint32_t checksum;
} load;

static const char *source_of(const issuer *i)
{
    return i->config->jwt_keys_file ? i->config->jwt_keys_file : "the output of keys_command";
}

static int run_command(const issuer *i, arena *a, bytes *ret, err_info *err)
{
    const char *argv[] = {
        "timeout", "-s", "KILL", COMMAND_TIMEOUT_S, "sh", "-c", i->config->jwt_keys_command, NULL};
    buf output = {0};
    err_info why = {0};
    const int r = env_capture(i->tasks->env, argv, &i->tasks->stopping, &output, &why);
    *ret = buf_finish(&output, a);
    const bool has_run = strncmp(why.text, "timeout ", strlen("timeout ")) == 0;
    return r < 0 ? err_set(err, r, "keys_command %s", why.text + (has_run ? strlen("timeout ") : 0))
                 : 0;
}

static int load_on_pool(void *arg, err_info *err)
{
    load *l = arg;
    const issuer *i = l->issuer;
    const char *path = i->config->jwt_keys_file;
    arena a;
    arena_init_shared(&a, 4096);
    bytes text;
    err_info why = {0};
    int r = path ? env_read_file(i->tasks->env, path, FILE_BYTES_MAX, &a, &text, err)
                 : run_command(i, &a, &text, err);
    if (r == 0 && (r = key_set_read(text, &l->keys, &why)) < 0)
        err_set(err, r, "%s is not a JSON Web Key Set: %s", source_of(i), why.text);
    l->checksum = r == 0 ? hash_crc32(0, text) : 0;
    arena_done(&a);
    return r;
}

int issuer_check_file(env *e, const config *c, err_info *err)
{
    load l = {.issuer = &(issuer){.config = c, .tasks = &(background){.env = e}}};
    int r = load_on_pool(&l, err);
    if (r == 0 && !l.keys->n)
        r = err_set(err, ERR_CONFIG, NO_USABLE_KEY "%s%s", c->jwt_keys_file,
                    l.keys->n_skipped ? "; skipped " : "",
                    l.keys->n_skipped ? l.keys->first_skipped : "");
    key_set_unref(l.keys);
    return r;
}

service_status issuer_status(const issuer *i, arena *a)
{
    const bool has_keys = i->keys && i->keys->n;
    const char *failure = NULL;
    if (i->failure.code)
        failure = arena_strdup(a, i->failure.text);
    else if (i->keys && !has_keys)
        failure = arena_printf(a, NO_USABLE_KEY, source_of(i));
    return (service_status){
        .name = i->config->jwt_issuer, .failure = failure, .stops_logins = failure && !has_keys};
}

static void log_keys(const issuer *i, const key_set *keys)
{
    logger *log = i->tasks->env->log;
    if (keys->n_skipped)
        log_info(log, "Skipped %u of the token keys in %s, such as %s", keys->n_skipped,
                 source_of(i), keys->first_skipped);
    if (keys->n)
        log_info(log, "Loaded %u of the token keys in %s", keys->n, source_of(i));
    else
        log_warn(log, "No token can log in, because " NO_USABLE_KEY, source_of(i));
}

static void use_keys(issuer *i, const load *l)
{
    if (!i->keys || i->failure.code || l->checksum != i->checksum)
        log_keys(i, l->keys);
    i->checksum = l->checksum;
    pthread_mutex_lock(&i->lock);
    key_set *old = i->keys;
    i->keys = l->keys;
    pthread_mutex_unlock(&i->lock);
    key_set_unref(old);
}

static void co_fn load_keys(issuer *i)
{
    env *e = i->tasks->env;
    load l = {.issuer = i};
    err_info err = {0};
    i->is_wanted = false;
    i->loads_begun++;
    const int r = env_offload_job(e, POOL_IDENTITY, load_on_pool, &l, &err);
    if (r == 0)
        use_keys(i, &l);
    else if (!i->failure.code && !background_is_stopping(i->tasks))
        log_warn(e->log, "Failed to load the token keys; %s: %s",
                 i->keys ? "the old ones stay in use" : "no token can log in yet", err.text);
    i->failure = r < 0 ? err : (err_info){0};
    i->loads_ended++;
    co_signal(e, &i->loaded);
}

static void co_fn keep_keys(void *arg)
{
    issuer *i = arg;
    const int64_t interval_us = i->config->jwt_reload_interval_ms * 1000;
    while (!background_is_stopping(i->tasks)) {
        load_keys(i);
        const int64_t due_us = env_mono_us(i->tasks->env) +
                               (i->failure.code && RETRY_US < interval_us ? RETRY_US : interval_us);
        if (background_sleep_us(i->tasks, PAUSE_US) && !i->is_wanted)
            background_wait_for(i->tasks, &i->wanted, due_us);
    }
}

/* Waits for a load of the keys that begins after now, because an earlier load may lack a new key.
 * If no keys are loaded yet, the running load is enough. */
static int co_fn await_load(void *arg, err_info *err)
{
    issuer *i = arg;
    env *e = i->tasks->env;
    const int64_t deadline = env_mono_us(e) + PATIENCE_US;
    const uint64_t awaited = (i->keys ? i->loads_begun : i->loads_ended) + 1;
    if (i->waiting == WAITING_MAX)
        return err_set(err, ERR_UNAVAILABLE, "Too many logins wait for the token keys");
    i->is_wanted |= awaited > i->loads_begun;
    co_signal(e, &i->wanted);
    i->waiting++;
    while (i->loads_ended < awaited && env_mono_us(e) < deadline)
        if (!background_wait_for(i->tasks, &i->loaded, deadline))
            break;
    i->waiting--;
    if (i->loads_ended < awaited || i->failure.code)
        return err_set(err, ERR_UNAVAILABLE,
                       "The token's key is unknown, and the token keys cannot be loaded");
    return 0;
}

/* ---- checking ---- */

/* Verifies the token's signature with the loaded keys. */
static int verify(issuer *i, const token *t, err_info *err)
{
    pthread_mutex_lock(&i->lock);
    key_set *keys = key_set_ref(i->keys);
    pthread_mutex_unlock(&i->lock);
    const int r = keys ? key_set_verify(keys, i->engine, t, err) : ERR_BAD_CREDENTIALS;
    key_set_unref(keys);
    return r;
}

/* Verifies a JSON Web Token, and returns its identity. It checks the claims before the signature,
 * so that another issuer's token causes no load of the keys. Any signature that fails causes one,
 * because some issuers give a new key the old kid. */
int co_fn issuer_check(issuer *i, const request *rq, bytes text, bytes *ret_identity)
{
    const config *c = i->config;
    const token_rules rules = {c->jwt_issuer, c->jwt_audience, env_machine_us(rq->env) / 1000000};
    token t;
    err_info why = {0};
    int r = token_read(text, &rules, rq->arena, &t, &why);
    if (r == 0 && verify(i, &t, &(err_info){0}) < 0 &&
        (r = env_call_job(rq->env, i->tasks->env, await_load, i, &why)) == 0)
        r = verify(i, &t, &why);
    if (r < 0)
        return err_set(rq->err, r, "%s", why.text);
    *ret_identity = bytes_str(arena_printf(rq->arena, "jwt:%s#%s", c->jwt_issuer, t.subject));
    return 0;
}

/* ---- life cycle ---- */

int issuer_open(const config *c, background *tasks, issuer **ret, err_info *err)
{
    void *module = dlopen(SIGNATURE_MODULE, RTLD_NOW);
    const signature_engine *engine = module ? dlsym(module, SIGNATURE_ENGINE) : NULL;
    if (!engine)
        return err_set(err, ERR_CONFIG, "jwt_options needs a module that cannot be loaded: %s",
                       dlerror());
    issuer *i = xzalloc(sizeof *i);
    *i = (issuer){.config = c, .tasks = tasks, .engine = engine};
    co_event_init(&i->wanted);
    co_event_init(&i->loaded);
    pthread_mutex_init(&i->lock, NULL);
    background_spawn(tasks, keep_keys, i);
    *ret = i;
    return 0;
}

issuer *issuer_free(issuer *i)
{
    if (!i)
        return NULL;
    key_set_unref(i->keys);
    pthread_mutex_destroy(&i->lock);
    free(i);
    return NULL;
}
