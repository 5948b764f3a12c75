/* Thresholds of the configuration: what clients and the log are warned of, and what is refused. */
#include <inttypes.h>

#include "cql/parse/passwords.h"
#include "cql/statement/exec.h"
#include "cql/statement/expiry.h"
#include "cql/statement/sizes.h"

const cql_limits cql_limits_default = {.batch_warn_bytes = 5 << 10,
                                       .batch_fail_bytes = 50 << 10,
                                       .unlogged_partitions_warn = 10,
                                       .tombstones_warn = 1000,
                                       .changes_replication = true,
                                       .annotation_max = {128, 48}};

void cql_set_limits(cql *q, const cql_limits *l)
{
    q->limits = *l;
}

void cql_set_guardrails(cql *q, const guardrails *g)
{
    q->limits.guards = g;
}

int cql_keyspace_factor(const cql *q, unsigned nodes)
{
    enum { USUAL_FACTOR = 3 };
    const int configured = q->limits.keyspace_factor;
    return configured > 0         ? configured
           : nodes > USUAL_FACTOR ? USUAL_FACTOR
           : nodes                ? (int)nodes
                                  : 1;
}

void cql_set_keyspace_factor(cql *q, int factor)
{
    q->limits.keyspace_factor = factor;
}

bool cql_changes_replication(const cql *q)
{
    return q->limits.changes_replication;
}

void cql_set_changes_replication(cql *q, bool on)
{
    q->limits.changes_replication = on;
}

void exec_warn(exec *x, const char *text)
{
    const char **all = arena_grow(x->rq.arena, (void *)x->warnings, x->n_warnings, sizeof *all);
    all[x->n_warnings++] = text;
    x->warnings = all;
}

/* "5.123KiB" */
static const char *memory_text(arena *a, int64_t n)
{
    static const char *const units[] = {"B", "KiB", "MiB", "GiB"};
    double v = (double)n;
    unsigned u = 0;
    for (; v >= 1024 && u < 3; u++)
        v /= 1024;
    return arena_printf(a, "%.3f%s", v, units[u]);
}

/* The partitions of a batch. */
typedef struct batch_parts {
    mutation *const *ms;
    const table *const *tables;
    size_t n;
} batch_parts;

/* "[ks.t, ks.u]": each table once. */
static const char *tables_text(exec *x, const batch_parts *b)
{
    const char *text = "[";
    const table *shown[8];
    unsigned n_shown = 0;
    for (size_t i = 0; i < b->n && n_shown < ARRAY_LEN(shown); i++) {
        bool seen = false;
        for (unsigned k = 0; k < n_shown && !seen; k++)
            seen = uuid_eq(shown[k]->id, b->tables[i]->id);
        if (seen)
            continue;
        text = arena_printf(x->rq.arena, "%s%s%s", text, n_shown ? ", " : "",
                            table_text(b->tables[i], x->rq.arena));
        shown[n_shown++] = b->tables[i];
    }
    return arena_printf(x->rq.arena, "%s]", text);
}

/* Changes to one key in one keyspace are one write, also if they concern several tables. */
static bool is_one_write(const batch_parts *b)
{
    for (size_t i = 1; i < b->n; i++)
        if (!bytes_eq(b->ms[i]->key, b->ms[0]->key) ||
            strcmp(b->tables[i]->keyspace, b->tables[0]->keyspace) != 0)
            return false;
    return true;
}

static size_t count_keys(exec *x, const batch_parts *b)
{
    map seen = {.arena = x->rq.arena};
    size_t n = 0;
    for (size_t i = 0; i < b->n; i++) {
        n += !map_get(&seen, b->ms[i]->key);
        map_put(&seen, b->ms[i]->key, b->ms[i]);
    }
    return n;
}

/* merge: count a row that the batch changes several times once. */
static int64_t co_fn measure_batch(exec *x, const batch_parts *b, bool merge)
{
    int64_t size = 0;
    for (size_t i = 0; i < b->n; i++) {
        mutation m = *b->ms[i];
        if (merge)
            mutation_merge_rows(&m, x->rq.arena);
        if (merge && m.n_ranges > 1)
            m.ranges =
                ranges_normalize(m.ranges, m.n_ranges, DELETION_NONE, x->rq.arena, &m.n_ranges);
        size_t one = batch_size_of(b->tables[i], &m, x->rq.arena);
        pace_yield(&x->pace, one);
        size += (int64_t)one;
    }
    return size;
}

