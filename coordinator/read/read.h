/* read.h: reads from several replicas; coordinate_read (read.c) is their entry point.
 *
 * Thread: any worker. Results are in the request's arena.
 */
#pragma once
#include "coordinator/request/errors.h"

enum { READS_AT_ONCE = 32 }; /* of one request */

typedef struct replicated_read {
    const read_request *request;
    const read_command *command; /* the request's, or a part of its range */
    replica_plan plan;           /* after plan_make */
    /* The plan omits the range's spare replicas. If a planned replica is slow or fails, the read
     * ends with ERR_CANCELLED, so that the caller can retry with the spares. */
    bool omits_spares;
} replicated_read;

/* Reads from one set of replicas, with read repair (replica_read.c). */
int co_fn read_replicated(coordinator *c, request *rq, const replicated_read *q, read_result **ret);
/* Reads a token range, split where its replicas change (range.c). */
int co_fn read_ring_range(coordinator *c, request *rq, const read_request *q, read_result **ret);

/* The position in r->tokens of the token range in which a range read begins or resumes. */
unsigned read_first_token(const ring *r, const read_command *cmd, arena *a);
/* Whether the endpoint is still building an index of the command (index_choice.c). */
bool read_lacks_index(const endpoint *e, const read_command *cmd);
/* Moves the replicas that are still building an index of the command behind the other unimpaired
 * replicas of their data center. */
void read_prefer_indexed(coordinator *c, env *e, const replicated_read *q, uint16_t *order,
                         unsigned n);
/* Chooses the index for a command with several index clauses (index_choice.c). Returns q if one
 * replica answers the read, and otherwise a copy that has only the most selective clause. */
const read_request *co_fn read_choose_index(coordinator *c, request *rq, const read_request *q);

/* Runs a read on the replicas, within the command's limits and without short read protection, as
 * soon as the read queue admits it (read.c). */
int co_fn read_admitted(coordinator *c, request *rq, const read_request *q, read_result **ret);
/* Sets and returns the error of a read that has reached tombstone_failure_threshold. */
int read_fail_for_tombstones(coordinator *c, request *rq, consistency cl);
/* Short read protection (short_read.c): continues a read whose result has ended before its first
 * live row. Call it for a result of read_admitted that has `more` set. */
int co_fn read_protect_short(coordinator *c, request *rq, const read_request *q, read_result **ret);
