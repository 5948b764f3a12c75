/* stress.h: the load generator: many connections, each with several requests in flight.
 *
 * Closed loop: every answer sends the next request; throughput is what the server gives.
 * Open loop:   requests are due at fixed times whatever the server does, and latency counts from
 *              when a request was due, not from when it could be sent (so a stall counts for all
 *              requests that it delayed: no coordinated omission).
 *
 * A wire (native, thrift, redis) knows how to speak; run.c knows when.
 */
#pragma once
#include "model/consistency.h"
#include "runtime/env.h"
#include "tools/stress/histogram.h"
#include "tools/stress/pauses.h"
#include "tools/stress/values.h"

typedef enum stress_kind {
    STRESS_WRITE,
    STRESS_READ,
    STRESS_MIXED,
    STRESS_SCAN,   /* short range scans and inserts of new keys: YCSB's workload E */
    STRESS_SERIES, /* appends to wide partitions and reads of their latest rows */
    STRESS_COUNTER,
    STRESS_COLLECTIONS, /* rows with five collections */
    STRESS_BATCH,       /* batches on one partition, and reads of all its rows */
    STRESS_TRANSFER,    /* transactions that move money between two accounts */
} stress_kind;

typedef struct stress_wire stress_wire;

typedef struct stress_options {
    stress_kind kind;
    const char **hosts; /* connections go to them in turn */
    unsigned n_hosts;
    uint16_t port;
    unsigned connections, in_flight;
    uint64_t operations;  /* 0: by duration */
    double seconds, rate; /* rate: operations a second in all; 0: closed loop */
    uint64_t keys;        /* key space */
    bool sequential;      /* keys 0, 1, 2, ... instead of random ones */
    bool zipfian;         /* random keys are skewed */
    size_t value_bytes;
    bool distinct_values; /* else each connection always writes the same value */
    bool json_values;     /* else random letters */
    unsigned columns;     /* of a batch_mutate, or the statements of a batch; 0: not given */
    unsigned rows;        /* that a read of a series returns */
    consistency cl;
    unsigned read_percent; /* of the kinds that read and write */
    bool conditional;      /* writes have IF EXISTS */
    bool timestamps;       /* requests carry the time, as those of drivers do */
    bool setup, quiet;
    bool watch; /* for pauses of the machine */
    int replication_factor;
    const stress_wire *wire;
} stress_options;

/* A request in flight. */
typedef struct stress_slot {
    int64_t due_us;
    bool used;
} stress_slot;

typedef struct stress_connection {
    struct stress_run *run;
    stream *stream;
    stress_slot *slots; /* by tag */
    unsigned in_flight, index;
    uint64_t n_due; /* open loop: how many were due so far */
    uint16_t *free_tags;
    unsigned n_free;
    uint16_t *order; /* tags in the order sent, a ring */
    uint64_t order_head, order_tail;
    uint8_t write_id[16], read_id[16];
    uint8_t columns_id[2][16]; /* native5: of the results of these two */
    bool checked;              /* native5: since the handshake */
    buf unwrapped;             /* messages out of checked frames, and how much of it is done with */
    size_t taken;
    const uint8_t *value; /* of its writes, unless they are distinct; in the run's pool */
    arena arena;          /* reset after every request and answer */
    bool done;
} stress_connection;

typedef struct stress_run {
    const stress_options *o;
    env *env;
    stress_connection *connections;
    unsigned open;
    bool awake; /* a coroutine keeps the loop turning */
    value_pool values;
    int64_t last_append_us; /* series: the clustering value of the latest row */
    uint64_t sent, answered, failed;
    int64_t started_us, until_us;
    histogram latency, window;
    pauses *pauses; /* NULL: not watched */
    co_event finished;
    err_info first_error;
} stress_run;

struct stress_wire {
    const char *name;
    uint16_t port;
    /* Keyspace and table; on a connection of its own. */
    int co_fn (*setup)(stress_run *r, stress_connection *c, err_info *e);
    /* Handshake, prepare. */
    int co_fn (*open)(stress_connection *c, err_info *e);
    void (*put)(stress_connection *c, bool write, uint64_t key, uint16_t tag);
    /* Takes one answer off the input: 1, or 0 when more is needed, or an error that ends the
     * connection. ret_failed: the request failed, with the reason in e. */
    int (*take)(stress_connection *c, bytes in, size_t *ret_used, uint16_t *ret_tag,
                bool *ret_failed, err_info *e);
};

extern const stress_wire stress_native, stress_native5, stress_thrift, stress_redis;

/* The value for the next cell that a connection writes. */
bytes stress_value(const stress_connection *c);
/* The tag of the oldest request, for wires whose answers have none and come in order. */
uint16_t stress_oldest(stress_connection *c);

/* Runs the load and prints its result. */
void co_fn stress_run_all(env *e, const stress_options *o, int *ret_status);
/* Runs it without a result on standard output. A failed request is an error. */
typedef struct stress_totals {
    uint64_t operations;
    double seconds;
} stress_totals;
int co_fn stress_measure(env *e, const stress_options *o, stress_totals *ret, err_info *err);
/* 16 bytes of key text: "key0000000000042". */
#define STRESS_KEY 16
void stress_key(uint64_t key, uint8_t out[STRESS_KEY]);
