#include "server/admin/endpoints/table_trends.h"

#include <stdlib.h>

#include "base/alloc.h"
#include "base/must.h"

enum { RECENT_POINTS = 300 / TREND_STEP_S };

/* A table's counters at one moment. */
typedef struct trend_counters {
    trend_point sums;
    estimated_histogram tombstones, rows;
} trend_counters;

typedef struct table_trend {
    uuid table;
    trend_counters counters; /* at the end of the last step */
    int64_t last_step;       /* its time, in steps since 1970 */
    trend_point points[TREND_POINTS];
} table_trend;

static void read_counters(node *n, const uuid *table, trend_counters *ret)
{
    storage_table_stats x;
    storage_histograms h;
    storage_stats(n->storage, table, &x);
    storage_get_histograms(n->storage, table, &h);
    ret->sums =
        (trend_point){x.reads, x.writes, x.read_us, x.write_us, x.sstables_read, x.tombstones_read};
    ret->sums.slow_queries = (uint32_t)coordinator_slow_queries(n->coordinator, table);
    ret->tombstones = h.read_tombstones;
    ret->rows = h.read_rows;
}

static trend_point point_between(const trend_counters *from, const trend_counters *to)
{
    const trend_point *a = &from->sums, *b = &to->sums;
    trend_point p = {b->reads - a->reads,
                     b->writes - a->writes,
                     b->read_us - a->read_us,
                     b->write_us - a->write_us,
                     b->sstables_read - a->sstables_read,
                     b->tombstones_read - a->tombstones_read,
                     .slow_queries = b->slow_queries - a->slow_queries};
    for (unsigned i = 0; p.tombstones_read && i < ESTIMATED_BUCKETS; i++)
        if (to->tombstones.counts[i] != from->tombstones.counts[i])
            p.max_tombstones = (uint32_t)estimated_histogram_limit(i);
    for (unsigned i = 0; p.reads && i < ESTIMATED_BUCKETS; i++) {
        if (to->rows.counts[i] <= from->rows.counts[i])
            continue;
        p.max_rows = estimated_histogram_limit(i);
        p.rows_read += p.max_rows * (to->rows.counts[i] - from->rows.counts[i]);
    }
    return p;
}

static void point_add(trend_point *to, const trend_point *p)
{
    to->reads += p->reads;
    to->writes += p->writes;
    to->read_us += p->read_us;
    to->write_us += p->write_us;
    to->sstables_read += p->sstables_read;
    to->tombstones_read += p->tombstones_read;
    to->slow_queries += p->slow_queries;
    to->rows_read += p->rows_read;
    if (p->max_rows > to->max_rows)
        to->max_rows = p->max_rows;
    if (p->max_tombstones > to->max_tombstones)
        to->max_tombstones = p->max_tombstones;
}

static trend_point point_at(const table_trend *t, int64_t step)
{
    bool kept = t && step <= t->last_step && step > t->last_step - TREND_POINTS;
    return kept ? t->points[step % TREND_POINTS] : (trend_point){0};
}

/* ---- sampling ---- */

static void sample_table(map *all, node *n, const uuid *table, int64_t step)
{
    trend_counters now;
    read_counters(n, table, &now);
    table_trend *t = map_get(all, uuid_bytes(table));
    if (!t && !now.sums.reads && !now.sums.writes && !now.sums.slow_queries)
        return;
    if (!t) {
        t = xzalloc(sizeof *t);
        t->table = *table;
        t->last_step = step;
        map_put(all, uuid_bytes(&t->table), t);
    }
    for (int64_t i = 1; i <= step - t->last_step && i <= TREND_POINTS; i++) /* the clock may jump */
        t->points[(t->last_step + i) % TREND_POINTS] = (trend_point){0};
    t->points[step % TREND_POINTS] = point_between(&t->counters, &now);
    t->counters = now;
    t->last_step = step;
}

/* Of the tables that the schema lacks; NULL: of all. */
static void forget_dropped(map *all, const schema *s)
{
    const map_slot *slot;
    for (size_t i = 0; (slot = map_next(all, &i));) {
        table_trend *t = slot->value;
        if (s && schema_table_by_id(s, &t->table))
            continue;
        map_del(all, slot->key);
        free(t);
    }
}

void co_fn table_trends_sample(map *all, node *n, int64_t time_s)
{
    schema *s = coordinator_schema(n->coordinator, n->home);
    forget_dropped(all, s);
    for (unsigned i = 0; i < s->n_tables; i++) {
        if (!(s->tables[i]->flags & TABLE_VIRTUAL))
            sample_table(all, n, &s->tables[i]->id, time_s / TREND_STEP_S);
        env_yield_if_due(n->home);
    }
    schema_unref(s);
}

void table_trends_done(map *all)
{
    forget_dropped(all, NULL);
    map_done(all);
}

/* ---- reading ---- */

/* The step that is running. */
static int64_t current_step(node *n)
{
    return env_now_us(n->home) / 1000000 / TREND_STEP_S;
}

static trend_point point_since_sample(const table_trend *t, node *n, const uuid *table)
{
    static const trend_counters none;
    trend_counters now;
    read_counters(n, table, &now);
    return point_between(t ? &t->counters : &none, &now);
}

trend_point table_trends_recent(const map *all, node *n, const uuid *table)
{
    const table_trend *t = map_get(all, uuid_bytes(table));
    trend_point sum = point_since_sample(t, n, table);
    for (int64_t i = 1, step = current_step(n); i <= RECENT_POINTS; i++) {
        trend_point p = point_at(t, step - i);
        point_add(&sum, &p);
    }
    return sum;
}

static void append_point(json_t *series, const trend_point *p)
{
    const struct {
        const char *name;
        uint64_t value;
    } fields[] = {{"reads", p->reads},
                  {"writes", p->writes},
                  {"read_us", p->read_us},
                  {"write_us", p->write_us},
                  {"sstables_read", p->sstables_read},
                  {"tombstones_read", p->tombstones_read},
                  {"max_tombstones", p->max_tombstones},
                  {"slow_queries", p->slow_queries}};
    for (size_t i = 0; i < ARRAY_LEN(fields); i++) {
        if (!json_object_get(series, fields[i].name))
            json_object_set_new(series, fields[i].name, json_array());
        json_array_append_new(json_object_get(series, fields[i].name),
                              json_integer((json_int_t)fields[i].value));
    }
}

json_t *table_trends_json(const map *all, node *n, const uuid *table)
{
    const table_trend *t = map_get(all, uuid_bytes(table));
    int64_t end = current_step(n), first = end - TREND_POINTS;
    int64_t started = n->info.started_us / 1000000 / TREND_STEP_S;
    json_t *series = json_object();
    if (started > first)
        first = started < end ? started : end;
    for (int64_t step = first; step <= end; step++) {
        trend_point p = step < end ? point_at(t, step) : point_since_sample(t, n, table);
        append_point(series, &p);
    }
    return json_pack("{s:I, s:I, s:i, s:o}", "start_ms", (json_int_t)first * TREND_STEP_S * 1000,
                     "end_ms", (json_int_t)env_now_us(n->home) / 1000, "step_s", TREND_STEP_S,
                     "series", series);
}
