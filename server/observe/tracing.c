#include "server/observe/tracing.h"

#include <arpa/inet.h>
#include <stdlib.h>

#include "base/alloc.h"
#include "base/must.h"
#include "cql/auth/access.h"
#include "cql/terms/column_masks.h"
#include "server/core/node.h"

enum {
    WRITING_MAX = 256,
    QUERY_MAX = 64 << 10,
    OTHERS_WRITE_US = 50000, /* time for replicas to write their events */
};

struct tracing {
    node *node;
    tracer tracer;
    _Atomic double probability;
    atomic_uint writing; /* records that are not written yet */
};

/* One node's events of one session, until they are written. */
typedef struct record {
    node *node;
    env *env;
    trace_events events; /* its arena also holds the strings below */
    bool coordinated;    /* by this node: the members below are set */
    traced_request what;
    const char *client;
    int64_t duration_us;
} record;

/* ---- rows ---- */

static bytes inet_of(arena *a, const char *ip)
{
    uint8_t *raw = arena_alloc(a, 16);
    return inet_pton(AF_INET, ip, raw) == 1    ? bytes_of(raw, 4)
           : inet_pton(AF_INET6, ip, raw) == 1 ? bytes_of(raw, 16)
                                               : BYTES_NULL;
}

/* "127.0.0.1:9042", "[::1]:9042" */
static const char *ip_of(arena *a, const char *ip_port)
{
    const char *end = strrchr(ip_port, ':'), *from = ip_port + (*ip_port == '[');
    size_t n = end ? (size_t)(end - from) : strlen(from);
    return arena_str(a, bytes_of(from, n - (n && from[n - 1] == ']')));
}

/* Statements are traced as received, including those that were refused as invalid UTF-8. */
static bytes as_utf8(arena *a, const char *text)
{
    bytes all = bytes_str(text);
    if (type_validate(type_native(TYPE_TEXT), all, NULL) == 0)
        return all;
    char *ascii = arena_strdup(a, text);
    for (char *p = ascii; *p; p++)
        *p = *p & 0x80 ? '?' : *p;
    return bytes_str(ascii);
}

static void begin_rows(record *x, row_builder *b, const table *t, mutation *m)
{
    const config *c = x->node->config;
    int64_t now_us = env_now_us(x->env);
    bytes session = uuid_bytes(&x->events.session);
    row_builder_init(b, t, &x->events.memory, m, &session, now_us);
    b->ttl_s = (int32_t)(c->trace_type_query_ttl_ms / 1000);
    b->now_s = (int32_t)(now_us / 1000000);
}

static void put_events(record *x, const table *t, mutation *m)
{
    arena *a = &x->events.memory;
    row_builder b;
    begin_rows(x, &b, t, m);
    for (uint32_t i = 0; i < x->events.n; i++) {
        const trace_event *e = &x->events.p[i];
        uuid id = uuid_time(e->at_us, 0, env_random(x->env));
        bytes clustering = arena_copy(a, uuid_bytes(&id));
        row_builder_row(&b, &clustering);
        row_builder_set(&b, "activity", as_utf8(a, e->activity));
        row_builder_set(&b, "source", inet_of(a, x->node->config->broadcast_address));
        row_builder_set_int(&b, "source_port", x->node->config->storage_port);
        row_builder_set_int(&b, "source_elapsed", e->elapsed_us);
        row_builder_set_text(&b, "thread", arena_printf(a, "worker-%u", e->worker));
    }
}

static void put_parameter(row_builder *b, const char *name, const char *value)
{
    if (value)
        row_builder_add(b, "parameters", bytes_str(name), as_utf8(b->arena, value));
}

static void put_session(record *x, const table *t, mutation *m)
{
    arena *a = &x->events.memory;
    row_builder b;
    begin_rows(x, &b, t, m);
    row_builder_row(&b, NULL);
    row_builder_set(&b, "client", inet_of(a, x->client));
    row_builder_set_text(&b, "command", "QUERY");
    row_builder_set(&b, "coordinator", inet_of(a, x->node->config->broadcast_address));
    row_builder_set_int(&b, "coordinator_port", x->node->config->storage_port);
    row_builder_set_int(&b, "duration", x->duration_us);
    row_builder_set_text(&b, "request", x->what.request);
    row_builder_set_int(&b, "started_at", x->events.began_us / 1000);
    put_parameter(&b, "consistency_level", x->what.consistency);
    if (x->what.page_size > 0)
        put_parameter(&b, "page_size", arena_printf(a, "%d", x->what.page_size));
    put_parameter(&b, "query", x->what.query);
    put_parameter(&b, "serial_consistency_level", x->what.serial_consistency);
}

