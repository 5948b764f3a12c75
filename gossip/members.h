/* members.h: the table of members, shared by the files of the gossip state machine. */
#pragma once
#include "base/map.h"
#include "gossip/gossip.h"

enum { GOSSIP_MAGIC = 0x474f5353, STATUS_MAX = 256 };

#define DEAD_STAYS_US (259200LL * 1000000) /* three days, as in Cassandra */
#define PAUSE_US 5000000 /* after a longer pause, this node does not know who is up */

/* A forgotten address. All news of it is ignored until until_us, and old news for DEAD_STAYS_US. */
typedef struct quarantined {
    char address[INTERNODE_ADDRESS_MAX + 1];
    int64_t until_us;
    bool has_ended;             /* until_us has passed */
    int32_t generation, newest; /* its last known version; generation 0: it owned tokens */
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
    int32_t version;      /* the last one given */
    int64_t last_tick_us; /* 0: never */
    int64_t paused_us;    /* when this process was found to have stood still */
    bool shadowing, shadow_done;
    int32_t shadow_generation; /* of this address, as told by others; 0: unknown */
    uuid shadow_host_id;
    buf shadow_tokens; /* TOKENS */
    char shadow_status[STATUS_MAX];
    bool reuse_address, address_taken;
    uuid displaced; /* the host that was recalled at this node's address; zeros: none */
    char other_address[INTERNODE_ADDRESS_MAX + 1]; /* of this node's host id; "": none */
    int32_t other_generation;
    int32_t saved_generation; /* the latest of this host that peers know it to have stored */
    uint64_t rings;
    ring *last; /* a reference */
};

/* False: not an IP. */
bool address_order(const char *address, uint8_t ret[17]);
/* NULL: not an IP, or the table is full. */
member *members_add(gossip *g, const char *address);
member *members_find(const gossip *g, const char *address);
/* If it never owned tokens, the host that left from its address before it takes its place again.
 * Otherwise a peer that has missed that departure would bring the host back. */
void members_remove(gossip *g, member *m);
/* Returns an empty m->departed, in place of any earlier one. */
member *member_new_departed(member *m);
bool told_host_id(const gossip_node *n, uuid *ret);
bool told_has_left(const gossip_node *n);
release_number told_release(const gossip_node *n);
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

/* news.c */
void member_try(member *m, gossip_output *out); /* it shows life: up, once it answers */
void member_down(member *m, gossip_output *out);
void member_collides(member *m, gossip_output *out, const char *text);
/* Out of the table, and into quarantine. why: static, or in out's arena. */
void members_forget(gossip *g, member *m, const char *why, int64_t now_us, gossip_output *out);
bool members_quarantined(const gossip *g, const char *address);
void members_end_quarantines(gossip *g, int64_t now_us);
/* Notes what a peer knows of this node's address, for gossip_shadow_check. */
void gossip_remember_self(gossip *g, const gossip_node *n);
/* Whether it claims the address of a token owner for another host. */
bool gossip_contradicts(const gossip *g, const gossip_node *n, arena *a);
void gossip_believe(gossip *g, const gossip_node *n, int64_t now_us, gossip_output *out);
