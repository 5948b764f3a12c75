/* column_names.c: Thrift's column names <-> encoded clusterings. */
#include "model/row/raw_clustering.h"
#include "model/type/foreign.h"
#include "server/thrift/columns/cells.h"
#include "server/thrift/schema/row_metadata.h"

static column_shape shape_of(const table *t)
{
    return !table_is_compact(t)         ? SHAPE_CELLS
           : t->flags & TABLE_SUPER     ? SHAPE_SUPER
           : table_is_static_compact(t) ? SHAPE_STATIC
                                        : SHAPE_DENSE;
}

static bool is_accessible(const table *t, column_shape shape)
{
    unsigned names = shape == SHAPE_SUPER ? 2 : 1;
    return !(t->flags & TABLE_VIRTUAL) &&
           (shape == SHAPE_CELLS || (t->n_regular == 1 && t->n_clustering >= names));
}

int column_layout_of(const table *t, arena *a, buf *scratch, column_layout *ret, err_info *e)
{
    column_shape shape = shape_of(t);
    if (!is_accessible(t, shape))
        return err_set(e, ERR_INVALID,
                       "Table %s.%s is not accessible through Thrift calls; use CQL statements",
                       t->keyspace, t->name);
    *ret = (column_layout){.table = t,
                           .shape = shape,
                           .max_expiry_s = NO_DELETION_TIME - 1,
                           .arena = a,
                           .scratch = scratch};
    ret->composite = shape == SHAPE_CELLS ||
                     (shape == SHAPE_DENSE && (t->n_clustering > 1 || t->flags & TABLE_COMPOUND));
    ret->moving =
        shape == SHAPE_STATIC && options_get(t->options.extensions, COLUMNS_MOVING) != NULL;
    for (unsigned i = 0; i < t->n_columns && shape != SHAPE_CELLS; i++)
        if (t->columns[i].kind == COLUMN_REGULAR)
            ret->value = &t->columns[i];
    ret->told = (shape == SHAPE_DENSE || shape == SHAPE_SUPER) && t->options.extensions.n;
    const type *others = ret->told ? row_metadata_default_type(t, a) : NULL;
    ret->others = others || !ret->value ? others : ret->value->type;
    return 0;
}

const column *column_find_declared(const column_layout *v, bytes name)
{
    const column *c = table_column_of_bytes(v->table, name);
    return c && c->kind == COLUMN_STATIC ? c : NULL;
}

const column *column_named(const column_layout *v, bytes name)
{
    return v->shape == SHAPE_CELLS ? cell_column(v, name) : column_declared(v, name);
}

const type *column_value_type(const column_layout *v, bytes name)
{
    if (v->shape == SHAPE_CELLS)
        return cell_value_type(v, name);
    const column *c = column_declared(v, name);
    const type *t = v->told ? row_metadata_type(v->table, name, v->arena) : NULL;
    return c ? c->type : t ? t : v->others;
}

/* ---- composites ---- */

/* Splits a name into its components. The name of its super column, if any, comes first. */
static bool split_name(const column_layout *v, bytes super, bytes name, composite *ret)
{
    *ret = (composite){.parts = arena_array(v->arena, bytes, v->table->n_clustering)};
    if (v->composite)
        return composite_split(name, v->table->n_clustering, ret);
    if (super.p)
        ret->parts[ret->n++] = super;
    if (name.n)
        ret->parts[ret->n++] = name;
    return true;
}

static int check_composite(const column_layout *v, bytes name, bool bound, err_info *e)
{
    composite s;
    if (!split_name(v, BYTES_NULL, name, &s))
        return err_set(e, ERR_INVALID, "%s %u", s.why, s.n);
    if (s.end && !bound)
        return err_set(e, ERR_INVALID, "A column name cannot have a nonzero end-of-component byte");
    for (unsigned i = 0; i < s.n; i++) {
        int r = type_validate(v->table->clustering.types[i], s.parts[i], e);
        if (r < 0)
            return r;
    }
    return 0;
}

