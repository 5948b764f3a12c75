/* Operator mistakes in a ring of three. Each seed plays one story: a mistake is refused with the
 * right message and can be overridden, or an ordinary operation that resembles it is accepted. */
#include <stdio.h>
#include <stdlib.h>

#include "base/must.h"
#include "server/membership/clocks/clock_skew.h"
#include "tests/sim/story.h"

enum { NODES = 3, SPARE = 3, SECOND_US = 1000000, START_US = 120 * SECOND_US, GRACE_S = 7200 };
enum { DAY_S = 86400 };
#define HOUR_US (3600LL * SECOND_US)

static sim_member *member_of(const story *x, unsigned i)
{
    return &x->c->members[i];
}

static void co_fn wait_s(const story *x, int64_t seconds)
{
    env_sleep_us(sim_env(x->s), seconds * SECOND_US);
}

static void co_fn must_start(story *x, unsigned i)
{
    sim_member *m = member_of(x, i);
    if (sim_member_start(m, START_US) < 0)
        report_failure(x->report, "n%u does not start: %s", i + 1, m->failure.text);
}

static void co_fn must_refuse(story *x, unsigned i, const char *words)
{
    sim_member *m = member_of(x, i);
    if (sim_member_start(m, START_US) == 0 || !strstr(m->failure.text, words))
        report_failure(x->report, "n%u is not refused with \"%s\": %s", i + 1, words,
                       m->failure.text);
    sim_member_crash(m, SIM_KILL);
}

/* A simulated node has no process to end, so it retires. */
static void co_fn expect_retired(story *x, unsigned i, bool retired)
{
    wait_s(x, 15);
    const node *n = member_of(x, i)->node;
    if (!n || node_is_retired(n) != retired)
        report_failure(x->report, "n%u %s", i + 1, retired ? "still serves" : "does not serve");
}

static void co_fn end_somehow(story *x, unsigned i)
{
    unsigned how = (unsigned)sim_choose(x->s, 3);
    if (how == 0)
        sim_member_stop(member_of(x, i));
    else
        sim_member_crash(member_of(x, i), how == 1 ? SIM_KILL : SIM_POWER);
}

static void restore_disk(story *x, unsigned i, sim_disk *disk)
{
    sim_node_restore_disk(member_of(x, i)->host, disk);
    sim_disk_free(disk);
}

static void isolate(story *x, unsigned i, bool cut)
{
    for (unsigned k = 0; k <= SPARE; k++)
        if (k != i)
            sim_cut(member_of(x, i)->host, member_of(x, k)->host, cut);
}

/* Time passes on all clocks without being simulated. */
static void skip_time(story *x, int64_t us)
{
    for (unsigned i = 0; i <= SPARE; i++)
        sim_node_skew(member_of(x, i)->host, us);
}

static void co_fn write_row(story *x, unsigned i)
{
    story_await(x, i, CL_QUORUM, "INSERT INTO ks.t (k, c, v) VALUES (0, 0, 0)", 0);
}

/* ---- addresses, host ids and tokens ---- */

/* A node that has founded a ring by mistake forgets it when it stops. If it dies before that, it is
 * still a founder at its next start, and must again refuse or retire. Returns whether it has died.
 */
static bool co_fn end_mistaken_founder(story *x, unsigned i)
{
    sim_member *m = member_of(x, i);
    const bool dies = sim_choose(x->s, 2);
    expect_retired(x, i, true);
    if (dies)
        sim_member_crash(m, sim_choose(x->s, 2) ? SIM_KILL : SIM_POWER);
    if (dies && sim_member_start(m, START_US) == 0)
        expect_retired(x, i, true);
    sim_member_stop(m);
    sim_member_crash(m, SIM_KILL); /* a refused start has left its process */
    return dies;
}