/* ---- writing ---- */

/* A failure is ignored: traces are best effort, and the client already has its answer. */
static void co_fn write_rows(record *x, const schema *s, const char *name,
                             void (*put)(record *x, const table *t, mutation *m))
{
    err_info ignored = {0};
    mutation m;
    const mutation *list = &m;
    const table *t = schema_table(s, "system_traces", name);
    put(x, t, &m);
    write_request w = {.mutations = &list, .keyspaces = &t->in, .n = 1, .cl = CL_ANY};
    coordinate_write(x->node->coordinator, REQUEST(x->env, &x->events.memory, &ignored), &w);
}

static bool has_others(const record *x)
{
    ring *r = coordinator_ring(x->node->coordinator, x->env);
    bool others = r->n_endpoints > 1;
    ring_unref(r);
    return others;
}

/* Counts one record less, and wakes tracing_finish during a drain or a stop. The stop may free the
 * node as soon as the count is zero. */
static void end_writing(node *n)
{
    env *home = n->home;
    const bool is_awaited = !node_is_steady(n);
    if (atomic_fetch_sub(&n->tracing->writing, 1) == 1 && is_awaited)
        env_signal_change(home);
}

/* Writes the session last, so that a client that sees it also finds the events of all replicas. */
static void co_fn write_record(void *arg)
{
    record *x = arg;
    env_yield(x->env); /* the answer goes first */
    schema *s = coordinator_schema(x->node->coordinator, x->env);
    if (x->events.n)
        write_rows(x, s, "events", put_events);
    if (x->coordinated && has_others(x))
        env_sleep_us(x->env, OTHERS_WRITE_US);
    if (x->coordinated)
        write_rows(x, s, "sessions", put_session);
    schema_unref(s);
    arena_done(&x->events.memory);
    end_writing(x->node);
    free(x);
}

static void start_writing(node *n, record *x)
{
    x->node = n;
    x->env = env_here();
    must(x->env);
    if (atomic_fetch_add(&n->tracing->writing, 1) < WRITING_MAX && node_is_steady(n)) {
        env_spawn(x->env, write_record, x);
        return;
    }
    end_writing(n);
    arena_done(&x->events.memory);
    free(x);
}

static void record_events(tracer *t, trace_events *events)
{
    record *x = xzalloc(sizeof *x);
    x->events = *events;
    start_writing(container_of(t, tracing, tracer)->node, x);
}

/* ---- requests of clients ---- */

double tracing_get_probability(const tracing *t)
{
    return atomic_load_explicit(&t->probability, memory_order_relaxed);
}

void tracing_set_probability(tracing *t, double probability)
{
    t->probability = probability;
}

bool tracing_draw(const tracing *t, env *e)
{
    double p = tracing_get_probability(t);
    return __builtin_expect(p > 0, 0) && (double)env_random(e) < p * 0x1p64;
}

void tracing_begin(node *n, request *rq, const uuid *session)
{
    uuid own = session ? *session : access_new_trace_id(rq);
    rq->trace = trace_new(&n->tracing->tracer, rq->env, own);
}

static const char *redacted_query(node *n, env *e, const char *text, arena *a)
{
    if (!text)
        return NULL;
    schema *s = coordinator_schema(n->coordinator, e);
    text = without_secrets(s, arena_str(a, bytes_of(text, strnlen(text, QUERY_MAX))), a);
    schema_unref(s);
    return text;
}

void tracing_end(node *n, request *rq, const traced_request *what)
{
    record *x = xzalloc(sizeof *x);
    x->duration_us = trace_elapsed_us(rq->trace, rq->env);
    trace_take(rq->trace, &x->events);
    rq->trace = trace_unref(rq->trace);
    arena *a = &x->events.memory;
    x->coordinated = true;
    x->client = ip_of(a, rq->client);
    x->what = *what;
    x->what.query = redacted_query(n, rq->env, what->query, a);
    start_writing(n, x);
}

/* ---- life cycle ---- */

tracing *tracing_new(node *n)
{
    tracing *t = xzalloc(sizeof *t);
    t->node = n;
    t->tracer.record = record_events;
    return t;
}

tracing *tracing_free(tracing *t)
{
    free(t);
    return NULL;
}

tracer *tracing_tracer(tracing *t)
{
    return &t->tracer;
}

void co_fn tracing_finish(node *n)
{
    while (atomic_load(&n->tracing->writing))
        env_await_change(n->home, NO_DEADLINE);
}
