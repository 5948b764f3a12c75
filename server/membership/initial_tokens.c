#include "server/membership/initial_tokens.h"

#include "coordinator/holdings/holdings.h"
#include "server/core/state.h"
#include "server/membership/bootstrap.h"
#include "server/membership/cluster_internal.h"
#include "server/membership/membership.h"
#include "server/membership/predecessor.h"
#include "server/membership/token_claims.h"

enum { LIVENESS_WAIT_US = 3000000 };

/* ---- replacing a dead node ---- */

static const char *replaced_address(const config *c)
{
    return c->replace_address ? c->replace_address : c->replace_address_first_boot;
}

static int refuse_without_join(err_info *err)
{
    return err_set(err, ERR_CONFIG,
                   "Cannot set both join_ring=false and attempt to replace a node");
}

static int check_options(const node *n, err_info *err)
{
    const config *c = n->config;
    if (c->replace_token || c->replace_node)
        return err_set(err, ERR_CONFIG,
                       "Replace method removed; use cassandra.replace_address instead.");
    if (!c->auto_bootstrap && !c->allow_unsafe_replace)
        return err_set(err, ERR_CONFIG,
                       "Replacing a node without bootstrapping risks invalidating consistency "
                       "guarantees as the expected data may not be present until repair is run: "
                       "leave auto_bootstrap on, or restart with "
                       "-Dcassandra.allow_unsafe_replace=true");
    if (!c->join_ring)
        return refuse_without_join(err);
    if (bootstrap_is_seed(n) && gossip_size(gossiper_state(n->gossiper)) == 1)
        return err_set(err, ERR_CONFIG,
                       "This node is a seed and has found no other node, so it cannot replace %s: "
                       "add a live member of its cluster to the seeds",
                       replaced_address(c));
    return 0;
}

static int co_fn check_replaced(node *n, const endpoint *e, err_info *err)
{
    if (!e)
        return err_set(err, ERR_INVALID,
                       "Cannot replace_address /%s because it doesn't exist in gossip",
                       replaced_address(n->config));
    if (!e->n_tokens || e->status == ENDPOINT_JOINING)
        return err_set(err, ERR_INVALID, "Could not find tokens for /%s to replace", e->address);
    if (e->n_tokens == n->config->num_tokens)
        return 0;
    /* The next start would refuse another num_tokens for the tokens that this one has stored. */
    int r = state_put(n, "tokens", BYTES_EMPTY, err);
    return r < 0 ? r
                 : err_set(err, ERR_CONFIG,
                           "This node takes over the tokens of /%s; set num_tokens to %u",
                           e->address, e->n_tokens);
}

static int co_fn set_tokens(node *n, const bytes *tokens, unsigned count, err_info *err)
{
    int r = state_put_tokens(n, tokens, count, err);
    if (r < 0)
        return r;
    gossiper_set_tokens(n->gossiper, tokens, count);
    return state_put(n, STATE_TOKENS_PROVISIONAL, BYTES_EMPTY, err);
}

static int co_fn replace(node *n, const endpoint *old, err_info *err)
{
    int r = check_options(n, err);
    if (r == 0)
        r = check_replaced(n, old, err);
    if (r < 0)
        return r;
    n->cluster->replaces = old->host_id;
    log_info(n->home->log, "This node will replace /%s and take over its tokens", old->address);
    return set_tokens(n, old->tokens, old->n_tokens, err);
}

/* A member that has lost its address is also found by that, unless another member has it now. */
static const endpoint *find_by_address(const ring *r, const char *address)
{
    const endpoint *found = NULL;
    for (const endpoint *e = r->endpoints; address && e < r->endpoints + r->n_endpoints; e++) {
        const bool had_it =
            address_is_placeholder(e->address) && !strcmp(e->listen_address, address);
        const bool has_it = e != &r->endpoints[r->local] && !strcmp(e->address, address);
        if (has_it && e->placed)
            return e;
        if (had_it || (has_it && !found))
            found = e;
    }
    return found;
}

