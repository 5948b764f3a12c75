#include "tools/migrate/replacement.h"

#include "base/clock.h"
#include "tools/migrate/undo.h"

static bool is_partial_count(int64_t part, int64_t whole)
{
    return whole < 0 ? whole <= part && part <= 0 : 0 <= part && part <= whole;
}

static bool is_same_cell(const piece *a, const piece *b)
{
    return bytes_eq(a->path, b->path) && bytes_eq(a->value, b->value);
}

static bool is_subsequence(piece_list part, piece_list whole)
{
    size_t found = 0;
    for (size_t i = 0; i < whole.n && found < part.n; i++)
        found += is_same_cell(&part.p[found], &whole.p[i]);
    return found == part.n;
}

static bool replaces_value(const overwrite *o, const layout_column *c)
{
    const bytes wanted = layout_value(c, SOURCE, o->rows[SOURCE]);
    const bytes present = layout_value(c, TARGET, o->rows[TARGET]);
    return part_has(o->part, c) && (o->table->has_counters || layout_is_list(c)) && wanted.p &&
           present.p && !bytes_eq(wanted, present);
}

bool replacement_loses(const overwrite *o, const layout_column *c)
{
    if (o->table->has_counters)
        return !is_partial_count(number_of(layout_value(c, TARGET, o->rows[TARGET]), 0),
                                 number_of(layout_value(c, SOURCE, o->rows[SOURCE]), 0));
    return !is_subsequence(overwrite_cells_of(o, c, TARGET), overwrite_cells_of(o, c, SOURCE));
}

/* Whether a repair would shorten the TTL of a cell of this column on the target. With
 * --values-only, a repair rewrites no equal cell, except in a list. */
bool replacement_shortens_ttl(const overwrite *o, const layout_column *c)
{
    if (c->times[SOURCE] == TIMES_NONE || c->times[TARGET] == TIMES_NONE ||
        !(layout_compares_times(o->table) || layout_is_list(c)))
        return false;
    const piece_list want = overwrite_cells_of(o, c, SOURCE),
                     have = overwrite_cells_of(o, c, TARGET);
    for (size_t i = 0, k = 0; i < want.n && k < have.n; i++)
        if ((want.n == have.n || is_same_cell(&want.p[i], &have.p[k])) &&
            ttl_is_shorter(want.p[i].stamp, have.p[k++].stamp))
            return true;
    return false;
}

int replacement_admit(const overwrite *o, uint64_t *count, err_info *e)
{
    const layout *l = o->table;
    const int percent = l->m->options.max_changes_percent;
    bool replaces = false, loses = false;
    for (const layout_column *c = l->columns + l->n_key; c < l->columns + l->n_columns; c++)
        if (replaces_value(o, c)) {
            replaces = true;
            loses |= replacement_loses(o, c);
        }
    const uint64_t allowance = l->m->has_exceeded_limit ? 0 : FEW_CHANGES;
    if (loses && ++*count > allowance && percent < 100 &&
        *count > l->rows * (unsigned)percent / 100) {
        l->m->has_exceeded_limit = true;
        return err_set(e, ERR_INVALID,
                       "in more than %d %% of the rows, the target has increments or list elements "
                       "that the source lacks. Check that --source and --target are not exchanged. "
                       "If they are right, as when dual writes decrement counters, raise "
                       "--max-changes, up to 100",
                       percent);
    }
    return replaces ? undo_save(o, clock_wall_us(), &(uint64_t){0}, e) : 0;
}
