/* insert, add, remove, batch_mutate, truncate. */
#include "model/schema/restoring.h"
#include "server/thrift/calls/calls.h"
#include "server/thrift/columns/checks.h"

static int co_fn write_row(thrift_context *x, const thrift_target *t, const mutation *m,
                           write_kind kind)
{
    write_request w = {&m, &t->keyspace, 1, t->cl, kind};
    return coordinate_write(x->node->coordinator, &x->rq, &w);
}

/* ---- one column ---- */

static int check_place(thrift_context *x, const column_layout *v, bytes key, bytes super,
                       bytes name)
{
    int r = thrift_check_key(v, key, x->rq.err);
    if (r == 0)
        r = thrift_check_parent(v, super, x->rq.err);
    if (r == 0 && v->shape == SHAPE_SUPER && !super.p)
        r = err_set(x->rq.err, ERR_INVALID, "missing mandatory super column name for super CF %s",
                    v->table->name);
    return r < 0 ? r : thrift_check_names(v, super, &name, 1, x->rq.err);
}

int thrift_call_insert(thrift_context *x)
{
    const thrift_insert_args *args = x->call->args;
    thrift_target t;
    mutation m;
    column_writer w;
    int r = thrift_open(x, args->column_parent.column_family, args->consistency_level, THRIFT_WRITE,
                        &t);
    if (r == 0)
        r = check_place(x, &t.layout, args->key, args->column_parent.super_column,
                        args->column.name);
    if (r == 0)
        r = thrift_check_column(&t.layout, &args->column, x->rq.err);
    if (r == 0) {
        column_writer_init(&w, &t.layout, args->key, &m);
        column_write(&w, args->column_parent.super_column, &args->column);
        r = write_row(x, &t, &m, WRITE_SIMPLE);
    }
    if (r == 0)
        thrift_answer(x, &(thrift_insert_reply){0});
    return r;
}

int thrift_call_add(thrift_context *x)
{
    const thrift_add_args *args = x->call->args;
    bytes super = args->column_parent.super_column;
    thrift_target t;
    mutation m;
    column_writer w;
    int r = thrift_open(x, args->column_parent.column_family, args->consistency_level, THRIFT_COUNT,
                        &t);
    if (r == 0)
        r = check_place(x, &t.layout, args->key, super, args->column.name);
    if (r == 0) {
        column_writer_init(&w, &t.layout, args->key, &m);
        column_count(&w, super, &args->column, env_now_us(x->rq.env));
        r = write_row(x, &t, &m, WRITE_COUNTER);
    }
    if (r == 0)
        thrift_answer(x, &(thrift_add_reply){0});
    return r;
}

static void remove_path(column_writer *w, const thrift_column_path *p, int64_t timestamp)
{
    if (p->column.p)
        column_remove(w, p->super_column, p->column, timestamp);
    else if (p->super_column.p)
        column_remove(w, BYTES_NULL, p->super_column, timestamp);
    else
        column_remove_all(w, timestamp);
}

static int co_fn remove_at(thrift_context *x, const thrift_remove_args *args, thrift_access access)
{
    const thrift_column_path *path = &args->column_path;
    thrift_target t;
    mutation m;
    column_writer w;
    int r = thrift_open(x, path->column_family, args->consistency_level, access, &t);
    if (r == 0)
        r = thrift_check_key(&t.layout, args->key, x->rq.err);
    if (r == 0)
        r = thrift_check_path_or_parent(&t.layout, path->super_column, path->column, x->rq.err);
    if (r == 0) {
        column_writer_init(&w, &t.layout, args->key, &m);
        remove_path(&w, path, args->timestamp);
        r = write_row(x, &t, &m, access == THRIFT_COUNT ? WRITE_COUNTER : WRITE_SIMPLE);
    }
    return r;
}

int thrift_call_remove(thrift_context *x)
{
    int r = remove_at(x, x->call->args, THRIFT_WRITE);
    if (r == 0)
        thrift_answer(x, &(thrift_remove_reply){0});
    return r;
}

