/* The workload of repairs: a ring of three without hints, of which each holds every row. Clients
 * write and delete rows, ranges of them and partitions, while nodes fail, the schema changes and
 * repairs run; so replicas come apart. When the faults are over one repair makes them equal:
 * nothing that was acknowledged is lost. Then gc_grace passes, and what is deleted stays so, also
 * when one of the nodes was away all the time: only repaired deletions are forgotten. */
#include <stdio.h>
#include <stdlib.h>

#include "base/alloc.h"
#include "coordinator/repair/repair.h"
#include "storage/maintenance/maintenance.h"
#include "tests/sim/client.h"
#include "tests/sim/ring.h"

enum {
    NODES = 3,
    CLIENTS = 4,
    PARTITIONS = 5,
    ROWS = 24,
    GC_GRACE_S = 600, /* more than clocks are ever apart */
    RUN_US = 20000000,
    REQUEST_US = 20000000,
    SETTLE_US = 120000000,
    ON_THE_WAY_US = 10000000, /* that long the network goes on delivering what a fault held up */
    POLL_US = 500000
};

/* What may be seen of a row: versions are timestamps, the greatest wins. */
typedef struct kept_row {
    int64_t acknowledged,
        deleted;      /* the greatest, of any kind; of deletions, also without answer */
    bool is_deletion; /* the acknowledged one */
} kept_row;

typedef struct repair_run {
    sim *s;
    sim_cluster *c;
    sim_report *report;
    int64_t until_us, version;
    unsigned running;
    kept_row rows[PARTITIONS][ROWS];
    int64_t seen[NODES][PARTITIONS][ROWS]; /* version; 0: no such row */
} repair_run;

static env *home_of(const repair_run *w)
{
    return sim_env(w->s);
}

static int64_t now(const repair_run *w)
{
    return env_mono_us(home_of(w));
}

static int co_fn ask(repair_run *w, unsigned member, const char *text, consistency cl)
{
    client c = {0};
    native_response r;
    int code = client_run(&c, home_of(w), w->c->members[member].address, text, cl, REQUEST_US, &r);
    if (c.s)
        client_close(&c);
    return code;
}

static void co_fn make_tables(repair_run *w)
{
    char table[300];
    snprintf(table, sizeof table,
             "CREATE TABLE sim.rows (k int, c int, v bigint, PRIMARY KEY (k, c)) WITH "
             "gc_grace_seconds = %d AND compaction = {'class': 'SizeTieredCompactionStrategy', "
             "'only_purge_repaired_tombstones': 'true'}",
             GC_GRACE_S);
    const char *const texts[] = {
        ("CREATE KEYSPACE sim WITH replication = {'class': 'SimpleStrategy', "
         "'replication_factor': 3}"),
        table, "INSERT INTO sim.rows (k, c, v) VALUES (1000, 0, 0)" /* all know the table */
    };
    for (unsigned i = 0; i < sizeof texts / sizeof *texts; i++)
        if (ask(w, 0, texts[i], CL_ALL) < 0)
            report_failure(w->report, "making the tables failed");
}

/* ---- clients ---- */

typedef struct change {
    int64_t version;
    unsigned k, from, to; /* rows [from, to) */
    bool deletes;
} change;

static void change_draw(repair_run *w, change *x, char text[200])
{
    uint64_t kind = sim_choose(w->s, 12);
    x->version = ++w->version;
    x->k = (unsigned)sim_choose(w->s, PARTITIONS);
    x->from = (unsigned)sim_choose(w->s, ROWS);
    x->to = x->from + 1;
    x->deletes = kind < 4;
    if (kind == 0) {
        x->from = 0;
        x->to = ROWS;
        snprintf(text, 200, "DELETE FROM sim.rows USING TIMESTAMP %lld WHERE k = %u",
                 (long long)x->version, x->k);
    } else if (kind == 1) {
        x->to = x->from + 1 + (unsigned)sim_choose(w->s, ROWS - x->from);
        snprintf(text, 200,
                 "DELETE FROM sim.rows USING TIMESTAMP %lld WHERE k = %u AND c >= %u AND c < %u",
                 (long long)x->version, x->k, x->from, x->to);
    } else if (x->deletes) {
        snprintf(text, 200, "DELETE FROM sim.rows USING TIMESTAMP %lld WHERE k = %u AND c = %u",
                 (long long)x->version, x->k, x->from);
    } else {
        snprintf(text, 200,
                 "INSERT INTO sim.rows (k, c, v) VALUES (%u, %u, %lld) USING TIMESTAMP "
                 "%lld",
                 x->k, x->from, (long long)x->version, (long long)x->version);
    }
}

