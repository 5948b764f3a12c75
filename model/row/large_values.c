/* large_values.c: see large_values.h. */
#include "model/row/large_values.h"

bool cell_is_valued(const cell *c, const column_filter *valued)
{
    /* Counters are merged by their values. */
    return !valued || c->flags & CELL_COUNTER || c->column == COLUMN_RAW_CLUSTERING ||
           column_filter_has(valued, c->column);
}

size_t row_omit_values(row *r, value_filter *f)
{
    size_t saved = 0;
    for (uint32_t i = 0; i < r->n_cells; i++) {
        cell *c = &r->cells[i];
        if (c->value.n < LARGE_VALUE_BYTES || cell_is_valued(c, f->valued))
            continue;
        uint8_t length[10];
        saved += (size_t)(put_vint(length, c->value.n) - length) + c->value.n;
        c->value = BYTES_EMPTY;
        f->has_omitted = true;
    }
    return saved;
}
