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
    effort effort;  /* the leader's own; its stop ends the calls */
    bool cancelled; /* by the operator, which has set the stop */
    bool needs_all; /* claims and steps fail as soon as a node is lost */
    uint64_t step;
    /* From a claim until the next, or the end. */
    ring *ring;
    unsigned n;
    participant *nodes; /* those with tokens, by address */
    participant *self;  /* one of them, or behind them */
    arena arena;
} operation;

void operation_begin(operation *op, node *n, operation_kind kind);
/* Tells all nodes of a new title or status now, and not with the next renewal of the lease. */
void operation_announce(const operation *op);
/* Takes the current ring, and claims every node that it can reach, or none. ERR_EXISTS, or after a
 * short wait LEASE_WAITS: as leases_check. */
int co_fn operation_claim(operation *op, err_info *err);
/* Runs a step on all nodes that are not lost, and frees the arguments. It fails if the step fails
 * on a node, but not if a node is lost. */
int co_fn operation_run_step(operation *op, unsigned step, buf *args, err_info *err);
void co_fn operation_end(operation *op);
/* The same, but the leases stay until they lapse. */
void operation_abandon(operation *op);

/* The first node that is lost; NULL: none. */
const participant *operation_find_lost(const operation *op);
/* The lease, with the progress of the leader and of the running step. */
lease operation_describe(const operation *op);
void operation_cancel(operation *op);
/* ERR_CANCELLED, with the reason, if the operation is to stop. */
int operation_check_stop(const operation *op, err_info *err);

/* The same on all nodes that place reads in the same way. */
uint64_t ring_version(const ring *r);

/* ---- the service ---- */

typedef struct operations operations;
operations *operations_new(node *n);
operations *operations_free(operations *all); /* returns NULL */
void operations_register(operations *all, operation_kind kind, const operation_steps *steps);
/* After the coordinator has opened. */
void operations_start(operations *all);
/* Ends the renewals, and the steps that run here, without waiting. */
void operations_interrupt(operations *all);
/* The same, and waits. */
void co_fn operations_stop(operations *all);
/* Whether the node has started, and is neither draining nor stopping. */
bool operations_may_work(const operations *all);
/* One that this node leads, by lease_operation; NULL: none. */
operation *operations_find(operations *all, uint32_t id);
