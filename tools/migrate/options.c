#include "tools/migrate/options.h"

#include <getopt.h>
#include <libgen.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include "base/text.h"
#include "base/unicode.h"
#include "tools/client/arguments.h"
#include "tools/client/password_prompt.h"

enum { SETTLE_MS = 2000, SETTLE_MAX_MS = 3600 * 1000 };

static const char usage[] =
    "usage: ilion-migrate check|copy|verify --source HOST --target HOST [OPTION]... "
    "[KEYSPACE[.TABLE]]...\n"
    "       ilion-migrate undo --undo-file FILE --target HOST [OPTION]...\n"
    "\n"
    "Moves a live Cassandra, ScyllaDB or DSE cluster to Ilion over CQL, or back to Cassandra.\n"
    "Without names, it works on all keyspaces of users. Names are case-sensitive. The exit status\n"
    "is 0 for success, 1 for a finding or a failure, and 2 for an invalid command line.\n"
    "\n"
    "Commands:\n"
    "  check   list what Ilion does not support; uses a temporary keyspace on the target\n"
    "  copy    copy the schema, the roles and the rows; run it again to resume\n"
    "  verify  compare the rows of both clusters and print the keys that differ\n"
    "  undo    put back the rows that verify --repair has replaced\n"
    "\n"
    "Options:\n"
    "  --source HOST[:PORT]         a node of the cluster to read; the default port is 9042\n"
    "  --source-username NAME       log in as this role\n"
    "  --source-password-file FILE  read the password from its first line instead of asking\n"
    "  --source-ca FILE             use TLS and trust these certificates (PEM)\n"
    "  --source-cert FILE           the client certificate (PEM)\n"
    "  --source-key FILE            the key of the client certificate (PEM)\n"
    "  --target HOST[:PORT]         a node of the cluster to write\n"
    "  --target-username NAME       as for the source\n"
    "  --target-password-file FILE  as for the source\n"
    "  --target-ca FILE             as for the source\n"
    "  --target-cert FILE           as for the source\n"
    "  --target-key FILE            as for the source\n"
    "  --consistency LEVEL          of reads and writes (default LOCAL_QUORUM)\n"
    "  --ranges N                   copy, verify: token ranges for each table (default 256)\n"
    "  --rate N                     copy, verify: at most N rows a second\n"
    "  --no-schema                  copy: do not create the schema\n"
    "  --no-roles                   copy: do not copy roles and grants\n"
    "  --no-rows                    copy: do not copy rows\n"
    "  --state FILE                 copy: the progress file (default ilion-migrate.state)\n"
    "  --refused-rows FILE          copy: go on after a refused row, and append it to FILE\n"
    "  --values-only                verify: do not compare write times and TTLs\n"
    "  --no-write-times             verify: do not compare write times\n"
    "  --max-differences N          verify: leave a table after N differences (default 100)\n"
    "  --repair                     verify: add what the target lacks; see --max-changes\n"
    "  --settle MILLISECONDS        verify: repair what differs for this long (default 2000)\n"
    "  --repair-log FILE            verify: repaired write times (default ilion-migrate.repairs)\n"
    "  --max-changes PERCENT        copy, verify: rows that may lose data (default: none)\n"
    "  --undo-file FILE             copy, verify: a new file for replaced rows; undo: read it\n"
    "  --help                       print this text\n"
    "  --version                    print the version\n";

/* The target's options have the source's letters in upper case. */
static const struct option long_options[] = {{"source", 1, 0, 'a'},
                                             {"source-username", 1, 0, 'u'},
                                             {"source-password-file", 1, 0, 'p'},
                                             {"source-ca", 1, 0, 't'},
                                             {"source-cert", 1, 0, 'c'},
                                             {"source-key", 1, 0, 'k'},
                                             {"target", 1, 0, 'A'},
                                             {"target-username", 1, 0, 'U'},
                                             {"target-password-file", 1, 0, 'P'},
                                             {"target-ca", 1, 0, 'T'},
                                             {"target-cert", 1, 0, 'C'},
                                             {"target-key", 1, 0, 'K'},
                                             {"consistency", 1, 0, 'l'},
                                             {"ranges", 1, 0, 'n'},
                                             {"rate", 1, 0, 'r'},
                                             {"no-schema", 0, 0, 's'},
                                             {"no-roles", 0, 0, 'o'},
                                             {"no-rows", 0, 0, 'w'},
                                             {"state", 1, 0, 'f'},
                                             {"refused-rows", 1, 0, 'e'},
                                             {"values-only", 0, 0, 'v'},
                                             {"no-write-times", 0, 0, 'y'},
                                             {"max-differences", 1, 0, 'm'},
                                             {"repair", 0, 0, 'x'},
                                             {"settle", 1, 0, 'd'},
                                             {"repair-log", 1, 0, 'g'},
                                             {"max-changes", 1, 0, 'b'},
                                             {"undo-file", 1, 0, 'i'},
                                             {"help", 0, 0, 'h'},
                                             {0}};

