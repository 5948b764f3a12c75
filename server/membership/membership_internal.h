/* membership_internal.h: what the files behind membership.h share. */
#pragma once
#include "server/membership/cluster_internal.h"
#include "server/membership/membership.h"

enum {
    REQUEST_TIMEOUT_US = 2000000,
    RETRY_US = 200000,
    PARALLEL_REQUESTS = 32,
    LOG_EVERY_US = 30000000,
};

struct membership {
    node *node;
    transition_acceptor acceptor;
    co_mutex acceptor_lock; /* held while the acceptor is changed and saved */
    bool leading;
    bool forced;    /* skip nodes that are down, and do not wait for streaming */
    uuid dead_host; /* the operator has declared it permanently dead; zeros: none */
    bool watching;  /* watch_leader is running */
    bool learning;
    intent intent;
    int64_t companions_up_us; /* when the leader last saw all companions up */
    char progress[sizeof((err_info *)0)->text + 80];
    struct {
        uint64_t hash;  /* of `progress`, as membership_log_progress last saw it */
        int64_t due_us; /* when that text is logged next */
    } progress_log;
    ring_change_text requested; /* the change that this node wants to begin; "": none */
    /* The hosts that did not acknowledge the last step. */
    unsigned n_absent;
    transition_absent absent[TRANSITION_ABSENT_MAX];
    struct {
        uint64_t change; /* first_epoch of the current or last transfer */
        bool runs, done;
        unsigned n_skipped; /* see gained_stream */
        uuid skipped[TRANSITION_ABSENT_MAX];
        err_info obstacle;  /* why the stream cannot begin yet */
        err_info why;       /* set if it failed */
        stream_share share; /* once it is done */
    } transfer;
    stream_share streamed; /* by all receivers of the change that this node leads */
    struct {
        version_watch watch;
        co_event changed;
        bool has_changed;
        bool is_leading;    /* this node leads a change of replication */
        bool is_awaited;    /* a start or a removal waits here, so this node does not stand by */
        int64_t lead_at_us; /* when this node acts on what it has found; 0: it has found nothing */
        uint64_t ended_epoch;              /* of the last change of replication */
        int64_t backoff_us, not_before_us; /* retry delay after a cancelled change */
        err_info failure;                  /* of this node's last attempt */
        int64_t next_log_us;
        uint64_t logged; /* the hash of the last logged reason for waiting; 0: none */
    } replication;
};

static inline bool membership_is_stopping(const membership *m)
{
    return !node_is_in_cluster(m->node);
}

/* After this time, every write that has begun has ended. */
static inline int64_t membership_write_timeout_us(const membership *m)
{
    const config *c = m->node->config;
    return 1000 * (c->write_request_timeout_ms > c->counter_write_request_timeout_ms
                       ? c->write_request_timeout_ms
                       : c->counter_write_request_timeout_ms);
}

/* Logs m->progress once it has been the same for a moment, and then periodically. */
void membership_log_progress(membership *m);
/* Resets the state of the change that this node has led. */
void membership_end_leading(membership *m);

/* Whether the leader of the newest record is alive, and has not restarted since it proposed it. */
bool membership_has_live_leader(const membership *m);
/* Cancels the newest change if it is streaming, and otherwise completes it. */
int co_fn membership_end_change(membership *m, err_info *err);

/* ---- agreement.c: choosing and learning records ---- */
/* Applies a chosen record to this node, saves it and gossips it. Returns 0 if it is already
 * known. */
int co_fn agreement_learn(membership *m, const transition *t, err_info *err);
/* Proposes the next record, and fills in its epoch, leader and absent hosts. ERR_EXISTS: another
 * record was chosen, which this node now knows.  ERR_UNAVAILABLE,
 * ERR_CANCELLED. */
int co_fn agreement_propose(membership *m, transition *next, err_info *err);
int co_fn agreement_handle_vote(void *arg, request *rq, const message *q, buf *reply);

/* Stores and announces that this node has left, and disconnects its clients. */
int co_fn agreement_leave_ring(node *n, err_info *err);

/* ---- companions.c: nodes that join or leave together ---- */
/* Adds the nodes that are ready for the same change. Returns whether there were any. */
bool companions_add(const membership *m, transition *t);
/* Whether a node has appeared that will soon be ready to join in this change. */
bool companions_are_expected(const membership *m, const transition *t);
/* For the leader. ERR_EXISTS: the change, which has not switched yet, has lost a companion. */
int companions_check(membership *m, err_info *err);

/* ---- auth_follower.c: the replication of system_auth follows the ring ---- */
typedef enum follow_state {
    FOLLOW_NOT_DUE,
    FOLLOW_AWAITS_HISTORY, /* which can begin without a new ring or schema */
    FOLLOW_DUE
} follow_state;
/* If it is due, *ret is the new replication, which borrows from the node's ring and from s. */
follow_state auth_follower_check(const membership *m, const schema *s, altered_keyspace *ret);

