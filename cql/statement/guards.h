/* guards.h: where statements meet the operator's guardrails.
 *
 * Errors: ERR_INVALID if a guardrail refuses; a warning goes to the client and the log.
 * Order:  after the access check, which sets exec.superuser.
 */
#pragma once
#include "cql/statement/exec.h"

/* The guardrails that apply; NULL: none. As in Cassandra, superusers and the node's own statements
 * are exempt. Unlike there, they apply to every client if authentication is off. */
static inline const guardrails *guards_of(const exec *x)
{
    const guardrails *g = x->q->limits.guards;
    return g && x->rq.client && !x->superuser ? g : NULL;
}
/* The same for a read. Without authentication, reads of system keyspaces are exempt: drivers need
 * them, and Cassandra would apply no guardrail. */
const guardrails *guards_of_read(const exec *x, const char *keyspace);

/* What a statement, its options and its consistency level show by themselves. */
int guard_statement(exec *x, const statement *s);
int guard_amount(exec *x, guard_limit limit, const char *what, int64_t value);
int guard_use(exec *x, guard_feature feature);
/* A value that is assigned or added to a column. */
int guard_value(exec *x, const column *c, bytes value);
/* The elements or fields of a value of type t, each of which becomes a cell or names one. */
int guard_elements(exec *x, const column *c, const type *t, bytes value);
/* The value or the path of one cell. */
int guard_cell(exec *x, const column *c, bytes value);
/* USING TIMESTAMP */
int guard_timestamp(exec *x, const table *t, int64_t timestamp_us);
/* What the replicas of a key that is written say of their disks. */
int guard_disks(exec *x, const keyspace *in, bytes key);
