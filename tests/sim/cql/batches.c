/* The workload of logged batches: a ring of four, where each row has one replica, so that what
 * fails easily takes away a part of a batch. Each client writes one number into all rows of its
 * own, of several partitions in two keyspaces, then the next number, until one is not acknowledged.
 * Whatever has failed, in the end a client's rows are all of one batch, and of none before the last
 * that was acknowledged.
 *
 * In `batches-ring-changes` nodes join, leave and move meanwhile (reshape.h), with hints or
 * without; with three replicas one may also die for good. Batches are written at ALL, so every
 * replica must come to have them, without the help of read repair. */
#include <stdio.h>

#include "base/must.h"
#include "tests/sim/client.h"
#include "tests/sim/reshape.h"

enum {
    NODES = 4,
    CLIENTS = 30,
    ROWS = 4, /* of each client */
    KEYSPACES = 2,
    RUN_US = 12000000,
    REQUEST_US = 20000000,
    SETTLE_US = 120000000,
    POLL_US = 1000000
};

typedef struct batches {
    sim *s;
    sim_cluster *c;
    sim_report *report;
    int64_t until_us;
    unsigned running;
    int acknowledged[CLIENTS];
    unsigned copies;
    int64_t rest_us; /* of a client, at most */
    reshape *ring;   /* NULL: it does not change */
} batches;

typedef struct writer {
    batches *w;
    int number;
} writer;

static int64_t now(const batches *w)
{
    return env_mono_us(sim_env(w->s));
}

static unsigned any_member(const batches *w)
{
    return w->ring ? reshape_any(w->ring)->index : (unsigned)sim_choose(w->s, NODES);
}

static int co_fn ask(batches *w, unsigned member, const char *text, consistency cl)
{
    client c = {0};
    native_response r;
    int code =
        client_run(&c, sim_env(w->s), w->c->members[member].address, text, cl, REQUEST_US, &r);
    if (c.s)
        client_close(&c);
    return code;
}

static void co_fn make_tables(batches *w)
{
    for (int i = 0; i < KEYSPACES; i++) {
        char text[160];
        snprintf(text, sizeof text,
                 "CREATE KEYSPACE sim%d WITH replication = {'class': 'SimpleStrategy', "
                 "'replication_factor': %u}",
                 i, w->copies);
        int r = ask(w, 0, text, CL_ONE);
        snprintf(text, sizeof text, "CREATE TABLE sim%d.rows (k int PRIMARY KEY, v int)", i);
        if (r < 0 || ask(w, 0, text, CL_ONE) < 0)
            report_failure(w->report, "making the tables failed");
    }
}

/* ---- clients ---- */

static bool co_fn write_batch(batches *w, int client, int value)
{
    char text[512];
    int n = snprintf(text, sizeof text, "BEGIN BATCH USING TIMESTAMP %d ", value);
    for (int i = 0; i < ROWS; i++)
        n += snprintf(text + n, sizeof text - (size_t)n,
                      "UPDATE sim%d.rows SET v = %d WHERE k = %d; ", i % KEYSPACES, value,
                      client * ROWS + i);
    snprintf(text + n, sizeof text - (size_t)n, "APPLY BATCH");
    w->report->operations++;
    int code = ask(w, any_member(w), text, w->ring ? CL_ALL : CL_QUORUM);
    if (code == 0) {
        w->acknowledged[client] = value;
        w->report->acknowledged++;
    } else if (code == ERR_SERVER || code == ERR_PROTOCOL || code == ERR_NOT_SUPPORTED) {
        report_failure(w->report, "a batch was answered with %s", err_name(code));
    }
    return code == 0;
}

static void co_fn writer_main(void *arg)
{
    writer *x = arg;
    batches *w = x->w;
    int value = 1;
    while (now(w) < w->until_us && write_batch(w, x->number, value++))
        env_sleep_us(sim_env(w->s), (int64_t)sim_choose(w->s, (uint64_t)w->rest_us));
    w->running--;
}

/* ---- what they come to ---- */

