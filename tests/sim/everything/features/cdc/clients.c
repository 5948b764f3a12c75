/* clients.c: the writers of the feature `cdc`. All write at QUORUM, and each value is unique. */
#include <inttypes.h>

#include "model/cdc/streams.h"
#include "tests/sim/everything/features/cdc/cdc.h"

enum { ACTIVE_ROWS = 4 };

static uint64_t busy_rows[PARTITIONS];
static int last_seen[PARTITIONS][ROWS]; /* in the first column; conditions expect it */

/* Only a transactional table may mix conditional and other writes in one partition. */
static bool is_for_conditions(unsigned partition)
{
    return partition % 3 == 0;
}

bool cdc_uses_paxos(const cdc_model *m, unsigned partition)
{
    return m->is_transactional || is_for_conditions(partition);
}

static unsigned first_row(const edit *e)
{
    return (unsigned)__builtin_ctzll(e->rows);
}

/* ---- choosing a write ---- */

/* The clients move on to other rows, so that later writes do not hide what went wrong. */
static unsigned draw_row(world *w)
{
    return (unsigned)(world_now(w) / (4 * SECOND) + world_choose(w, ACTIVE_ROWS)) % ROWS;
}

static edit draw_update(world *w, unsigned partition, unsigned row, int id)
{
    edit e = {world_choose(w, 3) ? CDC_UPDATE : CDC_INSERT, partition, UINT64_C(1) << row,
              1 + world_choose(w, (1u << COLUMNS) - 1)};
    for (unsigned i = 0; i < COLUMNS; i++)
        e.values[i] = e.columns >> i & 1 && world_choose(w, 6) ? id : 0;
    return e;
}

static edit draw_deletion(world *w, unsigned partition, unsigned row, bool of_one_row)
{
    edit e = {CDC_ROW_DELETE, partition, UINT64_C(1) << row, (1u << COLUMNS) - 1};
    unsigned scope = of_one_row ? 0 : world_choose(w, 12);
    if (scope > 7)
        e.rows = scope == 11 ? UINT64_MAX : scope == 10 ? UINT64_MAX << row : UINT64_C(7) << row;
    return e;
}

/* A lightweight transaction has one partition. Other batches stay among partitions of one kind. */
static void add_second_edit(const cdc_model *m, client_write *x)
{
    const edit *first = x->edits;
    unsigned p = world_choose(m->world, PARTITIONS);
    bool is_alike = (p < ORDERLY_PARTITIONS) == (first->partition < ORDERLY_PARTITIONS) &&
                    (m->is_transactional || (!x->is_conditional && !is_for_conditions(p)));
    p = is_alike ? p : first->partition;
    edit e = draw_update(m->world, p, draw_row(m->world), x->id);
    if (p != first->partition || !(e.rows & first->rows))
        x->edits[x->n_edits++] = e;
}

static client_write draw_write(const cdc_model *m, unsigned p, unsigned row)
{
    static int64_t last_timestamp;
    world *w = m->world;
    client_write x = {.n_edits = 1,
                      .id = (int)m->writes.n + 1,
                      .is_conditional =
                          m->is_transactional ? world_choose(w, 2) == 0 : is_for_conditions(p),
                      .expected = last_seen[p][row],
                      .begin_us = world_now(w),
                      .end_us = NEVER};
    x.edits[0] = world_choose(w, 7) ? draw_update(w, p, row, x.id)
                                    : draw_deletion(w, p, row, x.is_conditional);
    if (x.is_conditional && x.edits[0].operation != CDC_ROW_DELETE) {
        x.edits[0].columns |= 1; /* a retry recognizes the write by it */
        x.edits[0].values[0] = x.id;
    }
    if (world_choose(w, 4) == 0)
        add_second_edit(m, &x);
    if (m->has_client_timestamps && !cdc_uses_paxos(m, p)) {
        int64_t now_us = env_now_us(w->env);
        x.timestamp = last_timestamp = now_us > last_timestamp ? now_us : last_timestamp + 1;
    }
    return x;
}

