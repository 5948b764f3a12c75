/* The workload of materialized views: a ring of four, one to three copies. Clients write, change
 * and delete rows of a few partitions at any level, whatever fails meanwhile; once in between the
 * views are dropped and made anew, out of the rows that are there. In every other run a node joins,
 * which changes who has what of both. When all is well again, every view must come to have exactly
 * the rows of its table. Repairs run meanwhile, and must do no harm.
 *
 * In `views-ring-changes` nodes also leave, move and are replaced (reshape.h), with hints or
 * without. Then the views must be right after a repair. */
#include <stdio.h>

#include "base/must.h"
#include "coordinator/repair/repair.h"
#include "tests/sim/client.h"
#include "tests/sim/reshape.h"

enum {
    NODES = 4,
    PARTITIONS = 4,
    ROWS = 4,
    VALUES = 3,
    CLIENTS = 6,
    RUN_US = 12000000,
    JOIN_US = 600000000,
    REQUEST_US = 20000000,
    SETTLE_US = 240000000,
    POLL_US = 1000000
};

/* What a table or a view shows of each row; nulls are -1. */
typedef struct picture {
    unsigned there[PARTITIONS][ROWS]; /* how often */
    int32_t v[PARTITIONS][ROWS], w[PARTITIONS][ROWS];
} picture;

typedef struct views {
    sim *s;
    sim_cluster *c;
    sim_report *report;
    int64_t until_us, last;
    unsigned running;
    unsigned copies, clients;
    int64_t rest_us; /* of a client, at most */
    reshape *ring;   /* NULL: at most one node joins */
} views;

static int64_t now(const views *w)
{
    return env_mono_us(sim_env(w->s));
}

static sim_member *any_member(const views *w)
{
    return w->ring ? reshape_any(w->ring) : &w->c->members[sim_choose(w->s, NODES)];
}

static int co_fn run_text(views *w, const sim_member *m, const char *text, consistency cl)
{
    client c = {0};
    native_response r;
    int code = client_run(&c, sim_env(w->s), m->address, text, cl, REQUEST_US, &r);
    if (code == ERR_SERVER || code == ERR_PROTOCOL)
        report_failure(w->report, "%s answered %s with %s", sim_node_name(m->host), text,
                       err_name(code));
    if (c.s)
        client_close(&c);
    return code;
}

static void co_fn make_views(views *w, const sim_member *m)
{
    run_text(
        w, m,
        "CREATE MATERIALIZED VIEW IF NOT EXISTS sim.by_v AS SELECT * FROM sim.t WHERE v IS NOT "
        "NULL AND p IS NOT NULL AND c IS NOT NULL PRIMARY KEY (v, p, c)",
        CL_ONE);
    run_text(w, m,
             "CREATE MATERIALIZED VIEW IF NOT EXISTS sim.by_c AS SELECT p, c, w FROM sim.t WHERE p "
             "IS NOT NULL AND c IS NOT NULL PRIMARY KEY (c, p)",
             CL_ONE);
}

static void co_fn make_tables(views *w)
{
    char keyspace[120];
    snprintf(keyspace, sizeof keyspace,
             "CREATE KEYSPACE sim WITH replication = {'class': 'SimpleStrategy', "
             "'replication_factor': %u}",
             w->copies);
    const sim_member *m = &w->c->members[0];
    if (run_text(w, m, keyspace, CL_ONE) < 0 ||
        run_text(w, m, "CREATE TABLE sim.t (p int, c int, v int, w int, PRIMARY KEY (p, c))",
                 CL_ONE) < 0)
        report_failure(w->report, "making the tables failed");
    make_views(w, m);
}

/* ---- writing ---- */

