/* lanes.h: what messaging's files share. A lane is one worker's part, touched only on that worker's
 * thread: its links to peers and the connections that peers made to it. */
#pragma once
#include <pthread.h>

#include "base/map.h"
#include "base/vec.h"
#include "gossip/messaging.h"
#include "gossip/trust.h"
#include "runtime/background.h"

enum {
    SLOTS_MAX = 1 << 20, /* requests waiting for one peer */
    SAID_MAX = 16,
    IDLE_TASKS_MAX = 64,
    RECENT_LINKS = 31,
    BACKOFF_REFUSED_US = 30000000, /* another cluster does not become ours soon */
};

typedef struct lane lane;

typedef enum link_state { LINK_IDLE, LINK_CONNECTING, LINK_UP } link_state;

/* The deadline is here so that a sweep need not touch the waits. */
typedef struct wait_slot {
    message_wait *wait; /* NULL: the slot is free */
    int64_t deadline;
} wait_slot;

/* To one peer, for one purpose. Never freed before the lane. */
typedef struct peer_link {
    lane *lane;
    char name[INTERNODE_ADDRESS_MAX + 2]; /* in the lane: a digit, its purpose, then the address */
    const char *address;
    internode_purpose purpose;
    link_state state;
    bool dropped;              /* the peer went down while connecting */
    channel channel;           /* has a stream from the handshake on */
    int32_t generation;        /* of the peer, from the handshake */
    uuid host, expected_host;  /* from the handshake, and from gossip; zeros: unknown */
    bool is_other_host;        /* the link is up, and the two differ */
    int64_t new_host_until_us; /* senders with an older ring may still mean the previous host */
    buf queue;                 /* frames, while connecting */
    unsigned n_queued[MESSAGE_CLASSES];
    link_counts counts;
    vec(wait_slot) slots; /* by the low bits of the id */
    vec(uint32_t) free_slots;
    uint64_t serial;
    int64_t retry_us; /* not before */
    int64_t backoff_us;
    err_info why;        /* the last failure */
    bool port_is_closed; /* the peer's machine has refused the last connection */
    bool refusal_said;
    char *rejection; /* see messaging_rejection */
    bool needs_tls;  /* the peer has refused a plain connection */
} peer_link;

/* What was said lately, so that it is said once. */
typedef struct said {
    char ip[INTERNODE_ADDRESS_MAX + 1];
    int what;
    int64_t until_us;
} said;

struct lane {
    messaging *m;
    env *env;
    uuid host; /* this node's */
    map links;
    peer_link *recent[RECENT_LINKS]; /* by where the caller had the address; saves hashing it */
    list incoming;                   /* of struct incoming */
    unsigned n_incoming;
    list greeting; /* those of them before the end of their handshake, the oldest first */
    unsigned n_greeting;
    unsigned n_reads; /* the running reads of all incoming connections */
    size_t parked_write_bytes, parked_read_bytes; /* of all incoming connections (incoming.h) */
    listener *listener;
    background tasks; /* the coroutines that use the lane */
    bool sweeping;
    list idle_tasks;
    unsigned n_idle_tasks;
    messaging_stats stats; /* changed by stat_add only */
} __attribute__((aligned(64)));

typedef struct handler {
    message_handler fn;
    void *arg;
} handler;

enum { MESSAGING_MAGIC = 0x4d455353 };

struct messaging {
    int magic;
    env *home;
    char *cluster_name, *listen_address, *broadcast_address;
    partitioner partitioner;
    uint16_t storage_port;
    internode_compression compression;
    uint32_t dc_checksum, tag_checksum;
    int32_t generation;
    int64_t connect_timeout_us;
    size_t queue_bytes;
    memory_budget *memory;
    const char *(*find)(void *arg, env *e, const char *peer);
    unsigned (*held_writes)(void *arg, const env *e);
    void (*on_claim)(void *arg, const char *peer);
    void *arg;
    messaging_tls tls;
    struct tracer *tracer;
    handler handlers[VERBS];
    handler home_handlers[VERBS]; /* to which messaging_handle_at_home passes the verb on */
    int (*guard)(void *arg, request *rq, const message *q); /* NULL: none */
    void *guard_arg;
    bool started;
    said said[SAID_MAX]; /* worker 0's */
    unsigned next_said;
    unsigned n_lanes;
    lane *lanes;
    pthread_mutex_t trust_lock;
    trust trust;
};

static inline lane *lane_of(messaging *m, env *e)
{
    return &m->lanes[e->worker];
}

static inline message_class class_of(const internode_frame *f)
{
    enum { SMALL_MAX = 64 << 10 };
    return f->verb <= VERB_ECHO    ? MESSAGE_GOSSIP
           : f->body.n > SMALL_MAX ? MESSAGE_LARGE
                                   : MESSAGE_SMALL;
}

static inline void volume_add(message_volume *to, message_volume x)
{
    to->n += x.n;
    to->bytes += x.bytes;
}

/* messaging.c: turns TRUST_AS_SEEDS into TRUST_ALL_FOR_NOW, and returns whether that holds. */
bool messaging_follow_seed(messaging *m);

/* hello.c: runs the handshakes of a link that has just connected. */
int co_fn link_greet(peer_link *p, int64_t deadline, err_info *err);

/* links.c */
void links_add_traffic(const lane *l, const map *by_address);
peer_link *link_get(lane *l, const char *peer, internode_purpose purpose);
/* Queues or sends a frame; connects when needed. */
int link_send(peer_link *p, const internode_frame *f, err_info *err);
int link_add_wait(peer_link *p, message_wait *w, int64_t deadline, err_info *err);
void link_remove_wait(message_wait *w);
/* Connection and waits end; what follows connects anew. */
void link_drop(peer_link *p);
void link_drop_peer(lane *l, const char *peer); /* and what it connected to us */
/* Drops the stream connection to a run of the peer before this generation. */
void link_drop_stale(lane *l, const char *peer, int32_t generation);
void link_expect_host(lane *l, const char *peer, uuid host);
/* ERR_REFUSED: gossip has another host at the link's address. */
int link_check_host(const peer_link *p, const uuid *host, err_info *err);
/* ERR_REFUSED: the address has changed its host so recently that another node may not know it. */
int link_check_forwarding(lane *l, const char *peer, err_info *err);
/* The peer was heard of: no need to wait before connecting again. */
void link_forgive(lane *l, const char *peer);
void lanes_forgive(lane *here, const char *peer); /* on every worker; here at once */
void link_free(peer_link *p);
/* Ends waits whose deadline has passed. */
void link_sweep(peer_link *p, int64_t now_us);

/* incoming.c */
void co_fn incoming_main(void *arg, stream *s); /* arg: the lane */
/* All, or those of one peer. */
void incoming_shut(lane *l, const char *peer);
void incoming_shut_unproven(lane *l, const map *spared_ips);
void incoming_done(lane *l);
void incoming_add_traffic(const lane *l, const map *by_address);

/* A lane's worker changes its statistics, and any thread may read them. */
static inline void stat_add(uint64_t *stat, int64_t n)
{
    __atomic_store_n(stat, *stat + (uint64_t)n, __ATOMIC_RELAXED);
}

static inline uint64_t stat_read(const uint64_t *stat)
{
    return __atomic_load_n(stat, __ATOMIC_RELAXED);
}
