/* What peers report about this node's address, and about its host id at other addresses. */
#include "gossip/members.h"

enum { GENERATION_MAX = INT32_MAX - (1 << 20) }; /* leaves room for later starts */

static void copy_status(char ret[STATUS_MAX], const gossip_node *n)
{
    const bytes status = told_value(n, STATE_STATUS);
    const size_t size = status.n < STATUS_MAX ? status.n : 0;
    *put_bytes((uint8_t *)ret, bytes_of(status.p, size)) = 0;
}

static bool is_own_host(const gossip *g, const gossip_node *n)
{
    return told_value(n, STATE_HOST_ID).p && !told_other_host(g->self, n);
}

static bool is_expelled(const gossip *g, const gossip_node *n)
{
    return told_has_left(n) && !member_is_dead(g->self);
}

static void note_earlier_run(gossip *g, const gossip_node *n)
{
    if (is_own_host(g, n) && n->generation > g->saved_generation &&
        !bytes_eq_str(told_value(n, STATE_CHECKPOINT), CHECKPOINT_UNSAVED))
        g->saved_generation = n->generation;
}

static void report_outdated(const gossip *g, int32_t generation, gossip_output *out)
{
    out_change(out, CHANGE_OUTDATED, g->self);
    out->changes.p[out->changes.n - 1].generation = generation;
}

/* ---- this address ---- */

void gossip_remember_self(gossip *g, const gossip_node *n)
{
    note_earlier_run(g, n);
    if (n->generation >= g->shadow_generation)
        copy_status(g->shadow_status, n);
    if (n->generation > g->shadow_generation)
        g->shadow_generation = n->generation;
    if (told_host_id(n, &g->shadow_host_id) && !g->shadow_tokens.n)
        buf_bytes(&g->shadow_tokens, told_value(n, STATE_TOKENS));
}

/* Whether it has something that this process has never announced, although the generation is the
 * same. Other nodes may set the status of this one, and its remover. */
static bool is_from_other_run(const member *self, const gossip_node *n)
{
    bool differs = n->heartbeat > self->heartbeat || told_other_host(self, n);
    for (const gossip_value *v = n->values; v < n->values + n->n_values; v++) {
        if (v->state >= GOSSIP_STATES_MAX || v->state == STATE_STATUS ||
            v->state == STATE_REMOVAL_COORDINATOR)
            continue;
        const state_value *own = &self->states[v->state];
        differs |= v->version > own->version ||
                   (v->version == own->version && !bytes_eq(v->value, own->value));
    }
    return differs;
}

/* Whether this node may supersede a higher generation. The ring must not lose a token owner. */
static bool may_supersede(const gossip *g, const gossip_node *n)
{
    return is_own_host(g, n) || g->reuse_address || told_has_left(n) || told_status_is(n, "BOOT") ||
           told_status_is(n, STATUS_COORDINATOR) || members_may_displace(g, n);
}

void own_news_of_address(gossip *g, const gossip_node *n, gossip_output *out)
{
    const bool is_same = n->generation == g->self->generation;
    const bool is_higher = n->generation > g->self->generation;
    if (g->shadowing) {
        gossip_remember_self(g, n);
    } else if (is_higher && (n->generation > GENERATION_MAX || !may_supersede(g, n))) {
        member_collides(g->self, out, "another node with a newer generation uses this address");
    } else if (is_higher || (is_same && is_from_other_run(g->self, n))) {
        note_earlier_run(g, n);
        report_outdated(g, n->generation, out);
    } else if (is_same && is_expelled(g, n)) {
        out_change(out, CHANGE_EXPELLED, g->self);
    }
}

/* ---- this host id ---- */

/* A node that has no ADMITTED yet goes by the status of its latest run. */
bool own_news_of_departure(gossip *g, const gossip_node *n, gossip_output *out)
{
    const bytes admitted = member_value(g->self, STATE_ADMITTED);
    if (!told_has_left(n) || !admitted.n)
        return false;
    if (!departure_outranks(n->generation, admitted))
        return true;
    if (g->shadowing)
        copy_status(g->departure, n);
    else if (is_expelled(g, n) && n->generation < g->self->generation)
        out_change(out, CHANGE_EXPELLED, g->self);
    return false;
}

static void remember_elsewhere(gossip *g, const gossip_node *n, const char *address)
{
    note_earlier_run(g, n);
    if (n->generation < g->other_generation || n->generation > GENERATION_MAX)
        return;
    g->other_generation = n->generation;
    copy_status(g->other_status, n);
    if (told_has_tokens(n))
        strcpy(g->other_address, address);
}

void own_news_of_host(gossip *g, const gossip_node *n, const char *address, gossip_output *out)
{
    const bool is_displaced = address_is_placeholder(address);
    const bool is_this_run = is_displaced && !g->shadowing && n->generation == g->self->generation;
    if (!is_this_run)
        remember_elsewhere(g, n, address);
    if (g->shadowing || n->generation < g->self->generation || n->generation > GENERATION_MAX)
        return;
    if (told_has_left(n) && is_this_run) {
        if (is_expelled(g, n))
            out_change(out, CHANGE_EXPELLED, g->self);
    } else if (is_displaced || !told_has_tokens(n)) {
        report_outdated(g, n->generation, out);
    } else if (told_is_newer(n, address, g->self)) {
        vec_push(&out->changes, (gossip_change){.kind = CHANGE_SUPERSEDED, .address = address});
    }
}
