/* incoming.h: a connection that a peer has made. greeting.c has its handshake, and incoming.c its
 * requests.
 *
 * Thread: its lane's worker.
 */
#pragma once
#include "gossip/lanes.h"
#include "runtime/backlog.h"

/* The kinds of request. Each has its own limit, so that one kind does not wait for another. */
typedef enum task_kind {
    TASK_WRITE,     /* storage may delay it for seconds */
    TASK_READ,      /* a slow disk may delay it for seconds */
    TASK_INCREMENT, /* counter updates, which may wait long for each other */
    TASK_OTHER,
    TASK_KINDS
} task_kind;

/* The writes or the reads of a connection that cannot start yet. */
typedef struct parked_requests {
    backlog frames;
    struct incoming *of;
    task_kind kind;
    size_t *lane_bytes; /* the parked bytes of this kind, on all the worker's connections */
} parked_requests;

typedef struct incoming {
    lane *lane;
    channel channel; /* without a stream: it has moved to another worker */
    list link;
    list greeting_link;
    bool greeting;
    bool moved;                           /* here from another worker, which has secured it */
    char peer[INTERNODE_ADDRESS_MAX + 1]; /* broadcast address; "": before the handshake */
    message_volume running[TASK_KINDS];
    parked_requests writes, reads;
    bool gone; /* nobody reads replies any more */
    message_volume received;
    co_event settled;
    bool needs_no_secret; /* trust_needs_no_secret */
    secret_key secret;    /* that the peer has proved; zeros: none */
} incoming;

/* Answers the peer's hello. After an error the connection must end, unless its stream has moved to
 * another worker, which goes on with incoming_moved. */
int co_fn incoming_greet(incoming *c);
void co_fn incoming_moved(void *arg, stream *s); /* arg: the lane */
