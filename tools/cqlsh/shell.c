#include "tools/cqlsh/shell.h"

#include <stdlib.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/text.h"
#include "base/unicode.h"
#include "tools/client/report.h"
#include "tools/cqlsh/parse/limit.h"
#include "tools/terminal/encoding.h"

void shell_init(shell *s, const options_shell *o, const volatile sig_atomic_t *interrupted)
{
    *s = (shell){.options = o,
                 .cl = CL_ONE,
                 .serial_cl = CL_SERIAL,
                 .paging = true,
                 .page_size = SHELL_PAGE_ROWS,
                 .history_shown = 50,
                 .interrupted = interrupted};
    s->format = (format_options){.float_digits = o->float_digits,
                                 .double_digits = o->double_digits,
                                 .clock = {.format = o->time_format, .fraction_digits = 6}};
    encoder_init(&s->encoder, o->encoding, NULL);
    client_init(&s->client, &o->client, interrupted);
    arena_init(&s->arena, 16 << 10);
}

void shell_done(shell *s)
{
    shell_flush(s);
    if (s->capture)
        fclose(s->capture);
    free(s->capture_name);
    free(s->keyspace);
    free(s->user);
    free(s->password);
    encoder_done(&s->encoder);
    client_done(&s->client);
    arena_done(&s->arena);
    buf_done(&s->out);
    buf_done(&s->paging_state);
}

/* ---- what the user sees ---- */

/* What --encoding does not have is written as UTF-8. */
static void put_encoded(shell *s, bytes text, FILE *to)
{
    buf encoded = {0};
    if (encoder_feed(&s->encoder, text, &encoded, NULL) == 0)
        text = buf_view(&encoded);
    fwrite(text.p, 1, text.n, to);
    buf_done(&encoded);
}

void shell_flush(shell *s)
{
    FILE *to = s->capture ? s->capture : stdout;
    if (s->out.n)
        put_encoded(s, buf_view(&s->out), to);
    s->out.n = 0;
    fflush(to);
}

bool shell_shows_on_screen(const shell *s)
{
    return s->options->tty || s->format.color || isatty(STDOUT_FILENO);
}

void shell_say(shell *s, const char *fmt, ...)
{
    va_list ap;
    va_start(ap, fmt);
    shell_flush(s);
    unicode_vfprintf(stdout, fmt, ap);
    fputs("\n", stdout);
    fflush(stdout);
    va_end(ap);
}

void shell_fail(shell *s, const char *fmt, ...)
{
    va_list ap;
    va_start(ap, fmt);
    shell_flush(s);
    if (s->format.color)
        fputs("\033[0;1;31m", stderr);
    if (s->input)
        fprintf(stderr, "%s:%u:", s->input, s->line);
    unicode_vfprintf(stderr, fmt, ap);
    fputs(s->format.color ? "\033[0m\n" : "\n", stderr);
    s->failed = true;
    va_end(ap);
}

void shell_show_host(shell *s)
{
    shell_flush(s);
    fputs(s->format.color ? "Connected to \033[0;1;34m" : "Connected to ", stdout);
    unicode_fprintf(stdout, "%s", s->client.cluster);
    fputs(s->format.color ? "\033[0m" : "", stdout);
    shell_say(s, " at %s:%d", s->options->client.host, s->options->client.port);
}

void shell_show_version(shell *s)
{
    shell_say(s, "[cqlsh " SHELL_VERSION " | Cassandra %s | CQL spec %s | %s]", s->client.release,
              s->client.cql, s->client.protocol_name);
}

/* ---- asking the server ---- */

int shell_use(shell *s, err_info *e)
{
    buf text = {0};
    client_params params = {.cl = CL_ONE};
    client_result a;
    buf_str(&text, "USE ");
    text_put_quoted(&text, bytes_str(s->keyspace), '"');
    int r = client_query(&s->client, buf_view(&text), &params, &a, e);
    buf_done(&text);
    return r;
}

int shell_connect(shell *s, err_info *e)
{
    int r = client_connect(&s->client, e);
    return r == 0 && s->keyspace ? shell_use(s, e) : r;
}

client_params shell_params(const shell *s)
{
    return (client_params){
        .cl = s->cl, .serial_cl = s->serial_cl, .page_size = s->paging ? s->page_size : 0};
}

void shell_tell(shell *s, const client_result *a, const err_info *e)
{
    buf text = {0};
    if (!a->from_server && s->interrupted && *s->interrupted)
        buf_str(&text, "Interrupted; the statement may still be carried out.");
    else if (!a->from_server)
        report_lost(&text, s->options->client.host, s->options->client.port, e);
    else if (s->options->client.thrift)
        report_thrift(&text, e);
    else
        report_native(&text, a->code, e);
    shell_fail(s, "%.*s", (int)text.n, (const char *)text.p);
    buf_done(&text);
}

