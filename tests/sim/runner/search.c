#include "tests/sim/runner/search.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <time.h>

#include "base/alloc.h"
#include "runtime/sim/surprises.h"
#include "tests/sim/runner/shrink.h"

enum { RERUN_ONE_IN = 10, PROGRESS_S = 60 };

typedef struct failure {
    trial trial;
    sim_report report;
} failure;

typedef struct progress {
    search *search;
    time_t began, printed;
    uint64_t started;
    unsigned held, failed, known;
    uint64_t operations, acknowledged, faults, checks, excused, most_turns;
    double virtual_s;
    vec(failure) to_shrink;
} progress;

static double cpu_seconds(void)
{
    struct rusage u;
    getrusage(RUSAGE_CHILDREN, &u);
    return (double)(u.ru_utime.tv_sec + u.ru_stime.tv_sec);
}

static bool next_trial(progress *p, trial *ret)
{
    const search *s = p->search;
    uint64_t i = p->started;
    if ((s->seconds && time(NULL) - p->began >= s->seconds) || (s->goal && s->goal->seen) ||
        (i >= s->listed.n && i - s->listed.n >= s->count))
        return false;
    *ret = i < s->listed.n ? s->listed.p[i] : (trial){s->workload, s->first + i - s->listed.n};
    p->started++;
    return true;
}

/* ---- results ---- */

static void keep_for_shrinking(progress *p, const trial *t, const sim_report *r)
{
    for (size_t i = 0; i < p->to_shrink.n; i++)
        if (strcmp(p->to_shrink.p[i].report.symptom, r->symptom) == 0)
            return;
    vec_push(&p->to_shrink, (failure){*t, *r});
}

static void print_failure(progress *p, const trial *t, const sim_report *r)
{
    char text[TRIAL_TEXT];
    trial_format(t, text);
    p->failed++;
    printf("%s seed %s: %s\n", t->workload->name, text, r->failure);
    if (r->circumstances[0])
        printf("    %s, with:%s\n", r->symptom, r->circumstances);
    printf("    scripts/sim %s %s\n", text, t->workload->name);
}

static void count(progress *p, const trial *t, const outcome *o)
{
    const search *s = p->search;
    known_failure *known = o->report.failure[0] ? known_match(&s->known, &o->report) : NULL;
    p->operations += o->report.operations;
    p->acknowledged += o->report.acknowledged;
    p->faults += o->report.faults;
    p->checks += o->report.checks;
    p->excused += o->report.excused;
    p->virtual_s += (double)o->virtual_us / 1e6;
    p->most_turns = o->stats.turns > p->most_turns ? o->stats.turns : p->most_turns;
    if (!o->report.failure[0]) {
        p->held++;
    } else if (known) {
        p->known++;
        known->first_seed = known->seen++ ? known->first_seed : t->seed;
    } else {
        print_failure(p, t, &o->report);
    }
    if (o->report.failure[0] && known == s->goal && (s->goal || s->seconds))
        keep_for_shrinking(p, t, &o->report);
}

/* `first` is the outcome of this child's previous run. True: the child must run again. */
static bool take_outcome(progress *p, child *c, outcome *first, outcome *o)
{
    if (!c->poisons_heap && !o->report.failure[0] && c->trial.seed % RERUN_ONE_IN == 0) {
        *first = *o;
        return c->poisons_heap = true;
    }
    if (c->poisons_heap && o->trace != first->trace) {
        o->report = (sim_report){.symptom = "nondeterminism"};
        report_failure(&o->report, "two runs, two traces: %016" PRIx64 " and %016" PRIx64,
                       first->trace, o->trace);
    }
    count(p, &c->trial, o);
    return false;
}

static void print_progress(progress *p)
{
    time_t now = time(NULL);
    if (now - p->printed >= PROGRESS_S) {
        p->printed = now;
        printf("After %lld s: %u seeds hold, %u failed, %u met a known failure\n",
               (long long)(now - p->began), p->held, p->failed, p->known);
    }
    fflush(stdout);
}

static void run_all(progress *p)
{
    unsigned jobs = p->search->jobs, running = 0;
    child *children autofree = xzalloc(jobs * sizeof *children);
    outcome *firsts autofree = xzalloc(jobs * sizeof *firsts), o;
    for (;;) {
        for (child *c = children; c < children + jobs; c++) {
            if (c->pid || !next_trial(p, &c->trial))
                continue;
            c->poisons_heap = false;
            child_start(c);
            running++;
        }
        if (!running)
            return;
        child *c = children_wait(children, jobs, &o);
        if (take_outcome(p, c, &firsts[c - children], &o))
            child_start(c);
        else
            running--;
        print_progress(p);
    }
}

/* ---- the summary ---- */

static void print_known(const search *s)
{
    for (const known_failure *k = s->known.p; k < s->known.p + s->known.n; k++)
        if (k->seen)
            printf("Known failure %s, in %u seeds such as %" PRIu64 ": %s\n", k->name, k->seen,
                   k->first_seed, k->text);
        else if (s->seconds && s->workload == &workload_everything)
            printf("Known failure %s was not seen\n", k->name);
}

static void print_unreached(void)
{
    size_t n, reached = 0;
    const rare_path *all = rare_paths_list(&n);
    for (const rare_path *p = all; p < all + n; p++)
        if (rare_path_hits(p))
            reached++;
        else
            printf("Never %s: %s (%s)\n", p->is_surprise ? "happened" : "reached", p->text,
                   p->file + strspn(p->file, "./"));
    printf("%zu of %zu rare paths were reached\n", reached, n);
}

bool search_run(search *s)
{
    progress p = {s, time(NULL), time(NULL)};
    run_all(&p);
    if (s->seconds && !s->goal)
        print_unreached();
    print_known(s);
    if (p.checks)
        printf("%" PRIu64 " of %" PRIu64 " checks were excused\n", p.excused, p.checks);
    printf("%s: %u seeds hold, %u failed, %u met a known failure; %" PRIu64 " operations (%" PRIu64
           " acknowledged), %" PRIu64 " faults, %.0f virtual seconds, at most %" PRIu64
           " turns, %.0f CPU seconds\n",
           s->workload->name, p.held, p.failed, p.known, p.operations, p.acknowledged, p.faults,
           p.virtual_s, p.most_turns, cpu_seconds());
    for (size_t i = 0; i < p.to_shrink.n; i++)
        shrink_and_print(p.to_shrink.p[i].trial, &p.to_shrink.p[i].report, &s->known, s->jobs);
    vec_done(&p.to_shrink);
    return s->goal ? s->goal->seen : !p.failed;
}
