/* native.h: the CQL binary protocol, versions 3 to 5: bytes <-> structs, pure.
 *
 * One codec for both directions: the server reads requests and writes responses; cqlsh, the
 * load generator and the tests write requests and read responses. Messages are
 *
 *   [version u8, 0x80 = response][flags u8][stream i16][opcode u8][length i32][body]
 *
 * and since version 5 travel in checked frames (checked.h). Decoding makes slices of the message;
 * arrays live in the arena. Nothing here knows a connection.
 *
 * Errors:  ERR_PROTOCOL with a sentence for anything malformed; ERR_EOF: more bytes are needed.
 * Sources: the published specifications native_protocol_v3..v5; facts of the drivers.
 */
#pragma once
#include "base/arena.h"
#include "base/buf.h"
#include "base/errors.h"
#include "model/consistency.h"
#include "model/schema/schema.h"

#define NATIVE_HEADER 9
enum { NATIVE_MIN_VERSION = 3, NATIVE_MAX_VERSION = 5 };

typedef enum native_opcode {
    OP_ERROR = 0x00,
    OP_STARTUP = 0x01,
    OP_READY = 0x02,
    OP_AUTHENTICATE = 0x03,
    OP_OPTIONS = 0x05,
    OP_SUPPORTED = 0x06,
    OP_QUERY = 0x07,
    OP_RESULT = 0x08,
    OP_PREPARE = 0x09,
    OP_EXECUTE = 0x0A,
    OP_REGISTER = 0x0B,
    OP_EVENT = 0x0C,
    OP_BATCH = 0x0D,
    OP_AUTH_CHALLENGE = 0x0E,
    OP_AUTH_RESPONSE = 0x0F,
    OP_AUTH_SUCCESS = 0x10,
    OP_LOAD_SCHEMA = 0x1C, /* Ilion's own, for sstableloader (load.h) */
    OP_LOAD_FAMILY = 0x1D,
    OP_LOAD = 0x1E,
} native_opcode;

enum native_flags {
    NATIVE_COMPRESSED = 1,
    NATIVE_TRACING = 2,
    NATIVE_PAYLOAD = 4,
    NATIVE_WARNING = 8,
    NATIVE_BETA = 16
};

typedef enum native_compression { NATIVE_PLAIN, NATIVE_LZ4, NATIVE_SNAPPY } native_compression;

typedef struct native_header {
    uint8_t version; /* without the direction bit */
    bool response;
    uint8_t flags, opcode;
    int16_t stream;
    uint32_t length; /* of the body */
} native_header;

/* 0, ERR_EOF, or ERR_PROTOCOL for a negative length. The version is not judged here. */
int native_read_header(bytes in, native_header *ret, err_info *e);
/* "Invalid or unsupported protocol version (N); ..." in the words that drivers look for. */
int native_bad_version(int version, err_info *e);
/* The size that a compressed body claims to have; 0 if it claims none. */
size_t native_inflated_size(native_compression c, bytes body);
/* Undoes compression of a body; the result is in the arena. max: bytes when inflated. */
int native_decompress(native_compression c, bytes *body, size_t max, arena *a, err_info *e);

/* ---- requests ---- */
typedef struct native_pairs {
    unsigned n;
    bytes *names, *values;
} native_pairs;

typedef struct native_params {
    consistency cl, serial_cl; /* SERIAL is the default and not sent */
    uint32_t flags;            /* as sent; writing sets those that the rest asks for */
    unsigned n_values;
    bytes *values;        /* null, BYTES_UNSET (v4) */
    bytes *names;         /* or NULL */
    int32_t page_size;    /* -1: none */
    bytes paging_state;   /* null: none */
    int64_t timestamp_us; /* NO_TIMESTAMP: none */
    bytes keyspace;       /* v5: that names without one mean; null: the connection's */
    bool has_now;         /* v5: now_s is this request's time for all that expires */
    int32_t now_s;
    bool skip_metadata;
} native_params;

typedef struct native_batch_entry {
    bool prepared;
    bytes text_or_id;
    unsigned n_values;
    bytes *values;
} native_batch_entry;

typedef struct native_request {
    native_opcode opcode;
    native_pairs startup; /* STARTUP */
    bytes text;           /* QUERY, PREPARE; LOAD and its kin: the body (load.h) */
    bytes id;             /* EXECUTE */
    bytes metadata_id;    /* EXECUTE of v5: of the result columns that the client knows */
    native_params params; /* QUERY, EXECUTE, BATCH (no values); PREPARE (the keyspace) */
    uint8_t batch_type;   /* 0 logged, 1 unlogged, 2 counter */
    unsigned n_batch;
    native_batch_entry *batch;
    unsigned n_events;
    bytes *events; /* REGISTER */
    bytes token;   /* AUTH_RESPONSE */
    bytes payload; /* custom payload, encoded; null: none */
} native_request;

