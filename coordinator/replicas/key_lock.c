#include "coordinator/replicas/key_lock.h"

#include <pthread.h>
#include <stdlib.h>

#include "base/alloc.h"
#include "base/hash.h"
#include "base/must.h"

#define STRIPES 256 /* per worker */

struct key_stripe {
    pthread_mutex_t mutex; /* for the other members; never held across a suspension */
    list waiters;
    bool held;
    bool contended; /* its holder waited */
} __attribute__((aligned(64)));

struct key_lock {
    size_t n_stripes;
    key_stripe *stripes;
};

/* On the stack of a coroutine that waits for a stripe. */
typedef struct stripe_waiter {
    list link;
    env *env;
    bool granted; /* under the stripe's mutex: it holds the stripe, and a wake-up is on its way */
    bool woken;   /* on its own worker */
    co_event wake;
} stripe_waiter;

key_lock *key_lock_new(env *e)
{
    key_lock *k = xzalloc(sizeof *k);
    k->n_stripes = (size_t)e->workers * STRIPES;
    k->stripes = xzalloc_apart(k->n_stripes * sizeof *k->stripes);
    for (size_t i = 0; i < k->n_stripes; i++) {
        pthread_mutex_init(&k->stripes[i].mutex, NULL);
        list_init(&k->stripes[i].waiters);
    }
    return k;
}

key_lock *key_lock_free(key_lock *k)
{
    if (!k)
        return NULL;
    for (size_t i = 0; i < k->n_stripes; i++)
        pthread_mutex_destroy(&k->stripes[i].mutex);
    free(k->stripes);
    free(k);
    return NULL;
}

uint64_t key_lock_hash(const uuid *table, bytes key)
{
    uint64_t h = hash_fast(key) ^ hash_fast(bytes_of(table->b, sizeof table->b));
    return h * UINT64_C(0x9e3779b97f4a7c15) >> 20; /* both halves count */
}

static uint64_t place_of(const key_lock *k, uint64_t hash)
{
    return hash % k->n_stripes;
}

bool key_lock_was_contended(const key_stripe *held)
{
    return held->contended;
}

/* Returns false if it had to join the queue. */
static bool take_or_queue(key_stripe *s, stripe_waiter *w)
{
    pthread_mutex_lock(&s->mutex);
    bool is_free = !s->held;
    if (is_free) {
        s->held = true;
        s->contended = false;
    } else {
        list_push(&s->waiters, &w->link);
    }
    pthread_mutex_unlock(&s->mutex);
    return is_free;
}

/* Returns false if the stripe was granted first. */
static bool leave_queue(key_stripe *s, stripe_waiter *w)
{
    pthread_mutex_lock(&s->mutex);
    bool leaves = !w->granted;
    if (leaves)
        list_remove(&w->link);
    pthread_mutex_unlock(&s->mutex);
    return leaves;
}

int co_fn key_lock_take(key_lock *k, env *e, uint64_t hash, int64_t deadline, key_stripe **ret)
{
    key_stripe *s = &k->stripes[place_of(k, hash)];
    stripe_waiter w = {.env = e};
    co_event_init(&w.wake);
    if (!take_or_queue(s, &w) && co_wait(e, &w.wake, deadline) < 0) {
        if (leave_queue(s, &w))
            return ERR_TIMEOUT;
        while (!w.woken)
            co_wait(e, &w.wake, NO_DEADLINE);
    }
    *ret = s;
    return 0;
}

static void wake(void *arg)
{
    stripe_waiter *w = arg;
    w->woken = true;
    co_signal(w->env, &w->wake);
}

void key_lock_give(env *e, key_stripe *s)
{
    pthread_mutex_lock(&s->mutex);
    list *first = list_pop(&s->waiters);
    stripe_waiter *next = first ? container_of(first, stripe_waiter, link) : NULL;
    s->held = s->contended = next != NULL;
    if (next)
        next->granted = true;
    pthread_mutex_unlock(&s->mutex);
    if (next && next->env == e)
        wake(next);
    else if (next)
        env_post(next->env, wake, next);
}

static int by_number(const void *a, const void *b)
{
    const uint64_t *x = a, *y = b;
    return *x < *y ? -1 : *x > *y;
}

void key_lock_give_all(env *e, key_locks *all)
{
    while (all->n_held)
        key_lock_give(e, all->held[--all->n_held]);
}

int co_fn key_lock_take_all(key_lock *k, env *e, key_locks *all, int64_t deadline)
{
    int r = 0;
    uint64_t *hashes = all->hashes;
    all->n_held = 0;
    for (unsigned i = 0; i < all->n; i++)
        hashes[i] = place_of(k, hashes[i]);
    qsort(hashes, all->n, sizeof *hashes, by_number);
    for (unsigned i = 0; i < all->n && r == 0; i++) {
        if (i && hashes[i] == hashes[i - 1])
            continue;
        r = key_lock_take(k, e, hashes[i], deadline, &all->held[all->n_held]);
        all->n_held += r == 0;
    }
    if (r < 0)
        key_lock_give_all(e, all);
    return r;
}
