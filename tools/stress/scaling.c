#include "tools/stress/scaling.h"

#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>

#include "base/alloc.h"
#include "base/must.h"
#include "tools/stress/own_node.h"

enum { CONNECTIONS_MIN = 64, CONNECTIONS_PER_WORKER = 4, IN_FLIGHT = 32, IN_FLIGHT_OF_ONE = 1024 };

typedef struct load {
    const char *name;
    stress_kind kind;
    bool conditional, one_connection;
} load;

/* Reads come before the writes, so that they find the same files whatever those achieve. */
static const load LOADS[] = {
    {"read", STRESS_READ},
    {"read", STRESS_READ, .one_connection = true},
    {"write", STRESS_WRITE},
    {"write", STRESS_WRITE, .one_connection = true},
    {"counter", STRESS_COUNTER},
    {"counter", STRESS_COUNTER, .one_connection = true},
    {"conditional", STRESS_WRITE, .conditional = true},
    {"conditional", STRESS_WRITE, .conditional = true, .one_connection = true},
};

static unsigned usable_cpus(void)
{
    cpu_set_t allowed;
    return sched_getaffinity(0, sizeof allowed, &allowed) == 0 ? (unsigned)CPU_COUNT(&allowed) : 1;
}

unsigned scaling_default_workers(void)
{
    return MIN(SCALING_WORKERS_MAX, MAX(1, usable_cpus() * 2 / 3));
}

unsigned scaling_client_threads(unsigned workers)
{
    return (workers + 1) / 2;
}

/* ---- clients on several threads ---- */

typedef struct client_thread {
    env *home, *env;
    stress_options o;
    stress_totals totals;
    int64_t cpu_ns;
    err_info err;
} client_thread;

static int co_fn run_client(void *arg, err_info *err)
{
    client_thread *t = arg;
    int64_t before_ns = env_cpu_ns(t->env);
    int r = stress_measure(t->env, &t->o, &t->totals, err);
    t->cpu_ns = env_cpu_ns(t->env) - before_ns;
    return r;
}

static void co_fn call_client(void *arg, unsigned i)
{
    client_thread *t = (client_thread *)arg + i;
    env_call_job(t->home, t->env, run_client, t, &t->err);
}

typedef struct measurement {
    double operations, per_second;
    double client_share; /* the time that the busiest client thread was on a CPU */
    cpu_use node;
} measurement;

/* Divides the connections among n threads. */
static int co_fn run_clients(env *e, const stress_options *o, unsigned n, measurement *sum,
                             err_info *err)
{
    autofree client_thread *all = xzalloc(n * sizeof *all);
    for (unsigned i = 0; i < n; i++) {
        all[i] = (client_thread){e, e->peers[i], *o};
        all[i].o.connections = (o->connections + i) / n;
    }
    env_each(e, n, n, call_client, all);
    for (const client_thread *t = all; t < all + n; t++) {
        if (t->err.code)
            return (*err = t->err).code;
        sum->operations += (double)t->totals.operations;
        sum->per_second += (double)t->totals.operations / t->totals.seconds;
        sum->client_share = MAX(sum->client_share, (double)t->cpu_ns / 1e9 / t->totals.seconds);
    }
    return 0;
}

/* ---- one node ---- */

typedef struct series {
    env *env;
    stress_options base;
    unsigned workers;
    own_node node;
    double of_one_worker[ARRAY_LEN(LOADS)]; /* operations a second */
} series;

/* Creates the tables, and writes every key that is read later. */
static int co_fn fill(const series *s, err_info *err)
{
    stress_options o = s->base;
    stress_totals ignored;
    o.setup = o.sequential = true;
    o.in_flight = IN_FLIGHT;
    o.kind = STRESS_COUNTER;
    o.operations = 1;
    int r = stress_measure(s->env, &o, &ignored, err);
    o.kind = STRESS_WRITE;
    o.operations = o.keys;
    return r < 0 ? r : stress_measure(s->env, &o, &ignored, err);
}

static stress_options options_of(const series *s, const load *l)
{
    stress_options o = s->base;
    o.kind = l->kind;
    o.conditional = l->conditional;
    o.connections =
        l->one_connection ? 1 : MAX(CONNECTIONS_MIN, CONNECTIONS_PER_WORKER * s->workers);
    o.in_flight = l->one_connection ? IN_FLIGHT_OF_ONE : IN_FLIGHT;
    return o;
}

static int co_fn measure_load(series *s, unsigned i, err_info *err)
{
    const stress_options o = options_of(s, &LOADS[i]);
    measurement m = {0};
    thread_times before = own_node_times(&s->node);
    int r =
        run_clients(s->env, &o, MIN(o.connections, scaling_client_threads(s->workers)), &m, err);
    m.node = own_node_use_since(&s->node, &before);
    vec_done(&before);
    if (r < 0)
        return r;
    if (s->workers == 1)
        s->of_one_worker[i] = m.per_second;
    printf("%7u  %-11s  %11u  %9u  %10.0f  %8.2f  %9.2f  %7.1f  %6.0f%%\n", s->workers,
           LOADS[i].name, o.connections, o.in_flight, m.per_second,
           m.per_second / s->of_one_worker[i], 1e6 * m.node.total_s / m.operations,
           m.node.total_s / m.node.busiest_s, 100 * m.client_share);
    fflush(stdout);
    return 0;
}

static int co_fn measure_node(series *s, err_info *err)
{
    int r = own_node_start(s->workers, &s->node, err);
    if (r < 0)
        return r;
    s->base.port = s->node.port;
    r = fill(s, err);
    for (unsigned i = 0; i < ARRAY_LEN(LOADS) && r == 0; i++)
        r = measure_load(s, i, err);
    own_node_stop(&s->node);
    return r;
}

int co_fn scaling_run(env *e, const stress_options *o, unsigned most_workers, err_info *err)
{
    series s = {e, *o, 1};
    unsigned threads = most_workers + scaling_client_threads(most_workers);
    s.base.setup = false;
    s.base.quiet = s.base.timestamps = true;
    s.base.read_percent = 0;
    if (threads > usable_cpus())
        fprintf(stderr,
                "ilion-stress: %u workers and their clients need %u CPUs, and there are %u. Only "
                "the balance is meaningful where they share CPUs.\n",
                most_workers, threads, usable_cpus());
    puts("workers  load         connections  in flight       ops/s  speed-up  CPU us/op  balance  "
         "clients");
    for (;; s.workers = MIN(2 * s.workers, most_workers)) {
        int r = measure_node(&s, err);
        if (r < 0 || s.workers == most_workers)
            return r;
    }
}
