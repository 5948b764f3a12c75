/* options.h: the command line of cassandra-cli. */
#pragma once
#include "base/errors.h"
#include "tools/client/options.h"

typedef struct cli_options {
    const char *host, *keyspace, *user, *password, *file;
    int port;
    bool batch;   /* stop at the first error */
    bool verbose; /* print results in batch mode too */
    bool unframed;
    bool help;
    client_tls_options tls;
} cli_options;

extern const char cli_usage[];
/* Returns ERR_INVALID with a message that names the invalid argument. */
int cli_options_read(int argc, char **argv, cli_options *ret, err_info *e);
