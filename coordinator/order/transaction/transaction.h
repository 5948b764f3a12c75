/* transaction.h: strictly serializable transactions across partitions.
 *
 * The caller names the partitions, and gives a function that reads them and returns the mutations.
 * docs/internals/transactions.md has the protocol and its safety argument.
 *
 * Owner:  the request's arena. Thread: the request's worker. Suspend: functions marked co_fn.
 * Errors: ERR_INVALID past a limit, and those of reads and writes. The message of a timeout or a
 *         failure says whether the transaction was applied.
 */
#pragma once
#include "coordinator/coordinator.h"

enum { TRANSACTION_PARTITIONS_MAX = 256 };

typedef struct transaction transaction;

transaction *transaction_new(coordinator *c, request *rq);

typedef struct partition_use {
    const table *table;
    bytes key;
    rate_kind kind; /* it counts once for each kind against the table's rate limit */
    /* The row that will be needed, or NULL. Naming it here saves a round trip. */
    const clustering_slice *row;
} partition_use;
/* Names a partition that the transaction reads or writes; repeats are fine. */
int transaction_add(transaction *t, const partition_use *use);

typedef struct transaction_request {
    /* Reads with transaction_read, and adds mutations with this timestamp, at most one for each
     * partition. It is called again after a conflict; only the last call counts. */
    int co_fn (*evaluate)(void *arg, int64_t timestamp_us, mutations *ret);
    void *arg;
    bool read_only;      /* it never adds a mutation */
    bool own_timestamps; /* its mutations ignore the timestamp */
    consistency commit;  /* the consistency level of the write, which always reaches a quorum */
    int64_t after_us;    /* the least timestamp */
} transaction_request;
int co_fn transaction_run(transaction *t, const transaction_request *q);
/* Runs a write as a transaction. Its mutations keep their timestamps. */
int co_fn transaction_write(coordinator *c, request *rq, const write_request *w);
/* Call this on each worker after a schema change. */
void transactions_schema_changed(coordinator *c, const env *e);

/* For `evaluate`: reads a partition that was named. The result is in rq's arena or the
 * transaction's, and has no cells of dropped columns. Reads share rows, so do not change them. */
int co_fn transaction_read(transaction *t, request *rq, const read_command *cmd, read_result **ret);

/* Whether a read of a partition at this consistency level must be ordered with transactions. */
static inline bool transaction_orders_read(const table *t, consistency cl)
{
    return t->options.transactional_mode == TRANSACTIONAL_FULL ||
           (table_is_transactional(t) && consistency_is_serial(cl));
}
/* The level for such a read outside a transaction. A scan sees every acknowledged transaction, but
 * each partition at its own time. */
static inline consistency transaction_read_level(consistency cl, bool by_key)
{
    return by_key || consistency_is_serial(cl) ? CL_SERIAL : cl == CL_ALL ? CL_ALL : CL_QUORUM;
}
