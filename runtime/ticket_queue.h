/* ticket_queue.h: requests that wait in order for a share of a limit, and those that have one.
 *
 * The owner keeps the limit, and decides which request is admitted. In an overload all requests are
 * slow. One that runs far longer than the others is stuck: it waits for something else, such as a
 * frozen replica, so the owner should take its share back.
 *
 * Owner:  embeds. Thread: one worker.
 */
#pragma once
#include "base/must.h"
#include "runtime/env.h"

enum {
    TICKET_SAMPLES = 8, /* the length of moving averages */
    TICKET_STUCK_FACTOR = 8,
    TICKET_STUCK_MIN_US = 40000,
    TICKET_FIRST_USUAL_US = 25000,
};

typedef struct ticket {
    list link;        /* empty while it neither waits nor has a share */
    int64_t began_us; /* when it got its share */
    co_event changed;
} ticket;

typedef struct ticket_queue {
    list waiting, running; /* the oldest first */
    int64_t usual_us;      /* the average run time of recent successful requests */
} ticket_queue;

static inline void ticket_queue_init(ticket_queue *q)
{
    list_init(&q->waiting);
    list_init(&q->running);
    q->usual_us = TICKET_FIRST_USUAL_US;
}

/* Returns the oldest ticket of a queue's `waiting` or `running` list, or NULL if it is empty. */
static inline ticket *ticket_first(const list *l)
{
    return list_empty(l) ? NULL : container_of(l->next, ticket, link);
}

static inline void ticket_enqueue(ticket_queue *q, ticket *t)
{
    co_event_init(&t->changed);
    list_push(&q->waiting, &t->link);
}

/* Records that a request is admitted now: adds its ticket, which must be in no list, to the running
 * ones. */
static inline void ticket_begin(ticket_queue *q, ticket *t, int64_t now_us)
{
    t->began_us = now_us;
    list_push(&q->running, &t->link);
}

/* Returns the time from which the oldest running request counts as stuck, because it takes far
 * longer than usual. Returns NO_DEADLINE if none is running. */
static inline int64_t ticket_stuck_at_us(const ticket_queue *q)
{
    const ticket *oldest = ticket_first(&q->running);
    const int64_t long_us = TICKET_STUCK_FACTOR * q->usual_us;
    return oldest
               ? oldest->began_us + (long_us > TICKET_STUCK_MIN_US ? long_us : TICKET_STUCK_MIN_US)
               : NO_DEADLINE;
}

/* Waits for the ticket's `changed` event. The first waiter also times out when a running ticket
 * gets stuck, so signal that waiter after each admission. */
static inline int co_fn ticket_wait(const ticket_queue *q, ticket *t, env *e, int64_t deadline)
{
    const int64_t stuck_us = ticket_first(&q->waiting) == t ? ticket_stuck_at_us(q) : NO_DEADLINE;
    return co_wait(e, &t->changed, stuck_us < deadline ? stuck_us : deadline);
}

/* Adds a successful request's run time to the queue's average, and returns that run time. */
static inline int64_t ticket_note_success(ticket_queue *q, const ticket *t, int64_t now_us)
{
    const int64_t took_us = now_us - t->began_us;
    q->usual_us = (q->usual_us * (TICKET_SAMPLES - 1) + took_us) / TICKET_SAMPLES;
    return took_us;
}
