/* workers.h: what each worker thread of a node owns: its connections, request pools and counters.
 *
 * Thread: the worker's own; counters are read on any thread.
 */
#pragma once
#include "base/list.h"
#include "base/tally.h"
#include "cql/auth/sessions.h"
#include "cql/cql.h"
#include "runtime/env.h"
#include "server/core/client_errors.h"

typedef struct node node;

typedef struct worker_stats {
    tally native_requests, thrift_requests;
    tally handed_off; /* requests that it gave to other workers (native/handoff.h) */
    tally client_errors[CLIENT_ERROR_KINDS];
    tally connections; /* open now */
    tally active;      /* requests in flight */
} worker_stats;

/* rpc_port, which also serves the binary protocol, and native_transport_port. Each includes its
 * ports for the PROXY protocol. */
typedef enum client_port { PORT_THRIFT = 1, PORT_NATIVE = 2, PORTS_ALL = 3 } client_port;
enum { PROXY_NATIVE, PROXY_NATIVE_TLS, PROXY_THRIFT, PROXY_PORTS };

/* The part of a client connection that all protocols share. */
typedef struct connection {
    struct worker *worker;
    stream *stream;
    client_port port;
    list link;              /* worker->connections */
    atomic_bool closing;    /* takes no more requests */
    bool native;            /* this struct is the `base` of a native_connection */
    user *user;             /* NULL: not logged in */
    login_session *session; /* of that login */
    unsigned failed_logins; /* since the last successful one */
    bool logging_in;
    bool login_undecided;   /* an identity service is down, so it closes without an answer */
    bool login_may_recover; /* its failed login was revoked, or the roles were unreadable */
    /* For connections that carry requests (client_io.h). */
    bool requires_login;
    bool is_barred; /* it comes from another machine, and the node serves only its own */
    bool watched;   /* a coroutine monitors its unsent responses */
    size_t unsent_charged;
    /* For client_clock_us: the total time for which the client has left answers unread, and since
     * when it does so now, or 0. */
    _Atomic int64_t unread_us, unread_since_us;
    memory_account *account;
    unsigned paused;    /* its requests that wait for a token (throttle.h) */
    bool has_paid;      /* it has taken the tokens for its next request (throttle_is_due_early) */
    int64_t resumed_us; /* when the last wait for a token ended; 0: there was none */
} connection;

enum { RECENT_STATEMENTS = 16, RECENT_USES = 64 };
/* A slot in a worker's cache of prepared statements (native/request.c). */
typedef struct recent_statement {
    statement *statement; /* or NULL */
    unsigned users;       /* running requests that borrow the slot's reference */
    unsigned before;      /* counts replacements, so that a request can detect one */
    unsigned uses;        /* hits; at RECENT_USES, it is refreshed in the shared cache */
} recent_statement;

static inline unsigned recent_statement_slot(bytes id)
{
    return id.n ? id.p[0] % RECENT_STATEMENTS : 0;
}

typedef struct worker {
    node *node;
    env *env;
    list tasks;      /* requests in flight (tasks.h) */
    list idle_tasks; /* pooled ones */
    unsigned n_idle_tasks;
    unsigned n_idle_replies;
    struct held_reply *idle_replies; /* pooled by native/held_replies.c */
    unsigned suspended;  /* requests that have begun to wait in the current burst (tasks.h) */
    co_mutex next_burst; /* the connections that wait for the next one, in order */
    co_mutex next_start; /* the connections that wait for fewer requests to run, in order */
    co_event has_room;   /* wakes the holder of next_start */
    list listeners;      /* connections that registered for events (native/events.c) */
    list connections;    /* of struct connection */
    unsigned receiving;  /* the tasks that are still being received, or wait for a token */
    size_t memory_share; /* its part of the shared memory budget */
    buf scratch;         /* compression */
    /* The statements executed last, by ID. Most requests find theirs here without a lock. */
    recent_statement recent[RECENT_STATEMENTS];
    listener *native, *thrift;
    listener *proxied[PROXY_PORTS];
    worker_stats stats;
} __attribute__((aligned(64))) worker;

/* A front end registers each connection while it is open, so that a stop can close it. */
void worker_add(worker *w, connection *c, stream *s, client_port port);
void worker_remove(worker *w, connection *c);
/* Closes the connection once its running requests are answered. */
void connection_shut(connection *c);
void connection_log_out(connection *c);

/* Calls fn on each worker's own thread, one after the other, and waits. From any worker. */
void co_fn workers_visit(node *n, void (*fn)(worker *w, void *arg), void *arg);
