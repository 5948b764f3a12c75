#include "model/view/view_diff.h"

#include <sys/param.h>

#include "model/row/row_format.h"

/* A copy in which expired cells are tombstones; an empty row for NULL. */
static row *current(const view_pair *p, const row *r, arena *a)
{
    const row none = {.clustering = (p->have ? p->have : p->want)->clustering,
                      .live = LIVENESS_NONE,
                      .deletion = DELETION_NONE};
    row *copy = row_copy(r ? r : &none, a);
    row_purge(copy, p->now_s, INT64_MIN, NO_TIMESTAMP);
    return copy;
}

static bool is_value(const cell *c)
{
    return c->column != COLUMN_RAW_CLUSTERING && !(c->flags & CELL_TOMBSTONE);
}

/* The live cell of r with the column and path of c, or NULL. *at: where the last search ended. */
static const cell *find_value(const row *r, const cell *c, uint32_t *at)
{
    while (*at < r->n_cells && cell_order(&r->cells[*at], c) < 0)
        ++*at;
    const cell *found = *at < r->n_cells ? &r->cells[*at] : NULL;
    return found && cell_order(found, c) == 0 && is_value(found) ? found : NULL;
}

/* A later timestamp is what an earlier correction leaves. */
static bool shows_value(const cell *have, const cell *want)
{
    return have && have->timestamp >= want->timestamp && have->local_s == want->local_s &&
           bytes_eq(have->value, want->value);
}

static bool shows_marker(liveness have, liveness want, int64_t now_s)
{
    return !liveness_is_live(want, now_s) ||
           (liveness_is_live(have, now_s) && have.timestamp >= want.timestamp &&
            have.expiry_s == want.expiry_s);
}

static bool shows_row(const row *have, const row *want, int64_t now_s)
{
    uint32_t at = 0, extra = 0;
    for (uint32_t i = 0; i < have->n_cells; i++)
        extra += is_value(&have->cells[i]);
    for (const cell *c = want->cells; c < want->cells + want->n_cells; c++) {
        if (is_value(c) && !shows_value(find_value(have, c, &at), c))
            return false;
        extra -= is_value(c);
    }
    return !extra && shows_marker(have->live, want->live, now_s);
}

view_difference view_compare(const view_pair *p, arena *a)
{
    bool shown = p->have && row_is_live(p->have, p->now_s);
    bool wanted = p->want && row_is_live(p->want, p->now_s);
    if (!shown || !wanted)
        return shown ? VIEW_ORPHAN : wanted ? VIEW_MISSING : VIEW_EQUAL;
    return shows_row(current(p, p->have, a), current(p, p->want, a), p->now_s) ? VIEW_EQUAL
                                                                               : VIEW_STALE;
}

/* ---- correcting: `merged` is what the view would have with `fix` as it was at first ---- */

static int64_t after(int64_t timestamp)
{
    return timestamp < INT64_MAX ? timestamp + 1 : timestamp;
}

static int64_t newest_of_column(const row *r, column_id id)
{
    int64_t newest = r->deletion.timestamp;
    for (const cell *c = row_find(r, id); c && c < r->cells + r->n_cells && c->column == id; c++)
        newest = MAX(newest, c->timestamp);
    for (uint32_t i = 0; i < r->n_column_deletions; i++)
        if (r->column_deletions[i].column == id)
            newest = MAX(newest, r->column_deletions[i].deletion.timestamp);
    return newest;
}

static void raise_values(row *fix, const row *merged)
{
    uint32_t at = 0;
    column_id raised = COLUMN_RAW_CLUSTERING;
    int64_t timestamp = NO_TIMESTAMP;
    for (cell *c = fix->cells; c < fix->cells + fix->n_cells; c++) {
        if (!is_value(c) || shows_value(find_value(merged, c, &at), c))
            continue;
        if (c->column != raised)
            timestamp = after(newest_of_column(merged, c->column));
        raised = c->column;
        c->timestamp = timestamp;
    }
}

/* A tombstone wins a tie. */
static row *delete_extra_values(const row *fix, const row *merged, int32_t now_s, arena *a)
{
    uint32_t at = 0;
    row extra = {.clustering = fix->clustering, .live = LIVENESS_NONE, .deletion = DELETION_NONE};
    extra.cells = arena_array(a, cell, merged->n_cells + 1);
    for (const cell *c = merged->cells; c < merged->cells + merged->n_cells; c++)
        if (is_value(c) && !find_value(fix, c, &at))
            extra.cells[extra.n_cells++] =
                (cell){c->column, CELL_TOMBSTONE, NO_TTL, now_s, c->timestamp, c->path, BYTES_NULL};
    return row_merge(fix, &extra, a);
}

/* The cells stay, because the value of the key may come back. */
static void hide_row(row *fix, const row *merged, int32_t now_s)
{
    int64_t timestamp = merged->live.timestamp;
    for (uint32_t i = 0; timestamp == NO_TIMESTAMP && i < merged->n_cells; i++)
        timestamp = merged->cells[i].timestamp;
    fix->live = (liveness){timestamp, TTL_RULES, now_s};
}

row *view_correction(const view_pair *p, arena *a)
{
    int32_t now_s = (int32_t)p->now_s;
    row *fix = current(p, p->want, a);
    const row *merged = row_merge(current(p, p->have, a), fix, a);
    bool wanted = row_is_live(fix, now_s);
    if (!wanted && p->other_key) {
        hide_row(fix, merged, now_s);
        return fix;
    }
    if (!wanted && liveness_is_live(merged->live, now_s))
        fix->deletion = (deletion){merged->live.timestamp, now_s};
    if (!shows_marker(merged->live, fix->live, now_s))
        fix->live.timestamp = after(MAX(merged->live.timestamp, merged->deletion.timestamp));
    raise_values(fix, merged);
    return delete_extra_values(fix, merged, now_s, a);
}
