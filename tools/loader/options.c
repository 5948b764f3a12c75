#include "tools/loader/options.h"

#include <errno.h>
#include <stdio.h>
#include <strings.h>
#include <unistd.h>

#include "base/command_line.h"
#include "base/must.h"
#include "base/text.h"
#include "runtime/tls/engine.h"
#include "tools/client/password_prompt.h"

#define NO_STREAMING "Ilion loads over the native port (--port), not the storage port"
#define NO_WHOLE_FILES "files are not sent whole; use --throttle-mib"

/* X(field, short name, long name, argument or NULL, description) */
#define OPTIONS(X)                                                                                 \
    X(nodes, "-d", "--nodes", "HOST[:PORT],...", "nodes that coordinate the writes")               \
    X(port, "-p", "--port", "PORT", "their native transport port (default: 9042)")                 \
    X(snapshot, NULL, "--snapshot", "TAG", "load this snapshot of each table, not its live files") \
    X(create, NULL, "--create-schema", NULL, "first create what the cluster's schema lacks")       \
    X(dry_run, NULL, "--dry-run", NULL, "check the files and report; change nothing")              \
    X(keyspace, "-k", "--target-keyspace", "NAME", "load into this keyspace")                      \
    X(table, "-tb", "--target-table", "NAME", "load into this table")                              \
    X(cl, "-cl", "--consistency", "LEVEL", "of the writes (default: all replicas that are up)")    \
    X(restart, NULL, "--restart", NULL, "do not resume an interrupted load")                       \
    X(progress, NULL, "--progress-file", "FILE", "where to record how far the load is")            \
    X(refused, NULL, "--refused-rows", "FILE", "go on after a refused row, and append it to FILE") \
    X(quiet, NULL, "--no-progress", NULL, "do not print progress")                                 \
    X(verbose, "-v", "--verbose", NULL, "print each file and each schema statement")               \
    X(debug, NULL, "--debug", NULL, "the same as --verbose")                                       \
    X(connections, "-cph", "--connections-per-host", "N", "1 to 16 (default: 2)")                  \
    X(mbit, "-t", "--throttle", "MBIT", "limit in megabits per second (default: 0, none)")         \
    X(mib, NULL, "--throttle-mib", "MIB", "limit in MiB per second")                               \
    X(dc_mbit, "-idct", "--inter-dc-throttle", "MBIT", "like --throttle; the lowest applies")      \
    X(dc_mib, NULL, "--inter-dc-throttle-mib", "MIB", "like --throttle-mib; the lowest applies")   \
    X(user, "-u", "--username", "ROLE", "log in as this role, which needs MODIFY")                 \
    X(password, "-pw", "--password", "PASSWORD", "its password (default: ask for it)")             \
    X(provider, "-ap", "--auth-provider", "CLASS", "only PlainTextAuthProvider")                   \
    X(truststore, "-ts", "--truststore", "FILE", "use TLS and trust these (JKS, PKCS #12, PEM)")   \
    X(truststore_password, "-tspw", "--truststore-password", "PASSWORD", "of the truststore")      \
    X(keystore, "-ks", "--keystore", "FILE", "the client's key and certificate")                   \
    X(keystore_password, "-kspw", "--keystore-password", "PASSWORD", "of the keystore")            \
    X(protocol, "-prtcl", "--ssl-protocol", "NAME", "TLS (default), TLSv1.2 or TLSv1.3")           \
    X(ciphers, "-ciphers", "--ssl-ciphers", "NAME,...", "cipher suites")                           \
    X(store_type, "-st", "--store-type", "TYPE", "JKS, PKCS12 or PEM; each is detected")           \
    X(algorithm, "-alg", "--ssl-alg", "NAME", "SunX509 or PKIX; chains are always validated")      \
    X(conf, "-f", "--conf-path", "FILE", "take port, TLS and throttle from this cassandra.yaml")   \
    X(help, "-h", "--help", NULL, "print this help")

