/* samples.c: samples the most frequently used partitions for a period (nodetool toppartitions). */
#include <stdlib.h>
#include <strings.h>
#include <sys/param.h>

#include "base/alloc.h"
#include "base/must.h"
#include "coordinator/replicas/traffic.h"
#include "server/admin/endpoints/handlers.h"
#include "server/core/key_text.h"

enum { CAPACITY_MAX = 65536, DURATION_MAX_MS = 86400000, INTERVAL_MIN_MS = 100 };
enum { CALLER_CHECK_US = 100000 }; /* no event reports that a caller has disconnected */

static const char *const names[TRAFFIC_KINDS] = {
    [TRAFFIC_READS] = "READS",
    [TRAFFIC_WRITES] = "WRITES",
    [TRAFFIC_READ_TIME] = "LOCAL_READ_TIME",
    [TRAFFIC_WRITE_SIZE] = "WRITE_SIZE",
    [TRAFFIC_CONTENTIONS] = "CAS_CONTENTIONS",
};

typedef struct sample_options {
    traffic_profile what;
    const char *keyspace; /* NULL: all */
    long duration_ms, capacity, top;
} sample_options;

static int parse_kind(admin_request *q, const char *name, unsigned *kinds)
{
    for (int i = 0; i < TRAFFIC_KINDS; i++)
        if (names[i] && strcasecmp(names[i], name) == 0) {
            *kinds |= 1u << i;
            return 0;
        }
    return err_set(&q->err, ERR_INVALID,
                   "'%s' sampler is not available from: [READS, WRITES, LOCAL_READ_TIME, "
                   "WRITE_SIZE, CAS_CONTENTIONS]",
                   name);
}

static int parse_table(admin_request *q, sample_options *w)
{
    const char *ks = request_param(q, "keyspace"), *name = request_param(q, "table");
    if (!ks && !name)
        return 0;
    if (!ks)
        return err_set(&q->err, ERR_INVALID,
                       "parameters \"keyspace\" and \"table\" must be given together");
    w->keyspace = ks;
    const table *t = NULL;
    int r = request_find_table(q, ks, name, &t);
    if (t)
        w->what.table = t->id;
    return r;
}

static int parse_options(admin_request *q, sample_options *w)
{
    *w = (sample_options){.duration_ms = 10000, .capacity = 256, .top = 10};
    int r = parse_table(q, w);
    for (unsigned i = 0; i < q->n_params && r == 0; i++)
        if (strcmp(q->params[i].name, "sampler") == 0)
            r = parse_kind(q, q->params[i].value, &w->what.kinds);
    if (!w->what.kinds)
        w->what.kinds = ~(1u << TRAFFIC_TOMBSTONE_READS);
    if (r == 0)
        r = request_number(q, "duration_ms", 1, DURATION_MAX_MS, &w->duration_ms);
    if (r == 0)
        r = request_number(q, "capacity", 1, CAPACITY_MAX, &w->capacity);
    w->what.capacity = (size_t)w->capacity;
    return r < 0 ? r : request_number(q, "top", 1, CAPACITY_MAX, &w->top);
}

/* ---- the answer ---- */

static const char *query_text(arena *a, const table *t, bytes key)
{
    return arena_printf(a, "SELECT * FROM %s.%s%s%s", t->keyspace, t->name, key.p ? " WHERE " : "",
                        key.p ? key_print_condition(a, t, key) : "");
}

/* NULL: it was dropped meanwhile, or is of another keyspace. */
static const table *table_of(const schema *s, const top_count *c, const sample_options *w,
                             bytes *ret_key)
{
    uuid id = traffic_profile_partition(c, ret_key);
    const table *t = schema_table_by_id(s, &id);
    return t && (!w->keyspace || strcmp(w->keyspace, t->keyspace) == 0) ? t : NULL;
}

static json_t *kind_json(admin_request *q, const schema *s, const top_counts *all,
                         traffic_kind kind, const sample_options *w)
{
    json_t *list = json_array();
    for (size_t i = 0; i < all->n && (long)json_array_size(list) < w->top; i++) {
        const top_count *c = all->heap[i];
        bytes key;
        const table *t = table_of(s, c, w, &key);
        if (!t || !access_may_read(q, t->keyspace, t->name))
            continue;
        const char *what = kind == TRAFFIC_READ_TIME ? query_text(&q->arena, t, key)
                                                     : key_print(&q->arena, t, key);
        json_array_append_new(
            list, json_pack("{s:s, s:s, s:I, s:I}", "table",
                            arena_printf(&q->arena, "%s.%s", t->keyspace, t->name), "value", what,
                            "count", (json_int_t)c->count, "error", (json_int_t)c->error));
    }
    return list;
}

int co_fn admin_samples(admin_request *q)
{
    coordinator *c = q->node->coordinator;
    env *e = q->node->home;
    sample_options w;
    top_counts all[TRAFFIC_KINDS];
    int r = parse_options(q, &w);
    if (r == 0)
        r = traffic_profile_begin(c, &w.what, &q->err);
    if (r < 0)
        return r;
    int64_t end = env_mono_us(e) + w.duration_ms * 1000;
    while (request_check_awaited(q) == 0 && env_mono_us(e) < end)
        env_await_change(e, MIN(end, env_mono_us(e) + CALLER_CHECK_US));
    traffic_profile_end(c, all);
    schema *s = coordinator_schema(c, e);
    q->json = json_object();
    for (int i = 0; i < TRAFFIC_KINDS; i++) {
        if (w.what.kinds & 1u << i)
            json_object_set_new(q->json, names[i], kind_json(q, s, &all[i], i, &w));
        top_counts_done(&all[i]);
    }
    schema_unref(s);
    return 0;
}

