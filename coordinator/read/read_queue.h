/* read_queue.h: admits the large reads of clients in the order of their arrival.
 *
 * The size of a read is not known before it runs, so a request reads in one of three ways:
 *   early     Few reads are running and none waits. The request takes a slot without asking whether
 *             it needs one. Such requests get at most half of the slots.
 *   capped    Otherwise it starts at once without a slot, and each of its reads may take
 *             ACCOUNT_SMALL_READ bytes here and on each replica. So small reads pass large ones. A
 *             read that needs more fails early, and its caller enters the queue.
 *   admitted  It has left the queue with a slot, and with memory for a read of the usual size.
 *
 * A worker has as many slots as reads of the usual size fit into a window of memory, or fewer while
 * they run slowly. So an overload waits here, where it costs nothing, and not on the replicas. A
 * request that has used three quarters of its time gives up, because its answer would come too
 * late. One whose connection holds too much memory is passed over, so a slow client delays only
 * itself. Its wait for memory that unsent answers hold does not count (request_excuse_wait).
 *
 * A read that runs far longer than the others loses its slot, and each flow (request/flow.h) may
 * always run one read. So reads that wait for a frozen replica delay no others, and neither do
 * aggregates and filters. Each page of those has its own time to wait.
 *
 * Each service level has its own flows, so its next read never waits for the slowed reads of
 * another. The wait for a slot is a part of the time for which a level may slow a read.
 *
 * The reads of one request that run at the same time share its slot.
 *
 * Owner:  the coordinator has a queue for each worker. Thread: the request's worker.
 */
#pragma once
#include "coordinator/internal.h"

typedef struct read_queue read_queue;

/* Allocates the read queues of all workers as one array. Release it with free(). */
read_queue *read_queues_new(const env *home);

/* Whether the request is a client's read, for which read_queue_enter, read_queue_leave and
 * read_queue_wait may be called. */
static inline bool read_queue_applies(const request *rq)
{
    return rq->work && rq->work->limit.only_reads && rq->account;
}
/* Admits a client's read, and waits in the queue first if the same read was large before. Call it
 * before the read's first attempt, and read_queue_leave after its last. If it returns ERR_TIMEOUT,
 * do not read, but still call read_queue_leave. */
int co_fn read_queue_enter(coordinator *c, const request *rq, const read_request *asked);
void read_queue_leave(coordinator *c, const request *rq);
/* Waits until a read can be repeated after an attempt has ended with ERR_NEEDS_MEMORY. Returns
 * ERR_TIMEOUT or an error of request_reserve on failure. */
int co_fn read_queue_wait(coordinator *c, const request *rq, const read_request *asked);
