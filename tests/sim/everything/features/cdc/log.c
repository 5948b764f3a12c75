/* log.c: reads the whole log, without the code of ilion-cdc. */
#include "tests/sim/everything/features/cdc/cdc.h"

#define SELECT_LOG                                                                                 \
    "SELECT \"cdc$operation\", \"cdc$time\", \"cdc$timestamp\", k, c, a, b, \"cdc$deleted_a\", "   \
    "\"cdc$deleted_b\" FROM %s.cdc_scylla_cdc_log"
enum { OPERATION, TIME, TIMESTAMP, KEY, ROW, VALUES, DELETED = VALUES + COLUMNS };

/* The rows behind a bound of a range. */
static uint64_t rows_behind(const sim_query *q, size_t r)
{
    int64_t operation = query_number(q, r, OPERATION);
    if (!query_cell(q, r, ROW).p)
        return operation < CDC_END_INCLUSIVE ? UINT64_MAX : 0;
    bool is_after_row = operation == CDC_START_EXCLUSIVE || operation == CDC_END_INCLUSIVE;
    return UINT64_MAX << query_number(q, r, ROW) << is_after_row;
}

static change co_fn parse_row(const cdc_model *m, const sim_query *q, size_t r)
{
    uint64_t p = (uint64_t)(query_number(q, r, KEY) - m->first_key),
             c = (uint64_t)query_number(q, r, ROW);
    if (p >= PARTITIONS || c >= ROWS)
        world_fail(m->world, "invented-value", "the log of cdc has a key that no client wrote");
    change x = {{(cdc_operation)query_number(q, r, OPERATION), (unsigned)p, UINT64_C(1) << c},
                .timestamp = query_number(q, r, TIMESTAMP)};
    uuid time;
    memcpy(time.b, query_cell(q, r, TIME).p, sizeof time.b);
    x.time_us = uuid_unix_us(time) - m->epoch_us;
    for (unsigned i = 0; i < COLUMNS; i++) {
        x.edit.values[i] = (int)query_number(q, r, VALUES + i);
        x.edit.columns |= x.edit.values[i] || query_number(q, r, DELETED + i) ? 1u << i : 0;
    }
    return x;
}

static void co_fn parse_rows(const cdc_model *m, const sim_query *q, changes *to)
{
    for (size_t r = 0; r < q->rows.n_rows; r++) {
        change x = parse_row(m, q, r);
        edit deletion = {CDC_ROW_DELETE, x.edit.partition, x.edit.rows, (1u << COLUMNS) - 1};
        switch (x.edit.operation) {
        case CDC_PARTITION_DELETE:
            deletion.rows = UINT64_MAX;
            break;
        case CDC_START_INCLUSIVE:
        case CDC_START_EXCLUSIVE:
            deletion.rows = rows_behind(q, r) & ~rows_behind(q, r + 1);
            break;
        case CDC_UPDATE:
        case CDC_INSERT:
        case CDC_ROW_DELETE:
            break;
        default:
            continue;
        }
        x.edit = x.edit.operation >= CDC_ROW_DELETE ? deletion : x.edit;
        vec_push(to, x);
    }
}

void co_fn cdc_read_log(const cdc_model *m, changes *ret)
{
    QUERY(q, CL_ALL);
    query_insist(m->world, &q, SELECT_LOG, m->space->name);
    ret->n = 0;
    parse_rows(m, &q, ret);
}
