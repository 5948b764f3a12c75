/* node.h: one node: puts the parts together, starts and stops them.
 *
 * Everything that a node owns hangs off `struct node`. Its workers are the env's threads; a worker
 * owns its connections, pools and counters.
 *
 * Owner:  main (or a test) allocates with node_new and frees with node_free after the runtime
 * ended. Thread: node_start, node_stop and the switches run on worker 0; counters are read from
 * anywhere.
 */
#pragma once
#include <stdatomic.h>

#include "base/list.h"
#include "base/tally.h"
#include "cql/auth/login.h"
#include "cql/cql.h"
#include "gossip/gossiper.h"
#include "runtime/env.h"
#include "runtime/tls.h"
#include "server/admission.h"
#include "server/audit/audit.h"
#include "server/config/config.h"
#include "server/metrics/client_errors.h"
#include "server/settings.h"
#include "server/slow_queries.h"
#include "server/tracing.h"

typedef struct node node;

typedef struct worker_stats {
    tally native_requests, thrift_requests;
    tally client_errors[CLIENT_ERROR_KINDS];
    tally connections; /* open now */
    tally active;      /* requests in flight */
} worker_stats;

/* The ports that clients come in by. */
typedef enum client_door { DOOR_THRIFT = 1, DOOR_NATIVE = 2, DOORS_ALL = 3 } client_door;

/* The head of every front end's connection: how a node that closes its doors reaches it. */
typedef struct connection {
    struct worker *worker;
    stream *stream;
    client_door door;
    list link;              /* worker->connections */
    bool closing;           /* no more requests are taken */
    bool native;            /* the head of a native_connection */
    user *user;             /* that it has logged in as; NULL: nobody */
    unsigned failed_logins; /* since the last successful one */
    bool logging_in;
    /* Of connections that carry requests (client_io.h). */
    bool asks_login;
    bool watched; /* a coroutine follows its unsent answers */
    size_t unsent_charged;
    memory_account *account;
} connection;

enum { RECENT_STATEMENTS = 16, RECENT_USES = 64 };
typedef struct recent_statement {
    statement *statement; /* or NULL */
    unsigned users;       /* requests that hold it without a reference of their own */
    unsigned before;      /* statements that had this place */
    unsigned uses;        /* since it was looked up among all, which keeps it there */
} recent_statement;

typedef struct worker {
    node *node;
    env *env;
    list tasks;      /* requests in flight (tasks.h) */
    list idle_tasks; /* pooled ones */
    unsigned n_idle_tasks;
    list listeners;      /* connections that registered for events (native/events.c) */
    list connections;    /* of struct connection */
    size_t memory_share; /* its part of the shared memory budget */
    buf scratch;         /* compression */
    /* Executed last, by their ids: most requests find theirs here without a lock. */
    recent_statement recent[RECENT_STATEMENTS];
    listener *native, *thrift;
    worker_stats stats;
} __attribute__((aligned(64))) worker;

enum { NODE_MAGIC = 0x4e4f4445 };
typedef enum node_mode {
    NODE_STARTING,
    NODE_COORDINATING, /* serves clients, but waits for nodetool join */
    NODE_JOINING,
    NODE_NORMAL,
    NODE_LEAVING,
    NODE_DECOMMISSIONED,
    NODE_MOVING,
    NODE_DRAINING,
    NODE_DRAINED,
    NODE_STOPPING
} node_mode;

