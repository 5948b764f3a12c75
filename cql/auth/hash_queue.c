#include "cql/auth/hash_queue.h"

#include "base/must.h"

/* On the stack of the waiting coroutine. */
typedef struct waiter {
    list link;
    hash_ticket ticket;
    env *env;
    co_event woken;
    bool admitted;
} waiter;

void hash_queue_init(hash_queue *h)
{
    pthread_mutex_init(&h->lock, NULL);
    list_init(&h->waiting);
}

void hash_queue_done(hash_queue *h)
{
    pthread_mutex_destroy(&h->lock);
}

static void wake(void *arg)
{
    waiter *w = arg;
    co_signal(w->env, &w->woken);
}

/* ---- under the lock ---- */

static void count(hash_queue *h, hash_ticket t, int change)
{
    h->n_waiting += change;
    h->addresses[t.address].waiting += change;
    h->names[t.name].waiting += change;
}

static void begin_turn(hash_queue *h, hash_ticket t)
{
    h->running++;
    h->addresses[t.address].served = h->names[t.name].served = ++h->turns;
}

static bool is_sooner(const hash_queue *h, hash_ticket a, hash_ticket b)
{
    if (h->addresses[a.address].served != h->addresses[b.address].served)
        return h->addresses[a.address].served < h->addresses[b.address].served;
    if (a.failures != b.failures)
        return a.failures < b.failures;
    return h->names[a.name].served < h->names[b.name].served;
}

static bool is_as_busy(const hash_queue *h, hash_ticket a, hash_ticket b)
{
    if (h->addresses[a.address].waiting != h->addresses[b.address].waiting)
        return h->addresses[a.address].waiting > h->addresses[b.address].waiting;
    return h->names[a.name].waiting >= h->names[b.name].waiting;
}

/* Walks from the oldest waiter to the newest, and removes the last one that beat the best so far.
 */
static waiter *take(hash_queue *h, bool (*beats)(const hash_queue *, hash_ticket, hash_ticket))
{
    waiter *best = container_of(h->waiting.next, waiter, link);
    for (list *l = best->link.next; l != &h->waiting; l = l->next) {
        waiter *w = container_of(l, waiter, link);
        if (beats(h, w->ticket, best->ticket))
            best = w;
    }
    list_remove(&best->link);
    count(h, best->ticket, -1);
    return best;
}

/* ---- turns ---- */

int co_fn hash_queue_enter(hash_queue *h, const request *rq, hash_ticket ticket)
{
    waiter self = {.ticket = ticket, .env = rq->env}, *rejected = NULL;
    co_event_init(&self.woken);
    pthread_mutex_lock(&h->lock);
    const bool at_once = h->running < h->max_running;
    if (at_once) {
        begin_turn(h, ticket);
    } else {
        list_push(&h->waiting, &self.link);
        count(h, ticket, 1);
        if (h->n_waiting > h->max_waiting)
            rejected = take(h, is_as_busy);
    }
    pthread_mutex_unlock(&h->lock);
    if (at_once)
        return 0;
    if (rejected)
        env_post(rejected->env, wake, rejected);
    co_wait(rq->env, &self.woken, NO_DEADLINE); /* a posted wake cannot run before this */
    return self.admitted ? 0
                         : err_set(rq->err, ERR_OVERLOADED,
                                   "Too many passwords are waiting to be hashed (limit %u, "
                                   "auth_max_pending_hashes); try again later",
                                   h->max_waiting);
}

void hash_queue_leave(hash_queue *h)
{
    pthread_mutex_lock(&h->lock);
    h->running--;
    waiter *next = h->n_waiting ? take(h, is_sooner) : NULL;
    if (next) {
        begin_turn(h, next->ticket);
        next->admitted = true;
    }
    pthread_mutex_unlock(&h->lock);
    if (next)
        env_post(next->env, wake, next);
}
