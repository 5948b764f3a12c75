/* gossiper.h: drives the gossip state machine (gossip.h) in a node.
 *
 * Runs a round every second on worker 0, sends by messaging.h what the machine wants to be sent,
 * feeds it what arrives, logs what has changed and hands out a new ring snapshot when the ring
 * changed. Life: gossiper_new (before messaging_start, for it sets the verbs' handlers),
 * messaging_start, maybe gossiper_shadow, gossiper_start, ..., gossiper_stop, messaging_stop,
 * gossiper_free.
 *
 * Owner:   one per node. Thread: worker 0. The callbacks run there and must not suspend.
 * Errors:  ERR_CONFIG (addresses, seeds), ERR_TIMEOUT, ERR_EXISTS (shadow round).
 */
#pragma once
#include "gossip/gossip.h"
#include "gossip/messaging.h"
#include "gossip/seeds.h"

typedef struct gossiper gossiper;

typedef struct gossiper_options {
    messaging *messaging;
    partitioner partitioner;
    const endpoint *self;     /* copied; status JOINING announces BOOT instead of NORMAL */
    const char *const *seeds; /* IPs or host names */
    size_t n_seeds;
    double phi_convict_threshold; /* 0: 8 */
    int64_t ring_delay_us;        /* 0: 30 s */
    int64_t first_arrival_us;     /* cassandra.fd_initial_value_ms; 0: 2 s */
    bool reuse_address, adopts_address, was_member, merges_rings; /* see gossip_options */
    uuid empty_schema;
    /* A new snapshot; takes over the reference. First called by gossiper_start, with this node
     * alone or all that the shadow round told. */
    void (*on_ring)(void *arg, ring *r);
    /* Each change, after on_ring; may be NULL. For clients' events and schema pulls. */
    void (*on_change)(void *arg, const gossip_change *c);
    /* Whether this node's ring has a history (gossip.h). It is called before each message is
     * handled, so that the reply tells a new node. May be NULL. */
    bool (*has_history)(void *arg);
    /* Asked once a minute; may be NULL. */
    double (*load_bytes)(void *arg);
    disk_usage (*disk)(void *arg);
    /* The next two are called in every round, and may be NULL. */
    bool (*refuses_writes)(void *arg);
    uint64_t (*unbuilt_indexes)(void *arg); /* see endpoint.unbuilt_indexes */
    void *arg;
} gossiper_options;

int gossiper_new(env *home, const gossiper_options *o, gossiper **ret, err_info *err);
gossiper *co_fn gossiper_free(gossiper *g); /* NULL is fine; returns NULL */

/* gossip_save and gossip_recall; recall comes before gossiper_shadow. */
void gossiper_save(const gossiper *g, buf *out);
int gossiper_recall(gossiper *g, bytes saved, err_info *err);

/* Asks the seeds who is there, until one has answered or the deadline: ERR_TIMEOUT "Unable to
 * gossip with any seeds: no answer from ..." Without seeds but itself: 0 at once. ERR_EXISTS:
 * another host uses this address. ERR_REFUSED: the seeds are up and reject this node.
 * ERR_NOT_FOUND: at the deadline a seed's name has no address. ERR_CANCELLED: gossiper_stop. */
int co_fn gossiper_shadow(gossiper *g, int64_t deadline, err_info *err);
/* A seed that is starting itself answers without naming a member. With `needs`, gossiper_shadow
 * does not count such an answer. */
void gossiper_need_member(gossiper *g, bool needs);
/* Before gossiper_start: this node is who had its address before, a host that is dead. */
void co_fn gossiper_adopt(gossiper *g, uuid host);
/* Records that this node's ring has a history (gossip.h). */
void gossiper_note_history(gossiper *g);
/* Sends this node's states to all live nodes now. */
void gossiper_push(gossiper *g);
/* Continues with this higher generation. Peers take that for a restart. */
void gossiper_set_generation(gossiper *g, int32_t generation);
/* The others take this node for down, though it hears of all. */
void gossiper_hide(gossiper *g, bool hidden);
/* Announces this node, publishes the first ring, starts the rounds; does not wait for others. */
void gossiper_start(gossiper *g);
/* Announces the shutdown and ends the rounds. A second start needs a newer generation. */
void co_fn gossiper_stop(gossiper *g);
void gossiper_restart(gossiper *g, int32_t generation);
bool gossiper_running(const gossiper *g);

/* Announce, to live nodes at once: a schema version; that CQL clients can connect, or cannot. */
void gossiper_set_schema(gossiper *g, uuid version);
void gossiper_set_serving(gossiper *g, bool serves);
void gossiper_set(gossiper *g, application_state state, bytes value);
/* The number of a durable checkpoint. The rounds spread it; the last one is sent at once. */
void gossiper_set_checkpoint(gossiper *g, uint64_t number, bool last);
void gossiper_set_tokens(gossiper *g, const bytes *tokens, unsigned n);
/* A host's STATUS in Cassandra's form: this node's, or that of one that cannot do it itself any
 * more. "NORMAL", "LEAVING", "LEFT": with its first token; "MOVING": with the new one; "removing",
 * "removed": with its id; the two that are for good with the time when they may be forgotten. */
void gossiper_set_status(gossiper *g, uuid host, const char *status);
const seeds *gossiper_seeds(const gossiper *g); /* valid until the caller suspends */
/* Replaces the seeds, after one lookup of their names. ERR_INVALID: none of them has an address. */
int co_fn gossiper_replace_seeds(gossiper *g, const char *const *names, size_t n, err_info *err);
/* For gossipinfo, failuredetector, status. */
const gossip *gossiper_state(const gossiper *g);
/* The last snapshot that was published; before gossiper_start: what is known so far. A reference
 * for the caller. */
ring *gossiper_ring(gossiper *g);
