/* The workload of incremental repair: a ring of three without hints or read repair. Clients write
 * and delete at ONE with arbitrary old timestamps while nodes fail, and single replicas lose rows.
 * Only automatic repair runs, and no full pass is due. The replicas must become equal.
 */
#include <stdio.h>
#include <stdlib.h>

#include "base/alloc.h"
#include "base/hash.h"
#include "base/must.h"
#include "storage/maintenance/maintenance.h"
#include "storage/storage.h"
#include "tests/sim/client.h"
#include "tests/sim/ring.h"

enum {
    NODES = 3,
    CLIENTS = 2,
    DISTURBANCES = 2,
    PARTITIONS = 500,
    FAULTS_US = 30000000,
    CALM_US = 12000000, /* two rounds */
    CALM_TRIES = 12,
    REQUEST_US = 20000000,
};

typedef struct change_run {
    sim *s;
    sim_cluster *c;
    sim_report *report;
    int64_t until_us;
    unsigned running;
} change_run;

/* *ret_hash (may be NULL) stands for the rows of the answer. */
static int co_fn ask(change_run *w, unsigned member, const char *text, consistency cl,
                     uint64_t *ret_hash)
{
    client c = {0};
    native_response r;
    int code =
        client_run(&c, sim_env(w->s), w->c->members[member].address, text, cl, REQUEST_US, &r);
    for (size_t i = 0; code == 0 && ret_hash && i < 3 * r.rows.n_rows; i++)
        *ret_hash = hash_seeded(r.rows.values[i], *ret_hash);
    if (c.s)
        client_close(&c);
    return code;
}

static void co_fn make_table(change_run *w)
{
    const char *const texts[] = {
        ("CREATE KEYSPACE sim WITH replication = {'class': 'SimpleStrategy', "
         "'replication_factor': 3}"),
        ("CREATE TABLE sim.rows (k int, c int, v int, PRIMARY KEY (k, c)) WITH "
         "memtable_flush_period_in_ms = 2000 AND compaction = {'class': "
         "'SizeTieredCompactionStrategy', 'min_threshold': 2}"),
        "INSERT INTO sim.rows (k, c, v) VALUES (-1, 0, 0)" /* all know the table */
    };
    for (unsigned i = 0; i < ARRAY_LEN(texts); i++)
        if (ask(w, 0, texts[i], CL_ALL, NULL) < 0)
            report_failure(w->report, "making the table failed");
}

static void co_fn write_rows(void *arg)
{
    change_run *w = arg;
    env *e = sim_env(w->s);
    while (env_mono_us(e) < w->until_us && !w->report->failure[0]) {
        char text[120];
        unsigned k = (unsigned)sim_choose(w->s, PARTITIONS), at = (unsigned)sim_choose(w->s, 1000);
        if (sim_choose(w->s, 4))
            snprintf(text, sizeof text,
                     "INSERT INTO sim.rows (k, c, v) VALUES (%u, %u, %u) USING TIMESTAMP %u", k,
                     at % 3, at, at);
        else
            snprintf(text, sizeof text, "DELETE FROM sim.rows USING TIMESTAMP %u WHERE k = %u", at,
                     k);
        w->report->operations++;
        w->report->acknowledged +=
            ask(w, (unsigned)sim_choose(w->s, NODES), text, CL_ONE, NULL) == 0;
        env_sleep_us(e, (int64_t)sim_choose(w->s, 100000));
    }
    w->running--;
}

/* ---- what happens to one replica alone ---- */

static void co_fn disturb(void *arg)
{
    sim_member *m = arg;
    coordinator *c = m->node->coordinator;
    storage *st = coordinator_storage(c);
    const key_range half = {BYTES_LIT("\x80"), BYTES_NULL};
    err_info ignored = {0};
    schema *s = coordinator_schema(c, env_here());
    uuid id = schema_table(s, "sim", "rows")->id;
    schema_unref(s);
    switch (env_random(env_here()) % 6) {
    case 0:
        storage_truncate(st, &id, &ignored);
        break;
    case 1:
        storage_cleanup(st, &id, &half, 1, &ignored);
        break;
    default:
        storage_compact(st, &id, &ignored);
    }
}

/* ---- the check ---- */

/* At ONE, a node that has the rows asks no other. */
static bool co_fn are_equal(change_run *w)
{
    uint64_t hashes[NODES] = {0};
    for (unsigned i = 0; i < NODES; i++)
        if (ask(w, i, "SELECT k, c, v FROM sim.rows", CL_ONE, &hashes[i]) < 0 ||
            hashes[i] != hashes[0])
            return false;
    return true;
}

static void co_fn await_repair(change_run *w, const char *when)
{
    for (unsigned i = 0; i < CALM_TRIES; i++) {
        env_sleep_us(sim_env(w->s), CALM_US);
        if (are_equal(w))
            return;
    }
    report_failure(w->report, "the replicas stay different %s", when);
}

static void co_fn go(void *arg, nemesis *n)
{
    change_run *w = arg;
    env *e = sim_env(w->s);
    w->c = n->c;
    make_table(w);
    w->until_us = env_mono_us(e) + FAULTS_US;
    w->running = CLIENTS;
    for (unsigned i = 0; i < CLIENTS; i++)
        env_spawn(e, write_rows, w);
    if (!nemesis_haunt(n, w->until_us, &w->running, w->report))
        return;
    await_repair(w, "after the faults");
    for (unsigned i = 0; i < DISTURBANCES && !w->report->failure[0]; i++) {
        sim_member *m = &w->c->members[sim_choose(w->s, NODES)];
        sim_node_run(m->host, disturb, m);
        await_repair(w, "after one of them has lost or compacted rows");
    }
}

static void run(sim *s, uint64_t seed, sim_report *report)
{
    change_run *w = xzalloc(sizeof *w);
    w->s = s;
    w->report = report;
    ring_plan p = {.nodes = NODES,
                   .config =
                       "hinted_handoff_enabled: false\ndynamic_snitch: false\n"
                       "compaction_shard_size: 1KiB\n"
                       "auto_repair: {initial_scheduler_delay: 1s, repair_check_interval: 2s, "
                       "max_repair_interval: 8s}\n",
                   .period_ms = seed % 2 ? 2000 : 0,
                   RING_USUAL_FAULTS,
                   .go = go,
                   .arg = w};
    ring_run(s, seed, &p, report);
    free(w);
}

const workload workload_incremental_repair = {
    "incremental-repair", "incremental repair alone makes the replicas equal", run};
