/* cdc_columns.c: see cdc_columns.h. */
#include "cql/terms/cdc_columns.h"

#define IDS "cdc$ids_"

static const term *element_ids(compiler *c, bytes name)
{
    const column *col = table_column(c->table, name);
    if (!col || col->type->kind != TYPE_LIST || !type_is_multicell(col->type))
        return NULL;
    term *t =
        term_new(c, TERM_ELEMENT_IDS, type_list(c->rq.arena, type_native(TYPE_TIMEUUID), true),
                 arena_printf(c->rq.arena, IDS "%s", col->name));
    *term_items(c, t, 1) = term_of_column(c, col);
    return t;
}

const term *cdc_selector(compiler *c, bytes name)
{
    const size_t n = strlen(IDS);
    if (!c->selects_captured)
        return NULL;
    if (bytes_eq_str(name, "cdc$row_writetime"))
        return term_new(c, TERM_ROW_WRITETIME, type_native(TYPE_BIGINT), "cdc$row_writetime");
    if (bytes_eq_str(name, "cdc$row_ttl"))
        return term_new(c, TERM_ROW_TTL, type_native(TYPE_INT), "cdc$row_ttl");
    bool of_ids = name.n > n && !memcmp(name.p, IDS, n);
    return of_ids ? element_ids(c, bytes_of(name.p + n, name.n - n)) : NULL;
}
