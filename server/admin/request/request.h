/* request.h: a request of the management port, and the port's state that handlers see.
 *
 * Thread: worker 0.
 */
#pragma once
#include <jansson.h>

#include "coordinator/coordinator.h"
#include "cql/auth/access.h"
#include "runtime/background.h"
#include "runtime/peers.h"
#include "server/admin/http/http.h"
#include "server/admin/request/endpoint.h"
#include "server/core/node.h"

enum { ADMIN_PARAMS_MAX = 64, ADMIN_LISTENERS = 2 };

typedef enum restart_phase { RESTART_NONE, RESTART_CHECKING, RESTART_DECIDED } restart_phase;

typedef struct admin admin;
struct admin {
    node *node;
    env *home;
    void (*stop)(void *arg);
    void *stop_arg;
    listener *listeners[ADMIN_LISTENERS];
    char host_name[256];
    bool stopping;
    list connections; /* the least recently active first */
    co_event changed; /* a request or a connection ended */
    struct {
        unsigned n, by_address[UINT8_MAX + 1];
    } logins; /* in progress */
    struct {
        int64_t until_us;
        unsigned n;
    } lingering;        /* graceful closes in the current period */
    co_mutex switching; /* one change of the node's listeners at a time */
    struct {
        /* The configuration source for the next start, or NULL if the process cannot restart. */
        const config_source *source;
        restart_phase phase;       /* of this node's own restart */
        struct operation *rolling; /* the rolling restart that this node leads, or NULL */
        background tasks;
        json_t *run; /* the last rolling restart that this node led, or NULL */
    } restart;
    struct relay *relay;
    struct sample_job *sample_job; /* nodetool profileload -i; NULL: none */
    struct monitor *monitor;
    map table_trends; /* endpoints/table_trends.h */
};

typedef struct admin_connection {
    admin *admin;
    stream *stream;
    list link;
    uint8_t address_hash;
    bool secure, evicted;
    bool has_standing; /* the kernel was asked for it */
    peer_standing standing;
    bool busy; /* the node is processing its request; otherwise it waits for the peer */
    admin_request *request; /* being dispatched, or NULL */
} admin_connection;

typedef struct admin_param {
    const char *name, *value;
} admin_param;

struct admin_request {
    admin *admin;
    node *node;
    admin_connection *connection; /* NULL: another node relayed it, or it is this node's own */
    http_request http;
    const char *path;               /* decoded */
    const admin_endpoint *endpoint; /* NULL: there is none */
    request rq;                     /* the caller's address and role */
    const char *login_name;         /* as the caller gave it; NULL: no login was attempted */
    peer_standing standing;         /* of a caller without a login */
    bool running;                   /* its handler was called */
    int64_t awaited_until_us;       /* if it was relayed: when its caller counts as gone */
    unsigned n_params;
    admin_param params[ADMIN_PARAMS_MAX];
    schema *schema; /* cached by request_schema; NULL before its first call */
    ring *ring;     /* cached by request_ring; NULL before its first call */
    arena arena;
    err_info err;
    /* The answer. */
    int status;        /* the HTTP status of an error; 0: derived from its code */
    const char *allow; /* with status 405 */
    json_t *json;
    buf text; /* in place of json */
    const char *text_type;
    bool stop_process;
};

/* request.c */
void request_init(admin_request *q, admin *a);
void request_done(admin_request *q);
/* Return the schema and the ring that were current at the first call. They are valid until the
 * request ends. */
const schema *request_schema(admin_request *q);
const ring *request_ring(admin_request *q);
/* Makes the answer an object with one empty array, and returns the array. An error discards it. */
json_t *request_answer_list(admin_request *q, const char *name);
/* ERR_CANCELLED if the caller has disconnected, ERR_OVERLOADED if the node is stopping. Long work
 * whose only result is the answer polls this. Operations that change the node run to their end. */
int request_check_awaited(admin_request *q);
/* The management port opens before the node has met the cluster. Waits until the start has ended.
 * Errors: request_check_awaited. */
int co_fn request_await_start(admin_request *q);

/* access.c */
bool access_has_logins(const node *n);
/* Logs the caller in, or finds that this caller needs no login for q->endpoint and sets its
 * standing. */
int co_fn access_authenticate(admin_request *q);
/* Whether the caller has no login and does not run the node. It then sees the node's state, but no
 * keys, rows or secrets, and changes nothing. */
bool access_only_looks(const admin_request *q);
/* For handlers that act with a role's permissions on data. With an authenticator, logs in a caller
 * that admin_login has let pass without a login. ERR_BAD_CREDENTIALS. */
int co_fn access_require_role(admin_request *q);
/* Checks the permission on the node. It is called before the body is read. */
int co_fn access_check_node(admin_request *q);
/* Checks the permissions that depend on parameters, such as those on a table. */
int co_fn access_check_params(admin_request *q);
/* Why the caller lacks this permission on the node, or JSON's null if it has it. */
json_t *co_fn access_refusal_json(admin_request *q, permission p);
/* For handlers that show data of all tables: ALL KEYSPACES does not cover the system keyspaces. */
bool access_may_read(const admin_request *q, const char *keyspace, const char *table);

/* params.c */
/* Add to q->params, and refuse what the endpoint does not declare. */
int request_parse_query(admin_request *q, const char *query);
int request_parse_json(admin_request *q, bytes body);
int request_add_param(admin_request *q, bytes name, bytes value);
bool request_is_text(bytes b);                                       /* UTF-8 without NUL */
const char *request_param(const admin_request *q, const char *name); /* the first; NULL: absent */
/* Reads "true" or "false", and leaves *value if the parameter is absent. ERR_INVALID. */
int request_boolean(admin_request *q, const char *name, bool *value);
bool request_flag(const admin_request *q, const char *name); /* is it "true"? */
/* All values of a parameter that may be repeated. Returns their number. */
unsigned request_values(admin_request *q, const char *name, const char *const **ret);
/* The same, but each value may be a comma-separated list. */
unsigned request_names(admin_request *q, const char *name, const char *const **ret);

/* Reads a numeric parameter and checks its bounds. Leaves *ret unchanged if the parameter is
 * absent. */
int request_number(admin_request *q, const char *name, long least, long most, long *ret);

/* Set the error message for a keyspace or table that does not exist. */
int no_keyspace(admin_request *q, const char *name);
int no_table(admin_request *q, const char *keyspace, const char *name);

/* choice.c. The tables are those of request_schema. */
/* Checks that the keyspace and the table exist. If name is NULL, checks only the keyspace and sets
 * *ret to NULL. */
int request_find_table(admin_request *q, const char *keyspace, const char *name, const table **ret);
/* The tables that the parameters select: every `table` (a name, or keyspace.name), else all tables
 * of every `keyspace`, else all tables. */
int request_tables(admin_request *q, table_list *ret);
/* The same, but they must name one table. */
int request_one_table(admin_request *q, const table **ret);

/* restore_choice.c */
struct job_order;
int request_restore_order(admin_request *q, struct job_order *ret);
