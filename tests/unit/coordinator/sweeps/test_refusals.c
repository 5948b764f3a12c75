/* Starts and commands that a node must refuse: on damaged state, with contradictory options, and at
 * the wrong moment. The error names the cause, and the remedy works. */
#include "base/alloc.h"
#include "base/must.h"
#include "server/core/state.h"
#include "tests/unit/coordinator/sweeps/data.h"
#include "tests/unit/coordinator/sweeps/sweep.h"
#include "tests/unit/test_main.h"

enum { LAST = FOUNDERS - 1, NEW = FOUNDERS };

static void co_fn expect_ring(testbed *t, size_t n)
{
    testbed_await_ring(t, n);
    data_expect_everywhere(t, DATA_QUERY, DATA_ANSWER);
}

static void co_fn await_mode(host *h, const char *mode)
{
    for (;; testbed_sleep(h->testbed, SECOND / 10)) {
        json_auto_t *netstats = nodetool_get(h, "netstats");
        if (strcmp(json_text_of(netstats, "mode"), mode) == 0)
            return;
    }
}

/* ---- damaged state ---- */

typedef struct damage {
    const char *key, *value, *error;
    sim_member *member;
} damage;

/* The node dies, because a regular stop would write some of the values again. */
static void co_fn write_damage(void *arg)
{
    const damage *d = arg;
    must(state_put(d->member->node, d->key, bytes_str(d->value), &(err_info){0}) == 0);
    sim_member_crash(d->member, SIM_KILL);
}

static void co_fn damage_state(host *h, damage d)
{
    d.member = h->member;
    h->enabled = false;
    sim_node_run(h->member->host, write_damage, &d);
    AWAIT(h->testbed, !host_serves(h));
}

static void co_fn damaged_state(testbed *t)
{
    static const damage damages[] = {{"tokens", "\x7f\1", "the saved tokens are corrupt"},
                                     {"peers", "\1\2", "the saved peer list is corrupt"},
                                     {"transitions", "\1\2", "malformed topology change"},
                                     {"checkpoint", "\1\2\1\1", "the checkpoint is malformed"}};
    host *h = &t->hosts[LAST];
    data_create(t, 2);
    h->config->replace_address_first_boot = h->member->address;
    for (size_t i = 0; i < ARRAY_LEN(damages); i++) {
        damage_state(h, damages[i]);
        host_expect_refusal(h, damages[i].error);
        host_wipe(h);
        host_start(h);
        expect_ring(t, FOUNDERS);
    }
}

/* These only save work, so a node can do without them. */
static void co_fn damaged_progress(testbed *t)
{
    host *h = &t->hosts[NEW];
    data_create(t, 1);
    h->config->join_ring = false;
    host_start(h);
    damage_state(h, (damage){"taken", "\1\2"});
    h->config->join_ring = true;
    host_start(h);
    EXPECT(t, testbed_has_logged(t, "streams all of its ranges again"));
    damage_state(h, (damage){"cleanup", "\2ks\5"});
    host_start(h);
    testbed_sleep(t, 5 * (int64_t)SECOND);
    expect_ring(t, FOUNDERS + 1);
}

/* ---- the options of a start ---- */

static void co_fn wrong_replacements(testbed *t)
{
    host *h = &t->hosts[NEW], *dead = &t->hosts[LAST];
    config *c = h->config;
    data_create(t, 2);
    c->replace_token = "1";
    host_expect_refusal(h, "Replace method removed");
    c->replace_node = c->replace_token;
    c->replace_token = NULL;
    host_expect_refusal(h, "Replace method removed");
    c->replace_node = NULL;
    c->replace_address = "10.0.0.99";
    host_expect_refusal(h, "doesn't exist in gossip");
    c->replace_address = dead->member->address;
    c->auto_bootstrap = false;
    host_expect_refusal(h, "leave auto_bootstrap on");
    c->auto_bootstrap = true;
    c->join_ring = false;
    host_expect_refusal(h, "Cannot set both join_ring=false");
    host_wipe(h); /* a seed that has met its cluster founds none */
    const config_list seeds = c->seeds;
    c->seeds = (config_list){&c->broadcast_address, 1};
    c->join_ring = c->is_seed = true;
    host_expect_refusal(h, "is a seed and has found no other node");
    c->seeds = seeds;
    c->is_seed = false;
    host_expect_refusal(h, "Cannot replace a live node");
    host_wipe(h);
    host_stop(dead);
    c->num_tokens++;
    host_expect_refusal(h, "set num_tokens to 2");
    c->num_tokens--;
    host_start(h);
    host_stop(h);
    host_expect_refusal(h, "already bootstrapped");
    c->replace_address = NULL;
    host_start(h);
    expect_ring(t, FOUNDERS);
}

