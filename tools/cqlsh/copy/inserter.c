#include "tools/cqlsh/copy/inserter.h"

#include <stdlib.h>
#include <sys/param.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/clock.h"
#include "base/hash.h"
#include "tools/cqlsh/copy/copy.h"

uint32_t inserter_marker(const inserter *i, const copy_column *c)
{
    uint32_t m = 0;
    while (m < i->n && i->markers[m] != c)
        m++;
    return m;
}

static void put_assignments(buf *out, const inserter *i, bool key)
{
    bool first = true;
    for (uint32_t m = 0; m < i->n; m++) {
        if ((i->markers[m]->position >= 0) != key)
            continue;
        buf_str(out, first ? "" : key ? " AND " : ", ");
        copy_put_name(out, i->markers[m]->name);
        buf_str(out, " = ");
        if (!key) {
            copy_put_name(out, i->markers[m]->name);
            buf_str(out, " + ");
        }
        buf_str(out, "?");
        first = false;
    }
}

static void put_table(buf *out, const inserter *i)
{
    copy_put_name(out, i->target->keyspace);
    buf_str(out, ".");
    copy_put_name(out, i->target->table);
}

static void write_statement(inserter *i)
{
    buf text = {0};
    buf_str(&text, i->counters ? "UPDATE " : "INSERT INTO ");
    put_table(&text, i);
    if (i->counters) {
        buf_str(&text, " SET ");
        put_assignments(&text, i, false);
        buf_str(&text, " WHERE ");
        put_assignments(&text, i, true);
    } else {
        buf_str(&text, " (");
        copy_put_names(&text, i->markers, i->n);
        buf_str(&text, ") VALUES (");
        for (uint32_t m = 0; m < i->n; m++)
            buf_str(&text, m ? ", ?" : "?");
        buf_str(&text, ")");
        if (i->options->ttl_s >= 0)
            buf_printf(&text, " USING TTL %lld", (long long)i->options->ttl_s);
    }
    i->statement = buf_finish(&text, i->arena);
}

/* Counters stand before the key in an UPDATE, and so do their markers. */
static int compare_markers(const void *x, const void *y)
{
    const copy_column *const *a = x, *const *b = y;
    return ((*a)->position >= 0) - ((*b)->position >= 0);
}

static int choose_markers(inserter *i, const copy_column *const *fields, uint32_t n_fields,
                          err_info *e)
{
    uint32_t n = 0;
    i->markers = arena_array(i->arena, const copy_column *, n_fields);
    for (uint32_t f = 0; f < n_fields; f++)
        if (fields[f]) {
            i->markers[n++] = fields[f];
            i->counters = i->counters || fields[f]->counter;
        }
    i->n = n;
    if (n == 0)
        return err_set(e, ERR_INVALID, "No valid column specified");
    if (i->counters)
        qsort(i->markers, n, sizeof *i->markers, compare_markers);
    for (uint32_t c = 0; c < i->target->n_all && i->target->all[c].position >= 0; c++)
        if (inserter_marker(i, &i->target->all[c]) == n)
            return err_set(e, ERR_INVALID, "Primary key column '%s' missing or skipped",
                           i->target->all[c].name);
    return 0;
}

static int prepare(inserter *i, err_info *e)
{
    return client_prepare(&i->shell->client, i->statement, i->n, i->arena, &i->prepared, e);
}

/* Timestamps follow the node's clock, which other writes of this shell get, and never lead it. The
 * answer is rounded down to a millisecond, so after the pause they exceed those of earlier writes.
 * If the server does not answer with its time, the rows are sent in order instead. */
static void read_node_clock(inserter *i)
{
    client_result answer;
    err_info ignored;
    int r = shell_query(i->shell, BYTES_LIT("SELECT toUnixTimestamp(now()) FROM system.local"),
                        &(client_params){.cl = CL_ONE}, &answer, &ignored, false);
    if (r < 0 || !answer.rows.n_rows || answer.rows.values[0].n != sizeof(int64_t))
        return;
    i->clock_offset_us = (int64_t)(get_be64(answer.rows.values[0].p) * 1000) - clock_mono_us();
    usleep(1000);
}

int inserter_prepare(inserter *i, const copy_column *const *fields, uint32_t n, err_info *e)
{
    int r = choose_markers(i, fields, n, e);
    if (r < 0)
        return r;
    if (i->target->takes_timestamps && !i->clock_offset_us)
        read_node_clock(i);
    write_statement(i);
    return prepare(i, e);
}

/* A column with constraints cannot be assigned null, but it can be deleted. */
static bool needs_deletion(const inserter *i, const bytes *values, uint32_t m)
{
    return i->markers[m]->checked && !values[m].p;
}

/* Appends a DELETE of those static or regular columns, if there are any, and the values of its key.
 */
