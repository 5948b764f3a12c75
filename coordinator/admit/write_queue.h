/* write_queue.h: limits the bytes of large writes that a worker has sent and that are not answered.
 *
 * Without the limit, a client with many large writes in flight fills the connections between the
 * nodes. Its own writes then time out there, and so do the small ones of other clients behind them.
 * So large writes wait here in the order of their arrival, before their timeout begins.
 *
 * The limit is a window, which grows while it holds writes back and they end soon, and shrinks
 * while they are slow. A write that takes far longer than the others waits for something else, such
 * as a frozen replica, and no longer counts.
 *
 * Owner:  the coordinator has a queue for each worker and flow (request/flow.h), so a load that
 *         needs a slow replica holds up no other. Thread: the request's worker.
 */
#pragma once
#include "coordinator/internal.h"

enum { LARGE_WRITE_BYTES = 16 << 10 };

typedef struct write_queue write_queue;

/* A write's place in the queue, and then in the window. It lives on the caller's stack. */
typedef struct write_ticket {
    write_queue *queue;
    list link;
    size_t bytes;
    int64_t began_us; /* when it was admitted */
    bool is_admitted;
    co_event changed;
} write_ticket;

/* Returns an array, which free() releases. */
write_queue *write_queues_new(const env *home);

/* These two surround a client's write of at least LARGE_WRITE_BYTES. The first never fails: a write
 * goes on after a few write timeouts, or at the deadline that its client has chosen. */
void co_fn write_queue_enter(coordinator *c, const request *rq, const write_request *w, size_t size,
                             write_ticket *t);
void write_queue_leave(coordinator *c, const request *rq, write_ticket *t, int result);
