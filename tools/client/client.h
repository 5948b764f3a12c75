/* client.h: runs CQL on one connection to a node, over the native protocol or Thrift.
 *
 *     client_init(&c, &options, &interrupted);
 *     r = client_connect(&c, &e);
 *     r = client_query(&c, text, &params, &result, &e);
 *
 * Owner:  embeds; client_done(). A result is valid until the next call.
 * Thread: one.
 * Errors: an error response sets result.from_server and leaves the connection open. Any other
 *         error closes it; see client_is_open().
 */
#pragma once
#include "proto/thrift/thrift.h"
#include "tools/client/channel.h"

typedef struct client_protocol client_protocol;

typedef struct client {
    const client_options *options;
    const client_protocol *protocol;
    const char *user, *password; /* initially those of the options */
    socket_tcp socket;
    arena arena;     /* of the last result */
    channel channel; /* native protocol */
    buf in, out;     /* Thrift */
    int32_t seqid;
    bool version_rejected; /* by the server, in the last handshake */
    /* Set by client_connect(); "?" if the server does not report one. */
    char cluster[128], release[32], cql[32], protocol_name[48];
} client;

typedef struct client_params {
    consistency cl, serial_cl;
    int page_size;      /* 0: no paging */
    bytes paging_state; /* a copy of the last page's rows.paging_state; null: the first page */
    bool traced;
} client_params;

typedef struct client_result {
    bool has_rows;
    native_rows rows;
    bytes keyspace; /* after USE; otherwise null */
    bool schema_changed;
    unsigned n_warnings;
    const bytes *warnings;
    bytes trace;      /* id of the tracing session; null: none */
    bool from_server; /* the error is a response */
    uint16_t code;    /* its native protocol code; 0 over Thrift */
} client_result;

/* interrupted: a signal handler sets it to cancel a wait; may be NULL. */
void client_init(client *c, const client_options *o, const volatile sig_atomic_t *interrupted);
void client_done(client *c);
/* Negotiates TLS and the protocol version, and logs in. The client must be closed. */
int client_connect(client *c, err_info *e);
void client_close(client *c);
static inline bool client_is_open(const client *c)
{
    return c->socket.fd >= 0;
}
int client_query(client *c, bytes text, const client_params *params, client_result *ret,
                 err_info *e);
/* Native protocol only; pipeline.h executes the statement. *ret is allocated in the arena.
 * ERR_PROTOCOL if the server does not report n_markers bind markers. */
int client_prepare(client *c, bytes text, unsigned n_markers, arena *a, native_prepared *ret,
                   err_info *e);

/* Returns the position of the column with this name, or -1 if there is none. */
int client_find_column(const native_rows *rows, const char *name);
/* Null if there is no such row or column. */
bytes client_value(const native_rows *rows, size_t row, const char *column);

/* ---- Thrift calls other than CQL ---- */
/* Connects without a handshake or a login. The client must be closed. */
int client_open(client *c, err_info *e);
/* args: thrift_<method>_args. Returns a thrift_<method>_reply in the arena, or NULL and sets *e.
 * An exception leaves the connection open. */
const void *client_call(client *c, enum thrift_method method, const void *args, double timeout_s,
                        arena *a, err_info *e);
int32_t client_thrift_consistency(consistency cl);

/* ---- for the files of this folder ---- */
struct client_protocol {
    int (*handshake)(client *c, int version, err_info *e);
    int (*query)(client *c, bytes text, const client_params *params, client_result *ret,
                 err_info *e);
};
extern const client_protocol client_protocol_native, client_protocol_thrift;
