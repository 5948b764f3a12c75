/* Members whose address another host has taken. They stay in the table, and in the ring, under a
 * placeholder address that every node derives from their host id. */
#include <stdio.h>

#include "gossip/members.h"

void placeholder_format(uuid host, char ret[INTERNODE_ADDRESS_MAX + 1])
{
    const uint64_t bits = get_be64(host.b) ^ get_be64(host.b + 8);
    snprintf(ret, INTERNODE_ADDRESS_MAX + 1, PLACEHOLDER_PREFIX "%x:%x:%x:%x",
             (unsigned)(bits >> 48), (uint16_t)(bits >> 32), (uint16_t)(bits >> 16),
             (uint16_t)bits);
}

void members_displace(gossip *g, member *m, gossip_output *out)
{
    char id[UUID_TEXT], placeholder[INTERNODE_ADDRESS_MAX + 1];
    placeholder_format(m->host, placeholder);
    member_down(m, out);
    out_change(out, CHANGE_REMOVED, m);
    out->changes.p[out->changes.n - 1].text = arena_printf(
        &out->arena, "another node has this address now, and host id %s is listed as /%s",
        uuid_format(m->host, id), placeholder);
    m->echoing = false;
    members_readdress(g, m, placeholder);
}

/* A joining node may already own tokens by its ring change. A newcomer that has neither moved nor a
 * name was started with allow_address_reuse, and takes the holder's place. */
bool members_must_keep(const gossip *g, const member *holder, const member *newcomer,
                       const gossip_node *n)
{
    transition change;
    gossip_transition(g, &change);
    const bool is_needed = holder->has_tokens || transition_awaits(&change, &holder->host);
    const bool are_named = member_value(holder, STATE_NAME).n && told_value(n, STATE_NAME).n;
    const bool has_moved = newcomer && newcomer->has_tokens;
    return holder->left || (is_needed && (has_moved || are_named));
}

bool members_may_displace(const gossip *g, const gossip_node *holder)
{
    const bool are_named = member_value(g->self, STATE_NAME).n && told_value(holder, STATE_NAME).n;
    return g->has_recalled || (are_named && !g->adopts_address);
}
