/* ring.h: who holds what: endpoints, their tokens, and the replicas of a token, as pure functions
 * over an immutable snapshot.
 *
 * Owner:  a snapshot is reference counted; replaced whole by whoever learns something (gossip; on
 *         a single node: at start).
 * Thread: immutable, any.
 * Sources: storage_semantics sections 9, 10; SimpleStrategy walks the ring clockwise, taking
 *         distinct nodes; NetworkTopologyStrategy per data centre, racks first.
 */
#pragma once
#include <stdatomic.h>

#include "base/arena.h"
#include "base/uuid.h"
#include "gossip/releases.h"
#include "gossip/token_ring.h"
#include "gossip/transition.h"
#include "model/schema/options/replication.h"
#include "model/token.h"

/* A member that has lost its address to another host is listed under a placeholder (gossip.h). That
 * is in IPv6's discard prefix, and no node connects to it. */
#define PLACEHOLDER_PREFIX "100::"
static inline bool address_is_placeholder(const char *address)
{
    return strncmp(address, PLACEHOLDER_PREFIX, strlen(PLACEHOLDER_PREFIX)) == 0;
}

typedef enum endpoint_status {
    ENDPOINT_NORMAL,
    ENDPOINT_JOINING,
    ENDPOINT_LEAVING,
    ENDPOINT_MOVING,
    ENDPOINT_COORDINATOR /* has no tokens, and is in no other node's ring */
} endpoint_status;

/* By the limits of its own configuration, if it has any. */
typedef enum disk_usage { DISK_SPACIOUS, DISK_STUFFED, DISK_FULL } disk_usage;

typedef struct endpoint {
    const char *address; /* broadcast address, what other nodes call it */
    const char *listen_address;
    const char *rpc_address; /* what clients call it */
    uint16_t storage_port, native_port, thrift_port;
    const char *dc, *rack;
    uuid host_id, schema_version;
    const char *release_version; /* Cassandra's, as clients see it */
    release_number release;      /* known also while the node is down */
    bool alive;
    bool has_shut_down;  /* it has told this node so, and no later start of it is known */
    bool serves;         /* says that CQL clients can connect to it */
    bool served;         /* has said so at some time since this node knows it */
    bool unstreamed;     /* it joined without streaming, and was not rebuilt */
    bool is_unrepaired;  /* it serves ranges that are incomplete until a repair */
    bool is_owed;        /* it lacks rows of some of its ranges, and is fetching them */
    bool awaits_hints;   /* it was away, and may not have received all its hints yet */
    bool refuses_writes; /* its disk is full or has failed, so it misses new rows */
    bool is_replacing;   /* it has lost its data, and appears down while it streams that back */
    int32_t replaced;    /* the generation in which it last did so; 0: never */
    uint64_t unbuilt_indexes; /* the index_bit of each index whose files it is still building */
    endpoint_status status;
    bool placed; /* its tokens count in this ring; ring_new decides */
    double load_bytes;
    disk_usage disk;
    int32_t generation, heartbeat;
    unsigned n_tokens;
    const bytes *tokens; /* sorted */
    token_list *list;    /* that they are in; else they are copied */
} endpoint;

/* Returns the index's bit in endpoint.unbuilt_indexes. Several indexes may share a bit. */
static inline uint64_t index_bit(const uuid *shared_id)
{
    return UINT64_C(1) << shared_id->b[0] % 64;
}

static inline bool endpoint_may_lack_rows(const endpoint *e)
{
    return e->is_owed || e->unstreamed || e->is_unrepaired;
}

/* A data centre. */
typedef struct ring_dc {
    const char *name;
    unsigned nodes, racks;
} ring_dc;

#define RING_NODES_MAX 1024

/* Where an endpoint stands, for comparing. */
typedef struct ring_site {
    uint16_t dc;   /* index in dcs */
    uint16_t rack; /* the first endpoint there */
} ring_site;

typedef struct ring {
    atomic_int refs;
    struct ring *original; /* of an alias, a reference; else NULL */
    arena arena;
    partitioner partitioner;
    unsigned local; /* index of this node */
    unsigned n_endpoints;
    endpoint *endpoints;
    unsigned n_tokens;
    const ring_token *tokens; /* sorted by token */
    token_ring *placed;       /* has them; a reference */
    unsigned n_dcs;
    ring_dc *dcs;
    ring_site *sites;    /* of each endpoint that is placed */
    uint64_t generation; /* grows with every snapshot */
    transition change;   /* the newest */
    /* In the placement after a change of replication: its keyspaces. */
    unsigned n_altered;
    altered_keyspace *altered;
    /* While it runs: the other placement, for which writes must be good, too: the one after it
     * while it spreads, the one before while it settles. The same endpoints have the same index.
     * Else NULL. */
    struct ring *other;
    /* Nodes that may work by an older placement: nobody does what they ask as coordinators, and
     * they are taken for down. */
    unsigned n_barred;
    const char **barred;
    /* The addresses of the other live coordinator-only nodes. */
    unsigned n_coordinators;
    const char **coordinators;
} ring;

