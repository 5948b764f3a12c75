/* generation.c: see generation.h. */
#include "model/cdc/generation.h"

#include "model/schema/options/option_values.h"

#define EXTENSION "cdc_generation"
#define NO_LOG INT64_MAX

/* A generation begins this long before its first log, for coordinators whose clocks are behind. It
 * is half of the libraries' default window, so the first window is complete soon. */
enum { HEAD_START_MS = 15000 };

static int64_t date_of(const table *log)
{
    int64_t ms;
    const char *text = options_get(log->options.extensions, EXTENSION);
    return text && option_digits(text, NO_LOG - 1, &ms) ? ms : CDC_UNDATED_MS;
}

/* Keeps the log's other extensions. */
static void set_date(table_draft *log, int64_t ms, arena *a)
{
    options others = log->options.extensions;
    option_list l = option_list_new(a, others.n + 1);
    for (unsigned i = 0; i < others.n; i++)
        option_put(&l, others.p[i].name, others.p[i].value);
    option_put(&l, EXTENSION, arena_printf(a, "%lld", (long long)ms));
    log->options.extensions = (options){l.n, l.p};
}

/* The dates differ only if nodes that could not reach each other each created a first log. */
static int64_t earliest_date(const schema *s)
{
    int64_t ms = NO_LOG;
    for (unsigned i = 0; i < s->n_tables; i++)
        if (table_is_cdc_log(s->tables[i]) && date_of(s->tables[i]) < ms)
            ms = date_of(s->tables[i]);
    return ms;
}

/* Derived from the latest change of a keyspace, which all nodes know and restarts keep. */
static int64_t placeholder(const schema *s)
{
    int64_t ms = CDC_UNDATED_MS;
    for (unsigned i = 0; i < s->n_keyspaces; i++) {
        int64_t changed_ms = s->keyspaces[i]->wanted_us / 1000000 * 1000 - HEAD_START_MS;
        ms = changed_ms > ms ? changed_ms : ms;
    }
    return ms;
}

int64_t cdc_generation_ms(const schema *s)
{
    int64_t ms = earliest_date(s);
    return ms != NO_LOG ? ms : placeholder(s);
}

bool cdc_log_is_dated(const table *log)
{
    return table_is_cdc_log(log) && options_get(log->options.extensions, EXTENSION);
}

void cdc_log_date_new(table_draft *log, const schema_edit *e)
{
    int64_t ms = earliest_date(e->schema);
    set_date(log, ms == NO_LOG ? e->now_s * INT64_C(1000) - HEAD_START_MS : ms, e->arena);
}

void cdc_log_keep_date(table_draft *log, const table *one, const table *other, arena *a)
{
    const table *earlier = date_of(other) < date_of(one) ? other : one;
    if (cdc_log_is_dated(earlier))
        set_date(log, date_of(earlier), a);
}