static const struct {
    const char *name, *refused; /* letters of options */
} commands[] = {{"check", "nrsowfevymxdgbi"},
                {"copy", "vymxdg"},
                {"verify", "sowfe"},
                {"undo", "auptcknsowfevymxdgb"}};

__attribute__((noreturn, format(printf, 1, 2))) static void refuse(const char *fmt, ...)
{
    va_list ap;
    va_start(ap, fmt);
    fputs("ilion-migrate: ", stderr);
    unicode_vfprintf(stderr, fmt, ap);
    va_end(ap);
    fputs("\nSee ilion-migrate --help.\n", stderr);
    exit(2);
}

static int number(const char *what, const char *text, int max)
{
    int n;
    if (!text_to_int(text, 1, max, &n))
        refuse("%s must be a number from 1 to %d, not '%s'", what, max, text);
    return n;
}

static void set_option(migrate_options *o, int letter, arena *a)
{
    client_options *c = &o->sides[letter < 'a' ? TARGET : SOURCE];
    err_info e;
    switch (letter | ('a' - 'A')) {
    case 'a':
        if (client_parse_address(c, arena_strdup(a, optarg), &e) < 0)
            refuse("%s", e.text);
        break;
    case 'u':
        c->user = optarg;
        break;
    case 'p':
        if (client_read_password(c, optarg, a, &e) < 0)
            refuse("%s", e.text);
        break;
    case 't':
        c->tls.on = true;
        c->tls.certfile = optarg;
        break;
    case 'c':
        c->tls.user_cert = optarg;
        break;
    case 'k':
        c->tls.user_key = optarg;
        break;
    case 'l':
        if (!consistency_from_name(optarg, &o->cl) || consistency_is_serial(o->cl) ||
            o->cl == CL_ANY)
            refuse("'%s' is not a consistency level for both reads and writes", optarg);
        break;
    case 'n':
        o->ranges = number("--ranges", optarg, RING_PARTS);
        break;
    case 'r':
        o->rate = number("--rate", optarg, INT32_MAX);
        break;
    case 's':
        o->no_schema = true;
        break;
    case 'o':
        o->no_roles = true;
        break;
    case 'w':
        o->no_rows = true;
        break;
    case 'f':
        o->state_file = optarg;
        break;
    case 'e':
        o->refused_file = optarg;
        break;
    case 'v':
        o->values_only = o->no_write_times = true;
        break;
    case 'y':
        o->no_write_times = true;
        break;
    case 'x':
        o->repair = true;
        break;
    case 'd':
        o->settle_ms = number("--settle", optarg, SETTLE_MAX_MS);
        break;
    case 'g':
        o->repair_log = optarg;
        break;
    case 'b':
        o->max_changes_percent = number("--max-changes", optarg, 100);
        break;
    case 'i':
        o->undo_file = optarg;
        break;
    default:
        o->max_differences = number("--max-differences", optarg, INT32_MAX);
    }
}

static void complete_side(client_options *c, const char *side, arena *a)
{
    if (!c->host)
        refuse("--%s is required", side);
    if (c->password && !c->user)
        refuse("--%s-password-file needs --%s-username", side, side);
    if (!c->tls.user_cert != !c->tls.user_key || (c->tls.user_cert && !c->tls.on))
        refuse("a client certificate needs --%s-cert, --%s-key and --%s-ca", side, side, side);
    if (!c->user || c->password)
        return;
    err_info e;
    if (!isatty(STDIN_FILENO))
        refuse("cannot ask for a password without a terminal; use --%s-password-file", side);
    if (password_ask(arena_printf(a, "Password of %s on the %s: ", c->user, side), a, &c->password,
                     &e) < 0)
        refuse("%s", e.text);
}

static migrate_command command_of(const char *word)
{
    for (migrate_command c = MIGRATE_CHECK; word && c <= MIGRATE_UNDO; c++)
        if (!strcmp(word, commands[c].name))
            return c;
    refuse("the command must be check, copy, verify or undo");
}

