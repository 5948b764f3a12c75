/* cluster_internal.h: the state that the files of membership/ share. Worker 0. */
#pragma once
#include "server/membership/cluster.h"

/* The node's relation to the ring. Unlike its state (lifecycle.h), this outlasts a restart. */
typedef enum standing {
    STANDING_NEW,    /* has not joined yet */
    STANDING_MEMBER, /* has joined */
    STANDING_LEFT    /* was decommissioned */
} standing;

/* The state of founding.h. */
typedef struct founding {
    char seed[INTERNODE_ADDRESS_MAX + 1]; /* of the ring that this node must join; "": none */
    char met[INTERNODE_ADDRESS_MAX + 1];  /* the last node of another ring; "": none */
    int64_t met_us, next_log_us;
    bool is_mistaken;
} founding;

struct cluster {
    standing standing;
    founding founding;
    uuid replaces; /* the dead host that this node replaces at another address; zeros: none */
    bool replaces_by_name;     /* auto_replace has found that host */
    bool same_address_replace; /* it has a dead node's address, ID and tokens, but no rows */

    struct membership *membership;
    struct token_claims *token_claims;
    struct safeguards *safeguards;
    struct schema_sync *schema_sync;
    struct peer_list *peer_list;
    struct cluster_secret *secret;

    bool expelled;   /* gossip says that this node has left the ring, or was removed */
    bool join_waits; /* join.h */
    bool retirement_is_due;
    disk_usage disk; /* as last announced */
    co_mutex stopping_messaging;
    struct {
        refusal_fn *fn;
        void *arg;
    } refusal;
    struct {
        management_fn *fn;
        void *arg;
        bool reachable; /* the internode port has been opened */
    } management;
};

static inline bool cluster_is_member(const node *n)
{
    return n->cluster->standing == STANDING_MEMBER;
}

static inline bool cluster_has_left(const node *n)
{
    return n->cluster->standing == STANDING_LEFT;
}

/* Whether endpoint i of the ring is another node that is up and has joined. */
static inline bool cluster_is_live_peer(const ring *r, unsigned i)
{
    return i != r->local && r->endpoints[i].alive && r->endpoints[i].status != ENDPOINT_JOINING;
}

/* Stores the standing, and then changes it. */
int co_fn cluster_set_standing(node *n, standing s, err_info *err);

/* management.c */
int management_handle(void *cluster, request *rq, const message *q, buf *reply);
/* Opens the internode port again for management requests alone, if it was open before. */
void co_fn management_reopen(node *n);

/* Gossips the value of a row of system.ilion_state, unless it is absent or empty. */
int co_fn cluster_announce_stored(node *n, const char *key, application_state as, err_info *err);
