/* Several nodes join and leave at once (reshape.h). Whatever was acknowledged at a level
 * is read by every later read that must meet one of its replicas, whoever they are by then.
 */
#include "tests/sim/kv.h"
#include "tests/sim/reshape.h"

enum {
    COPIES = 3,
    WARM_US = 3000000,
    AFTER_US = 4000000,
    SETTLE_US = 120000000,
    POLL_US = 200000,
    UNSYNCED_US = 1000000
};

typedef struct changes {
    kv kv;
    reshape ring;
} changes;

static void co_fn read_through_all(changes *w, consistency cl)
{
    int64_t deadline = kv_now(&w->kv) + SETTLE_US;
    for (unsigned i = 0; i < RESHAPE_ALL; i++)
        while (w->ring.in[i] && !kv_read_all(&w->kv, &w->kv.c->members[i], cl) &&
               !w->kv.report->failure[0]) {
            if (kv_now(&w->kv) > deadline) {
                reshape_say_rings(&w->ring);
                report_failure(w->kv.report, "%s is not served after %d s without faults",
                               consistency_name(cl), SETTLE_US / 1000000);
            }
            env_sleep_us(sim_env(w->kv.s), POLL_US);
        }
}

static void on_loss(void *arg, sim_member *m)
{
    changes *w = arg;
    int64_t now = kv_now(&w->kv);
    (void)m;
    history_forget(&w->kv.h, &(loss){0, KV_KEYS, true, now - UNSYNCED_US, now});
}

static void co_fn go(void *arg, nemesis *n)
{
    changes *w = arg;
    w->kv.c = n->c;
    n->on_loss = on_loss;
    n->arg = w;
    reshape_begin(&w->ring, n);
    kv_make_tables(&w->kv, &n->c->members[0]);
    env_sleep_us(sim_env(w->kv.s), WARM_US);
    w->kv.until_us = INT64_MAX;
    kv_start(&w->kv);
    nemesis_run(n, kv_now(&w->kv) + WARM_US);
    reshape_ring(&w->ring);
    w->kv.until_us = kv_now(&w->kv) + AFTER_US;
    nemesis_haunt(n, w->kv.until_us, &w->kv.running, w->kv.report);
    read_through_all(w, CL_QUORUM);
    read_through_all(w, CL_ALL);
    kv_check(&w->kv, false);
}

static void co_fn run(sim *s, uint64_t seed, sim_report *report)
{
    changes w = {.kv = {.s = s,
                        .report = report,
                        .cl = CL_QUORUM,
                        .shared = true,
                        .majorities = true,
                        .request_us = 20000000,
                        .rest_us = 1000000,
                        .h.copies = COPIES},
                 .ring = {.s = s, .report = report, .waves = true}};
    ring_plan p = {RESHAPE_WAVE_NODES, .memtable_mib = 3, RING_USUAL_FAULTS, .go = go, .arg = &w};
    p.most_down = 1;
    ring_run(s, seed, &p, report);
    reshape_done(&w.ring);
    kv_done(&w.kv);
}

const workload workload_concurrent_ring_changes = {
    "concurrent-ring-changes",
    "no acknowledged write is lost while several nodes join or leave at once", run};
