/* member.h: a node's part in the cluster-wide operations, whichever node leads them.
 *
 * The node keeps each operation's lease (coordinator/cluster/leases.h) until the leader releases
 * it, goes down, or stops renewing it. Of the operations that have steps, one at a time has claimed
 * the node, and has it run one step at a time. When its lease ends, a running step is stopped.
 *
 * Owner:  one per node. Thread: worker 0.
 * Format: docs/internals/formats.md, "operations".
 */
#pragma once
#include "coordinator/cluster/leases.h"
#include "runtime/background.h"
#include "server/core/node.h"

typedef enum member_call { CALL_CLAIM, CALL_RENEW, CALL_RUN, CALL_RELEASE } member_call;

/* Shared by a piece of work and its threads. */
typedef struct effort {
    atomic_bool stop;
    _Atomic uint64_t done, total;
} effort;

/* What a kind of operation does on each node that it has claimed. */
typedef struct operation_steps {
    /* Whether this node can take part. */
    int (*check)(node *n, err_info *err);
    /* Runs a step, which must be idempotent. Its number and its arguments come from a peer. */
    int co_fn (*run)(node *n, effort *e, unsigned step, reader *args, buf *answer, err_info *err);
    /* Frees what the steps have kept, when the claim ends. */
    void co_fn (*end)(node *n);
    /* What the leader reports to the nodes when it releases them. */
    void (*put_outcome)(node *n, buf *out);
    void (*take_outcome)(node *n, reader *in);
} operation_steps;

typedef struct operation_member operation_member;
/* `steps` has an entry for each kind, and outlives the member. */
operation_member *member_new(node *n, background *tasks, const operation_steps *const *steps);
operation_member *member_free(operation_member *m); /* returns NULL */
/* Whether the node has started, and is neither draining nor stopping. */
bool member_may_work(const operation_member *m);

/* Encodes the beginning of a call. For CALL_CLAIM and CALL_RENEW that is the complete call, which
 * describes the operation. */
buf member_begin_call(member_call call, const lease *l);
/* Answers a leader's call. `leader` is NULL if this node is the leader. Returns ERR_CANCELLED if
 * the operation has no claim on this node. */
int co_fn member_answer(operation_member *m, const char *leader, bytes call, buf *reply,
                        err_info *err);
