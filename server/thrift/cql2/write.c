/* INSERT, UPDATE, DELETE and BATCH of CQL 2, as the Mutations of batch_mutate. */
#include "base/map.h"
#include "server/thrift/cql2/cql2.h"

/* What the statements of one batch have in common. */
typedef struct cql2_writing {
    const cql2_run *q;
    const cql2_batch *batch;
    int64_t now_us;
    size_t n;
    const mutation **mutations;
} cql2_writing;

static int refuse(const cql2_writing *b, const char *why)
{
    return err_set(b->q->x->rq.err, ERR_INVALID, "%s", why);
}

static int check_usings(const cql2_writing *b)
{
    const cql2_using *all = &b->batch->using;
    if (all->has_ttl)
        return refuse(b, "Global TTL on the BATCH statement is not supported.");
    for (uint32_t i = 0; i < b->batch->n; i++) {
        const cql2_write *w = &b->batch->at[i];
        if (w->using.has_level && !b->batch->alone)
            return refuse(b, "Consistency level must be set on the BATCH, not individual "
                             "statements");
        if (w->using.has_timestamp && all->has_timestamp)
            return refuse(b, "Timestamp must be set either on BATCH or individual statements");
        if (w->using.has_ttl && w->deletes)
            return refuse(b, "A DELETE cannot have a TTL");
    }
    return 0;
}

static int64_t timestamp_of(const cql2_writing *b, const cql2_write *w)
{
    return w->using.has_timestamp          ? w->using.timestamp_us
           : b->batch->using.has_timestamp ? b->batch->using.timestamp_us
                                           : b->now_us;
}

/* ---- changes to one column ---- */

static int column_of(const cql2_writing *b, const cql2_write *w, const column_layout *v,
                     const cql2_assignment *s, thrift_column_or_super_column *ret)
{
    thrift_column *c = arena_new(b->q->x->rq.arena, thrift_column);
    int r = cql2_column_name(b->q, &s->name, v, &c->name);
    if (r == 0)
        r = cql2_value(b->q, &s->value, column_value_type(v, c->name), &c->value);
    c->timestamp = timestamp_of(b, w);
    c->has_timestamp = true;
    c->has_ttl = w->using.has_ttl && w->using.ttl_s; /* 0: none */
    c->ttl = w->using.ttl_s < INT32_MAX ? (int32_t)w->using.ttl_s : INT32_MAX;
    ret->column = c;
    return r;
}

static int increment_of(const cql2_writing *b, const column_layout *v, const cql2_assignment *s,
                        thrift_column_or_super_column *ret)
{
    thrift_counter_column *c = arena_new(b->q->x->rq.arena, thrift_counter_column);
    bytes n = BYTES_NULL;
    if (!bytes_eq(cql2_term_text(b->q, &s->name), cql2_term_text(b->q, &s->base)))
        return refuse(b, "Only expressions like X = X + <long> are supported.");
    int r = cql2_column_name(b->q, &s->name, v, &c->name);
    if (r == 0)
        r = cql2_value(b->q, &s->value, type_native(TYPE_BIGINT), &n);
    if (r == 0 && n.n != 8)
        r = refuse(b, "A counter increment must be 8 bytes long");
    if (r == 0)
        c->value = s->op == '+' ? (int64_t)get_be64(n.p) : (int64_t)-get_be64(n.p);
    ret->counter_column = c;
    return r;
}

static int deletion_of(const cql2_writing *b, const cql2_write *w, const column_layout *v,
                       thrift_mutation *ret)
{
    arena *a = b->q->x->rq.arena;
    thrift_slice_predicate *p = w->set.n ? arena_new(a, thrift_slice_predicate) : NULL;
    ret->deletion = arena_new(a, thrift_deletion);
    *ret->deletion =
        (thrift_deletion){.timestamp = timestamp_of(b, w), .has_timestamp = true, .predicate = p};
    for (uint32_t i = 0; i < w->set.n; i++) {
        p->has_column_names = true;
        p->column_names.v = arena_grow(a, p->column_names.v, i, sizeof *p->column_names.v);
        int r = cql2_column_name(b->q, &w->set.at[i].name, v, &p->column_names.v[i]);
        if (r < 0)
            return r;
        p->column_names.n++;
    }
    return 0;
}

