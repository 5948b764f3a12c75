#include "server/thrift/schema/row_metadata.h"

#include <stdlib.h>

#include "base/hex.h"

static const char prefix[] = SCHEMA_SUPER_COLUMN, others_key[] = "validator";

typedef struct metadata_parser {
    const type *names, *others; /* others: the value type of undeclared columns */
    bool super, mixed;
    arena *arena;
    err_info *err;
} metadata_parser;

static int refuse_index(const metadata_parser *w)
{
    return w->super ? err_set(w->err, ERR_CONFIG,
                              "Secondary indexes are not supported on super column families")
                    : err_set(w->err, ERR_NOT_SUPPORTED,
                              "Columns with composite names can be indexed only when the column "
                              "family is created");
}

static int parse_column(metadata_parser *w, const thrift_column_def *c, option *ret)
{
    const type *t;
    if (c->has_index_type)
        return refuse_index(w);
    int r = c->name.n ? type_validate(w->names, c->name, w->err)
                      : err_set(w->err, ERR_INVALID, "Column name must not be empty");
    if (r == 0)
        r = type_parse_class(w->arena, c->validation_class, &t, NULL, w->err);
    if (r < 0)
        return r;
    bool counts = t->kind == TYPE_COUNTER, others_count = w->others->kind == TYPE_COUNTER;
    if (w->super ? counts && !others_count : counts != others_count)
        return err_set(w->err, ERR_CONFIG,
                       "Cannot mix counter and non-counter columns in a column family");
    w->mixed |= !type_equal(t, w->others);
    *ret = (option){hex_text(w->arena, prefix, c->name), type_class_name(w->arena, t)};
    return 0;
}

static column_draft *value_of(table_draft *t)
{
    column_draft *c = t->columns;
    while (c->kind != COLUMN_REGULAR)
        c++;
    return c;
}

int row_metadata_from_cf_def(const thrift_cf_def *d, arena *a, table_draft *ret, err_info *e)
{
    column_draft *value = value_of(ret);
    metadata_parser w = {
        .others = value->type, .super = ret->flags & TABLE_SUPER, .arena = a, .err = e};
    bytes names = w.super ? d->subcomparator_type : d->comparator_type;
    option *all = arena_array(a, option, d->column_metadata.n + 1);
    unsigned n = 0;
    int r = type_parse_class(a, names.n ? names : BYTES_LIT("BytesType"), &w.names, NULL, e);
    for (; n < d->column_metadata.n && r == 0; n++)
        r = parse_column(&w, &d->column_metadata.v[n], &all[n]);
    if (r == 0 && !w.super && w.mixed) {
        all[n++] = (option){others_key, type_class_name(a, w.others)};
        value->type = type_native(TYPE_BLOB);
    }
    ret->options.extensions = (options){n, all};
    return r;
}

void row_metadata_describe(const table *t, thrift_cf_def *d, arena *a)
{
    unsigned n;
    const column_draft *all = super_columns(t->options.extensions, a, &n);
    d->column_metadata.v = arena_array(a, thrift_column_def, n + 1);
    for (unsigned i = 0; i < n; i++) {
        thrift_column_def *c = &d->column_metadata.v[d->column_metadata.n++];
        *c = thrift_column_def_default;
        c->name = all[i].name;
        c->validation_class = bytes_str(cf_class_name(all[i].type, a));
    }
}

static int option_has_name(const void *name, const void *o)
{
    return strcmp(name, ((const option *)o)->name);
}

/* Each declared column has an extension, and a table's extensions are sorted. */
static const type *type_in(const table *t, const char *key, arena *a)
{
    const type *found = NULL;
    options all = t->options.extensions;
    const option *o = all.n ? bsearch(key, all.p, all.n, sizeof *all.p, option_has_name) : NULL;
    return o && type_parse_class(a, bytes_str(o->value), &found, NULL, NULL) == 0 ? found : NULL;
}

const type *row_metadata_type(const table *t, bytes name, arena *a)
{
    return type_in(t, hex_text(a, prefix, name), a);
}

const type *row_metadata_default_type(const table *t, arena *a)
{
    return type_in(t, others_key, a);
}
