/* export.c: COPY TO: the table page by page; while one is written, the next is under way. */
#include <strings.h>

#include "base/clock.h"
#include "base/unicode.h"
#include "base/vec.h"
#include "tools/client/report.h"
#include "tools/cqlsh/copy/copy.h"
#include "tools/cqlsh/copy/meter.h"
#include "tools/cqlsh/copy/sink.h"
#include "tools/cqlsh/copy/value.h"
#include "tools/cqlsh/files.h"

enum { PAUSE_MS = 100 };

typedef struct export
{
    shell *shell;
    const copy_options *options;
    const copy_target *target;
    csv_dialect dialect;
    format_options form;
    sink sink;
    meter meter;
    arena page;
    buf query, state, text;
    vec(size_t) ends; /* of the rows in text */
    int64_t attempts;
    uint64_t emptied; /* values of no bytes in columns whose type has no text for that */
    bool on_screen;
}
export;

/* ---- the question ---- */

static void put_bound(export *x, const char *token, const char *compare, bool *first)
{
    bool more = false;
    if (!token || !*token)
        return;
    buf_str(&x->query, *first ? " WHERE token(" : " AND token(");
    for (uint32_t i = 0; i < x->target->n_all; i++)
        if (x->target->all[i].partition) {
            buf_str(&x->query, more ? ", " : "");
            copy_put_name(&x->query, x->target->all[i].name);
            more = true;
        }
    buf_printf(&x->query, ") %s %s", compare, token);
    *first = false;
}

static void write_query(export *x)
{
    bool first = true;
    buf_str(&x->query, "SELECT ");
    copy_put_names(&x->query, x->target->columns, x->target->n);
    buf_str(&x->query, " FROM ");
    copy_put_name(&x->query, x->target->keyspace);
    buf_str(&x->query, ".");
    copy_put_name(&x->query, x->target->table);
    put_bound(x, x->options->begin_token, ">", &first);
    put_bound(x, x->options->end_token, "<=", &first);
}

/* The page behind x->state. */
static int ask(export *x, err_info *e)
{
    int version = x->shell->client.channel.version;
    const native_params p = {.cl = x->shell->cl,
                             .serial_cl = CL_SERIAL,
                             .page_size = (int32_t)x->options->page_rows,
                             .paging_state = x->state.n ? buf_view(&x->state) : BYTES_NULL,
                             .timestamp_us = NO_TIMESTAMP};
    size_t at = channel_begin(&x->shell->client.channel, OP_QUERY, 0);
    native_put_query(&x->shell->client.channel.out, version, buf_view(&x->query), &p);
    channel_end(&x->shell->client.channel, at);
    return channel_send(&x->shell->client.channel, e);
}

/* ---- pages ---- */

/* Asks for the same page again: nothing of it was written. why: of the last time. */
static int try_again(export *x, const err_info *why, bool lost, err_info *e)
{
    bool interrupted = x->shell->interrupted && *x->shell->interrupted;
    if (interrupted || ++x->attempts >= x->options->attempts_max)
        return err_set(e, why->code, "%s", why->text);
    shell_fail(x->shell, "%s (will try again, attempt %lld of %lld)", why->text,
               (long long)x->attempts + 1, (long long)x->options->attempts_max);
    clock_sleep_s((double)(x->attempts * PAUSE_MS) / 1e3);
    int r = lost ? copy_reconnect(x->shell, x->options, e) : 0;
    return r < 0 ? r : ask(x, e);
}

static bool may_pass(uint16_t code)
{
    return code == 0x1000 || code == 0x1001 || code == 0x1002 || code == 0x1200 || code == 0x1300;
}

static int take_error(export *x, const native_response *answer, err_info *e)
{
    buf text = {0};
    report_native(&text, answer->error_code, &answer->error);
    err_info why;
    err_set(&why, answer->error.code, "%.*s", (int)text.n, (const char *)text.p);
    buf_done(&text);
    if (may_pass(answer->error_code))
        return try_again(x, &why, false, e);
    *e = why;
    return why.code;
}

