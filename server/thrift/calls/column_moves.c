#include "server/thrift/calls/column_moves.h"

#include <stdlib.h>

#include "base/alloc.h"
#include "server/thrift/calls/data_migration.h"

enum { AWAIT_US = 2000000, RETRY_US = 1000000 };

static const char left[] = "left"; /* in place of a host ID: only invalid values remain */

struct column_mover {
    atomic_bool running;
    bool again; /* a table got the extension during the current pass */
};

column_mover *column_mover_new(void)
{
    return xzalloc(sizeof(column_mover));
}

column_mover *column_mover_free(column_mover *m)
{
    free(m);
    return NULL;
}

/* ---- the extension ---- */

static void set_moving(options *all, const char *value, arena *a)
{
    option *p = arena_array(a, option, all->n + 1);
    unsigned n = 0;
    for (unsigned i = 0; i < all->n; i++)
        if (strcmp(all->p[i].name, COLUMNS_MOVING))
            p[n++] = all->p[i];
    if (value)
        p[n++] = (option){COLUMNS_MOVING, value};
    *all = (options){n, p};
}

static const char *name_of(bytes column, arena *a)
{
    return type_to_text(a, type_native(TYPE_BLOB), column, false);
}

void column_moves_mark(thrift_context *x, const table *before, table_draft *after)
{
    char id[UUID_TEXT];
    arena *a = x->rq.arena;
    buf value = {0};
    buf_str(&value, uuid_format(x->node->host_id, id));
    bool more = false;
    for (unsigned i = 0; i < after->n_columns; i++) {
        bytes name = after->columns[i].name;
        const column *c = table_column(before, name);
        if (after->columns[i].kind != COLUMN_STATIC || (c && c->kind == COLUMN_STATIC))
            continue;
        buf_printf(&value, " %s", name_of(name, a));
        more = true;
    }
    if (more)
        set_moving(&after->options.extensions, arena_str(a, buf_view(&value)), a);
    buf_done(&value);
}

/* Whether this node must move the table's columns now. Returns false while a restore is loading the
 * table. */
static bool is_ours(const node *n, const table *t)
{
    char id[UUID_TEXT];
    const char *value = options_get(t->options.extensions, COLUMNS_MOVING);
    return value && !t->restore.command &&
           !strncmp(value, uuid_format(n->host_id, id), UUID_TEXT - 1);
}

static bool column_moves(const table *t, bytes column, arena *a)
{
    const char *at = options_get(t->options.extensions, COLUMNS_MOVING);
    const char *name = arena_printf(a, " %s", name_of(column, a));
    size_t n = strlen(name);
    while (at && (at = strstr(at, name)) && at[n] != 0 && at[n] != ' ')
        at += n;
    return at;
}

/* ---- moving ---- */

static int co_fn end_table(const thrift_context *x, const table *t, bool some_left)
{
    table_draft d;
    request rq = x->rq;
    table_draft_of(t, rq.arena, &d);
    set_moving(&d.options.extensions, some_left ? left : NULL, rq.arena);
    return cql_alter_table(x->node->cql, &rq, &d);
}

/* Repeats until nothing moves, because other nodes may have written before they had the new
 * schema. */
static int co_fn move_table(thrift_context *x, const table *t)
{
    buf scratch = {0};
    data_migration_count n = {.moved = 1};
    thrift_target target = {.keyspace = t->in, .cl = CL_QUORUM};
    int r = column_layout_of(t, x->rq.arena, &scratch, &target.layout, x->rq.err);
    while (r == 0 && n.moved && node_is_steady(x->node))
        r = data_migration_move_declared(x, &target, &n);
    if (r == 0 && !n.moved)
        r = end_table(x, t, n.left > 0);
    buf_done(&scratch);
    return r;
}

/* Moves the columns of one table. Returns 1 on success, 0 if no table needs it, -1 on an error. */
static int co_fn move_next(node *n)
{
    arena a;
    err_info err = {0};
    int r = 0;
    arena_init(&a, 16 << 10);
    thrift_context x = {.node = n, .rq = *REQUEST(n->home, &a, &err)};
    schema *s = coordinator_schema(n->coordinator, n->home);
    for (unsigned i = 0; i < s->n_tables && r == 0; i++)
        if (is_ours(n, s->tables[i]))
            r = move_table(&x, s->tables[i]) < 0 ? -1 : 1;
    schema_unref(s);
    arena_done(&a);
    return r;
}

static void co_fn move_all(void *arg)
{
    node *n = arg;
    int r = 1;
    while (r != 0 && node_is_steady(n)) {
        n->column_mover->again = false;
        r = move_next(n);
        if (r < 0 && !background_sleep_us(&n->cluster_tasks, RETRY_US))
            break;
        if (r == 0)
            r = n->column_mover->again;
    }
    n->column_mover->running = false;
}

static void start(void *arg)
{
    node *n = arg;
    n->column_mover->again = true;
    if (n->column_mover->running || !node_is_steady(n))
        return;
    n->column_mover->running = true;
    background_spawn(&n->cluster_tasks, move_all, n);
}

void column_moves_resume(node *n, const table *t)
{
    if (!n->column_mover->running && is_ours(n, t))
        env_post(n->home, start, n);
}

/* Returns the table in the current schema, or NULL if it was dropped. Resumes its move. */
static const table *current_table(thrift_context *x, const char *keyspace, const char *name,
                                  schema **ret)
{
    *ret = coordinator_schema(x->node->coordinator, x->rq.env);
    const table *t = schema_table(*ret, keyspace, name);
    if (t)
        column_moves_resume(x->node, t);
    return t;
}

int co_fn column_moves_await_column(thrift_context *x, const table *t, const column *c)
{
    bool moves = column_moves(t, c->name_bytes, x->rq.arena);
    int64_t until =
        env_mono_us(x->rq.env) + x->node->config->range_request_timeout_ms * INT64_C(500);
    while (moves) {
        schema *s;
        const table *now = current_table(x, t->keyspace, t->name, &s);
        moves = now && column_moves(now, c->name_bytes, x->rq.arena);
        schema_unref(s);
        if (moves && !env_await_change(x->rq.env, until))
            return err_set(x->rq.err, ERR_IO, "The values of column %s are not yet indexed",
                           c->name);
    }
    return 0;
}

void co_fn column_moves_await(thrift_context *x, const char *keyspace, const char *table_name)
{
    const int64_t deadline = env_mono_us(x->rq.env) + AWAIT_US;
    bool moves;
    do {
        schema *s;
        const table *t = current_table(x, keyspace, table_name, &s);
        moves = t && is_ours(x->node, t);
        schema_unref(s);
    } while (moves && env_await_change(x->rq.env, deadline));
}
