/* options.c: see options.h. */
#include "tools/cdc/options.h"

#include <getopt.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/real.h"
#include "base/unicode.h"
#include "model/cdc/streams.h"
#include "model/type/type.h"
#include "tools/client/arguments.h"
#include "tools/client/password_prompt.h"

enum { DELAY_MAX_S = 86400 };

static const char usage[] =
    "usage: ilion-cdc [OPTION]... KEYSPACE.TABLE\n"
    "\n"
    "Prints the changes of a table with cdc = {'enabled': true} as lines of JSON, in order for\n"
    "each key, and waits for more. Names are case-sensitive. The exit status is 0 for success,\n"
    "1 for a failure, 2 for an invalid command line, and 3 if changes were lost because the log\n"
    "has expired or was replaced.\n"
    "\n"
    "Options:\n"
    "  --checkpoint FILE       record the progress in FILE, and resume from it if it exists\n"
    "  --snapshot              begin with the table's present rows\n"
    "  --from WHEN             begin at oldest (the default), now, or a time such as\n"
    "                          2026-05-01T12:00:00Z\n"
    "  --once                  exit after the changes that were made before the start\n"
    "  --delay SECONDS         stay so far behind the slowest node's clock (default 3)\n"
    "  --consistency LEVEL     of the reads (default QUORUM)\n"
    "  --host HOST[:PORT],...  the nodes to try in turn (default 127.0.0.1)\n"
    "  --port PORT             their native transport port (default 9042)\n"
    "  -u, --username NAME     log in as this role, which needs SELECT on the table\n"
    "  -p, --password TEXT     its password (default: ask for it)\n"
    "  --password-file FILE    read the password from its first line\n"
    "  --ca FILE               use TLS and trust these certificates (PEM)\n"
    "  --cert FILE             the client certificate (PEM)\n"
    "  --key FILE              the key of the client certificate (PEM)\n"
    "  --help                  print this text\n"
    "  --version               print the version\n";

static const struct option long_options[] = {
    {"checkpoint", 1, 0, 'f'}, {"snapshot", 0, 0, 's'},
    {"from", 1, 0, 'b'},       {"once", 0, 0, 'o'},
    {"delay", 1, 0, 'd'},      {"consistency", 1, 0, 'l'},
    {"host", 1, 0, 'a'},       {"port", 1, 0, 'P'},
    {"username", 1, 0, 'u'},   {"password", 1, 0, 'p'},
    {"ca", 1, 0, 't'},         {"password-file", 1, 0, 'w'},
    {"cert", 1, 0, 'c'},       {"key", 1, 0, 'k'},
    {"help", 0, 0, 'h'},       {0}};

/* State that is needed only while the command line is parsed. */
typedef struct given {
    follow_options *o;
    arena *arena;
    client_options client;
    bool has_start;
} given;

__attribute__((noreturn, format(printf, 1, 2))) static void refuse(const char *fmt, ...)
{
    va_list ap;
    va_start(ap, fmt);
    fputs("ilion-cdc: ", stderr);
    unicode_vfprintf(stderr, fmt, ap);
    va_end(ap);
    fputs("\nSee ilion-cdc --help.\n", stderr);
    exit(2);
}

static double number(const char *option, double least, double most)
{
    char *end;
    double n = real_scan(optarg, false, &end);
    if (end == optarg || *end || !(n >= least && n <= most))
        refuse("%s must be a number from %g to %g, not '%s'", option, least, most, optarg);
    return n;
}

/* Handles --from, or --snapshot if `from` is NULL. */
static void set_start(given *g, const char *from)
{
    bytes ms = BYTES_NULL;
    if (g->has_start)
        refuse("give only one of --from and --snapshot");
    g->has_start = true;
    g->o->plan.start = !from                     ? START_SNAPSHOT
                       : !strcmp(from, "oldest") ? START_OLDEST
                       : !strcmp(from, "now")    ? START_NOW
                                                 : START_TIME;
    if (g->o->plan.start != START_TIME)
        return;
    type_from_text(g->arena, type_native(TYPE_TIMESTAMP), bytes_str(from), &ms, NULL);
    g->o->plan.start_ms = ms.n == 8 ? (int64_t)get_be64(ms.p) : -1;
    if (g->o->plan.start_ms < 0)
        refuse("--from must be oldest, now or a time after 1970, not '%s'", from);
}

