/* columns.c: reads a table's definition from both clusters, and refuses a target in which rows
 * would mean something else. */
#include "base/text.h"
#include "model/row/row.h"
#include "model/type/type_match.h"
#include "tools/migrate/layout.h"

#define OF_TABLE " WHERE keyspace_name = ? AND table_name = ?"
#define OF_FAMILY " WHERE keyspace_name = ? AND columnfamily_name = ?"

static layout_column *find_column(layout *l, const char *name)
{
    for (unsigned i = 0; i < l->n_columns; i++)
        if (!strcmp(l->columns[i].name, name))
            return &l->columns[i];
    return NULL;
}

/* ---- the target ---- */

static int read_columns(layout *l, err_info *e)
{
    native_prepared all;
    int r = layout_prepare(l, TARGET, "*", &all, e);
    if (r < 0)
        return r;
    l->n_columns = all.n_columns;
    l->columns = arena_array(&l->arena, layout_column, all.n_columns);
    for (unsigned i = 0; i < all.n_columns; i++) {
        const column_spec *c = &all.columns[i];
        l->columns[i] = (layout_column){.name = c->name,
                                        .quoted = text_quote(&l->arena, c->name, '"'),
                                        .type = c->type,
                                        .dropped_us = NO_TIMESTAMP};
        l->has_counters |= c->type->kind == TYPE_COUNTER;
    }
    return 0;
}

/* system_schema also has the hidden columns of compact tables, and calls their others static. */
static int read_kinds(layout *l, const source_table *t, err_info *e)
{
    arena *a = &l->arena;
    cursor c;
    cursor_open_system(&c, &l->m->sides[TARGET], "SELECT * FROM system_schema.columns" OF_TABLE,
                       t->keyspace, t->name, a);
    while (cursor_next(&c)) {
        layout_column *col = find_column(l, cursor_text(&c, "column_name", a));
        const char *kind = cursor_text(&c, "kind", a);
        if (!col)
            continue;
        l->n_partition += !strcmp(kind, "partition_key");
        l->n_key += !strcmp(kind, "partition_key") || !strcmp(kind, "clustering");
        col->is_static = !strcmp(kind, "static");
        col->descending = !strcmp(cursor_text(&c, "clustering_order", a), "desc");
        col->multicell = (type_is_collection(col->type) || col->type->kind == TYPE_UDT) &&
                         strncmp(cursor_text(&c, "type", a), "frozen<", 7) != 0;
    }
    for (unsigned i = 0; i < l->n_columns; i++) {
        l->columns[i].is_static &= l->n_key > l->n_partition;
        l->has_static |= l->columns[i].is_static;
    }
    return cursor_close(&c, e);
}

static int read_options(layout *l, const source_table *t, err_info *e)
{
    arena *a = &l->arena;
    cursor c;
    cursor_open_system(&c, &l->m->sides[TARGET],
                       "SELECT id, flags FROM system_schema.tables" OF_TABLE, t->keyspace, t->name,
                       a);
    if (cursor_next(&c) && cursor_value(&c, "id", NULL).n == sizeof(uuid)) {
        l->id = type_to_text(a, type_native(TYPE_UUID), cursor_value(&c, "id", NULL), false);
        l->is_compact =
            !cursor_has_table_flag(&c, "compound", a) || cursor_has_table_flag(&c, "dense", a);
    }
    if (cursor_close(&c, e) < 0)
        return e->code;
    return l->id && l->n_partition ? 0 : err_set(e, ERR_INVALID, "it is not a table on the target");
}

static int read_drops(layout *l, const source_table *t, err_info *e)
{
    cursor c;
    cursor_open_system(&c, &l->m->sides[TARGET],
                       "SELECT * FROM system_schema.dropped_columns" OF_TABLE, t->keyspace, t->name,
                       &l->arena);
    while (cursor_next(&c)) {
        layout_column *col = find_column(l, cursor_text(&c, "column_name", &l->arena));
        uint64_t dropped_ms = (uint64_t)number_of(cursor_value(&c, "dropped_time", NULL), 0);
        if (col)
            col->dropped_us = (int64_t)(dropped_ms * 1000);
    }
    return cursor_close(&c, e);
}

/* ---- the source ---- */