/* body: what follows the header, with compression undone. */
int native_read_request(const native_header *h, bytes body, arena *a, native_request *ret,
                        err_info *e);
/* Finds the statement id and the bound values of an EXECUTE, without checking the rest. False: it
 * is another message, is compressed, or binds no values by position. */
bool native_peek_execute(const native_header *h, bytes body, bytes *ret_id, bytes *ret_values);
/* One of those values; null if it is null, unset or missing. */
bytes native_peek_value(bytes values, unsigned index);

/* Of the token of an AUTH_RESPONSE. ERR_BAD_CREDENTIALS: one is missing. */
int native_read_plain(bytes token, bytes *ret_name, bytes *ret_password, err_info *e);

/* ---- responses ---- */
/* Every frame: at = native_begin(...), body writers, native_end(out, at), which sets the length. */
size_t native_begin(buf *out, const native_header *h);
void native_end(buf *out, size_t at);
/* As native_end, with the body compressed when that makes it smaller. */
void native_end_compressed(buf *out, size_t at, native_compression c, buf *scratch);

void native_put_string(buf *out, bytes s); /* [string] */
void native_put_long_string(buf *out, bytes s);
void native_put_bytes(buf *out, bytes v); /* [bytes]; null = -1 */
void native_put_short_bytes(buf *out, bytes v);
void native_put_string_list(buf *out, unsigned n, const char *const *list);
void native_put_type(buf *out, int version, const type *t);
void native_put_inet(buf *out, const char *ip, uint16_t port);

/* The body of an ERROR, with codes a version does not know mapped to those it does. */
void native_put_error(buf *out, int version, const err_info *e);
/* ScyllaDB's own error for ERR_RATE_LIMITED, if the client has named this option in STARTUP. */
#define NATIVE_RATE_LIMIT_OPTION "SCYLLA_RATE_LIMIT_ERROR"
void native_put_rate_limit_error(buf *out, const err_info *e);
/* rate_limit_error: offers NATIVE_RATE_LIMIT_OPTION. ScyllaDB's drivers then take the node for
 * ScyllaDB: they add USING TIMEOUT to their own queries, and read system_schema.scylla_tables. */
void native_put_supported(buf *out, const char *cql_version, bool rate_limit_error);
enum {
    RESULT_KIND_VOID = 1,
    RESULT_KIND_ROWS,
    RESULT_KIND_SET_KEYSPACE,
    RESULT_KIND_PREPARED,
    RESULT_KIND_SCHEMA_CHANGE
};

typedef struct native_rows {
    unsigned n_columns;
    const column_spec *columns;
    size_t n_rows;
    const bytes *values;
    bytes paging_state; /* null: the last page */
    bool skip_metadata;
    bytes new_metadata_id; /* v5: the client knows other columns than these; null: it does not */
} native_rows;
void native_put_rows(buf *out, int version, const native_rows *rows);

typedef struct native_prepared {
    bytes id;
    unsigned n_markers;
    const column_spec *markers;
    unsigned n_key;
    const uint16_t *key_indexes;
    unsigned n_columns;
    const column_spec *columns;
    bytes metadata_id; /* v5: of the columns */
} native_prepared;
void native_put_prepared(buf *out, int version, const native_prepared *p);
/* The schema change of a RESULT and of an EVENT alike. name: of functions the signature. */
void native_put_schema_change(buf *out, const char *change, const char *target,
                              const char *keyspace, const char *name);

/* ---- the client's side (client.c) ---- */
void native_put_startup(buf *out, native_compression c);
void native_put_params(buf *out, int version, const native_params *p);
void native_put_query(buf *out, int version, bytes text, const native_params *p);
void native_put_prepare(buf *out, int version, bytes text, bytes keyspace);
/* metadata_id: of v5. */
void native_put_execute(buf *out, int version, bytes id, bytes metadata_id, const native_params *p);

typedef struct native_response {
    native_opcode opcode;
    int kind;            /* of a RESULT */
    err_info error;      /* of an ERROR; error.code is an err_t */
    uint16_t error_code; /* the protocol's number */
    native_rows rows;    /* column types built in the arena */
    bytes keyspace;      /* set keyspace */
    native_prepared prepared;
    bytes change, target, change_keyspace, change_name;
    bytes body;  /* others: as received */
    bytes trace; /* id of the tracing session; null: none was asked for */
    unsigned n_warnings;
    bytes *warnings;
} native_response;
int native_read_response(const native_header *h, bytes body, arena *a, native_response *ret,
                         err_info *e);
