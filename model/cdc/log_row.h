/* log_row.h: builds the rows of a change log, in ScyllaDB's format.
 *
 * Owner: the arena; rows share the values of the base rows. Thread: pure functions.
 */
#pragma once
#include "model/schema/schema.h"

/* The values of cdc$operation. */
typedef enum cdc_operation {
    CDC_PREIMAGE,
    CDC_UPDATE,
    CDC_INSERT,
    CDC_ROW_DELETE,
    CDC_PARTITION_DELETE,
    CDC_START_INCLUSIVE,
    CDC_START_EXCLUSIVE,
    CDC_END_INCLUSIVE,
    CDC_END_EXCLUSIVE,
    CDC_POSTIMAGE
} cdc_operation;

/* The key of the log's partition that records changes of the whole table. It is not a stream, so
 * ScyllaDB's libraries do not read it, and a scan of the log omits it. */
#define CDC_RESETS_KEY BYTES_LIT("resets")

/* The values of cdc$operation in that partition. */
typedef enum cdc_reset_cause { CDC_TRUNCATED = 64, CDC_IMPORTED, CDC_RESTORED } cdc_reset_cause;

typedef struct log_writer {
    const table *base;
    arena *arena;
    int64_t now_s;
    bytes *key; /* the values of the base's primary key, for the next row */
    mutation *out;
    /* The current change. */
    uuid time;
    int64_t time_us;
    bytes timestamp; /* encoded */
    uint32_t n_rows;
} log_writer;

void log_begin_change(log_writer *w, int64_t time_us, uint64_t random, int64_t timestamp);
void log_end_change(log_writer *w);

/* The following functions fill in the row that was begun last. */
void log_begin_row(log_writer *w, cdc_operation operation);
void log_put_ttl(log_writer *w, int32_t ttl_s);
/* Adds the values that a delta writes and the deletions that it makes. */
void log_put_delta(log_writer *w, const row *part);
/* Adds the value that column c has in row r, which may be NULL. Returns false if the value is
 * null. */
bool log_put_image(log_writer *w, const row *r, const column *c);
void log_put_deleted(log_writer *w, const column *c);

/* The cdc$time of the first row of a mutation that these functions have built. */
static inline int64_t log_time_us(const mutation *m)
{
    return m->rows[0].live.timestamp;
}
/* Builds a mutation that adds one row to the partition CDC_RESETS_KEY. */
mutation *log_reset(const table *base, cdc_reset_cause cause, int64_t time_us, uint64_t random,
                    arena *a);
/* Returns a copy of m whose first row has the later cdc$time time_us. Returns NULL if m, which may
 * come from a peer, is malformed. */
mutation *log_postpone(const mutation *m, int64_t time_us, arena *a);