static bool source_is_v2(const layout *l)
{
    return side_version(&l->m->sides[SOURCE]) < 300;
}

static int read_default_ttl(layout *l, const source_table *t, err_info *e)
{
    cursor c;
    cursor_open_system(
        &c, &l->m->sides[SOURCE],
        source_is_v2(l) ? "SELECT default_time_to_live FROM system.schema_columnfamilies" OF_FAMILY
                        : "SELECT default_time_to_live FROM system_schema.tables" OF_TABLE,
        t->keyspace, t->name, &l->arena);
    if (cursor_next(&c))
        l->default_ttl_s = (int32_t)number_of(c.row[0], 0);
    return cursor_close(&c, e);
}

static int compare_column(layout *l, const column_spec *c, unsigned position, err_info *e)
{
    static const char differs[] = "is missing on the target, or has another type or key position";
    const layout_column *here = find_column(l, c->name);
    if (!here || (position < l->n_key && here != &l->columns[position]))
        return err_set(e, ERR_INVALID, "column %s %s", c->name, differs);
    /* A further field would change the bytes of a partition key, and so its token. */
    bool keeps_token = position >= l->n_partition || !type_mentions(c->type, TYPE_UDT) ||
                       type_holds_values(here->type, c->type, &l->arena);
    if (type_holds_values(c->type, here->type, &l->arena) &&
        !type_moves_fields(c->type, here->type) && keeps_token)
        return 0;
    type_contrast types = type_contrast_of(c->type, here->type, &l->arena);
    return err_set(e, ERR_INVALID, "column %s %s: it is %s on the source, but %s on the target%s",
                   c->name, differs, types.from, types.to, types.fields);
}

static int compare_columns(layout *l, err_info *e)
{
    native_prepared all;
    int r = layout_prepare(l, SOURCE, "*", &all, e);
    for (unsigned i = 0; r == 0 && i < all.n_columns; i++)
        r = compare_column(l, &all.columns[i], i, e);
    if (r == 0 && all.n_columns != l->n_columns)
        r = err_set(e, ERR_INVALID, "the target has columns that the source lacks");
    return r;
}

static const char *kind_on_target(const layout *l, const layout_column *c)
{
    return c < l->columns + l->n_partition ? "partition_key"
           : c < l->columns + l->n_key     ? "clustering"
           : c->is_static                  ? "static"
                                           : "regular";
}

/* Cassandra 2 has other words, and a table without clustering columns has no static ones. */
static const char *kind_on_source(const layout *l, const char *kind)
{
    if (!strcmp(kind, "compact_value") || (!strcmp(kind, "static") && l->n_key == l->n_partition))
        return "regular";
    return strcmp(kind, "clustering_key") ? kind : "clustering";
}

static int compare_kinds(layout *l, const source_table *t, err_info *e)
{
    arena *a = &l->arena;
    cursor c;
    int r = 0;
    cursor_open_system(&c, &l->m->sides[SOURCE],
                       source_is_v2(l)
                           ? "SELECT column_name, type AS kind FROM system.schema_columns" OF_FAMILY
                           : "SELECT column_name, kind, type FROM system_schema.columns" OF_TABLE,
                       t->keyspace, t->name, a);
    while (r == 0 && cursor_next(&c)) {
        layout_column *col = find_column(l, cursor_text(&c, "column_name", a));
        if (col)
            col->frozen_on_source = !strncmp(cursor_text(&c, "type", a), "frozen<", 7);
        const char *kind = kind_on_source(l, cursor_text(&c, "kind", a));
        if (col && strcmp(kind, kind_on_target(l, col)) != 0)
            r = err_set(e, ERR_INVALID, "column %s is %s on the source, but %s on the target",
                        col->name, kind, kind_on_target(l, col));
    }
    return cursor_close(&c, e) < 0 ? e->code : r;
}

int layout_read_columns(layout *l, const source_table *t, err_info *e)
{
    int r = read_columns(l, e);
    r = r < 0 ? r : read_kinds(l, t, e);
    r = r < 0 ? r : read_options(l, t, e);
    r = r < 0 ? r : read_drops(l, t, e);
    r = r < 0 ? r : compare_columns(l, e);
    r = r < 0 ? r : compare_kinds(l, t, e);
    return r < 0 ? r : read_default_ttl(l, t, e);
}
