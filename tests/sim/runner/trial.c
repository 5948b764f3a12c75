#include "tests/sim/runner/trial.h"

#include <ctype.h>
#include <inttypes.h>
#include <malloc.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/time.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/must.h"
#include "base/sanitizers.h"

enum { CPU_LIMIT_S = WITH_ASAN || WITH_TSAN ? 3000 : 300, TURNS_MAX = 2000000 };

/* Present in a build for scripts/coverage. */
extern void write_coverage(void) __asm__("__gcov_dump") __attribute__((weak));

bool trial_parse(const char *text, trial *ret)
{
    char *end;
    ret->seed = strtoull(text, &end, 10);
    ret->variant = *end == '.' ? (unsigned)strtoul(end + 1, &end, 10) : 0;
    ret->omitted = *end == '-' ? strtoull(end + 1, &end, 16) : 0;
    return isdigit((unsigned char)text[0]) && !*end;
}

const char *trial_format(const trial *t, char ret[TRIAL_TEXT])
{
    size_t n = (size_t)snprintf(ret, TRIAL_TEXT, "%" PRIu64, t->seed);
    if (t->variant)
        n += (size_t)snprintf(ret + n, TRIAL_TEXT - n, ".%u", t->variant);
    if (t->omitted)
        snprintf(ret + n, TRIAL_TEXT - n, "-%" PRIx64, t->omitted);
    return ret;
}

/* ---- in this process ---- */

typedef struct run {
    const trial *trial;
    sim *s;
    trial_output output;
    sim_report *report;
} run;

static void run_main(void *arg)
{
    run *r = arg;
    r->trial->workload->run(r->s, r->trial->seed, r->report);
}

static void print_line(void *arg, int64_t mono_us, const char *node, log_level level,
                       const char *text)
{
    static const char *const names[] = {"debug", "info", "WARN", "ERROR"};
    const run *r = arg;
    if (r->output != OUTPUT_STORY)
        printf("%11.6f %-5s %-5s %s\n", (double)mono_us / 1e6, node, names[level], text);
    else if (level == LOG_INFO && strcmp(node, sim_node_name(sim_home(r->s))) == 0)
        printf("%8.2f s  %s\n", (double)mono_us / 1e6, text);
    fflush(stdout);
}

static void fail(sim_report *report, const char *symptom, const char *text)
{
    if (report->failure[0])
        return;
    snprintf(report->symptom, sizeof report->symptom, "%s", symptom);
    report_failure(report, "%s", text);
}

void trial_run(const trial *t, trial_output output, outcome *ret)
{
    static const log_level levels[] = {[OUTPUT_ERRORS] = LOG_ERROR,
                                       [OUTPUT_STORY] = LOG_INFO,
                                       [OUTPUT_LOGS] = LOG_INFO,
                                       [OUTPUT_DEBUG] = LOG_DEBUG};
    run r = {t, sim_new(t->seed ^ (uint64_t)t->variant << 48), output, &ret->report};
    *ret = (outcome){.report.omitted = t->omitted};
    if (output != OUTPUT_NONE)
        sim_log(r.s, levels[output], print_line, &r);
    sim_limit(r.s, t->workload->turns_max ? t->workload->turns_max : TURNS_MAX);
    if (!sim_run_main(r.s, run_main, &r))
        fail(r.report, "endless",
             sim_ran_away(r.s) ? "the run exceeds its limit of events"
                               : "deadlock: no event is left");
    ret->trace = sim_trace(r.s);
    ret->virtual_us = env_mono_us(sim_env(r.s));
    ret->stats = sim_get_stats(r.s);
}

/* ---- in a child ---- */

static void child_main(const child *c)
{
    /* The limit is one of processor time, because the machine may be busy with other things. */
    setitimer(ITIMER_PROF, &(struct itimerval){.it_value.tv_sec = CPU_LIMIT_S}, NULL);
    if (c->poisons_heap)
        mallopt(M_PERTURB, 0x5a);
    trial_run(&c->trial, c->output, c->shared);
    if (write_coverage)
        write_coverage();
    _exit(0);
}

void child_start(child *c)
{
    fflush(NULL);
    c->shared =
        mmap(NULL, sizeof *c->shared, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (c->shared == MAP_FAILED || (c->pid = fork()) < 0) {
        perror("starting a run");
        exit(2);
    }
    if (c->pid == 0)
        child_main(c);
}

child *children_wait(child *all, unsigned n, outcome *ret)
{
    int status;
    char text[64];
    pid_t pid = wait(&status);
    child *c = all;
    while (c < all + n && c->pid != pid)
        c++;
    must(c < all + n);
    *ret = *c->shared;
    munmap(c->shared, sizeof *c->shared);
    c->pid = 0;
    if (WIFSIGNALED(status) && WTERMSIG(status) == SIGPROF) {
        snprintf(text, sizeof text, "not done after %d s of work", CPU_LIMIT_S);
        fail(&ret->report, "endless", text);
    } else if (status) {
        snprintf(text, sizeof text, "died (status %#x)", status);
        fail(&ret->report, "crash", text);
    }
    return c;
}