static void draw_change(views *w, char *text, size_t size)
{
    unsigned p = (unsigned)sim_choose(w->s, PARTITIONS), c = (unsigned)sim_choose(w->s, ROWS);
    unsigned value = (unsigned)sim_choose(w->s, VALUES);
    int64_t us = env_now_us(sim_env(w->s));
    w->last = us > w->last ? us : w->last + 1;
    long long at = (long long)w->last;
    switch (sim_choose(w->s, 12)) {
    case 0:
        snprintf(text, size, "DELETE FROM sim.t USING TIMESTAMP %lld WHERE p = %u", at, p);
        return;
    case 1:
        snprintf(text, size, "DELETE FROM sim.t USING TIMESTAMP %lld WHERE p = %u AND c >= %u", at,
                 p, c);
        return;
    case 2:
        snprintf(text, size, "DELETE FROM sim.t USING TIMESTAMP %lld WHERE p = %u AND c = %u", at,
                 p, c);
        return;
    case 3:
        snprintf(text, size, "DELETE v FROM sim.t USING TIMESTAMP %lld WHERE p = %u AND c = %u", at,
                 p, c);
        return;
    case 4:
    case 5:
        snprintf(text, size, "UPDATE sim.t USING TIMESTAMP %lld SET w = %d WHERE p = %u AND c = %u",
                 at, (int)w->report->operations, p, c);
        return;
    case 6:
    case 7:
    case 8:
        snprintf(text, size, "UPDATE sim.t USING TIMESTAMP %lld SET v = %u WHERE p = %u AND c = %u",
                 at, value, p, c);
        return;
    default:
        snprintf(text, size,
                 "INSERT INTO sim.t (p, c, v, w) VALUES (%u, %u, %u, %d) USING TIMESTAMP %lld", p,
                 c, value, (int)w->report->operations, at);
    }
}

static void co_fn client_main(void *arg)
{
    static const consistency levels[] = {CL_ONE, CL_ONE, CL_QUORUM, CL_ANY};
    views *w = arg;
    char text[200];
    while (now(w) < w->until_us && !w->report->failure[0]) {
        const sim_member *m = any_member(w);
        draw_change(w, text, sizeof text);
        w->report->operations++;
        w->report->acknowledged += run_text(w, m, text, levels[sim_choose(w->s, 4)]) == 0;
        env_sleep_us(sim_env(w->s), (int64_t)sim_choose(w->s, (uint64_t)w->rest_us));
    }
    w->running--;
}

static void co_fn remake_views(views *w, const sim_member *m)
{
    run_text(w, m, "DROP MATERIALIZED VIEW IF EXISTS sim.by_v", CL_ONE);
    run_text(w, m, "DROP MATERIALIZED VIEW IF EXISTS sim.by_c", CL_ONE);
    env_sleep_us(sim_env(w->s), (int64_t)sim_choose(w->s, 1000000));
    make_views(w, m);
}

static void co_fn maker_main(void *arg)
{
    views *w = arg;
    const sim_member *m = any_member(w);
    env_sleep_us(sim_env(w->s), RUN_US / 3);
    remake_views(w, m);
    w->running--;
}

static void co_fn joiner_main(void *arg)
{
    views *w = arg;
    sim_member *m = &w->c->members[NODES];
    int r;
    env_sleep_us(sim_env(w->s), (int64_t)sim_choose(w->s, RUN_US / 2));
    while ((r = sim_member_start(m, JOIN_US)) == ERR_CLOSED || r == ERR_NO_SPACE)
        env_sleep_us(sim_env(w->s), POLL_US);
    if (r < 0)
        report_failure(w->report, "%s does not join: %s", sim_node_name(m->host), m->failure.text);
    w->running--;
}

/* ---- repairing ---- */

typedef struct ordered_repair {
    sim_member *m;
    bool force, over, done;
} ordered_repair;

static void co_fn repair_main(void *arg)
{
    ordered_repair *o = arg;
    node *n = o->m->node;
    repair_request q = {.keyspace = "sim", .primary_range = true, .force = o->force};
    repair_status status = {.state = REPAIR_RUNNING};
    unsigned number;
    err_info err;
    int r = repair_begin(n->coordinator, &q, &number, &err);
    while (r == 0 && number && status.state == REPAIR_RUNNING && sim_member_serves(o->m)) {
        r = repair_find(n->coordinator, number, &status, &err);
        env_sleep_us(n->home, POLL_US / 10);
    }
    o->done = r == 0 && (!number || status.state == REPAIR_DONE);
    o->over = true;
}

static bool co_fn repair_on(views *w, sim_member *m, bool force)
{
    ordered_repair o = {m, force};
    unsigned life = m->life;
    if (!sim_member_serves(m))
        return false;
    sim_node_run(m->host, repair_main, &o);
    while (!o.over && sim_node_lives(m->host) == life)
        env_sleep_us(sim_env(w->s), POLL_US / 10);
    return o.done;
}

