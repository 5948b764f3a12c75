/* system.paxos keeps the mutation of a commit while a replica lacks it, and no longer. */
#include "tests/sim/story.h"

enum {
    NODES = 3,
    KEYS = 8,
    VALUE_BYTES = 500,
    START_US = 60000000,
    POLL_US = 200000,
    SOON_US = 2000000,
    SWEEPS_US = 90000000
};

typedef struct stored {
    unsigned rows, mutations;
} stored;

static stored co_fn stored_on(story *x, unsigned member)
{
    stored found = {0};
    story_await(x, member, CL_ONE, "SELECT most_recent_commit FROM system.paxos", 0);
    for (unsigned i = 0; !x->report->failure[0] && i < x->last.rows.n_rows; i++) {
        found.rows++;
        found.mutations += x->last.rows.values[i].n > VALUE_BYTES;
    }
    return found;
}

static void co_fn write_all(story *x, int value, bool conditional)
{
    for (int k = 0; k < KEYS; k++) {
        buf text = {0};
        buf_printf(&text, "UPDATE ks.t SET v = %d, pad = '%0*d' WHERE k = %d%s", value, VALUE_BYTES,
                   0, k, conditional ? " IF v != 0" : "");
        buf_u8(&text, 0);
        story_await(x, 0, CL_QUORUM, (const char *)text.p, 0);
        buf_done(&text);
    }
}

static void co_fn await_pruned(story *x, const char *when, int64_t patience_us, unsigned most_rows)
{
    int64_t until_us = env_mono_us(sim_env(x->s)) + patience_us;
    for (unsigned i = 0; i < NODES && !x->report->failure[0];) {
        stored found = stored_on(x, i);
        if (!found.mutations && found.rows <= most_rows)
            i++;
        else if (env_mono_us(sim_env(x->s)) > until_us)
            report_failure(x->report, "%s, n%u keeps %u rows with %u mutations", when, i + 1,
                           found.rows, found.mutations);
        else
            env_sleep_us(sim_env(x->s), POLL_US);
    }
}

static void co_fn restart(story *x, unsigned member)
{
    sim_member *m = &x->c->members[member];
    if (sim_member_start(m, START_US) < 0)
        report_failure(x->report, "n%u: %s", member + 1, m->failure.text);
    for (unsigned i = 0; i < NODES; i++)
        story_await(x, i, CL_ALL, "SELECT v FROM ks.t WHERE k = -1", 0);
}

/* There are no hints, so the last node still lacks the commits when it is back. */
static void co_fn write_without_last(story *x, int value, bool conditional)
{
    sim_member_crash(&x->c->members[NODES - 1], SIM_KILL);
    write_all(x, value, conditional);
    env_sleep_us(sim_env(x->s), SWEEPS_US);
    restart(x, NODES - 1);
    env_sleep_us(sim_env(x->s), SWEEPS_US);
    if (stored_on(x, 1).mutations != KEYS)
        report_failure(x->report, "mutations were pruned that a replica lacks");
}

/* The serial reads repeat the commits for the last node. */
static void co_fn read_without_first(story *x, uint32_t value)
{
    sim_member_crash(&x->c->members[0], SIM_KILL);
    for (int k = 0; k < KEYS; k++)
        if (story_say_key(x, NODES - 1, CL_SERIAL, "SELECT v FROM ks.t WHERE k = %d", k) < 0 ||
            x->first_value != value)
            report_failure(x->report, "a serial read of %d did not return %u", k, value);
    restart(x, 0);
}

static void co_fn run(sim *s, uint64_t seed, sim_report *report)
{
    sim_cluster_options o = {.n = NODES,
                             .memtable_mib = 1,
                             .num_tokens = 4,
                             .ring = true,
                             .sync_ms = 1000,
                             .config = "hinted_handoff_enabled: false\n"};
    story x = {.s = s, .c = sim_cluster_new(s, &o), .report = report};
    bool conditional = seed % 2;
    story_begin(&x, "CREATE TABLE ks.t (k int PRIMARY KEY, v int, pad text)");
    story_await(&x, 0, CL_ALL, "SELECT v FROM ks.t", 0);
    if (!conditional)
        story_must(&x, "ALTER TABLE ks.t WITH transactional_mode = 'full'");
    write_all(&x, 1, conditional);
    await_pruned(&x, "with all replicas up", SOON_US, KEYS);
    write_without_last(&x, 2, conditional);
    read_without_first(&x, 2);
    await_pruned(&x, "after all replicas have caught up", SWEEPS_US, KEYS);
    write_without_last(&x, 3, conditional);
    if (seed / 2 % 2) {
        story_must(&x, "TRUNCATE ks.t");
        await_pruned(&x, "after TRUNCATE", SWEEPS_US, KEYS + 1);
    }
    story_must(&x, "DROP TABLE ks.t");
    await_pruned(&x, "after DROP", SWEEPS_US, 0);
    story_end(&x);
}

const workload workload_pruning = {"pruning", "settled Paxos state is pruned, and no other", run};
