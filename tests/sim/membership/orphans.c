/* With two replicas, a node dies during transactions. A lock on a healthy partition then cannot be
 * settled, because its home has no quorum. The node's removal must end nevertheless. */
#include "server/membership/leaving.h"
#include "tests/sim/story.h"

enum { NODES = 3, CLIENTS = 24, RUN_US = 100000, REMOVAL_US = 300000000, POLL_US = 1000000 };

typedef struct orphans {
    story story;
    unsigned clients;
    bool has_died, is_removed;
    char host_id[UUID_TEXT];
} orphans;

static void co_fn client_main(void *arg)
{
    orphans *w = arg;
    story x = {w->story.s, w->story.c, w->story.report};
    for (int key = (int)w->clients++; !w->has_died;)
        story_say_key(&x, NODES - 1, CL_ONE,
                      "BEGIN TRANSACTION INSERT INTO ks.t (k) VALUES (%d); "
                      "INSERT INTO ks.t (k) VALUES (100%d); COMMIT TRANSACTION",
                      key);
    story_end(&x);
}

static void co_fn remove_main(void *arg)
{
    orphans *w = arg;
    node *n = w->story.c->members[0].node;
    while (leaving_remove(n, w->host_id, &(err_info){0}) < 0)
        env_sleep_us(n->home, POLL_US);
    w->is_removed = true;
}

static void co_fn run(sim *s, uint64_t seed, sim_report *report)
{
    static orphans w;
    sim_cluster_options o = {
        .n = NODES, .memtable_mib = 8, .num_tokens = 4, .ring = true, .sync_ms = 1000};
    w = (orphans){{s, sim_cluster_new(s, &o), report}};
    story *x = &w.story;
    sim_member *dying = &x->c->members[NODES - 1];
    (void)seed;
    story_begin(x, "CREATE TABLE ks.t (k int PRIMARY KEY) WITH transactional_mode = 'full'");
    story_must(x, "ALTER KEYSPACE ks WITH replication = "
                  "{'class': 'SimpleStrategy', 'replication_factor': 2}");
    for (unsigned i = 0; i < CLIENTS; i++)
        env_spawn(sim_env(s), client_main, &w);
    env_sleep_us(sim_env(s), RUN_US);
    uuid_format(dying->node->host_id, w.host_id);
    sim_member_crash(dying, SIM_KILL);
    w.has_died = true;
    sim_node_run(x->c->members[0].host, remove_main, &w);
    for (int waited_us = 0; !w.is_removed && waited_us < REMOVAL_US; waited_us += POLL_US)
        env_sleep_us(sim_env(s), POLL_US);
    if (!w.is_removed)
        report_failure(report, "the removal does not end");
    story_await(x, 0, CL_QUORUM, "SELECT k FROM ks.t", 0);
    story_end(x);
}

const workload workload_orphans = {"orphans", "a lock whose home has no quorum blocks no removal",
                                   run};
