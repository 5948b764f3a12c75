/* existing.c: compares what copy leaves as it is in a table that the target already has: masks, the
 * default TTL, and the indexes and views that have the source's names. */
#include "tools/migrate/layout.h"

typedef struct property {
    const char *name, *value;
} property;
typedef vec(property) properties;

static property mask_of(const cursor *c, arena *a)
{
    return (property){arena_printf(a, "the mask of column %s", cursor_text(c, "column_name", a)),
                      cursor_text(c, "function_name", a)};
}

static property mask_arguments_of(const cursor *c, arena *a)
{
    buf list = {0};
    for (const char **x = cursor_texts(c, "function_argument_values", a); *x; x++)
        buf_printf(&list, "%s%s", list.n ? ", " : "", *x);
    return (property){arena_printf(a, "the argument list of %s", mask_of(c, a).name),
                      arena_printf(a, "(%s)", buf_finish_str(&list, a))};
}

static property ttl_of(const cursor *c, arena *a)
{
    const int seconds = (int)number_of(cursor_value(c, "default_time_to_live", NULL), 0);
    return (property){"default_time_to_live", arena_printf(a, "%d", seconds)};
}

static property index_of(const cursor *c, arena *a)
{
    const char *target = cursor_map_value(c, "options", "target", a);
    return (property){arena_printf(a, "the target of index %s", cursor_text(c, "index_name", a)),
                      target ? target : ""};
}

static property key_part_of(const cursor *c, arena *a)
{
    return (property){arena_printf(a, "column %s", cursor_text(c, "column_name", a)),
                      cursor_text(c, "kind", a)};
}

static property key_order_of(const cursor *c, arena *a)
{
    const int position = (int)number_of(cursor_value(c, "position", NULL), -1);
    return (property){arena_printf(a, "the position and order of %s", key_part_of(c, a).name),
                      arena_printf(a, "%d, %s", position, cursor_text(c, "clustering_order", a))};
}

typedef struct comparison {
    const char *system_table;
    property (*read)(const cursor *c, arena *a);
    const char *absent; /* the value if the target lacks it; NULL: copy creates it */
} comparison;

/* A side that lacks the system table has no such properties. */
static int read_properties(migration *m, int which, const comparison *x, const source_table *t,
                           properties *ret, err_info *e)
{
    arena *a = &m->arena;
    const char *query =
        arena_printf(a, "SELECT * FROM system_schema.%s WHERE keyspace_name = ? AND table_name = ?",
                     x->system_table);
    cursor c;
    for (cursor_open_system(&c, &m->sides[which], query, t->keyspace, t->name, a); cursor_next(&c);)
        vec_push(ret, x->read(&c, a));
    int r = cursor_close(&c, e);
    return r == ERR_INVALID ? 0 : r;
}

static int compare(migration *m, const comparison *x, const source_table *t, err_info *e)
{
    properties all[SIDES] = {0};
    int r = read_properties(m, SOURCE, x, t, &all[SOURCE], e);
    if (r == 0)
        r = read_properties(m, TARGET, x, t, &all[TARGET], e);
    for (size_t i = 0; r == 0 && i < all[SOURCE].n; i++) {
        const property *p = &all[SOURCE].p[i];
        const char *here = x->absent;
        for (size_t k = 0; k < all[TARGET].n; k++)
            here = strcmp(all[TARGET].p[k].name, p->name) ? here : all[TARGET].p[k].value;
        if (!here || !strcmp(here, p->value))
            continue;
        const char *text =
            arena_printf(&m->arena, "%s.%s differs: %s is %s on the source, but %s on the target",
                         t->keyspace, t->name, p->name, p->value, here);
        if (m->options.command == MIGRATE_CHECK)
            migrate_problem(m, "%s", text);
        else
            migrate_warning(m, text);
    }
    vec_done(&all[SOURCE]);
    vec_done(&all[TARGET]);
    return r;
}

/* Runs the comparisons if the target has the table or view. Returns whether it does. */
static int compare_existing(migration *m, const comparison *all, const source_table *t, err_info *e)
{
    properties columns = {0};
    int r = read_properties(m, TARGET, &(comparison){"columns", key_part_of}, t, &columns, e);
    const bool exists = columns.n;
    vec_done(&columns);
    for (const comparison *x = all; r == 0 && exists && x->read; x++)
        r = compare(m, x, t, e);
    return r < 0 ? r : exists;
}

static int compare_views(migration *m, const source_table *t, err_info *e)
{
    static const comparison all[] = {
        {"columns", key_part_of, "missing"}, {"columns", key_order_of}, {0}};
    arena *a = &m->arena;
    cursor c;
    int r = 0;
    cursor_open_system(&c, &m->sides[SOURCE],
                       "SELECT view_name, base_table_name FROM system_schema.views "
                       "WHERE keyspace_name = ?",
                       t->keyspace, NULL, a);
    while (r >= 0 && cursor_next(&c))
        if (!strcmp(cursor_text(&c, "base_table_name", a), t->name))
            r = compare_existing(m, all,
                                 &(source_table){t->keyspace, cursor_text(&c, "view_name", a)}, e);
    return cursor_close(&c, e) < 0 ? e->code : r < 0 ? r : 0;
}

int existing_table_compare(migration *m, const source_table *t, err_info *e)
{
    static const comparison all[] = {{"column_masks", mask_of, "missing"},
                                     {"column_masks", mask_arguments_of},
                                     {"tables", ttl_of},
                                     {"indexes", index_of},
                                     {0}};
    int r = side_version(&m->sides[SOURCE]) < 300 ? 0 : compare_existing(m, all, t, e);
    return r > 0 ? compare_views(m, t, e) : r;
}
