/* schema_rows.c: see schema_rows.h. */
#include "storage/cassandra/schema_rows.h"

#include <stdlib.h>

#include "model/row/spelling.h"
#include "model/schema/schema_internal.h"
#include "storage/cassandra/cassandra_reader.h"
#include "storage/cassandra/cursor.h"

static table *table_of_source(const record_source *s, arena *a)
{
    table_draft d = {.keyspace = s->keyspace,
                     .name = s->table,
                     .flags = s->compact ? 0 : TABLE_COMPOUND,
                     .options = table_options_default};
    *array_add(a, d.columns, d.n_columns) =
        (column_draft){BYTES_LIT("keyspace_name"), type_native(TYPE_TEXT), COLUMN_PARTITION};
    char *rest = arena_strdup(a, s->columns);
    for (column_kind kind = COLUMN_CLUSTERING; rest; kind = COLUMN_REGULAR) {
        char *group = strsep(&rest, ";");
        for (int i = 0; group && *group; i++) {
            char *one = strsep(&group, "|"), *name = strsep(&one, " ");
            column_draft *c = array_add(a, d.columns, d.n_columns);
            *c = (column_draft){bytes_str(name), NULL, kind, kind == COLUMN_REGULAR ? -1 : i};
            type_parse_cql(a, bytes_str(one), NULL, &c->type, NULL);
        }
    }
    table_draft_complete(&d, a);
    table_draft_sort(&d, a);
    return table_of_draft(a, &d);
}

static int gather_file(catalog *c, const cassandra_file *f, const table *t, mutations *partitions,
                       err_info *err)
{
    arena *a = c->arena;
    cursor *in = cursor_open(c->env, f, t, CURSOR_LENIENT);
    for (mutation m; cursor_next(in, CASSANDRA_PIECE_BYTES, a, &m);) {
        mutation *all = partitions->p;
        while (all < partitions->p + partitions->n && !bytes_eq(all->key, m.key))
            all++;
        if (all == partitions->p + partitions->n)
            *(all = mutations_add(partitions, a)) =
                (mutation){.key = m.key, .deletion = m.deletion};
        all->deletion = deletion_max(all->deletion, m.deletion);
        if (m.static_row) {
            m.static_row->clustering = CLUSTERING_EMPTY;
            *array_add(a, all->rows, all->n_rows) = *m.static_row;
        }
        for (uint32_t i = 0; i < m.n_rows && !table_is_compact(t); i++)
            *array_add(a, all->rows, all->n_rows) = m.rows[i];
        for (uint32_t i = 0; i < m.n_ranges; i++)
            *array_add(a, all->ranges, all->n_ranges) = m.ranges[i];
    }
    int r = cursor_result(in, err);
    cursor_close(in);
    return r;
}

static void visit(catalog *c, const record_source *s, const table *t, mutation *m)
{
    arena *a = c->arena;
    uint32_t n_ranges;
    range_tombstone *ranges = ranges_normalize(m->ranges, m->n_ranges, m->deletion, a, &n_ranges);
    mutation_merge_rows(m, a);
    for (row *r = m->rows; r < m->rows + m->n_rows; r++) {
        row_apply_deletion(r,
                           deletion_max(m->deletion, ranges_at(ranges, n_ranges, r->clustering)));
        bytes key[2] = {0};
        if (!row_is_live(r, 0) || clustering_decode(&t->clustering, r->clustering, a, key) < 0)
            continue;
        record one = {t, a, r, arena_str(a, m->key), {arena_str(a, key[0]), arena_str(a, key[1])}};
        s->each(c, &one);
    }
}

int records_read(catalog *c, const cassandra_files *files, const record_source *s, err_info *err)
{
    table *t = NULL;
    mutations partitions = {0};
    int r = 0;
    for (unsigned i = 0; i < files->n && r == 0; i++) {
        const cassandra_file *f = &files->p[i];
        if (!f->table || strcmp(f->keyspace, s->keyspace) || strcmp(f->table, s->table))
            continue;
        t = t ? t : table_of_source(s, c->arena);
        r = gather_file(c, f, t, &partitions, err);
    }
    for (unsigned i = 0; i < partitions.n && r == 0; i++)
        visit(c, s, t, &partitions.p[i]);
    if (t)
        map_done(&t->by_name);
    return r;
}

/* ---- values ---- */

static const column *column_of(const record *r, const char *name)
{
    return table_column_of_bytes(r->table, bytes_str(name));
}

bytes record_value(const record *r, const char *name)
{
    const cell *c = row_find(r->row, column_of(r, name)->id);
    return c ? c->value : BYTES_NULL;
}

const char *record_text(const record *r, const char *name, const char *otherwise)
{
    bytes value = record_value(r, name);
    return value.p ? type_to_text(r->arena, column_of(r, name)->type, value, false) : otherwise;
}

int64_t record_number(const record *r, const char *name, int64_t otherwise)
{
    bytes v = record_value(r, name);
    return v.n == 8   ? (int64_t)get_be64(v.p)
           : v.n == 4 ? (int32_t)get_be32(v.p)
           : v.n == 1 ? v.p[0]
                      : otherwise;
}

options record_items(const record *r, const char *name)
{
    arena *a = r->arena;
    const column *col = column_of(r, name);
    const type *t = col->type, *of_values = t->args[t->n_args - 1];
    const cell *c = row_find(r->row, col->id), *end = r->row->cells + r->row->n_cells;
    option *all = NULL;
    unsigned n = 0;
    elements it;
    bytes key = BYTES_EMPTY, value;
    if (c && t->frozen && c->value.p && elements_open(t, c->value, &it, NULL) == 0)
        while ((t->kind != TYPE_MAP || elements_next(&it, &key)) && elements_next(&it, &value))
            *array_add(a, all, n) = (option){arena_str(a, key), arena_str(a, value)};
    for (; c && !t->frozen && c < end && c->column == col->id; c++) {
        if (!c->value.p)
            continue;
        key = t->kind == TYPE_MAP ? element_key(t, c, end, a) : key;
        *array_add(a, all, n) =
            (option){arena_str(a, key), type_to_text(a, of_values, c->value, false)};
    }
    return (options){n, all};
}

void record_options(catalog *c, const record *r, catalog_entry *t)
{
    for (const column *col = r->table->columns; col < r->table->columns + r->table->n_columns;
         col++) {
        if (col->kind < COLUMN_STATIC || column_is_hidden(r->table, col) ||
            !record_value(r, col->name).p)
            continue;
        if (col->type->kind == TYPE_MAP)
            catalog_set_map_option(c, t, col->name, record_items(r, col->name));
        else
            catalog_set_option(c, t, col->name, record_text(r, col->name, ""));
    }
}

void record_add_unsupported(catalog *c, const record *r)
{
    bool trigger = strstr(r->table->name, "triggers");
    catalog_add(c, CASSANDRA_OTHER, r->keyspace, r->key[trigger])->unsupported =
        trigger ? "triggers are not supported"
                : "functions and aggregates are not copied; create them with CQL";
}

catalog_entry *record_table(catalog *c, const record *r)
{
    catalog_entry *t = catalog_find(c, CASSANDRA_TABLE, r->keyspace, r->key[0]);
    return t && !t->complete ? t : NULL;
}
