/* paxos.h: one decision of many nodes: what is written next to a partition, by a majority of its
 * replicas, whatever fails meanwhile.
 *
 * It takes two steps: a majority promises a new ballot, and reads; then it accepts what is to be
 * written (model/paxos.h). From then on it is decided, and written like everything else, with the
 * ballot or a later timestamp (cas.c), to every replica: what each of them knows of it, a row of
 * system.paxos, goes along in the same write, so that both are there or none.
 *
 * The client need not wait for that: replicas let nobody read what they have accepted before it is
 * written (replicas/uncommitted.h). So two round trips do, unless the client wants more replicas to
 * have it than have accepted, the ring changes, or some are of an earlier release.
 *
 * Who comes next finishes what was accepted by somebody and maybe decided, and makes sure that a
 * majority has what was decided before he goes on. So what was decided last is always seen, and no
 * coordinator that dies leaves anything half done.
 *
 * While the ring changes, a majority is one of the old replicas and one of the new. Who takes a
 * place has what was promised and decided there, like its rows (stream/stream.h).
 *
 * Thread: any worker. Suspend: functions marked co_fn.
 */
#pragma once
#include "coordinator/replicas/uncommitted.h"
#include "coordinator/request/errors.h"
#include "model/paxos.h"

typedef struct contest {
    coordinator *c;
    request *rq;
    const table *table;
    bytes key;
    consistency serial;
    int64_t until_us; /* how long to contend with others */
    int64_t least_us; /* a ballot's, at least; others' ballots raise it */
    /* Its own. */
    replica_plan plan;
    uuid ballot;      /* promised by a majority */
    uuid origin;      /* what it proposes is known by that, whoever finishes it */
    uuid doubt;       /* the first ballot under which somebody may have accepted something of it */
    proposal last;    /* decided before */
    int64_t begun_us; /* with this ballot */
    unsigned retries;
} contest;

/* Errors: ERR_UNAVAILABLE; ERR_WRITE_TIMEOUT, ERR_WRITE_FAILURE: what was proposed may be decided
 * or not. */
typedef enum contest_step {
    CONTEST_AGAIN,  /* others came first */
    CONTEST_BEGUN,  /* a majority has promised, and nothing older is open */
    CONTEST_DECIDED /* what was proposed */
} contest_step;

/* CONTEST_BEGUN, with what a majority reads then in *ret (cmd, without a limit; NULL: nothing);
 * CONTEST_DECIDED: it was, after all, by somebody else who has finished it. */
int co_fn contest_begin(contest *x, const read_command *cmd, read_result **ret);
/* CONTEST_DECIDED, and written at this level; CONTEST_AGAIN. NULL: nothing, so that nobody finishes
 * what was proposed before. */
int co_fn contest_propose(contest *x, const mutation *m, consistency cl);
void contest_end(contest *x);

/* Before a serial read of a partition: what may be decided is, and a majority has it. */
int co_fn paxos_settle(coordinator *c, request *rq, const read_request *q);
/* Of a proposal that this node has accepted, and whose coordinator does not tell how it ended:
 * afterwards it is written here, or will never be. */
int co_fn paxos_finish(coordinator *c, request *rq, const open_proposal *p);
/* What others read and write at to meet every decision. */
consistency paxos_majority(consistency serial);
/* ERR_WRITE_TIMEOUT, as clients know it. */
int paxos_timeout(request *rq, const answer_count *n, unsigned retries);
