/* messaging.h: conversations with other nodes.
 *
 * Each worker has at most one connection to each peer for each purpose (verb_purpose), made when
 * first something is to be sent; requests leave on it and their replies come back on it. What peers
 * ask arrives on connections that they made: each request runs its verb's handler as a coroutine on
 * the worker that received it. All that is sent in one turn of the loop leaves in one write.
 *
 * A peer that does not answer, is stopped, or reads slowly harms only what is sent to it: what is
 * unsent is bounded per worker and peer (ERR_OVERLOADED), connecting and the handshake have
 * deadlines, and after a failure everything to that peer fails at once with the reason until a
 * growing, jittered time has passed. A peer is named by its broadcast address; all nodes of a
 * cluster use one storage_port.
 *
 * Owner:   one per node. Handlers are set before messaging_start; messaging_free after
 *          messaging_stop.
 * Thread:  start and stop on worker 0; the rest on any worker, with that worker's env.
 * Errors:  of a request: what the handler returned with its sentence; ERR_REFUSED (not reachable)
 * and ERR_OVERLOADED: nothing was sent; ERR_TIMEOUT, ERR_CLOSED (connection lost): it may have been
 * done or not; ERR_NOT_SUPPORTED: the peer does not know the verb. Sources:
 * docs/internals/formats.md, "internode".
 */
#pragma once
#include "base/map.h"
#include "gossip/channel.h"
#include "gossip/releases.h"
#include "proto/internode/internode.h"
#include "runtime/request.h"
#include "runtime/tls.h"

typedef struct messaging messaging;
struct trust; /* trust.h */

enum { CONNECT_TIMEOUT_US = 2000000 }; /* unless the options have one */

/* Where it is all NULL, nothing is encrypted. */
typedef struct messaging_tls {
    tls *incoming, *outgoing;
    tls_side accepts;
    bool optional;       /* peers need not encrypt where this node does */
    bool verify_address; /* a peer that connects needs a certificate for its broadcast address */
    bool certifies;      /* both sides of an encrypted connection need a trusted certificate */
    /* Any worker; must not suspend. */
    bool (*is_encrypted)(void *arg, env *e, const char *peer);
} messaging_tls;

typedef struct messaging_options {
    const char *cluster_name;
    partitioner partitioner;
    const char *listen_address;    /* where to listen */
    const char *broadcast_address; /* what others call this node */
    uint16_t storage_port;
    int32_t generation;
    int64_t connect_timeout_us; /* connecting and handshake; 0: 2 s */
    size_t queue_bytes;         /* unsent to a peer, per worker; 0: 32 MiB */
    /* Where a peer is to be connected to, if not at the address that it is called by; NULL: there.
     * Any worker; must not suspend, and what it returns need live only as long. */
    const char *(*find)(void *arg, env *e, const char *peer);
    /* How many writes storage delays on this worker; NULL: none. Must not suspend. */
    unsigned (*held_writes)(void *arg, const env *e);
    /* On worker 0: a peer that lacks the secret knows another host at this node's address. */
    void (*on_claim)(void *arg, const char *peer);
    void *arg;
    memory_budget *memory; /* of requests that come in; NULL: they have no limit */
    messaging_tls tls;     /* its arg is the same */
    struct tracer *tracer; /* of traced requests that come in; NULL: nobody traces */
    /* Of the connections that this node makes, if the peer can. The peer's setting is for its own.
     */
    internode_compression compression;
    const char *dc;          /* this node's data center; NULL: it has none */
    uuid host;               /* this node's host id */
    const char *cluster_tag; /* peers with a different tag are refused; NULL: none */
} messaging_options;

/* Copies the strings. */
messaging *messaging_new(env *home, const messaging_options *o);
messaging *messaging_free(messaging *m); /* NULL is fine; returns NULL */

typedef struct message {
    const char *peer; /* broadcast address of who sent it, or is to get it */
    verb verb;
    bytes body;
    int64_t since_us; /* see internode_frame, also of the next one */
    consistency cl;
    /* The host that the sender's ring has at that address. If another has taken the address since,
     * the message is refused. NULL: the host that gossip has there now. */
    const uuid *host;
    bool is_capped; /* see internode_frame */
    /* A handler that succeeds with an empty reply may set this point, and the reply then waits for
     * it. NULL: the handler must wait itself. */
    sync_point *reply_after;
} message;

/* ---- what others ask ---- */
/* The body is in the request's arena; the deadline is the asker's. Writes the reply's body to
 * `reply`; a negative return is sent as an error with the request's sentence. Of one-way messages
 * both are ignored. */
typedef int co_fn (*message_handler)(void *arg, request *rq, const message *q, buf *reply);
void messaging_handle(messaging *m, verb v, message_handler fn, void *arg);
/* The same for a handler that needs the state of worker 0: it runs there, with that env. */
void messaging_handle_at_home(messaging *m, verb v, message_handler fn, void *arg);

/* Asked before each question that arrives is answered or passed on: an error refuses it. */
void messaging_guard(messaging *m, int (*fn)(void *arg, request *rq, const message *q), void *arg);

/* Listens on all workers (worker 0 first). ERR_ADDRESS_IN_USE, ... */
int co_fn messaging_start(messaging *m, err_info *err);
/* Lets a node that cannot answer yet ask its peers, until messaging_stop. It does not listen. */
void messaging_start_asking(messaging *m);
/* Refuses new requests, ends what waits with ERR_CLOSED, closes every connection, waits for the
 * handlers. Before messaging_start, or a second time: does nothing. */
