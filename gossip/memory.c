/* What is kept of the members between two lives of this node: the body of an ACK2 about them. */
#include "base/must.h"
#include "gossip/members.h"

/* Members that have left are saved too. Otherwise a node that has missed a departure would bring
 * the departed node back after a restart of all others. If a node without tokens has taken such an
 * address, the departed member follows it in the list. */
void gossip_save(const gossip *g, buf *out)
{
    arena a;
    arena_init(&a, 16 << 10);
    gossip_body b = {.nodes = arena_array(&a, gossip_node, 2 * g->members.n)};
    for (size_t i = 0; i < g->members.n; i++) {
        const member *m = g->members.p[i];
        if (m != g->self && (member_has_place(m) || member_has_left(m)))
            b.nodes[b.n_nodes++] = member_since(m, -1, &a);
        if (m->departed && !m->has_tokens && !m->left &&
            b.n_nodes + g->members.n - i <= GOSSIP_NODES_MAX)
            b.nodes[b.n_nodes++] = member_since(m->departed, -1, &a);
    }
    gossip_body_encode(&b, out);
    arena_done(&a);
}

static void recall(gossip *g, const gossip_node *n, const char *address)
{
    if (members_find(g, address) == g->self && !told_has_left(n))
        told_host_id(n, &g->displaced);
    member *known = members_find(g, address);
    member *m = !known                                 ? members_add(g, address)
                : known != g->self && told_has_left(n) ? member_new_departed(known)
                                                       : NULL;
    if (!m)
        return;
    m->generation = n->generation;
    member_beat(m, n->heartbeat);
    m->served = true;
    for (uint32_t i = 0; i < n->n_values; i++)
        if (n->values[i].state < GOSSIP_STATES_MAX)
            member_set(m, n->values[i].state, n->values[i].version, n->values[i].value);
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
