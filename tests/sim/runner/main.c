/* The simulator's command line. scripts/sim describes the options.
 *
 * ILION_SIM_SEEDS, if set, replaces the COUNT of every -n above 1. ILION_SIM_STRIDE shortens the
 * workloads that try every disk operation.
 */
#include <inttypes.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include "base/must.h"
#include "runtime/sim/surprises.h"
#include "tests/sim/runner/search.h"
#include "tests/sim/runner/shrink.h"

static const workload *const workloads[] = {
#define WORKLOAD(name) &workload_##name,
#include "tests/sim/workloads.def"
#undef WORKLOAD
};

typedef struct options {
    search search;
    const char *seeds_file, *goal;
    trial_output output;
    bool shrinks, lists;
} options;

static _Noreturn void refuse(const char *problem, const char *text)
{
    fprintf(stderr, "sim: %s%s; see scripts/sim --help\n", problem, text);
    exit(2);
}

static const workload *find_workload(const char *name)
{
    for (size_t i = 0; i < ARRAY_LEN(workloads); i++)
        if (strcmp(workloads[i]->name, name) == 0)
            return workloads[i];
    refuse("no workload ", name);
}

static const known_failure *find_goal(const known_failures *known, const char *name)
{
    for (size_t i = 0; i < known->n; i++)
        if (strcmp(known->p[i].name, name) == 0)
            return &known->p[i];
    refuse("no known failure ", name);
}

static uint64_t parse_number(const char *text)
{
    char *end;
    uint64_t n = strtoull(text, &end, 10);
    if (*end || !n || text[0] == '-')
        refuse("not a positive number: ", text);
    return n;
}

static int64_t parse_seconds(const char *text)
{
    char *unit;
    int64_t n = strtoll(text, &unit, 10);
    n *= !strcmp(unit, "h") ? 3600 : !strcmp(unit, "m") ? 60 : !strcmp(unit, "s");
    if (n <= 0)
        refuse("not a duration such as 90s, 30m or 1h: ", text);
    return n;
}

static unsigned count_cores(void)
{
    cpu_set_t cores;
    return sched_getaffinity(0, sizeof cores, &cores) == 0 ? (unsigned)CPU_COUNT(&cores) : 1;
}

/* Its lines are "WORKLOAD SEED  what it found". */
static void read_seeds(const char *path, search *s)
{
    char line[512], name[32], seed[TRIAL_TEXT];
    FILE *f = fopen(path, "re");
    if (!f)
        refuse("cannot read ", path);
    while (fgets(line, sizeof line, f)) {
        trial t = {s->workload};
        if (sscanf(line, "%31s %63s", name, seed) != 2 || name[0] == '#' ||
            find_workload(name) != s->workload)
            continue;
        if (!trial_parse(seed, &t))
            refuse("not a seed: ", seed);
        vec_push(&s->listed, t);
    }
    fclose(f);
}

static void parse_option(int option, options *o)
{
    search *s = &o->search;
    switch (option) {
    case 'w':
        s->workload = find_workload(optarg);
        break;
    case 'n':
        s->count = parse_number(optarg);
        break;
    case 'f':
        s->first = parse_number(optarg);
        break;
    case 'j':
        s->jobs = (unsigned)parse_number(optarg);
        break;
    case 't':
        s->seconds = parse_seconds(optarg);
        break;
    case 'k':
        known_read(optarg, &s->known);
        break;
    case 'g':
        o->goal = optarg;
        break;
    case 's':
        o->seeds_file = optarg;
        break;
    case 'q':
        o->output = OUTPUT_ERRORS;
        break;
    case 'b':
        o->output = OUTPUT_STORY;
        break;
    case 'd':
        o->output = OUTPUT_DEBUG;
        break;
    case 'm':
        o->shrinks = true;
        break;
    case 'l':
        o->lists = true;
        break;
    default:
        refuse("unknown option", "");
    }
}

/* It runs in this process, so that a debugger can follow it. */
static bool replay(const trial *t, const options *o)
{
    outcome r;
    char text[TRIAL_TEXT];
    trial_run(t, o->output, &r);
    const known_failure *known = known_match(&o->search.known, &r.report);
    printf("seed %s of %s: %s\n", trial_format(t, text), t->workload->name,
           r.report.failure[0] ? r.report.failure : "holds");
    if (r.report.symptom[0])
        printf("%s, with:%s\n", r.report.symptom, r.report.circumstances);
    if (known)
        printf("This is the known failure %s: %s\n", known->name, known->text);
    printf("%.3f s, %" PRIu64 " operations (%" PRIu64 " acknowledged), %" PRIu64 " faults, %" PRIu64
           " turns, %" PRIu64 " connections (%" PRIu64 " reset), %" PRIu64
           " segments; trace %016" PRIx64 "\n",
           (double)r.virtual_us / 1e6, r.report.operations, r.report.acknowledged, r.report.faults,
           r.stats.turns, r.stats.connects, r.stats.resets, r.stats.segments, r.trace);
    return !r.report.failure[0];
}

static bool shrink(const trial *t, const search *s)
{
    outcome o;
    child c = {*t};
    child_start(&c);
    children_wait(&c, 1, &o);
    if (o.report.failure[0])
        shrink_and_print(*t, &o.report, &s->known, s->jobs);
    else
        printf("The seed holds, so there is nothing to shrink\n");
    return !o.report.failure[0];
}

static bool run_one(const options *o, const char *seed)
{
    trial t = {o->search.workload};
    if (!trial_parse(seed, &t))
        refuse("not a seed: ", seed);
    return o->shrinks ? shrink(&t, &o->search) : replay(&t, o);
}

/* A search by time begins at a new seed each time. */
static bool run_many(options *o)
{
    search *s = &o->search;
    if (o->shrinks || (!s->count && !s->seconds && !o->seeds_file))
        refuse("give a seed, or for a search -n or -t", "");
    if (s->count > 1 && getenv("ILION_SIM_SEEDS"))
        s->count = parse_number(getenv("ILION_SIM_SEEDS"));
    if (!s->first)
        s->first = s->seconds ? (uint64_t)time(NULL) % 1000000 * 1000 : 1;
    if (!s->count && s->seconds)
        s->count = UINT64_MAX;
    if (o->seeds_file)
        read_seeds(o->seeds_file, s);
    s->goal = o->goal ? find_goal(&s->known, o->goal) : NULL;
    return search_run(s);
}

int main(int argc, char **argv)
{
    static options o = {.search.workload = &workload_everything, .output = OUTPUT_LOGS};
    o.search.jobs = count_cores();
    for (int option; (option = getopt(argc, argv, "w:n:f:j:t:k:g:s:qbdml")) != -1;)
        parse_option(option, &o);
    for (size_t i = 0; o.lists && i < ARRAY_LEN(workloads); i++)
        printf("%-26s %s\n", workloads[i]->name, workloads[i]->what);
    rare_paths_count();
    return !(o.lists || (optind < argc ? run_one(&o, argv[optind]) : run_many(&o)));
}