static void co_fn wrong_replacements_at_same_address(testbed *t)
{
    host *h = &t->hosts[LAST];
    config *c = h->config;
    data_create(t, 2);
    host_wipe(h);
    host_expect_refusal(h, "already exists, cancelling join");
    c->replace_address_first_boot = h->member->address;
    c->auto_bootstrap = false;
    host_expect_refusal(h, "leave auto_bootstrap on");
    c->auto_bootstrap = true;
    host_wipe(h);
    c->num_tokens++;
    host_expect_refusal(h, "set num_tokens to 2");
    c->num_tokens--;
    host_start(h);
    expect_ring(t, FOUNDERS);
}

static void co_fn wrong_joins(testbed *t)
{
    host *h = &t->hosts[NEW];
    data_create(t, 2);
    for (unsigned i = 0; i < FOUNDERS; i++)
        sim_cut(h->member->host, t->hosts[i].member->host, true);
    h->config->ring_delay_ms = 1000;
    host_expect_refusal(h, "seed");
    for (unsigned i = 0; i < FOUNDERS; i++)
        sim_cut(h->member->host, t->hosts[i].member->host, false);
    h->config->cluster_name = "Another";
    host_wipe(h);
    host_expect_refusal(h, "Another");
    h->config->cluster_name = t->hosts->config->cluster_name;
    host_wipe(h);
    h->config->allocate_tokens_keyspace = "missing";
    host_expect_refusal(h, "there is no keyspace missing");
    h->config->allocate_tokens_keyspace = "ks";
    host_start(h);
    expect_ring(t, FOUNDERS + 1);
}

static void co_fn rejoin(testbed *t)
{
    host *h = &t->hosts[LAST];
    data_create(t, 2);
    nodetool_insist(h, "decommission");
    nodetool_expect_error(h, "decommission", "already decommissioned");
    nodetool_expect_error(h, "removenode/force", "already decommissioned");
    host_stop(h);
    host_expect_refusal(h, "was decommissioned and will not rejoin");
    h->config->override_decommission = true;
    host_start(h);
    expect_ring(t, FOUNDERS);
    h->config->override_decommission = false;
    char *removal autofree = host_lose(h);
    nodetool_insist(t->hosts, removal);
    expect_ring(t, FOUNDERS - 1);
    host_expect_refusal(h, "was removed from the ring and will not rejoin");
}

static void co_fn change_topology_file(host *h, const char *text, const char *warning)
{
    EXPECT(h->testbed,
           env_write_file(sim_node_env(h->member->host), "/var/ilion/cassandra-topology.properties",
                          bytes_str(text), &(err_info){0}) == 0);
    testbed_sleep(h->testbed, 6 * (int64_t)SECOND);
    EXPECT(h->testbed, warning ? testbed_has_logged(h->testbed, warning)
                               : !testbed_has_logged(h->testbed, "was not reloaded"));
}

/* A running node stays in its place. */
static void co_fn wrong_topology_file(testbed *t)
{
    host *h = &t->hosts[LAST];
    data_create(t, 2);
    host_stop(h);
    h->config->endpoint_snitch = "PropertyFileSnitch";
    h->config->conf_dir = "/var/ilion";
    host_start(h);
    change_topology_file(h, "default=datacenter1:rack1", NULL);
    change_topology_file(h, "10.0.0.3=datacenter1:rack1", NULL);
    change_topology_file(h, "10.0.0.1=datacenter1:rack1", "no line for 10.0.0.3");
    change_topology_file(h, "default=other:rack1", "from datacenter1:rack1 to other:rack1");
    change_topology_file(h, "default=datacenter1:other", "to datacenter1:other");
    expect_ring(t, FOUNDERS);
}

/* ---- commands ---- */

