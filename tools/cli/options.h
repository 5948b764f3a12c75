/* options.h: the command line of cassandra-cli. */
#pragma once
#include "base/errors.h"
#include "tools/client/options.h"

typedef struct cli_options {
    const char *host, *keyspace, *user, *password, *file;
    int port;
    bool batch;   /* errors end it */
    bool verbose; /* a batch that says what it does */
    bool unframed;
    bool help;
    client_tls_options tls;
} cli_options;

extern const char cli_usage[];
/* ERR_INVALID names the argument that is none. */
int cli_options_read(int argc, char **argv, cli_options *ret, err_info *e);
