/* Each change of the ring under each fault. The operator repeats a command that fails. In the end
 * the change has happened, all nodes are normal, and every replica has every row. */
#include "base/alloc.h"
#include "tests/unit/coordinator/sweeps/data.h"
#include "tests/unit/coordinator/sweeps/sweep.h"
#include "tests/unit/test_main.h"

#define CHANGES VERB_CHANGE_VOTE, VERB_CHANGE_TELL, VERB_CHANGE_TAKE

enum { LAST = FOUNDERS - 1, NEW = FOUNDERS };

static void co_fn expect_ring(testbed *t, size_t n)
{
    sweep_end(t);
    testbed_await_ring(t, n);
    data_expect_everywhere(t, DATA_QUERY, DATA_ANSWER);
}

/* An attempt that has failed may have taken effect, and the next one then says `done`. */
static void co_fn repeat_command(host *h, const char *command, const char *done)
{
    testbed *t = h->testbed;
    while (!nodetool_try(h, command) && !strstr(testbed_answer(t), done) &&
           !strstr(h->refusal.text, done)) {
        EXPECT(t, t->has_fault);
        testbed_sleep(t, 2 * (int64_t)SECOND);
    }
}

/* ---- joining ---- */

static void co_fn join(testbed *t)
{
    data_create(t, 2);
    sweep_begin(t, &(sweep_targets){{CHANGES, VERB_TOKENS_CLAIM}, 1 << NEW, "commitlog"});
    host_start(t->hosts + NEW);
    expect_ring(t, FOUNDERS + 1);
}

static void co_fn join_together(testbed *t)
{
    data_create(t, 2);
    for (host *h = t->hosts + NEW; h < t->hosts + MEMBERS; h++)
        h->config->prefer_local = h->enabled = true;
    sweep_begin(t, &(sweep_targets){{VERB_CHANGE_TAKE}});
    host_start(t->hosts + NEW);
    host_start(t->hosts + NEW + 1);
    expect_ring(t, MEMBERS);
}

/* The old nodes lose ranges, and clean them up. */
static void co_fn join_with_faults_of_a_member(testbed *t)
{
    data_create(t, 1);
    data_on_all(t, "flush");
    t->hosts[NEW].config->allocate_tokens_keyspace = "ks";
    sweep_begin(t, &(sweep_targets){.disks = 1 << LAST});
    host_start(t->hosts + NEW);
    testbed_sleep(t, 3 * (int64_t)SECOND);
    expect_ring(t, FOUNDERS + 1);
}

static void co_fn join_by_command(testbed *t)
{
    host *h = &t->hosts[NEW];
    data_create(t, 2);
    h->config->join_ring = false;
    host_start(h);
    nodetool_insist(h, "flush");
    sweep_begin(t, &(sweep_targets){{VERB_STREAM_SIZE}, 1 << NEW, "/ilion_state"});
    repeat_command(h, "join", "already joined");
    h->config->join_ring = true;
    sweep_end(t);
    host_stop(h);
    host_start(h);
    expect_ring(t, FOUNDERS + 1);
}

static void co_fn join_without_streaming(testbed *t)
{
    host *h = &t->hosts[NEW];
    data_create(t, 3);
    h->config->auto_bootstrap = false;
    sweep_begin(t, &(sweep_targets){.disks = 1 << NEW, .path = "commitlog"});
    host_start(h);
    testbed_await_ring(t, FOUNDERS + 1);
    nodetool_insist(h, "rebuild");
    expect_ring(t, FOUNDERS + 1);
}

/* ---- leaving and moving ---- */

static void co_fn decommission(testbed *t)
{
    host *h = &t->hosts[LAST];
    data_create(t, 2);
    sweep_begin(t, &(sweep_targets){{CHANGES}, 1 << LAST, "commitlog"});
    repeat_command(h, "decommission", "decommissioned");
    host_stop(h);
    expect_ring(t, FOUNDERS - 1);
}

/* Hints that cannot be handed over remain on the node, and it says so. */
static void co_fn decommission_with_hints(testbed *t)
{
    host *h = &t->hosts[LAST];
    data_create(t, 2);
    query_define(h, "CREATE TABLE ks.hinted (k int PRIMARY KEY)");
    nodetool_insist(h, "hints/pause");
    host_stop(t->hosts);
    query_insist(h, CL_ONE, "DELETE FROM ks.hinted WHERE k IN (0, 1, 2, 3, 4, 5, 6, 7)");
    host_start(t->hosts);
    testbed_await_ring(t, FOUNDERS);
    sweep_begin(t, &(sweep_targets){{VERB_HINTS_TAKE}, ALL_DISKS, "hints"});
    repeat_command(h, "decommission", "decommissioned");
    EXPECT(t, t->has_fault || !testbed_has_logged(t, "Hints remain"));
    host_stop(h);
    expect_ring(t, FOUNDERS - 1);
}