/* The files of a dropped table stay until its automatic snapshot exists. */
static void co_fn drop_without_snapshot(testbed *t)
{
    host *h = t->hosts;
    data_create(t, 3);
    query_define(h, "CREATE INDEX ON ks.t (v)");
    nodetool_insist(h, "flush");
    sim_node_fault(h->member->host, SIM_ENOSPC, SIM_NAMES, "snapshots", 1, -1);
    EXPECT(t, !query_try(h, CL_ONE, "TRUNCATE ks.t"));
    query_expect(h, CL_ONE, DATA_QUERY, DATA_ANSWER);
    EXPECT(t, !query_try(h, CL_ONE, "DROP TABLE ks.t"));
    EXPECT(t, strstr(testbed_answer(t), "ks.t has no snapshot, so its files were kept"));
    host_stop(h);
    host_start(h);
    EXPECT(t, testbed_has_logged(t, "ks.t has no snapshot"));
    sim_node_heal(h->member->host);
    host_stop(h);
    host_start(h);
    json_auto_t *list = nodetool_get(h, "snapshots");
    const json_t *snapshot = json_array_get(json_object_get(list, "snapshots"), 0);
    EXPECT(t, strstr(json_text_of(snapshot, "tag"), "dropped"));
    testbed_await_ring(t, FOUNDERS);
}

static void co_fn wrong_commands(testbed *t)
{
    static const char *const errors[][2] = {
        {"decommission", "Not enough live nodes to maintain replication factor in keyspace ks"},
        {"removenode?host_id=x", "Invalid UUID"},
        {"removenode?host_id=00000000-0000-4000-8000-000000000000", "Host ID not found"},
        {"removenode/force", "No nodes to force removal on"},
        {"assassinate?address=10.0.0.99", "No other node"},
        {"assassinate?address=10.0.0.1", "No other node"},
        {"assassinate?address=10.0.0.2", "still alive"},
        {"move?token=1", "more than one token"},
        {"move?token=x", "token"},
        {"join", "already joined"},
        {"repair?keyspace=missing", "does not exist"},
        {"repair?keyspace=system_views", "does not exist"},
        {"repair?keyspace=ks&table=missing", "Unknown keyspace/cf pair"},
        {"repair?keyspace=ks&datacenter=other", "the local data center must be part"},
        {"repair?keyspace=ks&datacenter=datacenter1&datacenter=other", "[other] not found"},
        {"repair?keyspace=ks&host=10.0.0.2", "The current host must be part"},
        {"repair?keyspace=ks&host=10.0.0.1&host=10.0.0.99", "Unknown host"},
        {"repair?keyspace=ks&start_token=1&end_token=1", "not contained in a range"},
        {"rebuild?keyspace=missing", "does not exist"},
        {"rebuild?keyspace=system", "no replicas on other nodes"},
        {"rebuild?datacenter=other", "no other node in data center"},
        {"rebuild?datacenter=datacenter1&exclude_local_dc=true", "Cannot set source data center"},
        {"rebuild?exclude_local_dc=true", "Unable to find sufficient sources"},
        {"rebuild?source=10.0.0.99", "Unknown host"},
        {"rebuild?source=10.0.0.1", "can only be other nodes"},
        {"rebuild?tokens=(1,2]", "without keyspace"},
        {"rebuild?keyspace=ks&tokens=(1,2", "not a list of token ranges"},
        {"rebuild?keyspace=ks&tokens=(x,2]", "not a list of token ranges"},
        {"rebuild?keyspace=ks&tokens=(,2]", "not a list of token ranges"},
        {"rebuild?keyspace=ks&tokens=1,2]", "not a list of token ranges"},
    };
    data_create(t, 3);
    for (size_t i = 0; i < ARRAY_LEN(errors); i++)
        nodetool_expect_error(t->hosts, errors[i][0], errors[i][1]);
    json_auto_t *info = nodetool_get(t->hosts, "info");
    char *removal autofree = xprintf("removenode?host_id=%s", json_text_of(info, "host_id"));
    nodetool_expect_error(t->hosts, removal, "Cannot remove self");
    nodetool_expect_error(t->hosts + 1, removal, "is alive and owns this ID");
    expect_ring(t, FOUNDERS);
}

