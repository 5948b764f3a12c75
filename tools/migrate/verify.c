/* verify.c: ilion-migrate verify. Merges the scans of both clusters in token order.
 *
 * The clusters may be under writes, so a difference counts only if reads by key confirm it.
 */
#include "base/unicode.h"
#include "tools/migrate/layout.h"

enum { TTL_TOLERANCE_S = 60, CONFIRMATIONS = 4 };

typedef struct verifier {
    layout table;
    arena scratch;
    int differences;
} verifier;

static int compare_values(const type *t, bytes a, bytes b)
{
    if (bytes_eq(a, b))
        return 0;
    bool valid = a.p && b.p && type_validate(t, a, NULL) == 0 && type_validate(t, b, NULL) == 0;
    return valid ? type_compare(t, a, b) : bytes_cmp(a, b);
}

/* The order of a scan. Where it errs, as for two keys of one token, the confirmation corrects it.
 */
static int compare_keys(const layout *l, const cursor *source, const bytes *target)
{
    const bytes *row = source->row;
    int order =
        compare_values(source->rows.columns[l->n_key].type, row[l->n_key], target[l->n_key]);
    for (unsigned i = 0; order == 0 && i < l->n_key; i++) {
        order = compare_values(l->columns[i].type, row[i], target[i]);
        if (l->columns[i].descending)
            order = -order;
    }
    return order;
}

/* What differs in a column, or NULL. A user type's value may lack its last null fields. */
static const char *column_difference(const layout *l, const layout_column *c, const bytes *source,
                                     const bytes *target)
{
    const bytes *a = source + c->at[SOURCE], *b = target + c->at[TARGET];
    if (type_mentions(c->type, TYPE_UDT) ? compare_values(c->type, *a, *b) : !bytes_eq(*a, *b))
        return "value";
    if (c->times != TIMES_CELL || l->m->options.values_only)
        return NULL;
    if (!bytes_eq(a[1], b[1]))
        return "write time";
    bool same = !a[2].p == !b[2].p &&
                llabs((int32_t)number_of(a[2], 0) - (long long)(int32_t)number_of(b[2], 0)) <=
                    TTL_TOLERANCE_S;
    return same ? NULL : "TTL";
}

static const char *row_difference(verifier *v, const bytes *source, const bytes *target)
{
    const layout *l = &v->table;
    if (!source || !target)
        return source ? "missing on the target" : target ? "only on the target" : NULL;
    for (const layout_column *c = l->columns; c < l->columns + l->n_columns; c++) {
        const char *what = column_difference(l, c, source, target);
        if (what)
            return arena_printf(&v->scratch, "the %s of %s differs", what, c->name);
    }
    return NULL;
}

static int read_difference(verifier *v, const bytes *key, const char **ret, err_info *e)
{
    cursor source, target;
    layout_find(&v->table, SOURCE, key, v->table.n_key, &v->scratch, &source);
    layout_find(&v->table, TARGET, key, v->table.n_key, &v->scratch, &target);
    *ret = row_difference(v, source.row, target.row);
    int r = cursor_close(&source, e);
    return cursor_close(&target, e) < 0 ? e->code : r;
}

static int confirm(verifier *v, const bytes *key, err_info *e)
{
    const char *difference = NULL;
    for (int i = 0; i < CONFIRMATIONS; i++) {
        sleep_s(0.02 * i * i);
        int r = read_difference(v, key, &difference, e);
        if (r < 0 || !difference)
            return r;
    }
    buf text = {0};
    layout_put_key(&v->table, key, v->table.n_key, &text);
    migrate_problem(v->table.m, "%s WHERE %s: %s", v->table.name, take_text(&v->scratch, &text),
                    difference);
    if (++v->differences == v->table.m->options.max_differences)
        return err_set(e, ERR_INVALID, "stopped at --max-differences");
    return 0;
}

static int verify_range(verifier *v, uint32_t from, uint32_t to, err_info *e)
{
    layout *l = &v->table;
    cursor source, target;
    int r = 0;
    layout_scan(l, SOURCE, from, to, &source);
    layout_scan(l, TARGET, from, to, &target);
    cursor_next(&source);
    cursor_next(&target);
    while (r == 0 && (source.row || target.row) && !source.error.code && !target.error.code) {
        int order = !source.row ? 1 : !target.row ? -1 : compare_keys(l, &source, target.row);
        arena_reset(&v->scratch);
        if (order || row_difference(v, source.row, target.row))
            r = confirm(v, order > 0 ? target.row : source.row, e);
        layout_count_row(l, from);
        if (order <= 0)
            cursor_next(&source);
        if (order >= 0)
            cursor_next(&target);
    }
    r = cursor_close(&source, e) < 0 ? e->code : r;
    return cursor_close(&target, e) < 0 ? e->code : r;
}

static void verify_table(migration *m, const source_table *t)
{
    verifier v = {0};
    err_info e;
    arena_init(&v.scratch, 4096);
    int r = layout_init(&v.table, m, t, &e);
    for (uint32_t from = 0, to; r == 0 && from < RING_PARTS; from = to) {
        to = layout_range_end(&v.table, from);
        r = verify_range(&v, from, to, &e);
    }
    if (r < 0)
        migrate_problem(m, "Cannot verify all of %s: %s", v.table.name, e.text);
    else
        unicode_fprintf(stdout, "%s: compared %llu rows, %d differ.\n", v.table.name,
                        (unsigned long long)v.table.rows, v.differences);
    layout_done(&v.table);
    arena_done(&v.scratch);
}

int verify_run(migration *m, err_info *e)
{
    if (strcmp(m->partitioners[SOURCE], m->partitioners[TARGET]) != 0)
        return err_set(e, ERR_INVALID,
                       "verify needs the same partitioner on both sides, not %s and %s",
                       m->partitioners[SOURCE], m->partitioners[TARGET]);
    for (size_t i = 0; i < m->tables.n; i++)
        verify_table(m, &m->tables.p[i]);
    return 0;
}
