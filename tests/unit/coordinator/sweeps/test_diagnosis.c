/* The problems that nodetool diagnose reports only after they have lasted for a while. */
#include "coordinator/hints/hints.h"
#include "tests/unit/coordinator/sweeps/data.h"
#include "tests/unit/coordinator/sweeps/sweep.h"
#include "tests/unit/test_main.h"

enum { LAST = FOUNDERS - 1, NEW = FOUNDERS };
/* The thresholds, and a margin for the age of the nodes' reports. */
enum { RING_CHANGE_IDLE_S = 30, HINTS_IDLE_S = 60, BUILD_IDLE_S = 60, MARGIN_S = 10 };

/* Returns the node's finding of that kind, or NULL. The caller releases it. */
static json_t *co_fn find(host *h, const char *kind)
{
    json_auto_t *diagnosis = nodetool_get(h, "diagnosis");
    size_t i;
    json_t *reason;
    EXPECT(h->testbed, diagnosis);
    json_array_foreach(json_object_get(diagnosis, "reasons"), i, reason)
    {
        if (!strcmp(json_text_of(reason, "kind"), kind))
            return json_incref(reason);
    }
    return NULL;
}

/* Asks once a second, as the dashboard does, and returns whether the node has reported it. */
static bool co_fn reports_within(host *h, const char *kind, unsigned limit_s)
{
    for (unsigned s = 0; s < limit_s; s++, testbed_sleep(h->testbed, SECOND)) {
        json_auto_t *reason = find(h, kind);
        if (reason)
            return true;
    }
    return false;
}

/* The problem has just begun. Returns its finding, which the caller releases. */
static json_t *co_fn expect_after(host *h, const char *kind, unsigned threshold_s)
{
    EXPECT(h->testbed, !reports_within(h, kind, threshold_s - MARGIN_S));
    EXPECT(h->testbed, reports_within(h, kind, 2 * MARGIN_S));
    return find(h, kind);
}

static void co_fn undelivered_hints(testbed *t)
{
    host *absent = t->hosts + LAST;
    data_create(t, 3);
    nodetool_insist(t->hosts, "hints/pause");
    host_stop(absent);
    query_insist(t->hosts, CL_ONE, "INSERT INTO ks.t (k, c) VALUES (100, 0)");
    EXPECT(t, !reports_within(t->hosts, "hints_undelivered", HINTS_IDLE_S + MARGIN_S));
    host_start(absent);
    json_auto_t *finding = expect_after(absent, "hints_undelivered", HINTS_IDLE_S);
    EXPECT(t, strstr(json_text_of(finding, "advice"), "resumehandoff"));
    nodetool_insist(t->hosts, "hints/resume");
    testbed_sleep(t, MARGIN_S * SECOND);
    EXPECT(t, !reports_within(absent, "hints_undelivered", MARGIN_S));
}

/* A delivery that the throttle slows for minutes makes progress all the time. */
static void co_fn throttled_hints(testbed *t)
{
    host *absent = t->hosts + LAST;
    data_create(t, 3);
    query_define(t->hosts, "CREATE TABLE ks.texts (k int PRIMARY KEY, v text)");
    nodetool_insist(t->hosts, "hints/limit?throttle_kib=1");
    host_stop(absent);
    for (unsigned k = 0; k < 12; k++, testbed_sleep(t, 10 * SECOND)) {
        char *insert autofree = xprintf("INSERT INTO ks.texts (k, v) VALUES (%u, '%10000u')", k, k);
        query_insist(t->hosts, CL_ONE, insert);
    }
    host_start(absent);
    EXPECT(t, !reports_within(absent, "hints_undelivered", 2 * HINTS_IDLE_S));
    EXPECT(t, hints_get_stats(coordinator_hints(t->hosts->member->node->coordinator)).delivering);
}

/* Attempts that fail are no progress. */
static void co_fn failing_hints(testbed *t)
{
    host *absent = t->hosts + LAST;
    data_create(t, 3);
    host_stop(absent);
    query_insist(t->hosts, CL_ONE, "INSERT INTO ks.t (k, c) VALUES (100, 0)");
    sweep_begin(t, &(sweep_targets){.lost_verbs = {VERB_MUTATION}});
    host_start(absent);
    json_auto_t *finding = expect_after(absent, "hints_undelivered", HINTS_IDLE_S);
    EXPECT(t, strstr(json_text_of(finding, "advice"), "why the delivery fails"));
    sweep_end(t);
    testbed_sleep(t, MARGIN_S * SECOND);
    EXPECT(t, !reports_within(absent, "hints_undelivered", MARGIN_S));
}

/* A ring change waits for the write timeout, and the build of a view waits for a join. */
static void co_fn stalled_join(testbed *t)
{
    host *joining = t->hosts + NEW;
    data_create(t, 3);
    query_define(t->hosts, DATA_VIEW);
    joining->config->write_request_timeout_ms = 3600 * 1000;
    joining->enabled = true;
    json_auto_t *finding = expect_after(t->hosts, "operation_stalled", RING_CHANGE_IDLE_S);
    EXPECT(t, strstr(json_text_of(finding, "text"), "10.0.0.4 joins"));
    EXPECT(t, strstr(json_text_of(finding, "evidence"), "waiting for writes in progress"));
    EXPECT(t, !reports_within(t->hosts, "build_stalled", BUILD_IDLE_S));
    EXPECT(t, reports_within(t->hosts, "operation_stalled", 1));
}

TEST_MAIN()
{
    static const scenario scenarios[] = {{"undelivered-hints", undelivered_hints},
                                         {"throttled-hints", throttled_hints},
                                         {"failing-hints", failing_hints},
                                         {"stalled-join", stalled_join},
                                         {0}};
    return sweep_main(argc, argv, scenarios);
}
