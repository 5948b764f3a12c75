/* Repair, streaming and the nodes' background work under each fault. A command that reports success
 * has done its work, a retry succeeds, and background work resumes by itself. */
#include "tests/unit/coordinator/sweeps/data.h"
#include "tests/unit/coordinator/sweeps/sweep.h"
#include "tests/unit/test_main.h"

#define VIEW_QUERY "SELECT count(*), sum(v) FROM ks.by_v"
#define MISSED_WRITE "UPDATE ks.t SET v = 10 WHERE k IN (0, 1, 2, 3, 4, 5, 6, 7) AND c = 2"
#define COMPLETE_ANSWER "24 136"
#define SET_FACTOR(n)                                                                              \
    "ALTER KEYSPACE ks WITH replication = {'class': 'NetworkTopologyStrategy', 'datacenter1': " #n \
    "}"

enum { FIRST_DISK = 1, SECOND_DISK = 2 };

/* The first member lacks rows, which the command must bring. */
static void co_fn sweep_command(testbed *t, const sweep_targets *targets, const char *command)
{
    data_write_without(t->hosts, MISSED_WRITE);
    data_on_all(t, "flush");
    sweep_begin(t, targets);
    nodetool_insist(t->hosts, command);
    sweep_end(t);
    data_expect_everywhere(t, DATA_QUERY, COMPLETE_ANSWER);
}

static void co_fn create_view(testbed *t)
{
    query_define(t->hosts, DATA_VIEW);
    query_await(t->hosts, CL_ALL, VIEW_QUERY, DATA_ANSWER);
}

/* ---- repair ---- */

static void co_fn repair(testbed *t)
{
    data_create(t, 3);
    sweep_command(
        t,
        &(sweep_targets){{VERB_REPAIR_DIGEST, VERB_STREAM_READ, VERB_READ_REPAIR, VERB_REPAIRED},
                         FIRST_DISK | SECOND_DISK},
        "repair?keyspace=ks");
}

static void co_fn repair_by_another_node(testbed *t)
{
    data_create(t, 3);
    data_write_without(t->hosts + 2, MISSED_WRITE);
    sweep_begin(t, &(sweep_targets){{VERB_REPAIR_DIGEST, VERB_READ_REPAIR}});
    nodetool_insist(t->hosts, "repair?keyspace=ks&parallelism=sequential");
    sweep_end(t);
    data_expect_everywhere(t, DATA_QUERY, COMPLETE_ANSWER);
}

static void co_fn view_repair(testbed *t)
{
    data_create(t, 3);
    create_view(t);
    sweep_command(t, &(sweep_targets){{VERB_STREAM_READ}, FIRST_DISK, "/ks/"},
                  "repair?keyspace=ks");
    data_await_everywhere(t, VIEW_QUERY, COMPLETE_ANSWER);
}

/* The first member has missed the large values. */
static void co_fn sweep_large_command(testbed *t, const sweep_targets *targets, const char *command)
{
    data_create(t, 3);
    query_define(t->hosts, "CREATE INDEX ON ks.t (v)");
    host_stop(t->hosts);
    data_on_all(t, "hints/disable");
    data_enlarge(t->hosts + 1);
    data_on_all(t, "flush?keyspace=ks");
    host_start(t->hosts);
    testbed_await_ring(t, FOUNDERS);
    sweep_begin(t, targets);
    nodetool_insist(t->hosts, command);
    sweep_end(t);
    query_expect(t->hosts, CL_ONE, "SELECT count(padding) FROM ks.t", "16");
}

static void co_fn large_repair(testbed *t)
{
    sweep_large_command(t, &(sweep_targets){{VERB_STREAM_READ}}, "repair?keyspace=ks&pull=true");
}

/* Neither of these repairs may claim success. */
static void co_fn repair_with_silent_replicas(testbed *t)
{
    data_create(t, 3);
    data_write_without(t->hosts, "INSERT INTO ks.t (k, c, v) VALUES (0, 2, 0)");
    sweep_begin(t, &(sweep_targets){.lost_verbs = {VERB_STREAM_READ}});
    nodetool_expect_error(t->hosts, "repair?keyspace=ks", "does not respond");
    sweep_end(t);
}

static void co_fn automatic_repair(testbed *t)
{
    data_create(t, 3);
    data_write_without(t->hosts, MISSED_WRITE);
    sweep_begin(t, &(sweep_targets){
                       {VERB_REPAIR_DIGEST, VERB_REPAIRED, VERB_REPAIR_ROUND, VERB_REPAIR_MARK}});
    data_await_everywhere(t, DATA_QUERY, COMPLETE_ANSWER);
    sweep_end(t);
}

/* ---- streaming ---- */

static void co_fn rebuild(testbed *t)
{
    data_create(t, 2);
    query_define(t->hosts, "CREATE INDEX ON ks.t (v)");
    sweep_command(t,
                  &(sweep_targets){
                      {VERB_STREAM_SIZE, VERB_STREAM_SECTIONS}, FIRST_DISK | SECOND_DISK, "/ks/"},
                  "rebuild?keyspace=ks");
    data_await_everywhere(t, "SELECT count(*) FROM ks.t WHERE v = 10", "8");
}

static void co_fn large_rebuild(testbed *t)
{
    sweep_large_command(t, &(sweep_targets){{VERB_STREAM_SECTIONS}}, "rebuild?keyspace=ks");
}