/* ---- its statement ---- */

static void put_value(int value, buf *out)
{
    if (value)
        buf_printf(out, "%d", value);
    else
        buf_str(out, "null");
}

static void put_columns(const edit *e, bool names, bool values, buf *out)
{
    for (unsigned i = 0, n = 0; i < COLUMNS; i++) {
        if (!(e->columns >> i & 1))
            continue;
        buf_str(out, n++ ? ", " : "");
        if (names)
            buf_printf(out, "%c%s", 'a' + i, values ? " = " : "");
        if (values)
            put_value(e->values[i], out);
    }
}

static void put_where(const cdc_model *m, const edit *e, buf *out)
{
    unsigned first = first_row(e), n = (unsigned)__builtin_popcountll(e->rows);
    buf_printf(out, " WHERE k = %d", m->first_key + (int)e->partition);
    if (n < ROWS)
        buf_printf(out, " AND c %s %u", n == 1 ? "=" : ">=", first);
    if (n > 1 && first + n < ROWS)
        buf_printf(out, " AND c < %u", first + n);
}

static void put_edit(const cdc_model *m, const edit *e, buf *out)
{
    if (e->operation == CDC_INSERT) {
        buf_printf(out, "INSERT INTO %s.cdc (k, c, ", m->space->name);
        put_columns(e, true, false, out);
        buf_printf(out, ") VALUES (%d, %u, ", m->first_key + (int)e->partition, first_row(e));
        put_columns(e, false, true, out);
        buf_u8(out, ')');
        return;
    }
    if (e->operation == CDC_UPDATE) {
        buf_printf(out, "UPDATE %s.cdc SET ", m->space->name);
        put_columns(e, true, true, out);
    } else {
        buf_printf(out, "DELETE FROM %s.cdc", m->space->name);
    }
    put_where(m, e, out);
}

static void put_edits(const cdc_model *m, const client_write *x, bool with_condition, buf *out)
{
    put_edit(m, x->edits, out);
    if (with_condition && x->edits[0].operation == CDC_INSERT) {
        buf_str(out, " IF NOT EXISTS");
    } else if (with_condition) {
        buf_str(out, " IF a = ");
        put_value(x->expected, out);
    }
    buf_str(out, "; ");
    if (x->n_edits == 2) {
        put_edit(m, x->edits + 1, out);
        buf_str(out, "; ");
    }
}

static void put_transaction(const cdc_model *m, const client_write *x, buf *out)
{
    buf_printf(out, "BEGIN TRANSACTION LET x = (SELECT a FROM %s.cdc", m->space->name);
    put_where(m, x->edits, out);
    if (x->expected)
        buf_printf(out, "); SELECT x.a AS a; IF x.a = %d THEN ", x->expected);
    else
        buf_str(out, "); SELECT x.a AS a; IF x.a IS NULL THEN ");
    put_edits(m, x, false, out);
    buf_str(out, "END IF COMMIT TRANSACTION");
}

static void put_statement(const cdc_model *m, const client_write *x, buf *out)
{
    bool spans = x->n_edits == 2 && x->edits[1].partition != x->edits[0].partition;
    bool is_batch = x->n_edits == 2 || x->timestamp;
    if (m->is_transactional && x->is_conditional && (spans || world_choose(m->world, 2))) {
        put_transaction(m, x, out);
        return;
    }
    if (is_batch)
        buf_str(out, world_choose(m->world, 2) ? "BEGIN BATCH " : "BEGIN UNLOGGED BATCH ");
    if (x->timestamp)
        buf_printf(out, "USING TIMESTAMP %" PRId64 " ", x->timestamp);
    put_edits(m, x, x->is_conditional, out);
    buf_str(out, is_batch ? "APPLY BATCH" : "");
}

/* ---- sending it ---- */

