#include "model/schema/dynamic_names.h"

#include "model/type/foreign.h"

/* The comparator of a table with declared columns may still be missing from its columns. */
static bool has_dynamic_names(const table_draft *d)
{
    bool found = d->names && foreign_has_dynamic(d->names);
    for (unsigned i = 0; i < d->n_columns && !found; i++)
        found = d->columns[i].kind == COLUMN_CLUSTERING && foreign_has_dynamic(d->columns[i].type);
    return found;
}

void table_draft_unify_names(table_draft *d, bool unified, arena *a)
{
    options old = d->options.extensions;
    option *all = arena_array(a, option, old.n + 1);
    unsigned n = 0;
    for (unsigned i = 0; i < old.n; i++)
        if (strcmp(old.p[i].name, SCHEMA_DYNAMIC_NAMES) != 0)
            all[n++] = old.p[i];
    if (unified && has_dynamic_names(d))
        all[n++] = (option){SCHEMA_DYNAMIC_NAMES, "unified"};
    d->options.extensions = (options){n, all};
}

void table_draft_inherit_names(table_draft *d, const schema *s, const table *old, arena *a)
{
    const table *from = old ? old : d->view ? schema_table_by_id(s, &d->view->base_id) : NULL;
    if (from)
        table_draft_unify_names(d, options_get(from->options.extensions, SCHEMA_DYNAMIC_NAMES), a);
}
