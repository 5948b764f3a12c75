/* The workload of secondary indexes: a ring of four, replication 3. Clients write rows, each
 * version with one of a few values, or delete them, and ask for the rows with a value, all at
 * QUORUM. A naive model knows of each key what was written when. An answer by the index must hold
 * no row whose newest acknowledged version is newer than the one shown, and must have every row
 * whose newest version was acknowledged with that value, whatever fails meanwhile. In the middle of
 * it all the index is dropped and made anew. */
#include <stdio.h>

#include "base/must.h"
#include "base/vec.h"
#include "tests/sim/client.h"
#include "tests/sim/ring.h"

enum {
    NODES = 4,
    KEYS = 12,
    VALUES = 3, /* and none */
    CLIENTS = 6,
    RUN_US = 12000000,
    REQUEST_US = 20000000,
    SETTLE_US = 90000000,
    POLL_US = 200000
};

typedef struct version {
    int64_t number;
    unsigned value; /* VALUES: the row is deleted */
    int64_t end_us; /* INT64_MAX: not acknowledged */
} version;

typedef struct indexes {
    sim *s;
    sim_cluster *c;
    sim_report *report;
    int64_t until_us, last;
    unsigned running;
    vec(version) keys[KEYS];
} indexes;

static int64_t now(const indexes *w)
{
    return env_mono_us(sim_env(w->s));
}

static int co_fn ask(indexes *w, const sim_member *m, const char *text, consistency cl, client *c,
                     native_response *r)
{
    *c = (client){0};
    int code = client_run(c, sim_env(w->s), m->address, text, cl, REQUEST_US, r);
    if (code == ERR_SERVER || code == ERR_PROTOCOL)
        report_failure(w->report, "%s answered %s with %s", sim_node_name(m->host), text,
                       err_name(code));
    return code;
}

static int co_fn run_text(indexes *w, const sim_member *m, const char *text, consistency cl)
{
    client c;
    native_response r;
    int code = ask(w, m, text, cl, &c, &r);
    if (c.s)
        client_close(&c);
    return code;
}

static void co_fn make_tables(indexes *w)
{
    static const char *const texts[] = {
        ("CREATE KEYSPACE sim WITH replication = {'class': 'SimpleStrategy', "
         "'replication_factor': 3}"),
        "CREATE TABLE sim.rows (k int PRIMARY KEY, n bigint, v int)",
        "CREATE INDEX rows_v ON sim.rows (v)",
    };
    for (unsigned i = 0; i < sizeof texts / sizeof *texts; i++)
        if (run_text(w, &w->c->members[0], texts[i], CL_ONE) < 0)
            report_failure(w->report, "making the tables failed");
}

/* ---- writing ---- */

static void co_fn write_one(indexes *w, const sim_member *m)
{
    char text[160];
    unsigned k = (unsigned)sim_choose(w->s, KEYS);
    version v = {++w->last, (unsigned)sim_choose(w->s, VALUES + 1), INT64_MAX};
    if (v.value < VALUES)
        snprintf(text, sizeof text,
                 "INSERT INTO sim.rows (k, n, v) VALUES (%u, %lld, %u) USING TIMESTAMP %lld", k,
                 (long long)v.number, v.value, (long long)v.number);
    else
        snprintf(text, sizeof text, "DELETE FROM sim.rows USING TIMESTAMP %lld WHERE k = %u",
                 (long long)v.number, k);
    size_t at = w->keys[k].n;
    vec_push(&w->keys[k], v);
    w->report->operations++;
    if (run_text(w, m, text, CL_QUORUM) == 0) {
        w->keys[k].p[at].end_us = now(w);
        w->report->acknowledged++;
    }
}

/* ---- asking ---- */

/* Of one key. shown: the version in the answer; 0: none. */
static void check_key(indexes *w, unsigned k, unsigned value, int64_t shown, int64_t begun_us)
{
    int64_t least = 0, newest = 0, is = 0;
    for (size_t i = 0; i < w->keys[k].n; i++) {
        const version *v = &w->keys[k].p[i];
        bool bound = v->end_us < begun_us;
        if (v->number > newest) {
            newest = v->number;
            is = bound && v->value == value ? v->number : 0; /* it must be there */
        }
        least = bound && v->number > least ? v->number : least;
        if (v->number == shown && v->value != value)
            report_failure(w->report, "version %lld of key %u never had the value %u",
                           (long long)shown, k, value);
    }
    if (shown && shown < least)
        report_failure(w->report, "stale: key %u in version %lld after %lld, asked for %u", k,
                       (long long)shown, (long long)least, value);
    if (!shown && is)
        report_failure(w->report, "missing: key %u in version %lld, asked for %u", k, (long long)is,
                       value);
}

