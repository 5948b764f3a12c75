/* delivery.c: judges what the consumer of the feature `cdc` got. */
#include <stdio.h>

#include "model/cdc/streams.h"
#include "tests/sim/everything/features/cdc/cdc.h"

row_text row_state_text(const row_state *r)
{
    row_text t = {"missing"};
    if (r->is_inserted || r->values[0] || r->values[1])
        snprintf(t.text, sizeof t.text, "(%d, %d)", r->values[0], r->values[1]);
    return t;
}

bool row_states_equal(const row_state *a, const row_state *b)
{
    return a->values[0] == b->values[0] && a->values[1] == b->values[1] &&
           (a->values[0] || a->values[1] || a->is_inserted == b->is_inserted);
}

static double seconds(int64_t us)
{
    return (double)us / SECOND;
}

static bool edits_equal(const edit *a, const edit *b)
{
    return a->rows == b->rows && a->partition == b->partition && a->operation == b->operation &&
           a->columns == b->columns && memcmp(a->values, b->values, sizeof a->values) == 0;
}

/* ---- every acknowledged write ---- */

/* Deletions are not unique, so a change must also have the time of its write. */
static bool has_edit(const cdc_model *m, const changes *all, const client_write *x, const edit *e)
{
    int64_t slack_us = CDC_CLOSE_US + m->clock_error_us;
    for (const change *c = all->p; c < all->p + all->n; c++)
        if (edits_equal(&c->edit, e) && c->time_us >= x->begin_us - slack_us &&
            c->time_us <= x->end_us + slack_us)
            return true;
    return false;
}

static void co_fn check_edit(const cdc_model *m, const changes *log, const client_write *x,
                             const edit *e)
{
    if (has_edit(m, &m->delivered, x, e))
        return;
    char *what autofree =
        xprintf("write %d to partition %d of cdc, which was acknowledged from %.3f to %.3f s",
                x->id, m->first_key + (int)e->partition, seconds(x->begin_us), seconds(x->end_us));
    if (!has_edit(m, log, x, e))
        world_fail(m->world, "lost-write", "the log lacks %s", what);
    world_fail(m->world, "stale-read", "the consumer has missed %s", what);
}

void co_fn cdc_check_delivery(const cdc_model *m, const changes *log)
{
    for (size_t n = 0; n < m->writes.n; n++) {
        const client_write *x = m->writes.p[n];
        bool is_due = x->is_acknowledged && x->begin_us >= m->followed_us;
        for (const edit *e = x->edits; is_due && e < x->edits + x->n_edits; e++)
            check_edit(m, log, x, e);
    }
}

/* ---- the copy ---- */

/* The consumer may have got an abandoned write from a replica that then lost its data. */
static bool may_have_lost_write(const cdc_model *m, unsigned p, unsigned row)
{
    for (size_t n = 0; n < m->writes.n; n++) {
        const client_write *x = m->writes.p[n];
        for (const edit *e = x->edits; e < x->edits + x->n_edits; e++)
            if (x->is_abandoned && x->has_failed && x->begin_us <= m->world->lost_us &&
                edit_touches(e, p, row))
                return true;
    }
    return false;
}

bool co_fn cdc_copy_equals(const cdc_model *m, const table_state *t, bool must_hold)
{
    for (unsigned p = 0; p < PARTITIONS; p++)
        for (unsigned row = 0; row < ROWS; row++) {
            const row_state *original = &t->rows[p][row], *copy = &m->copy.rows[p][row];
            if (row_states_equal(original, copy) || may_have_lost_write(m, p, row))
                continue;
            if (must_hold)
                world_fail(m->world, "stale-read",
                           "row (%d, %u) of cdc is %s, but %s in the consumer's copy",
                           m->first_key + (int)p, row, row_state_text(original).text,
                           row_state_text(copy).text);
            return false;
        }
    return true;
}