int thrift_call_remove_counter(thrift_context *x)
{
    const thrift_remove_counter_args *args = x->call->args;
    thrift_remove_args same = {.key = args->key,
                               .column_path = args->path,
                               .timestamp = env_now_us(x->rq.env),
                               .consistency_level = args->consistency_level};
    int r = remove_at(x, &same, THRIFT_COUNT);
    if (r == 0)
        thrift_answer(x, &(thrift_remove_counter_reply){0});
    return r;
}

/* ---- batches ---- */

static void write_increments(column_writer *w, const thrift_column_or_super_column *c,
                             int64_t timestamp)
{
    const thrift_counter_super_column *s = c->counter_super_column;
    if (c->counter_column)
        column_count(w, BYTES_NULL, c->counter_column, timestamp);
    for (size_t i = 0; s && i < s->columns.n; i++)
        column_count(w, s->name, &s->columns.v[i], timestamp);
}

static void write_addition(column_writer *w, const thrift_column_or_super_column *c)
{
    if (c->column) {
        column_write(w, BYTES_NULL, c->column);
        return;
    }
    for (size_t i = 0; i < c->super_column->columns.n; i++)
        column_write(w, c->super_column->name, &c->super_column->columns.v[i]);
}

static void write_deletion(column_writer *w, const thrift_deletion *d, int64_t timestamp)
{
    const thrift_slice_predicate *p = d->predicate;
    const thrift_slice_range *s = p && !p->has_column_names ? p->slice_range : NULL;
    if (s)
        column_remove_slice(w, d->super_column, s->reversed ? s->finish : s->start,
                            s->reversed ? s->start : s->finish, timestamp);
    else if (p)
        for (size_t i = 0; i < p->column_names.n; i++)
            column_remove(w, d->super_column, p->column_names.v[i], timestamp);
    else if (d->super_column.p)
        column_remove(w, BYTES_NULL, d->super_column, timestamp);
    else
        column_remove_all(w, timestamp);
}

int thrift_build_row(thrift_context *x, column_writer *w, const thrift_list_mutation *list)
{
    const column_layout *v = w->layout;
    bool counts = table_is_counter(v->table);
    int64_t now_us = env_now_us(x->rq.env); /* counters' deletions are older than the increments */
    int r = thrift_check_key(v, w->mutation->key, x->rq.err);
    column_writer_expect(w, list->n);
    for (size_t i = 0; i < list->n && r == 0; i++) {
        const thrift_mutation *one = &list->v[i];
        /* The layout's scratch buffer is the worker's, and holds nothing between mutations. */
        r = i % 64 == 63 || one->deletion ? request_checkpoint(&x->rq) : 0;
        if (r == 0)
            r = thrift_check_mutation(v, one, x->rq.err);
        if (r < 0)
            return r;
        if (one->deletion)
            write_deletion(w, one->deletion, counts ? now_us - 1 : one->deletion->timestamp);
        else if (counts)
            write_increments(w, one->column_or_supercolumn, now_us);
        else
            write_addition(w, one->column_or_supercolumn);
    }
    column_writer_end(w);
    return r;
}

/* All is checked before anything is written. */
static int build_batch(thrift_context *x, const thrift_map_bytes_map_bytes_list_mutation *rows,
                       const mutation ***ret, size_t *ret_n)
{
    size_t n = 0, at = 0;
    int r = 0;
    for (size_t i = 0; i < rows->n; i++)
        n += rows->v[i].value.n;
    mutation *ms = arena_alloc(x->rq.arena, n * sizeof *ms);
    const mutation **list = arena_array(x->rq.arena, const mutation *, n);
    for (size_t i = 0; i < rows->n && r == 0; i++)
        for (size_t k = 0; k < rows->v[i].value.n && r == 0; k++) {
            column_layout *v = arena_new(x->rq.arena, column_layout);
            column_writer w;
            r = thrift_find(x, rows->v[i].value.v[k].key, THRIFT_BATCH, v);
            if (r < 0)
                break;
            column_writer_init(&w, v, rows->v[i].key, &ms[at]);
            r = thrift_build_row(x, &w, &rows->v[i].value.v[k].value);
            list[at] = &ms[at];
            if (++at % 16 == 0 && r == 0)
                r = request_checkpoint(&x->rq);
        }
    *ret = list;
    *ret_n = n;
    return r;
}