void co_fn messaging_stop(messaging *m);
/* Whether that stop has reached this worker, so that waiting for a peer is in vain. NULL is fine.
 */
bool messaging_is_stopped(messaging *m, env *e);
/* Sleeps until the deadline, or until messaging stops on this worker. */
void co_fn messaging_sleep_until(messaging *m, env *e, int64_t deadline);

/* ---- asking others ---- */
/* Sends without asking for an answer; does not suspend. An error means that it was not sent. */
int messaging_send(messaging *m, request *rq, const message *q);

/* Waits for the reply until the request's deadline; its body is copied to the arena. */
int co_fn messaging_ask(messaging *m, request *rq, const message *q, bytes *ret_body);

/* The same for those who ask several and go on when some answered: does not suspend; `done` is
 * called exactly once, on this worker, unless messaging_cancel was called before: with 0 and the
 * reply's body (valid during the call), or the error. It must not suspend. The memory is the
 * caller's until then. If messaging_request itself fails, done is not called. Deadlines are
 * kept to about 20 ms. */
typedef struct message_wait message_wait;
struct message_wait {
    void (*done)(message_wait *w, int result, bytes body, const err_info *err);
    /* private */
    struct peer_link *peer;
    uint64_t id;
    verb verb;
};
int messaging_request(messaging *m, request *rq, const message *q, message_wait *w);
void messaging_cancel(message_wait *w); /* after done: does nothing */

/* The same question to several nodes that are near each other and far from here, as one message:
 * the first of them passes it on, and the others' answers back. When that one is lost, so are all.
 * q->peer is not looked at. */
typedef struct message_copy {
    const char *peer;
    message_wait *wait;
    const uuid *host; /* as in a message */
} message_copy;
int messaging_request_through(messaging *m, request *rq, const message *q, const message_copy *to,
                              unsigned n);
/* Whether this worker has a connection to the peer. */
bool messaging_is_connected(messaging *m, env *e, const char *peer);
/* Why the last handshake of this worker with a peer failed, if the peer is up and the two are
 * configured differently (cluster name, partitioner, TLS); else NULL. Valid until a suspension. */
const char *messaging_rejection(messaging *m, env *e, const char *peer);

/* ---- whom to admit ---- */
/* Any worker. It applies to the handshakes that follow. A new messaging admits everyone. */
void messaging_set_trust(messaging *m, const struct trust *t);
struct trust messaging_trust(messaging *m);
/* Worker 0. Closes the connections that peers have made without proving the current secret, except
 * those that need none, and those that come from an IP address among the map's keys. */
void co_fn messaging_disconnect_unproven(messaging *m, const map *spared_ips);

/* ---- which host has an address ---- (worker 0) */
/* From now on, messages to this address are meant for this host. If another one answers there, only
 * gossip and other messages to an address are sent. The rest fails with ERR_REFUSED. */
void messaging_expect_host(messaging *m, const char *peer, uuid host);
/* Whether this worker is connected to another host than the expected one. */
bool messaging_finds_other_host(messaging *m, const char *peer);
/* Whether the machine at that address has refused this worker's last connection. */
bool messaging_finds_port_closed(messaging *m, const char *peer);
/* Changes this node's host id, and makes its peers connect again. */
void co_fn messaging_adopt_host(messaging *m, uuid host);

/* ---- what the failure detector knows ---- */
/* Worker 0. Up: the next message connects at once. Down: connections are dropped, what waits for
 * answers of that peer fails with ERR_CLOSED. */
void messaging_peer_up(messaging *m, const char *peer);
void messaging_peer_down(messaging *m, const char *peer);
/* Like up, and what waits for long answers of an earlier generation fails with ERR_CLOSED. */
void messaging_peer_restarted(messaging *m, const char *peer, int32_t generation);

/* What this node sends, questions and replies, sorted as Cassandra does. */
typedef enum message_class {
    MESSAGE_LARGE, /* more than 64 KiB */
    MESSAGE_SMALL,
    MESSAGE_GOSSIP,
    MESSAGE_CLASSES
} message_class;
typedef struct message_counts {
    uint64_t waiting; /* now, for a connection */
    uint64_t sent, dropped;
} message_counts;

typedef struct messaging_stats {
    /* dropped: nobody to send them to, or too much waits already */
    message_counts requests[MESSAGE_CLASSES], replies[MESSAGE_CLASSES];
    uint64_t sent, dropped, replies_sent, replies_dropped; /* messaging_sum: of all classes */
    uint64_t received, replies_received;
    compression_counts compression;
    uint64_t timeouts, refused; /* requests; connections */
    /* now: requests that wait for replies; others' that are worked on; connections to peers */
    uint64_t pending, replying, connections;
} messaging_stats;
/* Sums over workers; any thread. The counts are not of one instant. */
void messaging_sum(const messaging *m, messaging_stats *ret);

/* ---- requests by peer; replies are not counted ---- */
typedef struct message_volume {
    uint64_t n, bytes; /* of their bodies */
} message_volume;

typedef struct link_counts {
    message_volume sent, overloaded, failed; /* failed: there was no connection */
    message_volume queued;                   /* now, for a connection */
    uint64_t timeouts, attempts, connects;
} link_counts;

typedef struct peer_traffic {
    link_counts links; /* since the start */
    uint64_t connections, unsent_bytes;
    message_volume received, running; /* on the connections that the peer has open */
} peer_traffic;
/* Adds to the values of a map from address to peer_traffic. Visits every worker. */
void co_fn messaging_add_traffic(messaging *m, env *e, const map *by_address);