static int co_fn check_size(exec *x, const batch_parts *b)
{
    const cql_limits *l = &x->q->limits;
    int64_t size = measure_batch(x, b, false);
    if (size > l->batch_warn_bytes || size > l->batch_fail_bytes)
        size = measure_batch(x, b, true);
    bool fails = size > l->batch_fail_bytes;
    if (!fails && size <= l->batch_warn_bytes)
        return 0;
    int64_t limit = fails ? l->batch_fail_bytes : l->batch_warn_bytes;
    const char *text = arena_printf(
        x->rq.arena, "Batch for %s is of size %s, exceeding specified threshold of %s by %s.%s",
        tables_text(x, b), memory_text(x->rq.arena, size), memory_text(x->rq.arena, limit),
        memory_text(x->rq.arena, size - limit), fails ? " (see batch_size_fail_threshold)" : "");
    if (fails) {
        log_error(x->rq.env->log, "%s", text);
        return err_set(x->rq.err, ERR_INVALID,
                       "Batch too large: it has %s, and batch_size_fail_threshold is %s",
                       memory_text(x->rq.arena, size), memory_text(x->rq.arena, limit));
    }
    log_warn(x->rq.env->log, "%s", text);
    exec_warn(x, text);
    return 0;
}

/* Once a minute, whoever asks. */
static bool is_due(_Atomic int64_t *last_us, int64_t now_us)
{
    int64_t last = atomic_load(last_us);
    return (!last || now_us - last >= 60000000) &&
           atomic_compare_exchange_strong(last_us, &last, now_us);
}

static void warn_of_partitions(exec *x, const batch_parts *b)
{
    size_t most = (size_t)x->q->limits.unlogged_partitions_warn;
    size_t n = b->n > most ? count_keys(x, b) : 0;
    if (n <= most)
        return;
    const char *tables = tables_text(x, b);
    const char *text = arena_printf(
        x->rq.arena,
        "Unlogged batch covering %zu partitions detected against table%s %s. You should use a "
        "logged batch for atomicity, or asynchronous writes for performance.",
        n, strchr(tables, ',') ? "s" : "", tables);
    if (is_due(&x->q->unlogged_warned_us, env_now_us(x->rq.env)))
        log_warn(x->rq.env->log, "%s", text);
    exec_warn(x, text);
}

int co_fn check_batch(exec *x, bool logged, mutation *const *ms, const table *const *tables,
                      size_t n)
{
    const batch_parts b = {ms, tables, n};
    if (is_one_write(&b))
        return 0;
    int r = check_size(x, &b);
    if (r == 0 && !logged)
        warn_of_partitions(x, &b);
    return r;
}

uint32_t cql_max_expiry_s(const cql *q)
{
    return (q->limits.late_expiry ? NO_DELETION_TIME : LATE_TIME_S) - 1;
}

/* Only the limit of 2038 can be reached: the clock ends there, and a TTL is at most 20 years. */
int cql_check_late_write(cql *q, request *rq, late_write *w)
{
    static const char see[] = "or upgrade to a version where this limitation is fixed. See "
                              "CASSANDRA-14092 and CASSANDRA-14227 for more details.";
    if (q->limits.overflow_policy == OVERFLOW_CAP_NOWARN)
        return 0;
    const char *what =
        arena_printf(rq->arena,
                     "Request on table %s.%s with %sttl of %" PRId64
                     " seconds exceeds maximum supported expiration date of "
                     "2038-01-19T03:14:06+00:00",
                     w->table->keyspace, w->table->name, w->is_default ? "default " : "", w->ttl_s);
    if (q->limits.overflow_policy == OVERFLOW_REJECT)
        return err_set(rq->err, ERR_INVALID,
                       "%s. In order to avoid this use a lower TTL, change the expiration "
                       "date overflow policy %s",
                       what, see);
    w->warning = arena_printf(rq->arena,
                              "%s and will have its expiration capped to that date. In order to "
                              "avoid this use a lower TTL %s",
                              what, see);
    if (is_due(&q->capped_warned_us, env_now_us(rq->env)))
        log_warn(rq->env->log, "%s", w->warning);
    return 0;
}

static const char *tombstones_text(exec *x, uint32_t live, uint32_t met, const char *query)
{
    return arena_printf(x->rq.arena,
                        "Read %u live rows and %u tombstone cells for query %.512s "
                        "(see tombstone_warn_threshold)",
                        live, met, query);
}

void warn_of_tombstones(exec *x, uint32_t live, uint32_t met)
{
    if (met <= x->q->limits.tombstones_warn || x->warned_tombstones)
        return;
    const char *query = x->s->info.text;
    log_warn(x->rq.env->log, "%s",
             tombstones_text(x, live, met, without_literals(query, x->rq.arena)));
    exec_warn(x, tombstones_text(x, live, met, query));
    x->warned_tombstones = true;
}