static void set_connection(given *g, int letter)
{
    client_options *c = &g->client;
    err_info e;
    if (letter == 'a')
        c->host = optarg;
    else if (letter == 'P')
        c->port = (int)number("--port", 1, UINT16_MAX);
    else if (letter == 'u')
        c->user = optarg;
    else if (letter == 'p')
        c->password = optarg;
    else if (letter == 't')
        c->tls.certfile = optarg;
    else if (letter == 'c')
        c->tls.user_cert = optarg;
    else if (letter == 'k')
        c->tls.user_key = optarg;
    else if (client_read_password(c, optarg, g->arena, &e) < 0)
        refuse("%s", e.text);
}

static void set_option(given *g, int letter)
{
    follow_options *o = g->o;
    switch (letter) {
    case 'h':
        fputs(usage, stdout);
        exit(0);
    case '?':
        refuse("invalid command line");
    case 'f':
        o->checkpoint = optarg;
        o->plan.has_checkpoint_file = true;
        break;
    case 's':
    case 'b':
        set_start(g, letter == 'b' ? optarg : NULL);
        break;
    case 'o':
        o->plan.once = true;
        break;
    case 'd':
        o->plan.delay_ms = (int64_t)(1000 * number("--delay", 0, DELAY_MAX_S));
        break;
    case 'l':
        if (!consistency_from_name(optarg, &o->cl) || consistency_is_serial(o->cl) ||
            o->cl == CL_ANY)
            refuse("'%s' is not a consistency level for reading a log", optarg);
        break;
    default:
        set_connection(g, letter);
    }
}

static void complete_login(client_options *c, arena *a)
{
    c->tls.on = c->tls.certfile != NULL;
    if (c->password && !c->user)
        refuse("a password needs --username");
    if (!c->tls.user_cert != !c->tls.user_key || (c->tls.user_cert && !c->tls.on))
        refuse("a client certificate needs --cert, --key and --ca");
    if (!c->user || c->password)
        return;
    err_info e;
    if (!isatty(STDIN_FILENO))
        refuse("cannot ask for a password without a terminal; use --password-file");
    if (password_ask("Password: ", a, &c->password, &e) < 0)
        refuse("%s", e.text);
}

static void list_nodes(given *g)
{
    follow_options *o = g->o;
    err_info e;
    for (char *rest = arena_strdup(g->arena, g->client.host); rest; o->n_nodes++) {
        o->nodes = arena_grow(g->arena, o->nodes, o->n_nodes, sizeof *o->nodes);
        o->nodes[o->n_nodes] = g->client;
        if (client_parse_address(&o->nodes[o->n_nodes], strsep(&rest, ","), &e) < 0)
            refuse("%s", e.text);
    }
}

void follow_options_parse(follow_options *o, int argc, char **argv, arena *a)
{
    given g = {o, a, CLIENT_OPTIONS_DEFAULT};
    g.client.port = 9042;
    g.client.connect_timeout_s = g.client.request_timeout_s = 30;
    *o = (follow_options){.cl = CL_QUORUM, .plan.delay_ms = CDC_READER_DELAY_US / 1000};
    for (int letter; (letter = getopt_long(argc, argv, "hu:p:", long_options, NULL)) != -1;)
        set_option(&g, letter);
    const char *name = optind + 1 == argc ? argv[optind] : "", *dot = strchr(name, '.');
    if (!dot || dot == name || !dot[1] || strpbrk(name, "'\""))
        refuse("give one table, as KEYSPACE.TABLE without quotes");
    o->keyspace = arena_str(a, bytes_of(name, (size_t)(dot - name)));
    o->table = dot + 1;
    complete_login(&g.client, a);
    list_nodes(&g);
}
