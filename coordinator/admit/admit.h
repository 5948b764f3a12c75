/* admit.h: the first stage of a write, which decides whether it may run at all.
 *
 * It checks sizes, constraints and rate limits before anything is sent. The mutations of a
 * conditional write or a transaction, and the rows of a CDC log, exist only after a read. So the
 * stage that makes them calls the remaining checks, also before it sends anything.
 *
 * Owner:   one `write_rules` for each worker. Thread: any worker. Suspend: functions marked co_fn.
 * Errors:  ERR_TOO_LARGE; ERR_OVERLOADED after a wait for memory; ERR_INVALID if a constraint is
 *          violated, or a vector index cannot hold a value; ERR_RATE_LIMITED.
 */
#pragma once
#include "coordinator/internal.h"

struct write_rules *write_rules_new(const env *home);
struct write_rules *write_rules_free(struct write_rules *all, const env *home); /* returns NULL */
/* Call it on each worker after a schema change. */
void write_rules_schema_changed(coordinator *c, const env *e);

/* Checks a write without a condition against the size limits, constraints and rate limits. Sets
 * *ret_size to the write's size in bytes, or to 0 for an internal request. */
int co_fn admit_write(coordinator *c, request *rq, const write_request *w, size_t *ret_size);
/* Runs the checks for a bulk load of rows that were stored before (coordinate_load). */
int co_fn admit_load(coordinator *c, request *rq, const write_request *w, size_t *ret_size);
/* Checks the size and the values of a conditional write's mutation. */
int co_fn admit_conditional(coordinator *c, request *rq, const mutation *m);
/* The same for the mutations of a transaction. */
int co_fn admit_transaction(coordinator *c, request *rq, const mutations *ms);
/* Checks only the size, and reserves the memory to encode the mutations. */
int co_fn admit_size(const coordinator *c, request *rq, const mutation *const *ms, size_t n);
/* Checks a Paxos proposal of `size` bytes.
 *
 * Once a replica has accepted a proposal, nothing else can be decided for its partition until it is
 * committed. So all limits are checked before it is sent, and the later steps have none, or an
 * extended one (base/memory_budget.h). */
int co_fn admit_proposal(coordinator *c, request *rq, size_t size);
