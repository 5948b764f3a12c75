/* refusal.c: see refusal.h. */
#include "tools/migrate/refusal.h"

#include <time.h>

#include "model/row/row.h"

enum { PRINTED_MAX = 10 };

static bool has_value(const layout_column *c, const bytes *row, bool statics)
{
    return c->is_static == statics && row[c->at[SOURCE]].p;
}

/* ---- causes ---- */

static const char *value_cause(const layout_column *c, bytes value, arena *a)
{
    err_info why;
    elements it;
    bytes item = BYTES_NULL;
    if (type_validate(c->type, value, &why) < 0)
        return arena_printf(a, "a value does not fit column %s %s: %s", c->name,
                            type_cql_name(a, c->type), why.text);
    if (!c->multicell)
        return NULL;
    for (bool more = elements_open(c->type, value, &it, NULL) == 0; more && !item.p;)
        more = elements_next(&it, &item);
    return item.p ? NULL
                  : arena_printf(a,
                                 "column %s is empty, and would be null because it is not frozen "
                                 "on the target",
                                 c->name);
}

/* The writer shortens a TTL that passes the limit by no more than the tolerance. */
static const char *ttl_cause(const layout *l, int64_t ttl_s)
{
    bool late = ttl_s && time(NULL) + ttl_s - TTL_TOLERANCE_S / 2 > l->m->max_expiry_s;
    return late ? "it expires after 2038-01-19; " LATE_EXPIRY_ADVICE : NULL;
}

static const char *times_cause(const layout *l, const layout_column *c, const bytes *row,
                               stamp untimed, arena *a)
{
    stamp_summary s = {.oldest_timestamp = untimed.timestamp};
    if (c->times[SOURCE] != TIMES_NONE)
        s = stamps_summarize(c, SOURCE, row);
    if (s.oldest_timestamp <= c->dropped_us)
        return arena_printf(a,
                            "the target table dropped column %s after the value was written, and "
                            "would hide it; create the table again, which deletes its rows",
                            c->name);
    return ttl_cause(l, s.longest_ttl_s);
}

const char *refusal_cause(const layout *l, const bytes *row, bool statics, stamp untimed, arena *a)
{
    const char *cause = NULL;
    bool has_values = false;
    for (unsigned i = 0; !cause && i < (statics ? l->n_partition : l->n_key); i++)
        cause = value_cause(&l->columns[i], row[i], a);
    for (unsigned i = l->n_key; !cause && i < l->n_columns; i++) {
        const layout_column *c = &l->columns[i];
        if (!has_value(c, row, statics))
            continue;
        has_values = true;
        cause = value_cause(c, row[c->at[SOURCE]], a);
        cause = cause ? cause : times_cause(l, c, row, untimed, a);
    }
    if (cause || (statics && !has_values))
        return cause;
    if (l->is_compact && l->n_columns > l->n_key && !has_values)
        return "it has only its key, which a table with COMPACT STORAGE cannot hold";
    return ttl_cause(l, untimed.ttl_s);
}

/* ---- reports ---- */

static void add_column(refused_file *f, const layout_column *c, const bytes *row)
{
    refused_cell x = {c->name, c->type, .value = row[c->at[SOURCE]], .timestamp = NO_TIMESTAMP};
    if (c->times[SOURCE] != TIMES_NONE) {
        stamp s = stamps_summarize(c, SOURCE, row).whole;
        x.timestamp = s.timestamp;
        x.expiry_s = s.ttl_s ? time(NULL) + s.ttl_s : 0;
    }
    refused_file_add(f, &x);
}

int refusal_report(layout *l, const refusal *r, arena *a, err_info *e)
{
    refused_file *f = &l->m->refused;
    unsigned n_key = r->statics ? l->n_partition : l->n_key;
    const char *key = layout_key_text(l, r->key, n_key, a);
    l->refusals++;
    if (f->file && !layout_is_first_report(l, key))
        return 0;
    if (l->refused++ < PRINTED_MAX)
        migrate_problem(l->m, "Cannot write %s WHERE %s: %s", l->name, key, r->cause);
    if (!f->file)
        return err_set(e, ERR_INVALID,
                       "stopped at a refused row; to copy the other rows, add --refused-rows FILE");
    refused_file_begin(f, l->name, key, r->cause);
    for (unsigned i = 0; i < n_key; i++)
        add_column(f, &l->columns[i], r->key);
    for (unsigned i = l->n_key; r->row && i < l->n_columns; i++)
        if (has_value(&l->columns[i], r->row, r->statics))
            add_column(f, &l->columns[i], r->row);
    return refused_file_end(f, e);
}