static void co_fn wiped_seed(story *x)
{
    sim_member *seed = member_of(x, 0);
    bool all_down = sim_choose(x->s, 2);
    for (unsigned i = 0; i < (all_down ? NODES : 1); i++)
        end_somehow(x, i);
    restore_disk(x, 0, sim_node_copy_disk(member_of(x, SPARE)->host));
    must_start(x, 0);
    for (unsigned i = 1; i < NODES && all_down; i++)
        must_start(x, i);
    const bool has_died = end_mistaken_founder(x, 0);
    must_refuse(x, 0, "already exists");
    if (has_died) /* the refusal says to move the directories aside */
        restore_disk(x, 0, sim_node_copy_disk(member_of(x, SPARE)->host));
    seed->config->seeds.p[0] = member_of(x, 1)->address;
    seed->config->is_seed = false;
    seed->config->replace_address_first_boot = seed->address;
    must_start(x, 0);
    story_await(x, 0, CL_ALL, "SELECT v FROM ks.t", 0);
    expect_retired(x, 0, false);
}

static void co_fn copied_directory(story *x)
{
    unsigned first = (unsigned)sim_choose(x->s, NODES);
    restore_disk(x, SPARE, sim_node_copy_disk(member_of(x, first)->host));
    must_refuse(x, SPARE, "is in use by the live node");
    expect_retired(x, first, false);
    member_of(x, SPARE)->config->allow_duplicate_host_id = true;
    member_of(x, SPARE)->config->allow_stale_data = true;
    must_start(x, SPARE);
    expect_retired(x, first, true);
    expect_retired(x, SPARE, false);
}

static void co_fn changed_address(story *x)
{
    end_somehow(x, 2);
    restore_disk(x, SPARE, sim_node_copy_disk(member_of(x, 2)->host));
    must_start(x, SPARE);
    expect_retired(x, SPARE, false);
    must_refuse(x, 2, "is in use by the live node");
}

static void set_token(sim_member *m, const char *token)
{
    config *c = m->config;
    c->initial_token.p = arena_new(&c->mem, const char *);
    c->initial_token.p[0] = token;
    c->initial_token.n = 1;
}

static void co_fn same_token(story *x)
{
    sim_member *m = member_of(x, SPARE);
    const ring *r = member_of(x, 0)->node->ring;
    bytes token = r->tokens[sim_choose(x->s, r->n_tokens)].token;
    bool as_seed = sim_choose(x->s, 2);
    set_token(m, token_to_text(r->partitioner, token, &m->config->mem));
    if (as_seed) { /* it meets the others only after its start */
        m->config->seeds.p[0] = m->address;
        m->config->is_seed = true;
        isolate(x, SPARE, true);
        must_start(x, SPARE);
        isolate(x, SPARE, false);
        end_mistaken_founder(x, SPARE);
    }
    must_refuse(x, SPARE, "existing token");
    if (as_seed)
        m->config->allow_duplicate_tokens = true;
    else
        set_token(m, "42");
    must_start(x, SPARE);
    for (unsigned i = 0; i <= SPARE; i++)
        expect_retired(x, i, false);
}

/* ---- stale data ---- */

static void co_fn old_copy(story *x)
{
    unsigned i = (unsigned)sim_choose(x->s, NODES);
    bool cold = sim_choose(x->s, 2), unreachable = sim_choose(x->s, 2);
    if (cold)
        end_somehow(x, i);
    sim_disk *copy = sim_node_copy_disk(member_of(x, i)->host);
    if (cold)
        must_start(x, i);
    story_await(x, i, CL_ALL, "DELETE FROM ks.t WHERE k = 0", 0);
    wait_s(x, 10);
    end_somehow(x, i);
    restore_disk(x, i, copy);
    if (unreachable) {
        isolate(x, i, true);
        must_start(x, i);
        isolate(x, i, false);
        expect_retired(x, i, true);
        sim_member_crash(member_of(x, i), SIM_KILL);
    }
    must_refuse(x, i, "older copy");
    must_refuse(x, i, "older copy");
    member_of(x, i)->config->allow_stale_data = true;
    must_start(x, i);
    wait_s(x, 5);
    end_somehow(x, i);
    member_of(x, i)->config->allow_stale_data = false;
    must_start(x, i);
    expect_retired(x, i, false);
}