static void co_fn commands_while_a_node_is_down(testbed *t)
{
    data_create(t, 3);
    query_define(t->hosts, DATA_VIEW);
    query_await(t->hosts, CL_ALL, "SELECT count(*), sum(v) FROM ks.by_v", DATA_ANSWER);
    host_stop(t->hosts + LAST);
    testbed_sleep(t, SECOND);
    nodetool_expect_error(t->hosts, "repair?keyspace=ks", "is dead");
    nodetool_insist(t->hosts, "repair?keyspace=ks&force=true");
    nodetool_expect_error(t->hosts, "rebuild?source=10.0.0.3", "is down");
    EXPECT(t, !query_try(t->hosts, CL_ONE, "TRUNCATE ks.t"));
    host_start(t->hosts + LAST);
    expect_ring(t, FOUNDERS);
}

static void co_fn commands_during_a_move(testbed *t)
{
    host *h = &t->hosts[LAST];
    data_create(t, 2);
    query_define(t->hosts, DATA_VIEW);
    query_await(t->hosts, CL_ALL, "SELECT count(*), sum(v) FROM ks.by_v", DATA_ANSWER);
    nodetool_launch(h, "move?token=1000");
    await_mode(h, "MOVING");
    testbed_sleep(t, SECOND / 5);
    nodetool_expect_error(h, "move?token=2000", "Node in MOVING state");
    nodetool_expect_error(h, "decommission", "Node in MOVING state");
    nodetool_expect_error(t->hosts, "cleanup", "while ranges move");
    nodetool_expect_error(t->hosts, "move?token=2000", "already in progress");
    nodetool_expect_error(t->hosts, "decommission", "already in progress");
    nodetool_expect_error(t->hosts, "removenode/force", "No nodes to force removal on");
    expect_ring(t, FOUNDERS);
    nodetool_expect_error(t->hosts, "move?token=1000", "already owned");
}

static void co_fn commands_outside_the_ring(testbed *t)
{
    host *h = &t->hosts[NEW];
    data_create(t, 2);
    h->config->join_ring = false;
    host_start(h);
    nodetool_expect_error(h, "decommission", "Node in STARTING state");
    nodetool_expect_error(h, "assassinate?address=10.0.0.1", "Node in STARTING state");
    nodetool_insist(h, "gossip/disable");
    nodetool_expect_error(h, "join", "run nodetool enablegossip first");
    nodetool_insist(h, "gossip/enable");
    nodetool_insist(h, "drain");
    nodetool_expect_error(h, "join", "A node in DRAINED state cannot join");
    nodetool_expect_error(h, "move?token=1", "Node in DRAINED state");
    host_stop(h);
    expect_ring(t, FOUNDERS);
}

/* ---- changes that cannot end ---- */

static void co_fn lost_majority(testbed *t)
{
    data_create(t, 3);
    char *removal autofree = host_lose(t->hosts + 1);
    host_stop(t->hosts + LAST);
    testbed_sleep(t, SECOND);
    nodetool_expect_error(t->hosts, removal, "nodetool assassinate 10.0.0.3");
    nodetool_expect_error(t->hosts, "removenode/force", "needs a majority");
    nodetool_insist(t->hosts, "assassinate?address=10.0.0.3");
    nodetool_insist(t->hosts, removal);
    expect_ring(t, 1);
}

/* The nodes cannot stream, so the removal waits for ever. */
static char *co_fn begin_endless_removal(testbed *t)
{
    data_create(t, 2);
    char *removal = host_lose(t->hosts + LAST);
    sweep_begin(t, &(sweep_targets){.unknown_verbs = {VERB_STREAM_SIZE, VERB_STREAM_READ}});
    nodetool_launch(t->hosts, removal);
    testbed_sleep(t, 5 * (int64_t)SECOND);
    return removal;
}

static void co_fn repair_after_forced_removal(testbed *t, size_t n)
{
    sweep_end(t);
    testbed_await_ring(t, n);
    data_on_all(t, "repair?keyspace=ks");
    expect_ring(t, n);
}

static void co_fn expect_removal_status(host *h, const char *text)
{
    json_auto_t *removal = nodetool_get(h, "removenode");
    EXPECT(h->testbed, strstr(json_text_of(removal, "status"), text));
}

static void co_fn forced_removal(testbed *t)
{
    char *removal autofree = begin_endless_removal(t);
    expect_removal_status(t->hosts, "to stream its new ranges");
    expect_removal_status(t->hosts + 1, "Another node coordinates it");
    nodetool_expect_error(t->hosts, removal, "already in progress");
    nodetool_expect_error(t->hosts + 1, "removenode/force", "already in progress");
    nodetool_insist(t->hosts, "removenode/force");
    repair_after_forced_removal(t, FOUNDERS - 1);
}

