#include "tools/cqlsh/config/options.h"

#include <getopt.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#include "base/real.h"
#include "base/text.h"

const options_shell options_shell_default = {.client = CLIENT_OPTIONS_DEFAULT,
                                             .trace_wait_s = 10,
                                             .complete_key = "^I",
                                             .float_digits = 5,
                                             .double_digits = 5};

const char options_usage[] =
    "Usage: cqlsh [options] [host [port]]\n"
    "\n"
    "The CQL shell. Host and port: arguments, else $CQLSH_HOST and $CQLSH_PORT, else\n"
    "~/.cassandra/cqlshrc, else the node on this machine and 9042 (9160 with --thrift).\n"
    "\n"
    "  -e, --execute STATEMENTS    run them and exit\n"
    "  -f, --file FILE             run the statements of a file and exit\n"
    "  -k, --keyspace KEYSPACE     the initial keyspace\n"
    "  -u, --username USERNAME     log in; prompts for the password if none is given\n"
    "  -p, --password PASSWORD     visible to other users; prefer --credentials\n"
    "      --credentials FILE      [plain_text_auth] username, password; readable by you alone\n"
    "      --ssl                   use TLS; trusts the certificates in SSL_CERTFILE or cqlshrc\n"
    "  -C, --color                 use colors even when not on a terminal\n"
    "      --no-color              use no colors\n"
    "  -t, --tty                   prompts and pages as on a terminal\n"
    "      --disable-history       do not save the input history\n"
    "      --thrift                CQL over framed Thrift\n"
    "      --cqlversion VERSION    the version of CQL to ask for\n"
    "      --protocol-version N    3 to 5 (default: the newest that the server supports)\n"
    "      --connect-timeout S     seconds (5)\n"
    "      --request-timeout S     seconds (10)\n"
    "      --encoding ENCODING     of the output (utf-8)\n"
    "      --cqlshrc FILE          instead of ~/.cassandra/cqlshrc\n"
    "      --debug                 print the connection settings\n"
    "  -v, --version\n"
    "  -h, --help\n"
    "\n"
    "Exit status: 0; 1 when it cannot connect or read its file; 2 when a statement of -e, -f or "
    "the\n"
    "input failed.\n";

enum {
    O_NO_COLOR = 256,
    O_THRIFT,
    O_CQL_VERSION,
    O_PROTOCOL,
    O_CONNECT,
    O_REQUEST,
    O_ENCODING,
    O_RC,
    O_DEBUG,
    O_CREDENTIALS,
    O_SSL,
    O_NO_HISTORY,
    O_QUIET,
    O_IGNORED
};

static const char short_options[] = "e:f:k:u:p:Ctvh";
static const struct option long_options[] = {
    {"execute", required_argument, NULL, 'e'},
    {"file", required_argument, NULL, 'f'},
    {"keyspace", required_argument, NULL, 'k'},
    {"username", required_argument, NULL, 'u'},
    {"password", required_argument, NULL, 'p'},
    {"color", no_argument, NULL, 'C'},
    {"no-color", no_argument, NULL, O_NO_COLOR},
    {"tty", no_argument, NULL, 't'},
    {"thrift", no_argument, NULL, O_THRIFT},
    {"cqlversion", required_argument, NULL, O_CQL_VERSION},
    {"protocol-version", required_argument, NULL, O_PROTOCOL},
    {"connect-timeout", required_argument, NULL, O_CONNECT},
    {"request-timeout", required_argument, NULL, O_REQUEST},
    {"encoding", required_argument, NULL, O_ENCODING},
    {"cqlshrc", required_argument, NULL, O_RC},
    {"debug", no_argument, NULL, O_DEBUG},
    {"credentials", required_argument, NULL, O_CREDENTIALS},
    {"ssl", no_argument, NULL, O_SSL},
    {"disable-history", no_argument, NULL, O_NO_HISTORY},
    {"version", no_argument, NULL, 'v'},
    {"help", no_argument, NULL, 'h'},
    /* of other versions, without effect here */
    {"browser", required_argument, NULL, O_IGNORED},
    {"no_compact", no_argument, NULL, O_IGNORED},
    {"no-compact", no_argument, NULL, O_IGNORED},
    {"coverage", no_argument, NULL, O_IGNORED},
    {"insecure-password-without-warning", no_argument, NULL, O_QUIET},
    {NULL, 0, NULL, 0}};

