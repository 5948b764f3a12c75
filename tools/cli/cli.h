/* cli.h: a shell session: its connection, its current keyspace, and statement execution.
 *
 * Owner:  embeds; cli_done(). What run_...() functions make lives in the statement's arena.
 * Thread: one.
 * Errors: a statement either succeeds or returns one error message, which the caller displays.
 */
#pragma once
#include "base/map.h"
#include "tools/cli/statement.h"
#include "tools/client/client.h"

typedef struct cli {
    client client;
    client_options to;
    const char *keyspace;        /* in use; NULL: none */
    int32_t level;               /* the consistency level, in Thrift's numbering */
    const thrift_ks_def *schema; /* of the keyspace in use; NULL: not read yet */
    arena schema_arena;
    map assumptions; /* assume.h */
    bool assumed;    /* there are assumptions that are not saved yet */
    arena kept;      /* for the whole session */
    arena arena;     /* of the statement */
    buf out;         /* the pending output */
    bool connected;  /* a connection was made, so a lost one is reopened */
    bool quiet, quit;
} cli;

void cli_init(cli *c, const volatile sig_atomic_t *interrupted);
void cli_done(cli *c);
/* Connects to c->to and prints the cluster name. */
int cli_connect(cli *c, err_info *e);
int cli_run(cli *c, bytes text, err_info *e);
/* Writes the pending output to stdout. */
void cli_flush(cli *c);

/* ---- for the files of this folder ---- */
/* Like client_call(). cli_call_in uses the given arena, and cli_call the statement's. */
const void *cli_call_in(cli *c, arena *a, enum thrift_method method, const void *args, err_info *e);
const void *cli_call(cli *c, enum thrift_method method, const void *args, err_info *e);
/* Runs a CQL 3 query and returns its rows. Returns NULL and sets *e on failure. */
const thrift_list_cql_row *cli_query(cli *c, arena *a, const char *text, err_info *e);
int cli_log_in(cli *c, err_info *e); /* as c->to.user */
int cli_use(cli *c, bytes keyspace, err_info *e);
/* A notice for the user, on stderr. */
void cli_notice(cli *c, const char *fmt, ...) __attribute__((format(printf, 2, 3)));
/* Prints "Elapsed time: ..." for the time from since_us until now. */
void cli_elapsed(cli *c, int64_t since_us);