/* What the condition found. The answer has no such column if the row is missing. */
static int found_value(const sim_query *q)
{
    for (unsigned i = 0; i < q->rows.n_columns; i++)
        if (strcmp(q->rows.columns[i].name, "a") == 0)
            return (int)query_number(q, 0, i);
    return 0;
}

static void take_answer(const sim_query *q, client_write *x)
{
    x->is_acknowledged = true;
    if (x->is_conditional) {
        int found = found_value(q);
        bool is_lightweight = strcmp(q->rows.columns[0].name, "[applied]") == 0;
        bool applied = is_lightweight ? query_number(q, 0, 0) != 0 : found == x->expected;
        x->is_acknowledged = applied || found == x->id; /* by an earlier attempt */
        last_seen[x->edits[0].partition][first_row(x->edits)] = found;
    }
    for (const edit *e = x->edits; x->is_acknowledged && e < x->edits + x->n_edits; e++)
        EACH_ROW (c, e->columns & 1 ? e->rows : 0)
            last_seen[e->partition][c] = e->values[0];
}

/* Transactions and the reads of post-images must wait while the keyspace promises nothing. */
static bool relies_on_reads(const cdc_model *m, unsigned partition)
{
    return m->has_post_images || cdc_uses_paxos(m, partition);
}

static bool may_write(const cdc_model *m, unsigned partition)
{
    return !relies_on_reads(m, partition) || space_promises(m->space, world_now(m->world));
}

/* True: it is answered. Some drivers wait for less time than the coordinator. */
static bool co_fn attempt(cdc_model *m, client_write *x, bytes text)
{
    world *w = m->world;
    bool reads = relies_on_reads(m, x->edits[0].partition);
    QUERY(q, CL_QUORUM, .timeout_us = world_choose(w, 4) ? 2 * SECOND : 0);
    m->space->transactions += reads;
    bool is_answered = query_run(w, &q, "%.*s", (int)text.n, (const char *)text.p);
    m->space->transactions -= reads;
    x->has_failed |= q.outcome == QUERY_UNKNOWN;
    if (is_answered)
        take_answer(&q, x);
    return is_answered;
}

/* False: the client has given up, as it must if it waits for the repair that ends the run. */
static bool co_fn send_write(cdc_model *m, client_write *x)
{
    world *w = m->world;
    unsigned p = x->edits[0].partition;
    buf text = {0};
    put_statement(m, x, &text);
    bool is_answered = attempt(m, x, buf_view(&text));
    while (!is_answered && p < ORDERLY_PARTITIONS && (w->clients_run || may_write(m, p))) {
        world_sleep(w, world_choose(w, world_choose(w, 2) ? SECOND / 10 : 8 * SECOND));
        is_answered = may_write(m, p) && attempt(m, x, buf_view(&text));
    }
    buf_done(&text);
    x->end_us = world_now(w);
    m->wanted_us = x->end_us + CDC_CLOSE_US;
    x->is_abandoned = !is_answered;
    return is_answered;
}

static bool is_free(const client_write *x)
{
    for (const edit *e = x->edits; e < x->edits + x->n_edits; e++)
        if (e->partition < ORDERLY_PARTITIONS && busy_rows[e->partition] & e->rows)
            return false;
    return true;
}

static void toggle_busy(const client_write *x)
{
    for (const edit *e = x->edits; e < x->edits + x->n_edits; e++)
        busy_rows[e->partition] ^= e->rows;
}

/* A client often writes its row again, and always has a backlog after a failure. */
void co_fn cdc_run_client(cdc_model *m)
{
    world *w = m->world;
    unsigned p = world_choose(w, PARTITIONS), row = draw_row(w);
    for (bool goes_on = true; goes_on && w->clients_run && may_write(m, p);) {
        client_write drawn = draw_write(m, p, row);
        if (!is_free(&drawn))
            break;
        client_write *x = xmalloc(sizeof *x);
        *x = drawn;
        vec_push(&m->writes, x);
        toggle_busy(x);
        goes_on = send_write(m, x) && (x->has_failed || world_choose(w, 2));
        toggle_busy(x);
    }
}
