#include "server/thrift/columns/cells.h"

static const column *named_column(const table *t, bytes name)
{
    const column *c = table_column(t, name);
    bool of_row = c && (c->kind == COLUMN_STATIC || c->kind == COLUMN_REGULAR);
    return of_row && bytes_eq(c->name_bytes, name) ? c : NULL;
}

bool cell_name_split(const column_layout *v, bytes name, cell_name *ret)
{
    unsigned n = v->table->n_clustering;
    *ret = (cell_name){.name = {.parts = arena_array(v->arena, bytes, n + 2)},
                       .is_static = name.n >= 2 && name.p[0] == 0xff && name.p[1] == 0xff,
                       .element = BYTES_NULL};
    if (ret->is_static)
        name = bytes_of(name.p + 2, name.n - 2);
    if (!composite_split(name, n + 2, &ret->name))
        return false;
    ret->n_clustering = ret->name.n < n ? ret->name.n : n;
    ret->in_row = ret->name.n > n;
    if (ret->in_row)
        ret->column = named_column(v->table, ret->name.parts[n]);
    if (ret->name.n > n + 1)
        ret->element = ret->name.parts[n + 1];
    ret->is_static |= ret->column && ret->column->kind == COLUMN_STATIC;
    return true;
}

/* ---- checks ---- */

/* The type of an element's name. A field of a user type is named by its index. */
static const type *element_type(const type *t)
{
    return t->kind == TYPE_LIST  ? type_native(TYPE_TIMEUUID)
           : t->kind == TYPE_UDT ? type_native(TYPE_SMALLINT)
                                 : t->args[0];
}

static int check_element(const cell_name *n, bytes column, err_info *e)
{
    if (!n->column || !type_is_multicell(n->column->type))
        return err_set(e, ERR_INVALID, "%.*s is not defined as a collection", (int)column.n,
                       (const char *)column.p);
    return type_validate(element_type(n->column->type), n->element, e);
}

static int check_cell(const column_layout *v, const cell_name *n, err_info *e)
{
    const char *table = v->table->name;
    unsigned expected = v->table->n_clustering + 1;
    if (!n->in_row)
        return err_set(e, ERR_INVALID,
                       "Not enough components (found %u but %u expected) for column name since %s "
                       "is a CQL3 table",
                       n->name.n, expected, table);
    bytes column = n->name.parts[expected - 1];
    if (column.n && !n->column)
        return err_set(e, ERR_INVALID,
                       "Invalid cell for CQL3 table %s. The CQL3 column component (%.*s) does not "
                       "correspond to a defined CQL3 column",
                       table, (int)column.n, (const char *)column.p);
    if (n->column && !n->element.p && type_is_multicell(n->column->type))
        return err_set(e, ERR_INVALID, "%s is a collection: the cell name must end with an element",
                       n->column->name);
    return 0;
}

int cell_check_name(const column_layout *v, bytes name, bool bound, err_info *e)
{
    cell_name n;
    int r = 0;
    if (!cell_name_split(v, name, &n))
        return err_set(e, ERR_INVALID, "%s %u", n.name.why, n.name.n);
    if (n.name.end && !bound)
        return err_set(e, ERR_INVALID, "A column name cannot have a nonzero end-of-component byte");
    for (unsigned i = 0; i < n.n_clustering && !n.is_static && r == 0; i++)
        r = type_validate(v->table->clustering.types[i], n.name.parts[i], e);
    if (r == 0 && !bound)
        r = check_cell(v, &n, e);
    if (r == 0 && n.element.p)
        r = check_element(&n, n.name.parts[v->table->n_clustering], e);
    return r;
}

int cell_check_slice_deletion(const column_layout *v, bytes start, bytes finish, err_info *e)
{
    cell_name first = {0}, last = {0};
    if (start.n)
        cell_name_split(v, start, &first);
    if (finish.n)
        cell_name_split(v, finish, &last);
    return first.element.p || last.element.p
               ? err_set(e, ERR_INVALID, "A slice to be deleted cannot end inside a collection")
               : 0;
}