/* A read below a quorum can miss a row, which the repair would then delete from the target. */
static void complete_repair(migrate_options *o)
{
    const bool writes = o->repair || o->command == MIGRATE_UNDO;
    const bool saves = o->repair || o->command == MIGRATE_COPY;
    if (!writes && !saves && (o->settle_ms || o->max_changes_percent || o->undo_file))
        refuse("--%s needs --repair", o->settle_ms   ? "settle"
                                      : o->undo_file ? "undo-file"
                                                     : "max-changes");
    if (writes && o->cl != CL_LOCAL_QUORUM && o->cl != CL_QUORUM && o->cl != CL_EACH_QUORUM &&
        o->cl != CL_ALL)
        refuse("%s needs a quorum or ALL as --consistency, not %s", o->repair ? "--repair" : "undo",
               consistency_name(o->cl));
    if (!o->settle_ms)
        o->settle_ms = SETTLE_MS;
}

/* Lists the paths to try for the undo file. The working directory may be read-only, so the
 * directory of the command's other files and the temporary directory follow it. */
static void choose_undo_paths(migrate_options *o, arena *a)
{
    const char *name =
        arena_printf(a, "ilion-migrate.%lld-%d.undo", (long long)time(NULL), getpid());
    char *other = arena_strdup(a, o->repair ? o->repair_log : o->state_file);
    const char *temporary = getenv("TMPDIR");
    o->undo_paths[0] = o->undo_file ? o->undo_file : name;
    if (o->undo_file)
        return;
    o->undo_paths[1] = arena_printf(a, "%s/%s", dirname(other), name);
    o->undo_paths[2] = arena_printf(a, "%s/%s", temporary && *temporary ? temporary : "/tmp", name);
}

/* The target is also read as the source, whose place the saved rows take (undo.c). */
static void complete_undo(migrate_options *o)
{
    if (!o->undo_file)
        refuse("--undo-file is required");
    if (o->n_names)
        refuse("undo takes no names");
    o->sides[SOURCE] = o->sides[TARGET];
    o->no_write_times = true;
}

void options_parse(migrate_options *o, int argc, char **argv, arena *a)
{
    const client_options side = {
        .port = 9042, .tls.validate = true, .connect_timeout_s = 30, .request_timeout_s = 120};
    *o = (migrate_options){.sides = {side, side},
                           .cl = CL_LOCAL_QUORUM,
                           .ranges = 256,
                           .max_differences = 100,
                           .repair_log = "ilion-migrate.repairs",
                           .state_file = "ilion-migrate.state"};
    bool given[sizeof long_options / sizeof *long_options] = {0};
    for (int letter, i; (letter = getopt_long(argc, argv, "h", long_options, &i)) != -1;) {
        if (letter == 'h') {
            fputs(usage, stdout);
            exit(0);
        }
        if (letter == '?')
            refuse("invalid command line");
        given[i] = true;
        set_option(o, letter, a);
    }
    o->command = command_of(argv[optind]);
    for (int i = 0; long_options[i].name; i++)
        if (given[i] && strchr(commands[o->command].refused, long_options[i].val))
            refuse("--%s does not apply to %s", long_options[i].name, argv[optind]);
    if (o->no_rows && (o->refused_file || o->undo_file || o->max_changes_percent))
        refuse("--%s does not apply with --no-rows", o->refused_file ? "refused-rows"
                                                     : o->undo_file  ? "undo-file"
                                                                     : "max-changes");
    complete_repair(o);
    choose_undo_paths(o, a);
    o->names = argv + optind + 1;
    o->n_names = argc - optind - 1;
    if (o->command != MIGRATE_UNDO)
        complete_side(&o->sides[SOURCE], "source", a);
    complete_side(&o->sides[TARGET], "target", a);
    if (o->command == MIGRATE_UNDO)
        complete_undo(o);
}

bool options_name_covers(const char *name, const char *keyspace, const char *table)
{
    size_t n = strcspn(name, ".");
    return bytes_eq_str(bytes_of(name, n), keyspace) &&
           (!name[n] || !table || !strcmp(name + n + 1, table));
}

bool options_select(const migrate_options *o, const char *keyspace, const char *table)
{
    for (int i = 0; i < o->n_names; i++)
        if (options_name_covers(o->names[i], keyspace, table))
            return true;
    return o->n_names == 0;
}