/* The rows live until the next page is taken. */
static int take_page(export *x, native_rows *ret, err_info *e)
{
    native_header h;
    native_response answer;
    bytes body;
    for (;;) {
        err_info why = {0};
        int64_t deadline = socket_deadline((double)x->options->page_timeout_s);
        int r = channel_next(&x->shell->client.channel, deadline, &h, &body, &why);
        arena_reset(&x->page);
        if (r > 0)
            r = native_read_response(&h, body, &x->page, &answer, &why);
        if (r == 0 && answer.opcode != OP_ERROR) {
            x->attempts = 0;
            *ret = answer.rows;
            return 0;
        }
        r = r < 0 ? try_again(x, &why, true, e) : take_error(x, &answer, e);
        if (r < 0)
            return r;
    }
}

typedef void field_writer(buf *out, const csv_dialect *d, bytes text);

static void put_field(export *x, uint32_t column, bytes text, field_writer *put)
{
    buf shown = {0};
    if (x->on_screen) {
        unicode_put_printable(&shown, text, "\t\n");
        text = buf_view(&shown);
    }
    if (column)
        buf_u8(&x->text, (uint8_t)x->dialect.delimiter);
    put(&x->text, &x->dialect, text);
    buf_done(&shown);
}

static field_writer *writer_of(const export *x, const type *t, bytes value)
{
    if (value.p && value_is_text(t) && bytes_eq_str(value, x->options->null))
        return csv_put_literal;
    return value.p && value_is_number(t) ? csv_put_unguarded : csv_put_field;
}

/* Values of no bytes whose text is that of null, also within collections and user types. */
static uint64_t count_emptied(const type *t, bytes value)
{
    elements it;
    bytes item;
    uint64_t n = value.p && !value.n && !value_is_text(t) && t->kind != TYPE_BLOB &&
                 t->kind != TYPE_CUSTOM && !type_has_elements(t);
    if (value.n && type_has_elements(t) && elements_open(t, value, &it, NULL) == 0)
        for (unsigned i = 0; elements_next(&it, &item); i++)
            n += count_emptied(t->args[i % t->n_args], item);
    return n;
}

/* Cassandra stores some text that is not UTF-8. COPY FROM could not read a file that has it. */
static bool refuse_invalid(export *x, const native_rows *rows, const bytes *values)
{
    err_info why;
    uint32_t at = 0;
    while (at < rows->n_columns && type_validate(rows->columns[at].type, values[at], &why) == 0)
        at++;
    if (at == rows->n_columns)
        return false;
    buf key = {0};
    for (uint32_t i = 0; i < rows->n_columns && i < x->target->n; i++)
        if (x->target->columns[i]->position >= 0) {
            buf_printf(&key, " %s %s = ", key.n ? "AND" : "WHERE", rows->columns[i].name);
            type_print(&key, rows->columns[i].type, values[i], true);
        }
    shell_fail(x->shell, "Failed to export the row%s: column %s has an invalid value: %s",
               arena_str(&x->page, buf_view(&key)), rows->columns[at].name, why.text);
    buf_done(&key);
    return true;
}

static int write_rows(export *x, const native_rows *rows, err_info *e)
{
    buf field = {0};
    x->text.n = x->ends.n = 0;
    for (size_t row = 0; row < rows->n_rows; row++) {
        size_t from = x->text.n;
        if (refuse_invalid(x, rows, rows->values + row * rows->n_columns))
            continue;
        for (uint32_t i = 0; i < rows->n_columns; i++) {
            const type *t = rows->columns[i].type;
            bytes value = rows->values[row * rows->n_columns + i];
            field.n = 0;
            format_put(&field, t, value, &x->form);
            put_field(x, i, buf_view(&field), writer_of(x, t, value));
            x->emptied += count_emptied(t, value);
        }
        csv_put_end(&x->text, &x->dialect, from, rows->n_columns);
        vec_push(&x->ends, x->text.n);
    }
    buf_done(&field);
    return sink_put(&x->sink, buf_view(&x->text), x->ends.p, x->ends.n, e);
}

