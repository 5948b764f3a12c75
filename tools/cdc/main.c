/* main.c: ilion-cdc, a follower (follower.h) between a connection and the standard output. */
#include "base/unicode.h"
#include "base/version.h"
#include "tools/cdc/connection.h"
#include "tools/cdc/follower.h"
#include "tools/cdc/output.h"

enum { EXIT_LOST = 3 };

static volatile sig_atomic_t interrupted;

static void on_signal(int number)
{
    interrupted = number;
}

static int run(follower *f, output *out, err_info *e)
{
    checkpoint at;
    int r = output_end_last_line(out, e);
    if (r < 0)
        return r;
    r = out->path ? checkpoint_load(out->path, &at, e) : ERR_NOT_FOUND;
    if (r == 0 || r == ERR_NOT_FOUND)
        r = follower_run(f, r == 0 ? &at : NULL, e);
    if (r == 0 || r == ERR_CANCELLED)
        return output_finish(out, e);
    output_finish(out, &(err_info){0}); /* the position may have moved back for a clock */
    return r;
}

int main(int argc, char **argv)
{
    static follow_options o;
    static connection from;
    static output to;
    static follower f;
    static arena a;
    err_info e;
    version_exit_if_asked("ilion-cdc", argc, argv);
    arena_init(&a, 1024);
    follow_options_parse(&o, argc, argv, &a);
    signal(SIGPIPE, SIG_IGN);
    sigaction(SIGINT, &(struct sigaction){.sa_handler = on_signal}, NULL);
    sigaction(SIGTERM, &(struct sigaction){.sa_handler = on_signal}, NULL);
    connection_init(&from, &o, &interrupted);
    output_init(&to, o.checkpoint, &interrupted);
    follower_init(&f, &o.plan, &from.source, &to.sink);
    int r = run(&f, &to, &e);
    if (r < 0)
        unicode_fprintf(stderr, "ilion-cdc: %s\n", e.text);
    follower_done(&f);
    output_done(&to);
    connection_done(&from);
    return r == 0 ? 0 : f.has_lost ? EXIT_LOST : 1;
}
