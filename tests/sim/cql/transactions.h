/* transactions.h: what the workloads of transactions share: a ring under faults, two transactional
 * tables in two keyspaces, and clients that run the workload's steps.
 *
 * Even keys are rows of sim.a, whose mode is `full`. Odd keys are rows of other.b, which has a
 * clustering column and changes between `mixed_reads` and `full`.
 *
 * Suspend: functions marked co_fn, on home.
 */
#pragma once
#include "tests/sim/client.h"
#include "tests/sim/ring.h"
#include "tests/sim/serial.h"

typedef enum ring_kind {
    RING_FAULTY,   /* of one to six nodes, in one data center or in two */
    RING_BLACKOUT, /* commitlog_sync is periodic, and all nodes lose power at once */
    RING_CALM      /* no faults but many clients, so no request may fail */
} ring_kind;

typedef struct transactions {
    sim *s;
    sim_report *report;
    void co_fn (*step)(struct transactions *w);
    /* Reads every key through this node, until it succeeds. False: it has failed. */
    bool co_fn (*read_all)(struct transactions *w, const sim_member *m);
    void *arg;
    /* Private. */
    ring_kind kind;
    sim_cluster *c;
    const nemesis *nemesis;
    const char *replication;
    unsigned nodes, running;
    int64_t until_us; /* 0: the clients have not begun */
} transactions;

enum { FIRST_BALANCE = 100 };

/* Each of the SERIAL_KEYS rows begins with FIRST_BALANCE in `n` and nothing in the list `l`. */
void co_fn transactions_run(transactions *w, uint64_t seed, ring_kind kind);

const char *key_table(unsigned key);
/* Appends "WHERE ..." for the key's row. */
void key_where(unsigned key, buf *out);

typedef struct exchange {
    const sim_member *through; /* NULL: any node */
    consistency cl;
    buf text;
    /* The response. */
    client client;
    native_response response;
    int64_t begin_us, end_us;
} exchange;
/* Sends the statement. The rows live until exchange_done. */
serial_outcome co_fn exchange_run(transactions *w, exchange *x);
void exchange_done(exchange *x);
