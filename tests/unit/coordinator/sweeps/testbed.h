/* testbed.h: real nodes in the simulator, and what clients and an operator do with them.
 *
 * A scenario is a coroutine on the simulator's home. It begins with a ring of the members 0, 1 and
 * 2, of which 0 and 1 are the seeds. The other members are configured but not started. A service
 * manager restarts a member that has died, has refused to start or has stopped after a disk
 * failure.
 *
 * Suspend: functions marked co_fn.
 * Errors:  a failed expectation aborts, and so does a scenario that does not end.
 */
#pragma once
#include <jansson.h>

#include "tests/sim/cluster.h"

enum { FOUNDERS = 3, MEMBERS = 5, SECOND = 1000000 };
#define SHARED_DIRECTORY "/mnt/shared" /* all members have it, as a network file system */

typedef struct testbed testbed;

typedef struct host {
    testbed *testbed;
    sim_member *member;
    config *config;
    bool enabled;     /* the service manager keeps it running */
    err_info refusal; /* why its last start has failed */
} host;

struct testbed {
    sim *sim;
    env *env;
    sim_cluster *cluster;
    host hosts[MEMBERS];
    sim_disk *empty_disk;
    struct sweep *sweep;
    bool has_fault;  /* until then, every request must succeed at once */
    char doing[256]; /* for the report of a failure */
    buf answer;      /* to the last request, as a string: its values or its error */
    buf log;         /* the warnings and errors of all nodes, as a string */
    bool prints_log;
};

typedef struct scenario {
    const char *name;
    void co_fn (*run)(testbed *t);
    const char *config;  /* more lines of cassandra.yaml; NULL: none */
    unsigned num_tokens; /* 0: two */
} scenario;

/* Prints what the scenario was doing and the text, and aborts. */
_Noreturn void testbed_fail(const testbed *t, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
#define EXPECT(t, condition) ((condition) ? (void)0 : testbed_fail(t, "false: %s", #condition))

/* Frees nothing, so each scenario needs a process of its own. */
void testbed_run(const scenario *s, struct sweep *sweep, bool prints_log);
void co_fn testbed_sleep(testbed *t, int64_t us);
#define AWAIT(t, condition)                                                                        \
    while (!(condition))                                                                           \
    testbed_sleep(t, SECOND / 5)

const char *testbed_answer(const testbed *t);
bool testbed_answer_is(const testbed *t, const char *text);
bool testbed_has_logged(const testbed *t, const char *text);
/* Waits until each enabled member serves, has the same schema, and sees n nodes, all up and
 * normal. */
void co_fn testbed_await_ring(testbed *t, size_t n);

/* ---- hosts ---- */
/* Those that are enabled. */
#define EACH_MEMBER(t, h)                                                                          \
    for (host *h = (t)->hosts; h < (t)->hosts + MEMBERS; h++)                                      \
        if (h->enabled)

bool host_serves(const host *h);
/* Waits until it serves. */
void co_fn host_start(host *h);
/* Its start must fail with an error that contains the text. */
void co_fn host_expect_refusal(host *h, const char *text);
void co_fn host_stop(host *h);
/* Stops it, and returns the path of the command that removes it. The caller releases that. */
char *co_fn host_lose(host *h);
void host_kill(host *h);
/* Kills it, and empties its disk. */
void host_wipe(host *h);

/* ---- CQL ----
 * The answer has the values of all rows, separated by spaces. They must be integers or booleans. */
bool co_fn query_try(host *h, consistency cl, const char *statement);
/* Repeats the statement until it succeeds. */
void co_fn query_insist(host *h, consistency cl, const char *statement);
/* The first answer that is not an error must be the expected one. */
void co_fn query_expect(host *h, consistency cl, const char *statement, const char *expected);
void co_fn query_await(host *h, consistency cl, const char *statement, const char *expected);
/* Runs DDL until it succeeds, and waits for the schema to spread. */
void co_fn query_define(host *h, const char *statement);

/* ---- the management port ----
 * A path follows /api/v1/, and has the parameters as a query string. */
/* Both return the answer, which the caller releases, or NULL after an error. */
json_t *co_fn nodetool_get(host *h, const char *path);
json_t *co_fn nodetool_post(host *h, const char *path);
/* A POST. It also waits for the end of a repair that this starts. */
bool co_fn nodetool_try(host *h, const char *path);
void co_fn nodetool_insist(host *h, const char *path);
/* It must fail with an error that contains the text. */
void co_fn nodetool_expect_error(host *h, const char *path, const char *text);
/* Sends a POST in the background, and ignores its answer. The path is not copied. */
void nodetool_launch(host *h, const char *path);
/* "" if the object has no such string. */
const char *json_text_of(const json_t *object, const char *name);
