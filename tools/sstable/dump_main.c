/* sstabledump: what is in an SSTable, as JSON. */
#include <stdio.h>
#include <string.h>

#include "tools/sstable/dump.h"

static int usage(int status)
{
    fputs("usage: sstabledump [-e] [-t] [-l] [-k KEY]... [-x KEY]... [--commitlog DIR] FILE\n"
          "\n"
          "  -e  print only the partition keys\n"
          "  -t  print raw timestamps\n"
          "  -l  print one line per partition\n"
          "  -k  include only this partition; -x: exclude it (composite keys: a:b)\n"
          "  --commitlog DIR  the commit log to read recent schema changes from, if it is not next "
          "to the data\n"
          "\n"
          "Column names come from the schema in the file's data directory; without one, columns "
          "are numbered.\n",
          status ? stderr : stdout);
    return status;
}

static int dump(tool *t, const char *path, const dump_options *o)
{
    target x;
    err_info err = {0};
    int r = tool_open(t, path, &x, &err);
    if (r == 0) {
        r = dump_file(t, &x, o, stdout, &err);
        target_done(&x);
    }
    if (r < 0)
        tool_complain(t, &err);
    return r < 0;
}

int main(int argc, char **argv)
{
    tool_args only = {0}, without = {0}, files = {0};
    dump_options o = {0};
    const tool_option options[] = {{"-e", NULL, &o.keys_only, NULL},
                                   {"-t", NULL, &o.raw_times, NULL},
                                   {"-l", NULL, &o.lines, NULL},
                                   {"-k", NULL, NULL, &only},
                                   {"-x", NULL, NULL, &without}};
    tool t;
    tool_init(&t, "sstabledump");
    int r = tool_options(&t, argc, argv, options, sizeof options / sizeof *options, &files);
    o.only = only.p, o.n_only = only.n;
    o.without = without.p, o.n_without = without.n;
    int status = r != 0 || files.n != 1 ? usage(r != 1) : dump(&t, files.p[0], &o);
    return tool_done(&t, status);
}
