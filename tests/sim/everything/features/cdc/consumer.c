/* consumer.c: runs the follower of ilion-cdc, and applies its lines as they come, as
 * examples/sqlite-copy.py does. It ignores their timestamps and marks. The follower is killed now
 * and then, and resumes from a checkpoint. */
#include <jansson.h>

#include "base/must.h"
#include "tests/sim/everything/features/cdc/cdc.h"
#include "tests/sim/everything/nodetool.h"
#include "tools/cdc/follower.h"

typedef struct consumer {
    source source;
    sink sink;
    cdc_model *model;
    host *via;               /* it changes only after a failure */
    sim_query changes, rest; /* the last query of changes, and the last other one */
    size_t next_row;         /* of `changes` */
    bool has_checkpoint;
    checkpoint saved;
} consumer;

/* ---- lines ---- */

static bool is_true(const json_t *line, const char *name)
{
    return json_is_true(json_object_get(line, name));
}

static int64_t integer_at(const json_t *line, const char *object, const char *name)
{
    return json_integer_value(json_object_get(json_object_get(line, object), name));
}

/* The rows behind a bound of a range. */
static uint64_t rows_behind(const json_t *line, bool is_end)
{
    const char *name = is_end ? "end" : "start";
    if (!json_object_size(json_object_get(line, name)))
        return is_end ? 0 : UINT64_MAX;
    bool is_after_row = is_end ? is_true(line, "end_inclusive") : !is_true(line, "start_inclusive");
    return UINT64_MAX << integer_at(line, name, "c") << is_after_row;
}

/* With the values of the member `columns` or `after`. */
static edit co_fn edit_of(const cdc_model *m, const json_t *line, const char *member)
{
    const char *operation = json_string_value(json_object_get(line, "operation"));
    uint64_t p = (uint64_t)(integer_at(line, "key", "k") - m->first_key),
             c = (uint64_t)integer_at(line, "key", "c");
    if (p >= PARTITIONS || c >= ROWS)
        world_fail(m->world, "invented-value", "ilion-cdc prints a key that no client wrote");
    edit e = {CDC_ROW_DELETE, (unsigned)p, UINT64_C(1) << c, (1u << COLUMNS) - 1};
    if (!strcmp(operation, "delete_partition") || !strcmp(operation, "delete_range"))
        e.rows = rows_behind(line, false) & ~rows_behind(line, true);
    if (!strncmp(operation, "delete", strlen("delete")))
        return e;
    bool is_update =
        !strcmp(operation, "update") || json_is_false(json_object_get(line, "inserted"));
    e = (edit){is_update ? CDC_UPDATE : CDC_INSERT, e.partition, e.rows};
    for (unsigned i = 0; i < COLUMNS; i++) {
        const json_t *value =
            json_object_get(json_object_get(line, member), (char[]){(char)('a' + i), 0});
        e.columns |= value ? 1u << i : 0;
        e.values[i] = (int)json_integer_value(value);
    }
    return e;
}

static void apply(edit e, table_state *copy)
{
    EACH_ROW (c, e.rows) {
        row_state *r = &copy->rows[e.partition][c];
        r->is_inserted = e.operation == CDC_INSERT || (e.operation == CDC_UPDATE && r->is_inserted);
        for (unsigned i = 0; i < COLUMNS; i++)
            if (e.columns >> i & 1)
                r->values[i] = e.values[i];
    }
}

static int64_t time_of(const cdc_model *m, const json_t *line)
{
    arena a;
    bytes ms;
    arena_init(&a, 64);
    must(type_from_text(&a, type_native(TYPE_TIMESTAMP),
                        bytes_str(json_string_value(json_object_get(line, "time"))), &ms,
                        NULL) == 0);
    int64_t time_us = number_of(ms) * 1000 - m->epoch_us;
    arena_done(&a);
    return time_us;
}

static void co_fn take_line(cdc_model *m, bytes text)
{
    json_t *line = json_loadb((const char *)text.p, text.n, JSON_REJECT_DUPLICATES, NULL);
    sim_say_detail(m->world->sim, "ilion-cdc prints %.*s", (int)text.n, (const char *)text.p);
    if (!line || is_true(line, "unverified"))
        world_fail(m->world, "bad-answer", "ilion-cdc prints %.*s", (int)text.n,
                   (const char *)text.p);
    const char *operation = json_string_value(json_object_get(line, "operation"));
    const bool is_reset = !strcmp(operation, "truncate");
    if (is_reset && (!m->has_dropped_column || strcmp(json_text_of(line, "cause"), "schema") != 0))
        world_fail(m->world, "bad-answer", "without a cause, ilion-cdc prints %.*s", (int)text.n,
                   (const char *)text.p);
    if (is_reset)
        m->copy = (table_state){0};
    else
        apply(edit_of(m, line, json_object_get(line, "after") ? "after" : "columns"), &m->copy);
    if (!is_reset && !is_true(line, "correction") && strcmp(operation, "snapshot"))
        vec_push(&m->delivered, (change){edit_of(m, line, "columns"), time_of(m, line)});
    json_decref(line);
}

static int co_fn flush(sink *s, err_info *e)
{
    consumer *c = container_of(s, consumer, sink);
    (void)e;
    for (size_t at = 0, n; at < s->lines.n; at += n + 1) {
        n = (size_t)((uint8_t *)memchr(s->lines.p + at, '\n', s->lines.n - at) - s->lines.p) - at;
        take_line(c->model, bytes_of(s->lines.p + at, n));
    }
    s->lines.n = 0;
    return 0;
}

