/* The workload of hints: a ring of three, of which each holds every row. Clients write rows, each
 * once, at any level that counts replicas, and at ANY. Nobody reads: what a node misses it can only
 * get by hints. When the faults are over, each node by itself has every row that was acknowledged.
 *
 * A coordinator that dies takes with it what it had not flushed, and whom it had not yet found
 * silent: what was acknowledged shortly before is only required to be somewhere. While its disk was
 * full it could flush nothing: that time does not count. */
#include <stdio.h>
#include <stdlib.h>

#include "base/must.h"
#include "base/vec.h"
#include "tests/sim/client.h"
#include "tests/sim/ring.h"

enum {
    NODES = 3,
    CLIENTS = 6,
    RUN_US = 30000000,
    REQUEST_US = 20000000,
    SHORTLY_US = 8000000, /* a write's timeout, the longest fault, a flush */
    SETTLE_US = 90000000,
    POLL_US = 500000,
    WATCH_US = 20000
};

typedef struct row_written {
    unsigned member; /* that was asked */
    int64_t acknowledged_us;
    int64_t full_us; /* of its coordinator, until then */
    unsigned seen;   /* on so many nodes */
    bool lonely;     /* its coordinator died shortly after */
} row_written;

typedef struct hint_run {
    sim *s;
    sim_cluster *c;
    sim_report *report;
    int64_t until_us;
    unsigned running;
    bool over;
    int64_t full_us[NODES]; /* so long the disk has been full, in all */
    vec(row_written) rows;  /* by their key */
} hint_run;

static int64_t now(const hint_run *w)
{
    return env_mono_us(sim_env(w->s));
}

static int co_fn ask(hint_run *w, unsigned member, const char *text, consistency cl)
{
    client c = {0};
    native_response r;
    int code =
        client_run(&c, sim_env(w->s), w->c->members[member].address, text, cl, REQUEST_US, &r);
    if (c.s)
        client_close(&c);
    return code;
}

static void co_fn make_tables(hint_run *w)
{
    static const char *const texts[] = {
        ("CREATE KEYSPACE sim WITH replication = {'class': 'SimpleStrategy', "
         "'replication_factor': 3}"),
        "CREATE TABLE sim.rows (k int PRIMARY KEY, v int)",
        "INSERT INTO sim.rows (k, v) VALUES (0, 0)", /* all know the table */
    };
    for (unsigned i = 0; i < sizeof texts / sizeof *texts; i++)
        if (ask(w, 0, texts[i], CL_ALL) < 0)
            report_failure(w->report, "making the tables failed");
    vec_push(&w->rows, (row_written){.acknowledged_us = now(w)});
}

/* ---- clients ---- */

static void co_fn write_row(hint_run *w)
{
    static const consistency levels[] = {CL_ANY, CL_ONE, CL_TWO, CL_QUORUM, CL_ALL};
    char text[80];
    size_t k = w->rows.n;
    row_written row = {.member = (unsigned)sim_choose(w->s, NODES), .acknowledged_us = -1};
    consistency cl = levels[sim_choose(w->s, sizeof levels / sizeof *levels)];
    vec_push(&w->rows, row);
    snprintf(text, sizeof text, "INSERT INTO sim.rows (k, v) VALUES (%zu, 1)", k);
    w->report->operations++;
    int code = ask(w, row.member, text, cl);
    sim_say_detail(w->s, "row %zu through %s at %s: %s", k,
                   sim_node_name(w->c->members[row.member].host), consistency_name(cl),
                   code ? err_name(code) : "acknowledged");
    if (code == 0) {
        w->rows.p[k].acknowledged_us = now(w);
        w->rows.p[k].full_us = w->full_us[row.member];
        w->report->acknowledged++;
    } else if (code == ERR_SERVER || code == ERR_PROTOCOL || code == ERR_INVALID) {
        report_failure(w->report, "a write was answered with %s", err_name(code));
    }
}

static void co_fn writer_main(void *arg)
{
    hint_run *w = arg;
    while (now(w) < w->until_us && !w->report->failure[0]) {
        write_row(w);
        env_sleep_us(sim_env(w->s), (int64_t)sim_choose(w->s, 100000));
    }
    w->running--;
}

static void member_died(hint_run *w, unsigned member)
{
    for (size_t i = 0; i < w->rows.n; i++) {
        row_written *r = &w->rows.p[i];
        int64_t full_us = w->full_us[member] - r->full_us;
        if (r->member == member &&
            (r->acknowledged_us < 0 || now(w) - r->acknowledged_us - full_us < SHORTLY_US))
            r->lonely = true;
    }
}