/* The copy is from the node's last run, so only a checkpoint tells it from the real directory. */
static void co_fn old_copy_after_all_have_stopped(story *x)
{
    const bool starts_first = sim_choose(x->s, 2);
    sim_disk *copy = sim_node_copy_disk(member_of(x, 2)->host);
    story_await(x, 0, CL_ALL, "TRUNCATE ks.t", 0);
    wait_s(x, 90);
    for (unsigned i = 0; i < NODES; i++)
        end_somehow(x, i);
    restore_disk(x, 2, copy);
    if (starts_first)
        must_start(x, 2);
    for (unsigned i = 0; i < 2; i++)
        must_start(x, i);
    if (starts_first) {
        expect_retired(x, 2, true);
        sim_member_crash(member_of(x, 2), SIM_KILL);
    }
    wait_s(x, 90); /* the peers' next checkpoints must still have the position */
    for (unsigned i = 0; i < 2; i++) {
        end_somehow(x, i);
        must_start(x, i);
    }
    must_refuse(x, 2, "older copy");
}

/* The peers restart meanwhile, so each of their runs is only half as long as the absence. */
static void co_fn stay_away(story *x, int64_t absence_s)
{
    sim_member_stop(member_of(x, 2));
    for (unsigned i = 0; i < 2; i++) { /* a paused node costs nothing, and its time passes */
        for (unsigned k = 0; k < 2; k++)
            sim_node_pause(member_of(x, k)->host, true);
        wait_s(x, absence_s / 2);
        for (unsigned k = 0; k < 2; k++)
            sim_node_pause(member_of(x, k)->host, false);
        wait_s(x, 5);
        for (unsigned k = 0; k < 2; k++) {
            end_somehow(x, k);
            must_start(x, k);
        }
    }
}

static void co_fn long_absence(story *x)
{
    stay_away(x, 11 * DAY_S);
    must_start(x, 2);
    expect_retired(x, 2, false);
    story_must(x, "ALTER TABLE ks.t WITH tombstone_gc = {'mode': 'timeout'}");
    stay_away(x, 11 * DAY_S);
    must_refuse(x, 2, "longer than gc_grace_seconds");
    member_of(x, 2)->config->allow_stale_data = true;
    must_start(x, 2);
}

static void co_fn absence_beyond_a_short_grace(story *x)
{
    stay_away(x, 9 * DAY_S);
    must_start(x, 2);
    expect_retired(x, 2, false);
}

static void co_fn cluster_switched_off(story *x)
{
    for (unsigned i = 0; i < NODES; i++) {
        end_somehow(x, i);
        wait_s(x, (int64_t)sim_choose(x->s, 20));
    }
    skip_time(x, HOUR_US * 24 * 30);
    for (unsigned i = 0, first = (unsigned)sim_choose(x->s, NODES); i < NODES; i++) {
        must_start(x, (first + i) % NODES);
        wait_s(x, (int64_t)sim_choose(x->s, 20));
    }
    for (unsigned i = 0; i < NODES; i++)
        expect_retired(x, i, false);
}

static void co_fn ordinary_restarts(story *x)
{
    story_must(x, "ALTER TABLE ks.t WITH gc_grace_seconds = 1");
    for (unsigned round = 0; round < 6; round++) {
        unsigned i = (unsigned)sim_choose(x->s, NODES);
        end_somehow(x, i);
        write_row(x, (i + 1) % NODES);
        wait_s(x, (int64_t)sim_choose(x->s, 10));
        must_start(x, i);
    }
    for (unsigned i = 0; i < NODES; i++)
        expect_retired(x, i, false);
}

/* ---- clocks ---- */

static void co_fn expect_rows(story *x, const char *after, const char *where, size_t rows)
{
    char text[128];
    snprintf(text, sizeof text, "SELECT v FROM ks.t WHERE %s ALLOW FILTERING", where);
    story_await(x, 0, CL_ALL, text, 0);
    if (x->last.rows.n_rows != rows)
        report_failure(x->report, "%zu rows instead of %zu after %s", x->last.rows.n_rows, rows,
                       after);
}