static int write_header(export *x, err_info *e)
{
    if (!x->options->header || strcasecmp(x->options->header, "true"))
        return 0;
    for (uint32_t i = 0; i < x->target->n; i++)
        put_field(x, i, bytes_str(x->target->columns[i]->name), csv_put_field);
    csv_put_end(&x->text, &x->dialect, 0, x->target->n);
    int r = sink_put(&x->sink, buf_view(&x->text), &x->text.n, 1, e);
    x->sink.rows = 0;
    return r;
}

static int copy_pages(export *x, err_info *e)
{
    native_rows rows = {0};
    int r = ask(x, e);
    for (bool more = true; more && r == 0;) {
        r = take_page(x, &rows, e);
        more = r == 0 && rows.paging_state.p;
        x->state.n = 0;
        buf_bytes(&x->state, rows.paging_state);
        if (more)
            r = ask(x, e);
        if (r == 0)
            r = write_rows(x, &rows, e);
        meter_add(&x->meter, r == 0 ? x->ends.n : 0);
    }
    return r;
}

/* ---- the whole ---- */

static int open_export(export *x, const char *path, err_info *e)
{
    const copy_options *o = x->options;
    x->form =
        (format_options){.file = true,
                         .float_digits = (int)o->float_digits,
                         .double_digits = (int)o->double_digits,
                         .clock = {.format = o->time_format, .utc = true, .fraction_digits = 3},
                         .null = o->null,
                         .decimal = o->decimal,
                         .thousands = o->thousands && *o->thousands ? o->thousands : NULL};
    int r = copy_options_dialect(o, &x->dialect, e);
    if (r == 0)
        r = copy_options_truth(o, &x->shell->arena, x->form.truth, e);
    if (r == 0 && (o->page_rows < 1 || o->page_rows > 1000000))
        r = err_set(e, ERR_INVALID, "COPY: PAGESIZE must be from 1 to 1000000");
    return r < 0 ? r : sink_open(&x->sink, o, path, e);
}

static void tell_start(const export *x)
{
    buf text = {0};
    for (uint32_t i = 0; i < x->target->n; i++)
        buf_printf(&text, "%s%s", i ? ", " : "", x->target->columns[i]->name);
    shell_say(x->shell, "\nStarting copy of %s.%s with columns [%.*s].", x->target->keyspace,
              x->target->table, (int)text.n, (const char *)text.p);
    buf_done(&text);
}

static void tell_end(export *x)
{
    buf time = {0};
    meter_put_time(&time, meter_end(&x->meter));
    shell_say(x->shell, "\n%llu rows exported to %u files in %.*s.",
              (unsigned long long)x->meter.rows, x->sink.files, (int)time.n, (const char *)time.p);
    buf_done(&time);
}

static void close_export(export *x)
{
    buf_done(&x->query);
    buf_done(&x->state);
    buf_done(&x->text);
    vec_done(&x->ends);
    arena_done(&x->page);
}

void copy_to(shell *s, const copy_target *t, const copy_options *o, const char *file, arena *a)
{
    err_info e = {0};
    export x = {
        .shell = s, .options = o, .target = t, .on_screen = !file && shell_shows_on_screen(s)};
    arena_init_chunks(&x.page, 256 << 10, 16 << 20);
    int r = open_export(&x, file ? file_path(a, file) : NULL, &e);
    if (r == 0) {
        if (file)
            tell_start(&x);
        meter_start(&x.meter, file ? stdout : NULL, o->report_every_s, o->rate_file);
        write_query(&x);
        r = write_header(&x, &e);
        r = r < 0 ? r : copy_pages(&x, &e);
        int closed = sink_close(&x.sink, r < 0 ? NULL : &e);
        r = r < 0 ? r : closed;
        if (file)
            tell_end(&x);
        if (x.emptied)
            fprintf(stderr,
                    "Warning: %llu empty values of types other than text and blob were "
                    "written as empty fields, which COPY FROM reads as null.\n",
                    (unsigned long long)x.emptied);
    }
    if (r < 0) {
        client_close(&s->client); /* a page may still be under way */
        shell_fail(s, "%s", e.text);
    }
    close_export(&x);
}