static int addition_of(const cql2_writing *b, const cql2_write *w, const column_layout *v,
                       const cql2_assignment *s, thrift_mutation *ret)
{
    ret->column_or_supercolumn = arena_new(b->q->x->rq.arena, thrift_column_or_super_column);
    if ((s->op == '=') != (w->set.at[0].op == '='))
        return refuse(b, "Mix of commutative and non-commutative operations is not allowed.");
    return s->op == '=' ? column_of(b, w, v, s, ret->column_or_supercolumn)
                        : increment_of(b, v, s, ret->column_or_supercolumn);
}

/* ---- rows ---- */

static int co_fn changes_of(const cql2_writing *b, const cql2_write *w, const column_layout *v,
                            thrift_list_mutation *ret)
{
    int r = 0;
    ret->n = w->deletes ? 1 : w->set.n;
    ret->v = arena_array(b->q->x->rq.arena, thrift_mutation, ret->n);
    if (w->deletes)
        return deletion_of(b, w, v, &ret->v[0]);
    map seen = {.arena = b->q->x->rq.arena}; /* the last assignment to a column wins */
    ret->n = 0;
    for (uint32_t i = w->set.n; i-- && r == 0;) {
        if (!map_put(&seen, cql2_term_text(b->q, &w->set.at[i].name), ret->v))
            r = addition_of(b, w, v, &w->set.at[i], &ret->v[ret->n++]);
        if (r == 0 && i % 256 == 255)
            r = request_checkpoint(&b->q->x->rq);
    }
    return r;
}

static int co_fn build_write(cql2_writing *b, const cql2_write *w)
{
    thrift_context *x = b->q->x;
    column_layout *v = arena_new(x->rq.arena, column_layout);
    thrift_list_mutation changes;
    thrift_list_bytes keys;
    cql2_set_keyspace(b->q, &w->table);
    int r = thrift_find(x, w->table.name, THRIFT_BATCH, v);
    x->keyspace = x->session->client.keyspace;
    if (r == 0)
        r = cql2_check_table(b->q, v);
    if (r == 0)
        r = cql2_keys_of(b->q, &w->keys, v, &keys);
    if (r == 0)
        r = changes_of(b, w, v, &changes);
    for (size_t i = 0; r == 0 && i < keys.n; i++) {
        mutation *m = arena_new(x->rq.arena, mutation);
        column_writer writer;
        column_writer_init(&writer, v, keys.v[i], m);
        r = thrift_build_row(x, &writer, &changes);
        b->mutations = arena_grow(x->rq.arena, b->mutations, (uint32_t)b->n, sizeof *b->mutations);
        b->mutations[b->n++] = m;
        if (r == 0)
            r = request_checkpoint(&x->rq);
    }
    return r;
}

int co_fn cql2_write_batch(const cql2_run *q, thrift_cql_result *ret)
{
    thrift_context *x = q->x;
    cql2_writing b = {.q = q, .batch = &q->statement->batch, .now_us = env_now_us(x->rq.env)};
    const cql2_using *using = b.batch->alone ? &b.batch->at[0].using : &b.batch->using;
    (void)ret;
    int r = check_usings(&b);
    for (uint32_t i = 0; i < b.batch->n && r == 0; i++)
        r = build_write(&b, &b.batch->at[i]);
    if (r == 0)
        r = thrift_write_rows(x, &(thrift_rows){.cl = using->has_level ? using->level : CL_ONE,
                                                .n = b.n,
                                                .mutations = b.mutations});
    return r;
}
