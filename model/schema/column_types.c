/* column_types.c: see column_types.h. */
#include "model/schema/column_types.h"

#include "model/type/type_match.h"

void column_types_add(buf *list, const column *c, arena *a)
{
    buf_u8(list, (uint8_t)c->kind);
    buf_u8(list, c->desc);
    buf_be32(list, c->id);
    buf_vbytes(list, bytes_str(type_class_name(a, c->type)));
}

bytes column_types_of(const table *t, arena *a)
{
    buf list = {0};
    for (unsigned i = 0; i < t->n_columns; i++)
        column_types_add(&list, &t->columns[i], a);
    return buf_finish(&list, a);
}

static bool is_same(const type *from, const type *to)
{
    if (!from->n_args || from->kind != to->kind || from->dimension != to->dimension)
        return type_equal(from, to) || (from->kind == TYPE_ASCII && to->kind == TYPE_TEXT);
    if (from->kind == TYPE_UDT ? from->n_args > to->n_args : from->n_args != to->n_args)
        return false;
    for (unsigned i = 0; i < from->n_args; i++)
        if (!is_same(from->args[i], to->args[i]))
            return false;
    return true;
}

static bool type_matches(const type *from, const column *to, type_match match)
{
    if (type_is_multicell(from) != type_is_multicell(to->type))
        return false;
    if (is_same(from, to->type))
        return true;
    if (match == MATCH_SAME)
        return false;
    return to->kind == COLUMN_CLUSTERING ? type_is_order_compatible(from, to->type)
                                         : type_is_value_compatible(from, to->type);
}

static const char *role_of(const column *c)
{
    return c->kind == COLUMN_STATIC    ? " static"
           : c->kind == COLUMN_REGULAR ? ""
           : c->desc                   ? " (in the primary key, DESC)"
                                       : " (in the primary key)";
}

typedef struct comparison {
    const table *table;
    type_match match;
    arena *arena;
    unsigned n_partition, n_clustering; /* seen so far */
} comparison;

/* Whether cells are read in place, so that the whole layout must agree. */
static bool compares_layout(const comparison *x)
{
    return x->match == MATCH_SAME || x->match == MATCH_ALTERABLE;
}

static const column *counterpart(comparison *x, const column *stored)
{
    const table *t = x->table;
    if (stored->kind == COLUMN_PARTITION)
        return x->n_partition++ < t->n_partition ? &t->partition_columns[x->n_partition - 1] : NULL;
    if (stored->kind == COLUMN_CLUSTERING)
        return x->n_clustering++ < t->n_clustering ? &t->clustering_columns[x->n_clustering - 1]
                                                   : NULL;
    bool is_value = stored->kind == COLUMN_REGULAR && table_is_compact(t) &&
                    !(t->flags & TABLE_SUPER) && !compares_layout(x);
    for (unsigned i = 0; is_value && i < t->n_columns; i++)
        if (t->columns[i].kind == COLUMN_REGULAR)
            return &t->columns[i]; /* Cassandra's files do not name a compact table's value */
    return table_column_by_id(t, stored->id);
}

static bool keeps_meaning(const type *from, const type *to, arena *a)
{
    return from->kind == TYPE_BLOB || from->kind == TYPE_EMPTY || to->kind == TYPE_CUSTOM ||
           type_is_value_compatible(from, to) || type_holds_values(from, to, a);
}

static bool column_matches(const comparison *x, const column *stored, const column *c)
{
    if (x->match == MATCH_NAMES)
        return !type_moves_fields(stored->type, c->type);
    if (x->match == MATCH_VALUES)
        return stored->desc == c->desc && keeps_meaning(stored->type, c->type, x->arena);
    const dropped_column *dropped = table_dropped_by_id(x->table, stored->id);
    if (dropped && stored->kind >= COLUMN_STATIC && is_same(stored->type, dropped->type))
        return true; /* it was added again, which hides the earlier cells */
    return c->kind == stored->kind && c->desc == stored->desc &&
           type_matches(stored->type, c, x->match);
}

/* A key column may have been renamed, but not to the name of another column. */
static int compare_key_name(const comparison *x, const column *stored, const column *c,
                            err_info *err)
{
    const column *named = table_column_by_id(x->table, stored->id);
    if (x->match != MATCH_NAMES || !named || named == c ||
        (named->kind >= COLUMN_STATIC && stored->kind >= COLUMN_STATIC))
        return 0;
    return err_set(err, ERR_INVALID,
                   "column %s has another position in the primary key of the file than in that of "
                   "table %s.%s",
                   named->name, x->table->keyspace, x->table->name);
}

static int compare_column(comparison *x, column *stored, bytes class_name, err_info *err)
{
    const column *c = counterpart(x, stored);
    if (c && compare_key_name(x, stored, c, err) < 0)
        return ERR_INVALID;
    if (!c || (c->kind == stored->kind && c->desc == stored->desc &&
               bytes_eq_str(class_name, type_class_name(x->arena, c->type))))
        return 0;
    if (type_parse_class(x->arena, class_name, &stored->type, NULL, NULL) < 0)
        return err_set(err, ERR_INVALID, "column %s has an unknown type in the file", c->name);
    if (column_matches(x, stored, c))
        return 0;
    type_contrast types = type_contrast_of(stored->type, c->type, x->arena);
    return err_set(err, ERR_INVALID, "column %s is %s%s in the file, but %s%s in table %s.%s%s",
                   c->name, types.from, role_of(stored), types.to, role_of(c), x->table->keyspace,
                   x->table->name, types.fields);
}

static int compare_key_sizes(const comparison *x, err_info *err)
{
    const table *t = x->table;
    bool hidden = !x->n_clustering && table_is_static_compact(t); /* CQL text leaves it out */
    if (x->n_partition == t->n_partition && (x->n_clustering == t->n_clustering || hidden))
        return 0;
    return err_set(err, ERR_INVALID,
                   "the primary key has %u partition and %u clustering columns in the file, but %u "
                   "and %u in table %s.%s",
                   x->n_partition, x->n_clustering, t->n_partition, t->n_clustering, t->keyspace,
                   t->name);
}

int column_types_check(const table *t, bytes list, type_match match, arena *a, err_info *err)
{
    comparison x = {.table = t, .match = match, .arena = a};
    reader in = reader_of(list);
    int r = 0;
    while (r == 0 && rd_left(&in)) {
        column stored = {.kind = rd_u8(&in)};
        stored.desc = rd_u8(&in);
        stored.id = rd_be32(&in);
        bytes class_name = rd_vbytes(&in);
        if (in.bad || stored.kind > COLUMN_REGULAR)
            return err_set(err, ERR_CORRUPT, "the list of column types is malformed");
        r = compare_column(&x, &stored, class_name, err);
    }
    return r < 0 || !compares_layout(&x) ? r : compare_key_sizes(&x, err);
}
