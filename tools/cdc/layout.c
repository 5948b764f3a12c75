/* layout.c: see layout.h. */
#include "tools/cdc/layout.h"

#include <stdlib.h>

#include "model/type/json_write.h"

static int index_of(const native_rows *page, const map *names, const char *name)
{
    const column_spec *c = map_get(names, bytes_str(name));
    return c ? (int)(c - page->columns) : -1;
}

static bytes label_of(const char *name, arena *a)
{
    buf out = {0};
    json_write_string(&out, bytes_str(name));
    buf_str(&out, ": ");
    return buf_finish(&out, a);
}

static int by_place(const void *first, const void *second)
{
    const layout_column *a = first, *b = second;
    if (a->base.is_key != b->base.is_key)
        return b->base.is_key - a->base.is_key;
    if (a->base.in_partition_key != b->base.in_partition_key)
        return b->base.in_partition_key - a->base.in_partition_key;
    return a->base.position != b->base.position ? a->base.position - b->base.position
                                                : a->value - b->value;
}

static layout_column column_at(const native_rows *page, const map *names, unsigned i, arena *a)
{
    const char *name = page->columns[i].name;
    return (layout_column){
        label_of(name, a), page->columns[i].type, .value = (int)i,
        .deleted = index_of(page, names, arena_printf(a, "cdc$deleted_%s", name)),
        .deleted_elements =
            index_of(page, names, arena_printf(a, "cdc$deleted_elements_%s", name))};
}

int layout_of(const native_rows *page, const map *base_columns, bool of_log, arena *a, layout *ret)
{
    map names = {.arena = a};
    for (const column_spec *c = page->columns; c < page->columns + page->n_columns; c++)
        map_put(&names, bytes_str(c->name), (void *)c);
    layout l = {arena_array(a, layout_column, page->n_columns),
                .n_all = page->n_columns,
                .time = index_of(page, &names, "cdc$time"),
                .operation = index_of(page, &names, "cdc$operation"),
                .timestamp = index_of(page, &names, "cdc$timestamp"),
                .ttl = index_of(page, &names, "cdc$ttl"),
                .end_of_batch = index_of(page, &names, "cdc$end_of_batch")};
    if (of_log && (l.time | l.operation | l.timestamp | l.ttl | l.end_of_batch) < 0)
        return ERR_PROTOCOL;
    for (unsigned i = 0; i < page->n_columns; i++) {
        if (!strncmp(page->columns[i].name, "cdc$", 4))
            continue;
        layout_column *c = &l.columns[l.n++];
        const base_column *base = map_get(base_columns, bytes_str(page->columns[i].name));
        *c = column_at(page, &names, i, a);
        /* system_schema.columns omits hidden key columns. They are sorted last. */
        c->base = base ? *base : (base_column){of_log && c->deleted < 0, .position = INT16_MAX};
        c->base.is_list &= of_log && c->type->kind == TYPE_MAP;
        if (c->deleted_elements >= 0 && page->columns[c->deleted_elements].type->kind != TYPE_SET)
            c->deleted_elements = -1; /* it is the deletion flag of a column elements_X */
        l.n_partition += c->base.in_partition_key;
        l.n_key += c->base.is_key;
    }
    qsort(l.columns, l.n, sizeof *l.columns, by_place);
    *ret = l;
    return 0;
}
