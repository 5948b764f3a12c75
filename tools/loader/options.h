/* options.h: the command line of sstableloader.
 *
 * Owner: options_done(). Strings point into argv, the arena or the configuration.
 */
#pragma once
#include "base/vec.h"
#include "config/config.h"
#include "model/consistency.h"
#include "tools/client/options.h"

typedef struct loader_host {
    const char *name;
    int port;
} loader_host;

typedef struct loader_options {
    vec(const char *) paths;
    vec(loader_host) hosts; /* empty only in a dry run */
    client_options client;  /* without a host */
    unsigned connections_per_host;
    const consistency *cl; /* NULL: every replica that is up */
    double bytes_per_s;    /* 0: no limit */
    const char *snapshot, *keyspace, *table, *progress_file, *refused_file;
    bool create_schema, dry_run, restart, no_progress, verbose;
    config *config; /* of --conf-path */
} loader_options;

/* Returns 1 if it printed the help. Call options_done() after an error too. */
int options_parse(int argc, char **argv, arena *a, loader_options *ret, err_info *err);
void options_done(loader_options *o);