/* Copies the endpoints (deeply). The change decides whether those whom it is about are placed;
 * NULL: there is none. Of the others all are but those that are JOINING or COORDINATOR. */
ring *ring_new(partitioner p, const endpoint *endpoints, unsigned n, unsigned local,
               const transition *change);
/* The same, after another snapshot (NULL: none), with which it shares what it can. */
typedef struct ring_source {
    partitioner partitioner;
    const endpoint *endpoints;
    unsigned n, local;
    const transition *change;
    const struct ring *last;
} ring_source;
ring *ring_next(const ring_source *s);
ring *ring_ref(ring *r);
ring *ring_unref(ring *r);
/* The same snapshot with a reference count of its own, for one worker's requests. */
ring *ring_alias(ring *r);
/* The same for all who agree on who holds what, now and after the change that runs. */
uint64_t ring_hash(const ring *r);
const endpoint *ring_host(const ring *r, const uuid *host); /* NULL: it has none */
/* What a change does to its i-th host, or to its keyspaces, such as "/10.0.0.1 joins". */
typedef char ring_change_text[140];
const char *ring_describe_change(const ring *r, const transition *t, unsigned i,
                                 ring_change_text ret);
bool ring_has_dc(const ring *r, const char *dc); /* of any node, also a joining one */
/* The nodes that are placed in a data center, or in all (NULL). */
unsigned ring_count_nodes(const ring *r, const char *dc);
const bytes *ring_common_token(const endpoint *a, const endpoint *b); /* NULL: there is none */

/* Whether member i runs this release or a later one. Every check of a member's release uses this
 * function. */
bool ring_member_runs(const ring *r, unsigned i, release_number release);
/* A member, also one that is down or joining, that runs a release before `release`. NULL: none. */
const endpoint *ring_find_earlier(const ring *r, release_number release);

/* Index in tokens of the first token >= t (wrapping): its owner is the primary replica. */
unsigned ring_find(const ring *r, bytes token);

/* Reports the topology and status events between two snapshots, in Cassandra's order: NEW_NODE
 * before UP, REMOVED_NODE before DOWN. Another node is new, and up, only when clients can connect
 * to it. The local node is reported only when it enters the ring or moves. */
typedef enum ring_news {
    NEWS_NEW_NODE,
    NEWS_REMOVED_NODE,
    NEWS_MOVED_NODE,
    NEWS_UP,
    NEWS_DOWN
} ring_news;
void ring_compare(const ring *before, const ring *now,
                  void (*tell)(void *arg, ring_news news, const endpoint *e), void *arg);

/* The end of what the owner of the n-th token has, as a storage key; null: the ring's end, for what
 * lies behind the last token belongs to the first. */
bytes ring_bound(const ring *r, unsigned token, arena *a);
bytes ring_token_bound(const ring *r, bytes token, arena *a); /* the same for any token */

/* ---- replicas ---- */
const replication *ring_find_altered(const ring *r, const keyspace *ks); /* NULL: it is not */
/* The replication of a keyspace that is in force in this placement. Errors: keyspace_replication.
 */
static inline int ring_find_replication(const ring *r, const keyspace *ks, const replication **ret,
                                        err_info *err)
{
    const replication *altered = r->n_altered ? ring_find_altered(r, ks) : NULL;
    *ret = altered ? altered : ks->placed;
    return *ret ? 0 : keyspace_replication(ks, ret, err);
}
/* The same, or NULL unless keyspace_is_replicated. */
const replication *ring_replication(const ring *r, const keyspace *ks);
/* Natural replicas of a token in ring order into out (room for RING_NODES_MAX); returns how many.
 */
unsigned ring_replicas(const ring *r, const replication *rep, bytes token, uint16_t *out);
bool replicas_contain(const uint16_t *list, unsigned n, unsigned endpoint);
/* The placements before and after the change that runs; the ring itself if nothing changes. */
const ring *ring_before(const ring *r);
const ring *ring_after(const ring *r);
/* Effective share (0..1 per copy, up to 1 per node) of each endpoint, or of one: "Owns
 * (effective)".
 */
void ring_shares(const ring *r, const replication *rep, double *out);
double ring_ownership(const ring *r, const replication *rep, unsigned endpoint);

/* What this node is called; fixed after start. */
typedef struct node_info {
    const char *cluster_name, *snitch_class; /* full class name */
    const char *release_version, *cql_version, *thrift_version, *native_version;
    partitioner partitioner;
    int64_t started_us;
} node_info;