/* Returns 1 if a member has this node's name, and this node now replaces it. */
static int co_fn replace_predecessor(node *n, err_info *err)
{
    const endpoint *old;
    ring *r = gossiper_ring(n->gossiper);
    int code = predecessor_find(n, r, &old, err);
    if (code == 0 && old) {
        n->cluster->replaces_by_name = true;
        membership_set_intent(n->cluster->membership, INTENT_NONE);
        gossiper_set_status(n->gossiper, n->host_id, "BOOT"); /* a seed has begun as NORMAL */
        code = replace(n, old, err);
    }
    ring_unref(r);
    return code < 0 ? code : old != NULL;
}

/* After a refusal, the node may start again under another name, and then needs its own tokens. */
static int co_fn confirm_predecessor(node *n, err_info *err)
{
    int r = predecessor_check(n, n->cluster->replaces, err);
    if (r < 0)
        state_put(n, "tokens", BYTES_EMPTY, &(err_info){0});
    return r;
}

int co_fn initial_tokens_follow_name(node *n, err_info *err)
{
    if (!uuid_eq(n->cluster->replaces, (uuid){0}) || cluster_is_member(n))
        return 0;
    int r = replace_predecessor(n, err);
    return r <= 0 ? r : confirm_predecessor(n, err);
}

bool initial_tokens_replaces_own_address(const node *n)
{
    const char *address = replaced_address(n->config);
    return !cluster_is_member(n) && address && !strcmp(address, n->config->broadcast_address);
}

int co_fn initial_tokens_adopt_host(node *n, err_info *err)
{
    arena a;
    const bytes *tokens = NULL;
    bytes gossiped;
    uuid host = gossip_shadow_host(gossiper_state(n->gossiper), &gossiped);
    arena_init(&a, 4096);
    unsigned count = gossip_read_tokens(n->info.partitioner, gossiped, &a, &tokens);
    const endpoint dead = {.address = n->config->broadcast_address, .n_tokens = count};
    int r = check_options(n, err);
    if (r == 0)
        r = check_replaced(n, &dead, err);
    if (r == 0)
        r = set_tokens(n, tokens, count, err);
    if (r == 0) /* stays set across restarts until its rows have arrived */
        r = state_put(n, "restores", BYTES_LIT("1"), err);
    if (r == 0)
        r = state_put(n, "host_id", uuid_bytes(&host), err);
    if (r == 0) {
        n->host_id = host;
        gossiper_adopt(n->gossiper, host);
    }
    arena_done(&a);
    return r;
}

/* Waits LIVENESS_WAIT_US to see that the host which this node replaces stays down. ERR_INVALID: it
 * is up. */
static int co_fn check_dead(node *n, err_info *err)
{
    int64_t until = env_mono_us(n->home) + LIVENESS_WAIT_US;
    do {
        const endpoint *e = ring_host(n->ring, &n->cluster->replaces);
        if (e && e->alive)
            return err_set(err, ERR_INVALID, "Cannot replace a live node: /%s is up", e->address);
    } while (node_is_in_cluster(n) && background_await(&n->cluster_tasks, until));
    return 0;
}

/* ---- token allocation ---- */

/* The keyspace's replication factor in this data center; 0 if the keyspace is not known. */
static unsigned replication_factor_of(node *n, const char *name)
{
    const replication *rep;
    schema *s = coordinator_schema(n->coordinator, n->home);
    const keyspace *ks = schema_keyspace(s, name);
    bool placed = ks && keyspace_replication(ks, &rep, NULL) == 0;
    int factor = !placed ? 0 : rep->n_dcs ? replication_in_dc(rep, n->config->dc) : rep->factor;
    schema_unref(s);
    return factor > 0 ? (unsigned)factor : 0;
}

