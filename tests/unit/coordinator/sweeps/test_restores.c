/* Restores of a point in time that depend on the archiver's long pauses. */
#include "base/clock.h"
#include "tests/unit/coordinator/sweeps/data.h"
#include "tests/unit/coordinator/sweeps/sweep.h"
#include "tests/unit/test_main.h"

static void co_fn run_job(host *h, const char *path)
{
    json_auto_t *job = nodetool_post(h, path);
    if (strcmp(json_text_of(job, "state"), "succeeded") != 0)
        testbed_fail(h->testbed, "the job has failed: %s", json_text_of(job, "error"));
}

/* The archiver's next attempt is further away than a restore waits. */
static void co_fn restore_after_failed_uploads(testbed *t)
{
    sim_node *failing = t->hosts[1].member->host;
    arena a;
    data_create(t, 1);
    run_job(t->hosts, "backups/create");
    sim_node_fault(failing, SIM_EIO, SIM_WRITES, SHARED_DIRECTORY, 1, -1);
    query_insist(t->hosts, CL_ONE,
                 "UPDATE ks.t SET v = 10 WHERE k IN (0, 1, 2, 3, 4, 5, 6, 7) AND c = 2");
    AWAIT(t, testbed_has_logged(t, "will be retried in 60 s"));
    sim_node_heal(failing);
    arena_init(&a, 256);
    const char *now = clock_utc_text(&a, "%Y-%m-%dT%H:%M:%SZ", env_now_us(t->env) / SECOND - 1);
    run_job(t->hosts, arena_printf(&a, "backups/restore?keyspace=ks&as=again&at=%s", now));
    query_expect(t->hosts, CL_ONE, "SELECT count(*), sum(v) FROM again.t", "24 136");
    arena_done(&a);
}

TEST_MAIN()
{
    static const scenario scenarios[] = {
        {"restore-after-failed-uploads", restore_after_failed_uploads,
         "backup_destination: file://" SHARED_DIRECTORY "\nbackup_continuous: true\n"},
        {0}};
    return sweep_main(argc, argv, scenarios);
}
