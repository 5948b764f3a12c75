#include "model/read/tombstones.h"

#include "model/row/spelling.h"

static bool counts_in_column(const tombstone_rules *rules, column_id column, deletion d)
{
    for (uint32_t i = 0; i < rules->n_dropped; i++)
        if (rules->dropped[i].column == column &&
            deletion_covers(rules->dropped[i].deletion, d.timestamp))
            return false;
    return column != COLUMN_RAW_CLUSTERING && tombstone_counts(rules, d);
}

/* The grace period of an expired cell began when the cell was written. */
static deletion deletion_of_cell(const cell *c)
{
    uint32_t ttl_s = c->flags & CELL_EXPIRING ? (uint32_t)c->ttl_s : 0;
    return (deletion){c->timestamp, c->local_s > ttl_s ? c->local_s - ttl_s : 0};
}

static bool is_skipped(const column_filter *queried, const row *r, const cell *c)
{
    if (!queried || c->timestamp >= r->live.timestamp)
        return false;
    for (uint32_t i = 0; i < queried->n; i++)
        if (queried->ids[i] == c->column)
            return false;
    return true;
}

static uint32_t count_dead_cells(const tombstone_rules *rules, const row *r, int64_t now_s)
{
    uint32_t n = 0;
    const cell *element = NULL;
    for (const cell *c = r->cells; c < r->cells + r->n_cells; c++) {
        if (c->flags && element && cell_spells(c, element))
            continue;
        element = c;
        if (c->flags && !cell_is_live(c, now_s) && !is_skipped(rules->queried, r, c))
            n += counts_in_column(rules, c->column, deletion_of_cell(c));
    }
    return n;
}

/* Does a dead row have a deletion or an expired marker that is still in its grace period? */
static bool has_counted_deletion(const tombstone_rules *rules, const row *r)
{
    for (uint32_t i = 0; i < r->n_column_deletions; i++)
        if (counts_in_column(rules, r->column_deletions[i].column, r->column_deletions[i].deletion))
            return true;
    return tombstone_counts(rules, r->deletion) ||
           tombstone_counts(rules, (deletion){r->live.timestamp, r->live.expiry_s});
}

uint32_t tombstones_of_row(const tombstone_rules *rules, const row *r, int64_t now_s)
{
    uint32_t n = count_dead_cells(rules, r, now_s);
    return n || row_is_live(r, now_s) ? n : has_counted_deletion(rules, r);
}