/* ---- a job that samples periodically, into the log ---- */

typedef struct sample_job {
    admin *admin;
    sample_options options;
    long interval_ms;
    char *keyspace, *table; /* "*": all */
    bool stop;
} sample_job;

/* Waits until the given time. Returns false, without further delay, if the job must end. */
static bool co_fn job_sleep_until(const sample_job *j, int64_t end_us)
{
    while (!j->stop && env_await_change(j->admin->home, end_us))
        ;
    return !j->stop;
}

/* Logs the partitions with the highest counts. */
static void log_kind(const sample_job *j, const schema *s, const top_counts *all, traffic_kind kind)
{
    const node *n = j->admin->node;
    long logged = 0;
    arena a;
    arena_init(&a, 1024);
    for (size_t i = 0; i < all->n && logged < j->options.top; i++) {
        bytes key;
        const table *t = table_of(s, all->heap[i], &j->options, &key);
        if (!t || (!j->options.keyspace && keyspace_is_system(t->keyspace)))
            continue;
        log_info(n->home->log, "Sampled %s of %s.%s, partition %s: %llu", names[kind], t->keyspace,
                 t->name, key.p ? key_text_logged(n->config, &a, s, t, key) : "(range)",
                 (unsigned long long)all->heap[i]->count);
        logged++;
    }
    arena_done(&a);
}

/* Skips its turn while an operator samples. */
static void co_fn sample_once(const sample_job *j)
{
    const node *n = j->admin->node;
    top_counts all[TRAFFIC_KINDS];
    if (traffic_profile_begin(n->coordinator, &j->options.what, NULL) < 0)
        return;
    job_sleep_until(j, env_mono_us(n->home) + j->options.duration_ms * 1000);
    traffic_profile_end(n->coordinator, all);
    schema *s = coordinator_schema(n->coordinator, n->home);
    for (int i = 0; i < TRAFFIC_KINDS; i++) {
        log_kind(j, s, &all[i], i);
        top_counts_done(&all[i]);
    }
    schema_unref(s);
}

/* Takes a sample at each interval until the job is stopped, and then frees the job. */
static void co_fn run_job(void *arg)
{
    sample_job *j = arg;
    for (int64_t next_us = 0; job_sleep_until(j, next_us);) {
        next_us = env_mono_us(j->admin->home) + j->interval_ms * 1000;
        sample_once(j);
    }
    j->admin->sample_job = NULL;
    env_signal_change(j->admin->home);
    free(j->keyspace);
    free(j->table);
    free(j);
}

void co_fn samples_stop_job(admin *a)
{
    if (a->sample_job)
        a->sample_job->stop = true;
    env_signal_change(a->home);
    while (a->sample_job && a->sample_job->stop)
        env_await_change(a->home, NO_DEADLINE);
}

static const char *name_or_all(const admin_request *q, const char *param)
{
    return request_param(q, param) ? request_param(q, param) : "*";
}

int co_fn admin_schedule_samples(admin_request *q)
{
    sample_job job = {.admin = q->admin};
    int r = parse_options(q, &job.options);
    if (r == 0)
        r = request_number(q, "interval_ms", INTERVAL_MIN_MS, DURATION_MAX_MS, &job.interval_ms);
    if (r < 0)
        return r;
    if (job.interval_ms < job.options.duration_ms)
        return err_set(&q->err, ERR_INVALID,
                       "Invalid scheduled sampling interval. Expecting interval >= duration, but "
                       "interval: %ld ms; duration: %ld ms",
                       job.interval_ms, job.options.duration_ms);
    if (q->admin->sample_job || q->admin->stopping)
        return err_set(&q->err, ERR_EXISTS,
                       "Unable to schedule sampling due to existing samplings: a node runs one "
                       "job. Stop the existing sampling job first.");
    sample_job *j = q->admin->sample_job = xmalloc(sizeof *j);
    *j = job;
    j->keyspace = xstrdup(name_or_all(q, "keyspace"));
    j->table = xstrdup(name_or_all(q, "table"));
    j->options.keyspace = job.options.keyspace ? j->keyspace : NULL;
    env_spawn(q->admin->home, run_job, j);
    return 0;
}

int co_fn admin_sample_jobs(admin_request *q)
{
    const sample_job *j = q->admin->sample_job;
    q->json = j ? json_pack("{s:[{s:s, s:s}]}", "jobs", "keyspace", j->keyspace, "table", j->table)
                : json_pack("{s:[]}", "jobs");
    return 0;
}

int co_fn admin_stop_samples(admin_request *q)
{
    const sample_job *j = q->admin->sample_job;
    const char *ks = name_or_all(q, "keyspace"), *name = name_or_all(q, "table");
    if (!j || (strcmp(ks, "*") != 0 && strcmp(ks, j->keyspace) != 0) ||
        (strcmp(name, "*") != 0 && strcmp(name, j->table) != 0))
        return err_set(
            &q->err, ERR_INVALID,
            "Unable to stop the non-existent scheduled sampling for keyspace: %s, table: %s", ks,
            name);
    samples_stop_job(q->admin);
    return 0;
}