static void co_fn repairer_main(void *arg)
{
    views *w = arg;
    while (now(w) < w->until_us) {
        repair_on(w, any_member(w), true);
        env_sleep_us(sim_env(w->s), (int64_t)sim_choose(w->s, 4 * POLL_US));
    }
    w->running--;
}

/* ---- comparing ---- */

static int32_t number(bytes value)
{
    return value.p ? (int32_t)get_be32(value.p) : -1;
}

static int co_fn take_picture(views *w, const sim_member *m, const char *query, picture *ret)
{
    client c = {0};
    native_response r;
    int code = client_run(&c, sim_env(w->s), m->address, query, CL_ALL, REQUEST_US, &r);
    *ret = (picture){0};
    for (size_t i = 0; code == 0 && i < r.rows.n_rows; i++) {
        const bytes *row = &r.rows.values[4 * i];
        int32_t p = number(row[0]), k = number(row[1]);
        must(p >= 0 && p < PARTITIONS && k >= 0 && k < ROWS);
        ret->there[p][k]++;
        ret->v[p][k] = number(row[2]);
        ret->w[p][k] = number(row[3]);
    }
    if (c.s)
        client_close(&c);
    return code;
}

/* The first row that is not as it should be. */
static bool differ(const picture *t, const picture *view, bool by_v, char *why, size_t size)
{
    for (int p = 0; p < PARTITIONS; p++)
        for (int c = 0; c < ROWS; c++) {
            unsigned wanted = t->there[p][c] && (!by_v || t->v[p][c] >= 0);
            bool same = wanted == view->there[p][c] &&
                        (!wanted ||
                         (t->w[p][c] == view->w[p][c] && (!by_v || t->v[p][c] == view->v[p][c])));
            if (!same) {
                snprintf(why, size, "%s, row %d, %d: %u times v %d w %d, in the table %u v %d w %d",
                         by_v ? "by_v" : "by_c", p, c, view->there[p][c], view->v[p][c],
                         view->w[p][c], t->there[p][c], t->v[p][c], t->w[p][c]);
                return true;
            }
        }
    return false;
}

static bool co_fn agree(views *w, const sim_member *m, char *why, size_t size)
{
    picture t, by_v, by_c;
    snprintf(why, size, "no answer");
    return take_picture(w, m, "SELECT p, c, v, w FROM sim.t", &t) == 0 &&
           take_picture(w, m, "SELECT p, c, v, w FROM sim.by_v", &by_v) == 0 &&
           take_picture(w, m, "SELECT p, c, w, w FROM sim.by_c", &by_c) == 0 &&
           !differ(&t, &by_v, true, why, size) && !differ(&t, &by_c, false, why, size);
}

static void co_fn check_all(views *w)
{
    char why[200];
    int64_t deadline = now(w) + SETTLE_US;
    for (unsigned i = 0; i < NODES && !w->report->failure[0]; i++)
        while (!agree(w, &w->c->members[i], why, sizeof why) && !w->report->failure[0]) {
            if (now(w) > deadline)
                report_failure(w->report, "%s", why);
            make_views(w, &w->c->members[i]); /* that they were dropped may come late */
            env_sleep_us(sim_env(w->s), POLL_US);
        }
}

static void co_fn begin(views *w, nemesis *n)
{
    w->c = n->c;
    make_tables(w);
    check_all(w); /* all know the tables */
    w->until_us = w->ring ? INT64_MAX : now(w) + RUN_US;
    for (w->running = 0; w->running < w->clients; w->running++)
        env_spawn(sim_env(w->s), client_main, w);
}

static void co_fn go(void *arg, nemesis *n)
{
    views *w = arg;
    begin(w, n);
    w->running++;
    env_spawn(sim_env(w->s), maker_main, w);
    if (sim_choose(w->s, 2)) {
        w->running++;
        env_spawn(sim_env(w->s), joiner_main, w);
    }
    if (sim_choose(w->s, 2)) {
        w->running++;
        env_spawn(sim_env(w->s), repairer_main, w);
    }
    nemesis_haunt(n, w->until_us, &w->running, w->report);
    check_all(w);
}

