/* The node's last good copy of the service levels. auth.lock guards auth.levels. */
#include <sys/param.h>

#include "base/alloc.h"
#include "cql/auth/levels.h"

/* The table is read at most once in this period for the rights of all roles. A failed read is
 * retried after the same period. */
enum { PERIOD_US = 1000000 };

typedef struct level_copy {
    arena mem;
    service_levels all;
    unsigned number;  /* the read's sequence number; a later read has a higher one */
    unsigned changes; /* auth.changes before the read */
} level_copy;

static void copy_free(level_copy *copy)
{
    if (copy)
        arena_done(&copy->mem);
    free(copy);
}

void level_cache_done(auth *a)
{
    copy_free(a->levels.copy);
    for (unsigned i = 0; i < SHARE_LEVELS_MAX; i++)
        free(a->levels.rates[i].level);
}

/* Returns the rate limiter of a service level, or an unused one if `level` is NULL. Returns NULL if
 * there is none. */
static level_rate *find_rate(level_cache *cache, const char *level)
{
    for (level_rate *r = cache->rates; r < cache->rates + SHARE_LEVELS_MAX; r++)
        if (level ? r->level && strcmp(r->level, level) == 0 : !r->level)
            return r;
    return NULL;
}

/* Updates the token buckets to the levels' rates. A changed rate releases the requests that wait
 * for it. */
static void set_rates(level_cache *cache, const env *e, const service_levels *all)
{
    for (level_rate *r = cache->rates; r < cache->rates + SHARE_LEVELS_MAX; r++) {
        if (!r->level || levels_find(all, r->level))
            continue;
        token_bucket_set(&r->bucket, e, 0);
        free(r->level);
        r->level = NULL;
    }
    for (unsigned i = 0; i < all->n_levels; i++) {
        const service_level *level = &all->levels[i];
        level_rate *r = find_rate(cache, level->name);
        if (!r && (r = find_rate(cache, NULL)))
            r->level = xstrdup(level->name);
        if (r)
            token_bucket_set(&r->bucket, e, level->options[LEVEL_RATE]);
    }
}

/* Passes the levels' shares to the scheduler. It ignores levels beyond the limit, which only
 * concurrent statements can create. */
static void set_shares(cql *q, const service_levels *all)
{
    share_level levels[SHARE_LEVELS_MAX];
    const unsigned n = MIN(all->n_levels, SHARE_LEVELS_MAX);
    for (unsigned i = 0; i < n; i++)
        levels[i] = (share_level){all->levels[i].name, all->levels[i].options[LEVEL_SHARES]};
    shares_set_levels(q->c, levels, n);
}

/* Whether each role has the same level in both. */
static bool have_same_attachments(const service_levels *a, const service_levels *b)
{
    bool are_same = a->n_attachments == b->n_attachments;
    for (unsigned i = 0; are_same && i < a->n_attachments; i++)
        are_same = strcmp(a->attachments[i].role, b->attachments[i].role) == 0 &&
                   strcmp(a->attachments[i].level, b->attachments[i].level) == 0;
    return are_same;
}

/* Releases the requests that a rate limit has paused, because their roles may have other levels
 * now. All cached rights expire first, so that later requests get the new levels. The cached copy
 * stays valid. */
static void release_paused(auth *a, const env *e)
{
    a->changes++;
    a->levels.copy->changes++;
    for (unsigned i = 0; i < SHARE_LEVELS_MAX; i++)
        if (token_bucket_rate(&a->levels.rates[i].bucket))
            token_bucket_reset(&a->levels.rates[i].bucket, e);
}

/* Replaces the cached copy of the service levels, unless a read that began later has done so.
 * Returns the copy to free. */
static level_copy *install(cql *q, const env *e, level_copy *copy)
{
    level_cache *cache = &q->auth->levels;
    level_copy *old = cache->copy;
    if (old && (int)(old->number - copy->number) > 0)
        return copy;
    cache->copy = copy;
    if (old && !have_same_attachments(&old->all, &copy->all))
        release_paused(q->auth, e);
    set_rates(cache, e, &copy->all);
    set_shares(q, &copy->all);
    return old;
}

/* Reads the table into the cache. After a failure, the old copy stays. */
static void co_fn refresh(cql *q, env *e, int64_t deadline)
{
    auth *a = q->auth;
    level_cache *cache = &a->levels;
    level_copy *copy = xzalloc(sizeof *copy);
    const int64_t began_us = env_mono_us(e);
    err_info err = {0};
    arena_init_shared(&copy->mem, 1024);
    request *own = REQUEST(e, &copy->mem, &err);
    own->deadline = deadline;
    copy->number = ++cache->reads;
    copy->changes = a->changes;
    const bool has_failed = levels_read(q, own, &copy->all) < 0;
    pthread_mutex_lock(&a->lock);
    const bool was_failing = cache->is_failing;
    cache->is_failing = has_failed;
    if (has_failed) {
        cache->next_read_us = env_mono_us(e) + PERIOD_US;
    } else {
        copy = install(q, e, copy);
        cache->next_read_us = began_us + MIN(PERIOD_US, a->params.rights_refresh_us / 2);
    }
    pthread_mutex_unlock(&a->lock);
    copy_free(copy);
    if (has_failed && !was_failing)
        log_warn(e->log, "Failed to read the service levels; using the last known ones: %s",
                 err.text);
    else if (was_failing && !has_failed)
        log_info(e->log, "The service levels can be read again");
}

typedef struct retry {
    cql *q;
    env *env;
} retry;

/* Retries a failed read in the background. No request waits for it, so it has no special
 * deadline. */
static void co_fn run_retry(void *arg)
{
    const retry x = *(retry *)arg;
    x.q->auth->refreshes++;
    refresh(x.q, x.env, NO_DEADLINE);
    x.q->auth->levels.is_retrying = false;
    x.q->auth->refreshes--;
}

role_level co_fn level_cache_resolve(cql *q, env *e, const roles *held, arena *mem)
{
    auth *a = q->auth;
    level_cache *cache = &a->levels;
    const int64_t now_us = env_mono_us(e);
    pthread_mutex_lock(&a->lock);
    const bool is_old = now_us >= cache->next_read_us, is_failing = cache->is_failing;
    const bool is_outdated = is_old || !cache->copy || cache->copy->changes != a->changes;
    pthread_mutex_unlock(&a->lock);
    if (!is_failing && is_outdated)
        refresh(q, e, now_us + AUTH_PATIENCE_US / 2);
    else if (is_failing && is_old && !atomic_exchange(&cache->is_retrying, true))
        env_spawn(e, run_retry, &(retry){q, e});
    pthread_mutex_lock(&a->lock);
    role_level level = cache->copy ? levels_combine(&cache->copy->all, held, mem) : (role_level){0};
    level_rate *rate =
        level.options[LEVEL_RATE] ? find_rate(cache, level.sources[LEVEL_RATE]) : NULL;
    level.bucket = rate ? &rate->bucket : NULL;
    pthread_mutex_unlock(&a->lock);
    if (level.sources[LEVEL_SHARES])
        level.class = share_class_of(level.sources[LEVEL_SHARES]);
    return level;
}

/* Reloads the service levels, and expires all cached rights. The table is read before the rights
 * expire, so that no role's rights are renewed from the old copy. */
void co_fn level_cache_note_change(cql *q, env *e)
{
    refresh(q, e, NO_DEADLINE);
    q->auth->changes++;
}