static void change_keep(repair_run *w, const change *x, bool acknowledged)
{
    for (unsigned i = x->from; i < x->to; i++) {
        kept_row *r = &w->rows[x->k][i];
        if (x->deletes && x->version > r->deleted)
            r->deleted = x->version;
        if (!acknowledged || x->version < r->acknowledged)
            continue;
        r->acknowledged = x->version;
        r->is_deletion = x->deletes;
    }
}

static void co_fn write_some(repair_run *w)
{
    static const consistency levels[] = {CL_ONE, CL_TWO, CL_QUORUM, CL_ALL};
    char text[200];
    change x;
    unsigned member = (unsigned)sim_choose(w->s, NODES);
    consistency cl = levels[sim_choose(w->s, sizeof levels / sizeof *levels)];
    change_draw(w, &x, text);
    change_keep(w, &x, false);
    w->report->operations++;
    int code = ask(w, member, text, cl);
    sim_say_detail(w->s, "%s through %s at %s: %s", text, sim_node_name(w->c->members[member].host),
                   consistency_name(cl), code ? err_name(code) : "acknowledged");
    w->report->acknowledged += code == 0;
    if (code == 0)
        change_keep(w, &x, true);
    else if (code == ERR_SERVER || code == ERR_PROTOCOL || code == ERR_INVALID)
        report_failure(w->report, "a write was answered with %s", err_name(code));
}

static void co_fn writer_main(void *arg)
{
    repair_run *w = arg;
    while (now(w) < w->until_us && !w->report->failure[0]) {
        write_some(w);
        env_sleep_us(home_of(w), (int64_t)sim_choose(w->s, 100000));
    }
    w->running--;
}

static void co_fn change_schema(void *arg)
{
    repair_run *w = arg;
    for (unsigned i = 0; now(w) < w->until_us; i++) {
        char text[100];
        snprintf(text, sizeof text,
                 i % 3 ? "ALTER TABLE sim.rows ADD x%u int"
                       : "CREATE TABLE sim.other%u (k int PRIMARY KEY)",
                 i);
        ask(w, (unsigned)sim_choose(w->s, NODES), text, CL_ONE);
        env_sleep_us(home_of(w), (int64_t)sim_choose(w->s, 10000000));
    }
    w->running--;
}

/* ---- repairs ---- */

typedef struct repair_call {
    sim_member *member;
    bool preview, over;
    int result;
    repair_state state;
    char last[200]; /* what it said before its last line */
} repair_call;

static void co_fn repair_main(void *arg)
{
    repair_call *x = arg;
    coordinator *c = x->member->node->coordinator;
    repair_request q = {.keyspace = "sim", .preview = x->preview, .threads = 2};
    repair_status s = {.state = REPAIR_FAILED};
    err_info err = {0};
    unsigned number;
    x->result = repair_begin(c, &q, &number, &err);
    while (x->result == 0 && (x->result = repair_find(c, number, &s, &err)) == 0 &&
           s.state == REPAIR_RUNNING) {
        env_sleep_us(env_here(), POLL_US / 10);
        if (x->member->stopping) /* the stop frees the coordinator */
            x->result = ERR_CANCELLED;
    }
    x->state = s.state;
    if (x->result == 0 && s.n_lines > 1) { /* a session's line ends with why it failed */
        const char *line = s.lines[s.n_lines - 2];
        size_t n = strlen(line), most = sizeof x->last - 1;
        snprintf(x->last, sizeof x->last, "%s", n > most ? line + n - most : line);
    }
    x->over = true;
}

