/* delivery.c: judges what the consumer of the feature `cdc` got.
 *
 * A failed attempt or a wrong clock can leave the copy stale. Each such cause has its own symptom,
 * for known-failures.txt, and counts only for the rows that it has touched. */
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
    if (!x->is_acknowledged_by_retry)
        world_fail(m->world, "stale-read", "the consumer has missed %s", what);
    world_fail_last(m->world, "undelivered-retry",
                    "the consumer has missed %s by a retry that found it applied", what);
}

/* ---- why a row of the copy is stale ---- */

typedef struct cause {
    const char *symptom; /* NULL: none is known */
    const char *text;
    int64_t time_us;
} cause;

/* The last write that had begun and has this edit, among all or among those that failed. */
static const client_write *write_of(const cdc_model *m, const change *c, bool must_have_failed)
{
    for (size_t n = m->writes.n; n--;) {
        const client_write *x = m->writes.p[n];
        for (const edit *e = x->edits; e < x->edits + x->n_edits; e++)
            if (edits_equal(e, &c->edit) && x->begin_us <= c->time_us + m->clock_error_us &&
                (x->has_failed || !must_have_failed))
                return x;
    }
    return NULL;
}

static bool was_delivered(const cdc_model *m, const change *c)
{
    for (const change *d = m->delivered.p; d < m->delivered.p + m->delivered.n; d++)
        if (uuid_eq(d->id, c->id))
            return true;
    return false;
}

/* A change that is logged again keeps the random half of its cdc$time. */
static bool is_logged_again(const changes *log, const change *c)
{
    for (const change *d = log->p; d < c; d++)
        if (d->time_us < c->time_us && memcmp(d->id.b + 8, c->id.b + 8, 8) == 0)
            return true;
    return false;
}

static cause suspect(const cdc_model *m, const changes *log, const change *c)
{
    const client_write *failed = write_of(m, c, true);
    if (!failed)
        return (cause){0};
    bool is_after_retry = c->time_us > write_of(m, c, false)->end_us;
    if (is_after_retry && is_logged_again(log, c))
        return (cause){"logged-again", "a slow attempt was logged again after its retry",
                       c->time_us};
    if (is_after_retry)
        return (cause){"late-attempt", "a failed attempt ran after its retry", c->time_us};
    if (failed->is_conditional && !was_delivered(m, c))
        return (cause){"undelivered-retry", "a retried conditional write is behind the consumer",
                       c->time_us};
    return (cause){0};
}

static bool replaces_row(const edit *e)
{
    return e->operation != CDC_UPDATE && e->columns == (1u << COLUMNS) - 1;
}

/* Post-images follow the order in which the writes ran, which may not be that of the log. */
static bool may_be_misplaced_by_clock(const cdc_model *m, const change *c, int64_t newest)
{
    return report_has_circumstance(m->world->report, "skew") &&
           (c->timestamp <= newest || (c->has_post_image && !cdc_uses_paxos(m, c->edit.partition)));
}

/* The last suspect since the row was replaced in good order. */
static cause find_cause(const cdc_model *m, const changes *log, unsigned p, unsigned row)
{
    cause found = {0};
    int64_t newest = 0;
    for (const change *c = log->p; c < log->p + log->n; c++) {
        if (!edit_touches(&c->edit, p, row))
            continue;
        cause own = suspect(m, log, c);
        sim_say_detail(m->world->sim,
                       "the log has operation %d with (%d, %d) for row (%d, %u) at %.6f s, with "
                       "the timestamp %.6f s%s",
                       c->edit.operation, c->edit.values[0], c->edit.values[1],
                       m->first_key + (int)p, row, seconds(c->time_us),
                       seconds(c->timestamp - m->epoch_us),
                       was_delivered(m, c) ? "" : ", undelivered");
        if (!own.symptom && may_be_misplaced_by_clock(m, c, newest))
            own = (cause){"skewed-copy", "a clock was wrong", c->time_us};
        if (own.symptom || (replaces_row(&c->edit) && c->timestamp > newest && was_delivered(m, c)))
            found = own;
        newest = c->timestamp > newest ? c->timestamp : newest;
    }
    return found;
}

static bool has_abandoned_write(const cdc_model *m, unsigned p, unsigned row)
{
    for (size_t n = 0; n < m->writes.n; n++) {
        const client_write *x = m->writes.p[n];
        for (const edit *e = x->edits; e < x->edits + x->n_edits; e++)
            if (x->is_abandoned && x->has_failed && edit_touches(e, p, row))
                return true;
    }
    return false;
}

static void co_fn check_row(const cdc_model *m, const changes *log, const table_state *t,
                            unsigned p, unsigned row)
{
    const row_state *original = &t->rows[p][row], *copy = &m->copy.rows[p][row];
    if (row_states_equal(original, copy) || has_abandoned_write(m, p, row))
        return;
    char *what autofree =
        xprintf("row (%d, %u) of cdc is %s, but %s in the consumer's copy", m->first_key + (int)p,
                row, row_state_text(original).text, row_state_text(copy).text);
    cause why = find_cause(m, log, p, row);
    if (!why.symptom)
        world_fail(m->world, "stale-read", "%s", what);
    world_fail_last(m->world, why.symptom, "%s: %s, at %.3f s", what, why.text,
                    seconds(why.time_us));
}

void co_fn cdc_check_delivery(const cdc_model *m, const changes *log, const table_state *t)
{
    for (size_t n = 0; n < m->writes.n; n++) {
        const client_write *x = m->writes.p[n];
        for (const edit *e = x->edits; x->is_acknowledged && e < x->edits + x->n_edits; e++)
            check_edit(m, log, x, e);
    }
    for (unsigned p = 0; p < ORDERLY_PARTITIONS; p++)
        for (unsigned row = 0; row < ROWS; row++)
            check_row(m, log, t, p, row);
}
