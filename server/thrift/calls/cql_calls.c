/* CQL 3 over Thrift. */
#include "base/must.h"
#include "cql/thrift_ids.h"
#include "server/observe/audit/request.h"
#include "server/thrift/calls/calls.h"
#include "server/thrift/calls/inflate.h"
#include "server/thrift/columns/collections.h"

int thrift_query_text(thrift_context *x, bytes query, int32_t compression, bytes *ret)
{
    size_t max = (size_t)x->node->config->thrift_framed_transport_size_bytes;
    int r = 0;
    if (compression == THRIFT_COMPRESSION_GZIP) /* which means zlib data */
        r = inflate_text(&x->rq, query, max, &query);
    else if (compression != THRIFT_COMPRESSION_NONE)
        r = err_set(x->rq.err, ERR_INVALID, "Unknown compression %d", (int)compression);
    if (r == 0)
        *ret = x->query = query;
    return r;
}

int thrift_check_cql_version(thrift_context *x, int major)
{
    if (x->session->cql_major && x->session->cql_major != major)
        return err_set(x->rq.err, ERR_INVALID,
                       "Cannot execute/prepare CQL%d statement since the CQL has been set to CQL%d",
                       major, x->session->cql_major);
    return 0;
}

static thrift_map_bytes_bytes class_names(thrift_context *x, const cql_result *r, bool names)
{
    thrift_map_bytes_bytes m = {0};
    m.v = arena_alloc(x->rq.arena, r->n_columns * sizeof *m.v);
    for (unsigned i = 0; i < r->n_columns; i++) {
        const char *type = names ? "UTF8Type" : type_class_name(x->rq.arena, r->columns[i].type);
        m.v[m.n].key = bytes_str(r->columns[i].name);
        m.v[m.n++].value = bytes_str(type);
    }
    return m;
}

static thrift_cql_row result_row(thrift_context *x, const cql_result *r, size_t row)
{
    thrift_cql_row out = {.key = BYTES_EMPTY};
    thrift_column *columns = arena_array(x->rq.arena, thrift_column, r->n_columns);
    for (unsigned i = 0; i < r->n_columns; i++) {
        columns[i] = thrift_column_default;
        columns[i].name = bytes_str(r->columns[i].name);
        columns[i].value = collection_to_thrift(r->columns[i].type,
                                                r->values[row * r->n_columns + i], x->rq.arena);
    }
    out.columns.n = r->n_columns;
    out.columns.v = columns;
    return out;
}

static thrift_cql_result *to_thrift(thrift_context *x, const cql_result *r)
{
    thrift_cql_result *out = arena_new(x->rq.arena, thrift_cql_result);
    out->type = THRIFT_CQL_RESULT_TYPE_VOID;
    if (r->kind != RESULT_ROWS)
        return out;
    out->type = THRIFT_CQL_RESULT_TYPE_ROWS;
    out->has_rows = true;
    out->rows.n = r->n_rows;
    out->rows.v = arena_alloc(x->rq.arena, r->n_rows * sizeof *out->rows.v);
    for (size_t i = 0; i < r->n_rows; i++)
        out->rows.v[i] = result_row(x, r, i);
    out->schema = arena_new(x->rq.arena, thrift_cql_metadata);
    out->schema->name_types = class_names(x, r, true);
    out->schema->value_types = class_names(x, r, false);
    out->schema->default_name_type = out->schema->default_value_type = BYTES_LIT("UTF8Type");
    return out;
}

static query thrift_query_of(consistency cl, unsigned n, const bytes *values)
{
    return (query){
        .cl = cl,
        .serial_cl = CL_SERIAL,
        .n_values = n,
        .values = values,
        .page_size = -1,
        .timestamp_us = NO_TIMESTAMP,
    };
}