/* Replaces only random tokens that no other node relies on yet (state.h). */
static int co_fn allocate(node *n, unsigned factor, err_info *err)
{
    unsigned count = (unsigned)n->config->num_tokens;
    arena a;
    bytes provisional;
    arena_init_shared(&a, 4096);
    int code = state_get(n, STATE_TOKENS_PROVISIONAL, &a, &provisional, err);
    const bytes *tokens =
        code == 0 && provisional.n ? token_claims_ask(n->cluster->token_claims, factor, &a) : NULL;
    if (tokens) { /* NULL also for an order-preserving partitioner */
        log_info(n->home->log,
                 "Chose %u tokens to balance ownership for a replication factor of %u", count,
                 factor);
        code = set_tokens(n, tokens, count, err);
    }
    arena_done(&a);
    return code;
}

/* ---- choosing the tokens ---- */

/* Returns 1 if a replacement at the same address is unfinished. */
static int co_fn load_same_address_replace(node *n, err_info *err)
{
    arena a;
    bytes saved;
    arena_init(&a, 64);
    int r = state_get(n, "restores", &a, &saved, err);
    n->cluster->same_address_replace = r == 0 && saved.n;
    arena_done(&a);
    return r < 0 ? r : n->cluster->same_address_replace;
}

int co_fn initial_tokens_load_replacement(node *n, err_info *err)
{
    int r = load_same_address_replace(n, err);
    holdings_withhold(n->coordinator, WITHHOLD_REPLACING,
                      n->cluster->same_address_replace || initial_tokens_replaces_own_address(n));
    return r < 0 ? r : 0;
}

int co_fn initial_tokens_allocate(node *n, err_info *err)
{
    const config *c = n->config;
    return c->initial_token.n || !c->allocate_tokens_factor ||
                   (c->allocate_tokens_keyspace && bootstrap_status(n) == ENDPOINT_JOINING)
               ? 0
               : allocate(n, (unsigned)c->allocate_tokens_factor, err);
}

int co_fn initial_tokens_choose(node *n, err_info *err)
{
    const config *c = n->config;
    int same_address_replace = load_same_address_replace(n, err);
    holdings_withhold(n->coordinator, WITHHOLD_REPLACING, n->cluster->same_address_replace);
    if (same_address_replace != 0)
        return same_address_replace < 0 ? same_address_replace
               : c->join_ring           ? 0
                                        : refuse_without_join(err);
    if (cluster_is_member(n) && c->replace_address)
        return err_set(err, ERR_INVALID,
                       "Cannot replace address with a node that is already bootstrapped");
    if (cluster_is_member(n))
        return 0;
    if (replaced_address(c) || c->replace_token || c->replace_node) {
        ring *r = gossiper_ring(n->gossiper);
        int code = replace(n, find_by_address(r, replaced_address(c)), err);
        ring_unref(r);
        return code;
    }
    const int replaces = replace_predecessor(n, err);
    if (replaces != 0)
        return replaces < 0 ? replaces : 0;
    return c->join_ring ? initial_tokens_allocate(n, err) : 0;
}

int co_fn initial_tokens_confirm(node *n, err_info *err)
{
    static const uuid no_host;
    const config *c = n->config;
    if (n->cluster->replaces_by_name)
        return confirm_predecessor(n, err);
    if (!uuid_eq(n->cluster->replaces, no_host))
        return check_dead(n, err);
    if (n->cluster->same_address_replace)
        return 0;
    if (!c->allocate_tokens_keyspace || c->initial_token.n)
        return 0;
    unsigned factor = replication_factor_of(n, c->allocate_tokens_keyspace);
    return factor ? allocate(n, factor, err)
                  : err_set(err, ERR_CONFIG,
                            "allocate_tokens_for_keyspace: there is no keyspace %s with replicas "
                            "in data center %s",
                            c->allocate_tokens_keyspace, c->dc);
}