static void co_fn clock_is_off(story *x)
{
    static const struct {
        const char *plain, *conditional, *where;
        size_t rows;
    } cases[] = {{"UPDATE ks.t SET v = 1 WHERE k = 1 AND c = 1",
                  "UPDATE ks.t SET v = 2 WHERE k = 1 AND c = 1 IF v = 1", "k = 1 AND v = 2", 1},
                 {"DELETE FROM ks.t WHERE k = 2",
                  "INSERT INTO ks.t (k, c, v) VALUES (2, 1, 2) IF NOT EXISTS", "k = 2", 1},
                 {"UPDATE ks.t SET v = 1 WHERE k = 3 AND c = 2",
                  "BEGIN BATCH INSERT INTO ks.t (k, c) VALUES (3, 1) IF NOT EXISTS; "
                  "UPDATE ks.t SET v = 2 WHERE k = 3 AND c = 2; APPLY BATCH",
                  "k = 3 AND v = 2", 1},
                 {"UPDATE ks.t SET v = 1 WHERE k = 4 AND c = 2",
                  "BEGIN BATCH INSERT INTO ks.t (k, c) VALUES (4, 1) IF NOT EXISTS; "
                  "DELETE FROM ks.t WHERE k = 4 AND c > 1; APPLY BATCH",
                  "k = 4 AND v = 1", 0}};
    int64_t offset_us = sim_choose(x->s, 2) ? HOUR_US : -HOUR_US;
    unsigned ahead = offset_us > 0 ? 2 : 0, behind = 2 - ahead;
    sim_node_skew(member_of(x, 2)->host, offset_us);
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        story_await(x, ahead, CL_ALL, cases[i].plain, 0);
        story_await(x, behind, CL_QUORUM, cases[i].conditional, 0);
        expect_rows(x, cases[i].conditional, cases[i].where, cases[i].rows);
    }
    sim_node_skew(member_of(x, 2)->host, 0);
    sim_node_set_clock(member_of(x, 2)->host, offset_us);
    wait_s(x, 5);
    clock_skew skew = {0};
    const node *n = member_of(x, 0)->node;
    const endpoint *peer = clock_skew_largest(n, n->ring, &skew);
    if (!peer || strcmp(peer->address, member_of(x, 2)->address) || !skew.excessive ||
        llabs(skew.offset_us - offset_us) > SECOND_US)
        report_failure(x->report, "a skew of %lld us is measured as %lld us", (long long)offset_us,
                       (long long)skew.offset_us);
}

/* ---- the workload ---- */

static void co_fn begin(story *x)
{
    char text[160];
    for (unsigned i = 0; i <= SPARE; i++) { /* the first is the only seed */
        member_of(x, i)->config->seeds.n = 1;
        member_of(x, i)->config->is_seed = i == 0;
    }
    for (unsigned i = 0; i < NODES; i++)
        must_start(x, i);
    story_must(x, "CREATE KEYSPACE ks WITH replication = "
                  "{'class': 'SimpleStrategy', 'replication_factor': 3}");
    snprintf(text, sizeof text,
             "CREATE TABLE ks.t (k int, c int, v int, PRIMARY KEY (k, c)) "
             "WITH gc_grace_seconds = %d",
             GRACE_S);
    story_must(x, text);
    wait_s(x, 5);
    story_await(x, 0, CL_ALL, "INSERT INTO ks.t (k, c, v) VALUES (0, 0, 0)", 0);
    wait_s(x, 1);
}

static void co_fn run(sim *s, uint64_t seed, sim_report *report)
{
    static void (*const stories[])(story *) = {wiped_seed,
                                               copied_directory,
                                               changed_address,
                                               same_token,
                                               old_copy,
                                               long_absence,
                                               cluster_switched_off,
                                               ordinary_restarts,
                                               clock_is_off,
                                               absence_beyond_a_short_grace,
                                               old_copy_after_all_have_stopped};
    sim_cluster_options o = {.n = NODES + 1, .memtable_mib = 1, .num_tokens = 1, .ring = true};
    story x = {.s = s, .c = sim_cluster_new(s, &o), .report = report};
    begin(&x);
    if (!report->failure[0])
        stories[seed % ARRAY_LEN(stories)](&x);
    story_end(&x);
}

const workload workload_operator_mistakes = {
    "operator-mistakes", "operator mistakes are refused, and ordinary restarts are not", run};
