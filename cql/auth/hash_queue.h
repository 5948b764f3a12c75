/* hash_queue.h: decides which request may run bcrypt next.
 *
 * A fixed number of requests hash at a time. The others wait, and are served round robin by client
 * address. Within an address, connections with fewer failed logins go first, then round robin by
 * role name. When the queue is full, the busiest address and name lose their newest request.
 *
 * Owner:  embeds in `auth`.
 * Thread: any worker.
 */
#pragma once
#include <pthread.h>

#include "runtime/request.h"

/* Addresses and names are hashed to so many buckets, which bounds the memory. */
enum { HASH_BUCKETS = 8192 };

typedef struct hash_ticket {
    /* The bucket of the client's address, and the bucket of the address and role name together. */
    unsigned address, name;
    unsigned failures; /* of the connection */
} hash_ticket;

typedef struct hash_bucket {
    uint64_t served; /* hash_queue.turns when it had its last turn */
    unsigned waiting;
} hash_bucket;

typedef struct hash_queue {
    unsigned max_running, max_waiting; /* set before the first request */
    pthread_mutex_t lock;              /* guards the following members */
    unsigned running, n_waiting;
    list waiting; /* oldest first */
    uint64_t turns;
    hash_bucket addresses[HASH_BUCKETS], names[HASH_BUCKETS];
} hash_queue;

void hash_queue_init(hash_queue *h);
void hash_queue_done(hash_queue *h);
/* Waits for a turn, which hash_queue_leave ends. ERR_OVERLOADED: the queue is full. */
int co_fn hash_queue_enter(hash_queue *h, const request *rq, hash_ticket ticket);
void hash_queue_leave(hash_queue *h);