static void co_fn watch_members(void *arg)
{
    hint_run *w = arg;
    unsigned lives[NODES];
    for (unsigned i = 0; i < NODES; i++)
        lives[i] = sim_node_lives(w->c->members[i].host);
    while (!w->over) {
        for (unsigned i = 0; i < NODES; i++) {
            unsigned now_lives = sim_node_lives(w->c->members[i].host);
            if (now_lives != lives[i])
                member_died(w, i);
            lives[i] = now_lives;
            w->full_us[i] += w->c->members[i].disk_full ? WATCH_US : 0;
        }
        env_sleep_us(sim_env(w->s), WATCH_US);
    }
}

/* Disks that fail where the hints are. */
static void co_fn spoil_disks(void *arg)
{
    static const struct {
        sim_fault_kind kind;
        unsigned ops;
    } faults[] = {
        {SIM_EIO, SIM_APPEND | SIM_SYNC}, {SIM_ENOSPC, SIM_APPEND}, {SIM_TORN, SIM_APPEND}};
    hint_run *w = arg;
    while (now(w) < w->until_us) {
        sim_node *n = w->c->members[sim_choose(w->s, NODES)].host;
        size_t i = sim_choose(w->s, sizeof faults / sizeof *faults);
        sim_node_fault(n, faults[i].kind, faults[i].ops, "/hints/", 1 + sim_choose(w->s, 5), 0);
        env_sleep_us(sim_env(w->s), (int64_t)sim_choose(w->s, 1000000));
    }
}

/* ---- what they come to ---- */

/* At ONE a node that has the rows asks nobody else. False: no answer. */
static bool co_fn look_at(hint_run *w, const sim_member *m)
{
    client c = {0};
    native_response r;
    int code =
        client_run(&c, sim_env(w->s), m->address, "SELECT k FROM sim.rows", CL_ONE, REQUEST_US, &r);
    for (size_t i = 0; code == 0 && i < r.rows.n_rows; i++) {
        uint32_t k = get_be32(r.rows.values[i].p);
        must(k < w->rows.n);
        w->rows.p[k].seen |= 1u << m->index;
    }
    if (c.s)
        client_close(&c);
    return code == 0;
}

/* How many rows are still missing somewhere; one of them. */
static unsigned co_fn count_missing(hint_run *w, size_t *ret_row)
{
    unsigned missing = 0;
    for (unsigned i = 0; i < NODES; i++)
        if (!look_at(w, &w->c->members[i]))
            return UINT32_MAX;
    for (size_t i = 0; i < w->rows.n; i++) {
        const row_written *r = &w->rows.p[i];
        bool there = r->lonely ? r->seen != 0 : r->seen == (1u << NODES) - 1;
        if (r->acknowledged_us < 0 || there)
            continue;
        missing++;
        *ret_row = i;
    }
    return missing;
}

static void co_fn check_all(hint_run *w)
{
    int64_t deadline = now(w) + SETTLE_US;
    size_t row = 0;
    unsigned missing, lonely = 0;
    while ((missing = count_missing(w, &row)) && now(w) < deadline)
        env_sleep_us(sim_env(w->s), POLL_US);
    for (size_t i = 0; i < w->rows.n; i++)
        lonely += w->rows.p[i].lonely;
    sim_say(w->s, "%zu rows, %u of them written shortly before their coordinator's death",
            w->rows.n, lonely);
    if (missing == UINT32_MAX)
        report_failure(w->report, "a node does not answer");
    else if (missing)
        report_failure(w->report,
                       "%u acknowledged rows are missing: row %zu, written through %s at %.6f, is "
                       "on nodes %#x only",
                       missing, row, sim_node_name(w->c->members[w->rows.p[row].member].host),
                       (double)w->rows.p[row].acknowledged_us / 1e6, w->rows.p[row].seen);
}

static void co_fn go(void *arg, nemesis *n)
{
    hint_run *w = arg;
    w->c = n->c;
    make_tables(w);
    w->until_us = now(w) + RUN_US;
    env_spawn(sim_env(w->s), watch_members, w);
    env_spawn(sim_env(w->s), spoil_disks, w);
    for (w->running = 0; w->running < CLIENTS; w->running++)
        env_spawn(sim_env(w->s), writer_main, w);
    if (nemesis_haunt(n, w->until_us, &w->running, w->report))
        check_all(w);
    w->over = true;
    env_sleep_us(sim_env(w->s), 2 * WATCH_US);
    vec_done(&w->rows);
}

static void run(sim *s, uint64_t seed, sim_report *report)
{
    hint_run w = {.s = s, .report = report};
    ring_plan p = {.nodes = NODES, RING_USUAL_FAULTS, .go = go, .arg = &w};
    ring_run(s, seed, &p, report);
}

const workload workload_hints = {"hints",
                                 "hints alone bring every acknowledged row to every replica", run};