int column_check_name(const column_layout *v, bytes super, bytes name, bool bound, err_info *e)
{
    if (v->shape == SHAPE_CELLS)
        return cell_check_name(v, name, bound, e);
    if (v->composite)
        return check_composite(v, name, bound, e);
    return type_validate(v->table->clustering.types[super.p ? 1 : 0], name, e);
}

/* ---- encoding ---- */

bytes column_keep(const column_layout *v)
{
    const buf *scratch = v->scratch;
    uint8_t *p = arena_alloc(v->arena, scratch->n + 1);
    *put_bytes(p, buf_view(scratch)) = 0;
    return bytes_of(p, scratch->n);
}

bytes column_encode(const column_layout *v, bytes super, bytes name)
{
    composite s = {.n = 1, .parts = &name}; /* the usual case */
    if (v->shape == SHAPE_CELLS)
        return cell_sort_key(v, name);
    if (v->composite || super.p || !name.n)
        split_name(v, super, name, &s);
    v->scratch->n = 0;
    clustering_encode(&v->table->clustering, s.parts, s.n, v->scratch);
    return column_keep(v);
}

void column_add_name(const column_layout *v, bytes super, bytes name, row *r, liveness written)
{
    composite s;
    split_name(v, super, name, &s);
    row_keep_clustering(r, &v->table->clustering, s.parts, s.n, written, v->arena);
}

static bytes encode_bound(const column_layout *v, const composite *s, uint8_t end)
{
    v->scratch->n = 0;
    clustering_encode_bound(&v->table->clustering, s->parts, s->n, end, v->scratch);
    return column_keep(v);
}

static bytes after(bytes kept)
{
    return bytes_of(kept.p, kept.n + 1);
}

bytes column_bound(const column_layout *v, bytes super, bytes name, bool upper)
{
    composite s;
    if (v->shape == SHAPE_CELLS)
        return cell_bound(v, name, upper);
    split_name(v, super, name, &s);
    bool exact = upper && v->composite && s.n && s.end == 0;
    if (exact) { /* longer names with these components come after it */
        v->scratch->n = 0;
        clustering_encode(&v->table->clustering, s.parts, s.n, v->scratch);
        return after(column_keep(v));
    }
    bool past = s.end ? s.end != 0xff : upper;
    return encode_bound(v, &s, past ? CK_AFTER : CK_BEFORE);
}

clustering_slice column_interval(const column_layout *v, bytes super, bytes name)
{
    if (v->shape == SHAPE_SUPER && !super.p)
        return (clustering_slice){column_bound(v, super, name, false),
                                  column_bound(v, super, name, true)};
    bytes one = column_encode(v, super, name);
    return (clustering_slice){one, after(one)};
}

/* ---- decoding ---- */

bool column_name_of(const column_layout *v, const row *r, int64_t now_s, arena *a, column_name *ret)
{
    unsigned n_types = v->table->n_clustering;
    bytes *values = arena_array(a, bytes, n_types);
    int n = row_clustering(r, &v->table->clustering, now_s, a, values);
    if (n < 0)
        return false;
    ret->super = BYTES_NULL;
    if (!v->composite) {
        ret->super = v->shape == SHAPE_SUPER ? values[0] : BYTES_NULL;
        ret->name = values[n_types - 1];
        return (unsigned)n == n_types && ret->name.p;
    }
    ret->name = composite_join(a, values, (unsigned)n);
    return true;
}

const type *column_name_type(const column_layout *v)
{
    unsigned n = v->table->n_clustering;
    const type *one = v->table->clustering.types[0];
    if (!v->composite && foreign_is_composite(one))
        type_parse_class(v->arena, bytes_str(one->name), &one, NULL, NULL); /* "a:b" */
    if (!v->composite)
        return one;
    const type **parts = arena_array(v->arena, const type *, n + 1);
    type *t = arena_new(v->arena, type);
    for (unsigned i = 0; i < n; i++)
        parts[i] = v->table->clustering.types[i];
    parts[n] = type_native(TYPE_TEXT); /* in SHAPE_CELLS, the column */
    *t = (type){
        .kind = TYPE_COMPOSITE, .n_args = (uint16_t)(n + (v->shape == SHAPE_CELLS)), .args = parts};
    return t;
}
