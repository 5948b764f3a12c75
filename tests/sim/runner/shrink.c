/* Without one step, all later events have other times, and a race may no longer happen. So each
 * candidate is tried in several variants. */
#include "tests/sim/runner/shrink.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/alloc.h"

enum { VARIANTS = 8, RUNS_MAX = 600 };

typedef struct shrinker {
    trial best;
    const sim_report *failed;
    const known_failures *known;
    unsigned jobs, runs;
} shrinker;

static uint64_t remaining(const shrinker *s)
{
    return s->failed->parts & ~s->best.omitted;
}

static bool fails_alike(const shrinker *s, const sim_report *r)
{
    return r->failure[0] && strcmp(r->symptom, s->failed->symptom) == 0 &&
           known_match(s->known, r) == known_match(s->known, s->failed);
}

/* Takes the lowest variant that fails, so the result does not depend on which child ends first. */
static bool try_without(shrinker *s, uint64_t parts)
{
    child children[VARIANTS] = {0};
    unsigned found = UINT_MAX;
    for (unsigned next = 0, running = 0; running || (next < VARIANTS && found == UINT_MAX);) {
        for (; running < s->jobs && next < VARIANTS && found == UINT_MAX; running++, next++) {
            children[next].trial = s->best;
            children[next].trial.omitted |= parts;
            children[next].trial.variant += next;
            child_start(&children[next]);
        }
        outcome o;
        unsigned ended = (unsigned)(children_wait(children, VARIANTS, &o) - children);
        running--;
        if (fails_alike(s, &o.report) && ended < found)
            found = ended;
    }
    s->runs += found == UINT_MAX ? VARIANTS : found + 1;
    if (found != UINT_MAX)
        s->best = children[found].trial;
    return found != UINT_MAX;
}

/* Tries groups of `size` parts, from the last to the first. True: some were left out. */
static bool try_groups(shrinker *s, int size)
{
    bool shrunk = false;
    for (uint64_t untried = remaining(s); untried && s->runs < RUNS_MAX;) {
        uint64_t group = 0;
        for (int i = 0; i < size && untried; i++) {
            group |= UINT64_C(1) << (63 - __builtin_clzll(untried));
            untried &= ~group;
        }
        shrunk |= try_without(s, group);
    }
    printf("Shrinking: %d of %d parts are left after %u runs\n", __builtin_popcountll(remaining(s)),
           __builtin_popcountll(s->failed->parts), s->runs);
    return shrunk;
}

void shrink_and_print(trial t, const sim_report *failed, const known_failures *known, unsigned jobs)
{
    char text[TRIAL_TEXT];
    shrinker s = {t, failed, known, jobs};
    for (int size = __builtin_popcountll(remaining(&s)) / 3; size > 1; size /= 2)
        try_groups(&s, size);
    while (remaining(&s) && try_groups(&s, 1))
        ;
    outcome o;
    child teller = {s.best, OUTPUT_STORY};
    printf("\n");
    child_start(&teller);
    children_wait(&teller, 1, &o);
    printf("Failure: %s\nReplay it with the nodes' logs: scripts/sim %s %s\n\n", o.report.failure,
           trial_format(&s.best, text), t.workload->name);
}
