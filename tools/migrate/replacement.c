#include "tools/migrate/replacement.h"

#include "base/clock.h"
#include "tools/migrate/undo.h"

static bool is_partial_count(int64_t part, int64_t whole)
{
    return whole < 0 ? whole <= part && part <= 0 : 0 <= part && part <= whole;
}

static bool is_subsequence(piece_list part, piece_list whole)
{
    size_t found = 0;
    for (size_t i = 0; i < whole.n && found < part.n; i++)
        found += bytes_eq(part.p[found].path, whole.p[i].path) &&
                 bytes_eq(part.p[found].value, whole.p[i].value);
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
    if (loses && ++*count > FEW_CHANGES && percent < 100 &&
        *count > l->rows * (unsigned)percent / 100)
        return err_set(e, ERR_INVALID,
                       "in more than %d %% of the rows, the target has increments or list elements "
                       "that the source lacks. Check that --source and --target are not exchanged. "
                       "If they are right, as when dual writes decrement counters, raise "
                       "--max-changes, up to 100",
                       percent);
    return replaces ? undo_save(o, clock_wall_us(), &(uint64_t){0}, e) : 0;
}
