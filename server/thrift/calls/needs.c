#include "server/thrift/calls/needs.h"

typedef int declare_fn(thrift_context *x, needs *all);

int thrift_need(thrift_context *x, needs *all, unsigned mask, bytes keyspace, bytes table)
{
    if (!keyspace.p && !*x->keyspace)
        return err_set(x->rq.err, ERR_INVALID, "You have not set a keyspace for this session");
    const resource on = {ON_DATA, keyspace.p ? arena_str(all->arena, keyspace) : x->keyspace,
                         table.p ? arena_str(all->arena, table) : NULL};
    needs_add_permissions(all, mask, on);
    return 0;
}

static int need_on_table(thrift_context *x, needs *all, unsigned mask, bytes table)
{
    return table.n ? thrift_need(x, all, mask, BYTES_NULL, table)
                   : err_set(x->rq.err, ERR_INVALID, "non-empty columnfamily is required");
}

static int need_on_slice(thrift_context *x, needs *all, const thrift_column_parent *parent)
{
    return need_on_table(x, all, MAY_SELECT, parent ? parent->column_family : BYTES_NULL);
}

static int need_on_batch(thrift_context *x, needs *all,
                         const thrift_map_bytes_map_bytes_list_mutation *rows)
{
    map seen = {0};
    int r = 0;
    needs_add_login(all); /* it may be empty */
    for (size_t i = 0; i < rows->n && r == 0; i++)
        for (size_t k = 0; k < rows->v[i].value.n && r == 0; k++) {
            bytes table = rows->v[i].value.v[k].key;
            if (!table.n || !map_put(&seen, table, all))
                r = need_on_table(x, all, MAY_MODIFY, table);
        }
    map_done(&seen);
    return r;
}

static int need_on_root(needs *all, permission p)
{
    needs_add_permissions(all, p, (resource){.root = ON_DATA});
    return 0;
}

static int need_only(needs *all, need_kind kind)
{
    needs_add(all, (need){.kind = kind});
    return 0;
}

/* ---- one row for each method ---- */

#define DECLARE(method, expression)                                                                \
    static int declare_##method(thrift_context *x, needs *all)                                     \
    {                                                                                              \
        const thrift_##method##_args *args = x->call->args;                                        \
        (void)args;                                                                                \
        return expression;                                                                         \
    }
#define NO_LOGIN(method) DECLARE(method, need_only(all, NEED_NOTHING))
#define ANY_ROLE(method) DECLARE(method, need_only(all, NEED_LOGIN))
#define ON_TABLE(method, mask, field) DECLARE(method, need_on_table(x, all, mask, args->field))

NO_LOGIN(login)
NO_LOGIN(describe_cluster_name)
NO_LOGIN(describe_version)
NO_LOGIN(describe_partitioner)
NO_LOGIN(describe_snitch)

ANY_ROLE(set_keyspace)
ANY_ROLE(set_cql_version)
ANY_ROLE(trace_next_query)

/* system.peers, system.size_estimates and system_schema show the same to every role. */
ANY_ROLE(describe_schema_versions)
ANY_ROLE(describe_token_map)
ANY_ROLE(describe_ring)
ANY_ROLE(describe_local_ring)
ANY_ROLE(describe_splits)
ANY_ROLE(describe_splits_ex)
ANY_ROLE(describe_keyspace)
ANY_ROLE(describe_keyspaces)

/* A statement declares its own needs when it is executed. */
ANY_ROLE(execute_cql_query)
ANY_ROLE(prepare_cql_query)
ANY_ROLE(execute_prepared_cql_query)
ANY_ROLE(execute_cql3_query)
ANY_ROLE(prepare_cql3_query)
ANY_ROLE(execute_prepared_cql3_query)

ON_TABLE(get, MAY_SELECT, column_path.column_family)
ON_TABLE(get_slice, MAY_SELECT, column_parent.column_family)
ON_TABLE(get_count, MAY_SELECT, column_parent.column_family)
ON_TABLE(multiget_slice, MAY_SELECT, column_parent.column_family)
ON_TABLE(multiget_count, MAY_SELECT, column_parent.column_family)
ON_TABLE(get_range_slices, MAY_SELECT, column_parent.column_family)
ON_TABLE(get_indexed_slices, MAY_SELECT, column_parent.column_family)
ON_TABLE(get_paged_slice, MAY_SELECT, column_family)
ON_TABLE(insert, MAY_MODIFY, column_parent.column_family)
ON_TABLE(add, MAY_MODIFY, column_parent.column_family)
ON_TABLE(remove, MAY_MODIFY, column_path.column_family)
ON_TABLE(remove_counter, MAY_MODIFY, path.column_family)
ON_TABLE(truncate, MAY_MODIFY, cfname)
ON_TABLE(cas, MAY_MODIFY | MAY_SELECT, column_family)
DECLARE(get_multi_slice, need_on_slice(x, all, args->request.column_parent))
DECLARE(batch_mutate, need_on_batch(x, all, &args->mutation_map))
DECLARE(atomic_batch_mutate, need_on_batch(x, all, &args->mutation_map))

DECLARE(system_add_keyspace, need_on_root(all, MAY_CREATE))
DECLARE(system_update_keyspace, thrift_need(x, all, MAY_ALTER, args->ks_def.name, BYTES_NULL))
DECLARE(system_drop_keyspace, thrift_need(x, all, MAY_DROP, args->keyspace, BYTES_NULL))
DECLARE(system_add_column_family,
        thrift_need(x, all, MAY_CREATE, args->cf_def.keyspace, BYTES_LIT(ALL_TABLES)))
DECLARE(system_update_column_family,
        thrift_need(x, all, MAY_ALTER, args->cf_def.keyspace, args->cf_def.name))
ON_TABLE(system_drop_column_family, MAY_DROP, column_family)

/* A handler without a row above does not compile. */
static declare_fn *const declarers[] = {
#define X(METHOD, name) [THRIFT_METHOD_##METHOD] = declare_##name,
    THRIFT_HANDLERS(X)
#undef X
};

int co_fn thrift_check_access(thrift_context *x)
{
    needs all = {.arena = x->rq.arena};
    int r = declarers[x->call->method](x, &all);
    if (r < 0 && x->rq.user)
        return r;
    if (r < 0) /* a client that has not logged in learns only that */
        needs_add_login(&all);
    return access_check(x->node->cql, &x->rq, all.at, all.n);
}