static void put_deletion(const inserter *i, const bytes *values, bool statics, buf *text,
                         native_params *p)
{
    bool first = true;
    for (uint32_t m = 0; m < i->n; m++) {
        if (!needs_deletion(i, values, m) || i->markers[m]->is_static != statics)
            continue;
        buf_str(text, first ? " DELETE " : ", ");
        copy_put_name(text, i->markers[m]->name);
        p->values[m] = BYTES_UNSET;
        first = false;
    }
    if (first)
        return;
    buf_str(text, " FROM ");
    put_table(text, i);
    first = true;
    for (uint32_t m = 0; m < i->n; m++) {
        if (i->markers[m]->position < 0 || (statics && !i->markers[m]->partition))
            continue;
        buf_str(text, first ? " WHERE " : " AND ");
        copy_put_name(text, i->markers[m]->name);
        buf_str(text, " = ?");
        p->values[p->n_values++] = values[m];
        first = false;
    }
}

/* One batch leaves those columns unset in the INSERT and deletes them, as a null would. */
static void send_with_deletions(inserter *i, native_params p, const pipeline_request *row)
{
    const bytes *values = p.values;
    buf text = {0};
    p.values = memcpy(xmalloc(3 * sizeof *values * i->n), values, sizeof *values * i->n);
    buf_str(&text, "BEGIN UNLOGGED BATCH ");
    buf_bytes(&text, i->statement);
    put_deletion(i, values, true, &text, &p);
    put_deletion(i, values, false, &text, &p);
    buf_str(&text, " APPLY BATCH");
    pipeline_query(i->pipeline, buf_view(&text), &p, row);
    buf_done(&text);
    free(p.values);
}

static uint64_t hash_pair(uint64_t a, uint64_t b)
{
    const uint64_t both[] = {a, b};
    return hash_fast(bytes_of(both, sizeof both));
}

/* Equal for all values that the node takes for the same key: for the decimals 1.0 and 1.00, and for
 * sets and maps whose elements come in another order or repeatedly. */
static uint64_t hash_key(const type *t, bytes value, buf *scratch)
{
    if (!value.n)
        return 0;
    if (!type_has_elements(t)) {
        scratch->n = 0;
        type_key_encode(t, value, false, scratch);
        return hash_fast(buf_view(scratch));
    }
    uint64_t hash = 0;
    elements it;
    bytes item, mapped;
    elements_open(t, value, &it, NULL);
    for (unsigned n = 0; elements_next(&it, &item); n++) {
        uint64_t one = hash_key(t->args[it.fields ? n : 0], item, scratch);
        hash = t->kind == TYPE_SET || t->kind == TYPE_MAP ? MAX(hash, one) : hash_pair(hash, one);
        if (t->kind == TYPE_MAP)
            elements_next(&it, &mapped);
    }
    return hash;
}

/* Without timestamps, rows that write the same cells must be applied one after the other. */
static pipeline_order order_of(inserter *i, const bytes *values)
{
    pipeline_order o = {0};
    for (uint32_t m = 0; m < i->n; m++) {
        const copy_column *c = i->markers[m];
        uint64_t *key = c->partition ? &o.partition : &o.row;
        if (c->position >= 0)
            *key = hash_pair(*key, hash_key(i->prepared.markers[m].type, values[m], &i->scratch));
        else if (c->is_static)
            o.statics = hash_pair(o.statics, values[m].p ? hash_fast(values[m]) : 0);
    }
    if (!o.statics) /* rows are independent then, which spares the search in a wide partition */
        o.partition = hash_pair(o.partition, o.row);
    return o;
}

static int64_t next_timestamp_us(inserter *i)
{
    int64_t now_us = clock_mono_us() + i->clock_offset_us;
    i->timestamp_us = MAX(i->timestamp_us + 1, now_us);
    return i->timestamp_us;
}

/* A later row wins by its timestamp, or else by its order. Increments of counters need neither, and
 * cannot be retried. */
void inserter_send(inserter *i, bytes *values, bytes raw, uint64_t line)
{
    native_params p = {.cl = i->shell->cl,
                       .serial_cl = CL_SERIAL,
                       .n_values = i->n,
                       .values = values,
                       .timestamp_us = NO_TIMESTAMP};
    pipeline_request row = {.idempotent = !i->counters, .source = raw, .position = line};
    if (i->clock_offset_us)
        p.timestamp_us = next_timestamp_us(i);
    else if (!i->counters)
        row.order = order_of(i, values);
    uint32_t m = 0;
    while (m < i->n && !needs_deletion(i, values, m))
        m++;
    if (m < i->n)
        send_with_deletions(i, p, &row);
    else
        pipeline_execute(i->pipeline, &i->prepared, &p, &row);
}

static int reconnect(void *user, err_info *e)
{
    inserter *i = user;
    int r = copy_reconnect(i->shell, i->options, e);
    return r < 0 ? r : prepare(i, e);
}

static void add_failure(void *user, const pipeline_request *row, unsigned attempts, const char *why)
{
    const inserter *i = user;
    failures_add(i->failures, row->source, row->position, attempts, why);
}

inserter *inserter_new(shell *s, const copy_target *t, const copy_options *o, arena *a, failures *f)
{
    inserter *i = xzalloc(sizeof *i);
    *i = (inserter){.shell = s, .target = t, .options = o, .arena = a, .failures = f};
    const pipeline_options retries = {
        .attempts_max = o->attempts_max, .reconnect = reconnect, .failed = add_failure, .user = i};
    i->pipeline = pipeline_new(&s->client, &retries);
    return i;
}

void inserter_free(inserter *i)
{
    pipeline_free(i->pipeline);
    buf_done(&i->scratch);
    free(i);
}