/* False: it failed, or the node died. */
static bool co_fn repair(repair_run *w, sim_member *m, repair_call *ret)
{
    repair_call *x = xzalloc(sizeof *x);
    unsigned life = sim_node_lives(m->host);
    x->member = m;
    x->preview = ret->preview;
    if (!sim_member_serves(m)) {
        free(x);
        return false;
    }
    sim_node_run(m->host, repair_main, x);
    while (!x->over && sim_node_lives(m->host) == life)
        env_sleep_us(home_of(w), POLL_US / 10);
    bool done = x->over && x->result == 0 && x->state == REPAIR_DONE;
    *ret = *x;
    sim_say(w->s, "a repair through %s: %s", sim_node_name(m->host),
            done      ? "done"
            : x->over ? x->last
                      : "it died");
    if (x->over)
        free(x);
    return done;
}

static void co_fn repair_now_and_then(void *arg)
{
    repair_run *w = arg;
    while (now(w) < w->until_us) {
        repair_call call = {.preview = sim_choose(w->s, 4) == 0};
        env_sleep_us(home_of(w), (int64_t)sim_choose(w->s, 6000000));
        repair(w, &w->c->members[sim_choose(w->s, NODES)], &call);
    }
    w->running--;
}

/* ---- what they come to ---- */

/* At ONE a node that has the rows asks nobody else. */
static bool co_fn look_at(repair_run *w, const sim_member *m)
{
    client c = {0};
    native_response r;
    int64_t(*seen)[ROWS] = w->seen[m->index];
    int code = client_run(&c, home_of(w), m->address, "SELECT k, c, v FROM sim.rows", CL_ONE,
                          REQUEST_US, &r);
    memset(seen, 0, sizeof w->seen[0]);
    for (size_t i = 0; code == 0 && i < r.rows.n_rows; i++) {
        const bytes *v = &r.rows.values[3 * i];
        uint32_t k = get_be32(v[0].p), at = get_be32(v[1].p);
        if (k < PARTITIONS && at < ROWS)
            seen[k][at] = (int64_t)get_be64(v[2].p);
    }
    if (c.s)
        client_close(&c);
    return code == 0;
}

static const char *wrong_with(const kept_row *r, int64_t seen)
{
    if (seen && seen < r->acknowledged)
        return r->is_deletion ? "is back" : "is an old one";
    if (!seen && !r->is_deletion && r->acknowledged > r->deleted)
        return "is lost";
    return NULL;
}

static void co_fn check_all(repair_run *w, const char *when)
{
    int64_t deadline = now(w) + SETTLE_US;
    for (unsigned i = 0; i < NODES; i++)
        while (!look_at(w, &w->c->members[i])) {
            env_sleep_us(home_of(w), POLL_US);
            if (now(w) > deadline)
                report_failure(w->report, "a node does not answer %s", when);
            if (w->report->failure[0])
                return;
        }
    for (unsigned i = 0; i < NODES * PARTITIONS * ROWS; i++) {
        unsigned n = i / (PARTITIONS * ROWS), k = i / ROWS % PARTITIONS, at = i % ROWS;
        const char *wrong = wrong_with(&w->rows[k][at], w->seen[n][k][at]);
        if (wrong)
            report_failure(w->report, "row %u %u %s on node %u %s: %lld", k, at, wrong, n + 1, when,
                           (long long)w->seen[n][k][at]);
        if (w->seen[n][k][at] != w->seen[0][k][at])
            report_failure(w->report, "row %u %u differs on node %u %s", k, at, n + 1, when);
    }
}

/* Through any node, until one succeeds: at first some take others for down. */
static void co_fn repair_through_any(repair_run *w, const char *when, repair_call *x)
{
    int64_t deadline = now(w) + SETTLE_US;
    while (!w->report->failure[0] && !repair(w, &w->c->members[sim_choose(w->s, NODES)], x)) {
        if (now(w) > deadline)
            report_failure(w->report, "no repair succeeds %s: %s", when, x->last);
        env_sleep_us(home_of(w), POLL_US);
    }
}