static void co_fn run(sim *s, uint64_t seed, sim_report *report)
{
    views w = {.s = s, .report = report, .clients = CLIENTS, .rest_us = 50000};
    ring_plan p = {.nodes = NODES, .late = 1, RING_USUAL_FAULTS, .go = go, .arg = &w};
    w.copies = 1 + (unsigned)sim_choose(s, 3);
    ring_run(s, seed, &p, report);
}

const workload workload_views = {"views", "materialized views converge to the rows of their table",
                                 run};

/* ---- through ring changes ---- */

static void co_fn repair_everywhere(views *w)
{
    int64_t deadline = now(w) + SETTLE_US;
    for (unsigned i = 0; i < RESHAPE_ALL; i++)
        while (w->ring->in[i] && !w->report->failure[0] &&
               !repair_on(w, &w->c->members[i], false)) {
            if (now(w) > deadline)
                report_failure(w->report, "n%u does not finish a repair", i + 1);
            env_sleep_us(sim_env(w->s), POLL_US);
        }
}

/* Late hints and schema changes may follow a repair. */
static void co_fn check_repaired(views *w)
{
    char why[200];
    for (unsigned repairs = 0; repairs < 3; repairs++) {
        make_views(w, any_member(w));
        env_sleep_us(sim_env(w->s), repairs ? 20 * POLL_US : POLL_US);
        repair_everywhere(w);
        if (w->report->failure[0] || agree(w, any_member(w), why, sizeof why))
            return;
    }
    report_failure(w->report, "after three repairs: %s", why);
}

static void co_fn set_all(views *w, const sim_member *m)
{
    for (unsigned i = 0; i < PARTITIONS * ROWS; i++) {
        char text[100];
        snprintf(text, sizeof text, "UPDATE sim.t SET v = %u WHERE p = %u AND c = %u",
                 (unsigned)sim_choose(w->s, VALUES), i / ROWS, i % ROWS);
        run_text(w, m, text, CL_ONE);
    }
}

/* A replica misses writes, builds the views from what it has, and is the first to go. */
static void co_fn fall_behind(views *w)
{
    sim_member *m = any_member(w);
    env_sleep_us(sim_env(w->s), 2 * POLL_US);
    if (sim_choose(w->s, 3)) /* else further writes cover some of the differences */
        w->until_us = now(w);
    set_all(w, m);
    m->out = true;
    sim_member_crash(m, SIM_KILL);
    if (w->copies > 1)
        set_all(w, &w->c->members[(m->index + 1) % NODES]);
    env_sleep_us(sim_env(w->s), 3 * POLL_US); /* until no coordinator retries them */
    if (sim_member_start(m, JOIN_US) < 0)
        report_failure(w->report, "%s does not start: %s", sim_node_name(m->host), m->failure.text);
    m->out = false;
    remake_views(w, m);
    env_sleep_us(sim_env(w->s), POLL_US);
    run_text(w, m, "SELECT * FROM sim.by_v", CL_ALL); /* read repair spreads what it has built */
    w->ring->first = m;
}

static void co_fn go_changing(void *arg, nemesis *n)
{
    views *w = arg;
    reshape_begin(w->ring, n);
    begin(w, n);
    fall_behind(w);
    w->rest_us *= 5;
    nemesis_run(n, now(w) + POLL_US);
    reshape_ring(w->ring);
    w->until_us = now(w);
    nemesis_haunt(n, w->until_us, &w->running, w->report);
    check_repaired(w);
}

static void co_fn run_changing(sim *s, uint64_t seed, sim_report *report)
{
    reshape ring = {.s = s, .report = report, .changes = 1 + (unsigned)sim_choose(s, 2)};
    views w = {.s = s, .report = report, .clients = 3, .rest_us = 100000, .ring = &ring};
    ring_plan p = {RESHAPE_NODES, RING_USUAL_FAULTS, .go = go_changing, .arg = &w};
    w.copies = 1 + (unsigned)sim_choose(s, 3);
    ring.no_losses = w.copies == 1;
    p.most_down = 1;
    p.config = sim_choose(s, 3) ? "hinted_handoff_enabled: false\n" : NULL;
    ring_run(s, seed, &p, report);
    reshape_done(&ring);
}

const workload workload_views_ring_changes = {
    "views-ring-changes", "after ring changes, a repair makes materialized views match their table",
    run_changing};
