/* sstableloader: loads SSTables of Cassandra or Ilion into a running cluster. */
#include <stdio.h>

#include "base/version.h"
#include "tools/loader/load.h"

int main(int argc, char **argv)
{
    version_exit_if_asked("sstableloader", argc, argv);
    setvbuf(stdout, NULL, _IOLBF, 0);
    arena a;
    loader_options o;
    err_info err = {0};
    arena_init(&a, 64 << 10);
    int r = options_parse(argc, argv, &a, &o, &err);
    bool helped = r == 1;
    if (r == 0) {
        runtime *rt =
            runtime_new_uv(&(runtime_options){.workers = 1, .io_threads = 1, .long_threads = 1});
        r = load_run(runtime_env(rt, 0), &o, &a, &err);
        runtime_free(rt);
    }
    if (r < 0)
        fprintf(stderr, "sstableloader: %s\n", err.text);
    if (r == ERR_UNAVAILABLE)
        fputs("sstableloader: run the same command again to resume\n", stderr);
    options_done(&o);
    arena_done(&a);
    return r != 0 && !helped;
}