int thrift_call_execute_cql3_query(thrift_context *x)
{
    const thrift_execute_cql3_query_args *args = x->call->args;
    consistency cl;
    query o = {0};
    cql_result result;
    int r = thrift_check_cql_version(x, 3);
    if (r == 0)
        r = thrift_consistency(x, args->consistency, &cl);
    if (r == 0) {
        o = thrift_query_of(cl, 0, NULL);
        r = thrift_query_text(x, args->query, args->compression, &o.text);
    }
    if (r < 0)
        return r;
    r = cql_query(x->node->cql, &x->rq, &x->session->client, &o, &result);
    if (r < 0)
        return r;
    thrift_execute_cql3_query_reply reply = {.success = to_thrift(x, &result)};
    thrift_answer(x, &reply);
    return 0;
}

int thrift_call_prepare_cql3_query(thrift_context *x)
{
    const thrift_prepare_cql3_query_args *args = x->call->args;
    bytes text;
    statement *s;
    int r = thrift_check_cql_version(x, 3);
    if (r == 0)
        r = thrift_query_text(x, args->query, args->compression, &text);
    if (r == 0)
        r = cql_prepare(x->node->cql, &x->rq, &x->session->client, text, &s);
    if (r < 0)
        return r;
    const statement_info *info = statement_get_info(s);
    thrift_cql_prepared_result *p = arena_new(x->rq.arena, thrift_cql_prepared_result);
    bytes *types = arena_array(x->rq.arena, bytes, info->n_markers),
          *names = arena_array(x->rq.arena, bytes, info->n_markers);
    for (unsigned i = 0; i < info->n_markers; i++) {
        types[i] = bytes_str(type_class_name(x->rq.arena, info->markers[i].type));
        names[i] = bytes_str(info->markers[i].name);
    }
    r = cql_keep_for_thrift(x->node->cql, &x->rq, s, &p->item_id);
    p->count = (int32_t)info->n_markers;
    p->has_variable_types = p->has_variable_names = true;
    p->variable_types.n = p->variable_names.n = info->n_markers;
    p->variable_types.v = types;
    p->variable_names.v = names;
    thrift_prepare_cql3_query_reply reply = {.success = p};
    if (r == 0)
        thrift_answer(x, &reply);
    statement_unref(s);
    return r;
}

static int take_values(thrift_context *x, const statement_info *info, const thrift_list_bytes *sent,
                       bytes **ret)
{
    int r = 0;
    if (sent->n != info->n_markers)
        return err_set(x->rq.err, ERR_INVALID,
                       "there were %u markers(?) in CQL but %zu bound variables", info->n_markers,
                       sent->n);
    *ret = arena_array(x->rq.arena, bytes, sent->n);
    for (size_t i = 0; i < sent->n && r == 0; i++)
        r = collection_from_thrift(info->markers[i].type, sent->v[i], x->rq.arena, &(*ret)[i],
                                   x->rq.err);
    return r;
}

int thrift_call_execute_prepared_cql3_query(thrift_context *x)
{
    const thrift_execute_prepared_cql3_query_args *args = x->call->args;
    consistency cl;
    statement *s;
    cql_result result;
    int r = thrift_check_cql_version(x, 3);
    if (r == 0)
        r = thrift_consistency(x, args->consistency, &cl);
    if (r == 0)
        r = cql_find_thrift(x->node->cql, &x->rq, args->item_id, &s);
    if (r < 0)
        return r;
    const statement_info *info = statement_get_info(s);
    x->prepared = s;
    x->query = bytes_str(info->text);
    if (x->audit)
        audit_request_add_prepared(x->audit, s);
    bytes *values = NULL;
    r = take_values(x, info, &args->values, &values);
    if (r == 0) {
        query o = thrift_query_of(cl, info->n_markers, values);
        o.statement = s;
        r = cql_execute(x->node->cql, &x->rq, &x->session->client, &o, &result);
    }
    if (r == 0) {
        thrift_execute_prepared_cql3_query_reply reply = {.success = to_thrift(x, &result)};
        thrift_answer(x, &reply);
    }
    return r;
}