/* False: no answer. */
static bool co_fn ask_one(indexes *w, const sim_member *m, unsigned value)
{
    client c;
    native_response r;
    char text[80];
    int64_t shown[KEYS] = {0}, begun = now(w);
    snprintf(text, sizeof text, "SELECT k, n FROM sim.rows WHERE v = %u", value);
    int code = ask(w, m, text, CL_QUORUM, &c, &r);
    for (size_t i = 0; code == 0 && i < r.rows.n_rows; i++) {
        uint32_t k = get_be32(r.rows.values[2 * i].p);
        must(k < KEYS);
        if (shown[k])
            report_failure(w->report, "key %u comes twice", k);
        shown[k] = (int64_t)get_be64(r.rows.values[2 * i + 1].p);
    }
    for (unsigned k = 0; code == 0 && k < KEYS; k++)
        check_key(w, k, value, shown[k], begun);
    if (c.s)
        client_close(&c);
    w->report->operations++;
    w->report->acknowledged += code == 0;
    return code == 0;
}

/* ---- clients ---- */

static void co_fn client_main(void *arg)
{
    indexes *w = arg;
    while (now(w) < w->until_us && !w->report->failure[0]) {
        const sim_member *m = &w->c->members[sim_choose(w->s, NODES)];
        if (sim_choose(w->s, 2))
            write_one(w, m);
        else
            ask_one(w, m, (unsigned)sim_choose(w->s, VALUES));
        env_sleep_us(sim_env(w->s), (int64_t)sim_choose(w->s, 50000));
    }
    w->running--;
}

/* Queries without it are refused. */
static void co_fn maker_main(void *arg)
{
    indexes *w = arg;
    const sim_member *m = &w->c->members[sim_choose(w->s, NODES)];
    env_sleep_us(sim_env(w->s), RUN_US / 3);
    run_text(w, m, "DROP INDEX IF EXISTS sim.rows_v", CL_ONE);
    env_sleep_us(sim_env(w->s), (int64_t)sim_choose(w->s, 1000000));
    run_text(w, m, "CREATE INDEX IF NOT EXISTS rows_v ON sim.rows (v)", CL_ONE);
    w->running--;
}

static void co_fn check_through(indexes *w, const sim_member *m, unsigned value)
{
    int64_t deadline = now(w) + SETTLE_US;
    /* A node takes a moment to notice that its disk has space again. */
    while (run_text(w, m, "CREATE INDEX IF NOT EXISTS rows_v ON sim.rows (v)", CL_ONE) < 0 &&
           now(w) < deadline)
        env_sleep_us(sim_env(w->s), POLL_US);
    while (!ask_one(w, m, value) && !w->report->failure[0]) {
        if (now(w) > deadline)
            report_failure(w->report, "%s does not answer by the index", sim_node_name(m->host));
        env_sleep_us(sim_env(w->s), POLL_US);
    }
}

static void co_fn check_all(indexes *w)
{
    for (unsigned i = 0; i < NODES * VALUES && !w->report->failure[0]; i++)
        check_through(w, &w->c->members[i / VALUES], i % VALUES);
}

static void co_fn go(void *arg, nemesis *n)
{
    indexes *w = arg;
    w->c = n->c;
    make_tables(w);
    check_all(w); /* all know the table */
    w->until_us = now(w) + RUN_US;
    for (w->running = 0; w->running < CLIENTS; w->running++)
        env_spawn(sim_env(w->s), client_main, w);
    w->running++;
    env_spawn(sim_env(w->s), maker_main, w);
    nemesis_haunt(n, w->until_us, &w->running, w->report);
    check_all(w);
}

static void co_fn run(sim *s, uint64_t seed, sim_report *report)
{
    indexes w = {.s = s, .report = report};
    ring_plan p = {.nodes = NODES, RING_USUAL_FAULTS, .go = go, .arg = &w};
    ring_run(s, seed, &p, report);
    for (unsigned k = 0; k < KEYS; k++)
        vec_done(&w.keys[k]);
}

const workload workload_indexes = {
    "indexes", "a ring of four: queries by an index agree with a naive model", run};
