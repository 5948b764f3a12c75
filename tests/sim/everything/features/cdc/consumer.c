/* consumer.c: follows the log as ilion-cdc does, and applies it as examples/sqlite-copy.py does. */
#include <inttypes.h>

#include "model/cdc/streams.h"
#include "tests/sim/everything/features/cdc/cdc.h"

#define SELECT_LOG                                                                                 \
    "SELECT \"cdc$operation\", \"cdc$time\", \"cdc$timestamp\", k, c, a, b, \"cdc$deleted_a\", "   \
    "\"cdc$deleted_b\" FROM %s.cdc_scylla_cdc_log"
enum { OPERATION, TIME, TIMESTAMP, KEY, ROW, VALUES, DELETED = VALUES + COLUMNS };
#define WINDOW_MIN_US (2 * SECOND)

/* ---- rows of the log ---- */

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
    memcpy(x.id.b, query_cell(q, r, TIME).p, sizeof x.id.b);
    x.time_us = uuid_unix_us(x.id) - m->epoch_us;
    for (unsigned i = 0; i < COLUMNS; i++) {
        x.edit.values[i] = (int)query_number(q, r, VALUES + i);
        x.edit.columns |= x.edit.values[i] || query_number(q, r, DELETED + i) ? 1u << i : 0;
    }
    return x;
}

static void attach_post_image(const change *image, changes *to)
{
    for (size_t i = to->n; i-- && uuid_eq(to->p[i].id, image->id);) {
        change *x = &to->p[i];
        if (x->edit.rows == image->edit.rows && x->edit.partition == image->edit.partition) {
            x->has_post_image = true;
            memcpy(x->post_image, image->edit.values, sizeof x->post_image);
        }
    }
}

static void co_fn parse_rows(const cdc_model *m, const sim_query *q, changes *to)
{
    for (size_t r = 0; r < q->rows.n_rows; r++) {
        change x = parse_row(m, q, r);
        edit deletion = {CDC_ROW_DELETE, x.edit.partition, x.edit.rows, (1u << COLUMNS) - 1};
        switch (x.edit.operation) {
        case CDC_POSTIMAGE:
            attach_post_image(&x, to);
            continue;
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

/* ---- the copy ---- */

static void apply(const change *x, table_state *copy)
{
    const edit *e = &x->edit;
    EACH_ROW (c, e->rows) {
        row_state *r = &copy->rows[e->partition][c];
        r->is_inserted =
            e->operation == CDC_INSERT || (e->operation == CDC_UPDATE && r->is_inserted);
        for (unsigned i = 0; i < COLUMNS; i++)
            if (x->has_post_image)
                r->values[i] = x->post_image[i];
            else if (e->columns >> i & 1)
                r->values[i] = e->values[i];
    }
}

/* ---- windows ---- */

typedef struct follower {
    cdc_model *model;
    buf streams; /* those of the table's keys */
    host *via;   /* it changes only after a failure */
    int64_t window_us;
} follower;

static void list_streams(const cdc_model *m, buf *out)
{
    for (int p = 0; p < PARTITIONS; p++) {
        uint8_t key[4];
        put_be32(key, (uint32_t)(m->first_key + p));
        buf_str(out, p ? ", " : "");
        type_print(out, type_native(TYPE_BLOB), cdc_stream_of(bytes_of(key, sizeof key)), false);
    }
    buf_u8(out, 0);
}

/* False: it has failed. The operator stops the consumer while the keyspace promises nothing. */
static bool co_fn read_window(follower *f, int64_t end_us)
{
    cdc_model *m = f->model;
    world *w = m->world;
    QUERY(q, CL_QUORUM, f->via, world_choose(w, 8) ? 5000 : 1 + (int)world_choose(w, 20));
    if (!query_run(w, &q,
                   SELECT_LOG " WHERE \"cdc$stream_id\" IN (%s) AND \"cdc$time\" >= "
                              "minTimeuuid(%" PRId64 ") AND \"cdc$time\" < minTimeuuid(%" PRId64
                              ")",
                   m->space->name, (const char *)f->streams.p,
                   (m->epoch_us + m->position_us) / 1000, (m->epoch_us + end_us) / 1000) ||
        !space_promises(m->space, q.begin_us))
        return false;
    size_t first = m->delivered.n;
    parse_rows(m, &q, &m->delivered);
    for (size_t i = first; i < m->delivered.n; i++)
        apply(&m->delivered.p[i], &m->copy);
    m->position_us = end_us;
    return true;
}

/* Returns the pause before the next window. The manual adds the clocks' error to the delay. */
static int64_t co_fn advance(follower *f)
{
    cdc_model *m = f->model;
    QUERY(q, CL_ONE, f->via);
    bool works = query_run(m->world, &q, "SELECT toUnixTimestamp(now()) FROM system.local");
    f->via = works ? q.via : NULL;
    if (!works)
        return SECOND;
    int64_t now_us = query_number(&q, 0, 0) * 1000 - m->epoch_us;
    int64_t ahead_us = now_us - CDC_READER_DELAY_US - m->clock_error_us - m->position_us;
    bool is_behind = ahead_us > f->window_us;
    size_t had = m->delivered.n;
    if (ahead_us > 0 && !read_window(f, m->position_us + (is_behind ? f->window_us : ahead_us))) {
        f->via = NULL;
        return SECOND;
    }
    f->window_us = is_behind ? 2 * f->window_us : WINDOW_MIN_US;
    return is_behind ? 0 : m->delivered.n > had ? SECOND / 4 : SECOND;
}

static bool has_work(const cdc_model *m)
{
    return space_promises(m->space, world_now(m->world)) &&
           (m->world->clients_run || m->position_us < m->wanted_us);
}

void co_fn cdc_run_consumer(void *model)
{
    cdc_model *m = model;
    follower f = {m, .window_us = WINDOW_MIN_US};
    list_streams(m, &f.streams);
    for (;;) {
        AWAIT(m->world, has_work(m));
        world_sleep(m->world, advance(&f));
    }
}
