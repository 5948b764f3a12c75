/* operation.h: runs the cluster-wide operations that this node leads.
 *
 *     operation_begin      every node lists the operation from now on
 *     operation_claim      every node grants it a lease, unless a conflicting operation has one
 *     operation_run_step   every node runs a step (member.h); any number of times
 *     operation_end        releases the leases
 *
 * In between, the service renews the leases every second, and sends the progress with them. A new
 * kind of operation needs a row in coordinator/cluster/operations.def. Nothing is stored: after a
 * failure an operation begins again, and its steps skip what they have done.
 *
 * Owner:  one service per node; the leader embeds its operation. Thread: worker 0.
 */
#pragma once
#include "server/operations/member.h"

typedef struct participant {
    const endpoint *endpoint;
    bool claimed;
    const char *lost; /* why it is out of reach; NULL: it takes part */
    uint64_t done, total;
    bytes answer; /* of the last step */
} participant;

typedef struct operation {
    list link;
    node *node;
    lease lease;    /* the leader may change its title and its status */
    effort effort;  /* the leader's own work; setting effort.stop ends the calls */
    bool cancelled; /* the operator has cancelled it, which sets effort.stop */
    bool needs_all; /* claims and steps fail as soon as a node is lost */
    uint64_t step;
    /* These are valid from one claim until the next, or until the operation ends. */
    ring *ring;
    unsigned n;
    participant *nodes; /* those with tokens, by address */
    participant *self;  /* this node: an element of `nodes`, or the one after the last */
    arena arena;
} operation;

void co_fn operation_begin(operation *op, node *n, operation_kind kind);
/* Sends a new title or status to all nodes now, instead of with the next renewal of the lease. */
void co_fn operation_announce(const operation *op);
/* Takes the current ring, and claims every node that it can reach, or none. Like leases_check,
 * returns ERR_EXISTS or, after a short wait, LEASE_WAITS. */
int co_fn operation_claim(operation *op, err_info *err);
/* Runs a step on all nodes that are not lost, and frees the arguments. It fails if the step fails
 * on a node, but not if a node is lost. */
int co_fn operation_run_step(operation *op, unsigned step, buf *args, err_info *err);
void co_fn operation_end(operation *op);
/* The same, but the leases stay until they lapse. */
void operation_abandon(operation *op);

/* Returns the first participant that is lost, or NULL if there is none. */
const participant *operation_find_lost(const operation *op);
/* The lease, with the progress of the leader and of the running step. */
lease operation_describe(const operation *op);
void operation_cancel(operation *op);
/* ERR_CANCELLED, with the reason, if the operation is to stop. */
int operation_check_stop(const operation *op, err_info *err);

/* Returns a version that is equal on all nodes that route reads to the same replicas. */
uint64_t ring_version(const ring *r);

/* ---- the service ---- */

typedef struct operations operations;
operations *operations_new(node *n);
operations *operations_free(operations *all); /* returns NULL */
void operations_register(operations *all, operation_kind kind, const operation_steps *steps);
/* Call it after the coordinator has opened. */
void operations_start(operations *all);
/* Ends the renewals, and the steps that run here, without waiting. */
void operations_interrupt(operations *all);
/* The same, and waits. */
void co_fn operations_stop(operations *all);
/* Whether the node has started, and is neither draining nor stopping. */
bool operations_may_work(const operations *all);
/* Returns the operation that this node leads and whose lease_operation is `id`, or NULL if there is
 * none. */
operation *operations_find(operations *all, uint32_t id);
