/* What a trace keeps: in order, each note once, bounded, and as text that can be stored. */
#include "runtime/sim/sim.h"
#include "runtime/trace.h"
#include "tests/unit/runtime/suite.h"
#include "tests/unit/test_main.h"

static unsigned handed_over; /* by traces that ended */

static void record(tracer *t, trace_events *events)
{
    (void)t;
    handed_over += events->n;
    arena_done(&events->memory);
}

static tracer counts = {record};

static int never(void)
{
    check(false);
    return 0;
}

static void notes_are_handed_over_once(request *rq)
{
    trace_events e;
    trace *late = trace_ref(rq->trace); /* a question to a replica outlives the answer */
    TRACE(rq, "one %d", 1);
    TRACE(rq, "two");
    trace_take(rq->trace, &e);
    check(e.n == 2 && !strcmp(e.p[0].activity, "one 1") && !strcmp(e.p[1].activity, "two"));
    check(e.p[1].at_us > e.p[0].at_us && e.p[0].at_us >= e.began_us);
    arena_done(&e.memory);
    rq->trace = trace_unref(rq->trace);
    TRACE(rq, "nobody listens %d", never());
    request after = *rq;
    after.trace = late;
    handed_over = 0;
    TRACE(&after, "three");
    trace_unref(late);
    check(handed_over == 1);
}

static void long_statements_are_cut(request *rq)
{
    trace_events e;
    char text[10001] = "";
    for (int i = 0; i < 5000; i++)
        memcpy(text + 2 * i, "é", 2);
    TRACE(rq, "%s", text);
    TRACE(rq, "x%s", text); /* the limit falls into a character once of these two */
    trace_take(rq->trace, &e);
    for (uint32_t i = 0; i < e.n; i++) {
        size_t n = strlen(e.p[i].activity);
        check(n > 4000 && n < 4096 && n % 2 == i && !memcmp(e.p[i].activity + n - 2, "é", 2));
    }
    arena_done(&e.memory);
}

static void many_notes_end_with_a_word(request *rq)
{
    trace_events e;
    for (int i = 0; i < 100000; i++)
        TRACE(rq, "the same once more");
    trace_take(rq->trace, &e);
    check(e.n > 1000 && e.n < 10000);
    check(!strcmp(e.p[e.n - 1].activity, "The trace is full; further events are omitted"));
    arena_done(&e.memory);
}

static void run_main(void *arg)
{
    void (*cases[])(request * rq) = {notes_are_handed_over_once, long_statements_are_cut,
                                     many_notes_end_with_a_word};
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        request rq = {.env = arg, .trace = trace_new(&counts, arg, (uuid){{7}})};
        cases[i](&rq);
        trace_unref(rq.trace);
    }
}

static void traces(void **state)
{
    (void)state;
    sim *s = sim_new(1);
    check(sim_run_main(s, run_main, sim_env(s)));
    sim_free(s);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(traces)};
    return cmocka_run_group_tests_name("trace", tests, NULL, NULL);
}