const column *cell_column(const column_layout *v, bytes name)
{
    cell_name n;
    return cell_name_split(v, name, &n) ? n.column : NULL;
}

const type *cell_value_type(const column_layout *v, bytes name)
{
    cell_name n;
    if (!cell_name_split(v, name, &n) || !n.column)
        return type_native(TYPE_BLOB);
    const type *t = n.column->type;
    if (!n.element.p)
        return t;
    switch (t->kind) {
    case TYPE_SET:
        return type_native(TYPE_EMPTY);
    case TYPE_MAP:
        return t->args[1];
    case TYPE_UDT:
        return t->args[get_be16(n.element.p) < t->n_args ? get_be16(n.element.p) : 0];
    default:
        return t->args[0];
    }
}

/* ---- sort keys ---- */

void cell_put_sort_key(const column_layout *v, bytes column, bytes path)
{
    buf_u8(v->scratch, CK_COMPONENT);
    type_key_encode(type_native(TYPE_TEXT), column, false, v->scratch);
    if (path.p) {
        buf_u8(v->scratch, CK_COMPONENT);
        buf_bytes(v->scratch, path);
    }
}

static void put_row(const column_layout *v, const cell_name *n)
{
    v->scratch->n = 0;
    if (n->is_static) {
        buf_u8(v->scratch, CELL_STATICS);
        return;
    }
    clustering_encode(&v->table->clustering, n->name.parts, n->n_clustering, v->scratch);
    v->scratch->n--; /* drop the terminator */
}

static void put_name(const column_layout *v, const cell_name *n)
{
    put_row(v, n);
    if (n->in_row)
        cell_put_sort_key(v, n->name.parts[v->table->n_clustering], BYTES_NULL);
    if (!n->element.p)
        return;
    buf_u8(v->scratch, CK_COMPONENT);
    if (n->column->type->kind == TYPE_UDT)
        buf_bytes(v->scratch, n->element);
    else
        type_key_encode(element_type(n->column->type), n->element, false, v->scratch);
}

bytes cell_sort_key(const column_layout *v, bytes name)
{
    cell_name n;
    cell_name_split(v, name, &n);
    put_name(v, &n);
    buf_u8(v->scratch, CK_END);
    return column_keep(v);
}

bytes cell_bound(const column_layout *v, bytes name, bool upper)
{
    cell_name n;
    v->scratch->n = 0;
    if (name.n) {
        cell_name_split(v, name, &n);
        put_name(v, &n);
    }
    if (name.n && upper && n.name.end == 0) { /* longer names with these components come after it */
        buf_u8(v->scratch, CK_END);
        bytes kept = column_keep(v);
        return bytes_of(kept.p, kept.n + 1);
    }
    if (name.n || upper) /* an open start precedes static cells too */
        buf_u8(v->scratch, (name.n ? n.name.end == 1 : upper) ? CK_AFTER : CK_BEFORE);
    return column_keep(v);
}

/* The clustering bound before or after the row of this name, or between rows for a prefix. */
static bytes row_bound(const column_layout *v, bytes name, bool upper)
{
    cell_name n = {0};
    if (name.n)
        cell_name_split(v, name, &n);
    bool past = !name.n || (n.in_row && !n.is_static) ? upper : n.name.end == 1 && !n.is_static;
    v->scratch->n = 0;
    clustering_encode_bound(&v->table->clustering, n.name.parts, n.is_static ? 0 : n.n_clustering,
                            past ? CK_AFTER : CK_BEFORE, v->scratch);
    return column_keep(v);
}

clustering_slice cell_rows(const column_layout *v, bytes low, bytes high)
{
    return (clustering_slice){row_bound(v, low, false), row_bound(v, high, true)};
}
