/* relay.h: runs a management request on another node, over the internode port.
 *
 * The serving node (relay.c) sends the target (relay_target.c) only a ticket. The target fetches
 * the request over a connection of its own, runs it, and delivers the answer the same way. So a
 * request runs only if it comes from a member of the ring, at most once, and never after the
 * serving node has reported that it did not start. No message waits for the request, which can
 * therefore take hours, or close the internode port as a drain does.
 *
 * Owner:  one per management port. Thread: worker 0.
 * Format: docs/internals/formats.md, "relayed requests".
 */
#pragma once
#include "server/admin/request/request.h"

enum {
    RELAY_START_US = 3000000,   /* for the target to fetch a request */
    RELAY_CONTACT_US = 10000000 /* a running request counts as lost after this silence */
};

typedef enum relay_step {
    RELAY_CALL,  /* to the target: fetch this request, unless it is running; repeated as a probe */
    RELAY_FETCH, /* from the target; the reply is the request */
    RELAY_ANSWER /* from the target */
} relay_step;

/* An anonymous caller's standing on the serving node, as it is sent. */
enum { RELAY_REMOTE, RELAY_OPERATOR, RELAY_LOCAL_USER };

typedef struct relay relay;
/* Handles RELAY_CALL: starts the job, or notes whether its caller still waits. */
typedef int relay_job_fn(relay *r, const char *peer, uint64_t ticket, bool caller_left,
                         err_info *err);

struct relay {
    admin *admin;
    relay_job_fn *start_job;
    list calls; /* this node's requests that wait for their answers */
    list jobs;  /* other nodes' requests that are running here */
    unsigned n_jobs;
    co_event job_ended;
};

relay *relay_new(admin *a, relay_job_fn *start_job);
relay *relay_free(relay *r);

/* Runs q->endpoint with q->params on the node at that address, as the caller in q->rq. The answer
 * is in q->text, or the error in q->err and q->status. q->rq.deadline ends the wait.
 * Returns ERR_NOT_SUPPORTED also if the node does not support relayed requests. */
int co_fn relay_call(admin_request *q, const char *address);

/* Removes the parameter `node`. *ret is the address that it names, or NULL for this node. */
int relay_take_target(admin_request *q, const char **ret);

/* Between relay.c and relay_target.c. */
int co_fn relay_send(request *rq, const node *n, const char *peer, bytes message, bytes *ret);
void relay_put_step(buf *out, relay_step step, uint64_t ticket);