/* The program saves a checkpoint only when its consumer has caught up. */
static int co_fn mark(sink *s, const checkpoint *at, err_info *e)
{
    consumer *c = container_of(s, consumer, sink);
    cdc_model *m = c->model;
    flush(s, e);
    if (!c->has_checkpoint && m->takes_snapshot)
        m->followed_us = at->position_ms * 1000 - m->epoch_us + m->clock_error_us + CDC_CLOSE_US;
    if (!c->has_checkpoint || world_choose(m->world, 3))
        c->saved = *at;
    c->has_checkpoint = true;
    if (!at->owes_snapshot)
        m->position_us =
            (at->unsettled_ms ? at->unsettled_ms : at->position_ms) * 1000 - m->epoch_us;
    return 0;
}

static int forget_columns(sink *s, err_info *e)
{
    (void)e;
    container_of(s, consumer, sink)->saved.columns = COLUMNS_UNKNOWN;
    return 0;
}

static void warn(sink *s, const char *text)
{
    sim_say_detail(container_of(s, consumer, sink)->model->world->sim, "ilion-cdc warns: %s", text);
}

/* ---- queries ---- */

/* The operator stops the consumer while the keyspace promises nothing. */
static bool has_work(const cdc_model *m)
{
    return space_promises(m->space, world_now(m->world)) &&
           (m->world->clients_run || m->position_us < m->wanted_us);
}

/* The driver joins the pages of a query. Those of changes are cut again, anywhere in a change. */
static native_rows next_page(consumer *c)
{
    native_rows page = c->changes.rows;
    size_t left = page.n_rows - c->next_row, most = 1 + world_choose(c->model->world, 40);
    page.values += c->next_row * page.n_columns;
    page.n_rows = left < most ? left : most;
    page.paging_state = left > most ? BYTES_LIT("more") : BYTES_NULL;
    c->next_row += page.n_rows;
    return page;
}

static int co_fn run_query(consumer *c, const page_request *p, sim_query *q, err_info *e)
{
    cdc_model *m = c->model;
    world *w = m->world;
    query_done(q);
    *q = (sim_query){p->cl, c->via, world_choose(w, 8) ? p->size : 1 + (int)world_choose(w, 20),
                     true};
    bool works = query_run(w, q, "%s", p->text);
    if (works && space_promises(m->space, q->begin_us)) {
        c->via = q->via;
        return 0;
    }
    c->via = p->is_optional && err_cql_code(q->error.code) ? q->via : NULL;
    *e = q->error;
    return e->code == ERR_INVALID ? ERR_INVALID : SOURCE_TRANSIENT;
}

static int co_fn fetch(source *s, const page_request *p, native_rows *ret, err_info *e)
{
    consumer *c = container_of(s, consumer, source);
    world *w = c->model->world;
    bool of_changes = strstr(p->text, "cdc$end_of_batch");
    AWAIT(w, has_work(c->model));
    if (w->clients_run && !world_choose(w, 150))
        return ERR_CANCELLED;
    int r = p->state.p ? 0 : run_query(c, p, of_changes ? &c->changes : &c->rest, e);
    if (of_changes && !p->state.p)
        c->next_row = 0;
    if (r == 0)
        *ret = of_changes ? next_page(c) : c->rest.rows;
    return r;
}

static void co_fn pause_ms(source *s, int64_t ms)
{
    world_sleep(container_of(s, consumer, source)->model->world, ms * 1000);
}

static int64_t mono_ms(source *s)
{
    return world_now(container_of(s, consumer, source)->model->world) / 1000;
}

/* ---- runs of the program ---- */

/* Those of the table's keys. */
static const char *list_streams(const cdc_model *m)
{
    buf out = {0};
    for (int p = 0; p < PARTITIONS; p++) {
        uint8_t key[4];
        put_be32(key, (uint32_t)(m->first_key + p));
        buf_str(&out, p ? ", " : "");
        type_print(&out, type_native(TYPE_BLOB), cdc_stream_of(bytes_of(key, sizeof key)), false);
    }
    buf_u8(&out, 0);
    return (const char *)out.p;
}

/* It fails on a node that lacks the schema. */
static void co_fn run_once(consumer *c, const follow_plan *plan)
{
    static follower f;
    cdc_model *m = c->model;
    err_info e = {0};
    follower_init(&f, plan, &c->source, &c->sink);
    int r = follower_run(&f, c->has_checkpoint ? &c->saved : NULL, &e);
    if (f.has_lost || (r != ERR_CANCELLED && r != ERR_INVALID && r != ERR_NOT_FOUND))
        world_fail(m->world, "bad-answer", "ilion-cdc fails: %s", e.text);
    sim_say_detail(m->world->sim, "ilion-cdc ends: %s", r == ERR_CANCELLED ? "killed" : e.text);
    follower_done(&f);
    c->sink.lines.n = 0;
    c->via = NULL;
}

/* A skew can end before any node has measured it, so the delay covers the clocks' error. */
void co_fn cdc_run_consumer(void *model)
{
    static const source_driver driver = {fetch, pause_ms, mono_ms};
    static consumer c;
    cdc_model *m = model;
    follow_plan plan = {
        m->takes_snapshot ? START_SNAPSHOT : START_TIME, (m->epoch_us + m->position_us) / 1000,
        (CDC_READER_DELAY_US + m->clock_error_us) / 1000, .streams = list_streams(m)};
    c = (consumer){{&driver, m->space->name, "cdc", CL_QUORUM},
                   {.flush = flush, .mark = mark, .forget_columns = forget_columns, .warn = warn},
                   m};
    world_sleep(m->world, m->takes_snapshot ? world_choose(m->world, 30 * SECOND) : 0);
    for (;; world_sleep(m->world, world_choose(m->world, 3 * SECOND)))
        run_once(&c, &plan);
}
