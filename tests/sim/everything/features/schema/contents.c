/* contents.c: the rows of the generated tables. Each is inserted once at QUORUM, into a partition
 * of its own, with a value for every column. */
#include "tests/sim/everything/features/schema/model.h"

void co_fn contents_write(world *w, space *k, object *table)
{
    size_t key = table->rows.n;
    written_row row = {world_now(w), NEVER};
    buf names = {0}, values = {0};
    for (unsigned i = 1; i < table->now.n_members; i++) {
        const object_member *c = &table->now.members[i];
        if (c->is_dropped)
            continue;
        row.members |= 1u << i;
        buf_printf(&names, ", %s", c->name);
        buf_printf(&values, ", %s", c->type.literal);
    }
    vec_push(&table->rows, row);
    buf_u8(&names, 0);
    buf_u8(&values, 0);
    QUERY(q, CL_QUORUM, .may_be_invalid = true);
    bool was_agreed = table->agreed_us != NEVER && !table->is_sealed;
    k->transactions++;
    if (query_run(w, &q, "INSERT INTO %s.%s (k%s) VALUES (%zu%s)", k->name, table->name,
                  (const char *)names.p, key, (const char *)values.p))
        table->rows.p[key].acknowledged_us = q.end_us;
    k->transactions--;
    if (q.error.code == ERR_INVALID && was_agreed && table->agreed_us < q.begin_us)
        world_fail(w, "wrong-schema", "%s refuses a row of %s: %s", q.via->name, table->name,
                   q.error.text);
    buf_done(&names);
    buf_done(&values);
}

/* NULL: it has all its values. The coordinator may not know every column yet. */
static const char *find_lost_value(const object *table, const sim_query *q, size_t r,
                                   const written_row *row)
{
    for (unsigned i = 0; i < table->now.n_members; i++) {
        const object_member *c = &table->now.members[i];
        for (unsigned k = 0; row->members >> i & 1 && !c->is_dropped && k < q->rows.n_columns; k++)
            if (strcmp(q->rows.columns[k].name, c->name) == 0 && !query_cell(q, r, k).p)
                return c->name;
    }
    return NULL;
}

/* r is its position in the answer, or SIZE_MAX. */
static void co_fn check_row(world *w, const object *table, const sim_query *q, const inspection *i,
                            size_t key, size_t r)
{
    const written_row *row = &table->rows.p[key];
    bool is_removed = row->acknowledged_us < table->clearing_us && table->cleared_us < q->begin_us;
    if (r != SIZE_MAX && (is_removed || row->begin_us > q->end_us))
        world_fail(w, i && i->to_us ? "wrong-restore" : "truncated-row-returns",
                   "%s has row %zu through %s at %.3f s; it was written from %.3f to %.3f s, and "
                   "the table was emptied from %.3f to %.3f s",
                   table->name, key, q->via->name, (double)q->end_us / SECOND,
                   (double)row->begin_us / SECOND, (double)row->acknowledged_us / SECOND,
                   (double)table->clearing_us / SECOND, (double)table->cleared_us / SECOND);
    if (row->acknowledged_us >= q->begin_us || row->begin_us <= table->kept_us)
        return;
    const char *lost = r == SIZE_MAX ? "all" : find_lost_value(table, q, r, row);
    if (lost)
        world_fail(w, symptom_of_missing(i),
                   "%s of row %zu of %s is missing at %s through %s at %.3f s; it was written from "
                   "%.3f to %.3f s",
                   lost, key, table->name, consistency_name(q->cl), q->via->name,
                   (double)q->end_us / SECOND, (double)row->begin_us / SECOND,
                   (double)row->acknowledged_us / SECOND);
}

void co_fn contents_check(world *w, const object *table, const sim_query *q, const inspection *i)
{
    size_t n = table->rows.n, *positions autofree = xmalloc((n + 1) * sizeof *positions);
    for (size_t key = 0; key < n; key++)
        positions[key] = SIZE_MAX;
    for (size_t r = 0; r < q->rows.n_rows; r++) {
        size_t key = (size_t)query_number(q, r, 0);
        if (key >= n || positions[key] != SIZE_MAX)
            world_fail(w, "bad-answer", "row %zu of %s is invented, or comes twice", key,
                       table->name);
        positions[key] = r;
    }
    for (size_t key = 0; key < n; key++)
        check_row(w, table, q, i, key, positions[key]);
}
