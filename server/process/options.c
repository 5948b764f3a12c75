#include "server/process/options.h"

#include <getopt.h>
#include <stdlib.h>
#include <strings.h>

const char options_usage[] =
    "usage: iliond [-f] [-p PIDFILE] [-c CONFDIR] [-Dname=value ...]\n"
    "       iliond --temporary [--strict-cql] [-Dname=value ...]\n"
    "\n"
    "Starts an Ilion node. Without -f, returns once the node serves clients.\n"
    "\n"
    "  -f            stay in the foreground, and log to standard output too\n"
    "  -p PIDFILE    write the process id to a file\n"
    "  -c CONFDIR    where cassandra.yaml is (else $CASSANDRA_CONF, else $CASSANDRA_HOME/conf)\n"
    "  -Dname=value  set a property, such as -Dcassandra.rpc_port=9160\n"
    "  --temporary   run a node for a test, on free ports and in a temporary directory. It\n"
    "                prints its ports as JSON, and ends with its parent, leaving nothing\n"
    "  --strict-cql  refuse the CQL that Cassandra 5.0 lacks (the key strict_cql)\n"
    "  --check-config  check that a node can start with the configuration, and exit\n"
    "  -v            print the version of Cassandra that clients see\n"
    "  --version     print Ilion's version\n"
    "  -h, --help    print this help\n"
    "\n"
    "SIGTERM and SIGINT drain and stop the node. SIGHUP reopens the log.\n";

typedef struct parsing {
    launch_options *o;
    config_property *properties; /* those of o->source */
    bool names_conf_dir;
} parsing;

/* name=value; a name alone has an empty value. */
static void add_property(parsing *p, const char *text)
{
    size_t n = strcspn(text, "=");
    const char *name = arena_str(&p->o->mem, bytes_of(text, n));
    config_source *s = &p->o->source;
    p->properties = arena_grow(&p->o->mem, p->properties, s->n_properties, sizeof *p->properties);
    p->properties[s->n_properties++] =
        (config_property){name, arena_strdup(&p->o->mem, text + n + (text[n] == '='))};
}

/* The -D words of $JVM_OPTS and its like; the others are for a JVM. */
static void add_environment(parsing *p, const char *variable)
{
    const char *text = getenv(variable);
    while (text && *text) {
        text += strspn(text, " \t\n");
        size_t n = strcspn(text, " \t\n");
        if (n > 2 && strncmp(text, "-D", 2) == 0)
            add_property(p, arena_str(&p->o->mem, bytes_of(text + 2, n - 2)));
        text += n;
    }
}

static const char *environment(const char *name)
{
    const char *v = getenv(name);
    return v && *v ? v : NULL;
}

static int parse_word(parsing *p, int letter, err_info *e)
{
    launch_options *o = p->o;
    switch (letter) {
    case 'f':
        o->foreground = true;
        return 0;
    case 'p':
        o->pid_file = optarg;
        return 0;
    case 'T':
        o->temporary = true;
        return 0;
    case 'S':
        add_property(p, "cassandra.settings.strict_cql=true");
        return 0;
    case 'C':
        o->check_config = true;
        return 0;
    case 'c':
        p->names_conf_dir = true;
        o->source.conf_dir = optarg;
        return 0;
    case 'D':
        add_property(p, optarg);
        return 0;
    case 'v':
        o->version = true;
        return 0;
    case 'V':
        o->ilion_version = true;
        return 0;
    case 'h':
        o->help = true;
        return 0;
    case ':':
        return err_set(e, ERR_INVALID, "option -%c needs a value", optopt);
    case '?':
        return optopt ? err_set(e, ERR_INVALID, "unknown option -%c (see iliond --help)", optopt)
                      : err_set(e, ERR_INVALID, "unknown option (see iliond --help)");
    default: /* -R -b -H -E: for a JVM and for root */
        return 0;
    }
}

/* The two options that launchers also write as properties. */
static void take_properties(launch_options *o)
{
    const char *pid = config_property_get(&o->source, "cassandra-pidfile");
    const char *foreground = config_property_get(&o->source, "cassandra-foreground");
    if (!o->pid_file && pid && *pid)
        o->pid_file = pid;
    if (foreground && strcasecmp(foreground, "no") != 0 && strcasecmp(foreground, "false") != 0)
        o->foreground = true;
}

int options_parse(int argc, char **argv, launch_options *ret, err_info *e)
{
    static const struct option longs[] = {
        {"help", no_argument, NULL, 'h'},         {"version", no_argument, NULL, 'V'},
        {"temporary", no_argument, NULL, 'T'},    {"strict-cql", no_argument, NULL, 'S'},
        {"check-config", no_argument, NULL, 'C'}, {0}};
    parsing p = {.o = ret};
    int letter, r = 0;
    *ret = (launch_options){.source = {.conf_dir = environment("CASSANDRA_CONF"),
                                       .home = environment("CASSANDRA_HOME")}};
    arena_init(&ret->mem, 1024);
    add_environment(&p, "JVM_OPTS");
    add_environment(&p, "JVM_EXTRA_OPTS");
    opterr = 0;
    optind = 0;
    while (r == 0 && (letter = getopt_long(argc, argv, ":fp:c:D:vhRbH:E:", longs, NULL)) != -1)
        r = parse_word(&p, letter, e);
    if (r == 0 && optind < argc)
        r = err_set(e, ERR_INVALID, "unexpected argument '%s'", argv[optind]);
    ret->source.properties = p.properties;
    take_properties(ret);
    if (r == 0 && ret->temporary &&
        (p.names_conf_dir || config_property_get(&ret->source, "cassandra.config")))
        r = err_set(
            e, ERR_INVALID,
            "--temporary reads no cassandra.yaml; set keys with -Dcassandra.settings.KEY=VALUE");
    return r;
}

void options_done(launch_options *o)
{
    arena_done(&o->mem);
}