int options_parse_number(const char *what, const char *s, int least, int most, int *ret,
                         err_info *e)
{
    if (!text_to_int(s, least, most, ret))
        return err_set(e, ERR_INVALID, "'%s' is not a valid %s (%d to %d).", s, what, least, most);
    return 0;
}

int options_parse_seconds(const char *what, const char *s, double *ret, err_info *e)
{
    char *end;
    double n = real_scan(s, false, &end);
    if (!*s || *end || !(n > 0 && n < 1e6))
        return err_set(e, ERR_INVALID, "'%s' is not a valid %s.", s, what);
    *ret = n;
    return 0;
}

static int set_number(int c, const char *value, options_shell *o, err_info *e)
{
    switch (c) {
    case O_PROTOCOL:
        return options_parse_number("protocol version", value, 3, 5, &o->client.protocol_version,
                                    e);
    case O_CONNECT:
        return options_parse_seconds("connect timeout", value, &o->client.connect_timeout_s, e);
    case O_REQUEST:
        return options_parse_seconds("request timeout", value, &o->client.request_timeout_s, e);
    default:
        return 0;
    }
}

static void set_flag(int c, options_shell *o)
{
    if (c == 'C')
        o->color = COLOR_ALWAYS;
    else if (c == O_NO_COLOR)
        o->color = COLOR_NEVER;
    else if (c == 't')
        o->tty = true;
    else if (c == O_THRIFT)
        o->client.thrift = true;
    else if (c == O_DEBUG)
        o->debug = true;
    else if (c == O_SSL)
        o->client.tls.on = true;
    else if (c == O_NO_HISTORY)
        o->no_history = true;
    else if (c == O_QUIET)
        o->password_open = false;
    else if (c == 'v')
        o->mode = OPTIONS_VERSION;
    else if (c == 'h')
        o->mode = OPTIONS_HELP;
}

static const char **string_of(int c, options_shell *o)
{
    switch (c) {
    case 'e':
        return &o->execute;
    case 'f':
        return &o->file;
    case 'k':
        return &o->keyspace;
    case 'u':
        return &o->client.user;
    case 'p':
        return &o->client.password;
    case O_CQL_VERSION:
        return &o->client.cql_version;
    case O_RC:
        return &o->rc_file;
    case O_CREDENTIALS:
        return &o->credentials;
    case O_ENCODING:
        return &o->encoding;
    default:
        return NULL;
    }
}

static int set(int c, const char *value, options_shell *o, err_info *e)
{
    const char **string = string_of(c, o);
    if (string)
        *string = value;
    else if (value)
        return set_number(c, value, o, e);
    else
        set_flag(c, o);
    return 0;
}

int options_read_arguments(int argc, char **argv, options_shell *o, err_info *e)
{
    int c, r = 0;
    const char *password = o->client.password;
    o->client.password = NULL;
    o->password_open = true;
    optind = 0;
    opterr = 0;
    for (int before = 1; (c = getopt_long(argc, argv, short_options, long_options, NULL)) >= 0;
         before = optind) {
        if (c == '?')
            return err_set(e, ERR_INVALID, "no such option, or its value is missing: %s",
                           argv[before < argc ? before : argc - 1]);
        if ((r = set(c, optarg, o, e)) < 0)
            return r;
    }
    o->password_open = o->password_open && o->client.password;
    o->client.password = o->client.password ? o->client.password : password;
    if (argc - optind > 2)
        return err_set(e, ERR_INVALID, "too many arguments: %s", argv[optind + 2]);
    if (optind < argc)
        o->client.host = argv[optind];
    if (optind + 1 < argc)
        r = options_parse_number("port number", argv[optind + 1], 1, 65535, &o->client.port, e);
    return r;
}
