#include "cql/modify/load.h"

#include "cql/auth/access.h"
#include "cql/auth/auth.h"
#include "cql/statement/guards.h"
#include "model/cdc/log_table.h"
#include "model/schema/mutation_check.h"
#include "model/schema/restoring.h"

static int find_table(const schema *s, const load_request *load, const table **ret, err_info *err)
{
    *ret = schema_table(s, load->keyspace, load->table);
    if (!*ret)
        return err_set(err, ERR_INVALID, "table %s.%s does not exist", load->keyspace, load->table);
    if (keyspace_is_system(load->keyspace) || ((*ret)->flags & TABLE_VIRTUAL))
        return err_set(err, ERR_UNAUTHORIZED, "%s keyspace is not user-modifiable.",
                       load->keyspace);
    if ((*ret)->view)
        return err_set(err, ERR_INVALID, "Cannot directly modify a materialized view");
    int r = cdc_refuse_log(*ret, "modify", err);
    return r < 0 ? r : restoring_check(s, *ret, err);
}

static int guard_row(exec *x, const table *t, const row *r)
{
    int result = 0;
    for (uint32_t i = 0; r && i < r->n_cells && result == 0; i++) {
        const column *c = table_column_by_id(t, r->cells[i].column);
        result = c ? guard_cell(x, c, r->cells[i].value) : 0;
    }
    return result;
}

static int guard_mutation(exec *x, const table *t, const mutation *m)
{
    timestamp_span span = mutation_timestamps(m);
    int r = guard_use(x, GUARD_TIMESTAMPS);
    r = r < 0 ? r : guard_disks(x, t->in, m->key);
    r = r < 0 ? r : guard_timestamp(x, t, span.min);
    r = r < 0 ? r : guard_timestamp(x, t, span.max);
    r = r < 0 ? r : guard_row(x, t, m->static_row);
    for (uint32_t i = 0; i < m->n_rows && r == 0; i++)
        r = guard_row(x, t, &m->rows[i]);
    return r;
}

static int co_fn decode(exec *x, const table *t, bytes encoded, mutation *ret)
{
    request *rq = &x->rq;
    size_t size = mutation_count_items(encoded) * sizeof(row);
    int r = size > PACE_INTERVAL_BYTES ? request_reserve(rq, size) : 0;
    if (r < 0)
        return r;
    if (mutation_decode(encoded, rq->arena, ret, NULL) < 0)
        return err_set(rq->err, ERR_INVALID, "Malformed mutation of %zu bytes", encoded.n);
    if (!bytes_eq(uuid_bytes(&ret->table), uuid_bytes(&t->id)))
        return err_set(rq->err, ERR_INVALID, "table %s.%s was created again during the load",
                       t->keyspace, t->name);
    r = mutation_check(t, ret, rq->arena, rq->err);
    if (r < 0)
        return r;
    mutation_merge_rows(ret, rq->arena);
    mutation_merge_repeats(ret, rq->arena);
    return pace_check(&x->pace, rq, encoded.n);
}

static int co_fn write_to_live_replicas(cql *q, request *rq, write_request *w)
{
    static const consistency levels[] = {CL_ALL, CL_QUORUM, CL_ONE};
    int r = ERR_UNAVAILABLE; /* means that nothing was sent */
    for (size_t i = 0; i < ARRAY_LEN(levels) && r == ERR_UNAVAILABLE; i++) {
        *rq->err = (err_info){0};
        w->cl = levels[i];
        r = coordinate_load(q->c, rq, w);
    }
    return r;
}

static int co_fn load_table(exec *x, const table *t, const load_request *load)
{
    arena *a = x->rq.arena;
    mutation *all = arena_array(a, mutation, load->n + 1);
    const mutation **list = arena_array(a, const mutation *, load->n + 1);
    const keyspace **keyspaces = arena_array(a, const keyspace *, load->n + 1);
    write_request w = {.mutations = list, .keyspaces = keyspaces, .kind = WRITE_UNLOGGED_BATCH};
    map keys = {.arena = a};
    for (mutation *m = all; m < all + load->n; m++) {
        int r = decode(x, t, load->mutations[m - all], m);
        if (r < 0)
            return r;
        if (map_put(&keys, m->key, m))
            return err_set(x->rq.err, ERR_INVALID, "A partition occurs twice in one LOAD message");
        if (deletion_is_none(m->deletion) && !m->static_row && !m->n_rows && !m->n_ranges)
            continue;
        r = guards_of(x) ? guard_mutation(x, t, m) : 0;
        if (r < 0)
            return r;
        keyspaces[w.n] = t->in;
        list[w.n++] = m;
    }
    if (!load->cl)
        return write_to_live_replicas(x->q, &x->rq, &w);
    w.cl = *load->cl;
    return coordinate_load(x->q->c, &x->rq, &w);
}

int co_fn cql_load(cql *q, request *rq, const load_request *load)
{
    const need modify = {NEED_PERMISSION, MAY_MODIFY, {ON_DATA, load->keyspace, load->table}, NULL};
    int r = access_check(q, rq, &modify, 1);
    if (r < 0)
        return r;
    schema *s = coordinator_schema(q->c, rq->env);
    exec x = {.q = q,
              .rq = *rq,
              .now_us = env_now_us(rq->env),
              .superuser = q->limits.guards && user_is_superuser(rq)};
    const table *t;
    r = find_table(s, load, &t, rq->err);
    if (r == 0)
        r = load_table(&x, t, load);
    schema_unref(s);
    return r;
}

int co_fn cql_read_schema_rows(cql *q, request *rq, const char *keyspace,
                               read_result *ret[SCHEMA_SOURCES])
{
    schema *s = coordinator_schema(q->c, rq->env);
    int r = 0;
    for (unsigned i = 0; i < SCHEMA_SOURCES && r == 0; i++) {
        const table *t = schema_table(s, "system_schema", schema_sources[i]);
        const read_command c = {.table = t->id,
                                .partitioner = coordinator_info(q->c)->partitioner,
                                .key = bytes_str(keyspace),
                                .limit = UINT32_MAX,
                                .partition_limit = UINT32_MAX,
                                .now_s = env_now_us(rq->env) / 1000000};
        r = coordinate_read(q->c, rq, &(read_request){t->in, &c, CL_ONE}, &ret[i]);
    }
    schema_unref(s);
    return r;
}