int shell_query(shell *s, bytes text, const client_params *params, client_result *ret, err_info *e,
                bool tell)
{
    *ret = (client_result){0};
    *e = (err_info){0};
    int r = client_is_open(&s->client) ? 0 : shell_connect(s, e);
    if (r == 0)
        r = client_query(&s->client, text, params, ret, e);
    if (r < 0 && tell)
        shell_tell(s, ret, e);
    if (s->options->debug)
        unicode_fprintf(stderr, "%s:%d: %.*s: %s\n", s->options->client.host,
                        s->options->client.port, (int)text.n, (const char *)text.p,
                        r < 0 ? e->text : "ok");
    return r;
}

static void keep_keyspace(shell *s, bytes name)
{
    free(s->keyspace);
    s->keyspace = xprintf("%.*s", (int)name.n, (const char *)name.p);
}

/* Thrift does not tell what USE chose: as CQL reads names. */
static void keep_used(shell *s, bytes text)
{
    size_t at = 0;
    lex_token t;
    if (!lex_next_word(text, &at, &t) || !lex_is(&t, "USE") || !lex_next_word(text, &at, &t))
        return;
    bool quoted = t.kind == LEX_NAME && t.text.n >= 2;
    keep_keyspace(s, quoted ? bytes_of(t.text.p + 1, t.text.n - 2) : t.text);
    char *to = s->keyspace;
    for (const char *from = to; *from; from++) {
        from += quoted && from[0] == '"' && from[1] == '"';
        *to++ = quoted || *from < 'A' || *from > 'Z' ? *from : (char)(*from | 32);
    }
    *to = 0;
}

static void show_rows(shell *s, bytes text, client_params params, client_result *a, bool limited)
{
    size_t at = 0;
    lex_token first;
    if (!a->has_rows || !lex_next_word(text, &at, &first))
        return;
    limited = limited && a->rows.n_rows == LIMIT_DEFAULT;
    shell_show(s, text, params, a, lex_is(&first, "SELECT") || lex_is(&first, "LIST"));
    if (limited)
        shell_say(s,
                  "Default LIMIT of %d was used. Specify your own LIMIT clause to get more "
                  "results.\n",
                  LIMIT_DEFAULT);
}

/* They stand below the rows, of which several pages may come until then. */
static void put_warnings(buf *out, const client_result *a)
{
    if (a->n_warnings)
        buf_str(out, "\nWarnings :\n");
    for (unsigned i = 0; i < a->n_warnings; i++) {
        unicode_put_printable(out, a->warnings[i], "\t\n");
        buf_str(out, "\n\n");
    }
}

/* Who looks at traces does not want one of that. */
static bool reads_traces(const shell *s, bytes text)
{
    const char traces[] = "system_traces";
    return (s->keyspace && !strcmp(s->keyspace, traces)) ||
           memmem(text.p, text.n, traces, sizeof traces - 1);
}

static void run_cql(shell *s, bytes text)
{
    client_params params = shell_params(s);
    client_result a;
    err_info e;
    uuid session;
    buf warnings = {0};
    bytes sent = text;
    bool limited = s->options->client.thrift && limit_add(text, &s->arena, &sent);
    shell_note_roles(s, text);
    params.traced = s->tracing && !reads_traces(s, text);
    if (shell_query(s, sent, &params, &a, &e, true) < 0)
        return;
    params.traced = false; /* the pages that follow are not */
    bool traced = a.trace.n == sizeof session.b;
    if (traced)
        memcpy(session.b, a.trace.p, sizeof session.b);
    if (a.keyspace.p)
        keep_keyspace(s, a.keyspace);
    else if (s->options->client.thrift)
        keep_used(s, text);
    put_warnings(&warnings, &a);
    show_rows(s, text, params, &a, limited);
    buf_bytes(&s->out, buf_view(&warnings));
    buf_done(&warnings);
    if (traced)
        shell_show_trace(s, &session);
}

/* No-break spaces, which come with text from web pages, as blanks; but in strings and names they
 * stay. */
static bytes plain_blanks(bytes text, arena *a)
{
    static const char no_break[] = "\xc2\xa0";
    lex_token t;
    if (!memmem(text.p, text.n, no_break, 2))
        return text;
    uint8_t *copy = arena_alloc(a, text.n);
    memcpy(copy, text.p, text.n);
    for (size_t at = 0; lex_next(text, &at, &t);)
        for (size_t i = 0; t.kind == LEX_WORD && i + 1 < t.text.n; i++)
            if (memcmp(t.text.p + i, no_break, 2) == 0)
                memset(copy + (t.text.p - text.p) + i, ' ', 2);
    return bytes_of(copy, text.n);
}

void shell_statement(shell *s, bytes text, unsigned line)
{
    command_line c;
    s->line = line;
    arena_reset(&s->arena);
    text = plain_blanks(text, &s->arena);
    command_parse(text, &s->arena, &c);
    if (c.command == COMMAND_CQL)
        run_cql(s, text);
    else if (c.improper)
        shell_fail(s, "Improper %s command.", command_word(c.command));
    else
        shell_command(s, text, &c);
    shell_flush(s);
}
