/* entry.h: one entry of the audit log, and its line of JSON.
 *
 * Types and categories are Cassandra's, plus SET_OPTION (Thrift), SERVICE_LEVEL and MANAGEMENT.
 *
 * Thread: any; pure.
 * Format: docs/operate/audit-log.md, "Entries".
 */
#pragma once
#include "base/buf.h"

#define AUDIT_CATEGORIES(X) X(QUERY) X(DML) X(DDL) X(DCL) X(AUTH) X(PREPARE) X(ERROR) X(OTHER)

/* X(type, category) */
#define AUDIT_TYPES(X)                                                                             \
    X(SELECT, QUERY)                                                                               \
    X(UPDATE, DML)                                                                                 \
    X(DELETE, DML)                                                                                 \
    X(BATCH, DML)                                                                                  \
    X(TRANSACTION, DML)                                                                            \
    X(TRUNCATE, DDL)                                                                               \
    X(CREATE_KEYSPACE, DDL)                                                                        \
    X(ALTER_KEYSPACE, DDL)                                                                         \
    X(DROP_KEYSPACE, DDL)                                                                          \
    X(CREATE_TABLE, DDL)                                                                           \
    X(CREATE_TABLE_LIKE, DDL)                                                                      \
    X(ALTER_TABLE, DDL)                                                                            \
    X(DROP_TABLE, DDL)                                                                             \
    X(CREATE_INDEX, DDL)                                                                           \
    X(DROP_INDEX, DDL)                                                                             \
    X(CREATE_TYPE, DDL)                                                                            \
    X(ALTER_TYPE, DDL)                                                                             \
    X(DROP_TYPE, DDL)                                                                              \
    X(CREATE_VIEW, DDL)                                                                            \
    X(ALTER_VIEW, DDL)                                                                             \
    X(DROP_VIEW, DDL)                                                                              \
    X(CREATE_FUNCTION, DDL)                                                                        \
    X(DROP_FUNCTION, DDL)                                                                          \
    X(CREATE_AGGREGATE, DDL)                                                                       \
    X(DROP_AGGREGATE, DDL)                                                                         \
    X(CREATE_TRIGGER, DDL)                                                                         \
    X(DROP_TRIGGER, DDL)                                                                           \
    X(COMMENT_KEYSPACE, DDL)                                                                       \
    X(COMMENT_TABLE, DDL)                                                                          \
    X(COMMENT_COLUMN, DDL)                                                                         \
    X(COMMENT_TYPE, DDL)                                                                           \
    X(SECURITY_LABEL_KEYSPACE, DDL)                                                                \
    X(SECURITY_LABEL_TABLE, DDL)                                                                   \
    X(SECURITY_LABEL_COLUMN, DDL)                                                                  \
    X(SECURITY_LABEL_TYPE, DDL)                                                                    \
    X(CREATE_ROLE, DCL)                                                                            \
    X(ALTER_ROLE, DCL)                                                                             \
    X(DROP_ROLE, DCL)                                                                              \
    X(GRANT, DCL)                                                                                  \
    X(REVOKE, DCL)                                                                                 \
    X(CREATE_IDENTITY, DCL)                                                                        \
    X(DROP_IDENTITY, DCL)                                                                          \
    X(SERVICE_LEVEL, DCL)                                                                          \
    X(LIST_ROLES, DCL)                                                                             \
    X(LIST_SUPERUSERS, DCL)                                                                        \
    X(LIST_PERMISSIONS, DCL)                                                                       \
    X(LOGIN_SUCCESS, AUTH)                                                                         \
    X(LOGIN_ERROR, AUTH)                                                                           \
    X(UNAUTHORIZED_ATTEMPT, AUTH)                                                                  \
    X(PREPARE_STATEMENT, PREPARE)                                                                  \
    X(REQUEST_FAILURE, ERROR)                                                                      \
    X(USE_KEYSPACE, OTHER)                                                                         \
    X(DESCRIBE, OTHER)                                                                             \
    X(SET_OPTION, OTHER)                                                                           \
    X(MANAGEMENT, OTHER)

typedef enum audit_type {
#define X(type, category) AUDIT_##type,
    AUDIT_TYPES(X)
#undef X
} audit_type;

/* Bytes of an operation, and of a name, beyond which they are cut. */
enum { AUDIT_OPERATION_MAX = 64 << 10, AUDIT_NAME_MAX = 1 << 10 };

/* Texts are borrowed, may be any bytes, and must be free of passwords. Null or empty: absent. */
typedef struct audit_entry {
    audit_type type;
    int64_t timestamp_us;
    const char *protocol; /* "native", "thrift" or "http" */
    const char *client;   /* "ip:port" */
    bytes user;
    const char *identity; /* for a login: the external identity that the client has proven */
    const uuid *batch;
    bytes keyspace, scope;
    const char *operation;
    bool truncated; /* the operation was cut already */
    const char *error;
} audit_entry;

const char *audit_category(audit_type type); /* "DML" */
/* Appends one line of valid JSON in valid UTF-8. host: this node, "ip:port". */
void audit_entry_format(const audit_entry *e, const char *host, buf *out);