static void co_fn move(testbed *t)
{
    host *h = &t->hosts[LAST];
    data_create(t, 1);
    data_on_all(t, "flush");
    sweep_begin(t, &(sweep_targets){{VERB_CHANGE_TAKE}, 1 << LAST});
    repeat_command(h, "move?token=1000", "already owned");
    expect_ring(t, FOUNDERS);
}

/* ---- dead nodes ---- */

static void co_fn removenode(testbed *t)
{
    data_create(t, 2);
    char *command autofree = host_lose(t->hosts + LAST);
    sweep_begin(t, &(sweep_targets){{CHANGES}, 1 | 1 << 1, "commitlog"});
    repeat_command(t->hosts, command, "Host ID not found");
    expect_ring(t, FOUNDERS - 1);
}

static host *co_fn owner_of_token(testbed *t, size_t i)
{
    json_auto_t *ring = nodetool_get(t->hosts, "ring");
    const json_t *token = json_array_get(json_object_get(ring, "tokens"), i);
    const json_t *owner = json_array_get(
        json_object_get(ring, "nodes"), (size_t)json_integer_value(json_object_get(token, "node")));
    host *h = t->hosts;
    while (strcmp(h->member->address, json_text_of(owner, "address")) != 0)
        h++;
    return h;
}

/* A node that is down during a removal fetches its new ranges when it returns. It is opposite the
 * dead node on the ring, so the two share no range. */
static void co_fn missed_removal(testbed *t)
{
    host_start(t->hosts + NEW);
    testbed_await_ring(t, FOUNDERS + 1);
    data_create(t, 2);
    host *dead = owner_of_token(t, 0), *via = owner_of_token(t, 1), *absent = owner_of_token(t, 2);
    host_stop(absent);
    char *command autofree = host_lose(dead);
    nodetool_insist(via, command);
    sweep_begin(t, &(sweep_targets){{VERB_REPAIR_DIGEST, VERB_STREAM_SIZE}});
    host_start(absent);
    testbed_await_ring(t, FOUNDERS);
    expect_ring(t, FOUNDERS);
}

static void co_fn sweep_replacement(testbed *t, host *h, const sweep_targets *targets)
{
    data_create(t, 2);
    host_stop(t->hosts + LAST);
    host_wipe(h);
    testbed_sleep(t, 2 * (int64_t)SECOND);
    h->config->replace_address_first_boot = t->hosts[LAST].member->address;
    sweep_begin(t, targets);
    host_start(h);
    expect_ring(t, FOUNDERS);
}

static void co_fn replace(testbed *t)
{
    sweep_replacement(t, t->hosts + NEW,
                      &(sweep_targets){{VERB_CHANGE_TELL}, 1 << NEW, "commitlog"});
}

static void co_fn replace_at_same_address(testbed *t)
{
    sweep_replacement(t, t->hosts + LAST,
                      &(sweep_targets){{VERB_STREAM_SIZE}, 1 << LAST, "commitlog"});
}

/* ---- a restart ---- */

static void co_fn restart(testbed *t)
{
    host *h = &t->hosts[LAST];
    data_create(t, 2);
    host_stop(h);
    sweep_begin(t, &(sweep_targets){{VERB_PEER_REPORT}, 1 << LAST});
    host_start(h);
    expect_ring(t, FOUNDERS);
}

TEST_MAIN()
{
    static const scenario scenarios[] = {
        {"join", join},
        {"join-together", join_together},
        {"join-with-faults-of-a-member", join_with_faults_of_a_member},
        {"join-by-command", join_by_command},
        {"join-without-streaming", join_without_streaming},
        {"decommission", decommission},
        {"decommission-with-hints", decommission_with_hints},
        {"move", move, .num_tokens = 1},
        {"removenode", removenode},
        {"missed-removal", missed_removal, .num_tokens = 1},
        {"replace", replace},
        {"replace-at-same-address", replace_at_same_address},
        {"restart", restart},
        {0}};
    return sweep_main(argc, argv, scenarios);
}