/* The arguments as given. NULL: absent. */
typedef struct given {
#define X(field, ...) const char *field;
    OPTIONS(X)
#undef X
} given;

static const struct loader_option {
    size_t offset;
    const char *brief, *full, *argument, *description;
} known[] = {
#define X(field, ...) {offsetof(given, field), __VA_ARGS__},
    OPTIONS(X)
#undef X
};

static const char *const refused[][3] = {
    {"-i", "--ignore",
     "the cluster chooses the replicas, and stores hints for those that are down"},
    {"-sp", "--storage-port", NO_STREAMING},
    {"-ssp", "--ssl-storage-port", NO_STREAMING},
    {"-spd", "--server-port-discovery", NO_STREAMING},
    {NULL, "--entire-sstable-throttle-mib", NO_WHOLE_FILES},
    {NULL, "--entire-sstable-inter-dc-throttle-mib", NO_WHOLE_FILES},
};

static void print_help(void)
{
    puts(
        "usage: sstableloader -d HOST[,HOST] [OPTION...] PATH...\n\n"
        "Loads SSTables of Apache Cassandra 2.0 to 5.0, or of Ilion, into a running cluster, with\n"
        "their write times, TTLs and tombstones. PATH is a table's folder, a snapshot, a keyspace\n"
        "or a data directory. Run the same command again to resume an interrupted load. The exit\n"
        "status is 1 if anything was not loaded.\n");
    for (const struct loader_option *o = known; o < known + ARRAY_LEN(known); o++)
        printf("  %s%s%s%s%s\n        %s\n", o->brief ? o->brief : "", o->brief ? ", " : "",
               o->full, o->argument ? " " : "", o->argument ? o->argument : "", o->description);
    puts("  --version\n        print the version");
}

static int read_arguments(int argc, char **argv, arena *a, given *g, loader_options *o,
                          err_info *err)
{
    const size_t n = ARRAY_LEN(known);
    command_line c = {argc, argv, a};
    for (size_t i = 0; i < n; i++)
        command_line_add(&c, i, known[i].brief, known[i].full,
                         known[i].argument ? OPTION_VALUE : OPTION_NO_VALUE);
    for (size_t i = 0; i < ARRAY_LEN(refused); i++)
        command_line_add(&c, n + i, refused[i][0], refused[i][1], OPTION_ANY_VALUE);
    int r;
    while ((r = command_line_next(&c, err)) > 0) {
        const size_t i = (size_t)r - COMMAND_LINE_FIRST;
        if (r == COMMAND_LINE_OPERAND)
            vec_push(&o->paths, c.value);
        else if (i < n)
            *(const char **)((char *)g + known[i].offset) = c.value ? c.value : "";
        else
            return err_set(err, ERR_INVALID, "%.*s is not supported: %s", (int)strcspn(c.word, "="),
                           c.word, refused[i - n][2]);
    }
    return r;
}

/* Leaves *ret as it is if the option is absent. */
static int parse_number(const char *name, const char *text, int least, int most, int *ret,
                        err_info *err)
{
    if (text && !text_to_int(text, least, most, ret))
        return err_set(err, ERR_INVALID, "%s must be a number from %d to %d, not '%s'", name, least,
                       most, text);
    return 0;
}

static int parse_hosts(const given *g, arena *a, loader_options *o, err_info *err)
{
    int r = parse_number("--port", g->port, 1, UINT16_MAX, &o->client.port, err);
    for (char *rest = g->nodes ? arena_strdup(a, g->nodes) : NULL; rest && r == 0;) {
        char *name = strsep(&rest, ","), *port = NULL;
        name += strspn(name, " ");
        char *end = name[0] == '[' ? strchr(name, ']') : NULL;
        if (end) {
            name++;
            *end = 0;
            port = end[1] ? end + 1 + (end[1] == ':') : NULL;
        } else if (strchr(name, ':') == strrchr(name, ':')) { /* else IPv6 */
            port = name;
            strsep(&port, ":");
        }
        loader_host h = {name, o->client.port};
        r = *name ? parse_number("A port in --nodes", port, 1, UINT16_MAX, &h.port, err)
                  : err_set(err, ERR_INVALID, "--nodes has an empty host name");
        vec_push(&o->hosts, h);
    }
    return r;
}

