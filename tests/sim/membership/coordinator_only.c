/* A node starts with join_ring=false. It serves clients while another one joins, and then joins
 * itself, all under load and faults. A later read must see every write that was acknowledged at an
 * overlapping consistency level. */
#include <stdlib.h>

#include "base/alloc.h"

#include "server/membership/join.h"
#include "tests/sim/kv.h"
#include "tests/sim/ring.h"

enum {
    OLD = 3,
    NEW = 2,
    CHUNK_US = 500000,
    WARM_US = 3000000,
    AFTER_US = 4000000,
    JOIN_US = 600000000,
    SETTLE_US = 90000000,
    POLL_US = 200000,
    UNSYNCED_US = 1000000
};

typedef struct joins {
    kv kv;
    nemesis *n;
    unsigned next, joined, busy;
    sim_cluster served; /* the members that clients connect to */
} joins;

static env *home_of(const joins *w)
{
    return sim_env(w->kv.s);
}

/* ---- joining ---- */

typedef struct joiner {
    joins *w;
    sim_member *m;
    bool over;
} joiner;

static void co_fn cut_off(sim *s, sim_member *m, int64_t us)
{
    sim_node *other = m->cluster->members[sim_choose(s, OLD)].host;
    sim_cut(m->host, other, true);
    env_sleep_us(sim_env(s), us);
    sim_cut(m->host, other, false);
}

/* It has taken over something, or nothing yet. */
static void co_fn trouble(void *arg)
{
    joiner *j = arg;
    sim *s = j->w->kv.s;
    for (unsigned i = (unsigned)sim_choose(s, 4); i > 0 && !j->over; i--) {
        env_sleep_us(sim_env(s), (int64_t)sim_choose(s, 12000000));
        if (j->over || j->m->serving)
            break;
        bool kill = sim_choose(s, 2);
        sim_say(s, "%s is %s while it joins", sim_node_name(j->m->host), kill ? "killed" : "cut");
        if (kill)
            sim_member_crash(j->m, sim_choose(s, 2) ? SIM_KILL : SIM_LOSE_UNSYNCED);
        else
            cut_off(s, j->m, (int64_t)sim_choose(s, 5000000));
    }
    j->w->busy--;
    while (!j->over)
        env_sleep_us(sim_env(s), POLL_US);
    free(j);
}

static void co_fn join(void *arg)
{
    joins *w = arg;
    joiner *j = xzalloc(sizeof *j);
    sim_member *m = &w->n->c->members[w->next++];
    int r;
    *j = (joiner){.w = w, .m = m};
    w->busy++;
    env_spawn(home_of(w), trouble, j);
    while ((r = sim_member_start(m, JOIN_US)) == ERR_CLOSED || r == ERR_NO_SPACE)
        env_sleep_us(home_of(w), (int64_t)sim_choose(w->kv.s, 3000000));
    j->over = true;
    if (r < 0)
        report_failure(w->kv.report, "%s does not join: %s", sim_node_name(m->host),
                       r == ERR_TIMEOUT ? "it takes too long" : m->failure.text);
    sim_say(w->kv.s, "%s has joined", sim_node_name(m->host));
    w->joined++;
}

/* ---- a coordinator-only node ---- */

static void co_fn enter_ring(void *arg)
{
    joins *w = arg;
    sim_member *m = &w->n->c->members[OLD];
    while (node_enter_ring(m->node, &m->failure) < 0)
        env_sleep_us(m->node->home, POLL_US);
    w->joined++;
}

static void co_fn await_joined(joins *w, unsigned n)
{
    int64_t deadline = kv_now(&w->kv) + JOIN_US;
    sim_member *coordinator = &w->n->c->members[OLD];
    while (w->joined < n && !w->kv.report->failure[0]) {
        nemesis_run(w->n, kv_now(&w->kv) + CHUNK_US);
        if (kv_now(&w->kv) > deadline)
            report_failure(w->kv.report, "a node does not join: %s", coordinator->failure.text);
    }
}

static void co_fn grow_past_coordinator(joins *w)
{
    sim_member *m = &w->n->c->members[w->next++];
    m->config->join_ring = false;
    if (sim_member_start(m, JOIN_US) < 0) {
        report_failure(w->kv.report, "the coordinator does not start: %s", m->failure.text);
        return;
    }
    w->kv.c = &w->served;
    w->served.options.n = OLD + 1;
    env_spawn(home_of(w), join, w);
    await_joined(w, 1);
    sim_say(w->kv.s, "the coordinator %s joins", sim_node_name(m->host));
    sim_node_run(m->host, enter_ring, w);
    await_joined(w, NEW);
}

/* ---- the whole ---- */

static void co_fn read_through_all(joins *w, consistency cl)
{
    int64_t deadline = kv_now(&w->kv) + SETTLE_US;
    for (unsigned i = 0; i < OLD + NEW; i++)
        while (!kv_read_all(&w->kv, &w->kv.c->members[i], cl) && !w->kv.report->failure[0]) {
            if (kv_now(&w->kv) > deadline)
                report_failure(w->kv.report, "%s is not served after %d s without faults",
                               consistency_name(cl), SETTLE_US / 1000000);
            env_sleep_us(home_of(w), POLL_US);
        }
}

static void on_loss(void *arg, sim_member *m)
{
    joins *w = arg;
    int64_t now = kv_now(&w->kv);
    (void)m;
    history_forget(&w->kv.h, &(loss){0, KV_KEYS, true, now - UNSYNCED_US, now});
}

static void co_fn go(void *arg, nemesis *n)
{
    static const consistency levels[] = {CL_ONE, CL_TWO, CL_QUORUM, CL_ALL};
    joins *w = arg;
    w->n = n;
    w->kv.c = n->c;
    w->served = *n->c;
    n->on_loss = on_loss;
    n->arg = w;
    kv_make_tables(&w->kv, &n->c->members[0]);
    env_sleep_us(home_of(w), WARM_US);
    w->kv.until_us = INT64_MAX;
    kv_start(&w->kv);
    nemesis_run(n, kv_now(&w->kv) + WARM_US);
    grow_past_coordinator(w);
    w->kv.until_us = kv_now(&w->kv) + AFTER_US;
    while (w->busy)
        env_sleep_us(home_of(w), POLL_US);
    nemesis_haunt(n, w->kv.until_us, &w->kv.running, w->kv.report);
    for (unsigned i = 0; i < sizeof levels / sizeof *levels; i++)
        read_through_all(w, levels[i]);
    kv_check(&w->kv, false); /* reads repair who has the rows, not yet who takes them over */
}

static void co_fn run(sim *s, uint64_t seed, sim_report *report)
{
    joins w = {.kv = {.s = s,
                      .report = report,
                      .cl = CL_QUORUM,
                      .shared = true,
                      .request_us = 20000000,
                      .h.copies = 3},
               .next = OLD};
    ring_plan p = {
        .nodes = OLD, .late = NEW, .memtable_mib = 3, RING_USUAL_FAULTS, .go = go, .arg = &w};
    p.most_down = 1;
    p.ballast = true;
    ring_run(s, seed, &p, report);
    kv_done(&w.kv);
}

const workload workload_coordinator_only = {
    "coordinator-only", "a coordinator-only node serves while the ring grows, and then joins it",
    run};
