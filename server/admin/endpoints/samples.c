/* samples.c: samples the most frequently used partitions for a period (nodetool toppartitions). */
#include <stdlib.h>
#include <strings.h>

#include "base/must.h"
#include "coordinator/replicas/samples.h"
#include "server/admin/endpoints/handlers.h"
#include "server/core/key_text.h"

enum { CAPACITY_MAX = 65536, DURATION_MAX_MS = 86400000, BRIEF_MS = 5000, PAUSE_US = 100000 };

static const char *const names[SAMPLE_KINDS] = {
    [SAMPLE_READS] = "READS",
    [SAMPLE_WRITES] = "WRITES",
    [SAMPLE_READ_TIME] = "LOCAL_READ_TIME",
    [SAMPLE_WRITE_SIZE] = "WRITE_SIZE",
    [SAMPLE_CONTENTIONS] = "CAS_CONTENTIONS",
};

typedef struct sample_options {
    sampling what;
    uuid table;
    long duration_ms, capacity, top;
} sample_options;

static int parse_kind(admin_request *q, const char *name, unsigned *kinds)
{
    for (int i = 0; i < SAMPLE_KINDS; i++)
        if (strcasecmp(names[i], name) == 0) {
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
    if (!ks || !name)
        return err_set(&q->err, ERR_INVALID,
                       "parameters \"keyspace\" and \"table\" must be given together");
    schema *s = coordinator_schema(q->node->coordinator, q->node->home);
    const table *t = schema_table(s, ks, name);
    int r = t ? 0 : schema_keyspace(s, ks) ? no_table(q, ks, name) : no_keyspace(q, ks);
    if (t) {
        w->table = t->id;
        w->what.table = &w->table;
    }
    schema_unref(s);
    return r;
}

static int parse_options(admin_request *q, sample_options *w)
{
    int r = parse_table(q, w);
    for (unsigned i = 0; i < q->n_params && r == 0; i++)
        if (strcmp(q->params[i].name, "sampler") == 0)
            r = parse_kind(q, q->params[i].value, &w->what.kinds);
    if (!w->what.kinds)
        w->what.kinds = (1u << SAMPLE_KINDS) - 1;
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
                        key.p ? key_condition(a, t, key) : "");
}

static json_t *kind_json(admin_request *q, const schema *s, const top_counts *all, sample_kind kind,
                         long top)
{
    json_t *list = json_array();
    for (size_t i = 0; i < all->n && (long)i < top; i++) {
        const top_count *c = all->heap[i];
        uuid id = sample_table(c);
        const table *t = schema_table_by_id(s, &id);
        bytes key = sample_partition(c);
        if (!t /* dropped meanwhile */ || !access_may_read(q, t->keyspace, t->name))
            continue;
        const char *what =
            kind == SAMPLE_READ_TIME ? query_text(&q->arena, t, key) : key_text(&q->arena, t, key);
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
    sample_options w = {.duration_ms = 10000, .capacity = 256, .top = 10};
    top_counts all[SAMPLE_KINDS];
    int r = parse_options(q, &w);
    if (r == 0)
        r = samples_begin(c, &w.what, &q->err);
    if (r < 0)
        return r;
    int64_t end = env_mono_us(e) + w.duration_ms * 1000;
    for (int64_t now; (now = env_mono_us(e)) < end && request_check_awaited(q) == 0;)
        env_sleep_us(e, end - now < PAUSE_US ? end - now : PAUSE_US);
    samples_end(c, all);
    schema *s = coordinator_schema(c, e);
    q->json = json_object();
    for (int i = 0; i < SAMPLE_KINDS; i++) {
        if (w.what.kinds & 1u << i)
            json_object_set_new(q->json, names[i], kind_json(q, s, &all[i], i, w.top));
        top_counts_done(&all[i]);
    }
    schema_unref(s);
    return 0;
}

/* ---- GET, as earlier releases send it ---- */

bool samples_is_brief(const admin_request *q)
{
    const char *ms = request_param(q, "duration_ms");
    return ms && strtol(ms, NULL, 10) <= BRIEF_MS;
}

int samples_refuse_get(admin_request *q)
{
    q->status = HTTP_STATUS_METHOD_NOT_ALLOWED;
    return err_set(&q->err, ERR_INVALID,
                   "A sampling must be started with POST. Upgrade the client, or set "
                   "admin_allow_get_samples: true in cassandra.yaml");
}