static int parse_throttle(const given *g, loader_options *o, err_info *err)
{
    const char *const limits[] = {g->mbit, g->mib, g->dc_mbit, g->dc_mib};
    if (o->config && !g->mbit && !g->mib)
        o->bytes_per_s = o->config->stream_throughput_outbound_bytes_per_s;
    for (size_t i = 0; i < ARRAY_LEN(limits); i++) {
        int n = 0, r = parse_number("A throttle", limits[i], 0, INT32_MAX, &n, err);
        double bytes_per_s = n * (i % 2 ? 1048576.0 : 125000.0);
        if (r < 0)
            return r;
        if (n && (!o->bytes_per_s || bytes_per_s < o->bytes_per_s))
            o->bytes_per_s = bytes_per_s;
    }
    return 0;
}

static int read_config(const char *path, arena *a, loader_options *o, err_info *err)
{
    FILE *f = fopen(path, "re");
    if (!f)
        return err_set_errno(err, errno, "%s", path);
    enum { YAML_MAX = 4 << 20 };
    char *text = arena_alloc(a, YAML_MAX);
    size_t n = fread(text, 1, YAML_MAX, f);
    int r = ferror(f) ? err_set_errno(err, errno, "%s", path) : 0;
    fclose(f);
    o->config = config_new();
    r = r < 0 ? r : config_parse_yaml(o->config, path, bytes_of(text, n), err);
    o->client.port = (int)o->config->native_transport_port;
    return r;
}

/* The node's own keystore has the certificate that it shows, unless a truststore is named. */
static tls_options tls_of_config(const config *c)
{
    if (!c || !c->client_encryption)
        return (tls_options){0};
    bool mutual = c->client_require_client_auth == CLIENT_AUTH_REQUIRED;
    bool trusts = c->client_pem_trusted || access(c->client_truststore, F_OK) == 0;
    const char *password =
        c->client_pem_password ? c->client_pem_password : c->client_keystore_password;
    return (tls_options){.keystore = mutual ? c->client_keystore : NULL,
                         .keystore_pem = c->client_pem_key,
                         .keystore_password = password,
                         .truststore = trusts ? c->client_truststore : c->client_keystore,
                         .truststore_pem = trusts ? c->client_pem_trusted : c->client_pem_key,
                         .truststore_password = trusts ? c->client_truststore_password : password};
}

static bool is_one_of(const char *text, const char *a, const char *b, const char *c)
{
    return !text || !strcasecmp(text, a) || !strcasecmp(text, b) || !strcasecmp(text, c);
}

static int parse_tls(const given *g, arena *a, loader_options *o, err_info *err)
{
    tls_options t = tls_of_config(o->config);
    if (g->truststore)
        t.truststore = g->truststore, t.truststore_pem = NULL;
    if (g->keystore)
        t.keystore = g->keystore, t.keystore_pem = NULL;
    if (g->truststore_password || !t.truststore_password)
        t.truststore_password = g->truststore_password ? g->truststore_password : "cassandra";
    if (g->keystore_password || !t.keystore_password)
        t.keystore_password = g->keystore_password ? g->keystore_password : "cassandra";
    if (!t.truststore)
        return g->keystore || g->keystore_password || g->truststore_password || g->protocol ||
                       g->ciphers || g->store_type || g->algorithm
                   ? err_set(err, ERR_INVALID, "the TLS options need --truststore")
                   : 0;
    if (!is_one_of(g->store_type, "JKS", "PKCS12", "PEM"))
        return err_set(err, ERR_INVALID, "--store-type must be JKS, PKCS12 or PEM");
    if (!is_one_of(g->algorithm, "SunX509", "PKIX", "X509"))
        return err_set(err, ERR_INVALID, "--ssl-alg must be SunX509 or PKIX");
    const char **ciphers = NULL;
    for (char *rest = g->ciphers ? arena_strdup(a, g->ciphers) : NULL; rest;) {
        t.ciphers = ciphers = arena_grow(a, ciphers, (uint32_t)t.n_ciphers, sizeof *ciphers);
        ciphers[t.n_ciphers++] = strsep(&rest, ",");
    }
    t.n_protocols = g->protocol != NULL;
    t.protocols = &g->protocol;
    t.verify = o->client.tls.on = true;
    return ilion_tls_engine.context_new(&t, NULL, &o->client.tls.context, err);
}

