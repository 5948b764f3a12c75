/* transaction_internal.h: the state of a transaction, for the files of this folder.
 *
 * partitions.c names and reads the partitions, attempt.c runs the protocol once, and transaction.c
 * repeats it under contention.
 */
#pragma once
#include "coordinator/order/transaction/transaction.h"
#include "coordinator/paxos/paxos.h"

/* One partition of a transaction. */
typedef struct participant {
    proposer proposer;
    request rq; /* the transaction's, with its own error, because participants work concurrently */
    err_info err;
    bool used_for[RATE_KINDS];
    unsigned n_named;
    clustering_slice *named; /* the rows that will be needed */
    read_command *command;   /* reads the named rows; NULL if there are none */
    /* Of the current attempt. */
    int step;          /* the last paxos_step, or an error */
    read_result *rows; /* the result of `command` */
    const mutation *mutation;
    bool locked;
    bool held_back; /* see proposer_decide */
} participant;

typedef enum transaction_outcome { NOT_APPLIED, MAYBE_APPLIED, APPLIED } transaction_outcome;

struct transaction {
    coordinator *c;
    request *rq;
    const transaction_request *q;
    unsigned n;
    participant **all;
    map by_name; /* by table id and key */
    int64_t until_us;
    unsigned retries;
    bool observes; /* the attempt uses no ballots, so it cannot write */
    /* Of the current attempt. */
    int64_t newest_us; /* the newest timestamp that was read */
    bool read_later;   /* some rows did not come with the first phase */
    proposal_content lock;
    participant *home;
    transaction_outcome outcome;
};

/* ---- partitions.c ---- */
/* Returns NULL if the partition was not named. */
participant *transaction_find(transaction *t, const uuid *table, bytes key);
/* Sets the participant's command, once all its rows are named. */
void participant_plan_read(transaction *t, participant *p);
/* The first phase, with its read. Returns a paxos_step. */
int co_fn participant_begin(transaction *t, participant *p);

/* ---- attempt.c ---- */
/* Returns PAXOS_DECIDED, or PAXOS_RETRY if nothing was applied. The participants whose step is
 * PAXOS_PREEMPTED have met a competing proposer. */
int co_fn transaction_attempt(transaction *t);
