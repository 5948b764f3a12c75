/* What is kept of the members between two lives of this node: the body of an ACK2 about them. */
#include "base/must.h"
#include "gossip/members.h"

/* Members that have left are saved too. Otherwise a node that has missed a departure would bring
 * the departed node back after a restart of all others. */
void gossip_save(const gossip *g, buf *out)
{
    arena a;
    arena_init(&a, 16 << 10);
    gossip_body b = {.nodes = arena_array(&a, gossip_node, g->members.n)};
    for (size_t i = 0; i < g->members.n; i++) {
        const member *m = g->members.p[i];
        if (m != g->self && (member_has_place(m) || member_has_left(m)))
            b.nodes[b.n_nodes++] = member_since(m, -1, &a);
    }
    gossip_body_encode(&b, out);
    arena_done(&a);
}

/* The address may be this node's now. Release 0.5.0 also lists a departed host under the address of
 * its successor. */
static member *add_recalled(gossip *g, uuid host, const char *address)
{
    char placeholder[INTERNODE_ADDRESS_MAX + 1];
    const member *holder = members_find(g, address);
    if (gossip_find_host(g, host))
        return NULL;
    if (!holder)
        return members_add(g, address);
    placeholder_format(host, placeholder);
    return members_find(g, placeholder) ? NULL : members_add(g, placeholder);
}

static void recall(gossip *g, const gossip_node *n, const char *address)
{
    uuid host = {0};
    told_host_id(n, &host);
    member *m = add_recalled(g, host, address);
    if (!m)
        return;
    m->generation = n->generation;
    member_beat(m, n->heartbeat);
    m->served = true;
    for (uint32_t i = 0; i < n->n_values; i++)
        if (n->values[i].state < GOSSIP_STATES_MAX)
            member_set(m, n->values[i].state, n->values[i].version, n->values[i].value);
    g->has_recalled |= g->was_member && m->has_tokens;
}

int gossip_recall(gossip *g, bytes saved, err_info *err)
{
    arena a;
    gossip_body b;
    must_be(g, GOSSIP_MAGIC);
    arena_init(&a, 16 << 10);
    int r = gossip_body_decode(saved, &a, &b, NULL);
    for (uint32_t i = 0; r == 0 && i < b.n_nodes; i++)
        recall(g, &b.nodes[i], arena_str(&a, b.nodes[i].address));
    arena_done(&a);
    g->shadowing = true; /* the first round asks them all who is there */
    return r == 0 ? 0 : err_set(err, ERR_CORRUPT, "the saved peer list is corrupt");
}
