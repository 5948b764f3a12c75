#include "tools/cli/cli.h"

#include <stdio.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/unicode.h"
#include "tools/cli/family.h"
#include "tools/cli/run.h"

void cli_init(cli *c, const volatile sig_atomic_t *interrupted)
{
    *c = (cli){.to = CLIENT_OPTIONS_DEFAULT, .level = THRIFT_CONSISTENCY_LEVEL_ONE};
    client_init(&c->client, &c->to, interrupted);
    arena_init(&c->kept, 4096);
    arena_init(&c->schema_arena, 16 << 10);
    arena_init(&c->arena, 64 << 10);
}

void cli_done(cli *c)
{
    cli_flush(c);
    client_done(&c->client);
    map_done(&c->assumptions);
    arena_done(&c->kept);
    arena_done(&c->schema_arena);
    arena_done(&c->arena);
    buf_done(&c->out);
}

/* ---- what the user sees ---- */

void cli_flush(cli *c)
{
    buf shown = {0};
    if (isatty(STDOUT_FILENO))
        unicode_put_printable(&shown, buf_view(&c->out), "\t\n");
    bytes text = buf_view(shown.n ? &shown : &c->out);
    if (!c->quiet)
        fwrite(text.p, 1, text.n, stdout);
    buf_done(&shown);
    c->out.n = 0;
    fflush(stdout);
}

void cli_notice(cli *c, const char *fmt, ...)
{
    va_list ap;
    va_start(ap, fmt);
    cli_flush(c);
    unicode_vfprintf(stderr, fmt, ap);
    fputs("\n", stderr);
    va_end(ap);
}

/* Up to ten milliseconds with as many digits as there are, two at most. */
void cli_elapsed(cli *c, int64_t since_us)
{
    int64_t us = clock_mono_us() - since_us, hundredths = (us + 5) / 10;
    if (us >= 10000)
        buf_printf(&c->out, "Elapsed time: %lld msec(s).\n", (long long)(us + 500) / 1000);
    else if (hundredths % 10)
        buf_printf(&c->out, "Elapsed time: %.2f msec(s).\n", (double)hundredths / 100);
    else
        buf_printf(&c->out, "Elapsed time: %.1f msec(s).\n", (double)hundredths / 100);
}

/* ---- the connection ---- */

const void *cli_call_in(cli *c, arena *a, enum thrift_method method, const void *args, err_info *e)
{
    enum { TIMEOUT_S = 120 }; /* a truncation waits for every node; servers time out earlier */
    if (client_is_open(&c->client))
        return client_call(&c->client, method, args, TIMEOUT_S, a, e);
    err_set(e, ERR_CLOSED, "Not connected to a cassandra instance.");
    return NULL;
}

const void *cli_call(cli *c, enum thrift_method method, const void *args, err_info *e)
{
    return cli_call_in(c, &c->arena, method, args, e);
}

const thrift_list_cql_row *cli_query(cli *c, arena *a, const char *text, err_info *e)
{
    thrift_execute_cql3_query_args args = {bytes_str(text), THRIFT_COMPRESSION_NONE,
                                           THRIFT_CONSISTENCY_LEVEL_ONE};
    const thrift_execute_cql3_query_reply *reply =
        cli_call_in(c, a, THRIFT_METHOD_EXECUTE_CQL3_QUERY, &args, e);
    if (reply && !reply->success)
        err_set(e, ERR_PROTOCOL, "the server returned an empty response to a query");
    return reply && reply->success ? &reply->success->rows : NULL;
}

int cli_log_in(cli *c, err_info *e)
{
    thrift_pair_bytes_bytes pairs[] = {{BYTES_LIT("username"), bytes_str(c->to.user)},
                                       {BYTES_LIT("password"), bytes_str(c->to.password)}};
    thrift_login_args args = {{{2, pairs}}};
    return cli_call(c, THRIFT_METHOD_LOGIN, &args, e) ? 0 : e->code;
}

int cli_use(cli *c, bytes keyspace, err_info *e)
{
    thrift_set_keyspace_args args = {keyspace};
    if (!cli_call(c, THRIFT_METHOD_SET_KEYSPACE, &args, e))
        return e->code;
    c->keyspace = arena_str(&c->kept, keyspace);
    family_forget(c);
    return 0;
}

static int greet(cli *c, err_info *e)
{
    const thrift_ks_def *ks;
    int r = c->to.user && c->to.password ? cli_log_in(c, e) : 0;
    if (r < 0 || !c->keyspace)
        return r;
    r = keyspaces_need(c, bytes_str(c->keyspace), &ks, e);
    c->keyspace = NULL;
    return r < 0 ? r : cli_use(c, ks->name, e);
}

int cli_connect(cli *c, err_info *e)
{
    const thrift_describe_cluster_name_reply *cluster;
    client_close(&c->client);
    family_forget(c);
    if (client_open(&c->client, e) < 0) {
        const char *reason = arena_strdup(&c->arena, e->text);
        return err_set(e, e->code, "Exception connecting to %s/%d. Reason: %s.", c->to.host,
                       c->to.port, reason);
    }
    int r = greet(c, e);
    if (r < 0)
        return r;
    cluster = cli_call(c, THRIFT_METHOD_DESCRIBE_CLUSTER_NAME,
                       &thrift_describe_cluster_name_args_default, e);
    if (!cluster)
        return e->code;
    buf_printf(&c->out, "Connected to: \"%.*s\" on %s/%d\n", (int)cluster->success.n,
               (const char *)cluster->success.p, c->to.host, c->to.port);
    c->connected = true;
    return 0;
}

/* ---- statements ---- */

static bool needs_node(command c)
{
    return c != COMMAND_HELP && c != COMMAND_HELP_SIGN && c != COMMAND_EXIT && c != COMMAND_QUIT &&
           c != COMMAND_CONNECT && c != COMMAND_NONE;
}

int cli_run(cli *c, bytes text, err_info *e)
{
    static int (*const runners[])(cli *, const statement *, err_info *) = {
#define X(name, words, syntax, run) run,
        COMMANDS(X)
#undef X
    };
    statement s;
    arena_reset(&c->arena);
    int r = statement_parse(text, &c->arena, &s, e);
    if (r == 0 && needs_node(s.command) && c->connected && !client_is_open(&c->client))
        r = cli_connect(c, e);
    if (r == 0 && s.command != COMMAND_NONE)
        r = runners[s.command](c, &s, e);
    cli_flush(c);
    return r;
}
