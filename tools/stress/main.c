/* ilion-stress: load for the binary protocol and Thrift, and for Redis, to compare. */
#include <getopt.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/must.h"
#include "base/real.h"
#include "base/version.h"
#include "tools/stress/scaling.h"

enum { HOSTS_MAX = 1024 };

static const char usage[] =
    "usage: ilion-stress write|read|mixed|scan|series|counter|collections|batch|transfer\n"
    "                    [options]\n"
    "       ilion-stress scaling [-W N] [-d SECONDS] [-k N] [-v BYTES]\n"
    "  scaling        starts temporary nodes with 1, 2, 4, ... workers, and compares their "
    "throughput\n"
    "  scan           reads 1 to 100 rows from a key on, and inserts new keys\n"
    "  series         appends to one partition for each key, and reads its latest rows\n"
    "  counter        increments and reads one counter for each key\n"
    "  collections    writes and reads rows with five collections of five elements\n"
    "  transfer       moves money between two accounts in a transaction; -s opens the accounts\n"
    "  batch          writes several rows of a partition in one batch, and reads them\n"
    "  -H HOST,...    addresses of nodes; connections are spread over them (127.0.0.1)\n"
    "  -P native|native5|thrift|redis   protocol (native: version 4)\n"
    "  -p PORT        port (9042; Thrift 9160; Redis 6379)\n"
    "  -c N           connections (50)\n"
    "  -q N           requests in flight on each (1)\n"
    "  -n N           operations; or\n"
    "  -d SECONDS     duration (10; of each load of scaling: 3)\n"
    "  -W N           the most workers of scaling (two thirds of the CPUs)\n"
    "  -r RATE        open loop at this many operations per second; latency counts from when each "
    "was due; keeps a core awake\n"
    "  -k N           size of the key space (1000000)\n"
    "  -s             keys in sequence instead of at random\n"
    "  -z             keys follow YCSB's Zipfian distribution\n"
    "  -u             each write has another value (else each connection repeats one)\n"
    "  -j             like -u, but the values are JSON documents instead of random letters\n"
    "  -v BYTES       size of values (100)\n"
    "  -b N           columns that each write sets by one batch_mutate (Thrift; else insert), or "
    "statements of a batch (10)\n"
    "  -R N           rows that a read of a series returns (100)\n"
    "  -m PERCENT     reads in every load but write and read (50)\n"
    "  -l LEVEL       consistency level (ONE)\n"
    "  -f N           replication factor of a new keyspace (1)\n"
    "  -i             writes are conditional: IF EXISTS, in a batch on its first statement\n"
    "  -x             do not create the keyspace and the table\n"
    "  -w             watch for pauses of the machine itself, and print latencies without them, "
    "too (server_...)\n"
    "  -Q             no progress lines\n";

typedef struct job {
    stress_options o;
    unsigned most_workers; /* of scaling; else 0 */
    runtime *runtime;
    int status;
} job;

static void co_fn run(void *arg)
{
    job *j = arg;
    env *e = runtime_env(j->runtime, 0);
    err_info err = {0};
    if (!j->most_workers) {
        stress_run_all(e, &j->o, &j->status);
    } else if (scaling_run(e, &j->o, j->most_workers, &err) < 0) {
        fprintf(stderr, "ilion-stress: %s\n", err.text);
        j->status = 1;
    }
    runtime_stop(j->runtime);
}

static int bad(const char *what, const char *value)
{
    fprintf(stderr, "ilion-stress: %s%s%s\n%s", what, value ? ": " : "", value ? value : "", usage);
    return 2;
}

static int parse_kind(const char *word, stress_kind *ret)
{
    static const char *const names[] = {"write",   "read",        "mixed", "scan",    "series",
                                        "counter", "collections", "batch", "transfer"};
    for (unsigned i = 0; i < ARRAY_LEN(names); i++)
        if (word && !strcmp(word, names[i])) {
            *ret = (stress_kind)i;
            return 0;
        }
    return -1;
}

/* A number no less than least and no more than most. */
static int parse_number(const char *text, double least, double most, double *ret)
{
    char *end;
    double v = real_scan(text, false, &end);
    if (end == text || *end || !(v >= least && v <= most))
        return -1;
    *ret = v;
    return 0;
}

/* What -c N and its like set, and its bounds. */
static int parse_count(int c, stress_options *o)
{
    static const struct {
        char option;
        double least, most;
    } bounds[] = {{'p', 1, 65535},   {'c', 1, 100000}, {'q', 1, 32767}, {'n', 1, 1e15},
                  {'d', 0.001, 1e9}, {'r', 0, 1e9},    {'k', 1, 1e15},  {'v', 0, 16 << 20},
                  {'m', 0, 100},     {'f', 1, 1000},   {'b', 1, 10000}, {'R', 1, 1e6}};
    double v = 0;
    for (size_t i = 0; i < sizeof bounds / sizeof *bounds; i++)
        if (bounds[i].option == c && parse_number(optarg, bounds[i].least, bounds[i].most, &v) < 0)
            return -1;
    switch (c) {
    case 'p':
        o->port = (uint16_t)v;
        return 0;
    case 'c':
        o->connections = (unsigned)v;
        return 0;
    case 'q':
        o->in_flight = (unsigned)v;
        return 0;
    case 'n':
        o->operations = (uint64_t)v;
        return 0;
    case 'd':
        o->seconds = v;
        return 0;
    case 'r':
        o->rate = v;
        return 0;
    case 'k':
        o->keys = (uint64_t)v;
        return 0;
    case 'v':
        o->value_bytes = (size_t)v;
        return 0;
    case 'm':
        o->read_percent = (unsigned)v;
        return 0;
    case 'f':
        o->replication_factor = (int)v;
        return 0;
    case 'b':
        o->columns = (unsigned)v;
        return 0;
    case 'R':
        o->rows = (unsigned)v;
        return 0;
    }
    return -1;
}

