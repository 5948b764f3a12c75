/* row_overwritten.c: what of a row another has newer. See row_drop_overwritten. */
#include "model/row/row_format.h"

/* Timestamps decide nothing for counters: shards add up, and a tombstone beats a newer counter. */
static bool is_older(const cell *mine, const cell *theirs)
{
    return !((mine->flags | theirs->flags) & CELL_COUNTER) && mine->timestamp < theirs->timestamp;
}

static bool drop_overwritten_cells(row *x, const row *newer)
{
    uint32_t n = 0, k = 0;
    for (uint32_t i = 0; i < x->n_cells; i++) {
        const cell *c = &x->cells[i];
        while (k < newer->n_cells && cell_order(&newer->cells[k], c) < 0)
            k++;
        bool same = k < newer->n_cells && cell_order(&newer->cells[k], c) == 0;
        if (!same || !is_older(c, &newer->cells[k]))
            x->cells[n++] = *c;
    }
    bool changed = n < x->n_cells;
    x->n_cells = n;
    return changed;
}

/* What collections held before they were overwritten elsewhere. */
static bool drop_deleted_elements(row *x, const row *newer)
{
    uint32_t n = 0;
    for (uint32_t i = 0; i < x->n_cells; i++) {
        const cell *c = &x->cells[i];
        bool gone = false;
        for (uint32_t k = 0; k < newer->n_column_deletions && !gone; k++)
            gone = newer->column_deletions[k].column == c->column &&
                   deletion_covers(newer->column_deletions[k].deletion, c->timestamp);
        if (!gone)
            x->cells[n++] = *c;
    }
    bool changed = n < x->n_cells;
    x->n_cells = n;
    return changed;
}

bool row_drop_overwritten(row *x, const row *newer)
{
    bool marker = x->live.timestamp != NO_TIMESTAMP && x->live.timestamp < newer->live.timestamp;
    if (marker)
        x->live = LIVENESS_NONE;
    bool cells = drop_overwritten_cells(x, newer), elements = drop_deleted_elements(x, newer);
    return marker || cells || elements;
}
