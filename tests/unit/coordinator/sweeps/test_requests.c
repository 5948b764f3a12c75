/* A client's request under each fault. It fails with a clear error or has its whole effect, a read
 * never has a wrong answer, and a retry succeeds. */
#include "tests/unit/coordinator/sweeps/data.h"
#include "tests/unit/coordinator/sweeps/sweep.h"

#include <stdio.h>

#include "tests/unit/test_main.h"

#define READS VERB_READ, VERB_READ_HASH, VERB_READ_REPAIR
#define PAXOS VERB_PAXOS_PREPARE, VERB_PAXOS_PROPOSE, VERB_PAXOS_TURN, VERB_MUTATION

enum { FIRST_DISK = 1 };

/* ---- reads ---- */

/* The coordinator has missed a deletion, so the replicas differ, and its answer is short. */
static void co_fn sweep_read(testbed *t, const sweep_targets *targets, const char *query,
                             const char *expected)
{
    data_write_without(t->hosts, "DELETE FROM ks.t WHERE k IN (1, 2, 5) AND c = 0");
    data_on_all(t, "flush?keyspace=ks");
    sweep_begin(t, targets);
    query_expect(t->hosts, CL_QUORUM, query, expected);
    sweep_end(t);
    query_expect(t->hosts, CL_ALL, query, expected);
}

static void co_fn partition_read(testbed *t)
{
    data_create(t, 3);
    sweep_read(t, &(sweep_targets){{READS}, FIRST_DISK, "/ks/"},
               "SELECT c FROM ks.t WHERE k IN (0, 1) PER PARTITION LIMIT 1", "0 1");
}

static void co_fn range_read(testbed *t)
{
    data_create(t, 3);
    sweep_read(t, &(sweep_targets){{VERB_RANGE_READ, READS}, FIRST_DISK, "/ks/"},
               "SELECT k, c FROM ks.t LIMIT 3", "5 1 1 1 0 0");
}

static void co_fn index_read(testbed *t)
{
    data_create(t, 3);
    query_define(t->hosts, "CREATE INDEX ON ks.t (v)");
    sweep_read(t, &(sweep_targets){{VERB_RANGE_READ, READS}, FIRST_DISK, "/ks/"},
               "SELECT k, c FROM ks.t WHERE v = 2", "2 1");
}

static void co_fn ordered_index_read(testbed *t)
{
    data_create(t, 3);
    query_define(t->hosts, "CREATE INDEX ON ks.t (v) USING 'sai'");
    sweep_read(t, &(sweep_targets){{VERB_RANGE_READ}, FIRST_DISK, "/ks/"},
               "SELECT count(*) FROM ks.t WHERE v > 1 AND v < 4", "3");
}

static void co_fn vector_search(testbed *t)
{
    data_create(t, 2);
    query_define(t->hosts, "ALTER TABLE ks.t ADD e vector<float, 2>");
    query_define(t->hosts, "CREATE INDEX ON ks.t (e) USING 'sai'");
    query_define(t->hosts, "CREATE INDEX ON ks.t (v) USING 'sai'");
    query_insist(t->hosts, CL_ALL, "UPDATE ks.t SET e = [0, 1] WHERE k IN (0, 1, 2, 3) AND c = 0");
    query_insist(t->hosts, CL_ALL, "UPDATE ks.t SET e = [1, 0] WHERE k = 6 AND c = 1");
    data_on_all(t, "flush?keyspace=ks");
    sweep_begin(t, &(sweep_targets){{VERB_NEAREST, READS}, FIRST_DISK, "/ks/"});
    query_expect(t->hosts, CL_ONE, "SELECT k FROM ks.t ORDER BY e ANN OF [1, 0] LIMIT 1", "6");
    query_expect(t->hosts, CL_ONE,
                 "SELECT k FROM ks.t WHERE v > 2 ORDER BY e ANN OF [0, 1] LIMIT 1", "3");
    sweep_end(t);
}

/* ---- writes ---- */

/* Nobody retries it. Afterwards all replicas have all of it, or, after an error, none of it. */
static void co_fn logged_batch(testbed *t)
{
    static const char *const query = "SELECT count(*) FROM ks.t WHERE k IN (20, 21, 22)";
    data_create(t, 2);
    sweep_begin(t, &(sweep_targets){{VERB_MUTATION}, FIRST_DISK, "commitlog"});
    bool written = query_try(t->hosts, CL_ALL,
                             "BEGIN BATCH INSERT INTO ks.t (k, c) VALUES (20, 0) "
                             "INSERT INTO ks.t (k, c) VALUES (21, 0) "
                             "INSERT INTO ks.t (k, c) VALUES (22, 0) APPLY BATCH");
    sweep_end(t);
    if (!written) {
        testbed_await_ring(t, FOUNDERS);
        data_await_everywhere(t, "SELECT count(*) FROM system.batches", "0");
        query_insist(t->hosts, CL_ALL, query);
        if (testbed_answer_is(t, "0"))
            return;
    }
    query_expect(t->hosts, CL_ALL, query, "3");
}