static void co_fn cleanup(testbed *t)
{
    data_create(t, 3);
    query_define(t->hosts, "CREATE INDEX ON ks.t (v)");
    query_define(t->hosts, SET_FACTOR(1));
    data_on_all(t, "flush?keyspace=ks");
    sweep_begin(t, &(sweep_targets){.disks = ALL_DISKS, .path = "/ks/"});
    data_on_all(t, "cleanup?keyspace=ks");
    sweep_end(t);
    query_expect(t->hosts, CL_ONE, DATA_QUERY, DATA_ANSWER);
    query_await(t->hosts, CL_ONE, "SELECT count(*) FROM ks.t WHERE v = 3", "2");
    query_define(t->hosts, SET_FACTOR(3));
    query_insist(t->hosts, CL_ONE, DATA_QUERY);
    EXPECT(t, !testbed_answer_is(t, DATA_ANSWER)); /* it has only its own rows */
}

/* ---- what a node has missed ---- */

static void co_fn hint_delivery(testbed *t)
{
    data_create(t, 3);
    host_stop(t->hosts + 2);
    query_insist(t->hosts, CL_QUORUM, MISSED_WRITE);
    testbed_sleep(t, 2 * (int64_t)SECOND); /* the hints are on the disk */
    sweep_begin(t, &(sweep_targets){{VERB_MUTATION}});
    host_start(t->hosts + 2);
    data_await_everywhere(t, DATA_QUERY, COMPLETE_ANSWER);
    sweep_end(t);
}

static void co_fn sweep_missed_schema(testbed *t, const sweep_targets *targets)
{
    data_create(t, 3);
    query_define(t->hosts, "CREATE TABLE ks.old (k int PRIMARY KEY)");
    host_stop(t->hosts + 2);
    query_define(t->hosts, "DROP TABLE ks.old");
    query_define(t->hosts, "CREATE INDEX ON ks.t (v)");
    data_on_all(t, "flush");
    sweep_begin(t, targets);
    host_start(t->hosts + 2);
    testbed_await_ring(t, FOUNDERS);
    sweep_end(t);
    data_await_everywhere(t, "SELECT count(*) FROM ks.t WHERE v = 3", "2");
    data_expect_everywhere(
        t, "SELECT count(*) FROM system_schema.tables WHERE keyspace_name = 'ks'", "1");
}

static void co_fn missed_schema(testbed *t)
{
    sweep_missed_schema(t, &(sweep_targets){{VERB_SCHEMA_STATE, VERB_SCHEMA_FETCH},
                                            FIRST_DISK | SECOND_DISK | 1 << 2,
                                            "/system_schema/keyspaces"});
}

/* ---- indexes and views ---- */

static void co_fn index_build(testbed *t)
{
    data_create(t, 3);
    data_on_all(t, "flush");
    sweep_begin(t, &(sweep_targets){.disks = SECOND_DISK});
    query_define(t->hosts, "CREATE INDEX IF NOT EXISTS ON ks.t (v) USING 'sai'");
    data_expect_everywhere(t, "SELECT count(*) FROM ks.t WHERE v > 5", "4");
    nodetool_insist(t->hosts + 1, "rebuild_index?keyspace=ks&table=t");
    sweep_end(t);
    query_expect(t->hosts + 1, CL_ONE, "SELECT count(*) FROM ks.t WHERE v > 5", "4");
}

/* The index is read in several pages too. */
static void co_fn large_index_build(testbed *t)
{
    data_create(t, 3);
    data_enlarge(t->hosts);
    data_on_all(t, "flush?keyspace=ks");
    sweep_begin(t, &(sweep_targets){{VERB_SCHEMA_CHANGE}});
    query_define(t->hosts, "CREATE INDEX IF NOT EXISTS ON ks.t (c)");
    sweep_end(t);
    data_expect_everywhere(t, "SELECT count(padding) FROM ks.t WHERE c = 1", "8");
}

static void co_fn view_build(testbed *t)
{
    data_create(t, 2);
    data_on_all(t, "flush");
    sweep_begin(t, &(sweep_targets){{VERB_MUTATION}, SECOND_DISK});
    query_define(t->hosts, DATA_VIEW);
    data_await_everywhere(t, VIEW_QUERY, DATA_ANSWER);
    sweep_end(t);
}

TEST_MAIN()
{
    static const scenario scenarios[] = {
        {"repair", repair},
        {"repair-by-another-node", repair_by_another_node},
        {"view-repair", view_repair},
        {"large-repair", large_repair, .num_tokens = 1},
        {"repair-with-silent-replicas", repair_with_silent_replicas},
        {"automatic-repair", automatic_repair,
         "auto_repair: {enabled: true, initial_scheduler_delay: 10s, repair_check_interval: 5s, "
         "max_repair_interval: 10s}\n"},
        {"rebuild", rebuild},
        {"large-rebuild", large_rebuild, .num_tokens = 1},
        {"cleanup", cleanup, "auto_replication_change: false\n"},
        {"hint-delivery", hint_delivery},
        {"missed-schema", missed_schema},
        {"index-build", index_build},
        {"large-index-build", large_index_build},
        {"view-build", view_build},
        {0}};
    return sweep_main(argc, argv, scenarios);
}
