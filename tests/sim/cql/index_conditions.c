/* Queries with two indexed conditions, joined by AND or OR, on a ring of four with replication 3.
 * Some read one partition in descending order. Clients write each of
 * the two columns apart, so the replicas that have missed a write differ from column to column.
 * Hints and read repair are off, so that these differences last.
 *
 * A query at QUORUM must return every row whose newest values match and were acknowledged, and no
 * value that an acknowledged write had replaced. Any query may return only values that match. */
#include <stdio.h>

#include "base/must.h"
#include "base/vec.h"
#include "tests/sim/client.h"
#include "tests/sim/ring.h"

enum {
    NODES = 4,
    ROWS = 45,
    WIDTH = 3, /* of a partition */
    COLUMNS = 2,
    VALUES = 2,
    CLIENTS = 6,
    RUN_US = 12000000,
    REQUEST_US = 20000000,
    SETTLE_US = 90000000,
    POLL_US = 200000
};

typedef struct cell_write {
    int64_t timestamp;
    unsigned value;
    int64_t end_us; /* INT64_MAX: not acknowledged */
} cell_write;

typedef struct conditions {
    sim *s;
    sim_cluster *c;
    sim_report *report;
    int64_t until_us, last;
    unsigned running;
    vec(cell_write) cells[ROWS][COLUMNS]; /* by ascending timestamp */
} conditions;

typedef struct conditions_query {
    unsigned values[COLUMNS];
    consistency cl;
    int64_t begun_us;
    bool is_or, is_descending;
    bool has_row[ROWS];
    int64_t shown[ROWS][COLUMNS]; /* the timestamps in the answer; 0: there is no cell */
} conditions_query;

static int64_t now_us(const conditions *w)
{
    return env_mono_us(sim_env(w->s));
}

static unsigned below(const conditions *w, unsigned n)
{
    return (unsigned)sim_choose(w->s, n);
}

/* Fills in q->shown from the rows of the answer, if it has any. */
static int co_fn send_text(conditions *w, unsigned node, const char *text, conditions_query *q)
{
    client c = {0};
    native_response r = {0};
    int code =
        client_run(&c, sim_env(w->s), w->c->members[node].address, text, q->cl, REQUEST_US, &r);
    if (code == ERR_SERVER || code == ERR_PROTOCOL)
        report_failure(w->report, "%s has failed with %s", text, err_name(code));
    for (size_t i = 0; code == 0 && !strncmp(text, "SELECT", 6) && i < r.rows.n_rows; i++) {
        const bytes *values = r.rows.values + (1 + COLUMNS) * i;
        const uint32_t row = get_be32(values[0].p);
        must(row < ROWS);
        if (q->has_row[row])
            report_failure(w->report, "row %u comes twice", row);
        if (q->is_descending && i && row > get_be32(values[-1 - COLUMNS].p))
            report_failure(w->report, "row %u is out of order", row);
        q->has_row[row] = true;
        for (unsigned k = 0; k < COLUMNS; k++)
            q->shown[row][k] = values[1 + k].p ? (int64_t)get_be64(values[1 + k].p) : 0;
    }
    if (c.s)
        client_close(&c);
    w->report->operations++;
    w->report->acknowledged += code == 0;
    return code;
}

static void co_fn write_cell(conditions *w, unsigned node)
{
    char text[160];
    const unsigned row = below(w, ROWS), column = below(w, COLUMNS);
    const cell_write x = {++w->last, below(w, VALUES), INT64_MAX};
    const size_t at = w->cells[row][column].n;
    snprintf(text, sizeof text,
             "UPDATE sim.rows USING TIMESTAMP %lld SET v%u = %u WHERE k = %u AND c = %u",
             (long long)x.timestamp, column, x.value, row / WIDTH, row);
    vec_push(&w->cells[row][column], x);
    if (send_text(w, node, text, &(conditions_query){.cl = CL_QUORUM}) == 0)
        w->cells[row][column].p[at].end_us = now_us(w);
}

typedef struct cell_verdict {
    bool matches;    /* as the answer shows it */
    bool must_match; /* the query must see that it does */
} cell_verdict;

static cell_verdict check_cell(conditions *w, const conditions_query *q, unsigned row,
                               unsigned column)
{
    const int64_t shown = q->shown[row][column];
    cell_verdict v = {0};
    for (size_t i = 0; i < w->cells[row][column].n; i++) {
        const cell_write *x = &w->cells[row][column].p[i];
        const bool is_seen = q->cl == CL_QUORUM && x->end_us < q->begun_us;
        v.must_match = is_seen && x->value == q->values[column];
        v.matches |= x->timestamp == shown && x->value == q->values[column];
        if (q->has_row[row] && is_seen && x->timestamp > shown)
            report_failure(w->report, "row %u is stale in column %u", row, column);
    }
    return v;
}

