/* cdc.h: the feature `cdc`. Clients write to a table with change data capture (clients.c), and a
 * consumer keeps a copy of it (consumer.c). cdc.c and delivery.c compare the writes, the table, the
 * log and the copy. All times are those of world_now(), and the value 0 stands for null.
 */
#pragma once
#include "base/vec.h"
#include "model/cdc/log_row.h"
#include "tests/sim/everything/features/features.h"

/* In the first partitions, a row has one writer at a time, which retries until it is answered. The
 * others have concurrent and abandoned writes. */
enum { ORDERLY_PARTITIONS = 7, PARTITIONS = 10, ROWS = 64, COLUMNS = 2 };

/* What a statement does to a partition. Every kind of deletion is a CDC_ROW_DELETE. */
typedef struct edit {
    cdc_operation operation;
    unsigned partition;
    uint64_t rows;    /* a bit for each */
    unsigned columns; /* likewise */
    int values[COLUMNS];
} edit;

/* A client's request, with all its attempts. */
typedef struct client_write {
    edit edits[2];
    unsigned n_edits;
    int id;
    bool is_conditional;
    int expected;      /* by the condition, in the first column of the first row */
    int64_t timestamp; /* 0: the coordinator chooses it */
    int64_t begin_us, end_us;
    bool is_acknowledged;
    bool has_failed;   /* an attempt may take effect at any time */
    bool is_abandoned; /* no attempt was answered */
} client_write;

/* An edit as the log has it. */
typedef struct change {
    edit edit;
    int64_t time_us, timestamp;
} change;
typedef vec(change) changes;

typedef struct row_state {
    bool is_inserted;
    int values[COLUMNS];
} row_state;

typedef struct table_state {
    row_state rows[PARTITIONS][ROWS];
} table_state;

typedef struct cdc_model {
    world *world;
    space *space;
    int first_key; /* of partition 0 */
    bool is_transactional, has_post_images, has_client_timestamps, takes_snapshot;
    bool has_dropped_column; /* perhaps; the consumer then begins again */
    int64_t clock_error_us;  /* between two nodes, at most */
    int64_t epoch_us;        /* the true clock minus world_now() */

    vec(client_write *) writes;

    changes delivered;
    table_state copy;
    int64_t followed_us; /* the writes that began later must be delivered; the snapshot has the
                            others */
    int64_t position_us; /* the consumer has read the log of all replicas before this */
    int64_t wanted_us;   /* it rests beyond this, once the clients have stopped */
} cdc_model;

#define EACH_ROW(c, rows)                                                                          \
    for (uint64_t c, rest_ = (rows); rest_ && (c = (uint64_t)__builtin_ctzll(rest_), true);        \
         rest_ &= rest_ - 1)

/* Whether the writes of a partition are transactions, lightweight or not. */
bool cdc_uses_paxos(const cdc_model *m, unsigned partition);
void co_fn cdc_run_client(cdc_model *m);

void co_fn cdc_run_consumer(void *model);
/* Reads the whole log at ALL. */
void co_fn cdc_read_log(const cdc_model *m, changes *ret);

/* Checks that the consumer got every acknowledged write. */
void co_fn cdc_check_delivery(const cdc_model *m, const changes *log);
/* Whether the consumer's copy equals the table. */
bool co_fn cdc_copy_equals(const cdc_model *m, const table_state *t, bool must_hold);

static inline bool edit_touches(const edit *e, unsigned partition, unsigned row)
{
    return e->partition == partition && e->rows >> row & 1;
}

typedef struct row_text {
    char text[32];
} row_text;
row_text row_state_text(const row_state *r);
/* Whether SELECT shows the same for both. */
bool row_states_equal(const row_state *a, const row_state *b);