/* Counters' mutations go behind the others. Returns how many others there are. */
static size_t counters_last(const schema *s, const mutation **ms, size_t n)
{
    size_t others = 0;
    for (size_t i = 0; i < n; i++) {
        const mutation *m = ms[i];
        if (table_is_counter(schema_table_by_id(s, &m->table)))
            continue;
        ms[i] = ms[others];
        ms[others++] = m;
    }
    return others;
}

static int co_fn write_some(thrift_context *x, const thrift_rows *w, size_t from, size_t to,
                            write_kind kind)
{
    size_t n = to - from;
    const keyspace **in = arena_array(x->rq.arena, const keyspace *, n);
    for (size_t i = 0; i < n; i++)
        in[i] = schema_table_by_id(thrift_schema(x), &w->mutations[from + i]->table)->in;
    write_request request = {w->mutations + from, in, n, w->cl, kind};
    return n ? coordinate_write(x->node->coordinator, &x->rq, &request) : 0;
}

int co_fn thrift_write_rows(thrift_context *x, const thrift_rows *w)
{
    size_t others = counters_last(thrift_schema(x), w->mutations, w->n);
    if (w->atomic && others < w->n)
        return err_set(x->rq.err, ERR_INVALID,
                       "Counter mutations are not allowed in atomic batches");
    write_kind kind = w->atomic ? WRITE_BATCH : w->n > 1 ? WRITE_UNLOGGED_BATCH : WRITE_SIMPLE;
    int r = write_some(x, w, 0, others, kind);
    return r < 0 ? r : write_some(x, w, others, w->n, WRITE_COUNTER);
}

static int co_fn run_batch(thrift_context *x, const thrift_map_bytes_map_bytes_list_mutation *rows,
                           int32_t level, bool atomic)
{
    thrift_rows w = {.atomic = atomic};
    const keyspace *ks;
    int r = thrift_consistency(x, level, &w.cl);
    if (r == 0)
        r = thrift_keyspace(x, thrift_schema(x), &ks);
    if (r == 0)
        r = build_batch(x, rows, &w.mutations, &w.n);
    return r < 0 ? r : thrift_write_rows(x, &w);
}

int thrift_call_batch_mutate(thrift_context *x)
{
    const thrift_batch_mutate_args *args = x->call->args;
    int r = run_batch(x, &args->mutation_map, args->consistency_level, false);
    if (r == 0)
        thrift_answer(x, &(thrift_batch_mutate_reply){0});
    return r;
}

int thrift_call_atomic_batch_mutate(thrift_context *x)
{
    const thrift_atomic_batch_mutate_args *args = x->call->args;
    int r = run_batch(x, &args->mutation_map, args->consistency_level, true);
    if (r == 0)
        thrift_answer(x, &(thrift_atomic_batch_mutate_reply){0});
    return r;
}

/* ---- all rows ---- */

int co_fn thrift_truncate(thrift_context *x, bytes table_name)
{
    const char *name = arena_str(x->rq.arena, table_name);
    const keyspace *ks;
    const schema *s = thrift_schema(x);
    int r = thrift_keyspace(x, s, &ks);
    const table *t = r == 0 ? schema_table(s, ks->name, name) : NULL;
    if (r == 0 && keyspace_is_system(ks->name))
        r = err_set(x->rq.err, ERR_INVALID, "%s keyspace is not user-modifiable.", ks->name);
    else if (r == 0 && (!t || t->view || table_is_cdc_log(t)))
        r = err_set(x->rq.err, ERR_INVALID, "unconfigured columnfamily %s", name);
    else if (r == 0)
        r = restoring_check(s, t, x->rq.err);
    return r < 0 ? r : coordinate_truncate(x->node->coordinator, &x->rq, t);
}

int thrift_call_truncate(thrift_context *x)
{
    const thrift_truncate_args *args = x->call->args;
    int r = thrift_truncate(x, args->cfname);
    if (r == 0)
        thrift_answer(x, &(thrift_truncate_reply){0});
    return r;
}