static void co_fn repair_all(repair_run *w, const char *when)
{
    repair_call call = {0}, look = {.preview = true};
    repair_through_any(w, when, &call);
    repair_through_any(w, when, &look);
    if (strcmp(look.last, "Previewed data was in sync") != 0)
        report_failure(w->report, "replicas differ after a repair %s: %s", when, look.last);
    if (!w->report->failure[0])
        check_all(w, when);
}

static void co_fn compact_main(void *arg)
{
    sim_member *m = arg;
    coordinator *c = m->node->coordinator;
    err_info ignored = {0};
    schema *s = coordinator_schema(c, env_here());
    const table *t = schema_table(s, "sim", "rows");
    storage_compact(coordinator_storage(c), &t->id, &ignored);
    schema_unref(s);
}

/* Some forget their deletions, and some not yet. */
static void co_fn pass_grace(repair_run *w)
{
    env_sleep_us(home_of(w), (GC_GRACE_S + 60) * 1000000LL);
    for (unsigned i = 0; i < NODES; i++)
        if (sim_choose(w->s, 3))
            sim_node_run(w->c->members[i].host, compact_main, &w->c->members[i]);
    env_sleep_us(home_of(w), 5000000);
}

/* It has not heard of deletions that are older than gc_grace when it comes back. */
static void co_fn miss_deletions(repair_run *w)
{
    sim_member *m = &w->c->members[sim_choose(w->s, NODES)];
    sim_member_crash(m, SIM_KILL);
    for (unsigned k = 0; k < PARTITIONS; k++) {
        char text[100];
        change x = {.version = ++w->version, .k = k, .to = ROWS, .deletes = true};
        snprintf(text, sizeof text, "DELETE FROM sim.rows USING TIMESTAMP %lld WHERE k = %u",
                 (long long)x.version, k);
        change_keep(w, &x, ask(w, (m->index + 1) % NODES, text, CL_TWO) == 0);
    }
    env_sleep_us(home_of(w), (GC_GRACE_S + 60) * 1000000LL);
    for (unsigned i = 1; i < NODES; i++) {
        sim_member *other = &w->c->members[(m->index + i) % NODES];
        sim_node_run(other->host, compact_main, other);
    }
    env_sleep_us(home_of(w), 5000000);
    m->config->allow_stale_data = true;
    if (sim_member_start(m, SETTLE_US) < 0)
        report_failure(w->report, "a node does not come back: %s", m->failure.text);
}

static void co_fn go(void *arg, nemesis *n)
{
    static void (*const actors[])(void *) = {repair_now_and_then, change_schema};
    repair_run *w = arg;
    w->c = n->c;
    make_tables(w);
    w->version = env_now_us(home_of(w));
    w->until_us = now(w) + RUN_US;
    for (unsigned i = 0; i < CLIENTS + 2; i++) {
        w->running++;
        env_spawn(home_of(w), i < CLIENTS ? writer_main : actors[i - CLIENTS], w);
    }
    if (!nemesis_haunt(n, w->until_us, &w->running, w->report))
        return;
    env_sleep_us(home_of(w), ON_THE_WAY_US);
    repair_all(w, "after the faults");
    if (w->report->failure[0])
        return;
    pass_grace(w);
    check_all(w, "after gc_grace");
    repair_all(w, "after gc_grace");
    if (w->report->failure[0])
        return;
    miss_deletions(w);
    repair_all(w, "after a node was away");
}

static void run(sim *s, uint64_t seed, sim_report *report)
{
    repair_run *w = xzalloc(sizeof *w);
    w->s = s;
    w->report = report;
    ring_plan p = {.nodes = NODES,
                   .config = "hinted_handoff_enabled: false\n",
                   RING_USUAL_FAULTS,
                   .go = go,
                   .arg = w};
    ring_run(s, seed, &p, report);
    free(w);
}

const workload workload_repairs = {
    "repairs", "a repair makes the replicas equal, and deleted rows stay deleted", run};