static void co_fn forced_removal_by_another_node(testbed *t)
{
    host_start(t->hosts + NEW);
    testbed_await_ring(t, FOUNDERS + 1);
    EACH_MEMBER (t, h)
        h->config->ring_delay_ms = 100000; /* or another node would cancel the removal */
    free(begin_endless_removal(t));
    host_kill(t->hosts);
    while (!nodetool_try(t->hosts + 1, "removenode/force")) {
        EXPECT(t, strstr(testbed_answer(t), "already in progress"));
        testbed_sleep(t, SECOND);
    }
    host_start(t->hosts);
    repair_after_forced_removal(t, FOUNDERS);
}

static void co_fn stop_during_endless_removal(testbed *t)
{
    char *removal autofree = begin_endless_removal(t);
    host_stop(t->hosts);
    sweep_end(t);
    host_start(t->hosts);
    testbed_sleep(t, 5 * (int64_t)SECOND);
    nodetool_insist(t->hosts, removal);
    expect_ring(t, FOUNDERS - 1);
}

/* The whole cluster is stopped, and the leader last. */
static void co_fn stop_without_majority(testbed *t)
{
    data_create(t, 2);
    nodetool_launch(t->hosts + LAST, "decommission");
    await_mode(t->hosts + LAST, "LEAVING");
    testbed_sleep(t, SECOND / 5);
    for (unsigned i = 0; i < FOUNDERS; i++)
        host_stop(t->hosts + i);
    for (unsigned i = 0; i < FOUNDERS; i++)
        host_start(t->hosts + i);
    expect_ring(t, FOUNDERS);
}

/* The failure policy takes the leader out of gossip, so the others end its change. */
static void co_fn disk_failure_during_decommission(testbed *t)
{
    host *h = &t->hosts[LAST];
    data_create(t, 2);
    nodetool_launch(h, "decommission");
    await_mode(h, "LEAVING");
    testbed_sleep(t, SECOND / 5);
    h->enabled = false;
    sim_node_fault(h->member->host, SIM_EIO, SIM_APPEND, "commitlog", 1, 0);
    AWAIT(t, testbed_has_logged(t, "The coordinator of a topology change is gone"));
    EXPECT(t, !query_try(h, CL_ONE, DATA_QUERY));
    char *removal autofree = host_lose(h);
    while (!nodetool_try(t->hosts, removal) && !strstr(testbed_answer(t), "Host ID not found"))
        testbed_sleep(t, SECOND);
    expect_ring(t, FOUNDERS - 1);
}

/* A node that stays up, but cannot be reached for long enough, is skipped by a removal. */
static void co_fn removal_without_a_live_receiver(testbed *t)
{
    data_create(t, 2);
    char *removal autofree = host_lose(t->hosts + LAST);
    sweep_begin(t, &(sweep_targets){.lost_verbs = {VERB_CHANGE_TAKE}});
    nodetool_insist(t->hosts, removal);
    sweep_end(t);
    expect_ring(t, FOUNDERS - 1);
}

TEST_MAIN()
{
    static const scenario scenarios[] = {
        {"damaged-state", damaged_state},
        {"damaged-progress", damaged_progress},
        {"wrong-replacements", wrong_replacements},
        {"wrong-replacements-at-same-address", wrong_replacements_at_same_address},
        {"wrong-joins", wrong_joins},
        {"rejoin", rejoin},
        {"wrong-topology-file", wrong_topology_file},
        {"drop-without-snapshot", drop_without_snapshot},
        {"wrong-commands", wrong_commands},
        {"commands-while-a-node-is-down", commands_while_a_node_is_down},
        {"commands-during-a-move", commands_during_a_move, .num_tokens = 1},
        {"commands-outside-the-ring", commands_outside_the_ring},
        {"lost-majority", lost_majority},
        {"forced-removal", forced_removal},
        {"forced-removal-by-another-node", forced_removal_by_another_node},
        {"stop-during-endless-removal", stop_during_endless_removal},
        {"stop-without-majority", stop_without_majority},
        {"disk-failure-during-decommission", disk_failure_during_decommission},
        {"removal-without-a-live-receiver", removal_without_a_live_receiver},
        {0}};
    return sweep_main(argc, argv, scenarios);
}
