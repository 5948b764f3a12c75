/* credential_cache.c: see credential_cache.h. */
#include "server/backup/destination/credential_cache.h"

#include <pthread.h>
#include <stdlib.h>
#include <time.h>

#include "base/alloc.h"
#include "base/log.h"

enum { RETRY_MS = 10000, STOP_CHECK_S = 1, PATIENCE_US = 25000000 };

struct credential_cache {
    env *env;
    pthread_cond_t fetched; /* signalled when is_fetching becomes false */
    pthread_mutex_t lock;   /* guards the members below; not held during a fetch */
    arena strings;
    s3_credentials held; /* key_id is NULL if there are none */
    uint64_t revision;   /* of the source at the last attempt */
    bool is_fetching;
    uint64_t attempts; /* the number of fetches that have ended */
    err_info failure;  /* of the last attempt; its code is 0 after a success */
    /* The last series of attempts that found the service unavailable, by the monotonic clock. */
    int64_t outage_begun_us, outage_seen_us;
};

credential_cache *credential_cache_new(env *e)
{
    credential_cache *c = xzalloc(sizeof *c);
    c->env = e;
    pthread_mutex_init(&c->lock, NULL);
    pthread_cond_init(&c->fetched, NULL);
    arena_init_shared(&c->strings, 1024);
    return c;
}

credential_cache *credential_cache_free(credential_cache *c)
{
    arena_done(&c->strings);
    pthread_cond_destroy(&c->fetched);
    pthread_mutex_destroy(&c->lock);
    free(c);
    return NULL;
}

static int64_t now_ms(const credential_cache *c)
{
    return env_now_us(c->env) / 1000;
}

/* Whether the cache holds credentials that have not expired. Credentials without an expiry time are
 * valid until the bucket refuses them. */
static bool is_valid(const credential_cache *c)
{
    return c->held.key_id && (!c->held.expires_ms || now_ms(c) < c->held.expires_ms);
}

static s3_credentials copy_of(const s3_credentials *from, arena *a)
{
    return (s3_credentials){.key_id = arena_strdup(a, from->key_id),
                            .secret = arena_strdup(a, from->secret),
                            .token = from->token ? arena_strdup(a, from->token) : NULL,
                            .expires_ms = from->expires_ms,
                            .renew_ms = from->renew_ms};
}

/* Delays a renewal that is due, so that not every request makes an attempt. */
static void postpone_renewal(credential_cache *c)
{
    c->held.renew_ms = now_ms(c) + RETRY_MS;
    if (c->held.expires_ms && c->held.expires_ms < c->held.renew_ms)
        c->held.renew_ms = c->held.expires_ms;
}

static void keep_after_failure(credential_cache *c, const err_info *why)
{
    if (!c->failure.code)
        log_warn(c->env->log,
                 "Cannot renew the credentials for the bucket; using the previous ones while they "
                 "are valid: %s",
                 why->text);
    postpone_renewal(c);
}

static void hold(credential_cache *c, const credential_source *s, const s3_credentials *fetched)
{
    const bool is_repeated =
        s->repeats && c->held.key_id && strcmp(c->held.key_id, fetched->key_id) == 0;
    arena_reset(&c->strings);
    c->held = copy_of(fetched, &c->strings);
    c->held.renew_ms = s3_credentials_renewal_ms(fetched, now_ms(c));
    if (s->repeats) /* AWS extends such credentials during an outage, but not their stated time */
        c->held.expires_ms = 0;
    if (is_repeated && c->held.renew_ms <= now_ms(c))
        postpone_renewal(c);
}

/* Extends the current outage by a failed attempt, or begins a new outage if the last attempt ended
 * differently or long ago. Call it before c->failure is replaced. */
static void note_outage(credential_cache *c, int64_t attempt_begun_us)
{
    if (c->failure.code != ERR_UNAVAILABLE || attempt_begun_us - c->outage_seen_us > PATIENCE_US)
        c->outage_begun_us = attempt_begun_us;
    c->outage_seen_us = env_mono_us(c->env);
}

/* Makes one attempt to fetch credentials, and releases the lock meanwhile. An attempt that fails
 * because its task was stopped says nothing about the service, so it is not counted. */
static void renew(credential_cache *c, credential_source *s, arena *a)
{
    s3_credentials fetched;
    err_info why = {0};
    const int64_t begun_us = env_mono_us(c->env);
    c->is_fetching = true;
    pthread_mutex_unlock(&c->lock);
    const int r = s->fetch(s, a, &fetched, &why);
    pthread_mutex_lock(&c->lock);
    c->is_fetching = false;
    pthread_cond_broadcast(&c->fetched);
    if (r < 0 && atomic_load(s->stop))
        return;
    if (r == 0)
        hold(c, s, &fetched);
    else if (is_valid(c))
        keep_after_failure(c, &why);
    if (r == ERR_UNAVAILABLE)
        note_outage(c, begun_us);
    c->failure = r < 0 ? why : (err_info){0};
    c->revision = s->revision;
    c->attempts++;
}

/* Waits for the end of another thread's fetch, but only so long that a stop is noticed soon. */
static void await_fetch(credential_cache *c)
{
    struct timespec until;
    clock_gettime(CLOCK_MONOTONIC, &until);
    until.tv_sec += STOP_CHECK_S;
    pthread_cond_clockwait(&c->fetched, &c->lock, CLOCK_MONOTONIC, &until);
}

/* Returns once the cache has credentials to serve. The caller holds the lock. Newly issued
 * credentials are served even if they seem expired, because the node's clock may be ahead. The
 * previous credentials are served during a renewal, unless the bucket has refused them. */
static int make_ready(credential_cache *c, credential_source *s, arena *a, err_info *err)
{
    for (const uint64_t before = c->attempts; !atomic_load(s->stop);) {
        const bool has_tried = c->attempts != before;
        const bool is_due = now_ms(c) >= c->held.renew_ms || s->revision != c->revision;
        const bool is_refused = !c->held.renew_ms;
        if (is_valid(c) && (!is_due || has_tried || (c->is_fetching && !is_refused)))
            return 0;
        if (has_tried && c->failure.code)
            return err_set(err, c->failure.code, "%s", c->failure.text);
        if (has_tried && c->held.key_id)
            return 0;
        if (c->is_fetching)
            await_fetch(c);
        else
            renew(c, s, a);
    }
    return err_set(err, ERR_CANCELLED, "it was stopped");
}

int credential_cache_get(credential_cache *c, credential_source *s, arena *a, s3_credentials *ret,
                         err_info *err)
{
    pthread_mutex_lock(&c->lock);
    const int r = make_ready(c, s, a, err);
    if (r == 0)
        *ret = copy_of(&c->held, a);
    pthread_mutex_unlock(&c->lock);
    return r;
}

bool credential_cache_has_long_outage(credential_cache *c)
{
    pthread_mutex_lock(&c->lock);
    const bool is_long =
        c->failure.code == ERR_UNAVAILABLE && c->outage_seen_us - c->outage_begun_us >= PATIENCE_US;
    pthread_mutex_unlock(&c->lock);
    return is_long;
}

void credential_cache_note_refusal(credential_cache *c, const s3_credentials *refused,
                                   bool are_invalid)
{
    pthread_mutex_lock(&c->lock);
    if (c->held.key_id && strcmp(c->held.key_id, refused->key_id) == 0) {
        c->held.renew_ms = 0;
        if (are_invalid)
            c->held.key_id = NULL;
    }
    pthread_mutex_unlock(&c->lock);
}
