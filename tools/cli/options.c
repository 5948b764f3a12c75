#include "tools/cli/options.h"

#include <getopt.h>
#include <string.h>

#include "base/text.h"

const char cli_usage[] =
    "Usage: cassandra-cli [options]\n"
    "\n"
    "The Thrift shell for keyspaces, column families and rows.\n"
    "\n"
    "  -h, --host HOSTNAME         the node on this machine\n"
    "  -p, --port PORT             9160\n"
    "  -k, --keyspace KEYSPACE     the initial keyspace\n"
    "  -u, --username USERNAME     \n"
    "  -pw, --password PASSWORD    \n"
    "  -f, --file FILENAME         run the statements of a file and exit\n"
    "  -B, --batch                 print only errors, and stop at the first\n"
    "  -v, --verbose               with -B: also print the results\n"
    "  -tf, --transport-factory C  TFramedTransportFactory, or SSLTransportFactory to encrypt\n"
    "  -ts, --truststore FILE      certificates to trust (PEM); default: trust any\n"
    "      --unframed              use the unframed transport\n"
    "  -?, --help                  \n"
    "\n"
    "Exit status: 0; 1 when arguments or the file are wrong; 4 when a statement of -f or -B "
    "failed.\n";

/* Names with one '-' are long options, too. */
enum { O_TRANSPORT = 256, O_TRUST, O_UNFRAMED, O_IGNORED };
static const struct option long_options[] = {
    {"host", required_argument, NULL, 'h'},
    {"port", required_argument, NULL, 'p'},
    {"keyspace", required_argument, NULL, 'k'},
    {"username", required_argument, NULL, 'u'},
    {"password", required_argument, NULL, 'P'},
    {"pw", required_argument, NULL, 'P'},
    {"file", required_argument, NULL, 'f'},
    {"batch", no_argument, NULL, 'B'},
    {"verbose", no_argument, NULL, 'v'},
    {"help", no_argument, NULL, 'H'},
    {"?", no_argument, NULL, 'H'},
    {"transport-factory", required_argument, NULL, O_TRANSPORT},
    {"tf", required_argument, NULL, O_TRANSPORT},
    {"truststore", required_argument, NULL, O_TRUST},
    {"ts", required_argument, NULL, O_TRUST},
    {"unframed", no_argument, NULL, O_UNFRAMED},
    /* There is no JMX to ask and no stack to show; the schema needs no waiting for. */
    {"jmxport", required_argument, NULL, O_IGNORED},
    {"jmxusername", required_argument, NULL, O_IGNORED},
    {"jmxpassword", required_argument, NULL, O_IGNORED},
    {"schema-mwt", required_argument, NULL, O_IGNORED},
    {"truststore-password", required_argument, NULL, O_IGNORED},
    {"tspw", required_argument, NULL, O_IGNORED},
    {"ssl-protocol", required_argument, NULL, O_IGNORED},
    {"prtcl", required_argument, NULL, O_IGNORED},
    {"ssl-alg", required_argument, NULL, O_IGNORED},
    {"alg", required_argument, NULL, O_IGNORED},
    {"store-type", required_argument, NULL, O_IGNORED},
    {"st", required_argument, NULL, O_IGNORED},
    {"ssl-ciphers", required_argument, NULL, O_IGNORED},
    {"ciphers", required_argument, NULL, O_IGNORED},
    {"debug", no_argument, NULL, O_IGNORED},
    {NULL, 0, NULL, 0}};

static int set_port(const char *s, int *ret, err_info *e)
{
    if (!text_to_int(s, 1, 65535, ret))
        return err_set(e, ERR_INVALID, "'%s' is not a valid port (1 to 65535).", s);
    return 0;
}

static int set_transport(const char *class, cli_options *o, err_info *e)
{
    const char *name = text_short_class(class);
    o->tls.on = strcmp(name, "SSLTransportFactory") == 0;
    if (o->tls.on || !strcmp(name, "TFramedTransportFactory"))
        return 0;
    return err_set(e, ERR_NOT_SUPPORTED,
                   "Transport '%s' is not supported yet, only "
                   "TFramedTransportFactory is.",
                   class);
}

static int set(int c, const char *value, cli_options *o, err_info *e)
{
    switch (c) {
    case 'h':
        o->host = value;
        return 0;
    case 'p':
        return set_port(value, &o->port, e);
    case 'k':
        o->keyspace = value;
        return 0;
    case 'u':
        o->user = value;
        return 0;
    case 'P':
        o->password = value;
        return 0;
    case 'f':
        o->file = value;
        return 0;
    case O_TRANSPORT:
        return set_transport(value, o, e);
    case O_TRUST:
        o->tls.certfile = value;
        o->tls.validate = true;
        return 0;
    default:
        o->unframed |= c == O_UNFRAMED;
        o->batch |= c == 'B';
        o->verbose |= c == 'v';
        o->help |= c == 'H';
        return 0;
    }
}

int cli_options_read(int argc, char **argv, cli_options *ret, err_info *e)
{
    int c;
    *ret = (cli_options){.port = 9160};
    optind = 0;
    opterr = 0;
    for (int before = 1;
         (c = getopt_long_only(argc, argv, "h:p:k:u:f:Bv", long_options, NULL)) >= 0;
         before = optind) {
        if (c == '?')
            return err_set(e, ERR_INVALID, "Unrecognized option, or its value is missing: %s",
                           argv[before < argc ? before : argc - 1]);
        int r = set(c, optarg, ret, e);
        if (r < 0)
            return r;
    }
    if (optind < argc)
        return err_set(e, ERR_INVALID, "Unknown argument: %s", argv[optind]);
    return 0;
}
