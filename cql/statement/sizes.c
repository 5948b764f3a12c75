#include "cql/statement/sizes.h"

#include "model/row/spelling.h"

enum {
    MARKER_BYTES = 8,
    EXPIRING_MARKER_BYTES = 20,
    DELETION_BYTES = 12,
    ROW_DELETION_BYTES = 13,
    PARTITION_DELETION_BYTES = 8,
    RANGE_LIST_BYTES = 4,
    FIELD_PATH_BYTES = 2,
    COUNTER_UPDATE_BYTES = 36,
};

typedef struct measure {
    const table *table;
    arena *arena;
    bytes *values; /* room for a clustering */
} measure;

/* Of the values in an encoded clustering or bound. */
static size_t clustering_size(const measure *m, bytes encoded)
{
    size_t size = 0;
    int n = clustering_decode(&m->table->clustering, encoded, m->arena, m->values);
    for (int i = 0; i < n; i++)
        size += m->values[i].n;
    return size;
}

/* Of the path and the value of an element or field. */
static size_t element_size(const measure *m, const cell *c, const cell *end)
{
    const column *col = table_column_by_id(m->table, c->column);
    type_kind kind = col ? col->type->kind : TYPE_UDT;
    if (kind != TYPE_SET && kind != TYPE_MAP)
        return (kind == TYPE_LIST ? LIST_PATH_BYTES : FIELD_PATH_BYTES) + c->value.n;
    return element_key(col->type, c, end, m->arena).n + (kind == TYPE_MAP ? c->value.n : 0);
}

collection_measure collection_measure_of(const table *t, const cell *first, uint32_t n,
                                         int64_t now_s, arena *a)
{
    collection_measure all = {0, DELETION_BYTES};
    for (const cell *c = first; c < first + n; c++) {
        if (!cell_is_live(c, now_s))
            continue;
        all.items++;
        all.size += CELL_OVERHEAD_BYTES + (int64_t)element_size(&(measure){t, a}, c, first + n);
    }
    return all;
}

static bool has_column_deletion(const row *r, column_id column)
{
    for (uint32_t i = 0; i < r->n_column_deletions; i++)
        if (r->column_deletions[i].column == column)
            return true;
    return false;
}

/* Each multi-cell column counts one deletion, whether it has one or not. */
static size_t row_size(const measure *m, const row *r)
{
    size_t size = (r->live.ttl_s ? EXPIRING_MARKER_BYTES : MARKER_BYTES) + ROW_DELETION_BYTES +
                  (size_t)r->n_column_deletions * DELETION_BYTES;
    const cell *end = r->cells + r->n_cells, *before = NULL;
    for (const cell *c = r->cells; c < end; c++) {
        if (c->column == COLUMN_RAW_CLUSTERING || (before && cell_spells(c, before)))
            continue;
        size += CELL_OVERHEAD_BYTES + (c->path.p                 ? element_size(m, c, end)
                                       : c->flags & CELL_COUNTER ? COUNTER_UPDATE_BYTES
                                                                 : c->value.n);
        if (c->path.p && !(before && before->column == c->column) &&
            !has_column_deletion(r, c->column))
            size += DELETION_BYTES;
        before = c;
    }
    return size;
}

size_t batch_size_of(const table *t, const mutation *m, arena *a)
{
    const measure x = {t, a, arena_alloc(a, t->clustering.n * sizeof(bytes))};
    size_t size = PARTITION_DELETION_BYTES + (m->n_ranges ? RANGE_LIST_BYTES : 0) +
                  (m->static_row ? row_size(&x, m->static_row) : MARKER_BYTES + ROW_DELETION_BYTES);
    for (uint32_t i = 0; i < m->n_rows; i++)
        size += clustering_size(&x, m->rows[i].clustering) + row_size(&x, &m->rows[i]);
    for (uint32_t i = 0; i < m->n_ranges; i++)
        size += DELETION_BYTES + clustering_size(&x, m->ranges[i].start) +
                clustering_size(&x, m->ranges[i].end);
    return size;
}
