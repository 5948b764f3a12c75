/* pause.h: a moment at which no transaction is partly applied, on any node.
 *
 * TRUNCATE, DROP, a change of transactional_mode and a backup act on the nodes one by one. A
 * transaction must be wholly before or after them. So each node first stops accepting new
 * decisions that write the affected tables, and completes those that it has accepted. The
 * transactions that use those tables wait at their coordinators meanwhile; the others go on. A node
 * resumes by itself at the end of its lease.
 *
 * Owner:  a pause is its caller's, and has a lease on each node (cluster/leases.h).
 * Thread: any worker. Suspend: functions marked co_fn.
 */
#pragma once
#include "coordinator/coordinator.h"

/* The lease of a pause, and that of a brief pause, which is half of a transaction's default
 * timeout. */
enum { PAUSE_LEASE_US = 10000000, PAUSE_BRIEF_US = 1500000 };

typedef struct transaction_pause {
    /* The affected tables, which the caller sets. */
    uuid table;          /* zeros: all tables */
    bool whole_keyspace; /* all tables in that table's keyspace */
    bool is_brief;       /* the lease is PAUSE_BRIEF_US; not with whole_keyspace */
    /* State. */
    uint64_t ticket; /* 0: not paused */
    int64_t until_us;
} transaction_pause;

/* Does the schema have a table with a transactional_mode? */
bool transactions_are_used(const coordinator *c);
/* Pauses the nodes that respond; with `all`, every node must. ERR_UNAVAILABLE: a node is missing or
 * could not complete a transaction, and nothing is paused. */
int co_fn transactions_pause(coordinator *c, request *rq, bool all, transaction_pause *p);
/* Is the table paused on this node? */
bool transactions_are_paused(coordinator *c, env *e, const uuid *table);
/* During a pause, after a schema change: waits until every node knows the table's mode, and has
 * finished the writes that it began before it knew the mode. Can fail with ERR_UNAVAILABLE. */
int co_fn transactions_await_mode(coordinator *c, request *rq, const uuid *table,
                                  transactional_mode mode);
/* Returns false if the lease had already ended. Does nothing if p is not paused. */
bool co_fn transactions_resume(coordinator *c, request *rq, transaction_pause *p);

struct message;
/* The handler of TRANSACTION_PAUSE. */
int co_fn pause_handle(void *arg, request *rq, const struct message *q, buf *reply);
