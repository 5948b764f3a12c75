/* commitlogdump: what is in commit log segments, as JSON. */
#include <stdio.h>
#include <string.h>

#include "storage/log/commitlog.h"
#include "tools/sstable/dump_log.h"

static int usage(int status)
{
    fputs("usage: commitlogdump [-t] [-k KEY]... [-x KEY]... [--data DIR] [--commitlog DIR]\n"
          "                     FILE|DIRECTORY...\n"
          "\n"
          "  -t  print raw timestamps\n"
          "  -k  include only this partition; -x: exclude it (composite keys: a:b)\n"
          "  --data DIR  the data directory to read the schema from, if it is not the\n"
          "              directory \"data\" next to the directory of the segments\n"
          "  --commitlog DIR  the commit log to read recent schema changes from, if it is not next "
          "to the segments\n"
          "\n"
          "Prints one line per record, in the order in which each worker wrote them. Damage is\n"
          "reported with exit status 1. The node may be running.\n",
          status ? stderr : stdout);
    return status;
}

static bool is_segment(const char *name)
{
    uint64_t id;
    return commitlog_name_parse(name, &id);
}

static void find_schema(tool *t, const char *data_dir, const char *segment)
{
    const char *slash = strrchr(segment, '/');
    const char *log =
        slash ? arena_str(&t->arena, bytes_of(segment, (size_t)(slash - segment))) : ".";
    if (!t->commitlog)
        t->commitlog = log;
    if (!data_dir)
        data_dir = arena_printf(&t->arena, "%s/../data", log);
    if (env_exists(t->env, arena_printf(&t->arena, "%s/MANIFEST", data_dir)))
        tool_read_schema(t, data_dir);
}

static int dump(tool *t, const tool_args *files, const dump_options *o)
{
    int status = 0;
    for (size_t i = 0; i < files->n; i++) {
        err_info err = {0};
        int r = dump_log(t, files->p[i], o, stdout, &err);
        if (r < 0 && r != ERR_CORRUPT)
            tool_complain(t, &err);
        if (r < 0)
            status = 1;
    }
    return status;
}

int main(int argc, char **argv)
{
    tool_args only = {0}, without = {0}, data = {0}, args = {0};
    tool_args files = {0};
    dump_options o = {.lines = true};
    const tool_option options[] = {{"-t", NULL, &o.raw_times, NULL},
                                   {"-k", NULL, NULL, &only},
                                   {"-x", NULL, NULL, &without},
                                   {"--data", NULL, NULL, &data}};
    tool t;
    tool_init(&t, "commitlogdump");
    int r = tool_options(&t, argc, argv, options, sizeof options / sizeof *options, &args);
    o.only = only.p, o.n_only = only.n;
    o.without = without.p, o.n_without = without.n;
    for (size_t i = 0; i < args.n && r == 0; i++)
        tool_expand(&t, args.p[i], is_segment, &files);
    if (files.n)
        find_schema(&t, data.n ? data.p[data.n - 1] : NULL, files.p[0]);
    int status = r != 0 || args.n == 0 ? usage(r != 1) : dump(&t, &files, &o);
    return tool_done(&t, status);
}