/* ---- replication_changes.c ---- */
/* Whether the change is about system_auth alone. */
bool replication_moves_only_roles(const transition *t);
/* Replaces the keyspaces of the change if more are ready. Returns whether it replaced them. */
bool replication_add_keyspaces(const membership *m, transition *t);
/* Whether the schema still asks for the replication of one of its keyspaces, and has revoked none.
 */
bool replication_is_wanted(const membership *m, const transition *t);
/* ERR_UNAVAILABLE: too many replicas are down for the newest change to switch. */
int replication_check_replicas(const membership *m, err_info *err);
/* Copies the replications of a change that is done to this node's schema. */
int co_fn replication_settle(node *n, const transition *t, err_info *err);
/* Before this node learns a record: gets the schema if it may have missed the end of such a change.
 * ERR_BOOTSTRAPPING: no node could send it. */
int co_fn replication_catch_up(membership *m, const transition *next, err_info *err);

/* ---- statuses.c: the gossiped statuses of the hosts of a change ---- */
/* Sets the status that nodetool shows for a host during streaming. */
void statuses_begin(const membership *m, transition_kind kind, const uuid *host);
/* Gossips the status that a step gives to dead hosts, which cannot announce it themselves. */
void statuses_settle(const membership *m, const transition *t);
/* Whether the statuses agree with the record. They must, before the next record replaces it. */
bool statuses_match(const membership *m, const transition *t);

/* ---- acks.c: acknowledgments of a record ---- */
/* Sets m->absent to the absent hosts of the newest record that have not learned it since. */
void acks_inherit_absent(membership *m);
/* Whether this node has accepted the next step of the change. If so, its proposer had all the
 * acknowledgments, and m->absent becomes that step's list. */
bool acks_use_accepted(membership *m);
/* Whether a host has become absent that the newest record does not list. */
bool acks_have_new_absent(const membership *m);
/* Marks a host as permanently dead, so that no step waits for it. */
void acks_mark_dead(membership *m, const uuid *host);
/* Whether acks_mark_dead has marked the host, or the change removes or replaces it. */
bool acks_is_declared_dead(const membership *m, const transition *t, const uuid *host);
/* Marks a host that may have rows which the receivers have not got. */
void acks_mark_skipped(membership *m, const uuid *host);
/* Marks a host that gains ranges but cannot stream them now. */
void acks_mark_missed_ranges(membership *m, const uuid *host);
bool acks_has_missed_ranges(const membership *m, const uuid *host);
/* Sends the record of this epoch to all nodes, and returns when they use it. Waits up to ring_delay
 * for a node that is down, then marks it absent and does not wait for it again. Returns 1 if a
 * newer record has arrived. ERR_UNAVAILABLE: too many nodes are down. ERR_CANCELLED: this node is
 * stopping, or was expelled. Errors of companions_check. */
int co_fn acks_wait(membership *m, uint64_t epoch, err_info *err);
/* Sets and returns the ERR_UNAVAILABLE for too many down nodes. `progress` begins with "waiting
 * for". */
int acks_fail_for_down_nodes(const char *progress, err_info *err);
int co_fn acks_handle(void *arg, request *rq, const message *q, buf *reply);

/* ---- missed_ranges.c: ranges that this node gained while it was down ---- */
/* Call it before a record is learned. If this node gained ranges while it was down, stores that
 * fact. */
int co_fn missed_ranges_check(membership *m, const transition *t, err_info *err);

/* ---- transfers.c: streaming the ranges that move ---- */
/* Waits until all nodes that gain ranges have streamed them. Returns 1 if a newer record has
 * arrived. */
int co_fn transfers_wait(membership *m, const transition *t, err_info *err);
int transfers_handle(void *arg, request *rq, const message *q, buf *reply);
/* Finds the moving ranges that have too few sources without the missing endpoints. Among their old
 * replicas, the missing ones must not form a quorum that could acknowledge writes. During
 * streaming, a majority must be available as sources, or the node that leaves. Returns NULL if all
 * have enough. Otherwise returns a text in the arena that names the replicas and the keyspaces, but
 * no host that is declared dead. */
const char *transfers_find_shortage(const membership *m, const ring *r, const bool *missing,
                                    arena *a);
/* Returns ERR_UNAVAILABLE if a join that began now would have too few sources
 * (transfers_find_shortage). */
int transfers_check_join(const membership *m, const transition *join, err_info *err);
/* Whether the change may not end without this host. A receiver also waits for the only replica in
 * its data center, which alone may have a write at LOCAL_QUORUM. */
bool transfers_depend_on(const membership *m, const ring *r, const uuid *host);
