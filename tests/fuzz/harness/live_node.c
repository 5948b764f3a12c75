#include "tests/fuzz/harness/live_node.h"

#include <stdio.h>

#include "base/must.h"
#include "tests/sim/cluster.h"

enum { INPUTS_MAX = 1000, SCHEMA_CHANGES_MAX = 16, PATIENCE_US = 120 * 1000 * 1000 };
enum { CLOSE_US = 10000 }; /* until the node has seen the end of a connection */

static struct {
    sim *sim;
    sim_cluster *cluster;
    unsigned inputs, schema_changes;
    const live_target *target;
    bytes input;
} live;

void co_fn live_wait(live_client *c, size_t n)
{
    must(stream_wait(c->stream, n, env_mono_us(c->env) + PATIENCE_US) == 0);
}

static live_client co_fn talk(void co_fn (*fn)(live_client *c))
{
    live_client c = {.env = sim_env(live.sim), .input = live.input};
    arena_init(&c.arena, 4096);
    must(env_connect(c.env, live.cluster->members->address, live.target->port,
                     env_mono_us(c.env) + PATIENCE_US, &c.stream, NULL) == 0);
    fn(&c);
    stream_close(c.stream);
    arena_done(&c.arena);
    return c;
}

static void co_fn start(sim_member *m)
{
    int r = sim_member_start(m, PATIENCE_US);
    if (r < 0)
        fprintf(stderr, "the node does not start: %s: %s\n", err_name(r), m->failure.text);
    must(r == 0);
}

static void co_fn run_input(void *arg)
{
    bool *ret_stopped = arg;
    sim_member *m = live.cluster->members;
    if (!live.inputs++) {
        start(m);
        talk(live.target->set_up);
    }
    live_client c = talk(live.target->run);
    must(sim_member_serves(m) && !node_is_retired(m->node));
    env_sleep_us(c.env, CLOSE_US);
    /* Otherwise an arena that outlives the request is not marked as shared. */
    must(m->node->client_memory.shared_used == 0 && !m->node->client_memory.reserve_taken);
    live.schema_changes += c.schema_changes;
    *ret_stopped =
        c.dropped || live.inputs == INPUTS_MAX || live.schema_changes >= SCHEMA_CHANGES_MAX;
    if (!*ret_stopped)
        return;
    sim_member_stop(m);
    start(m);
    sim_member_stop(m);
}

void live_node_run(const live_target *t, bytes input)
{
    const sim_cluster_options options = {
        .n = 1,
        .sync_ms = 10000,
        .memtable_mib = 2,
        .num_tokens = 2,
        .config = t->config ? t->config
                            : "materialized_views_enabled: true\nsasi_indexes_enabled: true\n"};
    bool stopped = false;
    if (!live.sim) {
        live.sim = sim_new(1);
        live.cluster = sim_cluster_new(live.sim, &options);
    }
    live.target = t;
    live.input = input;
    must(sim_run_main(live.sim, run_input, &stopped));
    if (!stopped)
        return;
    live.sim = sim_free(live.sim);
    live.cluster = sim_cluster_free(live.cluster);
    live.inputs = live.schema_changes = 0;
}
