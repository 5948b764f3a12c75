#include "server/admin/console/result.h"

#include "base/unicode.h"
#include "model/type/json_write.h"

/* Values take up to this many times their size as text. */
enum { TEXT_GROWTH = 8 };

void result_put_string(buf *out, const char *text, arena *a)
{
    json_write_string(out, bytes_str(unicode_valid_copy(a, bytes_str(text))));
}

static int too_large(request *rq)
{
    return err_set(rq->err, ERR_TOO_LARGE,
                   "The page has more than %d MiB as text. Choose a smaller page size, select "
                   "fewer columns, or use cqlsh",
                   RESULT_JSON_MAX >> 20);
}

static int co_fn put_value(buf *out, request *rq, const type *t, bytes value)
{
    if (!value.p) {
        buf_str(out, "null");
        return 0;
    }
    int r = out->n + value.n > RESULT_JSON_MAX ? too_large(rq)
                                               : request_reserve(rq, TEXT_GROWTH * value.n);
    if (r < 0)
        return r;
    buf text = {0};
    type_print(&text, t, value, false); /* in hexadecimal if it is malformed, or not UTF-8 */
    json_write_string(out, buf_view(&text));
    buf_done(&text);
    return out->n > RESULT_JSON_MAX ? too_large(rq) : 0;
}

static void put_columns(buf *out, const cql_result *result, arena *a)
{
    buf_str(out, "\"columns\": [");
    for (unsigned i = 0; i < result->n_columns; i++) {
        buf_str(out, i ? ", {\"name\": " : "{\"name\": ");
        result_put_string(out, result->columns[i].name, a);
        buf_str(out, ", \"type\": ");
        result_put_string(out, type_cql_name(a, result->columns[i].type), a);
        buf_u8(out, '}');
    }
    buf_str(out, "], ");
}

static int co_fn put_rows(buf *out, request *rq, const cql_result *result)
{
    const bytes *value = result->values;
    size_t charged = 0;
    int r = 0;
    buf_str(out, "\"rows\": [");
    for (size_t row = 0; row < result->n_rows && r == 0; row++) {
        buf_str(out, row ? ",\n[" : "\n[");
        for (unsigned i = 0; i < result->n_columns && r == 0; i++) {
            buf_str(out, i ? ", " : "");
            r = put_value(out, rq, result->columns[i].type, *value++);
            account_resize(rq->account, &charged, 2 * out->n); /* the response copies it */
        }
        buf_u8(out, ']');
        if (r == 0)
            r = request_checkpoint(rq);
    }
    buf_str(out, "], \"paging_state\": ");
    return r < 0 ? r : put_value(out, rq, type_native(TYPE_BLOB), result->paging_state);
}

static const char *change_text(const cql_result *result, arena *a)
{
    const char *name = result->change_name ? result->change_name : "";
    return arena_printf(a, "%s %s %s%s%s", result->change, result->target, result->change_keyspace,
                        *name ? "." : "", name);
}

int co_fn result_put_json(buf *out, request *rq, const cql_result *result)
{
    static const char *const kinds[] = {[RESULT_VOID] = "void",
                                        [RESULT_ROWS] = "rows",
                                        [RESULT_SET_KEYSPACE] = "keyspace",
                                        [RESULT_SCHEMA_CHANGE] = "schema"};
    buf_printf(out, "\"kind\": \"%s\", \"warnings\": [", kinds[result->kind]);
    for (unsigned i = 0; i < result->n_warnings; i++) {
        buf_str(out, i ? ", " : "");
        result_put_string(out, result->warnings[i], rq->arena);
    }
    buf_u8(out, ']');
    switch (result->kind) {
    case RESULT_ROWS:
        buf_str(out, ", ");
        put_columns(out, result, rq->arena);
        return put_rows(out, rq, result);
    case RESULT_SET_KEYSPACE:
        buf_str(out, ", \"keyspace\": ");
        result_put_string(out, result->keyspace, rq->arena);
        break;
    case RESULT_SCHEMA_CHANGE:
        buf_str(out, ", \"change\": ");
        result_put_string(out, change_text(result, rq->arena), rq->arena);
        break;
    case RESULT_VOID:
        break;
    }
    return 0;
}