static int find_wire(const char *name, const stress_wire **ret)
{
    static const stress_wire *const all[] = {&stress_native, &stress_native5, &stress_thrift,
                                             &stress_redis};
    for (unsigned i = 0; i < sizeof all / sizeof *all; i++)
        if (!strcmp(name, all[i]->name)) {
            *ret = all[i];
            return 0;
        }
    return -1;
}

/* Splits the list in place. */
static int parse_hosts(char *list, stress_options *o)
{
    for (o->n_hosts = 0; list && o->n_hosts < HOSTS_MAX;)
        o->hosts[o->n_hosts++] = strsep(&list, ",");
    return list ? -1 : 0;
}

static int parse_option(int c, stress_options *o)
{
    switch (c) {
    case 'H':
        return parse_hosts(optarg, o);
    case 'P':
        return find_wire(optarg, &o->wire);
    case 's':
        o->sequential = true;
        return 0;
    case 'z':
        o->zipfian = true;
        return 0;
    case 'j':
        o->json_values = o->distinct_values = true;
        return 0;
    case 'u':
        o->distinct_values = true;
        return 0;
    case 'l':
        return consistency_from_name(optarg, &o->cl) ? 0 : -1;
    case 'i':
        o->conditional = true;
        return 0;
    case 'x':
        o->setup = false;
        return 0;
    case 'Q':
        o->quiet = true;
        return 0;
    case 'w':
        o->watch = true;
        return 0;
    case '?':
        return -1;
    default:
        return parse_count(c, o);
    }
}

/* Why these options do not go together, or NULL. */
static const char *find_conflict(const stress_options *o)
{
    bool native = o->wire->port == stress_native.port;
    if (o->conditional && !native)
        return "-i requires the native protocol";
    if (o->kind > STRESS_SERIES && !native)
        return "counter, collections, batch and transfer require the native protocol";
    if (o->kind > STRESS_MIXED && !native)
        return "scan and series require the native protocol";
    if (o->conditional && o->kind == STRESS_SERIES)
        return "-i does not apply to series";
    if (o->conditional && (o->kind == STRESS_COUNTER || o->kind == STRESS_COLLECTIONS))
        return "-i does not apply to counter and collections";
    if (o->kind == STRESS_TRANSFER && (o->conditional || o->keys < 2))
        return "transfer needs at least two keys, and -i does not apply to it";
    if (o->json_values && o->value_bytes < JSON_VALUE_MIN_BYTES)
        return "-j needs values of at least 16 bytes";
    if (o->rows && o->kind != STRESS_SERIES)
        return "-R applies only to series";
    return o->sequential && o->zipfian ? "-s and -z exclude each other" : NULL;
}

/* Both return 0, or the exit code after a message. */
static int parse_load(int argc, char **argv, stress_options *o)
{
    if (parse_kind(argc > 1 ? argv[1] : NULL, &o->kind) < 0)
        return bad("specify write, read, mixed, scan, series, counter, collections, batch, "
                   "transfer or scaling",
                   NULL);
    for (int c; (c = getopt(argc, argv, "H:P:p:c:q:n:d:r:k:sv:m:l:f:b:R:ixQwzuj")) >= 0;)
        if (parse_option(c, o) < 0)
            return bad("not understood", optarg);
    return 0;
}

static int parse_scaling(int argc, char **argv, job *j)
{
    double workers = scaling_default_workers();
    j->o.seconds = 3;
    for (int c; (c = getopt(argc, argv, "W:d:k:v:")) >= 0;)
        if ((c == 'W' ? parse_number(optarg, 1, SCALING_WORKERS_MAX, &workers)
                      : parse_option(c, &j->o)) < 0)
            return bad("not understood", optarg);
    j->most_workers = (unsigned)workers;
    return 0;
}

int main(int argc, char **argv)
{
    version_exit_if_asked("ilion-stress", argc, argv);
    const char *hosts[HOSTS_MAX] = {"127.0.0.1"};
    job j = {.o = {.hosts = hosts,
                   .n_hosts = 1,
                   .connections = 50,
                   .in_flight = 1,
                   .seconds = 10,
                   .keys = 1000000,
                   .value_bytes = 100,
                   .cl = CL_ONE,
                   .read_percent = 50,
                   .setup = true,
                   .replication_factor = 1,
                   .wire = &stress_native}};
    for (int i = 1; i < argc; i++)
        if (!strcmp(argv[i], "-h") || !strcmp(argv[i], "--help")) {
            fputs(usage, stdout);
            return 0;
        }
    optind = 2;
    int status = argc > 1 && !strcmp(argv[1], "scaling") ? parse_scaling(argc, argv, &j)
                                                         : parse_load(argc, argv, &j.o);
    if (status)
        return status;
    if (optind < argc)
        return bad("unexpected argument", argv[optind]);
    if (find_conflict(&j.o))
        return bad(find_conflict(&j.o), NULL);
    if (!j.o.rows)
        j.o.rows = 100;
    if (!j.o.port)
        j.o.port = j.o.wire->port;
    if (QUICK_BUILD)
        fputs(
            "ilion-stress: this is a quick build, which is slower than a release, and so is a node "
            "of the same build. Before you compare figures, run scripts/build and restart it.\n",
            stderr);
    runtime_options o = {.workers = 1, .io_threads = 1, .long_threads = 1, .log = &log_stderr};
    if (j.most_workers)
        o.workers = scaling_client_threads(j.most_workers);
    j.runtime = runtime_new_uv(&o);
    runtime_run(j.runtime, run, &j);
    runtime_free(j.runtime);
    return j.status;
}
