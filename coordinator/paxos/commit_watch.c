/* commit_watch.c: see commit_watch.h. */
#include "coordinator/paxos/commit_watch.h"

#include <stdlib.h>

#include "base/alloc.h"
#include "base/hash.h"
#include "base/must.h"

enum { STRIPES = 64, POLL_US = 2000, POLLS = 50 };

typedef struct watch_stripe {
    pthread_mutex_t lock; /* also guards the fates of its watches */
    list watches;
} __attribute__((aligned(64))) watch_stripe;

typedef struct commit_watches {
    watch_stripe stripes[STRIPES];
} commit_watches;

commit_watches *commit_watches_new(void)
{
    commit_watches *all = xzalloc_apart(sizeof *all);
    for (watch_stripe *s = all->stripes; s < all->stripes + STRIPES; s++) {
        pthread_mutex_init(&s->lock, NULL);
        list_init(&s->watches);
    }
    return all;
}

commit_watches *commit_watches_free(commit_watches *all)
{
    for (watch_stripe *s = all->stripes; s < all->stripes + STRIPES; s++)
        pthread_mutex_destroy(&s->lock);
    free(all);
    return NULL;
}

static watch_stripe *stripe_of(const coordinator *c, bytes key)
{
    return &c->commit_watches->stripes[hash_fast(key) % STRIPES];
}

void commit_watch_begin(coordinator *c, commit_watch *w)
{
    w->stripe = stripe_of(c, w->key);
    w->fate = FATE_UNKNOWN;
    pthread_mutex_lock(&w->stripe->lock);
    list_push(&w->stripe->watches, &w->link);
    pthread_mutex_unlock(&w->stripe->lock);
}

static known_fate fate_of(const commit_watch *w)
{
    pthread_mutex_lock(&w->stripe->lock);
    known_fate fate = w->fate;
    pthread_mutex_unlock(&w->stripe->lock);
    return fate;
}

known_fate co_fn commit_watch_await(const commit_watch *w, env *e)
{
    for (unsigned i = 0; i < POLLS && fate_of(w) == FATE_UNKNOWN; i++)
        env_sleep_us(e, POLL_US);
    return fate_of(w);
}

void commit_watch_end(commit_watch *w)
{
    if (!w->stripe)
        return;
    pthread_mutex_lock(&w->stripe->lock);
    list_remove(&w->link);
    pthread_mutex_unlock(&w->stripe->lock);
    w->stripe = NULL;
}

/* A decision that is older than the proposal says nothing about it. */
static known_fate fate_by(const commit_watch *w, bytes committed)
{
    proposal p;
    reader r = reader_of(committed);
    proposal_decode(&r, &p);
    return !r.bad && ballot_after(p.ballot, w->ballot) ? proposal_tells(&p, w->ballot, w->origin)
                                                       : FATE_UNKNOWN;
}

void commit_watches_note(coordinator *c, const uuid *table, bytes key, bytes committed)
{
    watch_stripe *s = stripe_of(c, key);
    pthread_mutex_lock(&s->lock);
    for (list *l = s->watches.next; l != &s->watches; l = l->next) {
        commit_watch *w = container_of(l, commit_watch, link);
        if (w->fate == FATE_UNKNOWN && uuid_eq(w->table, *table) && bytes_eq(w->key, key))
            w->fate = fate_by(w, committed);
    }
    pthread_mutex_unlock(&s->lock);
}