static bool holds(const conditions_query *q, bool first, bool second)
{
    return q->is_or ? first || second : first && second;
}

/* Returns whether the query was answered. */
static bool co_fn query_rows(conditions *w, unsigned node, consistency cl)
{
    char text[200], order[48] = "";
    conditions_query q = {{below(w, VALUES), below(w, VALUES)}, cl, now_us(w)};
    const unsigned first = below(w, COLUMNS), key = below(w, ROWS / WIDTH);
    q.is_or = below(w, 2);
    q.is_descending = !below(w, 3);
    if (q.is_descending)
        snprintf(order, sizeof order, "AND k = %u ORDER BY c DESC", key);
    snprintf(
        text, sizeof text,
        "SELECT c, writetime(v0), writetime(v1) FROM sim.rows WHERE (v%u = %u %s v%u = %u) %s %s",
        first, q.values[first], q.is_or ? "OR" : "AND", !first, q.values[!first], order,
        q.is_or ? "" : "ALLOW FILTERING");
    if (send_text(w, node, text, &q) < 0)
        return false;
    for (unsigned row = 0; row < ROWS; row++) {
        const cell_verdict a = check_cell(w, &q, row, 0), b = check_cell(w, &q, row, 1);
        const bool is_asked = !q.is_descending || row / WIDTH == key;
        if (q.has_row[row] && !(is_asked && holds(&q, a.matches, b.matches)))
            report_failure(w->report, "row %u does not match %s", row, text);
        if (!q.has_row[row] && is_asked && holds(&q, a.must_match, b.must_match))
            report_failure(w->report, "row %u is missing in %s", row, text);
    }
    return true;
}

static void co_fn client_main(void *arg)
{
    conditions *w = arg;
    while (now_us(w) < w->until_us && !w->report->failure[0]) {
        if (below(w, 2))
            write_cell(w, below(w, NODES));
        else
            query_rows(w, below(w, NODES), below(w, 4) ? CL_QUORUM : CL_ONE);
        env_sleep_us(sim_env(w->s), below(w, 50000));
    }
    w->running--;
}

static void co_fn query_through_all(conditions *w)
{
    const int64_t deadline = now_us(w) + SETTLE_US;
    for (unsigned node = 0; node < NODES; node++)
        while (!query_rows(w, node, CL_QUORUM) && !w->report->failure[0]) {
            if (now_us(w) > deadline)
                report_failure(w->report, "node %u does not answer by the indexes", node);
            env_sleep_us(sim_env(w->s), POLL_US);
        }
}

static void co_fn run_clients(void *arg, nemesis *n)
{
    static const char *const texts[] = {
        ("CREATE KEYSPACE sim WITH replication = {'class': 'SimpleStrategy', "
         "'replication_factor': 3}"),
        ("CREATE TABLE sim.rows (k int, c int, v0 int, v1 int, PRIMARY KEY (k, c)) "
         "WITH read_repair = 'NONE'"),
        "CREATE INDEX ON sim.rows (v0)", "CREATE INDEX ON sim.rows (v1) USING 'sai'"};
    conditions *w = arg;
    w->c = n->c;
    for (size_t i = 0; i < ARRAY_LEN(texts); i++)
        if (send_text(w, 0, texts[i], &(conditions_query){.cl = CL_ONE}) < 0)
            report_failure(w->report, "%s has failed", texts[i]);
    query_through_all(w);
    w->until_us = now_us(w) + RUN_US;
    for (w->running = 0; w->running < CLIENTS; w->running++)
        env_spawn(sim_env(w->s), client_main, w);
    nemesis_haunt(n, w->until_us, &w->running, w->report);
    query_through_all(w);
}

static void co_fn run(sim *s, uint64_t seed, sim_report *report)
{
    conditions w = {.s = s, .report = report};
    ring_run(s, seed,
             &(ring_plan){.nodes = NODES,
                          RING_USUAL_FAULTS,
                          .config = "hinted_handoff_enabled: false\n",
                          .go = run_clients,
                          .arg = &w},
             report);
    for (unsigned i = 0; i < ROWS * COLUMNS; i++)
        vec_done(&w.cells[i / COLUMNS][i % COLUMNS]);
}

const workload workload_index_conditions = {
    "index-conditions", "a ring of four: two indexed conditions find rows whose replicas differ",
    run};