/* An increment counts once if it succeeds, and at most once if it fails. */
static void co_fn counter(testbed *t)
{
    static const char *const increment = "UPDATE ks.n SET n = n + 1 WHERE k = 1";
    unsigned succeeded = 0, count;
    data_create(t, 2);
    query_define(t->hosts, "CREATE TABLE ks.n (k int PRIMARY KEY, n counter)");
    query_insist(t->hosts, CL_ALL, increment);
    data_on_all(t, "flush?keyspace=ks");
    sweep_begin(t, &(sweep_targets){{VERB_COUNTER_MUTATION, VERB_MUTATION}, ALL_DISKS});
    EACH_MEMBER (t, h)
        succeeded += query_try(h, CL_ALL, increment);
    sweep_end(t);
    query_insist(t->hosts, CL_ALL, "SELECT n FROM ks.n WHERE k = 1");
    EXPECT(t, sscanf(testbed_answer(t), "%u", &count) == 1);
    EXPECT(t, count >= 1 + succeeded && count <= 1 + FOUNDERS);
}

static void co_fn view_write(testbed *t)
{
    data_create(t, 2);
    query_define(t->hosts, "CREATE INDEX ON ks.t (v)");
    query_define(t->hosts, DATA_VIEW);
    query_await(t->hosts, CL_ALL, "SELECT count(*), sum(v) FROM ks.by_v", DATA_ANSWER);
    data_on_all(t, "flush?keyspace=ks");
    sweep_begin(t, &(sweep_targets){{VERB_MUTATION}, FIRST_DISK});
    query_insist(t->hosts, CL_ALL, "UPDATE ks.t SET v = 50 WHERE k IN (3, 5) AND c = 0");
    query_insist(t->hosts, CL_ALL, "DELETE FROM ks.t WHERE k = 7");
    sweep_end(t);
    query_expect(t->hosts, CL_ALL, "SELECT count(*) FROM ks.t WHERE v = 50", "2");
    query_await(t->hosts, CL_ALL, "SELECT count(*), sum(v) FROM ks.by_v", "14 134");
}

/* The change log has the row as it was before. */
static void co_fn captured_write(testbed *t)
{
    data_create(t, 3);
    query_define(t->hosts, "ALTER TABLE ks.t WITH cdc = {'enabled': true, 'preimage': true}");
    data_on_all(t, "flush?keyspace=ks");
    sweep_begin(t, &(sweep_targets){{READS}, FIRST_DISK, "/ks/"});
    query_insist(t->hosts, CL_QUORUM, "UPDATE ks.t SET v = 50 WHERE k = 3 AND c = 0");
    sweep_end(t);
    query_expect(t->hosts, CL_ALL, "SELECT min(v), max(v) FROM ks.t_scylla_cdc_log", "3 50");
}

/* ---- Paxos ---- */

static void co_fn conditional_write(testbed *t)
{
    data_create(t, 3);
    query_expect(t->hosts, CL_ALL, "UPDATE ks.t SET v = 10 WHERE k = 1 AND c = 0 IF v = 1", "1");
    data_on_all(t, "flush");
    sweep_begin(t, &(sweep_targets){{PAXOS}, FIRST_DISK | FIRST_DISK << 1});
    query_insist(t->hosts, CL_QUORUM, "UPDATE ks.t SET v = 11 WHERE k = 1 AND c = 0 IF v = 10");
    query_expect(t->hosts + 1, CL_SERIAL, "SELECT v FROM ks.t WHERE k = 1 AND c = 0", "11");
    sweep_end(t);
}

static void co_fn create_accounts(testbed *t)
{
    data_create(t, 3);
    query_define(t->hosts, "CREATE TABLE ks.a (k int PRIMARY KEY, n int) "
                           "WITH transactional_mode = 'full'");
    query_insist(t->hosts, CL_QUORUM, "UPDATE ks.a SET n = 10 WHERE k IN (1, 2)");
}

