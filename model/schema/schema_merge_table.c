/* schema_merge_table.c: one definition out of two of the same table id. The newer one gives the
 * primary key and the options; columns and indexes are those of both, less the dropped ones.
 * Columns are matched by id. See schema_merge.h. */
#include <stdlib.h>

#include "model/schema/schema_merge_internal.h"

static bool is_key(column_kind kind)
{
    return kind == COLUMN_PARTITION || kind == COLUMN_CLUSTERING;
}

/* ---- columns ---- */

static bool rows_have_column(const merged_table *t, const column *c)
{
    return t->by_rows && table_column_of_bytes(t->by_rows, c->name_bytes);
}

static bool is_later_drop(const dropped_column *a, const dropped_column *b)
{
    return a->rewinds != b->rewinds ? a->rewinds > b->rewinds : a->dropped_us > b->dropped_us;
}

/* Whether a column of `own` is not dropped by `other`. Thrift removes the columns of compact tables
 * without an entry in dropped_columns; there only the rows' tombstones show it. */
static bool column_survives(const merged_table *t, const table *own, const table *other,
                            const column *c)
{
    const dropped_column *here = table_dropped_by_id(own, c->id);
    const dropped_column *there = table_dropped_by_id(other, c->id);
    if (there && (!here || is_later_drop(there, here)))
        return false;
    if (table_column_by_id(other, c->id))
        return true;
    bool may_be_dropped = there || table_is_compact(own) || table_is_compact(other);
    return !may_be_dropped || rows_have_column(t, c);
}

static const column *surviving_twin(const merged_table *t, const table *in, const table *other,
                                    const column *c)
{
    const column *twin = table_column_by_id(in, c->id);
    return twin && is_key(twin->kind) == is_key(c->kind) &&
                   (is_key(c->kind) || column_survives(t, in, other, twin))
               ? twin
               : NULL;
}

/* After concurrent changes the column stays masked. */
static column_mask later_mask(column_mask newer, column_mask older)
{
    if (newer.version != older.version)
        return newer.version > older.version ? newer : older;
    return newer.call ? newer : older;
}

static void add_column(merging *m, merged_table *t, const column *c, const column *twin)
{
    column_draft d = column_draft_of(c);
    /* Thrift may change the validators of a compact table. */
    bool may_change = table_is_compact(t->newer) || table_is_compact(t->older);
    if (twin && !may_change)
        d.type = merge_two_types(m, c->type, twin->type);
    if (twin)
        d.mask = later_mask(c->mask, twin->mask);
    if (twin && !is_key(c->kind) && merge_is_conflict_name(twin->name_bytes)) {
        d.name = twin->name_bytes;
        d.own_id = twin->id;
    }
    t->draft.columns[t->draft.n_columns++] = d;
}

/* A key column may have been renamed. */
static const column *key_twin(const table *older, const column *c)
{
    bool there =
        (unsigned)c->ordinal < older->n_columns && older->columns[c->ordinal].kind == c->kind;
    return there ? &older->columns[c->ordinal] : NULL;
}

static void merge_columns(merging *m, merged_table *t)
{
    const table *newer = t->newer, *older = t->older;
    t->draft.columns = arena_array(m->arena, column_draft, newer->n_columns + older->n_columns);
    t->draft.n_columns = 0;
    for (const column *c = newer->columns; c < newer->columns + newer->n_columns; c++)
        if (is_key(c->kind))
            add_column(m, t, c, key_twin(older, c));
        else if (column_survives(t, newer, older, c))
            add_column(m, t, c, surviving_twin(t, older, newer, c));
    for (const column *c = older->columns; c < older->columns + older->n_columns; c++)
        if (!is_key(c->kind) && column_survives(t, older, newer, c) &&
            !surviving_twin(t, newer, older, c))
            add_column(m, t, c, NULL);
}

/* Who keeps a name comes first. A column without an id of its own meets another only when its ADD
 * was cut short before other nodes had it, so it is the less likely one to have values. */
static int by_name_and_rank(const void *a, const void *b)
{
    const column_draft *x = a, *y = b;
    int order = bytes_cmp(x->name, y->name);
    if (order == 0)
        order = is_key(y->kind) - is_key(x->kind);
    if (order == 0)
        order = (x->own_id < y->own_id) - (x->own_id > y->own_id);
    return order;
}

