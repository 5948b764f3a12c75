/* The workload of counters: a ring of four, replication 3, so that every node is asked for counters
 * that it does not hold. Clients add 1 at QUORUM; whatever fails meanwhile, at the end a counter is
 * at least what was acknowledged and at most what was asked for, the same through every node. */
#include <stdio.h>

#include "base/must.h"
#include "tests/sim/client.h"
#include "tests/sim/ring.h"

enum {
    NODES = 4,
    COUNTERS = 3,
    CLIENTS = 6,
    RUN_US = 12000000,
    REQUEST_US = 20000000,
    SETTLE_US = 90000000,
    POLL_US = 200000
};

typedef struct counters {
    sim *s;
    sim_cluster *c;
    sim_report *report;
    int64_t until_us;
    unsigned running;
    int64_t asked[COUNTERS], acknowledged[COUNTERS];
} counters;

static int64_t now(const counters *w)
{
    return env_mono_us(sim_env(w->s));
}

/* ---- clients ---- */

static void co_fn add(counters *w)
{
    client c = {0};
    native_response r;
    char text[80];
    unsigned k = (unsigned)sim_choose(w->s, COUNTERS);
    const sim_member *m = &w->c->members[sim_choose(w->s, NODES)];
    snprintf(text, sizeof text, "UPDATE sim.counters SET n = n + 1 WHERE k = %u", k);
    w->asked[k]++;
    w->report->operations++;
    int code = client_run(&c, sim_env(w->s), m->address, text, CL_QUORUM, REQUEST_US, &r);
    if (code == 0) {
        w->acknowledged[k]++;
        w->report->acknowledged++;
    } else if (code == ERR_SERVER || code == ERR_PROTOCOL || code == ERR_INVALID) {
        report_failure(w->report, "%s answered an increment with %s", sim_node_name(m->host),
                       err_name(code));
    }
    if (c.s)
        client_close(&c);
}

static void co_fn adder_main(void *arg)
{
    counters *w = arg;
    while (now(w) < w->until_us && !w->report->failure[0]) {
        add(w);
        env_sleep_us(sim_env(w->s), (int64_t)sim_choose(w->s, 50000));
    }
    w->running--;
}

/* ---- what they come to ---- */

/* False: no answer. */
static bool co_fn read_all(counters *w, const sim_member *m, int64_t *ret)
{
    client c = {0};
    native_response r;
    int code = client_run(&c, sim_env(w->s), m->address, "SELECT k, n FROM sim.counters", CL_ALL,
                          REQUEST_US, &r);
    for (int i = 0; i < COUNTERS; i++)
        ret[i] = 0;
    for (size_t i = 0; code == 0 && i < r.rows.n_rows; i++) {
        uint32_t k = get_be32(r.rows.values[2 * i].p);
        must(k < COUNTERS);
        ret[k] = (int64_t)get_be64(r.rows.values[2 * i + 1].p);
    }
    if (c.s)
        client_close(&c);
    return code == 0;
}

static void co_fn check_through(counters *w, const sim_member *m)
{
    int64_t values[COUNTERS], deadline = now(w) + SETTLE_US;
    while (!read_all(w, m, values)) {
        if (now(w) > deadline) {
            report_failure(w->report, "%s does not answer at ALL", sim_node_name(m->host));
            return;
        }
        env_sleep_us(sim_env(w->s), POLL_US);
    }
    for (int i = 0; i < COUNTERS; i++)
        if (values[i] < w->acknowledged[i] || values[i] > w->asked[i])
            report_failure(w->report,
                           "through %s counter %d is %lld: %lld were acknowledged, %lld asked for",
                           sim_node_name(m->host), i, (long long)values[i],
                           (long long)w->acknowledged[i], (long long)w->asked[i]);
}

static void co_fn check_all(counters *w)
{
    for (unsigned i = 0; i < NODES && !w->report->failure[0]; i++)
        check_through(w, &w->c->members[i]);
}

static void co_fn go(void *arg, nemesis *n)
{
    counters *w = arg;
    w->c = n->c;
    if (!client_make_table(sim_env(w->s), w->c->members[0].address,
                           "CREATE TABLE sim.counters (k int PRIMARY KEY, n counter)"))
        report_failure(w->report, "making the table failed");
    check_all(w); /* all know the table */
    w->until_us = now(w) + RUN_US;
    for (w->running = 0; w->running < CLIENTS; w->running++)
        env_spawn(sim_env(w->s), adder_main, w);
    nemesis_haunt(n, w->until_us, &w->running, w->report);
    check_all(w);
}

static void co_fn run(sim *s, uint64_t seed, sim_report *report)
{
    counters w = {.s = s, .report = report};
    ring_plan p = {.nodes = NODES, RING_USUAL_FAULTS, .go = go, .arg = &w};
    ring_run(s, seed, &p, report);
}

const workload workload_counters = {
    "counters", "a ring of four: acknowledged increments are counted, none twice", run};