/* False: no answer. */
static bool co_fn read_one(batches *w, unsigned member, const char *text, int ret[CLIENTS * ROWS])
{
    client c = {0};
    native_response r;
    int code =
        client_run(&c, sim_env(w->s), w->c->members[member].address, text, CL_ONE, REQUEST_US, &r);
    for (size_t i = 0; code == 0 && i < r.rows.n_rows; i++) {
        uint32_t k = get_be32(r.rows.values[2 * i].p);
        must(k < CLIENTS * ROWS);
        ret[k] = (int)get_be32(r.rows.values[2 * i + 1].p);
    }
    if (c.s)
        client_close(&c);
    return code == 0;
}

static bool co_fn read_all(batches *w, unsigned member, int ret[CLIENTS * ROWS])
{
    memset(ret, 0, CLIENTS * ROWS * sizeof *ret);
    return read_one(w, member, "SELECT k, v FROM sim0.rows", ret) &&
           read_one(w, member, "SELECT k, v FROM sim1.rows", ret);
}

static bool co_fn all_whole(batches *w, unsigned member, char *why, size_t room)
{
    int v[CLIENTS * ROWS];
    snprintf(why, room, "no answer");
    if (!read_all(w, member, v))
        return false;
    for (int i = 0; i < CLIENTS * ROWS; i++) {
        int client = i / ROWS;
        snprintf(why, room, "row %d is of batch %d, row %d of %d; %d was acknowledged", i, v[i],
                 client * ROWS, v[client * ROWS], w->acknowledged[client]);
        if (v[i] != v[client * ROWS] || v[i] < w->acknowledged[client])
            return false;
    }
    return true;
}

static void co_fn settle_on(batches *w, unsigned member)
{
    char why[160];
    int64_t deadline = now(w) + SETTLE_US;
    while (!all_whole(w, member, why, sizeof why)) {
        if (now(w) > deadline) {
            report_failure(w->report, "%s, %d s after the last batch", why, SETTLE_US / 1000000);
            return;
        }
        env_sleep_us(sim_env(w->s), POLL_US);
    }
}

static void co_fn settle(batches *w)
{
    for (unsigned i = 0; i < RESHAPE_ALL && !w->report->failure[0]; i++)
        if (w->ring ? w->ring->in[i] : i == 0)
            settle_on(w, i);
}

static void co_fn go(void *arg, nemesis *n)
{
    batches *w = arg;
    w->c = n->c;
    writer writers[CLIENTS];
    if (w->ring)
        reshape_begin(w->ring, n);
    make_tables(w);
    settle(w); /* all know the table */
    w->until_us = now(w) + RUN_US;
    for (w->running = 0; w->running < CLIENTS; w->running++) {
        writers[w->running] = (writer){w, (int)w->running};
        env_spawn(sim_env(w->s), writer_main, &writers[w->running]);
    }
    if (w->ring) {
        nemesis_run(n, now(w) + RUN_US / 4);
        reshape_ring(w->ring);
    }
    nemesis_haunt(n, w->until_us, &w->running, w->report);
    settle(w);
}

static void co_fn run(sim *s, uint64_t seed, sim_report *report)
{
    batches w = {.s = s, .report = report, .copies = 1, .rest_us = 50000};
    ring_plan p = {.nodes = NODES, RING_USUAL_FAULTS, .go = go, .arg = &w};
    ring_run(s, seed, &p, report);
}

const workload workload_batches = {"batches", "logged batches are atomic under faults", run};

static void co_fn run_changing(sim *s, uint64_t seed, sim_report *report)
{
    reshape ring = {.s = s, .report = report, .no_losses = sim_choose(s, 2)};
    batches w = {.s = s, .report = report, .rest_us = 1000000, .ring = &ring};
    ring_plan p = {RESHAPE_NODES, RING_USUAL_FAULTS, .go = go, .arg = &w};
    ring.changes = ring.no_losses ? 2 : 1; /* a batch is kept twice */
    w.copies = ring.no_losses ? 1 + (unsigned)sim_choose(s, 3) : 3;
    p.most_down = 1;
    p.config = sim_choose(s, 4) ? "hinted_handoff_enabled: false\n" : NULL;
    ring_run(s, seed, &p, report);
    reshape_done(&ring);
}

const workload workload_batches_ring_changes = {
    "batches-ring-changes", "logged batches stay atomic while nodes join, leave and move",
    run_changing};
