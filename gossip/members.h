/* members.h: the table of members, shared by the files of the gossip state machine. */
#pragma once
#include "base/map.h"
#include "gossip/gossip.h"

enum { GOSSIP_MAGIC = 0x474f5353, STATUS_MAX = 256 };

#define DEAD_STAYS_US (259200LL * 1000000) /* three days, as in Cassandra */
#define PAUSE_US 5000000 /* after a longer pause, this node does not know who is up */

/* A forgotten run of a host. All news of it is ignored until until_us, and old news for
 * DEAD_STAYS_US. */
typedef struct quarantined {
    char address[INTERNODE_ADDRESS_MAX + 1];
    int64_t until_us;
    bool has_ended;             /* until_us has passed */
    int32_t generation, newest; /* its last known version */
} quarantined;

struct gossip {
    int magic;
    partitioner partitioner;
    double phi_convict_threshold;
    int64_t interval_us, first_arrival_us, ring_delay_us;
    uint64_t random;
    char **seeds; /* without this node */
    size_t n_seeds;
    vec(member *) members; /* sorted by address */
    map by_text;           /* the same, by how their addresses are written */
    vec(quarantined) removed;
    member *self;
    int32_t version;                     /* the last one given */
    int64_t first_tick_us, last_tick_us; /* 0: never */
    int64_t paused_us;                   /* when this process was found to have stood still */
    bool shadowing, shadow_done;
    int32_t shadow_generation; /* of this address, as told by others; 0: unknown */
    uuid shadow_host_id;
    buf shadow_tokens; /* TOKENS */
    char shadow_status[STATUS_MAX];
    bool reuse_address, adopts_address, was_member, merges_rings; /* see gossip_options */
    uuid empty_schema;
    bool has_history, address_taken;
    bool has_recalled; /* this node has started with saved peers */
    /* The latest run of this node's host id at another address; generation 0: none. */
    char other_address[INTERNODE_ADDRESS_MAX + 1]; /* "": it owned no tokens there */
    int32_t other_generation;
    char other_status[STATUS_MAX];
    char departure[STATUS_MAX]; /* a status by which this host has left since it was admitted */
    int32_t saved_generation;   /* the latest of this host that peers know it to have stored */
    uint64_t rings;
    ring *last; /* a reference */
};

/* False: not an IP. */
bool address_order(const char *address, uint8_t ret[17]);
/* NULL: not an IP, or the table is full. */
member *members_add(gossip *g, const char *address);
member *members_find(const gossip *g, const char *address);
void members_remove(gossip *g, member *m);
/* Moves a member to another address, in place of any member there. */
void members_readdress(gossip *g, member *m, const char *address);
void member_beat(member *m, int32_t heartbeat);
void member_set(member *m, unsigned state, int32_t version, bytes value);
void member_clear(member *m);
/* What is newer than a version; -1: everything. */
gossip_node member_since(const member *m, int32_t version, arena *a);
bool member_is_dead(const member *m); /* left or being removed: never up again */
bool member_has_tokens(const member *m);
bool member_has_place(const member *m);                 /* in the ring, or soon */
bool member_serves(const member *m);                    /* clients */
uuid member_uuid(const member *m, application_state s); /* zeros: none */

void out_change(gossip_output *out, gossip_change_kind kind, const member *m);
void out_send(gossip_output *out, const char *to, verb v, bytes body);

/* Asks a peer for all that it knows of this node's address. */
void gossip_ask_about_self(const gossip *g, const char *peer, gossip_output *out);

/* ---- news.c ---- */
bytes told_value(const gossip_node *n, application_state state); /* null: not told */
bool told_host_id(const gossip_node *n, uuid *ret);
bool told_other_host(const member *m, const gossip_node *n);
bool told_status_is(const gossip_node *n, const char *word);
bool told_has_left(const gossip_node *n);
bool told_has_tokens(const gossip_node *n);
/* Whether a departure in this generation applies to a run with that value of ADMITTED. */
bool departure_outranks(int32_t generation, bytes admitted);
/* Whether the host that is told at this address started later than the member, which has its id. */
bool told_is_newer(const gossip_node *n, const char *address, const member *m);
release_number told_release(const gossip_node *n);
void member_try(member *m, gossip_output *out); /* it shows life: up, once it answers */
void member_down(member *m, gossip_output *out);
void member_collides(member *m, gossip_output *out, const char *text);
/* Out of the table, and into quarantine. why: static, or in out's arena. */
void members_forget(gossip *g, member *m, const char *why, int64_t now_us, gossip_output *out);
bool members_quarantined(const gossip *g, const char *address, int32_t generation);
void members_end_quarantines(gossip *g, int64_t now_us);
/* Whether it claims the address of a token owner for another host. */
bool gossip_contradicts(const gossip *g, const gossip_node *n, arena *a);
void gossip_believe(gossip *g, const gossip_node *n, int64_t now_us, gossip_output *out);

/* ---- own_news.c ---- */
/* Notes what a peer knows of this node's address, for gossip_shadow_check. */
void gossip_remember_self(gossip *g, const gossip_node *n);
/* For news of this node's host id. Returns true if that is a departure, and needs no more. */
bool own_news_of_departure(gossip *g, const gossip_node *n, gossip_output *out);
void own_news_of_address(gossip *g, const gossip_node *n, gossip_output *out);
/* News of this node's host id at another address, which is in out's arena. */
void own_news_of_host(gossip *g, const gossip_node *n, const char *address, gossip_output *out);

/* ---- displaced.c ---- */
void placeholder_format(uuid host, char ret[INTERNODE_ADDRESS_MAX + 1]);
/* Marks the member as down, and moves it to its placeholder. */
void members_displace(gossip *g, member *m, gossip_output *out);
/* Whether the holder of an address stays in the table when another host is told there. newcomer:
 * that host at its earlier address, or NULL. */
bool members_must_keep(const gossip *g, const member *holder, const member *newcomer,
                       const gossip_node *n);
/* Whether peers will keep the holder of this node's address, by the same rule. */
bool members_may_displace(const gossip *g, const gossip_node *holder);

/* ---- other_rings.c ---- */
ring_identity identity_of_own_ring(const gossip *g, arena *a);
bool identity_has_owners(const gossip *g);
/* Whether to accept gossip from a sender that belongs to the ring `theirs`. True if the two rings
 * have a token owner in common, if either has no owner, or if neither has a history (a change of
 * the schema, the ring or a role). */
bool identity_compare(const gossip *g, const ring_identity *theirs);
/* Records that this node's ring has a history (a change of the schema, the ring or a role) if the
 * sender's has one, and the two have a token owner in common. Call it after the sender's nodes are
 * known, because until then a new node has no token owner in common with it. */
void identity_share_history(gossip *g, const ring_identity *theirs);
/* Whether the operator lets this node merge with another ring. */
bool identity_is_overridden(const gossip *g);