struct node {
    int magic;
    const config *config;
    env *home;     /* worker 0 */
    schema *fixed; /* the system keyspaces alone: how it reads its own notes */
    storage *storage;
    coordinator *coordinator;
    cql *cql;
    guardrails guardrails; /* its limits point here */
    disk_usage disk;       /* as the others were told; storage_guards.h */
    messaging *messaging;
    gossiper *gossiper;
    version_watch schema_watch;
    schema *schema_told; /* what clients and the other nodes know of */
    bool watching;
    bool known;    /* was in the ring before this start, or is now */
    bool left;     /* it was, and has left it for good */
    bool joining;  /* bootstrap_run is at work */
    bool started;  /* node_join has succeeded */
    bool restores; /* it has the address, id and tokens of a dead one, and not yet its rows */
    uuid replaces; /* the dead host in whose place it comes; zeros: none */
    struct membership *membership;
    struct safeguards *safeguards;
    /* Called on worker 0 if a node that has started must exit (safeguards.h); NULL: it retires. */
    void co_fn (*on_refusal)(void *arg, const err_info *why);
    void *refusal_arg;
    ring *ring; /* the newest snapshot, on worker 0; at first this node alone */
    node_info info;
    uuid host_id;
    int64_t first_start_us; /* when it chose that ID, wall clock */
    int32_t generation;
    _Atomic node_mode mode;
    atomic_bool native_running, thrift_running;
    atomic_bool old_protocols; /* clients may speak versions before the newest */
    atomic_bool retired;       /* a disk failed: neither clients nor gossip any more */
    unsigned n_workers;
    worker *workers;
    admission admission;
    /* Requests of other coordinators have a budget of their own: nodes whose clients had taken all
     * memory would wait for each other. */
    memory_budget client_memory, replica_memory;
    struct node_encryption { /* encryption.h */
        tls_options of_clients, of_incoming, of_outgoing;
        tls *clients, *incoming, *outgoing; /* NULL: in the clear */
        tls_options of_admin;
        tls *admin;                /* the management port; NULL: in the clear */
        _Atomic uint64_t failed;   /* clients that came in no further */
        struct store_watch *watch; /* reloads changed stores; NULL: no TLS */
    } encryption;
    tracing tracing;
    audit_log audit;
    slow_queries slow_queries;
    setting_origin setting_origins[SETTINGS_N];
    struct {
        bool running, again;
        char from[64]; /* whose schema */
    } pull;
    struct {
        atomic_bool running;
        bool again;
    } declaring; /* thrift/declaring.h */
    struct {
        bool running;
        uint64_t kept; /* placement_hash of what is on the disk */
    } peers;
    struct {
        bool running, seen;
        uint64_t hash; /* as it was seen last */
        co_event stop;
    } topology_file;
    struct {
        /* Takes a MANAGEMENT message on worker 0, without suspending. NULL: the port is off. */
        int (*take)(void *arg, const message *m, buf *reply, err_info *err);
        void *arg;
        bool reachable; /* the internode port has been opened */
    } management;
    co_mutex silencing; /* cluster_silence */
};

/* A front end calls these around the life of a connection, on its worker. */
void worker_add(worker *w, connection *c, stream *s, client_door d);
void worker_remove(worker *w, connection *c);

/* Whether clients have to log in. */
static inline bool node_asks_login(const node *n)
{
    return strcmp(n->config->authenticator, "AllowAllAuthenticator") != 0;
}

/* Whether the node has started, and is neither changing its place in the ring nor stopping. */
static inline bool node_is_steady(const node *n)
{
    node_mode mode = n->mode;
    return mode == NODE_NORMAL || mode == NODE_COORDINATING;
}

/* As nodetool netstats prints it. */
const char *node_mode_name(const node *n);

node *node_new(const config *c, env *home, err_info *err);
node *node_free(node *n); /* NULL is fine */

/* Opens storage, learns who it is, loads the schema: the management port may be served. */
int co_fn node_start(node *n, err_info *err);
/* Then, once: joins the cluster and listens for clients. With join_ring it enters the ring first,
 * which includes a bootstrap; without, it only coordinates requests. */
int co_fn node_join(node *n, err_info *err);
/* nodetool join: a node that started without join_ring enters the ring, and serves its clients
 * meanwhile. After a failure it can be called again. ERR_INVALID: the node is in another mode. */
int co_fn node_enter_ring(node *n, err_info *err);
/* Long work on SSTables ends, so that nobody waits for it. Before node_stop; does not suspend. */
void node_end_maintenance(node *n);
/* Stops listening, ends connections, makes everything durable, closes. */
void co_fn node_stop(node *n);
/* Neither clients nor gossip any more, but nodetool. Any thread. */
void node_retire(node *n);
/* nodetool drain: no more writes, everything flushed. */
int co_fn node_drain(node *n, err_info *err);
int co_fn node_listen_native(node *n, err_info *err);
int co_fn node_listen_thrift(node *n, err_info *err);
/* No more clients; those who are there get the answers to what they have asked, and are left; then
 * the other nodes are told. False: some are in the middle of a request that takes long. */
bool co_fn node_close_doors(node *n, client_door which);
/* The same without telling the other nodes. */
bool co_fn node_close_doors_quietly(node *n, client_door which);
