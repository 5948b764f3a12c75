/* Clients read and append to a few lists, with transactions, plain statements, batches and
 * lightweight transactions. The history must be strictly serializable (serial.h). */
#include "base/vec.h"
#include "tests/sim/cql/transactions.h"

typedef struct appends {
    vec(serial_op) ops;
    arena lists;
    int32_t last_value;
} appends;

/* ---- statements ---- */

static void put_append(const serial_op *o, unsigned key, buf *out)
{
    buf_printf(out, " UPDATE %s SET l += [%d]", key_table(key), o->keys[key].appended);
    key_where(key, out);
}

static void put_appends(const serial_op *o, buf *out)
{
    for (unsigned k = 0; k < SERIAL_KEYS; k++) {
        if (!o->keys[k].appended)
            continue;
        put_append(o, k, out);
        buf_str(out, ";");
    }
}

/* With `by_range`, rows of other.b do not come with the first phase. */
static void put_transaction(const serial_op *o, bool by_range, buf *out)
{
    const char *before = " SELECT";
    buf_str(out, "BEGIN TRANSACTION");
    for (unsigned k = 0; k < SERIAL_KEYS; k++) {
        if (!o->keys[k].read)
            continue;
        buf_printf(out, " LET r%u = (SELECT l FROM %s", k, key_table(k));
        if (by_range)
            buf_printf(out, " WHERE k = %u LIMIT 1", k);
        else
            key_where(k, out);
        buf_str(out, ");");
    }
    for (unsigned k = 0; k < SERIAL_KEYS; k++) {
        if (!o->keys[k].read)
            continue;
        buf_printf(out, "%s r%u.l", before, k);
        before = ",";
    }
    buf_str(out, *before == ',' ? ";" : "");
    put_appends(o, out);
    buf_str(out, " COMMIT TRANSACTION");
}

static void draw_accesses(transactions *w, serial_op *o, bool reads, bool writes)
{
    appends *x = w->arg;
    for (uint64_t n = 1 + sim_choose(w->s, 4); n > 0; n--) {
        serial_access *a = &o->keys[sim_choose(w->s, SERIAL_KEYS)];
        if (writes && (!reads || sim_choose(w->s, 2)))
            a->appended = ++x->last_value;
        else
            a->read = true;
    }
}

static void draw_statement(transactions *w, serial_op *o, exchange *e)
{
    static const consistency levels[] = {CL_ONE, CL_LOCAL_ONE, CL_QUORUM, CL_LOCAL_QUORUM};
    appends *x = w->arg;
    unsigned key = (unsigned)sim_choose(w->s, SERIAL_KEYS), kind = (unsigned)sim_choose(w->s, 12);
    e->cl = levels[sim_choose(w->s, 4)];
    if (kind < 2) {
        o->keys[key].appended = ++x->last_value;
        put_append(o, key, &e->text);
        buf_str(&e->text, kind ? " IF EXISTS" : "");
    } else if (kind < 4) {
        o->keys[key].read = true;
        buf_printf(&e->text, "SELECT l FROM %s", key_table(key));
        key_where(key, &e->text);
        e->cl = key % 2 ? CL_LOCAL_SERIAL : e->cl;
    } else if (kind == 4) {
        o->keys[0].read = o->keys[2].read = o->keys[4].read = true;
        buf_str(&e->text, "SELECT l FROM sim.a WHERE k IN (0, 2, 4)");
    } else if (kind == 5) {
        draw_accesses(w, o, false, true);
        buf_str(&e->text, "BEGIN UNLOGGED BATCH");
        put_appends(o, &e->text);
        buf_str(&e->text, " APPLY BATCH");
    } else {
        draw_accesses(w, o, true, kind > 6);
        put_transaction(o, sim_choose(w->s, 4) == 0, &e->text);
    }
}

/* ---- the history ---- */

/* A list is its length, and then the length and the bytes of each element. */
static void take_list(appends *x, bytes list, serial_access *ret)
{
    ret->n = list.p ? get_be32(list.p) : 0;
    int32_t *seen = arena_array(&x->lists, int32_t, ret->n + 1);
    for (size_t i = 0; i < ret->n; i++)
        seen[i] = (int32_t)get_be32(list.p + 8 + 8 * i);
    ret->seen = seen;
}

/* The result has the lists in the order of their keys, in one row or in one column. */
static bool co_fn record(transactions *w, serial_op o, exchange *e)
{
    appends *x = w->arg;
    const native_rows *rows = &e->response.rows;
    size_t n = 0;
    o.outcome = exchange_run(w, e);
    o.begin_us = e->begin_us;
    o.end_us = e->end_us;
    for (unsigned k = 0; k < SERIAL_KEYS; k++) {
        o.keys[k].read &= o.outcome == SERIAL_DONE;
        if (o.keys[k].read && n == rows->n_rows * rows->n_columns)
            report_failure(w->report, "%s lacks a row", (const char *)e->text.p);
        else if (o.keys[k].read)
            take_list(x, rows->values[n++], &o.keys[k]);
    }
    log_info(sim_env(w->s)->log, "transaction %zu from %lld, outcome %d: %s", x->ops.n,
             (long long)o.begin_us, o.outcome, (const char *)e->text.p);
    vec_push(&x->ops, o);
    exchange_done(e);
    return o.outcome == SERIAL_DONE;
}

static void co_fn step(transactions *w)
{
    serial_op o = {0};
    exchange e = {0};
    draw_statement(w, &o, &e);
    record(w, o, &e);
}

static bool co_fn read_all(transactions *w, const sim_member *m)
{
    serial_op o = {0};
    exchange e = {m, CL_ONE};
    for (unsigned k = 0; k < SERIAL_KEYS; k++)
        o.keys[k].read = true;
    put_transaction(&o, false, &e.text);
    return record(w, o, &e);
}

static void co_fn run_on(sim *s, uint64_t seed, sim_report *report, ring_kind kind)
{
    char why[1000];
    appends x = {0};
    transactions w = {s, report, step, read_all, &x};
    arena_init(&x.lists, 64 << 10);
    transactions_run(&w, seed, kind);
    if (!serial_check(x.ops.p, x.ops.n, why, sizeof why))
        report_failure(report, "%s", why);
    arena_done(&x.lists);
    vec_done(&x.ops);
}

static void co_fn run(sim *s, uint64_t seed, sim_report *report)
{
    run_on(s, seed, report, RING_FAULTY);
}

static void co_fn run_power_failure(sim *s, uint64_t seed, sim_report *report)
{
    run_on(s, seed, report, RING_BLACKOUT);
}

const workload workload_list_append = {"list-append",
                                       "transactions on lists are strictly serializable", run};
const workload workload_list_append_power_failure = {
    "list-append-power-failure", "no acknowledged transaction is lost when all nodes lose power",
    run_power_failure};