static void rename_losers(merging *m, table_draft *d)
{
    bytes taken = BYTES_NULL;
    qsort(d->columns, d->n_columns, sizeof *d->columns, by_name_and_rank);
    for (column_draft *c = d->columns; c < d->columns + d->n_columns; c++) {
        if (!taken.p || !bytes_eq(c->name, taken)) {
            taken = c->name;
            continue;
        }
        const char *name = column_text(m->arena, c->name);
        c->own_id = column_draft_id(c);
        c->name = bytes_str(merge_conflict_name(m->arena, name, c->own_id));
        merge_report(m, "column %s was added twice to %s.%s; the one of type %s is now called %.*s",
                     name, d->keyspace, d->name, type_cql_name(m->arena, c->type), (int)c->name.n,
                     c->name.p);
    }
}

/* ---- dropped columns ---- */

/* An entry has the name of the column of its id, and never that of another. */
static void add_dropped(merging *m, table_draft *d, map *names, dropped_column entry)
{
    bool live = false;
    for (unsigned i = 0; i < d->n_columns && !live; i++) {
        live = column_draft_id(&d->columns[i]) == entry.id;
        if (live)
            entry.name = column_text(m->arena, d->columns[i].name);
    }
    if (!live && map_get(names, bytes_str(entry.name)))
        entry.name = merge_conflict_name(m->arena, entry.name, entry.id);
    map_put(names, bytes_str(entry.name), d);
    d->dropped[d->n_dropped++] = entry;
}

static void merge_dropped(merging *m, merged_table *t)
{
    const table *newer = t->newer, *older = t->older;
    table_draft *d = &t->draft;
    map names = table_draft_names(d, m->arena);
    d->dropped = arena_array(m->arena, dropped_column, newer->n_dropped + older->n_dropped);
    d->n_dropped = 0;
    for (unsigned i = 0; i < newer->n_dropped; i++) {
        const dropped_column *own = &newer->dropped[i], *twin = table_dropped_by_id(older, own->id);
        add_dropped(m, d, &names, twin && is_later_drop(twin, own) ? *twin : *own);
    }
    for (unsigned i = 0; i < older->n_dropped; i++)
        if (!table_dropped_by_id(newer, older->dropped[i].id))
            add_dropped(m, d, &names, older->dropped[i]);
}

/* ---- indexes ---- */

static bool has_its_column(const map *columns, const index_def *ix)
{
    const column_draft *c = ix->column ? map_get(columns, ix->column->name_bytes) : NULL;
    return !ix->column || (c && column_draft_id(c) == ix->column->id);
}

/* An index is built again when a node has entries of another column under its id, of which the
 * time of creation is a part. */
static void add_index(merged_table *t, const map *columns, const index_def *a, const index_def *b)
{
    const index_def *by_rows = table_index(t->by_rows, a->name);
    bool a_fits = has_its_column(columns, a), b_fits = b && has_its_column(columns, b);
    if ((!b && !by_rows) || (!a_fits && !b_fits))
        return;
    index_def ix = !a_fits || (b_fits && b->created_us > a->created_us) ? *b : *a;
    bool shares_id = b && !b_fits && b->created_us == ix.created_us;
    if (!by_rows || by_rows->created_us != ix.created_us || !a_fits || shares_id)
        ix.created_us = 0;
    t->draft.indexes[t->draft.n_indexes++] = ix;
}

static void merge_indexes(merging *m, merged_table *t)
{
    const table *newer = t->newer, *older = t->older;
    map columns = table_draft_names(&t->draft, m->arena);
    t->draft.indexes = arena_array(m->arena, index_def, newer->n_indexes + older->n_indexes);
    t->draft.n_indexes = 0;
    for (unsigned i = 0; i < newer->n_indexes; i++)
        add_index(t, &columns, &newer->indexes[i], table_index(older, newer->indexes[i].name));
    for (unsigned i = 0; i < older->n_indexes; i++)
        if (!table_index(newer, older->indexes[i].name))
            add_index(t, &columns, &older->indexes[i], NULL);
}

/* ---- all ---- */

void merge_definitions(merging *m, merged_table *t)
{
    table_draft *d = &t->draft;
    table_draft_of(t->newer, m->arena, d);
    if (t->older) {
        merge_columns(m, t);
        rename_losers(m, d);
        merge_dropped(m, t);
        merge_indexes(m, t);
        if (schema_check_table(d, NULL) < 0) /* two columns of one id */
            table_draft_of(t->newer, m->arena, d);
        if (merge_is_conflict_name(bytes_str(t->older->name)) &&
            !merge_is_conflict_name(bytes_str(d->name)))
            d->name = t->older->name;
    }
    table_draft_sort(d, m->arena);
    for (column_draft *c = d->columns; c < d->columns + d->n_columns; c++)
        c->type = merge_adopt_type(m, c->type, c->kind == COLUMN_PARTITION);
}
