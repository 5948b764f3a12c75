/* cli.h: the session: where it is connected, what it uses, running statements.
 *
 * Owner:  embeds; cli_done(). What run_...() functions make lives in the statement's arena.
 * Thread: one.
 * Errors: every statement either runs or has one sentence; who called decides where to show it.
 */
#pragma once
#include "base/map.h"
#include "tools/cli/statement.h"
#include "tools/client/client.h"

typedef struct cli {
    client client;
    client_options to;
    const char *keyspace;        /* in use; NULL: none */
    int32_t level;               /* consistency, as Thrift counts them */
    const thrift_ks_def *schema; /* of the keyspace in use; NULL: not read yet */
    arena schema_arena;
    map assumptions; /* assume.h */
    bool assumed;    /* something that is not in its file */
    arena kept;      /* for the whole session */
    arena arena;     /* of the statement */
    buf out;         /* what it says */
    bool connected;  /* once: a connection that was lost is made again */
    bool quiet, quit;
} cli;

void cli_init(cli *c, const volatile sig_atomic_t *interrupted);
void cli_done(cli *c);
/* Connects to c->to and prints the cluster name. */
int cli_connect(cli *c, err_info *e);
int cli_run(cli *c, bytes text, err_info *e);
/* What was said so far goes to stdout. */
void cli_flush(cli *c);

/* ---- for the files of this folder ---- */
/* As client_call(), in this arena or in that of the statement. */
const void *cli_call_in(cli *c, arena *a, enum thrift_method method, const void *args, err_info *e);
const void *cli_call(cli *c, enum thrift_method method, const void *args, err_info *e);
/* Rows of a query in CQL 3; NULL: *e tells why there are none. */
const thrift_list_cql_row *cli_query(cli *c, arena *a, const char *text, err_info *e);
int cli_log_in(cli *c, err_info *e); /* as c->to.user */
int cli_use(cli *c, bytes keyspace, err_info *e);
/* A notice for the user, on stderr. */
void cli_notice(cli *c, const char *fmt, ...) __attribute__((format(printf, 2, 3)));
/* "Elapsed time: ..." since then. */
void cli_elapsed(cli *c, int64_t since_us);
