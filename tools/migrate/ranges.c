/* ranges.c: see ranges.h. No error names the partition, so it is found by bisection. */
#include "tools/migrate/ranges.h"

enum { UNREADABLE_MAX = 20 }; /* in one table; more suggest another cause */

/* Reads the span, and drops its rows. *ret_side: the side that has failed. */
static int probe(const range_work *w, span s, int *ret_side, err_info *e)
{
    int r = 0;
    for (int which = SOURCE; r == 0 && which <= w->last_side; which++) {
        cursor c;
        layout_scan(w->table, which, s, &c);
        for (c.is_probe = true; cursor_next(&c);)
            ;
        r = cursor_close(&c, e);
        *ret_side = which;
    }
    return r;
}

/* By its key if either side returns that, or else by its token. */
static const char *name_partition(layout *l, span s)
{
    const char *where = layout_span_where(l, s), *name = NULL;
    const char *text =
        arena_printf(&l->arena, "SELECT DISTINCT %s FROM %s%s", l->partition_key, l->quoted, where);
    for (int which = 0; which < SIDES && !name; which++) {
        cursor c;
        cursor_open(&c, &l->m->sides[which], text);
        c.is_probe = true;
        c.n_columns = l->n_partition;
        if (cursor_next(&c))
            name = layout_key_text(l, c.row, l->n_partition, &l->arena);
        cursor_close(&c, &(err_info){0});
    }
    return name ? arena_printf(&l->arena, " WHERE %s", name) : where;
}

static int run_readable(const range_work *w, span s, err_info *e)
{
    layout *l = w->table;
    int side, r = probe(w, s, &side, e);
    if (r != ERR_READ_FAILURE || l->unreadable == UNREADABLE_MAX)
        return r < 0 ? r : w->fn(w->arg, s, e);
    if (s.first < s.last) {
        const uint64_t middle = s.first + (s.last - s.first) / 2;
        r = run_readable(w, (span){s.first, middle}, e);
        return r < 0 ? r : run_readable(w, (span){middle + 1, s.last}, e);
    }
    l->unreadable++;
    migrate_problem(l->m,
                    "Cannot read %s%s: %s. If the partition has too many tombstones, raise "
                    "tombstone_failure_threshold on the %s",
                    l->name, name_partition(l, s), e->text, l->m->sides[side].name);
    return 0;
}

int range_run(const range_work *w, uint32_t from, uint32_t to, err_info *e)
{
    const uint64_t part = UINT64_MAX / RING_PARTS + 1, rows = w->table->rows;
    const span s = {from * part, to * part - 1};
    int r = w->fn(w->arg, s, e);
    if (r != ERR_READ_FAILURE || !layout_knows_tokens(w->table))
        return r;
    w->table->rows = rows;
    return run_readable(w, s, e);
}

int range_check_all_read(const layout *l, err_info *e)
{
    return l->unreadable
               ? err_set(e, ERR_INVALID,
                         "%u unreadable partitions were left out, wholly or in part", l->unreadable)
               : 0;
}
