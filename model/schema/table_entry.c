/* table_entry.c: see table_entry.h. */
#include "model/schema/table_entry.h"

#include "model/read/read_limits.h"

/* ---- cells ---- */

static bool take_path(const type *t, const cell *c, arena *a, wire_cell *ret)
{
    reader r = reader_of(c->path);
    ret->path_type = t;
    ret->path = type_key_decode(t, &r, false, a);
    return !r.bad && r.p == r.end;
}

static bool take_field(const type *t, const cell *c, wire_cell *ret)
{
    reader r = reader_of(c->path);
    ret->field = rd_be16(&r);
    if (r.bad || r.p != r.end || ret->field >= t->n_args)
        return false;
    ret->type = t->args[ret->field];
    return true;
}

/* Behind the form of a map's key may stand its spelling (row/spelling.h). */
static bool take_map_key(const type *t, const cell *c, arena *a, wire_cell *ret)
{
    reader r = reader_of(c->path);
    ret->path_type = t;
    ret->path = type_key_decode(t, &r, false, a);
    ret->is_spelling = !r.bad && rd_left(&r) && (c->flags & CELL_TOMBSTONE);
    if (ret->is_spelling)
        ret->path = rd_take(&r, rd_left(&r));
    return !r.bad && r.p == r.end;
}

static bool take_element(const type *t, const cell *c, arena *a, wire_cell *ret)
{
    switch (t->kind) {
    case TYPE_SET:
        ret->type = NULL;
        if (!take_path(t->args[0], c, a, ret))
            return false;
        if (c->value.n) /* the path lost bytes of it */
            ret->path = c->value;
        ret->value = BYTES_EMPTY;
        return true;
    case TYPE_MAP:
        ret->type = t->args[1];
        return take_map_key(t->args[0], c, a, ret);
    case TYPE_UDT:
        return take_field(t, c, ret);
    default:
        ret->type = t->args[0];
        return take_path(type_native(TYPE_TIMEUUID), c, a, ret);
    }
}

bool wire_cell_of(const column *col, const cell *c, arena *a, wire_cell *ret)
{
    bool multicell = type_is_multicell(col->type);
    *ret = (wire_cell){.field = -1, .type = col->type, .value = c->value};
    if (multicell != (c->path.p != NULL))
        return false;
    if (multicell && !take_element(col->type, c, a, ret))
        return false;
    if (c->flags & CELL_TOMBSTONE)
        ret->type = NULL;
    return true;
}

/* ---- checks ---- */

static int check_value(const column *col, const type *t, bytes value, err_info *err)
{
    err_info why = {0};
    if (!t || !value.p || type_validate(t, value, &why) == 0)
        return 0;
    return err_set(err, ERR_CORRUPT, "column %s: %s", col->name, why.text);
}

static int check_cell(const table *t, const cell *c, arena *a, err_info *err)
{
    const column *col = table_column_of_cell(t, c->column);
    wire_cell v;
    if (!col)
        return 0;
    if (!wire_cell_of(col, c, a, &v))
        return err_set(err, ERR_CORRUPT, "column %s is not a %s in the file", col->name,
                       type_cql_name(a, col->type));
    if (c->flags & CELL_COUNTER)
        return 0;
    int r = check_value(col, v.path_type, v.path, err);
    return r < 0 ? r : check_value(col, v.type, v.value, err);
}

static int check_row(const table *t, bytes value, arena *a, err_info *err)
{
    row x;
    int r = row_decode(value, a, &x, err);
    for (uint32_t i = 0; r == 0 && i < x.n_cells; i++)
        r = check_cell(t, &x.cells[i], a, err);
    return r;
}

static int check_clustering(const table *t, bytes clustering, arena *a, err_info *err)
{
    bytes *parts = arena_array(a, bytes, t->n_clustering + 1);
    int n = clustering_decode(&t->clustering, clustering, a, parts);
    bool fewer = n >= 0 && (unsigned)n < t->n_clustering && !table_is_compact(t);
    if (n < 0 || fewer)
        return err_set(err, ERR_CORRUPT, "a clustering key does not match table %s", t->name);
    int r = 0;
    for (unsigned i = 0; i < t->n_clustering && r == 0; i++)
        r = check_value(&t->clustering_columns[i], t->clustering_columns[i].type, parts[i], err);
    return r;
}

static int check_key(const table *t, bytes key, arena *a, err_info *err)
{
    bytes *parts = arena_array(a, bytes, t->n_partition + 1);
    parts[0] = key;
    if (t->n_partition > 1 && partition_key_split(key, t->n_partition, parts) < 0)
        return err_set(err, ERR_CORRUPT, "a partition key does not match table %s", t->name);
    int r = 0;
    for (unsigned i = 0; i < t->n_partition && r == 0; i++)
        r = check_value(&t->partition_columns[i], t->partition_columns[i].type, parts[i], err);
    return r;
}

int table_check_entry(const table *t, bool values, uint8_t part, bytes partition_key, bytes rest,
                      bytes value, arena *a, err_info *err)
{
    int r = check_key(t, partition_key, a, err);
    if (r == 0 && part == PART_ROW)
        r = check_clustering(t, rest, a, err);
    if (r == 0 && values && (part == PART_ROW || part == PART_STATIC))
        r = check_row(t, value, a, err);
    return r;
}

/* ---- dropped columns ---- */

/* A column may have been dropped as of an earlier time than its cells': they are back when it is.
 */
static bool is_dropped(const table *t, const cell *c)
{
    const dropped_column *d = table_dropped_by_id(t, c->column);
    return d && (c->timestamp <= d->dropped_us || !table_column_of_cell(t, c->column));
}

void row_forget_dropped(const table *t, row *r)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; r && t->n_dropped && i < r->n_cells; i++)
        if (!is_dropped(t, &r->cells[i]))
            r->cells[kept++] = r->cells[i];
    if (r && t->n_dropped)
        r->n_cells = kept;
}

void partition_forget_dropped(const table *t, const partition *p)
{
    for (uint32_t i = 0; t->n_dropped && i < p->n_rows; i++)
        row_forget_dropped(t, p->rows[i]);
    row_forget_dropped(t, p->static_row);
}

void read_result_forget_dropped(const table *t, const read_command *c, read_result *r)
{
    for (uint32_t i = 0; t->n_dropped && i < r->n_partitions; i++) {
        const partition *p = &r->partitions[i];
        uint32_t allowed = read_rows_allowed(c, p->key);
        bool was_full = read_stopped_in(c, p, allowed);
        partition_forget_dropped(t, p);
        uint32_t needed = allowed > c->spare_rows ? allowed - c->spare_rows : 0;
        r->lacks_rows |= was_full && !read_stopped_in(c, p, needed);
    }
}

const column_filter *table_column_filter(const table *t, const column_id *ids, uint32_t n, arena *a)
{
    column_filter *f = arena_new(a, column_filter);
    *f = (column_filter){n, ids};
    if (!t->n_dropped)
        return f;
    column_id *dropped_ids = arena_array(a, column_id, t->n_dropped);
    for (unsigned i = 0; i < t->n_dropped; i++)
        dropped_ids[i] = t->dropped_by_id[i]->id;
    column_filter *dropped = arena_new(a, column_filter);
    *dropped = (column_filter){t->n_dropped, dropped_ids};
    f->dropped = dropped;
    return f;
}
