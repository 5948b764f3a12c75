/* guards.h: checks statements against the operator's guardrails.
 *
 * Errors: ERR_INVALID if a guardrail refuses; a warning goes to the client and the log.
 * Order:  after the access check, which sets exec.superuser.
 */
#pragma once
#include "cql/statement/exec.h"

/* Returns the guardrails that apply, or NULL. As in Cassandra, superusers and the node's own
 * statements are exempt. Unlike there, they apply to every client if authentication is off. */
static inline const guardrails *guards_of(const exec *x)
{
    const guardrails *g = x->q->limits.guards;
    return g && x->rq.client && !x->superuser ? g : NULL;
}
/* The same for a read. Without authentication, reads of system keyspaces are exempt: drivers need
 * them, and Cassandra would apply no guardrail. */
const guardrails *guards_of_read(const exec *x, const char *keyspace);

/* Checks the guardrails that depend only on the statement, its options and its consistency
 * level. */
int guard_statement(exec *x, const statement *s);
int guard_amount(exec *x, guard_limit limit, const char *what, int64_t value);
int guard_use(exec *x, guard_feature feature);
/* Checks a value that is assigned or added to a column. */
int guard_value(exec *x, const column *c, bytes value);
/* Checks the elements or fields of a value of type t, each of which becomes a cell or names one. */
int guard_elements(exec *x, const column *c, const type *t, bytes value);
/* Checks the value or the path of one cell. */
int guard_cell(exec *x, const column *c, bytes value);
/* Checks the value of USING TIMESTAMP. */
int guard_timestamp(exec *x, const table *t, int64_t timestamp_us);
/* Checks the disk usage that the replicas of a written key report. */
int guard_disks(exec *x, const keyspace *in, bytes key);
