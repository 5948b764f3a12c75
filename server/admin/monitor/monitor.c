/* monitor.c: the monitor's life cycle, and the sampling of this node's figures. */
#include "server/admin/monitor/monitor.h"

#include <net/if.h>
#include <stdlib.h>

#include "base/alloc.h"
#include "base/must.h"
#include "server/admin/endpoints/table_trends.h"
#include "server/admin/request/relay.h"

enum { STEP_US = HISTORY_STEP_S * 1000000, EARLY_US = 500000 };

/* ---- sampling ---- */

typedef struct sampler {
    monitor *monitor;
    node_figures before, now;
    char interface[IF_NAMESIZE]; /* the network interface that has listen_address */
    int64_t before_us, time_s;
    int result; /* of the last write */
    err_info err;
} sampler;

static bool schema_disagrees(node *n)
{
    for (unsigned i = 0; i < n->ring->n_endpoints; i++)
        if (verdict_schema_differs(n, &n->ring->endpoints[i]))
            return true;
    return false;
}

static own_cpu own_cpu_since(const sampler *s, int64_t elapsed_us)
{
    const machine_figures *now = &s->now.machine;
    double us = (double)(now->process_cpu_us - s->before.machine.process_cpu_us);
    double cores = elapsed_us ? us / (double)elapsed_us : 0;
    return (own_cpu){cores / now->cpus, cores / s->monitor->admin->node->n_workers};
}

static void take_sample(sampler *s)
{
    monitor *m = s->monitor;
    node *n = m->admin->node;
    int64_t now_us = env_mono_us(n->home);
    node_get_figures(n, &s->now);
    network_get_figures(s->interface, &s->now.network);
    if (!s->before_us) {
        s->before = s->now;
        s->before_us = now_us;
    }
    sample_of(&s->before, &s->now, (uint64_t)(now_us - s->before_us) / 1000, &m->latest);
    saturation_add(&m->saturation, &m->latest, own_cpu_since(s, now_us - s->before_us));
    s->before = s->now;
    s->before_us = now_us;
    m->commitlog_disk = s->now.commitlog_disk;
    disk_space_sample(&m->disk, n);
    m->pending_compactions = s->now.pending_compactions;
    m->schema_disagreements = schema_disagrees(n) ? m->schema_disagreements + 1 : 0;
}

static void write_sample(void *arg)
{
    sampler *s = arg;
    s->result = history_add(s->monitor->history, s->time_s, &s->monitor->latest, &s->err);
}

static void co_fn store_sample(sampler *s)
{
    monitor *m = s->monitor;
    env *home = m->admin->home;
    bool was_failing = s->result < 0;
    s->time_s = ((env_now_us(home) + EARLY_US) / STEP_US - 1) * HISTORY_STEP_S;
    co_lock(home, &m->history_lock);
    env_offload(home, POOL_IO, write_sample, s);
    co_unlock(home, &m->history_lock);
    if (s->result < 0 && !was_failing)
        log_warn(home->log, "Cannot write the dashboard's history: %s", s->err.text);
    else if (s->result == 0 && was_failing)
        log_info(home->log, "Writing the dashboard's history again");
}

/* All nodes sample at multiples of the step on the wall clock, so their periods coincide. False:
 * the port is stopping. */
static bool co_fn await_next_step(monitor *m)
{
    env *home = m->admin->home;
    int64_t wait_us = STEP_US + EARLY_US - (env_now_us(home) + EARLY_US) % STEP_US;
    return background_sleep_us(&m->tasks, wait_us);
}

static void co_fn run_sampler(void *arg)
{
    monitor *m = arg;
    sampler *s autofree = xzalloc(sizeof *s);
    s->monitor = m;
    network_find_interface(m->admin->node->config->listen_address, s->interface,
                           sizeof s->interface);
    take_sample(s);
    while (await_next_step(m)) {
        take_sample(s);
        store_sample(s);
        if ((s->time_s + HISTORY_STEP_S) % TREND_STEP_S == 0)
            table_trends_sample(&m->admin->table_trends, m->admin->node, s->time_s);
    }
}

void monitor_start_sampling(monitor *m)
{
    char *directory autofree =
        xprintf("%s/history", m->admin->node->config->saved_caches_directory);
    m->history = history_new(m->admin->home, directory);
    background_spawn(&m->tasks, run_sampler, m);
    recorder_start(m);
}

/* ---- what nodes ask each other ---- */

const admin_endpoint *monitor_endpoint(const char *path)
{
    static const admin_endpoint all[] = {
        {"GET", MONITOR_REPORT, reports_handle},
        {"GET", MONITOR_READINESS, readiness_handle},
        {"GET", MONITOR_SAMPLES, series_handle_samples,
         .params = {{"start_s"}, {"step_s"}, {"points"}}},
        {"GET", MONITOR_JOURNAL, recorder_handle_journal, .params = {{"from_ms"}, {"to_ms"}}},
    };
    for (size_t i = 0; i < ARRAY_LEN(all); i++)
        if (strcmp(all[i].path, path) == 0)
            return &all[i];
    return NULL;
}

int co_fn monitor_ask(admin_request *q, const char *address, const char *path)
{
    const ring *r = q->node->ring;
    q->endpoint = monitor_endpoint(path);
    return strcmp(address, r->endpoints[r->local].address) == 0 ? q->endpoint->handler(q)
                                                                : relay_call(q, address);
}

/* ---- life cycle ---- */

monitor *monitor_new(admin *a)
{
    monitor *m = xzalloc(sizeof *m);
    m->admin = a;
    background_init(&m->tasks, a->home);
    background_init(&m->collecting, a->home);
    background_init(&m->survey, a->home);
    journal_init(&m->journal);
    co_mutex_init(&m->inquiring);
    co_mutex_init(&m->history_lock);
    co_mutex_init(&m->merging);
    return m;
}

void co_fn monitor_stop(monitor *m)
{
    background_stop(&m->tasks);
    background_stop(&m->collecting);
    background_stop(&m->survey);
}

monitor *monitor_free(monitor *m)
{
    reports_free(m);
    table_trends_done(&m->admin->table_trends);
    history_free(m->history);
    buf_done(&m->huge_partitions);
    vec_done(&m->outcomes.operations);
    buf_done(&m->outcomes.snapshots.symptoms);
    journal_done(&m->journal);
    events_done(&m->events);
    free(m);
    return NULL;
}