static int parse_login(const given *g, arena *a, loader_options *o, err_info *err)
{
    if (g->provider && strcmp(text_short_class(g->provider), "PlainTextAuthProvider") != 0)
        return err_set(err, ERR_INVALID,
                       "--auth-provider: only PlainTextAuthProvider is supported");
    o->client.user = g->user;
    o->client.password = g->password;
    if (g->user && !g->password && isatty(STDIN_FILENO) &&
        password_ask("Password: ", a, &o->client.password, err) < 0)
        return err->code;
    return !o->client.user == !o->client.password
               ? 0
               : err_set(err, ERR_INVALID, "--username and --password must be given together");
}

static int parse_writes(const given *g, arena *a, loader_options *o, err_info *err)
{
    int connections = 2;
    consistency *cl = g->cl ? arena_new(a, consistency) : NULL;
    if (cl && (!consistency_from_name(g->cl, cl) || consistency_is_serial(*cl)))
        return err_set(err, ERR_INVALID, "'%s' is no consistency level for writes", g->cl);
    int r = parse_number("--connections-per-host", g->connections, 1, 16, &connections, err);
    o->cl = cl;
    o->connections_per_host = (unsigned)connections;
    return r;
}

static int interpret(const given *g, arena *a, loader_options *o, err_info *err)
{
    o->snapshot = g->snapshot;
    o->keyspace = g->keyspace;
    o->table = g->table;
    o->progress_file = g->progress;
    o->refused_file = g->refused;
    o->create_schema = g->create;
    o->dry_run = g->dry_run;
    o->restart = g->restart;
    o->no_progress = g->quiet;
    o->verbose = g->verbose || g->debug;
    if (!o->paths.n)
        return err_set(err, ERR_INVALID, "a PATH is missing; see --help");
    if (!g->nodes && !o->dry_run)
        return err_set(err, ERR_INVALID, "name a node of the cluster with -d; see --help");
    int r = g->conf ? read_config(g->conf, a, o, err) : 0;
    r = r < 0 ? r : parse_hosts(g, a, o, err);
    r = r < 0 ? r : parse_throttle(g, o, err);
    r = r < 0 ? r : parse_writes(g, a, o, err);
    r = r < 0 ? r : parse_tls(g, a, o, err);
    return r < 0 ? r : parse_login(g, a, o, err);
}

int options_parse(int argc, char **argv, arena *a, loader_options *ret, err_info *err)
{
    given g = {0};
    *ret = (loader_options){.client = CLIENT_OPTIONS_DEFAULT};
    ret->client.port = 9042;
    ret->client.request_timeout_s = 120; /* schema changes wait for other nodes */
    const int r = read_arguments(argc, argv, a, &g, ret, err);
    if (r == 0 && g.help)
        print_help();
    return r < 0 ? r : g.help ? 1 : interpret(&g, a, ret, err);
}

void options_done(loader_options *o)
{
    vec_done(&o->paths);
    vec_done(&o->hosts);
    config_free(o->config);
    ilion_tls_engine.context_free(o->client.tls.context);
}
