/* internal.h: the parts of the management port.
 *
 * http.c takes a request on an HTTP thread, checks it, suspends its connection and posts it to
 * worker 0, where serve() runs the endpoint's handler on a coroutine. The handler leaves a JSON
 * tree or a text; the connection is resumed and the HTTP thread writes the answer out. So a flush
 * of minutes keeps nobody else waiting.
 *
 * Owner:  a request belongs to the HTTP thread, except while its connection is suspended: then to
 *         worker 0.
 */
#pragma once
#include <jansson.h>
#include <microhttpd.h>
#include <stdatomic.h>

#include "coordinator/coordinator.h"
#include "server/admin/admin.h"
#include "server/admin/endpoints.h"
#include "server/pools.h"

enum { ADMIN_PARAMS_MAX = 64, ADMIN_LISTENERS = 2 };

struct admin {
    node *node;
    env *home;
    struct MHD_Daemon *daemons[ADMIN_LISTENERS];
    unsigned n_daemons;
    char host_name[256];
    atomic_bool stopping;
    atomic_uint pending; /* requests that worker 0 has or will have */
    co_event idle;       /* pending fell to 0 */
    co_mutex switching;  /* one change of the node's listeners at a time */
};

typedef struct admin_param {
    const char *name, *value;
} admin_param;

struct admin_request {
    admin *admin;
    node *node;
    struct MHD_Connection *connection;
    const admin_endpoint *endpoint; /* NULL: refused already */
    bool served, stop_process;
    unsigned n_params;
    admin_param params[ADMIN_PARAMS_MAX]; /* memory of the connection */
    arena arena;
    int status; /* of HTTP; 0: not decided yet */
    json_t *json;
    buf text;
    err_info err;
};

/* params.c */
const char *request_param(const admin_request *q, const char *name); /* the first; NULL: absent */
bool request_flag(const admin_request *q, const char *name);         /* is it "true"? */

/* A parameter that is a number in bounds; *ret stays as it is when it is not given. */
int request_number(admin_request *q, const char *name, long least, long most, long *ret);

/* http.c: callbacks of libmicrohttpd. */
enum MHD_Result http_request(void *cls, struct MHD_Connection *c, const char *url,
                             const char *method, const char *version, const char *upload,
                             size_t *upload_size, void **slot);
void http_completed(void *cls, struct MHD_Connection *c, void **slot,
                    enum MHD_RequestTerminationCode why);

/* The sentence for a keyspace or table that is not there. */
int no_keyspace(admin_request *q, const char *name);
int no_table(admin_request *q, const char *keyspace, const char *name);

/* choice.c: the tables that the parameters mean: every `table` (a name, or keyspace.name), else all
 * of every `keyspace`, else all. In the request's arena: what is done to them suspends, and the
 * schema may change meanwhile. */
typedef struct chosen_table {
    uuid id;
    const char *keyspace, *name;
} chosen_table;
int request_tables(admin_request *q, const chosen_table **ret, unsigned *ret_n);

/* overview.c: the resident size of the process and the machine's memory; zeros when unknown. */
void memory_usage(uint64_t *ret_resident, uint64_t *ret_total);
/* ring.c: a partition key as text: one value, or several joined by ':'. The last value may contain
 * ':' itself. */
int request_key(const table *t, const char *text, arena *a, bytes *ret, err_info *err);
/* caches.c */
json_t *cache_json(const node *n, cache_kind kind);