/* However often it is retried, it moves the amount once. */
static void co_fn transaction(testbed *t)
{
    create_accounts(t);
    data_on_all(t, "flush");
    sweep_begin(t, &(sweep_targets){{PAXOS}, FIRST_DISK});
    query_insist(t->hosts, CL_QUORUM,
                 "BEGIN TRANSACTION LET x = (SELECT n FROM ks.a WHERE k = 1); IF x.n = 10 THEN "
                 "UPDATE ks.a SET n -= 3 WHERE k = 1; UPDATE ks.a SET n += 3 WHERE k = 2; END IF "
                 "COMMIT TRANSACTION");
    sweep_end(t);
    query_expect(t->hosts + 1, CL_QUORUM, "SELECT n FROM ks.a WHERE k IN (1, 2)", "7 13");
    query_expect(t->hosts + 2, CL_QUORUM, "SELECT n FROM ks.a", "7 13");
}

/* ---- TRUNCATE and DDL ---- */

static void co_fn truncation(testbed *t)
{
    data_create(t, 2);
    query_define(t->hosts, "CREATE INDEX ON ks.t (v)");
    query_define(t->hosts, DATA_VIEW);
    query_await(t->hosts, CL_ALL, "SELECT count(*), sum(v) FROM ks.by_v", DATA_ANSWER);
    sweep_begin(t, &(sweep_targets){{VERB_TRUNCATE}, FIRST_DISK});
    query_insist(t->hosts, CL_ALL, "TRUNCATE ks.t");
    sweep_end(t);
    data_expect_everywhere(t, "SELECT count(*) FROM ks.t", "0");
    data_expect_everywhere(t, "SELECT count(*) FROM ks.by_v", "0");
}

/* These statements pause the transactions, which must be able to run afterwards. */
static void co_fn transaction_pause(testbed *t)
{
    create_accounts(t);
    sweep_begin(t, &(sweep_targets){{VERB_TRANSACTION_PAUSE}});
    query_define(t->hosts, "ALTER TABLE ks.t WITH transactional_mode = 'full'");
    query_insist(t->hosts, CL_ALL, "TRUNCATE ks.a");
    sweep_end(t);
    query_insist(t->hosts + 1, CL_QUORUM, "UPDATE ks.a SET n = 1 WHERE k = 3");
    query_expect(t->hosts + 2, CL_QUORUM, "SELECT n FROM ks.a", "1");
    query_expect(t->hosts + 2, CL_QUORUM, DATA_QUERY, DATA_ANSWER);
}

static void co_fn alter_table(testbed *t)
{
    data_create(t, 3);
    data_on_all(t, "flush");
    sweep_begin(t, &(sweep_targets){{VERB_SCHEMA_LOCK, VERB_SCHEMA_STATE, VERB_SCHEMA_CHANGE},
                                    FIRST_DISK | FIRST_DISK << 1});
    query_insist(t->hosts + 1, CL_ONE, "ALTER TABLE ks.t ADD IF NOT EXISTS w int");
    sweep_end(t);
    testbed_await_ring(t, FOUNDERS);
    data_expect_everywhere(t, "SELECT v, w FROM ks.t WHERE k = 1 AND c = 0", "1 null");
}

/* A table of the same name begins empty. */
static void co_fn drop(testbed *t)
{
    data_create(t, 3);
    query_define(t->hosts, "CREATE INDEX ON ks.t (v)");
    sweep_begin(t, &(sweep_targets){.disks = FIRST_DISK | FIRST_DISK << 1});
    query_insist(t->hosts, CL_ONE, "DROP TABLE IF EXISTS ks.t");
    sweep_end(t);
    query_define(t->hosts, "CREATE TABLE IF NOT EXISTS ks.t (k int PRIMARY KEY, v int)");
    testbed_await_ring(t, FOUNDERS);
    data_expect_everywhere(t, "SELECT count(*) FROM ks.t", "0");
}

TEST_MAIN()
{
    static const scenario scenarios[] = {{"partition-read", partition_read},
                                         {"range-read", range_read},
                                         {"index-read", index_read},
                                         {"ordered-index-read", ordered_index_read},
                                         {"vector-search", vector_search},
                                         {"logged-batch", logged_batch},
                                         {"counter", counter},
                                         {"view-write", view_write},
                                         {"captured-write", captured_write},
                                         {"conditional-write", conditional_write},
                                         {"transaction", transaction},
                                         {"truncation", truncation},
                                         {"transaction-pause", transaction_pause},
                                         {"alter-table", alter_table},
                                         {"drop", drop},
                                         {0}};
    return sweep_main(argc, argv, scenarios);
}
